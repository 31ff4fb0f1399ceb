//! Parses RESP, the format of Redis's commands and replies, for captures and for the built-in client.

use memchr::memchr;

/// How deeply arrays may be nested.
const DEPTH_MAX: usize = 12;

#[derive(Debug, Clone, Copy)]
pub enum Version {
    Two,
    /// It includes version 2.
    Three,
}

#[derive(Debug)]
pub enum Item<'a> {
    Null,
    Integer(i64),
    /// Also a boolean, or a number that is no integer of 64 bits.
    Simple(&'a [u8]),
    Bulk(&'a [u8]),
    Error(&'a [u8]),
    /// Also a set, a push, or the keys and values of a map.
    Array(Vec<Item<'a>>),
}

#[derive(Debug, thiserror::Error)]
pub enum RespError {
    #[error("the reply is incomplete")]
    Incomplete,
    #[error("the reply is not in the protocol of Redis")]
    Invalid,
}

impl Version {
    /// The bytes with which an item can begin.
    const fn kinds(self) -> &'static [u8] {
        match self {
            Self::Two => b"+-:$*",
            Self::Three => b"+-:$*_#,(!=%~>",
        }
    }
}

/// Removes the first item from `rest`.
pub fn take_item<'a>(rest: &mut &'a [u8], version: Version) -> Result<Item<'a>, RespError> {
    take_nested(rest, version, 0)
}

fn take_nested<'a>(rest: &mut &'a [u8], version: Version, depth: usize) -> Result<Item<'a>, RespError> {
    let kind = *rest.split_off_first().ok_or(RespError::Incomplete)?;
    if !version.kinds().contains(&kind) || DEPTH_MAX < depth {
        return Err(RespError::Invalid);
    }
    let line_bytes = memchr(b'\n', rest).ok_or(RespError::Incomplete)? + 1;
    let line = take_line(rest, line_bytes)?;
    Ok(match kind {
        b'+' | b',' | b'(' | b'#' => Item::Simple(line),
        b'-' => Item::Error(line),
        b':' => Item::Integer(integer(line)?),
        _ if kind == b'_' || line == b"-1" => Item::Null,
        b'$' | b'=' => Item::Bulk(take_line(rest, length(line)? + 2)?),
        b'!' => Item::Error(take_line(rest, length(line)? + 2)?),
        _ => {
            let count = if kind == b'%' { 2 * length(line)? } else { length(line)? };
            Item::Array((0..count).map(|_| take_nested(rest, version, depth + 1)).collect::<Result<_, _>>()?)
        }
    })
}

/// Removes `bytes` that end with CRLF, and returns them without it.
fn take_line<'a>(rest: &mut &'a [u8], bytes: usize) -> Result<&'a [u8], RespError> {
    rest.split_off(..bytes).ok_or(RespError::Incomplete)?.strip_suffix(b"\r\n").ok_or(RespError::Invalid)
}

fn length(line: &[u8]) -> Result<usize, RespError> {
    u32::try_from(integer(line)?).map(|length| length as usize).map_err(|_| RespError::Invalid)
}

fn integer(line: &[u8]) -> Result<i64, RespError> {
    str::from_utf8(line).ok().and_then(|digits| digits.parse().ok()).ok_or(RespError::Invalid)
}
