//! What went over the network of a real cluster, from the packet capture of its switch.
//!
//! Messages of systems whose protocol this program knows have names. Of others, and where a packet cannot be read, a message is what one
//! packet carried, named by its port.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Instant;

use contract::message::{HELLO, REQUEST, RESPONSE};
use contract::{Framed, Message, ProcessSystem};
use etherparse::{LaxSlicedPacket, TcpSlice, TransportSlice};
use nemesis::Link;
use nemesis::lab::{Capture, PROBE_PORT, Packet};
use replication::NodeId;

/// Maximum number of messages. If there are more, the last ones are kept.
const MESSAGES_MAX: usize = 20_000;

/// The traffic of a cluster that has ended.
#[derive(Debug)]
pub struct NetworkLog {
    pub(super) capture: Capture,
    /// When the load began.
    pub(super) began: Instant,
    /// The host of the clients.
    pub(super) clients: NodeId,
}

/// One direction of a TCP connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Stream {
    link: Link,
    ports: [u16; 2],
}

/// Finds messages in packets.
struct Reader<'a> {
    /// The message that some bytes begin with, if the protocol is known.
    framed: &'a dyn Fn(&[u8]) -> Option<Framed>,
    /// The beginning of its body, if that is text.
    body: &'a dyn Fn(&[u8]) -> Option<String>,
    clients: NodeId,
    last: BTreeMap<Stream, LastMessage>,
}

/// A message that begins in a packet.
struct DecodedMessage {
    kind: Cow<'static, str>,
    bytes: usize,
    body: Option<String>,
}

impl DecodedMessage {
    const fn opaque(kind: Cow<'static, str>, bytes: usize) -> Self {
        Self { kind, bytes, body: None }
    }
}

/// The last message that was found in a stream.
#[derive(Debug, Clone, Copy)]
struct LastMessage {
    /// Its sequence number.
    begin: u32,
    bytes: u32,
}

impl LastMessage {
    /// How many bytes of it are left at a sequence number; 0 if it does not continue there.
    const fn left_at(self, sequence: u32) -> usize {
        let inside = sequence.wrapping_sub(self.begin);
        if 0 < inside && inside < self.bytes { (self.bytes - inside) as usize } else { 0 }
    }
}

impl NetworkLog {
    /// The messages that were sent at one of `times`, which are nanoseconds since the load began.
    pub fn messages(&self, system: &dyn ProcessSystem, times: &[RangeInclusive<i64>]) -> Vec<Message> {
        let framed = |bytes: &[u8]| system.framed(bytes);
        let body = |bytes: &[u8]| system.message_body(bytes);
        let mut reader =
            Reader { framed: &framed, body: &body, clients: self.clients, last: BTreeMap::new() };
        let mut messages = Vec::new();
        for packet in self.capture.packets() {
            let t = self.since_begin(packet.sent);
            if times.iter().any(|time| time.contains(&t)) {
                let Link { from, to } = packet.link;
                let arrives = packet.arrived.map(|at| self.since_begin(at));
                let message = |DecodedMessage { kind, bytes, body }| Message {
                    t,
                    from,
                    to,
                    kind,
                    bytes: Some(bytes),
                    body,
                    arrives,
                };
                messages.extend(reader.read(&packet).into_iter().map(message));
            }
        }
        messages.split_off(messages.len().saturating_sub(MESSAGES_MAX))
    }

    /// In nanoseconds, negative before the load.
    pub(super) fn since_begin(&self, at: Instant) -> i64 {
        let nanoseconds = |span: std::time::Duration| i64::try_from(span.as_nanos()).unwrap_or(i64::MAX);
        match at.checked_duration_since(self.began) {
            Some(after) => nanoseconds(after),
            None => -nanoseconds(self.began - at),
        }
    }
}

impl processes::judge::Capture for NetworkLog {
    fn messages(&self, system: &dyn ProcessSystem, times: &[RangeInclusive<i64>]) -> Vec<Message> {
        self.messages(system, times)
    }
}

