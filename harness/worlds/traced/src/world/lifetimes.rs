//! When each node ran last. The lines that it printed just before a kill are read later, and get that time.
//!
//! A real supervisor records the time itself, four times a second. A simulated one would need system calls for that while it is idle.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;
use std::{fs, io};

use contract::system::{LIFETIME, NodeLifetime};
use replication::NodeId;

/// A node's last lines must precede the fault that ends it.
const BEFORE_FAULT: Duration = Duration::from_micros(1);

#[derive(Debug, Default)]
pub(super) struct Lifetimes(BTreeMap<NodeId, NodeLifetime>);

impl Lifetimes {
    pub(super) fn note_start(&mut self, node: NodeId, now: Duration) {
        self.0.insert(node, NodeLifetime { started_ns: nanos(now), last_running_ns: nanos(now) });
    }

    pub(super) fn note_running(&mut self, node: NodeId, now: Duration) {
        if let Some(lifetime) = self.0.get_mut(&node) {
            lifetime.last_running_ns = nanos(now.saturating_sub(BEFORE_FAULT));
        }
    }

    /// Writes the lifetime of `node` to its `home`, unless it has never been started.
    pub(super) fn write(&self, node: NodeId, home: &Path) -> io::Result<()> {
        let Some(lifetime) = self.0.get(&node) else { return Ok(()) };
        fs::write(home.join(LIFETIME), serde_json::to_vec(lifetime)?)
    }
}

fn nanos(time: Duration) -> u64 {
    u64::try_from(time.as_nanos()).unwrap_or(u64::MAX)
}
