//! The index of a store: single runs, campaigns, and what changes while they continue.

use std::fs;
use std::path::Path;
use std::time::SystemTime;

use record::aggregate::shard::{Counts, Shard};
use report::Index;
use serde_json::{Value, json};

fn write(directory: &Path, name: &str, value: &Value) {
    fs::create_dir_all(directory).expect("the directory can be made");
    fs::write(directory.join(name), value.to_string()).expect("the directory can be written");
}

fn judge(run: &Path, results: &Value) {
    write(run, "results.json", results);
}

#[expect(clippy::disallowed_methods, reason = "a run counts as running while its files are new")]
fn read(index: &mut Index) -> (String, Value) {
    let listing = index.read(SystemTime::now()).expect("the store can be read");
    (listing.version.clone(), serde_json::from_slice(&listing.text).expect("it is JSON"))
}

#[test]
fn a_run_is_listed_while_it_goes_on_and_once_it_is_judged() {
    let store = tempfile::tempdir().unwrap();
    let run = store.path().join("vr-append/20260101T000000.000Z-7");
    write(&run, "journal.jsonl", &json!({"format": 1, "test": {"system": "vr", "seed": 7}}));
    let mut index = Index::of(store.path());
    let (first, all) = read(&mut index);
    let entry = &all["runs"][0];
    assert_eq!(json!([entry["verdict"], entry["system"], entry["seed"]]), json!(["running", "vr", 7]));
    assert_eq!(read(&mut index).0, first, "nothing has changed");
    let speed = |p99_ms: f64| json!({"without_faults": {"ok": 1, "per_s": 1.0, "p50_ms": 1.0, "p95_ms": 1.0, "p99_ms": p99_ms, "max_ms": 9.0}});
    judge(&run, &json!({"verdict": "valid", "latency": {"read": speed(2.5), "append": speed(4.5)}}));
    let (judged, all) = read(&mut index);
    assert_ne!(judged, first);
    assert_eq!((&all["runs"][0]["verdict"], &all["runs"][0]["p99_ms"]), (&json!("valid"), &json!(4.5)));
}

#[test]
fn a_run_that_cannot_be_read_is_listed_with_the_reason() {
    let store = tempfile::tempdir().unwrap();
    judge(&store.path().join("vr-append/1"), &json!({"format": 9, "verdict": ["new"]}));
    judge(&store.path().join("vr-append/2"), &json!({"verdict": 7}));
    let (_, all) = read(&mut Index::of(store.path()));
    let reasons: Vec<&str> = [0, 1].map(|run| all["runs"][run]["reason"].as_str().unwrap()).into();
    assert!(reasons[0].contains("results.json: expected value at line 1"), "{reasons:?}");
    assert!(reasons[1].contains("a newer tribunal wrote it"), "{reasons:?}");
    assert!([0, 1].iter().all(|run| all["runs"][run]["verdict"] == "unreadable"), "{all}");
}

#[test]
fn a_campaign_is_listed_with_its_failed_runs() {
    let store = tempfile::tempdir().unwrap();
    let shard = store.path().join("campaigns/20260102T000000.000Z/shard-0");
    let cell = |invalid| Counts { runs: 9, valid: 9 - invalid, invalid, ..Counts::default() };
    write(&shard, "shard.json", &json!(Shard { cells: vec![cell(0), cell(1)], ..Shard::default() }));
    judge(&shard.join("runs/pb-append/20260102T000001.000Z-3"), &json!({"verdict": "invalid", "seed": 3}));
    judge(&store.path().join("vr-append/20260101T000000.000Z-7"), &json!({"verdict": "valid"}));
    let mut index = Index::of(store.path());
    let (_, all) = read(&mut index);
    let directories: Vec<_> =
        all["runs"].as_array().unwrap().iter().map(|run| run["folder"].as_str().unwrap()).collect();
    let failed = "campaigns/20260102T000000.000Z/shard-0/runs/pb-append/20260102T000001.000Z-3";
    assert_eq!(directories, [failed, "vr-append/20260101T000000.000Z-7"], "the latest first");
    let expected = json!([{"name": "20260102T000000.000Z", "kind": "campaign", "page": null, "state": "running", "runs": 18, "valid": 17, "unknown": 0, "invalid": 1}]);
    assert_eq!(all["campaigns"], expected);
    write(&shard, "shard.json", &json!(Shard { cells: vec![cell(1)], finished: true, ..Shard::default() }));
    assert_eq!(read(&mut index).1["campaigns"][0]["state"], "finished");
    write(&store.path().join("campaigns/20260102T000000.000Z"), "report.html", &json!(""));
    assert_eq!(read(&mut index).1["campaigns"][0]["page"], "campaigns/20260102T000000.000Z/report.html");
    let plan = json!({"goals": {"cells": [{"system": "pb", "search": true}, {"system": "vr"}]}});
    write(&store.path().join("campaigns/20260102T000000.000Z"), "plan.json", &plan);
    assert_eq!(read(&mut index).1["campaigns"][0]["searched"], json!(["pb"]));
}
