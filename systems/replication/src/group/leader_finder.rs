//! How clients find the leader of a group.
//!
//! They search in *rounds*. In a round, a client asks each replica at most once: first the one that it believes to be the leader, then the
//! one that a refusal names, then the others in turn. Between two rounds there is a pause, so two replicas that name each other are not
//! asked repeatedly without a pause. After a timeout the client asks all replicas at once, because the silent one may be dead.

use std::fmt::Debug;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::group::{Configuration, Epoch, Member, Refusal, Request, Response};
use crate::node_id::NodeId;
use crate::replica::Replica;
use crate::service::Service;
use crate::service::client_table::RequestNumber;
use crate::session::{Call, Conclusion, Finder};
use crate::time::Time;

/// The pause between two rounds.
pub const ROUND_PAUSE: Duration = Duration::from_millis(50);

/// A kind of request to a group: an operation of its service, or a change of its members.
pub trait RequestKind: Clone + Debug {
    /// A replica of the group.
    type Replica: Replica<Response = Response<Self::ServiceAnswer>>;
    /// The answer of the group's service.
    type ServiceAnswer: Clone + Debug;
    /// The operation.
    type Op: Clone + Debug;
    /// The result for the client.
    type Answer: Clone + Debug;

    /// The answer to an operation that every replica would refuse.
    fn refuse(_op: &Self::Op) -> Option<Self::Answer> {
        None
    }

    /// The request for `op`, when the client believes the group to be in `epoch`.
    fn request(epoch: Epoch, number: RequestNumber, op: &Self::Op) -> <Self::Replica as Replica>::Request;

    /// The conclusion that `response` allows about a request that was made in `epoch`. `None` if the client must continue.
    fn conclusion(response: &Response<Self::ServiceAnswer>, epoch: Epoch)
    -> Option<Conclusion<Self::Answer>>;
}

/// Finds the leader of a group.
#[derive(Debug, Clone)]
pub struct LeaderFinder<E> {
    /// In the order in which they are asked while no leader is known.
    replicas: Vec<NodeId>,
    /// The latest known epoch of the group.
    epoch: Epoch,
    /// The replica that the client believes to be the leader.
    leader: Option<NodeId>,
    /// The replica whose refusal makes the client ask the next one.
    waiting_for: NodeId,
    /// The replicas that were already asked in this round. They are sorted; a set would allocate for every operation.
    asked: Vec<NodeId>,
    routing: Routing,
    kind: std::marker::PhantomData<E>,
}

/// Where a client sends a new request first.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Routing {
    /// To the replica that it believes to be the leader.
    #[default]
    Sticky,
    /// To the next replica in turn, as through a load balancer.
    RoundRobin,
    /// To all replicas at once.
    Broadcast,
}

impl<E: RequestKind> LeaderFinder<E> {
    /// A finder that asks `replicas` in this order while it knows no leader.
    ///
    /// # Panics
    /// When there are no replicas.
    pub fn new(replicas: Vec<NodeId>) -> Self {
        let waiting_for = *replicas.first().expect("a group has a replica");
        Self {
            replicas,
            epoch: Epoch::FIRST,
            leader: None,
            waiting_for,
            asked: Vec::new(),
            routing: Routing::Sticky,
            kind: std::marker::PhantomData,
        }
    }

    /// The same finder, with another choice of the replicas that get a new request.
    pub fn routed(self, routing: Routing) -> Self {
        Self { routing, ..self }
    }

    fn on_refusal(&mut self, from: NodeId, refusal: Refusal, call: &mut Call<'_, Self>) {
        match refusal {
            Refusal::Redirect { leader } => self.try_next(from, leader, call),
            Refusal::Busy => call.pause(ROUND_PAUSE),
            Refusal::NewEpoch(configuration) if self.is_newer(&configuration) => {
                self.move_to(configuration, call);
            }
            Refusal::NewEpoch(_) | Refusal::NoSuchGroup | Refusal::Stale | Refusal::Expired => {
                self.try_next(from, None, call);
            }
        }
    }

    fn is_newer(&self, configuration: &Configuration) -> bool {
        self.epoch < configuration.epoch && !configuration.members.is_empty()
    }

    /// The group has other members, and from now on the client asks those. Epochs only rise, and there are few of them, so this needs no
    /// pause.
    fn move_to(&mut self, configuration: Configuration, call: &mut Call<'_, Self>) {
        self.epoch = configuration.epoch;
        self.replicas = configuration.members;
        self.leader = None;
        self.asked.clear();
        self.ask(self.replicas[0], call);
    }

