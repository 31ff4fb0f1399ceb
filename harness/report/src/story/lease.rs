//! Recognises the anomalies of a lock whose lease ended while its client was paused.
//!
//! The pause can begin at any time from the call of the `acquire` to the completion of the `release`: a client that has been asked to
//! release a lock may be stopped before it sends the request.

use histories::history::Ending;
use histories::{AnomalyKind, Function, Operation};
use nemesis_policy::FaultFamily;
use record::Moment;
use record::fault::{CLIENTS, FaultRecord};
use record::story::Finding;

use crate::run::Run;

/// The advice on `finding`, if a pause of a client explains it.
pub(super) fn advice(run: &Run, finding: &Finding) -> Option<String> {
    let proof: Vec<Operation<'_>> = finding.ops.iter().filter_map(|index| run.operation(*index)).collect();
    let (pause, detail) = match finding.kind {
        AnomalyKind::MutualExclusion | AnomalyKind::LostLock => (pause_of_holder(run, &proof)?, ""),
        AnomalyKind::Starved | AnomalyKind::Fencing => {
            (pause_during_acquire(run, &proof)?, ", before the client learned that it had the lock")
        }
        _ => return None,
    };
    let begin = pause.begin();
    let end = pause.end();
    Some(format!(
        "It seems that its lease ended while its client was paused from {begin} to {end}{detail}. No lock service can prevent that: the protected resource has to reject clients with an old fencing token."
    ))
}

/// A pause of a client of the `proof`, between that client's first call and the end of the proof.
fn pause_of_holder<'a>(run: &'a Run, proof: &[Operation<'_>]) -> Option<&'a FaultRecord> {
    let from = proof.iter().filter(|operation| is_pausable(run, operation)).map(call).min()?;
    let to = proof.iter().map(end).max()?;
    pause_between(run, from, to)
}

/// A pause during an `acquire` that is concurrent with the `proof`. Other clients then see the lock come and go before its holder knows
/// of it, so the proof need not contain that `acquire`.
fn pause_during_acquire<'a>(run: &'a Run, proof: &[Operation<'_>]) -> Option<&'a FaultRecord> {
    let key = proof.first()?.key;
    let from = proof.iter().map(call).min()?;
    let to = proof.iter().map(end).max()?;
    let may_have_got_lock = |operation: &Operation<'_>| {
        operation.f == Function::Acquire
            && operation.key == key
            && !matches!(operation.ending, Ending::Fail { .. })
    };
    let acquires = run.history.operations().iter().filter(may_have_got_lock);
    let concurrent = acquires.filter(|acquire| call(acquire) <= to && from <= end(acquire));
    concurrent
        .filter(|acquire| is_pausable(run, acquire))
        .find_map(|acquire| pause_between(run, call(&acquire), end(&acquire).min(to)))
}

fn pause_between(run: &Run, from: Moment, to: Moment) -> Option<&FaultRecord> {
    let mut pauses =
        run.results.applied_faults().filter(|fault| fault.belongs_to(FaultFamily::Pause) || fault.is_stall());
    pauses.find(|pause| pause.hits(CLIENTS) && from <= pause.end() && pause.begin() <= to)
}

/// A pause of the clients stops those with odd numbers.
fn is_pausable(run: &Run, operation: &Operation<'_>) -> bool {
    operation.process.0.checked_rem(run.clients).is_some_and(|client| client % 2 == 1)
}

fn call(operation: &Operation<'_>) -> Moment {
    operation.call.into()
}

/// An operation without a completion lasts until the end of the run.
fn end(operation: &Operation<'_>) -> Moment {
    operation.completed.map_or(Moment(i64::MAX), Moment::from)
}
