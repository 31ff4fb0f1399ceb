//! Read atomic and causal consistency for lists. A transaction must see all writes of the transactions that it read from, or of its whole
//! causal past. Reading a list counts as reading from the writer of every element.

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use crate::transactions::budget::{Budget, Exhausted};
use crate::transactions::finding::{Dependency, Finding, Proof, Step};
use crate::transactions::graph::cycle_class::CycleClass;
use crate::transactions::graph::dependencies::EdgeKind;
use crate::transactions::graph::subgraph::{CyclicSubgraph, SourcedEdge};
use crate::transactions::history::{Access, History, Key, TxnId, Version, id};
use crate::transactions::phenomenon::{Phenomenon, Reach};
use crate::transactions::version_order::{NONE, VersionOrder};

/// The search for causal violations follows at most this many edges.
const STEPS_MAX: usize = 2_000_000_000;

/// Only transactions in the cyclic subgraph are checked, because each of these anomalies is a cycle.
pub(crate) struct WeakLevels<'a> {
    history: &'a History,
    order: &'a VersionOrder,
    subgraph: &'a CyclicSubgraph,
    budget: &'a Budget<'a>,
    /// Each transaction's node in the subgraph, or [`NONE`].
    nodes: Vec<u32>,
}

/// An rw dependency.
#[derive(Debug, Clone, Copy)]
struct Missed {
    reader: TxnId,
    writer: TxnId,
    key: Key,
    version: Version,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct SlotRead {
    key: Key,
    slot: u32,
    reader: TxnId,
}

/// Ordered by slot, so the greatest write of a key is its latest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct SlotWrite {
    slot: u32,
    writer: u32,
    version: Version,
}

impl SlotWrite {
    const NONE: Self = Self { slot: 0, writer: NONE, version: Version::INITIAL };
}

impl Missed {
    fn step(self) -> Step {
        Step { from: self.reader, to: self.writer, because: Dependency::Missed(self.key, self.version) }
    }
}

impl<'a> WeakLevels<'a> {
    pub(crate) fn new(
        history: &'a History,
        order: &'a VersionOrder,
        subgraph: &'a CyclicSubgraph,
        budget: &'a Budget<'a>,
    ) -> Self {
        let mut nodes = vec![NONE; history.len()];
        for (node, txn) in (0..).zip(&subgraph.nodes).take_while(|(_, txn)| (**txn as usize) < subgraph.txns)
        {
            nodes[*txn as usize] = node;
        }
        Self { history, order, subgraph, budget, nodes }
    }

    fn txns(&self) -> impl Iterator<Item = TxnId> {
        let txns = self.subgraph.txns;
        self.subgraph.nodes.iter().take_while(move |node| (**node as usize) < txns).map(|node| TxnId(*node))
    }

    /// The key and slot of each external read of `txn`.
    fn reads(&self, txn: TxnId) -> impl Iterator<Item = (Key, u32)> {
        let positions = self.history.positions(txn).filter(|position| self.order.slots[*position] != NONE);
        positions.filter_map(|position| match self.history.access(position) {
            Access::List(key, _) | Access::Read(key, _) => Some((key, self.order.slots[position])),
            Access::Append(..) | Access::Write(..) => None,
        })
    }

    /// The last version of each key that `txn` wrote, with its slot. One that nobody read has a slot after all others.
    fn writes(&self, txn: TxnId) -> impl Iterator<Item = (Key, Version, u32)> {
        // Writes that never took effect cannot be missed.
        let positions =
            if self.order.took_effect(self.history, txn) { self.history.positions(txn) } else { 0..0 };
        positions.filter_map(|position| match self.history.access(position) {
            Access::Append(key, version) | Access::Write(key, version) => {
                Some((key, version, self.order.slots[position]))
            }
            Access::List(..) | Access::Read(..) => None,
        })
    }

    /// The elements after slot `known` up to `slot`, last first, whose writers are in the subgraph.
    fn elements(&self, known: u32, slot: u32) -> impl Iterator<Item = (TxnId, Version)> {
        let slots = (known + 1..=slot).rev().map(|slot| slot as usize);
        let elements = slots.map(|slot| (TxnId(self.order.writers[slot]), self.order.versions[slot]));
        elements
            .take_while(|(_, version)| *version != Version::INITIAL)
            .filter(|(writer, _)| writer.0 != NONE && self.nodes[writer.0 as usize] != NONE)
    }

    /// A fractured read: a transaction saw some writes of another, but not all.
    pub(crate) fn fractured(&self) -> Result<Option<Finding>, Exhausted> {
        let mut slots = vec![(NONE, NONE); self.history.key_count()];
        let mut last_reader = vec![NONE; self.history.len()];
        for txn in self.txns() {
            self.reads(txn).for_each(|(key, slot)| slots[key.0 as usize] = (txn.0, slot));
            last_reader[txn.0 as usize] = txn.0;
            let is_missed = |(other, _, made): &(Key, Version, u32)| {
                let (reader, read) = slots[other.0 as usize];
                reader == txn.0 && read < *made
            };
            for (writer, element) in self.reads(txn).flat_map(|(_, slot)| self.elements(0, slot)) {
                let reader_before = std::mem::replace(&mut last_reader[writer.0 as usize], txn.0);
                if reader_before == txn.0 {
                    continue;
                }
                self.budget.spend(self.history.positions(writer).len())?;
                if let Some((key, version, _)) = self.writes(writer).find(is_missed) {
                    let because = Dependency::ReadFrom(self.history.key_of(element), element);
                    let missed = Missed { reader: txn, writer, key, version };
                    let steps = vec![missed.step(), Step { from: writer, to: txn, because }];
                    return Ok(Some(finding(Phenomenon::Fractured, Reach::Data, steps)));
                }
            }
        }
        Ok(None)
    }

