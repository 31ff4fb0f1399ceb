//! A client that repeats a request, with the same number, until it is answered or the client gives up.
//!
//! Which node to ask depends on the system: a [`Finder`] decides that. Once a request was sent, only an answer can show whether the
//! operation took effect. Without an answer the conclusion is *unknown*, even after refusals, because another copy may still be in transit.

use std::fmt::Debug;
use std::time::Duration;

use crate::node_id::NodeId;
use crate::replica::Replica;
use crate::service::client_table::RequestNumber;
use crate::session::{ClientTimeouts, Conclusion, RetryPolicy, Session, SessionInput, SessionOutbox};
use crate::time::Time;

/// Finds the node that can answer, for the clients of one kind of system.
pub trait Finder: Clone + Debug {
    /// The nodes it asks.
    type Replica: Replica;
    /// The operations of clients.
    type Op: Clone + Debug;
    /// The answers to clients.
    type Answer: Clone + Debug;

    /// The answer to an operation that every node would refuse.
    fn refuse(_op: &Self::Op) -> Option<Self::Answer> {
        None
    }

    fn request(&self, number: RequestNumber, op: &Self::Op) -> <Self::Replica as Replica>::Request;

    /// The number of the request that `response` answers; `None` if it answers no operation.
    fn number(response: &<Self::Replica as Replica>::Response) -> Option<RequestNumber>;

    /// Starts a new request: sends it, or first asks for the right node.
    fn begin(&mut self, now: Time, call: &mut Call<'_, Self>);

    /// Handles a response of `from` to the request, or to a question of the finder itself.
    fn on_response(
        &mut self,
        now: Time,
        from: NodeId,
        response: <Self::Replica as Replica>::Response,
        call: &mut Call<'_, Self>,
    );

    /// `node` cannot be reached.
    fn on_unreachable(&mut self, now: Time, node: NodeId, call: &mut Call<'_, Self>);

    /// The pause that it asked for has ended.
    fn on_pause_over(&mut self, now: Time, call: &mut Call<'_, Self>);

    /// No answer has come in time: sends the request again.
    fn on_silence(&mut self, now: Time, call: &mut Call<'_, Self>);
}

/// One client of a system. It has one operation at a time.
#[derive(Debug, Clone)]
pub struct Retry<F: Finder> {
    finder: F,
    timeouts: ClientTimeouts,
    /// The number of the last request.
    number: RequestNumber,
    pending: Option<Pending<F::Op>>,
}

/// The timers of a client.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum RetryTimer {
    /// The finder may continue.
    Pause,
    /// No answer has come in time.
    Resend,
    /// The limit of the operation.
    GiveUp,
}

/// An operation that is not concluded yet.
#[derive(Debug, Clone)]
struct Pending<O> {
    op: O,
    is_sent: bool,
}

/// The actions of a [`Finder`] for the current operation. Without one, they do nothing.
pub struct Call<'a, F: Finder> {
    timeouts: ClientTimeouts,
    number: RequestNumber,
    pending: &'a mut Option<Pending<F::Op>>,
    out: &'a mut SessionOutbox<Retry<F>>,
}

impl<F: Finder> Call<'_, F> {
    /// Sends the request to `node`.
    pub fn send(&mut self, finder: &F, node: NodeId) {
        if let Some(Pending { op, is_sent }) = self.pending {
            *is_sent = true;
            self.out.send(node, finder.request(self.number, op));
        }
    }

    /// Sends `node` a question that contains no operation.
    pub fn ask(&mut self, node: NodeId, question: <F::Replica as Replica>::Request) {
        if self.pending.is_some() {
            self.out.send(node, question);
        }
    }

    /// Pauses for `span`. This replaces an earlier pause.
    pub fn pause(&mut self, span: Duration) {
        if self.pending.is_some() {
            self.out.arm(RetryTimer::Pause, span);
        }
    }

    /// Restarts the timeout for an answer.
    pub fn restart_timeout(&mut self) {
        if self.pending.is_some() {
            self.out.arm(RetryTimer::Resend, self.timeouts.resend_after);
        }
    }

    /// Ends the operation.
    pub fn conclude(&mut self, conclusion: Conclusion<F::Answer>) {
        if self.pending.take().is_none() {
            return;
        }
        for timer in [RetryTimer::Pause, RetryTimer::Resend, RetryTimer::GiveUp] {
            self.out.disarm(timer);
        }
        self.out.conclude(conclusion);
    }

    fn give_up(&mut self) {
        let never_left = matches!(self.pending, Some(Pending { is_sent: false, .. }));
        self.conclude(if never_left { Conclusion::NeverSent } else { Conclusion::Unknown });
    }
}

impl<F: Finder> Retry<F> {
    /// A client that has sent nothing yet.
    pub const fn new(finder: F, timeouts: ClientTimeouts) -> Self {
        Self { finder, timeouts, number: RequestNumber(0), pending: None }
    }

