//! The client's part of a protocol, also sans-IO. It includes request numbers, retries and timeouts, because these cause duplicates.

use std::fmt::Debug;
use std::time::Duration;

use crate::node_id::NodeId;
use crate::replica::Replica;
use crate::time::Time;

mod retry;
mod timeouts;

pub use retry::{Call, Finder, Retry, RetryTimer};
pub use timeouts::{ClientTimeouts, RetryPolicy};

/// The end of an operation, as far as the client can know it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Conclusion<A> {
    /// It took effect, with this answer.
    Answered(A),
    /// It definitely did not and will not take effect: no request for it was ever sent.
    NeverSent,
    /// It may have taken effect, or may still do so at any later time.
    Unknown,
}

/// The state of one client. It has one operation at a time.
pub trait Session: Clone + Debug {
    /// The nodes it talks to.
    type Replica: Replica;
    /// The operations.
    type Op: Clone + Debug;
    /// The answers.
    type Answer: Clone + Debug;
    /// The timers. Arming an armed timer moves it.
    type Timer: Copy + Debug + Ord;

    /// Handles one input at `now` of the client's clock. Every [`SessionInput::Invoke`] is concluded by exactly one
    /// [`SessionEffect::Conclude`], within the session's own time limit.
    fn step(&mut self, now: Time, input: SessionInput<Self>, out: &mut SessionOutbox<Self>);
}

/// An input of a session.
#[derive(Debug, Clone)]
pub enum SessionInput<S: Session> {
    /// The client calls an operation. The previous one has been concluded.
    Invoke(S::Op),
    /// A node answered.
    Response { from: NodeId, response: <S::Replica as Replica>::Response },
    /// The connection to a node could not be made, or broke. Requests sent on it may have arrived or not.
    Unreachable(NodeId),
    /// A timer that was armed and not disarmed has run out.
    Timeout(S::Timer),
}

impl<S: Session> SessionInput<S> {
    /// The node that answered, if this is an answer.
    pub const fn responder(&self) -> Option<NodeId> {
        match self {
            Self::Response { from, .. } => Some(*from),
            Self::Invoke(_) | Self::Unreachable(_) | Self::Timeout(_) => None,
        }
    }
}

/// An effect that a session asks for.
#[derive(Debug, Clone)]
pub enum SessionEffect<S: Session> {
    /// Send a request to a node; it may get lost.
    Send { to: NodeId, request: <S::Replica as Replica>::Request },
    /// Make `timer` run out after this time.
    Arm { timer: S::Timer, after: Duration },
    /// Disarm `timer`.
    Disarm(S::Timer),
    /// The operation has ended for the client.
    Conclude(Conclusion<S::Answer>),
}

/// The ordered list of effects of one step of a session.
#[derive(Debug)]
pub struct SessionOutbox<S: Session> {
    effects: Vec<SessionEffect<S>>,
}

impl<S: Session> Default for SessionOutbox<S> {
    fn default() -> Self {
        Self { effects: Vec::new() }
    }
}

impl<S: Session> SessionOutbox<S> {
    /// An empty outbox.
    pub fn new() -> Self {
        Self::default()
    }

    pub fn send(&mut self, to: NodeId, request: <S::Replica as Replica>::Request) {
        self.effects.push(SessionEffect::Send { to, request });
    }

    /// Make `timer` run out after this time; an armed one is moved.
    pub fn arm(&mut self, timer: S::Timer, after: Duration) {
        self.effects.push(SessionEffect::Arm { timer, after });
    }

    pub fn disarm(&mut self, timer: S::Timer) {
        self.effects.push(SessionEffect::Disarm(timer));
    }

    /// End the operation.
    pub fn conclude(&mut self, conclusion: Conclusion<S::Answer>) {
        self.effects.push(SessionEffect::Conclude(conclusion));
    }

    /// The effects so far, in order; the outbox is empty afterwards.
    pub fn drain(&mut self) -> std::vec::Drain<'_, SessionEffect<S>> {
        self.effects.drain(..)
    }
}
