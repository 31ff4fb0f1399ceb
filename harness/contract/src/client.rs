//! Clients of a system under test.

use std::convert::Infallible;
use std::future::Future;
use std::net::IpAddr;
use std::pin::Pin;
use std::time::Duration;

use histories::{Function, Invocation, Outcome, Process};
use replication::NodeId;
use serde::{Deserialize, Serialize};
use strum::{EnumString, IntoStaticStr, VariantArray};

/// The prefix of the error of an operation whose reply does not fit its request. The rest continues the sentence "the reply ..".
pub const MALFORMED_REPLY: &str = "malformed-reply: ";

/// The error with which a client reports that it does not know an operation.
pub const NOT_OFFERED: &str = "not-offered";

/// The error with which a client reports that its node is down. Its next operation goes to another node, as a real client's would.
pub const REFUSED: &str = "connection-refused";

/// The prefix of the error with which a client reports any other reason why its node cannot serve. It turns to another node too.
pub const NODE_UNAVAILABLE: &str = "node-unavailable: ";

/// The prefix of the error of an operation that was not sent, but reports a hung client program. The process of that program follows.
pub const HUNG_CLIENT: &str = "hung-client: ";

/// The prefix of the error of an operation that was not sent, but reports that the hung client program has answered after all.
pub const RECOVERED_CLIENT: &str = "recovered-client";

/// What all clients of a run have in common.
#[derive(Debug, Clone, Copy)]
pub struct ClientsConfig {
    /// Number of clients that run at the same time.
    pub concurrency: u64,
    pub object: Object,
    /// The objects of the built-in workloads in a mix, whose `object` is [`Object::Own`].
    pub mixed_objects: ObjectSet,
    /// The flaw to inject, if the clients have it.
    pub flaw: Option<&'static str>,
    /// The isolation level that transactions are to have.
    pub isolation: Option<&'static str>,
    pub locks: Locks,
    /// The workload of Maelstrom whose schema replies must follow.
    pub maelstrom_schema: Option<&'static str>,
    /// A client program is hung if other ones have been served for this long since its timeout. `None` if nobody watches for that.
    pub hung_after: Option<Duration>,
}

impl ClientsConfig {
    /// The kind of object of `invocation`. In a mix, the key of a built-in operation names it.
    pub fn object_of(&self, invocation: &Invocation) -> Object {
        let is_of_mix = self.mixed_objects != ObjectSet::EMPTY && invocation.f != Function::Txn;
        if is_of_mix { Object::of_mixed_key(&invocation.key.0).unwrap_or(self.object) } else { self.object }
    }

    /// How long the clients live. Only the client that has a lock can release it.
    pub const fn lifetime(&self) -> Lifetime {
        match self.locks {
            Locks::Returned => Lifetime::Process,
            Locks::Kept => Lifetime::Run { clients: self.concurrency },
        }
    }
}

/// What clients do with a lock that they no longer use.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Locks {
    /// They release it at once.
    #[default]
    Returned,
    /// They keep it until another client wants it.
    Kept,
}

impl Locks {
    /// Whether it is the default.
    pub const fn is_usual(&self) -> bool {
        matches!(self, Self::Returned)
    }
}

/// How long a client lives.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Lifetime {
    /// As long as its process.
    Process,
    /// As long as the run, which has this many clients. Each serves one process after another.
    Run { clients: u64 },
}

impl Lifetime {
    /// The client of `process`, named after the first process that it serves.
    pub const fn client_of(self, process: Process) -> Process {
        match self {
            Self::Process => process,
            Self::Run { clients } => Process(process.0 % clients),
        }
    }
}

/// What kind of object the keys of a workload name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, EnumString, IntoStaticStr, VariantArray)]
#[strum(serialize_all = "kebab-case")]
pub enum Object {
    /// One value, or none.
    Register,
    /// Tokens in the order in which they were appended.
    List,
    Set,
    Queue,
    Counter,
    /// Taken by one client at a time.
    Lock,
    /// A string that is replaced or extended.
    Text,
    /// Lists that transactions read and extend together.
    Database,
    /// Whatever a custom workload is about.
    Own,
}

impl Object {
    /// Its name in requests to client programs.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// In a mix of workloads, the keys of such objects begin with this.
    pub fn mixed_key_prefix(self) -> String {
        format!("{}-", self.name())
    }

    /// The kind of object that `key` names in a mix of workloads.
    pub fn of_mixed_key(key: &str) -> Option<Self> {
        key.split_once('-')?.0.parse().ok()
    }
}

/// Some kinds of objects, with one bit for each.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ObjectSet(u16);

impl ObjectSet {
    pub const EMPTY: Self = Self(0);

    pub fn iter(self) -> impl Iterator<Item = Object> {
        Object::VARIANTS.iter().copied().filter(move |object| self.0 & (1 << *object as u16) != 0)
    }
}

impl FromIterator<Object> for ObjectSet {
    fn from_iter<T: IntoIterator<Item = Object>>(objects: T) -> Self {
        Self(objects.into_iter().fold(0, |bits, object| bits | (1 << object as u16)))
    }
}

/// The clients that are stopped, as by a busy machine or a long garbage collection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pause {
    Nobody,
    /// Every second one of this many clients.
    EverySecondOf(u64),
}

impl Pause {
    /// Whether the client of `process` is stopped.
    pub const fn includes(self, process: Process) -> bool {
        match self {
            Self::Nobody => false,
            Self::EverySecondOf(clients) => process.0 % clients % 2 == 1,
        }
    }
}

