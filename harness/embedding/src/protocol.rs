//! A protocol of the user's own.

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
/// The node does nothing by itself. Whatever it wants to be done it tells [`Io`], which does it in this order; what follows
/// [`Io::persist`] happens only after the record is durable.
pub trait Protocol: Sized + Send + 'static {
    /// What nodes tell each other. Messages may be lost, late, doubled and out of order.
    type Message: Clone + Debug + Send + Serialize + DeserializeOwned;
    /// What a node stores.
    type Record: Clone + Debug + Send + Serialize + DeserializeOwned;
    /// Names of the timers.
    type Timer: Copy + Debug + Ord + Send;

    /// The name of the system.
    const NAME: &'static str;
    /// How long nodes wait for a silent one before they replace it. Faults are aimed at this moment.
    const DETECTS_WITHIN: Duration = Duration::from_millis(500);
    /// How many nodes may be gone for ever while the others still answer. By default fewer than half.
    const SPARES: Option<usize> = None;
    /// How long clients may wait for an answer after the last fault.
    const RECOVERS_WITHIN: Duration = Duration::from_secs(10);

    /// The node at its start, with the records of its earlier lives.
    fn start(records: Vec<Self::Record>, io: &mut Io<'_, Self>) -> Self;

    /// `from` has said something.
    fn on_message(&mut self, from: NodeId, message: Self::Message, io: &mut Io<'_, Self>);

    /// A client wants something. The node answers with [`Io::answer`] at any time, or refuses with [`Io::refuse`].
    fn on_request(&mut self, request: Request, io: &mut Io<'_, Self>);

    /// A timer has run out.
    fn on_timeout(&mut self, timer: Self::Timer, io: &mut Io<'_, Self>);
}

/// A request of a client. A client repeats it, with the same number, until it is answered.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    pub client: ClientId,
    pub number: RequestNumber,
    pub op: Op,
}
