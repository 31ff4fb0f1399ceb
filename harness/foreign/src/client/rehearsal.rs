//! Tries every client before the load begins, so that mistakes in a client are reported at once, and operations do not include a program's
//! start-up time.

use std::time::Duration;

use contract::Object;
use histories::{Function, Invocation, Outcome, Process, plain};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::{ForeignClient, NOT_OFFERED};

/// Prefix of the key that the rehearsal uses, followed by the kind of object. No workload uses such keys.
const KEY: &str = "rehearsal";

/// Time between two attempts.
const TRY_AGAIN: Duration = Duration::from_millis(250);

/// Parts of error messages that show a mistake in the client.
const MISTAKES: [&str; 12] = [
    "AttributeError",
    "ImportError",
    "IndentationError",
    "ModuleNotFoundError",
    "NameError",
    "SyntaxError",
    "TypeError",
    "ReferenceError",
    "Cannot find module",
    "not found",
    "No such file",
    "instead of ok, fail or info",
];

/// Whether an error shows a mistake in the client, so that waiting does not help.
#[must_use]
pub fn is_mistake(error: &str) -> bool {
    MISTAKES.iter().any(|mistake| error.contains(mistake))
}

/// Lets every client read once, all at the same time, and lets the first one try every operation.
pub(super) async fn rehearse(
    clients: Vec<ForeignClient>,
    object: Object,
    within: Duration,
) -> Result<(), String> {
    let read = (Function::Read, Value::Null);
    let (look, operations): (_, &[(Function, Value)]) = match object {
        Object::Register => (read, &[(Function::Write, json!(1)), (Function::Cas, json!([1, 2]))]),
        Object::List => (read, &[(Function::Append, json!("t0"))]),
        Object::Set => (read, &[(Function::Add, json!(1))]),
        Object::Counter => (read, &[(Function::Inc, json!(1))]),
        Object::Queue => ((Function::Dequeue, Value::Null), &[(Function::Enqueue, json!(1))]),
        Object::Text => {
            ((Function::Get, Value::Null), &[(Function::Put, json!("p0")), (Function::Append, json!("t0"))])
        }
        // The fence of the rehearsal's own lock is not known, and it need not be free again.
        Object::Lock => ((Function::Acquire, json!(KEY)), &[]),
        Object::Database => (
            (Function::Txn, json!([["r", KEY, null]])),
            &[(Function::Txn, json!([["append", KEY, 1], ["r", KEY, null]]))],
        ),
        // Only the workload knows its operations.
        Object::Own => return Ok(()),
    };
    let give_up = Instant::now() + within;
    let reading = |mut client: ForeignClient| {
        let look = look.clone();
        tokio::task::spawn_local(async move { attempt(&mut client, &look, give_up).await.map(|()| client) })
    };
    let mut ready = Vec::new();
    for client in clients.into_iter().map(reading).collect::<Vec<_>>() {
        ready.push(client.await.map_err(|error| format!("rehearsal: {error}"))??);
    }
    if let Some(client) = ready.first_mut() {
        for operation in operations {
            attempt(client, operation, give_up).await?;
        }
    }
    Ok(())
}

/// Repeats an operation until it is answered.
async fn attempt(
    client: &mut ForeignClient,
    (f, value): &(Function, Value),
    give_up: Instant,
) -> Result<(), String> {
    let key = format!("{KEY}-{}", client.all.config.object.name()).as_str().into();
    let invocation = Invocation { process: Process(0), f: *f, key, value: value.clone() };
    loop {
        let error = match client.ask(&invocation).await {
            Outcome::Ok(_) => return Ok(()),
            Outcome::Fail { error, .. } if error == NOT_OFFERED && *f != Function::Cas => {
                return Err(format!("the client does not offer `{f}`, which this workload needs"));
            }
            // A compare-and-set may rightly fail, and a client need not support every operation.
            Outcome::Fail { .. } if !matches!(f, Function::Read | Function::Get | Function::Dequeue) => {
                return Ok(());
            }
            Outcome::Fail { error, .. } | Outcome::Info { error } => error,
        };
        if give_up < Instant::now() || is_mistake(&error) {
            return Err(format!("rehearsal: {f} through {} failed: {}", client.node, plain(&error)));
        }
        sleep(TRY_AGAIN).await;
    }
}
