//! The switch: one thread that reads packets from every host's network interface and forwards them by the rules of their links.
//!
//! It takes no lock. A packet on a link without rules costs one read, one write, and an entry in the [capture](super::capture). Packets of
//! one link stay in order unless its impairment reorders them: jitter only makes the queue longer.

mod broken_connections;
mod delay_queue;
mod held_packets;
mod retransmissions;
mod segment;

use self::broken_connections::{BrokenConnections, Forged};
use std::io;
use std::os::fd::AsFd;
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use nemesis_policy::Release;
use nix::sys::epoll::{Epoll, EpollCreateFlags, EpollEvent, EpollFlags, EpollTimeout};
use nix::sys::eventfd::{EfdFlags, EventFd};
use nix::sys::time::TimeSpec;
use nix::sys::timerfd::{ClockId, Expiration, TimerFd, TimerFlags, TimerSetTimeFlags};

use self::delay_queue::DelayQueue;
use self::held_packets::{HeldPacket, HeldPackets};
use self::retransmissions::{Answer, Resumption, Retransmissions};
use super::address::{AddressTable, HostIndex};
use super::capture::{Entry, Recorder};
use super::headers::{
    FRAME_BYTES_MAX, VNET_HEADER_BYTES, bits, destination, flip, has_tcp_payload, udp_port,
};
use super::host::PROBE_PORT;
use super::links::{Impairment, LinkState, Links};
use super::nic::Nic;
use super::random::{PacketRng, Purpose};
use super::time::SwitchTime;

/// The longest time a packet waits for its turn on a link of limited bandwidth. A packet that would wait longer is dropped.
pub const QUEUE_DELAY_MAX: Duration = Duration::from_millis(250);

/// The most packets of one host that are forwarded before the next host's turn.
const BURST_PACKETS_MAX: usize = 64;

/// The most events of one `epoll_wait`.
const EVENTS_MAX: usize = 64;

/// Time between two checks whether a link with parked packets has opened, in milliseconds.
const PARKING_CHECK_MS: u8 = 2;

/// Epoll tokens. A host's token is its index.
const TOKEN_STOP: u64 = u64::MAX;
const TOKEN_TIMER: u64 = u64::MAX - 1;

/// A running switch. Dropping it stops it.
#[derive(Debug)]
pub(crate) struct Switch {
    stop: Arc<EventFd>,
    /// Returns what it has recorded.
    thread: Option<JoinHandle<Recorder>>,
}

impl Switch {
    /// Starts forwarding packets between `nics`, which are in the order of their hosts. Times in the capture count from `started`.
    pub(crate) fn start(
        nics: Vec<Arc<Nic>>,
        addresses: Arc<AddressTable>,
        links: Arc<Links>,
        seed: u64,
        started: std::time::Instant,
    ) -> io::Result<Self> {
        let stop = Arc::new(EventFd::from_flags(EfdFlags::EFD_CLOEXEC)?);
        let fabric = Fabric::new(nics, addresses, links, seed, started, Arc::clone(&stop))?;
        let thread = thread::Builder::new().name("lab-switch".to_owned()).spawn(move || fabric.run())?;
        Ok(Self { stop, thread: Some(thread) })
    }
}

impl Switch {
    /// Stops it, and returns its capture. `None` if it has been stopped before.
    pub(crate) fn stop(&mut self) -> Recorder {
        let Some(thread) = self.thread.take() else { return Recorder::default() };
        // The counter of a fresh eventfd has room for one.
        let _ = self.stop.write(1);
        thread.join().unwrap_or_default()
    }
}

impl Drop for Switch {
    fn drop(&mut self) {
        self.stop();
    }
}

/// What happens to a packet.
#[derive(Debug, PartialEq, Eq)]
enum Fate {
    Forward,
    Drop,
    Hold(SwitchTime),
    /// Held, but later packets need not wait for it.
    Overtaken(SwitchTime),
    /// Parked until the link holds packets no longer.
    Park(Release),
}

/// The state that the switch keeps for a link.
#[derive(Debug)]
struct LinkQueue {
    chance: PacketRng,
    /// How many packets this link has carried.
    packets: u64,
    /// How many of them are held.
    held: usize,
    /// When the last held one is due; no later packet may be due earlier.
    last_due: SwitchTime,
    /// When a link of limited bandwidth will have sent all packets so far.
    free_at: SwitchTime,
}