    /// `from` is not the leader, and may have named it in `hint`; or `from` cannot be reached.
    fn try_next(&mut self, from: NodeId, hint: Option<NodeId>, call: &mut Call<'_, Self>) {
        if hint.is_some() || self.leader == Some(from) {
            self.leader = hint;
        }
        match hint {
            Some(leader) if self.asked.contains(&leader) && self.waiting_for == from && leader != from => {
                // The named leader already has this request, and its refusal counts from now on. It may have been asked before it became
                // leader, so it is asked again.
                self.waiting_for = leader;
                call.pause(ROUND_PAUSE);
            }
            Some(leader) if !self.asked.contains(&leader) => self.ask(leader, call),
            Some(_) | None if self.waiting_for == from => self.ask_next(from, call),
            Some(_) | None => (),
        }
    }

    /// Asks the first replica after `former` that has not been asked in this round. After the last one, starts the pause.
    fn ask_next(&mut self, former: NodeId, call: &mut Call<'_, Self>) {
        let next = after(&self.replicas, former).find(|replica| !self.asked.contains(replica));
        match next {
            Some(next) => self.ask(next, call),
            None => call.pause(ROUND_PAUSE),
        }
    }

    fn ask(&mut self, replica: NodeId, call: &mut Call<'_, Self>) {
        self.waiting_for = replica;
        if let Err(index) = self.asked.binary_search(&replica) {
            self.asked.insert(index, replica);
        }
        call.send(self, replica);
    }
}

/// The replicas in turn, from the one after `former` to `former` itself if it is one of them.
fn after(replicas: &[NodeId], former: NodeId) -> impl Iterator<Item = NodeId> {
    let index = replicas.iter().position(|&replica| replica == former);
    let start = index.map_or(0, |index| index + 1);
    let (before, from) = replicas.split_at(start);
    from.iter().chain(before).copied()
}

impl<E: RequestKind> Finder for LeaderFinder<E> {
    type Replica = E::Replica;
    type Op = E::Op;
    type Answer = E::Answer;

    fn refuse(op: &E::Op) -> Option<E::Answer> {
        E::refuse(op)
    }

    fn request(&self, number: RequestNumber, op: &E::Op) -> <E::Replica as Replica>::Request {
        E::request(self.epoch, number, op)
    }

    fn number(response: &Response<E::ServiceAnswer>) -> Option<RequestNumber> {
        Some(response.number())
    }

    fn begin(&mut self, now: Time, call: &mut Call<'_, Self>) {
        self.asked.clear();
        match self.routing {
            Routing::Sticky => self.ask(self.leader.unwrap_or(self.replicas[0]), call),
            Routing::RoundRobin => {
                let next = after(&self.replicas, self.waiting_for).next();
                self.ask(next.unwrap_or(self.waiting_for), call);
            }
            Routing::Broadcast => self.on_silence(now, call),
        }
    }

    fn on_response(
        &mut self,
        _now: Time,
        from: NodeId,
        response: Response<E::ServiceAnswer>,
        call: &mut Call<'_, Self>,
    ) {
        if let Some(conclusion) = E::conclusion(&response, self.epoch) {
            self.epoch = response.configuration().map_or(self.epoch, |now| self.epoch.max(now.epoch));
            if matches!(response, Response::Answered { .. }) {
                self.leader = Some(from);
            }
            return call.conclude(conclusion);
        }
        if let Response::Refused { refusal, .. } = response {
            self.on_refusal(from, refusal, call);
        }
    }

    fn on_unreachable(&mut self, _now: Time, node: NodeId, call: &mut Call<'_, Self>) {
        self.try_next(node, None, call);
    }

    /// Begins the next round.
    fn on_pause_over(&mut self, _now: Time, call: &mut Call<'_, Self>) {
        self.asked.clear();
        let next = after(&self.replicas, self.waiting_for).next();
        self.ask(self.leader.or(next).unwrap_or(self.waiting_for), call);
    }

    fn on_silence(&mut self, _now: Time, call: &mut Call<'_, Self>) {
        let last = self.waiting_for;
        let others: Vec<NodeId> = after(&self.replicas, last).filter(|&next| next != last).collect();
        for replica in others.into_iter().chain([last]) {
            self.ask(replica, call);
        }
    }
}

/// Clients that use the service.
impl<R: Member> RequestKind for R {
    type Replica = R;
    type ServiceAnswer = <R::Service as Service>::Answer;
    type Op = <R::Service as Service>::Op;
    type Answer = <R::Service as Service>::Answer;

    fn refuse(op: &Self::Op) -> Option<Self::Answer> {
        R::Service::refuse(op)
    }

    fn request(epoch: Epoch, number: RequestNumber, op: &Self::Op) -> R::Request {
        R::in_epoch(epoch, Request { number, op: op.clone() })
    }

    fn conclusion(response: &Response<Self::Answer>, _epoch: Epoch) -> Option<Conclusion<Self::Answer>> {
        match response {
            Response::Answered { answer, .. } => Some(Conclusion::Answered(answer.clone())),
            Response::Refused { refusal: Refusal::Stale | Refusal::Expired, .. } => Some(Conclusion::Unknown),
            Response::Refused { .. } | Response::Reconfigured { .. } => None,
        }
    }
}
