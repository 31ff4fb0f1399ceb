//! Checks results.json and the other files of a run, which scripts rely on.

use std::fs::{self, File};
use std::io::BufReader;
use std::path::Path;

use histories::History;
use record::message::{CLOSE, CONNECT, RESET};
use serde_json::Value;

use super::program::Workdir;

/// The results of the run in `directory`.
pub(crate) fn results(directory: &Path) -> Value {
    let path = directory.join("results.json");
    let text = fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    serde_json::from_str(&text).expect("results.json is JSON")
}

/// The elements of a list.
#[track_caller]
pub(crate) fn list(value: &Value) -> &[Value] {
    value.as_array().expect("a list")
}

/// Checks that every documented field exists.
pub(crate) fn expect_fields(results: &Value) {
    let values = |name: &str| results[name].as_object().expect("an object").values();
    has(
        [results],
        "format system workload nemesis world seed flaw commit verdict cause ops by_f under_fault",
    );
    has([results], "faults recovery_ns longest_unavailable_ns checkers anomalies durations_ms");
    has([&results["ops"]], "invoked ok fail info");
    has([&results["durations_ms"]], "setup load recover check teardown");
    has(values("by_f"), "ok fail info");
    has(values("under_fault"), "ok");
    has(list(&results["faults"]), "id family fault target nodes begin_ns end_ns verified resolved");
    assert!(!list(&results["checkers"]).is_empty(), "no checker has run");
    has(list(&results["checkers"]), "name verdict ms checked_keys certificate");
    has(list(&results["anomalies"]), "kind key ops sentence");
    assert_eq!(
        list(&results["recovery_ns"]).len(),
        list(&results["faults"]).len(),
        "a recovery for each fault"
    );
}

#[track_caller]
fn has<'a>(objects: impl IntoIterator<Item = &'a Value>, fields: &str) {
    for object in objects {
        let missing = fields.split(' ').find(|field| object.get(field).is_none());
        assert_eq!(missing, None, "a field is missing in {object}");
    }
}

/// Checks that every file of the run in `directory` exists, including those of `nodes`.
pub(crate) fn expect_files(directory: &Path, nodes: &[&str]) {
    let files = ["test.toml", "schedule.toml", "journal.jsonl", "results.json", "history.edn"];
    let of_node = ["stdout.log", "stderr.log", "events.jsonl", "data"];
    let of_nodes = nodes.iter().flat_map(|node| of_node.map(|file| format!("{node}/{file}")));
    for file in files.map(str::to_owned).into_iter().chain(of_nodes) {
        assert!(directory.join(&file).exists(), "{} has no {file}", directory.display());
    }
    for entry in fs::read_dir(directory).expect("the directory is there").flatten() {
        assert!(!entry.file_name().to_string_lossy().ends_with(".new"), "{entry:?} is half-written");
    }
}

/// Checks that the messages around the anomaly of the last run were recorded with their names and lengths.
pub(crate) fn expect_messages(workdir: &Workdir) {
    let text = workdir.read("store/latest/messages.jsonl");
    let messages = text.lines().map(|line| serde_json::from_str(line).expect("each line is JSON"));
    let messages: Vec<Value> = messages.collect();
    let is_request = |message: &Value| message["kind"] == "request" && message["from"] == "clients";
    assert!(messages.iter().any(is_request), "no request: {messages:?}");
    assert!(messages.iter().any(|message| message["kind"] == "Ping"), "no ping: {messages:?}");
    for message in &messages {
        let opens_or_ends = [CONNECT, RESET, CLOSE].iter().any(|kind| message["kind"] == *kind);
        assert_eq!(0 < message["bytes"].as_u64().unwrap_or(0), !opens_or_ends, "{message}");
    }
}

/// The number of operations in the journal in `directory`, up to its last complete line; `None` if the run ended before it had one.
pub(crate) fn recorded(directory: &Path) -> Option<u64> {
    let journal = File::open(directory.join("journal.jsonl")).ok()?;
    let parsed = History::parse(BufReader::new(journal), "journal.jsonl");
    Some(parsed.unwrap_or_else(|error| panic!("{}: {error}", directory.display())).history.operations().len()
        as u64)
}
