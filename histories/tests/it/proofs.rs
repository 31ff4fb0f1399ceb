//! A proof begins at the first operation that shows the anomaly, and plain anomalies are decided however large their object is.

use std::sync::atomic::{AtomicU64, Ordering};

use histories::format::ReadOptions;
use histories::{
    Anomaly, AnomalyKind, Checker, ExactlyOnce, Limits, Promise, Recording, Verdict, judge, read_from,
};

/// A history in Jepsen's text form. Each operation has a process of its own, and ends before the next begins.
#[derive(Default)]
struct Script {
    text: String,
    operations: u64,
}

impl Script {
    /// Adds an operation, and returns the number of its call.
    fn add(&mut self, ending: &str, f: &str, call: &str, answer: &str) -> u64 {
        let process = self.operations;
        self.text += &format!("{process}\t:invoke\t:{f}\t{call}\n{process}\t:{ending}\t:{f}\t{answer}\n");
        self.operations += 1;
        2 * process
    }

    fn change(&mut self, f: &str, value: impl ToString) -> u64 {
        self.add("ok", f, &value.to_string(), &value.to_string())
    }

    fn read(&mut self, answer: impl ToString) -> u64 {
        self.add("ok", "read", "nil", &answer.to_string())
    }

    fn recording(&self) -> Recording {
        read_from(self.text.as_bytes(), "script", ReadOptions::default()).expect("it is a history")
    }

    /// The first anomaly, which must be found within a few thousand steps and 16 MiB.
    fn anomaly(&self, consistency: Option<&str>) -> Anomaly {
        let steps = AtomicU64::new(0);
        let limits = Limits {
            memory_bytes_max: 16 << 20,
            may_go_on: &|| steps.fetch_add(1, Ordering::Relaxed) < 2_000,
            ..Limits::default()
        };
        let consistency = consistency.map(|name| name.parse().expect("it is known"));
        let promise = Promise { consistency, ..Promise::default() };
        first(judge(&self.recording(), &promise, &limits).expect("the promise fits").verdict)
    }
}

fn first(verdict: Verdict) -> Anomaly {
    match verdict {
        Verdict::Invalid(mut anomalies) => anomalies.remove(0),
        other => panic!("{other:?}"),
    }
}

fn last_call(anomaly: &Anomaly) -> u64 {
    anomaly.ops.iter().map(|index| index.0).max().expect("operations prove it")
}

/// What goes wrong with a list once it has been read as `[1 2 3]`, and the kind of that anomaly.
const DAMAGES: [(&[u32], AnomalyKind); 5] = [
    (&[1, 2, 3, 4, 4], AnomalyKind::DuplicateAppend),
    (&[1, 2, 3, 4, 99], AnomalyKind::Phantom),
    (&[1, 2, 3], AnomalyKind::LostAppend),
    (&[1, 2, 4], AnomalyKind::LostAppend),
    (&[1, 3, 2, 4], AnomalyKind::Resurrected),
];

/// Adds 20 elements, and reads after each. The list is `damaged` from the fourth on. Also returns the fourth read.
fn damaged_list(
    damaged: &[u32],
    mut add_and_read: impl FnMut(&mut Script, u32, &str) -> u64,
) -> (Script, u64) {
    let mut script = Script::default();
    let mut list = Vec::new();
    let mut reads = Vec::new();
    for element in 1..=20 {
        list.push(element);
        if element == 4 {
            list = damaged.to_vec();
        }
        reads.push(add_and_read(&mut script, element, &format!("{list:?}")));
    }
    (script, reads[3])
}

#[test]
fn the_proof_about_a_list_ends_at_the_first_wrong_read() {
    for (damaged, kind) in DAMAGES {
        let (script, wrong) = damaged_list(damaged, |script, element, list| {
            script.change("append", element);
            script.read(list)
        });
        let recording = script.recording();
        let history = recording.history().expect("it has operations");
        for anomaly in [script.anomaly(None), first(ExactlyOnce.check(history, &Limits::default()).verdict)] {
            assert_eq!((anomaly.kind, last_call(&anomaly)), (kind, wrong), "{damaged:?}: {anomaly}");
        }
    }
}

