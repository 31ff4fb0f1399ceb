//! Translates the operations of workloads for the key-value service, whose values are strings.
//!
//! Registers and counters are stored as decimal numbers. Lists, sets and queues are stored as their elements, each followed by
//! [`SEPARATOR`], so that the service can append to them and take the first one. Texts have no spaces, so their separators are dropped.

use contract::Object;
use histories::history::PRECONDITION_FAILED;
use histories::{Function, Invocation, Outcome};
use replication::service::kv::{Access, Answer, Op};
use replication::service::lock::{self, Token};
use replication::{ClientId, Conclusion};
use serde_json::{Value, json};

use super::WorkloadOp;

/// Ends an element.
const SEPARATOR: char = ' ';

/// Begins a value that transactions replace. Others are lists.
const REGISTER: char = '=';

impl WorkloadOp<Answer> for Op {
    fn of(invocation: &Invocation) -> Option<Self> {
        op(invocation)
    }

    fn outcome(invocation: &Invocation, object: Object, conclusion: Conclusion<Answer>) -> Outcome {
        outcome(invocation, object, conclusion)
    }
}

/// `None` if the service does not offer this operation.
pub fn op(invocation: &Invocation) -> Option<Op> {
    let key = String::from(&*invocation.key.0);
    match invocation.f {
        Function::Read | Function::Get => Some(Op::Get { key }),
        Function::Write | Function::Put => Some(Op::Put { key, value: text(&invocation.value) }),
        Function::Append | Function::Add | Function::Enqueue => {
            Some(Op::Append { key, value: format!("{}{SEPARATOR}", text(&invocation.value)) })
        }
        Function::Cas => {
            let from = invocation.value.get(0)?;
            let to = invocation.value.get(1)?;
            Some(Op::Cas { key, from: (!from.is_null()).then(|| text(from)), to: text(to) })
        }
        Function::Dequeue => Some(Op::Take { key, end: SEPARATOR }),
        Function::Inc => Some(Op::Add { key, by: invocation.value.as_i64().unwrap_or(1) }),
        Function::Acquire => {
            let instead_of = invocation.value["instead-of"].as_u64().map(Token);
            Some(Op::Lock(lock::Op::Acquire { lock: key, owner: client(invocation), instead_of }))
        }
        Function::Release => {
            // A client that keeps its locks knows the fence itself.
            let token = Token(invocation.value["fence"].as_u64().unwrap_or_default());
            Some(Op::Lock(lock::Op::Release { lock: key, owner: client(invocation), token }))
        }
        Function::Txn => transaction(&invocation.value).map(Op::Transaction),
        _ => None,
    }
}

/// The outcome of `invocation`. `object` says how the workload understands a read value.
pub fn outcome(invocation: &Invocation, object: Object, conclusion: Conclusion<Answer>) -> Outcome {
    match conclusion {
        Conclusion::NeverSent => Outcome::Fail { error: "never-sent".to_owned(), saw: None },
        Conclusion::Unknown => Outcome::Info { error: "timeout".to_owned() },
        Conclusion::Answered(Answer::Done) => Outcome::Ok(invocation.value.clone()),
        Conclusion::Answered(Answer::Value(value)) => Outcome::Ok(self::value(object, value)),
        Conclusion::Answered(Answer::Mismatch { saw }) => {
            let saw = Some(value(Object::Register, saw));
            Outcome::Fail { error: PRECONDITION_FAILED.to_owned(), saw }
        }
        Conclusion::Answered(Answer::Lock(answer)) => locked(invocation, &answer),
        Conclusion::Answered(Answer::Values(values)) => Outcome::Ok(read_by(&invocation.value, values)),
        Conclusion::Answered(Answer::Refused(rule)) => Outcome::Fail { error: rule.to_string(), saw: None },
    }
}

/// The accesses of a transaction such as `[["r", "k1", null], ["append", "k2", 7]]`. To wait means nothing to a store that does it at once.
fn transaction(value: &Value) -> Option<Vec<Access>> {
    let access = |access: &Value| {
        let key = text(&access[1]);
        match access[0].as_str()? {
            "r" => Some(Some(Access::Get { key })),
            "append" => Some(Some(Access::Append { key, value: format!("{}{SEPARATOR}", text(&access[2])) })),
            "w" => Some(Some(Access::Put { key, value: format!("{REGISTER}{}", text(&access[2])) })),
            "wait" => Some(None),
            _ => None,
        }
    };
    let accesses: Option<Vec<Option<Access>>> = value.as_array()?.iter().map(access).collect();
    Some(accesses?.into_iter().flatten().collect())
}

/// The transaction with what its reads returned.
fn read_by(transaction: &Value, values: Vec<Option<String>>) -> Value {
    let mut values = values.into_iter();
    let answered = |access: &Value| match access[0].as_str() {
        Some("r") => json!(["r", access[1], values.next().flatten().map(|read| stored(&read))]),
        _ => access.clone(),
    };
    transaction.as_array().into_iter().flatten().map(answered).collect()
}

/// What transactions have stored: the value of a register, or a list.
fn stored(text: &str) -> Value {
    text.strip_prefix(REGISTER).map_or_else(|| tokens(text, number_or_text), number_or_text)
}

const fn client(invocation: &Invocation) -> ClientId {
    ClientId(invocation.process.0)
}

