//! A world that stands still: a scenario delivers each packet and lets each timer run out. Every node and client has its own clock, which
//! advances only when one of its timers runs out. `harness/builtin/explorer` searches such worlds.

use std::collections::BTreeMap;

use replication::{Input, NodeId, SessionInput, Time};

use super::{Endpoint, LATENCY, Packet, System, World};

/// What has not happened yet, and the clocks.
pub(super) struct ByHand<S: System> {
    /// In the order in which they were sent.
    pub(super) sent: Vec<Packet<S::Replica>>,
    clocks: BTreeMap<Endpoint, Time>,
    begin: Time,
}

/// Which packet is delivered by hand.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Delivery {
    /// The only one.
    Only,
    /// One that may arrive once more.
    First,
    /// The last one that was sent before the world stood still. It arrives once more.
    Late,
}

impl<S: System> World<S> {
    /// From now on, nothing happens by itself.
    pub(crate) fn stand_still(&mut self) {
        assert!(self.wire.is_empty(), "messages are still on their way");
        self.by_hand = Some(ByHand { sent: Vec::new(), clocks: BTreeMap::new(), begin: self.now });
    }

    pub(super) fn clock(&self, endpoint: Endpoint) -> Time {
        let own = |by_hand: &ByHand<S>| by_hand.clocks.get(&endpoint).copied().unwrap_or(by_hand.begin);
        self.by_hand.as_ref().map_or(self.now, own)
    }

    /// Delivers packet `number` of those that match, counted from 1. Returns whether there is one.
    pub(crate) fn deliver_by_hand(
        &mut self,
        number: usize,
        copy: Delivery,
        matches: impl Fn(&Packet<S::Replica>) -> bool,
    ) -> bool {
        let Some(ByHand { sent, .. }) = &mut self.by_hand else { return false };
        if copy == Delivery::Late {
            let late = self.earlier.iter().rev().find(|packet| matches(packet)).cloned();
            return late.map(|packet| self.deliver(packet)).is_some();
        }
        let mut matching = sent.iter().enumerate().filter(|(_, packet)| matches(packet));
        let Some((index, _)) = matching.nth(number - 1) else { return false };
        let packet = if copy == Delivery::First { sent[index].clone() } else { sent.remove(index) };
        self.now = self.now + LATENCY;
        self.deliver(packet);
        true
    }

    /// The next timer of `endpoint` runs out. Returns whether there is one.
    pub(crate) fn time_out(&mut self, endpoint: Endpoint) -> bool {
        self.now = self.now + LATENCY;
        match endpoint {
            Endpoint::Node(node) => {
                let timers = &mut self.hosts.get_mut(&node).unwrap().timers;
                let Some((timer, at)) = first(timers) else { return false };
                timers.remove(&timer);
                self.set_clock(endpoint, at);
                self.step(node, Input::Timeout(timer));
            }
            Endpoint::Client(client) => {
                let timers = &mut self.clients.get_mut(&client).unwrap().timers;
                let Some((timer, at)) = first(timers) else { return false };
                timers.remove(&timer);
                self.set_clock(endpoint, at);
                self.step_client(client, SessionInput::Timeout(timer));
            }
        }
        true
    }

    /// The clock of `node` advances almost to its next timer.
    pub(crate) fn idle(&mut self, node: NodeId) {
        if let Some((_, at)) = first(&self.hosts[&node].timers) {
            self.set_clock(Endpoint::Node(node), Time::from_nanos(at.as_nanos() - 1));
        }
    }

    fn set_clock(&mut self, endpoint: Endpoint, at: Time) {
        let at = at.max(self.clock(endpoint));
        if let Some(by_hand) = &mut self.by_hand {
            by_hand.clocks.insert(endpoint, at);
        }
    }
}

fn first<T: Copy + Ord>(timers: &BTreeMap<T, Time>) -> Option<(T, Time)> {
    timers.iter().map(|(&timer, &at)| (timer, at)).min_by_key(|&(timer, at)| (at, timer))
}
