//! Verifies certificates independently of the checker, in linear time: it replays each order on its own implementation of the object.

mod bag;
mod error;
mod object;
mod replayer;

use std::collections::BTreeSet;

use crate::checker::certificate::Certificate;
use crate::history::{History, OperationId};
use crate::model::ModelName;
use crate::model::multi_register::MultiRegister;
use crate::model::permits::Permits;
use crate::model::stack::Stack;
use crate::model::unknown_value::UnknownValueModel;
use crate::op::Key;
use object::{Applied, Modelled, Object};
use replayer::Replayer;

pub use error::VerifyError;

/// Verifies that `certificates` explain each object of `history` as `model`.
///
/// # Errors
/// The first problem found.
pub fn verify(history: &History, model: ModelName, certificates: &[Certificate]) -> Result<(), VerifyError> {
    if history.has_unknown() && UnknownValueModel::has(model) {
        let objects = |key: Option<&Key>| UnknownValueModel { model, initial: history.start_of(key) };
        return replay(history, |key| Modelled::new(objects(key)), certificates);
    }
    match model {
        ModelName::Register | ModelName::CasRegister => {
            replay(history, |key| object::Register(history.start_of(key)), certificates)
        }
        ModelName::Append => replay(history, |_| object::List::default(), certificates),
        ModelName::Kv => replay(history, |_| object::Text::default(), certificates),
        ModelName::Set => replay(history, |_| object::Set::default(), certificates),
        ModelName::Lock => replay(history, |_| object::Lock::default(), certificates),
        ModelName::Counter => replay(history, |_| object::Counter::default(), certificates),
        ModelName::FifoQueue => replay(history, |_| object::Queue::default(), certificates),
        ModelName::Queue => {
            replay(history, |_| bag::AnyBag, certificates)?;
            certificates.iter().try_for_each(|certificate| bag::verify_answers(history, certificate))
        }
        ModelName::Stack => replay(history, |_| Modelled::new(Stack), certificates),
        ModelName::ReentrantLock | ModelName::FencedLock | ModelName::Semaphore => {
            let permits = Permits::of(model, history);
            replay(history, |_| Modelled::new(permits.clone()), certificates)
        }
        ModelName::MultiRegister => {
            let registers = MultiRegister::of(history);
            replay(history, |_| Modelled::new(registers.clone()), certificates)
        }
    }
}

/// All certificates are followed through this many operations at a time. The operations of one object are far apart in a long history, so
/// following one certificate after another would miss the cache for each operation.
const OPERATIONS_AT_ONCE: usize = 4096;

fn replay<O: Object>(
    history: &History,
    fresh: impl Fn(Option<&Key>) -> O,
    certificates: &[Certificate],
) -> Result<(), VerifyError> {
    let keys: BTreeSet<_> = certificates.iter().map(|certificate| &certificate.key).collect();
    if keys.len() < certificates.len() {
        return Err(VerifyError::TwoOrders);
    }
    let mut is_placed = vec![false; history.operations().len()];
    let mut followers: Vec<Replayer<'_, O>> = certificates
        .iter()
        .map(|certificate| Replayer::of(certificate, fresh(certificate.key.as_ref())))
        .collect();
    let mut operations = history.operations().iter();
    let mut near = Vec::with_capacity(OPERATIONS_AT_ONCE);
    // For each block of operations, the followers whose next operation is in it. Asking all of them for each block would take quadratic time.
    let mut waiting = vec![Vec::new(); history.operations().len().div_ceil(OPERATIONS_AT_ONCE)];
    if let Some(first) = waiting.first_mut() {
        first.extend(0..followers.len());
    }
    for block in 0..waiting.len() {
        near.clear();
        near.extend(operations.by_ref().take(OPERATIONS_AT_ONCE));
        for number in std::mem::take(&mut waiting[block]) {
            let replayer = &mut followers[number];
            replayer.advance(history, (block * OPERATIONS_AT_ONCE, &near), &mut is_placed)?;
            if let Some(later) =
                replayer.next_operation().and_then(|id| waiting.get_mut(id.0 as usize / OPERATIONS_AT_ONCE))
            {
                later.push(number);
            }
        }
    }
    for replayer in &mut followers {
        replayer.end(history, &mut is_placed)?;
    }
    let left = (0..).map(OperationId).zip(is_placed).filter(|&(_, is_placed)| !is_placed);
    for (id, _) in left {
        let operation = history.operation(id);
        let is_shared = operation.key.is_none() && history.shares_keyless();
        if is_shared && followers.iter().all(|replayer| replayer.has_shared(id)) {
            continue;
        }
        let says_nothing = || {
            Ok::<_, VerifyError>(
                fresh(operation.key).apply(&operation, history.values())? == Applied::NoEffect,
            )
        };
        if operation.is_indeterminate() || !says_nothing()? {
            return Err(VerifyError::Missing(operation.index));
        }
    }
    Ok(())
}
