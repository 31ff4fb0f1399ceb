//! Flaws of primary/backup are found, and the same runs of the correct system are not invalid.

use super::program::{MANY_CHANCES, Running, Workdir};
use super::results::{expect_fields, expect_messages, list, results};
use super::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    Test::long("a_restarted_backup_that_is_not_synchronised_is_found", || UNSYNCHRONISED_BACKUP.is_found()),
    Test::long("a_sole_primary_that_serves_after_its_restart_is_found", || RESTARTED_PRIMARY.is_found()),
    Test::long("a_view_service_that_forgets_is_found", || VOLATILE_VIEWS.is_found()),
    Test::long("a_primary_that_reads_locally_is_found", || LOCAL_READS.is_found()),
];

pub(crate) const SIMULATED: &[Test] =
    &[Test::long("simulated_clients_see_the_flaws_that_real_runs_find", || {
        for flaw in [UNSYNCHRONISED_BACKUP, RESTARTED_PRIMARY, VOLATILE_VIEWS, LOCAL_READS] {
            flaw.is_seen_by_simulated_clients();
        }
    })];

/// A flaw, and the options of a run that gives it several chances to show.
struct Flaw {
    name: &'static str,
    options: &'static str,
}

const UNSYNCHRONISED_BACKUP: Flaw = Flaw {
    name: "pb-restarted-backup-not-resynced",
    options: "--workload append --schedule restarts.toml --nodes 2",
};
const RESTARTED_PRIMARY: Flaw = Flaw {
    name: "pb-sole-primary-restart-serves",
    options: "--workload append --nemesis kill-all --nemesis-interval 1s --recovery 2s",
};
const VOLATILE_VIEWS: Flaw =
    Flaw { name: "vs-volatile", options: "--workload append --schedule service.toml" };
const LOCAL_READS: Flaw = Flaw {
    name: "pb-get-local-read",
    options: "--workload register --nemesis primaries --nemesis-interval 1s",
};

/// The most simulated runs of a flaw.
const SEEDS_MAX: u64 = 30;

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

impl Flaw {
    fn is_found(&self) {
        let Self { name, options } = self;
        let [flawed, correct] = [Workdir::new(), Workdir::new()];
        let flaws =
            serde_json::from_str(&flawed.call("list flaws --json").printed).expect("--json gives JSON");
        assert!(list(&flaws).iter().any(|note| note["name"] == *name), "{name} is not listed: {flaws}");
        let running =
            [start(&flawed, &format!("{options} --flaw {name} {MANY_CHANCES}")), start(&correct, options)];
        let [ended, _] = running.map(Running::end);

        let of_correct = results(&correct.latest());
        expect_fields(&of_correct);
        assert_ne!(of_correct["verdict"], "invalid", "the correct system, {options}: {of_correct:#}");

        let ended = ended.exits(1);
        let results = results(&flawed.latest());
        expect_fields(&results);
        assert!(results["flaw"] == *name && results["cause"] == "violation", "{}", ended.said);
        expect_messages(&flawed);
    }

    /// Checks that not only the oracles see the flaw, and that a sentence names the operation.
    fn is_seen_by_simulated_clients(&self) {
        let Self { name, options } = self;
        let workdir = Workdir::new();
        let anomaly = (1..=SEEDS_MAX).find_map(|seed| {
            start_with_seed(&workdir, &format!("{options} --flaw {name} --world sim"), seed).end();
            let results = results(&workdir.latest());
            list(&results["anomalies"]).iter().find(|anomaly| !list(&anomaly["ops"]).is_empty()).cloned()
        });
        let anomaly = anomaly.unwrap_or_else(|| panic!("no client saw {name}"));
        let sentence = anomaly["sentence"].as_str().expect("a sentence");
        let operation = ["read", "append", "write", "cas"].iter().any(|f| sentence.contains(f));
        assert!(operation, "the sentence names no operation: {anomaly}");
        assert!(anomaly["key"].as_str().is_some_and(|key| key.starts_with('k')), "no key: {anomaly}");
    }
}

fn start(workdir: &Workdir, options: &str) -> Running {
    start_with_seed(workdir, options, 1)
}

fn start_with_seed(workdir: &Workdir, options: &str, seed: u64) -> Running {
    workdir.write("restarts.toml", RESTARTS);
    workdir.write("service.toml", include_str!("service.toml"));
    workdir.start("run", &format!("--system pb --time-limit 8s --rate 100 --seed {seed} {options}"))
}
