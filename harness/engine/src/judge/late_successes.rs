//! Says when client programs have succeeded only because they got more time than the manifest's `timeout`.
//!
//! Such a system is not called unavailable, so without the note a user would take it to answer within the timeout.

use std::time::Duration;

use histories::history::Ending;
use histories::{Function, Operation};
use nemesis_policy::span::Span;
use record::counted;
use record::fault::FaultRecord;

use super::Facts;

/// Fewer may have waited for the start of their programs.
const LATE_SUCCESSES_MIN: usize = 3;

pub(super) fn note(Facts { test, history, observations }: Facts<'_>) -> Option<String> {
    let timeout = test.system.client_timeout?;
    let clients = test.system.roster.clients;
    let of_clients =
        Vec::from_iter(observations.faults.iter().filter(|fault| fault.nodes.contains(&clients)));
    let times = history.operations().iter().filter_map(|operation| time_to_success(operation, &of_clients));
    let late = Vec::from_iter(times.filter(|time| timeout < *time));
    let longest = late.iter().max()?;
    (LATE_SUCCESSES_MIN <= late.len()).then(|| {
        format!(
            "{} succeeded only after the manifest's timeout of {}, the slowest after {:.1}s",
            counted(late.len() as u64, "operation"),
            Span(timeout),
            longest.as_secs_f64()
        )
    })
}

/// `None` also if the time may not be the system's: a transaction can wait on purpose, and a fault can pause its client.
fn time_to_success(operation: Operation<'_>, faults_of_clients: &[&FaultRecord]) -> Option<Duration> {
    let call_ns = operation.call.0;
    let completed_ns = operation.completed?.0;
    let was_hit =
        faults_of_clients.iter().any(|fault| fault.begin_ns <= completed_ns && call_ns <= fault.end_ns);
    let counts = matches!(operation.ending, Ending::Ok(_)) && operation.f != Function::Txn && !was_hit;
    counts.then(|| Duration::from_nanos(completed_ns.saturating_sub(call_ns)))
}
