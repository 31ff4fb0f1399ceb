//! The requests of clients to a replica: an operation of the service, or a change of members.

use replication::group::{self, Epoch, Members};
use serde::{Deserialize, Serialize};

/// A client's request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request<O> {
    /// The epoch in which the client believes the group to be. A change of members applies only to this epoch.
    pub epoch: Epoch,
    pub request: group::Request<Operation<O>>,
}

/// A command in the log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Operation<O> {
    /// An operation of the service.
    Service(O),
    /// The members from the next epoch on (RECONFIGURATION).
    Members(Members),
}
