//! RESP, the protocol of Redis, in its versions 2 and 3.

use secrets::HIDDEN;
use serde_json::Value;

use super::{Conversation, Frame, Side};
use crate::payload::Payloads;
use crate::resp::{self, Item, Version};

/// The arguments after one of these words may have a password.
const BEFORE_SECRETS: [&str; 7] =
    ["auth", "auth2", "requirepass", "masterauth", "setuser", "auth-pass", "sentinel-pass"];

pub(super) fn decode(bytes: &[u8], conversation: &mut Conversation<'_>, frames: &mut Vec<Frame>) -> usize {
    let mut start = 0;
    // A client sends only arrays.
    while conversation.side == Side::Server || bytes.get(start) == Some(&b'*') {
        let mut rest = &bytes[start..];
        let Ok(item) = resp::take_item(&mut rest, Version::Three) else { break };
        let Some(value) = value_of(item, conversation.payloads) else { break };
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

/// `None` if a line is not text, which suggests another protocol.
fn value_of(item: Item<'_>, payloads: Payloads<'_>) -> Option<Value> {
    match item {
        Item::Null => Some(Value::Null),
        Item::Integer(number) => Some(number.into()),
        Item::Simple(text) | Item::Bulk(text @ []) => Some(str::from_utf8(text).ok()?.into()),
        Item::Bulk(bytes) => Some(payloads.nested(bytes)),
        Item::Error(text) => Some(format!("error: {}", str::from_utf8(text).ok()?).into()),
        Item::Array(items) => items.into_iter().map(|item| value_of(item, payloads)).collect(),
    }
}
