//! A situation that a workload needs to test its promise, and that a run did not reach.

use std::fmt;

use histories::plain;
use serde::{Deserialize, Serialize};

/// The most gaps on one line. A program may have hundreds of assertions.
const SHOWN_MAX: usize = 12;

/// Something that a run did not exercise.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Gap {
    /// What did not happen, such as ``a successful `cas` ``. It is the same in every run, so campaigns count by it.
    pub situation: String,
    /// What happened instead in this run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detail: Option<String>,
    /// Whether the verdict cannot be valid without it.
    pub essential: bool,
}

impl Gap {
    /// A gap that makes the verdict unknown.
    pub const fn essential(situation: String) -> Self {
        Self { situation, detail: None, essential: true }
    }

    /// A gap that is only reported.
    pub const fn minor(situation: String) -> Self {
        Self { situation, detail: None, essential: false }
    }

    /// The same gap, with what happened instead.
    pub fn because(self, detail: impl Into<String>) -> Self {
        Self { detail: Some(detail.into()), ..self }
    }

    /// Why the verdict is unknown. `None` if none of the `gaps` is essential.
    pub fn reason(gaps: &[Self]) -> Option<String> {
        let essential = Self::list(gaps.iter().filter(|gap| gap.essential))?;
        Some(format!("not exercised: {essential}"))
    }

    /// The `gaps` on one line. `None` if there are none.
    pub fn list<'a>(gaps: impl IntoIterator<Item = &'a Self>) -> Option<String> {
        let gaps: Vec<String> = gaps.into_iter().map(Self::to_string).collect();
        Self::joined(&gaps)
    }

    /// The first of these descriptions of gaps on one line, and the number of the others.
    pub fn joined(gaps: &[String]) -> Option<String> {
        let (shown, others) = gaps.split_at(gaps.len().min(SHOWN_MAX));
        let others = if others.is_empty() { String::new() } else { format!("; and {} more", others.len()) };
        (!shown.is_empty()).then(|| shown.join("; ") + &others)
    }
}

impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", plain(&self.situation))?;
        match &self.detail {
            Some(detail) => write!(f, " ({})", plain(detail)),
            None => Ok(()),
        }
    }
}
