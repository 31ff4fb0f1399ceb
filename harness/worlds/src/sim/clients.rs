//! Simulated clients: their sessions take inputs, and the effects are performed.

use std::collections::BTreeSet;

use histories::{Completion, Invocation, Process};
use replication::{NodeId, Replica, Session, SessionEffect, SessionInput};

use super::client_timers::ClientTimers;
use super::packet::Packet;
use super::queue::Moment;
use super::{Due, SimWorld};
use crate::builtin::{BuiltinSystem, WorkloadSession};

/// A client. All of them are on one host.
#[derive(Debug)]
pub(super) struct Client<S: Session> {
    session: S,
    alarm: ClientTimers<S::Timer>,
    /// Its current operation.
    pub(super) invocation: Option<Invocation>,
    /// The nodes to which it has a connection.
    connected: BTreeSet<NodeId>,
}

impl<S: Session> Client<S> {
    pub(super) const fn new(session: S) -> Self {
        Self { session, alarm: ClientTimers::new(), invocation: None, connected: BTreeSet::new() }
    }
}

impl<P: BuiltinSystem> SimWorld<P> {
    pub(super) fn step_client(&mut self, process: Process, input: SessionInput<P::Session>) {
        let Some(client) = self.clients.get_mut(&process) else { return };
        let from = input.responder();
        let mut outbox = std::mem::take(&mut self.session_outbox);
        client.session.step(self.clients_clock.read(self.now), input, &mut outbox);
        for effect in outbox.drain() {
            self.perform_for(process, effect, from);
        }
        self.session_outbox = outbox;
        self.set_alarm(process);
    }

    /// Performs an effect of an answer from the node `from`, or of another input.
    fn perform_for(&mut self, process: Process, effect: SessionEffect<P::Session>, from: Option<NodeId>) {
        let Some(client) = self.clients.get_mut(&process) else { return };
        match effect {
            SessionEffect::Send { to, request } => {
                client.connected.insert(to);
                self.send(Packet::Request { from: process, to, request });
            }
            SessionEffect::Arm { timer, after } => {
                let at = self.now + self.clients_clock.virtual_duration(after);
                client.alarm.arm(timer, self.queue.reserve(at));
            }
            SessionEffect::Disarm(timer) => client.alarm.disarm(timer),
            SessionEffect::Conclude(conclusion) => {
                let Some(invocation) = client.invocation.take() else { return };
                let outcome = P::Session::outcome(&invocation, self.clients_config.object, conclusion);
                let node =
                    self.hosts.iter().find(|host| Some(host.node) == from).map(|host| host.name.clone());
                self.completions.push(Completion { process: invocation.process, outcome, node });
            }
        }
    }

    fn set_alarm(&mut self, process: Process) {
        if let Some(moment) = self.clients.get_mut(&process).and_then(|client| client.alarm.set()) {
            self.queue.schedule_reserved(moment, Due::Alarm { process, moment });
        }
    }

    pub(super) fn wake_client(&mut self, process: Process, moment: Moment) {
        match self.clients.get_mut(&process).and_then(|client| client.alarm.ring(moment)) {
            Some(timer) => self.step_client(process, SessionInput::Timeout(timer)),
            None => self.set_alarm(process),
        }
    }

    pub(super) fn connected_to(&self, node: NodeId) -> BTreeSet<Process> {
        let connected = self.clients.iter().filter(|(_, client)| client.connected.contains(&node));
        connected.map(|(process, _)| *process).collect()
    }

    /// Breaks all connections to `node`. The clients learn of it, unless the network is cut.
    pub(super) fn disconnect(&mut self, node: NodeId) {
        for to in self.connected_to(node) {
            self.clients.get_mut(&to).expect("it is connected").connected.remove(&node);
            self.send(Packet::Response { from: node, to, response: None });
        }
    }
}

/// What a client makes of a packet `from` a node.
pub(super) fn heard<S: Session>(
    from: NodeId,
    response: Option<<S::Replica as Replica>::Response>,
) -> SessionInput<S> {
    response.map_or(SessionInput::Unreachable(from), |response| SessionInput::Response { from, response })
}
