//! One object, decided by the algorithm for its model if one applies, otherwise by the search.

use std::collections::BTreeMap;

use super::case::{Case, Decided};
use super::initial_values::Written;
use super::{bag, elements};
use crate::check::interned::{Interned, Numbered};
use crate::checker::deadline::Deadline;
use crate::checker::narrator::Narrator;
use crate::checker::proof;
use crate::checker::solver::Method;
use crate::checker::span::{Span, spans};
use crate::checker::special::strings::{self, Found};
use crate::checker::special::{Special, counters, lists, locks, queues, sets};
use crate::checker::tokens::AppendIndex;
use crate::history::OperationId;
use crate::model::append::Append;
use crate::model::counter::Counter;
use crate::model::from_history::FromHistory;
use crate::model::kv::{Kv, KvOp};
use crate::model::lock::{Lock, LockOp};
use crate::model::multi_register::{self, MultiRegister};
use crate::model::permits::{self, Holders, Permits};
use crate::model::queue::Queue;
use crate::model::register::Register;
use crate::model::searchable::{Reading, ReadsHistory};
use crate::model::set::Set;
use crate::model::stack::Stack;
use crate::model::unknown_value::UnknownValueModel;
use crate::model::{Mismatch, ModelName};
use crate::op::Key;
use crate::values::{Datum, Symbol};
use serde_json::Value;

type Answer = Result<Decided, Mismatch>;

/// Decides an object that starts as `start` if its model lets it choose.
pub(super) fn decide(case: Case<'_>, model: ModelName, start: Symbol, ids: &[OperationId]) -> Answer {
    match model {
        ModelName::Register => searched(case, Register::plain(start), ids),
        ModelName::CasRegister => searched(case, Register::with_cas(start), ids),
        ModelName::Append => append(case, ids),
        ModelName::Kv => strings(case, ids),
        ModelName::Set => set(case, ids),
        ModelName::Lock => special(case, Lock, ids, locks::decide),
        ModelName::Counter => special(case, Counter, ids, counters::decide),
        ModelName::FifoQueue => special(case, Queue::default(), ids, queues::decide),
        ModelName::Queue => bag::decide(case, ids),
        ModelName::Stack => stepwise(case, &Stack, ids),
        ModelName::FencedLock => fenced_lock(case, ids),
        ModelName::ReentrantLock | ModelName::Semaphore => {
            stepwise(case, &Permits::of(model, case.history), ids)
        }
        ModelName::MultiRegister => stepwise(case, &MultiRegister::of(case.history), ids),
    }
}

pub(super) fn searched<M: ReadsHistory>(case: Case<'_>, model: M, ids: &[OperationId]) -> Answer {
    special(case, model, ids, |_, _, _| Special::NotApplicable)
}

/// Decides with the specialised algorithm `decide` if it applies, otherwise with the search.
fn special<'a, M: ReadsHistory>(
    case: Case<'a>,
    mut model: M,
    ids: &[OperationId],
    decide: impl Fn(&[Span<M::Op>], Narrator<'a>, &Deadline<'_>) -> Special,
) -> Answer {
    let deadline = Deadline::of(case.solver.limits);
    let spans = spans(&mut model, case.history, ids, &deadline)?;
    let found = match case.solver.method {
        Method::Fitting if !deadline.has_passed() => decide(&spans, case.narrator(), &deadline),
        _ => Special::NotApplicable,
    };
    Ok(if deadline.has_passed() { case.out_of_time() } else { case.or_search(found, &mut model, &spans) })
}

fn strings(case: Case<'_>, ids: &[OperationId]) -> Answer {
    let mut model = Kv::default();
    let deadline = Deadline::of(case.solver.limits);
    let spans = spans(&mut model, case.history, ids, &deadline)?;
    if deadline.has_passed() {
        return Ok(case.out_of_time());
    }
    let explain = |core: &[Span<KvOp>]| proof::lost::find(&spans, core, case.narrator());
    let found = match case.solver.method {
        Method::Fitting => strings::decide(case.history, ids, &deadline),
        Method::Search | Method::Impatient | Method::Forgetful => None,
    };
    Ok(match found {
        _ if deadline.has_passed() => case.out_of_time(),
        Some(Found::Order(order)) => Decided::Order(order),
        Some(Found::BrokenBy(id)) => case.broken_by(id, &mut model, &spans, explain),
        None => case.search(&mut model, &spans, explain),
    })
}

fn append(case: Case<'_>, ids: &[OperationId]) -> Answer {
    let search = || searched(case, Append::default(), ids);
    if case.solver.method != Method::Fitting {
        return search();
    }
    let deadline = Deadline::of(case.solver.limits);
    let appends = AppendIndex::of_list(case.history, ids, &deadline)?;
    let found =
        if deadline.has_passed() { Special::NotApplicable } else { lists::decide(&appends, &deadline) };
    decided(case, found, &deadline).map_or_else(search, Ok)
}

