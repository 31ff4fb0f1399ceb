//! Turns the tests that earlier releases have stored into those of today.
//!
//! A test is stored in `test.toml`, in the header of a journal, and in a finding. The readers of all three call [`Test::migrated`].
//!
//! There is one generator of operations and one model of each fault, so an old case runs as a new one does. Only a run that is judged again
//! depends on its [`Generator`], because its load may not have asked what today's checks expect.

mod kills;

use nemesis_policy::RunChoices;
use serde::{Deserialize, Serialize};

pub(crate) use self::kills::KilledNodes;
use crate::Test;

/// The key `generator` of a stored test. It numbers the changes of what a case does.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "u32")]
pub struct Generator(u32);

#[derive(Debug, thiserror::Error)]
#[error("generator {0} is unknown; this program reads the generators 1 to {max}", max = Generator::CURRENT.0)]
pub struct UnknownGenerator(u32);

impl Generator {
    /// Raise it when a stored case would run differently, or an older build would misread it.
    pub const CURRENT: Self = Self(13);

    const FIRST: Self = Self(1);
    const PROVOKES_CONFLICTS: Self = Self(2);
    const PROBES_RECOVERY: Self = Self(12);
    const STORES_CHOICES: Self = Self(13);

    /// That of a test that names none.
    pub(crate) const fn first() -> Self {
        Self::FIRST
    }

    /// Whether its load sent compare-and-sets that must be refused, and asked for locks that were taken.
    pub(crate) fn provoked_conflicts(self) -> bool {
        Self::PROVOKES_CONFLICTS <= self
    }

    /// Whether a thin load asked a system that was down often enough to time its recovery.
    pub(crate) fn probed_recovery(self) -> bool {
        Self::PROBES_RECOVERY <= self
    }
}

impl TryFrom<u32> for Generator {
    type Error = UnknownGenerator;

    fn try_from(number: u32) -> Result<Self, UnknownGenerator> {
        let is_known = (Self::FIRST.0..=Self::CURRENT.0).contains(&number);
        if is_known { Ok(Self(number)) } else { Err(UnknownGenerator(number)) }
    }
}

impl<S, W> Test<S, W> {
    /// A test that has just been read, as this build would have written it.
    pub fn migrated(mut self) -> Self {
        if self.generator < Generator::STORES_CHOICES {
            self.choices = RunChoices::of_seed(self.seed, &self.nemesis);
        }
        self.generator = Generator::CURRENT;
        self
    }
}
