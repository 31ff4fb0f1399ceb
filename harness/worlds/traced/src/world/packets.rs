//! The packets of a simulation as IP packets, so that they are decoded like those of a real run.
//!
//! The simulation has no sequence numbers, acknowledgements or retransmissions. A segment is sent once, and has the time at which it
//! finally arrived.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use etherparse::PacketBuilder;
use procsim::{CapturedPacket, PacketKind};
use traffic::{Capture, Packet};

use super::TracedWorld;

/// An IP packet has room for so many bytes.
const PAYLOAD_BYTES_MAX: usize = 65_000;

const HOP_LIMIT: u8 = 64;

/// Wireshark takes a connection with the same ports and another first sequence number for a new one.
const FIRST_SEQUENCE_STEP: u32 = 1 << 16;

/// The next sequence number from each source to each destination.
#[derive(Default)]
struct Sequences {
    next: BTreeMap<[SocketAddr; 2], u32>,
    connections: u32,
}

impl TracedWorld {
    /// `None` if its packets were not captured.
    pub(crate) fn capture(&self) -> Option<Capture<'static>> {
        let hosts = &self.cluster.hosts;
        let mut sequences = Sequences::default();
        let mut packets = Vec::new();
        for captured in self.cluster.simulation.packets()? {
            let mut payloads = Vec::from_iter(captured.payload.chunks(PAYLOAD_BYTES_MAX));
            if payloads.is_empty() {
                payloads.push(&[]);
            }
            for bytes in payloads.into_iter().filter_map(|payload| sequences.ip_packet(captured, payload)) {
                packets.push(Packet {
                    from: hosts.name(captured.from),
                    to: hosts.name(captured.to),
                    sent: self.moment(captured.sent),
                    arrived: captured.arrived.map(|at| self.moment(at)),
                    length: bytes.len(),
                    bytes: bytes.into(),
                });
            }
        }
        // Hosts run ahead of each other by a little.
        packets.sort_by_key(|packet| packet.sent);
        Some(Capture { hosts: hosts.all().map(|(_, name)| name).collect(), packets })
    }
}

impl Sequences {
    fn ip_packet(&mut self, captured: &CapturedPacket, payload: &[u8]) -> Option<Vec<u8>> {
        let &CapturedPacket { source, destination, kind, .. } = captured;
        let ip = PacketBuilder::ipv4(octets(source), octets(destination), HOP_LIMIT);
        let mut bytes = Vec::new();
        if kind == PacketKind::Datagram {
            ip.udp(source.port(), destination.port()).write(&mut bytes, payload).ok()?;
            return Some(bytes);
        }
        if kind == PacketKind::Syn {
            self.connections += 1;
            let first = self.connections.wrapping_mul(FIRST_SEQUENCE_STEP);
            self.next.extend([([source, destination], first), ([destination, source], first)]);
        }
        let acknowledged = self.next.get(&[destination, source]).copied().unwrap_or_default();
        let next = self.next.entry([source, destination]).or_default();
        let tcp = ip.tcp(source.port(), destination.port(), *next, u16::MAX);
        let (tcp, length) = match kind {
            PacketKind::Syn => (tcp.syn(), 1),
            PacketKind::SynAck => (tcp.syn().ack(acknowledged), 1),
            PacketKind::Fin => (tcp.fin().ack(acknowledged), 1),
            PacketKind::Reset => (tcp.rst(), 0),
            PacketKind::Data | PacketKind::Datagram => (tcp.psh().ack(acknowledged), payload.len() as u32),
        };
        *next = next.wrapping_add(length);
        tcp.write(&mut bytes, payload).ok()?;
        Some(bytes)
    }
}

/// Hosts have only addresses of IPv4, which a socket of IPv6 sees as mapped ones.
const fn octets(address: SocketAddr) -> [u8; 4] {
    match address.ip().to_canonical() {
        IpAddr::V4(address) => address.octets(),
        IpAddr::V6(_) => [0; 4],
    }
}
