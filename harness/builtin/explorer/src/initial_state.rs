//! The beginning of every search: a cluster that starts without faults. Its first primary may have been succeeded.

use std::collections::VecDeque;
use std::time::Duration;

use replication::{Effect, Input, NodeId, Time};

use crate::explored::Explored;
use crate::host::{Host, input_of};
use crate::packet::{Endpoint, Packet};
use crate::reaction::{Observation, Reaction};

/// How long a message takes.
const LATENCY: Duration = Duration::from_millis(1);

/// What has happened before a search begins.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StartingPoint {
    /// The cluster has started, and is ready for clients.
    Started,
    /// Then the primary was cut off from the others until another one succeeded it.
    Succeeded,
}

/// A cluster whose nodes have the same clock.
#[derive(Debug)]
pub(crate) struct InitialState<S: Explored> {
    pub(crate) hosts: Vec<Host<S>>,
    pub(crate) seen: Vec<Observation<S>>,
    /// The messages that have arrived since the primary was cut off.
    pub(crate) delivered: Vec<Packet<S>>,
    /// How a protocol script describes it.
    pub(crate) script: Vec<String>,
    cut_off: Option<NodeId>,
    /// The messages on their way, each with the time of its arrival.
    wire: VecDeque<(Time, Packet<S>)>,
    now: Time,
}

impl<S: Explored> InitialState<S> {
    /// Starts `nodes`, and runs them through `past`.
    pub(crate) fn play(config: &S::Config, nodes: &[NodeId], past: StartingPoint) -> Self {
        let mut initial_state = Self::start(config, nodes);
        initial_state.run(S::READY_AFTER);
        if past == StartingPoint::Succeeded {
            initial_state.replace_primary();
        }
        initial_state.script.push("by-hand".to_owned());
        initial_state.hosts.iter_mut().for_each(|host| host.clock.wait_until(initial_state.now));
        assert!(initial_state.wire.is_empty(), "a search begins when all messages have arrived");
        initial_state
    }

    fn start(config: &S::Config, nodes: &[NodeId]) -> Self {
        let names: Vec<String> = nodes.iter().map(ToString::to_string).collect();
        let mut initial_state = Self {
            hosts: Vec::new(),
            seen: Vec::new(),
            delivered: Vec::new(),
            script: vec![format!("(start {})", names.join(" "))],
            cut_off: None,
            wire: VecDeque::new(),
            now: Time::ZERO + LATENCY,
        };
        for (index, &node) in nodes.iter().enumerate() {
            initial_state.hosts.push(Host::new(config, node, index as u64 + 1, initial_state.now));
            initial_state.act(index, |host| host.step(Input::Start));
        }
        initial_state
    }

    fn replace_primary(&mut self) {
        let (silence, rest) = S::SUCCESSION;
        // With a flaw, there may be none.
        let primary = self.hosts.iter().find(|host| host.leads()).or(self.hosts.last());
        let primary = primary.expect("a cluster has a node").node;
        let others = self.hosts.iter().map(|host| host.node).filter(|node| *node != primary);
        self.script.extend(others.map(|node| format!("(cut {primary} {node})")));
        self.delivered.clear();
        self.cut_off = Some(primary);
        self.run(silence);
        self.script.push("(heal)".to_owned());
        self.cut_off = None;
        self.run(rest);
    }

    fn run(&mut self, span: Duration) {
        self.script.push(format!("(run {}ms)", span.as_millis()));
        let end = self.now + span;
        while let Some(due) = self.due().filter(|due| *due <= end) {
            self.now = due;
            self.advance();
        }
        self.now = end;
    }

    fn due(&self) -> Option<Time> {
        let arrival = self.wire.front().map(|(at, _)| *at);
        self.hosts.iter().filter_map(|host| host.clock.due()).chain(arrival).min()
    }

    fn advance(&mut self) {
        if let Some((_, packet)) = self.wire.pop_front_if(|(at, _)| *at <= self.now) {
            self.delivered.push(packet.clone());
            let index = self.hosts.iter().position(|host| Endpoint::Node(host.node) == packet.to);
            self.act(index.expect("there are no clients yet"), |host| host.step(input_of(packet)));
        } else {
            let index =
                self.hosts.iter().position(|host| host.clock.due().is_some_and(|due| due <= self.now));
            self.act(index.expect("something was due"), Host::time_out);
        }
    }

    /// The node at `index` takes a step now.
    fn act(&mut self, index: usize, step: impl FnOnce(&mut Host<S>) -> Vec<Effect<S>>) {
        let host = &mut self.hosts[index];
        host.clock.wait_until(self.now);
        let effects = step(host);
        let Reaction { sent, seen, .. } = host.perform(effects, Reaction::default());
        self.seen.extend(seen);
        let cut_off = self.cut_off.map(Endpoint::Node);
        let arrives = |packet: &Packet<S>| ![packet.from, packet.to].map(Some).contains(&cut_off);
        self.wire.extend(sent.into_iter().filter(arrives).map(|packet| (self.now + LATENCY, packet)));
    }
}
