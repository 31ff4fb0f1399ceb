//! A graph with three nodes per transaction: its invocation, its snapshot and its commit.

use std::collections::BinaryHeap;

use crate::transactions::graph::adjacency::{Adjacency, Arc};
use crate::transactions::graph::cycle_class::CycleClass;
use crate::transactions::graph::incremental_order::IncrementalOrder;
use crate::transactions::history::{Key, TxnId, id};
use crate::transactions::phenomenon::Reach;
use crate::transactions::registers::accesses::Registers;
use crate::transactions::sessions::Sessions;
use crate::transactions::version_order::NONE;

/// The known constraints between these nodes. A commit's node has the number of its transaction.
pub(crate) struct StartCommitGraph<'a> {
    pub(crate) registers: &'a Registers<'a>,
    count: u32,
    /// The node of the first snapshot. Zero for serializability, where snapshot and commit are one node.
    snapshots: u32,
    /// Every read, sorted.
    reads: Vec<WrEdge>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct WrEdge {
    writer: u32,
    key: Key,
    reader: u32,
}

/// Two transactions wrote a key in this order. The initial version is from [`NONE`].
#[derive(Debug, Clone, Copy)]
pub(crate) struct Overwrite {
    pub(crate) key: Key,
    pub(crate) old: u32,
    pub(crate) new: u32,
}

impl Overwrite {
    pub(crate) const fn reversed(self) -> Self {
        Self { old: self.new, new: self.old, ..self }
    }
}

impl<'a> StartCommitGraph<'a> {
    pub(crate) fn new(registers: &'a Registers<'a>, class: CycleClass) -> Self {
        let count = id(registers.history.len());
        let of = |txn: TxnId| {
            registers.reads(txn).iter().map(move |read| WrEdge {
                writer: read.writer,
                key: read.key,
                reader: txn.0,
            })
        };
        let mut reads: Vec<_> = registers.history.ids().flat_map(of).collect();
        reads.sort_unstable();
        Self { registers, count, snapshots: if class == CycleClass::G2 { 0 } else { count }, reads }
    }

    /// The arcs that an order of two writes implies: rw from each reader of the old version, and ww from its writer.
    pub(crate) fn arcs(&self, Overwrite { key, old, new }: Overwrite) -> impl Iterator<Item = Arc> {
        let first = self.reads.partition_point(|read| *read < WrEdge { writer: old, key, reader: 0 });
        let reads = self.reads[first..].iter().take_while(move |read| read.writer == old && read.key == key);
        let readers = reads.map(|read| read.reader).filter(move |reader| *reader != new);
        let rw = readers.map(move |reader| Arc::new(self.snapshot(reader), new));
        let ww = (old != NONE).then_some(Arc::new(old, self.snapshot(new)));
        rw.chain(ww)
    }

    /// The transaction whose snapshot or commit this is.
    pub(crate) fn txn(&self, node: u32) -> Option<u32> {
        (node < self.call(0)).then(|| node % self.count)
    }

    /// Whether `node` is an invocation that precedes the snapshot or commit `later` in real time. Arcs lead to invocations only if real
    /// time counts.
    pub(crate) fn is_call_before(&self, node: u32, later: u32) -> bool {
        self.call(0) <= node && self.txn(later).is_some_and(|txn| node <= self.call(txn))
    }

    /// The keys that are written at this node.
    pub(crate) fn changed(&self, node: u32) -> impl Iterator<Item = Key> + use<'a> {
        let writes = if node < self.count { self.registers.writes(TxnId(node)) } else { &[] };
        writes.iter().map(|(key, _)| *key)
    }

    /// A topological order of the known arcs: commits by their `ranks`, and other nodes as late as possible. `None` if there is a cycle.
    pub(crate) fn order(&self, ranks: &[u32], reach: Reach) -> Option<IncrementalOrder> {
        let arcs = self.known(reach);
        let count = self.call(self.count) as usize;
        let predecessors = Adjacency::new(count, arcs.iter().map(|arc| arc.reversed()));
        let mut waiting = vec![0_u32; count];
        arcs.iter().for_each(|arc| waiting[arc.from as usize] += 1);
        let ranked = |node: u32| (ranks.get(node as usize).copied().unwrap_or(u32::MAX), node);
        let mut ready: BinaryHeap<_> =
            (0..id(count)).filter(|node| waiting[*node as usize] == 0).map(ranked).collect();
        let mut nodes = Vec::with_capacity(count);
        while let Some((_, node)) = ready.pop() {
            nodes.push(node);
            for source in predecessors.successors(node) {
                waiting[*source as usize] -= 1;
                if waiting[*source as usize] == 0 {
                    ready.push(ranked(*source));
                }
            }
        }
        nodes.reverse();
        (nodes.len() == count).then(|| IncrementalOrder::new(nodes, &arcs))
    }

    fn known(&self, reach: Reach) -> Vec<Arc> {
        let mut arcs: Vec<Arc> = (0..self.snapshots).map(|txn| Arc::new(self.snapshot(txn), txn)).collect();
        arcs.extend(self.reads.iter().map(|read| Arc::new(read.writer, self.snapshot(read.reader))));
        if Reach::Sessions <= reach {
            let sessions = Sessions::of(self.registers.history);
            arcs.extend((0..self.count).map(|txn| Arc::new(sessions.before(TxnId(txn)), self.snapshot(txn))));
        }
        if reach == Reach::Time {
            arcs.extend(self.realtime_arcs());
        }
        arcs.retain(|arc| arc.from != NONE && arc.to < self.call(self.count));
        arcs
    }

    fn realtime_arcs(&self) -> impl Iterator<Item = Arc> {
        let history = self.registers.history;
        (0..self.count).flat_map(move |txn| {
            let end = history.span(TxnId(txn)).end;
            let later = id(history.rows.partition_point(|row| row.span.call <= end));
            [
                Arc::new(self.call(txn), self.snapshot(txn)),
                Arc::new(self.call(txn), self.call(txn + 1)),
                Arc::new(txn, self.call(later)),
            ]
        })
    }

    const fn snapshot(&self, txn: u32) -> u32 {
        self.snapshots + txn
    }

    const fn call(&self, txn: u32) -> u32 {
        self.snapshots + self.count + txn
    }
}
