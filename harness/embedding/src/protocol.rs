//! A user's protocol.

use std::fmt::Debug;
use std::time::Duration;

use replication::service::RequestNumber;
use replication::service::kv::Op;
use replication::{ClientId, NodeId};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::io::Io;

/// One node of a replicated key-value store.
///
/// The node performs no I/O itself. It requests effects from [`Io`], which performs them in order; whatever follows [`Io::persist`] happens
/// only after the record is durable.
pub trait Protocol: Sized + Send + 'static {
    /// The messages between nodes. They may be lost, delayed, duplicated and reordered.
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

    /// Starts the node, with the records that it persisted before a restart.
    fn start(records: Vec<Self::Record>, io: &mut Io<'_, Self>) -> Self;

    /// Handles a message `from` another node.
    fn on_message(&mut self, from: NodeId, message: Self::Message, io: &mut Io<'_, Self>);

    /// Handles a client request. The node answers with [`Io::answer`] at any time, or refuses with [`Io::refuse`].
    fn on_request(&mut self, request: Request, io: &mut Io<'_, Self>);

    /// Handles the expiry of a timer.
    fn on_timeout(&mut self, timer: Self::Timer, io: &mut Io<'_, Self>);
}

/// A client request. The client retries it, with the same number, until it is answered.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    pub client: ClientId,
    pub number: RequestNumber,
    pub op: Op,
}
