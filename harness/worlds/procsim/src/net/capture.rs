//! Records the packets between hosts, and when each arrived. The simulation never reads them, so a run is the same without.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::time::Duration;

use super::LATENCY_MIN;
use super::packet::{Body, Datagram, Endpoint, Packet, Segment, Side};
use crate::HostId;
use crate::time::Time;

/// Beyond so many bytes, the oldest packets are forgotten.
const BYTES_MAX: usize = 128 << 20;

/// A datagram that arrives is looked for among so many of the last packets.
const LOOK_BACK_MAX: usize = 4_096;

/// What a program has sent to another host.
#[derive(Debug, Clone)]
pub struct CapturedPacket {
    pub from: HostId,
    pub to: HostId,
    pub source: SocketAddr,
    pub destination: SocketAddr,
    /// Since the start of the simulation.
    pub sent: Duration,
    /// `None` if it was lost, or its connection was gone.
    pub arrived: Option<Duration>,
    pub kind: PacketKind,
    pub payload: Vec<u8>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PacketKind {
    Syn,
    SynAck,
    Data,
    Fin,
    Reset,
    Datagram,
}

#[derive(Debug, Default)]
pub(crate) struct Capture {
    pub(crate) packets: VecDeque<CapturedPacket>,
    forgotten: usize,
    bytes: usize,
    /// The address of each end of a connection.
    addresses: BTreeMap<Endpoint, SocketAddr>,
    /// The positions of the packets of TCP that have not arrived.
    in_flight: BTreeMap<Identity, usize>,
}

/// Tells a packet of TCP from all others.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Identity {
    Syn(Endpoint),
    Segment(Endpoint, u64),
    Reset(Endpoint),
}

impl Capture {
    pub(crate) fn note_departure(&mut self, now: Time, from: HostId, Packet { to, body }: &Packet) {
        if let Body::Syn { from: client, source, destination } = *body {
            self.addresses.extend([(client, source), (client.other(), destination)]);
        }
        let Some((kind, [source, destination])) = self.describe(body) else { return };
        if from == *to {
            return;
        }
        self.in_flight
            .extend(Identity::of(body).map(|identity| (identity, self.forgotten + self.packets.len())));
        let payload = body.payload().to_vec();
        self.bytes += size_of::<CapturedPacket>() + payload.len();
        let sent = now.since_start();
        self.packets.push_back(CapturedPacket {
            from,
            to: *to,
            source,
            destination,
            sent,
            arrived: None,
            kind,
            payload,
        });
        while BYTES_MAX < self.bytes
            && let Some(oldest) = self.packets.pop_front()
        {
            self.bytes -= size_of::<CapturedPacket>() + oldest.payload.len();
            self.forgotten += 1;
        }
    }

    pub(crate) fn note_arrival(&mut self, now: Time, body: &Body) {
        let now = now.since_start();
        let packet = match body {
            Body::Datagram(Datagram { source, destination, bytes, .. }) => {
                self.packets.iter_mut().rev().take(LOOK_BACK_MAX).find(|packet| {
                    (packet.source, packet.destination, packet.arrived) == (*source, *destination, None)
                        && packet.sent + LATENCY_MIN <= now
                        && packet.payload == *bytes
                })
            }
            _ => Identity::of(body)
                .and_then(|identity| self.in_flight.remove(&identity)?.checked_sub(self.forgotten))
                .and_then(|index| self.packets.get_mut(index)),
        };
        // A fault may have cut it.
        if let Some(packet) = packet.filter(|packet| packet.payload.len() == body.payload().len()) {
            packet.arrived = Some(now);
        }
    }

    /// The kind of a packet, its source and its destination. `None` for one that only manages a connection.
    fn describe(&self, body: &Body) -> Option<(PacketKind, [SocketAddr; 2])> {
        let (kind, receiver) = match *body {
            Body::Datagram(Datagram { source, destination, .. }) => {
                return Some((PacketKind::Datagram, [source, destination]));
            }
            Body::Syn { from, .. } => (PacketKind::Syn, Endpoint { side: Side::Server, ..from }),
            Body::Segment { to, segment: Segment::SynAck, .. } => (PacketKind::SynAck, to),
            Body::Segment { to, segment: Segment::Data(_), .. } => (PacketKind::Data, to),
            Body::Segment { to, segment: Segment::Fin, .. } => (PacketKind::Fin, to),
            Body::Reset { to } | Body::Abort { to } => (PacketKind::Reset, to),
            Body::Segment { segment: Segment::Window(_), .. }
            | Body::SynDropped { .. }
            | Body::LostAbort { .. }
            | Body::KeepAlive { .. }
            | Body::Unreachable { .. } => return None,
        };
        Some((kind, [*self.addresses.get(&receiver.other())?, *self.addresses.get(&receiver)?]))
    }
}

impl Identity {
    const fn of(body: &Body) -> Option<Self> {
        match *body {
            Body::Syn { from, .. } => Some(Self::Syn(from)),
            Body::Segment { to, number, .. } => Some(Self::Segment(to, number)),
            Body::Reset { to } | Body::Abort { to } => Some(Self::Reset(to)),
            Body::SynDropped { .. }
            | Body::LostAbort { .. }
            | Body::KeepAlive { .. }
            | Body::Datagram(_)
            | Body::Unreachable { .. } => None,
        }
    }
}
