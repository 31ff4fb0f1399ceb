//! Checks the promise that many systems make instead of linearizability: no acknowledged operation is lost in the end.
//!
//! Earlier reads may be stale, but must not return what nobody wrote. The final reads are those that the history marks as final, or else
//! the last read of each object, unless the history went on after it. In these:
//!
//! * A register must hold a value whose write may have been the last one, or its initial value if nothing was acknowledged.
//! * A list or set must contain what was added and not removed, as often as it was appended, and nothing else. The order does not matter.
//! * A counter must be the sum of the acknowledged increments and some of the others.
//!
//! Each object takes *O(n log n)*.

mod changes;
mod counter;
mod elements;
mod final_reads;
mod invented;
mod register;

use std::collections::BTreeSet;

use super::deadline::Deadline;
use super::narrator::{Narrator, Proof};
use super::{Checker, Limits, Report};
use crate::history::{History, Operation, OperationId};
use crate::model::ModelName;
use crate::op::{Function, Key};
use crate::plain;
use crate::values::{Datum, Symbol};
use crate::verdict::{Anomaly, AnomalyKind, Verdict};
use changes::Change;

/// The checker.
///
/// ```
/// use histories::checker::eventual::Eventual;
/// use histories::{Checker, History, Limits, Verdict};
///
/// let journal = r#"{"format":1,"seed":7,"test":{}}
/// {"i":0,"t":1000000000,"type":"invoke","process":0,"f":"append","key":"k","value":"a","error":null}
/// {"i":1,"t":2000000000,"type":"ok","process":0,"f":"append","key":"k","value":"a","error":null}
/// {"i":2,"t":3000000000,"type":"invoke","process":1,"f":"read","key":"k","value":null,"error":null}
/// {"i":3,"t":4000000000,"type":"ok","process":1,"f":"read","key":"k","value":[],"error":null}
/// {"i":4,"t":5000000000,"type":"invoke","process":1,"f":"read","key":"k","value":null,"error":null}
/// {"i":5,"t":6000000000,"type":"ok","process":1,"f":"read","key":"k","value":["a"],"error":null}
/// "#;
/// let history = History::parse(journal.as_bytes(), "journal.jsonl")?.history;
/// assert_eq!(Eventual.check(&history, &Limits::default()).verdict, Verdict::Valid);
/// # Ok::<(), histories::HistoryError>(())
/// ```
#[derive(Debug, Clone, Copy, Default)]
pub struct Eventual;

impl Checker for Eventual {
    fn name(&self) -> &'static str {
        "eventual"
    }

    fn check(&self, history: &History, limits: &Limits<'_>) -> Report {
        if history.was_stopped_early() {
            let reason = "the run stopped before its final reads".to_owned();
            return Report::of_objects(self.name(), vec![Verdict::Unknown(reason)]);
        }
        let objects = history.objects();
        let deadline = Deadline::of(limits);
        let adds_count = ModelName::of(history) == Some(ModelName::Counter);
        let mut verdicts = Vec::new();
        deadline.check();
        for number in deadline.limit(0..objects.len()) {
            let key = objects.key(number);
            let ids = objects.ids(number);
            verdicts.push(Object { history, key, ids, adds_count, limits, deadline: &deadline }.judge());
        }
        if verdicts.len() < objects.len() {
            let seen = verdicts.len();
            let all = objects.len();
            verdicts.push(Verdict::Unknown(format!("time ran out after {seen} of {all} keys")));
        }
        Report::of_objects(self.name(), verdicts)
    }
}

/// The operations on one object.
struct Object<'a> {
    history: &'a History,
    key: Option<&'a Key>,
    ids: &'a [OperationId],
    /// Whether `add` increments a counter.
    adds_count: bool,
    limits: &'a Limits<'a>,
    deadline: &'a Deadline<'a>,
}

/// What an object holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Content {
    Value,
    Number,
    List,
    Set,
}

/// The anomalies, or the reason why the object could not be judged.
type Found = Result<Vec<Anomaly>, String>;

/// A read of an object that may be a final one.
#[derive(Debug, Clone, Copy)]
struct LastRead<'a> {
    id: OperationId,
    call: u32,
    ret: u32,
    answer: Datum<'a>,
}

