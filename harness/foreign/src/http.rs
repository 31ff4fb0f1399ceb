//! Finds an HTTP response in the bytes that a connection has received, for probes and built-in clients.

use httparse::{EMPTY_HEADER, Status, parse_chunk_size};
use serde::de::IgnoredAny;

const HEADERS_MAX: usize = 100;

const NO_CONTENT: u16 = 204;
const NOT_MODIFIED: u16 = 304;

/// A complete response.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Response {
    pub(crate) status: u16,
    pub(crate) location: Option<String>,
    pub(crate) body: Vec<u8>,
    /// Whether the connection can carry another request.
    pub(crate) keeps_alive: bool,
    /// Whether only the end of the connection has ended the body. That also happens when the server crashes.
    pub(crate) may_be_cut: bool,
}

/// A message at the beginning of the received bytes.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Parsed<T> {
    pub(crate) message: T,
    pub(crate) bytes: usize,
}

/// Whether more bytes can follow.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stream {
    Open,
    Closed,
}

/// Why the bytes are not a response.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum HttpError {
    #[error("the reply is not an HTTP response: {0}")]
    Head(#[from] httparse::Error),
    #[error("the response has an invalid Content-Length or chunk")]
    Length,
}

impl Response {
    pub(crate) fn is_success(&self) -> bool {
        (200..300).contains(&self.status)
    }
}

/// The `Content-Type` of a request with this body.
pub(crate) fn media_type(body: &str) -> &'static str {
    let is_json = serde_json::from_str::<IgnoredAny>(body).is_ok();
    if is_json { "application/json" } else { "application/x-www-form-urlencoded" }
}

/// The response at the beginning of `received`, if it is complete.
pub(crate) fn parse(received: &[u8], stream: Stream) -> Result<Option<Parsed<Response>>, HttpError> {
    let mut start = 0;
    loop {
        let mut headers = [EMPTY_HEADER; HEADERS_MAX];
        let mut head = httparse::Response::new(&mut headers);
        let Status::Complete(head_bytes) = head.parse(&received[start..])? else { return Ok(None) };
        start += head_bytes;
        let status = head.code.unwrap_or_default();
        // An interim response precedes the real one.
        if (100..200).contains(&status) {
            continue;
        }
        let Some(body) = body(&head, &received[start..], stream)? else { return Ok(None) };
        let closes = header(&head, "connection").is_some_and(|it| it.to_ascii_lowercase().contains("close"));
        let keeps_alive = stream == Stream::Open && head.version == Some(1) && !closes;
        let may_be_cut =
            !has_no_body(&head) && !is_chunked(&head) && header(&head, "content-length").is_none();
        let location = header(&head, "location");
        let message = Response { status, location, body: body.message, keeps_alive, may_be_cut };
        return Ok(Some(Parsed { message, bytes: start + body.bytes }));
    }
}

fn header(head: &httparse::Response<'_, '_>, name: &str) -> Option<String> {
    let header = head.headers.iter().find(|header| header.name.eq_ignore_ascii_case(name))?;
    Some(String::from_utf8_lossy(header.value).trim().to_owned())
}

const fn has_no_body(head: &httparse::Response<'_, '_>) -> bool {
    matches!(head.code, Some(NO_CONTENT | NOT_MODIFIED))
}

fn is_chunked(head: &httparse::Response<'_, '_>) -> bool {
    header(head, "transfer-encoding").is_some_and(|it| it.to_ascii_lowercase().ends_with("chunked"))
}

/// The body in the `bytes` that follow `head`.
fn body(
    head: &httparse::Response<'_, '_>,
    bytes: &[u8],
    stream: Stream,
) -> Result<Option<Parsed<Vec<u8>>>, HttpError> {
    let length = if has_no_body(head) {
        0
    } else if is_chunked(head) {
        return chunked(bytes, stream);
    } else if let Some(length) = header(head, "content-length") {
        length.parse().map_err(|_| HttpError::Length)?
    } else if stream == Stream::Closed {
        bytes.len()
    } else {
        return Ok(None);
    };
    Ok(bytes.get(..length).map(|body| Parsed { message: body.to_vec(), bytes: length }))
}

