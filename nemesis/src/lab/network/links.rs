//! The state of the links between hosts: one for each direction of each pair, with its rules and counters.
//!
//! The controlling thread stores and the switch thread loads; neither waits for the other. One atomic store cuts or heals a link, from the
//! next packet on. Setting an [`Impairment`] takes several stores, so a packet in between may see parts of the old and the new one.

use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU32, AtomicU64, Ordering};
use std::time::Duration;

use nemesis_policy::Release;
use nemesis_policy::{Breakage, ConnectionFault};
use strum::VariantArray;

use super::address::HostIndex;
use super::time::SwitchTime;

/// What a link does to its packets, apart from being cut. They overtake each other only if `reorder_ppm` is not 0.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Impairment {
    /// How long each packet is held.
    pub delay: Duration,
    /// Up to this much is added to the delay; the seed decides how much for each packet.
    pub jitter: Duration,
    /// The loss rate in parts per million; the seed decides which packets are lost.
    pub loss_ppm: u32,
    /// The bandwidth, counted in IP packets; 0 for no limit. A packet that would wait longer than
    /// [`QUEUE_DELAY_MAX`](crate::lab::QUEUE_DELAY_MAX) for its turn is dropped.
    pub bytes_per_second: u64,
    /// The share of packets that are duplicated up to `spread` later, in parts per million.
    pub duplicate_ppm: u32,
    /// The share of packets that are delayed by up to `spread`, so that others overtake them, in parts per million.
    pub reorder_ppm: u32,
    pub spread: Duration,
    /// The share of packets with a flipped bit, in parts per million. The receiver's kernel detects the error and drops them.
    pub corrupt_ppm: u32,
    /// The link is down for this long, then up for as long, and so on; zero for a link that stays up.
    pub flap: Duration,
    /// No packet arrives until this is `None` again. Then all do, in this order.
    pub hold: Option<Release>,
    pub breakage: Option<Breakage>,
}

impl Impairment {
    /// Packets pass at once.
    pub const NONE: Self = Self {
        delay: Duration::ZERO,
        jitter: Duration::ZERO,
        loss_ppm: 0,
        bytes_per_second: 0,
        duplicate_ppm: 0,
        reorder_ppm: 0,
        spread: Duration::ZERO,
        corrupt_ppm: 0,
        flap: Duration::ZERO,
        hold: None,
        breakage: None,
    };

    /// Whether it treats packets one by one, so that segmentation offload must not pass 64 KiB as a single packet.
    pub(crate) fn counts_packets(&self) -> bool {
        let shares = [self.loss_ppm, self.duplicate_ppm, self.reorder_ppm, self.corrupt_ppm];
        self.bytes_per_second > 0 || shares.into_iter().any(|ppm| ppm > 0)
    }

    /// Whether the link is down at this time.
    pub(crate) fn is_down(&self, now: SwitchTime) -> bool {
        now.0.checked_div(nanoseconds(self.flap)).is_some_and(|turn| turn.is_multiple_of(2))
    }
}

/// The packets of a link since the lab was opened. With segmentation offload one packet may hold 64 KiB.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Counters {
    /// Handed to the receiver's kernel.
    pub forwarded: u64,
    /// Lost because the link was cut, by its impairment, or because the queue of its limited bandwidth was full.
    pub dropped: u64,
}

/// What programs have sent on a link since the lab was opened, whether it arrived or not.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Sent {
    /// TCP segments with data.
    pub segments: u64,
    /// UDP datagrams.
    pub datagrams: u64,
}

const HOLDS: [Option<Release>; 3] = [None, Some(Release::InOrder), Some(Release::Reversed)];

/// Whether a host has power.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Power {
    On,
    Off,
}

/// The state of one link, in cache lines of its own.
#[derive(Debug, Default)]
#[repr(align(64))]
pub(crate) struct LinkState {
    cut: AtomicBool,
    is_sender_off: AtomicBool,
    is_receiver_off: AtomicBool,
    impaired: AtomicBool,
    loss_ppm: AtomicU32,
    delay_ns: AtomicU64,
    jitter_ns: AtomicU64,
    bytes_per_second: AtomicU64,
    duplicate_ppm: AtomicU32,
    reorder_ppm: AtomicU32,
    spread_ns: AtomicU64,
    corrupt_ppm: AtomicU32,
    flap_ns: AtomicU64,
    /// An index of [`HOLDS`].
    hold: AtomicU8,
    /// The fields of a [`Breakage`], a byte each, or 0.
    breakage: AtomicU32,
    /// The segments with data since that was set.
    messages: AtomicU64,
    segments: AtomicU64,
    datagrams: AtomicU64,
    /// The other packets of programs, such as the SYN of a connection.
    control_packets: AtomicU64,
    /// The segments that were probes of the relay.
    relayed_probes: AtomicU64,
    forwarded: AtomicU64,
    dropped: AtomicU64,
}