impl Reader<'_> {
    /// The messages that begin in a packet.
    fn read(&mut self, packet: &Packet<'_>) -> Vec<DecodedMessage> {
        let sliced = LaxSlicedPacket::from_ip(packet.bytes).ok().and_then(|sliced| sliced.transport);
        let missing = packet.length - packet.bytes.len();
        match sliced {
            Some(TransportSlice::Tcp(tcp)) if tcp.payload().is_empty() => control(&tcp)
                .map(|kind| DecodedMessage::opaque(kind.into(), packet.length))
                .into_iter()
                .collect(),
            Some(TransportSlice::Tcp(tcp)) => self.read_stream(packet.link, &tcp, missing),
            // The lab's own tests of its links.
            Some(TransportSlice::Udp(udp)) if udp.destination_port() == PROBE_PORT => Vec::new(),
            Some(TransportSlice::Udp(udp)) => {
                vec![DecodedMessage::opaque(
                    by_port([udp.source_port(), udp.destination_port()]),
                    udp.payload().len() + missing,
                )]
            }
            Some(TransportSlice::Icmpv4(_) | TransportSlice::Icmpv6(_) | TransportSlice::Igmp(_)) | None => {
                Vec::new()
            }
        }
    }

    /// `missing` is the number of bytes that were not recorded.
    fn read_stream(&mut self, link: Link, tcp: &TcpSlice<'_>, missing: usize) -> Vec<DecodedMessage> {
        let ports = [tcp.source_port(), tcp.destination_port()];
        let begin = tcp.sequence_number();
        let stream = Stream { link, ports };
        let length = tcp.payload().len() + missing;
        let mut at = self.last.get(&stream).map_or(0, |last| last.left_at(begin));
        if 0 < at && length <= at {
            // The packet continues a message that began earlier.
            return Vec::new();
        }
        let mut found = Vec::new();
        while let Some(framed) = tcp.payload().get(at..).and_then(|rest| (self.framed)(rest)) {
            let bytes = framed.bytes;
            found.push(DecodedMessage {
                kind: self.kind(link, framed),
                bytes,
                body: (self.body)(&tcp.payload()[at..]),
            });
            let last = LastMessage { begin: begin.wrapping_add(at as u32), bytes: bytes as u32 };
            self.last.insert(stream, last);
            at += bytes;
        }
        if found.is_empty() {
            return vec![DecodedMessage::opaque(by_port(ports), length)];
        }
        found
    }

    fn kind(&self, link: Link, framed: Framed) -> Cow<'static, str> {
        let is_hello = framed.kind == HELLO;
        if let Cow::Owned(kind) = framed.kind {
            kind.into()
        } else if link.from == self.clients && !is_hello {
            REQUEST.into()
        } else if link.to == self.clients {
            RESPONSE.into()
        } else {
            framed.kind
        }
    }
}

/// What a packet without content does to its connection. Acknowledgements do nothing.
fn control(tcp: &TcpSlice<'_>) -> Option<&'static str> {
    match (tcp.syn(), tcp.ack(), tcp.rst(), tcp.fin()) {
        (true, false, _, _) => Some("connect"),
        (_, _, true, _) => Some("connection refused or reset"),
        (_, _, _, true) => Some("end of connection"),
        _ => None,
    }
}

/// Servers have the lower port.
fn by_port(ports: [u16; 2]) -> Cow<'static, str> {
    format!("port {}", ports[0].min(ports[1])).into()
}

#[cfg(test)]
mod tests {
    use etherparse::PacketBuilder;

    use super::*;

    /// A protocol whose messages begin with their length.
    fn framed(bytes: &[u8]) -> Option<Framed> {
        let length = bytes.first().filter(|&&length| length < 10)?;
        Some(Framed { kind: "vote".into(), bytes: usize::from(*length) })
    }

    /// Packets from n1 to `to` with these sequence numbers and contents have messages of these kinds and lengths.
    fn check(to: &str, packets: &[(u32, &[u8])], expected: &[(&str, usize)]) {
        let [from, to, clients] = ["n1", to, "clients"].map(|name| name.parse().unwrap());
        let mut reader = Reader { framed: &framed, body: &|_| None, clients, last: BTreeMap::new() };
        let read = |(sequence, content): &(u32, &[u8])| {
            let mut bytes = Vec::new();
            let packet = PacketBuilder::ipv4([10, 0, 0, 1], [10, 0, 0, 2], 64);
            packet.tcp(40_000, 7000, *sequence, 99).ack(1).write(&mut bytes, content).unwrap();
            let link = Link { from, to };
            let length = bytes.len();
            reader.read(&Packet { link, sent: Instant::now(), arrived: None, length, bytes: &bytes })
        };
        let found: Vec<_> = packets.iter().flat_map(read).collect();
        assert_eq!(found.iter().map(|found| (&*found.kind, found.bytes)).collect::<Vec<_>>(), expected);
    }

    #[test]
    fn every_message_is_found_in_one_packet_in_several_and_when_it_is_sent_again() {
        check("n2", &[(0, &[2, 0, 3, 0, 0])], &[("vote", 2), ("vote", 3)]);
        let packets: [(u32, &[u8]); 3] = [(u32::MAX, &[7, 0, 0]), (2, &[9, 9]), (4, &[9, 9, 4, 0, 0, 0])];
        check("n2", &packets, &[("vote", 7), ("vote", 4)]);
        check("n2", &[(0, &[2, 0]), (0, &[2, 0])], &[("vote", 2), ("vote", 2)]);
    }

    #[test]
    fn answers_to_clients_are_called_that_and_an_unknown_protocol_is_named_by_its_port() {
        check("clients", &[(0, &[2, 0])], &[("response", 2)]);
        check("n2", &[(0, b"GET /"), (5, b"")], &[("port 7000", 5)]);
    }
}
