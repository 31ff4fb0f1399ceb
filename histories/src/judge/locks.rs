//! Chooses the model of a lock whose arguments were the ids of requests. Hazelcast's tests record plain, reentrant and fenced locks and
//! semaphores in this one form.

use std::collections::BTreeSet;

use super::Unfit;
use crate::assumption::Assumption;
use crate::history::Ending;
use crate::values::Datum;
use crate::{Function, History, ModelName, Operation, Verdict};

/// The model that the answers suggest, if `history` is that of such a lock.
pub(super) fn model(history: &History) -> Option<ModelName> {
    if !history.assumptions().contains(&Assumption::RequestIds) {
        return None;
    }
    let mut fences = fences(history).peekable();
    Some(if is_reentered(history) {
        ModelName::ReentrantLock
    } else if fences.peek().is_some() && fences.all(|fence| Some(0) < fence) {
        ModelName::FencedLock
    } else {
        ModelName::Lock
    })
}

/// Refuses to call a history invalid that may be that of a semaphore, for which Hazelcast's tests record the fence 0.
pub(super) fn rule_out_semaphore(history: &History, verdict: &Verdict) -> Result<(), Unfit> {
    if matches!(verdict, Verdict::Invalid(_))
        && fences(history).all(|fence| fence == Some(0))
        && fences(history).next().is_some()
    {
        return Err(Unfit::Promise(
            "every `acquire` returned the fence 0, as in Hazelcast's test of a semaphore; use --model semaphore --initial PERMITS, or --model lock"
                .to_owned(),
        ));
    }
    Ok(())
}

/// The fence of each successful `acquire`.
fn fences(history: &History) -> impl Iterator<Item = Option<i64>> {
    let acquires = history.operations().iter().filter(|operation| operation.f == Function::Acquire);
    acquires.filter_map(|acquire| Some(fence(history, *acquire.answer()?)))
}

fn fence(history: &History, answer: Datum<'_>) -> Option<i64> {
    history.values().json(answer).get("fence")?.as_i64()
}

/// Whether a holder acquired the lock twice without trying to release it in between, and kept its fence.
fn is_reentered(history: &History) -> bool {
    let holder = |operation: &Operation<'_>| history.values().json(operation.value).to_string();
    let mut held = BTreeSet::new();
    for operation in history.operations() {
        match (operation.f, operation.ending) {
            (_, Ending::Fail { .. }) => {}
            (Function::Acquire, Ending::Ok(answer)) => {
                let is_new = held.insert((holder(&operation), fence(history, answer)));
                if !is_new {
                    return true;
                }
            }
            (Function::Acquire, _) => {}
            _ => held.retain(|(other, _)| *other != holder(&operation)),
        }
    }
    false
}
