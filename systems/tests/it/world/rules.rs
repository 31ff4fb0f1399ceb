//! Rules and random faults that lose, hold, duplicate or delay packets.

use std::time::Duration;

use replication::{NodeId, Replica};

use super::filter::Filter;
use super::{FaultRates, LATENCY, Observation, Packet, System, Way, World};

/// What a rule does with the packets it matches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fate {
    Lost,
    Held,
    Doubled,
    LostSometimes { percent: u64 },
    Slowed { bytes_per_second: u64 },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RuleId(usize);

pub(super) struct Rule<R: Replica> {
    id: RuleId,
    fate: Fate,
    /// Number of further packets to which it applies.
    left: usize,
    matches: Box<dyn Filter<Packet<R>>>,
}

pub(super) struct Counter<R: Replica> {
    count: usize,
    matches: Box<dyn Filter<Packet<R>>>,
}

impl<S: System> World<S> {
    pub(crate) fn lose(&mut self, matches: impl Filter<Packet<S::Replica>>) -> RuleId {
        self.rule(Fate::Lost, usize::MAX, matches)
    }

    pub(crate) fn lose_next(&mut self, count: usize, matches: impl Filter<Packet<S::Replica>>) -> RuleId {
        self.rule(Fate::Lost, count, matches)
    }

    pub(crate) fn hold(&mut self, matches: impl Filter<Packet<S::Replica>>) -> RuleId {
        self.rule(Fate::Held, usize::MAX, matches)
    }

    pub(crate) fn hold_next(&mut self, count: usize, matches: impl Filter<Packet<S::Replica>>) -> RuleId {
        self.rule(Fate::Held, count, matches)
    }

    /// Duplicates matching packets. The copies arrive with packets that are sent a little later.
    pub(crate) fn double(&mut self, count: usize, matches: impl Filter<Packet<S::Replica>>) -> RuleId {
        self.rule(Fate::Doubled, count, matches)
    }

    pub(crate) fn cut(&mut self, one: NodeId, other: NodeId) -> RuleId {
        self.lose(move |packet| packet.is_between(one, other))
    }

    /// Cuts `node` off from all other nodes. Clients still reach it.
    pub(crate) fn isolate(&mut self, node: NodeId) -> RuleId {
        self.lose(move |packet| packet.is_among_nodes() && packet.concerns(node))
    }

    /// Loses this percentage of matching packets at random.
    pub(crate) fn lose_some(&mut self, percent: u64, matches: impl Filter<Packet<S::Replica>>) -> RuleId {
        self.rule(Fate::LostSometimes { percent }, usize::MAX, matches)
    }

    /// Matching packets between two places share this bandwidth, in each direction. Later packets wait for them, even after the rule has
    /// ended, as on a connection.
    pub(crate) fn slow(&mut self, bytes_per_second: u64, matches: impl Filter<Packet<S::Replica>>) -> RuleId {
        self.rule(Fate::Slowed { bytes_per_second }, usize::MAX, matches)
    }

    /// Ends a rule, and sends the packets that it held.
    pub(crate) fn end(&mut self, id: RuleId) {
        self.rules.retain(|rule| rule.id != id);
        let released: Vec<_> = self.held.extract_if(.., |(holder, _)| *holder == id).collect();
        for (_, packet) in released {
            self.sees_sent(&packet, Way::Released);
            self.put_on_wire(packet, LATENCY);
        }
    }

    /// The rule stops matching, but still holds its packets until [`World::release`].
    pub(crate) fn end_keeping(&mut self, id: RuleId) {
        self.rules.retain(|rule| rule.id != id);
    }

    /// Sends the packets that an ended rule still holds.
    pub(crate) fn release(&mut self, id: RuleId) {
        self.end(id);
    }

    /// Ends a rule, and sends the packets that it held in reverse order.
    pub(crate) fn end_reversed(&mut self, id: RuleId) {
        self.held.reverse();
        self.end(id);
    }

    /// Loses the first packet that a rule holds.
    pub(crate) fn lose_one_held(&mut self, id: RuleId) {
        let first = self.held.iter().position(|&(holder, _)| holder == id).unwrap();
        self.held.remove(first);
    }

    pub(crate) fn end_all_rules(&mut self) {
        for id in self.rules.iter().map(|rule| rule.id).collect::<Vec<_>>() {
            self.end(id);
        }
    }

