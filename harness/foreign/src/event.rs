//! The event log of a foreign node, written by the process that runs it ([`crate::node`]).
#![expect(
    clippy::disallowed_methods,
    reason = "events of real processes have the time of the machine's clocks"
)]

use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use rustix::time::{ClockId, clock_gettime};
use serde::{Deserialize, Serialize};
use systems::NodeId;
use systems::replica::Incarnation;
use systems::server::EventLine;

/// The events of a foreign node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Event {
    /// Its process was started.
    Started,
    /// It can serve.
    Ready,
    /// It considers itself the primary.
    BecamePrimary,
    /// It no longer considers itself the primary.
    LostPrimary,
    /// It logged a line that matches an alarm pattern of its manifest.
    Alarm(String),
    /// It logged another line. Of many at once only the first are here.
    Said(String),
    /// What the version command of its manifest printed.
    Version(String),
    /// A protocol that a test embeds has decided something, on which all nodes must agree.
    Decided { subject: String, value: String },
}

/// An event log that is being written.
#[derive(Debug)]
pub struct EventLog {
    file: File,
    node: NodeId,
    incarnation: Incarnation,
}

impl EventLog {
    /// Opens the log at `path` for a new incarnation of `node`.
    ///
    /// # Errors
    /// When it cannot be written.
    pub fn open(path: &Path, node: NodeId) -> io::Result<Self> {
        let mut file = OpenOptions::new().create(true).append(true).open(path)?;
        if file.metadata()?.len() != 0 {
            // An earlier incarnation may have left half a line.
            file.write_all(b"\n")?;
        }
        Ok(Self { file, node, incarnation: Incarnation(machine_ns()) })
    }

    /// Writes `event`.
    ///
    /// # Errors
    /// When the log cannot be written.
    pub fn write(&mut self, event: Event) -> io::Result<()> {
        let wall = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let line = EventLine {
            t: machine_ns(),
            wall: u64::try_from(wall.as_nanos()).unwrap_or(u64::MAX),
            node: self.node,
            incarnation: self.incarnation,
            event,
        };
        let mut line = serde_json::to_vec(&line)?;
        line.push(b'\n');
        self.file.write_all(&line)
    }
}

/// The monotonic clock, which all nodes on one machine share.
fn machine_ns() -> u64 {
    let now = clock_gettime(ClockId::Monotonic);
    u64::try_from(now.tv_sec).unwrap_or(0) * 1_000_000_000 + u64::try_from(now.tv_nsec).unwrap_or(0)
}
