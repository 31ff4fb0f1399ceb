//! What the answers of a history show about the promises that a workload can name.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Add;
use std::time::Duration;

use histories::history::{Ending, Operation, Time};
use histories::journal::Index;
use histories::{Anomaly, AnomalyKind, History, plain};
use serde_json::Value;

use super::amount::Amount;
use crate::transactions::text;

/// The longest value that is shown, in characters.
const SHOWN_MAX: usize = 80;

/// What breaks a promise. `Err` has the reason why the answers show nothing about it.
pub(super) type Found = Result<Vec<Anomaly>, String>;

/// An operation that was answered, with its argument and answer.
pub(super) struct Answered<'a> {
    operation: Operation<'a>,
    argument: Value,
    answer: Value,
}

/// The operations called `f` that were answered, in the order of their calls.
pub(super) fn answered<'a>(history: &'a History, f: &str) -> Vec<Answered<'a>> {
    let values = history.values();
    let answered = named(history, f).filter_map(|operation| {
        let answer = values.json(operation.answer()?);
        Some(Answered { argument: values.json(operation.value), answer, operation })
    });
    answered.collect()
}

fn named<'a>(history: &'a History, f: &str) -> impl Iterator<Item = Operation<'a>> {
    history.operations().iter().filter(move |operation| operation.key.is_some_and(|key| *key.0 == *f))
}

/// The answered operations called `f` that came after the last of `additions`, and after a rest of all clients for the time `settle`.
pub(super) fn settled<'a>(
    history: &'a History,
    f: &str,
    additions: &[Answered<'_>],
    settle: Duration,
) -> Vec<Answered<'a>> {
    let last = additions.iter().filter_map(|addition| addition.operation.completed).max();
    let calls: Vec<Time> = history.operations().iter().map(|operation| operation.call).collect();
    let rests = calls.windows(2).filter(|calls| settle <= Duration::from_nanos(calls[1].0 - calls[0].0));
    let first = rests.map(|calls| calls[1]).find(|call| last.is_some_and(|last| last < *call));
    let is_late = |read: &Answered<'_>| first.is_some_and(|first| first <= read.operation.call);
    answered(history, f).into_iter().filter(is_late).collect()
}

/// The arguments of the operations called `f` that may have taken effect, although nobody knows.
pub(super) fn unknown(history: &History, f: &str) -> Vec<Value> {
    let unknown =
        named(history, f).filter(|it| matches!(it.ending, Ending::Info { .. } | Ending::Unfinished));
    unknown.map(|operation| history.values().json(operation.value)).collect()
}

