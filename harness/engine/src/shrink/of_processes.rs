//! The smaller cases to try for a run of processes. Each attempt takes seconds and may pass by chance, so the order matters.
//!
//! Any change to a simulated run alters all timing after it, so a failure that needs a race shows with only some seeds of the right smaller
//! case. Each step therefore has a weight, and gets attempts in proportion to it. Real runs are too slow for that: all steps take turns.
//!
//! The steps that remove faults come first: they keep only the bursts that the report names, then earlier bursts too, then only the
//! report's suspects, and then leave out each kind of fault and ever smaller parts. The other steps give a fault a single node, shorten
//! gaps and faults, and use fewer clients, keys and operations.

pub(super) mod crash;
mod pauses;
pub(super) mod prefixes;
mod recounts;
mod replacements;
mod stalls;
mod subsets;
mod weights;
mod windows;

use std::collections::BTreeMap;
use std::iter::{from_fn, successors};
use std::time::Duration;

use nemesis_policy::Fault;
use nemesis_policy::run_choices::SAME_START_STEP;
use nemesis_policy::{Episode, FaultFamily, FaultId, Target, Trigger};
use record::Moment;
use record::results::Results;
use record::text::quantity::{Count, Rate};
use replication::NodeId;

use self::replacements::Replacement;
use self::subsets::{Subset, Subsets};
use self::weights::Weights;
use self::windows::{Window, Windows};
use super::evidence::Evidence;
use super::reduction::{with_each_fault, with_faults, with_test};
use crate::Case;
use crate::generator::Load;

/// Lower limits of the proposals.
const FAULT_MIN: Duration = Duration::from_millis(500);
const RATE_MIN: f64 = 20.0;

/// A case that keeps all faults is worth little if it fails less reliably. It gets a second attempt because its first may be cancelled.
const SIMPLER_REPETITIONS_MAX: u64 = 2;

/// The attempts of these steps in each repetition.
const SUBSET_ATTEMPTS_MIN: u64 = 4;
const REPLACEMENT_ATTEMPTS: u64 = 10;
const STALL_ATTEMPTS: u64 = 4;

/// A first attempt tells most, so it counts only as this part of one.
const FIRST_ATTEMPT: f64 = 0.25;

/// Some failures need time to pass, for example until a log is compacted. So one in so many attempts keeps the times of its faults.
const SAME_TIMES_ONE_IN_REAL: u64 = 2;
const SAME_TIMES_ONE_IN_SIMULATED: u64 = 8;

/// See [`with_last_faults`].
const LAST_FAULT_COUNTS: [usize; 3] = [3, 6, 12];
const MANY_FAULTS: usize = 10;

/// See [`with_faults_since`].
const PREPARING_FAULT_COUNTS: [usize; 2] = [3, 7];

/// Proposes smaller cases, and remembers what it has proposed.
#[derive(Debug)]
pub(super) struct Proposals {
    /// The factor for the attempts of each step.
    repetitions: u64,
    tried: BTreeMap<Step, u64>,
}

/// A way to make a case smaller. It is not tried again only because something else of the case has changed.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    /// The load of a case with so many faults ends when the system has stopped answering.
    LoadUntilDowntime(usize),
    Faults(Subset),
    Replaced(Replacement),
    /// Only the last crash, in this window.
    InWindow(Window),
    /// Only this stall, for a longer time.
    OnlyStall(FaultId),
    /// The run itself, up to this fault.
    Before(FaultId),
    /// Kills instead of power losses.
    OnlyKills,
    OnlyNode(FaultId, NodeId),
    PausesOf(Duration),
    FaultOf(FaultId, Duration),
    /// Only this workload of a mix.
    OnlyWorkload(String),
    Clients(u64),
    OneKey,
    LowRate,
    SteadyLoad,
}

/// A step that can be taken now.
struct Candidate {
    step: Step,
    weight: f64,
    /// In each repetition.
    attempts: u64,
}

impl Proposals {
    pub(super) const fn new(repetitions: u64) -> Self {
        Self { repetitions, tried: BTreeMap::new() }
    }

