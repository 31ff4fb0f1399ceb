//! Servers that are built, configured or started as ordinary ones are, and that must get the right verdict nevertheless.

use serde_json::json;

use super::image_builder::ImageBuilder;
use super::list_server::{built, describe};
use super::needs;
use super::program::{Ended, Workdir};
use super::runner::Test;

pub(crate) const SIMULATED: &[Test] = &[
    Test::short("a_run_without_an_upgrade_tests_the_new_version", new_version),
    Test::short("the_last_write_of_an_eventually_consistent_store_may_be_late", eventual),
    Test::short("a_simulated_program_can_time_a_loop_and_open_the_files_of_proc", calibrating),
    Test::short("a_kill_leaves_temporary_files_and_a_power_loss_only_those_on_the_disk", temporary_files),
    Test::long("a_power_loss_is_no_test_of_data_outside_the_volumes", outside_volumes),
    Test::long("a_sanitizer_runs_in_a_series_and_its_report_has_a_stack", sanitizer),
    Test::long("a_search_goes_on_with_real_runs_if_the_simulation_cannot_start_the_server", fallback),
    Test::long("the_exit_of_a_server_that_is_restarted_has_its_error", restarted),
    Test::long("a_primary_that_the_manifest_does_not_find_is_no_downtime", unknown_primary),
    Test::long("an_overload_that_never_ran_is_listed_with_one_line", overloads),
    Test::long("lists_and_losses_have_the_paths_that_the_server_uses", paths),
    Test::long("a_series_replaces_the_same_vacuous_runs_with_any_number_of_jobs", jobs),
];

fn run(workdir: &Workdir, options: &str) -> Ended {
    workdir.run(&format!(
        "--system kv.toml --workload append --world sim --rate 20 --time-limit 2s --seed 1 {options}"
    ))
}

fn new_version() {
    let workdir = built(&[]);
    describe(&workdir, "run = ['./server', 'never-syncs']\nupgrade.from.run = ['./server', 'none']");
    run(&workdir, "--nemesis power").exits(1);
    if skipped::is_full_suite() {
        workdir.call("replay latest").exits(1).says(&["exact       1 of 1"]);
        describe(&workdir, "run = ['./server', 'never-syncs']\nupgrade.run = ['./server', 'none']");
        run(&workdir, "--nemesis power").exits(0);
    }
}

fn eventual() {
    let workdir = built(&[]);
    describe(&workdir, "run = ['./server', 'late']");
    run(&workdir, "--consistency eventual").exits(0);
    describe(&workdir, "run = ['./server', 'forgets']");
    run(&workdir, "--consistency eventual --nemesis kill").exits(1);
}

fn calibrating() {
    let startup = r#"-DSTARTUP=
        for (long rounds = 1;; rounds *= 2) {
            double begin = now();
            for (volatile long round = 0; round < rounds; round++) {}
            if (1e-6 < now() - begin) break;
        }
        const char *files[] = {"/proc/self/cgroup", "/proc/self/smaps", "/proc/devices", "/proc/self/nothing"};
        for (int index = 0; index < 4; index++)
            if ((access(files[index], F_OK) < 0) != (open(files[index], O_RDONLY) < 0)) return 1;"#;
    run(&built(&[&startup.replace('\n', " ")]), "").exits(0);
}

fn temporary_files() {
    let workdir = built(&[]);
    let script = "for at in /tmp /dev/shm /var/tmp; do [ -e $at/file ] && echo $at; true >$at/file; sync $at/file $at; done";
    let has_own_device = "[ $(stat -c %d .) != $(stat -c %d /dev/shm) ] || exit 1";
    describe(
        &workdir,
        &format!("run = '{has_own_device}; {script}; echo listed; exec ./server none >/dev/null'"),
    );
    let kill = "{ from = '0.3s', until = '0.5s', fault = 'kill', target = 'all' }";
    let power = "{ from = '1s', until = '1.2s', fault = 'power', target = 'all' }";
    workdir.write("faults.toml", format!("fault = [{kill}, {power}]"));
    run(&workdir, "--schedule faults.toml").exits(0);
    let printed = workdir.read("store/latest/n1/stdout.log").replace('\n', " ");
    assert!(printed.starts_with("listed /tmp /dev/shm /var/tmp listed /var/tmp listed"), "{printed}");
    if skipped::is_full_suite() {
        run(&workdir, "--nemesis kill,power --runs 2").exits(0).says(&["branches"]).omits(&["cannot copy"]);
    }
}

