//! How the operations of a workload are called in messages, and what the answers mean.

use contract::Object;
use histories::{Function, Invocation, Outcome};
use serde_json::{Map, Value, json};

use super::message::{Body, body};
use crate::client::NOT_OFFERED;

/// The access of a transaction that waits.
const WAIT: &str = "wait";

/// The error of a compare-and-set that found another value.
const PRECONDITION_FAILED: &str = "precondition-failed";

/// The fields that every answer may have.
const COMMON: [&str; 3] = ["type", "msg_id", "in_reply_to"];

/// Maelstrom's requests, each with a field that has its answer.
const ANSWERS: [(&str, &str); 7] = [
    ("echo", "echo"),
    ("generate", "id"),
    ("read", "messages"),
    ("read", "value"),
    ("send", "offset"),
    ("poll", "msgs"),
    ("list_committed_offsets", "offsets"),
];

/// Numbers of keys that are not called `k1`, `k2`, ... begin here.
const OTHER_KEYS: u64 = 1_000_000;

/// The request for an operation.
pub(super) fn request(object: Object, invocation: &Invocation) -> Body {
    let Invocation { f, key, value, .. } = invocation;
    match (object, f) {
        (Object::Own, _) => own(&key.0, value),
        (_, Function::Cas) => {
            body(json!({"type": "cas", "key": number(&key.0), "from": value[0], "to": value[1]}))
        }
        (_, Function::Write) => body(json!({"type": "write", "key": number(&key.0), "value": value})),
        (_, Function::Txn) => {
            let accesses = accesses(value).map(|access| json!([access[0], number_of(&access[1]), access[2]]));
            body(json!({"type": "txn", "txn": accesses.collect::<Vec<Value>>()}))
        }
        (_, f) => body(json!({"type": f.name(), "key": number(&key.0)})),
    }
}

/// A request that a workload of the user's own makes. An argument without a name gets the one that Maelstrom's workloads give it.
fn own(name: &str, value: &Value) -> Body {
    let mut request = Map::from_iter([("type".to_owned(), json!(name))]);
    match value {
        Value::Object(fields) => request.extend(fields.clone()),
        Value::Null => {}
        value => {
            let field = match name {
                "broadcast" => "message",
                "add" => "element",
                "echo" => "echo",
                _ => "value",
            };
            request.insert(field.to_owned(), value.clone());
        }
    }
    request
}

/// What an `answer` says about an operation.
pub(super) fn outcome(object: Object, invocation: &Invocation, answer: &Body) -> Outcome {
    let request = request(object, invocation);
    let (asked, said) = (text(&request["type"]), answer.get("type").map(text).unwrap_or_default());
    if said == "error" {
        return failure(invocation.f, answer);
    }
    if said != format!("{asked}_ok") {
        return Outcome::Info { error: format!("the answer to `{asked}` was {}", json!(answer)) };
    }
    match (object, invocation.f) {
        (Object::Own, _) => Outcome::Ok(only_field(&asked, answer)),
        (_, Function::Read) => Outcome::Ok(answer.get("value").cloned().unwrap_or_default()),
        (_, Function::Txn) => transaction(&invocation.value, answer.get("txn").unwrap_or(&Value::Null)),
        _ => Outcome::Ok(invocation.value.clone()),
    }
}

/// An error with a code of the protocol. Some codes say that the operation has surely not taken effect.
fn failure(f: Function, answer: &Body) -> Outcome {
    let code = answer.get("code").and_then(Value::as_u64);
    let said = answer.get("text").map(text).unwrap_or_default();
    let error = code.map_or_else(|| said.clone(), |code| format!("error {code}: {said}"));
    match (f, code) {
        (Function::Read, Some(20)) => Outcome::Ok(Value::Null),
        (Function::Cas, Some(20 | 22)) => Outcome::Fail { error: PRECONDITION_FAILED.to_owned(), saw: None },
        (_, Some(10)) => Outcome::Fail { error: NOT_OFFERED.to_owned(), saw: None },
        (_, Some(1 | 11 | 12 | 14 | 20 | 21 | 22 | 30)) => Outcome::Fail { error, saw: None },
        _ => Outcome::Info { error },
    }
}

/// What the answer to the request `asked` says. Many programs add fields that Maelstrom's own workloads do not read.
fn only_field(asked: &str, answer: &Body) -> Value {
    let known = ANSWERS.iter().filter(|(request, _)| *request == asked);
    if let Some(value) = known.filter_map(|(_, field)| answer.get(*field)).find(|value| !value.is_null()) {
        return value.clone();
    }
    let fields = answer.iter().filter(|(name, _)| !COMMON.contains(&name.as_str()));
    let fields: Map<String, Value> = fields.map(|(name, value)| (name.clone(), value.clone())).collect();
    match fields.len() {
        0 | 1 => fields.into_iter().next().map(|(_, value)| value).unwrap_or_default(),
        _ => Value::Object(fields),
    }
}

