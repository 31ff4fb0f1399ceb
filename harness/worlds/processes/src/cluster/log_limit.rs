//! Truncates logs that have become too long: a program that prints without a pause would fill the disk.

use std::collections::BTreeSet;
use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use nemesis_policy::safe_open;

/// The limit of each log of a node, and of all logs of the clients together.
const BYTES_MAX: u64 = 256 << 20;

/// Time between two measurements.
const INTERVAL: Duration = Duration::from_millis(100);

/// Enforces the limits, and remembers which logs it has truncated.
#[derive(Debug, Default)]
pub struct LogLimit {
    /// When all logs were last measured.
    measured: Duration,
    warnings: BTreeSet<String>,
}

impl LogLimit {
    /// Whether all logs are to be measured, now that the clock of the run shows `now`.
    pub fn take_turn(&mut self, now: Duration) -> bool {
        let is_due = self.measured + INTERVAL <= now;
        if is_due {
            self.measured = now;
        }
        is_due
    }

    /// `shorten` truncates the logs of nodes that have more than so many bytes, and returns their paths.
    pub fn limit_nodes(&mut self, shorten: impl FnOnce(u64) -> Vec<PathBuf>) {
        let mib = BYTES_MAX >> 20;
        for path in shorten(BYTES_MAX) {
            self.warnings.insert(format!("{} was longer than {mib} MiB and was truncated", name(&path)));
        }
    }

    /// Limits the logs of client programs in `directory`.
    pub fn limit_clients(&mut self, directory: &Path) {
        for path in shorten_together(directory, BYTES_MAX) {
            let reason = format!("the logs of the clients were longer than {} MiB together", BYTES_MAX >> 20);
            self.warnings.insert(format!("{} was truncated: {reason}", name(&path)));
        }
    }

    /// A warning for each log that was truncated since the last call.
    pub fn take_warnings(&mut self) -> Vec<String> {
        std::mem::take(&mut self.warnings).into_iter().collect()
    }
}

/// Truncates the longest files in `directory` until the others have at most `bytes_max` together. Returns their paths.
fn shorten_together(directory: &Path, bytes_max: u64) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let mut logs: Vec<(u64, PathBuf)> = entries
        .filter(|entry| entry.path().extension().is_some_and(|extension| extension == "log"))
        .filter_map(|entry| Some((entry.metadata().ok()?.len(), entry.path())))
        .collect();
    logs.sort();
    let mut total: u64 = 0;
    let mut emptied = Vec::new();
    for (bytes, path) in logs {
        total = total.saturating_add(bytes);
        if total <= bytes_max {
            continue;
        }
        if empty(&path).is_ok() {
            emptied.push(path);
        }
    }
    emptied
}

fn empty(path: &Path) -> io::Result<()> {
    let mut file = safe_open::open_with(path, OpenOptions::new().append(true))?;
    file.set_len(0)?;
    writeln!(file, "tribunal: this log was too long and was truncated")
}

/// `n1/stdout.log`.
fn name(path: &Path) -> String {
    let directory = path.parent().and_then(Path::file_name).unwrap_or_default();
    let name = Path::new(directory).join(path.file_name().unwrap_or_default());
    histories::plain(&name.to_string_lossy())
}
