//! Minimises a counterexample.
//!
//! Deleting an operation would prove nothing about the whole history, because the deleted one might have explained the others. Three steps
//! are sound, because each makes the history easier to explain:
//!
//! * cut off the beginning: *any* state may be the first, and operations that are open at the cut become optional;
//! * drop an operation that changes nothing;
//! * *relax* an operation: it may take effect at any time after its call, or never.
//!
//! The operations that cannot be relaxed are the proof.

pub(super) mod lost;
pub(super) mod stale;

use super::narrator::{Narrator, Proof};
use super::search::{Budget, Found, Lookahead, Stuck, search};
use super::span::Span;
use crate::history::{FOREVER, History, OperationId};
use crate::model::searchable::{Effect, Searchable};
use crate::verdict::{Anomaly, AnomalyKind};

/// The numbers of events before the furthest one that are tried as a window.
const WINDOWS: [usize; 7] = [4, 8, 16, 32, 64, 128, 256];

/// The steps of one search.
const STEPS_MAX: u64 = 20_000;

/// Approximate number of steps of all searches.
const ALL_STEPS_MAX: u64 = 400_000;

/// Maximum number of operations that a proof names.
pub(super) const CORE_NAMED_MAX: usize = 40;

/// Maximum number of other operations that a sentence describes.
const OTHERS_SHOWN_MAX: usize = 2;

/// Maximum number of states that a sentence lists.
const STATES_SHOWN_MAX: usize = 5;

/// Maximum length of the listed states together, in characters, unless the first is longer.
const STATES_CHARS_MAX: usize = 80;

/// A small history that is not linearizable.
#[derive(Debug)]
pub(crate) struct Shrunk<M: Searchable> {
    /// The operations that cannot be relaxed.
    pub(crate) core: Vec<Span<M::Op>>,
    /// The operation at which the search through them ended.
    pub(crate) stuck: OperationId,
    pub(crate) states: Vec<M::State>,
}

/// Operations that no order explains from any of the states `starts`.
#[derive(Debug, Clone)]
pub(super) struct Suspect<M: Searchable> {
    spans: Vec<Span<M::Op>>,
    starts: Vec<M::State>,
    stuck: Stuck<M::State>,
}

/// The last few events before `stuck`, if no order explains them from any state. That refutes `spans` without a search through all of it.
pub(super) fn suspect_window<M: Searchable>(
    model: &mut M,
    spans: &[Span<M::Op>],
    stuck: &Stuck<M::State>,
    budget: &Budget<'_>,
) -> Option<Suspect<M>> {
    let beginning = beginning(model, spans, spans[stuck.span].ret);
    window(model, &beginning, &Budget { steps_max: STEPS_MAX, ..*budget })
}

/// Everything up to `stuck`, if a search through all of `spans` could not get past that operation.
pub(super) fn suspect_all<M: Searchable>(
    model: &M,
    spans: &[Span<M::Op>],
    stuck: &Stuck<M::State>,
) -> Suspect<M> {
    let beginning = beginning(model, spans, spans[stuck.span].ret);
    let index = beginning.iter().position(|span| span.id == spans[stuck.span].id);
    let span = index.expect("the operation itself is kept");
    let stuck = Stuck { span, states: stuck.states.clone() };
    Suspect { starts: vec![model.init()], spans: beginning, stuck }
}

pub(super) fn shrink<M: Searchable>(
    model: &mut M,
    mut suspect: Suspect<M>,
    budget: &Budget<'_>,
) -> Shrunk<M> {
    let budget = Budget { steps_max: STEPS_MAX, ..*budget };
    model.start_shrinking();
    let is_dependent =
        |span: &&Span<M::Op>| matches!(model.effect(span.op), Effect::Always | Effect::Conditional);
    let dependent = suspect.spans.iter().filter(is_dependent).count();
    if model.is_worth_relaxing(dependent) {
        relax(model, &mut suspect, &budget);
    }
    let exact = Budget { lookahead: Lookahead::Off, ..budget };
    match search(model, &suspect.spans, &suspect.starts, &exact) {
        Found::Refuted(stuck) => suspect.stuck = stuck,
        Found::GaveUp(..) | Found::Order(_) => suspect.stuck.states.clear(),
    }
    let is_core = |span: &&Span<M::Op>| !span.is_indeterminate();
    Shrunk {
        core: suspect.spans.iter().filter(is_core).copied().collect(),
        stuck: suspect.spans[suspect.stuck.span].id,
        states: suspect.stuck.states,
    }
}

/// The operations called before the event `until`; those that had not returned become optional.
pub(crate) fn beginning<M: Searchable>(model: &M, spans: &[Span<M::Op>], until: u32) -> Vec<Span<M::Op>> {
    let called = spans.iter().filter(|span| span.call < until);
    called.filter_map(|span| if span.ret <= until { Some(*span) } else { relaxed(model, *span) }).collect()
}

/// The operation without any constraint; `None` if nothing is left of it.
pub(crate) fn relaxed<M: Searchable>(model: &M, span: Span<M::Op>) -> Option<Span<M::Op>> {
    match model.effect(span.op) {
        Effect::ReadOnly => None,
        Effect::Overwrite | Effect::Always | Effect::Conditional => {
            Some(Span { ret: FOREVER, ..span.optional() })
        }
    }
}

