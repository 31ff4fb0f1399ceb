//! Searches for a version order that satisfies a strong level. An order is guessed, repaired by a sweep, and checked for cycles. Where one
//! remains, the polygraph of the transactions involved is solved exactly, and the guess is corrected.

use std::collections::BTreeSet;

use crate::transactions::budget::{Budget, Exhausted};
use crate::transactions::finding::{Dependency, Finding};
use crate::transactions::graph::components::{Components, components};
use crate::transactions::graph::cycle_class::CycleClass;
use crate::transactions::graph::dependencies::{DependencyGraph, EdgeKind, ExtraEdges};
use crate::transactions::graph::solver::Solution;
use crate::transactions::graph::subgraph::{CyclicSubgraph, SourcedEdge, UnorderedWrites, Writer};
use crate::transactions::graph::topological::positions_in;
use crate::transactions::graph::{polygraph, shortest_cycle};
use crate::transactions::history::{Access, Clock, Key, TxnId, Version, id};
use crate::transactions::phenomenon::Reach;
use crate::transactions::registers::accesses::Registers;
use crate::transactions::registers::lost_update;
use crate::transactions::registers::sweep::{Stuck, sweep};
use crate::transactions::version_order::{NONE, VersionOrder};

/// The largest set of transactions whose polygraph is solved.
const INVOLVED_MAX: usize = 12_000;

/// If this many transactions lie on cycles, the first few are tried alone. A system that is often wrong is usually wrong early, and
/// repairing the whole guess takes quadratic time on a hot key.
const MANY_CONTRADICTIONS_MIN: usize = 1_000;
const FIRST_TRIED_MAX: usize = 32;

/// The result for one level.
#[derive(Debug)]
pub(crate) enum LevelResult {
    Kept,
    Broken(Finding),
    Undecided,
}

/// A guess of when each transaction took effect.
pub(crate) struct Guess<'a> {
    registers: &'a Registers<'a>,
    /// For each transaction. A write with a higher number came later.
    ranks: Vec<u32>,
    /// Whether there are no blind writes. The reads then determine the version order (arXiv 2504.02344).
    is_certain: bool,
    budget: &'a Budget<'a>,
}

impl<'a> Guess<'a> {
    /// `order` has every transaction once.
    pub(crate) fn new(registers: &'a Registers<'a>, order: &[u32], budget: &'a Budget<'a>) -> Self {
        let ranks = positions_in(order);
        Self { registers, ranks, is_certain: has_no_blind_writes(registers, order), budget }
    }

    /// Decides whether some version order has no cycle of this class.
    pub(crate) fn decide(&mut self, class: CycleClass, reach: Reach) -> LevelResult {
        if self.is_certain {
            let subgraph = self.graph_components(reach).0;
            if subgraph.members_of_cycles(class, reach).is_empty() {
                return LevelResult::Kept;
            }
            let classes = [CycleClass::G0, CycleClass::G1c, class];
            let finding =
                classes.into_iter().find_map(|class| shortest_cycle::finding(&subgraph, class, reach));
            return finding.map_or(LevelResult::Undecided, LevelResult::Broken);
        }
        if !self.budget.has_time() {
            return LevelResult::Undecided;
        }
        let mut contradictions = self.contradictions(class, reach);
        if contradictions.is_empty() {
            return LevelResult::Kept;
        }
        if let Some(finding) =
            lost_update::first(self.registers).and_then(|txns| self.refute(&txns, class, reach))
        {
            return LevelResult::Broken(finding);
        }
        if MANY_CONTRADICTIONS_MIN <= contradictions.len() {
            contradictions.sort_unstable();
            let mut first: BTreeSet<u32> = contradictions.into_iter().take(FIRST_TRIED_MAX).collect();
            self.add_sources(&mut first);
            if let Some(finding) = self.refute(&first, class, reach) {
                return LevelResult::Broken(finding);
            }
        }
        match self.swept(class, reach) {
            Ok(ranks) => self.ranks = ranks,
            Err(Stuck::Among(txns)) if txns.len() <= INVOLVED_MAX => {
                let result = self.solve_involved(&txns, class, reach);
                if let Some(broken @ LevelResult::Broken(_)) = result {
                    return broken;
                }
            }
            Err(Stuck::Among(_) | Stuck::Unknown) => {}
        }
        self.check_contradictions(class, reach)
    }

