//! A client of the key-value service. It releases its locks at once, or keeps them until other clients want them.

use std::collections::BTreeMap;

use replication::group::{LockCall, LockClient, LockReturn, LockTimer};
use replication::service::kv::{Answer, KeyValue, Op};
use replication::service::lock::{self, Token};
use replication::{Conclusion, Session, SessionEffect, SessionInput, SessionOutbox, Time};
use systems::rsm::{Client, Flaw, Node};

/// A client that either returns its locks at once or caches them.
#[expect(clippy::large_enum_variant, reason = "a run has at most a thousand clients, all of the same kind")]
#[derive(Debug, Clone)]
pub enum RsmClient {
    Usual(Client<KeyValue>),
    Keeper(LockCachingClient),
}

/// A client that keeps its locks.
#[derive(Debug, Clone)]
pub struct LockCachingClient {
    client: LockClient<Node<KeyValue>>,
    flaw: Option<Flaw>,
    /// The lock that the last call was about.
    lock: String,
    /// The fencing token of its last grant of each lock.
    fences: BTreeMap<String, Token>,
}

impl LockCachingClient {
    pub(super) const fn new(client: LockClient<Node<KeyValue>>, flaw: Option<Flaw>) -> Self {
        Self { client, flaw, lock: String::new(), fences: BTreeMap::new() }
    }

    /// What `op` asks this client to do; nothing if it is not about a lock.
    fn call(&mut self, op: Op) -> Option<LockCall> {
        let Op::Lock(op) = op else { return None };
        let call = match op {
            lock::Op::Acquire { lock, .. } => LockCall::Acquire(lock),
            lock::Op::Release { lock, .. } => LockCall::Release(lock),
        };
        let (LockCall::Acquire(lock) | LockCall::Release(lock)) = &call;
        self.lock.clone_from(lock);
        Some(call)
    }

    fn answer(&mut self, answer: LockReturn) -> Answer {
        match answer {
            LockReturn::Acquired(fence) if self.fences.insert(self.lock.clone(), fence) == Some(fence) => {
                // The service has not granted it anew, so there is no new fencing token.
                Answer::Value(None)
            }
            LockReturn::Acquired(fence) => Answer::Lock(lock::Answer::Granted(fence)),
            LockReturn::Released => Answer::Lock(lock::Answer::Released),
            // Its owner may only keep it, so this does not say that another client uses it.
            LockReturn::Taken | LockReturn::BadName => {
                Answer::Lock(lock::Answer::Retry { lock: self.lock.clone() })
            }
        }
    }

    fn step(&mut self, now: Time, input: SessionInput<RsmClient>, out: &mut SessionOutbox<RsmClient>) {
        let input = match input {
            SessionInput::Invoke(op) => match self.call(op) {
                Some(call) => SessionInput::Invoke(call),
                None => return out.conclude(Conclusion::NeverSent),
            },
            SessionInput::Response { from, response } => SessionInput::Response { from, response },
            SessionInput::Unreachable(node) => SessionInput::Unreachable(node),
            SessionInput::Timeout(timer) => SessionInput::Timeout(timer),
        };
        match step(&mut self.client, now, input, |timer| timer, out) {
            Some(Conclusion::Answered(answer)) => {
                if self.flaw == Some(Flaw::LockForgottenInUse) && matches!(answer, LockReturn::Acquired(_)) {
                    let release = SessionInput::Invoke(LockCall::Release(self.lock.clone()));
                    // The user did not ask for this, and learns nothing of it.
                    step(&mut self.client, now, release, |timer| timer, out);
                }
                out.conclude(Conclusion::Answered(self.answer(answer)));
            }
            Some(Conclusion::Unknown) => out.conclude(Conclusion::Unknown),
            Some(Conclusion::NeverSent) => out.conclude(Conclusion::NeverSent),
            None => {}
        }
    }
}

impl Session for RsmClient {
    type Replica = Node<KeyValue>;
    type Op = Op;
    type Answer = Answer;
    type Timer = LockTimer;

    fn step(&mut self, now: Time, input: SessionInput<Self>, out: &mut SessionOutbox<Self>) {
        let client = match self {
            Self::Usual(client) => client,
            Self::Keeper(client) => return client.step(now, input, out),
        };
        let input = match input {
            SessionInput::Invoke(op) => SessionInput::Invoke(op),
            SessionInput::Response { from, response } => SessionInput::Response { from, response },
            SessionInput::Unreachable(node) => SessionInput::Unreachable(node),
            SessionInput::Timeout(LockTimer::Session(timer)) => SessionInput::Timeout(timer),
            // It never arms this timer.
            SessionInput::Timeout(LockTimer::AskAgain) => return,
        };
        if let Some(conclusion) = step(client, now, input, LockTimer::Session, out) {
            out.conclude(conclusion);
        }
    }
}

/// Steps `session`, asks for its effects, and returns the conclusion of its operation if that has ended.
fn step<S: Session<Replica = Node<KeyValue>>>(
    session: &mut S,
    now: Time,
    input: SessionInput<S>,
    timer_of: fn(S::Timer) -> LockTimer,
    out: &mut SessionOutbox<RsmClient>,
) -> Option<Conclusion<S::Answer>> {
    let mut effects = SessionOutbox::new();
    let mut end = None;
    session.step(now, input, &mut effects);
    for effect in effects.drain() {
        match effect {
            SessionEffect::Send { to, request } => out.send(to, request),
            SessionEffect::Arm { timer, after } => out.arm(timer_of(timer), after),
            SessionEffect::Disarm(timer) => out.disarm(timer_of(timer)),
            SessionEffect::Conclude(conclusion) => end = Some(conclusion),
        }
    }
    end
}
