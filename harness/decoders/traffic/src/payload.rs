//! Decodes the body of a message, whose format nothing announces. A field of bytes may hold another body.

use rmpv::ValueRef;
use rmpv::decode::read_value_ref_with_max_depth;
use serde_json::Value;

use crate::protobuf::wire::Fields;
use crate::protocols::{Side, gob, length_prefixed};
use crate::{Schema, content, protobuf};

/// A longer body shows only its printable text.
pub(crate) const DECODED_BYTES_MAX: usize = 1 << 20;

/// The most bodies within each other, and the deepest nesting within one.
pub(crate) const DEPTH_MAX: usize = 12;

/// `rmpv` counts two levels for each map or array.
const MESSAGE_PACK_DEPTH_MAX: usize = 4 * DEPTH_MAX;

/// JSON may follow a binary header of so many bytes.
const HEADER_BYTES_MAX: usize = 24;

/// So many bytes of a body without text are shown in hexadecimal.
const HEX_BYTES_MAX: usize = 32;

/// Decodes bodies at one depth.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Payloads<'a> {
    pub(crate) schema: &'a Schema,
    depth: usize,
}

impl<'a> Payloads<'a> {
    pub(crate) const fn new(schema: &'a Schema) -> Self {
        Self { schema, depth: 0 }
    }

    /// Decodes the bodies within one. `None` if those are nested too deeply.
    pub(crate) fn inner(self) -> Option<Self> {
        (self.depth < DEPTH_MAX).then_some(Self { depth: self.depth + 1, ..self })
    }

    /// The whole body of a message.
    pub(crate) fn decode(self, bytes: &[u8]) -> Value {
        if bytes.len() <= DECODED_BYTES_MAX
            && as_text(bytes).is_none()
            && let Some(named) = protobuf::of_only_fitting_type(bytes, self)
        {
            return named;
        }
        self.nested(bytes)
    }

    /// A field that holds bytes.
    pub(crate) fn nested(self, bytes: &[u8]) -> Value {
        if bytes.is_empty() {
            return Value::Null;
        }
        let inner = if bytes.len() <= DECODED_BYTES_MAX { self.inner() } else { None };
        if let Some(text) = as_text(bytes) {
            return inner.and_then(|_| json(bytes)).unwrap_or_else(|| text.trim_end().into());
        }
        inner.and_then(|inner| inner.binary(bytes)).unwrap_or_else(|| printable(bytes).into())
    }

    /// A message that `side` has sent in a call of the method at `path`.
    pub(crate) fn of_grpc(self, path: &str, side: Side, bytes: &[u8]) -> Value {
        let decoded =
            if bytes.len() <= DECODED_BYTES_MAX { protobuf::of_call(path, side, bytes, self) } else { None };
        decoded.unwrap_or_else(|| self.nested(bytes))
    }

    /// Whether `bytes` are JSON, MessagePack or Protocol Buffers. Unlike [`Self::nested`], this looks at no body within them.
    pub(crate) fn is_structured(self, bytes: &[u8]) -> bool {
        let flat = Self { depth: DEPTH_MAX, ..self };
        bytes.len() <= DECODED_BYTES_MAX
            && (json(bytes).is_some()
                || flat.message_pack(bytes).is_some()
                || protobuf::plausible_fields(bytes).is_some())
    }

    pub(crate) fn take_message_pack(self, rest: &mut &[u8]) -> Option<Value> {
        let mut window = &rest[..rest.len().min(DECODED_BYTES_MAX)];
        let available = window.len();
        let value = read_value_ref_with_max_depth(&mut window, MESSAGE_PACK_DEPTH_MAX).ok()?;
        rest.split_off(..available - window.len())?;
        Some(self.of_message_pack(value))
    }

