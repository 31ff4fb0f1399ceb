//! Finds the replies that do not fit their requests: another type, a missing field, or other accesses than the transaction had.
//!
//! A client that notices this reports an unknown outcome, so no checker looks at the operation. A read of the wrong type shows only
//! beside the other reads of the run.

use contract::{MALFORMED_REPLY, Object};
use histories::history::Ending;
use histories::values::{Datum, Symbol};
use histories::{Anomaly, Function, History, Operation};
use record::story::FINDINGS_PER_KIND_MAX;
use report::wording::Violation;

/// One anomaly for each malformed reply in `history`.
pub fn replies(history: &History) -> Vec<Anomaly> {
    history
        .operations()
        .iter()
        .filter_map(|operation| anomaly(&operation))
        .take(FINDINGS_PER_KIND_MAX)
        .collect()
}

fn anomaly(operation: &Operation<'_>) -> Option<Anomaly> {
    let Ending::Info { error } = operation.ending else { return None };
    let difference = error.strip_prefix(MALFORMED_REPLY)?;
    Some(Violation::MalformedReply { operation: *operation, difference }.anomaly(None))
}

/// The type of the value that a read returns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ValueType {
    List,
    Number,
    Text,
    Other,
}

impl ValueType {
    /// The type that reads of `object` return. `None` where the workload does not fix one.
    const fn read_from(object: Object) -> Option<Self> {
        match object {
            Object::List | Object::Set => Some(Self::List),
            Object::Register | Object::Counter => Some(Self::Number),
            Object::Text => Some(Self::Text),
            Object::Queue | Object::Lock | Object::Database | Object::Own => None,
        }
    }

    /// `None` unless `operation` is a read that returned something. A client's null stands for any empty object.
    fn of_read(operation: &Operation<'_>, history: &History) -> Option<Self> {
        if !matches!(operation.f, Function::Read | Function::Get) {
            return None;
        }
        let values = history.values();
        match operation.answer()? {
            Datum::One(Symbol::NULL) | Datum::Many([]) => None,
            Datum::Many(_) => Some(Self::List),
            Datum::One(value) if values.text(*value) == Some("") => None,
            Datum::One(value) if values.is_text(*value) => Some(Self::Text),
            Datum::One(value) if values.int(*value).is_some() => Some(Self::Number),
            Datum::One(_) => Some(Self::Other),
        }
    }

    const fn in_words(self) -> &'static str {
        match self {
            Self::List => "a list",
            Self::Number => "a number",
            Self::Text => "a string",
            Self::Other => "another value",
        }
    }
}

/// One anomaly for each read of an `object` that returned another type than the workload has, while other reads returned the right
/// one. So the client converts values correctly, and has got the reply to another request.
pub(super) fn reads_of_wrong_type(history: &History, object: Object) -> Vec<Anomaly> {
    let Some(expected) = ValueType::read_from(object) else { return Vec::new() };
    let mut has_right_read = false;
    let mut wrong_reads = Vec::new();
    for operation in history.operations().iter() {
        match ValueType::of_read(&operation, history) {
            Some(found) if found == expected => has_right_read = true,
            Some(found) if wrong_reads.len() < FINDINGS_PER_KIND_MAX => wrong_reads.push((operation, found)),
            Some(_) | None => {}
        }
    }
    if !has_right_read {
        return Vec::new();
    }
    wrong_reads.into_iter().map(|(operation, found)| wrong_type(operation, found, expected)).collect()
}

/// Says that no read of an `object` has returned the type that the workload has. The client then fails to convert the replies.
pub(super) fn unconverted_reads(history: &History, object: Object) -> Option<String> {
    let expected = ValueType::read_from(object)?;
    let mut types = history.operations().iter().filter_map(|read| ValueType::of_read(&read, history));
    let first = types.next()?;
    (first != expected && types.all(|found| found != expected)).then(|| {
        format!(
            "reads return {}, but the workload needs {}; `tribunal try` shows what the client makes of a reply",
            first.in_words(),
            expected.in_words()
        )
    })
}

fn wrong_type(operation: Operation<'_>, found: ValueType, expected: ValueType) -> Anomaly {
    let difference = format!(
        "is {}, but other reads returned {}; it may be the reply to another request",
        found.in_words(),
        expected.in_words()
    );
    Violation::MalformedReply { operation, difference: &difference }.anomaly(None)
}

#[cfg(test)]
mod tests {
    use histories::Outcome;
    use serde_json::{Value, json};

    use super::*;
    use crate::fixtures::history;

    fn check(object: Object, [first, second]: [Value; 2], expected: usize) {
        let history = history([
            ([1, 2], 0, Function::Read, "k", Value::Null, Outcome::Ok(first)),
            ([3, 4], 0, Function::Read, "k", Value::Null, Outcome::Ok(second)),
        ]);
        assert_eq!(reads_of_wrong_type(&history, object).len(), expected);
    }

    #[test]
    fn a_read_of_another_type_than_the_others_is_a_violation() {
        check(Object::List, [json!(["t1"]), json!(2)], 1);
        check(Object::Set, [json!("OK"), json!([1])], 1);
        check(Object::Register, [json!(1), json!([1])], 1);
        check(Object::Counter, [json!(1), json!(true)], 1);
        check(Object::Text, [json!("x 0 0 y"), json!(7)], 1);
    }

    #[test]
    fn a_client_that_always_returns_another_type_shows_no_violation() {
        check(Object::List, [json!("t1"), json!("t1 t2")], 0);
        check(Object::List, [json!([]), json!("t1")], 0);
    }

    #[test]
    fn a_client_that_never_returns_the_right_type_is_named() {
        let read = |answer| ([1, 2], 0, Function::Read, "k", Value::Null, Outcome::Ok(answer));
        let why = unconverted_reads(&history([read(json!(7))]), Object::List).unwrap();
        assert!(why.starts_with("reads return a number, but the workload needs a list"), "{why}");
        assert_eq!(unconverted_reads(&history([read(json!([7]))]), Object::List), None);
    }

    #[test]
    fn an_empty_object_has_any_type() {
        check(Object::Register, [json!(1), Value::Null], 0);
    }
}