fn set(case: Case<'_>, ids: &[OperationId]) -> Answer {
    let search = || searched(case, Set::default(), ids);
    if case.solver.method != Method::Fitting {
        return search();
    }
    if let Some(decided) = elements::decide(case, ids)? {
        return Ok(decided);
    }
    let deadline = Deadline::of(case.solver.limits);
    let found = match AppendIndex::of_set(case.history, ids, &deadline)? {
        Some(appends) if !deadline.has_passed() => sets::decide(&appends, &deadline),
        _ => Special::NotApplicable,
    };
    decided(case, found, &deadline).map_or_else(search, Ok)
}

fn fenced_lock(case: Case<'_>, ids: &[OperationId]) -> Answer {
    let search = || stepwise(case, &Permits::of(ModelName::FencedLock, case.history), ids);
    if case.solver.method != Method::Fitting {
        return search();
    }
    let deadline = Deadline::of(case.solver.limits);
    let values = case.history.values();
    let mut holders = Holders::default();
    let mut spans = Vec::with_capacity(ids.len());
    for &id in deadline.limit(ids) {
        let operation = case.history.operation(id);
        let Datum::One(value) = operation.value else { return search() };
        // Operations that replace another holder are left to the search.
        if permits::replaced(value, values).is_some() {
            return search();
        }
        let Some(reading) = LockOp::read(&operation, holders.find(value, values)) else { return search() };
        spans.extend(Span::of(reading, id, operation.order));
    }
    spans.sort_unstable_by_key(|span| span.call);
    let fence = |id| permits::fence(&case.history.operation(id), values);
    let found = locks::decide_fenced(&spans, case.narrator(), &deadline, fence);
    decided(case, found, &deadline).map_or_else(search, Ok)
}

/// Converts the result of a specialised algorithm; `None` if it does not apply.
fn decided(case: Case<'_>, found: Special, deadline: &Deadline<'_>) -> Option<Decided> {
    match found {
        _ if deadline.has_passed() => Some(case.out_of_time()),
        Special::Order(order) => Some(Decided::Order(order)),
        Special::Broken(anomaly) => Some(Decided::Broken(anomaly)),
        Special::NotApplicable => None,
    }
}

/// Decides an object whose operations have unknown values.
pub(super) fn unsure(case: Case<'_>, model: ModelName, start: Symbol, ids: &[OperationId]) -> Answer {
    stepwise(case, &UnknownValueModel { model, initial: start }, ids)
}

/// Decides transactions on registers whose initial values are unknown. `broken` is the result from the values that the history specifies.
pub(super) fn from_any_start(case: Case<'_>, ids: &[OperationId], broken: Decided) -> Answer {
    let registers = MultiRegister::of(case.history).starting_as_read();
    let values = case.history.values();
    let decided = stepwise(case, &registers, ids)?;
    let Decided::Order(order) = &decided else { return Ok(decided) };
    let calls = order.iter().filter_map(|&id| match registers.read(&case.history.operation(id), values) {
        Ok(Reading::Must(call) | Reading::May(call)) => Some(call),
        _ => None,
    });
    let starts = registers.starts_in(calls);
    let operations = || ids.iter().map(|&id| case.history.operation(id));
    let writes = operations().flat_map(|operation| {
        let written = multi_register::written(&operation, values);
        written.into_iter().map(move |write| (operation.order.call, Some(write)))
    });
    let written = Written::of(writes);
    let mut first_reads: BTreeMap<(String, String), u32> = BTreeMap::new();
    for operation in operations() {
        for read in multi_register::answered(&operation, values) {
            let first = first_reads.entry(read).or_insert(operation.order.ret);
            *first = operation.order.ret.min(*first);
        }
    }
    let is_plausible = |(register, value): &(Key, Value)| {
        let start = (register.to_string(), value.to_string());
        written.may_start_as(&start, first_reads.get(&start).copied().unwrap_or(0))
    };
    if starts.iter().all(is_plausible) { Ok(Decided::Started(starts, Box::new(decided))) } else { Ok(broken) }
}

/// Decides with the search and a model like those of callers.
fn stepwise<M: FromHistory>(case: Case<'_>, model: &M, ids: &[OperationId]) -> Answer {
    let deadline = Deadline::of(case.solver.limits);
    let mut read = Vec::with_capacity(ids.len());
    for &id in deadline.limit(ids) {
        let operation = case.history.operation(id);
        read.push((model.read(&operation, case.history.values())?, id, operation.order));
    }
    if deadline.has_passed() {
        return Ok(case.out_of_time());
    }
    let mut searched = Interned::new(model);
    let mut spans: Vec<Span<u32>> = Vec::with_capacity(read.len());
    for (reading, id, order) in &read {
        let reading = reading.as_ref().map(|(input, output)| searched.call(input, output.as_ref()));
        spans.extend(Span::of(reading, *id, *order));
    }
    Ok(case.search(&mut Numbered(&mut searched), &spans, |_| None))
}