    pub(crate) fn held(&self, id: RuleId) -> usize {
        self.held.iter().filter(|&&(holder, _)| holder == id).count()
    }

    /// Counts matching packets from now on.
    pub(crate) fn count(&mut self, matches: impl Filter<Packet<S::Replica>>) -> usize {
        self.counters.push(Counter { count: 0, matches: Box::new(matches) });
        self.counters.len() - 1
    }

    pub(crate) fn counted(&self, counter: usize) -> usize {
        self.counters[counter].count
    }

    pub(super) fn send(&mut self, packet: Packet<S::Replica>) {
        let counters = self.counters.iter_mut();
        for counter in counters.filter(|counter| (counter.matches)(&packet)) {
            counter.count += 1;
        }
        match self.ruled(&packet) {
            Some((_, Fate::Lost)) => self.sees_sent(&packet, Way::Lost),
            Some((id, Fate::Held)) => {
                self.sees_sent(&packet, Way::Held);
                self.held.push((id, packet));
            }
            Some((_, Fate::LostSometimes { percent })) if self.rng.u64(0..100) < percent => {
                self.sees_sent(&packet, Way::Lost);
            }
            Some((_, Fate::Doubled)) => {
                self.sees_sent(&packet, Way::Doubled);
                self.put_on_wire(packet.clone(), 2 * LATENCY);
                self.put_on_wire(packet, LATENCY);
            }
            Some((_, Fate::Slowed { bytes_per_second })) => {
                self.sees_sent(&packet, Way::Usual);
                self.send_slowly(packet, bytes_per_second);
            }
            Some((_, Fate::LostSometimes { .. })) | None if self.waits(&packet) => {
                self.sees_sent(&packet, Way::Usual);
                self.send_slowly(packet, u64::MAX);
            }
            Some((_, Fate::LostSometimes { .. })) | None => {
                self.sees_sent(&packet, Way::Usual);
                self.send_by_chance(&packet);
            }
        }
    }

    fn sees_sent(&mut self, packet: &Packet<S::Replica>, way: Way) {
        self.sees(|| Observation::Sent { packet: packet.clone(), way });
    }

    pub(super) fn put_on_wire(&mut self, packet: Packet<S::Replica>, takes: Duration) {
        if let Some(by_hand) = &mut self.by_hand {
            return by_hand.sent.push(packet);
        }
        if self.sights.is_some() {
            self.earlier.push(packet.clone());
        }
        self.sent += 1;
        self.wire.insert((self.now + takes, self.sent), packet);
    }

    /// The rule that applies to `packet`. Counts its use.
    fn ruled(&mut self, packet: &Packet<S::Replica>) -> Option<(RuleId, Fate)> {
        let mut rules = self.rules.iter_mut();
        let rule = rules.find(|rule| rule.left > 0 && (rule.matches)(packet))?;
        rule.left -= 1;
        Some((rule.id, rule.fate))
    }

    /// Whether a slow packet is before it.
    fn waits(&self, packet: &Packet<S::Replica>) -> bool {
        let busy_until = self.busy.get(&(packet.from, packet.to));
        busy_until.is_some_and(|&until| self.now < until)
    }

    fn send_slowly(&mut self, packet: Packet<S::Replica>, bytes_per_second: u64) {
        let takes = Duration::from_secs_f64(packet.bytes() as f64 / bytes_per_second as f64);
        let busy_until = self.busy.entry((packet.from, packet.to)).or_insert(self.now);
        *busy_until = self.now.max(*busy_until) + takes;
        let takes = busy_until.since(self.now) + LATENCY;
        self.put_on_wire(packet, takes);
    }

    fn send_by_chance(&mut self, packet: &Packet<S::Replica>) {
        let copies = if self.happens(self.chances.double) { 2 } else { 1 };
        for _ in 0..copies {
            if self.happens(self.chances.lose) {
                continue;
            }
            let late = if self.happens(self.chances.late) {
                self.rng.u64(0..FaultRates::LATE_MAX.as_nanos() as u64)
            } else {
                0
            };
            self.put_on_wire(packet.clone(), LATENCY + Duration::from_nanos(late));
        }
    }

    fn rule(&mut self, fate: Fate, left: usize, matches: impl Filter<Packet<S::Replica>>) -> RuleId {
        self.rules_made += 1;
        let id = RuleId(self.rules_made);
        self.rules.push(Rule { id, fate, left, matches: Box::new(matches) });
        id
    }
}
