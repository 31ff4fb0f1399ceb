//! Registers whose written values are unique.
//!
//! The write and the reads of one value form a *cluster*. A successful compare-and-set joins the cluster of
//! the value it replaces to that of the value it writes. A longest chain of clusters is a *block*; no other
//! block can take effect inside it. Let f be the earliest return and s the latest call in a block. If f < s,
//! the register definitely holds the block's values from f to s (a *forward zone*). Otherwise the whole block can
//! take effect at any one instant from s to f (a *backward zone*). The history is linearizable if and only if
//!
//! * in each block no operation returns before an earlier one in the chain is called;
//! * no two forward zones overlap, and no backward zone lies inside a forward zone.
//!
//! (Gibbons and Korach 1997, theorem 4.1 for clusters. histories/docs/checker-proofs.md has the proof for blocks.)
//!
//! A write or compare-and-set of unknown outcome took effect if its value was seen; otherwise it is dropped.
//!
//! A failed compare-and-set that does not report the value it saw contradicts the history if the register
//! definitely held the expected value from its call to its return. Otherwise it is inserted into the order of the
//! other operations at one of three places. If none of them fits, the search decides.

mod cluster;
mod evidence;
mod refusals;

use super::Special;
use crate::checker::deadline::Deadline;
use crate::checker::narrator::Narrator;
use crate::checker::span::{Necessity, Span};
use crate::history::{FOREVER, OperationId};
use crate::model::register::RegisterOp;
use crate::values::Symbol;
use cluster::{Cluster, Link};

pub(in crate::checker) use cluster::ClusterTable;

/// The index of an operation among the spans.
type SpanIndex = usize;

/// A chain of clusters, with its zone.
#[derive(Debug, Clone, Copy)]
struct Block {
    root: u32,
    /// The operation that returned first; none if the block begins with the initial value.
    first_return: Link,
    /// The operation that was called last.
    last_call: Link,
    /// The earliest return, from 1; 0 is the start of the history.
    f: u32,
    /// The latest call, from 1.
    s: u32,
}

/// What contradicts linearizability.
#[derive(Debug, Clone, Copy)]
enum Conflict {
    /// An operation saw or replaced a value that was never written.
    NeverWritten(SpanIndex),
    /// The first operation saw a value that only the second can have led to, and the second replaced a value that was never written.
    Unsupported(SpanIndex, SpanIndex),
    /// A failed compare-and-set saw the value it expected.
    Contradiction(SpanIndex),
    /// Two compare-and-sets replaced the same value.
    Forked(SpanIndex, SpanIndex),
    /// Compare-and-sets that each need the previous one, in a cycle.
    Ring(SpanIndex),
    /// `later` comes after `earlier` in the chain but returned before it was called.
    Backwards { later: SpanIndex, earlier: SpanIndex },
    /// A compare-and-set failed while the register held the value it expected.
    Refused { first: Option<SpanIndex>, last: SpanIndex, refused: SpanIndex },
    /// Two forward zones overlap.
    Overlap(Block, Block),
    /// The second block took effect inside the forward zone of the first.
    Inside(Block, Block),
}

/// Decides a register that starts as `initial` if no value was written twice.
pub(in crate::checker) fn decide(
    spans: &[Span<RegisterOp>],
    initial: Symbol,
    table: &mut ClusterTable,
    narrator: Narrator<'_>,
    deadline: &Deadline<'_>,
) -> Special {
    let Some(mut clusters) = Clusters::of_writers(spans, initial, table, deadline) else {
        return Special::NotApplicable;
    };
    match clusters.conflict(deadline) {
        _ if deadline.has_passed() => Special::NotApplicable,
        Err(conflict) => {
            Special::Broken(evidence::Evidence { clusters: &clusters, narrator }.explain(conflict))
        }
        Ok(blocks) => clusters.order(&blocks, deadline).map_or(Special::NotApplicable, Special::Order),
    }
}

struct Clusters<'a> {
    spans: &'a [Span<RegisterOp>],
    all: Vec<Cluster>,
    table: &'a mut ClusterTable,
    /// For each read the previous read of the same value.
    read_before: Vec<Link>,
    /// The number of failed compare-and-sets that do not report what they saw.
    refusals: usize,
}

/// The cluster of the initial value.
const INITIAL: usize = 0;

impl<'a> Clusters<'a> {
    /// A cluster for each written value; none if a value was written twice, or the initial value was written.
    fn of_writers(
        spans: &'a [Span<RegisterOp>],
        initial: Symbol,
        table: &'a mut ClusterTable,
        deadline: &Deadline<'_>,
    ) -> Option<Self> {
        table.clear(spans.len() + 1);
        let mut clusters = Self {
            spans,
            all: Vec::with_capacity(spans.len() / 2 + 1),
            table,
            read_before: Vec::new(),
            refusals: 0,
        };
        clusters.add(Cluster { effective: true, ..Cluster::new(initial, Link::NONE) })?;
        for (index, span) in deadline.limit(spans.iter().enumerate()) {
            match span.op {
                RegisterOp::Write(value) | RegisterOp::Cas { to: value, .. } => {
                    clusters.add(Cluster {
                        effective: span.necessity == Necessity::Must,
                        ..Cluster::new(value, Link::to(index))
                    })?;
                }
                RegisterOp::Read(_) | RegisterOp::Differs(_) | RegisterOp::Contradiction => {}
            }
        }
        Some(clusters)
    }

