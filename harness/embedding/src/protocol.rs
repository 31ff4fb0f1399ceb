//! A user's protocol.

use std::fmt::{self, Debug};
use std::time::Duration;

use replication::service::RequestNumber;
use replication::service::kv::Op;
use replication::{ClientId, NodeId};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::io::Io;
use crate::operation::Operation;

/// One node of a replicated service whose operations are `O`. By default that is a key-value store.
///
/// The node performs no I/O itself. It requests effects from [`Io`], which performs them in order; whatever follows [`Io::persist`] happens
/// only after the record is durable.
///
/// It must be deterministic: no clocks, threads or random numbers other than those of [`Io`], and no iteration over a `HashMap`.
pub trait Protocol<O: Operation = Op>: Sized + Send + 'static {
    /// The messages between nodes. [`Self::LINKS`] says what can happen to them.
    type Message: Clone + Debug + Send + Serialize + DeserializeOwned;
    /// What a node stores.
    type Record: Clone + Debug + Send + Serialize + DeserializeOwned;
    /// Names of the timers.
    type Timer: Copy + Debug + Ord + Send;

    /// The name of the system.
    const NAME: &'static str;
    /// The timeout of the failure detector: how long nodes wait for a silent node before they replace it. Faults are timed around it.
    const DETECTS_WITHIN: Duration = Duration::from_millis(500);
    /// How many nodes may fail permanently while the others still answer. By default a minority.
    const SPARES: Option<usize> = None;
    /// How long clients may wait for an answer after the last fault.
    const RECOVERS_WITHIN: Duration = Duration::from_secs(10);
    /// Whether the load waits until a node has called [`Io::lead`]. A simulation gives up waiting and treats all nodes as peers, so only
    /// real processes of a leaderless protocol need `false`.
    const HAS_LEADER: bool = true;
    /// What the network guarantees between nodes.
    const LINKS: Links = Links::Unordered;
    /// Whether the members can change. Then it is one of the faults: see [`Self::on_change_members`].
    const CHANGES_MEMBERS: bool = false;
    /// Situations that the test must reach in at least one run, such as `"a snapshot was installed"`. See [`Io::reached`].
    const SOMETIMES: &'static [&'static str] = &[];

    /// Starts the node, with the records that it persisted before a restart.
    fn start(records: Vec<Self::Record>, io: &mut Io<'_, Self, O>) -> Self;

    /// Handles a message `from` another node.
    fn on_message(&mut self, from: NodeId, message: Self::Message, io: &mut Io<'_, Self, O>);

    /// Handles a client request. The node answers with [`Io::answer`] at any time, or refuses with [`Io::refuse`].
    fn on_request(&mut self, request: Request<O>, io: &mut Io<'_, Self, O>);

    /// Handles the expiry of a timer.
    fn on_timeout(&mut self, timer: Self::Timer, io: &mut Io<'_, Self, O>);

    /// With [`Links::Ordered`]: a connection to or from `peer` has been established. Messages that were sent before may have been lost.
    fn on_connect(&mut self, _peer: NodeId, _io: &mut Io<'_, Self, O>) {}

    /// With [`Self::CHANGES_MEMBERS`]: the administrator wants these `members`. Every node is asked several times a second, until it has
    /// reported them with [`Io::report_members`]. A node that cannot start the change ignores the request.
    fn on_change_members(&mut self, _members: &[NodeId], _io: &mut Io<'_, Self, O>) {}

    /// Checks what must hold across all nodes. A simulation calls it after every step, and is invalid if it fails or panics.
    ///
    /// # Errors
    /// What is violated.
    fn check_invariants(_nodes: &Nodes<'_, Self>) -> Result<(), String> {
        Ok(())
    }
}

/// What the network guarantees between two nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Links {
    /// Messages may be lost, delayed, duplicated and reordered.
    Unordered,
    /// As with TCP: messages arrive in order and at most once. They are lost only when a connection breaks, because a node has restarted
    /// or was unreachable for a while. [`Protocol::on_connect`] is then called on the receiver before any later message, and on the sender.
    Ordered,
}

/// A client request. The client retries it, with the same number and at any node, until it is answered.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request<O = Op> {
    pub client: ClientId,
    pub number: RequestNumber,
    pub op: O,
}

/// The nodes of a simulated cluster, for [`Protocol::check_invariants`].
pub struct Nodes<'a, P>(pub(crate) &'a dyn Fn() -> Vec<(NodeId, &'a P)>);

impl<'a, P> Nodes<'a, P> {
    /// The running nodes, in the order of their ids. A node is left out while it waits for its disk, because a crash could still undo
    /// what it has in memory.
    pub fn iter(&self) -> impl Iterator<Item = (NodeId, &'a P)> + Clone + use<'a, P> {
        (self.0)().into_iter()
    }
}

impl<P> Debug for Nodes<'_, P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter().map(|(node, _)| node)).finish()
    }
}
