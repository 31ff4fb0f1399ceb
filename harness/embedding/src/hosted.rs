//! A protocol as a [`Replica`].

use std::fmt::{self, Debug};
use std::time::Duration;

use foreign::event::Event;
use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;
use replication::group::{self, Epoch, Member, Response};
use replication::replica::Boot;
use replication::service::kv::{Answer, KeyValue, Op};
use replication::{ClientId, Input, NodeId, Outbox, Replica, Time};

use crate::io::Io;
use crate::protocol::{Protocol, Request};

/// A node with its protocol.
pub(crate) struct Hosted<P: Protocol> {
    me: NodeId,
    nodes: Vec<NodeId>,
    rng: ChaCha8Rng,
    time_of_day: Duration,
    state: State<P>,
}

enum State<P: Protocol> {
    /// It has these records and was not started yet.
    Stopped(Vec<P::Record>),
    Running(P),
}

impl<P: Protocol> Debug for Hosted<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} on {}", P::NAME, self.me)
    }
}

impl<P: Protocol> Clone for Hosted<P> {
    fn clone(&self) -> Self {
        unreachable!("a world has one copy of each node")
    }
}

impl<P: Protocol> Replica for Hosted<P> {
    /// All nodes.
    type Config = Vec<NodeId>;
    type Message = P::Message;
    type Request = group::Request<Op>;
    type Response = Response<Answer>;
    type Timer = P::Timer;
    type Record = P::Record;
    type Event = Event;

    fn recover(nodes: &Vec<NodeId>, boot: Boot, records: Vec<P::Record>) -> Self {
        Self {
            me: boot.node,
            nodes: nodes.clone(),
            rng: ChaCha8Rng::seed_from_u64(boot.seed),
            time_of_day: Duration::ZERO,
            state: State::Stopped(records),
        }
    }

    fn see_time_of_day(&mut self, read: impl FnOnce() -> Duration) {
        self.time_of_day = read();
    }

    fn step(&mut self, now: Time, input: Input<Self>, out: &mut Outbox<Self>) {
        let Self { me, nodes, rng, time_of_day, state } = self;
        let mut io = Io { me: *me, nodes, now, time_of_day: *time_of_day, rng, out };
        match (state, input) {
            (state @ State::Stopped(_), Input::Start) => {
                io.out.observe(Event::Started);
                // Logged before it can take a role, because reports show whichever came last.
                io.out.observe(Event::Ready);
                let State::Stopped(records) = state else { unreachable!("it is stopped") };
                *state = State::Running(P::start(std::mem::take(records), &mut io));
            }
            (State::Running(protocol), input) => handle(protocol, input, &mut io),
            (State::Stopped(_), _) => {}
        }
    }
}

fn handle<P: Protocol>(protocol: &mut P, input: Input<Hosted<P>>, io: &mut Io<'_, P>) {
    match input {
        Input::Start => {}
        Input::Message { from, message } => protocol.on_message(from, message, io),
        Input::Request { from: ClientId(client), request: group::Request { number, op } } => {
            protocol.on_request(Request { client: ClientId(client), number, op }, io);
        }
        Input::Timeout(timer) => protocol.on_timeout(timer, io),
    }
}

impl<P: Protocol> Member for Hosted<P> {
    type Service = KeyValue;

    fn in_epoch(_: Epoch, request: group::Request<Op>) -> group::Request<Op> {
        request
    }
}
