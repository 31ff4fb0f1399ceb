//! The moments of transactions on registers, as the nodes of a graph: call, snapshot and commit.

use std::collections::BinaryHeap;

use crate::transactions::graph::incremental_order::IncrementalOrder;
use crate::transactions::graph::solver::{Arc, by_source};
use crate::transactions::graph::subgraph::CycleClass;
use crate::transactions::history::{Key, TxnId, id};
use crate::transactions::phenomenon::Reach;
use crate::transactions::registers::accesses::Registers;
use crate::transactions::sessions::Sessions;
use crate::transactions::version_order::NONE;

/// Which moment has to come before which. The commit of a transaction has its number.
pub(crate) struct StartCommitGraph<'a> {
    pub(crate) registers: &'a Registers<'a>,
    count: u32,
    /// The node of the first snapshot. Zero if transactions run one after the other: then snapshot and commit are one moment.
    snapshots: u32,
    /// Writer, key and reader of every read, sorted.
    reads: Vec<(u32, Key, u32)>,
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
        let of = |txn: TxnId| registers.reads(txn).iter().map(move |read| (read.writer, read.key, txn.0));
        let mut reads: Vec<_> = registers.history.ids().flat_map(of).collect();
        reads.sort_unstable();
        Self { registers, count, snapshots: if class == CycleClass::G2 { 0 } else { count }, reads }
    }

    /// What follows from an order of two writes: the second writer saw the first one, and nobody who read the first value saw the second.
    pub(crate) fn arcs(&self, Overwrite { key, old, new }: Overwrite) -> impl Iterator<Item = Arc> {
        let reads = &self.reads[self.reads.partition_point(|read| *read < (old, key, 0))..];
        let readers = reads.iter().take_while(move |read| (read.0, read.1) == (old, key)).map(|read| read.2);
        let missed =
            readers.filter(move |reader| *reader != new).map(move |reader| (self.snapshot(reader), new));
        missed.chain((old != NONE).then_some((old, self.snapshot(new))))
    }

    /// The transaction whose snapshot or commit this is.
    pub(crate) fn txn(&self, node: u32) -> Option<u32> {
        (node < self.call(0)).then(|| node % self.count)
    }

    /// Whether `node` is a call that time puts before the snapshot or commit `later`. Arcs lead to calls only where time counts.
    pub(crate) fn is_call_before(&self, node: u32, later: u32) -> bool {
        self.call(0) <= node && self.txn(later).is_some_and(|txn| node <= self.call(txn))
    }

    /// The keys that change at this moment.
    pub(crate) fn changed(&self, node: u32) -> impl Iterator<Item = Key> + use<'a> {
        let writes = if node < self.count { self.registers.writes(TxnId(node)) } else { &[] };
        writes.iter().map(|(key, _)| *key)
    }

    /// All moments in an order that keeps what is known: commits by their `ranks`, the others as late as possible. `None` if there is none.
    pub(crate) fn order(&self, ranks: &[u32], reach: Reach) -> Option<IncrementalOrder> {
        let (arcs, count) = (self.known(reach), self.call(self.count) as usize);
        let (from, sources) = by_source(count, arcs.iter().map(|(from, to)| (*to, *from)));
        let mut waiting = vec![0_u32; count];
        sources.iter().for_each(|node| waiting[*node as usize] += 1);
        let ranked = |node: u32| (ranks.get(node as usize).copied().unwrap_or(u32::MAX), node);
        let mut ready: BinaryHeap<_> =
            (0..id(count)).filter(|node| waiting[*node as usize] == 0).map(ranked).collect();
        let mut nodes = Vec::with_capacity(count);
        while let Some((_, node)) = ready.pop() {
            nodes.push(node);
            for source in &sources[from[node as usize]..from[node as usize + 1]] {
                waiting[*source as usize] -= 1;
                ready.extend((waiting[*source as usize] == 0).then(|| ranked(*source)));
            }
        }
        nodes.reverse();
        (nodes.len() == count).then(|| IncrementalOrder::new(nodes, &arcs))
    }

    fn known(&self, reach: Reach) -> Vec<Arc> {
        let mut arcs: Vec<Arc> = (0..self.snapshots).map(|txn| (self.snapshot(txn), txn)).collect();
        arcs.extend(self.reads.iter().map(|(writer, _, reader)| (*writer, self.snapshot(*reader))));
        if Reach::Sessions <= reach {
            let sessions = Sessions::of(self.registers.history);
            arcs.extend((0..self.count).map(|txn| (sessions.before(TxnId(txn)), self.snapshot(txn))));
        }
        if reach == Reach::Time {
            arcs.extend(self.of_time());
        }
        arcs.retain(|(from, to)| *from != NONE && *to < self.call(self.count));
        arcs
    }

    fn of_time(&self) -> impl Iterator<Item = Arc> {
        let history = self.registers.history;
        (0..self.count).flat_map(move |txn| {
            let end = history.span(TxnId(txn)).end;
            let later = id(history.rows.partition_point(|row| row.span.call <= end));
            [
                (self.call(txn), self.snapshot(txn)),
                (self.call(txn), self.call(txn + 1)),
                (txn, self.call(later)),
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
