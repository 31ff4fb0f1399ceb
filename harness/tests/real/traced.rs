//! Systems with a manifest in the simulated world.

use std::fs;
use std::path::{Path, PathBuf};

use rustix::process::Signal;

use super::needs;
use super::program::{Ended, Workdir};
use super::runner::Test;
use super::wait::{LIMIT, await_some, await_that};

pub(crate) const TESTS: &[Test] = &[
    Test::long("a_simulated_stale_read_is_found_and_replays_exactly", || stale_read(&Workdir::new())),
    Test::long("a_simulated_failure_shrinks_to_a_case_that_replays_exactly", shrinking),
    Test::long("faults_that_were_drawn_during_a_simulated_run_replay_exactly", drawn_faults),
    Test::short("a_simulated_seed_gives_the_same_journal_and_another_seed_does_not", seeds),
    Test::long("a_simulated_replay_names_a_changed_file_and_the_first_call_that_differs", changed_input),
    Test::short("a_call_that_cannot_be_simulated_is_not_blamed_on_the_system", unsupported_call),
    Test::long("a_simulated_node_writes_only_to_its_own_directories", confinement),
    Test::long("a_simulated_power_loss_takes_only_what_was_not_synced", power_loss),
    Test::long("no_simulated_program_survives_sigkill", sigkill),
    Test::long("a_program_for_maelstrom_can_be_simulated", maelstrom),
    Test::long("a_series_and_a_campaign_simulate_a_system_with_a_manifest", many_runs),
    Test::long("simulated_built_in_probes_find_readiness_the_primary_and_values", || {
        super::probes::check("sim")
    }),
    Test::long("an_idle_simulated_node_makes_no_calls_and_no_spare_client_is_started", idle),
    Test::long("simulated_replicas_are_read_without_starting_another_client", replica_readers),
    Test::long("a_line_just_before_a_simulated_kill_has_the_time_of_the_kill", last_line),
    Test::short("a_simulation_without_inotify_is_not_blamed_on_the_system", without_inotify),
    Test::long("a_simulated_replay_has_the_recorded_variables_unless_they_lead_nowhere", variables),
    Test::long("a_simulated_replay_with_another_alarm_is_neither_exact_nor_a_reproduction", another_alarm),
    Test::long("a_simulated_log_is_truncated_at_the_same_moment_each_time", long_log),
    Test::long("an_unsupported_restart_keeps_the_faults_and_the_data", unsupported_restart),
    Test::long("an_interrupted_second_run_is_not_called_different", interrupted_second_run),
    Test::long("a_slow_simulation_shows_its_phase_and_what_takes_the_time", slow_start),
    Test::long("final_reads_pause_after_an_unknown_outcome", unanswered_final_reads),
    Test::long("the_version_is_not_asked_again_after_a_restart", version_once),
    Test::long("what_a_simulation_cannot_do_is_refused", refusals),
    Test::long("a_simulated_run_replays_exactly_without_privileges", || {
        needs::root();
        let workdir = Workdir::unprivileged();
        stale_read(&workdir);
        one_node(&workdir, "echo > /dev/null || exit", "");
        run(&workdir, &format!("{ONE_NODE} --seed 1")).exits(0);
    }),
];

/// The system of the tutorial, whose nodes read their own copy.
const TUTORIAL: &str = "--world sim --system register --workload register --rate 30 --keys 1 --seed 1";

/// Its third node then misses writes, and still answers reads.
const ISOLATION: &str = "[[fault]]\nfrom = '1s'\nuntil = '4s'\nfault = 'partition.one'\ntarget = ['n3']\n";

/// One node, as [`one_node`] describes it.
const ONE_NODE: &str =
    "--world sim --system one.toml --workload register --rate 10 --concurrency 2 --time-limit 2s";

