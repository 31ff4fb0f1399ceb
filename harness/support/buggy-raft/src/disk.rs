//! The write-ahead log: one line of JSON for each record.

use std::fs::{File, OpenOptions};
use std::io::{self, Read, Write};

use serde::{Deserialize, Serialize};

use crate::message::Entry;

const FILE: &str = "raft.wal";

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Record {
    Term {
        term: u64,
        vote: Option<usize>,
    },
    /// Replaces everything from `index` on.
    Entry {
        index: usize,
        entry: Entry,
    },
    Truncate {
        length: usize,
    },
}

#[derive(Debug)]
pub(crate) struct Disk {
    file: File,
    is_synced: bool,
}

impl Disk {
    /// Opens the log in the working directory. It ends before the first torn record.
    pub(crate) fn open() -> io::Result<(Self, Vec<Record>)> {
        let mut file = OpenOptions::new().read(true).append(true).create(true).open(FILE)?;
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes)?;
        let mut records = Vec::new();
        let mut length = 0;
        for line in bytes.split_inclusive(|byte| *byte == b'\n') {
            match serde_json::from_slice(line) {
                Ok(record) if line.ends_with(b"\n") => records.push(record),
                _ => break,
            }
            length += line.len() as u64;
        }
        file.set_len(length)?;
        file.sync_all()?;
        File::open(".")?.sync_all()?;
        Ok((Self { file, is_synced: true }, records))
    }

    pub(crate) fn write(&mut self, records: &[Record]) -> io::Result<()> {
        let mut bytes = Vec::new();
        for record in records {
            serde_json::to_writer(&mut bytes, record)?;
            bytes.push(b'\n');
        }
        self.is_synced &= bytes.is_empty();
        self.file.write_all(&bytes)
    }

    pub(crate) fn sync(&mut self) -> io::Result<()> {
        if self.is_synced {
            return Ok(());
        }
        self.is_synced = true;
        self.file.sync_data()
    }
}
