//! The faults that break applications and client libraries: broken connections, long outages, and kills at replies.

use super::list_server::{built, describe};
use super::needs;
use super::program::{Ended, MANY_CHANCES, Workdir};
use super::runner::Test;

pub(crate) const TESTS: &[Test] =
    &[Test::long("real_connections_break_in_each_way", || each_breakage("real", MANY_CHANCES))];

pub(crate) const SIMULATED: &[Test] = &[
    Test::short("simulated_connections_break_in_each_way", || each_breakage("sim", "")),
    Test::short("a_client_program_that_hangs_after_a_long_outage_is_reported", hung_client),
    Test::long("a_client_program_may_back_off_after_a_long_outage", backoff),
    Test::long("a_run_waits_for_a_backoff_that_outlasts_its_load", backoff_after_load),
    Test::long("a_backoff_must_not_be_much_longer_than_the_outage", excessive_backoff),
    Test::long("a_test_command_is_blamed_only_after_an_outage", test_command),
    Test::long("an_eventually_consistent_application_may_take_a_minute", redelivery),
    Test::long("an_outage_is_aimed_at_a_timer", timer),
    Test::short("a_caller_is_killed_between_its_two_commits", caller),
    Test::long("a_power_loss_is_one_of_linux_unless_the_user_asks_for_posix", file_systems),
    Test::long("a_failure_of_stock_software_is_reported_as_that", stock),
];

/// The store, a client with these `bugs`, and these further `lines` of the manifest.
fn application(bugs: &str, lines: &str) -> Workdir {
    needs::python();
    let workdir = Workdir::new();
    workdir.write("application.py", include_str!("application.py"));
    workdir.write("kv.toml", format!(
        "main = 'store'\nclient = 'exec python3 -S application.py client {bugs}'\noffers = ['append', 'read']\n\
         [services.store]\nrun = 'exec python3 -S application.py store'\nready = {{ tcp = '{{ip}}:8000' }}\n{lines}"));
    workdir
}

fn worker(arguments: &str) -> String {
    format!(
        "[services.worker]\nafter = ['store']\nalarms = ['ALARM']\nrun = 'exec python3 -S application.py {arguments}'\n"
    )
}

fn run(workdir: &Workdir, options: &str) -> Ended {
    workdir.run(&format!("-s kv.toml -w append -c 1 --keys 1 --rate 10 {options}"))
}

/// A client that sends its request again appends twice. Both worlds give it the same error.
fn each_breakage(world: &str, chances: &str) {
    let faults =
        [("reset", "ConnectionResetError"), ("partial-reply", "ConnectionResetError"), ("silence", "imeout")];
    for (fault, error) in faults.into_iter().take(skipped::by_size(1, faults.len())) {
        let options = format!("--world {world} --nemesis {fault} --time-limit 4s --seed 2");
        let workdir = application("retries", "");
        run(&workdir, &format!("{options} {chances}")).exits(1).says(&["some connections of store1"]);
        assert!(workdir.read("store/latest/results.json").contains("duplicate-append"));
        let mut grep = workdir.command("grep");
        workdir.spawn(grep.args(["-r", "--include=store1-*.log", error, "store/latest/"])).end().exits(0);
        run(&application("", ""), &options).passes_in(world);
    }
}

fn hung_client() {
    let options = "--world sim --nemesis outage --time-limit 105s --seed 0";
    run(&application("hangs", ""), options).exits(1).says(&["its library does not recover"]);
    let workdir = application("", "");
    run(&workdir, &options.replace("105s", skipped::by_size("105s", "1h"))).exits(0);
    let results = workdir.json("store/latest/results.json");
    assert_eq!(results["faults"].as_array().map(Vec::len), Some(1), "{results:#}");
    assert!(results["ops"]["ok"].as_u64() < Some(100), "{results:#}");
}

fn backoff() {
    let workdir = application("backs-off", "");
    run(&workdir, "--world sim --nemesis outage --time-limit 105s --seed 0").exits(0);
    assert!(workdir.read("store/latest/results.json").contains("may have a long backoff"));
}

/// The client answers at 120 s, which is 50 s after an outage of 68 s, and 20 s after the load.
fn backoff_after_load() {
    let workdir = application("backs-off", "");
    workdir
        .write("outage.toml", "[[fault]]\nfrom = '2s'\nuntil = '70s'\nfault = 'kill'\ntarget = ['store1']");
    run(&workdir, "--world sim --schedule outage.toml --time-limit 100s --seed 0").exits(0);
    assert!(workdir.read("store/latest/results.json").contains("may have a long backoff"));
}

