//! Clients for the scenarios: one that finds the primary, and one that asks a single server once.

use std::thread::{self, JoinHandle};
use std::time::Duration;

use adapters::pb::Pb;
use contract::Addresses;
use replica_server::Client as Connection;
use replication::service::RequestNumber;
use replication::service::kv::{Answer, Op};
use replication::session::{ClientTimeouts, Retry, RetryPolicy};
use replication::{ClientId, Conclusion, NodeId, Session, SessionInput, SessionOutbox, Time};
use systems::pb::{Node, PrimaryFinder, Refusal, Request, Response};
use tokio::runtime::{Builder, Runtime};

/// A client repeats its request after this time without an answer.
const RESEND_AFTER: Duration = Duration::from_millis(400);

/// A client that waits for the end of each operation. By default it finds the primary and repeats its request, with the same request
/// number, until its time limit.
pub(crate) struct Client<S: Session = Retry<PrimaryFinder>> {
    runtime: Runtime,
    connection: Connection<S>,
}

impl<S: Session<Op = Op>> Client<S> {
    fn new(session: S, id: ClientId, addresses: &Addresses) -> Self {
        let runtime =
            Builder::new_current_thread().enable_all().build().expect("the system gives an event queue");
        Self { runtime, connection: Connection::new(session, id, addresses.0.clone()) }
    }

    pub(crate) fn invoke(&mut self, op: Op) -> Conclusion<S::Answer> {
        self.runtime.block_on(self.connection.invoke(op))
    }
}

impl Client {
    pub(crate) fn patient(id: ClientId, addresses: &Addresses, limit: Duration) -> Self {
        let timeout = ClientTimeouts {
            resend_after: RESEND_AFTER,
            give_up_after: limit,
            persistence: RetryPolicy::Retry,
        };
        Self::new(Retry::new(PrimaryFinder::new(Pb::service()), timeout), id, addresses)
    }

    pub(crate) fn put(&mut self, key: &str, value: &str) {
        self.answered(Op::Put { key: key.to_owned(), value: value.to_owned() });
    }

    pub(crate) fn append(&mut self, key: &str, value: &str) {
        self.answered(Op::Append { key: key.to_owned(), value: value.to_owned() });
    }

    /// The value of `key`; `None` if it has no value.
    pub(crate) fn get(&mut self, key: &str) -> Option<String> {
        match self.answered(get(key)) {
            Answer::Value(value) => value,
            other => panic!("a get of {key} was answered with {other:?}"),
        }
    }

    #[track_caller]
    pub(crate) fn expect(&mut self, key: &str, value: &str) {
        assert_eq!(self.get(key).as_deref(), Some(value), "of {key}");
    }

    fn answered(&mut self, op: Op) -> Answer {
        match self.invoke(op.clone()) {
            Conclusion::Answered(answer) => answer,
            other => panic!("{op:?} was not answered within its time limit: {other:?}"),
        }
    }
}

/// The reply of a single server to a single request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Reply {
    Answer(Answer),
    Refusal(Refusal),
    Nothing,
}

impl Client<DirectSession> {
    pub(crate) fn direct(id: ClientId, addresses: &Addresses, to: NodeId, patience: Duration) -> Self {
        Self::new(DirectSession { to, patience, request: RequestNumber(0) }, id, addresses)
    }

    /// The server's reply to a get of `key`.
    pub(crate) fn ask(&mut self, key: &str) -> Reply {
        match self.invoke(get(key)) {
            Conclusion::Answered(message) => message,
            Conclusion::NeverSent | Conclusion::Unknown => Reply::Nothing,
        }
    }

    /// The same without waiting for the reply.
    pub(crate) fn ask_meanwhile(mut self, key: &'static str) -> JoinHandle<Reply> {
        thread::spawn(move || self.ask(key))
    }
}

/// Sends each request once, to one server.
#[derive(Debug, Clone)]
pub(crate) struct DirectSession {
    to: NodeId,
    /// How long it waits for a reply.
    patience: Duration,
    request: RequestNumber,
}

impl Session for DirectSession {
    type Replica = Node;
    type Op = Op;
    type Answer = Reply;
    type Timer = ();

    fn step(&mut self, _now: Time, input: SessionInput<Self>, out: &mut SessionOutbox<Self>) {
        let message = match input {
            SessionInput::Invoke(op) => {
                self.request = RequestNumber(self.request.0 + 1);
                out.arm((), self.patience);
                return out.send(self.to, Request::Do { request: self.request, op });
            }
            SessionInput::Response { response, .. } => match response {
                Response::Done { request, answer } if request == self.request => Reply::Answer(answer),
                Response::Refused { request, refusal } if request == self.request => Reply::Refusal(refusal),
                _ => return,
            },
            SessionInput::Unreachable(_) | SessionInput::Timeout(()) => Reply::Nothing,
        };
        out.disarm(());
        out.conclude(Conclusion::Answered(message));
    }
}

pub(crate) fn get(key: &str) -> Op {
    Op::Get { key: key.to_owned() }
}
