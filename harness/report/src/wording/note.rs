//! Remarks of the judge of a run that do not change the verdict.

use std::fmt;

use histories::Anomaly;
use record::counted;

/// A remark on a run or on an anomaly.
#[derive(Debug, Clone, Copy)]
pub enum Note<'a> {
    /// Transactions did not read their own writes, which the isolation `level` allows.
    OwnWritesMissed { transactions: u64, level: &'a str },
    /// The client reported a definite failure with this `error` for an operation that took effect.
    SuspectClient { error: &'a str },
}

impl Note<'_> {
    /// Appends it to the description of `anomaly`.
    pub fn attach_to(self, anomaly: &mut Anomaly) {
        anomaly.sentence = format!("{}; {self}", anomaly.sentence);
    }
}

impl fmt::Display for Note<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::OwnWritesMissed { transactions, level } => write!(
                f,
                "{} did not read their own writes, which {level} allows",
                counted(*transactions, "transaction")
            ),
            Self::SuspectClient { error } => write!(
                f,
                "suspect the client first: it answered `fail` ({error}) to an operation that took effect, and `info` would have been right"
            ),
        }
    }
}
