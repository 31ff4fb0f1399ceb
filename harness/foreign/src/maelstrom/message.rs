//! Messages between nodes, clients and services. A body is passed on byte for byte, as its sender wrote it.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};

use contract::{Framed, json};
use serde::{Deserialize, Serialize};
use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Map, Value, json};

/// The longest message that a program may print, in bytes.
pub(super) const BYTES_MAX: usize = 64 << 20;

/// The longest message on a connection, where it has a header.
const FRAME_BYTES_MAX: usize = BYTES_MAX + (1 << 10);

/// The length of a message precedes it, in this many bytes.
const LENGTH_BYTES: usize = 4;

/// How much of a `type` and of a body reports show, in characters.
const KIND_CHARS_MAX: usize = 60;
const BODY_CHARS_MAX: usize = 400;

/// The body of a client's request or of its reply, with its `type`.
pub(super) type Body = Map<String, Value>;

/// The fields of a JSON object, each as it was written.
#[derive(Debug, Default, Deserialize)]
pub(super) struct Fields<'a>(#[serde(borrow)] BTreeMap<String, &'a RawValue>);

/// A message, as it travels over a connection.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Message {
    /// The `type` of its body. It comes first, so that the first packet of a long message has it.
    pub(super) kind: String,
    /// The `in_reply_to` of its body, if that is the number of a request.
    pub(super) in_reply_to: Option<u64>,
    pub(super) src: String,
    pub(super) dest: String,
    pub(super) body: Box<RawValue>,
}

impl<'a> Fields<'a> {
    pub(super) fn get(&self, name: &str) -> Option<&'a RawValue> {
        self.0.get(name).copied()
    }

    /// The field `name`, if it is a string.
    pub(super) fn string(&self, name: &str) -> Option<String> {
        serde_json::from_str(self.get(name)?.get()).ok()
    }
}

impl Message {
    /// A message with a `body` that the harness has made.
    pub(super) fn new(src: &str, dest: &str, body: &impl Serialize) -> Self {
        let body = to_raw_value(body).expect("a body has a form in JSON");
        Self::with_raw_body(src.to_owned(), dest.to_owned(), body)
    }

    /// The message in a `line` that a program has printed. The error says what is wrong with it.
    pub(super) fn parse(line: &[u8]) -> Result<Self, String> {
        let Ok(fields) = serde_json::from_slice::<Fields<'_>>(line) else {
            let example = r#"{"src":..,"dest":..,"body":{"type":..}}"#;
            return Err(format!("which is not a message such as {example}; it has to log to standard error"));
        };
        let name = |field: &str| match (fields.string(field), fields.get(field)) {
            (Some(name), _) => Ok(name),
            (None, Some(_)) => Err(format!("whose `{field}` is not a string")),
            (None, None) => Err(format!("which has no `{field}`")),
        };
        let src = name("src")?;
        let dest = name("dest")?;
        let body = fields.get("body").ok_or("which has no `body`")?;
        if !body.get().starts_with('{') {
            return Err("whose `body` is not an object".to_owned());
        }
        Ok(Self::with_raw_body(src, dest, body.to_owned()))
    }

    fn with_raw_body(src: String, dest: String, body: Box<RawValue>) -> Self {
        let fields: Fields<'_> = serde_json::from_str(body.get()).unwrap_or_default();
        let kind = fields.string("type").unwrap_or_default().chars().take(KIND_CHARS_MAX).collect();
        let in_reply_to =
            fields.get("in_reply_to").and_then(|id| json::parse(id.get().as_bytes()).ok()?.as_u64());
        Self { kind, in_reply_to, src, dest, body }
    }

    /// The fields of its body.
    pub(super) fn fields(&self) -> Fields<'_> {
        serde_json::from_str(self.body.get()).unwrap_or_default()
    }

    /// The line that a program reads. Maelstrom numbers its messages, and some programs rely on that.
    pub(super) fn line(&self, id: u64) -> String {
        format!(
            "{{\"id\":{id},\"src\":{},\"dest\":{},\"body\":{}}}\n",
            json!(self.src),
            json!(self.dest),
            self.body
        )
    }
}

/// The fields of the JSON object `value`.
pub(super) fn body(value: Value) -> Body {
    match value {
        Value::Object(fields) => fields,
        other => Map::from_iter([("value".to_owned(), other)]),
    }
}

/// Writes `message` to a connection.
pub(super) fn send(stream: &mut impl Write, message: &Message) -> io::Result<()> {
    let text = serde_json::to_vec(message)?;
    let length = u32::try_from(text.len()).map_err(io::Error::other)?;
    stream.write_all(&[&length.to_be_bytes()[..], &text].concat())
}

