//! The event log of an external node, written by the process that runs it ([`crate::node`]).
#![expect(
    clippy::disallowed_methods,
    reason = "events of real processes have the time of the machine's clocks"
)]

use std::collections::BTreeSet;
use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use contract::test_commands::{CommandEnd, CommandId, TestCommand};
use nemesis_policy::runbook::TaskReport;
use nemesis_policy::safe_open;
use replica_server::machine_time;
use replication::replica::Incarnation;
use replication::{EventLine, NodeId};
use serde::{Deserialize, Serialize};

use crate::antithesis::Evaluation;
use crate::crash::{CrashReport, Exit};
use crate::report::{Report, VALUE_CHARS_MAX};

// The server asks for the clock that the lab offers. Neither crate knows the other.
#[cfg(target_os = "linux")]
const _: () = assert!(nemesis::lab::MACHINE_CLOCK == replica_server::MACHINE_CLOCK);

/// The most reports of one incarnation.
pub(crate) const REPORTS_MAX: usize = 200_000;

/// The events of an external node.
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
    /// It logged that it stands for election.
    StoodForElection,
    /// It showed values that its manifest names.
    Reported(Report),
    /// Its program declared or evaluated an assertion, which did not fail.
    Assertion(Evaluation),
    /// An assertion of its program failed.
    AssertionFailed(Evaluation),
    /// Something that the user should know, and that hides no violation.
    Warning(String),
    /// Some of its values were skipped, and may have broken an invariant.
    UnreadValues(String),
    /// A log with alarms or values was truncated at its size limit, perhaps before all of it was read.
    TruncatedLog,
    /// Some of its assertions could not be read, and may have failed.
    UnreadAssertions(String),
    /// It logged a line that matches an alarm pattern of its manifest.
    Alarm(String),
    /// It logged another line. Of a burst of lines only the first and the last are kept.
    Said(String),
    /// What the version command of its manifest printed.
    Version(String),
    /// One of its programs said that the system is ready to be tested.
    SetupComplete,
    /// Its command has succeeded, as its service allows.
    Finished,
    /// Its command has ended, and was not meant to.
    Exited(Exit),
    /// One of its programs printed the report of a crash.
    CrashReport(CrashReport),
    /// It was prepared for Antithesis, and its templates had these commands when it started.
    FoundTemplates(Vec<TestCommand>),
    /// It was asked for its test commands.
    ListedTests(Vec<TestCommand>),
    TestStarted {
        id: CommandId,
        name: String,
    },
    TestEnded {
        id: CommandId,
        name: String,
        outcome: CommandEnd,
    },
    /// One of its programs asked for so much time without faults.
    QuietPeriod {
        ms: u64,
    },
    /// A task of the operator has begun, ended, or has to be tried again.
    Task(TaskReport),
    /// Its data was erased, because it joins the group.
    Erased,
    /// It logged a line that matches this pattern of `must-log`, for the first time since its start.
    Logged(String),
    /// A protocol that a test embeds has decided something, on which all nodes must agree.
    Decided {
        subject: String,
        value: String,
    },
}

impl Event {
    /// Whether a check compares its text with other text. Its secrets are then hidden only after the verdict, because all hidden ones
    /// are equal.
    const fn is_compared(&self) -> bool {
        matches!(self, Self::Reported(_) | Self::Decided { .. } | Self::Logged(_))
    }
}

/// An event log that is being written.
#[derive(Debug)]
pub struct EventLog {
    file: File,
    node: NodeId,
    incarnation: Incarnation,
    /// The last event about its role.
    role: Event,
    reports: usize,
    warnings: BTreeSet<String>,
}

impl EventLog {
    /// Opens the log at `path` for a new incarnation of `node`.
    pub fn open(path: &Path, node: NodeId) -> io::Result<Self> {
        Self::resume(path, node, Incarnation(machine_ns()))
    }

    /// The same for an `incarnation` that has written to it before.
    pub(crate) fn resume(path: &Path, node: NodeId, incarnation: Incarnation) -> io::Result<Self> {
        let mut file = safe_open::open_with(path, OpenOptions::new().create(true).append(true))?;
        if file.metadata()?.len() != 0 {
            // An earlier incarnation may have left half a line.
            file.write_all(b"\n")?;
        }
        Ok(Self { file, node, incarnation, role: Event::LostPrimary, reports: 0, warnings: BTreeSet::new() })
    }

    pub(crate) const fn incarnation(&self) -> Incarnation {
        self.incarnation
    }

    /// Writes `events`, except those that name the role that the node has already, repeat a warning, or exceed a limit.
    pub(crate) fn write_changes(&mut self, events: impl IntoIterator<Item = Event>) -> io::Result<()> {
        self.write_changes_at(machine_ns, events)
    }

    /// The same with the time that `clock` returns. It is read only if there is a change, because that may take a system call.
    pub(crate) fn write_changes_at(
        &mut self,
        clock: impl FnOnce() -> u64,
        events: impl IntoIterator<Item = Event>,
    ) -> io::Result<()> {
        let changes: Vec<Event> = events.into_iter().filter_map(|event| self.change(event)).collect();
        if changes.is_empty() { Ok(()) } else { self.write_at(clock(), changes) }
    }

    /// What is written for `event`.
    fn change(&mut self, event: Event) -> Option<Event> {
        let event = if let Event::Reported(report) = event { self.within_limits(report) } else { event };
        let is_repeated = match &event {
            Event::Warning(text)
            | Event::UnreadValues(text)
            | Event::UnreadAssertions(text)
            | Event::Logged(text) => !self.warnings.insert(text.clone()),
            other => *other == self.role,
        };
        if is_repeated {
            return None;
        }
        if matches!(event, Event::BecamePrimary | Event::LostPrimary) {
            self.role = event.clone();
        }
        Some(event)
    }

    /// The event of `report`, or a warning instead.
    fn within_limits(&mut self, report: Report) -> Event {
        if let Some(name) = report.too_long() {
            return Event::UnreadValues(format!(
                "a report was skipped: its {name} has more than {VALUE_CHARS_MAX} characters"
            ));
        }
        self.reports += 1;
        if self.reports <= REPORTS_MAX {
            return Event::Reported(report);
        }
        Event::UnreadValues(format!("its values were skipped after {REPORTS_MAX} reports since a start"))
    }

    pub fn write(&mut self, event: Event) -> io::Result<()> {
        self.write_at(machine_ns(), vec![event])
    }

    /// Writes `events` that happened when the monotonic clock showed `t`.
    fn write_at(&mut self, t: u64, events: Vec<Event>) -> io::Result<()> {
        let wall = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let wall = u64::try_from(wall.as_nanos()).unwrap_or(u64::MAX);
        let mut lines = Vec::new();
        for event in events {
            let is_compared = event.is_compared();
            let line = EventLine { t, wall, node: self.node, incarnation: self.incarnation, event };
            let line = serde_json::to_vec(&line)?;
            if is_compared {
                lines.extend_from_slice(&line);
            } else {
                // The identity of a failure masks digits, after which no filter would recognise a secret in it.
                lines.extend_from_slice(&secrets::hide_in_bytes(&line, secrets::Scope::KnownValues));
            }
            lines.push(b'\n');
        }
        self.file.write_all(&lines)
    }
}

/// The monotonic clock, which all nodes on one machine share.
pub(crate) fn machine_ns() -> u64 {
    machine_time().as_nanos()
}
