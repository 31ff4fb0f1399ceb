//! The files that the nodes of a run have written: event logs, error output, messages.

use std::collections::BTreeMap;
use std::path::Path;
use std::{fs, io};

use nemesis_policy::safe_open;

use crate::crash::error_line;
use crate::message::Message;
use crate::store::RunDirectory;

/// Only the last bytes of a node's stderr.log are shown.
const STDERR_BYTES_MAX: u64 = 8 << 10;

/// The error of a crash is looked for in this many bytes at its end, because Go prints the stacks of all goroutines after it.
const CRASH_BYTES_MAX: u64 = 256 << 10;

/// The rest of a longer event log is not read.
const EVENTS_BYTES_MAX: u64 = 1 << 30;

/// The files that the nodes of a run have written.
#[derive(Debug, Clone, Default)]
pub struct NodeOutput {
    /// The event log of each node that keeps one.
    pub logs: BTreeMap<String, Vec<u8>>,
    /// The end of what each node wrote to stderr, where it wrote anything.
    pub stderr: BTreeMap<String, String>,
    /// The messages around the first thing that went wrong, where they were recorded.
    pub messages: Vec<Message>,
}

impl NodeOutput {
    /// What lies in the directory of a run. A file that is missing is empty.
    pub fn read(directory: &Path) -> io::Result<Self> {
        let mut traces = Self::default();
        for entry in fs::read_dir(directory)? {
            let (path, name) = entry.map(|entry| (entry.path(), entry.file_name()))?;
            let name = name.to_string_lossy().into_owned();
            if let Ok(events) = safe_open::read_begin(&path.join("events.jsonl"), EVENTS_BYTES_MAX) {
                traces.logs.insert(name.clone(), events);
            }
            if let Some(end) = end_of(&path.join("stderr.log")) {
                traces.stderr.insert(name, end);
            }
        }
        traces.messages = Message::read_all(&RunDirectory::open(directory));
        Ok(traces)
    }
}

/// The last lines of a file, if it has any. They begin with the error of a crash if its backtrace is longer.
fn end_of(path: &Path) -> Option<String> {
    let read = |bytes_max| {
        Some(String::from_utf8_lossy(&safe_open::read_end(path, bytes_max).ok()?).trim().to_owned())
    };
    let end = read(STDERR_BYTES_MAX).filter(|end| !end.is_empty())?;
    match error_line(&read(CRASH_BYTES_MAX)?) {
        Some(error) if error_line(&end).is_none() => Some(format!("{error}\n  ...\n{end}")),
        _ => Some(end),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_error_of_a_crash_is_kept_above_a_long_backtrace() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let stacks = "\ngoroutine 7 [select]:\nmain.serve()\n\t/src/main.go:4\n".repeat(1_000);
        fs::write(&file, format!("listening\npanic: no entry 7\n{stacks}")).unwrap();
        assert_eq!(error_line(&end_of(file.path()).unwrap()).as_deref(), Some("panic: no entry 7"));
    }
}