    /// Cases that are smaller than `case`: first those with fewer faults. Each counts as tried when it is taken. `exact` is the
    /// case that repeats the run of the `evidence`.
    pub(super) fn smaller_than<'a>(
        &'a mut self,
        case: &'a Case,
        exact: &'a Case,
        evidence: Evidence<'a>,
    ) -> impl Iterator<Item = Case> + use<'a> {
        let mut fewer = fewer_faults(case, evidence);
        if evidence.begin_of_downtime(case).is_some() {
            // It makes every later attempt cheaper, so it comes first.
            let step = Step::LoadUntilDowntime(case.schedule.episodes().len());
            fewer.push(Candidate { weight: f64::MAX, ..Candidate::once(step) });
        }
        let simpler = Vec::from_iter(simpler(case, evidence).into_iter().map(Candidate::once));
        let next = move || {
            let repetitions = self.repetitions;
            self.take_next(&fewer, repetitions)
                .or_else(|| self.take_next(&simpler, repetitions.min(SIMPLER_REPETITIONS_MAX)))
        };
        from_fn(next).filter_map(move |(step, attempt)| step.apply(case, exact, evidence, attempt))
    }

    /// The step that has had the fewest attempts for its weight, and the number of those attempts.
    fn take_next(&mut self, candidates: &[Candidate], repetitions: u64) -> Option<(Step, u64)> {
        let with_tried = candidates.iter().map(|it| (it, self.tried.get(&it.step).copied().unwrap_or(0)));
        let open = with_tried.filter(|(candidate, tried)| *tried < candidate.attempts * repetitions);
        let rank =
            |(candidate, tried): &(&Candidate, u64)| (*tried as f64 + FIRST_ATTEMPT) / candidate.weight;
        let (candidate, tried) = open.min_by(|one, other| rank(one).total_cmp(&rank(other)))?;
        self.tried.insert(candidate.step.clone(), tried + 1);
        Some((candidate.step.clone(), tried))
    }
}

impl Candidate {
    const fn once(step: Step) -> Self {
        Self { step, weight: 1.0, attempts: 1 }
    }

    /// A `subset` gets as many attempts as its `weight` says, and at least a few.
    fn of_subset((subset, weight): (Subset, f64)) -> Self {
        Self { step: Step::Faults(subset), weight, attempts: SUBSET_ATTEMPTS_MIN.max(weight as u64) }
    }
}

/// Short cases with only the few faults before the anomaly, with one seed after another. A failure that needs a race is gone when any
/// earlier fault is removed, because that changes the timing of all that follows. But with the right faults it soon shows again.
pub(super) fn with_last_faults(case: &Case, seeds: u64) -> impl Iterator<Item = Case> + use<> {
    let faults = case.schedule.episodes().len();
    let counts = LAST_FAULT_COUNTS.into_iter().filter(|count| MANY_FAULTS.max(2 * count) <= faults);
    by_turns(counts.filter_map(|count| only_last_faults(case, count)).collect(), seeds)
}

/// The same with the faults that began after the moment `since` of the run with these `results`, and with a few before them, which may
/// have prepared that moment.
pub fn with_faults_since(
    case: &Case,
    results: &Results,
    since: Moment,
    seeds: u64,
) -> impl Iterator<Item = Case> + use<> {
    let episodes = case.schedule.episodes();
    let is_later = |episode: &&Episode| {
        results.injected().any(|fault| fault.id == episode.id.0 && since <= fault.begin())
    };
    let later = episodes.iter().filter(is_later).count();
    let counts = PREPARING_FAULT_COUNTS.into_iter().map(|earlier| earlier + later);
    let counts = counts.filter(|count| 3 * count <= 2 * episodes.len());
    by_turns(counts.filter_map(|count| only_last_faults(case, count)).collect(), seeds)
}

fn only_last_faults(case: &Case, count: usize) -> Option<Case> {
    let episodes = case.schedule.episodes();
    let (earlier, last) = episodes.split_at(episodes.len() - count);
    let last = if case.test.has_churn() { as_first_turns(earlier, last) } else { last.to_vec() };
    pauses::begin_early(&with_faults(case, last)?)
}

/// Each of the `cases` with one seed after another.
fn by_turns(cases: Vec<Case>, seeds: u64) -> impl Iterator<Item = Case> {
    (0..seeds).flat_map(move |number| Vec::from_iter(cases.iter().map(|case| reseeded(case, number))))
}

