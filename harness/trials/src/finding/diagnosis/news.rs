//! What a diagnosis tells its caller while it goes on.

use std::fmt;
use std::time::Duration;

use record::counted;
use record::finding::Rate;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum News {
    /// The diagnosis ends at the latest at `until`, by the machine's clock.
    Began { step: Step, until: Duration },
    /// The window of the original run has been stored with it.
    Decided,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Step {
    Window,
    OtherFindings,
    FaultsOfWindow,
    Shrinking { faults: usize, tried: u64 },
    MilderFaults,
    Rate(Rate),
    Report,
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Window => f.write_str("finding when the failure was decided"),
            Self::OtherFindings => f.write_str("trying the faults of other findings"),
            Self::FaultsOfWindow => f.write_str("trying only the last faults"),
            Self::Shrinking { faults, tried } => write!(
                f,
                "shrinking, {} left after {}",
                counted(*faults as u64, "fault"),
                counted(*tried, "attempt")
            ),
            Self::MilderFaults => f.write_str("trying milder faults"),
            Self::Rate(Rate { attempts: 0, .. }) => f.write_str("measuring how often it fails"),
            Self::Rate(rate) => write!(f, "measuring how often it fails, in {rate} so far"),
            Self::Report => f.write_str("writing the report"),
        }
    }
}
