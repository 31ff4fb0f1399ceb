//! Strings whose written texts are unique, and none of which ends with another one. Then an answer can only be read as one sequence of
//! texts, so it shows which append followed which operation.
//!
//! Such a string is a register whose value is the text that was written last. A put writes it. An append that was seen replaces the text
//! before it, like a compare-and-set. An append that was not seen took effect where no answer shows the string before the next put, so it
//! is like a put that was not seen.

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::Special;
use super::registers::{self, ClusterTable};
use crate::checker::deadline::Deadline;
use crate::checker::narrator::Narrator;
use crate::checker::span::{Necessity, Span};
use crate::history::{Ending, FOREVER, History, Operation, OperationId};
use crate::model::register::RegisterOp;
use crate::model::searchable::Reading;
use crate::op::Function;
use crate::values::{Datum, Symbol, Values};

/// The result for a string.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::checker) enum Found {
    /// Linearizable, in this order.
    Order(Vec<OperationId>),
    /// It was linearizable until this operation returned.
    BrokenBy(OperationId),
}

/// An operation, with the text that it wrote or the string that it returned.
#[derive(Debug, Clone, Copy)]
struct Access<'a> {
    f: Function,
    symbol: Symbol,
    text: &'a [u8],
}

/// The operations on a string that starts empty, in the order of their calls.
struct Strings<'a> {
    history: &'a History,
    deadline: &'a Deadline<'a>,
    spans: Vec<Span<Access<'a>>>,
    /// The index of the operation that wrote each text.
    writers: HashMap<&'a [u8], usize, FxBuildHasher>,
    /// The lengths of the written texts, without repetition.
    lengths: Vec<usize>,
}

/// An answer that no order can explain.
struct Impossible;

/// Decides a string; `None` if its texts are not as required, or time has run out.
pub(in crate::checker) fn decide(
    history: &History,
    ids: &[OperationId],
    deadline: &Deadline<'_>,
) -> Option<Found> {
    let strings = Strings::of(history, ids, deadline)?;
    match strings.order(FOREVER) {
        Ok(order) => Some(Found::Order(order)),
        Err(Impossible) => strings.first_failing_return().map(Found::BrokenBy),
    }
}

impl<'a> Strings<'a> {
    fn of(history: &'a History, ids: &[OperationId], deadline: &'a Deadline<'_>) -> Option<Self> {
        let mut spans = Vec::with_capacity(ids.len());
        for &id in deadline.limit(ids) {
            let operation = history.operation(id);
            spans.extend(Span::of(Access::read(&operation, history.values())?, id, operation.order));
        }
        spans.sort_unstable_by_key(|span| span.call);
        let writers = HashMap::default();
        let lengths = Vec::new();
        let mut strings = Self { history, deadline, spans, writers, lengths };
        strings.find_writers()?;
        (!deadline.has_passed()).then_some(strings)
    }

    /// `None` if a text is empty, was written twice, or ends with another one.
    fn find_writers(&mut self) -> Option<()> {
        for (index, span) in self.spans.iter().enumerate() {
            let Access { f, text, .. } = span.op;
            if f == Function::Get {
                continue;
            }
            if text.is_empty() || self.writers.insert(text, index).is_some() {
                return None;
            }
            if !self.lengths.contains(&text.len()) {
                self.lengths.push(text.len());
            }
        }
        self.writers.keys().all(|text| self.last_writer(&text[1..]).is_none()).then_some(())
    }

    /// The index of the operation that wrote the end of `string`.
    fn last_writer(&self, string: &[u8]) -> Option<usize> {
        let ends = self.lengths.iter().filter_map(|&length| string.len().checked_sub(length));
        ends.filter_map(|start| self.writers.get(&string[start..])).copied().next()
    }

    /// The first operation at whose return no order was left.
    fn first_failing_return(&self) -> Option<OperationId> {
        let mut returned: Vec<&Span<Access<'_>>> =
            self.spans.iter().filter(|span| span.ret != FOREVER).collect();
        returned.sort_unstable_by_key(|span| span.ret);
        let first = returned.partition_point(|span| self.order(span.ret).is_ok());
        let span = returned.get(first)?;
        if self.deadline.has_passed() { None } else { Some(span.id) }
    }

