//! Compares the checker of eventual consistency with definitions that try everything.

use std::collections::BTreeSet;

use fastrand::Rng;
use histories::checker::eventual::Eventual;
use histories::history::{Ending, History, Operation};
use histories::op::Function;
use histories::values::Datum;
use histories::{Checker, Limits, ModelName, Verdict};

use crate::cross_check::show;
use crate::generate::{Sort, random};
use crate::oracle;

/// Histories of each kind; the environment variable `HISTORIES_FUZZ` sets another number.
const HISTORIES: u64 = 1_000;

/// Whether the history is linearizable without the other reads, from the usual start and from the value that the last one returned.
fn expected(history: &History, sort: Sort) -> Option<[bool; 2]> {
    let last = last_read(history)?;
    let counts = |operation: &Operation<'_>| operation.f != Function::Read || operation.index == last.index;
    let start = oracle::start(sort.model());
    let seen = last.answer().map(|answer| history.values().json(answer)).expect("it was answered");
    Some([start, seen].map(|start| oracle::is_explained(history, sort.model(), &start, counts)))
}

/// Whether some read returned a value that nobody tried to write.
fn has_stranger(history: &History) -> bool {
    let operations = || history.operations().iter();
    let is_written = |value| operations().any(|write| write.f == Function::Write && write.value == value);
    let answers =
        operations().filter(|read| read.f == Function::Read).filter_map(|read| read.answer().copied());
    answers.filter(|answer| *answer != Datum::NULL).any(|answer| !is_written(answer))
}

/// Whether a read has returned what the changes that were called until then do not explain. A register may begin with one such value.
fn has_invented_read(history: &History) -> bool {
    let json = |datum| history.values().json(datum);
    let mut unwritten = Vec::new();
    for read in history.operations().iter().filter(|read| read.f == Function::Read) {
        let Some(answer) = read.answer().map(|answer| json(*answer)) else { continue };
        let called = history.operations().iter().filter(|change| !read.precedes(change));
        let changes = Vec::from_iter(called.filter_map(|change| match change.f {
            Function::Write | Function::Append | Function::Add | Function::Inc => Some(json(change.value)),
            Function::Cas => Some(json(change.value)[1].clone()),
            _ => None,
        }));
        if ModelName::of(history) == Some(ModelName::Counter) {
            let amounts = || changes.iter().map(|amount| amount.as_i64().unwrap_or(1));
            let possible = amounts().map(|it| it.min(0)).sum::<i64>()..=amounts().map(|it| it.max(0)).sum();
            if !possible.contains(&answer.as_i64().unwrap_or(0)) {
                return true;
            }
        } else if let Some(elements) = answer.as_array() {
            if elements.iter().any(|element| !changes.contains(element)) {
                return true;
            }
        } else if !changes.contains(&answer) {
            unwritten.push(answer);
        }
    }
    unwritten.iter().any(|value| *value != unwritten[0] && !value.is_null())
}

fn last_read(history: &History) -> Option<Operation<'_>> {
    let is_answered = |read: &Operation<'_>| read.f == Function::Read && matches!(read.ending, Ending::Ok(_));
    history.operations().iter().rfind(is_answered)
}

fn is_changed_after_last_read(history: &History) -> bool {
    let last = last_read(history).expect("it was read");
    let is_change =
        |it: &Operation<'_>| !matches!(it.f, Function::Read | Function::Contains) && it.answer().is_some();
    history.operations().iter().any(|operation| is_change(&operation) && last.precedes(&operation))
}

/// Whether the last read of a counter or of a growing set shows all changes that were acknowledged before, and some of the others.
fn shows_changes(history: &History, last: &Operation<'_>) -> bool {
    let is_possible = |change: &Operation<'_>| {
        let has_effect = change.answer().is_some() || change.is_indeterminate();
        change.f != Function::Read && has_effect && !last.precedes(change)
    };
    let changes: Vec<Operation<'_>> = history.operations().iter().filter(is_possible).collect();
    let is_sure = |change: &Operation<'_>| change.answer().is_some() && change.precedes(last);
    let sure = changes.iter().enumerate().filter(|(_, change)| is_sure(change));
    let sure: u32 = sure.map(|(index, _)| 1 << index).sum();
    let answer = last.answer().map(|answer| history.values().json(answer)).expect("it was answered");
    (0..1_u32 << changes.len()).filter(|chosen| chosen & sure == sure).any(|chosen| {
        let chosen = changes.iter().enumerate().filter(|(index, _)| chosen >> index & 1 == 1);
        let values = chosen.map(|(_, change)| history.values().json(change.value));
        if let Some(elements) = answer.as_array() {
            let added: BTreeSet<String> = values.map(|value| value.to_string()).collect();
            let read: BTreeSet<String> = elements.iter().map(ToString::to_string).collect();
            added == read && read.len() == elements.len()
        } else {
            answer.as_i64() == Some(values.map(|value| value.as_i64().unwrap_or(1)).sum())
        }
    })
}

fn for_each(sort: Sort, check: impl Fn(&History, bool, [bool; 2])) {
    let asked = std::env::var("HISTORIES_FUZZ").ok().and_then(|text| text.parse().ok());
    for seed in 0..asked.unwrap_or(skipped::by_size(HISTORIES / 10, HISTORIES)) {
        let history = random(&mut Rng::with_seed(seed), sort);
        let Some(expected) = expected(&history, sort) else { continue };
        let verdict = Eventual.check(&history, &Limits::default()).verdict;
        if has_invented_read(&history) {
            assert!(matches!(verdict, Verdict::Invalid(_)), "{}", show(&history));
            continue;
        }
        if is_changed_after_last_read(&history) {
            assert!(matches!(verdict, Verdict::Unknown(_)), "{}", show(&history));
            continue;
        }
        let is_valid = match verdict {
            Verdict::Valid => true,
            Verdict::Invalid(_) => false,
            Verdict::Unknown(reason) => panic!("{sort:?} seed {seed}: {reason}\n{}", show(&history)),
        };
        check(&history, is_valid, expected);
    }
}

#[test]
fn the_last_read_of_a_counter_or_a_growing_set_is_judged_exactly() {
    for sort in [Sort::UnitCounter, Sort::Counter, Sort::GrowingSet] {
        for_each(sort, |history, is_valid, _| {
            let last = last_read(history).expect("it was judged");
            assert_eq!(is_valid, shows_changes(history, &last), "{}", show(history));
        });
    }
}

/// It may hold a value from before the history, but not always.
#[test]
fn the_last_read_of_a_register_is_judged_exactly() {
    for sort in [Sort::Register, Sort::UniqueRegister] {
        for_each(sort, |history, is_valid, [expected, from_any_start]| {
            if !has_stranger(history) {
                assert!(!expected || is_valid, "it is explained\n{}", show(history));
                assert!(expected || from_any_start || !is_valid, "it is not explained\n{}", show(history));
            }
        });
    }
}

/// The answers of additions and removals, and the order of a list, do not matter in the end.
#[test]
fn what_is_linearizable_is_eventually_consistent() {
    for sort in [Sort::MixedSet, Sort::Append, Sort::RepeatedAppend, Sort::CasRegister, Sort::UniqueCas] {
        for_each(sort, |history, is_valid, [expected, _]| {
            assert!(!expected || is_valid || has_stranger(history), "{}", show(history));
        });
    }
}
