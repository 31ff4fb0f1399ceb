//! The advice on a lock whose lease ended while its client was paused.

use std::ops::Range;

use record::NodeOutput;
use report::Run;
use serde_json::{Value, json};

const SECOND: u64 = 1_000_000_000;

/// Of three clients, a pause stops only this one.
const PAUSED: u64 = 1;

struct Operation {
    client: u64,
    f: &'static str,
    seconds: Range<u64>,
    ending: &'static str,
    is_in_proof: bool,
}

const fn proof(client: u64, f: &'static str, seconds: Range<u64>, ending: &'static str) -> Operation {
    Operation { client, f, seconds, ending, is_in_proof: true }
}

/// Whether an anomaly of this `kind` is blamed on a lease, if a fault of this `family` hits the clients during these `seconds`.
fn blames_lease(kind: &str, operations: &[Operation], family: &str, seconds: Range<u64>) -> bool {
    let mut events = Vec::new();
    for operation in operations {
        events.push((operation.seconds.start, "invoke", operation));
        events.push((operation.seconds.end, operation.ending, operation));
    }
    events.sort_by_key(|(second, ..)| *second);
    let mut journal = format!("{}\n", json!({"format": 1, "test": {"concurrency": 3}}));
    let mut ops = Vec::new();
    for (index, (second, edge, Operation { client, f, is_in_proof, .. })) in events.into_iter().enumerate() {
        let event = json!({"i": index, "t": second * SECOND, "type": edge, "process": client, "f": f, "key": "k", "value": Value::Null});
        journal += &format!("{event}\n");
        if *is_in_proof && edge == "invoke" {
            ops.push(index);
        }
    }
    let results = json!({
        "system": "shop", "verdict": "invalid",
        "anomalies": [{"kind": kind, "key": "k", "ops": ops, "sentence": kind}],
        "faults": [{
            "id": 1, "family": family, "fault": family, "nodes": ["clients"],
            "begin_ns": seconds.start * SECOND, "end_ns": seconds.end * SECOND,
        }],
    });
    let run = Run::parse(Some(results.to_string().as_bytes()), journal.as_bytes(), NodeOutput::default());
    let advice = run.expect("the files are well formed").story().advice.expect("every anomaly has advice");
    advice.contains("its lease ended while its client was paused")
}

/// `client` gets the lock, and its release is refused.
const fn refused_release(client: u64) -> [Operation; 2] {
    [proof(client, "acquire", 10..20, "ok"), proof(client, "release", 30..40, "fail")]
}

#[test]
fn a_pause_during_the_acquire_the_hold_or_the_release_explains_a_lost_lock() {
    for kind in ["lost-lock", "mutual-exclusion"] {
        for pause in [5..15, 12..18, 15..25, 22..28, 25..35, 32..38, 35..45, 5..45] {
            assert!(
                blames_lease(kind, &refused_release(PAUSED), "pause", pause.clone()),
                "{kind}, {pause:?}"
            );
        }
    }
}

#[test]
fn a_pause_at_another_time_or_of_another_client_explains_nothing_and_neither_does_a_partition() {
    assert!(!blames_lease("lost-lock", &refused_release(PAUSED), "pause", 1..9));
    assert!(!blames_lease("lost-lock", &refused_release(PAUSED), "pause", 41..49));
    assert!(!blames_lease("lost-lock", &refused_release(2), "pause", 22..28));
    assert!(!blames_lease("lost-lock", &refused_release(PAUSED), "partition", 22..28));
}

#[test]
fn a_pause_during_an_acquire_explains_why_others_were_refused_a_lock_that_nobody_knew_to_have() {
    let operations = |seconds, ending| {
        [
            Operation { client: PAUSED, f: "acquire", seconds, ending, is_in_proof: false },
            proof(0, "acquire", 14..15, "fail"),
            proof(2, "acquire", 20..21, "ok"),
        ]
    };
    assert!(blames_lease("starved", &operations(10..30, "ok"), "pause", 11..29));
    assert!(blames_lease("starved", &operations(10..30, "info"), "pause", 11..29));
    assert!(!blames_lease("starved", &operations(10..30, "fail"), "pause", 11..29));
    assert!(!blames_lease("starved", &operations(25..30, "ok"), "pause", 11..29));
}

#[test]
fn only_a_pause_during_its_acquire_explains_an_old_fencing_token() {
    let operations = |seconds| [proof(0, "acquire", 14..15, "ok"), proof(PAUSED, "acquire", seconds, "ok")];
    assert!(blames_lease("fencing", &operations(10..30), "pause", 11..29));
    assert!(!blames_lease("fencing", &operations(30..31), "pause", 11..29));
}
