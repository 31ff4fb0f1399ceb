//! A key-value store as Maelstrom's services offer it. A value is returned byte for byte, as it was written.

use std::collections::BTreeMap;

use contract::json;
use serde::Serialize;
use serde_json::value::RawValue;

use super::message::Fields;

/// Error codes of the protocol.
const NOT_SUPPORTED: u64 = 10;
const MALFORMED: u64 = 12;
const NO_SUCH_KEY: u64 = 20;
const PRECONDITION_FAILED: u64 = 22;

/// Values by key.
pub(super) type Store = BTreeMap<String, Box<RawValue>>;

/// The body of a service's reply, without `in_reply_to`.
#[derive(Debug, Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub(super) enum Reply {
    ReadOk { value: Box<RawValue> },
    WriteOk,
    CasOk,
    TsOk { ts: u64 },
    Error { code: u64, text: String },
}

/// The new value that a `request` gives a key with the value `now`, unless it reads or fails; and the reply.
pub(super) fn execute(request: &Fields<'_>, now: Option<&RawValue>) -> (Option<Box<RawValue>>, Reply) {
    let field = |name: &str| request.get(name).unwrap_or(RawValue::NULL);
    let kind = request.string("type").unwrap_or_default();
    match (kind.as_str(), now) {
        ("read", Some(value)) => (None, Reply::ReadOk { value: value.to_owned() }),
        ("write", _) => (Some(field("value").to_owned()), Reply::WriteOk),
        ("cas", None) if field("create_if_not_exists").get() == "true" => {
            (Some(field("to").to_owned()), Reply::CasOk)
        }
        ("cas", Some(value)) if are_equal(value, field("from")) => {
            (Some(field("to").to_owned()), Reply::CasOk)
        }
        ("cas", Some(value)) => {
            let text = format!("expected {}, but had {value}", field("from"));
            (None, error(PRECONDITION_FAILED, &text))
        }
        ("read" | "cas", None) => (None, error(NO_SUCH_KEY, "key does not exist")),
        _ => (None, error(NOT_SUPPORTED, &format!("there is no request {kind:?}"))),
    }
}

/// The key that a `request` is about.
pub(super) fn key(request: &Fields<'_>) -> Result<String, Reply> {
    request.get("key").map(canonical).ok_or_else(|| error(MALFORMED, "the request has no key"))
}

fn error(code: u64, text: &str) -> Reply {
    Reply::Error { code, text: text.to_owned() }
}

fn are_equal(left: &RawValue, right: &RawValue) -> bool {
    left.get() == right.get() || canonical(left) == canonical(right)
}

/// A text that equal values share, whatever their whitespace, escapes, order of fields and notation of numbers.
fn canonical(value: &RawValue) -> String {
    // `json::parse` turns long numbers into strings. A prefix keeps real strings apart from those.
    let mut marked = Vec::new();
    let mut rest = value.get().as_bytes();
    while let Some(quote) = rest.iter().position(|byte| *byte == b'"') {
        let end = json::end_of_string(rest, quote);
        marked.extend_from_slice(&rest[..=quote]);
        marked.push(b's');
        marked.extend_from_slice(&rest[quote + 1..end]);
        rest = &rest[end..];
    }
    marked.extend_from_slice(rest);
    // A value that is nested too deeply, or has half a surrogate pair, equals only the same bytes.
    let Ok(mut parsed) = json::parse(&marked) else { return value.get().to_owned() };
    parsed.sort_all_objects();
    parsed.to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(request: &str, now: Option<&str>, change: Option<&str>, reply: &str) {
        let now: Option<&RawValue> = now.map(|now| serde_json::from_str(now).unwrap());
        let (changed, replied) = execute(&serde_json::from_str(request).unwrap(), now);
        assert_eq!(changed.as_deref().map(RawValue::get), change, "{request}");
        assert!(serde_json::to_string(&replied).unwrap().contains(reply), "{replied:?}");
    }

    #[test]
    fn requests_read_write_and_compare() {
        let cas = r#"{"type": "cas", "from": 1, "to": 2}"#;
        check(r#"{"type": "read"}"#, Some("[1.10, 1e400]"), None, r#""value":[1.10, 1e400]"#);
        check(r#"{"type": "read"}"#, None, None, r#""code":20"#);
        check(r#"{"type": "write", "value": [ 3.0 ]}"#, None, Some("[ 3.0 ]"), "write_ok");
        check(cas, Some("1"), Some("2"), "cas_ok");
        check(cas, Some("3"), None, r#""code":22"#);
        check(cas, None, None, r#""code":20"#);
        check(
            r#"{"type": "cas", "from": 1, "to": 2, "create_if_not_exists": true}"#,
            None,
            Some("2"),
            "cas_ok",
        );
        check(r#"{"type": "delete"}"#, None, None, r#""code":10"#);
    }

    #[test]
    fn values_are_compared_by_meaning_and_without_rounding() {
        let cas = |from: &str| format!(r#"{{"type": "cas", "from": {from}, "to": 2}}"#);
        check(&cas(r#"{"b": 1.0, "a": "\u0041"}"#), Some(r#"{"a":"A","b":1}"#), Some("2"), "cas_ok");
        check(&cas("1180591620717411303425"), Some("1180591620717411303424"), None, r#""code":22"#);
        check(&cas("1180591620717411303425"), Some(r#""1180591620717411303425""#), None, r#""code":22"#);
    }
}
