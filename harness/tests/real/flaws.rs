//! Flaws are found in real runs, and the same runs of the correct system are valid.

use serde_json::Value;

use crate::program::{Ended, Place};
use crate::results::{expect_fields, expect_messages, list, results};
use crate::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    ("a_restarted_backup_that_is_not_synchronised_is_found", || {
        let options = "--workload append --schedule restarts.toml --time-limit 4s --nodes 2";
        found("pb-restarted-backup-not-resynced", options);
    }),
    ("a_sole_primary_that_serves_after_its_restart_is_found", || {
        let options =
            "--workload append --nemesis kill-all --time-limit 3s --nemesis-interval 1s --recovery 2s";
        found("pb-sole-primary-restart-serves", options);
    }),
    ("a_view_service_that_forgets_is_found", || {
        found("vs-volatile", "--workload append --schedule service.toml --time-limit 6s");
    }),
    ("a_primary_that_reads_locally_is_found", || {
        let options = "--workload register --nemesis primaries --time-limit 5s --nemesis-interval 1s";
        found("pb-get-local-read", options);
    }),
];

/// A flaw must be found with one of these seeds.
const SEEDS: [u64; 3] = [1, 2, 3];

/// One of two servers is restarted twice, each time before the other nodes notice. At the second time it is certainly the backup. Then the
/// final kill of the run hits the primary.
const RESTARTS: &str = r#"
[[fault]]
from = "1s"
until = "1.15s"
fault = "kill"
target = ["n1"]

[[fault]]
from = "2.5s"
until = "2.65s"
fault = "kill"
target = ["n1"]
"#;

fn found(flaw: &str, options: &str) {
    let place = Place::new();
    place.write("restarts.toml", RESTARTS);
    place.write("service.toml", include_str!("service.toml"));
    let flaws = serde_json::from_str(&place.call("list flaws --json").printed).expect("--json gives JSON");
    assert!(list(&flaws).iter().any(|note| note["name"] == flaw), "{flaw} is not listed: {flaws}");
    let seeded = SEEDS.map(|seed| format!("{options} --seed {seed}"));
    let caught = seeded.iter().find(|options| is_caught(&place, flaw, options));
    let options = caught.unwrap_or_else(|| panic!("{flaw} was not found with {SEEDS:?}"));
    let (_, results) = run(&place, options);
    assert_ne!(results["verdict"], "invalid", "the correct system, {options}: {results:#}");
}

fn run(place: &Place, options: &str) -> (Ended, Value) {
    let ended = place.run(&format!("--system pb {options}"));
    let results = results(&place.latest());
    expect_fields(&results);
    (ended, results)
}

/// Whether the flaw is found for the right reason, with a sentence that names an operation.
fn is_caught(place: &Place, flaw: &str, options: &str) -> bool {
    let (ended, results) = run(place, &format!("{options} --flaw {flaw}"));
    assert_eq!(results["flaw"], flaw);
    if results["verdict"] != "invalid" || results["cause"] != "violation" {
        return false;
    }
    ended.exits(1);
    expect_messages(place);
    // Findings of the oracles alone are not enough: clients must have seen the flaw.
    let of_clients = list(&results["anomalies"]).iter().find(|anomaly| !list(&anomaly["ops"]).is_empty());
    let Some(anomaly) = of_clients else { return false };
    let sentence = anomaly["sentence"].as_str().expect("a sentence");
    let operation = ["read", "append", "write", "cas"].iter().any(|f| sentence.contains(f));
    assert!(operation, "the sentence names no operation: {anomaly}");
    assert!(anomaly["key"].as_str().is_some_and(|key| key.starts_with('k')), "no key: {anomaly}");
    true
}
