//! A client with one operation.

use replication::service::kv::Op;
use replication::{ClientId, Session, SessionEffect, SessionInput, SessionOutbox, Time};

use crate::client_history::Edge;
use crate::clock::Clock;
use crate::explored::Explored;
use crate::fingerprint::fingerprint;
use crate::packet::{Body, Endpoint, Packet};
use crate::reaction::Reaction;
use crate::stimulus::Stimulus;

/// A client.
#[derive(Debug, Clone)]
pub(crate) struct Client<S: Explored> {
    pub(crate) client: ClientId,
    pub(crate) op: Op,
    pub(crate) progress: Progress,
    /// Number of timers that have run out.
    pub(crate) timeouts: u32,
    session: S::Session,
    clock: Clock<<S::Session as Session>::Timer>,
}

/// How far its operation is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Progress {
    Planned,
    Open,
    Ended,
}

impl<S: Explored> Client<S> {
    /// A client that will call `op`.
    pub(crate) const fn new(client: ClientId, op: Op, session: S::Session) -> Self {
        Self { client, op, progress: Progress::Planned, timeouts: 0, session, clock: Clock::new(Time::ZERO) }
    }

    /// Whether it waits for an answer, and so for its timers.
    pub(crate) fn waits(&self) -> bool {
        self.progress == Progress::Open && self.clock.due().is_some()
    }

    /// Tells two states of this client apart. Nothing matters after the end of its operation.
    pub(crate) fn fingerprint(&self) -> u64 {
        let state = (self.clock.order(), &self.session, self.timeouts);
        let state = (self.progress != Progress::Ended).then_some(state);
        fingerprint(self.clock.now, &(self.client, self.progress, state))
    }

    /// Handles `cause`.
    pub(crate) fn react(&mut self, cause: Stimulus<Packet<S>>) -> Reaction<S> {
        let mut reaction = Reaction::default();
        let input = match cause {
            Stimulus::Packet(_) if self.progress == Progress::Ended => return reaction,
            Stimulus::Packet(packet) => answer_of(packet),
            Stimulus::Call => {
                self.progress = Progress::Open;
                reaction.edge = Some(Edge { client: self.client, op: self.op.clone(), end: None });
                SessionInput::Invoke(self.op.clone())
            }
            Stimulus::Timeout => {
                self.timeouts += 1;
                SessionInput::Timeout(self.clock.run_out())
            }
            Stimulus::Wait | Stimulus::Restart => unreachable!("a client neither waits nor restarts"),
        };
        let mut out = SessionOutbox::new();
        self.session.step(self.clock.now, input, &mut out);
        out.drain().for_each(|effect| self.perform(effect, &mut reaction));
        reaction
    }

    fn perform(&mut self, effect: SessionEffect<S::Session>, reaction: &mut Reaction<S>) {
        match effect {
            SessionEffect::Send { to, request } => {
                let from = Endpoint::Client(self.client);
                let to = Endpoint::Node(to);
                reaction.sent.push(Packet { from, to, body: Body::Request(request) });
            }
            SessionEffect::Arm { timer, after } => self.clock.arm(timer, after),
            SessionEffect::Disarm(timer) => self.clock.disarm(timer),
            SessionEffect::Conclude(end) => {
                self.progress = Progress::Ended;
                reaction.edge = Some(Edge { client: self.client, op: self.op.clone(), end: Some(end) });
            }
        }
    }
}

fn answer_of<S: Explored>(packet: Packet<S>) -> SessionInput<S::Session> {
    match (packet.from, packet.body) {
        (Endpoint::Node(from), Body::Response(response)) => SessionInput::Response { from, response },
        (from, body) => unreachable!("{from:?} does not send {body:?} to a client"),
    }
}