/// The client answers at 120 s, which is 84 s after an outage of 34 s.
fn excessive_backoff() {
    let workdir = application("backs-off", "");
    workdir
        .write("outage.toml", "[[fault]]\nfrom = '2s'\nuntil = '36s'\nfault = 'kill'\ntarget = ['store1']");
    workdir
        .run("-s kv.toml -w append -c 1 --rate 1 --world sim --schedule outage.toml --time-limit 130s --seed 0")
        .exits(1)
        .says(&["its library does not recover"]);
    assert!(workdir.read("store/latest/history.edn").contains("recovered-client"));
}

fn test_command() {
    let check = |store: &str| {
        let workdir = application("", "");
        workdir.write("kv.toml", format!(
            "main = 'store'\n[services.store]\nrun = 'exec python3 -S application.py store {store}'\nready = {{ tcp = '{{ip}}:8000' }}\n\
             [services.tests]\nfaults = false\nrun = 'exec sleep 9999'\ntests.smoke = 'exec python3 -S application.py smoke'"));
        workdir.run("-s kv.toml --world sim --nemesis outage --time-limit 105s --rate 1 --seed 0")
    };
    check("").exits(0);
    check("stale-lock").exits(1).says(&["`smoke` exited with 1"]);
}

fn redelivery() {
    let workdir = application("", &worker("periodic"));
    workdir.write("kv.toml", workdir.read("kv.toml").replace("py store", "py store late"));
    run(&workdir, "--world sim --consistency eventual --nemesis none --time-limit 2s --seed 1").exits(0);
}

fn timer() {
    let workdir = application("", &(worker("periodic") + "faults = false"));
    let is_aimed = |seed: u64| {
        run(&workdir, &format!("--world sim --nemesis outage --time-limit 8m --seed {seed}"));
        let begin_ns = workdir.json("store/latest/results.json")["faults"][0]["begin_ns"].as_f64();
        begin_ns.is_some_and(|ns| (299e9..300e9).contains(&ns))
    };
    assert!((3..16).any(is_aimed));
}

fn caller() {
    let options = "--world sim --nemesis kill-callers --time-limit 6s --seed 2";
    run(&application("", &worker("worker credits-twice")), options).exits(1).says(&["credited twice"]);
    if skipped::is_full_suite() {
        let workdir = application("", &worker("worker"));
        run(&workdir, options).exits(0);
        assert!(workdir.read("store/latest/schedule.toml").contains("reply commit"));
        run(&workdir, "--nemesis kill-callers").exits(254).says(&["needs --world sim"]);
        // The other worker stays up, and no operation fits between a kill and its restart.
        let manifest = workdir.read("kv.toml").replace("main = 'store'", "main = 'worker'");
        workdir.write("kv.toml", manifest.replace("alarms = ['ALARM']", "nodes = 2"));
        run(&workdir, options).exits(0);
    }
}

/// The server renames a file, and then syncs a marker but not the directory. It cannot start with the marker and without the rename.
fn file_systems() {
    let workdir = built(&[]);
    // With this seed, the power loss keeps only what it has to.
    workdir.write("power.toml", "fault = [{ from = '1.5s', until = '1.6s', fault = 'power', seed = 5 }]");
    let check = |before: &str, option: &str| {
        let steps = format!("touch old; sleep 1; {before} mv old new; echo >marker; sync marker");
        describe(
            &workdir,
            &format!("run = '[ -e marker -a ! -e new ] && exit 1; ({steps}) & exec ./server none'"),
        );
        run(&workdir, &format!("--world sim --schedule power.toml --time-limit 3s --seed 1 {option}"))
    };
    check("echo >old; sync old;", "").exits(0);
    check("echo >old; sync old;", "--file-system posix").exits(1).says(&["POSIX allows this"]);
    workdir.call("replay latest").exits(1).says(&["exact       1 of 1"]);
    check("", "--file-system xfs").exits(0);
    check("", "").exits(1).says(&["This can happen on btrfs"]);
    workdir.call("keep").exits(0);
    details(&workdir).says(&["shown on", "btrfs"]).omits(&["XFS"]);
}

fn stock() {
    let workdir = application(
        "",
        "[services.cache]\nstock = true\nrun = '[ -e lock ] && exit 1; touch lock; exec sleep 1000'",
    );
    workdir
        .write("kill.toml", "fault = [{ from = '0.5s', until = '0.6s', fault = 'kill', target = 'cache' }]");
    run(&workdir, "--world sim --schedule kill.toml --time-limit 1s --seed 1").exits(1);
    workdir.call("keep").exits(0);
    details(&workdir).says(&["cache1, which runs stock software", "kill of cache"]);
}

/// What `tribunal findings` says about the only finding.
fn details(workdir: &Workdir) -> Ended {
    let list = workdir.call("findings").said;
    let name = list.split_whitespace().find(|word| word.starts_with("departed-")).expect(&list);
    workdir.call(&format!("findings {name}"))
}
