//! Detects CPU starvation of the nodes or the clients of a real cluster.
//!
//! A system whose processes do not run cannot answer in time. That is not the system's fault, so the judge has to know about it.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::world::cluster::RealCluster;
use contract::observations::Starvation;
use nemesis::lab::CpuWaits;
use replication::NodeId;

/// Time between two reads of the kernel's counters.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// A thread that waits this long between two reads is late for its heartbeats. On an idle machine it waits for some milliseconds.
const WAIT_MAX: Duration = Duration::from_millis(100);

/// Reads from time to time how long each node has waited for a CPU.
#[derive(Debug)]
pub(super) struct StarvationMonitor {
    looked: Duration,
    waits: BTreeMap<NodeId, CpuWaits>,
    starvations: Vec<Starvation>,
}

impl StarvationMonitor {
    /// Begins at the start of the load.
    pub(super) fn start(cluster: &RealCluster) -> Self {
        Self { looked: Duration::ZERO, waits: cluster.processor_waits(), starvations: Vec::new() }
    }

    /// Reads the counters again, if that is due.
    pub(super) fn look(&mut self, now: Duration, cluster: &RealCluster) {
        if now < self.looked + CHECK_INTERVAL {
            return;
        }
        let waits = cluster.processor_waits();
        for (node, waits) in &waits {
            let waited = waits.longest_since(&self.waits[node]);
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