#[test]
fn the_proof_about_a_set_ends_at_the_first_wrong_read() {
    for damaged in [&[1, 2, 3][..], &[1, 2, 4], &[1, 2, 3, 4, 99]] {
        let (script, wrong) = damaged_list(damaged, |script, element, set| {
            script.change("add", element);
            script.read(set)
        });
        let anomaly = script.anomaly(None);
        assert_eq!(last_call(&anomaly), wrong, "{damaged:?}: {anomaly}");
    }
}

#[test]
fn the_proof_about_transactions_ends_at_the_first_wrong_read() {
    for damaged in [&[1, 2, 3, 4, 4][..], &[1, 2, 3, 4, 99], &[1, 2, 4], &[1, 3, 2, 4]] {
        let (script, wrong) = damaged_list(damaged, |script, element, list| {
            script.change("txn", format!("[[:append 0 {element}] [:append 1 {element}]]"));
            script.add("ok", "txn", "[[:r 0 nil]]", &format!("[[:r 0 {list}]]"))
        });
        let anomaly = script.anomaly(Some("read-committed"));
        assert_eq!(last_call(&anomaly), wrong, "{damaged:?}: {anomaly}");
    }
}

#[test]
fn a_register_that_was_first_read_as_empty_is_not_assumed_to_start_otherwise() {
    let mut script = Script::default();
    script.read("nil");
    let phantom = script.read(8);
    script.change("write", 3);
    let anomaly = script.anomaly(None);
    assert_eq!((anomaly.kind, last_call(&anomaly)), (AnomalyKind::Phantom, phantom));
    assert!(anomaly.sentence.contains("found 8"), "{anomaly}");
}

#[test]
fn a_read_outside_the_bounds_of_a_counter_needs_no_search() {
    for sign in [1, -1] {
        let history = |read: i64| {
            let mut script = Script::default();
            for number in 0..60_i64 {
                let amount = (sign * (1_000 + number * number * 37)).to_string();
                script.add(if number % 2 == 0 { "ok" } else { "info" }, "add", &amount, &amount);
            }
            script.read(sign * read);
            script
        };
        let sum =
            |step: usize| (0..60_i64).step_by(step).map(|number| 1_000 + number * number * 37).sum::<i64>();
        let [low, high] = if 0 < sign { ["at least", "at most"] } else { ["at most", "at least"] };
        for (read, bound) in [
            (sum(2) - 1, format!("{low} {}", sign * sum(2))),
            (sum(1) + 1, format!("{high} {}", sign * sum(1))),
        ] {
            let anomaly = history(read).anomaly(None);
            assert!(anomaly.sentence.contains(&bound), "{anomaly}");
        }
    }
}

#[test]
#[ignore = "long"]
fn a_lost_update_is_found_among_a_million_pairs_of_writers_of_one_register() {
    for seen in ["nil", "0"] {
        let mut script = Script::default();
        if seen != "nil" {
            script.change("txn", "[[:w 1 0]]");
        }
        for value in 1..=1_500 {
            let accesses = |read: &str| format!("[[:r 1 {read}] [:w 1 {value}]]");
            script.add("ok", "txn", &accesses("nil"), &accesses(seen));
        }
        let anomaly = script.anomaly(Some("snapshot-isolation"));
        assert_eq!(anomaly.kind, AnomalyKind::OverwrittenUpdate, "{anomaly}");
        assert!(anomaly.ops.len() <= 3, "{anomaly}");
    }
}

#[test]
#[ignore = "long"]
fn anomalies_on_hot_lists_and_on_two_hot_registers_are_found() {
    let mut list = Script::default();
    let mut registers = Script::default();
    for value in 1..=1_500 {
        let accesses = |read: &str| format!("[[:r 1 {read}] [:append 1 {value}]]");
        list.add("ok", "txn", &accesses("nil"), &accesses("[]"));
        registers.change("txn", format!("[[:r {} nil] [:w {} {value}]]", value % 2, 1 - value % 2));
    }
    assert_eq!(list.anomaly(Some("snapshot-isolation")).kind, AnomalyKind::OverwrittenUpdate);
    let skew = registers.anomaly(Some("serializable"));
    assert!(skew.ops.len() <= 32, "{skew}");
}
