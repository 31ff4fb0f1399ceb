//! Runs that stop at their first anomaly. Their time limit is longer than a test may take.

use crate::program::{Ended, Place};
use crate::results::results;
use crate::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    ("fail_fast_stops_at_a_wrong_answer_and_ends_the_series", || {
        let place = Place::new();
        let ended = run(&place, "exec sleep 1000", "--runs 3").exits(1);
        ended.says(&["A read returned an old value", "stopped   early, at ", "0 unknown, 1 invalid"]);
        place.call("check store/latest").exits(1);
    }),
    ("fail_fast_stops_at_an_alarm_or_a_crash_and_does_not_judge_reads_as_final", || {
        for (server, kind) in [("echo PANIC; exec sleep 1000", "alarm"), ("exit 3", "departed")] {
            let place = Place::new();
            // The clients have done enough when they have logged this many operations.
            let wait = "until [ $(cat ../../system/clients/*.log | wc -l) -gt 60 ]; do sleep 0.05; done";
            let ended = run(&place, &format!("{wait}; {server}"), "--consistency eventual").exits(1);
            let anomalies = &results(&place.latest())["anomalies"];
            assert!(anomalies[0]["kind"] == kind && anomalies[1].is_null(), "{}", ended.said);
            place.call("check store/latest").exits(1);
            place.write("alone.jsonl", place.read("store/latest/journal.jsonl"));
            place.call("check alone.jsonl").exits(2).says(&["stopped before its final reads"]);
        }
    }),
    ("fail_fast_lets_a_correct_system_run_to_its_end", || {
        let place = Place::new();
        let options = "--system vr --workload append --nemesis kill --time-limit 3s --rate 100 --fail-fast";
        place.run(options).exits(0).omits(&["stopped   early"]);
    }),
];

/// Runs one node with this `server`, and a client that confirms every write and finds nothing.
fn run(place: &Place, server: &str, options: &str) -> Ended {
    let client = r#"while read -r line; do echo >&2; echo '{"ok": null}'; done"#;
    let rest = "nodes = 1\nalarms = ['PANIC']\noffers = ['read', 'write']";
    place.write("one.toml", format!("run = '{server}'\nclient = '''{client}'''\n{rest}"));
    place.run(&format!("--system one.toml --workload register --time-limit 10m -r 50 --fail-fast {options}"))
}
