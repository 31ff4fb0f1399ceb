//! The clients and the administrator of a user's protocol.

use std::fmt::{self, Debug};
use std::marker::PhantomData;
use std::time::Duration;

use replication::group::{self, Configuration, Epoch, Members, RequestKind, Response};
use replication::service::RequestNumber;
use replication::{Conclusion, NodeId, Replica, Session, SessionInput, SessionOutbox, Time};
use serde::{Deserialize, Serialize};

use crate::hosted::Hosted;
use crate::operation::{Invoked, Operation};
use crate::protocol::Protocol;
use crate::wire::Frame;

/// The time between two requests of the administrator.
const ASK_INTERVAL: Duration = Duration::from_millis(200);

/// The requests of clients.
pub(crate) struct Operations<P, O>(PhantomData<fn() -> (P, O)>);

/// Tells all nodes which members it wants. It never learns whether they have them, so it is invoked again and again with the latest wish.
pub(crate) struct Administrator<P, O> {
    nodes: Vec<NodeId>,
    requests: u64,
    protocol: PhantomData<fn() -> (P, O)>,
}

/// The request of the administrator.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct WantedMembers {
    /// A later request has a greater number.
    pub(crate) number: u64,
    pub(crate) members: Vec<NodeId>,
}

impl<P: Protocol<O>, O: Operation> RequestKind for Operations<P, O> {
    type Replica = Hosted<P, O>;
    type ServiceAnswer = O::Answer;
    type Op = Invoked<O>;
    type Answer = O::Answer;

    fn request(
        _: Epoch,
        number: RequestNumber,
        Invoked(op): &Invoked<O>,
    ) -> <Hosted<P, O> as Replica>::Request {
        Frame::plain(group::Request { number, op: op.clone() })
    }

    fn conclusion(response: &Response<O::Answer>, _: Epoch) -> Option<Conclusion<O::Answer>> {
        match response {
            Response::Answered { answer, .. } => Some(Conclusion::Answered(answer.clone())),
            Response::Refused { .. } | Response::Reconfigured { .. } => None,
        }
    }
}

impl<P, O> Administrator<P, O> {
    pub(crate) const fn new(nodes: Vec<NodeId>) -> Self {
        Self { nodes, requests: 0, protocol: PhantomData }
    }
}

impl<P: Protocol<O>, O: Operation> Session for Administrator<P, O> {
    type Replica = Hosted<P, O>;
    type Op = Members;
    type Answer = Configuration;
    type Timer = ();

    fn step(&mut self, _: Time, input: SessionInput<Self>, out: &mut SessionOutbox<Self>) {
        match input {
            SessionInput::Invoke(members) => {
                self.requests += 1;
                let wanted = WantedMembers { number: self.requests, members: members.into() };
                for node in &self.nodes {
                    out.send(*node, Frame::extended(wanted.clone()));
                }
                out.arm((), ASK_INTERVAL);
            }
            SessionInput::Timeout(()) => out.conclude(Conclusion::Unknown),
            SessionInput::Response { .. } | SessionInput::Unreachable(_) => {}
        }
    }
}

impl<P, O> Clone for Operations<P, O> {
    fn clone(&self) -> Self {
        Self(PhantomData)
    }
}

impl<P, O> Debug for Operations<P, O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Operations")
    }
}

impl<P, O> Clone for Administrator<P, O> {
    fn clone(&self) -> Self {
        Self { nodes: self.nodes.clone(), ..*self }
    }
}

impl<P, O> Debug for Administrator<P, O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Administrator").field("requests", &self.requests).finish_non_exhaustive()
    }
}
