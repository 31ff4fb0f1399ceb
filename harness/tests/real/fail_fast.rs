//! Runs that stop at their first anomaly. Their time limit is longer than a test may take.

use super::program::{Ended, Workdir};
use super::results::results;
use super::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    Test::short("fail_fast_stops_at_a_wrong_answer_and_ends_the_series", || {
        let workdir = Workdir::new();
        let ended = run(&workdir, "exec sleep 1000", "--runs 3").exits(1);
        ended.says(&["A read returned an old value", "stopped   early, at ", "0 unknown, 1 invalid"]);
        workdir.call("check store/latest").exits(1);
    }),
    Test::long("fail_fast_stops_at_an_alarm_or_a_crash_and_does_not_judge_reads_as_final", || {
        for (server, kind) in [("echo PANIC; exec sleep 1000", "alarm"), ("exit 3", "departed")] {
            let workdir = Workdir::new();
            // The clients have done enough when they have logged this many operations.
            let wait = "until [ $(cat ../../system/clients/*.log | wc -l) -gt 60 ]; do sleep 0.05; done";
            let ended = run(&workdir, &format!("{wait}; {server}"), "--consistency eventual").exits(1);
            let anomalies = &results(&workdir.latest())["anomalies"];
            assert!(anomalies[0]["kind"] == kind && anomalies[1].is_null(), "{}", ended.said);
            workdir.call("check store/latest").exits(1);
            workdir.write("alone.jsonl", workdir.read("store/latest/journal.jsonl"));
            workdir.call("check alone.jsonl").exits(2).says(&["stopped before its final reads"]);
        }
    }),
    Test::long("fail_fast_lets_a_correct_system_run_to_its_end", || {
        let workdir = Workdir::new();
        let options = "--system vr --workload append --nemesis kill --time-limit 3s --rate 100 --fail-fast";
        workdir.run(options).finds_nothing().omits(&["stopped   early"]);
    }),
];

/// Runs one node with this `server`, and a client that confirms every write and finds nothing.
fn run(workdir: &Workdir, server: &str, options: &str) -> Ended {
    let client = r#"while read -r line; do echo >&2; echo '{"ok": null}'; done"#;
    let rest = "nodes = 1\nalarms = ['PANIC']\noffers = ['read', 'write']";
    workdir.write("one.toml", format!("run = '{server}'\nclient = '''{client}'''\n{rest}"));
    workdir
        .run(&format!("--system one.toml --workload register --time-limit 10m -r 50 --fail-fast {options}"))
}
