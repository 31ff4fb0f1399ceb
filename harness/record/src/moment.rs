//! A moment of a run.

use std::fmt;

use histories::history::Time;
use serde::{Deserialize, Serialize};

/// Nanoseconds since the load began; negative before that.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Serialize, Deserialize)]
pub struct Moment(pub i64);

impl Moment {
    /// The moment this many nanoseconds after the load began.
    pub fn after_begin(ns: u64) -> Self {
        Self(i64::try_from(ns).unwrap_or(i64::MAX))
    }

    /// The moment this many nanoseconds later.
    pub const fn plus(self, ns: i64) -> Self {
        Self(self.0.saturating_add(ns))
    }

    /// The moment this many nanoseconds earlier.
    pub const fn minus(self, ns: i64) -> Self {
        Self(self.0.saturating_sub(ns))
    }
}

impl From<Time> for Moment {
    fn from(time: Time) -> Self {
        Self::after_begin(time.0)
    }
}

impl fmt::Display for Moment {
    /// In seconds: `9.410 s`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Without a minus before zero.
        write!(f, "{:.3} s", (self.0 as f64 / 1e6).round() / 1e3 + 0.0)
    }
}
