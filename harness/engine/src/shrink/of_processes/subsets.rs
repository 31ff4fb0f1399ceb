//! Subsets of the faults of a run of processes that may be enough for its failure.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;
use std::time::Duration;

use nemesis_policy::{Episode, Fault, FaultId};

use super::pauses::gaps;
use crate::Case;
use crate::shrink::evidence::Evidence;

/// The subsets go back by this many bursts or related faults. Beyond that, they are no better than halving.
const LOOK_BACK: [usize; 4] = [1, 2, 4, 8];

/// The reactive nemesis waits longer than this between two scenarios. Within one, only a real run needs time from one fault to the next.
const SIMULATED_GAP_MAX: Duration = Duration::from_millis(45);

/// Some of the faults of a case.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Subset {
    Only(BTreeSet<FaultId>),
    /// All faults but these. Naming the removed faults lets the shrinker recognise a removal that it has tried on a larger case.
    Without(BTreeSet<FaultId>),
}

/// Proper subsets of the faults of a case, each once. In each list, the most promising one comes first.
pub(super) struct Subsets {
    /// The bursts that have the suspects of the report, and then more and more of those before them.
    pub(super) last_bursts: Vec<Subset>,
    /// The suspects alone, and with earlier restarts of the same nodes, because a node keeps what a fault has done to it.
    pub(super) guesses: Vec<Subset>,
    /// The last fault of each kind, and then all but one kind. Most kinds have no part in a failure, however many faults they have.
    pub(super) of_kinds: Vec<Subset>,
    /// All but one half, quarter and so on: first of the bursts, and then of the single faults.
    pub(super) parts: Vec<Subset>,
    pub(super) burst_count: usize,
}

impl Subset {
    pub(super) fn contains(&self, id: FaultId) -> bool {
        match self {
            Self::Only(ids) => ids.contains(&id),
            Self::Without(ids) => !ids.contains(&id),
        }
    }
}

impl Subsets {
    pub(super) fn of(case: &Case, evidence: Evidence<'_>) -> Self {
        let episodes = case.schedule.episodes();
        let all = ids(episodes);
        let bursts = bursts(case, evidence);
        let mut suspects = &evidence.suspects() & &all;
        if suspects.is_empty() {
            suspects.extend(episodes.last().map(|last| last.id));
        }
        let mut seen_removals = BTreeSet::from([BTreeSet::new()]);
        let mut distinct = |mut subsets: Vec<Subset>| {
            subsets.retain(|subset| match subset {
                Subset::Only(kept) => seen_removals.insert(&all - kept),
                Subset::Without(removed) => seen_removals.insert(removed.clone()),
            });
            subsets
        };
        // Only the first subset of a list may keep more than half of the faults. Further large subsets are no better than halving.
        let likely = |sets: Vec<BTreeSet<FaultId>>| {
            let is_likely =
                |(index, set): &(usize, BTreeSet<_>)| *index == 0 || set.len() <= all.len().div_ceil(2);
            Vec::from_iter(sets.into_iter().enumerate().filter(is_likely).map(|(_, set)| Subset::Only(set)))
        };
        let singles = Vec::from_iter(episodes.chunks(1));
        let parts = parts_of(&bursts).chain(parts_of(&singles)).filter(|part| *part != all);
        Self {
            last_bursts: distinct(likely(last_bursts(&bursts, &suspects))),
            guesses: distinct(likely(with_earlier_restarts(episodes, &suspects, evidence))),
            of_kinds: distinct(of_kinds(episodes)),
            parts: distinct(parts.map(Subset::Without).chain([Subset::Only(BTreeSet::new())]).collect()),
            burst_count: bursts.len(),
        }
    }
}

