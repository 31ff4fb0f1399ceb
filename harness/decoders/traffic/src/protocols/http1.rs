//! HTTP/1 (RFC 9112). Headers are not shown, because they are mostly routine and may have credentials.

use std::ops::Range;

use httparse::{EMPTY_HEADER, Header, Request, Response, Status};
use percent_encoding::percent_decode_str;
use serde_json::{Map, Value};

use super::{Conversation, Frame, Side, reply_to};
use crate::content;

const HEADERS_MAX: usize = 100;

/// A body with more chunks than this is a stream of messages, as is one that never ends.
const CHUNKS_OF_MESSAGE_MAX: usize = 4;

/// The first line of a message and its headers.
struct Head {
    kind: String,
    fields: Map<String, Value>,
    length: usize,
    body: Body,
    is_form: bool,
    /// Whether another protocol follows.
    is_upgrade: bool,
}

#[derive(Clone, Copy)]
enum Body {
    Bytes(usize),
    Chunks,
    UntilClose,
}

/// The chunks of a body.
struct Chunks {
    data: Vec<Range<usize>>,
    end: usize,
    is_complete: bool,
}

pub(super) fn decode(bytes: &[u8], conversation: &mut Conversation<'_>, frames: &mut Vec<Frame>) -> usize {
    let mut start = 0;
    loop {
        let head = match conversation.side {
            Side::Client => request(&bytes[start..], conversation),
            Side::Server => response(&bytes[start..], conversation),
        };
        let Some(head) = head else { return start };
        let body = start + head.length;
        let (parts, end) = match head.body {
            Body::Bytes(length) => (None, body.saturating_add(length).min(bytes.len())),
            Body::UntilClose => (None, bytes.len()),
            Body::Chunks => {
                let chunks = Chunks::at(bytes, body);
                let end = chunks.end;
                (Some(chunks), end)
            }
        };
        match parts {
            None => frames.push(head.with_body(start..end, &bytes[body..end], conversation)),
            Some(Chunks { data, is_complete: true, .. }) if data.len() <= CHUNKS_OF_MESSAGE_MAX => {
                let joined = Vec::from_iter(data.into_iter().flat_map(|chunk| &bytes[chunk]).copied());
                frames.push(head.with_body(start..end, &joined, conversation));
            }
            Some(Chunks { data, .. }) => {
                frames.push(head.with_body(start..body, &[], conversation));
                frames.extend(data.into_iter().map(|chunk| head.part_of_stream(bytes, chunk, conversation)));
            }
        }
        start = end;
        if head.is_upgrade {
            return start;
        }
    }
}

fn request(bytes: &[u8], conversation: &mut Conversation<'_>) -> Option<Head> {
    let mut headers = [EMPTY_HEADER; HEADERS_MAX];
    let mut request = Request::new(&mut headers);
    let Status::Complete(length) = request.parse(bytes).ok()? else { return None };
    let (method, target) = request.method.zip(request.path)?;
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let route = route_of(path);
    let mut fields = Map::new();
    if route != path {
        fields.insert("path".to_owned(), unescape(path).into());
    }
    fields.extend(form(query));
    let kind = format!("{method} {route}");
    conversation.requests.push_back(kind.clone());
    let body = body_of(request.headers).unwrap_or(Body::Bytes(0));
    let is_form = header(request.headers, "content-type").is_some_and(|kind| kind.contains("urlencoded"));
    let is_upgrade = method == "CONNECT" || header(request.headers, "upgrade").is_some();
    Some(Head { kind, fields, length, body, is_form, is_upgrade })
}