    /// Repaired ranks. An order that also respects real time is much easier to find, if there is one.
    fn swept(&self, class: CycleClass, reach: Reach) -> Result<Vec<u32>, Stuck> {
        let within = |reach| sweep(self.registers, &self.ranks, class, reach, &|| self.budget.has_time());
        let has_times = reach < Reach::Time && self.registers.history.clock() == Clock::Time;
        if has_times { within(Reach::Time).or_else(|_| within(reach)) } else { within(reach) }
    }

    fn check_contradictions(&mut self, class: CycleClass, reach: Reach) -> LevelResult {
        let mut involved: BTreeSet<u32> = BTreeSet::new();
        loop {
            let before = involved.len();
            let found = self.contradictions(class, reach);
            if found.is_empty() {
                return LevelResult::Kept;
            }
            if INVOLVED_MAX < found.len() || !self.budget.has_time() {
                return LevelResult::Undecided;
            }
            involved.extend(found);
            self.add_sources(&mut involved);
            if before == involved.len() || INVOLVED_MAX < involved.len() {
                return LevelResult::Undecided;
            }
            let result = self.solve_involved(&involved, class, reach);
            if let Some(result) = result {
                return result;
            }
        }
    }

    /// The proof that `txns` have a cycle in every version order, if they do. Leaves the guess as it is.
    fn refute(&self, txns: &BTreeSet<u32>, class: CycleClass, reach: Reach) -> Option<Finding> {
        let subgraph = self.subgraph(txns, reach).ok()?;
        shortest_cycle::finding(&subgraph, class, reach)
            .or_else(|| polygraph::refute(&subgraph, class, reach, self.budget))
    }

    /// Solves the polygraph of the `involved` transactions. If it is acyclic, updates the guess and returns `None`.
    fn solve_involved(
        &mut self,
        involved: &BTreeSet<u32>,
        class: CycleClass,
        reach: Reach,
    ) -> Option<LevelResult> {
        let Ok(subgraph) = self.subgraph(involved, reach) else { return Some(LevelResult::Undecided) };
        if let Some(finding) = shortest_cycle::finding(&subgraph, class, reach) {
            return Some(LevelResult::Broken(finding));
        }
        match polygraph::decide(&subgraph, class, reach, self.budget) {
            Solution::Undecided => Some(LevelResult::Undecided),
            Solution::Cyclic(reason) => {
                Some(LevelResult::Broken(polygraph::finding(&subgraph, class, reach, reason)))
            }
            Solution::Acyclic(positions) => {
                self.correct(&subgraph, &positions);
                None
            }
        }
    }

    /// Adds the writers that the `involved` transactions read from, because those reads constrain the order of other writes.
    fn add_sources(&self, involved: &mut BTreeSet<u32>) {
        let read = involved.iter().flat_map(|txn| self.registers.reads(TxnId(*txn)));
        let sources: Vec<u32> = read.map(|read| read.writer).filter(|writer| *writer != NONE).collect();
        involved.extend(sources);
    }

    /// The serial order of the current guess.
    pub(crate) fn serial_order(&self, reach: Reach) -> Vec<TxnId> {
        let history = self.registers.history;
        let order = self.order();
        let (_, found) = self.graph_components(reach);
        let txns = found.reverse_order.into_iter().rev().map(TxnId);
        let txns = txns.filter(|txn| (txn.0 as usize) < history.len());
        txns.filter(|txn| order.took_effect(history, *txn)).collect()
    }

    /// The transactions that lie on a cycle under the current guess.
    fn contradictions(&self, class: CycleClass, reach: Reach) -> Vec<u32> {
        let txns = self.registers.history.len();
        let members = self.graph_components(reach).0.members_of_cycles(class, reach);
        members.into_iter().filter(|node| (*node as usize) < txns).collect()
    }

