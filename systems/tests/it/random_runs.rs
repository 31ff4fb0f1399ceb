//! Random schedules: clients, faults and times are drawn from a seed, and everything is checked at the end.
//!
//! Model checkers search in this way, as do dslabs' random depth-first searches. A seed that fails is kept by its number.

use replication::service::kv::Op;
use replication::{ClientId, Conclusion, NodeId, Replica, Time};

use crate::cluster::Cluster;
use crate::kv::{append, cas, get, put};
use crate::timeouts::{HASTY, STUBBORN};
use crate::world::{Body, FaultRates, Packet, RuleId, World, ms};

/// A system for random schedules.
pub(crate) trait RandomlyTested: Cluster {
    /// Whether `packet` carries commands or state to a copy.
    fn replicates(packet: &Packet<Self::Replica>) -> bool;

    /// The client with this number. Some repeat their requests, some do not.
    fn client(world: &mut World<Self>, number: usize) -> ClientId {
        world.client(if number % 3 == 2 { HASTY } else { STUBBORN })
    }

    /// Another random action that this system allows.
    fn meddle(_: &mut World<Self>) {}

    /// Whether nodes died in such an order that the system does not claim to answer again.
    fn is_lost(_: &World<Self>) -> bool {
        false
    }
}

/// The operations and faults of a run.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RandomRun {
    pub(crate) clients: usize,
    /// The client that only reads. It waits for no write, so it stays with an old primary the longest.
    pub(crate) reader: Option<usize>,
    /// Total number of operations.
    pub(crate) operations: usize,
    pub(crate) chances: FaultRates,
    /// Mean time between two faults (cuts, holds, pauses, kills) in milliseconds.
    pub(crate) trouble_every_ms: u64,
}

/// All faults at once.
pub(crate) const STORM: RandomRun = RandomRun {
    clients: 4,
    reader: None,
    operations: 60,
    chances: FaultRates { crash: 0.0005, ..FaultRates::UNRELIABLE },
    trouble_every_ms: 150,
};

/// A list and a register.
pub(crate) const KEYS: [&str; 2] = ["a", "r"];

/// Maximum number of faults at the same time.
const TROUBLES_MAX: usize = 3;

/// A run that takes longer than this in virtual time is stuck.
const RUN_MS_MAX: u64 = 300_000;

/// A run in progress.
struct Run<S: RandomlyTested> {
    world: World<S>,
    settings: RandomRun,
    clients: Vec<ClientId>,
    begun: usize,
    troubles: Vec<Fault>,
}

enum Fault {
    Rule(RuleId),
    Paused(NodeId),
    Dead(NodeId),
}

/// Runs a cluster of `config` with all faults for each seed. Afterwards it must answer, its copies must agree, and all invariants hold.
pub(crate) fn check<S: RandomlyTested>(
    seeds: impl Iterator<Item = u64>,
    config: &<S::Replica as Replica>::Config,
) {
    for seed in seeds {
        println!("seed {seed}");
        let (mut world, client) = run(World::<S>::started(seed, config.clone()), STORM).with_client();
        for key in KEYS {
            world.ask(client, get(key));
        }
        world.settle();
    }
}

/// Lets clients work under faults until all operations have ended or the data is lost. Then ends all faults.
pub(crate) fn run<S: RandomlyTested>(mut world: World<S>, settings: RandomRun) -> World<S> {
    world.chances = settings.chances;
    let clients = (0..settings.clients).map(|number| S::client(&mut world, number)).collect();
    let mut run = Run { world, settings, clients, begun: 0, troubles: Vec::new() };
    while !run.is_over() {
        run.work();
        run.trouble();
        S::meddle(&mut run.world);
        let pause = run.world.rng.u64(1..40);
        run.world.run(ms(pause));
        assert!(run.world.now < Time::ZERO + ms(RUN_MS_MAX), "the clients did not finish\n{:?}", run.world);
    }
    run.heal();
    run.world
}

impl<S: RandomlyTested> Run<S> {
    fn is_over(&self) -> bool {
        let are_idle = self.clients.iter().all(|&client| self.world.is_idle(client));
        (self.settings.operations <= self.begun && are_idle) || S::is_lost(&self.world)
    }