fn response(bytes: &[u8], conversation: &mut Conversation<'_>) -> Option<Head> {
    let mut headers = [EMPTY_HEADER; HEADERS_MAX];
    let mut response = Response::new(&mut headers);
    let Status::Complete(length) = response.parse(bytes).ok()? else { return None };
    let status = response.code?;
    let requests = &mut conversation.requests;
    let request = if status == 100 { requests.front().cloned() } else { requests.pop_front() };
    let request = request.unwrap_or_else(|| "HTTP".to_owned());
    let is_upgrade = status == 101 || request.starts_with("CONNECT ");
    let is_empty = is_upgrade || matches!(status, 100..=199 | 204 | 304) || request.starts_with("HEAD ");
    let body = if is_empty { Body::Bytes(0) } else { body_of(response.headers).unwrap_or(Body::UntilClose) };
    let fields = Map::from_iter([("status".to_owned(), status.into())]);
    Some(Head { kind: reply_to(&request), fields, length, body, is_form: false, is_upgrade })
}

impl Head {
    fn with_body(&self, bytes: Range<usize>, body: &[u8], conversation: &Conversation<'_>) -> Frame {
        let mut content = match conversation.payloads.decode(body) {
            Value::String(text) if self.is_form && text.contains('=') => Value::Object(form(&text).collect()),
            content => content,
        };
        let kind = match content::take_kind(&mut content) {
            Some(inner) => format!("{} {inner}", self.kind),
            None => self.kind.clone(),
        };
        let mut fields = self.fields.clone();
        match content {
            Value::Null => {}
            Value::Object(inner) if inner.keys().all(|name| !fields.contains_key(name)) => {
                fields.extend(inner)
            }
            other => _ = fields.insert("body".to_owned(), other),
        }
        Frame::named(bytes, &kind, &Value::Object(fields))
    }

    fn part_of_stream(&self, bytes: &[u8], chunk: Range<usize>, conversation: &Conversation<'_>) -> Frame {
        let content = conversation.payloads.decode(&bytes[chunk.clone()]);
        let frame = Frame::of(chunk, content);
        Frame { kind: frame.kind.or_else(|| Some(content::shown_kind(&self.kind))), ..frame }
    }
}

impl Chunks {
    fn at(bytes: &[u8], start: usize) -> Self {
        let mut chunks = Self { data: Vec::new(), end: start, is_complete: false };
        while let Ok(Status::Complete((header, length))) = httparse::parse_chunk_size(&bytes[chunks.end..]) {
            let data = chunks.end + header;
            let data_end =
                data.saturating_add(usize::try_from(length).unwrap_or(usize::MAX)).min(bytes.len());
            chunks.end = bytes.len().min(data_end + "\r\n".len());
            if length == 0 {
                chunks.is_complete = true;
                break;
            }
            chunks.data.extend((data < data_end).then_some(data..data_end));
        }
        chunks
    }
}

fn body_of(headers: &[Header<'_>]) -> Option<Body> {
    if header(headers, "transfer-encoding").is_some_and(|codings| codings.contains("chunked")) {
        return Some(Body::Chunks);
    }
    header(headers, "content-length")?.trim().parse().ok().map(Body::Bytes)
}

fn header<'a>(headers: &[Header<'a>], name: &str) -> Option<&'a str> {
    str::from_utf8(headers.iter().find(|header| header.name.eq_ignore_ascii_case(name))?.value).ok()
}

/// `path` with `*` for its keys and ids, so that all requests to one handler have one kind.
fn route_of(path: &str) -> String {
    let is_version = |segment: &str| segment.strip_prefix('v').is_some_and(|rest| rest.parse::<u8>().is_ok());
    let is_variable =
        |segment: &str| segment.contains(|char: char| char.is_ascii_digit()) && !is_version(segment);
    Vec::from_iter(path.split('/').map(|segment| if is_variable(segment) { "*" } else { segment })).join("/")
}

/// The fields of a query, or of the body of a form.
fn form(text: &str) -> impl Iterator<Item = (String, Value)> {
    text.split('&').filter(|pair| !pair.is_empty()).map(|pair| {
        let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
        (unescape(name), unescape(&value.replace('+', " ")).into())
    })
}

fn unescape(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}
