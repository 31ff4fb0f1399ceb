//! The writes that nothing has checked, because a system that had lost its data or its quorum was excused from the final reads.

use std::collections::BTreeMap;

use histories::history::Time;
use histories::values::Datum;
use histories::{Function, Operation};
use record::results::Gap;
use report::wording::CoverageGap;

use super::Facts;
use crate::generator::is_read;

/// `None` if the final reads were answered, or earlier reads have shown everything.
pub(super) fn gap(Facts { history, observations, .. }: Facts<'_>) -> Option<Gap> {
    let final_phase = &observations.final_phase;
    if final_phase.excuse.is_none() || final_phase.healed.unread.is_empty() {
        return None;
    }
    let succeeded = || history.operations().iter().filter(|operation| operation.answer().is_some());
    if succeeded().any(|operation| matches!(operation.f, Function::Acquire | Function::Txn)) {
        return Some(CoverageGap::UnansweredFinalReads.minor());
    }

    let mut last_read: BTreeMap<_, Time> = BTreeMap::new();
    for read in succeeded().filter(shows_whole_object) {
        last_read.insert(read.key, read.call);
    }
    let mut unread: BTreeMap<_, u64> = BTreeMap::new();
    for write in succeeded().filter(|operation| !is_read(operation.f) && operation.f != Function::Dequeue) {
        if last_read.get(&write.key).copied() <= write.completed {
            *unread.entry(write.key).or_default() += 1;
        }
    }
    let gap = CoverageGap::UnreadWrites { writes: unread.values().sum(), keys: unread.len() as u64 };
    (!unread.is_empty()).then(|| gap.minor())
}

/// A queue is read by emptying it.
fn shows_whole_object(operation: &Operation<'_>) -> bool {
    match operation.f {
        Function::Dequeue => operation.answer() == Some(&Datum::NULL),
        f => matches!(f, Function::Read | Function::Get),
    }
}
