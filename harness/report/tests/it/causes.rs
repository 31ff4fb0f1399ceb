//! Which faults a story blames, and how it tells of several anomalies.

use std::collections::BTreeMap;
use std::fmt::Write;

use record::{Moment, NodeOutput, Story};
use report::Run;
use serde_json::{Value, json};

use crate::{log, n1};

const SECOND: u64 = 1_000_000_000;

/// A run with one operation on one list at each of these seconds: an append of a text, a read of a list, a refused read (null), or an
/// operation of a custom workload (an object).
fn run(
    operations: &[(u64, Value)],
    faults: &[Value],
    anomalies: &[Value],
    logs: BTreeMap<String, Vec<u8>>,
) -> Run {
    let mut journal = String::new();
    for (second, value) in operations {
        let (f, asked) = match value {
            Value::String(_) => ("append", value),
            Value::Object(_) => ("txn", value),
            _ => ("read", &Value::Null),
        };
        let t = second * SECOND;
        let end = if value.is_null() { "fail" } else { "ok" };
        for (t, edge, value) in [(t, "invoke", asked), (t + 1_000_000, end, value)] {
            let event = json!({"t": t, "type": edge, "process": 0, "f": f, "key": "k", "value": value});
            writeln!(journal, "{event}").expect("a string can be written");
        }
    }
    let results = json!({"system": "shop", "verdict": "invalid", "began_ns": 500, "faults": faults, "anomalies": anomalies});
    Run::parse(
        Some(results.to_string().as_bytes()),
        journal.as_bytes(),
        NodeOutput { logs, ..NodeOutput::default() },
    )
    .expect("the files are well formed")
}

/// A fault of n2 that begins half a second after `second`, which is also its number, and lasts for 0.2 s.
fn fault(family: &str, second: u64) -> Value {
    let begin_ns = second * SECOND + SECOND / 2;
    json!({"id": second, "family": family, "fault": family, "nodes": ["n2"], "begin_ns": begin_ns, "end_ns": begin_ns + SECOND / 5})
}

/// The loss of the first operation, which the one with the number `read` proves.
fn lost(read: usize) -> Value {
    json!({"kind": "lost-append", "key": "k", "ops": [0, 2 * read], "sentence": "a is gone"})
}

fn logged(kind: &str, at_ns: u64, sentence: &str) -> Value {
    json!({"kind": kind, "key": null, "ops": [], "at_ns": at_ns, "sentence": sentence})
}

fn two_nodes() -> BTreeMap<String, Vec<u8>> {
    n1().into_iter().chain(log("n2", &[])).collect()
}

/// An append at 1 s that is seen at 30 s and missed at 31 s and 101 s, under a hundred faults.
fn lost_at_30(anomalies: &[Value]) -> Run {
    let operations =
        [(1, json!("a")), (30, json!(["a"])), (31, json!([])), (100, Value::Null), (101, json!([]))];
    let faults: Vec<Value> =
        (1..=100).map(|second| fault(if second % 10 == 0 { "power" } else { "pause" }, second)).collect();
    run(&operations, &faults, anomalies, two_nodes())
}

#[test]
fn a_loss_is_blamed_on_the_fault_between_the_last_read_with_the_write_and_the_first_without() {
    let story = lost_at_30(&[lost(4)]).story();
    assert_eq!((&story.fault_ids[..], story.other_faults), (&[30][..], 99));
    assert_eq!(story.at, Some(Moment(31_001_000_000)));
    let text = story.to_string();
    assert!(text.contains("lost, between 30.000 s and 31.001 s\n  n2 lost power at 30.500 s"), "{text}");
    assert!(text.contains("synced to disk") && text.lines().count() < 30, "{text}");
    assert!(!text.contains("refused"), "a refused read is drawn: {text}");
}

#[test]
fn without_reads_in_between_the_first_faults_after_the_write_are_blamed() {
    let faults: Vec<Value> =
        (1..=20).map(|second| fault(if second % 8 == 0 { "kill" } else { "pause" }, second)).collect();
    let story = run(&[(2, json!("a")), (30, json!([]))], &faults, &[lost(1)], two_nodes()).story();
    assert_eq!(story.fault_ids, [2, 3, 4, 8]);
}

