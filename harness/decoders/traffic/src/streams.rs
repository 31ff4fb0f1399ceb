//! Reassembles TCP connections. A byte is sent when it is first seen, and arrives when it and all bytes before it have arrived,
//! because only then can the receiving program read it.

use std::collections::BTreeMap;
use std::ops::Range;

use etherparse::{TcpSlice, TransportSlice};
use record::Moment;
use replication::NodeId;

use crate::{Capture, Channel, Packet};

/// A gap in the sequence numbers is filled with zeros up to this length. After a longer one, the packet is left out.
const GAP_BYTES_MAX: usize = 1 << 20;

/// The streams of a capture have at most so many bytes that were not captured.
const MISSING_BYTES_MAX: usize = 128 << 20;

/// All that the packets of a capture have carried.
#[derive(Debug, Default)]
pub(crate) struct Traffic {
    pub(crate) connections: Vec<Connection>,
    /// Each is a stream of one packet.
    pub(crate) datagrams: Vec<(Channel, Stream)>,
    pub(crate) controls: Vec<Control>,
    /// The position of the latest connection of each pair of ends.
    latest: BTreeMap<[End; 2], usize>,
    missing_bytes: usize,
}

#[derive(Debug)]
pub(crate) struct Connection {
    pub(crate) channel: Channel,
    pub(crate) of_client: Stream,
    pub(crate) of_server: Stream,
    /// The sequence number of its SYN, if that was captured.
    first_sequence: Option<u32>,
}

/// One direction of a connection.
#[derive(Debug)]
pub(crate) struct Stream {
    pub(crate) from: NodeId,
    pub(crate) to: NodeId,
    pub(crate) bytes: Vec<u8>,
    /// The sequence number of the first byte.
    base: Option<u32>,
    /// Where each packet with new bytes ends, and when it was sent.
    departures: Vec<(usize, Moment)>,
    /// While packets are added, the bytes of each that has arrived. Afterwards only the ends count: all bytes before one have arrived.
    arrivals: Vec<(Range<usize>, Moment)>,
}

/// A packet that opens or ends a connection.
#[derive(Debug)]
pub(crate) struct Control {
    pub(crate) channel: Channel,
    pub(crate) kind: &'static str,
    pub(crate) from: NodeId,
    pub(crate) to: NodeId,
    pub(crate) sent: Moment,
    pub(crate) arrived: Option<Moment>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct End {
    host: NodeId,
    port: u16,
}

impl Traffic {
    pub(crate) fn of(capture: &Capture<'_>) -> Self {
        let mut traffic = Self::default();
        for packet in &capture.packets {
            match packet.transport() {
                Some(TransportSlice::Tcp(tcp)) => traffic.add_segment(packet, &tcp),
                Some(TransportSlice::Udp(udp)) => {
                    let ports = [udp.source_port(), udp.destination_port()];
                    let channel = traffic.new_channel(packet, ports[0].max(ports[1]), ports[0].min(ports[1]));
                    let mut stream = Stream::new(packet.from, packet.to);
                    stream.add(0, udp.payload(), 0, packet);
                    traffic
                        .datagrams
                        .push((Channel { opened: packet.arrived.unwrap_or(packet.sent), ..channel }, stream));
                }
                Some(_) | None => {}
            }
        }
        for connection in &mut traffic.connections {
            connection.of_client.order_arrivals();
            connection.of_server.order_arrivals();
        }
        traffic
    }

    fn add_segment(&mut self, packet: &Packet<'_>, tcp: &TcpSlice<'_>) {
        let control = control_of(tcp);
        if tcp.payload().is_empty() && control.is_none() {
            return;
        }
        let missing = packet.length.saturating_sub(packet.bytes.len()).min(GAP_BYTES_MAX);
        let has_room = self.missing_bytes < MISSING_BYTES_MAX;
        let index = self.connection_of(packet, tcp);
        let Connection { channel, of_client, of_server, .. } = &mut self.connections[index];
        let stream = if packet.from == of_client.from { of_client } else { of_server };
        if tcp.syn() && packet.arrived.is_some() && stream.bytes.is_empty() {
            channel.opened = packet.arrived.unwrap_or(packet.sent);
        }
        if has_room && !tcp.payload().is_empty() {
            let length_before = stream.bytes.len();
            stream.add(tcp.sequence_number(), tcp.payload(), missing, packet);
            self.missing_bytes += (stream.bytes.len() - length_before).saturating_sub(tcp.payload().len());
        }
        if let Some(kind) = control {
            let &Packet { from, to, sent, arrived, .. } = packet;
            self.controls.push(Control { channel: *channel, kind, from, to, sent, arrived });
        }
    }

