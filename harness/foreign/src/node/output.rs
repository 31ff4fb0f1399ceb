//! Follows what a server prints, and turns its lines into events.
//!
//! The process that does so is killed with the server, perhaps before it has read the last lines. So it records how far it has read, and
//! [`catch_up`] searches the rest for alarms: at the next start of the node, and at the end of the run.

use std::io;
use std::path::Path;

use contract::event_log::EventLog as Tail;
use serde::{Deserialize, Serialize};
use systems::NodeId;
use systems::replica::Incarnation;

use crate::Manifest;
use crate::event::{Event, EventLog, machine_ns};
use crate::manifest::Primary;
use crate::state_file::StateFile;

/// The files in a node's home to which its server prints.
const LOGS: [&str; 2] = ["stdout.log", "stderr.log"];

/// The file in a node's home with the [`Cursor`].
const CURSOR: &str = "cursor.json";

/// The longest line of a server that is kept, in bytes.
const LINE_BYTES_MAX: usize = 64 << 10;

/// Of the lines that a server logs at once, so many are written to the event log, each up to this length.
const SAID_LINES_MAX: usize = 5;
const SAID_CHARS_MAX: usize = 300;

/// After so many alarms, only the first of those that a server logs at once is written to the event log, each up to this length.
const ALARMS_MAX: usize = 1_000;
const ALARM_CHARS_MAX: usize = 2_000;

/// The output of one incarnation of a server.
#[derive(Debug)]
pub(super) struct Output<'a> {
    tails: [Tail; 2],
    /// Only a manifest with alarms needs it.
    cursor: Option<StateFile>,
    reader: Reader<'a>,
}

/// How far the logs of a server have been read.
#[derive(Debug, Serialize, Deserialize)]
struct Cursor {
    incarnation: Incarnation,
    /// When they were last read, by the clock of the event logs.
    t: u64,
    offsets: [u64; 2],
}

/// Turns lines into events.
#[derive(Debug)]
struct Reader<'a> {
    manifest: &'a Manifest,
    alarms: usize,
}

impl<'a> Output<'a> {
    /// Begins at the current end of the logs in `home`, so the server must not have been started yet. `records` is the same directory, writable.
    pub(super) fn open(
        manifest: &'a Manifest,
        home: &Path,
        records: &Path,
        log: &EventLog,
    ) -> io::Result<Self> {
        let tails = LOGS.map(|name| Tail::at_end(home.join(name), LINE_BYTES_MAX));
        let cursor =
            if manifest.alarms.is_empty() { None } else { Some(StateFile::open(&records.join(CURSOR))?) };
        let output = Self { tails, cursor, reader: Reader { manifest, alarms: 0 } };
        output.save_cursor(log)?;
        Ok(output)
    }

    /// Logs the events of the complete lines that were printed since the last call.
    pub(super) fn read(&mut self, log: &mut EventLog) -> io::Result<()> {
        for tail in &mut self.tails {
            // Without a free file descriptor, the lines are read later.
            let lines = tail.fresh_lines().unwrap_or_default();
            self.reader.log(&lines, log)?;
        }
        self.save_cursor(log)
    }

    /// Logs the events of everything that a server has printed before it ended.
    pub(super) fn drain(&mut self, log: &mut EventLog) -> io::Result<()> {
        for tail in &mut self.tails {
            tail.drain(|lines| self.reader.log(&lines, log))?;
        }
        self.save_cursor(log)
    }

    fn save_cursor(&self, log: &EventLog) -> io::Result<()> {
        let Some(file) = &self.cursor else { return Ok(()) };
        let offsets = self.tails.each_ref().map(Tail::offset);
        file.write(&Cursor { incarnation: log.incarnation(), t: machine_ns(), offsets })
    }
}

/// Appends the alarms that the last incarnation of `node` has not read to the event log at `events`, which lies beside the server's logs.
/// They get the time at which it last read.
pub(crate) fn catch_up(manifest: &Manifest, node: NodeId, events: &Path) -> io::Result<()> {
    let Some(cursor) = StateFile::read::<Cursor>(&events.with_file_name(CURSOR)) else { return Ok(()) };
    let mut reader = Reader { manifest, alarms: 0 };
    let mut alarms = Vec::new();
    for (name, offset) in LOGS.into_iter().zip(cursor.offsets) {
        Tail::at(events.with_file_name(name), offset, LINE_BYTES_MAX).drain(|lines| {
            alarms.extend(reader.events(&lines).into_iter().filter(|event| matches!(event, Event::Alarm(_))));
            Ok(())
        })?;
    }
    if alarms.is_empty() {
        return Ok(());
    }
    let mut log = EventLog::resume(events, node, cursor.incarnation)?;
    alarms.into_iter().try_for_each(|alarm| log.write_at(cursor.t, alarm))
}

