//! RESP2, the format of Redis's commands and replies.

use serde_json::Value;
use traffic::resp::{self, Item, RespError, Version};

use crate::http::{Parsed, Stream};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::client::builtin) enum Reply {
    Null,
    Integer(i64),
    Text(String),
    Error(String),
    Array(Vec<Reply>),
}

impl Reply {
    fn of(item: Item<'_>) -> Self {
        match item {
            Item::Null => Self::Null,
            Item::Integer(number) => Self::Integer(number),
            Item::Simple(text) | Item::Bulk(text) => Self::Text(String::from_utf8_lossy(text).into_owned()),
            Item::Error(text) => Self::Error(String::from_utf8_lossy(text).into_owned()),
            Item::Array(items) => Self::Array(items.into_iter().map(Self::of).collect()),
        }
    }

    pub(super) fn text(&self) -> Option<&str> {
        if let Self::Text(text) = self { Some(text) } else { None }
    }

    pub(super) fn items(&self) -> Option<&[Self]> {
        if let Self::Array(items) = self { Some(items) } else { None }
    }

    /// The same as JSON, unless it contains an error.
    pub(super) fn value(&self) -> Option<Value> {
        match self {
            Self::Null => Some(Value::Null),
            Self::Integer(number) => Some((*number).into()),
            Self::Text(text) => Some(text.as_str().into()),
            Self::Error(_) => None,
            Self::Array(items) => items.iter().map(Self::value).collect(),
        }
    }
}

pub(super) fn command<S: AsRef<str>>(words: &[S]) -> String {
    let bulk = |word: &S| format!("${}\r\n{}\r\n", word.as_ref().len(), word.as_ref());
    format!("*{}\r\n{}", words.len(), words.iter().map(bulk).collect::<String>())
}

/// The reply at the beginning of `received`, if it is complete.
pub(in crate::client::builtin) fn parse(
    received: &[u8],
    _: Stream,
) -> Result<Option<Parsed<Reply>>, RespError> {
    let mut rest = received;
    match resp::take_item(&mut rest, Version::Two) {
        Ok(item) => Ok(Some(Parsed { message: Reply::of(item), bytes: received.len() - rest.len() })),
        Err(RespError::Incomplete) => Ok(None),
        Err(error @ RespError::Invalid) => Err(error),
    }
}
