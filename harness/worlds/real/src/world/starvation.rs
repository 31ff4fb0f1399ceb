//! Detects CPU starvation of the nodes or the clients of a real cluster.
//!
//! A system whose processes do not run cannot answer in time. That is not the system's fault, so the judge has to know about it.
//! But nodes that keep all CPUs busy themselves, as in a storm of messages, wait only for each other, and that excuses nothing.

use std::collections::BTreeMap;
use std::thread::available_parallelism;
use std::time::Duration;

use crate::world::cluster::RealCluster;
use contract::observations::Starvation;
use nemesis::lab::CpuWaits;
use nemesis_policy::Cluster;
use replication::NodeId;

/// Time between two reads of the kernel's counters.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// A thread that waits this long between two reads is late for its heartbeats. On an idle machine it waits for some milliseconds.
const WAIT_MAX: Duration = Duration::from_millis(100);

/// Reads from time to time how long each node has waited for a CPU.
#[derive(Debug)]
pub(super) struct StarvationMonitor {
    /// How many CPUs the run may use.
    cpus: u32,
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
        let cpus = available_parallelism().map_or(1, |cpus| cpus.get() as u32);
        Self { cpus, looked: Duration::ZERO, waits: cluster.processor_waits(), starvations: Vec::new() }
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
        let wait_max = used.time_left_to_others(now - self.looked, self.cpus);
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
    /// For how much of an `interval` other programs can have had the CPUs. The harness forwards the packets of the nodes, so its time
    /// counts as theirs, up to as much as they have used themselves.
    fn time_left_to_others(&self, interval: Duration, cpus: u32) -> Duration {
        interval.saturating_sub((self.by_nodes + self.by_harness.min(self.by_nodes)) / cpus)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_time_that_the_nodes_did_not_use_can_excuse_them() {
        for (nodes_ms, harness_ms, expected_ms) in [(500, 0, 0), (300, 180, 10), (20, 0, 240), (10, 400, 240)]
        {
            let used = Usage {
                by_nodes: Duration::from_millis(nodes_ms),
                by_harness: Duration::from_millis(harness_ms),
            };
            assert_eq!(used.time_left_to_others(CHECK_INTERVAL, 2), Duration::from_millis(expected_ms));
        }
    }
}