/// Writes the manifest of a correct server on one node, which first runs `command`. `more` are further keys.
fn one_node(workdir: &Workdir, command: &str, more: &str) {
    workdir.write("faulty.py", include_str!("faulty.py"));
    workdir.write("faulty_client.py", include_str!("faulty_client.py"));
    let manifest = format!(
        "nodes = 1\nrun = '''{command}\nexec python3 faulty.py none 8000'''\nready = 'grep -q serving {{log}}'\n\
         client = 'exec python3 faulty_client.py {{name}} plain'\noffers = ['read', 'write']\n{more}"
    );
    workdir.write("one.toml", manifest);
}

/// A system of [`shell_node`], under a light load.
const SHELL_NODE: &str = "--world sim --system shell.toml --workload echo.toml -c 1 -r 5 --seed 1";

/// Writes the manifest of one node that runs `command`, and whose client is always right. It is much cheaper than [`one_node`].
fn shell_node(workdir: &Workdir, command: &str, more: &str) {
    let client = r#"while read -r line; do echo '{"ok": 1}'; done"#;
    workdir.write("shell.toml", format!("nodes = 1\nrun = '''{command}'''\nclient = '''{client}'''\n{more}"));
    workdir.write("echo.toml", "operations.echo.value = 1\nrules = [{ echoes = 'echo' }]");
}

/// Simulated programs compute more slowly than real ones, and a busy machine delays them without limit.
fn run(workdir: &Workdir, options: &str) -> Ended {
    workdir.call(&format!("run {options}"))
}

fn journal(run: &Path) -> String {
    fs::read_to_string(run.join("journal.jsonl")).expect("the run has a journal")
}

fn stale_read(workdir: &Workdir) {
    workdir.write("faults.toml", ISOLATION);
    let options = format!("{TUTORIAL} --schedule faults.toml --time-limit 1m --fail-fast");
    run(workdir, &options).exits(1).says(&[
        "stopped   early",
        "A read returned an old value",
        "it replays exactly",
    ]);
    assert_eq!(workdir.json("store/latest/results.json")["repetition"]["result"], "exact");
    let first = workdir.latest();

    workdir.call("replay latest --calls 0.5s..1s").exits(1).says(&["exact       1 of 1"]).omits(&["changed"]);
    assert_ne!(workdir.latest(), first);
    assert_eq!(journal(&workdir.latest()), journal(&first));
    let calls = workdir.read("store/latest/calls.log");
    for line in calls.lines().filter(|line| !line.starts_with(' ')) {
        let time = line.split(' ').next().and_then(|time| time.parse().ok());
        assert!(time.is_some_and(|time: f64| (0.5..=1.0).contains(&time)), "{line}");
    }
    assert!(calls.contains(" python3 sendto("), "{calls}");
}

fn shrinking() {
    let workdir = Workdir::new();
    let pause = "[[fault]]
from = '0.2s'
until = '0.4s'
fault = 'pause'
target = ['n1']
";
    workdir.write("faults.toml", format!("{pause}{ISOLATION}"));
    run(&workdir, &format!("{TUTORIAL} --schedule faults.toml --time-limit 5s")).exits(1);
    workdir.call("shrink latest --runs 6 --jobs 1").exits(1).says(&[
        "From 2 faults",
        "to 1 fault",
        "it replays exactly",
    ]);
    workdir.call("replay latest").exits(1).says(&["exact       1 of 1"]);
}

fn drawn_faults() {
    let workdir = Workdir::new();
    one_node(&workdir, "", "durable = false");
    let options = "--world sim --system one.toml --workload register --concurrency 2 --rate 20";
    run(&workdir, &format!("{options} --nemesis pause --time-limit 8s --seed 1")).exits(0);
    let drawn = workdir.read("store/latest/schedule.toml");
    assert!(drawn.contains("[[fault]]"), "{drawn}");
    workdir.call("replay latest").exits(0).says(&["exact       1 of 1"]);
    assert_eq!(workdir.read("store/latest/schedule.toml"), drawn);
}

