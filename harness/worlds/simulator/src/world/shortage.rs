//! The resource limits of a simulated host. A simulation counts neither instructions nor allocations, so it imitates their visible effects.

use std::collections::BTreeSet;

use histories::Process;
use nemesis_policy::{Limit, Limits};

use super::clock::SimTime;

/// A throttled node gets one time slice in this period, as in the lab.
const PERIOD_NS: u64 = 20_000_000;

#[derive(Debug, Default)]
pub(super) struct Shortage {
    limits: Limits,
    /// The node is assumed to keep everything that it receives.
    bytes_left: Option<u64>,
    connections: Option<Connections>,
}

#[derive(Debug)]
struct Connections {
    open: BTreeSet<Process>,
    most: u64,
}

impl Shortage {
    /// The shortage of a node to which the clients `open` have a connection.
    pub(super) fn new(limits: Limits, open: BTreeSet<Process>) -> Self {
        let connections =
            limits.descriptors_more.map(|more| Connections { most: open.len() as u64 + more, open });
        Self { limits, bytes_left: limits.memory_more_bytes, connections }
    }

    pub(super) const fn has(&self, limit: Limit) -> bool {
        match limit {
            Limit::Processor { .. } => self.limits.processor_percent.is_some(),
            Limit::Memory { .. } => self.limits.memory_more_bytes.is_some(),
            Limit::Descriptors { .. } => self.limits.descriptors_more.is_some(),
        }
    }

    /// Limits of memory and descriptors end with the process that had them.
    pub(super) fn end_process(&mut self) {
        (self.bytes_left, self.connections) = (None, None);
    }

    /// When the node gets the CPU again, if it does not have it at `now`.
    #[inline]
    pub(super) fn next_turn(&self, now: SimTime) -> Option<SimTime> {
        let turn_ns = PERIOD_NS * self.limits.processor_percent?.max(1) / 100;
        (turn_ns <= now.0 % PERIOD_NS).then(|| SimTime(now.0.next_multiple_of(PERIOD_NS)))
    }

    /// Takes memory. Returns whether there was enough.
    pub(super) fn allocate(&mut self, bytes: impl FnOnce() -> u64) -> bool {
        let Some(left) = &mut self.bytes_left else { return true };
        *left = left.saturating_sub(bytes());
        0 < *left
    }

    /// Opens a connection for `client` unless it has one. Returns whether it has one then.
    #[inline]
    pub(super) fn accept(&mut self, client: Process) -> bool {
        let Some(Connections { open, most }) = &mut self.connections else { return true };
        open.contains(&client) || (open.len() as u64) < *most && open.insert(client)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shortage(limit: Limit) -> Shortage {
        Shortage::new(Limits::from_iter([limit]), BTreeSet::from([Process(1)]))
    }

    #[test]
    fn a_node_runs_for_its_share_of_the_time() {
        let shortage = shortage(Limit::Processor { percent: 10 });
        let turns: Vec<SimTime> =
            (0..1_000).filter_map(|ms| shortage.next_turn(SimTime(ms * 1_000_000))).collect();
        assert_eq!(turns.len(), 900);
        assert!(turns.iter().all(|turn| shortage.next_turn(*turn).is_none()));
    }

    #[test]
    fn memory_runs_out_until_the_process_ends() {
        let mut shortage = shortage(Limit::Memory { more_bytes: 100 });
        assert_eq!([60, 60].map(|bytes| shortage.allocate(|| bytes)), [true, false]);
        shortage.end_process();
        assert!(shortage.allocate(|| 1_000));
    }

    #[test]
    fn only_new_clients_need_descriptors() {
        let mut shortage = shortage(Limit::Descriptors { more: 1 });
        assert_eq!([2, 3, 1, 2].map(|client| shortage.accept(Process(client))), [true, false, true, true]);
    }
}