#[test]
fn a_lost_message_is_blamed_on_a_fault_near_its_send_and_not_near_the_poll() {
    let operations = [(2, json!({"send": 1})), (60, json!({"poll": []}))];
    let faults: Vec<Value> = [2, 10, 20, 30, 40, 59].map(|second| fault("kill", second)).into();
    let story = run(&operations, &faults, &[lost(1)], two_nodes()).story();
    assert!(story.fault_ids.contains(&2) && !story.fault_ids.contains(&59), "{:?}", story.fault_ids);
}

#[test]
fn a_replica_that_lags_does_not_hide_the_fault_that_lost_the_write() {
    let operations = [(1, json!("a")), (2, json!([])), (4, json!([])), (9, json!([]))];
    let story = run(&operations, &[fault("power", 3), fault("kill", 8)], &[lost(3)], two_nodes()).story();
    assert_eq!(story.fault_ids, [3]);
}

#[test]
fn an_alarm_is_blamed_on_the_fault_of_another_node() {
    let alarm = logged("alarm", 5_830_000_000, "n1 logged an alarm: unknown sender");
    assert_eq!(run(&[], &[fault("power", 5)], &[alarm], two_nodes()).story().fault_ids, [5]);
}

#[test]
fn each_of_two_anomalies_has_its_own_headline_faults_and_drawing() {
    let crash = logged("departed", 70_800_000_000, "n1 exited by itself");
    let run = lost_at_30(&[lost(4), crash]);
    let story = run.story();
    let description =
        |story: &Story| (story.headline.clone(), story.fault_ids.clone(), story.drawing.is_empty());
    let crash = "A node stopped unexpectedly";
    let loss = "An acknowledged append was lost";
    let expected = [(crash.to_owned(), vec![69, 70], true), (loss.to_owned(), vec![30], false)];
    assert_eq!(story.with_others().map(description).collect::<Vec<_>>(), expected);
    let text = report::terminal::story(run.results.verdict, &story);
    assert_eq!((text.matches("INVALID").count(), text.matches("a is gone").count()), (2, 1), "{text}");
    let page = report::page(&run, &story, "");
    let (first, second) = page.split_once(&format!("<h1>{loss}</h1>")).expect("the loss has a headline");
    assert!(first.contains("<li>n2 lost power at 70.500 s") && !first.contains("class=\"scene\""));
    assert!(second.contains("<li>n2 lost power at 30.500 s") && second.contains("class=\"scene\""));
}

#[test]
fn advice_speaks_of_primaries_only_where_one_can_have_changed() {
    let advice = |faults: &[Value], logs| {
        run(&[(1, json!("a")), (9, json!([]))], faults, &[lost(1)], logs).story().advice.unwrap()
    };
    assert!(advice(&[fault("kill", 4)], two_nodes()).contains("changes of primary"));
    let peers = log("n1", &[]).into_iter().chain(log("n2", &[])).collect();
    for advice in
        [advice(&[fault("kill", 4)], n1()), advice(&[], two_nodes()), advice(&[fault("kill", 4)], peers)]
    {
        assert!(!advice.contains("primary"), "{advice}");
    }
}

#[test]
fn a_crash_is_told_with_its_error_from_either_output() {
    let output = "Error: BUG: not locked\n    at commit (log.js:2:11)\n\nNode.js v20.19.2";
    let crash = [logged("departed", 2 * SECOND, "n1 exited by itself")];
    let message: Vec<_> = output.lines().map(|line| (SECOND, json!({"said": line}))).collect();
    let mut on_stderr = run(&[], &[], &crash, n1());
    on_stderr.stderr.insert("n1".to_owned(), output.to_owned());
    for run in [on_stderr, run(&[], &[], &crash, log("n1", &message))] {
        let text = run.story().to_string();
        assert!(text.contains("its error was \"Error: BUG: not locked\"") && !text.contains("v20"), "{text}");
    }
}
