//! What a run does beyond its test: its file system, its branches, the start of its cluster, its kind of
//! outage and its load.
//!
//! A [`Schedule`](crate::Schedule) stores only the choices that someone has made. [`RunChoices::resolve`]
//! derives all others from the seed and the names of the nemeses. Recorded cases rely on that derivation, so
//! it never changes.

use serde::{Deserialize, Serialize};
use strum::{Display, EnumString, VariantNames};

use crate::reactive::Focus;
use crate::{CHURN, FileSystem, OUTAGE, UnknownName};

/// Seeds that differ by a multiple of this step have the same start.
pub const SAME_START_STEP: u64 = 1_000_000;

/// The number of consecutive seeds that have the same start.
pub const SEEDS_PER_START: u64 = 16;

/// Consecutive seeds take the outages in turn, and begin again after this many.
const OUTAGE_TURNS: u64 = 16;

/// The choices that a case states. `None` leaves a choice to [`RunChoices::resolve`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
#[non_exhaustive]
pub struct RunChoices {
    /// Decides what a power loss can lose.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub file_system: Option<FileSystem>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub branching: Option<Branching>,
    /// The seed of all that simulated programs draw before the load begins, such as their first election
    /// timeouts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start: Option<u32>,
    /// The position of the fault in the list that the nemesis `outage` takes in turn.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outage: Option<u8>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub load: Option<Pacing>,
}

/// Whether and where a run of simulated processes offers branches.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, Display, EnumString, VariantNames)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
#[non_exhaustive]
pub enum Branching {
    Never,
    /// Consecutive seeds alternate between the two kinds below.
    Always,
    /// See [`Focus::BareQuorum`].
    BareQuorum,
    /// See [`Focus::Any`].
    AnyMoment,
}

/// How the operations are spread over a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, Display)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
#[non_exhaustive]
pub enum Pacing {
    /// The clients keep the rate of the test.
    Steady,
    /// The rate falls with the time since a fault has begun or ended, so the system is idle for long periods.
    Sparse,
    /// All clients begin an operation at the same moment, so rarely that the mean rate is that of the test.
    Bursts,
    /// After the first partition, the connected nodes get one write at a time, and a removed primary gets a few operations at once.
    AroundFailovers,
}

/// The choices of one run, stated or derived.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct ResolvedChoices {
    /// `None` for the disk model of the case's generator.
    pub file_system: Option<FileSystem>,
    /// `None` if the run offers no branches.
    pub focus: Option<Focus>,
    /// Counts the seeds with this focus. Runs with different turns offer different moments.
    pub(crate) focus_turn: u64,
    pub start: u64,
    pub(crate) outage: usize,
    pub load: Pacing,
}

impl RunChoices {
    /// The choices of the run with this `seed`, whose test names these `nemeses`.
    ///
    /// For example, seed 35 states nothing and has the nemesis `kill`. It branches at any moment, shares
    /// start 2 with the seeds 32 to 47, and has a steady load.
    pub fn resolve(self, seed: u64, nemeses: &[impl AsRef<str>]) -> ResolvedChoices {
        let foci: &[Option<Focus>] = match self.branching {
            None => &[None, Some(Focus::BareQuorum), None, Some(Focus::Any)],
            Some(Branching::Never) => &[None],
            Some(Branching::Always) => &[Some(Focus::BareQuorum), Some(Focus::Any)],
            Some(Branching::BareQuorum) => &[Some(Focus::BareQuorum)],
            Some(Branching::AnyMoment) => &[Some(Focus::Any)],
        };
        let period = foci.len() as u64;
        let has = |nemesis: &str| nemeses.iter().any(|name| name.as_ref() == nemesis);
        let usual_load = if has(OUTAGE) {
            Pacing::Sparse
        } else if has(CHURN) {
            Pacing::AroundFailovers
        } else {
            Pacing::Steady
        };
        ResolvedChoices {
            file_system: self.file_system,
            focus: foci[(seed % period) as usize],
            focus_turn: seed / period,
            start: self.start.map_or(Self::start_of(seed), u64::from),
            outage: self.outage.map_or((seed % OUTAGE_TURNS) as usize, usize::from),
            load: self.load.unwrap_or(usual_load),
        }
    }

    /// The start of a run with this `seed` that states none.
    pub const fn start_of(seed: u64) -> u64 {
        seed % SAME_START_STEP / SEEDS_PER_START
    }

    /// These choices, and those of `defaults` that these leave open.
    pub fn or(self, defaults: Self) -> Self {
        Self {
            file_system: self.file_system.or(defaults.file_system),
            branching: self.branching.or(defaults.branching),
            start: self.start.or(defaults.start),
            outage: self.outage.or(defaults.outage),
            load: self.load.or(defaults.load),
        }
    }

    /// Whether no choice is stated.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

impl From<Option<Branching>> for RunChoices {
    fn from(branching: Option<Branching>) -> Self {
        Self { branching, ..Self::default() }
    }
}

impl Branching {
    /// Reads the value of `--branching`.
    pub fn parse(name: &str) -> Result<Self, UnknownName> {
        name.parse().map_err(|_| UnknownName::new("kind of branching", name, Self::VARIANTS.iter().copied()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_case_without_choices_has_those_that_recorded_cases_rely_on() {
        let check = |seed, nemesis: &str, expected| {
            let ResolvedChoices { focus, focus_turn, start, outage, load, .. } =
                RunChoices::default().resolve(seed, &[nemesis]);
            assert_eq!((focus, focus_turn, start, outage, load), expected, "seed {seed}");
        };
        check(0, "kill", (None, 0, 0, 0, Pacing::Steady));
        check(17, "kill", (Some(Focus::BareQuorum), 4, 1, 1, Pacing::Steady));
        check(35, "kill", (Some(Focus::Any), 8, 2, 3, Pacing::Steady));
        check(3_000_046, OUTAGE, (None, 750_011, 2, 14, Pacing::Sparse));
    }

    #[test]
    fn stated_choices_hold_for_every_seed() {
        let stated = RunChoices {
            branching: Some(Branching::AnyMoment),
            start: Some(7),
            outage: Some(2),
            load: Some(Pacing::Steady),
            ..RunChoices::default()
        };
        for seed in [0, 1, 18, u64::MAX] {
            let ResolvedChoices { focus, focus_turn, start, outage, load, .. } =
                stated.resolve(seed, &[OUTAGE]);
            assert_eq!(
                (focus, focus_turn, start, outage, load),
                (Some(Focus::Any), seed, 7, 2, Pacing::Steady)
            );
        }
    }
}
