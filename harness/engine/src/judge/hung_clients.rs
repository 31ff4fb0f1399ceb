//! Client programs that have not recovered while others were served.
//!
//! A client program needs no timeout of its own, so one that waits on a dead connection gets only a note. So does one in a run with
//! several faults, any of which may have kept it from recovering, and one that has only backed off.

use std::time::Duration;

use contract::client::{hung_process, recovered_ago};
use histories::history::Ending;
use nemesis_policy::FaultFamily;
use record::fault::FaultRecord;
use record::results::{Cause, Results};
use report::wording::Violation;

use super::{Check, Facts};
use crate::backoff;
use crate::config::test::WorldKind;

pub(super) fn check(
    Facts { test, history, observations }: Facts<'_>,
    results: &mut Results,
) -> Option<Check> {
    let (process, noticed) = history.operations().iter().find_map(|operation| {
        let Ending::Fail { error, .. } = operation.ending else { return None };
        Some((hung_process(error)?, operation.call))
    })?;
    let operation = history.operations().iter().rfind(|operation| operation.process == process)?;
    let violation = Violation::HungClient { operation, noticed };
    let faults = injected(&observations.faults);
    let answered = history.operations().iter().find_map(|operation| {
        let Ending::Fail { error, .. } = operation.ending else { return None };
        Some(Duration::from_nanos(operation.call.0).saturating_sub(recovered_ago(error)?))
    });
    let deadline = backoff::end_after(faults.iter().copied()) + test.recovery;
    // A program that hung during the fault should have failed over, so an answer after the fault does not excuse it.
    let was_fault_over = faults.iter().all(|fault| fault.end_ns <= noticed.0);
    if was_fault_over && answered.is_some_and(|time| time <= deadline) {
        results.notes.push(format!(
            "the program of client {process} answered much later than new programs; its library may have a long backoff"
        ));
        return None;
    }
    if !may_blame(&observations.faults, test.world) {
        results.notes.push(violation.to_string());
        return None;
    }
    let last_call = history.operations().iter().next_back()?.call;
    let has_ended_early = answered.is_none() && Duration::from_nanos(last_call.0) < deadline;
    if was_fault_over && has_ended_early && !observations.lacks_recovery_probes {
        let advice = "but the run ended while it could still be backing off; raise --time-limit";
        return Some(Check::unknown(Cause::Unavailable, format!("{violation}; {advice}")));
    }
    Some(Check::found(Cause::Unavailable, [violation.anomaly(Some(Duration::from_nanos(noticed.0)))]))
}

/// Whether these `faults` leave the connections of a client usable, so that it has no reason to hang.
pub(crate) fn may_blame(faults: &[FaultRecord], world: WorldKind) -> bool {
    match injected(faults)[..] {
        // Real TCP backs off during a partition.
        [only] if only.belongs_to(FaultFamily::Partition) => world == WorldKind::Sim,
        [only] => only.belongs_to(FaultFamily::Kill) || only.belongs_to(FaultFamily::Pause),
        _ => false,
    }
}

fn injected(faults: &[FaultRecord]) -> Vec<&FaultRecord> {
    faults.iter().filter(|fault| fault.skipped.is_none() && !fault.is_final()).collect()
}
