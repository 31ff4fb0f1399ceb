//! Subsets of the faults of a real run that may be enough for its failure, the most promising first.

use std::collections::BTreeSet;
use std::iter::successors;
use std::ops::Range;
use std::time::Duration;

use nemesis_policy::{Episode, FaultFamily, FaultId};

use super::pauses::gaps;
use crate::shrink::evidence::Evidence;

/// The guesses go back by this many bursts or related faults. Beyond that, they are no better than halving.
const LOOK_BACK: [usize; 4] = [1, 2, 4, 8];

/// Proper subsets of `episodes`, each once.
pub(super) fn of(episodes: &[Episode], evidence: Evidence<'_>) -> Vec<BTreeSet<FaultId>> {
    let bursts = bursts(episodes, evidence);
    let singles: Vec<&[Episode]> = episodes.chunks(1).collect();
    let mut subsets = guesses(episodes, &bursts, evidence);
    subsets.extend(without_parts(&bursts));
    subsets.extend(without_parts(&singles));
    subsets.push(BTreeSet::new());
    let mut known = BTreeSet::new();
    subsets.retain(|subset| subset.len() < episodes.len() && known.insert(subset.clone()));
    subsets
}

/// Splits `episodes` into bursts: faults that overlap or follow each other closely, with a quiet time before and after them.
fn bursts<'a>(episodes: &'a [Episode], evidence: Evidence<'_>) -> Vec<&'a [Episode]> {
    let as_it_happened = |episode: &Episode| Episode { until: evidence.end(episode), ..episode.clone() };
    let gaps = gaps(&episodes.iter().map(as_it_happened).collect::<Vec<_>>());
    let between: Vec<Duration> = gaps.iter().skip(1).copied().filter(|gap| !gap.is_zero()).collect();
    let quiet = between.iter().sum::<Duration>() / (2 * between.len().max(1)) as u32;
    let starts = (0..episodes.len()).filter(|index| *index == 0 || quiet < gaps[*index]);
    let bounds: Vec<usize> = starts.chain([episodes.len()]).collect();
    bounds.windows(2).map(|pair| &episodes[pair[0]..pair[1]]).collect()
}

/// The faults that the report suspects, with more and more of what came before them: whole bursts, or the restarts of the
/// same nodes, because a node keeps what an earlier fault has done to it.
fn guesses(episodes: &[Episode], bursts: &[&[Episode]], evidence: Evidence<'_>) -> Vec<BTreeSet<FaultId>> {
    let mut suspects = evidence.suspects();
    suspects.retain(|id| episodes.iter().any(|episode| episode.id == *id));
    if suspects.is_empty() {
        suspects.extend(episodes.last().map(|last| last.id));
    }
    let is_suspect = |episode: &Episode| suspects.contains(&episode.id);
    let bursts =
        &bursts[..bursts.iter().rposition(|burst| burst.iter().any(is_suspect)).map_or(0, |last| last + 1)];
    let earlier = &episodes[..episodes.iter().rposition(is_suspect).unwrap_or(0)];
    let stopped = episodes.iter().filter(|episode| is_suspect(episode) && restarts(episode));
    let nodes: BTreeSet<_> = stopped.flat_map(|episode| evidence.nodes(episode.id)).collect();
    let is_related = |episode: &&Episode| {
        restarts(episode)
            && !is_suspect(episode)
            && evidence.nodes(episode.id).iter().any(|node| nodes.contains(node))
    };
    let mut guesses = vec![suspects.clone()];
    for count in LOOK_BACK {
        let recent = bursts.iter().rev().take(count).copied().flatten();
        let related = earlier.iter().rev().filter(is_related).take(count);
        guesses.extend([ids(recent), ids(related)].map(|more| &more | &suspects));
    }
    guesses.retain(|guess| guess.len() <= episodes.len().div_ceil(2));
    guesses
}

fn restarts(episode: &Episode) -> bool {
    matches!(episode.fault.family(), FaultFamily::Kill | FaultFamily::Power)
}

/// All `parts` except one half, then except one quarter, and so on down to single parts. Early parts are removed first.
fn without_parts(parts: &[&[Episode]]) -> Vec<BTreeSet<FaultId>> {
    let sizes = successors(Some(parts.len().div_ceil(2)), |size| (1 < *size).then(|| size.div_ceil(2)));
    let removed = sizes
        .filter(|size| 0 < *size)
        .flat_map(|size| (0..parts.len()).step_by(size).map(move |from| from..from + size));
    let kept = |removed: Range<usize>| {
        ids(parts
            .iter()
            .enumerate()
            .filter(|(index, _)| !removed.contains(index))
            .flat_map(|(_, part)| *part))
    };
    removed.map(kept).filter(|kept| !kept.is_empty()).collect()
}

fn ids<'a>(episodes: impl Iterator<Item = &'a Episode>) -> BTreeSet<FaultId> {
    episodes.map(|episode| episode.id).collect()
}
