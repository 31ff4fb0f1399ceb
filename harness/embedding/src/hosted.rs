//! A protocol as a [`Replica`].

use std::fmt::{self, Debug};
use std::marker::PhantomData;
use std::panic::resume_unwind;
use std::sync::Arc;
use std::time::Duration;

use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;
use replication::group::{self, Response, Routing};
use replication::replica::Boot;
use replication::{Input, NodeId, Outbox, Replica, Time};

use crate::clients::WantedMembers;
use crate::connections::{Connections, Delivery, Segment, TICK};
use crate::event::Event;
use crate::io::Io;
use crate::operation::Operation;
use crate::panics;
use crate::protocol::{Links, Protocol, Request};
use crate::setup::Setup;
use crate::wire::{Content, Extension, Frame};

/// A node with its protocol.
pub(crate) struct Hosted<P: Protocol<O>, O: Operation> {
    context: Context<P, O>,
    state: State<P, P::Record>,
}

/// Everything of a node but its protocol.
pub(crate) struct Context<P: Protocol<O>, O: Operation> {
    pub(crate) me: NodeId,
    pub(crate) config: Config<P, O>,
    pub(crate) rng: ChaCha8Rng,
    pub(crate) time_of_day: Duration,
    /// Only with [`Links::Ordered`].
    pub(crate) connections: Option<Connections<P::Message>>,
    /// What it has last reported.
    pub(crate) members: Option<Vec<NodeId>>,
    incarnation: u64,
    /// The number of the latest request of the administrator.
    wanted_number: u64,
}

pub(crate) struct Config<P: Protocol<O>, O: Operation> {
    /// The initial members, followed by the nodes that can join.
    pub(crate) nodes: Vec<NodeId>,
    pub(crate) initial_members: usize,
    /// The kinds of messages, if faults tell them apart.
    pub(crate) message_variants: Option<&'static [&'static str]>,
    pub(crate) routing: Routing,
    pub(crate) setup: Setup<P, O>,
}

enum State<P, R> {
    /// It has these records and was not started yet.
    Stopped(Vec<R>),
    Running(P),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Timer<T> {
    Protocol(T),
    Connections,
}

pub(crate) struct OrderedLinks<P, O>(PhantomData<(P, O)>);

pub(crate) struct MemberChanges<P, O>(PhantomData<(P, O)>);

impl<P: Protocol<O>, O: Operation> Extension for OrderedLinks<P, O> {
    const IS_USED: bool = matches!(P::LINKS, Links::Ordered);
}

impl<P: Protocol<O>, O: Operation> Extension for MemberChanges<P, O> {
    const IS_USED: bool = P::CHANGES_MEMBERS;
}

impl<P: Protocol<O>, O: Operation> Hosted<P, O> {
    /// `None` before its start.
    pub(crate) const fn protocol(&self) -> Option<&P> {
        match &self.state {
            State::Stopped(_) => None,
            State::Running(protocol) => Some(protocol),
        }
    }

    #[inline]
    fn handle(&mut self, now: Time, input: Input<Self>, out: &mut Outbox<Self>) {
        let mut io = Io { context: &mut self.context, now, out };
        match (&mut self.state, input) {
            (State::Stopped(records), Input::Start) => {
                self.state = State::Running(start(std::mem::take(records), &mut io))
            }
            (State::Stopped(_), _) | (State::Running(_), Input::Start) => {}
            (State::Running(protocol), Input::Message { from, message }) => match message.content {
                Content::Plain(message) => deliver(protocol, from, Delivery::Message(message), &mut io),
                Content::Extended(segment) => receive_segment(protocol, from, segment, &mut io),
            },
            (State::Running(protocol), Input::Request { from, request }) => match request.content {
                Content::Plain(group::Request { number, op }) => {
                    io.transcribe(format_args!("receives request {} of client {}: {op:?}", number.0, from.0));
                    protocol.on_request(Request { client: from, number, op }, &mut io);
                }
                Content::Extended(wanted) => ask_for_members(protocol, &wanted, &mut io),
            },
            (State::Running(protocol), Input::Timeout(Timer::Protocol(timer))) => {
                if let Some(transcript) = &io.context.config.setup.transcript {
                    transcript.add_timeout(format_args!("times out: {timer:?}"));
                }
                protocol.on_timeout(timer, &mut io);
            }
            (State::Running(_), Input::Timeout(Timer::Connections)) => {
                if let Some(connections) = &mut io.context.connections {
                    connections.tick(&mut emitter(io.out));
                }
                io.out.arm(Timer::Connections, TICK);
            }
        }
    }
}

impl<P: Protocol<O>, O: Operation> Replica for Hosted<P, O> {
    type Config = Config<P, O>;
    type Message = Frame<OrderedLinks<P, O>, P::Message, Segment<P::Message>>;
    type Request = Frame<MemberChanges<P, O>, group::Request<O>, WantedMembers>;
    type Response = Response<O::Answer>;
    type Timer = Timer<P::Timer>;
    type Record = P::Record;
    type Event = Event;