impl Reader<'_> {
    fn log(&mut self, lines: &[String], log: &mut EventLog) -> io::Result<()> {
        self.events(lines).into_iter().try_for_each(|event| log.write_change(event))
    }

    /// The events of `lines` that were printed at once.
    fn events(&mut self, lines: &[String]) -> Vec<Event> {
        let mut events = Vec::new();
        let alarms_max = ALARMS_MAX.max(self.alarms + 1);
        for (index, line) in lines.iter().enumerate() {
            events.extend(self.role(line));
            if self.manifest.alarms.iter().any(|alarm| alarm.0.is_match(line)) {
                if self.alarms < alarms_max {
                    self.alarms += 1;
                    events.push(Event::Alarm(line.chars().take(ALARM_CHARS_MAX).collect()));
                }
            } else if index < SAID_LINES_MAX && !line.trim().is_empty() {
                events.push(Event::Said(shortened(line)));
            }
        }
        events
    }

    fn role(&self, line: &str) -> Option<Event> {
        let Some(Primary::Log(roles)) = &self.manifest.primary else { return None };
        if roles.gained.0.is_match(line) {
            Some(Event::BecamePrimary)
        } else if roles.lost.0.is_match(line) {
            Some(Event::LostPrimary)
        } else {
            None
        }
    }
}

pub(super) fn shortened(line: &str) -> String {
    line.trim_end().chars().take(SAID_CHARS_MAX).collect()
}

#[cfg(test)]
mod tests {
    use std::fs::{self, OpenOptions};
    use std::io::Write;

    use systems::server::EventLine;

    use super::*;

    const MANIFEST: &str =
        "run = 'a'\nclient = 'b'\nalarms = ['PANIC']\nprimary = { gained = 'leads', lost = 'follows' }";

    #[test]
    fn every_alarm_is_logged_once_although_the_reader_is_killed() {
        let manifest = Manifest::parse("x.toml", MANIFEST).unwrap();
        let directory = tempfile::tempdir().unwrap();
        let home = directory.path();
        let events = home.join("events.jsonl");
        let node = NodeId::replica(1);
        let mut stderr = OpenOptions::new().create(true).append(true).open(home.join("stderr.log")).unwrap();

        let mut log = EventLog::open(&events, node).unwrap();
        let mut output = Output::open(&manifest, home, home, &log).unwrap();
        write!(stderr, "PANIC first\nleads\nPANIC be").unwrap();
        output.read(&mut log).unwrap();
        write!(stderr, "fore the kill").unwrap();
        drop(output);

        catch_up(&manifest, node, &events).unwrap();
        let mut log = EventLog::open(&events, node).unwrap();
        let mut output = Output::open(&manifest, home, home, &log).unwrap();
        write!(stderr, "leads\nleads\nPANIC last").unwrap();
        output.drain(&mut log).unwrap();
        catch_up(&manifest, node, &events).unwrap();

        let text = fs::read_to_string(&events).unwrap();
        let lines = text.lines().filter_map(|line| serde_json::from_str::<EventLine<Event>>(line).ok());
        let logged: Vec<Event> =
            lines.map(|line| line.event).filter(|event| !matches!(event, Event::Said(_))).collect();
        let alarm = |text: &str| Event::Alarm(text.to_owned());
        let expected = [
            alarm("PANIC first"),
            Event::BecamePrimary,
            alarm("PANIC before the kill"),
            Event::BecamePrimary,
            alarm("PANIC last"),
        ];
        assert_eq!(logged, expected);
    }

    #[test]
    fn a_flood_of_alarms_is_thinned_out() {
        let manifest = Manifest::parse("x.toml", MANIFEST).unwrap();
        let mut reader = Reader { manifest: &manifest, alarms: 0 };
        let flood = vec!["PANIC".to_owned(); 2 * ALARMS_MAX];
        assert_eq!(reader.events(&flood).len(), ALARMS_MAX);
        assert_eq!(reader.events(&flood).len(), 1);
    }
}
