//! The links between hosts, and the packets that are on their way.
//!
//! TCP's retransmissions are not simulated one by one. A segment that would be lost arrives later, and one that meets a cut link arrives
//! when the link is healed, unless its sender has given up by then.

mod broken;
mod storms;
mod unacknowledged;

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::ops::Range;
use std::time::Duration;

use nemesis_policy::Breakage;
use rand::RngExt;
use rand_chacha::ChaCha8Rng;

use self::broken::Broken;
use self::storms::Storms;
use self::unacknowledged::{Flights, Orphans};
use super::packet::{Body, Datagram, Endpoint, Header, Packet, Segment};
use crate::HostId;
use crate::random::{Purpose, stream};
use crate::time::{Time, nanos};

/// The latency between two hosts. No host runs ahead of another by more than the minimum, so no packet arrives in a host's past.
pub(crate) const LATENCY_MIN: Duration = Duration::from_micros(200);
const LATENCY_MAX: Duration = Duration::from_micros(600);

/// Linux's shortest retransmission timeout. It doubles with each further loss, up to so many times.
const RETRANSMISSION_TIMEOUT: Duration = Duration::from_millis(200);
const RETRANSMISSIONS_MAX: u32 = 4;

/// What IP and TCP add to a payload, for limits of bandwidth.
const HEADER_BYTES: usize = 52;

/// A datagram that would wait longer for a slow link is dropped.
const QUEUE_DELAY_MAX: Duration = Duration::from_secs(1);

const MILLION: u32 = 1_000_000;

/// A test of a link sends so many datagrams, at this interval.
const PROBES: u32 = 500;
const PROBE_INTERVAL: Duration = Duration::from_millis(1);

/// How a link treats packets. The default is a healthy link.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct LinkConditions {
    pub delay: Duration,
    /// Up to this much is added to the delay.
    pub jitter: Duration,
    pub loss_ppm: u32,
    /// 0 for no limit.
    pub bytes_per_second: u64,
    /// How many datagrams in a million arrive a second time, up to `spread` later.
    pub duplicate_ppm: u32,
    /// How many packets in a million are up to `spread` late.
    pub reorder_ppm: u32,
    pub spread: Duration,
    /// The link is down for this long, then up for as long, and so on. Zero for a link that stays up.
    pub flap: Duration,
    pub hold: Option<Hold>,
    pub breakage: Option<Breakage>,
}

/// No packet arrives until the hold ends. Then all do, in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Hold {
    InOrder,
    Reversed,
}

/// The packets with data that programs have sent on a link, whether they arrived or not.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Traffic {
    pub segments: u64,
    pub datagrams: u64,
    /// The connections that the sender has accepted.
    pub connections: u64,
}

/// What has become of datagrams that were sent to test a link.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct LinkProbe {
    pub sent: u32,
    /// With duplicates.
    pub arrived: u32,
    /// Those that took longer than on a healthy link.
    pub late: u32,
}

impl LinkProbe {
    /// Whether each datagram has arrived once, and in time.
    pub const fn is_healthy(self) -> bool {
        self.arrived == self.sent && self.late == 0
    }
}

#[derive(Debug)]
pub(crate) struct Network {
    /// By sender, then by receiver.
    links: Vec<Vec<Link>>,
    /// For each host, the packets on their way to it.
    inboxes: Vec<BTreeMap<Arrival, InFlight>>,
    has_power: Vec<bool>,
    pub(crate) storms: Storms,
}

#[derive(Debug)]
struct Link {
    rng: ChaCha8Rng,
    is_cut: bool,
    /// Beyond that of a local network.
    latency: Duration,
    conditions: LinkConditions,
    held: Vec<Body>,
    /// Data that is sent within this period arrives after its end.
    delayed: Range<Time>,
    flights: Flights,
    orphans: Orphans,
    broken: Broken,
    busy_until: Time,
    /// When the last packet that kept its place in the order arrives.
    last_arrival: Time,
    packets: u64,
    /// All packets, whether or not they arrived.
    sent: u64,
    traffic: Traffic,
}

#[derive(Debug, Clone)]
struct InFlight {
    body: Body,
    /// When it leaves its sender, if it has to wait there for a queue or a retransmission.
    waits_until: Option<Time>,
}

/// Orders the packets for one host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Arrival {
    time: Time,
    from: HostId,
    number: u64,
}

