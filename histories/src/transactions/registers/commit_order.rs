//! A total order of the transactions on registers that respects wr edges, optionally session order, and any further constraints.

use std::collections::{BTreeMap, VecDeque};

use crate::transactions::finding::{Dependency, Step};
use crate::transactions::graph::adjacency::{Adjacency, Arc};
use crate::transactions::graph::components::components;
use crate::transactions::graph::dependencies::EdgeKind;
use crate::transactions::graph::postorder::{Neighbours, Postorder};
use crate::transactions::graph::shortest_cycle;
use crate::transactions::graph::subgraph::{CyclicSubgraph, SourcedEdge};
use crate::transactions::graph::topological::positions_in;
use crate::transactions::history::{TxnId, id};
use crate::transactions::registers::accesses::{Read, Registers};
use crate::transactions::sessions::Sessions;
use crate::transactions::version_order::NONE;

pub(crate) struct CommitOrder<'a> {
    pub(crate) registers: &'a Registers<'a>,
    /// Present if session order has to be respected.
    pub(crate) sessions: Option<&'a Sessions>,
    txns: Vec<u32>,
    ranks: Vec<u32>,
}

impl<'a> CommitOrder<'a> {
    /// Puts writers before their readers, and otherwise stays close to the `likely` order. The error is a cycle.
    pub(crate) fn new(
        registers: &'a Registers<'a>,
        sessions: Option<&'a Sessions>,
        likely: &[u32],
    ) -> Result<Self, Vec<Step>> {
        let mut order = Self { registers, sessions, txns: Vec::new(), ranks: Vec::new() };
        order.sort(likely, &[])?;
        Ok(order)
    }

    /// An order that also respects `constraints`. The error is a cycle.
    pub(crate) fn with(mut self, constraints: &[Step]) -> Result<Self, Vec<Step>> {
        if constraints.iter().any(|step| self.rank(step.to.0) < self.rank(step.from.0)) {
            let likely = std::mem::take(&mut self.txns);
            self.sort(&likely, constraints)?;
        }
        Ok(self)
    }

    /// All transactions in this order.
    pub(crate) fn txns(&self) -> &[u32] {
        &self.txns
    }

    /// The position of a transaction in this order.
    pub(crate) fn rank(&self, txn: u32) -> u32 {
        self.ranks[txn as usize]
    }

    /// A shortest path of wr and session edges. `from` must be a causal predecessor of `to`.
    pub(crate) fn shortest_path(&self, from: u32, to: u32) -> Vec<Step> {
        let mut next: BTreeMap<u32, Step> = BTreeMap::new();
        let mut queue = VecDeque::from([to]);
        while let Some(txn) = queue.pop_front() {
            if txn == from {
                break;
            }
            self.each_predecessor(txn, |predecessor, because| {
                next.entry(predecessor).or_insert_with(|| {
                    queue.push_back(predecessor);
                    Step { from: TxnId(predecessor), to: TxnId(txn), because }
                });
            });
        }
        let mut steps = Vec::new();
        let mut txn = from;
        while txn != to
            && let Some(step) = next.get(&txn)
        {
            steps.push(*step);
            txn = step.to.0;
        }
        steps
    }

    /// Calls `visit` for each wr and session edge into `txn`.
    fn each_predecessor(&self, txn: u32, mut visit: impl FnMut(u32, Dependency)) {
        for Read { key, version, writer } in self.registers.reads(TxnId(txn)) {
            if *writer != NONE {
                visit(*writer, Dependency::ReadFrom(*key, *version));
            }
        }
        let before = self.sessions.map_or(NONE, |sessions| sessions.before(TxnId(txn)));
        if before != NONE {
            visit(before, Dependency::Session);
        }
    }

    fn sort(&mut self, likely: &[u32], constraints: &[Step]) -> Result<(), Vec<Step>> {
        let reversed = constraints.iter().map(|step| Arc::new(step.to.0, step.from.0));
        let constrained_by = Adjacency::new(likely.len(), reversed);
        let predecessors = |txn: u32, list: &mut Vec<u32>| {
            self.each_predecessor(txn, |predecessor, _| list.push(predecessor));
            list.extend(constrained_by.successors(txn));
        };
        let Some(txns) = sorted(likely, predecessors) else {
            let found = components(likely.len(), predecessors);
            return Err(self.cycle(&found.members, constraints));
        };
        self.ranks = positions_in(&txns);
        self.txns = txns;
        Ok(())
    }

    /// A short cycle in the smallest of these strongly connected components.
    fn cycle(&self, components: &[Vec<u32>], constraints: &[Step]) -> Vec<Step> {
        let mut nodes = components.iter().min_by_key(|members| members.len()).cloned().unwrap_or_default();
        nodes.sort_unstable();
        let node = |txn: u32| nodes.binary_search(&txn).ok().map(id);
        let edge =
            |from, to, because| Some(SourcedEdge::new(node(from)?, node(to)?, EdgeKind::Data(because)));
        let mut edges = Vec::new();
        for txn in &nodes {
            self.each_predecessor(*txn, |predecessor, because| {
                edges.extend(edge(predecessor, *txn, because))
            });
        }
        edges.extend(constraints.iter().filter_map(|step| edge(step.from.0, step.to.0, step.because)));
        let subgraph = CyclicSubgraph::new(nodes, self.registers.history.len(), edges);
        shortest_cycle::any(&subgraph).expect("every component has a cycle")
    }
}

/// A topological order that stays close to the `likely` one. `None` if there is a cycle.
fn sorted(likely: &[u32], predecessors: impl Fn(u32, &mut Vec<u32>)) -> Option<Vec<u32>> {
    let mut search = Postorder::new(likely.len());
    let mut order = Vec::with_capacity(likely.len());
    let enter = |node, neighbours: &mut Neighbours<'_>| {
        neighbours.push_all(|list| predecessors(node, list));
        Ok(())
    };
    for root in likely {
        search.visit(*root, enter, |node| order.push(node)).ok()?;
    }
    Some(order)
}