fn seeds() {
    // The directory is nothing that a program can see.
    let [first, again, other] = [1, 1, 2].map(|seed| {
        let workdir = Workdir::new();
        one_node(&workdir, "", "");
        run(&workdir, &format!("{ONE_NODE} --seed {seed}")).exits(0);
        (journal(&workdir.latest()), workdir.json("store/latest/simulation.json")["hash"].clone())
    });
    assert_eq!(first, again);
    assert_ne!(first.0, other.0);
    assert_ne!(first.1, other.1);
}

fn changed_input() {
    let workdir = Workdir::new();
    let outside = Workdir::new();
    let input = outside.write("repeats", "1");
    let command = format!("for _ in $(seq $(cat {input:?})); do echo starting; done");
    one_node(&workdir, &command, &format!("readable = [{:?}]", outside.path("")));
    run(&workdir, &format!("{ONE_NODE} --seed 1")).exits(0);
    outside.write("repeats", "10");
    let changed = input.display().to_string();
    workdir.call("replay latest").exits(0).says(&[
        "  changed  ",
        &changed,
        "first differed in system call ",
        "exact       0 of 1",
    ]);
}

fn unsupported_call() {
    let workdir = Workdir::new();
    one_node(&workdir, "python3 -c 'import ctypes; ctypes.CDLL(None).msgget(0, 0)'", "");
    run(&workdir, &format!("{ONE_NODE} --seed 1")).exits(2).says(&[
        "UNKNOWN (unsupported)",
        "msgget",
        "--world real",
    ]);
}

fn confinement() {
    let workdir = Workdir::new();
    let kept = workdir.write("inputs/kept", "before");
    let command = format!("echo after > {kept:?}; echo forged >> ../events.jsonl; echo own > own; cat own");
    one_node(&workdir, &command, &format!("readable = [{:?}]", workdir.path("inputs")));
    run(&workdir, &format!("{ONE_NODE} --seed 1")).exits(0);
    assert_eq!(workdir.read("inputs/kept"), "before");
    assert_eq!(workdir.read("store/latest/n1/stderr.log").matches("Read-only file system").count(), 2);
    assert!(workdir.read("store/latest/n1/stdout.log").starts_with("own\n"));
}

fn power_loss() {
    let workdir = Workdir::new();
    // With this seed, no unsynced data survives.
    let fault = "[[fault]]\nfrom = '2s'\nuntil = '2.5s'\nfault = 'power'\ntarget = 'all'\nseed = 7\n";
    workdir.write("power.toml", fault);
    let options =
        "--world sim --workload txn --schedule power.toml --rate 20 --concurrency 2 --time-limit 5s --seed 1";
    run(&workdir, &format!("--system sqlite {options}")).exits(0);
    run(&workdir, &format!("--system sqlite-unsynced {options}")).exits(1).says(&["it replays exactly"]);
}

/// The directories in `/proc` of all processes that `tracer` traces.
fn tracees(tracer: u32) -> Vec<PathBuf> {
    let line = format!("\nTracerPid:\t{tracer}\n");
    let all = fs::read_dir("/proc").expect("it is mounted").flatten().map(|entry| entry.path());
    all.filter(|path| fs::read_to_string(path.join("status")).is_ok_and(|status| status.contains(&line)))
        .collect()
}

fn sigkill() {
    let workdir = Workdir::new();
    one_node(&workdir, "setsid sleep 100000 &", "");
    let running = workdir.begin("run --world sim --system one.toml --workload register --time-limit 10h");
    let has_begun =
        || fs::metadata(workdir.path("store/latest/journal.jsonl")).is_ok_and(|file| 0 < file.len());
    assert!(await_that(LIMIT, has_begun));
    // Two processes of tribunal, the server, its daemon, and at least one client.
    let traced = await_some(LIMIT, || Some(tracees(running.id())).filter(|found| 5 <= found.len()));
    let traced = traced.expect("the programs are traced");
    running.signal(Signal::KILL);
    running.end();
    let is_gone = |process: &PathBuf| {
        fs::read_to_string(process.join("status")).map_or(true, |it| it.contains("(zombie)"))
    };
    assert!(await_that(LIMIT, || traced.iter().all(is_gone)), "some of {traced:?} are left");
}

