//! A client of three replicas, for tests that pass it one input after another.

use std::time::Duration;

use replication::group::{Configuration, Epoch, LeaderFinder, ROUND_PAUSE, Refusal, RequestKind, Response};
use replication::node_id::NodeId;
use replication::replica::Replica;
use replication::service::RequestNumber;
use replication::session::{
    ClientTimeouts, Conclusion, Retry, RetryPolicy, RetryTimer, Session, SessionEffect, SessionInput,
    SessionOutbox,
};
use replication::time::Time;

/// The effects of the client that tests check.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Action<A> {
    Ask(usize),
    Pause,
    Conclude(Conclusion<A>),
}

/// A client that makes requests of the kind `K`.
pub(crate) struct Fixture<K: RequestKind> {
    client: Retry<LeaderFinder<K>>,
    /// The number of the last request.
    pub(crate) number: RequestNumber,
    /// All requests so far.
    pub(crate) sent: Vec<<K::Replica as Replica>::Request>,
}

impl<K: RequestKind> Fixture<K> {
    pub(crate) fn new(persistence: RetryPolicy) -> Self {
        let resend_after = Duration::from_millis(400);
        let give_up_after = Duration::from_secs(3);
        let finder = LeaderFinder::new((1..=3).map(NodeId::replica).collect());
        let client = Retry::new(finder, ClientTimeouts { resend_after, give_up_after, persistence });
        Self { client, number: RequestNumber(0), sent: Vec::new() }
    }

    pub(crate) fn invoke(&mut self, op: K::Op) -> Vec<Action<K::Answer>> {
        self.number.0 += 1;
        self.step(SessionInput::Invoke(op))
    }

    pub(crate) fn hear(
        &mut self,
        from: usize,
        response: Response<K::ServiceAnswer>,
    ) -> Vec<Action<K::Answer>> {
        self.step(SessionInput::Response { from: NodeId::replica(from), response })
    }

    pub(crate) fn refuse(&mut self, from: usize, refusal: Refusal) -> Vec<Action<K::Answer>> {
        self.hear(from, Response::Refused { number: self.number, refusal })
    }

    pub(crate) fn redirect(&mut self, from: usize, leader: Option<usize>) -> Vec<Action<K::Answer>> {
        self.refuse(from, Refusal::Redirect { leader: leader.map(NodeId::replica) })
    }

    pub(crate) fn timeout(&mut self, timer: RetryTimer) -> Vec<Action<K::Answer>> {
        self.step(SessionInput::Timeout(timer))
    }

    pub(crate) fn step(&mut self, input: SessionInput<Retry<LeaderFinder<K>>>) -> Vec<Action<K::Answer>> {
        let mut out = SessionOutbox::new();
        self.client.step(Time::ZERO, input, &mut out);
        out.drain().filter_map(|effect| self.action(effect)).collect()
    }

    fn action(&mut self, effect: SessionEffect<Retry<LeaderFinder<K>>>) -> Option<Action<K::Answer>> {
        match effect {
            SessionEffect::Send { to, request } => {
                self.sent.push(request);
                (1..=9).find(|&number| NodeId::replica(number) == to).map(Action::Ask)
            }
            SessionEffect::Arm { timer: RetryTimer::Pause, after } => {
                assert_eq!(after, ROUND_PAUSE);
                Some(Action::Pause)
            }
            SessionEffect::Arm { .. } | SessionEffect::Disarm(_) => None,
            SessionEffect::Conclude(conclusion) => Some(Action::Conclude(conclusion)),
        }
    }
}

pub(crate) fn configuration(epoch: u64, members: &[usize]) -> Configuration {
    Configuration { epoch: Epoch(epoch), members: members.iter().copied().map(NodeId::replica).collect() }
}
