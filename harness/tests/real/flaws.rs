//! Flaws are found in real runs, and the same runs of the correct system are valid.

use crate::program::{Running, Workdir};
use crate::results::{expect_fields, expect_messages, list, results};
use crate::runner::Test;

/// Each run gives its flaw several chances to show.
pub(crate) const TESTS: &[Test] = &[
    ("a_restarted_backup_that_is_not_synchronised_is_found", || {
        found("pb-restarted-backup-not-resynced", "--workload append --schedule restarts.toml --nodes 2");
    }),
    ("a_sole_primary_that_serves_after_its_restart_is_found", || {
        let options = "--workload append --nemesis kill-all --nemesis-interval 1s --recovery 2s";
        found("pb-sole-primary-restart-serves", options);
    }),
    ("a_view_service_that_forgets_is_found", || {
        found("vs-volatile", "--workload append --schedule service.toml")
    }),
    ("a_primary_that_reads_locally_is_found", || {
        found("pb-get-local-read", "--workload register --nemesis primaries --nemesis-interval 1s");
    }),
];

/// The backup restarts twice while the view service is paused, so that it is not taken for dead however long the start takes. The final
/// kill of the run then makes it primary.
const RESTARTS: &str = r#"
[[fault]]
from = "800ms"
until = "8s"
every = "4s"
lasts = "1800ms"
fault = "pause"
target = "services"

[[fault]]
from = "1s"
until = "8s"
every = "4s"
lasts = "50ms"
fault = "kill"
target = "backups"
"#;

/// Checks that clients see the flaw, and that a sentence names the operation.
fn found(flaw: &str, options: &str) {
    let [flawed, correct] = [Workdir::new(), Workdir::new()];
    let flaws = serde_json::from_str(&flawed.call("list flaws --json").printed).expect("--json gives JSON");
    assert!(list(&flaws).iter().any(|note| note["name"] == flaw), "{flaw} is not listed: {flaws}");
    let running = [start(&flawed, &format!("{options} --flaw {flaw}")), start(&correct, options)];
    let [ended, _] = running.map(Running::end);

    let of_correct = results(&correct.latest());
    expect_fields(&of_correct);
    assert_ne!(of_correct["verdict"], "invalid", "the correct system, {options}: {of_correct:#}");

    let ended = ended.exits(1);
    let results = results(&flawed.latest());
    expect_fields(&results);
    assert!(results["flaw"] == flaw && results["cause"] == "violation", "{}", ended.said);
    expect_messages(&flawed);
    let anomaly = list(&results["anomalies"]).iter().find(|anomaly| !list(&anomaly["ops"]).is_empty());
    let anomaly = anomaly.unwrap_or_else(|| panic!("only the oracles saw the flaw: {}", ended.said));
    let sentence = anomaly["sentence"].as_str().expect("a sentence");
    let operation = ["read", "append", "write", "cas"].iter().any(|f| sentence.contains(f));
    assert!(operation, "the sentence names no operation: {anomaly}");
    assert!(anomaly["key"].as_str().is_some_and(|key| key.starts_with('k')), "no key: {anomaly}");
}

fn start(workdir: &Workdir, options: &str) -> Running {
    workdir.write("restarts.toml", RESTARTS);
    workdir.write("service.toml", include_str!("service.toml"));
    workdir.start("run", &format!("--system pb --time-limit 8s --rate 100 --seed 1 {options}"))
}
