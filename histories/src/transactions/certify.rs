//! Finds the certificate of a level that a history keeps.

use crate::transactions::budget::Budget;
use crate::transactions::certificate::Certificate;
use crate::transactions::components::components;
use crate::transactions::graph::{Edge, Extent, Graph};
use crate::transactions::history::{Clock, History, TxnId, id};
use crate::transactions::judge::Judgement;
use crate::transactions::knot::{Knot, Rule};
use crate::transactions::level::Level;
use crate::transactions::lists::Lists;
use crate::transactions::order::{NONE, Order};
use crate::transactions::orders;
use crate::transactions::phenomenon::Reach;
use crate::transactions::registers::Registers;
use crate::transactions::solver::Answer;
use crate::transactions::weighing;

/// What the certificate of a level needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Form {
    /// The order of the commits. Everything that is read or replaced comes before, apart from the reads at the weakest level.
    Commits(Rule),
    Snapshots,
    /// The transactions in an order in which they could have run one after the other.
    Serial,
}

const fn form(level: Level) -> (Form, Reach) {
    match level {
        Level::ReadUncommitted => (Form::Commits(Rule::Writes), Reach::Data),
        Level::ReadCommitted | Level::ReadAtomic => (Form::Commits(Rule::Information), Reach::Data),
        Level::Causal => (Form::Commits(Rule::Information), Reach::Sessions),
        Level::SnapshotIsolation => (Form::Snapshots, Reach::Data),
        Level::StrongSessionSnapshotIsolation => (Form::Snapshots, Reach::Sessions),
        Level::StrongSnapshotIsolation => (Form::Snapshots, Reach::Time),
        Level::RepeatableRead | Level::Serializable => (Form::Serial, Reach::Data),
        Level::StrongSessionSerializable => (Form::Serial, Reach::Sessions),
        Level::StrictSerializable => (Form::Serial, Reach::Time),
    }
}

/// The certificate for `level` of a history with this `judgement`. `None` if it does not keep the level, or nobody knows.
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
        let commits = weighing::commits(&registers, level, budget)?;
        return Some(Certificate { level, commits, snapshots: Vec::new() });
    }
    let rule = if form == Form::Serial { Rule::Any } else { Rule::NoneAdjacent };
    let order = weighing::versions(&registers, rule, reach, budget)?;
    Writer { history, order: &order, level, reach, budget }.certificate(form)
}

struct Writer<'a> {
    history: &'a History,
    order: &'a Order,
    level: Level,
    reach: Reach,
    budget: &'a Budget<'a>,
}

impl Writer<'_> {
    fn certificate(&self, form: Form) -> Option<Certificate> {
        match form {
            Form::Commits(Rule::Writes) => self.commits(|edge| !edge.misses() && !edge.is(is_read)),
            Form::Commits(_) => self.commits(|edge| !edge.misses()),
            Form::Serial => self.commits(|_| true),
            Form::Snapshots => self.snapshots(),
        }
    }

    const fn extent(&self) -> Extent {
        let sessions = matches!(self.reach, Reach::Sessions | Reach::Time);
        Extent { sessions, time: matches!(self.reach, Reach::Time) }
    }

    /// All transactions that took effect, in an order that keeps to these edges.
    fn commits(&self, is_wanted: impl Fn(&Edge) -> bool) -> Option<Certificate> {
        let graph = Graph::new(self.history, self.order).with_time();
        let found = components(graph.node_count(), |node, next| {
            graph
                .each_edge(node, self.extent(), &mut |edge| next.extend(is_wanted(&edge).then_some(edge.to)));
        });
        let is_txn = |node: &u32| (*node as usize) < self.history.len();
        let txns = found.backwards.into_iter().rev().filter(is_txn).map(TxnId);
        let commits = txns.filter(|txn| self.order.took_effect(self.history, *txn)).collect();
        let certificate = Certificate { level: self.level, commits, snapshots: Vec::new() };
        found.members.is_empty().then_some(certificate)
    }

    /// An order of the beginnings and the commits of all transactions. Where nobody read what was written, the order of the writes is chosen
    /// first.
    fn snapshots(&self) -> Option<Certificate> {
        let order = self.order.settled(self.history, &self.ranks()?);
        let graph = Graph::new(self.history, &order).with_time();
        let (txns, nodes) = (id(self.history.len()), id(graph.node_count()));
        // A node for the beginning of each transaction, then the auxiliary ones, and then the commits.
        let found = components((nodes + txns) as usize, |node, next| {
            let is_commit = nodes <= node;
            let at = if is_commit { node - nodes } else { node };
            if at < txns && !is_commit {
                next.push(nodes + at);
            }
            graph.each_edge(at, self.extent(), &mut |edge| {
                if edge.misses() && !is_commit {
                    next.push(nodes + edge.to);
                } else if !edge.misses() && (is_commit || txns <= at) {
                    next.push(edge.to);
                }
            });
        });
        let (mut commits, mut snapshots) = (Vec::new(), Vec::new());
        let mut begun = vec![0; self.history.len()];
        for node in found.backwards.into_iter().rev() {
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
        let graph = Graph::new(self.history, self.order).with_time();
        let found = components(graph.node_count(), |node, next| {
            graph.each_edge(node, self.extent(), &mut |edge| next.push(edge.to));
        });
        let knot = Knot::of(&graph, self.extent(), &found, self.history.len());
        let Answer::Possible(places) = orders::decide(&knot, Rule::NoneAdjacent, self.reach, self.budget)
        else {
            return None;
        };
        // Nodes of one component follow each other here.
        let mut nodes: Vec<u32> = found.backwards.into_iter().rev().collect();
        let component = |node: &u32| found.of[*node as usize];
        for same in
            nodes.chunk_by_mut(|one, other| component(one) != NONE && component(one) == component(other))
        {
            if 1 < same.len() {
                same.sort_unstable_by_key(|node| knot.nodes.binary_search(node).map(|place| places[place]));
            }
        }
        let mut ranks = vec![0; graph.node_count()];
        (0..).zip(nodes).for_each(|(rank, node)| ranks[node as usize] = rank);
        Some(ranks)
    }
}

const fn is_read(because: crate::transactions::finding::Because) -> bool {
    because.is_read_from()
}