impl Network {
    pub(crate) fn new(hosts: u16, seed: u64) -> Self {
        let ids = || (0..hosts).map(HostId);
        let link = |from, to| Link {
            rng: stream(seed, Purpose::Link { from, to }),
            is_cut: false,
            latency: Duration::ZERO,
            conditions: LinkConditions::default(),
            held: Vec::new(),
            delayed: Time(0)..Time(0),
            flights: Flights::default(),
            orphans: Orphans::default(),
            broken: Broken::default(),
            busy_until: Time(0),
            last_arrival: Time(0),
            packets: 0,
            sent: 0,
            traffic: Traffic::default(),
        };
        Self {
            links: ids().map(|from| ids().map(|to| link(from, to)).collect()).collect(),
            inboxes: ids().map(|_| BTreeMap::new()).collect(),
            has_power: vec![true; hosts.into()],
            storms: Storms::new(),
        }
    }

    pub(crate) fn reseed(&mut self, seed: u64) {
        for (from, links) in (0..).map(HostId).zip(&mut self.links) {
            for (to, link) in (0..).map(HostId).zip(links) {
                link.rng = stream(seed, Purpose::Link { from, to });
            }
        }
    }

    pub(crate) fn send(&mut self, now: Time, from: HostId, Packet { to, body }: Packet) {
        let Link { sent, traffic, .. } = self.link_mut(from, to);
        *sent += 1;
        match body {
            Body::Datagram(_) => traffic.datagrams += 1,
            Body::Segment { segment: Segment::SynAck, .. } => traffic.connections += 1,
            _ => traffic.segments += u64::from(!body.payload().is_empty()),
        }
        let Some(body) = self.unless_broken(now, from, to, body) else { return };
        let is_lost = !body.is_tcp() && self.is_blocked(from, to);
        if self.link(from, to).delayed.contains(&now) && !body.payload().is_empty() && !is_lost {
            self.deliver_after_delay(from, to, body);
        } else {
            self.transmit(now, from, to, body);
        }
    }

    pub(crate) fn delay(&mut self, from: HostId, to: HostId, sent: Range<Time>) {
        self.link_mut(from, to).delayed = sent;
    }

    fn deliver_after_delay(&mut self, from: HostId, to: HostId, body: Body) {
        let link = self.link_mut(from, to);
        link.packets += 1;
        let arrival = Arrival { time: link.delayed.end + LATENCY_MIN, from, number: link.packets };
        self.inboxes[usize::from(to.0)].insert(arrival, InFlight { body, waits_until: None });
    }

    pub(crate) fn next_arrival(&self, host: HostId) -> Time {
        self.inboxes[usize::from(host.0)].first_key_value().map_or(Time::NEVER, |(arrival, _)| arrival.time)
    }

    /// The next packet that has arrived at `host`, with its sender.
    pub(crate) fn receive(&mut self, now: Time, host: HostId) -> Option<(HostId, Body)> {
        while self.next_arrival(host) <= now {
            let (Arrival { from, .. }, InFlight { body, .. }) =
                self.inboxes[usize::from(host.0)].pop_first()?;
            if self.can_arrive(from, host) {
                return Some((from, body));
            }
            self.block(from, host, body);
        }
        None
    }

    pub(crate) fn set_latency(&mut self, from: HostId, to: HostId, latency: Duration) {
        self.link_mut(from, to).latency = latency;
    }

    pub(crate) fn cut(&mut self, from: HostId, to: HostId) {
        self.link_mut(from, to).is_cut = true;
    }

    pub(crate) fn heal(&mut self, now: Time, from: HostId, to: HostId) {
        self.link_mut(from, to).is_cut = false;
        self.release(now, from, to);
    }

    pub(crate) fn set_conditions(&mut self, now: Time, from: HostId, to: HostId, conditions: LinkConditions) {
        if self.link(from, to).conditions.breakage != conditions.breakage {
            self.end_breakage(now, from, to);
        }
        let link = self.link_mut(from, to);
        if link.conditions.hold == Some(Hold::Reversed) && conditions.hold.is_none() {
            link.held.reverse();
        }
        if conditions.bytes_per_second == 0 {
            link.busy_until = now;
        }
        link.conditions = conditions;
        self.release(now, from, to);
    }

    /// A host without power is silent, but the packets that have left it still arrive.
    pub(crate) fn switch_off(&mut self, now: Time, host: HostId) {
        self.has_power[usize::from(host.0)] = false;
        for inbox in &mut self.inboxes {
            inbox.retain(|arrival, packet| {
                arrival.from != host || packet.waits_until.is_none_or(|time| time <= now)
            });
        }
    }

    /// A host that had no power retransmits nothing, so its peers notice only when they send something.
    pub(crate) fn switch_on(&mut self, now: Time, host: HostId) {
        let had_power = std::mem::replace(&mut self.has_power[usize::from(host.0)], true);
        if !had_power {
            self.links[usize::from(host.0)].iter_mut().for_each(Link::forget_held);
            self.inboxes[usize::from(host.0)].retain(|arrival, _| arrival.from != host);
        }
        for other in (0..).map(HostId).take(self.links.len()) {
            self.release(now, host, other);
            self.release(now, other, host);
        }
    }

