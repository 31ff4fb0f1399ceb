//! The simulated network: how long messages take, and what faults do to them.
//!
//! Without faults a message arrives after some latency, and in order on its connection, as with TCP. A cut link loses messages, or keeps
//! them until the cut ends, like a TCP connection that survives; this is drawn for each cut. Disturbances lose, delay, duplicate, reorder,
//! hold or slow messages, by link and by kind.
//!
//! Every link has random numbers of its own, so that another message on one link changes nothing on the others.

mod channel;

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, VecDeque};

use contract::Conditions;
use contract::log_checker::Traffic;
use hashbrown::HashMap;
use histories::Process;
use nemesis_policy::{ConnectionFault, Disturbance, Fate, FaultId, Link, Release};
use rustc_hash::FxBuildHasher;

use self::channel::{Channel, Order, Transit};
use super::clock::SimTime;

/// Largest number of messages that wait on one link. Further messages are lost.
const HELD_MAX: usize = 100_000;

/// A connection on a link. Messages on the same connection arrive in order, unless a fault reorders them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Connection {
    Nodes,
    Client(Process),
}

/// The link, connection and kind of a message.
#[derive(Debug, Clone, Copy)]
pub(super) struct Envelope {
    pub(super) link: Link,
    pub(super) connection: Connection,
    pub(super) kind: &'static str,
}

/// The content of a message.
pub(super) trait Payload: Clone {
    /// Its length in bytes, for slow links.
    fn bytes(&self) -> u64;

    /// What arrives instead if its connection is reset. Only a client notices that.
    fn reset(self) -> Option<Self> {
        None
    }
}

/// What happens to a message that was sent.
#[derive(Debug)]
pub(super) enum Delivery<C> {
    Arrives(SimTime, C),
    /// It reaches the other end of a slow link at this time, unless the slowness ends before: see [`Network::pass_slow_link`].
    PassesSlowLink(SimTime, Link),
}

/// The network of one cluster and its clients.
#[derive(Debug)]
pub(super) struct Network<C> {
    conditions: Conditions,
    seed: u64,
    /// Only sums are taken of them, so their order cannot influence a run.
    lines: HashMap<Link, Channel, FxBuildHasher>,
    cuts: BTreeMap<Link, Cut<C>>,
    disturbances: BTreeMap<FaultId, ActiveDisturbance<C>>,
    /// Messages on slow links, in order.
    slow: BTreeMap<Link, VecDeque<SlowMessage<C>>>,
    /// Number of messages sent, by kind. A kind whose name is stored in several places has several entries.
    sent: Vec<(&'static str, u64)>,
    /// Number of messages that were sent while a fault may have affected their link.
    sent_under_faults: HashMap<Link, u64, FxBuildHasher>,
}

/// What happens to messages on a cut link.
#[derive(Debug)]
enum Cut<C> {
    Lost,
    Kept(Vec<(Envelope, C)>),
}

#[derive(Debug)]
struct ActiveDisturbance<C> {
    disturbance: Disturbance,
    held: Vec<(Envelope, C)>,
    /// The number of messages on each link, for a fault that breaks connections.
    messages: BTreeMap<Link, u64>,
}

/// A message on a slow link.
#[derive(Debug)]
struct SlowMessage<C> {
    through: SimTime,
    envelope: Envelope,
    transit: Transit,
    payload: C,
}

/// How the active faults treat a message.
enum Treatment {
    Lost,
    HeldBy(FaultId),
    /// It reaches the other end of a slow link at this time, and travels on from there.
    Slowed(SimTime, Transit),
    Carried(Transit),
}

impl<C: Payload> Network<C> {
    pub(super) fn new(conditions: Conditions, seed: u64) -> Self {
        Self {
            conditions,
            seed,
            lines: Default::default(),
            cuts: Default::default(),
            disturbances: Default::default(),
            slow: Default::default(),
            sent: Default::default(),
            sent_under_faults: Default::default(),
        }
    }

    /// Sends `payload` at `now`. Calls `deliver` for each copy that arrives or waits on a slow link.
    pub(super) fn send(
        &mut self,
        now: SimTime,
        envelope: Envelope,
        payload: C,
        deliver: impl FnMut(Delivery<C>),
    ) {
        self.count(envelope.kind);
        *self.sent_under_faults.entry(envelope.link).or_default() += 1;
        let payload = match self.count_message(envelope.link) {
            None => Some(payload),
            // A receiver discards an incomplete frame.
            Some(ConnectionFault::Reset | ConnectionFault::PartialReply) => payload.reset(),
            Some(ConnectionFault::Silence | ConnectionFault::Hold) => None,
        };
        if let Some(payload) = payload {
            self.carry(now, envelope, payload, deliver);
        }
    }

