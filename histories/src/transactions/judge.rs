//! Decides which isolation levels a history keeps.

use crate::transactions::budget::{Budget, Exhausted};
use crate::transactions::finding::Finding;
use crate::transactions::graph::components::components;
use crate::transactions::graph::dependencies::{DependencyGraph, ExtraEdges};
use crate::transactions::graph::subgraph::{CycleClass, CyclicSubgraph};
use crate::transactions::history::{Access, Clock, History, TxnId, Version};
use crate::transactions::index::NIL;
use crate::transactions::level::Level;
use crate::transactions::lists::realtime_order;
use crate::transactions::lists::versions::Lists;
use crate::transactions::lists::weak_levels::WeakLevels;
use crate::transactions::phenomenon::Reach;
use crate::transactions::registers::accesses::Registers;
use crate::transactions::registers::check;
use crate::transactions::version_order::VersionOrder;

/// Which levels a history keeps.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Judgement {
    /// A proof for each kind of anomaly.
    pub findings: Vec<Finding>,
    /// An order of the transactions that explains everything that they read. Only if the history keeps the strongest level.
    pub order: Option<Vec<TxnId>>,
    /// Levels that could not be decided within the limits.
    pub undecided: Vec<Level>,
}

impl Judgement {
    /// Whether the history keeps `level`, and nothing that this level includes is undecided.
    #[must_use]
    pub fn surely_keeps(&self, level: Level) -> bool {
        self.keeps(level) && !self.undecided.iter().any(|undecided| level.implies(*undecided))
    }

    /// Whether nothing was found that breaks `level`. It may still be undecided; see [`Self::surely_keeps`].
    #[must_use]
    pub fn keeps(&self, level: Level) -> bool {
        !self.findings.iter().any(|finding| level.forbids(finding.phenomenon, finding.reach))
    }

    /// The strongest levels that it keeps.
    #[must_use]
    pub fn strongest_kept(&self) -> Vec<Level> {
        let kept = || Level::ALL.into_iter().filter(|level| self.surely_keeps(*level));
        kept().filter(|level| !kept().any(|other| other != *level && other.implies(*level))).collect()
    }

    /// The weakest levels that it breaks.
    #[must_use]
    pub fn weakest_broken(&self) -> Vec<Level> {
        let broken = || Level::ALL.into_iter().filter(|level| !self.keeps(*level));
        broken().filter(|level| !broken().any(|other| other != *level && level.implies(other))).collect()
    }
}

/// Why a history cannot be judged.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Unjudgeable {
    /// Nobody can say from whom it was read.
    #[error("{value} was written to {key} twice; each value has to be written once")]
    WrittenTwice { key: String, value: String },
    #[error("the history has lists as well as registers")]
    Mixed,
}

/// Judges a history of lists, or one of registers.
///
/// # Errors
/// When values are not unique, or the history has both.
pub fn judge(history: &History) -> Result<Judgement, Unjudgeable> {
    judge_to(history, Level::StrictSerializable)
}

/// Judges a history for those who need no more than `level`. Levels that it does not include may be undecided. That is faster if it is a weak
/// one.
///
/// # Errors
/// As [`judge`].
pub fn judge_to(history: &History, level: Level) -> Result<Judgement, Unjudgeable> {
    judge_while(history, level, &|| true)
}

/// The same as [`judge_to`], but every search ends when `may_go_on` says no. The levels that need it are undecided then.
///
/// # Errors
/// As [`judge`].
pub fn judge_while(
    history: &History,
    level: Level,
    may_go_on: &dyn Fn() -> bool,
) -> Result<Judgement, Unjudgeable> {
    judge_within(history, level, &Budget::until(may_go_on))
}

pub(crate) fn judge_within(
    history: &History,
    level: Level,
    budget: &Budget<'_>,
) -> Result<Judgement, Unjudgeable> {
    let twice = |version: Version| Unjudgeable::WrittenTwice {
        key: history.key_name(history.key_of(version)).to_owned(),
        value: history.value(version).to_owned(),
    };
    if let Some(deletion) = ambiguous_deletion(history) {
        return Err(twice(deletion));
    }
    let has_registers = history.accesses.iter().any(|access| match access {
        Access::Write(..) => true,
        Access::Read(_, version) => *version != Version::INITIAL,
        Access::Append(..) | Access::List(..) => false,
    });
    match (history.has_lists(), has_registers) {
        (true, true) => Err(Unjudgeable::Mixed),
        (true, false) => {
            let Lists { order, findings, .. } = Lists::of(history).map_err(twice)?;
            Ok(judge_order(history, &order, findings.all, budget))
        }
        (false, _) => {
            let registers = Registers::of(history).map_err(twice)?;
            Ok(check::judge(&registers, level, budget))
        }
    }
}