    /// `host` has given up its address. What is on its way there is lost, and nothing is retransmitted from there.
    pub(crate) fn note_move(&mut self, host: HostId) {
        self.inboxes[usize::from(host.0)].clear();
        for other in (0..).map(HostId).take(self.links.len()) {
            self.link_mut(host, other).forget_held();
            self.link_mut(other, host).forget_held();
        }
    }

    /// An end of a connection has given up, so what it has not got through is not sent again.
    pub(crate) fn withdraw(&mut self, from: HostId, to: HostId, sender: Endpoint) {
        let link = self.link_mut(from, to);
        if link.drops_blocked_packets() {
            link.held.retain(|body| !body.is_retransmitted_by(sender));
        }
        if let Some(held) = link.broken.held.get_mut(&sender.other()) {
            held.retain(|body| !body.is_retransmitted_by(sender));
        }
    }

    /// A program has closed its end of a connection. The kernel goes on retransmitting for a while.
    pub(crate) fn note_close(&mut self, now: Time, from: HostId, to: HostId, sender: Endpoint) {
        if !self.connects(from, to) {
            self.link_mut(from, to).orphans.add(sender, now);
        }
    }

    /// Whether packets get from one host to another, and back.
    pub(crate) fn connects(&self, one: HostId, other: HostId) -> bool {
        !self.is_blocked(one, other) && !self.is_blocked(other, one)
    }

    /// Sends datagrams over a copy of a link, so that the test changes nothing.
    pub(crate) fn probe(&self, now: Time, from: HostId, to: HostId) -> LinkProbe {
        let original = self.link(from, to);
        let sender = HostId(0);
        let receiver = HostId(1);
        let mut copy = Self::new(2, now.0);
        copy.has_power = vec![self.has_power(from), self.has_power(to)];
        copy.link_mut(sender, receiver).is_cut = original.is_cut;
        copy.link_mut(sender, receiver).conditions = original.conditions;
        // They must cover both halves of a flapping link's period.
        let interval = PROBE_INTERVAL.max(2 * original.conditions.flap / PROBES);
        let mut probe = LinkProbe { sent: PROBES, ..LinkProbe::default() };
        for number in 0..PROBES {
            let sent = now + interval * number;
            let address = SocketAddr::from((Ipv4Addr::UNSPECIFIED, 0));
            let datagram = Datagram {
                source: address,
                destination: address,
                header: Header::default(),
                bytes: Vec::new(),
            };
            copy.transmit(sent, sender, receiver, Body::Datagram(datagram));
            while let Some((Arrival { time: arrival, .. }, _)) =
                copy.inboxes[usize::from(receiver.0)].pop_first()
            {
                probe.arrived += 1;
                probe.late += u32::from(LATENCY_MAX < arrival.since(sent));
            }
        }
        probe
    }

    pub(crate) fn has_power(&self, host: HostId) -> bool {
        self.has_power[usize::from(host.0)]
    }

    pub(crate) fn is_cut(&self, from: HostId, to: HostId) -> bool {
        self.link(from, to).is_cut
    }

    pub(crate) fn conditions(&self, from: HostId, to: HostId) -> LinkConditions {
        self.link(from, to).conditions
    }

    pub(crate) fn packets_sent(&self, from: HostId, to: HostId) -> u64 {
        self.link(from, to).sent
    }

    pub(crate) fn traffic(&self, from: HostId, to: HostId) -> Traffic {
        self.link(from, to).traffic
    }

    fn transmit(&mut self, now: Time, from: HostId, to: HostId, body: Body) {
        if self.is_blocked(from, to) {
            return self.block(from, to, body);
        }
        let lacks_acknowledgements = self.is_blocked(to, from);
        let link = &mut self.links[usize::from(from.0)][usize::from(to.0)];
        if lacks_acknowledgements {
            let fits_window = link.flights.try_add(&body, now);
            if !fits_window {
                return link.held.push(body);
            }
        }
        let departure = if from == to { Some(now) } else { link.departure(now, &body) };
        let Some(departure) = departure else { return };
        let delay = if from == to { Some(Duration::ZERO) } else { self.storms.delay(now, from, to, &body) };
        let Some(delay) = delay else { return };
        let (time, duplicate) =
            if from == to { (now, None) } else { link.arrivals(now, departure + delay, &body) };
        let packet = InFlight { body, waits_until: (now < departure).then_some(departure) };
        let mut arrive = |time, packet| {
            link.packets += 1;
            self.inboxes[usize::from(to.0)].insert(Arrival { time, from, number: link.packets }, packet);
        };
        if let Some(duplicate) = duplicate {
            arrive(duplicate, packet.clone());
        }
        arrive(time, packet);
    }