/// The last few events of `spans`, if no order explains them from any state.
fn window<M: Searchable>(model: &mut M, spans: &[Span<M::Op>], budget: &Budget<'_>) -> Option<Suspect<M>> {
    let events = last_events(spans);
    for length in WINDOWS.into_iter().filter(|&length| length < events.len()) {
        let from = events[events.len() - length];
        let kept = spans.iter().filter(|span| span.ret >= from);
        let spans: Vec<_> = kept.filter_map(|&span| opened(model, span, from)).collect();
        let ops: Vec<M::Op> = spans.iter().map(|span| span.op).collect();
        let starts = model.any_state(&ops)?;
        if let Found::Refuted(stuck) = search(model, &spans, &starts, budget) {
            return Some(Suspect { spans, starts, stuck });
        }
    }
    None
}

/// The last events of `spans`: one more than the longest window, if there are that many.
fn last_events<Op>(spans: &[Span<Op>]) -> Vec<u32> {
    // The calls from here on are enough.
    let first = spans.len().saturating_sub(WINDOWS[WINDOWS.len() - 1] + 1);
    let from = spans.get(first).map_or(0, |span| span.call);
    let ends = spans.iter().map(|span| span.ret).filter(|&ret| from <= ret && ret != FOREVER);
    let mut events: Vec<u32> = spans[first..].iter().map(|span| span.call).chain(ends).collect();
    events.sort_unstable();
    events
}

/// Makes an operation optional if it was open when the window begins: it may have taken effect before.
fn opened<M: Searchable>(model: &M, span: Span<M::Op>, from: u32) -> Option<Span<M::Op>> {
    if span.call >= from {
        return Some(span);
    }
    match model.effect(span.op) {
        Effect::ReadOnly => None,
        Effect::Overwrite | Effect::Always | Effect::Conditional => Some(span.optional()),
    }
}

/// Relaxes as many operations as possible, first many at a time.
fn relax<M: Searchable>(model: &mut M, suspect: &mut Suspect<M>, budget: &Budget<'_>) {
    let mut steps = 0;
    let mut size = suspect.spans.len().next_power_of_two() / 2;
    while size > 0 {
        let ids: Vec<OperationId> =
            suspect.spans.iter().filter(|span| !span.is_indeterminate()).map(|span| span.id).collect();
        for chunk in ids.chunks(size) {
            if steps > ALL_STEPS_MAX || !(budget.should_continue)() {
                return;
            }
            let loose = |span: &Span<M::Op>| {
                if chunk.contains(&span.id) { relaxed(model, *span) } else { Some(*span) }
            };
            let spans: Vec<_> = suspect.spans.iter().filter_map(loose).collect();
            steps += (spans.len() * suspect.starts.len()) as u64;
            match search(model, &spans, &suspect.starts, budget) {
                Found::Refuted(stuck) => {
                    suspect.spans = spans;
                    suspect.stuck = stuck;
                }
                Found::GaveUp(..) => steps += budget.steps_max,
                Found::Order(_) => {}
            }
        }
        size /= 2;
    }
}

impl<M: Searchable> Shrunk<M> {
    /// Describes which operation cannot have taken effect, and the possible states of the object.
    pub(super) fn explain(&self, model: &M, history: &History) -> Anomaly {
        let narrator = Narrator::new(history);
        let mut ops: Vec<OperationId> = self.core.iter().map(|span| span.id).collect();
        let named = ops.len().saturating_sub(CORE_NAMED_MAX);
        ops.drain(..named);
        ops.retain(|&id| id != self.stuck);
        ops.insert(0, self.stuck);
        let others: Vec<String> = ops[1..].iter().map(|&id| narrator.describe(id)).collect();
        let together = match &others[..] {
            [] => String::new(),
            few if few.len() <= OTHERS_SHOWN_MAX => format!(", given {}", few.join(" and ")),
            many => format!(", given {} other operations", many.len()),
        };
        let sentence = format!(
            "no order of the operations explains {}{together}{}",
            narrator.describe(self.stuck),
            self.describe_states(model, history)
        );
        narrator.anomaly(Proof { kind: AnomalyKind::NotLinearizable, ops: &ops }, sentence)
    }

    fn describe_states(&self, model: &M, history: &History) -> String {
        let states = self.states.iter().map(|&state| model.show(state, history.values()));
        let mut held: Vec<String> = states.filter(|state| !state.is_empty()).collect();
        if held.is_empty() {
            return String::new();
        }
        let mut chars = 0;
        let is_shown = |state: &&String| {
            chars += state.chars().count();
            chars <= STATES_CHARS_MAX
        };
        let shown = held.iter().take(STATES_SHOWN_MAX).take_while(is_shown).count().max(1);
        let more = held.len() - shown;
        held.truncate(shown);
        let more = if more > 0 { format!(" or one of {more} other values") } else { String::new() };
        format!(": when it ended, the object can only have held {}{more}", held.join(" or "))
    }
}
