//! Simulated clients: their sessions take inputs, and the effects are performed.

use std::collections::BTreeSet;

use histories::{Completion, Invocation, Process};
use replication::{NodeId, Replica, Session, SessionEffect, SessionInput};

use super::client_timers::ClientTimers;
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
    connected: Vec<NodeId>,
}

impl<S: Session> Client<S> {
    pub(super) const fn new(session: S) -> Self {
        Self { session, alarm: ClientTimers::new(), invocation: None, connected: Vec::new() }
    }
}

impl<P: BuiltinSystem> SimWorld<P> {
    pub(super) fn step_client(&mut self, process: Process, input: SessionInput<P::Session>) {
        let Some(client) = self.clients.get_mut(&process) else { return };
        let from = input.responder();
        client.session.step(self.clients_clock.read(self.now), input, &mut self.session_outbox);
        for effect in self.session_outbox.drain() {
            match effect {
                SessionEffect::Send { to, request } => {
                    if !client.connected.contains(&to) {
                        client.connected.push(to);
                    }
                    self.transport.sender(self.now, &mut self.queue).request(process, to, request);
                }
                SessionEffect::Arm { timer, after } => {
                    let at = self.now + self.clients_clock.virtual_duration(after);
                    client.alarm.arm(timer, self.queue.reserve(at));
                }
                SessionEffect::Disarm(timer) => client.alarm.disarm(timer),
                SessionEffect::Conclude(conclusion) => {
                    let Some(invocation) = client.invocation.take() else { continue };
                    let outcome = P::Session::outcome(&invocation, self.clients_config.object, conclusion);
                    let host_id = from.and_then(|node| self.host_ids.get(&node));
                    let node = host_id.map(|host_id| self.hosts[host_id.0].name.clone());
                    self.completions.push(Completion { process: invocation.process, outcome, node });
                }
            }
        }
        if let Some(moment) = client.alarm.set() {
            self.queue.schedule_reserved(moment, Due::Alarm { process, moment });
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
            self.clients.get_mut(&to).expect("it is connected").connected.retain(|other| *other != node);
            self.sender().response(node, to, None);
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