    /// The order of the operations, as if nothing had happened after the event `end`.
    fn order(&self, end: u32) -> Result<Vec<OperationId>, Impossible> {
        let initial = self.history.values().find_str("").unwrap_or(Symbol::NULL);
        let spans = self.as_register(initial, end)?;
        let table = &mut ClusterTable::default();
        let narrator = Narrator::new(self.history);
        match registers::decide(&spans, initial, table, narrator, self.deadline) {
            Special::Order(order) => Ok(order),
            // It does not apply only if time has run out.
            Special::Broken(_) | Special::NotApplicable => Err(Impossible),
        }
    }

    /// The operations until `end` as those of a register.
    fn as_register(&self, initial: Symbol, end: u32) -> Result<Vec<Span<RegisterOp>>, Impossible> {
        let before = self.strings_before(end)?;
        let value =
            |string: &[u8]| self.last_writer(string).map_or(initial, |index| self.spans[index].op.symbol);
        let mut spans = Vec::with_capacity(self.spans.len());
        for (span, before) in self.deadline.limit(self.spans.iter().zip(before)) {
            let has_returned = span.ret <= end;
            let op = match (span.op.f, before) {
                (Function::Get, _) if !has_returned => continue,
                (Function::Get, _) => RegisterOp::Read(value(span.op.text)),
                (Function::Append, Some(before)) => {
                    RegisterOp::Cas { from: value(before), to: span.op.symbol }
                }
                (_, _) => RegisterOp::Write(span.op.symbol),
            };
            let Span { id, call, ret, necessity, .. } = *span;
            if call < end {
                let (ret, necessity) =
                    if has_returned { (ret, necessity) } else { (FOREVER, Necessity::May) };
                spans.push(Span { op, id, call, ret, necessity });
            }
        }
        Ok(spans)
    }

    /// For each operation the string to which it added its text, if an answer until `end` shows that.
    fn strings_before(&self, end: u32) -> Result<Vec<Option<&'a [u8]>>, Impossible> {
        let mut before = vec![None; self.spans.len()];
        let answers = self.spans.iter().filter(|span| span.op.f == Function::Get && span.ret <= end);
        for answer in self.deadline.limit(answers) {
            self.split(answer.op.text, &mut before)?;
        }
        Ok(before)
    }

    /// Splits an answer into the texts that were written.
    fn split(&self, answer: &'a [u8], before: &mut [Option<&'a [u8]>]) -> Result<(), Impossible> {
        let mut string = answer;
        while !string.is_empty() {
            let writer = self.last_writer(string).ok_or(Impossible)?;
            let Access { f, text, .. } = self.spans[writer].op;
            let rest = &string[..string.len() - text.len()];
            match before[writer] {
                Some(known) if known == rest => return Ok(()),
                None if f == Function::Append || rest.is_empty() => before[writer] = Some(rest),
                Some(_) | None => return Err(Impossible),
            }
            string = rest;
        }
        Ok(())
    }
}

impl<'a> Access<'a> {
    /// `None` if it is not an operation on a string.
    fn read(operation: &Operation<'_>, values: &'a Values) -> Option<Reading<Self>> {
        let f = operation.f;
        let access = |datum: Datum<'_>| match datum {
            Datum::One(symbol) => Some(Self { f, symbol, text: values.text(symbol)?.as_bytes() }),
            Datum::Many(_) => None,
        };
        Some(match (f, operation.ending) {
            (Function::Get, Ending::Ok(answer)) => Reading::Must(access(answer)?),
            (Function::Get, _) | (Function::Put | Function::Append, Ending::Fail { .. }) => Reading::Nothing,
            (Function::Put | Function::Append, Ending::Ok(_)) => Reading::Must(access(operation.value)?),
            (Function::Put | Function::Append, _) => Reading::May(access(operation.value)?),
            _ => return None,
        })
    }
}
