//! What the interpreter and the host of the clients say to each other, as lines of JSON.

use std::net::Ipv4Addr;

use contract::{Pause, ReplicaStates};
use histories::{Completion, Function, Invocation, Key, Outcome, Process};
use replication::NodeId;
use serde::{Deserialize, Serialize};
use serde_json::Value;

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Request {
    Invoke {
        process: Process,
        f: Function,
        key: Key,
        value: Value,
    },
    Retire(Process),
    /// Every second one of so many clients, or nobody.
    Pause(Option<u64>),
    SetMembers(Vec<NodeId>),
    SetAddress(NodeId, Ipv4Addr),
    VerifyPause,
    WarmUp,
    ReadReplicas {
        nodes: Vec<NodeId>,
        keys: Vec<Key>,
    },
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Reply {
    Completed {
        process: Process,
        outcome: WireOutcome,
        node: Option<String>,
    },
    /// To [`Request::VerifyPause`] and [`Request::WarmUp`].
    Checked(Result<(), String>),
    Replicas(Option<ReplicaStates>),
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum WireOutcome {
    Ok(Value),
    Fail(String),
    /// A variant of its own, because JSON cannot tell a value of null from no value.
    FailWithValue(String, Value),
    Info(String),
}

impl Request {
    pub(super) fn invoke(invocation: &Invocation) -> Self {
        let Invocation { process, f, key, value } = invocation.clone();
        Self::Invoke { process, f, key, value }
    }

    pub(super) const fn pause(pause: Pause) -> Self {
        match pause {
            Pause::Nobody => Self::Pause(None),
            Pause::EverySecondOf(clients) => Self::Pause(Some(clients)),
        }
    }
}

impl From<Completion> for Reply {
    fn from(Completion { process, outcome, node }: Completion) -> Self {
        let outcome = match outcome {
            Outcome::Ok(value) => WireOutcome::Ok(value),
            Outcome::Fail { error, saw: None } => WireOutcome::Fail(error),
            Outcome::Fail { error, saw: Some(value) } => WireOutcome::FailWithValue(error, value),
            Outcome::Info { error } => WireOutcome::Info(error),
        };
        Self::Completed { process, outcome, node: node.map(|node| node.to_string()) }
    }
}

impl From<WireOutcome> for Outcome {
    fn from(outcome: WireOutcome) -> Self {
        match outcome {
            WireOutcome::Ok(value) => Self::Ok(value),
            WireOutcome::Fail(error) => Self::Fail { error, saw: None },
            WireOutcome::FailWithValue(error, value) => Self::Fail { error, saw: Some(value) },
            WireOutcome::Info(error) => Self::Info { error },
        }
    }
}

/// The line of a request or a reply.
pub(super) fn line(message: &impl Serialize) -> Vec<u8> {
    let mut line = serde_json::to_vec(message).expect("all keys of its maps are strings");
    line.push(b'\n');
    line
}
