//! The proof that a history keeps an isolation level: the order in which its transactions committed, and what each of them saw.

use std::io::{self, BufRead, Write};

use serde::{Deserialize, Serialize};

use crate::transactions::history::TxnId;
use crate::transactions::level::Level;

/// The version of the format.
const FORMAT: u32 = 1;

/// What shows that a history keeps a level. [`verify`](crate::transactions::verify()) checks it without the judge.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Certificate {
    pub level: Level,
    /// The transactions that took effect, in the order of their commits.
    pub commits: Vec<TxnId>,
    /// For each of them, how many of the commits are in its snapshot. Only snapshot isolation needs that, also with the order of sessions or
    /// of time.
    pub snapshots: Vec<u32>,
}

/// Text that is not a certificate of transactions.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("not a certificate of transactions: {0}")]
pub struct Unreadable(String);

#[derive(Serialize, Deserialize)]
struct Head {
    format: u32,
    consistency: String,
}

#[derive(Serialize, Deserialize)]
struct Line {
    commits: Vec<u32>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    snapshots: Vec<u32>,
}

impl Certificate {
    /// Writes it as two JSON lines. Transactions have numbers, from 0, in the order of their calls.
    ///
    /// # Errors
    /// If writing fails.
    pub fn write(&self, mut out: impl Write) -> io::Result<()> {
        serde_json::to_writer(&mut out, &Head { format: FORMAT, consistency: self.level.to_string() })?;
        out.write_all(b"\n")?;
        let commits = self.commits.iter().map(|txn| txn.0).collect();
        serde_json::to_writer(&mut out, &Line { commits, snapshots: self.snapshots.clone() })?;
        out.write_all(b"\n")?;
        out.flush()
    }

    /// Whether a file with this first line is a certificate of transactions.
    #[must_use]
    pub fn begins(line: &str) -> bool {
        serde_json::from_str::<Head>(line).is_ok()
    }

    /// Reads what [`Self::write`] wrote.
    ///
    /// # Errors
    /// When it is something else, or of a newer version.
    pub fn read(mut input: impl BufRead) -> Result<Self, Unreadable> {
        let failed = |error: &dyn std::fmt::Display| Unreadable(error.to_string());
        let mut head = String::new();
        let mut rest = String::new();
        input.read_line(&mut head).map_err(|error| failed(&error))?;
        input.read_to_string(&mut rest).map_err(|error| failed(&error))?;
        let Head { format, consistency } = serde_json::from_str(&head).map_err(|error| failed(&error))?;
        if format != FORMAT {
            return Err(Unreadable(format!("format {format} is unknown")));
        }
        let level = consistency.parse().map_err(|error| failed(&error))?;
        let Line { commits, snapshots } = serde_json::from_str(&rest).map_err(|error| failed(&error))?;
        Ok(Self { level, commits: commits.into_iter().map(TxnId).collect(), snapshots })
    }
}