fn chunked(all: &[u8], stream: Stream) -> Result<Option<Parsed<Vec<u8>>>, HttpError> {
    let mut body = Vec::new();
    let mut bytes = all;
    while let Status::Complete((start, size)) = parse_chunk_size(bytes).map_err(|_| HttpError::Length)? {
        if size == 0 {
            let mut trailers = [EMPTY_HEADER; HEADERS_MAX];
            let rest = match httparse::parse_headers(&bytes[start..], &mut trailers)? {
                Status::Complete((length, _)) => bytes.len() - start - length,
                Status::Partial if stream == Stream::Closed => 0,
                Status::Partial => break,
            };
            return Ok(Some(Parsed { message: body, bytes: all.len() - rest }));
        }
        let size = usize::try_from(size).map_err(|_| HttpError::Length)?;
        let Some((chunk, rest)) = bytes[start..].split_at_checked(size) else { break };
        let Some((line_end, rest)) = rest.split_first_chunk() else { break };
        if line_end != b"\r\n" {
            return Err(HttpError::Length);
        }
        body.extend(chunk);
        bytes = rest;
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;

    const OK: &str = "HTTP/1.1 200 OK\r\n";

    /// No beginning of `response` is taken for the whole.
    fn check(response: &str, expected: Result<Option<(u16, &str)>, HttpError>) {
        let response = response.as_bytes();
        let found = parse(response, Stream::Closed).map(|parsed| {
            parsed.map(|Parsed { message, bytes }| {
                assert_eq!(bytes, response.len());
                (message.status, message.body)
            })
        });
        assert_eq!(found, expected.map(|it| it.map(|(status, body)| (status, body.as_bytes().to_vec()))));
        for end in 0..response.len() {
            assert!(!matches!(parse(&response[..end], Stream::Open), Ok(Some(_))), "{end}");
        }
    }

    #[test]
    fn a_body_ends_with_its_length_its_last_chunk_or_the_connection() {
        check(&format!("{OK}content-LENGTH: 2\r\n\r\nab"), Ok(Some((200, "ab"))));
        let chunks = format!("{OK}Transfer-Encoding: chunked\r\n\r\n1\r\na\r\nA;x=y\r\n0123456789\r\n0\r\n");
        for end in ["", "\r\n", "Trailer: 1\r\n\r\n"] {
            check(&format!("{chunks}{end}"), Ok(Some((200, "a0123456789"))));
        }
        check("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.0 201\r\n\r\nab", Ok(Some((201, "ab"))));
        check("HTTP/1.1 204 No Content\r\n\r\n", Ok(Some((204, ""))));
        check("HTTP/1.1 503 Busy\r\nContent-Length: 2\r\n\r\nno", Ok(Some((503, "no"))));
    }

    #[test]
    fn a_broken_response_has_no_body() {
        check("-ERR unknown command\r\n", Err(HttpError::Head(httparse::Error::Version)));
        check(&format!("{OK}Content-Length: 3\r\n\r\nab"), Ok(None));
        check(&format!("{OK}Content-Length: -1\r\n\r\n"), Err(HttpError::Length));
        let chunked = format!("{OK}Transfer-Encoding: chunked\r\n\r\n");
        check(&format!("{chunked}1\r\nabc\r\n"), Err(HttpError::Length));
        check(&format!("{chunked}ffffffffffffffff\r\nab"), Ok(None));
    }

    #[test]
    fn only_a_persistent_connection_carries_another_request() {
        for (head, expected) in
            [(OK, true), ("HTTP/1.0 200\r\n", false), ("HTTP/1.1 200\r\nConnection: Close\r\n", false)]
        {
            let parsed = parse(format!("{head}Content-Length: 0\r\n\r\n").as_bytes(), Stream::Open);
            assert_eq!(parsed.unwrap().unwrap().message.keeps_alive, expected, "{head}");
        }
    }
}
