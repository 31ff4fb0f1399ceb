//! How long a correct program may wait before it reconnects.

use std::time::Duration;

use record::fault::FaultRecord;

/// The longest backoff of TCP, and the default of gRPC.
const BACKOFF_MAX: Duration = Duration::from_mins(2);

/// The time of the run by which a program has tried again after all `faults`. A program that doubles its backoff may wait as long as a
/// fault has lasted.
pub(crate) fn end_after<'a>(faults: impl IntoIterator<Item = &'a FaultRecord>) -> Duration {
    let ends = faults.into_iter().map(|fault| {
        let length = Duration::from_nanos(fault.end_ns.saturating_sub(fault.begin_ns));
        Duration::from_nanos(fault.end_ns) + length.min(BACKOFF_MAX)
    });
    ends.max().unwrap_or_default()
}