/// Answers whose numbers have another sum than those of the answer before. An answer without any number has the sum 0.
pub(super) fn changed_totals(reads: &[Answered<'_>]) -> Found {
    let totals: Vec<Option<Amount>> = reads.iter().map(|read| Amount::total(&read.answer)).collect();
    if reads.len() < 2 || totals.iter().all(Option::is_none) {
        return Err("fewer than two answers have numbers".to_owned());
    }
    let total = |place: usize| totals[place].unwrap_or_default();
    let changes = (1..reads.len()).filter(|place| total(*place) != total(place - 1));
    let anomaly = |place: usize| {
        let [before, after] = [&reads[place - 1], &reads[place]];
        let (now, was) = (total(place), total(place - 1));
        let sentence = format!(
            "{after} returned {}, which is {now} in all; {before} had returned {was} in all",
            after.said()
        );
        broken_by(&[before, after], sentence)
    };
    Ok(changes.map(anomaly).collect())
}

/// Answers that another operation had before. `7` and `"7"` are the same answer.
pub(super) fn repeated(operations: &[Answered<'_>]) -> Found {
    let answers: Vec<&Answered<'_>> =
        operations.iter().filter(|operation| !operation.answer.is_null()).collect();
    if answers.len() < 2 {
        return Err("fewer than two operations returned a value".to_owned());
    }
    let mut seen: BTreeMap<String, &Answered<'_>> = BTreeMap::new();
    let mut anomalies = Vec::new();
    for operation in answers {
        if let Some(first) = seen.insert(text(&operation.answer), operation) {
            let sentence = format!("{first} and {operation} both returned {}", operation.said());
            anomalies.push(broken_by(&[first, operation], sentence));
        }
    }
    Ok(anomalies)
}

/// Answers that are smaller than one that had come before their operation was called. Only operations with the same argument are compared.
pub(super) fn shrunk(mut reads: Vec<Answered<'_>>) -> Found {
    if reads.iter().filter(|read| read.number().is_some()).count() < 2 {
        return Err("fewer than two answers are numbers".to_owned());
    }
    reads.sort_by_key(|read| read.operation.completed);
    let mut by_argument: BTreeMap<String, Vec<&Answered<'_>>> = BTreeMap::new();
    let mut anomalies = Vec::new();
    for read in &reads {
        // The greatest answer until each moment, in the order of time.
        let greatest = by_argument.entry(read.argument.to_string()).or_default();
        let before = greatest.partition_point(|other| other.operation.completed < Some(read.operation.call));
        if let Some(earlier) = before.checked_sub(1).map(|place| greatest[place])
            && read.number() < earlier.number()
        {
            let (now, was) = (read.said(), earlier.said());
            let sentence =
                format!("{read} returned {now} although {earlier} had returned {was} before it was called");
            anomalies.push(broken_by(&[earlier, read], sentence));
        }
        if greatest.last().is_none_or(|last| last.number() < read.number()) {
            greatest.push(read);
        }
    }
    Ok(anomalies)
}

/// Additions that are missing in one of the [`settled`] `reads`. `7` and `"7"` are the same value.
pub(super) fn lost(additions: &[Answered<'_>], reads: &[Answered<'_>]) -> Found {
    let mut anomalies = Vec::new();
    for read in at_least_one(reads)? {
        let items = read.items()?;
        let missing: Vec<&Answered<'_>> =
            additions.iter().filter(|addition| !items.contains(&text(&addition.argument))).collect();
        if let Some(first) = missing.first() {
            let (count, all, value) = (missing.len(), additions.len(), shown(&first.argument));
            let sentence =
                format!("{read} lacks {count} of {all} acknowledged values, among them {value} of {first}");
            anomalies.push(broken_by(&[first, read], sentence));
        }
    }
    Ok(anomalies)
}

/// The [`settled`] `reads` that return another sum than that of all additions. Those of unknown outcome may be part of it.
pub(super) fn wrong_sums(additions: &[Answered<'_>], unknown: &[Value], reads: &[Answered<'_>]) -> Found {
    let reads = at_least_one(reads)?;
    let sum = |numbers: &mut dyn Iterator<Item = Amount>| numbers.fold(Amount::default(), Add::add);
    let acknowledged = sum(&mut additions.iter().filter_map(|addition| Amount::total(&addition.argument)));
    let unknown = || unknown.iter().filter_map(Amount::total);
    let least = acknowledged + sum(&mut unknown().filter(|number| *number < Amount::default()));
    let most = acknowledged + sum(&mut unknown().filter(|number| Amount::default() < *number));
    let expected = if least == most { least.to_string() } else { format!("{least} to {most}") };
    let is_wrong = |read: &&Answered<'_>| read.number().is_none_or(|number| number < least || most < number);
    Ok(reads.iter().filter(is_wrong).map(|read| read.instead_of(&expected)).collect())
}

/// Answers that differ from the argument.
pub(super) fn distorted(operations: &[Answered<'_>]) -> Found {
    if operations.is_empty() {
        return Err("no operation was answered".to_owned());
    }
    let changed = operations.iter().filter(|operation| operation.answer != operation.argument);
    Ok(changed.map(|operation| operation.instead_of(&shown(&operation.argument))).collect())
}

fn at_least_one<'a, 'b>(settled: &'a [Answered<'b>]) -> Result<&'a [Answered<'b>], String> {
    let reason = "no answer came after the last addition and the time `settle`";
    if settled.is_empty() { Err(reason.to_owned()) } else { Ok(settled) }
}

impl fmt::Display for Answered<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Operation { key, process, call: Time(ns), .. } = self.operation;
        write!(
            f,
            "the {} of process {process} at {:.3} s",
            plain(key.map_or("", |key| &key.0)),
            ns as f64 / 1e9
        )
    }
}

impl Answered<'_> {
    fn said(&self) -> String {
        shown(&self.answer)
    }

    fn instead_of(&self, expected: &str) -> Anomaly {
        broken_by(&[self], format!("{self} returned {} instead of {expected}", self.said()))
    }

    fn number(&self) -> Option<Amount> {
        Amount::of(&self.answer)
    }

    /// The elements of a list. `null` is an empty one.
    fn items(&self) -> Result<BTreeSet<String>, String> {
        match &self.answer {
            Value::Null => Ok(BTreeSet::new()),
            Value::Array(items) => Ok(items.iter().map(text).collect()),
            other => Err(format!("{self} returned {}, which is no list", shown(other))),
        }
    }
}

fn broken_by(answers: &[&Answered<'_>], sentence: String) -> Anomaly {
    broken(answers.iter().map(|answered| answered.operation.index).collect(), sentence)
}

/// A promise that these operations show to be broken.
pub(super) fn broken(ops: Vec<Index>, sentence: String) -> Anomaly {
    Anomaly { kind: AnomalyKind::BrokenRule, key: None, ops, sentence, at_ns: None }
}

/// `value` on one line, cut off if it is long.
pub(super) fn shown(value: &Value) -> String {
    let text = plain(&value.to_string()).to_string();
    match text.char_indices().nth(SHOWN_MAX) {
        Some((end, _)) => format!("{}..", &text[..end]),
        None => text,
    }
}