/// The `last` faults of `churn`, for a healthy cluster. They keep the delays that began `earlier`, and the first waits for no election.
fn as_first_turns(earlier: &[Episode], last: &[Episode]) -> Vec<Episode> {
    let mut turns = last.to_vec();
    let Some(first) = turns.first_mut() else { return turns };
    first.triggers.on = first.triggers.on.take().map(|_| Trigger::next_write());
    let from = first.from;
    let is_delay = |episode: &&Episode| episode.target == Target::All && from < episode.until;
    turns.extend(earlier.iter().filter(is_delay).map(|delay| Episode { from, ..delay.clone() }));
    turns
}

/// `case` with the seed that comes `number` places after its own among those that share its start.
pub(super) fn reseeded(case: &Case, number: u64) -> Case {
    with_test(case, |test| test.seed = test.seed.wrapping_add(number * SAME_START_STEP))
}

/// The steps that remove faults.
fn fewer_faults(case: &Case, evidence: Evidence<'_>) -> Vec<Candidate> {
    let episodes = case.schedule.episodes();
    let Subsets { last_bursts, guesses, of_kinds, parts, burst_count } = Subsets::of(case, evidence);
    if !case.test.execution().has_snapshots() || episodes.len() <= 1 {
        let subsets = last_bursts.into_iter().chain(guesses).chain(of_kinds).chain(parts);
        return subsets.map(Step::Faults).map(Candidate::once).collect();
    }
    let weights = Weights::of(episodes.len(), burst_count);
    let of_bursts =
        successors(Some(weights.last_burst), |weight| Some(weight / weights::EARLIER_BURSTS_DIVISOR));
    let subsets = (last_bursts.into_iter().zip(of_bursts))
        .chain(weights.in_order(weights.guess, guesses))
        .chain(weights.in_order(weights.kind, of_kinds))
        .chain(weights.in_order(weights.part, parts));
    let mut candidates = Vec::from_iter(subsets.map(Candidate::of_subset));
    if let Some(windows) = Windows::of(case, evidence) {
        let candidate = |(window, weight)| Candidate {
            step: Step::InWindow(window),
            weight,
            attempts: windows.attempts(window),
        };
        let divisor = if windows.is_crash_suspect() { 1.0 } else { weights::UNSUSPECTED_CRASH_DIVISOR };
        candidates.extend(weights::falling(weights.window / divisor, windows.candidates()).map(candidate));
    }
    let mut add = |first_weight, attempts, steps: Vec<Step>| {
        let weighted = weights.in_order(first_weight, steps);
        candidates.extend(weighted.map(|(step, weight)| Candidate { step, weight, attempts }));
    };
    add(weights.stall, STALL_ATTEMPTS, stalls::of(case, evidence).into_iter().map(Step::OnlyStall).collect());
    let replacements = replacements::of(case, evidence).into_iter().map(Step::Replaced);
    add(weights.replacement, REPLACEMENT_ATTEMPTS, replacements.collect());
    add(weights.prefix, 1, prefixes::cuts(evidence).into_iter().map(Step::Before).collect());
    candidates
}

/// The steps that keep all faults.
fn simpler(case: &Case, evidence: Evidence<'_>) -> Vec<Step> {
    let episodes = case.schedule.episodes();
    let mut steps = Vec::from_iter(evidence.suspected_workloads(case).into_iter().map(Step::OnlyWorkload));
    steps.push(Step::OnlyKills);
    for Episode { id, fault, .. } in episodes {
        let nodes = evidence.nodes(*id);
        if 1 < nodes.len() && !matches!(fault.family(), FaultFamily::Partition | FaultFamily::Membership) {
            steps.extend(nodes.iter().map(|node| Step::OnlyNode(*id, *node)));
        }
    }
    steps.extend(pauses::shorter(case).map(Step::PausesOf));
    let clients = case.test.concurrency.get();
    // With fewer clients, a workload of a mix might have none that writes.
    if case.test.mix().is_none() {
        steps.extend(
            [1, 2, clients / 2].into_iter().filter(|fewer| (1..clients).contains(fewer)).map(Step::Clients),
        );
    }
    steps.extend([Step::OneKey, Step::LowRate, Step::SteadyLoad]);
    for Episode { id, from, until, triggers, .. } in episodes {
        let half = Duration::from_millis((*until - *from).as_millis() as u64 / 2);
        if FAULT_MIN <= half && triggers.on.is_none() {
            steps.push(Step::FaultOf(*id, half));
        }
    }
    steps
}

