//! A node with its disk, its timers and its clock.

use replication::{Boot, Effect, EventLine, Incarnation, Input, NodeId, Outbox, Replica, Time};

use crate::clock::Clock;
use crate::explored::Explored;
use crate::fingerprint::fingerprint;
use crate::kind::kind;
use crate::packet::{Body, Endpoint, Packet};
use crate::reaction::{Observation, Reaction};
use crate::stimulus::Stimulus;

/// Incarnations of one node are this far apart, and their last digits name the node.
const LIFE: u64 = 1000;

/// A node. Between two inputs it does nothing.
#[derive(Debug, Clone)]
pub(crate) struct Host<S: Explored> {
    pub(crate) node: NodeId,
    /// Its index among the nodes.
    index: u64,
    /// Number of times that it was started.
    pub(crate) lives: u32,
    /// How often its clock has advanced.
    pub(crate) waits: u32,
    replica: S,
    disk: Vec<S::Record>,
    pub(crate) clock: Clock<S::Timer>,
}

impl<S: Explored> Host<S> {
    /// A node without records, before its first input.
    pub(crate) fn new(config: &S::Config, node: NodeId, index: u64, now: Time) -> Self {
        let boot = Boot { node, incarnation: Incarnation(LIFE + index), seed: index };
        let replica = S::recover(config, boot, Vec::new());
        Self { node, index, lives: 1, waits: 0, replica, disk: Vec::new(), clock: Clock::new(now) }
    }

    /// Whether clients get answers from it.
    pub(crate) fn leads(&self) -> bool {
        self.replica.leads(self.node)
    }

    /// Tells two states of this node apart.
    pub(crate) fn fingerprint(&self) -> u64 {
        let Self { node, lives, waits, replica, disk, clock, .. } = self;
        fingerprint(clock.now, &(node, lives, waits, clock.order(), replica, disk))
    }

    /// All that can come of `cause`: the node handles it, or dies at one of the effects and is started again.
    pub(crate) fn react(&self, cause: Stimulus<Packet<S>>, config: &S::Config) -> Vec<(Self, Reaction<S>)> {
        let mut host = self.clone();
        host.waits +=
            u32::from(matches!(cause, Stimulus::Timeout | Stimulus::Wait) && self.clock.must_wait());
        let effects = match cause {
            Stimulus::Packet(packet) => host.step(input_of(packet)),
            Stimulus::Timeout => host.time_out(),
            Stimulus::Restart => host.restart(config),
            Stimulus::Wait => {
                let due = self.clock.due().expect("only a node with a timer waits");
                host.clock.wait_until(Time::from_nanos(due.as_nanos().saturating_sub(1)));
                Vec::new()
            }
            Stimulus::Call => unreachable!("a node calls no operation"),
        };
        let differs =
            |last: &usize| is_durable(&effects[*last]) && effects[..*last].iter().any(leaves_a_trace);
        let deaths = (0..effects.len()).filter(differs).map(|last| host.die(config, &effects, last));
        let deaths: Vec<_> = deaths.collect();
        let reaction = host.perform(effects, Reaction::default());
        std::iter::once((host, reaction)).chain(deaths).collect()
    }

    /// Dies before effect number `last`, and is started again.
    fn die(&self, config: &S::Config, effects: &[Effect<S>], last: usize) -> (Self, Reaction<S>) {
        let death = Some(match &effects[last] {
            Effect::Persist(record) => format!("persist {}", kind(record)),
            _ => "compact".to_owned(),
        });
        let mut host = self.clone();
        let before = host.perform(effects[..last].to_vec(), Reaction { death, ..Reaction::default() });
        let start = host.restart(config);
        let reaction = host.perform(start, before);
        (host, reaction)
    }

    fn restart(&mut self, config: &S::Config) -> Vec<Effect<S>> {
        self.lives += 1;
        self.clock = Clock::new(self.clock.now);
        let boot = Boot { node: self.node, incarnation: self.incarnation(), seed: self.incarnation().0 };
        self.replica = S::recover(config, boot, self.disk.clone());
        self.step(Input::Start)
    }

    fn incarnation(&self) -> Incarnation {
        Incarnation(LIFE * u64::from(self.lives) + self.index)
    }

    /// The timer that is due first runs out.
    pub(crate) fn time_out(&mut self) -> Vec<Effect<S>> {
        let timer = self.clock.run_out();
        self.step(Input::Timeout(timer))
    }

    /// The effects that `input` asks for.
    pub(crate) fn step(&mut self, input: Input<S>) -> Vec<Effect<S>> {
        let mut out = Outbox::new();
        self.replica.step(self.clock.now, input, &mut out);
        out.drain().collect()
    }

    /// Executes `effects`, and adds to `reaction` what they do to others.
    pub(crate) fn perform(&mut self, effects: Vec<Effect<S>>, mut reaction: Reaction<S>) -> Reaction<S> {
        let node = self.node;
        let incarnation = self.incarnation();
        let mut send = |to, body| reaction.sent.push(Packet { from: Endpoint::Node(node), to, body });
        for effect in effects {
            match effect {
                Effect::Send { to, message } => send(Endpoint::Node(to), Body::Message(message)),
                Effect::Reply { to, response } => {
                    send(Endpoint::Client(to), Body::Response(response.clone()));
                    reaction.seen.push(Observation::Answer { from: node, to, response });
                }
                Effect::Arm { timer, after } => self.clock.arm(timer, after),
                Effect::Disarm(timer) => self.clock.disarm(timer),
                Effect::Persist(record) => self.disk.push(record),
                Effect::Compact(records) => self.disk = records,
                Effect::Observe(event) => {
                    reaction.seen.push(Observation::Event(EventLine {
                        t: 0,
                        wall: 0,
                        node,
                        incarnation,
                        event,
                    }));
                }
            }
        }
        reaction
    }
}

/// `packet` as the node that receives it sees it.
pub(crate) fn input_of<S: Explored>(packet: Packet<S>) -> Input<S> {
    match (packet.from, packet.body) {
        (Endpoint::Node(from), Body::Message(message)) => Input::Message { from, message },
        (Endpoint::Client(from), Body::Request(request)) => Input::Request { from, request },
        (from, body) => unreachable!("{from:?} does not send {body:?} to a node"),
    }
}

/// Whether a node that dies just before `effect` differs from one that dies after it.
const fn is_durable<R: Replica>(effect: &Effect<R>) -> bool {
    matches!(effect, Effect::Persist(_) | Effect::Compact(_))
}

/// Whether `effect` has a lasting result even if its node dies afterwards.
const fn leaves_a_trace<R: Replica>(effect: &Effect<R>) -> bool {
    is_durable(effect) || matches!(effect, Effect::Send { .. } | Effect::Reply { .. })
}
