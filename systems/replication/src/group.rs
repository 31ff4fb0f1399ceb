//! The messages between clients and a group of equal replicas with one leader. All protocols that agree on a log of commands share them.
//!
//! A client numbers its requests and sends them to the replica that it believes to be the leader. A replica that is not the leader refuses
//! the request and names the leader if it knows it. An answer is final. A refusal concerns only one copy of the request and says nothing
//! about other copies.
//!
//! The replicated object is a [`Service`]. The messages between replicas are defined by each protocol.

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::node_id::NodeId;
use crate::replica::{ClientId, Outbox, Replica};
use crate::service::client_table::RequestNumber;
use crate::service::{Applied, Service};

mod configuration;
mod leader_finder;
mod lock_client;
mod members;

pub use configuration::{Configuration, Epoch};
pub use leader_finder::{LeaderFinder, ROUND_PAUSE, RequestKind, Routing};
pub use lock_client::{LockCall, LockClient, LockReturn, LockTimer};
pub use members::{Members, NumberedView};

/// A client's request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request<O> {
    pub number: RequestNumber,
    pub op: O,
}

/// A client's operation as it is ordered and replicated.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Command<O> {
    pub client: ClientId,
    pub number: RequestNumber,
    /// The operation. Logs, records and messages share it.
    pub op: Arc<O>,
}

/// The identity of a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct CommandId {
    pub client: ClientId,
    pub number: RequestNumber,
}

/// The response of a replica to a client.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Response<A> {
    /// The operation has taken effect. This is final.
    Answered { number: RequestNumber, answer: A },
    /// This copy of the request was refused.
    Refused { number: RequestNumber, refusal: Refusal },
    /// The answer to a request for other members: the group has these members now.
    Reconfigured { number: RequestNumber, configuration: Configuration },
}

/// Why a copy of a request was refused.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Refusal {
    /// The replica is not the leader, or no longer. If it had accepted the request before, the operation may have taken effect, or may
    /// still do so.
    Redirect { leader: Option<NodeId> },
    /// Too many operations are waiting. This copy was not accepted.
    Busy,
    /// A later request of the same client has taken effect.
    Stale,
    /// The client's entry was removed, so it is unknown whether the operation ever took effect.
    Expired,
    /// The group has other members than the client assumed, or the replica is not a member. If it had accepted the request before, the
    /// operation may have taken effect, or may still do so.
    NewEpoch(Configuration),
    /// The named nodes cannot form a group.
    NoSuchGroup,
}

/// A replica of a group that replicates a [`Service`] and uses the messages of this module.
pub trait Member: Replica<Response = Response<<<Self as Member>::Service as Service>::Answer>> {
    /// The replicated service.
    type Service: Service;

    /// The form of `request` when its client believes the group to be in `epoch`. A group with fixed members has only one epoch.
    fn in_epoch(epoch: Epoch, request: Request<<Self::Service as Service>::Op>) -> Self::Request;
}

impl<O> Request<O> {
    pub fn of(self, client: ClientId) -> Command<O> {
        let Self { number, op } = self;
        Command { client, number, op: Arc::new(op) }
    }
}

impl<O> Command<O> {
    /// Its identity.
    pub const fn id(&self) -> CommandId {
        CommandId { client: self.client, number: self.number }
    }

    /// Gives its client the result.
    pub fn answer<R: Replica<Response = Response<A>>, A>(&self, applied: Applied<A>, out: &mut Outbox<R>) {
        match applied {
            Applied::Now(answer) | Applied::Before(answer) => {
                out.reply(self.client, Response::Answered { number: self.number, answer });
            }
            Applied::Stale => self.refuse(Refusal::Stale, out),
            Applied::Expired => self.refuse(Refusal::Expired, out),
        }
    }

    /// Tells its client why this copy was refused.
    pub fn refuse<R: Replica<Response = Response<A>>, A>(&self, refusal: Refusal, out: &mut Outbox<R>) {
        out.reply(self.client, Response::Refused { number: self.number, refusal });
    }
}

impl<A> Response<A> {
    /// The number of the request that this answers.
    pub const fn number(&self) -> RequestNumber {
        match self {
            Self::Answered { number, .. }
            | Self::Refused { number, .. }
            | Self::Reconfigured { number, .. } => *number,
        }
    }

    /// The members of the group, if the response contains them.
    pub const fn configuration(&self) -> Option<&Configuration> {
        match self {
            Self::Reconfigured { configuration, .. }
            | Self::Refused { refusal: Refusal::NewEpoch(configuration), .. } => Some(configuration),
            Self::Refused { .. } | Self::Answered { .. } => None,
        }
    }
}

impl fmt::Display for CommandId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "request {} of client {}", self.number.0, self.client.0)
    }
}
