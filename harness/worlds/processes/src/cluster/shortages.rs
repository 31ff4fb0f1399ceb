//! Records when faults denied nodes their disk, memory or file descriptors.

use std::collections::BTreeMap;
use std::time::Duration;

use contract::log_checker::Shortage;
use replication::NodeId;

/// The shortages of one resource. Times are those of the machine's monotonic clock.
#[derive(Debug, Default)]
pub struct Shortages {
    /// When those began that still last.
    open: BTreeMap<NodeId, Duration>,
    closed: Vec<Shortage>,
}

impl Shortages {
    pub fn begin(&mut self, node: NodeId, now: Duration) {
        self.open.entry(node).or_insert(now);
    }

    /// Ends the shortage of `node`, if it has one.
    pub fn end(&mut self, node: NodeId, end: Duration) {
        if let Some(begin) = self.open.remove(&node) {
            self.closed.push(Shortage { node, during: begin..end });
        }
    }

    /// Lets the last shortage of `node` last at least until `end`.
    pub fn prolong(&mut self, node: NodeId, end: Duration) {
        if let Some(last) = self.closed.iter_mut().rfind(|shortage| shortage.node == node) {
            last.during.end = last.during.end.max(end);
        }
    }

    pub fn lasts(&self, node: NodeId) -> bool {
        self.open.contains_key(&node)
    }

    pub fn all(&self) -> impl Iterator<Item = Shortage> {
        let open = self.open.iter().map(|(&node, &begin)| Shortage { node, during: begin..Duration::MAX });
        self.closed.iter().cloned().chain(open)
    }
}
