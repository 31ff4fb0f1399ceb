//! From a failing run of real processes to a small case: `replay` and `shrink`.

use super::program::Workdir;
use super::results::results;
use super::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    Test::long("shrink_says_that_it_removed_nothing_if_the_failure_is_gone", || {
        let workdir = failed("echo PANIC;", "", "--time-limit 1s");
        // The copy in the run is what `shrink` starts.
        workdir.write("store/latest/system/two.toml", manifest(""));
        workdir.call("shrink latest --runs 1 --repetitions 1").exits(2).says(&["Nothing was removed"]);
        workdir.call("shrink latest --anomaly hole").exits(254).says(&["no such anomaly; it has alarm"]);
    }),
    Test::long("replay_counts_each_anomaly_and_waits_for_all", || {
        let crash = "[ {name} = n2 ] && test -e started && exit 3; touch started;";
        let workdir = failed(&format!("echo PANIC; {crash}"), &fault("kill", "n2", 0), "--time-limit 6s");
        let both = ["reproduced  1 of 1", "1 of 1: alarm", "1 of 1: departed"];
        workdir.start("replay", "latest").end().exits(1).says(&both);
        assert!(results(&workdir.latest())["stopped_early_ns"].is_u64());
        workdir.write("two.toml", manifest(crash));
        workdir.start("replay", "latest").end().exits(1).says(&["reproduced  1 of 1", "0 of 1: alarm"]);
    }),
];

pub(crate) const SIMULATED: &[Test] =
    &[Test::long("shrink_finds_the_one_fault_that_matters_and_moves_it_to_the_start", shrunk)];

fn shrunk() {
    let pauses = [100, 400, 700, 1_000, 1_300, 3_300].map(|from_ms| fault("pause", "n1", from_ms)).concat();
    let workdir = failed(
        "test -e started && echo PANIC; touch started;",
        &(pauses + &fault("kill", "n2", 2_700)),
        "--world sim --time-limit 4s",
    );
    let ended = workdir.call("shrink latest --runs 6 --jobs 1").exits(1);
    let schedule = workdir.read("store/latest/schedule.toml");
    assert!(schedule.matches("[[fault]]").count() == 1 && schedule.contains("\"kill\""), "{}", ended.said);
    let stopped_ns = results(&workdir.latest())["stopped_early_ns"].as_u64();
    assert!(stopped_ns.is_some() && !schedule.contains("2.7s") && !schedule.contains("2700ms"), "{schedule}");
    assert_eq!(workdir.runs().len(), 2, "only the original and the smallest run stay");
}

/// A working directory with an invalid run of two nodes that execute `prelude` at every start.
fn failed(prelude: &str, faults: &str, options: &str) -> Workdir {
    let workdir = Workdir::new();
    workdir.write("two.toml", manifest(prelude));
    workdir.write("echo.toml", "operations.echo.value = 1\nrules = [{ echoes = 'echo' }]");
    workdir.write("faults.toml", format!("format = 2\n{faults}"));
    let load = "--system two.toml --workload echo.toml --schedule faults.toml -c 2 -r 20 --seed 1";
    workdir.run(&format!("{load} {options}")).exits(1);
    workdir
}

fn manifest(prelude: &str) -> String {
    let client = r#"while read -r line; do echo '{"ok": 1}'; done"#;
    let rest = "nodes = 2\nspares = 0\nalarms = ['PANIC']\ndetects-within = '500ms'\nready = 'test -e up'";
    format!("run = '{prelude} : >up; exec sleep 1000'\nclient = '''{client}'''\n{rest}")
}

fn fault(name: &str, node: &str, from_ms: u64) -> String {
    let until_ms = from_ms + 200;
    format!(
        "[[fault]]\nfrom = '{from_ms}ms'\nuntil = '{until_ms}ms'\nfault = '{name}'\ntarget = ['{node}']\n"
    )
}
