//! The evidence about locks.

use std::fmt::Write as _;

use histories::{Anomaly, Limits, Linearizable, ModelName, Verdict};

use crate::script::history;

/// The most operations that a person should have to compare.
const EVIDENCE_MAX: usize = 4;

fn anomalies(script: &str) -> Vec<Anomaly> {
    let report = Linearizable::new(ModelName::Lock).judge(&history(script), &Limits::default());
    match report.expect("locks have these operations").verdict {
        Verdict::Invalid(anomalies) => anomalies,
        other => panic!("{other}: {script}"),
    }
}

/// The lines of `script` about the calls `called`, with each process as the holder.
fn alone(script: &str, called: &[u64]) -> String {
    let lines: Vec<&str> = script.lines().collect();
    called.iter().fold(String::new(), |mut text, &index| {
        let call = lines[index as usize];
        let process = call.split(' ').next().expect("a line begins with a process");
        writeln!(text, "{call} p{process}\n{process} ok").expect("writing to a string cannot fail");
        text
    })
}

/// Process 0 acquires the lock `count` times. Each release of process 1 lasts from one acquire into the next, except one, which lasts longer.
/// So there are two releases too few, but only all operations together show it.
fn crowded(count: u64) -> String {
    let mut script = "0 acquire\n".to_owned();
    for number in 1..=count {
        let is_first = number == 1;
        let is_last = number == count;
        let is_long = number == count / 2;
        script.push_str(if is_first || is_long { "" } else { "1 ok\n" });
        script.push_str(if is_last || is_long { "" } else { "1 release\n" });
        script.push_str(if is_last { "0 ok\n" } else { "0 ok\n0 acquire\n" });
    }
    script
}

/// Any client may release a lock without named holders, so only many operations prove that it was acquired too often.
#[test]
fn a_few_operations_show_what_is_wrong_with_a_lock_without_named_holders() {
    let script = crowded(50);
    let found = anomalies(&script);
    let [anomaly] = &found[..] else { panic!("{found:?}") };
    assert!((1..=EVIDENCE_MAX).contains(&anomaly.ops.len()), "{anomaly:?}");
    let actual = ["acquired 50 times", "only 48 releases", "If clients release only what they acquired: "];
    assert!(actual.iter().all(|words| anomaly.sentence.contains(words)), "{anomaly}");
    let called: Vec<u64> = anomaly.ops.iter().map(|index| index.0).collect();
    anomalies(&alone(&script, &called));
}