fn maelstrom() {
    let workdir = Workdir::new();
    let program = workdir.write("bin/node.py", include_str!("maelstrom.py"));
    workdir.set_mode("bin/node.py", 0o755);
    let options = "--world sim --node-count 3 --time-limit 4 --rate 50 --seed 1";
    let test = |workload: &str, error: &str| {
        workdir.call(&format!("maelstrom test -w {workload} {options} --bin {program:?} -- {error}"))
    };
    // This workload is a file, like those of users.
    test("broadcast", "none").exits(0);
    workdir.call("replay latest").exits(0).says(&["exact       1 of 1"]);
    test("lin-kv", "none").exits(0).says(&[" s simulated"]);
    test("lin-kv", "seq-kv").exits(1).says(&["it replays exactly"]);
}

fn many_runs() {
    let workdir = Workdir::new();
    one_node(&workdir, "", "");
    run(&workdir, &format!("{ONE_NODE} --seed 1 --runs 3")).exits(0).says(&["3 valid"]);
    assert_eq!(workdir.runs().len(), 1);

    workdir.write("faults.toml", ISOLATION);
    let cell = "[[cells]]
system = 'register'
workload = 'register'
nemesis = 'partition'
world = 'sim'
runs = 2
";
    let options = "schedule = 'faults.toml'
time-limit = '4s'
rate = 30
keys = 1
";
    workdir.write(
        "campaign.toml",
        format!(
            "shrink = '1s'
{cell}{options}"
        ),
    );
    workdir.call("campaign campaign.toml --seed 1").exits(1).says(&["register"]).omits(&["(real)"]);
}

fn refusals() {
    let workdir = Workdir::new();
    run(&workdir, &format!("{TUTORIAL} --nemesis resource"))
        .exits(254)
        .says(&["cannot be simulated", "--world real"]);
    run(&workdir, &format!("{TUTORIAL} --swarm on")).exits(254).says(&["--swarm on"]);
    run(&workdir, "--world sim --system vr --workload register --time-limit 1s --seed 1").exits(0);
    workdir.call("replay latest --system register").exits(254).says(&["real processes"]);
    workdir.call("replay latest --calls 0..1s").exits(254).says(&["--system vr-processes"]);
}

fn idle() {
    let workdir = Workdir::new();
    shell_node(&workdir, "echo serving; exec sleep 1000", "alarms = ['PANIC']\nready = 'sleep 0.1'");
    run(&workdir, &format!("{SHELL_NODE} --time-limit 5s")).exits(0);
    assert_eq!(
        fs::read_dir(workdir.path("store/latest/system/clients")).expect("clients have logs").count(),
        1
    );
    workdir.call("replay latest --calls 1s..4s").exits(0);
    let calls = workdir.read("store/latest/calls.log");
    assert!(calls.contains(" clients ") && !calls.contains(" n1 "), "{calls}");
}

fn replica_readers() {
    let workdir = Workdir::new();
    one_node(&workdir, "", "replicas = true");
    run(&workdir, &format!("{ONE_NODE} --seed 1")).exits(0);
    assert!(workdir.json("store/latest/run-log.json")["observed"]["aftermath"]["copies"].is_object());
    assert_eq!(
        fs::read_dir(workdir.path("store/latest/system/clients")).expect("clients have logs").count(),
        2
    );
}