    fn is_blocked(&self, from: HostId, to: HostId) -> bool {
        !self.has_power(from) || !self.can_arrive(from, to)
    }

    /// Whether a packet that has left its sender gets through.
    fn can_arrive(&self, from: HostId, to: HostId) -> bool {
        let link = self.link(from, to);
        self.has_power(to)
            && !link.is_cut
            && link.conditions.hold.is_none()
            && link.conditions.loss_ppm < MILLION
    }

    fn block(&mut self, from: HostId, to: HostId, body: Body) {
        let link = self.link_mut(from, to);
        let is_dropped = link.drops_blocked_packets();
        match body {
            Body::Abort { to } if is_dropped => link.held.push(Body::LostAbort { to }),
            body if body.is_tcp() || !is_dropped => link.held.push(body),
            _ => {}
        }
    }

    fn release(&mut self, now: Time, from: HostId, to: HostId) {
        if self.is_blocked(from, to) {
            return;
        }
        self.storms.forget(from, to);
        self.retransmit(now, from, to);
        // Acknowledgements get through again.
        self.link_mut(to, from).flights = Flights::default();
        if !self.is_blocked(to, from) {
            self.link_mut(from, to).flights = Flights::default();
            self.retransmit(now, to, from);
            self.link_mut(from, to).orphans = Orphans::default();
            self.link_mut(to, from).orphans = Orphans::default();
        }
    }

    fn retransmit(&mut self, now: Time, from: HostId, to: HostId) {
        let link = self.link_mut(from, to);
        let mut held = std::mem::take(&mut link.held);
        held.retain(|body| !link.orphans.has_given_up(body, now));
        for body in held {
            self.transmit(now, from, to, body);
        }
    }

    fn link(&self, from: HostId, to: HostId) -> &Link {
        &self.links[usize::from(from.0)][usize::from(to.0)]
    }

    fn link_mut(&mut self, from: HostId, to: HostId) -> &mut Link {
        &mut self.links[usize::from(from.0)][usize::from(to.0)]
    }
}

impl Link {
    /// Otherwise the link only holds them, and they arrive whatever becomes of their sender.
    const fn drops_blocked_packets(&self) -> bool {
        self.conditions.hold.is_none() || self.is_cut
    }

    fn forget_held(&mut self) {
        self.held.clear();
        self.broken.held.clear();
    }

    /// When a packet arrives, and when its duplicate does.
    fn arrivals(&mut self, now: Time, sent: Time, body: &Body) -> (Time, Option<Time>) {
        let conditions = self.conditions;
        let latency = self.latency + LATENCY_MIN + self.up_to(LATENCY_MAX - LATENCY_MIN);
        // Without a fault, packets keep their order.
        self.last_arrival = self.last_arrival.max(now + latency);
        let mut time = self.last_arrival + sent.since(now) + conditions.delay + self.up_to(conditions.jitter);
        if self.happens(conditions.reorder_ppm) {
            time += self.up_to(conditions.spread);
        }
        let is_duplicated = !body.is_tcp() && self.happens(conditions.duplicate_ppm);
        (time, is_duplicated.then(|| time + self.up_to(conditions.spread)))
    }

    /// When a packet gets through, after its queue and its retransmissions. `None` if it is lost.
    fn departure(&mut self, now: Time, body: &Body) -> Option<Time> {
        let LinkConditions { bytes_per_second, flap, loss_ppm, .. } = self.conditions;
        let mut time = now;
        let bytes = (body.payload().len() + HEADER_BYTES) as u64;
        if let Some(transfer_ns) = (bytes * 1_000_000_000).checked_div(bytes_per_second) {
            if !body.is_tcp() && QUEUE_DELAY_MAX < self.busy_until.since(now) {
                return None;
            }
            self.busy_until = self.busy_until.max(now) + Duration::from_nanos(transfer_ns);
            time = self.busy_until;
        }
        let queued_until = time;
        if let Some(turn) = time.0.checked_div(nanos(flap))
            && turn.is_multiple_of(2)
        {
            time = Time((turn + 1) * nanos(flap));
        }
        for losses in 0..RETRANSMISSIONS_MAX {
            if !self.happens(loss_ppm) {
                break;
            }
            time += RETRANSMISSION_TIMEOUT * (1 << losses);
        }
        (body.is_retransmitted() || time == queued_until).then_some(time)
    }

    fn happens(&mut self, ppm: u32) -> bool {
        0 < ppm && self.rng.random_range(0..MILLION) < ppm
    }

    fn up_to(&mut self, limit: Duration) -> Duration {
        if limit.is_zero() { limit } else { Duration::from_nanos(self.rng.random_range(0..=nanos(limit))) }
    }
}
