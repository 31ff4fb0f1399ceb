//! Turns the run logs of earlier releases into those of today.

use std::io;

use nemesis_policy::Pacing;
use serde::Deserialize;

use super::RunLog;
use crate::{SystemName, Test};

/// Before generator 13, the run log had the choices that the schedule stated.
#[derive(Deserialize)]
struct OlderLog {
    observed: OlderObservations,
}

#[derive(Deserialize)]
struct OlderObservations {
    choices: Option<OlderChoices>,
}

#[derive(Deserialize)]
struct OlderChoices {
    load: Option<Pacing>,
}

/// The `log` that was read from `text`, and its `stored` test, as this build would have written them.
pub(super) fn run(
    mut log: RunLog,
    text: &str,
    stored: Test<SystemName>,
) -> io::Result<(RunLog, Test<SystemName>)> {
    log.observations.lacks_conflicts = !stored.generator.provoked_conflicts();
    log.observations.lacks_recovery_probes = !stored.generator.probed_recovery();
    let mut test = stored.migrated();
    let older: OlderLog = serde_json::from_slice(text.as_bytes())?;
    if let Some(OlderChoices { load: Some(load) }) = older.observed.choices {
        test.choices.load = load;
    }
    Ok((log, test))
}