impl Step {
    /// `case` after this step, in its `attempt` with this number. `None` if that is no valid case, or the same one.
    fn apply(&self, case: &Case, exact: &Case, evidence: Evidence<'_>, attempt: u64) -> Option<Case> {
        let smaller = match self {
            // These two keep the seed at first, and with it the load of the run.
            Self::Before(cut) => return prefixes::before(exact, evidence, *cut, attempt),
            Self::InWindow(window) => return Windows::of(case, evidence)?.case(*window, attempt),
            Self::LoadUntilDowntime(_) => {
                let end = evidence.begin_of_downtime(case)?.max(case.schedule.ends()) + FAULT_MIN;
                with_test(case, |test| {
                    test.time_limit = test.time_limit.min(Duration::from_millis(end.as_millis() as u64))
                })
            }
            Self::Faults(subset) => with_subset(case, subset, evidence, attempt)?,
            Self::Replaced(replacement) => replacement.apply(case, evidence, attempt)?,
            Self::OnlyStall(id) => stalls::alone(case, evidence, *id, attempt % STALL_ATTEMPTS)?,
            Self::OnlyNode(id, node) => {
                with_fault(case, *id, |fault| fault.target = Target::Named(vec![*node]))?
            }
            Self::OnlyKills => with_each_fault(case, |episode| {
                Some(if episode.fault == Fault::Power {
                    Episode { fault: Fault::Kill, ..episode }
                } else {
                    episode
                })
            })?,
            Self::PausesOf(pause) => pauses::limit(case, *pause)?,
            Self::FaultOf(id, length) => with_fault(case, *id, |fault| fault.until = fault.from + *length)?,
            Self::OnlyWorkload(name) => Case { test: case.test.with_only(name)?, ..case.clone() },
            Self::Clients(clients) => with_test(case, |test| test.concurrency = Count::new(*clients)),
            Self::OneKey => with_test(case, |test| test.keys = Count::new(1)),
            Self::LowRate => with_test(case, |test| test.rate = Rate::new(test.rate.get().min(RATE_MIN))),
            Self::SteadyLoad if case.test.load == Load::Varied => {
                with_test(case, |test| test.load = Load::Steady)
            }
            Self::SteadyLoad => return None,
        };
        // A deterministic case that has passed would pass again.
        let number = if case.test.execution().is_deterministic() { attempt } else { 0 };
        (smaller != *case).then(|| reseeded(&smaller, number))
    }
}

/// `case` with only that `subset` of its faults. The first `attempt` leaves the run as it was until the first fault that is removed.
fn with_subset(case: &Case, subset: &Subset, evidence: Evidence<'_>, attempt: u64) -> Option<Case> {
    let episodes = case.schedule.episodes();
    let smaller = with_faults(case, episodes.iter().filter(|it| subset.contains(it.id)).cloned().collect())?;
    let has_snapshots = case.test.execution().has_snapshots();
    let same_times_one_in = if has_snapshots { SAME_TIMES_ONE_IN_SIMULATED } else { SAME_TIMES_ONE_IN_REAL };
    if attempt % same_times_one_in == 1 {
        return Some(smaller);
    }
    let recounted = if attempt.is_multiple_of(2) { recounts::of(case, &smaller, evidence) } else { None };
    let closed = pauses::close_gaps(case, &recounted.unwrap_or(smaller))?;
    let keeps_start = attempt == 0 && subset.contains(episodes.first()?.id);
    if !has_snapshots || keeps_start || closed.schedule.episodes().is_empty() {
        return Some(closed);
    }
    pauses::begin_at(&closed, pauses::early_time(attempt))
}

fn with_fault(case: &Case, id: FaultId, change: impl FnOnce(&mut Episode)) -> Option<Case> {
    let mut faults = case.schedule.episodes().to_vec();
    change(faults.iter_mut().find(|fault| fault.id == id)?);
    with_faults(case, faults)
}
