//! RESP, the protocol of Redis, in its versions 2 and 3.

use memchr::memchr;
use serde_json::Value;

use super::{Conversation, Frame, Side};
use crate::payload::{DECODED_BYTES_MAX, DEPTH_MAX, Payloads};
use crate::secrets::HIDDEN;

/// The arguments after one of these words may have a password.
const BEFORE_SECRETS: [&str; 7] =
    ["auth", "auth2", "requirepass", "masterauth", "setuser", "auth-pass", "sentinel-pass"];

pub(super) fn decode(bytes: &[u8], conversation: &mut Conversation<'_>, frames: &mut Vec<Frame>) -> usize {
    let mut start = 0;
    // A client sends only arrays.
    while conversation.side == Side::Server || bytes.get(start) == Some(&b'*') {
        let mut rest = &bytes[start..];
        let Some(value) = take_value(&mut rest, conversation.payloads, 0) else { break };
        let end = bytes.len() - rest.len();
        frames.push(match command(&value, conversation.side) {
            Some((name, arguments)) => Frame::named(start..end, &name, &arguments),
            None => Frame::named(start..end, "reply", &Value::Array(vec![value])),
        });
        start = end;
    }
    start
}

/// The name of a command and its arguments. A primary sends commands to its replicas, which are its clients.
fn command(value: &Value, side: Side) -> Option<(String, Value)> {
    let words = value.as_array()?;
    let name = words.first()?.as_str().filter(|name| !name.is_empty())?;
    if side == Side::Server && !name.bytes().all(|byte| byte.is_ascii_uppercase()) {
        return None;
    }
    let precedes_secret = |word: &Value| {
        word.as_str().is_some_and(|word| BEFORE_SECRETS.contains(&word.to_lowercase().as_str()))
    };
    let mut arguments = words[1..].to_vec();
    if let Some(position) = words.iter().position(precedes_secret) {
        arguments.splice(position.., [HIDDEN.into()]);
    }
    Some((name.to_uppercase(), Value::Array(arguments)))
}

fn take_value(rest: &mut &[u8], payloads: Payloads<'_>, depth: usize) -> Option<Value> {
    let kind = *rest.split_off_first().filter(|kind| b"+-:$*_#,(!=%~>".contains(kind))?;
    let end = memchr(b'\n', &rest[..rest.len().min(DECODED_BYTES_MAX)])?;
    let line = str::from_utf8(rest.split_off(..=end)?.strip_suffix(b"\r\n")?).ok()?;
    match kind {
        b'+' | b',' | b'(' | b'#' => Some(line.into()),
        b'-' => Some(format!("error: {line}").into()),
        b':' => line.parse::<i64>().ok().map(Value::from),
        b'_' => Some(Value::Null),
        _ if line == "-1" => Some(Value::Null),
        b'$' | b'!' | b'=' => {
            let length = line.parse::<usize>().ok()?.checked_add(2)?;
            let string = rest.split_off(..length)?.strip_suffix(b"\r\n")?;
            Some(if string.is_empty() { "".into() } else { payloads.nested(string) })
        }
        _ if DEPTH_MAX <= depth => None,
        _ => {
            let count = line.parse::<usize>().ok().filter(|count| *count <= DECODED_BYTES_MAX)?;
            let items = if kind == b'%' { 2 * count } else { count };
            (0..items).map(|_| take_value(rest, payloads, depth + 1)).collect()
        }
    }
}
