//! All states of single nodes and clients, and what each does with each input.
//!
//! A cluster has many more states than its nodes: each is another combination of the same ones. So a node handles an input once for all
//! clusters in which it is in that state, and a state of the cluster is a few numbers.

use std::any::Any;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

use hashbrown::HashMap;
use replication::Time;
use replication::service::kv::Op;
use rustc_hash::FxBuildHasher;

use crate::client::{Client, Progress};
use crate::client_history::Edge;
use crate::explored::Explored;
use crate::fingerprint::fingerprint;
use crate::host::Host;
use crate::interner::Interner;
use crate::packet::{Body, Endpoint, Packet};
use crate::reaction::{Observation, Reaction};
use crate::stimulus::Stimulus;

/// A node or a client in one state.
#[derive(Debug, Clone)]
pub(crate) enum Actor<S: Explored> {
    Host(Box<Host<S>>),
    Caller(Box<Client<S>>),
}

/// The number of an [`Actor`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct ActorId(u32);

/// The number of a packet, or of a late copy of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct PacketId(u32);

/// Set in the number of a late copy.
const LATE: u32 = 1 << 31;

impl PacketId {
    /// The copy that arrives later.
    pub(crate) const fn late(self) -> Self {
        Self(self.0 | LATE)
    }

    /// The packet of which this may be a copy.
    pub(crate) const fn original(self) -> Self {
        Self(self.0 & !LATE)
    }
}

/// The number of a list of observations.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct SeenId(u32);

/// The number of a [`Step`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct StepId(u32);

/// What may come of a [`Stimulus`].
#[derive(Debug)]
pub(crate) struct Step {
    pub(crate) actor: ActorId,
    pub(crate) sent: Box<[PacketId]>,
    pub(crate) seen: SeenId,
    pub(crate) edge: Option<Edge>,
    /// The effect before which the node died and was started again, if it did.
    pub(crate) death: Option<String>,
    /// The assertion that the protocol's own code broke.
    pub(crate) broken: Option<String>,
}

/// How much of the bounds was used.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Spent {
    pub(crate) timeouts: u32,
    pub(crate) restarts: u32,
    pub(crate) resends: u32,
}

/// The states, packets and steps that were found so far. The numbers of the steps of one cause are consecutive.
#[derive(Debug)]
pub(crate) struct StateTable<S: Explored> {
    pub(crate) config: S::Config,
    pub(crate) actors: Interner<Actor<S>>,
    packets: Interner<Packet<S>>,
    endpoints: Vec<Endpoint>,
    /// The receiver of each packet, as an index of `endpoints`.
    receivers: Vec<u8>,
    seen: Interner<Vec<Observation<S>>>,
    steps: Vec<Step>,
    caused: HashMap<(ActorId, Stimulus<PacketId>), Range<u32>, FxBuildHasher>,
}

impl<S: Explored> StateTable<S> {
    /// The table for a cluster whose nodes and clients are at `endpoints`.
    pub(crate) fn new(config: S::Config, endpoints: Vec<Endpoint>) -> Self {
        Self {
            config,
            actors: Interner::new(),
            packets: Interner::new(),
            endpoints,
            receivers: Vec::new(),
            seen: Interner::new(),
            steps: Vec::new(),
            caused: HashMap::default(),
        }
    }

    pub(crate) fn actor(&self, id: ActorId) -> &Actor<S> {
        self.actors.get(id.0)
    }

    pub(crate) fn packet(&self, id: PacketId) -> &Packet<S> {
        self.packets.get(id.original().0)
    }

    /// The place at which `id` arrives, as an index.
    pub(crate) fn receiver(&self, id: PacketId) -> usize {
        usize::from(self.receivers[id.original().0 as usize])
    }

    /// Whether `id` arrives at once if clients are hurried.
    pub(crate) fn is_urgent(&self, id: PacketId) -> bool {
        id == id.original() && !matches!(self.packet(id).body, Body::Message(_))
    }

    pub(crate) fn seen(&self, id: SeenId) -> &[Observation<S>] {
        self.seen.get(id.0)
    }

    pub(crate) fn step(&self, id: StepId) -> &Step {
        &self.steps[id.0 as usize]
    }

