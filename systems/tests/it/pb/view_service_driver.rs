//! A single view service and the pings to it, one by one. Time passes only in [`ViewServiceDriver::wait`].

use std::collections::BTreeMap;

use replication::{Boot, ClientId, Effect, Incarnation, Input, NodeId, Outbox, Replica, Time};
use systems::pb::event::Acknowledgement;
use systems::pb::{Config, Event, Message, Node, Record, Request, Response, Stamp, Timer, View, ViewNumber};

use super::cluster::vs;
use crate::world::n;

mod script;

pub(super) struct ViewServiceDriver {
    node: Node,
    config: Config,
    now: Time,
    /// The durable records, oldest first.
    pub(super) disk: Vec<Record>,
    /// The incarnation of every server that pings; the first is 0.
    lives: BTreeMap<NodeId, u64>,
    /// The last answer to each incarnation of each server.
    echoes: BTreeMap<(NodeId, u64), Stamp>,
    pub(super) events: Vec<Event>,
}

impl ViewServiceDriver {
    pub(super) fn open() -> Self {
        let config = Config::new(vs(), (1..=4).map(n).collect());
        let mut driver = Self {
            node: Node::recover(&config, boot(vs(), 1), Vec::new()),
            config,
            now: Time::from_nanos(1),
            disk: Vec::new(),
            lives: BTreeMap::new(),
            echoes: BTreeMap::new(),
            events: Vec::new(),
        };
        driver.step(Input::Start);
        driver
    }

    /// The view service dies and restarts with its disk.
    pub(super) fn restart(&mut self) {
        self.node = Node::recover(&self.config, boot(vs(), 2), self.disk.clone());
        self.echoes.clear();
        self.step(Input::Start);
    }

    /// From now on, `node` pings as a new incarnation.
    pub(super) fn reborn(&mut self, node: NodeId) {
        *self.lives.entry(node).or_default() += 1;
    }

    pub(super) fn life(&self, node: NodeId) -> u64 {
        self.lives.get(&node).copied().unwrap_or_default()
    }

    /// The last answer to this incarnation of `node`, if there was one.
    pub(super) fn echo(&self, node: NodeId, life: u64) -> Option<Stamp> {
        self.echoes.get(&(node, life)).copied()
    }

    /// `node` pings. Returns the view in the answer. An incarnation without an answer to echo pings again at once, as servers do.
    pub(super) fn ping(&mut self, node: NodeId, acknowledged: u64) -> Option<Option<View>> {
        let life = self.life(node);
        if self.echo(node, life).is_none() {
            self.ping_once(node, life, acknowledged, None);
        }
        self.ping_once(node, life, acknowledged, self.echo(node, life))
    }

    /// The incarnation `life` of `node` pings. Returns the view in the answer; `None` without an answer.
    fn ping_once(&mut self, node: NodeId, life: u64, view: u64, echo: Option<Stamp>) -> Option<Option<View>> {
        let message = Message::Ping { incarnation: Incarnation(life), acknowledged: ViewNumber(view), echo };
        let mut told = None;
        for effect in self.step(Input::Message { from: node, message }) {
            let Effect::Send { to, message } = effect else {
                continue;
            };
            let Message::Newest { incarnation, view, stamp } = message else {
                panic!("a view service sent {message:?}");
            };
            assert_eq!((to, incarnation), (node, Incarnation(life)));
            self.echoes.insert((node, life), stamp);
            told = Some(view);
        }
        told
    }

    /// One interval passes, at the end of which these servers ping with these numbers.
    pub(super) fn wait(&mut self, pings: &[(NodeId, u64)]) {
        self.now = self.now + self.config.ping_interval;
        self.check_servers();
        for &(node, acknowledged) in pings {
            self.ping(node, acknowledged);
        }
    }

    /// This many intervals pass while the view service is paused.
    pub(super) fn stand_still(&mut self, intervals: u32) {
        self.now = self.now + self.config.ping_interval * intervals;
    }

    /// The view service checks which servers are silent.
    pub(super) fn check_servers(&mut self) {
        self.step(Input::Timeout(Timer::Check));
    }

    /// The view in the answer to a client.
    pub(super) fn view(&mut self) -> Option<View> {
        let effects = self.step(Input::Request { from: ClientId(1), request: Request::View });
        match &effects[..] {
            [Effect::Reply { response: Response::View(view), .. }] => view.clone(),
            other => panic!("a client got {other:?}"),
        }
    }

    pub(super) fn acknowledgement(&self) -> Option<Acknowledgement> {
        match &self.node {
            Node::ViewService(service) => service.acknowledgement(),
            Node::Server(_) | Node::Halted => None,
        }
    }

    fn step(&mut self, input: Input<Node>) -> Vec<Effect<Node>> {
        let effects = step(&mut self.node, self.now, input);
        effects.iter().for_each(|effect| self.carry_out(effect));
        effects
    }

    fn carry_out(&mut self, effect: &Effect<Node>) {
        match effect {
            Effect::Persist(record) => self.disk.push(record.clone()),
            Effect::Compact(records) => self.disk.clone_from(records),
            Effect::Observe(event) => self.events.push(event.clone()),
            Effect::Send { message: Message::Newest { view: Some(view), .. }, .. }
            | Effect::Reply { response: Response::View(Some(view)), .. } => {
                let is_durable = self.disk.contains(&Record::Announced(view.clone()));
                assert!(is_durable, "{view} was sent before it was durable")
            }
            Effect::Send { .. } | Effect::Reply { .. } | Effect::Arm { .. } | Effect::Disarm(_) => {}
        }
    }
}

pub(super) fn boot(node: NodeId, life: u64) -> Boot {
    Boot { node, incarnation: Incarnation(life), seed: 0 }
}

pub(super) fn step(node: &mut Node, now: Time, input: Input<Node>) -> Vec<Effect<Node>> {
    let mut out = Outbox::new();
    node.step(now, input, &mut out);
    out.drain().collect()
}
