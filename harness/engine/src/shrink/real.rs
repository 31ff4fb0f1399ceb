//! The smaller cases to try for a real run. Each attempt takes seconds and may pass by chance, so the order matters: the proposals that are
//! short and likely to fail come first, and none is repeated before all have been tried.

mod anchors;
mod pauses;
pub(super) mod prefixes;
mod replacements;
mod stalls;
mod subsets;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use nemesis_policy::{Episode, FaultFamily, FaultId, Target};
use record::text::quantity::{Count, Rate};
use replication_core::NodeId;

use self::replacements::Replacement;
use super::evidence::Evidence;
use super::reduction::{with_faults, with_test};
use crate::Case;
use crate::config::test::{SAME_START_STEP, Test};
use crate::generator::Load;

/// Lower limits of the proposals.
const FAULT_MIN: Duration = Duration::from_millis(500);
const RATE_MIN: f64 = 20.0;

/// A case that keeps all faults is worth little if it fails less reliably. It gets a second attempt because its first may be cancelled.
const SIMPLER_REPETITIONS_MAX: u64 = 2;

/// In each round, a traced case with only the suspected faults is tried with so many more seeds. It is the shortest case and the most
/// valuable one, and a failure that needs a race shows in only a few of its runs.
const SUSPECT_SEEDS: u64 = 16;

/// In those turns, each stall is tried alone so often.
const STALL_ATTEMPTS: u64 = 4;

/// See [`with_last_faults`].
const LAST_FAULT_COUNTS: [usize; 3] = [3, 6, 12];
const MANY_FAULTS: usize = 10;

/// Proposes smaller cases, and remembers what it has proposed.
#[derive(Debug)]
pub(super) struct Proposals {
    /// How often a step is tried.
    repetitions: u64,
    tried: BTreeMap<Step, u64>,
}

/// A way to make a case smaller. It is not tried again only because something else of the case has changed.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    OnlyFaults(BTreeSet<FaultId>),
    /// The same as early as possible, and with the seed of this number.
    Reseeded(BTreeSet<FaultId>, u64),
    /// The one with this position among [`replacements::of`] replaces all faults, with the seed of this number.
    Replaced(usize, u64),
    /// Only the last crash, at its operation on a file, with the choices of this number.
    Anchored(usize),
    /// Only this stall, for a longer time.
    OnlyStall(FaultId, u64),
    /// The run itself, up to this fault.
    Before(FaultId),
    OnlyNode(FaultId, NodeId),
    PausesOf(Duration),
    FaultOf(FaultId, Duration),
    Clients(u64),
    OneKey,
    LowRate,
    SteadyLoad,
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
        let groups: [(Vec<Step>, u64); 2] = [
            (fewer_faults(case, evidence), self.repetitions),
            (simpler(case, evidence), self.repetitions.min(SIMPLER_REPETITIONS_MAX)),
        ];
        let replacements = replacements::of(case, evidence);
        let rounds = groups.into_iter().flat_map(|(steps, repetitions)| {
            (0..repetitions).flat_map(move |round| steps.clone().into_iter().map(move |step| (round, step)))
        });
        rounds.filter_map(move |(round, step)| {
            let tried = self.tried.entry(step.clone()).or_default();
            if round < *tried {
                return None;
            }
            *tried += 1;
            if let Step::Before(cut) = step {
                return prefixes::before(exact, evidence, cut, round);
            }
            if let Step::Anchored(number) = step {
                return anchors::of(case, evidence, round as usize * anchors::COUNTS.len() + number);
            }
            let smaller = match step {
                Step::OnlyStall(id, attempt) => stalls::alone(case, evidence, id, attempt),
                _ => step.apply(case, round, &replacements),
            };
            let smaller = smaller.filter(|smaller| smaller != case)?;
            Some(with_test(&smaller, |test| test.seed = step.seed(test, round)))
        })
    }
}

/// Short cases with only the few faults before the anomaly, with one seed after another. A failure that needs a race is gone when any
/// earlier fault is removed, because that changes the timing of all that follows. But with the right faults it soon shows again.
pub(super) fn with_last_faults(case: &Case, seeds: u64) -> impl Iterator<Item = Case> + use<> {
    let episodes = case.schedule.episodes();
    let shortened = |count: usize| {
        let last = with_faults(case, episodes[episodes.len() - count..].to_vec())?;
        pauses::begin_early(&last)
    };
    let counts = LAST_FAULT_COUNTS.into_iter().filter(|count| MANY_FAULTS.max(2 * count) <= episodes.len());
    let cases: Vec<Case> = counts.filter_map(shortened).collect();
    (0..seeds).flat_map(move |number| {
        let reseed = |test: &mut Test| test.seed = test.seed.wrapping_add(number * SAME_START_STEP);
        Vec::from_iter(cases.iter().map(|case| with_test(case, reseed)))
    })
}

