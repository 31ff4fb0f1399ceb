//! Virtual time: it advances from one arrival or timer to the next.

use std::collections::BTreeMap;
use std::time::Duration;

use replication::{ClientId, Input, NodeId, Replica, Session, SessionInput, Time};

use super::{Endpoint, Packet, System, World};

impl<S: System> World<S> {
    /// Advances the time by `span`.
    pub(crate) fn run(&mut self, span: Duration) {
        let end = self.now + span;
        while self.next_due().is_some_and(|due| due <= end) {
            self.do_next();
        }
        self.now = end;
    }

    /// Advances the time until `done`, for at most a minute. Returns whether that happened.
    pub(crate) fn run_until(&mut self, done: impl Fn(&Self) -> bool) -> bool {
        let limit = self.now + Duration::from_secs(60);
        while !done(self) {
            match self.next_due() {
                Some(due) if due <= limit => self.do_next(),
                _ => return false,
            }
        }
        true
    }

    /// Advances the time until `done`, which must happen.
    pub(crate) fn wait(&mut self, what: &str, done: impl Fn(&Self) -> bool) {
        assert!(self.run_until(done), "did not happen: {what}\n{self:?}");
    }

    fn next_due(&self) -> Option<Time> {
        if self.by_hand.is_some() {
            return None;
        }
        let wire = self.wire.first_key_value().map(|(&(due, _), _)| due);
        let awake = self.hosts.values().filter(|host| !host.paused);
        let hosts = awake.flat_map(|host| host.timers.values().copied());
        let clients = self.clients.values();
        let clients = clients.flat_map(|client| client.timers.values().copied());
        let first = wire.into_iter().chain(hosts).chain(clients).min();
        first.map(|due| due.max(self.now))
    }

    /// Handles the next arrival or timer.
    fn do_next(&mut self) {
        let Some(due) = self.next_due() else { return };
        self.now = due;
        if let Some(entry) = self.wire.first_entry().filter(|entry| entry.key().0 <= due) {
            let packet = entry.remove();
            return self.deliver(packet);
        }
        if let Some((node, timer)) = self.node_timer(due) {
            self.hosts.get_mut(&node).unwrap().timers.remove(&timer);
            return self.step(node, Input::Timeout(timer));
        }
        let (id, timer) = self.client_timer(due).expect("something was due");
        self.clients.get_mut(&id).unwrap().timers.remove(&timer);
        self.step_client(id, SessionInput::Timeout(timer));
    }

    fn node_timer(&self, due: Time) -> Option<(NodeId, <S::Replica as Replica>::Timer)> {
        let mut awake = self.hosts.iter().filter(|(_, host)| !host.paused);
        awake.find_map(|(&node, host)| Some((node, expired(&host.timers, due)?)))
    }

    fn client_timer(&self, due: Time) -> Option<(ClientId, <S::Session as Session>::Timer)> {
        self.clients.iter().find_map(|(&id, client)| Some((id, expired(&client.timers, due)?)))
    }

    pub(super) fn deliver(&mut self, packet: Packet<S::Replica>) {
        match packet.to {
            Endpoint::Node(node) => self.deliver_to_node(node, packet),
            Endpoint::Client(client) => self.deliver_to_client(client, packet),
        }
    }
}

fn expired<T: Copy>(timers: &BTreeMap<T, Time>, now: Time) -> Option<T> {
    timers.iter().find(|&(_, &at)| at <= now).map(|(&timer, _)| timer)
}
