//! The values of settings in files. They are spelt as on the command line, and a number may stand with or without quotes.

use std::fmt::Display;
use std::str::FromStr;
use std::time::Duration;

use nemesis_policy::span::Span;
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

pub(super) fn parsed<'de, D: Deserializer<'de>, T: FromStr<Err: Display>>(
    deserializer: D,
) -> Result<Option<T>, D::Error> {
    read(deserializer, str::parse)
}

pub(super) fn duration<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Duration>, D::Error> {
    read(deserializer, record::text::duration::parse)
}

pub(super) fn tcp_rto_max<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Duration>, D::Error> {
    read(deserializer, parse_tcp_rto_max)
}

pub(super) fn write_duration<S: Serializer>(
    span: &Option<Duration>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    span.map(|span| Span(span).to_string()).serialize(serializer)
}

/// Parses a duration that the kernel accepts as TCP's maximum retransmission timeout.
pub(super) fn parse_tcp_rto_max(text: &str) -> Result<Duration, String> {
    let bounds = Duration::from_secs(1)..=Duration::from_mins(2);
    let span = record::text::duration::parse(text).map_err(|error| error.to_string())?;
    if bounds.contains(&span) { Ok(span) } else { Err("it must be from 1s to 2m".to_owned()) }
}

fn read<'de, D: Deserializer<'de>, T, E: Display>(
    deserializer: D,
    parse: impl Fn(&str) -> Result<T, E>,
) -> Result<Option<T>, D::Error> {
    let text = match Value::deserialize(deserializer)? {
        Value::Null => return Ok(None),
        Value::String(text) => text,
        number => number.to_string(),
    };
    parse(&text).map(Some).map_err(D::Error::custom)
}
