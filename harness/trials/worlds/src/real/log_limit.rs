//! Truncates logs that have become too long: a program that prints without a pause would fill the disk.

use std::collections::BTreeSet;
use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use nemesis::lab::{Lab, safe_open};

/// The limit of each log of a node, and of all logs of the clients together.
const BYTES_MAX: u64 = 256 << 20;

/// Time between two measurements.
const INTERVAL: Duration = Duration::from_millis(100);

/// Enforces the limits, and remembers which logs it has truncated.
#[derive(Debug)]
pub(super) struct LogLimit {
    /// The directory with the logs of client programs.
    clients: Option<PathBuf>,
    measured: Instant,
    warnings: BTreeSet<String>,
}

impl LogLimit {
    pub(super) fn new(clients: Option<PathBuf>) -> Self {
        Self { clients, measured: Instant::now(), warnings: BTreeSet::new() }
    }

    /// Enforces the limits, unless that was done a moment ago.
    pub(super) fn poll(&mut self, lab: &Lab) {
        if INTERVAL < self.measured.elapsed() {
            self.enforce(lab);
        }
    }

    /// Enforces the limits, and returns a warning for each log that was truncated since the last call.
    pub(super) fn take_warnings(&mut self, lab: &Lab) -> Vec<String> {
        self.enforce(lab);
        std::mem::take(&mut self.warnings).into_iter().collect()
    }

    fn enforce(&mut self, lab: &Lab) {
        self.measured = Instant::now();
        let mib = BYTES_MAX >> 20;
        for path in lab.shorten_logs(BYTES_MAX) {
            self.warnings.insert(format!("{} was longer than {mib} MiB and was truncated", name(&path)));
        }
        for path in self.clients.iter().flat_map(|directory| shorten_together(directory, BYTES_MAX)) {
            let reason = format!("the logs of the clients were longer than {mib} MiB together");
            self.warnings.insert(format!("{} was truncated: {reason}", name(&path)));
        }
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
