//! A client of the lock service that keeps locks: it gives a lock back only when another client wants it, so taking the same lock again
//! costs nothing.
//!
//! No step waits for a server. Locks that other clients want are queued, and given back before the client asks for anything else (the
//! *releaser*). Notices of the service may get lost, so a client that did not get a lock asks again after a while, and the service then
//! repeats its notice to the owner.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use crate::group::{LeaderFinder, Member, Response};
use crate::replica::ClientId;
use crate::service::RequestNumber;
use crate::service::kv::{self, KeyValue};
use crate::service::lock::{Answer, Op, Token};
use crate::session::{
    ClientTimeouts, Conclusion, Retry, RetryTimer, Session, SessionEffect, SessionInput, SessionOutbox,
};
use crate::time::Time;

/// A call of the program that uses the locks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LockCall {
    /// Wait until this client has the lock. If another thread of the client uses it, the answer is [`Taken`](LockReturn::Taken) at once.
    Acquire(String),
    /// This client does not need the lock any more.
    Release(String),
}

/// The answer to the program that uses the locks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LockReturn {
    /// The client has the lock. Pass the token to the resource that the lock protects.
    Acquired(Token),
    /// The client does not use the lock any more.
    Released,
    /// Other clients had the lock until this one gave up, or another thread of this client uses it.
    Taken,
    /// There can be no lock of this name.
    BadName,
}

/// A client that keeps its locks.
#[derive(Debug, Clone)]
pub struct LockClient<R: Member<Service = KeyValue>> {
    me: ClientId,
    session: Retry<LeaderFinder<R>>,
    /// How long to wait before it asks again for a lock that another client owns.
    ask_again_after: Duration,
    /// How long to continue to ask.
    give_up_after: Duration,
    owned: BTreeMap<String, Owned>,
    /// The lock that the user waits for.
    wanted: Option<Wanted>,
    /// The locks to give back.
    releases: VecDeque<(String, Token)>,
    /// The request in progress.
    asked: Option<Op>,
}

#[derive(Debug, Clone, Copy)]
struct Owned {
    token: Token,
    is_used: bool,
    /// Whether another client wants it.
    is_revoked: bool,
}

#[derive(Debug, Clone)]
struct Wanted {
    lock: String,
    since: Time,
    /// Whether another client owns it and it is too early to ask again.
    pauses: bool,
}

/// The timers of a client that keeps its locks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum LockTimer {
    /// A timer of the session with the service.
    Session(RetryTimer),
    /// Time to ask again for a lock that another client owned.
    AskAgain,
}

impl<R: Member<Service = KeyValue>> LockClient<R> {
    /// The client `me`, which owns no lock.
    pub const fn new(
        me: ClientId,
        finder: LeaderFinder<R>,
        timeouts: ClientTimeouts,
        ask_again_after: Duration,
    ) -> Self {
        Self {
            me,
            session: Retry::new(finder, timeouts),
            ask_again_after,
            give_up_after: timeouts.give_up_after,
            owned: BTreeMap::new(),
            wanted: None,
            releases: VecDeque::new(),
            asked: None,
        }
    }

    fn on_call(&mut self, now: Time, call: LockCall, out: &mut SessionOutbox<Self>) {
        match call {
            LockCall::Acquire(lock) => match self.owned.get_mut(&lock) {
                Some(Owned { is_used: true, .. }) => out.conclude(Conclusion::Answered(LockReturn::Taken)),
                Some(owned) => {
                    owned.is_used = true;
                    out.conclude(Conclusion::Answered(LockReturn::Acquired(owned.token)));
                }
                None => self.wanted = Some(Wanted { lock, since: now, pauses: false }),
            },
            LockCall::Release(lock) => {
                if let Some(owned) = self.owned.get_mut(&lock) {
                    owned.is_used = false;
                }
                self.release_if_revoked(&lock);
                out.conclude(Conclusion::Answered(LockReturn::Released));
            }
        }
        self.ask_next(now, out);
    }

    fn release_if_revoked(&mut self, lock: &str) {
        if let Some(owned) = self.owned.get(lock)
            && owned.is_revoked
            && !owned.is_used
        {
            self.releases.push_back((lock.to_owned(), owned.token));
            self.owned.remove(lock);
        }
    }

    /// Sends the next request, if the last one was answered. Locks are given back first.
    fn ask_next(&mut self, now: Time, out: &mut SessionOutbox<Self>) {
        if self.asked.is_some() {
            return;
        }
        let owner = self.me;
        let op = match (self.releases.pop_front(), &self.wanted) {
            (Some((lock, token)), _) => Op::Release { lock, owner, token },
            (None, Some(Wanted { lock, pauses: false, .. })) => {
                Op::Acquire { lock: lock.clone(), owner, instead_of: None }
            }
            (None, Some(_) | None) => return,
        };
        self.asked = Some(op.clone());
        self.drive(now, SessionInput::Invoke(kv::Op::Lock(op)), out);
    }

