//! The client's part of a reconfiguration: an administrator asks the group to change its members.
//!
//! A request names the epoch that it should end, so the change takes place at most once, even if the request is repeated. The answer
//! contains the group's members after that epoch: the requested ones, or others if another change came first. A replica in a later epoch
//! gives this answer to every request for an earlier epoch. So if the answer to a change was lost, the administrator learns that the change
//! is done by repeating the request (the paper's CHECKEPOCH).

use std::marker::PhantomData;

use replication::group::{self, Configuration, Epoch, Members, Refusal, RequestKind, Response};
use replication::service::{RequestNumber, Service};
use replication::session::Conclusion;

use crate::vr::node::Node;
use crate::vr::request::{Operation, Request};

/// The requests of an administrator to a group that replicates `S`. The administrator should know every node that is, was or may become a
/// member.
#[derive(Debug, Clone)]
pub struct Reconfiguration<S>(PhantomData<S>);

impl<S: Service> RequestKind for Reconfiguration<S> {
    type Replica = Node<S>;
    type ServiceAnswer = S::Answer;
    type Op = Members;
    type Answer = Configuration;

    fn request(epoch: Epoch, number: RequestNumber, members: &Members) -> Request<S::Op> {
        Request { epoch, request: group::Request { number, op: Operation::Members(members.clone()) } }
    }

    fn conclusion(response: &Response<S::Answer>, epoch: Epoch) -> Option<Conclusion<Configuration>> {
        match response {
            Response::Reconfigured { configuration, .. } => Some(Conclusion::Answered(configuration.clone())),
            Response::Refused { refusal, .. } => match refusal {
                // A replica that has left the group answers with what it knows, which may be old.
                Refusal::NewEpoch(configuration) => {
                    (epoch < configuration.epoch).then(|| Conclusion::Answered(configuration.clone()))
                }
                Refusal::NoSuchGroup => Some(Conclusion::NeverSent),
                Refusal::Stale | Refusal::Expired => Some(Conclusion::Unknown),
                Refusal::Redirect { .. } | Refusal::Busy => None,
            },
            // A change is never answered like an operation of the service.
            Response::Answered { .. } => None,
        }
    }
}
