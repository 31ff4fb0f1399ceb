//! The log of the messages that one node sends and receives.

use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::path::Path;

use super::settings::Settings;

/// Its name in the node's home.
pub(super) const NET_LOG: &str = "net.log";

/// A longer log is truncated.
const BYTES_MAX: u64 = 256 << 20;

/// Logs the directions that the settings ask for.
#[derive(Debug)]
pub(super) struct NetLog {
    sent: Option<File>,
    received: Option<File>,
}

impl NetLog {
    pub(super) fn open(settings: &Settings, home: &Path) -> io::Result<Self> {
        let open = || OpenOptions::new().create(true).append(true).open(home.join(NET_LOG));
        Ok(Self {
            sent: settings.log_net_send.then(open).transpose()?,
            received: settings.log_net_recv.then(open).transpose()?,
        })
    }

    pub(super) fn sent(&self, line: &[u8]) {
        if let Some(file) = &self.sent {
            // The message travels also if it cannot be logged.
            let _ = append(file, b"send ", line);
        }
    }

    pub(super) fn received(&self, line: &[u8]) {
        if let Some(file) = &self.received {
            let _ = append(file, b"recv ", line);
        }
    }
}

fn append(mut file: &File, direction: &[u8], line: &[u8]) -> io::Result<()> {
    if BYTES_MAX < file.metadata()?.len() {
        file.set_len(0)?;
        writeln!(file, "tribunal: this log was longer than {} MiB and was truncated", BYTES_MAX >> 20)?;
    }
    file.write_all(&[direction, line.trim_ascii(), b"\n"].concat())
}
