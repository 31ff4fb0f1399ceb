//! Translates the operations of a workload to Maelstrom's messages, and their replies to outcomes.

use contract::client::NOT_OFFERED;
use contract::{ClientsConfig, Object};
use histories::history::PRECONDITION_FAILED;
use histories::{Function, Invocation, Outcome};
use serde_json::{Map, Value, json};

use super::message::{Body, body};
use super::schema;
use crate::reply::{self, accesses};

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
pub fn request(object: Object, invocation: &Invocation) -> Map<String, Value> {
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

/// A request that a custom workload makes. An argument without a name gets the one that Maelstrom's workloads give it.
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
pub fn outcome(config: ClientsConfig, invocation: &Invocation, answer: &Map<String, Value>) -> Outcome {
    let request = request(config.object, invocation);
    let asked = text(&request["type"]);
    let expected = format!("{asked}_ok");
    match answer.get("type").and_then(Value::as_str) {
        Some("error") => return failure(invocation.f, &asked, answer),
        Some(message) if message == expected => {}
        _ => {
            let message = reply::shown(answer.get("type").unwrap_or(&Value::Null));
            let answer = reply::shown(&json!(answer));
            return reply::malformed(&format!("has the type {message} instead of \"{expected}\": {answer}"));
        }
    }
    let outcome = match (config.object, invocation.f) {
        (Object::Own, _) => {
            let by_schema = config.maelstrom_schema.and_then(|name| schema::result(name, &asked, answer));
            by_schema.unwrap_or_else(|| Ok(only_field(&asked, answer))).map(Outcome::Ok)
        }
        (object, Function::Read) => {
            schema::field(answer, "value").map(|value| Outcome::Ok(reply::normalized(value.clone(), object)))
        }
        (_, Function::Txn) => schema::field(answer, "txn")
            .map(|txn| reply::transaction(&invocation.value, &request["txn"], txn)),
        _ => Ok(Outcome::Ok(invocation.value.clone())),
    };
    outcome.unwrap_or_else(|difference| reply::malformed(&difference))
}

/// An error with a code of the protocol. Some codes say that the operation has surely not taken effect.
fn failure(f: Function, asked: &str, answer: &Body) -> Outcome {
    let code = answer.get("code").and_then(Value::as_u64);
    let message = answer.get("text").map(text).unwrap_or_default();
    let error = code.map_or_else(
        || format!("error without a code: {message}"),
        |code| format!("error {code}: {message}"),
    );
    match (f, code) {
        (Function::Read, Some(20)) => Outcome::Ok(Value::Null),
        (_, Some(20 | 22)) if asked == Function::Cas.name() => {
            Outcome::Fail { error: PRECONDITION_FAILED.to_owned(), saw: None }
        }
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

    use contract::client::ObjectSet;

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
        assert_eq!(super::outcome(config(object, None), &invocation, &body(answer)), outcome);
    }

    fn config(object: Object, maelstrom_schema: Option<&'static str>) -> ClientsConfig {
        let locks = contract::Locks::Returned;
        ClientsConfig {
            concurrency: 1,
            object,
            flaw: None,
            isolation: None,
            locks,
            maelstrom_schema,
            hung_after: None,
            mixed_objects: ObjectSet::EMPTY,
        }
    }

    #[test]
    fn a_reply_that_differs_from_the_schema_says_how() {
        let check = |workload, request: &str, reply: Value, difference: &str| {
            let invocation =
                Invocation { process: Process(0), f: Function::Txn, key: request.into(), value: json!(1) };
            let outcome = outcome(config(Object::Own, Some(workload)), &invocation, &body(reply));
            let expected = format!("{}{difference}", contract::MALFORMED_REPLY);
            assert!(
                matches!(&outcome, Outcome::Info { error } if error.starts_with(&expected)),
                "{outcome:?}"
            );
        };
        check("echo", "echo", json!({"type": "echo_ok", "pong": 1}), "has no field `echo`");
        check("echo", "echo", json!({"type": "banana"}), r#"has the type "banana" instead of "echo_ok""#);
        check("echo", "echo", json!({"echo": 1}), "has the type null");
        check("broadcast", "read", json!({"type": "read_ok", "value": []}), "has no field `messages`");
        check("g-counter", "read", json!({"type": "read_ok", "value": 1.5}), "has 1.5 in the field `value`");
        check("kafka", "poll", json!({"type": "poll_ok", "msgs": {"k": [7]}}), r#"has {"k":[7]} in the"#);
        check("unique-ids", "generate", json!({"type": "generate_ok", "id": null}), "has null in the field");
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
        let asked = json!([["r", 1, null]]);
        let wrong = reply::transaction(&asked, &asked, &json!([["r", 2, [4]]]));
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
