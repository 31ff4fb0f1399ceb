//! Messages that each begin with their length, as many hand-written protocols have them. A form of that prefix is accepted only if
//! its frames reach the end of the stream.

use std::ops::Range;

use serde_json::Value;

use super::{Conversation, Frame};
use crate::payload::Payloads;
use crate::protobuf::wire::take_varint;

const FRAME_BYTES_MAX: usize = 64 << 20;

/// A stream may end within a frame, if so many whole ones have come before.
const FRAMES_BEFORE_CUT_MIN: usize = 3;

const PREFIXES: [Prefix; 13] = [
    Prefix::of(Length::BigEndian(4)),
    Prefix::of(Length::LittleEndian(4)),
    Prefix::of(Length::BigEndian(8)),
    Prefix::of(Length::LittleEndian(8)),
    Prefix { counts_itself: true, ..Prefix::of(Length::BigEndian(4)) },
    Prefix { counts_itself: true, ..Prefix::of(Length::LittleEndian(4)) },
    Prefix { tag_bytes: 1, ..Prefix::of(Length::BigEndian(4)) },
    Prefix { tag_bytes: 1, ..Prefix::of(Length::LittleEndian(4)) },
    Prefix { tag_bytes: 1, ..Prefix::of(Length::BigEndian(8)) },
    Prefix::of(Length::BigEndian(2)),
    Prefix::of(Length::LittleEndian(2)),
    Prefix::of(Length::Decimal),
    Prefix::of(Length::Varint),
];

#[derive(Clone, Copy)]
struct Prefix {
    /// The bytes before the length, such as the number of a kind.
    tag_bytes: usize,
    length: Length,
    counts_itself: bool,
}

#[derive(Clone, Copy)]
enum Length {
    BigEndian(usize),
    LittleEndian(usize),
    /// Digits, and perhaps a newline, a colon or a space.
    Decimal,
    Varint,
}

/// Where a frame and its body are.
struct Extent {
    start: usize,
    body: Range<usize>,
}

pub(super) fn decode(bytes: &[u8], conversation: &mut Conversation<'_>, frames: &mut Vec<Frame>) -> usize {
    let payloads = conversation.payloads;
    let Some(extents) = split(bytes, payloads) else { return 0 };
    let end = extents.last().map_or(0, |last| last.body.end);
    for Extent { start, body } in extents {
        frames.push(Frame::of(start..body.end, payloads.decode(&bytes[body])));
    }
    end
}

/// The bodies of `bytes`, if those are whole frames.
pub(crate) fn bodies(bytes: &[u8], payloads: Payloads<'_>) -> Option<Value> {
    let extents = split(bytes, payloads)
        .filter(|extents| extents.last().is_some_and(|last| last.body.end == bytes.len()))?;
    let mut bodies = Vec::from_iter(extents.into_iter().map(|extent| payloads.decode(&bytes[extent.body])));
    if bodies.len() == 1 { bodies.pop() } else { Some(Value::Array(bodies)) }
}

fn split(bytes: &[u8], payloads: Payloads<'_>) -> Option<Vec<Extent>> {
    PREFIXES.iter().find_map(|prefix| {
        let extents = prefix.split(bytes)?;
        // Any bytes can be read as frames with short lengths.
        let is_wide = matches!(prefix.length, Length::BigEndian(4..) | Length::LittleEndian(4..));
        (is_wide || payloads.is_structured(&bytes[extents.first()?.body.clone()])).then_some(extents)
    })
}

impl Prefix {
    const fn of(length: Length) -> Self {
        Self { tag_bytes: 0, length, counts_itself: false }
    }

    fn split(self, bytes: &[u8]) -> Option<Vec<Extent>> {
        let mut extents = Vec::new();
        let mut start = 0;
        while start < bytes.len() {
            let Some(body) = self.body_at(bytes, start) else {
                return (FRAMES_BEFORE_CUT_MIN <= extents.len()).then_some(extents);
            };
            if body.is_empty() || FRAME_BYTES_MAX < body.len() {
                return None;
            }
            if bytes.len() < body.end {
                return (FRAMES_BEFORE_CUT_MIN <= extents.len()).then_some(extents);
            }
            let end = body.end;
            extents.push(Extent { start, body });
            start = end;
        }
        Some(extents)
    }

    /// `None` if there is no whole prefix at `start`.
    fn body_at(self, bytes: &[u8], start: usize) -> Option<Range<usize>> {
        let mut rest = bytes.get(start + self.tag_bytes..)?;
        let length = usize::try_from(self.length.take(&mut rest)?).unwrap_or(usize::MAX);
        let body = bytes.len() - rest.len();
        Some(body..if self.counts_itself { start } else { body }.saturating_add(length))
    }
}

impl Length {
    fn take(self, bytes: &mut &[u8]) -> Option<u64> {
        const DIGITS_MAX: usize = 16;
        let add_digit = |number: u64, digit: &u8| number << 8 | u64::from(*digit);
        match self {
            Self::BigEndian(width) => Some(bytes.split_off(..width)?.iter().fold(0, add_digit)),
            Self::LittleEndian(width) => Some(bytes.split_off(..width)?.iter().rev().fold(0, add_digit)),
            Self::Varint => take_varint(bytes),
            Self::Decimal => {
                let count = bytes.iter().take(DIGITS_MAX).take_while(|byte| byte.is_ascii_digit()).count();
                let length = str::from_utf8(bytes.split_off(..count)?).ok()?.parse().ok()?;
                if let [b'\n' | b':' | b' ', rest @ ..] = *bytes {
                    *bytes = rest;
                }
                Some(length)
            }
        }
    }
}