/// A write of nil to a key of which nil was read: that read may have seen the write or the start.
fn ambiguous_deletion(history: &History) -> Option<Version> {
    if !history.has_deletions {
        return None;
    }
    let mut is_read_empty = vec![false; history.key_count()];
    for access in &history.accesses {
        if let Access::Read(key, Version::INITIAL) = access {
            is_read_empty[key.0 as usize] = true;
        }
    }
    history.accesses.iter().find_map(|access| match *access {
        Access::Write(key, version) if is_read_empty[key.0 as usize] && history.value(version) == NIL => {
            Some(version)
        }
        _ => None,
    })
}

fn judge_order(
    history: &History,
    order: &VersionOrder,
    mut findings: Vec<Finding>,
    budget: &Budget<'_>,
) -> Judgement {
    let graph = DependencyGraph::new(history, order);
    let in_order = |reverse_order: &[u32]| {
        let txns = reverse_order.iter().rev().filter(|node| (**node as usize) < history.len());
        let mut in_order = Vec::with_capacity(history.len());
        in_order.extend(txns.map(|node| TxnId(*node)).filter(|txn| order.took_effect(history, *txn)));
        in_order
    };
    if let Some(reverse_order) = realtime_order::reverse_order(&graph, history) {
        let order = findings.is_empty().then(|| in_order(&reverse_order));
        return Judgement { findings, order, undecided: Vec::new() };
    }
    let graph = graph.with_time();
    let extra_edges = ExtraEdges { sessions: true, time: history.clock() == Clock::Time };
    let components = components(graph.node_count(), |node, next| {
        graph.each_edge(node, extra_edges, &mut |edge| next.push(edge.to))
    });
    if components.members.is_empty() {
        let order = findings.is_empty().then(|| in_order(&components.reverse_order));
        return Judgement { findings, order, undecided: Vec::new() };
    }
    let subgraph = CyclicSubgraph::of(&graph, extra_edges, &components, history.len());
    let reaches: &[Reach] = match history.clock() {
        Clock::Time => &[Reach::Data, Reach::Sessions, Reach::Time],
        Clock::Sessions => &[Reach::Data, Reach::Sessions],
    };
    let (cycles, open) = subgraph.findings(reaches, budget);
    let mut undecided: Vec<Level> =
        open.into_iter().flat_map(|(class, reach)| undecided_levels(class, reach)).collect();
    // Each of these anomalies is a cycle that the snapshot isolation of its level forbids.
    let is_open = !undecided.is_empty();
    let may_break =
        |level: Level| is_open || cycles.iter().any(|cycle| level.forbids(cycle.phenomenon, cycle.reach));
    let past = WeakLevels::new(history, order, &subgraph, budget);
    let fractured = if may_break(Level::SnapshotIsolation) { past.fractured() } else { Ok(None) };
    let causal = if may_break(Level::StrongSessionSnapshotIsolation) { past.causal() } else { Ok(None) };
    for (level, found) in [(Level::ReadAtomic, fractured), (Level::Causal, causal)] {
        match found {
            Ok(finding) => findings.extend(finding),
            Err(Exhausted) => undecided.push(level),
        }
    }
    findings.extend(cycles);
    Judgement { findings, order: None, undecided }
}

/// The levels that are undecided if nobody knows whether there is a cycle of this kind. Without predicates, the same cycles break repeatable
/// read and serializability.
pub(crate) fn undecided_levels(class: CycleClass, reach: Reach) -> impl Iterator<Item = Level> {
    let level = level(class, reach);
    (level == Level::Serializable).then_some(Level::RepeatableRead).into_iter().chain([level])
}

/// The level that is defined by having no cycle of this kind.
pub(crate) const fn level(class: CycleClass, reach: Reach) -> Level {
    match (class, reach) {
        (CycleClass::G2, Reach::Data) => Level::Serializable,
        (CycleClass::G2, Reach::Sessions) => Level::StrongSessionSerializable,
        (CycleClass::G2, Reach::Time) => Level::StrictSerializable,
        (_, Reach::Data) => Level::SnapshotIsolation,
        (_, Reach::Sessions) => Level::StrongSessionSnapshotIsolation,
        (_, Reach::Time) => Level::StrongSnapshotIsolation,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::transactions::phenomenon::Phenomenon;

    #[test]
    fn no_level_counts_as_kept_while_a_cycle_that_breaks_it_is_possible() {
        for reach in [Reach::Data, Reach::Sessions, Reach::Time] {
            let undecided = undecided_levels(CycleClass::G2, reach).collect();
            let kept = Judgement { findings: Vec::new(), order: None, undecided }.strongest_kept();
            assert!(!kept.iter().any(|level| level.forbids(Phenomenon::G2Item, reach)), "{kept:?}");
        }
    }
}
