//! The faults of a run: stored in a file, and injected exactly as the file says. A *reactive* schedule has no faults yet. It names the nemeses
//! that draw them during the run ([`crate::reactive`]).
//!
//! A [`Schedule`] is well formed: ids are unique, episodes end after they begin, and every fault can be done to its target in the system
//! the schedule was made for. Times are counted from the start of the load.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use crate::cluster_state::ClusterState;
use crate::episode::{Episode, FaultId, Triggers};
use crate::fault::FaultFamily;
use crate::profile::{Cadence, Selection};
use crate::resolution::{ResolveError, resolve};
use crate::roster::Roster;
use crate::span::Span;
use crate::target::{Target, list};
use crate::trigger::{Spot, Visibility};
use crate::{CHURN, Nemesis, OUTAGE};

mod branch;
mod draw;
mod file;
mod repetition;

pub use branch::{Branch, Continuation, Interruption, Remainder};
pub use draw::DrawError;
pub use file::{ScheduleError, ScheduleFile};

/// The faults of one run, in the order in which they begin.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Schedule {
    episodes: Vec<Episode>,
    /// Empty unless `episodes` is.
    reactive: Selection,
    /// In the order of their times.
    branches: Vec<Branch>,
}

/// An episode that cannot be part of a schedule, and why.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EpisodeError {
    pub id: FaultId,
    /// Its index in the given list, counted from 0.
    pub index: usize,
    pub problem: Problem,
}

/// What can be wrong with an episode.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Problem {
    /// Another episode has its id.
    IdTwice,
    /// It does not end after it begins.
    Backwards { from: Duration, until: Duration },
    /// It ends later than [`Episode::UNTIL_MAX`].
    TooLate { until: Duration },
    /// There are more than [`Episode::COUNT_MAX`] episodes.
    TooMany,
    /// Its target names a node twice.
    NodeTwice,
    /// The fault cannot be done to this target in this system, for the reason given.
    Unfit(String),
}

impl Schedule {
    /// A schedule of `episodes` for a system of these nodes.
    pub fn new(mut episodes: Vec<Episode>, roster: &Roster) -> Result<Self, EpisodeError> {
        let mut ids = BTreeSet::new();
        for (index, episode) in episodes.iter().enumerate() {
            let fresh = ids.insert(episode.id);
            let problem = match (fresh, index < Episode::COUNT_MAX) {
                (false, _) => Some(Problem::IdTwice),
                (true, false) => Some(Problem::TooMany),
                (true, true) => episode.problem(roster),
            };
            if let Some(problem) = problem {
                return Err(EpisodeError { id: episode.id, index, problem });
            }
        }
        episodes.sort_by_key(|episode| (episode.from, episode.id));
        Ok(Self { episodes, ..Self::default() })
    }

    /// A schedule whose faults `nemeses` draw during a real run. `None` if one of them has a fixed cadence, and draws before the run.
    pub fn reactive(nemeses: &Selection, roster: &Roster) -> Result<Option<Self>, DrawError> {
        for nemesis in nemeses.nemeses() {
            if nemesis.name == OUTAGE && 1 < nemeses.nemeses().len() {
                return Err(DrawError::new(
                    nemesis,
                    "it is the only fault of its run, and cannot be combined with others".to_owned(),
                ));
            }
            if nemeses.has(CHURN) {
                check_beside_churn(nemesis, roster)?;
            }
            nemesis
                .attacks_on(roster, Visibility::BlackBox)
                .map_err(|reason| DrawError::new(nemesis, reason))?;
        }
        let can_react = nemeses.nemeses().iter().all(|nemesis| nemesis.cadence == Cadence::Apart);
        Ok(can_react
            .then(|| Self { reactive: Selection::of(nemeses.nemeses().iter().copied()), ..Self::default() }))
    }

    /// The nemeses that draw its faults during the run, if it is reactive.
    pub fn reactive_nemeses(&self) -> Option<&Selection> {
        Some(&self.reactive).filter(|selection| !selection.nemeses().is_empty())
    }

    /// The same up to `branch`, which replaces the branches that are not earlier, unless it [keeps](Branch::keeps) them.
    pub fn with_branch(mut self, branch: Branch) -> Self {
        self.branches.retain(|other| other.at < branch.at || branch.keeps(other));
        let position = self.branches.partition_point(|other| other.at < branch.at);
        self.branches.insert(position, branch);
        self
    }

    /// Where a simulated run of processes leaves its faults, the earliest first.
    pub fn branches(&self) -> &[Branch] {
        &self.branches
    }

    /// The families of its faults, or of those that will be drawn.
    pub fn families(&self) -> BTreeSet<FaultFamily> {
        let drawn = self.reactive.nemeses().iter().map(|nemesis| nemesis.family);
        self.episodes.iter().map(|episode| episode.fault.family()).chain(drawn).collect()
    }

    /// The episodes, in the order in which they begin.
    pub fn episodes(&self) -> &[Episode] {
        &self.episodes
    }