/// The process that `error` reports as hung.
pub fn hung_process(error: &str) -> Option<Process> {
    error.strip_prefix(HUNG_CLIENT)?.parse().ok().map(Process)
}

/// The error that reports that the hung client program has answered so long `ago`.
pub fn recovery_report(ago: Duration) -> String {
    format!("{RECOVERED_CLIENT}: {} ms ago", ago.as_millis())
}

/// How long before its operation the hung client program has answered, if `error` is a [`recovery_report`].
pub fn recovered_ago(error: &str) -> Option<Duration> {
    let milliseconds = error.strip_prefix(RECOVERED_CLIENT)?.strip_prefix(": ")?.strip_suffix(" ms ago")?;
    milliseconds.parse().ok().map(Duration::from_millis)
}

/// Opens clients. Lives on the thread of the clients.
pub trait Clients: Send {
    /// Opens a new client for `process`.
    fn open(&self, process: Process) -> Box<dyn Client>;

    /// How long the clients live.
    fn lifetime(&self) -> Lifetime {
        Lifetime::Process
    }

    /// The operation that reads an object.
    fn reads_with(&self) -> Function {
        Function::Read
    }

    /// Opens a client that reads `node`'s own copy, if this system allows that.
    fn open_alone(&self, _node: NodeId) -> Option<Box<dyn Client>> {
        None
    }

    /// Whether the clients of [`Self::open_alone`] reuse the programs of closed clients, and a process can then get a new client.
    fn shares_programs(&self) -> bool {
        false
    }

    /// Stops the programs of the clients that `pause` includes, and lets all others continue. Clients without a program are not asked:
    /// nobody runs them while they are paused.
    fn pause(&self, _pause: Pause) {}

    /// From now on, clients use only these members of the group.
    fn set_members(&self, _members: &[NodeId]) {}

    /// `node` has restarted at another address.
    fn set_address(&self, _node: NodeId, _address: IpAddr) {}

    /// Whether the programs that were stopped are stopped. The error says what runs.
    fn verify_pause(&self) -> Result<(), String> {
        Ok(())
    }

    /// Warms up the clients before the load begins, by trying their operations. The error is one sentence for the user.
    fn warm_up(&self) -> Pin<Box<dyn Future<Output = Result<(), String>> + '_>> {
        Box::pin(std::future::ready(Ok(())))
    }
}

/// One client. It executes one operation at a time.
pub trait Client {
    /// Executes `invocation` and returns its outcome. The client enforces a timeout of its own.
    fn invoke<'a>(&'a mut self, invocation: &'a Invocation) -> Pin<Box<dyn Future<Output = Outcome> + 'a>>;

    /// What the client does between two operations, until the next one begins. Some answer requests of the system.
    fn idle<'a>(&'a mut self) -> Pin<Box<dyn Future<Output = Infallible> + 'a>> {
        Box::pin(std::future::pending())
    }

    /// The node whose answer concluded the last operation, if there was one and the client knows it.
    fn answered_by(&self) -> Option<NodeId> {
        None
    }
}

/// Whether a client that failed with `error` sends its next operation to another node.
pub fn is_node_failure(error: &str) -> bool {
    error == REFUSED || error.starts_with(NODE_UNAVAILABLE)
}

/// Whether `f` takes effect only if a condition holds. Client libraries report such a refusal as `false`.
pub const fn is_conditional(f: Function) -> bool {
    matches!(f, Function::Cas | Function::Acquire | Function::Release)
}

/// Which node a client talks to once a new process has taken over.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Successors {
    TryNextNode,
    /// As in Maelstrom.
    KeepNode,
}

impl Successors {
    /// The one of the `nodes` that `process` talks to.
    pub fn node_of(self, nodes: &[NodeId], concurrency: u64, process: Process) -> NodeId {
        match self {
            Self::TryNextNode => node_of(nodes, concurrency, process),
            Self::KeepNode => node_of(nodes, concurrency, Process(process.0 % concurrency)),
        }
    }
}

/// The node that `process` of an external system talks to. Every node gets clients that write. After an operation with an unknown outcome, the process that
/// takes over tries the next node, as a real client would.
pub fn node_of(nodes: &[NodeId], concurrency: u64, process: Process) -> NodeId {
    let count = nodes.len() as u64;
    let thread = process.0 % concurrency;
    let life = process.0 / concurrency;
    // In workloads, every third process only reads. Writers are assigned to nodes from the first one on, readers from the last one on.
    // So a node with fewer writers has a reader. That reader stays when the node is cut off, and its reads show which writes the node
    // has missed.
    let position = if thread % 3 == 2 { count - 1 - thread / 3 % count } else { thread - (thread + 1) / 3 };
    let index = (position + life) % count;
    nodes[usize::try_from(index).expect("it is less than the number of nodes")]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_node_gets_two_clients_and_one_of_them_writes() {
        for count in 1..=9 {
            let nodes: Vec<NodeId> = (1..=count).map(NodeId::replica).collect();
            let concurrency = 2 * count as u64;
            for node in &nodes {
                let is_here = |number: &u64| node_of(&nodes, concurrency, Process(*number)) == *node;
                let clients: Vec<u64> = (0..concurrency).filter(is_here).collect();
                assert_eq!(clients.len(), 2, "{node} of {count} nodes");
                // In workloads, one process in three only reads.
                assert!(clients.iter().any(|number| number % 3 != 2), "{node} of {count} nodes");
            }
        }
    }
}