    /// Idle clients start an operation. A client that gave up is replaced by a new one.
    fn work(&mut self) {
        for i in 0..self.clients.len() {
            let client = self.clients[i];
            let rests = self.settings.operations <= self.begun || self.world.rng.u8(0..3) == 0;
            if rests || !self.world.is_idle(client) {
                continue;
            }
            let last = self.world.calls.iter().rev().find(|call| call.client == client);
            if last.is_some_and(|call| matches!(call.ended, Some((_, Conclusion::Unknown)))) {
                self.clients[i] = S::client(&mut self.world, i);
            }
            let reads = self.settings.reader == Some(i);
            let op = if reads { get(KEYS[self.world.rng.usize(..KEYS.len())]) } else { self.draw() };
            self.world.invoke(self.clients[i], op);
            self.begun += 1;
        }
    }

    fn draw(&mut self) -> Op {
        let token = format!("t{} ", self.begun);
        match self.world.rng.u8(0..8) {
            0..3 => append("a", &token),
            3 => get("a"),
            4 => put("r", &token),
            5 => cas("r", &format!("t{} ", self.begun.saturating_sub(3)), &token),
            _ => get("r"),
        }
    }

    fn trouble(&mut self) {
        self.troubles.extend(self.world.crashed.drain(..).map(Fault::Dead));
        let every = self.settings.trouble_every_ms;
        if self.troubles.len() < TROUBLES_MAX && self.world.rng.u64(0..every) < 20 {
            self.begin_trouble();
        }
        if !self.troubles.is_empty() && self.world.rng.u64(0..every * 2) < 20 {
            let index = self.world.rng.usize(0..self.troubles.len());
            let trouble = self.troubles.remove(index);
            self.end_trouble(trouble);
        }
    }

    fn begin_trouble(&mut self) {
        let nodes = S::nodes(&self.world.config);
        let running = self.world.running();
        let [one, other] = [(); 2].map(|()| nodes[self.world.rng.usize(..nodes.len())]);
        let spares_clients = self.world.rng.bool();
        let lose = |world: &mut World<S>, concerns: fn(&Packet<S::Replica>, NodeId) -> bool| {
            let is_hit = move |packet: &Packet<_>| packet.is_among_nodes() || !spares_clients;
            Fault::Rule(world.lose(move |packet| is_hit(packet) && concerns(packet, one)))
        };
        let trouble = match self.world.rng.u8(0..12) {
            0 => lose(&mut self.world, Packet::concerns),
            1 => lose(&mut self.world, Packet::comes_from),
            2 => lose(&mut self.world, Packet::goes_to),
            3 => Fault::Rule(self.world.cut(one, other)),
            4 => Fault::Rule(self.world.hold(move |packet| packet.goes(one, other))),
            5 => Fault::Rule(self.world.hold(move |packet| packet.comes_from(one))),
            6 | 7 if running.contains(&one) && !self.world.is_paused(one) => {
                self.world.pause(one);
                Fault::Paused(one)
            }
            8 | 9 if S::expendable(&self.world.observer, &running).contains(&one) => {
                self.world.kill(one);
                Fault::Dead(one)
            }
            10 => Fault::Rule(self.world.hold_next(2, |packet| matches!(packet.body, Body::Request(_)))),
            11 => Fault::Rule(self.world.hold(S::replicates)),
            _ => return,
        };
        self.troubles.push(trouble);
    }

    fn end_trouble(&mut self, trouble: Fault) {
        match trouble {
            Fault::Rule(rule) if self.world.rng.bool() => self.world.end(rule),
            Fault::Rule(rule) => self.world.end_reversed(rule),
            Fault::Paused(node) => self.world.resume(node),
            Fault::Dead(node) => self.world.start(node),
        }
    }

    fn heal(&mut self) {
        self.world.chances = FaultRates::default();
        self.troubles.extend(self.world.crashed.drain(..).map(Fault::Dead));
        for trouble in std::mem::take(&mut self.troubles) {
            self.end_trouble(trouble);
        }
    }
}