    /// Whether a real run needs disks that lose power and fail.
    pub fn needs_disks(&self) -> bool {
        let has_disk_faults =
            self.families().iter().any(|family| matches!(family, FaultFamily::Power | FaultFamily::Disk));
        has_disk_faults || self.episodes.iter().any(Episode::waits_for_file)
    }

    /// Whether the nodes of a real run need separate clocks.
    pub fn needs_clocks(&self) -> bool {
        self.families().contains(&FaultFamily::Clock)
    }

    /// When the last fault is over, since the start of the load; zero without faults.
    pub fn ends(&self) -> Duration {
        self.episodes.iter().map(|episode| episode.until).max().unwrap_or_default()
    }
}

impl Episode {
    fn problem(&self, roster: &Roster) -> Option<Problem> {
        if self.until <= self.from {
            return Some(Problem::Backwards { from: self.from, until: self.until });
        }
        if Episode::UNTIL_MAX < self.until {
            return Some(Problem::TooLate { until: self.until });
        }
        // The final kill of a run takes the id after the highest one.
        if self.id.0 > i64::MAX.unsigned_abs() {
            return Some(Problem::Unfit(format!("`id` must not be above {}", i64::MAX)));
        }
        if self.triggers.lasts.is_some_and(|lasts| Episode::UNTIL_MAX < lasts) {
            return Some(Problem::Unfit("`lasts` must not be longer than 7 days".to_owned()));
        }
        if self.target == Target::ThatNode && self.triggers.on.is_none() {
            return Some(Problem::Unfit("the target that-node needs an event: `on`".to_owned()));
        }
        if let Some(problem) = self.triggers.misplaced(roster) {
            return Some(Problem::Unfit(problem));
        }
        if self.triggers.lasts.is_some() && self.triggers.on.is_none() {
            return Some(Problem::Unfit("`lasts` needs `on` or `every`".to_owned()));
        }
        if self.names_twice() {
            return Some(Problem::NodeTwice);
        }
        self.fault
            .fits(&self.target, roster)
            .map_err(ResolveError::from)
            .and_then(|()| self.named_do_something(roster))
            .err()
            .map(|error| Problem::Unfit(error.to_string()))
    }

    fn names_twice(&self) -> bool {
        self.target.nodes().is_some_and(|nodes| nodes.iter().collect::<BTreeSet<_>>().len() < nodes.len())
    }

    /// Refuses a fault on named nodes that would do nothing. Its result does not depend on the moment, so this is known in advance.
    fn named_do_something(&self, roster: &Roster) -> Result<(), ResolveError> {
        let Target::Named(_) = self.target else {
            return Ok(());
        };
        // A recorded case must still load after its manifest has come to promise less. The run skips the fault.
        let mut roster = roster.clone();
        roster.layout.crash_promises.clear();
        resolve(self, &roster, &ClusterState::default(), None).map(drop)
    }
}

impl Triggers {
    /// Why an event can never happen where it has to.
    fn misplaced(&self, roster: &Roster) -> Option<String> {
        let mut spots = [&self.on, &self.off].into_iter().flatten().map(|trigger| trigger.spot);
        let is_strange = |spot: &Spot| matches!(spot, Spot::At(node) if !roster.all_nodes().contains(node));
        match spots.find(is_strange) {
            Some(Spot::At(node)) => Some(format!("{node} is not one of {}", list(&roster.all_nodes()))),
            _ if self.on.as_ref().is_some_and(|on| on.spot == Spot::Target) => {
                Some("before it begins, a fault has no target: `on` needs the name of a node".to_owned())
            }
            _ => None,
        }
    }
}

impl fmt::Display for EpisodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "fault {}: {}", self.id, self.problem)
    }
}

impl std::error::Error for EpisodeError {}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::IdTwice => f.write_str("another fault has the same id"),
            Self::Backwards { from, until } => {
                write!(f, "it ends at {}, which is not after its beginning at {}", Span(*until), Span(*from))
            }
            Self::TooLate { until } => {
                write!(
                    f,
                    "it ends at {}; the latest possible end is {}",
                    Span(*until),
                    Span(Episode::UNTIL_MAX)
                )
            }
            Self::TooMany => {
                write!(f, "a schedule has at most {} faults", Episode::COUNT_MAX)
            }
            Self::NodeTwice => f.write_str("its target names a node twice"),
            Self::Unfit(reason) => f.write_str(reason),
        }
    }
}

/// Whether a run with `churn` can have `nemesis`, which may be `churn` itself.
fn check_beside_churn(nemesis: &'static Nemesis, roster: &Roster) -> Result<(), DrawError> {
    let is_crash = matches!(nemesis.family, FaultFamily::Kill | FaultFamily::Power);
    let problem = if nemesis.name == CHURN {
        (roster.spares == 0 || roster.replicas.len() < 2)
            .then_some("it needs a system that can lose a replica")
    } else {
        (!nemesis.is_family() || !is_crash).then_some("`churn` can only be combined with `kill` and `power`")
    };
    problem.map_or(Ok(()), |problem| Err(DrawError::new(nemesis, problem.to_owned())))
}

#[cfg(test)]
mod tests;
