//! The nodes: they can be started, stepped, paused, and killed between any two effects.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use replication::{Boot, Effect, EventLine, Incarnation, Input, NodeId, Outbox, Replica, Time};

use super::filter::Filter;
use super::{Body, Endpoint, Observation, Packet, System, World};

/// A host on which a node may run.
pub(super) struct Host<R: Replica> {
    pub(super) node: Option<R>,
    incarnation: Incarnation,
    disk: Vec<R::Record>,
    pub(super) timers: BTreeMap<R::Timer, Time>,
    pub(super) paused: bool,
    /// Packets that arrived while it was paused.
    backlog: VecDeque<Packet<R>>,
}

/// Whether a node dies before or after an effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Moment {
    BeforeEffect,
    AfterEffect,
}

/// A planned death at a certain effect.
pub(super) struct KillPoint<R: Replica> {
    node: NodeId,
    moment: Moment,
    matches: Box<dyn Filter<Effect<R>>>,
}

impl<S: System> World<S> {
    pub(crate) fn start(&mut self, node: NodeId) {
        self.lives += 1;
        let boot = Boot {
            node,
            // As in a real node, a later incarnation can have a lower number.
            incarnation: Incarnation(self.rng.u64(0..1000) * 1000 + self.lives),
            seed: self.rng.u64(..),
        };
        let host = self.hosts.get_mut(&node).unwrap();
        assert!(host.node.is_none(), "{node} runs already");
        host.incarnation = boot.incarnation;
        host.node = Some(S::Replica::recover(&self.config, boot, host.disk.clone()));
        self.step(node, Input::Start);
    }

    pub(crate) fn kill(&mut self, node: NodeId) {
        let host = self.hosts.get_mut(&node).unwrap();
        *host = Host { disk: std::mem::take(&mut host.disk), ..Host::empty() };
    }

    pub(crate) fn restart(&mut self, node: NodeId) {
        self.kill(node);
        self.start(node);
    }

    /// Deletes the durable state of `node`.
    pub(crate) fn lose_disk(&mut self, node: NodeId) {
        self.hosts.get_mut(&node).unwrap().disk.clear();
    }

    /// Kills `node` at the first effect that matches: a send, a record, an event.
    pub(crate) fn kill_point(
        &mut self,
        node: NodeId,
        moment: Moment,
        matches: impl Filter<Effect<S::Replica>>,
    ) {
        self.dooms.push(KillPoint { node, moment, matches: Box::new(matches) });
    }

    pub(crate) fn pause(&mut self, node: NodeId) {
        self.hosts.get_mut(&node).unwrap().paused = true;
    }

    pub(crate) fn resume(&mut self, node: NodeId) {
        let host = self.hosts.get_mut(&node).unwrap();
        host.paused = false;
        for packet in std::mem::take(&mut host.backlog) {
            self.put_on_wire(packet, Duration::ZERO);
        }
    }

    pub(crate) fn is_paused(&self, node: NodeId) -> bool {
        self.hosts[&node].paused
    }

    pub(super) fn deliver_to_node(&mut self, node: NodeId, packet: Packet<S::Replica>) {
        let host = self.hosts.get_mut(&node).unwrap();
        if host.paused {
            return host.backlog.push_back(packet);
        }
        if host.node.is_none() {
            if let Endpoint::Client(_) = packet.from {
                self.send(Packet { from: packet.to, to: packet.from, body: Body::Unreachable(node) });
            }
            return;
        }
        let input = match (packet.from, packet.body) {
            (Endpoint::Node(from), Body::Message(message)) => Input::Message { from, message },
            (Endpoint::Client(from), Body::Request(request)) => Input::Request { from, request },
            (from, body) => panic!("{from:?} cannot send {body:?} to a node"),
        };
        self.step(node, input);
    }

    pub(super) fn step(&mut self, node: NodeId, input: Input<S::Replica>) {
        let mut out = Outbox::new();
        let now = self.clock(Endpoint::Node(node));
        let Some(core) = self.hosts.get_mut(&node).and_then(|host| host.node.as_mut()) else {
            return;
        };
        core.step(now, input, &mut out);
        for effect in out.drain().collect::<Vec<_>>() {
            let kill_point = self.doom_of(node, &effect);
            if kill_point != Some(Moment::BeforeEffect) {
                self.carry_out(node, effect);
            }
            if kill_point.is_some() || self.dies_by_chance(node) {
                self.crashed.push(node);
                self.sees(|| Observation::Died { node });
                return self.kill(node);
            }
        }
    }

    fn dies_by_chance(&mut self, node: NodeId) -> bool {
        self.happens(self.chances.crash) && S::expendable(&self.observer, &self.running()).contains(&node)
    }

    /// Whether `node` dies at `effect`, and when. A planned death happens once.
    fn doom_of(&mut self, node: NodeId, effect: &Effect<S::Replica>) -> Option<Moment> {
        let mut dooms = self.dooms.iter();
        let index = dooms.position(|kill_point| kill_point.node == node && (kill_point.matches)(effect))?;
        Some(self.dooms.remove(index).moment)
    }

    fn carry_out(&mut self, node: NodeId, effect: Effect<S::Replica>) {
        let from = Endpoint::Node(node);
        let now = self.clock(from);
        let host = self.hosts.get_mut(&node).unwrap();
        match effect {
            Effect::Send { to, message } => {
                self.send(Packet { from, to: Endpoint::Node(to), body: Body::Message(message) })
            }
            Effect::Reply { to, response } => {
                self.send(Packet { from, to: Endpoint::Client(to), body: Body::Response(response) })
            }
            Effect::Observe(event) => {
                S::note(&mut self.observer, node, &event);
                self.sees(|| Observation::Event { node, event: event.clone() });
                let t = self.now.as_nanos();
                let incarnation = self.hosts[&node].incarnation;
                self.log.push(EventLine { t, wall: 0, node, incarnation, event });
            }
            Effect::Arm { timer, after } => {
                host.timers.insert(timer, now + after);
            }
            Effect::Disarm(timer) => {
                host.timers.remove(&timer);
            }
            Effect::Persist(record) => host.disk.push(record),
            Effect::Compact(records) => host.disk = records,
        }
    }
}

impl<R: Replica> Host<R> {
    pub(super) fn empty() -> Self {
        Self {
            node: None,
            incarnation: Incarnation(0),
            disk: Vec::new(),
            timers: BTreeMap::new(),
            paused: false,
            backlog: VecDeque::new(),
        }
    }
}