    fn add(&mut self, cluster: Cluster) -> Option<()> {
        let known = self.table.set(cluster.value, self.all.len());
        self.all.push(cluster);
        known.is_none().then_some(())
    }

    /// The cluster of `value`.
    fn of(&self, value: Symbol) -> Option<usize> {
        self.table.find(value)
    }

    /// The blocks in the order in which they can take effect.
    fn conflict(&mut self, deadline: &Deadline<'_>) -> Result<Vec<Block>, Conflict> {
        self.take_observations(deadline)?;
        if deadline.check() {
            return Ok(Vec::new());
        }
        self.join_clusters()?;
        let mut blocks = self.blocks()?;
        if deadline.check() {
            return Ok(Vec::new());
        }
        disjoint(&mut blocks)?;
        self.refusals_fit()?;
        Ok(blocks)
    }

    /// All operations in the order of the blocks, or none if a failed compare-and-set has no place in it.
    /// Inside a cluster the reads are in the order of their calls.
    fn order(&self, blocks: &[Block], deadline: &Deadline<'_>) -> Option<Vec<OperationId>> {
        let mut order: Vec<u32> = Vec::with_capacity(self.spans.len());
        let number = |index: SpanIndex| u32::try_from(index).expect("events are limited to EVENTS_MAX");
        for block in deadline.limit(blocks) {
            for cluster in self.chain(block.root as usize) {
                order.extend(self.all[cluster].writer.get().map(number));
                let from = order.len();
                order.resize(from + self.all[cluster].reads as usize, 0);
                for (at, read) in order[from..].iter_mut().rev().zip(self.reads(cluster)) {
                    *at = number(read);
                }
            }
        }
        if self.refusals > 0 && !deadline.check() {
            order = self.with_refusals(&order)?;
        }
        Some(order.into_iter().map(|index| self.spans[index as usize].id).collect())
    }

    /// Adds each read to its cluster, and determines which writers with an unknown outcome took effect.
    fn take_observations(&mut self, deadline: &Deadline<'_>) -> Result<(), Conflict> {
        self.read_before = vec![Link::NONE; self.spans.len()];
        for (index, span) in deadline.limit(self.spans.iter().enumerate()) {
            match span.op {
                RegisterOp::Contradiction => return Err(Conflict::Contradiction(index)),
                RegisterOp::Read(value) => self.take_read(value, index, span.ret)?,
                RegisterOp::Cas { from, .. } if span.necessity == Necessity::Must => {
                    self.mark_effective(from, index)?;
                }
                RegisterOp::Differs(_) => self.refusals += 1,
                RegisterOp::Cas { .. } | RegisterOp::Write(_) => {}
            }
        }
        Ok(())
    }

    fn take_read(&mut self, value: Symbol, index: SpanIndex, ret: u32) -> Result<(), Conflict> {
        let cluster = self.mark_effective(value, index)?;
        let cluster = &mut self.all[cluster];
        self.read_before[index] = cluster.last_read;
        cluster.last_read = Link::to(index);
        cluster.reads += 1;
        match cluster.first_read.get() {
            Some(first) if self.spans[first].ret < ret => {}
            Some(_) | None => cluster.first_read = Link::to(index),
        }
        Ok(())
    }

    /// The reads of a cluster, the latest call first.
    fn reads(&self, cluster: usize) -> impl Iterator<Item = SpanIndex> {
        let last = self.all[cluster].last_read.get();
        std::iter::successors(last, |&read| self.read_before[read].get())
    }

    /// The operation of a cluster that returned first.
    fn first_return(&self, cluster: usize) -> Option<SpanIndex> {
        let Cluster { writer, first_read, .. } = &self.all[cluster];
        let both = [writer.get(), first_read.get()];
        both.into_iter().flatten().min_by_key(|&index| self.spans[index].ret)
    }

    /// The cluster of a value that was seen. Its writer took effect, and so did those it depends on.
    fn mark_effective(&mut self, value: Symbol, by: SpanIndex) -> Result<usize, Conflict> {
        let found = self.of(value).ok_or(Conflict::NeverWritten(by))?;
        let mut cluster = found;
        while !self.all[cluster].effective {
            self.all[cluster].effective = true;
            self.all[cluster].seen_by = Link::to(by);
            let writer = self.all[cluster]
                .writer
                .get()
                .expect("only the initial value has no writer, and it is effective");
            let RegisterOp::Cas { from, .. } = self.spans[writer].op else {
                break;
            };
            cluster = self.of(from).ok_or(Conflict::Unsupported(by, writer))?;
        }
        Ok(found)
    }