impl<'a> Object<'a> {
    /// Fewer than all if the time runs out.
    fn operations(&self) -> impl Iterator<Item = (OperationId, Operation<'a>)> {
        self.deadline.limit(self.ids).map(|&id| (id, self.history.operation(id)))
    }

    fn judge(&self) -> Verdict {
        let found = self.check();
        let unknown = |reason: &str| {
            let prefix = self.key.map_or_else(String::new, |key| format!("key {}: ", plain(&key.0)));
            Verdict::Unknown(format!("{prefix}{reason}"))
        };
        match found {
            _ if self.deadline.has_passed() => unknown("time ran out before all operations were examined"),
            Ok(anomalies) if anomalies.is_empty() => Verdict::Valid,
            Ok(anomalies) => Verdict::Invalid(anomalies),
            Err(reason) => unknown(&reason),
        }
    }

    fn check(&self) -> Found {
        let found = self.check_final_reads();
        if found.as_ref().is_ok_and(|anomalies| !anomalies.is_empty()) {
            return found;
        }
        invented::first(self)?.map_or(found, |anomaly| Ok(vec![anomaly]))
    }

    fn check_final_reads(&self) -> Found {
        let reads = final_reads::of(self)?;
        for read in &reads {
            let anomalies = self.check_read(*read)?;
            if !anomalies.is_empty() {
                return Ok(anomalies);
            }
        }
        Ok(final_reads::divergence(self, &reads).into_iter().collect())
    }

    fn check_read(&self, read: LastRead<'a>) -> Found {
        match (self.content(read.answer)?, read.answer) {
            (Content::Value, Datum::One(value)) => register::judge(self, read, value),
            (Content::Number, Datum::One(value)) => counter::judge(self, read, value),
            (content, Datum::One(Symbol::NULL)) => elements::judge(self, read, (content, &[])),
            (content, Datum::One(value)) => elements::judge(self, read, (content, &[value])),
            (content @ (Content::List | Content::Set), Datum::Many(elements)) => {
                elements::judge(self, read, (content, elements))
            }
            (Content::Value | Content::Number, Datum::Many(_)) => {
                Err("the last read returned several values, but its operations need one".to_owned())
            }
        }
    }

