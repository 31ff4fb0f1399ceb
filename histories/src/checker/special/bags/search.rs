//! Looks for the instants at which a queue was found empty, where the last possible ones lead to no order. That can happen only if values
//! were enqueued repeatedly.
//!
//! Such an instant can be moved back until an operation returns. So before each return the search tries whether the queue can have been
//! found empty there, beginning with the last one. It remembers where it was, and never continues twice from the same state.

use hashbrown::HashSet;
use rustc_hash::FxBuildHasher;

use super::arrangement::{Arrangement, Conflict};
use super::required_contents::RequiredContents;
use super::{EmptyInstants, Instant, SpanIndex};
use crate::checker::deadline::Deadline;
use crate::checker::search::GaveUp;
use crate::checker::span::Span;
use crate::checker::timeline::{Edge, Timeline};
use crate::model::bag::BagOp;

pub(super) enum Found {
    EmptyInstants(EmptyInstants),
    /// There are no such instants, and no choice got past the return of this operation.
    Refuted(SpanIndex),
    GaveUp(GaveUp),
}

/// A branch that was not tried: the operation `by` finds the queue empty before the event at `position`.
struct Choice<'a> {
    position: usize,
    by: SpanIndex,
    arrangement: Arrangement<'a>,
    /// The number of instants that were chosen before.
    chosen: usize,
    bytes: u64,
}

struct Search<'a> {
    events: Vec<Event>,
    /// The last possible instants.
    latest: &'a EmptyInstants,
    choices: Vec<Choice<'a>>,
    chosen: Vec<(SpanIndex, Instant)>,
    /// Positions with the state there.
    tried: HashSet<(usize, Vec<u64>), FxBuildHasher>,
    /// Approximate size of `choices` and `tried`.
    bytes: u64,
    bytes_max: u64,
    steps: u64,
}

struct Event {
    edge: Edge,
    by: SpanIndex,
    at: Instant,
    can_be_empty: bool,
}

/// The size of a state without its content.
const ENTRY_BYTES: u64 = 64;

/// Events between two checks of the time.
const EVENTS_BETWEEN_CHECKS: u64 = 1 << 10;

pub(super) fn search(
    spans: &[Span<BagOp<'_>>],
    latest: &EmptyInstants,
    memory_bytes_max: u64,
    deadline: &Deadline<'_>,
) -> Found {
    let mut search = Search::new(spans, latest, memory_bytes_max);
    let mut next = Some((0, Arrangement::new(spans)));
    let mut furthest = 0;
    while let Some((position, arrangement)) = next {
        let Err(stopped) = search.advance(position, arrangement, deadline) else {
            return Found::EmptyInstants(search.chosen.into_iter().collect());
        };
        if deadline.has_passed() {
            return Found::GaveUp(GaveUp::Time);
        }
        if search.bytes > search.bytes_max {
            return Found::GaveUp(GaveUp::Memory);
        }
        furthest = stopped.max(furthest);
        next = search.go_back();
    }
    Found::Refuted(search.events[furthest].by)
}

impl<'a> Search<'a> {
    fn new(spans: &[Span<BagOp<'_>>], latest: &'a EmptyInstants, bytes_max: u64) -> Self {
        let mut stock = RequiredContents::new(spans, |_| true);
        let event = |(edge, index): (Edge, u32)| {
            let by = index as usize;
            let span = &spans[index as usize];
            let at = Instant::before(if edge == Edge::Call { span.call } else { span.ret });
            let can_be_empty = stock.can_be_empty();
            stock.pass(edge, span);
            Event { edge, by, at, can_be_empty }
        };
        Self {
            events: Timeline::of(spans).map(event).collect(),
            latest,
            choices: Vec::new(),
            chosen: Vec::new(),
            tried: HashSet::default(),
            bytes: 0,
            bytes_max,
            steps: 0,
        }
    }

    /// Passes all events from `position` on. If that is impossible, returns the position of the event where it stopped.
    fn advance(
        &mut self,
        position: usize,
        mut arrangement: Arrangement<'a>,
        deadline: &Deadline<'_>,
    ) -> Result<(), usize> {
        for position in position..self.events.len() {
            self.steps += 1;
            if self.steps.is_multiple_of(EVENTS_BETWEEN_CHECKS) && deadline.check() {
                return Err(position);
            }
            let Event { edge, by, .. } = self.events[position];
            let passed = self.choose(position, &mut arrangement).and_then(|()| arrangement.pass(edge, by));
            passed.map_err(|_| position)?;
        }
        Ok(())
    }

    /// Lets operations find the queue empty before an event, if it is their last chance, or costs nothing.
    fn choose(&mut self, position: usize, arrangement: &mut Arrangement<'a>) -> Result<(), Conflict> {
        let Event { edge, at, can_be_empty, .. } = self.events[position];
        if edge == Edge::Call || arrangement.waiting().is_empty() {
            return Ok(());
        }
        while let Some(by) = self.due(at, arrangement) {
            arrangement.vacate(at, by)?;
            self.chosen.push((by, at));
        }
        if can_be_empty && !arrangement.waiting().is_empty() {
            return self.offer(position, arrangement);
        }
        Ok(())
    }

    /// An operation that must find the queue empty now, or can do so at no cost.
    fn due(&self, at: Instant, arrangement: &Arrangement<'_>) -> Option<SpanIndex> {
        let is_vacant = arrangement.is_vacant();
        let is_due =
            |&by: &SpanIndex| self.latest.at(by) == Some(at) || is_vacant && arrangement.wants_nothing(by);
        arrangement.waiting().iter().copied().find(is_due)
    }

    /// Notes the other ways to continue. A conflict if the search has been here before, or if there is no memory left to note them.
    fn offer(&mut self, position: usize, arrangement: &Arrangement<'a>) -> Result<(), Conflict> {
        let state = arrangement.state();
        let bytes = (state.len() * size_of::<u64>()) as u64 + ENTRY_BYTES;
        if !self.tried.insert((position, state)) {
            return Err(Conflict::Full);
        }
        self.bytes += bytes;
        // If the queue is empty, it is so for all operations that want nothing else.
        let (empties, drains): (Vec<SpanIndex>, Vec<SpanIndex>) =
            arrangement.waiting().iter().partition(|&&by| arrangement.wants_nothing(by));
        for by in drains.into_iter().chain(empties.into_iter().take(1)) {
            let bytes = arrangement.bytes();
            self.bytes += bytes;
            if self.bytes > self.bytes_max {
                return Err(Conflict::Full);
            }
            let arrangement = arrangement.clone();
            let chosen = self.chosen.len();
            self.choices.push(Choice { position, by, arrangement, chosen, bytes });
        }
        Ok(())
    }

    /// Returns to the last choice that is possible; `None` if there is none.
    fn go_back(&mut self) -> Option<(usize, Arrangement<'a>)> {
        loop {
            let Choice { position, by, mut arrangement, chosen, bytes } = self.choices.pop()?;
            self.bytes -= bytes;
            let at = self.events[position].at;
            if arrangement.vacate(at, by).is_ok() {
                self.chosen.truncate(chosen);
                self.chosen.push((by, at));
                return Some((position, arrangement));
            }
        }
    }
}