/// A transaction with what it has read, if the answer has the same accesses.
fn transaction(asked: &Value, answer: &Value) -> Outcome {
    let answered = answer.as_array().map(Vec::as_slice).unwrap_or_default();
    let is_same = |asked: &Value, answer: &Value| {
        asked[0] == answer[0]
            && json!(number_of(&asked[1])) == answer[1]
            && (asked[0] == "r" || asked[2] == answer[2])
    };
    if accesses(asked).count() != answered.len()
        || !accesses(asked).zip(answered).all(|(asked, answer)| is_same(asked, answer))
    {
        return Outcome::Info { error: format!("the answer to {asked} was {answer}") };
    }
    let filled = accesses(asked).zip(answered).map(|(asked, answer)| json!([asked[0], asked[1], answer[2]]));
    Outcome::Ok(filled.collect())
}

/// What a transaction reads and writes. It cannot be kept open.
fn accesses(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten().filter(|access| access[0] != WAIT)
}

fn number_of(key: &Value) -> u64 {
    number(key.as_str().unwrap_or_default())
}

/// Programs expect numbers as keys.
fn number(key: &str) -> u64 {
    let begin = key.trim_end_matches(|char: char| char.is_ascii_digit());
    let number = key[begin.len()..].parse().unwrap_or(0);
    if begin == "k" { number } else { OTHER_KEYS + number }
}

fn text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

#[cfg(test)]
mod tests {
    use histories::Process;

    use super::*;

    /// An operation becomes `request`, and `answer` becomes `outcome`.
    fn check(
        object: Object,
        (f, key, value): (Function, &str, Value),
        expected: Value,
        answer: Value,
        outcome: Outcome,
    ) {
        let invocation = Invocation { process: Process(0), f, key: key.into(), value };
        assert_eq!(json!(request(object, &invocation)), expected);
        assert_eq!(super::outcome(object, &invocation, &body(answer)), outcome);
    }

    #[test]
    fn registers_are_a_key_value_store() {
        let check = |f, value, request, answer, outcome| {
            check(Object::Register, (f, "k3", value), request, answer, outcome);
        };
        let read = json!({"type": "read", "key": 3});
        let found = json!({"type": "read_ok", "value": 7});
        check(Function::Read, json!(null), read.clone(), found, Outcome::Ok(json!(7)));
        let missing = json!({"type": "error", "code": 20});
        check(Function::Read, json!(null), read, missing, Outcome::Ok(json!(null)));
        let mismatch = Outcome::Fail { error: PRECONDITION_FAILED.into(), saw: None };
        let cas = json!({"type": "cas", "key": 3, "from": 1, "to": 2});
        check(Function::Cas, json!([1, 2]), cas, json!({"type": "error", "code": 22}), mismatch);
        let write = json!({"type": "write", "key": 3, "value": 1});
        let unknown = Outcome::Info { error: "error 13: crash".into() };
        let crash = json!({"type": "error", "code": 13, "text": "crash"});
        check(Function::Write, json!(1), write, crash, unknown);
    }

    #[test]
    fn transactions_keep_their_keys() {
        let asked = json!([["r", "k1", null], ["wait", 9, null], ["append", "own2", 5]]);
        let request = json!({"type": "txn", "txn": [["r", 1, null], ["append", 1_000_002, 5]]});
        let answer = json!({"type": "txn_ok", "txn": [["r", 1, [4]], ["append", 1_000_002, 5]]});
        let outcome = Outcome::Ok(json!([["r", "k1", [4]], ["append", "own2", 5]]));
        check(Object::Database, (Function::Txn, "k1", asked), request, answer, outcome);
        let wrong = transaction(&json!([["r", "k1", null]]), &json!([["r", 2, [4]]]));
        assert!(matches!(wrong, Outcome::Info { .. }));
    }

    #[test]
    fn workloads_of_the_users_own_use_maelstroms_names() {
        let check = |name, value, request, answer, outcome| {
            check(Object::Own, (Function::Txn, name, value), request, answer, Outcome::Ok(outcome));
        };
        let broadcast = json!({"type": "broadcast", "message": 5});
        check("broadcast", json!(5), broadcast, json!({"type": "broadcast_ok"}), json!(null));
        let read = json!({"type": "read_ok", "in_reply_to": 3, "messages": [5]});
        check("read", json!(null), json!({"type": "read"}), read, json!([5]));
        let send = json!({"type": "send", "key": "a", "msg": 9});
        let sent = json!({"type": "send_ok", "offset": 2, "msgs": null});
        check("send", json!({"key": "a", "msg": 9}), send, sent, json!(2));
        let pair = json!({"type": "swap_ok", "old": 1, "new": 2});
        check("swap", json!(2), json!({"type": "swap", "value": 2}), pair, json!({"old": 1, "new": 2}));
    }
}
