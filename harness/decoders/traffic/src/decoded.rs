//! The messages of a capture.

use std::ops::RangeInclusive;

use record::message::{REQUEST, RESPONSE, Route};
use record::{Message, Moment};
use replication::NodeId;
use serde_json::Value;

use crate::protocols::{self, Conversation, Frame, Side};
use crate::streams::{Control, Stream, Traffic};
use crate::{Capture, Needle, Schema};

/// Reports show so much of a message.
const BODY_CHARS_MAX: usize = 400;

/// What is known about the traffic of a system, and which part is wanted.
#[derive(Clone, Copy)]
pub struct Decoding<'a> {
    /// Is asked before the protocol of a stream is guessed.
    pub known: &'a dyn KnownProtocol,
    pub schema: &'a Schema,
    /// Only the messages that were sent in one of these are returned.
    pub periods: &'a [RangeInclusive<Moment>],
}

/// The protocol of a system that tribunal knows.
pub trait KnownProtocol {
    /// The message that `bytes` begin with. They may end before it does.
    fn message(&self, bytes: &[u8], route: Route) -> Option<KnownMessage>;

    /// The fields of that message. A string is shown as it is.
    fn content(&self, bytes: &[u8], route: Route) -> Option<Value>;
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KnownMessage {
    pub kind: String,
    pub length: usize,
}

/// A message with all that it has carried.
#[derive(Debug, Clone)]
pub struct Decoded {
    pub channel: Channel,
    pub from: NodeId,
    pub to: NodeId,
    /// When its first byte was sent.
    pub sent: Moment,
    /// When its last byte could be read. `None` if never.
    pub arrived: Option<Moment>,
    pub kind: String,
    /// Its fields, without secrets.
    pub text: String,
    /// Empty for a packet that only opens or ends a connection.
    pub bytes: Vec<u8>,
}

/// A connection, or a single datagram.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Channel {
    pub id: usize,
    pub client_port: u16,
    pub server_port: u16,
    /// A program that was started later than this receives nothing from it.
    pub opened: Moment,
}

struct Reader<'a> {
    decoding: Decoding<'a>,
    clients: Option<NodeId>,
    messages: Vec<Decoded>,
}

impl Capture<'_> {
    /// In the order in which they were sent.
    pub fn messages(&self, decoding: Decoding<'_>) -> Vec<Decoded> {
        let Traffic { connections, datagrams, controls, .. } = Traffic::of(self);
        let mut reader = Reader { decoding, clients: self.hosts.last().copied(), messages: Vec::new() };
        for connection in &connections {
            let conversation = &mut Conversation::new(decoding.schema);
            reader.read_stream(connection.channel, &connection.of_client, conversation);
            conversation.side = Side::Server;
            reader.read_stream(connection.channel, &connection.of_server, conversation);
        }
        for (channel, datagram) in &datagrams {
            reader.read_stream(*channel, datagram, &mut Conversation::new(decoding.schema));
        }
        for Control { channel, kind, from, to, sent, arrived } in controls {
            if reader.is_wanted(sent) {
                let kind = kind.to_owned();
                let text = String::new();
                reader.messages.push(Decoded {
                    channel,
                    from,
                    to,
                    sent,
                    arrived,
                    kind,
                    text,
                    bytes: Vec::new(),
                });
            }
        }
        reader.messages.sort_by_key(|message| message.sent);
        reader.messages
    }
}

impl Decoded {
    pub fn carries(&self, needle: &Needle) -> bool {
        needle.is_in(self.text.as_bytes()) || needle.is_in(&self.bytes)
    }

    /// Whether its kind, its fields or its bytes have `word`.
    pub fn mentions(&self, word: &str) -> bool {
        self.carries(&Needle::of_word(word))
    }

    /// The same as a line of `messages.jsonl`.
    pub fn record(&self) -> Message {
        let mut body: String = self.text.chars().take(BODY_CHARS_MAX).collect();
        if body.len() < self.text.len() {
            body += "...";
        }
        Message {
            t: self.sent.0,
            from: self.from,
            to: self.to,
            kind: self.kind.clone().into(),
            bytes: (!self.bytes.is_empty()).then_some(self.bytes.len()),
            body: (!body.is_empty()).then_some(body),
            arrives: self.arrived.map(|at| at.0),
        }
    }
}

impl Reader<'_> {
    fn read_stream(&mut self, channel: Channel, stream: &Stream, conversation: &mut Conversation<'_>) {
        let Some(last) = stream.bytes.len().checked_sub(1) else { return };
        let first_sent = stream.sent(0);
        let last_sent = stream.sent(last);
        let overlaps =
            |period: &RangeInclusive<Moment>| first_sent <= *period.end() && *period.start() <= last_sent;
        // The replies are named after their requests.
        if conversation.side == Side::Server && !self.decoding.periods.iter().any(overlaps) {
            return;
        }
        let route = self.route_of(stream);
        let frames = if self.decoding.known.message(&stream.bytes, route).is_some() {
            self.known_frames(stream, route)
        } else {
            protocols::frames(stream, conversation)
        };
        for Frame { bytes, kind, text } in frames {
            let sent = stream.sent(bytes.start);
            if self.is_wanted(sent) {
                self.messages.push(Decoded {
                    channel,
                    from: stream.from,
                    to: stream.to,
                    sent,
                    arrived: stream.arrived(bytes.end),
                    kind: kind.unwrap_or_else(|| unnamed(route, channel)),
                    text,
                    bytes: stream.bytes[bytes].to_vec(),
                });
            }
        }
    }

    /// Bytes that are no message are skipped up to the next packet.
    fn known_frames(&self, stream: &Stream, route: Route) -> Vec<Frame> {
        let known = self.decoding.known;
        let mut frames = Vec::new();
        let mut start = 0;
        while start < stream.bytes.len() {
            let rest = &stream.bytes[start..];
            let Some(KnownMessage { kind, length }) = known.message(rest, route) else {
                start = stream.end_of_packet(start);
                continue;
            };
            let end = start + length.clamp(1, rest.len());
            if self.is_wanted(stream.sent(start)) {
                let content = known.content(&stream.bytes[start..end], route).unwrap_or_default();
                frames.push(Frame::named(start..end, &kind, &content));
            }
            start = end;
        }
        frames
    }

    fn route_of(&self, stream: &Stream) -> Route {
        match self.clients {
            Some(clients) if stream.from == clients => Route::FromClient,
            Some(clients) if stream.to == clients => Route::ToClient,
            Some(_) | None => Route::BetweenNodes,
        }
    }

    fn is_wanted(&self, sent: Moment) -> bool {
        self.decoding.periods.iter().any(|period| period.contains(&sent))
    }
}

/// The kind of a message that names none.
fn unnamed(route: Route, channel: Channel) -> String {
    match route {
        Route::FromClient => REQUEST.to_owned(),
        Route::ToClient => RESPONSE.to_owned(),
        Route::BetweenNodes => format!("port {}", channel.server_port),
    }
}