/// The state of the switch thread.
struct Fabric {
    nics: Vec<Arc<Nic>>,
    addresses: Arc<AddressTable>,
    links: Arc<Links>,
    queues: Box<[LinkQueue]>,
    delay_queue: DelayQueue,
    held_packets: HeldPackets,
    retransmissions: Retransmissions,
    broken: BrokenConnections,
    recorder: Recorder,
    epoll: Epoll,
    /// Kept open, because closing it would remove it from the epoll instance.
    _stop: Arc<EventFd>,
    timer: TimerFd,
    armed_for: Option<SwitchTime>,
    started: std::time::Instant,
    frame: Box<[u8]>,
}

impl Fabric {
    fn new(
        nics: Vec<Arc<Nic>>,
        addresses: Arc<AddressTable>,
        links: Arc<Links>,
        seed: u64,
        started: std::time::Instant,
        stop: Arc<EventFd>,
    ) -> io::Result<Self> {
        let epoll = Epoll::new(EpollCreateFlags::EPOLL_CLOEXEC)?;
        let timer =
            TimerFd::new(ClockId::CLOCK_MONOTONIC, TimerFlags::TFD_CLOEXEC | TimerFlags::TFD_NONBLOCK)?;
        epoll.add(stop.as_fd(), EpollEvent::new(EpollFlags::EPOLLIN, TOKEN_STOP))?;
        // Edge-triggered: an expiration is reported once and need not be read.
        epoll.add(timer.as_fd(), EpollEvent::new(EpollFlags::EPOLLIN | EpollFlags::EPOLLET, TOKEN_TIMER))?;
        for (index, nic) in nics.iter().enumerate() {
            epoll.add(nic.as_fd(), EpollEvent::new(EpollFlags::EPOLLIN, index as u64))?;
        }
        Ok(Self {
            queues: (0..links.count())
                .map(|number| LinkQueue::new(PacketRng::of_link(seed, number)))
                .collect(),
            nics,
            addresses,
            links,
            delay_queue: DelayQueue::default(),
            held_packets: HeldPackets::default(),
            retransmissions: Retransmissions::default(),
            broken: BrokenConnections::default(),
            recorder: Recorder::default(),
            epoll,
            _stop: stop,
            timer,
            armed_for: None,
            started,
            frame: vec![0; FRAME_BYTES_MAX].into_boxed_slice(),
        })
    }

    fn run(mut self) -> Recorder {
        let mut events = [EpollEvent::empty(); EVENTS_MAX];
        loop {
            // The call fails only when a signal interrupts it. Then there are no events to handle.
            let timeout =
                if self.held_packets.is_empty() { EpollTimeout::NONE } else { PARKING_CHECK_MS.into() };
            let count = self.epoll.wait(&mut events, timeout).unwrap_or(0);
            self.release_parked();
            for event in &events[..count] {
                match event.data() {
                    TOKEN_STOP => return self.recorder,
                    TOKEN_TIMER => {}
                    index => self.carry_from(HostIndex(index as usize)),
                }
            }
            self.release_due();
        }
    }

    fn carry_from(&mut self, from: HostIndex) {
        for _ in 0..BURST_PACKETS_MAX {
            // Nothing more to read, or the host has taken its interface down.
            let Ok(length) = self.nics[from.0].receive(&mut self.frame) else {
                return;
            };
            match self.retransmissions.take_answer(&self.frame[..length]) {
                None => self.carry(from, length),
                Some(Answer::Gone) => {}
                Some(Answer::Alive(segment)) => {
                    self.carry(from, length);
                    self.frame[..segment.len()].copy_from_slice(&segment);
                    self.carry(from, segment.len());
                }
            }
        }
    }