fn locked(invocation: &Invocation, answer: &lock::Answer) -> Outcome {
    let refused = |error: &str, saw| Outcome::Fail { error: error.to_owned(), saw };
    match answer {
        lock::Answer::Granted(Token(fence)) => Outcome::Ok(json!(fence)),
        lock::Answer::Released => Outcome::Ok(invocation.value.clone()),
        lock::Answer::Taken(Token(fence)) => refused(PRECONDITION_FAILED, Some(json!(fence))),
        lock::Answer::NotOwner => refused(PRECONDITION_FAILED, None),
        lock::Answer::Revoke { .. } | lock::Answer::Retry { .. } => refused("ask-again", None),
    }
}

/// Translates a string that was read or taken for the workload.
fn value(object: Object, read: Option<String>) -> Value {
    match object {
        Object::Register | Object::Lock => read.map_or(Value::Null, |text| number_or_text(&text)),
        Object::Counter => read.map_or_else(|| json!(0), |text| number_or_text(&text)),
        Object::Queue => read.map_or(Value::Null, |text| number_or_text(text.trim_end_matches(SEPARATOR))),
        Object::Text | Object::Own => json!(read.unwrap_or_default().replace(SEPARATOR, "")),
        Object::List | Object::Database => tokens(&read.unwrap_or_default(), |token| json!(token)),
        Object::Set => tokens(&read.unwrap_or_default(), number_or_text),
    }
}

fn number_or_text(text: &str) -> Value {
    text.parse::<i64>().map_or_else(|_| json!(text), |number| json!(number))
}

/// Splits a list into its tokens. A last token without separator is incomplete and gets the mark [`UNFINISHED`].
fn tokens(list: &str, value: fn(&str) -> Value) -> Value {
    let (finished, rest) = list.split_at(list.rfind(SEPARATOR).map_or(0, |last| last + SEPARATOR.len_utf8()));
    let mut tokens = Vec::with_capacity(finished.matches(SEPARATOR).count() + 1);
    tokens.extend(finished.split_terminator(SEPARATOR).map(value));
    if !rest.is_empty() {
        tokens.push(value(&format!("{rest}{UNFINISHED}")));
    }
    Value::Array(tokens)
}

/// Marks a token whose separator is missing.
const UNFINISHED: char = '…';

fn text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Number(number) => number.to_string(),
        Value::Null | Value::Bool(_) | Value::Array(_) | Value::Object(_) => value.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use histories::Process;

    fn invocation(f: Function, value: Value) -> Invocation {
        Invocation { process: Process(0), f, key: "k".into(), value }
    }

    #[test]
    fn a_list_is_split_into_tokens_and_an_incomplete_one_is_marked() {
        let check = |list: &str, expected| {
            assert_eq!(value(Object::List, Some(list.to_owned())), expected, "{list}");
        };
        check("t1 t2 ", json!(["t1", "t2"]));
        check("", json!([]));
        check("t1 t", json!(["t1", "t…"]));
        check("t1  t2 ", json!(["t1", "", "t2"]));
    }

    #[test]
    fn sets_and_queues_hold_the_numbers_that_were_added() {
        let read = |object, text: &str| value(object, Some(text.to_owned()));
        assert_eq!(read(Object::Set, "4 7 "), json!([4, 7]));
        assert_eq!(read(Object::Queue, "4 "), json!(4));
        assert_eq!(value(Object::Queue, None), Value::Null);
        assert_eq!(value(Object::Counter, None), json!(0));
        assert_eq!(read(Object::Text, "p1a2 a3 "), json!("p1a2a3"));
        assert_eq!(value(Object::Text, None), json!(""));
    }

    #[test]
    fn a_lock_is_released_with_the_fence_of_its_acquire() {
        let acquire = invocation(Function::Acquire, json!("p0"));
        let granted = Conclusion::Answered(Answer::Lock(lock::Answer::Granted(Token(5))));
        assert_eq!(outcome(&acquire, Object::Lock, granted), Outcome::Ok(json!(5)));
        let release = invocation(Function::Release, json!({"client": "p0", "fence": 5}));
        let expected = lock::Op::Release { lock: "k".into(), owner: ClientId(0), token: Token(5) };
        assert_eq!(op(&release), Some(Op::Lock(expected)));
    }

    #[test]
    fn a_failed_cas_says_what_it_saw() {
        let cas = invocation(Function::Cas, json!([1, 2]));
        assert_eq!(op(&cas), Some(Op::Cas { key: "k".into(), from: Some("1".into()), to: "2".into() }));
        let saw = Conclusion::Answered(Answer::Mismatch { saw: Some("7".into()) });
        let expected = Outcome::Fail { error: "precondition-failed".into(), saw: Some(json!(7)) };
        assert_eq!(outcome(&cas, Object::Register, saw), expected);
    }

    #[test]
    fn only_a_request_that_was_never_sent_has_surely_failed() {
        let write = invocation(Function::Write, json!(3));
        let outcome = |conclusion| super::outcome(&write, Object::Register, conclusion);
        assert!(matches!(outcome(Conclusion::NeverSent), Outcome::Fail { .. }));
        assert!(matches!(outcome(Conclusion::Unknown), Outcome::Info { .. }));
    }
}
