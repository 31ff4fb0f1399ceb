//! The signal with which a server is asked to stop.

use std::str::FromStr;

use nemesis_policy::UnknownName;
use serde::de::Error;
use serde::{Deserialize, Deserializer};

/// The signals that servers use for this, with their numbers on Linux.
const SIGNALS: [(&str, i32); 9] = [
    ("SIGHUP", 1),
    ("SIGINT", 2),
    ("SIGQUIT", 3),
    ("SIGABRT", 6),
    ("SIGKILL", 9),
    ("SIGUSR1", 10),
    ("SIGUSR2", 12),
    ("SIGTERM", 15),
    ("SIGWINCH", 28),
];

/// Written as `SIGINT`, `INT` or `2`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StopSignal(i32);

impl StopSignal {
    /// Its number on Linux.
    pub const fn number(self) -> i32 {
        self.0
    }
}

impl FromStr for StopSignal {
    type Err = UnknownName;

    fn from_str(text: &str) -> Result<Self, UnknownName> {
        let name = format!("SIG{}", text.to_ascii_uppercase().trim_start_matches("SIG"));
        let found = SIGNALS.iter().find(|(known, number)| *known == name || text.parse() == Ok(*number));
        let unknown = || UnknownName::new("stop signal", text, SIGNALS.map(|(name, _)| name));
        found.map(|(_, number)| Self(*number)).ok_or_else(unknown)
    }
}

impl<'de> Deserialize<'de> for StopSignal {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(Error::custom)
    }
}
