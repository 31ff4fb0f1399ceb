//! Finds the body of a successful HTTP response in the bytes that a connection has received.

use httparse::{EMPTY_HEADER, Response, Status, parse_chunk_size};

const HEADERS_MAX: usize = 100;

const NO_CONTENT: u16 = 204;

/// Why a response does not count.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum HttpError {
    #[error("the response has the status {0}")]
    Status(u16),
    #[error("the reply is not an HTTP response: {0}")]
    Head(#[from] httparse::Error),
    #[error("the response has an invalid Content-Length or chunk")]
    Length,
    #[error("the connection was closed before the end of the response")]
    Incomplete,
}

/// What has been received of a body.
enum Body {
    Incomplete,
    Complete(Vec<u8>),
    /// It ends with the connection.
    Open(Vec<u8>),
}

/// The body, if it is complete although the connection is still open.
pub(super) fn body_so_far(received: &[u8]) -> Result<Option<Vec<u8>>, HttpError> {
    Ok(match body(received)? {
        Body::Complete(body) => Some(body),
        Body::Incomplete | Body::Open(_) => None,
    })
}

/// The body, after the server has closed the connection.
pub(super) fn final_body(received: &[u8]) -> Result<Vec<u8>, HttpError> {
    match body(received)? {
        Body::Complete(body) | Body::Open(body) => Ok(body),
        Body::Incomplete => Err(HttpError::Incomplete),
    }
}

fn body(mut received: &[u8]) -> Result<Body, HttpError> {
    loop {
        let mut headers = [EMPTY_HEADER; HEADERS_MAX];
        let mut response = Response::new(&mut headers);
        let Status::Complete(head_bytes) = response.parse(received)? else { return Ok(Body::Incomplete) };
        received = &received[head_bytes..];
        match response.code.unwrap_or_default() {
            // An interim response precedes the real one.
            100..200 => {}
            NO_CONTENT => return Ok(Body::Complete(Vec::new())),
            200..300 => return framed(&response, received),
            // The body of an error belongs in the log, so it is awaited too.
            status => match framed(&response, received) {
                Ok(Body::Incomplete) => return Ok(Body::Incomplete),
                Ok(Body::Complete(_) | Body::Open(_)) | Err(_) => return Err(HttpError::Status(status)),
            },
        }
    }
}

/// The body in the `bytes` that follow the head of `response`.
fn framed(response: &Response<'_, '_>, bytes: &[u8]) -> Result<Body, HttpError> {
    let header = |name: &str| {
        let header = response.headers.iter().find(|header| header.name.eq_ignore_ascii_case(name))?;
        Some(String::from_utf8_lossy(header.value).trim().to_ascii_lowercase())
    };
    if header("transfer-encoding").is_some_and(|codings| codings.ends_with("chunked")) {
        return chunked(bytes);
    }
    let Some(length) = header("content-length") else { return Ok(Body::Open(bytes.to_vec())) };
    let length: usize = length.parse().map_err(|_| HttpError::Length)?;
    Ok(bytes.get(..length).map_or(Body::Incomplete, |body| Body::Complete(body.to_vec())))
}

fn chunked(mut bytes: &[u8]) -> Result<Body, HttpError> {
    let mut body = Vec::new();
    while let Status::Complete((start, size)) = parse_chunk_size(bytes).map_err(|_| HttpError::Length)? {
        if size == 0 {
            return Ok(Body::Complete(body));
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
    Ok(Body::Incomplete)
}

#[cfg(test)]
mod tests {
    use super::*;

    const OK: &str = "HTTP/1.1 200 OK\r\n";

    /// No beginning of `response` is taken for the whole.
    fn check(response: &str, expected: Result<&str, HttpError>) {
        let response = response.as_bytes();
        assert_eq!(final_body(response), expected.map(|body| body.as_bytes().to_vec()));
        for end in 0..response.len() {
            assert!(!matches!(body_so_far(&response[..end]), Ok(Some(_))), "{end}");
        }
    }

    #[test]
    fn a_body_ends_with_its_length_its_last_chunk_or_the_connection() {
        check(&format!("{OK}content-LENGTH: 2\r\n\r\nab"), Ok("ab"));
        check(
            &format!("{OK}Transfer-Encoding: chunked\r\n\r\n1\r\na\r\nA;x=y\r\n0123456789\r\n0\r\n"),
            Ok("a0123456789"),
        );
        check("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.0 201\r\n\r\nab", Ok("ab"));
        check("HTTP/1.1 204 No Content\r\n\r\n", Ok(""));
    }

    #[test]
    fn an_error_or_a_broken_response_has_no_body() {
        check("HTTP/1.1 503 Busy\r\nContent-Length: 2\r\n\r\nno", Err(HttpError::Status(503)));
        check("HTTP/1.1 302 Found\r\n\r\n", Err(HttpError::Status(302)));
        check("-ERR unknown command\r\n", Err(HttpError::Head(httparse::Error::Version)));
        check(&format!("{OK}Content-Length: 3\r\n\r\nab"), Err(HttpError::Incomplete));
        check(&format!("{OK}Content-Length: -1\r\n\r\n"), Err(HttpError::Length));
        let chunked = format!("{OK}Transfer-Encoding: chunked\r\n\r\n");
        check(&format!("{chunked}1\r\nabc\r\n"), Err(HttpError::Length));
        check(&format!("{chunked}ffffffffffffffff\r\nab"), Err(HttpError::Incomplete));
    }
}
