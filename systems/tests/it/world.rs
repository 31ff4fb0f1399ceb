//! A small deterministic world for one cluster of any system and its clients: virtual time, a network that can lose, delay, duplicate,
//! reorder and hold messages, and nodes that can be paused, killed between any two effects, and restarted with their durable state.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use fastrand::Rng;
use replication::{ClientId, EventLine, NodeId, Replica, Time};

mod by_hand;
mod call;
mod clients;
mod filter;
mod nodes;
mod observation;
mod packet;
mod rules;
mod system;
mod timeline;

use by_hand::ByHand;
use clients::Client;
use nodes::{Host, KillPoint};
use rules::{Counter, Rule};

pub(crate) use by_hand::Delivery;
pub(crate) use call::{Call, CallId};
pub(crate) use nodes::Moment;
pub(crate) use observation::{Observation, Way};
pub(crate) use packet::{Body, Endpoint, Packet, kinds};
pub(crate) use rules::RuleId;
pub(crate) use system::System;

/// How long a message takes without faults.
pub(crate) const LATENCY: Duration = Duration::from_millis(1);

/// Random faults of packets, as probabilities from 0 to 1.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct FaultRates {
    pub(crate) lose: f64,
    pub(crate) double: f64,
    /// Delayed by up to [`FaultRates::LATE_MAX`], so that later ones overtake it.
    pub(crate) late: f64,
    /// Probability that a node dies after an effect, if the system claims to survive that.
    pub(crate) crash: f64,
}

impl FaultRates {
    pub(crate) const LATE_MAX: Duration = Duration::from_millis(900);
    /// 80 % delivery; duplicates and delays, too.
    pub(crate) const UNRELIABLE: Self = Self { lose: 0.2, double: 0.1, late: 0.05, crash: 0.0 };
}

pub(crate) struct World<S: System> {
    pub(crate) config: <S::Replica as Replica>::Config,
    pub(crate) now: Time,
    pub(crate) rng: Rng,
    pub(crate) chances: FaultRates,
    pub(crate) log: Vec<EventLine<<S::Replica as Replica>::Event>>,
    pub(crate) calls: Vec<Call<S::Session>>,
    pub(crate) observer: S::Observer,
    /// The answers to clients without a session.
    pub(crate) letters: Vec<(ClientId, NodeId, <S::Replica as Replica>::Response)>,
    /// The nodes that died at an effect and are not restarted yet.
    pub(crate) crashed: Vec<NodeId>,
    hosts: BTreeMap<NodeId, Host<S::Replica>>,
    clients: BTreeMap<ClientId, Client<S::Session>>,
    wire: BTreeMap<(Time, u64), Packet<S::Replica>>,
    sent: u64,
    rules: Vec<Rule<S::Replica>>,
    held: Vec<(RuleId, Packet<S::Replica>)>,
    dooms: Vec<KillPoint<S::Replica>>,
    lives: u64,
    rules_made: usize,
    counters: Vec<Counter<S::Replica>>,
    /// The time until which a slow link is busy with earlier messages.
    busy: BTreeMap<(Endpoint, Endpoint), Time>,
    /// If visible events are recorded: those since they were last read.
    sights: Option<Vec<(Time, Observation<S>)>>,
    /// If visible events are recorded: the packets that were sent before the world stood still.
    earlier: Vec<Packet<S::Replica>>,
    /// Set if nothing happens by itself.
    by_hand: Option<ByHand<S>>,
}

pub(crate) const fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

/// Server `number`.
pub(crate) fn n(number: usize) -> NodeId {
    NodeId::replica(number)
}

impl<S: System> World<S> {
    /// The nodes of `config` without any client. No node is started.
    pub(crate) fn of(seed: u64, config: <S::Replica as Replica>::Config) -> Self {
        let hosts = S::nodes(&config).into_iter().map(|node| (node, Host::empty()));
        Self {
            hosts: hosts.collect(),
            observer: S::observer(&config),
            config,
            now: Time::ZERO + ms(1),
            rng: Rng::with_seed(seed),
            chances: FaultRates::default(),
            log: Vec::new(),
            calls: Vec::new(),
            letters: Vec::new(),
            crashed: Vec::new(),
            clients: BTreeMap::new(),
            wire: BTreeMap::new(),
            sent: 0,
            rules: Vec::new(),
            held: Vec::new(),
            dooms: Vec::new(),
            lives: 0,
            rules_made: 0,
            counters: Vec::new(),
            busy: BTreeMap::new(),
            sights: None,
            earlier: Vec::new(),
            by_hand: None,
        }
    }

    /// The same with all nodes started.
    pub(crate) fn started(seed: u64, config: <S::Replica as Replica>::Config) -> Self {
        let mut world = Self::of(seed, config);
        S::nodes(&world.config).into_iter().for_each(|node| world.start(node));
        world
    }

    /// The events of all nodes so far.
    pub(crate) fn events(&self) -> impl Iterator<Item = &<S::Replica as Replica>::Event> {
        self.log.iter().map(|logged| &logged.event)
    }

    pub(crate) fn events_of(&self, node: NodeId) -> impl Iterator<Item = &<S::Replica as Replica>::Event> {
        self.log.iter().filter(move |logged| logged.node == node).map(|logged| &logged.event)
    }

    pub(crate) fn running(&self) -> BTreeSet<NodeId> {
        let running = self.hosts.iter().filter(|(_, host)| host.node.is_some());
        running.map(|(&node, _)| node).collect()
    }

    /// The replica of `node`, if it runs.
    pub(crate) fn node(&self, node: NodeId) -> Option<&S::Replica> {
        self.hosts[&node].node.as_ref()
    }

    fn happens(&mut self, probability: f64) -> bool {
        probability > 0.0 && self.rng.f64() < probability
    }
}

/// Shows the latest events, for failing tests.
impl<S: System> fmt::Debug for World<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "at {:?}, {}, the last events:", self.now, S::shown(&self.observer))?;
        for EventLine { t, node, event, .. } in self.log.iter().rev().take(40).rev() {
            writeln!(f, "{:>10.3} ms {node:>3} {event:?}", *t as f64 / 1e6)?;
        }
        Ok(())
    }
}