    /// A format that reads the bodies within `bytes` is tried only if it is certain to succeed, or the time would grow exponentially
    /// with the depth.
    fn binary(self, bytes: &[u8]) -> Option<Value> {
        let flat = Self { depth: DEPTH_MAX, ..self };
        if flat.message_pack(bytes).is_some() {
            return self.message_pack(bytes);
        }
        if gob::values(bytes, flat).is_some() {
            return gob::values(bytes, self);
        }
        if let Some(Fields(fields)) = protobuf::plausible_fields(bytes) {
            return Some(protobuf::by_numbers(&fields, self));
        }
        length_prefixed::bodies(bytes, self).or_else(|| json_after_header(bytes))
    }

    fn message_pack(self, mut bytes: &[u8]) -> Option<Value> {
        // A map or an array without items is one arbitrary byte.
        if !is_message_pack_container(bytes) || bytes.len() == 1 {
            return None;
        }
        let value = self.take_message_pack(&mut bytes)?;
        bytes.is_empty().then_some(value)
    }

    fn of_message_pack(self, value: ValueRef<'_>) -> Value {
        match value {
            ValueRef::Nil => Value::Null,
            ValueRef::Boolean(value) => value.into(),
            ValueRef::Integer(number) => number.as_u64().map_or_else(|| number.as_i64().into(), Value::from),
            ValueRef::F32(number) => number.into(),
            ValueRef::F64(number) => number.into(),
            ValueRef::String(text) if text.as_bytes().is_empty() => "".into(),
            ValueRef::String(text) => self.nested(text.as_bytes()),
            ValueRef::Binary(bytes) | ValueRef::Ext(_, bytes) => self.nested(bytes),
            ValueRef::Array(items) => items.into_iter().map(|item| self.of_message_pack(item)).collect(),
            ValueRef::Map(entries) => entries
                .into_iter()
                .map(|(name, value)| {
                    (content::text(&self.of_message_pack(name)), self.of_message_pack(value))
                })
                .collect(),
        }
    }
}

/// `bytes` if they are UTF-8 without control characters other than white space.
pub(crate) fn as_text(bytes: &[u8]) -> Option<&str> {
    let is_text = bytes.iter().all(|byte| !byte.is_ascii_control() || matches!(byte, b'\t' | b'\r' | b'\n'));
    if is_text { str::from_utf8(bytes).ok() } else { None }
}

pub(crate) const fn begins_like_json(bytes: &[u8]) -> bool {
    matches!(bytes.first(), Some(b'{' | b'['))
}

/// Whether `bytes` begin like a map or an array.
pub(crate) const fn is_message_pack_container(bytes: &[u8]) -> bool {
    matches!(bytes.first(), Some(0x80..=0x9f | 0xdc..=0xdf))
}

/// An object or an array.
pub(crate) fn json(bytes: &[u8]) -> Option<Value> {
    if begins_like_json(bytes.trim_ascii_start()) { serde_json::from_slice(bytes).ok() } else { None }
}

fn json_after_header(bytes: &[u8]) -> Option<Value> {
    let start = bytes.windows(2).take(HEADER_BYTES_MAX).position(|pair| pair == b"{\"")?;
    let end = bytes.iter().rposition(|byte| *byte != 0)?;
    json(bytes.get(start..=end)?)
}

/// The runs of printable characters in `bytes`, as `strings` shows them. Without any, the first bytes in hexadecimal.
fn printable(bytes: &[u8]) -> String {
    let is_word = |run: &&[u8]| 2 <= run.len() && run.iter().any(u8::is_ascii_alphanumeric);
    let runs = bytes.split(|byte| !matches!(byte, b' '..=b'~')).filter(is_word);
    let text = Vec::from_iter(runs.map(String::from_utf8_lossy)).join(" ");
    if !text.is_empty() {
        return text;
    }
    let digits = hex::encode(&bytes[..bytes.len().min(HEX_BYTES_MAX)]);
    format!("0x{digits}{}", if HEX_BYTES_MAX < bytes.len() { "..." } else { "" })
}
