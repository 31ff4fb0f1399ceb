//! Streams whose messages show their own end: JSON, MessagePack, and lines of text.

use memchr::memchr;
use serde_json::{Deserializer, Value};

use super::{Conversation, Frame};
use crate::payload::{DECODED_BYTES_MAX, as_text, begins_like_json, is_message_pack_container};

/// A message of MessagePack may follow so many plain values, such as the number of its kind.
const LEADING_VALUES_MAX: usize = 2;

/// Objects and arrays, with or without newlines between them.
pub(super) fn json(bytes: &[u8], _: &mut Conversation<'_>, frames: &mut Vec<Frame>) -> usize {
    let mut end = 0;
    loop {
        let start = end + separators(&bytes[end..]);
        let rest = &bytes[start..bytes.len().min(start + DECODED_BYTES_MAX)];
        if !begins_like_json(rest) {
            return end;
        }
        let mut values = Deserializer::from_slice(rest).into_iter::<Value>();
        let Some(Ok(value)) = values.next() else { return end };
        end = start + values.byte_offset();
        frames.push(Frame::of(start..end, value));
        end += separators(&bytes[end..]);
    }
}

fn separators(bytes: &[u8]) -> usize {
    bytes.iter().take_while(|byte| byte.is_ascii_whitespace() || **byte == 0).count()
}

/// Maps and arrays. Many bytes are valid MessagePack by chance, so a stream counts only if it has no other messages.
pub(super) fn message_pack(
    bytes: &[u8],
    conversation: &mut Conversation<'_>,
    frames: &mut Vec<Frame>,
) -> usize {
    let mut start = 0;
    while let Some((length, content)) = next_message_pack(&bytes[start..], conversation) {
        frames.push(Frame::of(start..start + length, content));
        start += length;
    }
    if start == bytes.len() || 2 < frames.len() { start } else { 0 }
}

fn next_message_pack(bytes: &[u8], conversation: &Conversation<'_>) -> Option<(usize, Value)> {
    let mut rest = bytes;
    let mut values = Vec::new();
    while values.len() <= LEADING_VALUES_MAX {
        let is_container = is_message_pack_container(rest);
        let value = conversation.payloads.take_message_pack(&mut rest)?;
        if is_container {
            let length = bytes.len() - rest.len();
            return Some((
                length,
                if values.is_empty() { value } else { values.into_iter().chain([value]).collect() },
            ));
        }
        values.push(value);
    }
    None
}

pub(super) fn lines(bytes: &[u8], conversation: &mut Conversation<'_>, frames: &mut Vec<Frame>) -> usize {
    let mut start = 0;
    while let Some(length) = memchr(b'\n', &bytes[start..bytes.len().min(start + DECODED_BYTES_MAX)]) {
        let end = start + length + 1;
        let Some(line) = as_text(&bytes[start..end]).map(str::trim) else { break };
        // A message of Protocol Buffers often begins with the byte of a newline.
        if line.is_empty() && frames.is_empty() {
            break;
        }
        if !line.is_empty() {
            frames.push(Frame::of(start..end, conversation.payloads.decode(line.as_bytes())));
        }
        start = end;
    }
    start
}