fn outside_volumes() {
    let workdir = built(&[]);
    let image = ImageBuilder::with(&[]).program(&workdir.path("server")).file("/data/empty", "");
    workdir.write("server.tar", image.config(json!({ "WorkingDir": "/data" })).archive("server"));
    for (volume, code, words) in [("/logs", 2, "n1 stores data in \"/data/log\""), ("/data", 1, "INVALID")] {
        describe(
            &workdir,
            &format!(
                "image = 'server.tar'\nrun = ['server', 'never-syncs']\nvolumes = [{{ target = '{volume}' }}]"
            ),
        );
        run(&workdir, "--nemesis power").exits(code).says(&[words]);
    }
    let workdir = built(&["-DENCODED"]);
    let image = ImageBuilder::with(&[]).program(&workdir.path("server")).file("/data/empty", "");
    workdir.write("server.tar", image.config(json!({ "WorkingDir": "/data" })).archive("server"));
    for volumes in ["[]", "[{ target = '/logs' }]"] {
        describe(
            &workdir,
            &format!("image = 'server.tar'\nrun = ['server', 'never-syncs']\nvolumes = {volumes}"),
        );
        run(&workdir, "--nemesis power").exits(2).says(&["n1 stores data in \"/data/log\""]);
    }
}

fn sanitizer() {
    let overflow = "-DSTARTUP=if (access(\"log\", F_OK) == 0) visible_at[ENTRIES_MAX + count] = 1;";
    let workdir = built(&["-g", "-fsanitize=address", overflow]);
    run(&workdir, "--runs 2").exits(0);
    run(&workdir, "--nemesis kill").exits(1).says(&["global-buffer-overflow", "stack: main "]);
}

fn fallback() {
    let workdir = built(&["-include", "sys/syscall.h", "-DSTARTUP=syscall(SYS_msgget, 4711, 0);"]);
    describe(&workdir, "run = ['./server', 'forgets']");
    let cell = "search = true\nsystem = 'kv.toml'\nnemesis = 'kill'\ntime-limit = '2s'";
    workdir.write("ci.toml", format!("shrink = '1ms'\nfail-fast = 1\n[[cells]]\n{cell}"));
    workdir
        .call("campaign ci.toml --budget 10m --jobs 1")
        .exits(1)
        .says(&["searched with real runs", "msgget"]);
}

fn restarted() {
    let workdir = built(&[]);
    describe(
        &workdir,
        "restart = 'before-load'\nrun = '[ -e log ] && echo the lock exists && exit 1; exec ./server none'",
    );
    run(&workdir, "--nemesis kill").exits(1).says(&["exit status: 1", "\"the lock exists\""]);
}

/// After its first start, the server no longer logs that it is primary.
fn unknown_primary() {
    let workdir = built(&[]);
    let command = "[ {name} = n1 -a ! -e log ] && echo leads; exec ./server none";
    describe(&workdir, &format!("run = '{command}'\nprimary = {{ gained = 'leads', lost = 'follows' }}"));
    workdir.write("kv.toml", workdir.read("kv.toml").replace("nodes = 1", "nodes = 3"));
    workdir.write("kill.toml", "fault = [{ from = '0.5s', until = '1s', fault = 'kill', target = ['n1'] }]");
    let ended =
        run(&workdir, "--schedule kill.toml --consistency eventual").omits(&["considered itself primary"]);
    assert!(workdir.read("store/latest/results.json").contains("matched no node"), "{}", ended.said);
}

fn paths() {
    let workdir = built(&[]);
    let command = "case {homes} in /*) cd /mnt && exec {data}/server never-syncs;; esac";
    describe(
        &workdir,
        &format!("run = '{command}'\nlists.homes = '{{data}} '\nprivate = ['/mnt']\ninclude = ['server']"),
    );
    run(&workdir, "--nemesis power").exits(1).says(&["`/mnt/log`"]);
}

fn overloads() {
    needs::program("g++", "g++");
    let sources = Workdir::new();
    let text = "int put(int x) {\n return x;\n}\nint put(char x) {\n return -x;\n}\nint used = put(1);";
    let workdir = built(&["-g", &sources.write("put.cc", text).to_string_lossy()]);
    run(&workdir, "--runs 2").exits(0).says(&["put.cc: put"]);
    let lcov = workdir
        .runs()
        .iter()
        .find_map(|run| std::fs::read_to_string(run.join("coverage.lcov")).ok())
        .expect("a series writes it");
    assert!(lcov.contains("DA:1,1\nDA:4,0\n") && !lcov.contains("DA:5,0"), "{lcov}");
}

/// The event of the only fault never happens, so each run is vacuous.
fn jobs() {
    let seeds = [1, 2].map(|jobs| {
        let workdir = built(&[]);
        workdir.write(
            "never.toml",
            "fault = [{ from = '0s', until = '0.2s', on = '1000 view-change', fault = 'pause' }]",
        );
        workdir
            .run(&format!(
                "-s kv.toml -w append --time-limit 0.3s --schedule never.toml --seed 1 --runs 2 --jobs {jobs}"
            ))
            .exits(2);
        let names = workdir.runs().into_iter().filter(|run| run.join("results.json").exists());
        let mut seeds = Vec::from_iter(names.map(|run| super::results::results(&run)["seed"].to_string()));
        seeds.sort();
        seeds
    });
    assert_eq!(seeds, [["2000000001", "2000000002"]; 2]);
}
