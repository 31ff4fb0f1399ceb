//! Parses the answers of a client program.

use contract::Object;
use histories::{Function, Invocation, Outcome};
use serde::Deserialize;
use serde_json::{Value, json};

/// The longest part of a wrong answer that is shown, in characters.
const SHOWN_MAX: usize = 200;

/// The operations whose result is what the client answers. That of the others is their argument.
const ANSWERED: [Function; 6] =
    [Function::Read, Function::Get, Function::Dequeue, Function::Contains, Function::Acquire, Function::Txn];

/// One line of a client's standard output. It has exactly one of the first three fields.
#[derive(Debug, Deserialize)]
struct Answer {
    #[serde(default, deserialize_with = "present")]
    ok: Option<Value>,
    fail: Option<String>,
    info: Option<String>,
    /// The question that it answers.
    id: Option<Value>,
    /// The name or the address of the node that has answered, if that is not the one in the question.
    node: Option<String>,
    /// The value that a failed compare-and-set found.
    saw: Option<Value>,
}

/// Tells a null value from a missing one.
fn present<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Option<Value>, D::Error> {
    Value::deserialize(deserializer).map(Some)
}

/// What a client has answered.
#[derive(Debug, PartialEq)]
pub(super) struct Reply {
    pub(super) outcome: Outcome,
    /// The name or the address of the node that has answered, if the client says it.
    pub(super) node: Option<String>,
}

/// The outcome of `invocation`, which was the question `id`, that `line` reports. The error says what else the client answered.
pub(super) fn read(line: &[u8], id: u64, invocation: &Invocation, object: Object) -> Result<Reply, String> {
    let mut answer: Result<Answer, _> = serde_json::from_slice(line);
    let node = answer.as_mut().ok().and_then(|answer| answer.node.take());
    if let Ok(Answer { id: Some(other), .. }) = &answer
        && *other != id
    {
        return Err(format!("the client answered the question {other} instead of {id}"));
    }
    let outcome = match answer {
        Ok(Answer { ok: Some(value), fail: None, info: None, .. }) => {
            let answers = ANSWERED.contains(&invocation.f);
            Outcome::Ok(if answers { plain(value, object) } else { invocation.value.clone() })
        }
        Ok(Answer { ok: None, fail: Some(error), info: None, saw, .. }) => {
            Outcome::Fail { error, saw: saw.map(|saw| plain(saw, Object::Register)) }
        }
        Ok(Answer { ok: None, fail: None, info: Some(error), .. }) => Outcome::Info { error },
        Ok(_) | Err(_) => {
            let shown: String = String::from_utf8_lossy(line).chars().take(SHOWN_MAX).collect();
            return Err(format!("the client answered {shown:?} instead of ok, fail or info"));
        }
    };
    Ok(Reply { outcome, node })
}

/// Converts a value to the workload's form: many databases return numbers as strings, and null for an empty list.
fn plain(value: Value, object: Object) -> Value {
    let number = |text: String| text.parse::<i64>().map_or_else(|_| json!(text), |number| json!(number));
    match (object, value) {
        (Object::List | Object::Set, Value::Null) => json!([]),
        (Object::Text, Value::Null) => json!(""),
        (Object::Set, Value::Array(items)) => {
            items.into_iter().map(|item| plain(item, Object::Register)).collect()
        }
        (Object::Text | Object::List | Object::Database | Object::Own, value) => value,
        (_, Value::String(text)) => number(text),
        (_, value) => value,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use histories::Process;

    fn check(f: Function, object: Object, line: &str, expected: Outcome) {
        let invocation = Invocation { process: Process(0), f, key: "k".into(), value: json!(7) };
        let reply = Reply { outcome: expected, node: None };
        assert_eq!(read(line.as_bytes(), 3, &invocation, object), Ok(reply), "{line}");
    }

    #[test]
    fn values_are_converted_to_the_workloads_form() {
        check(Function::Read, Object::Register, r#"{"ok": "5"}"#, Outcome::Ok(json!(5)));
        check(Function::Read, Object::Register, r#"{"ok": null}"#, Outcome::Ok(Value::Null));
        check(Function::Read, Object::List, r#"{"ok": null}"#, Outcome::Ok(json!([])));
        check(Function::Read, Object::List, r#"{"ok": ["t1"], "id": 3}"#, Outcome::Ok(json!(["t1"])));
        check(Function::Get, Object::Text, r#"{"ok": "5"}"#, Outcome::Ok(json!("5")));
        check(Function::Get, Object::Text, r#"{"ok": null}"#, Outcome::Ok(json!("")));
        check(Function::Write, Object::Register, r#"{"ok": "anything"}"#, Outcome::Ok(json!(7)));
        let saw = Outcome::Fail { error: "precondition-failed".into(), saw: Some(json!(4)) };
        check(Function::Cas, Object::Register, r#"{"fail": "precondition-failed", "saw": "4"}"#, saw);
        let unknown = Outcome::Info { error: "lost".into() };
        check(Function::Write, Object::Register, r#"{"info": "lost"}"#, unknown);
    }

    #[test]
    fn any_other_answer_is_refused() {
        let invocation =
            Invocation { process: Process(0), f: Function::Write, key: "k".into(), value: json!(7) };
        let read = |line: &[u8]| read(line, 3, &invocation, Object::Register);
        for line in ["", "done", "{}", r#"{"ok": 1, "fail": "x"}"#, "[1]", r#"{"fail": 3}"#] {
            let said = format!("the client answered {line:?} instead of ok, fail or info");
            assert_eq!(read(line.as_bytes()), Err(said));
        }
        assert!(read(b"{\"ok\": \"\xff\"}").is_err(), "another text than the client meant");
        let late = "the client answered the question 2 instead of 3";
        assert_eq!(read(br#"{"ok": 1, "id": 2}"#), Err(late.to_owned()));
    }
}
