//! Detects CPU starvation of the nodes or the clients of a real cluster.
//!
//! A system whose processes do not run cannot answer in time. That is not the system's fault, so the judge has to know about it.
//! But nodes that keep all CPUs busy themselves, as in a storm of messages, wait only for each other, and that excuses nothing.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::world::cluster::RealCluster;
use contract::observations::Starvation;
use nemesis::lab::{CpuWaits, IdleCpus};
use nemesis_policy::Cluster;
use replication::NodeId;

/// Time between two reads of the kernel's counters.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// A thread that waits this long between two reads is late for its heartbeats. On an idle machine it waits for some milliseconds.
const WAIT_MAX: Duration = Duration::from_millis(100);

/// Reads from time to time how long each node has waited for a CPU.
#[derive(Debug)]
pub(super) struct StarvationMonitor {
    idle: Option<IdleCpus>,
    looked: Duration,
    waits: BTreeMap<NodeId, CpuWaits>,
    starvations: Vec<Starvation>,
}

/// The CPU time of a run between two reads.
#[derive(Debug, Default)]
struct Usage {
    by_nodes: Duration,
    by_harness: Duration,
}

impl StarvationMonitor {
    /// Begins at the start of the load.
    pub(super) fn start(cluster: &RealCluster) -> Self {
        Self {
            idle: IdleCpus::read(),
            looked: Duration::ZERO,
            waits: cluster.processor_waits(),
            starvations: Vec::new(),
        }
    }

    /// Reads the counters again, if that is due.
    pub(super) fn look(&mut self, now: Duration, cluster: &RealCluster) {
        if now < self.looked + CHECK_INTERVAL {
            return;
        }
        let waits = cluster.processor_waits();
        let mut used = Usage::default();
        for (node, waits) in &waits {
            let sum =
                if *node == cluster.roster().clients { &mut used.by_harness } else { &mut used.by_nodes };
            *sum += waits.used_since(&self.waits[node]);
        }
        let idle = IdleCpus::read();
        let wait_max = idle.zip(self.idle).map_or(Duration::MAX, |(idle, before)| {
            used.time_of_others(
                now.saturating_sub(self.looked) * idle.count,
                idle.time.saturating_sub(before.time),
            )
        });
        self.idle = idle;
        for (node, waits) in &waits {
            let waited = waits.longest_since(&self.waits[node]).min(wait_max);
            if WAIT_MAX <= waited {
                self.starvations.push(Starvation { node: *node, from: self.looked, to: now, waited });
            }
        }
        (self.looked, self.waits) = (now, waits);
    }

    /// What was noticed since the last call.
    pub(super) fn take(&mut self) -> Vec<Starvation> {
        std::mem::take(&mut self.starvations)
    }
}

impl Usage {
    /// The CPU time of other programs, out of the CPUs' `capacity`, of which `idle` went unused. The harness forwards the packets of
    /// the nodes, so its time counts as theirs, up to as much as they have used themselves.
    fn time_of_others(&self, capacity: Duration, idle: Duration) -> Duration {
        capacity.saturating_sub(idle + self.by_nodes + self.by_harness.min(self.by_nodes))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_cpu_time_of_other_programs_can_excuse_the_nodes() {
        for (milliseconds, expected_ms) in
            [([500, 0, 0], 0), ([150, 100, 240], 10), ([20, 0, 0], 480), ([10, 400, 0], 480)]
        {
            let [by_nodes, by_harness, idle] = milliseconds.map(Duration::from_millis);
            let of_others = Usage { by_nodes, by_harness }.time_of_others(2 * CHECK_INTERVAL, idle);
            assert_eq!(of_others, Duration::from_millis(expected_ms));
        }
    }
}
