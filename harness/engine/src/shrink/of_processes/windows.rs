//! Cases with only the last crash of a run, and the faults that open the window in which it has struck.
//!
//! Such a crash needs a node that performs a task or catches up, and often one moment of that. Once earlier faults are gone, all that comes
//! at another time, or never. So these cases open the window on purpose, and each attempt strikes at another moment of it.

use std::collections::BTreeSet;
use std::time::Duration;

use nemesis_policy::fault::DataLoss;
use nemesis_policy::trigger::Spot;
use nemesis_policy::{Episode, Event, Fault, FaultId, Shape, Target, Trigger, Triggers};

use super::crash::{Crash, Injected};
use super::pauses::{BRIEF, early_time, recovery, whole_ms};
use super::reseeded;
use crate::Case;
use crate::shrink::evidence::Evidence;
use crate::shrink::reduction::{with_faults, with_test};

/// By turns, a crash that waits throughout the load comes at this repetition of its operation.
const COUNTS_IN_LOAD: [u32; 4] = [1, 1, 2, 3];

/// The moments of a window that come last: repetitions of the operation, other delays, and the syncs of any file.
const LATER_COUNTS: [u32; 2] = [2, 3];
const OTHER_DELAYS: [f64; 2] = [0.25, 2.0];
const SYNC_COUNTS: [u32; 4] = [1, 2, 4, 8];

/// A node catches up after at most this many different faults of other nodes.
const MEANWHILE_MAX: usize = 3;

/// What the node is doing when it crashes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Window {
    /// It serves. The crash waits throughout the load for its operation, which may be as rare as a compaction.
    Load,
    /// It performs the task of the operator that this fault asks for.
    Task(FaultId),
    /// It restarts after a long absence. A fault of other nodes `meanwhile` may make them send a snapshot, or depend on it.
    CatchUp { meanwhile: Option<FaultId> },
}

/// When the crash comes in a window.
#[derive(Debug, Clone)]
enum Moment {
    /// At this event, counted from the opening.
    Event(Trigger),
    /// So many times as long after the opening as in the run.
    Delay(f64),
    /// At the same time of the load as in the run, so that much may have happened since the opening.
    SameTime,
    /// When the node is done. All nodes crash, so that each must read what it has written.
    Afterwards,
}

/// When a window opens.
#[derive(Debug, Clone, Copy)]
enum Timing {
    Early,
    /// As in the run. The system may need that many writes, for example until it compacts its log.
    AsInRun,
}

/// The faults that open a window.
struct Opening {
    episodes: Vec<Episode>,
    at: Duration,
    at_in_run: Duration,
    /// When the node is surely done.
    closes: Duration,
}

/// The crash of a run, and its other faults.
pub(super) struct Windows<'a> {
    case: &'a Case,
    crash: Crash<'a>,
    /// The most suspect first.
    others: Vec<Injected<'a>>,
    suspects: BTreeSet<FaultId>,
}

impl<'a> Windows<'a> {
    /// `None` if no node has crashed.
    pub(super) fn of(case: &'a Case, evidence: Evidence<'a>) -> Option<Self> {
        let crash = Crash::of(case, evidence)?;
        let others =
            Injected::all(case, evidence).filter(|other| other.episode != crash.fault.episode).collect();
        Some(Self { case, crash, others, suspects: evidence.suspects() })
    }

    pub(super) const fn is_crash_suspect(&self) -> bool {
        self.crash.is_suspect
    }