    /// Decides what happens to the frame just received, and does it.
    fn carry(&mut self, from: HostIndex, length: usize) {
        let frame = &mut self.frame[..length];
        let Some(to) = destination(frame).and_then(|address| self.addresses.host_at(address)) else {
            return;
        };
        let number = self.links.number(from, to);
        let link = self.links.link(number);
        let queue = &mut self.queues[number];
        let now = instant_since(self.started);
        let mut entry = self.recorder.note(now, number, frame);
        match udp_port(frame) {
            Some(PROBE_PORT) => {}
            Some(_) => link.count_datagram(),
            None if has_tcp_payload(frame) => link.count_segment(),
            None => link.count_control_packet(),
        }
        if let Some(Forged { to_sender, to_receiver }) = self.broken.intercept(&self.links, number, frame) {
            link.count_dropped();
            // Sending fails only if the host has taken its interface down.
            to_sender.iter().for_each(|frame| _ = self.nics[from.0].send(frame));
            to_receiver.iter().for_each(|frame| _ = self.nics[to.0].send(frame));
            return;
        }
        let fate = queue.decide(link, length, now);
        if let Some(bit) = queue.wrong_bit(link, frame) {
            flip(frame, bit);
            // The receiver's kernel drops it, so the capture does not say that it arrived.
            entry = Entry::LOST;
        }
        match fate {
            Fate::Forward => {
                if forward(link, &self.nics[to.0], frame) {
                    self.recorder.note_arrival(entry, now);
                }
            }
            Fate::Hold(due) if self.delay_queue.has_room(length) => {
                queue.held += 1;
                queue.last_due = due;
                self.delay_queue.hold(due, number, to, entry, frame);
            }
            Fate::Overtaken(due) if self.delay_queue.has_room(length) => {
                queue.held += 1;
                self.delay_queue.hold(due, number, to, entry, frame);
            }
            Fate::Park(release) => {
                if !self.held_packets.hold(
                    number,
                    release,
                    HeldPacket { to, entry: Some(entry), frame: frame.to_vec() },
                ) {
                    link.count_dropped();
                }
            }
            Fate::Drop if link.is_cut() && !link.is_sender_off() => {
                link.count_dropped();
                self.held_packets.keep_last_segment(number, to, frame);
            }
            Fate::Hold(_) | Fate::Overtaken(_) | Fate::Drop => link.count_dropped(),
        }
        if let Some(due) = queue.second_arrival(link, now)
            && self.delay_queue.has_room(length)
        {
            queue.held += 1;
            let second = if entry == Entry::LOST { entry } else { self.recorder.note(now, number, frame) };
            self.delay_queue.hold(due, number, to, second, frame);
        }
    }

    /// Forwards the packets that are due, and drops those whose link has been cut meanwhile.
    fn release_due(&mut self) {
        if self.delay_queue.next_due().is_none() {
            return;
        }
        let now = instant_since(self.started);
        while let Some(held) = self.delay_queue.release(now) {
            self.queues[held.link].held -= 1;
            let link = self.links.link(held.link);
            if link.is_sender_off() {
                link.count_dropped();
            } else if link.is_cut() {
                link.count_dropped();
                self.held_packets.keep_last_segment(held.link, held.to, &held.frame);
            } else if link.impairment().is_some_and(|impairment| impairment.is_down(now)) {
                link.count_dropped();
            } else if forward(link, &self.nics[held.to.0], &held.frame) {
                self.recorder.note_arrival(held.entry, now);
            }
        }
        self.arm(now);
    }

    /// Forwards the parked packets of the links that have opened.
    fn release_parked(&mut self) {
        for number in self.held_packets.links() {
            let link = self.links.link(number);
            if !link.is_open() {
                continue;
            }
            let now = instant_since(self.started);
            for HeldPacket { to, entry, frame } in self.held_packets.take(number) {
                let resumption = if entry.is_some() {
                    Resumption::Deliver(frame)
                } else {
                    self.retransmissions.resume(frame)
                };
                let frame = match resumption {
                    Resumption::Deliver(frame) => frame,
                    Resumption::Probe(probe) => {
                        let sender = destination(&probe).and_then(|address| self.addresses.host_at(address));
                        // Sending fails only if the host has taken its interface down.
                        sender.iter().for_each(|sender| _ = self.nics[sender.0].send(&probe));
                        continue;
                    }
                    Resumption::Drop => continue,
                };
                let entry = entry.unwrap_or_else(|| self.recorder.note(now, number, &frame));
                if forward(link, &self.nics[to.0], &frame) {
                    self.recorder.note_arrival(entry, now);
                }
            }
        }
    }

    fn arm(&mut self, now: SwitchTime) {
        let next = self.delay_queue.next_due();
        if next == self.armed_for {
            return;
        }
        self.armed_for = next;
        if let Some(due) = next {
            let wait = TimeSpec::from_duration(Duration::from_nanos(due.0.saturating_sub(now.0).max(1)));
            let set = self.timer.set(Expiration::OneShot(wait), TimerSetTimeFlags::empty());
            set.expect("a timer of this thread takes any positive time");
        }
    }
}

impl LinkQueue {
    fn new(chance: PacketRng) -> Self {
        Self { chance, packets: 0, held: 0, last_due: SwitchTime(0), free_at: SwitchTime(0) }
    }

