//! Gives more time to client programs that keep succeeding just after the timeout.
//!
//! A library may wait for seconds at a dead server before it asks the next one. If each of its programs were replaced at the timeout,
//! a system that answers would be called unavailable.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use replication::NodeId;
use tokio::time::Instant;

/// The nodes whose programs have not succeeded in time since one succeeded late.
#[derive(Debug, Default)]
pub(super) struct SlowAnswers(BTreeMap<NodeId, Slowness>);

#[derive(Debug, Clone, Copy)]
enum Slowness {
    /// The end of a pause also makes answers late, but only those that were asked for before this time.
    Suspected {
        since: Instant,
    },
    Confirmed {
        timeout: Duration,
    },
}

impl SlowAnswers {
    /// `None` if the timeout of the manifest holds.
    pub(super) fn timeout(&self, node: NodeId) -> Option<Duration> {
        match self.0.get(&node)? {
            Slowness::Suspected { .. } => None,
            Slowness::Confirmed { timeout } => Some(*timeout),
        }
    }

    /// An operation has succeeded after its timeout. No timeout grows beyond `timeout_max`.
    pub(super) fn note_late_success(
        &mut self,
        node: NodeId,
        operation: Range<Instant>,
        timeout_max: Duration,
    ) {
        let timeout = 2 * (operation.end - operation.start);
        if timeout_max < timeout {
            return;
        }
        let slowness = self.0.entry(node).or_insert(Slowness::Suspected { since: operation.end });
        let is_confirmed = match *slowness {
            Slowness::Suspected { since } => since <= operation.start,
            Slowness::Confirmed { timeout: earlier } => earlier < timeout,
        };
        if is_confirmed {
            *slowness = Slowness::Confirmed { timeout };
        }
    }

    /// An operation has succeeded within the timeout of the manifest.
    pub(super) fn note_timely_success(&mut self, node: NodeId) {
        self.0.remove(&node);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The timeout after late successes, each with the seconds at which it began and ended.
    fn timeout_after(operations: &[Range<u64>]) -> Option<u64> {
        let node = NodeId::replica(1);
        let origin = Instant::now();
        let mut slow = SlowAnswers::default();
        for Range { start, end } in operations {
            let [start, end] = [start, end].map(|seconds| origin + Duration::from_secs(*seconds));
            slow.note_late_success(node, start..end, Duration::from_secs(20));
        }
        slow.timeout(node).map(|timeout| timeout.as_secs())
    }

    #[test]
    fn only_one_late_success_after_another_lengthens_the_timeout() {
        assert_eq!(timeout_after(&[0..3, 3..6]), Some(6));
        assert_eq!(timeout_after(&[0..5, 1..5, 2..5]), None);
    }

    #[test]
    fn a_timeout_never_exceeds_its_limit() {
        assert_eq!(timeout_after(&[0..11, 11..22]), None);
    }
}
