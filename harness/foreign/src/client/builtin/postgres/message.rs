//! Builds requests and reads replies with `postgres-protocol`.

use std::io;

use bytes::BytesMut;
use fallible_iterator::FallibleIterator;
use postgres_protocol::IsNull;
use postgres_protocol::message::backend::{DataRowBody, ErrorResponseBody, Header, Message};
use postgres_protocol::message::frontend;

use crate::client::builtin::connection::REPLY_BYTES_MAX;
use crate::http::{Parsed, Stream};

#[derive(Debug, Default)]
pub(super) struct SqlError {
    /// The SQLSTATE.
    pub(super) code: String,
    pub(super) message: String,
    /// Whether the server closes the connection after it.
    pub(super) is_fatal: bool,
}

#[derive(Debug, thiserror::Error)]
#[error("the reply is not in the protocol of PostgreSQL")]
pub(in crate::client::builtin) struct NotPostgres;

impl From<io::Error> for NotPostgres {
    fn from(_: io::Error) -> Self {
        Self
    }
}

/// Parse, Bind, Execute and Sync for an unnamed statement, with parameters and results as text.
pub(super) fn query(sql: &str, parameters: &[&str], request: &mut BytesMut) -> io::Result<()> {
    let as_text = |parameter: &&str, request: &mut BytesMut| {
        request.extend_from_slice(parameter.as_bytes());
        Ok(IsNull::No)
    };
    frontend::parse("", sql, [], request)?;
    frontend::bind("", "", [], parameters, as_text, [], request)
        .map_err(|_| io::Error::other("a parameter is too long"))?;
    frontend::execute("", 0, request)?;
    frontend::sync(request);
    Ok(())
}

/// The message at the beginning of `received`, if it is complete.
pub(in crate::client::builtin) fn parse(
    received: &[u8],
    _: Stream,
) -> Result<Option<Parsed<Message>>, NotPostgres> {
    let Some(header) = Header::parse(received)? else { return Ok(None) };
    // The length does not count the tag.
    let bytes = 1 + header.len() as usize;
    if REPLY_BYTES_MAX < bytes {
        return Err(NotPostgres);
    }
    let Some(whole) = received.get(..bytes) else { return Ok(None) };
    Ok(Message::parse(&mut whole.into())?.map(|message| Parsed { message, bytes }))
}

/// `None` if it is null.
pub(super) fn first_column(row: &DataRowBody) -> Result<Option<Vec<u8>>, NotPostgres> {
    let column = row.ranges().next()?.ok_or(NotPostgres)?;
    Ok(column.map(|range| row.buffer()[range].to_vec()))
}

pub(super) fn error(response: &ErrorResponseBody) -> Result<SqlError, NotPostgres> {
    let mut error = SqlError { is_fatal: true, ..SqlError::default() };
    let mut fields = response.fields();
    while let Some(field) = fields.next()? {
        let text = String::from_utf8_lossy(field.value_bytes()).into_owned();
        match field.type_() {
            b'C' => error.code = text,
            b'M' => error.message = text,
            // Both give the severity, and S may be translated.
            b'S' | b'V' if text == "ERROR" => error.is_fatal = false,
            _ => {}
        }
    }
    Ok(error)
}