    /// Counts a message on `link`. Returns how its connection breaks, if it does.
    fn count_message(&mut self, link: Link) -> Option<ConnectionFault> {
        for ActiveDisturbance { disturbance, messages, .. } in self.disturbances.values_mut().rev() {
            if let Fate::Broken(breakage) = disturbance.fate
                && disturbance.links.contains(&link)
            {
                let count = messages.entry(link).or_default();
                *count += 1;
                return breakage.at(*count - 1);
            }
        }
        None
    }

    pub(super) fn sent_under_faults(&self, link: Link) -> u64 {
        self.sent_under_faults.get(&link).copied().unwrap_or(0)
    }

    /// A faster [`Self::send`] for most messages. Returns when the message arrives, or `None` without sending it if a fault may affect it.
    pub(super) fn send_undisturbed(&mut self, now: SimTime, envelope: &Envelope) -> Option<SimTime> {
        if !self.disturbances.is_empty() || !self.slow.is_empty() || self.cuts.contains_key(&envelope.link) {
            return None;
        }
        let line = self.lines.get_mut(&envelope.link)?;
        let arrival = line.undisturbed_arrival(now, envelope.connection, &self.conditions);
        self.count(envelope.kind);
        Some(arrival)
    }

    #[inline]
    fn count(&mut self, kind: &'static str) {
        match self.sent.iter_mut().find(|(known, _)| std::ptr::eq(*known, kind)) {
            Some((_, count)) => *count += 1,
            None => self.sent.push((kind, 1)),
        }
    }

    /// The messages sent until `now`.
    pub(super) fn traffic(&self, now: SimTime) -> Traffic {
        let mut sent = BTreeMap::new();
        for (kind, count) in &self.sent {
            *sent.entry(*kind).or_default() += count;
        }
        let stalls = self.lines.values().map(|line| line.stalls).sum();
        Traffic { sent, within: now.since(SimTime::default()), stalls }
    }

    fn carry(&mut self, now: SimTime, envelope: Envelope, payload: C, mut deliver: impl FnMut(Delivery<C>)) {
        match self.cuts.get_mut(&envelope.link) {
            Some(Cut::Kept(kept)) => return hold(kept, envelope, payload),
            Some(Cut::Lost) => return,
            None => {}
        }
        match self.treat(now, envelope, &payload) {
            Treatment::Lost => {}
            Treatment::HeldBy(fault) => {
                hold(&mut self.disturbances.get_mut(&fault).expect("it is active").held, envelope, payload);
            }
            Treatment::Slowed(through, transit) => {
                let message = SlowMessage { through, envelope, transit, payload };
                self.slow.entry(envelope.link).or_default().push_back(message);
                deliver(Delivery::PassesSlowLink(through, envelope.link));
            }
            Treatment::Carried(transit) => self.exit(now, envelope, transit, payload, deliver),
        }
    }

    /// Sends `payload` on a link that is not slow.
    fn exit(
        &mut self,
        now: SimTime,
        envelope: Envelope,
        transit: Transit,
        payload: C,
        mut deliver: impl FnMut(Delivery<C>),
    ) {
        let at = self.line(envelope.link).arrival(now, envelope.connection, transit);
        if let Some(later) = transit.again {
            deliver(Delivery::Arrives(at + later, payload.clone()));
        }
        deliver(Delivery::Arrives(at, payload));
    }

    /// Sends on the messages that have passed the slow `link` by `now`.
    pub(super) fn pass_slow_link(&mut self, now: SimTime, link: Link, mut deliver: impl FnMut(Delivery<C>)) {
        let through = |slow: &mut SlowMessage<C>| slow.through <= now;
        while let Some(first) = self.slow.get_mut(&link).and_then(|line| line.pop_front_if(through)) {
            self.exit(now, first.envelope, first.transit, first.payload, &mut deliver);
        }
    }

    pub(super) fn cut(&mut self, link: Link) {
        let kept_percent = self.conditions.kept_percent;
        let is_kept = self.line(link).happens(kept_percent);
        self.cuts.entry(link).or_insert(if is_kept { Cut::Kept(Vec::new()) } else { Cut::Lost });
    }

    /// Ends the cut of `link` and sends the messages that it kept.
    pub(super) fn reconnect(&mut self, now: SimTime, link: Link, mut deliver: impl FnMut(Delivery<C>)) {
        if let Some(Cut::Kept(kept)) = self.cuts.remove(&link) {
            for (envelope, payload) in kept {
                self.carry(now, envelope, payload, &mut deliver);
            }
        }
    }

    pub(super) fn is_cut(&self, link: Link) -> bool {
        self.cuts.contains_key(&link)
    }

    /// Starts `disturbance`.
    pub(super) fn disturb(&mut self, fault: FaultId, disturbance: Disturbance) {
        let active = ActiveDisturbance { disturbance, held: Vec::new(), messages: BTreeMap::new() };
        self.disturbances.insert(fault, active);
    }

