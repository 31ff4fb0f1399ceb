//! Tests what [`Model::effect`] and [`Model::can_still_return`] claim against what [`Model::step`] does.

use std::collections::BTreeSet;

use super::decision::{Effort, decide_partition};
use super::interned::{Interned, Steps};
use super::partition::{self, Partition};
use super::{Call, Model};
use crate::checker::Limits;
use crate::model::searchable::Effect;

/// Each call is tried in about this many states, in addition to those in which the search tried it.
const STATES_SAMPLED: usize = 16;

/// [`Model::can_still_return`] is tested on this many steps.
const STEPS_SAMPLED: usize = 1_000;

/// How many steps are taken from a state at which the search stopped.
const STEPS_BEYOND: usize = 4;

/// A call that does not have the effect that [`Model::effect`] claims.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("Model::effect claims Effect::{claimed:?} for call {call}, but {reason}")]
#[non_exhaustive]
pub struct WrongEffect {
    /// The index of the call.
    pub call: usize,
    /// What the model claims.
    pub claimed: Effect,
    /// What the call does instead.
    pub reason: &'static str,
}

/// Tests [`Model::effect`] for `calls` in states that they lead to. With debug assertions, every check does this too.
///
/// # Errors
/// When a call does not have the claimed effect in one of the states that were tried.
pub fn check_effects<M: Model>(model: &M, calls: &[Call<M::Input, M::Output>]) -> Result<(), WrongEffect> {
    for partition in partition::split(model, calls) {
        let mut searched = Interned::new(model);
        decide_partition(model, &mut searched, calls, &partition, &Limits::default(), Effort::Limited);
        audit(model, &mut searched, calls, &partition)?;
    }
    Ok(())
}

/// With debug assertions, panics if a claim of the model is wrong in the states that a search reached.
pub(super) fn debug_assert_claims<'a, M: Model>(
    model: &M,
    searched: &mut Interned<'a, M>,
    calls: &'a [Call<M::Input, M::Output>],
    partition: &Partition,
) {
    if !cfg!(debug_assertions) {
        return;
    }
    assert!(
        is_ruled_out_for_good(searched),
        "Model::can_still_return is false in a state from which the call can still return its output"
    );
    if let Err(wrong) = audit(model, searched, calls, partition) {
        panic!("{wrong}");
    }
}

/// Whether a call that a state rules out is rejected in that state, and is also ruled out by the next states.
fn is_ruled_out_for_good<M: Model>(searched: &mut Interned<'_, M>) -> bool {
    let calls = searched.ruled_out().to_vec();
    if calls.is_empty() {
        return true;
    }
    if !calls.iter().all(|&call| stays_ruled_out(searched, call)) {
        return false;
    }
    let accepted = searched.transitions().filter_map(|step| Some((step.from, step.call, step.to?)));
    let accepted: Vec<_> = accepted.take(STEPS_SAMPLED).collect();
    accepted.into_iter().all(|(from, call, to)| {
        !searched.rules_out(from, call)
            && calls.iter().all(|&call| !searched.rules_out(from, call) || searched.rules_out(to, call))
    })
}

/// The search stops at a state that rules out `call`. This takes a few more steps from such states, with calls that changed other states.
fn stays_ruled_out<M: Model>(searched: &mut Interned<'_, M>, call: u32) -> bool {
    let changes = searched.transitions().filter(|step| step.to.is_some_and(|to| to != step.from));
    let changes: BTreeSet<u32> = changes.take(STEPS_SAMPLED).map(|step| step.call).collect();
    let state_count = searched.state_count();
    for start in (0..state_count as u32).step_by(state_count.div_ceil(STATES_SAMPLED)) {
        if !searched.rules_out(start, call) {
            continue;
        }
        let mut state = start;
        for &change in changes.iter().take(STEPS_BEYOND) {
            state = searched.step(state, change).unwrap_or(state);
            if !searched.rules_out(state, call) {
                return false;
            }
        }
    }
    true
}

/// Tests [`Model::effect`] after a search, in the states that it reached.
fn audit<'a, M: Model>(
    model: &M,
    searched: &mut Interned<'a, M>,
    calls: &'a [Call<M::Input, M::Output>],
    partition: &Partition,
) -> Result<(), WrongEffect> {
    let state_count = searched.state_count();
    let mut claiming = BTreeSet::new();
    for &index in &partition.calls {
        let Call { input, output, .. } = &calls[index];
        if model.effect(input) != Effect::Conditional {
            claiming.insert(searched.call(input, output.as_ref()));
            claiming.insert(searched.call(input, None));
        }
    }
    for call in claiming {
        for state in (0..state_count).step_by(state_count.div_ceil(STATES_SAMPLED)) {
            searched.step(state as u32, call);
        }
    }

    let mut transitions: Vec<_> = searched.transitions().collect();
    transitions.sort_unstable_by_key(|transition| (transition.call, transition.from));
    for of_call in transitions.chunk_by(|one, other| one.call == other.call) {
        let first = of_call[0];
        let claimed = searched.effect(first.call);
        let reason = match claimed {
            Effect::ReadOnly if of_call.iter().any(|step| step.to.is_some_and(|to| to != step.from)) => {
                "it changes the state"
            }
            Effect::Always | Effect::Overwrite
                if of_call.iter().any(|step| step.to.is_some() != first.to.is_some()) =>
            {
                "Model::step accepts it in some states and rejects it in others"
            }
            Effect::Overwrite if of_call.iter().any(|step| step.to != first.to) => {
                "the next state depends on the previous one"
            }
            Effect::ReadOnly | Effect::Always | Effect::Overwrite | Effect::Conditional => continue,
        };
        let input = searched.input(first.call);
        let call = partition.calls.iter().find(|&&index| std::ptr::eq(&raw const calls[index].input, input));
        return Err(WrongEffect { call: *call.expect("the search knows only these calls"), claimed, reason });
    }
    Ok(())
}
