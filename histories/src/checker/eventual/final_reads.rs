//! Chooses the reads of an object that have to show its final state.

use super::{LastRead, Object};
use crate::history::{Ending, Operation};
use crate::op::Function;
use crate::values::Datum;
use crate::verdict::{Anomaly, AnomalyKind};

/// The answered final reads in the order of their calls, or why there are none.
pub(super) fn of<'a>(object: &Object<'a>) -> Result<Vec<LastRead<'a>>, String> {
    let history = object.history;
    let Some(last) = object.reads().max_by_key(|read| read.call) else {
        return Err("it was never read".to_owned());
    };
    if history.marks_final_operations() {
        let marked: Vec<_> =
            object.reads().filter(|read| history.is_final(&history.operation(read.id))).collect();
        if marked.is_empty() {
            return Err(
                "no read that is marked with :final? was answered, and earlier ones may be stale".to_owned()
            );
        }
        return Ok(marked);
    }
    let later = || object.operations().map(|(_, operation)| operation).filter(|it| last.ret < it.order.call);
    if later().any(|operation| is_change(&operation) && operation.answer().is_some()) {
        return Err(
            "it was changed after its last answered read, which is therefore no final read".to_owned()
        );
    }
    // A run of our own reads once more after its final reads, when it has killed the primary.
    if history.is_jepsens() && later().any(|operation| matches!(operation.f, Function::Read | Function::Get))
    {
        return Err("its last read was not answered, and earlier ones may be stale".to_owned());
    }
    Ok(vec![last])
}

/// Two final reads that differ although no change can have taken effect between them. Each may be right on its own if writes were concurrent.
pub(super) fn divergence(object: &Object<'_>, reads: &[LastRead<'_>]) -> Option<Anomaly> {
    let (first, others) = reads.split_first()?;
    let contents = |read: &LastRead<'_>| {
        let mut contents = match read.answer {
            Datum::NULL => Vec::new(),
            Datum::One(value) => vec![value],
            Datum::Many(elements) => elements.to_vec(),
        };
        contents.sort_unstable();
        contents
    };
    let expected = contents(first);
    let other = others.iter().find(|other| contents(other) != expected)?;
    let may_intervene = |operation: &Operation<'_>| {
        is_change(operation)
            && !matches!(operation.ending, Ending::Fail { .. })
            && first.call < operation.order.ret
    };
    // Counters that are right are equal, though one may say null for 0.
    if object.adds_count || object.operations().any(|(_, operation)| may_intervene(&operation)) {
        return None;
    }
    let sentence = format!(
        "the final reads called at {} and at {} differ, although all changes had been acknowledged before",
        object.called(first.id),
        object.called(other.id)
    );
    Some(object.anomaly(AnomalyKind::DivergentState, &[first.id, other.id], sentence))
}

fn is_change(operation: &Operation<'_>) -> bool {
    !matches!(operation.f, Function::Read | Function::Get | Function::Contains)
}