/// Reads the next message of a connection.
pub(super) fn receive(stream: &mut impl Read) -> io::Result<Message> {
    let mut length = [0; LENGTH_BYTES];
    stream.read_exact(&mut length)?;
    let length = u32::from_be_bytes(length) as usize;
    if FRAME_BYTES_MAX < length {
        return Err(io::Error::other("the message is too long"));
    }
    let mut text = vec![0; length];
    stream.read_exact(&mut text)?;
    serde_json::from_slice(&text).map_err(io::Error::other)
}

/// The message that some bytes of a connection begin with. The end of a long message may be missing.
pub fn framed(bytes: &[u8]) -> Option<Framed> {
    let (length, text) = frame(bytes)?;
    let after = text.strip_prefix(b"{\"kind\":")?;
    let kind: String = serde_json::from_slice(after.get(..json::end_of_string(after, 0))?).ok()?;
    Some(Framed { kind: kind.into(), bytes: LENGTH_BYTES + length })
}

/// The body of that message. Three dots stand for the end of a long one.
pub(crate) fn shown_body(bytes: &[u8]) -> Option<String> {
    let (length, text) = frame(bytes)?;
    // The last byte closes the frame.
    let inside = &text[..text.len().min(length.saturating_sub(1))];
    let is_cut = inside.len() + 1 < length;
    let inside = String::from_utf8_lossy(inside);
    let (_, body) = inside.split_once(",\"body\":")?;
    let mut shown: String = body.chars().take(BODY_CHARS_MAX).collect();
    if is_cut || shown.len() < body.len() {
        shown.push_str("...");
    }
    Some(histories::plain(&shown))
}

/// The length of the frame that `bytes` begin with, and as much of it as they have.
fn frame(bytes: &[u8]) -> Option<(usize, &[u8])> {
    let (length, text) = bytes.split_first_chunk::<LENGTH_BYTES>()?;
    let length = u32::from_be_bytes(*length) as usize;
    (length <= FRAME_BYTES_MAX).then(|| (length, &text[..length.min(text.len())]))
}

#[cfg(test)]
mod tests {
    use rand::{RngExt, SeedableRng};
    use rand_chacha::ChaCha8Rng;

    use super::*;

    const BODY: &str = r#"{"z": {"type": "inner"}, "type" : "gossip", "n": [1180591620717411303425, 1.10, 1e400, -0], "s": "\u00e9\ud800"}"#;

    fn sent(body: &str) -> Vec<u8> {
        let line = format!(r#"{{"body": {body}, "dest": "n2", "src": "n1"}}"#);
        let mut bytes = Vec::new();
        send(&mut bytes, &Message::parse(line.as_bytes()).unwrap()).unwrap();
        bytes
    }

    #[test]
    fn a_body_arrives_byte_for_byte() {
        let bytes = sent(BODY);
        let line = receive(&mut &bytes[..]).unwrap().line(7);
        assert_eq!(line, format!("{{\"id\":7,\"src\":\"n1\",\"dest\":\"n2\",\"body\":{BODY}}}\n"));
        assert!(receive(&mut &bytes[..9]).is_err());
    }

    #[test]
    fn a_message_is_recognised_on_its_way() {
        let bytes = sent(BODY);
        assert_eq!(framed(&bytes), Some(Framed { kind: "gossip".into(), bytes: bytes.len() }));
        assert_eq!(shown_body(&bytes.repeat(2)).as_deref(), Some(BODY));
        assert!(shown_body(&bytes[..100]).is_some_and(|body| body.ends_with("...")));
        let long = sent(&format!(r#"{{"type": "x", "s": "{}"}}"#, "a".repeat(5_000)));
        assert_eq!(shown_body(&long).map(|body| body.len()), Some(BODY_CHARS_MAX + 3));
        assert_eq!(framed(b"GET / HTTP/1.1"), None);
    }

    #[test]
    fn a_line_that_is_no_message_is_refused_with_its_defect() {
        for (line, expected) in [
            ("hello", "it has to log to standard error"),
            (r#"{"src": null, "dest": "n1", "body": {}}"#, "whose `src` is not a string"),
            (r#"{"src": "n0", "body": {}}"#, "which has no `dest`"),
            (r#"{"src": "n0", "dest": "n1"}"#, "which has no `body`"),
            (r#"{"src": "n0", "dest": "n1", "body": "{}"}"#, "whose `body` is not an object"),
        ] {
            assert!(Message::parse(line.as_bytes()).unwrap_err().ends_with(expected), "{line}");
        }
    }

    #[test]
    fn a_damaged_frame_is_read_to_its_end_at_most() {
        let mut rng = ChaCha8Rng::seed_from_u64(1);
        for _ in 0..5_000 {
            let mut bytes = sent(BODY);
            let index = rng.random_range(2..bytes.len());
            bytes[index] = rng.random();
            bytes.truncate(rng.random_range(0..=bytes.len()));
            assert!(framed(&bytes).is_none_or(|framed| framed.kind.len() < bytes.len()));
            assert!(shown_body(&bytes).is_none_or(|body| !body.contains(char::is_control)));
            assert!(Message::parse(&bytes).is_err());
        }
    }
}