    /// Steps the session with the service, and carries out its effects.
    fn drive(
        &mut self,
        now: Time,
        input: SessionInput<Retry<LeaderFinder<R>>>,
        out: &mut SessionOutbox<Self>,
    ) {
        let mut effects = SessionOutbox::new();
        self.session.step(now, input, &mut effects);
        for effect in effects.drain() {
            match effect {
                SessionEffect::Send { to, request } => out.send(to, request),
                SessionEffect::Arm { timer, after } => out.arm(LockTimer::Session(timer), after),
                SessionEffect::Disarm(timer) => out.disarm(LockTimer::Session(timer)),
                SessionEffect::Conclude(conclusion) => self.on_conclusion(now, conclusion, out),
            }
        }
    }

    fn on_conclusion(
        &mut self,
        now: Time,
        conclusion: Conclusion<kv::Answer>,
        out: &mut SessionOutbox<Self>,
    ) {
        match (self.asked.take(), conclusion) {
            (Some(Op::Acquire { lock, .. }), Conclusion::Answered(answer)) => {
                self.on_answer(now, lock, &answer, out);
            }
            (Some(Op::Acquire { .. }), Conclusion::Unknown) => self.end(Conclusion::Unknown, out),
            (Some(Op::Acquire { .. }), Conclusion::NeverSent) => self.end(Conclusion::NeverSent, out),
            (Some(Op::Release { .. }), Conclusion::Answered(_)) | (None, _) => (),
            // It has to be given back, however long that takes.
            (Some(Op::Release { lock, token, .. }), Conclusion::Unknown | Conclusion::NeverSent) => {
                self.releases.push_back((lock, token));
            }
        }
        self.ask_next(now, out);
    }

    fn on_answer(&mut self, now: Time, lock: String, answer: &kv::Answer, out: &mut SessionOutbox<Self>) {
        match *answer {
            kv::Answer::Lock(Answer::Granted(token)) => {
                self.owned.insert(lock, Owned { token, is_used: true, is_revoked: false });
                self.end(Conclusion::Answered(LockReturn::Acquired(token)), out);
            }
            kv::Answer::Refused(_) => self.end(Conclusion::Answered(LockReturn::BadName), out),
            _ => match &mut self.wanted {
                Some(wanted) if now.since(wanted.since) < self.give_up_after => {
                    wanted.pauses = true;
                    out.arm(LockTimer::AskAgain, self.ask_again_after);
                }
                Some(_) | None => self.end(Conclusion::Answered(LockReturn::Taken), out),
            },
        }
    }

    fn end(&mut self, conclusion: Conclusion<LockReturn>, out: &mut SessionOutbox<Self>) {
        self.wanted = None;
        out.disarm(LockTimer::AskAgain);
        out.conclude(conclusion);
    }

    fn on_notice(&mut self, notice: Answer) {
        match notice {
            Answer::Revoke { lock, token } => {
                let is_asking =
                    matches!(&self.asked, Some(Op::Acquire { lock: asked, .. }) if *asked == lock);
                match self.owned.get_mut(&lock) {
                    Some(owned) if owned.token == token => owned.is_revoked = true,
                    // It was granted to a request that this client had given up.
                    None if !is_asking && !self.releases.contains(&(lock.clone(), token)) => {
                        self.releases.push_back((lock.clone(), token));
                    }
                    Some(_) | None => (),
                }
                self.release_if_revoked(&lock);
            }
            Answer::Retry { lock } => self.stop_pausing(&lock),
            Answer::Granted(_) | Answer::Taken(_) | Answer::Released | Answer::NotOwner => (),
        }
    }

    fn stop_pausing(&mut self, free: &str) {
        if let Some(wanted) = self.wanted.as_mut().filter(|wanted| wanted.lock == free) {
            wanted.pauses = false;
        }
    }
}

impl<R: Member<Service = KeyValue>> Session for LockClient<R> {
    type Replica = R;
    type Op = LockCall;
    type Answer = LockReturn;
    type Timer = LockTimer;

    fn step(&mut self, now: Time, input: SessionInput<Self>, out: &mut SessionOutbox<Self>) {
        match input {
            SessionInput::Invoke(call) => self.on_call(now, call, out),
            SessionInput::Response {
                response: Response::Answered { number: RequestNumber::NOTICE, answer },
                ..
            } => {
                if let kv::Answer::Lock(notice) = answer {
                    self.on_notice(notice);
                }
                self.ask_next(now, out);
            }
            SessionInput::Response { from, response } => {
                self.drive(now, SessionInput::Response { from, response }, out);
            }
            SessionInput::Unreachable(node) => self.drive(now, SessionInput::Unreachable(node), out),
            SessionInput::Timeout(LockTimer::Session(timer)) => {
                self.drive(now, SessionInput::Timeout(timer), out);
            }
            SessionInput::Timeout(LockTimer::AskAgain) => {
                if let Some(wanted) = &mut self.wanted {
                    wanted.pauses = false;
                }
                self.ask_next(now, out);
            }
        }
    }
}