fn last_line() {
    let workdir = Workdir::new();
    let server = "[ -e started ] || { touch started; sleep 3; echo last words; }; exec sleep 1000";
    shell_node(&workdir, server, "alarms = ['last words']");
    workdir.write("kill.toml", "format = 2\n[[fault]]\nfrom = '0s'\nuntil = '4s'\non = 'log last words'\nfault = 'kill'\ntarget = 'that-node'");
    run(&workdir, &format!("{SHELL_NODE} --schedule kill.toml --time-limit 5s")).exits(1);
    let results = workdir.json("store/latest/results.json");
    let alarm = results["anomalies"][0]["at_ns"].as_u64().expect("the alarm has a time");
    let kill = results["faults"][0]["begin_ns"].as_u64().expect("the kill has a time");
    assert!(2_000_000_000 < kill && (kill - 1_000_000..kill).contains(&alarm), "{alarm} {kill}");
}

fn without_inotify() {
    let workdir = Workdir::new();
    shell_node(&workdir, "exec sleep 1000", "");
    // The limit belongs to the new user namespace.
    let script =
        format!("echo 0 > /proc/sys/user/max_inotify_instances || exit 9; exec \"$0\" run {SHELL_NODE}");
    let mut unshare = workdir.command("unshare");
    unshare.args(["-Ur", "sh", "-c", &script, env!("CARGO_BIN_EXE_tribunal")]);
    let output = unshare.output().expect("unshare is installed");
    if output.status.code() == Some(9) {
        skipped::stop("lab", "the limits of a user namespace cannot be set");
    }
    let results = workdir.json("store/latest/results.json");
    assert_eq!(results["cause"], "harness");
    assert!(results["reason"].as_str().is_some_and(|reason| reason.contains("inotify")), "{results}");
}

fn variables() {
    let workdir = Workdir::new();
    let outside = Workdir::new();
    outside.write("old/serve", "#!/bin/sh\necho \"$PROJECT_ROOT\"; exec sleep 1000");
    outside.set_mode("old/serve", 0o755);
    shell_node(&workdir, "exec serve", &format!("readable = [{:?}]", outside.path("")));
    let call = |directory: &str, root: &str, line: &str| {
        let mut command = workdir.command(env!("CARGO_BIN_EXE_tribunal"));
        command
            .env("PATH", format!("{}:/usr/bin:/bin", outside.path(directory).display()))
            .env("PROJECT_ROOT", root);
        workdir.spawn(command.args(line.split(' '))).end().exits(0)
    };
    call("old", "recorded", &format!("run {SHELL_NODE} --time-limit 1s"));
    call("elsewhere", "another", "replay latest")
        .says(&["the recorded PATH, PROJECT_ROOT", "exact       1 of 1"])
        .omits(&["changed"]);
    assert_eq!(workdir.read("store/latest/n1/stdout.log"), "recorded\n");

    fs::rename(outside.path("old"), outside.path("new")).expect("it can be renamed");
    call("new", "moved", "replay latest")
        .says(&["the recorded PATH no longer finds serve", "exact       0 of 1"]);
    assert_eq!(workdir.read("store/latest/n1/stdout.log"), "moved\n");

    let mut old = workdir.json("store/latest/simulation.json");
    old.as_object_mut()
        .expect("it has fields")
        .retain(|key, _| !["environment", "programs", "logs"].contains(&key.as_str()));
    workdir.write("store/latest/simulation.json", old.to_string());
    call("new", "moved", "replay latest").says(&["exact       1 of 1"]);
}

fn another_alarm() {
    let workdir = Workdir::new();
    let outside = Workdir::new();
    let line = outside.write("line", "PANIC: no disk\n");
    let keys = format!("alarms = ['PANIC']\nreadable = [{:?}]", outside.path(""));
    shell_node(&workdir, &format!("read -r line < {line:?}; echo $line; exec sleep 1000"), &keys);
    run(&workdir, &format!("{SHELL_NODE} --time-limit 1s")).exits(1).says(&["it replays exactly"]);
    outside.write("line", "PANIC: no peer\n");
    workdir.call("replay latest").exits(1).says(&["exact       0 of 1", "reproduced  0 of 1"]);
}

