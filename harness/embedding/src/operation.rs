//! The operations of a service, and their form in a history.
//!
//! An operation of a user's service is recorded like one of a workload file: the name of its variant, and the variant's fields as JSON.

use std::any::{Any, TypeId};
use std::fmt::Debug;
use std::iter;

use contract::Object;
use engine::workload::custom::Step;
use histories::{Invocation, Outcome};
use replication::Conclusion;
use replication::service::kv;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde::de::value::{MapAccessDeserializer, MapDeserializer};
use serde_json::{Map, Value};
use simulator::builtin::WorkloadOp;

/// The name of an operation that is not a variant of an enum.
const UNNAMED: &str = "operation";

/// What clients can ask of a service. It is usually an enum.
///
/// Operations and answers are recorded as JSON, so they must have a JSON form that reads back as the same value.
pub trait Operation: Clone + Debug + Send + Serialize + DeserializeOwned + 'static {
    /// What the service answers.
    type Answer: Clone + Debug + PartialEq + Send + Serialize + DeserializeOwned + 'static;
}

impl Operation for kv::Op {
    type Answer = kv::Answer;
}

/// An operation as a client's session holds it.
#[derive(Debug, Clone)]
pub(crate) struct Invoked<O>(pub(crate) O);

impl<O: Operation> WorkloadOp<O::Answer> for Invoked<O> {
    fn of(invocation: &Invocation) -> Option<Self> {
        let op = if is_key_value::<O>() {
            cast(kv::Op::of(invocation)?)
        } else {
            decode(&invocation.key.0, &invocation.value).ok()?
        };
        Some(Self(op))
    }

    fn outcome(invocation: &Invocation, object: Object, conclusion: Conclusion<O::Answer>) -> Outcome {
        let conclusion = match conclusion {
            Conclusion::Answered(answer) if is_key_value::<O>() => Conclusion::Answered(cast(answer)),
            Conclusion::Answered(answer) => return Outcome::Ok(recorded(&answer)),
            Conclusion::NeverSent => Conclusion::NeverSent,
            Conclusion::Unknown => Conclusion::Unknown,
        };
        kv::Op::outcome(invocation, object, conclusion)
    }
}

/// Whether `O` is the operation of the built-in workloads.
pub(crate) fn is_key_value<O: Operation>() -> bool {
    TypeId::of::<O>() == TypeId::of::<kv::Op>()
}

/// The name and the argument of `op`.
pub(crate) fn encode(op: &impl Operation) -> Result<Step, String> {
    let value = serde_json::to_value(op).map_err(|error| format!("{op:?} has no JSON form: {error}"))?;
    let (f, value) = match value {
        Value::String(variant) => (variant, Value::Null),
        Value::Object(fields) if fields.len() == 1 => fields.into_iter().next().expect("there is one field"),
        other => (UNNAMED.to_owned(), other),
    };
    Ok(Step { f, value })
}

/// The operation with this name and argument.
pub(crate) fn decode<O: Operation>(name: &str, argument: &Value) -> serde_json::Result<O> {
    // Most operations are variants of an enum, and need no JSON object to be built.
    let entry = MapDeserializer::<_, serde_json::Error>::new(iter::once((name, argument)));
    if let Ok(op) = O::deserialize(MapAccessDeserializer::new(entry)) {
        return Ok(op);
    }
    let variant = Value::Object(Map::from_iter([(name.to_owned(), argument.clone())]));
    match O::deserialize(variant) {
        Err(_) if name == UNNAMED => O::deserialize(argument),
        Err(error) if argument.is_null() => O::deserialize(Value::from(name)).map_err(|_| error),
        decoded => decoded,
    }
}

/// # Panics
/// When the checker would read another answer than the node gave, such as `None` for `Some(())`.
fn recorded<A: Debug + PartialEq + Serialize + DeserializeOwned>(answer: &A) -> Value {
    let value = serde_json::to_value(answer)
        .unwrap_or_else(|error| panic!("the answer {answer:?} has no JSON form: {error}"));
    let read_back = A::deserialize(&value).ok();
    assert!(
        read_back.as_ref() == Some(answer),
        "the answer {answer:?} cannot be recorded: its JSON form {value} reads back as another value"
    );
    value
}

/// `value`, whose type is `B`.
fn cast<A: 'static, B: 'static>(value: A) -> B {
    let slot: &mut dyn Any = &mut Some(value);
    slot.downcast_mut::<Option<B>>().and_then(Option::take).expect("both types are the same")
}

#[cfg(test)]
mod tests {
    use serde::Deserialize;
    use serde_json::json;

    use super::*;

    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    enum Stack {
        Pop,
        Push(u64),
        Swap { from: u8, to: u8 },
    }

    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    struct Plain<T>(T);

    impl Operation for Stack {
        type Answer = ();
    }

    impl<T: Clone + Debug + Send + Serialize + DeserializeOwned + 'static> Operation for Plain<T> {
        type Answer = ();
    }

    fn check<O: Operation + PartialEq>(op: &O, name: &str, argument: &Value) {
        let Step { f, value } = encode(op).unwrap();
        assert_eq!((f.as_str(), &value), (name, argument));
        assert_eq!(&decode::<O>(&f, &value).unwrap(), op);
    }

    #[test]
    fn every_shape_of_operation_is_recorded_and_read_back() {
        check(&Stack::Pop, "Pop", &Value::Null);
        check(&Stack::Push(u64::MAX), "Push", &json!(u64::MAX));
        check(&Stack::Swap { from: 1, to: 2 }, "Swap", &json!({"from": 1, "to": 2}));
        check(&Plain((1, 2)), "operation", &json!([1, 2]));
        check(&Plain("text".to_owned()), "text", &Value::Null);
    }

    #[test]
    #[should_panic(expected = "reads back as another value")]
    fn an_answer_that_json_would_change_is_refused() {
        recorded(&Some(()));
    }
}
