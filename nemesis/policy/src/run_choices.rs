//! What a run does beyond its workload and its faults: its file system, the start of its cluster, its load, its outage and its branches.
//!
//! Options and schedule files may state some of that, as [`StatedChoices`], and the seed decides the rest. This happens once, when a case is
//! made. Its test stores the [`RunChoices`], so they stay the same when the case gets another seed or fewer faults.

use serde::{Deserialize, Serialize};
use strum::{Display, EnumString, VariantNames};

use crate::reactive::Focus;
use crate::{CHURN, Families, FileSystem, OUTAGE, Selection, UnknownName};

/// Seeds that differ by a multiple of this step have the same start.
pub const SAME_START_STEP: u64 = 1_000_000;

/// The number of consecutive seeds that have the same start, so that their runs can begin with one snapshot.
pub const SEEDS_PER_START: u64 = 16;

/// Consecutive seeds take the outages in turn, and begin again after this many.
const OUTAGE_TURNS: u64 = 16;

/// The choices of one run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "kebab-case", deny_unknown_fields)]
pub struct RunChoices {
    /// Decides what a power loss can lose.
    pub file_system: FileSystem,
    /// The seed of all that simulated programs draw before the load begins, such as their first election timeouts.
    pub start: u64,
    pub load: Pacing,
    pub faults: FaultPattern,
    /// The position of the fault in the list that the nemesis `outage` takes in turn.
    pub outage: u8,
    /// `None` if the run offers no branches.
    #[serde(rename = "branching", skip_serializing_if = "Option::is_none")]
    pub focus: Option<Focus>,
    /// Runs with the same focus and different turns offer different moments.
    pub turn: u64,
    /// No nemesis injects these faults, not even `churn` and `outage`, which use several families.
    #[serde(skip_serializing_if = "Families::is_empty")]
    pub without: Families,
}

/// The choices that a user or a search has made. `None` leaves a choice to the seed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct StatedChoices {
    pub file_system: Option<FileSystem>,
    pub start: Option<u64>,
    pub load: Option<Pacing>,
    pub outage: Option<u8>,
    pub branching: Option<Branching>,
    pub without: Option<Families>,
}

/// How the faults of a run follow each other. That decides what the run must show, and how it ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FaultPattern {
    /// Short scenarios, with a healed cluster between them.
    Scenarios,
    /// One long fault. No final kill then cures what it has done.
    Outage,
    /// One change of the primary after another.
    Churn,
}

/// Whether and where a run of simulated processes offers branches.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, Display, EnumString, VariantNames)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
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

impl RunChoices {
    /// The choices of a run that states none.
    ///
    /// For example, seed 35 with the nemesis `kill` branches at any moment, shares start 2 with the seeds 32 to 47, and has a steady load.
    pub fn of_seed(seed: u64, nemeses: &Selection) -> Self {
        let (faults, load) = if nemeses.has(OUTAGE) {
            (FaultPattern::Outage, Pacing::Sparse)
        } else if nemeses.has(CHURN) {
            (FaultPattern::Churn, Pacing::AroundFailovers)
        } else {
            (FaultPattern::Scenarios, Pacing::Steady)
        };
        let start = seed % SAME_START_STEP / SEEDS_PER_START;
        let outage = (seed % OUTAGE_TURNS) as u8;
        let choices = Self { start, load, faults, outage, ..Self::default() };
        choices.with_focus_among(&[None, Some(Focus::BareQuorum), None, Some(Focus::Any)], seed)
    }

    /// The same with the `stated` choices in the place of its own, for the run of this `seed`.
    pub fn with(self, stated: StatedChoices, seed: u64) -> Self {
        let choices = Self {
            file_system: stated.file_system.unwrap_or(self.file_system),
            start: stated.start.unwrap_or(self.start),
            load: stated.load.unwrap_or(self.load),
            outage: stated.outage.unwrap_or(self.outage),
            without: stated.without.unwrap_or(self.without),
            ..self
        };
        stated.branching.map_or(choices, |branching| choices.with_focus_among(branching.foci(), seed))
    }

    /// Consecutive seeds take the `foci` in turn.
    fn with_focus_among(self, foci: &[Option<Focus>], seed: u64) -> Self {
        let period = foci.len() as u64;
        Self { focus: foci[(seed % period) as usize], turn: seed / period, ..self }
    }
}

impl Default for RunChoices {
    fn default() -> Self {
        Self {
            file_system: FileSystem::Linux,
            start: 0,
            load: Pacing::Steady,
            faults: FaultPattern::Scenarios,
            outage: 0,
            focus: None,
            turn: 0,
            without: Families::default(),
        }
    }
}

impl StatedChoices {
    /// These choices, and those of `defaults` that these leave open.
    pub fn or(self, defaults: Self) -> Self {
        Self {
            file_system: self.file_system.or(defaults.file_system),
            start: self.start.or(defaults.start),
            load: self.load.or(defaults.load),
            outage: self.outage.or(defaults.outage),
            branching: self.branching.or(defaults.branching),
            without: self.without.or(defaults.without),
        }
    }
}

impl Branching {
    /// Reads the value of `--branching`.
    pub fn parse(name: &str) -> Result<Self, UnknownName> {
        name.parse().map_err(|_| UnknownName::new("kind of branching", name, Self::VARIANTS.iter().copied()))
    }

    const fn foci(self) -> &'static [Option<Focus>] {
        match self {
            Self::Never => &[None],
            Self::Always => &[Some(Focus::BareQuorum), Some(Focus::Any)],
            Self::BareQuorum => &[Some(Focus::BareQuorum)],
            Self::AnyMoment => &[Some(Focus::Any)],
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(
        seed: u64,
        nemesis: &str,
        stated: StatedChoices,
        expected: (Option<Focus>, u64, u64, u8, Pacing),
    ) {
        let choices = RunChoices::of_seed(seed, &nemesis.parse().unwrap()).with(stated, seed);
        let RunChoices { focus, turn, start, outage, load, .. } = choices;
        assert_eq!((focus, turn, start, outage, load), expected, "seed {seed}");
    }

    #[test]
    fn the_seed_and_the_nemeses_decide_what_is_not_stated() {
        let none = StatedChoices::default();
        check(0, "kill", none, (None, 0, 0, 0, Pacing::Steady));
        check(17, "kill", none, (Some(Focus::BareQuorum), 4, 1, 1, Pacing::Steady));
        check(35, "kill", none, (Some(Focus::Any), 8, 2, 3, Pacing::Steady));
        check(3_000_046, OUTAGE, none, (None, 750_011, 2, 14, Pacing::Sparse));
    }

    #[test]
    fn stated_choices_hold_for_every_seed() {
        let stated = StatedChoices {
            branching: Some(Branching::AnyMoment),
            start: Some(7),
            outage: Some(2),
            load: Some(Pacing::Steady),
            ..StatedChoices::default()
        };
        for seed in [0, 1, 18, u64::MAX] {
            check(seed, OUTAGE, stated, (Some(Focus::Any), seed, 7, 2, Pacing::Steady));
        }
    }
}
