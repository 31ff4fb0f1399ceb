//! Finds the certificate of a level that a history keeps.

use crate::transactions::budget::Budget;
use crate::transactions::certificate::Certificate;
use crate::transactions::finding::Dependency;
use crate::transactions::graph::components::components;
use crate::transactions::graph::cycle_class::CycleClass;
use crate::transactions::graph::dependencies::{DependencyGraph, Edge, ExtraEdges};
use crate::transactions::graph::polygraph;
use crate::transactions::graph::solver::Solution;
use crate::transactions::graph::subgraph::CyclicSubgraph;
use crate::transactions::history::{Clock, History, TxnId, id};
use crate::transactions::judgement::Judgement;
use crate::transactions::level::Level;
use crate::transactions::lists::versions::Lists;
use crate::transactions::phenomenon::Reach;
use crate::transactions::registers::accesses::Registers;
use crate::transactions::registers::check;
use crate::transactions::version_order::{NONE, VersionOrder};

/// What the certificate of a level needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Form {
    /// A commit order that respects the edges of this class.
    Commits(CycleClass),
    Snapshots,
    /// A serial order.
    Serial,
}

const fn form(level: Level) -> (Form, Reach) {
    match level {
        Level::ReadUncommitted => (Form::Commits(CycleClass::G0), Reach::Data),
        Level::ReadCommitted | Level::ReadAtomic => (Form::Commits(CycleClass::G1c), Reach::Data),
        Level::Causal => (Form::Commits(CycleClass::G1c), Reach::Sessions),
        Level::SnapshotIsolation => (Form::Snapshots, Reach::Data),
        Level::StrongSessionSnapshotIsolation => (Form::Snapshots, Reach::Sessions),
        Level::StrongSnapshotIsolation => (Form::Snapshots, Reach::Time),
        Level::RepeatableRead | Level::Serializable => (Form::Serial, Reach::Data),
        Level::StrongSessionSerializable => (Form::Serial, Reach::Sessions),
        Level::StrictSerializable => (Form::Serial, Reach::Time),
    }
}

/// The certificate for `level` of a history with this `judgement`. `None` if the level is violated or undecided.
#[must_use]
pub fn certify(history: &History, judgement: &Judgement, level: Level) -> Option<Certificate> {
    certify_within(history, judgement, level, &Budget::until(&|| true))
}

pub(crate) fn certify_within(
    history: &History,
    judgement: &Judgement,
    level: Level,
    budget: &Budget<'_>,
) -> Option<Certificate> {
    if let Some(commits) = judgement.order.clone() {
        return Some(Certificate { level: Level::StrictSerializable, commits, snapshots: Vec::new() });
    }
    if !judgement.surely_keeps(level) {
        return None;
    }
    let (form, reach) = form(level);
    let reach = if history.clock() == Clock::Sessions { Reach::Sessions } else { reach };
    if history.has_lists() {
        let order = Lists::of(history).ok()?.order;
        return Writer { history, order: &order, level, reach, budget }.certificate(form);
    }
    let registers = Registers::of(history).ok()?;
    if let Form::Commits(_) = form {
        let commits = check::commits(&registers, level, budget)?;
        return Some(Certificate { level, commits, snapshots: Vec::new() });
    }
    let class = if form == Form::Serial { CycleClass::G2 } else { CycleClass::GNonadjacent };
    let order = check::versions(&registers, class, reach, budget)?;
    Writer { history, order: &order, level, reach, budget }.certificate(form)
}

struct Writer<'a> {
    history: &'a History,
    order: &'a VersionOrder,
    level: Level,
    reach: Reach,
    budget: &'a Budget<'a>,
}