    /// The windows in which the crash may have struck, the most likely first.
    pub(super) fn candidates(&self) -> Vec<Window> {
        let is_at_node = |fault: &Injected<'_>| fault.has_hit(self.crash.node);
        let is_suspect = |fault: &Injected<'_>| self.suspects.contains(&fault.episode.id);
        let tasks = self.earlier().filter(|fault| fault.episode.fault.family().is_of_operator());
        let (at_node, elsewhere): (Vec<_>, Vec<_>) = tasks.partition(is_at_node);
        let mut kinds = BTreeSet::new();
        let mut one_of_each_kind = |tasks: Vec<Injected<'_>>| {
            let distinct = tasks.into_iter().filter(|task| kinds.insert(task.episode.fault));
            Vec::from_iter(distinct.map(|task| Window::Task(task.episode.id)))
        };
        let mut windows = one_of_each_kind(at_node);
        if self.crash.operation.is_some() {
            windows.push(Window::Load);
        }
        windows.extend(one_of_each_kind(elsewhere));
        let meanwhile = self
            .earlier()
            .filter(|fault| takes_nodes_away(fault.episode) && !is_at_node(fault) && is_suspect(fault));
        let meanwhile = meanwhile.take(MEANWHILE_MAX).map(|fault| Some(fault.episode.id)).chain([None]);
        windows.extend(meanwhile.map(|meanwhile| Window::CatchUp { meanwhile }));
        // Unlike a power loss, a kill does not record which operation it has interrupted.
        if self.crash.operation.is_none()
            && self.crash.fault.episode.fault.effects().loss == DataLoss::Nothing
            && self.crash.is_suspect
        {
            windows.push(Window::Load);
        }
        windows
    }

    /// The number of attempts after which all moments of `window` have been tried.
    pub(super) fn attempts(&self, window: Window) -> u64 {
        match window {
            Window::Load => COUNTS_IN_LOAD.len() as u64,
            Window::Task(_) | Window::CatchUp { .. } => self.moments().len() as u64,
        }
    }

    /// The case of this `attempt`, counted from 0, in `window`. `None` if it has no fewer faults.
    ///
    /// Until every moment has been tried, it has the seeds of the run: as many writes come before a moment, and files are torn alike.
    pub(super) fn case(&self, window: Window, attempt: u64) -> Option<Case> {
        let (timing, moment) = by_turns(&self.moments(), attempt);
        let opening = match window {
            Window::Load => return self.in_load(attempt),
            Window::Task(id) => self.task(self.other(id)?, timing, attempt),
            Window::CatchUp { meanwhile: None } => self.catch_up(None, timing, attempt),
            Window::CatchUp { meanwhile: Some(id) } => self.catch_up(Some(self.other(id)?), timing, attempt),
        };
        let room = self.case.schedule.episodes().len().saturating_sub(opening.episodes.len() + 1);
        if room == 0 {
            return None;
        }
        let round = attempt / self.attempts(window);
        let mut strike = self.strike(&opening, &moment, round);
        strike.truncate(room);
        let smaller = with_faults(&reseeded(self.case, round), [opening.episodes, strike].concat())?;
        Some(with_test(&smaller, |test| test.time_limit = smaller.schedule.ends() + recovery(self.case)))
    }

    /// The most promising first.
    fn moments(&self) -> Vec<(Timing, Moment)> {
        let at_node = |trigger: &Trigger, count| {
            Moment::Event(Trigger { count, spot: Spot::At(self.crash.node), ..trigger.clone() })
        };
        let with_both_timings = |moment: Moment| [(Timing::Early, moment.clone()), (Timing::AsInRun, moment)];
        let operation = self.crash.operation.iter();
        let first = operation.clone().map(|operation| at_node(operation, 1));
        let likely = [
            (Timing::Early, Moment::Afterwards),
            (Timing::AsInRun, Moment::Delay(1.0)),
            // Without the downtimes of the other faults, the system gets as far in less time.
            (Timing::AsInRun, Moment::Delay(0.5)),
            (Timing::Early, Moment::SameTime),
            (Timing::AsInRun, Moment::Afterwards),
            (Timing::Early, Moment::Delay(1.0)),
        ];
        let repetitions = operation.flat_map(|operation| LATER_COUNTS.map(|count| at_node(operation, count)));
        let syncs = SYNC_COUNTS.map(|count| at_node(&Trigger::next(Event::FileSync), count));
        let others = repetitions.chain(OTHER_DELAYS.map(Moment::Delay)).chain(syncs);
        first.flat_map(with_both_timings).chain(likely).chain(others.flat_map(with_both_timings)).collect()
    }

    fn in_load(&self, attempt: u64) -> Option<Case> {
        let (trigger, from) = match self.crash.operation.clone() {
            Some(operation) => {
                (Trigger { count: by_turns(&COUNTS_IN_LOAD, attempt), ..operation }, Duration::ZERO)
            }
            None => (
                Trigger::next(by_turns(&[Event::FileWrite, Event::FileRename, Event::FileSync], attempt)),
                early_time(attempt),
            ),
        };
        let waiting = |fault: Injected<'_>| {
            let is_at_node = fault.episode == self.crash.fault.episode && fault.record.nodes.len() == 1;
            Episode {
                from,
                until: self.case.test.time_limit,
                target: if is_at_node { Target::ThatNode } else { fault.episode.target.clone() },
                seed: fault.episode.seed ^ attempt,
                triggers: Triggers { on: Some(trigger.clone()), lasts: Some(length(fault)), off: None },
                ..fault.episode.clone()
            }
        };
        let episodes = Vec::from_iter([self.crash.fault].into_iter().chain(self.simultaneous()).map(waiting));
        if episodes.len() < self.case.schedule.episodes().len() {
            with_faults(self.case, episodes)
        } else {
            None
        }
    }

    fn task(&self, task: Injected<'_>, timing: Timing, attempt: u64) -> Opening {
        let at = timing.choose(early_time(attempt), task.begin());
        let is_at_node = task.record.nodes == [self.crash.node];
        let target = if is_at_node { named(task) } else { task.episode.target.clone() };
        let episode = Episode { target, ..placed(task, at) };
        let closes = episode.until + recovery(self.case);
        Opening { episodes: vec![episode], at, at_in_run: task.begin(), closes }
    }

    fn catch_up(&self, meanwhile: Option<Injected<'_>>, timing: Timing, attempt: u64) -> Opening {
        let crash = self.crash.fault;
        let absences =
            self.earlier().filter(|it| takes_nodes_away(it.episode) && it.has_hit(self.crash.node));
        let last_return = absences.map(Injected::end).filter(|end| *end <= crash.begin()).max();
        let at_in_run = match meanwhile {
            Some(other) => last_return.filter(|at| other.begin() < *at).unwrap_or_else(|| other.end()),
            None => last_return.unwrap_or_else(|| crash.begin()),
        };
        let leaves = early_time(attempt);
        let at = timing.choose(leaves + recovery(self.case), at_in_run);
        let last_id = self.case.schedule.episodes().iter().map(|episode| episode.id.0).max();
        let absence = Episode {
            id: FaultId(last_id.unwrap_or(0) + 1),
            target: Target::Named(vec![self.crash.node]),
            until: at,
            ..placed(crash, leaves)
        };
        let moved = |time: Duration| whole_ms((time + at).saturating_sub(at_in_run));
        let meanwhile = meanwhile.map(|other| {
            let from = moved(other.begin()).max((leaves + at) / 2);
            Episode { until: moved(other.end()).max(from + BRIEF), ..placed(other, from) }
        });
        let episodes = [absence].into_iter().chain(meanwhile).collect();
        Opening { episodes, at, at_in_run, closes: at + recovery(self.case) }
    }

    /// The crash at this `moment`, and then the faults that began with it.
    fn strike(&self, opening: &Opening, moment: &Moment, round: u64) -> Vec<Episode> {
        let crash = self.crash.fault;
        let delay = crash.begin().saturating_sub(opening.at_in_run);
        let at_moment = |fault: Injected<'_>| {
            let episode = match moment {
                Moment::Event(trigger) => Episode {
                    until: opening.closes + length(fault),
                    triggers: Triggers { on: Some(trigger.clone()), lasts: Some(length(fault)), off: None },
                    ..placed(fault, opening.at)
                },
                Moment::Delay(factor) => placed(fault, opening.at + delay.mul_f64(*factor).max(BRIEF)),
                Moment::SameTime => placed(fault, crash.begin().max(opening.at + BRIEF)),
                Moment::Afterwards => Episode {
                    target: Target::All,
                    until: opening.closes + BRIEF,
                    ..placed(fault, opening.closes)
                },
            };
            Episode { seed: episode.seed ^ round, ..episode }
        };
        let simultaneous = match moment {
            Moment::Afterwards => Vec::new(),
            _ => self.simultaneous().filter(|other| takes_nodes_away(other.episode)).collect(),
        };
        [crash].into_iter().chain(simultaneous).map(at_moment).collect()
    }

    fn other(&self, id: FaultId) -> Option<Injected<'a>> {
        self.others.iter().copied().find(|other| other.episode.id == id)
    }

    fn earlier(&self) -> impl Iterator<Item = Injected<'a>> {
        self.others.iter().copied().filter(|other| other.begin() < self.crash.fault.begin())
    }

    fn simultaneous(&self) -> impl Iterator<Item = Injected<'a>> {
        self.others.iter().copied().filter(|other| other.begin() == self.crash.fault.begin())
    }
}

impl Timing {
    fn choose(self, early: Duration, in_run: Duration) -> Duration {
        match self {
            Self::Early => early,
            Self::AsInRun => whole_ms(in_run).max(early),
        }
    }
}

/// `fault` from this time on, on the same nodes and for as long as in the run.
fn placed(fault: Injected<'_>, from: Duration) -> Episode {
    let from = whole_ms(from);
    let until = from + length(fault);
    Episode { from, until, target: named(fault), triggers: Triggers::default(), ..fault.episode.clone() }
}

/// Roles would not do: the faults must hit one node, whichever wins the elections.
fn named(fault: Injected<'_>) -> Target {
    Target::Named(fault.record.nodes.clone())
}

fn length(fault: Injected<'_>) -> Duration {
    whole_ms(fault.end().saturating_sub(fault.begin())).max(BRIEF)
}

fn takes_nodes_away(episode: &Episode) -> bool {
    (episode.fault.effects().stops_node() && !episode.fault.family().is_of_operator())
        || matches!(episode.fault, Fault::Partition(Shape::One | Shape::Majority))
}

fn by_turns<T: Clone>(options: &[T], turn: u64) -> T {
    options[turn as usize % options.len()].clone()
}

#[cfg(test)]
mod tests;
