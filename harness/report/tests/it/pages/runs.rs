//! Runs to show.

use std::io;

use record::{Message, NodeOutput};
use report::Run;
use serde_json::{Value, json};

/// Number of events that each node logs.
const EVENTS: i64 = 3_000;

/// Number of events from one view to the next.
const EVENTS_A_VIEW: i64 = 10;

pub(crate) fn page(run: &Run) -> String {
    report::page(run, &run.story(), "tribunal replay latest")
}

/// A run of this many nodes in which the last read of a register does not see what was written; one write has an unknown outcome.
pub(crate) fn stale_read(operations: usize, nodes: usize) -> io::Result<Run> {
    let mut journal = "{\"format\":1,\"test\":{\"system\":\"shop\"}}\n".to_owned();
    let mut add = |number: usize, process: usize, outcome: &str, f: &str, key: usize, value: Value| {
        for (i, kind) in [(2 * number, "invoke"), (2 * number + 1, outcome)] {
            let line = json!({"i": i, "t": i * 100_000, "type": kind, "process": process, "f": f, "key": format!("k{key}"), "value": value});
            journal += &format!("{line}\n");
        }
    };
    for number in 0..operations - 1 {
        // A process whose operation has an unknown outcome asks for nothing more.
        let (process, outcome) = if number == 1 { (11, "info") } else { (number % 10, "ok") };
        add(number, process, outcome, "write", number % 20, json!(number));
    }
    add(operations - 1, 10, "ok", "read", 0, Value::Null);
    let last = 2 * (operations - 1);
    let anomaly =
        json!({"kind": "stale-read", "key": "k0", "ops": [0, last], "sentence": "the last read saw nothing"});
    let results = json!({"system": "shop", "verdict": "invalid", "anomalies": [anomaly]}).to_string();
    Run::parse(Some(results.as_bytes()), journal.as_bytes(), traces(last as i64 * 100_000, nodes))
}

/// Two messages just before `at`, the second of which was lost, and the logs.
fn traces(at: i64, nodes: usize) -> NodeOutput {
    let message = |t: i64, kind: &str, arrives: Option<i64>| Message {
        t,
        from: "n1".parse().expect("it is a name"),
        to: "n2".parse().expect("it is a name"),
        kind: kind.to_owned().into(),
        bytes: Some(77),
        body: Some(format!(r#"{{"type": "{kind}", "note": "</script><img src=x>"}}"#)),
        arrives,
    };
    NodeOutput {
        logs: (1..=nodes).map(|node| (format!("n{node}"), log(at))).collect(),
        messages: vec![message(at - 9_000, "prepare", Some(at - 5_000)), message(at - 4_000, "commit", None)],
        ..NodeOutput::default()
    }
}

/// The log of a node that executes operations until `at`, and installs a new view now and then.
fn log(at: i64) -> Vec<u8> {
    let event = |number: i64| {
        let name = if number % EVENTS_A_VIEW == 0 { "installed" } else { "executed" };
        let event = json!({"event": name, "role": "primary", "view": number / EVENTS_A_VIEW, "op": number});
        format!("{}\n", json!({"t": at / EVENTS * number, "event": event}))
    };
    (0..=EVENTS).map(event).collect::<String>().into_bytes()
}