    /// The cyclic subgraph and the strongly connected components under the current guess.
    fn graph_components(&self, reach: Reach) -> (CyclicSubgraph, Components) {
        let history = self.registers.history;
        let order = self.order();
        let graph = DependencyGraph::new(history, &order).with_time();
        let extra_edges = ExtraEdges { sessions: Reach::Sessions <= reach, time: Reach::Time <= reach };
        let found = components(graph.node_count(), |node, next| {
            graph.each_edge(node, extra_edges, &mut |edge| next.push(edge.to));
        });
        (CyclicSubgraph::of(&graph, extra_edges, &found, history.len()), found)
    }

    /// Redistributes the ranks of the transactions in `subgraph` according to `positions`.
    fn correct(&mut self, subgraph: &CyclicSubgraph, positions: &[u32]) {
        let mut nodes: Vec<u32> = (0..id(subgraph.len())).collect();
        nodes.sort_unstable_by_key(|node| positions[*node as usize]);
        let txns: Vec<TxnId> = nodes.into_iter().filter_map(|node| subgraph.txn(node)).collect();
        let mut ranks: Vec<u32> = txns.iter().map(|txn| self.ranks[txn.0 as usize]).collect();
        ranks.sort_unstable();
        for (txn, rank) in txns.into_iter().zip(ranks) {
            self.ranks[txn.0 as usize] = rank;
        }
    }

    /// The version order of the current guess.
    pub(crate) fn order(&self) -> VersionOrder {
        let registers = self.registers;
        let history = registers.history;
        let mut order = VersionOrder::default();
        let mut made = vec![NONE; history.version_count()];
        let mut bases = Vec::with_capacity(history.key_count());
        for (key, writers) in (0..).map(Key).zip(&registers.writers_of) {
            bases.push(order.slot_count());
            order.add_slot(key, Version::INITIAL, NONE);
            let mut writers = writers.clone();
            writers.sort_unstable_by_key(|txn| self.ranks[*txn as usize]);
            for txn in writers {
                let version = registers.written(TxnId(txn), key).expect("it wrote this key");
                made[version.0 as usize] = order.slot_count();
                order.add_slot(key, version, txn);
            }
            *order.lasts.last_mut().expect("every key has a slot") = true;
            order.unobserved_ranges.push(0..0);
        }
        order.slots = vec![NONE; history.access_count()];
        let mut reads = Vec::new();
        for txn in history.ids() {
            self.place_accesses(txn, &made, &bases, &mut order.slots);
            let read = history
                .positions(txn)
                .filter(|position| matches!(history.access(*position), Access::Read(..)));
            let read = read.map(|position| (order.slots[position], txn));
            reads.extend(read.filter(|(slot, _)| *slot != NONE));
        }
        order.index_readers(&reads);
        order
    }

    fn place_accesses(&self, txn: TxnId, made: &[u32], bases: &[u32], slots: &mut [u32]) {
        let history = self.registers.history;
        // The reads of what others wrote, in the order of the accesses.
        let mut reads = self.registers.reads(txn).iter().peekable();
        for position in history.positions(txn) {
            slots[position] = match history.access(position) {
                Access::Write(_, version) => made[version.0 as usize],
                Access::Read(key, version) => {
                    let writer = self.registers.writer(version);
                    match reads.next_if(|read| read.key == key && read.writer == writer) {
                        Some(_) if writer == NONE => bases[key.0 as usize],
                        Some(_) => self.slot_of(writer, key, made),
                        None => NONE,
                    }
                }
                Access::Append(..) | Access::List(..) => NONE,
            };
        }
    }

    /// The slot that a transaction made last for a key.
    fn slot_of(&self, writer: u32, key: Key, made: &[u32]) -> u32 {
        self.registers.written(TxnId(writer), key).map_or(NONE, |version| made[version.0 as usize])
    }