fn long_log() {
    let workdir = Workdir::new();
    shell_node(
        &workdir,
        "echo first; truncate -s 300M /dev/stdout; echo second; echo third; exec sleep 1000",
        "",
    );
    run(&workdir, &format!("{SHELL_NODE} --time-limit 1s"))
        .exits(0)
        .says(&["n1/stdout.log was longer than 256 MiB"]);
    let log = workdir.read("store/latest/n1/stdout.log");
    assert!(log.starts_with("tribunal: this log was longer") && log.ends_with("third\n"), "{log}");
    workdir.call("replay latest").exits(0).says(&["exact       1 of 1"]);
}

fn unsupported_restart() {
    let workdir = Workdir::new();
    shell_node(&workdir, "if [ -e started ]; then ipcmk -Q; fi; touch started; exec sleep 1000", "");
    run(&workdir, &format!("{SHELL_NODE} --nemesis kill --time-limit 5s"))
        .exits(2)
        .says(&["(unsupported)", "1 fault, 1 verified"]);
    assert_eq!(workdir.json("store/latest/results.json")["faults"][0]["family"], "kill");
    assert!(workdir.read("store/latest/schedule.toml").contains("[[fault]]"));
    assert!(workdir.path("store/latest/n1/data/started").exists());
    workdir.call("replay latest").exits(2).says(&["exact       1 of 1"]);
}

fn interrupted_second_run() {
    let workdir = Workdir::new();
    shell_node(&workdir, "echo PANIC; exec sleep 1000", "alarms = ['PANIC']");
    let running = workdir.begin(&format!("run {SHELL_NODE} --time-limit 30s"));
    // It is written when the first run has ended.
    assert!(await_that(LIMIT, || workdir.path("store/latest/simulation.json").exists()));
    running.signal(Signal::TERM);
    running.end().says(&["PANIC"]).omits(&["does not replay"]);
}

fn slow_start() {
    let workdir = Workdir::new();
    shell_node(&workdir, "exec sleep 100000", "ready = 'ls /missing'\nstarts-within = '24h'");
    let running = workdir.begin(&format!("run {SHELL_NODE}"));
    assert!(await_that(LIMIT, || running.errors().contains(" s, starting the cluster")));
    running.signal(Signal::INT);
    running.end().exits(2).says(&["(interrupted)", " ls ", "`ready`", "built-in probe"]);
}

fn unanswered_final_reads() {
    let workdir = Workdir::new();
    // It works until the final write.
    let client = r#"while read -r line; do
        if [ -e broken ]; then echo '{"info": "no leader"}'; else echo '{"ok": null}'; fi
        case $line in *after-faults*) : > broken; esac
    done"#;
    let manifest =
        format!("nodes = 1\nrun = 'exec sleep 1000'\nclient = '''{client}'''\noffers = ['read', 'write']");
    workdir.write("one.toml", manifest);
    run(&workdir, &format!("{ONE_NODE} --recovery 2s --seed 1")).exits(1);
    let attempts = workdir.read("store/latest/journal.jsonl").matches("no leader").count();
    assert!((10..=50).contains(&attempts), "{attempts}");
}

fn version_once() {
    let workdir = Workdir::new();
    shell_node(&workdir, "exec sleep 1000", "version = 'echo one-point-two'");
    workdir.write("kill.toml", "[[fault]]\nfrom = '0.5s'\nuntil = '1.5s'\nfault = 'kill'\ntarget = ['n1']\n");
    run(&workdir, &format!("{SHELL_NODE} --schedule kill.toml --time-limit 2s")).exits(0);
    assert_eq!(workdir.read("store/latest/n1/events.jsonl").matches("one-point-two").count(), 1);
}
