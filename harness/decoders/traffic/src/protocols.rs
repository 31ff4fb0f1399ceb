//! Splits a stream into messages. No port and no setting says which protocol it has: the first decoder that recognises its bytes
//! reads as far as it can. What follows may have another protocol, as it does after an upgrade of HTTP. A packet that no decoder
//! recognises is one message.

pub(crate) mod gob;
mod http1;
mod http2;
pub(crate) mod length_prefixed;
mod postgres;
mod redis;
mod self_delimiting;

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use serde_json::Value;

use crate::payload::Payloads;
use crate::streams::Stream;
use crate::{Schema, content};

/// The protocol of a stream is guessed at most so often. A guess may read all of the stream.
const GUESSES_MAX: usize = 32;

/// The most specific come first.
const DECODERS: [Decoder; 10] = [
    Decoder(tls),
    Decoder(http2::decode),
    Decoder(http1::decode),
    Decoder(postgres::decode),
    Decoder(redis::decode),
    Decoder(gob::decode),
    Decoder(self_delimiting::json),
    Decoder(length_prefixed::decode),
    Decoder(self_delimiting::message_pack),
    Decoder(self_delimiting::lines),
];

/// Adds the messages that some bytes begin with, and returns how many bytes it has read. For another protocol that is 0.
struct Decoder(fn(&[u8], &mut Conversation<'_>, &mut Vec<Frame>) -> usize);

/// A message within a stream.
#[derive(Debug)]
pub(crate) struct Frame {
    pub(crate) bytes: Range<usize>,
    pub(crate) kind: Option<String>,
    pub(crate) text: String,
}

/// What the requests of a connection say about its replies. All bytes of the client are decoded first.
pub(crate) struct Conversation<'a> {
    pub(crate) side: Side,
    payloads: Payloads<'a>,
    /// The kinds of the requests of HTTP/1 that have no reply yet.
    requests: VecDeque<String>,
    /// The path of each stream of HTTP/2.
    paths: BTreeMap<u32, String>,
    /// `None` unless the client speaks the protocol of PostgreSQL.
    postgres: Option<postgres::Start>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Side {
    Client,
    Server,
}

impl Frame {
    /// A message whose kind is one of its fields, if it has any.
    fn of(bytes: Range<usize>, mut content: Value) -> Self {
        let kind = content::take_kind(&mut content);
        Self { bytes, kind, text: content::text(&content) }
    }

    pub(crate) fn named(bytes: Range<usize>, kind: &str, content: &Value) -> Self {
        Self { bytes, kind: Some(content::shown_kind(kind)), text: content::text(content) }
    }
}

impl<'a> Conversation<'a> {
    pub(crate) const fn new(schema: &'a Schema) -> Self {
        Self {
            side: Side::Client,
            payloads: Payloads::new(schema),
            requests: VecDeque::new(),
            paths: BTreeMap::new(),
            postgres: None,
        }
    }
}

pub(crate) fn frames(stream: &Stream, conversation: &mut Conversation<'_>) -> Vec<Frame> {
    let mut frames = Vec::new();
    let mut start = 0;
    let mut guesses = 0;
    while start < stream.bytes.len() {
        guesses += 1;
        let read = if guesses <= GUESSES_MAX { guess(stream, start, conversation, &mut frames) } else { 0 };
        if read == 0 {
            let end = stream.end_of_packet(start);
            frames.push(Frame::of(start..end, conversation.payloads.decode(&stream.bytes[start..end])));
            start = end;
        }
        start += read;
    }
    frames
}

/// Decodes the bytes from `start` with the first decoder that recognises them, and returns how many it has read.
fn guess(
    stream: &Stream,
    start: usize,
    conversation: &mut Conversation<'_>,
    frames: &mut Vec<Frame>,
) -> usize {
    for Decoder(decode) in DECODERS {
        let mut found = Vec::new();
        let read = decode(&stream.bytes[start..], conversation, &mut found);
        if 0 < read {
            let in_stream =
                |frame: Frame| Frame { bytes: start + frame.bytes.start..start + frame.bytes.end, ..frame };
            frames.extend(found.into_iter().map(in_stream));
            return read;
        }
    }
    0
}

/// The records of TLS (RFC 8446, section 5.1). Their contents are encrypted.
fn tls(bytes: &[u8], _: &mut Conversation<'_>, frames: &mut Vec<Frame>) -> usize {
    const HEADER_BYTES: usize = 5;
    let mut start = 0;
    while let Some(&[20..=23, 3, 1..=3, high, low]) = bytes[start..].first_chunk::<HEADER_BYTES>() {
        let end = start + HEADER_BYTES + usize::from(u16::from_be_bytes([high, low]));
        if bytes.len() < end {
            break;
        }
        frames.push(Frame::named(start..end, "TLS", &Value::Null));
        start = end;
    }
    start
}

fn reply_to(kind: &str) -> String {
    format!("{kind} reply")
}
