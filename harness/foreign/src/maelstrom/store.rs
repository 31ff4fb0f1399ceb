//! A key-value store as Maelstrom's services offer it.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::message::{Body, body};

/// Error codes of the protocol.
const NOT_SUPPORTED: u64 = 10;
const MALFORMED: u64 = 12;
const NO_SUCH_KEY: u64 = 20;
const PRECONDITION_FAILED: u64 = 22;

/// Values by key.
pub(super) type Store = BTreeMap<String, Value>;

/// The new value that a `request` gives a key with the value `now`, unless it reads or fails; and the answer.
pub(super) fn carry_out(request: &Body, now: Option<&Value>) -> (Option<Value>, Body) {
    let field = |name: &str| request.get(name).cloned().unwrap_or_default();
    let done = |kind: &str| body(json!({"type": kind}));
    let kind = request.get("type").and_then(Value::as_str).unwrap_or_default();
    match (kind, now) {
        ("read", Some(value)) => (None, body(json!({"type": "read_ok", "value": value}))),
        ("write", _) => (Some(field("value")), done("write_ok")),
        ("cas", None) if field("create_if_not_exists") == json!(true) => (Some(field("to")), done("cas_ok")),
        ("cas", Some(value)) if *value == field("from") => (Some(field("to")), done("cas_ok")),
        ("cas", Some(value)) => {
            let text = format!("expected {}, but had {value}", field("from"));
            (None, error(PRECONDITION_FAILED, &text))
        }
        ("read" | "cas", None) => (None, error(NO_SUCH_KEY, "key does not exist")),
        _ => (None, error(NOT_SUPPORTED, &format!("there is no request {kind:?}"))),
    }
}

/// The key that a `request` is about.
///
/// # Errors
/// When it has none: the answer.
pub(super) fn key(request: &Body) -> Result<String, Body> {
    let key = request.get("key").ok_or_else(|| error(MALFORMED, "the request has no key"))?;
    Ok(key.to_string())
}

fn error(code: u64, text: &str) -> Body {
    body(json!({"type": "error", "code": code, "text": text}))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_read_write_and_compare() {
        let check = |request: Value, now: Option<Value>, change: Option<Value>, answer: &str| {
            let (changed, answered) = carry_out(&body(request), now.as_ref());
            assert_eq!(changed, change);
            assert!(json!(answered).to_string().contains(answer), "{answered:?}");
        };
        let cas = json!({"type": "cas", "from": 1, "to": 2});
        check(json!({"type": "read"}), Some(json!(1)), None, "\"value\":1");
        check(json!({"type": "read"}), None, None, "\"code\":20");
        check(json!({"type": "write", "value": [3]}), None, Some(json!([3])), "write_ok");
        check(cas.clone(), Some(json!(1)), Some(json!(2)), "cas_ok");
        check(cas.clone(), Some(json!(3)), None, "\"code\":22");
        check(cas, None, None, "\"code\":20");
        let create = json!({"type": "cas", "from": 1, "to": 2, "create_if_not_exists": true});
        check(create, None, Some(json!(2)), "cas_ok");
        check(json!({"type": "delete"}), None, None, "\"code\":10");
    }
}