    /// The edges among the `involved` transactions that hold in every version order.
    fn subgraph(&self, involved: &BTreeSet<u32>, reach: Reach) -> Result<CyclicSubgraph, Exhausted> {
        let registers = self.registers;
        let txns = self.registers.history.len();
        let mut nodes: Vec<u32> = involved.iter().copied().collect();
        let count = nodes.len();
        if reach == Reach::Time {
            nodes.extend(involved.iter().map(|txn| txn + id(txns)));
        }
        let position = |txn: u32| nodes[..count].binary_search(&txn).ok().map(id);
        let mut edges: Vec<SourcedEdge> = Vec::new();
        let mut unordered: Vec<UnorderedWrites> = Vec::new();
        for (key, writers) in (0..).map(Key).zip(&registers.writers_of) {
            let writers: Vec<Writer> = writers
                .iter()
                .filter_map(|txn| Some(Writer { node: position(*txn)?, readers: Vec::new() }))
                .collect();
            unordered.push(UnorderedWrites { key, writers });
        }
        // A read of an initial version has an rw edge to every writer of its key. Building and searching the graph copies each edge.
        let reads = involved.iter().flat_map(|txn| registers.reads(TxnId(*txn)));
        let initial_reads = reads.filter(|read| read.writer == NONE);
        let rw_edges = initial_reads.map(|read| unordered[read.key.0 as usize].writers.len()).sum();
        self.budget.allow::<[SourcedEdge; 4]>(rw_edges)?;
        for txn in involved.iter().copied() {
            let node = position(txn).expect("it is involved");
            for read in registers.reads(TxnId(txn)) {
                let writers = &mut unordered[read.key.0 as usize].writers;
                if read.writer == NONE {
                    let missed = writers.iter().filter(|writer| writer.node != node);
                    let kind = EdgeKind::Data(Dependency::Missed(read.key, Version::INITIAL));
                    edges.extend(missed.map(|writer| SourcedEdge::new(node, writer.node, kind)));
                } else if let Some(from) = position(read.writer) {
                    let kind = EdgeKind::Data(Dependency::ReadFrom(read.key, read.version));
                    edges.push(SourcedEdge::new(from, node, kind));
                    let writer = writers.binary_search_by_key(&from, |writer| writer.node);
                    writers[writer.expect("the source of a read is a writer")].readers.push(node);
                }
            }
        }
        self.add_session_and_realtime_edges(&nodes[..count], reach, &mut edges);
        unordered.retain(|same| 1 < same.writers.len());
        let mut subgraph = CyclicSubgraph::new(nodes, txns, edges);
        subgraph.unordered = unordered;
        Ok(subgraph)
    }

    /// Adds the session and real-time edges among `txns`.
    fn add_session_and_realtime_edges(&self, txns: &[u32], reach: Reach, edges: &mut Vec<SourcedEdge>) {
        let history = self.registers.history;
        let count = id(txns.len());
        if Reach::Sessions <= reach {
            let session = |node: u32| history.session(TxnId(txns[node as usize]));
            let mut nodes: Vec<u32> = (0..count).collect();
            nodes.sort_by_key(|node| session(*node));
            for pair in nodes.windows(2).filter(|pair| session(pair[0]) == session(pair[1])) {
                edges.push(SourcedEdge::new(pair[0], pair[1], EdgeKind::Session));
            }
        }
        if reach == Reach::Time {
            let call = |txn: &u32| history.span(TxnId(*txn)).call;
            for (node, txn) in (0..).zip(txns) {
                let later = id(txns.partition_point(|other| call(other) <= history.span(TxnId(*txn)).end));
                if later < count {
                    edges.push(SourcedEdge::new(node, count + later, EdgeKind::Time));
                }
                edges.push(SourcedEdge::new(count + node, node, EdgeKind::Auxiliary));
                if node + 1 < count {
                    edges.push(SourcedEdge::new(count + node, count + node + 1, EdgeKind::Auxiliary));
                }
            }
        }
    }
}

/// Whether, in this `order`, every transaction read each version that it overwrites, apart from initial ones.
fn has_no_blind_writes(registers: &Registers<'_>, order: &[u32]) -> bool {
    let mut last_writer = vec![NONE; registers.history.key_count()];
    let mut read_last = vec![NONE; registers.history.key_count()];
    for txn in order {
        for read in registers.reads(TxnId(*txn)) {
            if read.writer == last_writer[read.key.0 as usize] {
                read_last[read.key.0 as usize] = *txn;
            }
        }
        for (Key(key), _) in registers.writes(TxnId(*txn)) {
            let before = std::mem::replace(&mut last_writer[*key as usize], *txn);
            if before != NONE && read_last[*key as usize] != *txn {
                return false;
            }
        }
    }
    true
}