impl Writer<'_> {
    fn certificate(&self, form: Form) -> Option<Certificate> {
        match form {
            Form::Commits(CycleClass::G0) => {
                self.commits(|edge| !edge.is_rw() && !edge.is(Dependency::is_wr))
            }
            Form::Commits(_) => self.commits(|edge| !edge.is_rw()),
            Form::Serial => self.commits(|_| true),
            Form::Snapshots => self.snapshots(),
        }
    }

    const fn extra_edges(&self) -> ExtraEdges {
        let sessions = matches!(self.reach, Reach::Sessions | Reach::Time);
        ExtraEdges { sessions, time: matches!(self.reach, Reach::Time) }
    }

    /// All transactions that took effect, in a topological order of these edges.
    fn commits(&self, is_wanted: impl Fn(&Edge) -> bool) -> Option<Certificate> {
        let graph = DependencyGraph::new(self.history, self.order).with_time();
        let found = components(graph.node_count(), |node, next| {
            graph.each_edge(node, self.extra_edges(), &mut |edge| {
                next.extend(is_wanted(&edge).then_some(edge.to))
            });
        });
        let is_txn = |node: &u32| (*node as usize) < self.history.len();
        let txns = found.reverse_order.into_iter().rev().filter(is_txn).map(TxnId);
        let commits = txns.filter(|txn| self.order.took_effect(self.history, *txn)).collect();
        let certificate = Certificate { level: self.level, commits, snapshots: Vec::new() };
        found.members.is_empty().then_some(certificate)
    }

    /// An order of the starts and commits of all transactions. Unobserved writes are ordered first.
    fn snapshots(&self) -> Option<Certificate> {
        let order = self.order.completed(self.history, &self.ranks()?);
        let graph = DependencyGraph::new(self.history, &order).with_time();
        let txns = id(self.history.len());
        let nodes = id(graph.node_count());
        // A node for the beginning of each transaction, then the auxiliary ones, and then the commits.
        let found = components((nodes + txns) as usize, |node, next| {
            let is_commit = nodes <= node;
            let at = if is_commit { node - nodes } else { node };
            if at < txns && !is_commit {
                next.push(nodes + at);
            }
            graph.each_edge(at, self.extra_edges(), &mut |edge| {
                if edge.is_rw() && !is_commit {
                    next.push(nodes + edge.to);
                } else if !edge.is_rw() && (is_commit || txns <= at) {
                    next.push(edge.to);
                }
            });
        });
        let mut commits = Vec::new();
        let mut snapshots = Vec::new();
        let mut begun = vec![0; self.history.len()];
        for node in found.reverse_order.into_iter().rev() {
            if node < txns {
                begun[node as usize] = id(commits.len());
            } else if nodes <= node && order.took_effect(self.history, TxnId(node - nodes)) {
                commits.push(TxnId(node - nodes));
                snapshots.push(begun[(node - nodes) as usize]);
            }
        }
        found.members.is_empty().then_some(Certificate { level: self.level, commits, snapshots })
    }

    /// An order of the transactions that leaves a snapshot for each.
    fn ranks(&self) -> Option<Vec<u32>> {
        let graph = DependencyGraph::new(self.history, self.order).with_time();
        let found = components(graph.node_count(), |node, next| {
            graph.each_edge(node, self.extra_edges(), &mut |edge| next.push(edge.to));
        });
        let subgraph = CyclicSubgraph::of(&graph, self.extra_edges(), &found, self.history.len());
        let Solution::Acyclic(positions) =
            polygraph::decide(&subgraph, CycleClass::GNonadjacent, self.reach, self.budget)
        else {
            return None;
        };
        // Nodes of one component follow each other here.
        let mut nodes: Vec<u32> = found.reverse_order.into_iter().rev().collect();
        let component = |node: &u32| found.of[*node as usize];
        for same in
            nodes.chunk_by_mut(|one, other| component(one) != NONE && component(one) == component(other))
        {
            if 1 < same.len() {
                same.sort_unstable_by_key(|node| {
                    subgraph.nodes.binary_search(node).map(|position| positions[position])
                });
            }
        }
        let mut ranks = vec![0; graph.node_count()];
        (0..).zip(nodes).for_each(|(rank, node)| ranks[node as usize] = rank);
        Some(ranks)
    }
}
