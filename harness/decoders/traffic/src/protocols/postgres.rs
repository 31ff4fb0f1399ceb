//! Version 3 of the protocol of PostgreSQL. Messages that only acknowledge a step of a query are left out.

use memchr::memchr;
use secrets::HIDDEN;
use serde_json::{Map, Value};

use super::{Conversation, Frame, Side};
use crate::payload::Payloads;

/// The codes with which a client asks for TLS or GSSAPI. The server answers with one byte.
const ENCRYPTION_REQUESTS: [u32; 2] = [80_877_103, 80_877_104];
const MAJOR_VERSION: u32 = 3;
const STARTUP_BYTES_MAX: usize = 10_000;

/// How a client has begun.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Start {
    encryption_requests: usize,
}

pub(super) fn decode(bytes: &[u8], conversation: &mut Conversation<'_>, frames: &mut Vec<Frame>) -> usize {
    let mut start = 0;
    match (conversation.side, conversation.postgres) {
        (Side::Server, None) => return 0,
        (Side::Server, Some(Start { encryption_requests })) => {
            conversation.postgres = None;
            start = encryption_requests.min(bytes.len());
            if bytes[..start].iter().any(|answer| *answer != b'N') {
                return start;
            }
        }
        (Side::Client, _) => loop {
            let Some((code, body, length)) = startup_message(&bytes[start..]) else { return start };
            let begun = conversation.postgres.get_or_insert_default();
            start += length;
            if !ENCRYPTION_REQUESTS.contains(&code) {
                frames.push(Frame::named(start - length..start, "Startup", &parameters(body)));
                break;
            }
            begun.encryption_requests += 1;
        },
    }
    while let Some((kind, body)) = typed_message(&bytes[start..]) {
        let end = start + 5 + body.len();
        if let Some((name, content)) = describe(conversation.side, kind, body, conversation.payloads) {
            frames.push(Frame::named(start..end, name, &content));
        }
        start = end;
    }
    start
}

/// Its code, what follows that, and its whole length.
fn startup_message(bytes: &[u8]) -> Option<(u32, &[u8], usize)> {
    let length = u32::from_be_bytes(*bytes.first_chunk()?) as usize;
    if length > STARTUP_BYTES_MAX {
        return None;
    }
    let (code, body) = bytes.get(4..length)?.split_first_chunk()?;
    let code = u32::from_be_bytes(*code);
    let is_startup = code >> 16 == MAJOR_VERSION && memchr::memmem::find(body, b"user\0").is_some();
    (is_startup || ENCRYPTION_REQUESTS.contains(&code)).then_some((code, body, length))
}

fn typed_message(bytes: &[u8]) -> Option<(u8, &[u8])> {
    let (&[kind, length @ ..], rest) = bytes.split_first_chunk::<5>()?;
    let body = rest.get(..(u32::from_be_bytes(length) as usize).checked_sub(4)?)?;
    kind.is_ascii_alphanumeric().then_some((kind, body))
}

fn describe(side: Side, kind: u8, mut body: &[u8], payloads: Payloads<'_>) -> Option<(&'static str, Value)> {
    Some(match (side, kind) {
        (Side::Client, b'p') => ("Password", HIDDEN.into()),
        (Side::Client, b'Q') => ("Query", take_string(&mut body)?.into()),
        (Side::Client, b'P') => {
            take_string(&mut body)?;
            ("Parse", take_string(&mut body)?.into())
        }
        (Side::Client, b'B') => {
            take_string(&mut body)?;
            take_string(&mut body)?;
            let formats = take_count(&mut body)?;
            body.split_off(..2 * formats)?;
            ("Bind", take_values(&mut body, payloads)?)
        }
        (Side::Server, b'D') => ("DataRow", take_values(&mut body, payloads)?),
        (Side::Server, b'C') => ("CommandComplete", take_string(&mut body)?.into()),
        (Side::Server, b'E') => ("ErrorResponse", error(body)),
        (Side::Server, b'N') => ("NoticeResponse", error(body)),
        (_, b'd') => ("CopyData", payloads.nested(body)),
        _ => return None,
    })
}

fn parameters(mut body: &[u8]) -> Value {
    let mut parameters = Map::new();
    while let Some((name, value)) = take_string(&mut body).zip(take_string(&mut body)) {
        parameters.insert(name, value.into());
    }
    Value::Object(parameters)
}

fn error(mut body: &[u8]) -> Value {
    let mut fields = Map::new();
    while let Some((&kind, text)) = body.split_off_first().zip(take_string(&mut body)) {
        match kind {
            b'C' => _ = fields.insert("code".to_owned(), text.into()),
            b'M' => _ = fields.insert("message".to_owned(), text.into()),
            _ => {}
        }
    }
    Value::Object(fields)
}

/// The columns of a row, or the parameters of a statement.
fn take_values(body: &mut &[u8], payloads: Payloads<'_>) -> Option<Value> {
    let mut values = Vec::new();
    for _ in 0..take_count(body)? {
        let length = i32::from_be_bytes(body.split_off(..4)?.try_into().ok()?);
        values.push(match usize::try_from(length) {
            Ok(length) => payloads.nested(body.split_off(..length)?),
            Err(_) => Value::Null,
        });
    }
    Some(Value::Array(values))
}

fn take_count(body: &mut &[u8]) -> Option<usize> {
    Some(u16::from_be_bytes(body.split_off(..2)?.try_into().ok()?).into())
}

fn take_string(body: &mut &[u8]) -> Option<String> {
    let (_, text) = body.split_off(..=memchr(0, body)?)?.split_last()?;
    Some(String::from_utf8_lossy(text).into_owned())
}