    fn recover(config: &Config<P, O>, boot: Boot, records: Vec<P::Record>) -> Self {
        let context = Context {
            me: boot.node,
            config: config.clone(),
            rng: ChaCha8Rng::seed_from_u64(boot.seed),
            time_of_day: Duration::ZERO,
            connections: None,
            members: None,
            incarnation: boot.incarnation.0,
            wanted_number: 0,
        };
        Self { context, state: State::Stopped(records) }
    }

    fn see_time_of_day(&mut self, read: impl FnOnce() -> Duration) {
        self.context.time_of_day = read();
    }

    #[inline]
    fn step(&mut self, now: Time, input: Input<Self>, out: &mut Outbox<Self>) {
        // Whoever runs the node sees only the payload of a panic, so its location is added.
        if let Err(panic) = panics::catch(|| self.handle(now, input, out)) {
            resume_unwind(Box::new(panic));
        }
    }
}

/// Sends the segments of connections.
pub(crate) fn emitter<P: Protocol<O>, O: Operation>(
    out: &mut Outbox<Hosted<P, O>>,
) -> impl FnMut(NodeId, Segment<P::Message>) {
    |to, segment| out.send(to, Frame::extended(segment))
}

fn start<P: Protocol<O>, O: Operation>(records: Vec<P::Record>, io: &mut Io<'_, P, O>) -> P {
    io.transcribe(format_args!("starts with {} stored records", records.len()));
    io.out.observe(Event::Started);
    // Logged before it can take a role, because reports show whichever came last.
    io.out.observe(Event::Ready);
    if P::LINKS == Links::Ordered {
        let peers = io.others().into_iter();
        io.context.connections = Some(Connections::open(io.context.incarnation, peers, &mut emitter(io.out)));
        io.out.arm(Timer::Connections, TICK);
    }
    let start = Arc::clone(&io.context.config.setup.start);
    start(records, io)
}

fn receive_segment<P: Protocol<O>, O: Operation>(
    protocol: &mut P,
    from: NodeId,
    segment: Segment<P::Message>,
    io: &mut Io<'_, P, O>,
) {
    let Some(connections) = &mut io.context.connections else { return };
    let deliveries = connections.receive(from, segment, &mut emitter(io.out));
    for delivery in deliveries {
        deliver(protocol, from, delivery, io);
    }
}

#[inline]
fn deliver<P: Protocol<O>, O: Operation>(
    protocol: &mut P,
    from: NodeId,
    delivery: Delivery<P::Message>,
    io: &mut Io<'_, P, O>,
) {
    match delivery {
        Delivery::Connected => {
            io.transcribe(format_args!("has a new connection with {from}"));
            protocol.on_connect(from, io);
        }
        Delivery::Message(message) => {
            io.transcribe(format_args!("receives from {from}: {message:?}"));
            protocol.on_message(from, message, io);
        }
    }
}

fn ask_for_members<P: Protocol<O>, O: Operation>(
    protocol: &mut P,
    wanted: &WantedMembers,
    io: &mut Io<'_, P, O>,
) {
    if wanted.number <= io.context.wanted_number {
        return;
    }
    io.context.wanted_number = wanted.number;
    if io.context.members.as_ref() != Some(&wanted.members) {
        io.transcribe(format_args!("is asked to change the members to {:?}", wanted.members));
        protocol.on_change_members(&wanted.members, io);
    }
}

impl<P: Protocol<O>, O: Operation> Debug for Hosted<P, O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} on {}", P::NAME, self.context.me)
    }
}

impl<P: Protocol<O>, O: Operation> Clone for Hosted<P, O> {
    fn clone(&self) -> Self {
        unreachable!("a world has one copy of each node")
    }
}

impl<P: Protocol<O>, O: Operation> Clone for Config<P, O> {
    fn clone(&self) -> Self {
        Self { nodes: self.nodes.clone(), setup: self.setup.clone(), ..*self }
    }
}

impl<P: Protocol<O>, O: Operation> Debug for Config<P, O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Config").field("nodes", &self.nodes).finish_non_exhaustive()
    }
}