/// Splits the faults of `case` into bursts: faults that overlap or follow each other closely, with a quiet time before and after them.
fn bursts<'a>(case: &'a Case, evidence: Evidence<'_>) -> Vec<&'a [Episode]> {
    let episodes = case.schedule.episodes();
    let as_it_happened = |episode: &Episode| Episode { until: evidence.end(episode), ..episode.clone() };
    let gaps = gaps(&episodes.iter().map(as_it_happened).collect::<Vec<_>>());
    let between: Vec<Duration> = gaps.iter().skip(1).copied().filter(|gap| !gap.is_zero()).collect();
    let half_of_mean = between.iter().sum::<Duration>() / (2 * between.len().max(1)) as u32;
    let has_snapshots = case.test.execution().has_snapshots();
    let quiet = if has_snapshots { half_of_mean.min(SIMULATED_GAP_MAX) } else { half_of_mean };
    let starts = (0..episodes.len()).filter(|index| *index == 0 || quiet < gaps[*index]);
    let bounds: Vec<usize> = starts.chain([episodes.len()]).collect();
    bounds.windows(2).map(|pair| &episodes[pair[0]..pair[1]]).collect()
}

fn last_bursts(bursts: &[&[Episode]], suspects: &BTreeSet<FaultId>) -> Vec<BTreeSet<FaultId>> {
    let is_suspect = |burst: &&[Episode]| burst.iter().any(|episode| suspects.contains(&episode.id));
    let suspected = ids(bursts.iter().copied().filter(is_suspect).flatten());
    let until_last = &bursts[..bursts.iter().rposition(is_suspect).map_or(0, |last| last + 1)];
    let recent = |count| &ids(until_last.iter().rev().take(count).copied().flatten()) | &suspected;
    LOOK_BACK.map(recent).into()
}

fn with_earlier_restarts(
    episodes: &[Episode],
    suspects: &BTreeSet<FaultId>,
    evidence: Evidence<'_>,
) -> Vec<BTreeSet<FaultId>> {
    let is_suspect = |episode: &Episode| suspects.contains(&episode.id);
    let earlier = &episodes[..episodes.iter().rposition(is_suspect).unwrap_or(0)];
    let stopped = episodes.iter().filter(|episode| is_suspect(episode) && restarts(episode));
    let nodes: BTreeSet<_> = stopped.flat_map(|episode| evidence.nodes(episode.id)).collect();
    let is_related = |episode: &&Episode| {
        restarts(episode)
            && !is_suspect(episode)
            && evidence.nodes(episode.id).iter().any(|node| nodes.contains(node))
    };
    let with_related = |count| &ids(earlier.iter().rev().filter(is_related).take(count)) | suspects;
    [0].into_iter().chain(LOOK_BACK).map(with_related).collect()
}

fn restarts(episode: &Episode) -> bool {
    episode.fault.effects().restarts_node()
}

fn of_kinds(episodes: &[Episode]) -> Vec<Subset> {
    // A kind is a family, except that each action is a kind of its own.
    let kind = |fault: Fault| (fault.family(), matches!(fault, Fault::Action(_)).then_some(fault));
    let mut by_kind: BTreeMap<_, Vec<FaultId>> = BTreeMap::new();
    for episode in episodes {
        by_kind.entry(kind(episode.fault)).or_default().push(episode.id);
    }
    if by_kind.len() <= 1 {
        return Vec::new();
    }
    let mut kinds = Vec::from_iter(by_kind.into_values());
    kinds.sort_by_key(|faults| Reverse(faults.len()));
    let last_ones = Subset::Only(kinds.iter().filter_map(|faults| faults.last().copied()).collect());
    let without_one = kinds.into_iter().map(|faults| Subset::Without(faults.into_iter().collect()));
    [last_ones].into_iter().chain(without_one).collect()
}

/// The faults of each half of `groups`, then of each quarter, and so on down to single groups. Early ones come first.
fn parts_of(groups: &[&[Episode]]) -> impl Iterator<Item = BTreeSet<FaultId>> {
    let sizes = successors(Some(groups.len().div_ceil(2)), |size| (1 < *size).then(|| size.div_ceil(2)));
    let parts = sizes.filter(|size| 0 < *size).flat_map(|size| groups.chunks(size));
    parts.map(|part| ids(part.iter().copied().flatten()))
}

fn ids<'a>(episodes: impl IntoIterator<Item = &'a Episode>) -> BTreeSet<FaultId> {
    episodes.into_iter().map(|episode| episode.id).collect()
}