    /// What `actors` have used together.
    pub(crate) fn spent(&self, actors: impl Iterator<Item = ActorId>) -> Spent {
        actors.fold(Spent::default(), |sum, id| match self.actor(id) {
            Actor::Host(host) => {
                Spent { timeouts: sum.timeouts + host.waits, restarts: sum.restarts + host.lives - 1, ..sum }
            }
            Actor::Caller(caller) => Spent { resends: sum.resends + caller.timeouts, ..sum },
        })
    }

    /// Whether it is a client that will append something.
    pub(crate) fn is_planned_append(&self, id: ActorId) -> bool {
        match self.actor(id) {
            Actor::Caller(caller) => {
                caller.progress == Progress::Planned && matches!(caller.op, Op::Append { .. })
            }
            Actor::Host(_) => false,
        }
    }

    pub(crate) fn actor_hash(&self, id: ActorId) -> u64 {
        self.actors.hash(id.0)
    }

    pub(crate) fn packet_hash(&self, id: PacketId) -> u64 {
        let hash = self.packets.hash(id.original().0);
        if id == id.original() { hash } else { !hash }
    }

    /// All that can come of `cause` at `actor`.
    pub(crate) fn steps(
        &mut self,
        actor: ActorId,
        cause: Stimulus<PacketId>,
    ) -> impl Iterator<Item = StepId> + use<S> {
        let range = match self.caused.get(&(actor, cause)) {
            Some(range) => range.clone(),
            None => self.find(actor, cause),
        };
        range.map(StepId)
    }

    fn find(&mut self, id: ActorId, cause: Stimulus<PacketId>) -> Range<u32> {
        let from = self.steps.len() as u32;
        let text = cause.map(|packet| self.packet(packet).clone());
        match self.actor(id).clone() {
            Actor::Host(host) => {
                let react = AssertUnwindSafe(|| host.react(text, &self.config));
                for (host, reaction) in catch_unwind(react).unwrap_or_else(|it| vec![broken(&host, &*it)]) {
                    self.intern_step(Actor::Host(Box::new(host)), reaction);
                }
            }
            Actor::Caller(mut caller) => {
                let reaction = caller.react(text);
                self.intern_step(Actor::Caller(caller), reaction);
            }
        }
        let range = from..self.steps.len() as u32;
        self.caused.insert((id, cause), range.clone());
        range
    }

    fn intern_step(&mut self, actor: Actor<S>, Reaction { sent, seen, edge, death, broken }: Reaction<S>) {
        let actor = self.enter(actor);
        let sent = sent.into_iter().map(|packet| self.intern_packet(packet)).collect();
        let seen = SeenId(self.seen.enter(fingerprint(Time::ZERO, &seen), seen));
        self.steps.push(Step { actor, sent, seen, edge, death, broken });
    }

    /// The number of `actor`.
    pub(crate) fn enter(&mut self, actor: Actor<S>) -> ActorId {
        let hash = match &actor {
            Actor::Host(host) => host.fingerprint(),
            Actor::Caller(caller) => caller.fingerprint(),
        };
        ActorId(self.actors.enter(hash, actor))
    }

    /// The number of `packet`.
    pub(crate) fn intern_packet(&mut self, packet: Packet<S>) -> PacketId {
        let receiver = self.endpoints.iter().position(|endpoint| *endpoint == packet.to);
        let number = self.packets.enter(fingerprint(Time::ZERO, &packet), packet);
        if self.receivers.len() < self.packets.len() {
            self.receivers.push(receiver.expect("nodes send only to each other and to clients") as u8);
        }
        PacketId(number)
    }
}

impl<S: Explored> Actor<S> {
    /// Where packets reach it.
    pub(crate) const fn endpoint(&self) -> Endpoint {
        match self {
            Self::Host(host) => Endpoint::Node(host.node),
            Self::Caller(caller) => Endpoint::Client(caller.client),
        }
    }
}

/// The protocol's code panicked, because one of its assertions does not hold.
fn broken<S: Explored>(host: &Host<S>, panic: &(dyn Any + Send)) -> (Host<S>, Reaction<S>) {
    let text = panic.downcast_ref::<String>().cloned();
    let text = text.or_else(|| panic.downcast_ref::<&str>().map(ToString::to_string));
    let broken = format!("{} panicked: {}", host.node, text.unwrap_or_default());
    (host.clone(), Reaction { broken: Some(broken), ..Reaction::default() })
}