    /// Ends a disturbance and sends the messages that it held.
    pub(super) fn end_disturbance(
        &mut self,
        now: SimTime,
        fault: FaultId,
        mut deliver: impl FnMut(Delivery<C>),
    ) {
        let Some(ActiveDisturbance { disturbance, mut held, .. }) = self.disturbances.remove(&fault) else {
            return;
        };
        if let Fate::Held { release: Release::Reversed } = disturbance.fate {
            held.reverse();
        }
        if let Fate::Slowed { .. } = disturbance.fate {
            disturbance.links.into_iter().for_each(|link| self.end_slowness(now, link, &mut deliver));
        }
        for (envelope, payload) in held {
            self.carry(now, envelope, payload, &mut deliver);
        }
    }

    /// All messages on `link` pass at once, unless another fault still slows it.
    fn end_slowness(&mut self, now: SimTime, link: Link, mut deliver: impl FnMut(Delivery<C>)) {
        let mut others = self.disturbances.values().map(|active| &active.disturbance);
        if others.any(|other| matches!(other.fate, Fate::Slowed { .. }) && other.links.contains(&link)) {
            return;
        }
        self.line(link).end_slowness(now);
        for slow in self.slow.remove(&link).unwrap_or_default() {
            self.exit(now, slow.envelope, slow.transit, slow.payload, &mut deliver);
        }
    }

    /// When the last slow message on the same connection will have passed the link.
    fn slow_before(&self, envelope: Envelope) -> Option<SimTime> {
        let mut behind = self.slow.get(&envelope.link)?.iter().rev();
        let before = behind.find(|slow| slow.envelope.connection == envelope.connection)?;
        Some(before.through)
    }

    pub(super) fn is_disturbed(&self, fault: FaultId) -> bool {
        self.disturbances.contains_key(&fault)
    }

    fn treat(&mut self, now: SimTime, envelope: Envelope, payload: &C) -> Treatment {
        let Envelope { link, kind, .. } = envelope;
        let before = self.slow_before(envelope);
        let concerning =
            self.disturbances.iter().filter(|(_, active)| active.disturbance.concerns(link, kind));
        let fates = concerning.map(|(fault, active)| (*fault, active.disturbance.fate));
        let line = self.lines.entry(link).or_insert_with(|| Channel::new(self.seed, link));
        let mut transit = line.transit(now, &self.conditions);
        let mut through = None;
        for (fault, fate) in fates {
            match fate {
                Fate::Held { .. } => return Treatment::HeldBy(fault),
                Fate::Lost { percent } | Fate::Corrupted { percent } if line.happens(percent) => {
                    return Treatment::Lost;
                }
                Fate::Interrupted { ms } if is_down(now, ms) => return Treatment::Lost,
                Fate::Delayed { ms_max } => transit.delay += line.up_to_ms(ms_max),
                Fate::Late { ms } => transit.delay += std::time::Duration::from_millis(ms),
                Fate::Doubled { percent, ms_max } if line.happens(percent) => {
                    transit.again = Some(line.up_to_ms(ms_max))
                }
                Fate::Overtaken { percent, ms_max } if line.happens(percent) => {
                    transit.delay += line.up_to_ms(ms_max);
                    transit.order = Order::Free;
                }
                Fate::Lost { .. }
                | Fate::Corrupted { .. }
                | Fate::Interrupted { .. }
                | Fate::Doubled { .. }
                | Fate::Broken(_)
                | Fate::Overtaken { .. } => {}
                Fate::Slowed { .. } if line.is_full(now) => return Treatment::Lost,
                Fate::Slowed { bytes_per_second } => {
                    through = Some(line.occupy(now, payload.bytes(), bytes_per_second));
                }
            }
        }
        let behind = if transit.order == Order::Kept { before } else { None };
        match through.max(behind) {
            Some(through) => Treatment::Slowed(through, transit),
            None => Treatment::Carried(transit),
        }
    }

    /// From now on, the fates of messages follow `seed`.
    pub(super) fn reseed(&mut self, seed: u64) {
        self.seed = seed;
        self.lines.iter_mut().for_each(|(link, line)| line.reseed(seed, *link));
    }

    fn line(&mut self, link: Link) -> &mut Channel {
        let seed = self.seed;
        self.lines.entry(link).or_insert_with(|| Channel::new(seed, link))
    }
}

fn hold<C>(held: &mut Vec<(Envelope, C)>, envelope: Envelope, payload: C) {
    if held.len() < HELD_MAX {
        held.push((envelope, payload));
    }
}

/// Whether a flapping link is down. It alternates between down and up every `ms`.
const fn is_down(now: SimTime, ms: u64) -> bool {
    (now.0 / 1_000_000 / ms).is_multiple_of(2)
}
