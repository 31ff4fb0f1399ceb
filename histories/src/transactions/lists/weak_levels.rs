//! What a transaction should have seen, because it saw something that came later: the other writes of a transaction that it read from
//! (read atomic), and everything that had led to what it read (causal). A transaction reads from the writer of every element of a list.

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use crate::transactions::budget::{Budget, Exhausted};
use crate::transactions::finding::{Dependency, Finding, Proof, Step};
use crate::transactions::graph::dependencies::{Edge, EdgeKind};
use crate::transactions::graph::subgraph::{CycleClass, CyclicSubgraph};
use crate::transactions::history::{Access, History, Key, TxnId, Version, id};
use crate::transactions::phenomenon::{Phenomenon, Reach};
use crate::transactions::version_order::{NONE, VersionOrder};

/// The search for causal violations looks at most at so many edges.
const STEPS_MAX: usize = 2_000_000_000;

/// The past of the transactions in a knot. Others are in no cycle, so they missed nothing.
pub(crate) struct WeakLevels<'a> {
    history: &'a History,
    order: &'a VersionOrder,
    subgraph: &'a CyclicSubgraph,
    budget: &'a Budget<'a>,
    /// The node of each transaction in the knot, or [`NONE`].
    nodes: Vec<u32>,
}

/// A write that a transaction missed.
#[derive(Debug, Clone, Copy)]
struct Missed {
    reader: TxnId,
    writer: TxnId,
    key: Key,
    version: Version,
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

    /// What others had written when `txn` read: the key and the slot.
    fn reads(&self, txn: TxnId) -> impl Iterator<Item = (Key, u32)> {
        let positions = self.history.positions(txn).filter(|position| self.order.slots[*position] != NONE);
        positions.filter_map(|position| match self.history.access(position) {
            Access::List(key, _) | Access::Read(key, _) => Some((key, self.order.slots[position])),
            Access::Append(..) | Access::Write(..) => None,
        })
    }

    /// The last version of each key that `txn` wrote, with its slot. One that nobody read has a slot after all others.
    fn writes(&self, txn: TxnId) -> impl Iterator<Item = (Key, Version, u32)> {
        // What was rolled back, or never took effect, was not missed.
        let positions =
            if self.order.took_effect(self.history, txn) { self.history.positions(txn) } else { 0..0 };
        positions.filter_map(|position| match self.history.access(position) {
            Access::Append(key, version) | Access::Write(key, version) => {
                Some((key, version, self.order.slots[position]))
            }
            Access::List(..) | Access::Read(..) => None,
        })
    }

    /// The elements of a list that ends in `slot` and has been read up to `known`, the last one first, if their writers are in the knot.
    fn elements(&self, known: u32, slot: u32) -> impl Iterator<Item = (TxnId, Version)> {
        let slots = (known + 1..=slot).rev().map(|slot| slot as usize);
        let elements = slots.map(|slot| (TxnId(self.order.writers[slot]), self.order.versions[slot]));
        elements
            .take_while(|(_, version)| *version != Version::INITIAL)
            .filter(|(writer, _)| writer.0 != NONE && self.nodes[writer.0 as usize] != NONE)
    }

    /// A transaction that saw one write of another one and not the others.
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

    /// A transaction that missed a write that came before something that it saw.
    pub(crate) fn causal(&self) -> Result<Option<Finding>, Exhausted> {
        let causes = self.causes()?;
        let Some(order) = causes.reverse_order(CycleClass::G1c, Reach::Sessions, |_| true) else {
            return Ok(None);
        };
        let mut readers: Vec<(Key, u32, TxnId)> =
            self.txns().flat_map(|txn| self.reads(txn).map(move |(key, slot)| (key, slot, txn))).collect();
        readers.sort_unstable();
        let mut writes: Vec<(Key, u32, TxnId, Version)> = Vec::new();
        for txn in self.txns() {
            writes.extend(self.writes(txn).map(|(key, version, made)| (key, made, txn, version)));
        }
        writes.sort_unstable();
        let keys = readers.chunk_by(|one, other| one.0 == other.0);
        let steps_per_key = causes.len() + causes.edge_count();
        if STEPS_MAX < keys.clone().count().saturating_mul(steps_per_key) {
            return Err(Exhausted);
        }
        // For each node: the latest write of the key that it knows of, its own ones included, and the same without them.
        let mut known = vec![(0, NONE, Version::INITIAL); causes.len()];
        let mut latest = known.clone();
        for readers in keys {
            self.budget.spend(steps_per_key)?;
            let key = readers[0].0;
            latest.fill((0, NONE, Version::INITIAL));
            known.fill((0, NONE, Version::INITIAL));
            let of_key = writes[writes.partition_point(|write| write.0 < key)..].iter();
            for (_, made, txn, version) in of_key.take_while(|write| write.0 == key) {
                known[self.node(*txn)] = (*made, txn.0, *version);
            }
            for node in order.iter().rev() {
                let passed_on = known[*node as usize].max(latest[*node as usize]);
                for edge in causes.edges(*node) {
                    latest[edge.to as usize] = latest[edge.to as usize].max(passed_on);
                }
            }
            let missed = readers.iter().find_map(|(_, slot, reader)| {
                let (made, writer, version) = latest[self.node(*reader)];
                let is_missed = writer != NONE && writer != reader.0 && *slot < made;
                is_missed.then_some(Missed { reader: *reader, writer: TxnId(writer), key, version })
            });
            if let Some(missed) = missed {
                return Ok(Some(self.explain(&causes, missed)));
            }
        }
        Ok(None)
    }

    fn node(&self, txn: TxnId) -> usize {
        self.nodes[txn.0 as usize] as usize
    }

    /// The graph of session and wr edges. Elements that the session has read before need no edge of their own.
    fn causes(&self) -> Result<CyclicSubgraph, Exhausted> {
        let mut edges: Vec<(u32, Edge)> = Vec::new();
        let mut read_up_to: HashMap<(u32, Key), u32, FxBuildHasher> = HashMap::default();
        for txn in self.txns() {
            let node = id(self.node(txn));
            let sessions = self.subgraph.edges(node).iter().filter(|edge| edge.kind == EdgeKind::Session);
            edges.extend(sessions.map(|edge| (node, *edge)));
            for (key, slot) in self.reads(txn) {
                let known = read_up_to.entry((self.history.session(txn), key)).or_insert(0);
                for (writer, version) in self.elements(*known, slot).filter(|(writer, _)| *writer != txn) {
                    let kind = EdgeKind::Data(Dependency::ReadFrom(key, version));
                    edges.push((id(self.node(writer)), Edge { to: node, kind }));
                }
                *known = slot.max(*known);
            }
            self.budget.allow::<(u32, Edge)>(edges.len())?;
        }
        Ok(CyclicSubgraph::new(self.txns().map(|txn| txn.0).collect(), self.subgraph.txns, edges))
    }

    /// The path from the write to its reader.
    fn explain(&self, causes: &CyclicSubgraph, missed: Missed) -> Finding {
        let (from, to) = (id(self.node(missed.writer)), id(self.node(missed.reader)));
        let mut steps = vec![missed.step()];
        steps.extend(causes.path(from, to, |_| true));
        let needs_sessions = steps.iter().any(|step| step.because == Dependency::Session);
        finding(Phenomenon::Causal, if needs_sessions { Reach::Sessions } else { Reach::Data }, steps)
    }
}

fn finding(phenomenon: Phenomenon, reach: Reach, steps: Vec<Step>) -> Finding {
    Finding { phenomenon, reach, proof: Proof::Cycle(steps) }
}