impl LinkState {
    pub(crate) fn cut(&self) {
        self.cut.store(true, Ordering::Release);
    }

    pub(crate) fn reconnect(&self) {
        self.cut.store(false, Ordering::Release);
    }

    /// Whether it drops all packets: it was cut, or one of its hosts has no power.
    pub(crate) fn is_cut(&self) -> bool {
        self.cut.load(Ordering::Acquire)
            || self.is_sender_off()
            || self.is_receiver_off.load(Ordering::Acquire)
    }

    /// Whether its sender has no power, and so retransmits nothing.
    pub(crate) fn is_sender_off(&self) -> bool {
        self.is_sender_off.load(Ordering::Acquire)
    }

    /// Applies to the packets that come from now on.
    pub(crate) fn set_impairment(&self, impairment: &Impairment) {
        self.delay_ns.store(nanoseconds(impairment.delay), Ordering::Relaxed);
        self.jitter_ns.store(nanoseconds(impairment.jitter), Ordering::Relaxed);
        self.loss_ppm.store(impairment.loss_ppm, Ordering::Relaxed);
        self.bytes_per_second.store(impairment.bytes_per_second, Ordering::Relaxed);
        self.duplicate_ppm.store(impairment.duplicate_ppm, Ordering::Relaxed);
        self.reorder_ppm.store(impairment.reorder_ppm, Ordering::Relaxed);
        self.spread_ns.store(nanoseconds(impairment.spread), Ordering::Relaxed);
        self.corrupt_ppm.store(impairment.corrupt_ppm, Ordering::Relaxed);
        self.flap_ns.store(nanoseconds(impairment.flap), Ordering::Relaxed);
        let hold = (0..).zip(HOLDS).find(|(_, hold)| *hold == impairment.hold);
        self.hold.store(hold.map_or(0, |(index, _)| index), Ordering::Relaxed);
        if self.breakage() != impairment.breakage {
            let packed =
                |Breakage { how, every, count }| u32::from_le_bytes([how as u8 + 1, every, count, 0]);
            self.messages.store(0, Ordering::Relaxed);
            self.breakage.store(impairment.breakage.map_or(0, packed), Ordering::Release);
        }
        self.impaired.store(*impairment != Impairment::NONE, Ordering::Release);
    }

    /// The impairment in effect. For a link without one this is a single load.
    pub(crate) fn impairment(&self) -> Option<Impairment> {
        self.impaired.load(Ordering::Acquire).then(|| Impairment {
            delay: Duration::from_nanos(self.delay_ns.load(Ordering::Relaxed)),
            jitter: Duration::from_nanos(self.jitter_ns.load(Ordering::Relaxed)),
            loss_ppm: self.loss_ppm.load(Ordering::Relaxed),
            bytes_per_second: self.bytes_per_second.load(Ordering::Relaxed),
            duplicate_ppm: self.duplicate_ppm.load(Ordering::Relaxed),
            reorder_ppm: self.reorder_ppm.load(Ordering::Relaxed),
            spread: Duration::from_nanos(self.spread_ns.load(Ordering::Relaxed)),
            corrupt_ppm: self.corrupt_ppm.load(Ordering::Relaxed),
            flap: Duration::from_nanos(self.flap_ns.load(Ordering::Relaxed)),
            hold: HOLDS[usize::from(self.hold.load(Ordering::Relaxed))],
            breakage: self.breakage(),
        })
    }

    pub(crate) fn breakage(&self) -> Option<Breakage> {
        let [how, every, count, _] = self.breakage.load(Ordering::Acquire).to_le_bytes();
        Some(Breakage { how: ConnectionFault::VARIANTS[usize::from(how.checked_sub(1)?)], every, count })
    }

    /// Counts a segment with data of an intact connection. Returns how that connection has to break, if it has to.
    pub(crate) fn count_message(&self) -> Option<ConnectionFault> {
        self.breakage()?.at(self.messages.fetch_add(1, Ordering::Relaxed))
    }

    /// Whether it is neither cut nor holds packets.
    pub(crate) fn is_open(&self) -> bool {
        !self.is_cut() && self.impairment().is_none_or(|impairment| impairment.hold.is_none())
    }

    pub(crate) fn sent(&self) -> Sent {
        let probes = self.relayed_probes.load(Ordering::Acquire);
        Sent {
            segments: self.segments.load(Ordering::Acquire).saturating_sub(probes),
            datagrams: self.datagrams.load(Ordering::Acquire),
        }
    }

    /// All packets that programs have sent.
    pub(crate) fn packets(&self) -> u64 {
        let Sent { segments, datagrams } = self.sent();
        segments + datagrams + self.control_packets.load(Ordering::Acquire)
    }

