//! Warms up every client before the load begins, so that bugs in a client are reported at once, and operations do not include a program's
//! start-up time.

use std::sync::LazyLock;
use std::time::Duration;

use contract::client::{NODE_UNAVAILABLE, NOT_OFFERED, ObjectSet, is_node_failure};
use contract::{Client, Object};
use histories::{Function, Invocation, Key, Outcome, Process, plain};
use regex_lite::Regex;
use replication::NodeId;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::ExternalClient;

/// The key that the warm-up uses has this word and the kind of object. No workload uses such keys.
const KEY: &str = "rehearsal";

/// Time between two attempts.
pub(super) const RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// A client leaves a node after 2 failures, so that a node that is still starting gets another chance.
const FAILURES_PER_NODE: u32 = 2;

/// How long to wait for a program to crash on the first byte of a request.
const EARLY_EXIT_TIMEOUT: Duration = Duration::from_millis(100);

/// The end of the error of a built-in client whose settings the servers keep rejecting.
pub(super) const CHECK_SETTINGS: &str = "; check `client` in the manifest";

/// Parts of error messages that only a bug in a client's code causes.
const CLIENT_BUGS: [&str; 8] = [
    "ImportError",
    "IndentationError",
    "ModuleNotFoundError",
    "NameError",
    "SyntaxError",
    "ReferenceError",
    "Cannot find module",
    "instead of ok, fail or info",
];

/// These errors show a bug too, unless they are about something that a cluster may not have yet, such as a leader or a connection.
const TYPE_ERRORS: [&str; 2] = ["AttributeError", "TypeError"];
const NOT_YET: [&str; 4] = ["NoneType", "undefined", "null", "fetch failed"];

/// How shells and interpreters say that a program does not exist or cannot be executed.
static NOT_STARTED: LazyLock<Regex> = LazyLock::new(|| {
    let ways = r"\S+: (line )?\d+: .*(: not found|command not found|: Permission denied)$|\S*(sh|env): .*No such file|.*can't open file";
    Regex::new(&format!("^the client died: ({ways})")).expect("it is a regular expression")
});

/// A client that can be warmed up.
pub(super) trait Warming: Client + 'static {
    /// The node that gets its next operation.
    fn node(&self) -> NodeId;

    /// Turns to the next node, because this one keeps refusing, as a follower does.
    fn leave_node(&mut self);
}

/// An error of a client, without the prefix that is meant for tribunal.
pub fn reason(error: &str) -> &str {
    error.strip_prefix(NODE_UNAVAILABLE).unwrap_or(error)
}

/// Whether an error shows a bug in the client, so that waiting does not help.
pub fn is_client_bug(error: &str) -> bool {
    let has = |parts: &[&str]| parts.iter().any(|part| error.contains(part));
    // JavaScript reports a response that is not JSON, such as the error page of a starting server, as a SyntaxError.
    let is_bad_response = error.contains("SyntaxError") && error.contains("JSON");
    (has(&CLIENT_BUGS) && !is_bad_response)
        || (has(&TYPE_ERRORS) && !has(&NOT_YET))
        || NOT_STARTED.is_match(error)
        || error.starts_with(contract::MALFORMED_REPLY)
        || error.ends_with(CHECK_SETTINGS)
}

/// Lets every client read once, all at the same time, and lets the first one try every operation that the manifest offers.
pub(super) async fn warm_up<C: Warming>(
    clients: Vec<C>,
    object: Object,
    offers: Option<&[Function]>,
    within: Duration,
) -> Result<(), String> {
    let key = format!("{KEY}-{}", object.name());
    try_operations(clients, object, key.as_str().into(), offers, within).await
}

/// Lets a new client try the operations of each of the `objects` of a mix.
pub(super) async fn warm_up_mix<C: Warming>(
    open_client: impl Fn() -> C,
    objects: ObjectSet,
    offers: Option<&[Function]>,
    within: Duration,
) -> Result<(), String> {
    for object in objects.iter() {
        let key = object.mixed_key_prefix() + KEY;
        try_operations(vec![open_client()], object, key.as_str().into(), offers, within).await?;
    }
    Ok(())
}

