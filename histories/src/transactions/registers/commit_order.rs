//! All transactions on registers in an order that keeps to everything that is known to come before something else.

use std::collections::{BTreeMap, VecDeque};

use crate::transactions::finding::{Dependency, Step};
use crate::transactions::graph::components::components;
use crate::transactions::graph::dependencies::{Edge, EdgeKind};
use crate::transactions::graph::solver::by_source;
use crate::transactions::graph::subgraph::CyclicSubgraph;
use crate::transactions::history::{TxnId, id};
use crate::transactions::registers::accesses::{Read, Registers};
use crate::transactions::sessions::Sessions;
use crate::transactions::version_order::NONE;

/// One transaction before another one, and why.
pub(crate) type Arc = (u32, u32, Dependency);

pub(crate) struct CommitOrder<'a> {
    pub(crate) registers: &'a Registers<'a>,
    /// If their order counts.
    pub(crate) sessions: Option<&'a Sessions>,
    txns: Vec<u32>,
    ranks: Vec<u32>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    Unseen,
    Open,
    Done,
}

impl<'a> CommitOrder<'a> {
    /// Whoever was read from comes first. Otherwise the `likely` order of all transactions is kept as far as possible. The error is a cycle.
    pub(crate) fn new(
        registers: &'a Registers<'a>,
        sessions: Option<&'a Sessions>,
        likely: &[u32],
    ) -> Result<Self, Vec<Step>> {
        let mut commit_order = Self { registers, sessions, txns: Vec::new(), ranks: Vec::new() };
        commit_order.sort(likely, &[])?;
        Ok(commit_order)
    }

    /// Keeps to these arcs, too. The error is a cycle.
    pub(crate) fn with(mut self, arcs: &[Arc]) -> Result<Self, Vec<Step>> {
        if arcs.iter().any(|(from, to, _)| self.rank(*to) < self.rank(*from)) {
            let likely = std::mem::take(&mut self.txns);
            self.sort(&likely, arcs)?;
        }
        Ok(self)
    }

    /// All transactions in this order.
    pub(crate) fn txns(&self) -> &[u32] {
        &self.txns
    }

    /// The place of a transaction in this order.
    pub(crate) fn rank(&self, txn: u32) -> u32 {
        self.ranks[txn as usize]
    }

    /// Calls `visit` for each transaction that a read or a session shows to come before this one.
    fn each_cause(&self, txn: u32, mut visit: impl FnMut(u32, Dependency)) {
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

    fn sort(&mut self, likely: &[u32], arcs: &[Arc]) -> Result<(), Vec<Step>> {
        let (from, sources) = by_source(likely.len(), arcs.iter().map(|(from, to, _)| (*to, *from)));
        let each_before = |txn: u32, before: &mut Vec<u32>| {
            self.each_cause(txn, |cause, _| before.push(cause));
            before.extend(&sources[from[txn as usize]..from[txn as usize + 1]]);
        };
        let Some(txns) = sorted(likely, each_before) else {
            let found = components(likely.len(), each_before);
            return Err(self.cycle(&found.members, arcs));
        };
        self.ranks = vec![0; txns.len()];
        (0..).zip(&txns).for_each(|(rank, txn)| self.ranks[*txn as usize] = rank);
        self.txns = txns;
        Ok(())
    }

    /// A short cycle in the smallest of these components.
    fn cycle(&self, components: &[Vec<u32>], arcs: &[Arc]) -> Vec<Step> {
        let mut nodes = components.iter().min_by_key(|members| members.len()).cloned().unwrap_or_default();
        nodes.sort_unstable();
        let position = |txn: u32| nodes.binary_search(&txn).ok().map(id);
        let edge = |from, to, because| {
            Some((position(from)?, Edge { to: position(to)?, kind: EdgeKind::Data(because) }))
        };
        let mut edges = Vec::new();
        for txn in &nodes {
            self.each_cause(*txn, |cause, because| edges.extend(edge(cause, *txn, because)));
        }
        edges.extend(arcs.iter().filter_map(|(from, to, because)| edge(*from, *to, *because)));
        let txns = self.registers.history.len();
        CyclicSubgraph::new(nodes, txns, edges).any_cycle().expect("every component has a cycle")
    }

    /// The shortest way from one transaction to another one that it led to.
    pub(crate) fn path(&self, from: u32, to: u32) -> Vec<Step> {
        let mut next: BTreeMap<u32, Step> = BTreeMap::new();
        let mut queue = VecDeque::from([to]);
        while let Some(txn) = queue.pop_front().filter(|txn| *txn != from) {
            self.each_cause(txn, |cause, because| {
                next.entry(cause).or_insert_with(|| {
                    queue.push_back(cause);
                    Step { from: TxnId(cause), to: TxnId(txn), because }
                });
            });
        }
        let mut steps = Vec::new();
        let mut at = from;
        while let Some(step) = next.get(&at).filter(|_| at != to) {
            steps.push(*step);
            at = step.to.0;
        }
        steps
    }
}

/// A node whose predecessors are being visited. Those that are left are in the common stack, above this place.
#[derive(Debug, Clone, Copy)]
struct Frame {
    node: u32,
    edges: usize,
}

/// The nodes in an order in which each comes after its predecessors, close to the `likely` one. `None` if there is a cycle.
fn sorted(likely: &[u32], mut predecessors: impl FnMut(u32, &mut Vec<u32>)) -> Option<Vec<u32>> {
    let mut states = vec![State::Unseen; likely.len()];
    let mut order = Vec::with_capacity(likely.len());
    let (mut frames, mut edges): (Vec<Frame>, Vec<u32>) = Default::default();
    for root in likely {
        let mut entered = (states[*root as usize] == State::Unseen).then_some(*root);
        loop {
            if let Some(node) = entered.take() {
                states[node as usize] = State::Open;
                frames.push(Frame { node, edges: edges.len() });
                let from = edges.len();
                predecessors(node, &mut edges);
                leave_out(&mut edges, from, |node| states[node as usize] == State::Done);
            }
            let Some(&frame) = frames.last() else { break };
            if frame.edges < edges.len() {
                let next = edges.pop().expect("there are edges left");
                match states[next as usize] {
                    State::Unseen => entered = Some(next),
                    State::Open => return None,
                    State::Done => {}
                }
                continue;
            }
            frames.pop();
            states[frame.node as usize] = State::Done;
            order.push(frame.node);
        }
    }
    Some(order)
}

/// Removes the nodes for which `is_done` holds from the end of `nodes`, which begins at `from`.
fn leave_out(nodes: &mut Vec<u32>, from: usize, is_done: impl Fn(u32) -> bool) {
    let mut kept = from;
    for position in from..nodes.len() {
        let node = nodes[position];
        nodes[kept] = node;
        kept += usize::from(!is_done(node));
    }
    nodes.truncate(kept);
}