    /// What happens to the next packet.
    fn decide(&mut self, link: &LinkState, frame_bytes: usize, now: SwitchTime) -> Fate {
        self.packets += 1;
        if link.is_cut() {
            return Fate::Drop;
        }
        match link.impairment() {
            None if self.held == 0 => Fate::Forward,
            impairment => self.fate(&impairment.unwrap_or(Impairment::NONE), frame_bytes, now),
        }
    }

    /// What happens to the packet just counted, on a link that is not cut.
    fn fate(&mut self, impairment: &Impairment, frame_bytes: usize, now: SwitchTime) -> Fate {
        if let Some(release) = impairment.hold {
            return Fate::Park(release);
        }
        if impairment.is_down(now) || self.happens(impairment.loss_ppm, Purpose::Loss) {
            return Fate::Drop;
        }
        if self.happens(impairment.reorder_ppm, Purpose::Reorder) {
            return Fate::Overtaken(self.later(impairment, now));
        }
        let Some(sent_at) = self.transmit(impairment.bytes_per_second, frame_bytes, now) else {
            return Fate::Drop;
        };
        let jitter =
            self.chance.below(whole_ns(impairment.jitter).saturating_add(1), self.packets, Purpose::Jitter);
        let due = sent_at.0.saturating_add(whole_ns(impairment.delay)).saturating_add(jitter);
        let due = if self.held > 0 { due.max(self.last_due.0) } else { due };
        if due <= now.0 { Fate::Forward } else { Fate::Hold(SwitchTime(due)) }
    }

    /// When the packet just counted arrives a second time, if it does.
    fn second_arrival(&self, link: &LinkState, now: SwitchTime) -> Option<SwitchTime> {
        let impairment = link.impairment().filter(|it| link.is_open() && !it.is_down(now))?;
        self.happens(impairment.duplicate_ppm, Purpose::Duplicate).then(|| self.later(&impairment, now))
    }

    /// Which bit of the packet just counted is flipped, if any.
    fn wrong_bit(&self, link: &LinkState, frame: &[u8]) -> Option<usize> {
        let impairment = link.impairment()?;
        if !self.happens(impairment.corrupt_ppm, Purpose::Corruption) {
            return None;
        }
        let bits = Some(bits(frame)).filter(|bits| *bits > 0)?;
        usize::try_from(self.chance.below(bits as u64, self.packets, Purpose::Bit)).ok()
    }

    fn happens(&self, ppm: u32, question: Purpose) -> bool {
        self.chance.below(1_000_000, self.packets, question) < u64::from(ppm)
    }

    /// A random time within the spread, for a duplicated or overtaken packet. The spread is added to the fixed delay.
    fn later(&self, impairment: &Impairment, now: SwitchTime) -> SwitchTime {
        let spread =
            self.chance.below(whole_ns(impairment.spread).saturating_add(1), self.packets, Purpose::Spread);
        SwitchTime(now.0.saturating_add(whole_ns(impairment.delay)).saturating_add(spread))
    }

    /// When the last byte has been sent at this bandwidth; `None` when the queue is full.
    fn transmit(&mut self, bytes_per_second: u64, frame_bytes: usize, now: SwitchTime) -> Option<SwitchTime> {
        if bytes_per_second == 0 {
            return Some(now);
        }
        let begins = self.free_at.max(now);
        if begins.0 - now.0 > whole_ns(QUEUE_DELAY_MAX) {
            return None;
        }
        let bytes = (frame_bytes - VNET_HEADER_BYTES) as u128;
        let lasts = bytes * 1_000_000_000 / u128::from(bytes_per_second);
        self.free_at = SwitchTime(begins.0.saturating_add(u64::try_from(lasts).unwrap_or(u64::MAX)));
        Some(self.free_at)
    }
}

/// Forwards a frame, and returns whether the receiver took it. Counts it first, so that every packet the receiver sees has been counted.
fn forward(link: &LinkState, to: &Nic, frame: &[u8]) -> bool {
    link.count_forwarded();
    let is_taken = to.send(frame).is_ok();
    if !is_taken {
        // The receiver has taken its interface down.
        link.count_forwarded_as_dropped();
    }
    is_taken
}

fn instant_since(started: std::time::Instant) -> SwitchTime {
    SwitchTime(whole_ns(started.elapsed()))
}