async fn try_operations<C: Warming>(
    clients: Vec<C>,
    object: Object,
    key: Key,
    offers: Option<&[Function]>,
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
        // The fencing token of the warm-up's lock is not known, and the lock need not be released.
        Object::Lock => ((Function::Acquire, json!(KEY)), &[]),
        Object::Database => (
            (Function::Txn, json!([["r", KEY, null]])),
            &[(Function::Txn, json!([["append", KEY, 1], ["r", KEY, null]]))],
        ),
        // Only the workload knows its operations.
        Object::Own => return Ok(()),
    };
    let give_up = Instant::now() + within;
    let reading = |mut client: C| {
        let look = look.clone();
        let key = key.clone();
        tokio::task::spawn_local(
            async move { attempt(&mut client, key, &look, give_up).await.map(|()| client) },
        )
    };
    let mut ready = Vec::new();
    for client in clients.into_iter().map(reading).collect::<Vec<_>>() {
        ready.push(client.await.map_err(|error| format!("warm-up: {error}"))??);
    }
    if let Some(client) = ready.first_mut() {
        for operation in operations.iter().filter(|(f, _)| offers.is_none_or(|offers| offers.contains(f))) {
            attempt(client, key.clone(), operation, give_up).await?;
        }
    }
    Ok(())
}

/// Waits until the programs of all `clients` read their input.
pub(super) async fn await_starts(clients: Vec<ExternalClient>, within: Duration) -> Result<(), String> {
    let give_up = Instant::now() + within;
    let start = |mut client: ExternalClient| {
        tokio::task::spawn_local(async move {
            while let Err(error) = await_start(&mut client).await {
                if give_up < Instant::now() || is_client_bug(&error) {
                    return Err(format!("the client of {} did not start: {}", client.node, plain(&error)));
                }
                sleep(RETRY_INTERVAL).await;
            }
            Ok(client)
        })
    };
    // Each keeps its program until all have one.
    let mut ready = Vec::new();
    for client in clients.into_iter().map(start).collect::<Vec<_>>() {
        ready.push(client.await.map_err(|error| format!("warm-up: {error}"))??);
    }
    Ok(())
}

async fn await_start(client: &mut ExternalClient) -> Result<(), String> {
    let begin = Instant::now();
    let mut program = client.ready_program()?;
    program.await_start().await?;
    // On a busy machine, a crash may take as long as the start.
    sleep(EARLY_EXIT_TIMEOUT.max(2 * begin.elapsed())).await;
    if program.has_extra_output() || program.has_ended() {
        // It treats whatever one read returns as a whole request. Its successor gets as much time to start.
        program = client.ready_program()?;
        sleep(begin.elapsed()).await;
    }
    client.program = Some(program);
    Ok(())
}

/// Repeats an operation until it is answered.
async fn attempt(
    client: &mut impl Warming,
    key: Key,
    (f, value): &(Function, Value),
    give_up: Instant,
) -> Result<(), String> {
    let invocation = Invocation { process: Process(0), f: *f, key, value: value.clone() };
    let mut failures = 0;
    loop {
        let node = client.node();
        let error = match client.invoke(&invocation).await {
            Outcome::Ok(_) => return Ok(()),
            Outcome::Fail { error, .. } if error == NOT_OFFERED && *f != Function::Cas => {
                return Err(format!("the client does not offer `{f}`, which this workload needs"));
            }
            Outcome::Fail { error, .. } if is_node_failure(&error) => error,
            // A compare-and-set may rightly fail, and a client need not support every operation.
            Outcome::Fail { .. } if !matches!(f, Function::Read | Function::Get | Function::Dequeue) => {
                return Ok(());
            }
            Outcome::Fail { error, .. } | Outcome::Info { error } => error,
        };
        if give_up < Instant::now() || is_client_bug(&error) {
            return Err(format!("warm-up: {f} through {node} failed: {}", plain(reason(&error))));
        }
        failures = if client.node() == node { failures + 1 } else { 0 };
        if failures == FAILURES_PER_NODE {
            client.leave_node();
            failures = 0;
        }
        sleep(RETRY_INTERVAL).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_that_cannot_run_is_a_mistake() {
        for error in [
            "the client died: sh: 1: pyhton3: not found",
            "the client died: sh: 1: exec: ./client: Permission denied",
            "the client died: ./client.sh: line 3: jq: command not found",
            "the client died: /usr/bin/env: 'ruby': No such file or directory",
            "the client died: python3: can't open file '/x/client.py': [Errno 2] No such file or directory",
            "the client died: ModuleNotFoundError: No module named 'redis'",
            "NameError(\"name 'kye' is not defined\")",
            "AttributeError: 'Redis' object has no attribute 'gett'",
        ] {
            assert!(is_client_bug(error), "{error}");
        }
    }

    #[test]
    fn a_cluster_that_does_not_serve_yet_is_no_mistake() {
        for error in [
            "leader not found",
            "HTTP 404: not found",
            "the client died: RuntimeError: leader not found",
            "the client died: FileNotFoundError: [Errno 2] No such file or directory",
            "TypeError: fetch failed",
            "TypeError: 'NoneType' object is not subscriptable",
            "SyntaxError: Unexpected end of JSON input",
        ] {
            assert!(!is_client_bug(error), "{error}");
        }
    }
}
