//! Breaks TCP connections by forging resets.
//!
//! A kernel accepts a reset only with the sequence number that it expects next (RFC 5961). If one end ignores ours, its next segment
//! meets the closed socket of the other end, whose kernel then resets it.

use std::collections::BTreeMap;
use std::net::SocketAddrV4;

use etherparse::{
    NetSlice, PacketBuilder, PacketBuilderStep, SlicedPacket, TcpHeader, TcpSlice, TransportSlice,
};
use nemesis_policy::ConnectionFault;

use crate::lab::network::headers::VNET_HEADER_BYTES;
use crate::lab::network::links::Links;

const HOP_LIMIT: u8 = 64;

/// The part of a reply fits into one packet.
const PART_BYTES_MAX: usize = 1_000;

/// The connections that active faults have broken.
#[derive(Debug, Default)]
pub(super) struct BrokenConnections(BTreeMap<Direction, Broken>);

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Direction {
    source: SocketAddrV4,
    destination: SocketAddrV4,
}

#[derive(Debug)]
struct Broken {
    /// The number of the link whose fault has done it.
    link: usize,
    /// Whether the source of this direction learns nothing.
    is_silent: bool,
}

/// The frames that replace one.
#[derive(Debug, Default)]
pub(super) struct Forged {
    pub(super) to_sender: Option<Vec<u8>>,
    pub(super) to_receiver: Vec<Vec<u8>>,
}

struct Segment<'a> {
    direction: Direction,
    tcp: TcpSlice<'a>,
}

impl BrokenConnections {
    /// What replaces a `frame` on the link with this `number`. `None` if it passes.
    pub(super) fn intercept(&mut self, links: &Links, number: usize, frame: &[u8]) -> Option<Forged> {
        let link = links.link(number);
        if (self.0.is_empty() && link.breakage().is_none()) || !link.is_open() {
            return None;
        }
        self.0.retain(|_, broken| links.link(broken.link).breakage().is_some());
        let segment = Segment::of(frame)?;
        if segment.tcp.syn() {
            // A new connection has the same ports.
            self.0.remove(&segment.direction);
            return None;
        }
        if let Some(broken) = self.0.get(&segment.direction) {
            let is_answered = !broken.is_silent && !segment.tcp.rst();
            return Some(Forged {
                to_sender: is_answered.then(|| segment.reset_of_sender()),
                ..Forged::default()
            });
        }
        if segment.tcp.payload().is_empty() {
            return None;
        }
        let how = link.count_message()?;
        let is_silent = how == ConnectionFault::Silence;
        self.0.insert(segment.direction, Broken { link: number, is_silent: false });
        self.0.insert(segment.direction.reversed(), Broken { link: number, is_silent });
        let to_receiver = if is_silent { Vec::new() } else { segment.part_and_reset(how) };
        Some(Forged { to_sender: Some(segment.reset_of_sender()), to_receiver })
    }
}

impl Direction {
    const fn reversed(self) -> Self {
        Self { source: self.destination, destination: self.source }
    }

    fn headers(self, sequence_number: u32) -> PacketBuilderStep<TcpHeader> {
        let Self { source, destination } = self;
        PacketBuilder::ipv4(source.ip().octets(), destination.ip().octets(), HOP_LIMIT).tcp(
            source.port(),
            destination.port(),
            sequence_number,
            0,
        )
    }
}

impl<'a> Segment<'a> {
    fn of(frame: &'a [u8]) -> Option<Self> {
        let packet = SlicedPacket::from_ip(frame.get(VNET_HEADER_BYTES..)?).ok()?;
        let (NetSlice::Ipv4(ip), TransportSlice::Tcp(tcp)) = (packet.net?, packet.transport?) else {
            return None;
        };
        let source = SocketAddrV4::new(ip.header().source_addr(), tcp.source_port());
        let destination = SocketAddrV4::new(ip.header().destination_addr(), tcp.destination_port());
        Some(Self { direction: Direction { source, destination }, tcp })
    }

    fn reset_of_sender(&self) -> Vec<u8> {
        frame(self.direction.reversed().headers(self.tcp.acknowledgment_number()).rst(), &[])
    }

    fn part_and_reset(&self, how: ConnectionFault) -> Vec<Vec<u8>> {
        let payload = self.tcp.payload();
        let part = &payload[..how.bytes_delivered(payload.len()).min(PART_BYTES_MAX)];
        let start = self.tcp.sequence_number();
        vec![
            frame(self.direction.headers(start).ack(self.tcp.acknowledgment_number()).psh(), part),
            frame(self.direction.headers(start.wrapping_add(part.len() as u32)).rst(), &[]),
        ]
    }
}

fn frame(headers: PacketBuilderStep<TcpHeader>, payload: &[u8]) -> Vec<u8> {
    let mut frame = vec![0; VNET_HEADER_BYTES];
    headers.write(&mut frame, payload).expect("the payload fits into a packet");
    frame
}