    /// All answered reads, in the order of their calls.
    fn reads(&self) -> impl Iterator<Item = LastRead<'a>> {
        let answered = |(id, operation): (OperationId, Operation<'a>)| {
            let is_read = matches!(operation.f, Function::Read | Function::Get);
            if !is_read {
                return None;
            }
            let answer = *operation.answer()?;
            Some(LastRead { id, call: operation.order.call, ret: operation.order.ret, answer })
        };
        self.operations().filter_map(answered)
    }

    /// What the operations say about the content. If nothing changes the object, the answer says it.
    fn content(&self, answer: Datum<'_>) -> Result<Content, String> {
        let asked: BTreeSet<Function> = self.operations().map(|(_, operation)| operation.f).collect();
        let has = |some: &[Function]| some.iter().any(|f| asked.contains(f));
        if has(&[Function::Get, Function::Put]) && has(&[Function::Append]) {
            return Err("strings that are appended to cannot be judged for eventual consistency".to_owned());
        }
        Ok(match answer {
            _ if has(&[Function::Write, Function::Cas, Function::Put]) => Content::Value,
            _ if has(&[Function::Inc]) || self.adds_count => Content::Number,
            _ if has(&[Function::Append]) => Content::List,
            _ if has(&[Function::Add, Function::Remove, Function::Contains]) => Content::Set,
            Datum::One(_) => Content::Value,
            Datum::Many(_) => Content::List,
        })
    }

    /// The operations with what they have changed, if `read` can show that.
    fn changes(&self, read: LastRead<'a>) -> impl Iterator<Item = (Change, Operation<'a>)> {
        let change = move |(id, operation)| Some((Change::seen_by(read, id, &operation)?, operation));
        self.operations().filter_map(change)
    }

    /// What a sentence calls `read`.
    fn name(&self, read: LastRead<'_>) -> &'static str {
        if self.history.is_final(&self.history.operation(read.id)) { "a final read" } else { "the last read" }
    }

    /// When the operation was called.
    fn called(&self, id: OperationId) -> String {
        Narrator::new(self.history).called(id)
    }

    fn value(&self, value: Symbol) -> String {
        Narrator::new(self.history).value(value)
    }

    fn anomaly(&self, kind: AnomalyKind, ops: &[OperationId], sentence: String) -> Anomaly {
        let anomaly = Narrator::new(self.history).anomaly(Proof { kind, ops }, sentence);
        Anomaly { key: self.key.map(ToString::to_string), ..anomaly }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Judges operations that follow each other; each is `f value answer`.
    fn check(operations: &[(&str, &str, &str)], expected: Option<(AnomalyKind, &str)>) {
        let mut journal = "{\"format\":1,\"seed\":7,\"test\":{}}\n".to_owned();
        for (position, (f, value, answer)) in operations.iter().enumerate() {
            let mut put = |index: usize, kind: &str, value: &str| {
                journal.push_str(&format!(
                    "{{\"i\":{index},\"t\":{},\"type\":\"{kind}\",\"process\":{position},\"f\":\"{f}\",\"key\":\"k\",\"value\":{value},\"error\":null}}\n",
                    index + 1
                ));
            };
            put(2 * position, "invoke", value);
            if *answer == "?" {
                put(2 * position + 1, "info", value);
            } else {
                put(2 * position + 1, "ok", answer);
            }
        }
        let history = History::parse(journal.as_bytes(), "journal").expect("it is well formed").history;
        let found = match Eventual.check(&history, &Limits::default()).verdict {
            Verdict::Valid => None,
            Verdict::Invalid(anomalies) => Some((anomalies[0].kind, anomalies[0].sentence.clone())),
            Verdict::Unknown(reason) => panic!("{reason}"),
        };
        assert_eq!(
            found.as_ref().map(|(kind, sentence)| (*kind, sentence.as_str())),
            expected,
            "{operations:?}"
        );
    }

    #[test]
    fn only_the_last_read_of_a_list_counts() {
        let a = ("append", "\"a\"", "\"a\"");
        let b = ("append", "\"b\"", "?");
        check(&[a, ("read", "null", "[]"), ("read", "null", "[\"a\"]")], None);
        check(&[a, b, ("read", "null", "[\"a\"]")], None);
        check(&[a, b, ("read", "null", "[\"b\",\"a\"]")], None);
        let lost = "1 acknowledged element is missing from the last read: a";
        check(
            &[a, ("read", "null", "[\"a\"]"), ("read", "null", "[]")],
            Some((AnomalyKind::LostAppend, lost)),
        );
        let twice = "the last read has a 2 times, but it was added 1 times at most";
        check(&[a, ("read", "null", "[\"a\",\"a\"]")], Some((AnomalyKind::DuplicateAppend, twice)));
        let phantom = "the last read has c, which was never added";
        check(&[a, ("read", "null", "[\"a\",\"c\"]")], Some((AnomalyKind::Phantom, phantom)));
    }

    #[test]
    fn an_earlier_read_may_be_stale_but_not_invented() {
        let read = |answer| ("read", "null", answer);
        let phantom = |sentence| Some((AnomalyKind::Phantom, sentence));
        let append = ("append", "1", "1");
        let never_added = phantom("a read has 7, which had not been added");
        check(&[append, read("[1,7]"), read("[1]")], never_added);
        check(&[read("[7]"), ("append", "7", "7"), read("[7]")], never_added);
        check(&[("append", "null", "?"), append, read("[1,7]"), read("[1]")], None);
        let write = ("write", "1", "1");
        let never_written = phantom("a read returned 7, which had not been written");
        check(&[read("null"), write, read("7"), read("1")], never_written);
        check(&[read("6"), write, read("7"), read("1")], never_written);
        check(&[write, read("7"), read("7"), read("1")], None);
        let inc = ("inc", "2", "2");
        let too_high = phantom("a read returned 3, but the increments until then allow only 0 to 2");
        check(&[inc, read("3"), inc, read("4")], too_high);
        check(&[inc, inc, read("0"), read("2"), read("4")], None);
    }

    #[test]
    fn a_list_has_an_element_as_often_as_it_was_appended() {
        let a = ("append", "1", "1");
        let unsure = ("append", "1", "?");
        check(&[a, a, ("read", "null", "[1,1]")], None);
        check(&[a, unsure, ("read", "null", "[1,1]")], None);
        check(&[a, unsure, ("read", "null", "[1]")], None);
        let lost = "1 acknowledged element is missing from the last read: 1";
        check(&[a, a, ("read", "null", "[1]")], Some((AnomalyKind::LostAppend, lost)));
        check(&[a, ("append", "null", "?"), ("read", "null", "[1,7]")], None);
        let phantom = "the last read has 7, which was never added";
        check(
            &[a, ("append", "null", "?"), ("read", "null", "[1,7,8]")],
            Some((AnomalyKind::Phantom, phantom)),
        );
    }

    #[test]
    fn a_set_contains_what_was_added_last() {
        let add = ("add", "1", "1");
        let remove = ("remove", "1", "1");
        check(&[add, add, ("read", "null", "[1]")], None);
        check(&[add, remove, add, ("read", "null", "[1]")], None);
        check(&[add, remove, ("read", "null", "[]")], None);
        check(&[add, ("remove", "1", "?"), add, ("read", "null", "[]")], None);
        check(&[add, ("remove", "null", "?"), ("read", "null", "[]")], None);
        let lost = "1 acknowledged element is missing from the last read: 1";
        check(&[add, remove, add, ("read", "null", "[]")], Some((AnomalyKind::LostElement, lost)));
        let returned = "the last read has 1, which had been removed";
        check(&[add, remove, ("read", "null", "[1]")], Some((AnomalyKind::Resurrected, returned)));
        let twice = "the last read has 1 2 times";
        check(&[add, add, ("read", "null", "[1,1]")], Some((AnomalyKind::DuplicateAppend, twice)));
    }

    #[test]
    fn a_counter_has_at_least_what_was_acknowledged() {
        let sure = ("inc", "2", "2");
        let unsure = ("inc", "1", "?");
        check(&[sure, unsure, ("read", "null", "0"), ("read", "null", "2")], None);
        check(&[sure, unsure, ("read", "null", "3")], None);
        let lost = "the last read returned 1; the increments acknowledged before add up to 2, and others can have added up to 1";
        check(&[sure, unsure, ("read", "null", "1")], Some((AnomalyKind::LostElement, lost)));
        check(&[("add", "2", "2"), ("add", "3", "3"), ("read", "null", "5")], None);
        check(&[("add", "2", "2"), ("add", "-3", "-3"), ("read", "null", "-1")], None);
    }

    #[test]
    fn a_counter_is_a_sum_of_increments() {
        let unsure = [("inc", "2", "?"), ("inc", "4", "?"), ("inc", "-2", "?"), ("inc", "2", "?")];
        let check =
            |count: &str, expected| check(&[&unsure[..], &[("read", "null", count)]].concat(), expected);
        ["-2", "0", "2", "4", "6", "8"].into_iter().for_each(|count| check(count, None));
        let odd = "the last read returned 3; the increments acknowledged before add up to 0, and others can have added up to 8 and subtracted up to 2";
        check("3", Some((AnomalyKind::Phantom, odd)));
    }

    #[test]
    fn a_register_ends_with_a_value_that_was_not_replaced() {
        let one = ("write", "1", "1");
        let two = ("write", "2", "2");
        check(&[one, two, ("read", "null", "1"), ("read", "null", "2")], None);
        check(&[one, two, one, ("read", "null", "1")], None);
        check(&[one, ("write", "2", "?"), ("read", "null", "1")], None);
        check(&[("write", "1", "?"), two, ("read", "null", "1")], None);
        let lost = "write 2 was acknowledged, and the last read returned 1, which is older";
        check(&[one, two, ("read", "null", "1")], Some((AnomalyKind::LostElement, lost)));
        check(&[two, one, two, ("read", "null", "1")], Some((AnomalyKind::LostElement, lost)));
        let nothing = "write 1 was acknowledged, and the last read returned null, which is older";
        check(&[one, ("read", "null", "null")], Some((AnomalyKind::LostElement, nothing)));
    }

    #[test]
    fn a_register_may_hold_a_value_from_before_the_history() {
        let old = ("read", "null", "5");
        let unsure = ("write", "1", "?");
        check(&[unsure, old], None);
        check(&[old, unsure, old], None);
        let phantom = "the last read returned 5, which was never written";
        check(&[("write", "1", "1"), old], Some((AnomalyKind::Phantom, phantom)));
        let gone = "the last read returned null, although an earlier one returned 5; neither was written";
        check(&[old, unsure, ("read", "null", "null")], Some((AnomalyKind::LostElement, gone)));
    }
}
