//! Brings the values in replies into the form that the workloads sent them in, for client programs and Maelstrom's programs alike.

use contract::{MALFORMED_REPLY, Object};
use histories::Outcome;
use serde_json::{Value, json};

/// The access of a transaction that waits.
const WAIT: &str = "wait";

/// The longest part of a reply that is shown, in characters.
const SHOWN_MAX: usize = 200;

/// Many databases return numbers as strings, and null for an empty list.
pub(crate) fn normalized(value: Value, object: Object) -> Value {
    match (object, value) {
        (Object::List | Object::Set, Value::Null) => json!([]),
        (Object::Text, Value::Null) => json!(""),
        (Object::Counter, Value::Null) => json!(0),
        (Object::Text | Object::List | Object::Own, value) => value,
        (Object::Set | Object::Database, Value::Array(items)) => items.into_iter().map(integer).collect(),
        (_, value) => integer(value),
    }
}

/// The integer that a string spells, such as `"5"` or `"5.0"`. Any other value stays as it is.
pub(crate) fn integer(value: Value) -> Value {
    let Value::String(text) = &value else { return value };
    if let Ok(number) = text.parse::<i64>() {
        return json!(number);
    }
    match contract::json::parse(text.as_bytes()) {
        Ok(number) if number.is_i64() => number,
        _ => value,
    }
}

/// What a transaction reads and writes, without its waits.
pub(crate) fn accesses(transaction: &Value) -> impl Iterator<Item = &Value> {
    transaction.as_array().into_iter().flatten().filter(|access| access[0] != WAIT)
}

/// The values that the reads in `request` returned, put into `transaction`. That is the same transaction with the workload's own keys.
/// The reply is malformed if it has other accesses than the request.
pub(crate) fn transaction(transaction: &Value, request: &Value, reply: &Value) -> Outcome {
    let is_same = |(asked, answered): (&Value, &Value)| {
        // A client program need not repeat the value that it wrote.
        let has_same_value =
            asked[0] == "r" || answered[2].is_null() || asked[2] == integer(answered[2].clone());
        let has_same_key = asked[1] == answered[1] || asked[1] == integer(answered[1].clone());
        asked[0] == answered[0] && has_same_key && has_same_value
    };
    let fits = reply.is_array()
        && accesses(request).count() == accesses(reply).count()
        && accesses(request).zip(accesses(reply)).all(is_same);
    if !fits {
        let request = shown(request);
        let reply = shown(reply);
        return malformed(&format!(
            "has different accesses than the transaction: {reply} instead of {request}"
        ));
    }
    let completed = accesses(transaction).zip(accesses(reply)).map(|(asked, answered)| {
        if asked[0] == "r" {
            json!([asked[0], asked[1], normalized_read(&answered[2])])
        } else {
            asked.clone()
        }
    });
    Outcome::Ok(completed.collect())
}

fn normalized_read(value: &Value) -> Value {
    normalized(value.clone(), Object::Database)
}

/// The outcome of an operation whose reply does not fit its request. `difference` continues the sentence "the reply ..".
pub(crate) fn malformed(difference: &str) -> Outcome {
    Outcome::Info { error: format!("{MALFORMED_REPLY}{difference}") }
}

/// `value` as JSON, cut off if it is long.
pub(crate) fn shown(value: &Value) -> String {
    let text = value.to_string();
    match text.char_indices().nth(SHOWN_MAX) {
        Some((end, _)) => format!("{}..", &text[..end]),
        None => text,
    }
}