/// The steps that remove faults.
fn fewer_faults(case: &Case, evidence: Evidence<'_>) -> Vec<Step> {
    let mut subsets = subsets::of(case.schedule.episodes(), evidence).into_iter();
    let Some(suspects) = subsets.next() else { return Vec::new() };
    let mut steps = vec![Step::OnlyFaults(suspects.clone())];
    if case.test.execution().has_snapshots() && !suspects.is_empty() {
        let replacements = replacements::of(case, evidence).len();
        let mut cuts = prefixes::cuts(evidence).into_iter();
        let mut anchored = (0..anchors::COUNTS.len()).map(Step::Anchored);
        let ids = stalls::of(case, evidence);
        let attempts = |attempt| ids.iter().map(move |id| Step::OnlyStall(*id, attempt));
        let mut stalls = (0..STALL_ATTEMPTS).flat_map(attempts);
        let stalls_per_turn = ids.len().div_ceil((SUSPECT_SEEDS / STALL_ATTEMPTS) as usize);
        for number in 1..=SUSPECT_SEEDS {
            steps.extend(stalls.by_ref().take(stalls_per_turn));
            steps.extend(anchored.next());
            steps.push(Step::Reseeded(suspects.clone(), number));
            steps.extend((0..replacements).map(|position| Step::Replaced(position, number)));
            // If no short case fails, the longer ones must still get their turn.
            steps.extend(cuts.next().map(Step::Before));
            steps.extend(subsets.next().map(Step::OnlyFaults));
        }
    }
    steps.extend(subsets.map(Step::OnlyFaults));
    steps
}

/// The steps that keep all faults.
fn simpler(case: &Case, evidence: Evidence<'_>) -> Vec<Step> {
    let episodes = case.schedule.episodes();
    let mut steps = Vec::new();
    for Episode { id, fault, .. } in episodes {
        let nodes = evidence.nodes(*id);
        if 1 < nodes.len() && !matches!(fault.family(), FaultFamily::Partition | FaultFamily::Membership) {
            steps.extend(nodes.iter().map(|node| Step::OnlyNode(*id, *node)));
        }
    }
    steps.extend(pauses::shorter(case).map(Step::PausesOf));
    let clients = case.test.concurrency.get();
    steps.extend(
        [1, 2, clients / 2].into_iter().filter(|fewer| (1..clients).contains(fewer)).map(Step::Clients),
    );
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
    /// A traced case that has passed would pass again, so it gets another seed whenever the step proposes it again. All those
    /// seeds share their start.
    fn seed(&self, test: &Test, round: u64) -> u64 {
        let number = match self {
            _ if !test.execution().is_deterministic() => 0,
            Self::OnlyFaults(_) => round / 2,
            // Apart from the seeds of the other steps.
            Self::Reseeded(_, number) | Self::Replaced(_, number) => {
                number + (SUSPECT_SEEDS + 1) * (round + 1)
            }
            Self::OnlyStall(_, attempt) => attempt + STALL_ATTEMPTS * round,
            _ => round,
        };
        test.seed.wrapping_add(number * SAME_START_STEP)
    }

    /// `case` after this step. `None` if that is not a valid case.
    fn apply(&self, case: &Case, round: u64, replacements: &[Replacement]) -> Option<Case> {
        match self {
            Self::OnlyFaults(ids) => {
                let smaller = with_only(case, ids)?;
                // Some failures need time to pass, for example until a log is compacted. So every second attempt keeps the times.
                if round.is_multiple_of(2) { pauses::close_gaps(case, &smaller) } else { Some(smaller) }
            }
            Self::Reseeded(ids, _) => pauses::begin_early(&pauses::close_gaps(case, &with_only(case, ids)?)?),
            Self::Replaced(position, number) => {
                replacements.get(*position)?.apply(case, round * SUSPECT_SEEDS + number - 1)
            }
            Self::Anchored(_) | Self::Before(_) | Self::OnlyStall(..) => None,
            Self::OnlyNode(id, node) => {
                with_fault(case, *id, |fault| fault.target = Target::Named(vec![*node]))
            }
            Self::PausesOf(pause) => pauses::limit(case, *pause),
            Self::FaultOf(id, length) => with_fault(case, *id, |fault| fault.until = fault.from + *length),
            Self::Clients(clients) => Some(with_test(case, |test| test.concurrency = Count::new(*clients))),
            Self::OneKey => Some(with_test(case, |test| test.keys = Count::new(1))),
            Self::LowRate => {
                Some(with_test(case, |test| test.rate = Rate::new(test.rate.get().min(RATE_MIN))))
            }
            Self::SteadyLoad => {
                (case.test.load == Load::Varied).then(|| with_test(case, |test| test.load = Load::Steady))
            }
        }
    }
}

fn with_only(case: &Case, ids: &BTreeSet<FaultId>) -> Option<Case> {
    let kept = case.schedule.episodes().iter().filter(|episode| ids.contains(&episode.id));
    with_faults(case, kept.cloned().collect())
}

fn with_fault(case: &Case, id: FaultId, change: impl FnOnce(&mut Episode)) -> Option<Case> {
    let mut faults = case.schedule.episodes().to_vec();
    change(faults.iter_mut().find(|fault| fault.id == id)?);
    with_faults(case, faults)
}
