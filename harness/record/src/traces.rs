//! The files that the nodes of a run have written: event logs, error output, messages.

use std::collections::BTreeMap;
use std::path::Path;
use std::{fs, io};

use nemesis::lab::plain;

use crate::message::Message;

/// Only the last bytes of a node's stderr.log are shown.
const STDERR_BYTES_MAX: u64 = 8 << 10;

/// The rest of a longer event log is not read.
const EVENTS_BYTES_MAX: u64 = 1 << 30;

/// The files that the nodes of a run have written.
#[derive(Debug, Clone, Default)]
pub struct Traces {
    /// The event log of each node that keeps one.
    pub logs: BTreeMap<String, Vec<u8>>,
    /// The end of what each node wrote to stderr, where it wrote anything.
    pub stderr: BTreeMap<String, String>,
    /// The messages around the first thing that went wrong, where they were recorded.
    pub messages: Vec<Message>,
}

impl Traces {
    /// What lies in the folder of a run. A file that is missing is empty.
    ///
    /// # Errors
    /// When the folder cannot be read.
    pub fn read(folder: &Path) -> io::Result<Self> {
        let mut traces = Self::default();
        for entry in fs::read_dir(folder)? {
            let (path, name) = entry.map(|entry| (entry.path(), entry.file_name()))?;
            let name = name.to_string_lossy().into_owned();
            if let Ok(events) = plain::read_begin(&path.join("events.jsonl"), EVENTS_BYTES_MAX) {
                traces.logs.insert(name.clone(), events);
            }
            if let Some(end) = end_of(&path.join("stderr.log")) {
                traces.stderr.insert(name, end);
            }
        }
        let messages = fs::read(folder.join("messages.jsonl")).unwrap_or_default();
        let lines = messages.split(|byte| *byte == b'\n');
        traces.messages = lines.filter_map(|line| serde_json::from_slice(line).ok()).collect();
        Ok(traces)
    }
}

/// The last lines of a file, if it has any.
fn end_of(path: &Path) -> Option<String> {
    let end = plain::read_end(path, STDERR_BYTES_MAX).ok()?;
    let end = String::from_utf8_lossy(&end).trim().to_owned();
    (!end.is_empty()).then_some(end)
}