    /// Joins each cluster to the one whose value its writer replaced.
    fn join_clusters(&mut self) -> Result<(), Conflict> {
        for number in 0..self.all.len() {
            if !self.all[number].effective {
                continue;
            }
            let Some(writer) = self.all[number].writer.get() else {
                continue;
            };
            let RegisterOp::Cas { from, .. } = self.spans[writer].op else {
                continue;
            };
            let parent = self.of(from).ok_or(Conflict::NeverWritten(writer))?;
            if let Some(other) = self.all[parent].child.get().and_then(|child| self.all[child].writer.get()) {
                return Err(Conflict::Forked(other, writer));
            }
            self.all[parent].child = Link::to(number);
            self.all[number].parent = Link::to(parent);
        }
        Ok(())
    }

    fn blocks(&self) -> Result<Vec<Block>, Conflict> {
        let mut blocks = Vec::with_capacity(self.all.len());
        let mut reached = 0;
        for root in 0..self.all.len() {
            if self.all[root].effective && self.all[root].parent == Link::NONE {
                reached += self.chain(root).count();
                blocks.extend(self.block(root)?);
            }
        }
        if reached < self.all.iter().filter(|cluster| cluster.effective).count() {
            return Err(self.cas_cycle());
        }
        Ok(blocks)
    }

    /// The clusters of a block, in order.
    fn chain(&self, root: usize) -> impl Iterator<Item = usize> {
        std::iter::successors(Some(root), |&cluster| self.all[cluster].child.get())
    }

    /// The zone of a block, if its operations are in order; none if it has no operations.
    fn block(&self, root: usize) -> Result<Option<Block>, Conflict> {
        // The latest call in the groups before. Operations of one group may take effect in any order.
        let mut last_call: Option<SpanIndex> = None;
        let mut first_return: Option<SpanIndex> = None;
        for cluster in self.chain(root) {
            let Cluster { writer, first_read, last_read, .. } = self.all[cluster];
            for (first, last) in [(writer, writer), (first_read, last_read)] {
                let (Some(first), Some(last)) = (first.get(), last.get()) else {
                    continue;
                };
                if let Some(earlier) = last_call
                    && self.spans[first].ret < self.spans[earlier].call
                {
                    let later = first;
                    return Err(Conflict::Backwards { later, earlier });
                }
                let calls = [last_call, Some(last)];
                let returns = [first_return, Some(first)];
                last_call = calls.into_iter().flatten().max_by_key(|&op| self.spans[op].call);
                first_return = returns.into_iter().flatten().min_by_key(|&op| self.spans[op].ret);
            }
        }
        let (Some(last_call), Some(earliest)) = (last_call, first_return) else {
            return Ok(None);
        };
        let (first_return, f) = match root {
            INITIAL => (Link::NONE, 0),
            _ => (Link::to(earliest), self.spans[earliest].ret.saturating_add(1)),
        };
        Ok(Some(Block {
            root: u32::try_from(root).expect("events are limited to EVENTS_MAX"),
            first_return,
            last_call: Link::to(last_call),
            f,
            s: self.spans[last_call].call + 1,
        }))
    }

    /// An operation of a cycle, if a chain without a beginning is left.
    fn cas_cycle(&self) -> Conflict {
        let mut reached = vec![false; self.all.len()];
        for root in 0..self.all.len() {
            if self.all[root].effective && self.all[root].parent == Link::NONE {
                self.chain(root).for_each(|cluster| reached[cluster] = true);
            }
        }
        let left = self.all.iter().zip(&reached).find(|(cluster, reached)| cluster.effective && !**reached);
        let writer = left.and_then(|(cluster, _)| cluster.writer.get());
        Conflict::Ring(writer.expect("a cluster that no root reaches has a compare-and-set as its writer"))
    }
}

/// Sorts the blocks by the beginning of their zones, which is an order in which they can take effect: a
/// backward zone leaves an instant outside all forward zones, either its beginning or the end of the forward
/// zone it begins in.
fn disjoint(blocks: &mut [Block]) -> Result<(), Conflict> {
    blocks.sort_unstable_by_key(|block| block.f.min(block.s));
    // The latest forward zone so far.
    let mut held: Option<Block> = None;
    for &block in &*blocks {
        match held {
            Some(zone) if block.f < zone.s => {
                return Err(if block.f < block.s {
                    Conflict::Overlap(zone, block)
                } else {
                    Conflict::Inside(zone, block)
                });
            }
            _ if block.f < block.s => held = Some(block),
            _ => {}
        }
    }
    Ok(())
}

/// Whether the first operation returned before the second was called.
fn precedes(spans: &[Span<RegisterOp>], first: SpanIndex, second: SpanIndex) -> bool {
    spans[first].ret != FOREVER && spans[first].ret < spans[second].call
}
