//! Reads TCP segments, and forges answers to them.

use std::net::SocketAddrV4;

use etherparse::{
    NetSlice, PacketBuilder, PacketBuilderStep, SlicedPacket, TcpHeader, TcpSlice, TransportSlice,
};
use nemesis_policy::ConnectionFault;

use crate::lab::network::headers::VNET_HEADER_BYTES;

const HOP_LIMIT: u8 = 64;

/// The part of a reply fits into one packet.
const PART_BYTES_MAX: usize = 1_000;

/// An acknowledgement that lies so many bytes back is older than any window, and acknowledges nothing.
const OLD_ACK_DISTANCE: u32 = 1 << 30;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Direction {
    source: SocketAddrV4,
    destination: SocketAddrV4,
}

pub(super) struct Segment<'a> {
    pub(super) direction: Direction,
    pub(super) tcp: TcpSlice<'a>,
}

impl Direction {
    pub(super) const fn reversed(self) -> Self {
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
    pub(super) fn of(frame: &'a [u8]) -> Option<Self> {
        let packet = SlicedPacket::from_ip(frame.get(VNET_HEADER_BYTES..)?).ok()?;
        let (NetSlice::Ipv4(ip), TransportSlice::Tcp(tcp)) = (packet.net?, packet.transport?) else {
            return None;
        };
        let source = SocketAddrV4::new(ip.header().source_addr(), tcp.source_port());
        let destination = SocketAddrV4::new(ip.header().destination_addr(), tcp.destination_port());
        Some(Self { direction: Direction { source, destination }, tcp })
    }

    pub(super) fn reset_of_sender(&self) -> Vec<u8> {
        frame(self.direction.reversed().headers(self.tcp.acknowledgment_number()).rst(), &[])
    }

    /// A keep-alive probe for the sender, whose kernel answers with a reset if it has given up the connection.
    pub(super) fn probe_of_sender(&self) -> Vec<u8> {
        let headers = self.direction.reversed().headers(self.tcp.acknowledgment_number().wrapping_sub(1));
        frame(headers.ack(self.tcp.sequence_number().wrapping_sub(OLD_ACK_DISTANCE)), &[])
    }

    pub(super) fn part_and_reset(&self, how: ConnectionFault) -> Vec<Vec<u8>> {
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
