//! Counters that are only incremented by one.
//!
//! A read of v shows that exactly v increments had taken effect at some instant of the read. Going through the events in time order,
//! an increment takes effect only when it returns, or when a read returns that saw more. So at each event the counter is as low as
//! possible, and a read takes effect as soon as the counter has its value. A read has no explanation if the counter was higher when the
//! read was called, or if too few increments were called before it returned.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::earliest::Earliest;
use super::{Special, counter_bounds};
use crate::checker::deadline::Deadline;
use crate::checker::narrator::{Narrator, Proof};
use crate::checker::span::Span;
use crate::checker::timeline::{Edge, Timeline};
use crate::history::OperationId;
use crate::model::counter::CounterOp;
use crate::verdict::{Anomaly, AnomalyKind};

/// The index of an operation among the spans.
type SpanIndex = usize;

/// Why a read has no explanation.
enum BadRead {
    /// The counter was higher before the read was called.
    TooMany(SpanIndex),
    /// Only this many increments had been called when the read returned.
    TooFew(SpanIndex, i64),
}

/// Decides a counter if all increments are by one. Of any other, it only compares the reads with their bounds.
pub(in crate::checker) fn decide(
    spans: &[Span<CounterOp>],
    narrator: Narrator<'_>,
    deadline: &Deadline<'_>,
) -> Special {
    let is_unit = |span: &Span<CounterOp>| matches!(span.op, CounterOp::Inc(1) | CounterOp::Read(_));
    if !spans.iter().all(is_unit) {
        return counter_bounds::refute(spans, narrator, deadline);
    }
    let mut count = Count { spans, steps: Earliest::new(spans), waiting: BinaryHeap::new(), value: 0 };
    match count.run(deadline) {
        Ok(()) => Special::Order(count.steps.order),
        Err(misfit) => Special::Broken(explain(spans, narrator, misfit)),
    }
}

struct Count<'a> {
    spans: &'a [Span<CounterOp>],
    steps: Earliest<'a, CounterOp>,
    /// Open reads of more than the counter has, by their answers.
    waiting: BinaryHeap<Reverse<(i64, SpanIndex)>>,
    value: i64,
}

/// Increments are the only kind that waits for a return.
const INCREMENT: usize = 0;

impl Count<'_> {
    fn run(&mut self, deadline: &Deadline<'_>) -> Result<(), BadRead> {
        for (edge, index) in deadline.limit(Timeline::of(self.spans)) {
            let index = index as SpanIndex;
            match (edge, self.spans[index].op) {
                (Edge::Call, CounterOp::Inc(_) | CounterOp::IncUnknown) => self.steps.call(INCREMENT, index),
                (Edge::Call, CounterOp::Read(value)) if value < self.value => {
                    return Err(BadRead::TooMany(index));
                }
                (Edge::Call, CounterOp::Read(value)) => {
                    self.waiting.push(Reverse((value, index)));
                    self.read();
                }
                (Edge::Return, _) => {
                    while !self.steps.is_done(index) {
                        self.increment().ok_or(BadRead::TooFew(index, self.value))?;
                    }
                }
            }
        }
        Ok(())
    }

    fn increment(&mut self) -> Option<()> {
        self.steps.next(INCREMENT).then(|| {
            self.value += 1;
            self.read();
        })
    }

    /// Lets the reads that saw the current value take effect.
    fn read(&mut self) {
        while let Some(&Reverse((value, index))) = self.waiting.peek()
            && value == self.value
        {
            self.waiting.pop();
            self.steps.take_effect(index);
        }
    }
}
fn explain(spans: &[Span<CounterOp>], narrator: Narrator<'_>, misfit: BadRead) -> Anomaly {
    match misfit {
        BadRead::TooFew(read, called) => {
            let sentence = format!(
                "{} although only {called} increments had been called by then",
                narrator.describe(spans[read].id)
            );
            anomaly(spans, narrator, AnomalyKind::Phantom, &[read], sentence)
        }
        BadRead::TooMany(read) => too_many(spans, narrator, read),
    }
}

/// More increments than `read` returned had taken effect before it was called: since an earlier read that saw some of them, or since the
/// start.
fn too_many(spans: &[Span<CounterOp>], narrator: Narrator<'_>, read: SpanIndex) -> Anomaly {
    let CounterOp::Read(seen) = spans[read].op else {
        unreachable!("only a read sees something");
    };
    let began = spans[read].call;
    let is_inc = |index: &SpanIndex| matches!(spans[*index].op, CounterOp::Inc(_));
    let before = || (0..read).filter(|&index| spans[index].ret < began);
    let incs: Vec<SpanIndex> = before().filter(is_inc).collect();
    // Among the sufficient ones, the one that needs the fewest increments.
    let base = before()
        .filter_map(|index| match spans[index].op {
            CounterOp::Read(value) => Some((value, index)),
            CounterOp::Inc(_) | CounterOp::IncUnknown => None,
        })
        .filter(|&(value, index)| {
            let since = incs.partition_point(|&inc| spans[inc].call < spans[index].ret);
            i64::try_from(incs.len() - since).is_ok_and(|more| value.saturating_add(more) > seen)
        })
        .max();
    let (from, first) = base.map_or((0, 0), |(value, index)| {
        (value, incs.partition_point(|&inc| spans[inc].call < spans[index].ret))
    });
    let needed = usize::try_from(seen.saturating_sub(from).saturating_add(1)).unwrap_or(0);
    let ops: Vec<SpanIndex> = [read]
        .into_iter()
        .chain(base.map(|(_, index)| index))
        .chain(incs[first..].iter().copied().take(needed))
        .collect();
    let [called] = [narrator.called(spans[read].id)];
    let why = match base {
        Some((value, index)) if needed == 0 => {
            let [returned, _] = narrator.returned_called(spans[index].id, spans[read].id);
            format!("a read that returned at {returned} had seen {value} already")
        }
        Some((value, _)) => {
            format!(
                "an earlier read had seen {value}, and {needed} increments were called after it and acknowledged"
            )
        }
        None => format!("{} increments had been acknowledged", incs.len()),
    };
    let sentence = format!("read returned {seen} although {why} before it was called at {called}");
    anomaly(spans, narrator, AnomalyKind::StaleRead, &ops, sentence)
}

fn anomaly(
    spans: &[Span<CounterOp>],
    narrator: Narrator<'_>,
    kind: AnomalyKind,
    ops: &[SpanIndex],
    sentence: String,
) -> Anomaly {
    let ids: Vec<OperationId> = ops.iter().map(|&index| spans[index].id).collect();
    narrator.anomaly(Proof { kind, ops: &ids }, sentence)
}
