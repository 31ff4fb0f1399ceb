//! The event log: one JSON object per line. Other processes may follow it while it grows.

use std::fmt;
use std::fs::{File, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use replication::EventLine;
use replication::node_id::NodeId;
use replication::replica::Incarnation;
use replication::time::Time;
use serde::Serialize;
use tracing::warn;

/// An event log that is open for writing. It is never synced, because no promise of the node depends on it.
#[derive(Debug)]
pub(super) struct EventLog {
    file: File,
    path: PathBuf,
    node: NodeId,
    incarnation: Incarnation,
    staged: Vec<u8>,
}

impl EventLog {
    /// Opens the log for appending. If an earlier incarnation left an incomplete line, that line is ended first.
    pub(super) fn open(path: &Path, node: NodeId, incarnation: Incarnation) -> io::Result<Self> {
        let mut file = OpenOptions::new().read(true).append(true).create(true).open(path)?;
        let staged = if ends_in_newline(&mut file)? { Vec::new() } else { vec![b'\n'] };
        Ok(Self { file, path: path.to_owned(), node, incarnation, staged })
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Adds `event` to the events that the next [`EventLog::flush`] writes.
    pub(super) fn stage(&mut self, now: Time, wall: u64, event: &impl Serialize) {
        let node = self.node;
        let incarnation = self.incarnation;
        let before = self.staged.len();
        let line = EventLine { t: now.as_nanos(), wall, node, incarnation, event };
        match serde_json::to_writer(&mut self.staged, &line) {
            Ok(()) => self.staged.push(b'\n'),
            Err(error) => {
                warn!(%error, "dropped an event that cannot be written as JSON");
                self.staged.truncate(before);
            }
        }
    }

    /// Adds a line of text.
    pub(super) fn stage_text(&mut self, line: &impl fmt::Display) {
        writeln!(self.staged, "{line}").expect("writing to memory cannot fail");
    }

    /// Writes all added events with one system call.
    pub(super) fn flush(&mut self) -> io::Result<()> {
        if !self.staged.is_empty() {
            self.file.write_all(&self.staged)?;
            self.staged.clear();
        }
        Ok(())
    }
}

fn ends_in_newline(file: &mut File) -> io::Result<bool> {
    if file.seek(SeekFrom::End(0))? == 0 {
        return Ok(true);
    }
    file.seek(SeekFrom::End(-1))?;
    let mut last = [0];
    file.read_exact(&mut last)?;
    Ok(last == *b"\n")
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::{EventLine, EventLog};
    use replication::node_id::NodeId;
    use replication::replica::Incarnation;
    use replication::time::Time;

    #[test]
    fn an_incomplete_line_does_not_damage_the_events_of_the_next_incarnation() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("events.jsonl");
        for life in 1..=2 {
            let mut log = EventLog::open(&path, NodeId::replica(1), Incarnation(life)).unwrap();
            log.stage(Time::from_nanos(7), 9, &("became", life));
            log.flush().unwrap();
            fs::write(&path, [fs::read(&path).unwrap(), b"{\"t\":1".to_vec()].concat()).unwrap();
        }
        let text = fs::read_to_string(&path).unwrap();
        let lines: Vec<_> = text.lines().map(serde_json::from_str::<EventLine<(String, u64)>>).collect();
        assert_eq!(lines.len(), 4);
        for (line, life) in [(&lines[0], 1), (&lines[2], 2)] {
            let event = ("became".to_owned(), life);
            let node = NodeId::replica(1);
            let incarnation = Incarnation(life);
            assert_eq!(line.as_ref().unwrap(), &EventLine { t: 7, wall: 9, node, incarnation, event });
        }
        assert!(text.starts_with(
            "{\"t\":7,\"wall\":9,\"node\":\"n1\",\"incarnation\":1,\"event\":[\"became\",1]}\n"
        ));
    }
}