    /// The position of the connection of a packet. A SYN with a new sequence number opens another one between the same ports.
    fn connection_of(&mut self, packet: &Packet<'_>, tcp: &TcpSlice<'_>) -> usize {
        let source = End { host: packet.from, port: tcp.source_port() };
        let destination = End { host: packet.to, port: tcp.destination_port() };
        let ends = [source.min(destination), source.max(destination)];
        let first_sequence = (tcp.syn() && !tcp.ack()).then(|| tcp.sequence_number());
        if let Some(&index) = self.latest.get(&ends)
            && (first_sequence.is_none() || first_sequence == self.connections[index].first_sequence)
        {
            return index;
        }
        // If the SYN was not captured, the server is taken to have the lower port.
        let is_from_client = first_sequence.is_some() || destination.port < source.port;
        let [client, server] = if is_from_client { [source, destination] } else { [destination, source] };
        self.latest.insert(ends, self.connections.len());
        self.connections.push(Connection {
            channel: self.new_channel(packet, client.port, server.port),
            of_client: Stream::new(client.host, server.host),
            of_server: Stream::new(server.host, client.host),
            first_sequence,
        });
        self.connections.len() - 1
    }

    const fn new_channel(&self, first: &Packet<'_>, client_port: u16, server_port: u16) -> Channel {
        Channel {
            id: self.connections.len() + self.datagrams.len(),
            client_port,
            server_port,
            opened: first.sent,
        }
    }
}

impl Stream {
    const fn new(from: NodeId, to: NodeId) -> Self {
        Self { from, to, bytes: Vec::new(), base: None, departures: Vec::new(), arrivals: Vec::new() }
    }

    /// When the byte at `offset` was sent.
    pub(crate) fn sent(&self, offset: usize) -> Moment {
        self.departure_of(offset).1
    }

    /// Where the packet with the byte at `offset` ends.
    pub(crate) fn end_of_packet(&self, offset: usize) -> usize {
        self.departure_of(offset).0
    }

    /// When all bytes before `end` had arrived.
    pub(crate) fn arrived(&self, end: usize) -> Option<Moment> {
        let index = self.arrivals.partition_point(|(bytes, _)| bytes.end < end);
        self.arrivals.get(index).map(|(_, at)| *at)
    }

    fn departure_of(&self, offset: usize) -> (usize, Moment) {
        let index = self.departures.partition_point(|(end, _)| *end <= offset);
        *self.departures.get(index).or(self.departures.last()).expect("a stream with bytes has a packet")
    }

    /// The `payload` is followed by so many bytes that are `missing` in the capture.
    fn add(&mut self, sequence: u32, payload: &[u8], missing: usize, packet: &Packet<'_>) {
        let start = sequence.wrapping_sub(*self.base.get_or_insert(sequence)) as usize;
        if self.bytes.len() + GAP_BYTES_MAX < start {
            return;
        }
        let end = start + payload.len() + missing;
        if self.bytes.len() < end {
            self.bytes.resize(end, 0);
            self.departures.push((end, packet.sent));
        }
        self.bytes[start..][..payload.len()].copy_from_slice(payload);
        self.arrivals.extend(packet.arrived.map(|at| (start..end, at)));
    }

    fn order_arrivals(&mut self) {
        let mut packets = std::mem::take(&mut self.arrivals);
        packets.sort_by_key(|(_, at)| *at);
        let mut complete = 0;
        // The packets that have overtaken others, by their start.
        let mut early: BTreeMap<usize, usize> = BTreeMap::new();
        for (bytes, at) in packets {
            let end = early.entry(bytes.start).or_default();
            *end = bytes.end.max(*end);
            let before = complete;
            while let Some(first) = early.first_entry().filter(|first| *first.key() <= complete) {
                complete = complete.max(first.remove());
            }
            if before < complete {
                self.arrivals.push((before..complete, at));
            }
        }
    }
}

/// What a packet does to its connection. Acknowledgements do nothing.
fn control_of(tcp: &TcpSlice<'_>) -> Option<&'static str> {
    use record::message::{CLOSE, CONNECT, RESET};
    match (tcp.syn(), tcp.ack(), tcp.rst(), tcp.fin()) {
        (true, false, _, _) => Some(CONNECT),
        (_, _, true, _) => Some(RESET),
        (_, _, _, true) => Some(CLOSE),
        _ => None,
    }
}