    /// Gives the request in progress another number, so that no node recognises the next copy. Only for a flaw.
    pub const fn renumber(&mut self) {
        if self.pending.is_some() {
            self.number = RequestNumber(self.number.0 + 1);
        }
    }

    fn on_invoke(&mut self, now: Time, op: F::Op, out: &mut SessionOutbox<Self>) {
        assert!(self.pending.is_none(), "a client has one operation at a time");
        if let Some(answer) = F::refuse(&op) {
            return out.conclude(Conclusion::Answered(answer));
        }
        self.number = RequestNumber(self.number.0 + 1);
        self.pending = Some(Pending { op, is_sent: false });
        out.arm(RetryTimer::GiveUp, self.timeouts.give_up_after);
        let (finder, mut call) = self.call(out);
        call.restart_timeout();
        finder.begin(now, &mut call);
    }

    fn on_timeout(&mut self, now: Time, timer: RetryTimer, out: &mut SessionOutbox<Self>) {
        let (finder, mut call) = self.call(out);
        match (timer, call.timeouts.persistence) {
            _ if call.pending.is_none() => (),
            (RetryTimer::Pause, _) => finder.on_pause_over(now, &mut call),
            (RetryTimer::Resend, RetryPolicy::Retry) => {
                call.restart_timeout();
                finder.on_silence(now, &mut call);
            }
            (RetryTimer::Resend, RetryPolicy::GiveUp) | (RetryTimer::GiveUp, _) => call.give_up(),
        }
    }

    fn is_over(&self, number: RequestNumber) -> bool {
        self.pending.is_none() || number != self.number
    }

    fn call<'a>(&'a mut self, out: &'a mut SessionOutbox<Self>) -> (&'a mut F, Call<'a, F>) {
        let Self { finder, timeouts, number, pending } = self;
        (finder, Call { timeouts: *timeouts, number: *number, pending, out })
    }
}

impl<F: Finder> Session for Retry<F> {
    type Replica = F::Replica;
    type Op = F::Op;
    type Answer = F::Answer;
    type Timer = RetryTimer;

    fn step(&mut self, now: Time, input: SessionInput<Self>, out: &mut SessionOutbox<Self>) {
        match input {
            SessionInput::Invoke(op) => self.on_invoke(now, op, out),
            SessionInput::Response { response, .. }
                if F::number(&response).is_some_and(|number| self.is_over(number)) => {}
            SessionInput::Response { from, response } => {
                let (finder, mut call) = self.call(out);
                finder.on_response(now, from, response, &mut call);
            }
            SessionInput::Unreachable(node) => {
                let (finder, mut call) = self.call(out);
                if call.pending.is_some() {
                    finder.on_unreachable(now, node, &mut call);
                }
            }
            SessionInput::Timeout(timer) => self.on_timeout(now, timer, out),
        }
    }
}
