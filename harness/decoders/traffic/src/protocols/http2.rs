//! HTTP/2 (RFC 9113), and gRPC on top of it. Frames that only manage the connection are left out.

use std::collections::BTreeMap;
use std::ops::Range;

use loona_hpack::Decoder;
use secrets::HIDDEN;
use serde_json::{Value, json};

use super::{Conversation, Frame, Side, reply_to};

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const HEADER_BYTES: usize = 9;

// The kinds of frames.
const DATA: u8 = 0;
const HEADERS: u8 = 1;
const SETTINGS: u8 = 4;
const CONTINUATION: u8 = 9;

// Their flags.
const END_HEADERS: u8 = 4;
const PADDED: u8 = 8;
const PRIORITY: u8 = 0x20;
const PRIORITY_BYTES: usize = 5;

/// A message of gRPC begins with a flag for compression, and its length.
const GRPC_HEADER_BYTES: usize = 5;

/// The largest table of HPACK that a sender may use. It is that of browsers; gRPC keeps to 4 KiB.
const HEADER_TABLE_BYTES_MAX: usize = 64 << 10;

/// The headers that name a call and its outcome.
#[derive(Default)]
struct CallHeaders {
    path: Option<String>,
    status: Option<String>,
    message: Option<String>,
}

struct Http2Frame<'a> {
    kind: u8,
    flags: u8,
    stream: u32,
    payload: &'a [u8],
    bytes: Range<usize>,
}

/// One direction of a connection.
struct Direction<'a, 'b> {
    conversation: &'a mut Conversation<'b>,
    frames: &'a mut Vec<Frame>,
    decoder: Decoder<'static>,
    /// The fragments of a block of headers that has not ended.
    block: Vec<u8>,
    /// For each stream, the beginning of a message that has not ended.
    unfinished: BTreeMap<u32, Vec<u8>>,
}

pub(super) fn decode(bytes: &[u8], conversation: &mut Conversation<'_>, frames: &mut Vec<Frame>) -> usize {
    let begins_with_settings =
        || frame_at(bytes, 0).is_some_and(|frame| (frame.kind, frame.stream) == (SETTINGS, 0));
    let mut end = match conversation.side {
        Side::Client if bytes.starts_with(PREFACE) => PREFACE.len(),
        Side::Server if !conversation.paths.is_empty() && begins_with_settings() => 0,
        Side::Client | Side::Server => return 0,
    };
    // Stream 0 has no path. The entry says that the server will answer in HTTP/2.
    conversation.paths.entry(0).or_default();
    let mut decoder = Decoder::new();
    decoder.set_max_allowed_table_size(HEADER_TABLE_BYTES_MAX);
    let mut direction =
        Direction { conversation, frames, decoder, block: Vec::new(), unfinished: BTreeMap::new() };
    while let Some(frame) = frame_at(bytes, end) {
        end = frame.bytes.end;
        match frame.kind {
            DATA => direction.read_data(&frame),
            HEADERS | CONTINUATION => direction.read_headers(&frame),
            _ => {}
        }
    }
    end
}

fn frame_at(bytes: &[u8], start: usize) -> Option<Http2Frame<'_>> {
    let (&[high, middle, low, kind, flags, stream @ ..], rest) =
        bytes[start..].split_first_chunk::<HEADER_BYTES>()?;
    let length = u32::from_be_bytes([0, high, middle, low]) as usize;
    let mut payload = rest.get(..length)?;
    if matches!(kind, DATA | HEADERS) && flags & PADDED != 0 {
        let padding = usize::from(*payload.split_off_first()?);
        payload = &payload[..payload.len().checked_sub(padding)?];
    }
    if kind == HEADERS && flags & PRIORITY != 0 {
        payload = payload.get(PRIORITY_BYTES..)?;
    }
    let stream = u32::from_be_bytes(stream) & !(1 << 31);
    Some(Http2Frame { kind, flags, stream, payload, bytes: start..start + HEADER_BYTES + length })
}

impl Direction<'_, '_> {
    fn read_headers(&mut self, frame: &Http2Frame<'_>) {
        self.block.extend(frame.payload);
        if frame.flags & END_HEADERS == 0 {
            return;
        }
        let CallHeaders { path, status, message } = self.decode_block().unwrap_or_default();
        if let Some(path) = path {
            self.conversation.paths.insert(frame.stream, path);
        }
        if let Some(status) = status.filter(|status| status != "0") {
            self.add(frame, &json!({ "grpc-status": status, "error": message }));
        }
    }

    /// `None` if the block is malformed.
    fn decode_block(&mut self) -> Option<CallHeaders> {
        let mut headers = CallHeaders::default();
        let decoded = self.decoder.decode_with_cb(&std::mem::take(&mut self.block), |name, value| {
            let header = match &*name {
                b":path" => &mut headers.path,
                b"grpc-status" => &mut headers.status,
                b"grpc-message" => &mut headers.message,
                _ => return,
            };
            header.get_or_insert_with(|| String::from_utf8_lossy(&value).into_owned());
        });
        decoded.is_ok().then_some(headers)
    }

    fn read_data(&mut self, frame: &Http2Frame<'_>) {
        let mut data = self.unfinished.remove(&frame.stream).unwrap_or_default();
        data.extend(frame.payload);
        let mut read = 0;
        while let Some(&first) = data.get(read) {
            if 1 < first {
                return self.add(frame, &self.conversation.payloads.decode(&data[read..]));
            }
            let Some(message) = grpc_message(&data[read..]) else { break };
            let content =
                if first == 1 { "(compressed)".into() } else { self.content_of(frame.stream, message) };
            self.add(frame, &content);
            read += GRPC_HEADER_BYTES + message.len();
        }
        if read < data.len() {
            data.drain(..read);
            self.unfinished.insert(frame.stream, data);
        }
    }

    fn content_of(&self, stream: u32, message: &[u8]) -> Value {
        let path = self.path_of(stream);
        // Without names, a password cannot be told from another field.
        if ["auth", "login", "password"].iter().any(|word| path.to_lowercase().contains(word)) {
            return HIDDEN.into();
        }
        self.conversation.payloads.of_grpc(path, self.conversation.side, message)
    }

    fn add(&mut self, frame: &Http2Frame<'_>, content: &Value) {
        let path = self.path_of(frame.stream).split('?').next().unwrap_or_default();
        // `/etcdserverpb.KV/Put` becomes `KV/Put`.
        let method = path.rsplit('.').next().unwrap_or_default().trim_start_matches('/');
        let method = if method.is_empty() { "HTTP/2" } else { method };
        let kind = match self.conversation.side {
            Side::Client => method.to_owned(),
            Side::Server => reply_to(method),
        };
        self.frames.push(Frame::named(frame.bytes.clone(), &kind, content));
    }

    fn path_of(&self, stream: u32) -> &str {
        self.conversation.paths.get(&stream).map_or("", String::as_str)
    }
}

/// `None` if it is incomplete.
fn grpc_message(data: &[u8]) -> Option<&[u8]> {
    let (&[_, length @ ..], rest) = data.split_first_chunk::<GRPC_HEADER_BYTES>()?;
    rest.get(..u32::from_be_bytes(length) as usize)
}
