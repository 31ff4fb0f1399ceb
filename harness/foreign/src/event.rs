//! The event log of a foreign node, written by the process that runs it ([`crate::node`]).
#![expect(
    clippy::disallowed_methods,
    reason = "events of real processes have the time of the machine's clocks"
)]

use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use nemesis::lab::plain;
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
    /// The last event about its role.
    role: Event,
}

impl EventLog {
    /// Opens the log at `path` for a new incarnation of `node`.
    ///
    /// # Errors
    /// When it cannot be written.
    pub fn open(path: &Path, node: NodeId) -> io::Result<Self> {
        Self::resume(path, node, Incarnation(machine_ns()))
    }

    /// The same for an `incarnation` that has written to it before.
    pub(crate) fn resume(path: &Path, node: NodeId, incarnation: Incarnation) -> io::Result<Self> {
        let mut file = plain::open_with(path, OpenOptions::new().create(true).append(true))?;
        if file.metadata()?.len() != 0 {
            // An earlier incarnation may have left half a line.
            file.write_all(b"\n")?;
        }
        Ok(Self { file, node, incarnation, role: Event::LostPrimary })
    }

    pub(crate) const fn incarnation(&self) -> Incarnation {
        self.incarnation
    }

    /// Writes `event`, unless it names the role that the node has already.
    pub(crate) fn write_change(&mut self, event: Event) -> io::Result<()> {
        if event == self.role {
            return Ok(());
        }
        if matches!(event, Event::BecamePrimary | Event::LostPrimary) {
            self.role = event.clone();
        }
        self.write(event)
    }

    /// Writes `event`.
    ///
    /// # Errors
    /// When the log cannot be written.
    pub fn write(&mut self, event: Event) -> io::Result<()> {
        self.write_at(machine_ns(), event)
    }

    /// Writes an `event` that happened when the monotonic clock showed `t`.
    pub(crate) fn write_at(&mut self, t: u64, event: Event) -> io::Result<()> {
        let wall = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let line = EventLine {
            t,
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
pub(crate) fn machine_ns() -> u64 {
    let now = clock_gettime(ClockId::Monotonic);
    u64::try_from(now.tv_sec).unwrap_or(0) * 1_000_000_000 + u64::try_from(now.tv_nsec).unwrap_or(0)
}