    /// A transaction that missed a write in its causal past.
    pub(crate) fn causal(&self) -> Result<Option<Finding>, Exhausted> {
        let causal_graph = self.causal_graph()?;
        let Some(order) = causal_graph.reverse_order(CycleClass::G1c, Reach::Sessions) else {
            return Ok(None);
        };
        let mut reads: Vec<SlotRead> = Vec::new();
        let mut writes: Vec<(Key, SlotWrite)> = Vec::new();
        for txn in self.txns() {
            reads.extend(self.reads(txn).map(|(key, slot)| SlotRead { key, slot, reader: txn }));
            writes.extend(
                self.writes(txn)
                    .map(|(key, version, slot)| (key, SlotWrite { slot, writer: txn.0, version })),
            );
        }
        reads.sort_unstable();
        writes.sort_unstable();
        let reads_by_key = reads.chunk_by(|one, other| one.key == other.key);
        let steps_per_key = causal_graph.len() + causal_graph.edge_count();
        if STEPS_MAX < reads_by_key.clone().count().saturating_mul(steps_per_key) {
            return Err(Exhausted);
        }
        // For each node: its own latest write of the key, and the latest one in its causal past.
        let mut own = vec![SlotWrite::NONE; causal_graph.len()];
        let mut latest = own.clone();
        for reads in reads_by_key {
            self.budget.spend(steps_per_key)?;
            let key = reads[0].key;
            latest.fill(SlotWrite::NONE);
            own.fill(SlotWrite::NONE);
            let first = writes.partition_point(|(written, _)| *written < key);
            for (_, write) in writes[first..].iter().take_while(|(written, _)| *written == key) {
                own[self.node(TxnId(write.writer))] = *write;
            }
            for node in order.iter().rev() {
                let passed_on = own[*node as usize].max(latest[*node as usize]);
                for edge in causal_graph.edges(*node) {
                    latest[edge.to as usize] = latest[edge.to as usize].max(passed_on);
                }
            }
            let missed = reads.iter().find_map(|read| {
                let SlotWrite { slot, writer, version } = latest[self.node(read.reader)];
                let is_missed = writer != NONE && writer != read.reader.0 && read.slot < slot;
                is_missed.then_some(Missed { reader: read.reader, writer: TxnId(writer), key, version })
            });
            if let Some(missed) = missed {
                return Ok(Some(self.explain(&causal_graph, missed)));
            }
        }
        Ok(None)
    }

    fn node(&self, txn: TxnId) -> usize {
        self.nodes[txn.0 as usize] as usize
    }

    /// The graph of session and wr edges. Elements that the session has read before need no edge of their own.
    fn causal_graph(&self) -> Result<CyclicSubgraph, Exhausted> {
        let mut edges: Vec<SourcedEdge> = Vec::new();
        let mut read_up_to: HashMap<(u32, Key), u32, FxBuildHasher> = HashMap::default();
        for txn in self.txns() {
            let node = id(self.node(txn));
            let sessions = self.subgraph.edges(node).iter().filter(|edge| edge.kind == EdgeKind::Session);
            edges.extend(sessions.map(|edge| SourcedEdge::new(node, edge.to, edge.kind)));
            for (key, slot) in self.reads(txn) {
                let known = read_up_to.entry((self.history.session(txn), key)).or_insert(0);
                for (writer, version) in self.elements(*known, slot).filter(|(writer, _)| *writer != txn) {
                    let kind = EdgeKind::Data(Dependency::ReadFrom(key, version));
                    edges.push(SourcedEdge::new(id(self.node(writer)), node, kind));
                }
                *known = slot.max(*known);
            }
            self.budget.allow::<SourcedEdge>(edges.len())?;
        }
        Ok(CyclicSubgraph::new(self.txns().map(|txn| txn.0).collect(), self.subgraph.txns, edges))
    }

    /// The path from the write to its reader.
    fn explain(&self, causal_graph: &CyclicSubgraph, missed: Missed) -> Finding {
        let from = id(self.node(missed.writer));
        let to = id(self.node(missed.reader));
        let mut steps = vec![missed.step()];
        steps.extend(causal_graph.shortest_path(from, to));
        let needs_sessions = steps.iter().any(|step| step.because == Dependency::Session);
        finding(Phenomenon::Causal, if needs_sessions { Reach::Sessions } else { Reach::Data }, steps)
    }
}

fn finding(phenomenon: Phenomenon, reach: Reach, steps: Vec<Step>) -> Finding {
    Finding { phenomenon, reach, proof: Proof::Cycle(steps) }
}