fn whole_ns(duration: Duration) -> u64 {
    u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::{Fate, Impairment, LinkQueue, PacketRng, SwitchTime, VNET_HEADER_BYTES};

    fn queue() -> LinkQueue {
        LinkQueue::new(PacketRng::of_link(1, 0))
    }

    fn fate_of_next(queue: &mut LinkQueue, impairment: &Impairment, bytes: usize, now: u64) -> Fate {
        queue.packets += 1;
        let fate = queue.fate(impairment, VNET_HEADER_BYTES + bytes, SwitchTime(now));
        if let Fate::Hold(due) = fate {
            queue.held += 1;
            queue.last_due = due;
        }
        fate
    }

    #[test]
    fn a_link_without_impairment_forwards_at_once() {
        assert_eq!(fate_of_next(&mut queue(), &Impairment::NONE, 1500, 5), Fate::Forward);
    }

    #[test]
    fn a_delay_holds_each_packet_as_long() {
        let impairment = Impairment { delay: Duration::from_nanos(100), ..Impairment::NONE };
        let mut queue = queue();
        assert_eq!(fate_of_next(&mut queue, &impairment, 1, 5), Fate::Hold(SwitchTime(105)));
        assert_eq!(fate_of_next(&mut queue, &impairment, 1, 7), Fate::Hold(SwitchTime(107)));
    }

    #[test]
    fn no_packet_overtakes_another_when_the_delay_shrinks() {
        let slow = Impairment { delay: Duration::from_nanos(100), ..Impairment::NONE };
        let mut queue = queue();
        assert_eq!(fate_of_next(&mut queue, &slow, 1, 0), Fate::Hold(SwitchTime(100)));
        assert_eq!(fate_of_next(&mut queue, &Impairment::NONE, 1, 10), Fate::Hold(SwitchTime(100)));
    }

    #[test]
    fn jitter_keeps_the_order_and_the_bounds() {
        let impairment = Impairment {
            delay: Duration::from_nanos(100),
            jitter: Duration::from_nanos(50),
            ..Impairment::NONE
        };
        let mut queue = queue();
        let mut last = 0;
        for now in 0..1000 {
            let Fate::Hold(SwitchTime(due)) = fate_of_next(&mut queue, &impairment, 1, now) else {
                panic!("not held")
            };
            assert!((now + 100..=now + 150).contains(&due) || due == last);
            assert!(due >= last, "{due} after {last}");
            last = due;
        }
    }

    #[test]
    fn a_link_of_limited_bandwidth_sends_one_packet_after_the_other() {
        let impairment = Impairment { bytes_per_second: 1_000_000_000, ..Impairment::NONE };
        let mut queue = queue();
        assert_eq!(fate_of_next(&mut queue, &impairment, 1000, 0), Fate::Hold(SwitchTime(1000)));
        assert_eq!(fate_of_next(&mut queue, &impairment, 1000, 0), Fate::Hold(SwitchTime(2000)));
        assert_eq!(fate_of_next(&mut queue, &impairment, 1000, 5000), Fate::Hold(SwitchTime(6000)));
    }

    #[test]
    fn the_queue_of_a_link_of_limited_bandwidth_is_bounded() {
        let impairment = Impairment { bytes_per_second: 1_000_000, ..Impairment::NONE };
        let mut queue = queue();
        let held =
            (0..1000).take_while(|_| fate_of_next(&mut queue, &impairment, 1000, 0) != Fate::Drop).count();
        assert_eq!(held, 251, "250 ms of 1 ms packets, and the one that made it full");
    }

    #[test]
    fn an_overtaken_packet_does_not_hold_up_later_ones() {
        let spread = Duration::from_nanos(100);
        let reorder = Impairment { reorder_ppm: 1_000_000, spread, ..Impairment::NONE };
        let mut queue = queue();
        let Fate::Overtaken(SwitchTime(due)) = fate_of_next(&mut queue, &reorder, 1, 5) else {
            panic!("it is not overtaken")
        };
        assert!((5..=105).contains(&due), "{due}");
        queue.held += 1;
        assert_eq!(fate_of_next(&mut queue, &Impairment::NONE, 1, 6), Fate::Forward);
    }

    #[test]
    fn a_loss_of_all_packets_loses_all() {
        let impairment = Impairment { loss_ppm: 1_000_000, ..Impairment::NONE };
        let mut queue = queue();
        assert!((0..100).all(|_| fate_of_next(&mut queue, &impairment, 1, 0) == Fate::Drop));
    }
}