    /// For the switch thread only.
    pub(crate) fn count_control_packet(&self) {
        add_one(&self.control_packets);
    }

    /// For the relay's thread only.
    pub(crate) fn count_relayed_probe(&self) {
        add_one(&self.relayed_probes);
    }

    /// For the switch thread only.
    pub(crate) fn count_segment(&self) {
        add_one(&self.segments);
    }

    /// For the switch thread only.
    pub(crate) fn count_datagram(&self) {
        add_one(&self.datagrams);
    }

    pub(crate) fn counters(&self) -> Counters {
        Counters {
            forwarded: self.forwarded.load(Ordering::Acquire),
            dropped: self.dropped.load(Ordering::Acquire),
        }
    }

    /// For the switch thread only.
    pub(crate) fn count_forwarded(&self) {
        add_one(&self.forwarded);
    }

    /// For the switch thread only.
    pub(crate) fn count_dropped(&self) {
        add_one(&self.dropped);
    }

    /// For the switch thread only: the receiver refused the last packet that was counted as forwarded.
    pub(crate) fn count_forwarded_as_dropped(&self) {
        self.forwarded.store(self.forwarded.load(Ordering::Relaxed) - 1, Ordering::Release);
        add_one(&self.dropped);
    }
}

/// All links of a lab. Those from a host to itself are unused: a host reaches itself over its loopback interface.
#[derive(Debug)]
pub(crate) struct Links {
    hosts: usize,
    links: Box<[LinkState]>,
}

impl Links {
    /// A host without power neither sends nor receives.
    pub(crate) fn set_power(&self, host: HostIndex, power: Power) {
        let is_off = power == Power::Off;
        for (other, leaving) in self.leaving(host).iter().enumerate() {
            leaving.is_sender_off.store(is_off, Ordering::Release);
            self.link(self.number(HostIndex(other), host)).is_receiver_off.store(is_off, Ordering::Release);
        }
    }

    /// The links between this many hosts.
    pub(crate) fn between(hosts: usize) -> Self {
        Self { hosts, links: (0..hosts * hosts).map(|_| LinkState::default()).collect() }
    }

    /// The number of a link, below [`Links::count`].
    pub(crate) fn number(&self, from: HostIndex, to: HostIndex) -> usize {
        from.0 * self.hosts + to.0
    }

    pub(crate) fn count(&self) -> usize {
        self.links.len()
    }

    pub(crate) fn link(&self, number: usize) -> &LinkState {
        &self.links[number]
    }

    /// The links that leave a host.
    pub(crate) fn leaving(&self, from: HostIndex) -> &[LinkState] {
        &self.links[from.0 * self.hosts..][..self.hosts]
    }
}

/// Needs no locked instruction, because each counter has a single writer.
fn add_one(counter: &AtomicU64) {
    counter.store(counter.load(Ordering::Relaxed) + 1, Ordering::Release);
}

fn nanoseconds(duration: Duration) -> u64 {
    u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::{HostIndex, Impairment, Links, SwitchTime};

    #[test]
    fn a_link_has_one_direction() {
        let links = Links::between(3);
        let there = links.number(HostIndex(0), HostIndex(2));
        let back = links.number(HostIndex(2), HostIndex(0));
        links.link(there).cut();
        assert!(links.link(there).is_cut());
        assert!(!links.link(back).is_cut());
        links.link(there).reconnect();
        assert!(!links.link(there).is_cut());
    }

    #[test]
    fn an_impairment_is_set_and_removed() {
        let links = Links::between(2);
        let link = links.link(1);
        assert_eq!(link.impairment(), None);
        let impairment = Impairment { delay: Duration::from_millis(3), loss_ppm: 7, ..Impairment::NONE };
        link.set_impairment(&impairment);
        assert_eq!(link.impairment(), Some(impairment));
        link.set_impairment(&Impairment::NONE);
        assert_eq!(link.impairment(), None);
    }

    #[test]
    fn a_flapping_link_is_down_half_of_the_time() {
        let flapping = Impairment { flap: Duration::from_nanos(10), ..Impairment::NONE };
        let down = |now| flapping.is_down(SwitchTime(now));
        assert_eq!([0, 9, 10, 19, 20].map(down), [true, true, false, false, true]);
        assert!(!Impairment::NONE.is_down(SwitchTime(0)));
    }

    #[test]
    fn the_links_that_leave_a_host_are_its_own() {
        let links = Links::between(3);
        links.link(links.number(HostIndex(1), HostIndex(0))).cut();
        assert!(links.leaving(HostIndex(1))[0].is_cut());
        assert!(!links.leaving(HostIndex(0)).iter().any(super::LinkState::is_cut));
    }
}
