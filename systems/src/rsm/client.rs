//! A client: finds the primary, and repeats its request until it is answered. It does so like the clients of other groups; only flaws of
//! clients are added here.

use std::collections::BTreeSet;

use replication::group::{LeaderFinder, Refusal, Response};
use replication::node_id::NodeId;
use replication::service::Service;
use replication::session::{
    ClientTimeouts, Retry, RetryTimer, Session, SessionEffect, SessionInput, SessionOutbox,
};
use replication::time::Time;

use crate::rsm::{Flaw, Node};

/// A client of the service `S`.
#[derive(Debug, Clone)]
pub struct Client<S: Service> {
    session: Retry<LeaderFinder<Node<S>>>,
    /// The flaw that it has, if any.
    flaw: Option<Flaw>,
    /// The nodes that it could not reach and never asks again, because of a flaw.
    unreachable: BTreeSet<NodeId>,
}

impl<S: Service> Client<S> {
    /// A client that asks `nodes` in this order while it knows no primary.
    ///
    /// # Panics
    /// When there are no nodes.
    pub fn new(nodes: Vec<NodeId>, timeouts: ClientTimeouts, flaw: Option<Flaw>) -> Self {
        let session = Retry::new(LeaderFinder::new(nodes), timeouts);
        Self { session, flaw, unreachable: BTreeSet::new() }
    }

    fn has(&self, flaw: Flaw) -> bool {
        self.flaw == Some(flaw)
    }
}

impl<S: Service> Session for Client<S> {
    type Replica = Node<S>;
    type Op = S::Op;
    type Answer = S::Answer;
    type Timer = RetryTimer;

    fn step(&mut self, now: Time, input: SessionInput<Self>, out: &mut SessionOutbox<Self>) {
        if let SessionInput::Unreachable(node) = input
            && self.has(Flaw::MembersExhausted)
        {
            self.unreachable.insert(node);
        }
        let is_busy = matches!(
            &input,
            SessionInput::Response { response: Response::Refused { refusal: Refusal::Busy, .. }, .. }
        );
        let mut effects = SessionOutbox::new();
        self.session.step(now, of_session(input), &mut effects);
        if is_busy && self.has(Flaw::AcquireAfterBusyNewNumber) {
            self.session.renumber();
        }
        for effect in effects.drain() {
            match effect {
                SessionEffect::Send { to, .. } if self.unreachable.contains(&to) => (),
                SessionEffect::Send { to, request } => out.send(to, request),
                SessionEffect::Arm { timer, after } => out.arm(timer, after),
                SessionEffect::Disarm(timer) => out.disarm(timer),
                SessionEffect::Conclude(conclusion) => out.conclude(conclusion),
            }
        }
    }
}

fn of_session<S: Service>(input: SessionInput<Client<S>>) -> SessionInput<Retry<LeaderFinder<Node<S>>>> {
    match input {
        SessionInput::Invoke(op) => SessionInput::Invoke(op),
        SessionInput::Response { from, response } => SessionInput::Response { from, response },
        SessionInput::Unreachable(node) => SessionInput::Unreachable(node),
        SessionInput::Timeout(timer) => SessionInput::Timeout(timer),
    }
}
