//! Parses the answers of a client program.

use contract::client::is_conditional;
use contract::{MALFORMED_REPLY, Object};
use histories::history::PRECONDITION_FAILED;
use histories::{Function, Invocation, Outcome};
use serde::Deserialize;
use serde_json::Value;

use crate::reply;

/// The longest part of a wrong answer that is shown, in characters.
const SHOWN_MAX: usize = 200;

const AMBIGUOUS_ZERO: &str =
    r#"the client answered {"ok": 0} to a cas; answer {"ok": true} if it matched, and {"ok": false} if not"#;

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
    /// The request that it answers.
    id: Option<Value>,
    /// The name or the address of the node that has answered, if that is not the one in the request.
    node: Option<String>,
    /// The value that a failed compare-and-set found.
    saw: Option<Value>,
}

/// Distinguishes a null value from a missing one.
fn present<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Option<Value>, D::Error> {
    Value::deserialize(deserializer).map(Some)
}

/// What a client has answered.
#[derive(Debug, PartialEq)]
pub struct Reply {
    pub outcome: Outcome,
    /// The name or the address of the node that has answered, if the client says it.
    pub node: Option<String>,
}

/// A line that is not an answer to the request.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum AnswerError {
    /// It has the beginning of the line.
    #[error("the client answered {0:?} instead of ok, fail or info")]
    Malformed(String),
    #[error("the client answered request {answered} instead of {asked}")]
    OtherRequest { answered: Value, asked: u64 },
}

/// The outcome of `invocation`, which was the request `id`, that `line` reports.
pub fn read(line: &[u8], id: u64, invocation: &Invocation, object: Object) -> Result<Reply, AnswerError> {
    let no_answer =
        || AnswerError::Malformed(String::from_utf8_lossy(line).chars().take(SHOWN_MAX).collect());
    let mut answer = parse(line).ok_or_else(no_answer)?;
    if let Some(other) = &answer.id
        && *other != id
    {
        return Err(AnswerError::OtherRequest { answered: other.clone(), asked: id });
    }
    let node = answer.node.take();
    let outcome = match answer {
        Answer { ok: Some(value), fail: None, info: None, .. } => success(value, invocation, object),
        Answer { ok: None, fail: Some(error), info: None, saw, .. } => {
            Outcome::Fail { error, saw: saw.map(reply::integer) }
        }
        // Only tribunal decides that a reply is malformed.
        Answer { ok: None, fail: None, info: Some(error), .. } if error.starts_with(MALFORMED_REPLY) => {
            Outcome::Info { error: format!("the client says: {error}") }
        }
        Answer { ok: None, fail: None, info: Some(error), .. } => Outcome::Info { error },
        _ => return Err(no_answer()),
    };
    Ok(Reply { outcome, node })
}

/// Whether `line` reports a success, whatever the request was.
pub(super) fn is_success(line: &[u8]) -> bool {
    matches!(parse(line), Some(Answer { ok: Some(_), fail: None, info: None, .. }))
}

fn parse(line: &[u8]) -> Option<Answer> {
    let Ok(fields @ Value::Object(_)) = contract::json::parse(line) else { return None };
    serde_json::from_value(fields).ok()
}

/// The outcome of an operation that the client has answered with `{"ok": value}`.
pub(super) fn success(value: Value, invocation: &Invocation, object: Object) -> Outcome {
    let is_false = value == false || value.as_str().is_some_and(|text| text.eq_ignore_ascii_case("false"));
    match (object, invocation.f) {
        (Object::Database, _) => reply::transaction(&invocation.value, &invocation.value, &value),
        (_, f) if is_conditional(f) && is_false => {
            Outcome::Fail { error: PRECONDITION_FAILED.to_owned(), saw: None }
        }
        // It may be the number of changed rows, or a status that means success.
        (_, Function::Cas) if value == 0 || value == "0" => {
            Outcome::Info { error: AMBIGUOUS_ZERO.to_owned() }
        }
        // The lock service has no fencing tokens.
        (_, Function::Acquire) if value == true => Outcome::Ok(Value::Null),
        (_, f) if ANSWERED.contains(&f) => Outcome::Ok(reply::normalized(value, object)),
        _ => Outcome::Ok(invocation.value.clone()),
    }
}

#[cfg(test)]
mod tests {
    use histories::Process;
    use serde_json::json;

    use super::*;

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
    fn numbers_keep_their_value_in_every_spelling() {
        for line in [r#"{"ok": 5.0}"#, r#"{"ok": "5.0"}"#, r#"{"ok": 5e0}"#] {
            check(Function::Read, Object::Register, line, Outcome::Ok(json!(5)));
        }
        let wide = "170141183460469231731687303715884105727";
        check(Function::Txn, Object::Own, &format!(r#"{{"ok": {wide}}}"#), Outcome::Ok(json!(wide)));
    }

    #[test]
    fn a_condition_that_did_not_hold_is_no_success() {
        let refused = || Outcome::Fail { error: PRECONDITION_FAILED.into(), saw: None };
        check(Function::Cas, Object::Register, r#"{"ok": false}"#, refused());
        check(Function::Cas, Object::Register, r#"{"ok": "False"}"#, refused());
        check(Function::Acquire, Object::Lock, r#"{"ok": false}"#, refused());
        check(Function::Release, Object::Lock, r#"{"ok": false}"#, refused());
        check(Function::Cas, Object::Register, r#"{"ok": true}"#, Outcome::Ok(json!(7)));
        check(
            Function::Cas,
            Object::Register,
            r#"{"ok": 0}"#,
            Outcome::Info { error: AMBIGUOUS_ZERO.into() },
        );
    }

    #[test]
    fn a_client_cannot_declare_a_reply_malformed() {
        let unknown = Outcome::Info { error: format!("the client says: {MALFORMED_REPLY}x") };
        check(Function::Read, Object::Register, &format!(r#"{{"info": "{MALFORMED_REPLY}x"}}"#), unknown);
    }

    #[test]
    fn any_other_answer_is_refused() {
        let invocation =
            Invocation { process: Process(0), f: Function::Write, key: "k".into(), value: json!(7) };
        let read = |line: &[u8]| read(line, 3, &invocation, Object::Register);
        for line in ["", "done", "{}", r#"{"ok": 1, "fail": "x"}"#, "[1]", r#"{"fail": 3}"#] {
            let message = format!("the client answered {line:?} instead of ok, fail or info");
            assert_eq!(read(line.as_bytes()).unwrap_err().to_string(), message);
        }
        assert!(read(b"{\"ok\": \"\xff\"}").is_err(), "another text than the client meant");
        let late = "the client answered request 2 instead of 3";
        assert_eq!(read(br#"{"ok": 1, "id": 2}"#).unwrap_err().to_string(), late);
    }
}
