//! Converts the health check of a service.
//!
//! Its interval matters: a server that initialises its data may look healthy for a moment, before Docker has made its first check.

use std::time::Duration;

use contract::user_file::ManifestError;
use nemesis_policy::span::Span;
use toml::{Table, Value};

use super::yaml::{self, Node};

/// Docker's default for `start_interval`. Its default for `interval` would delay every run by 30 s.
const INTERVAL_DEFAULT: Duration = Duration::from_secs(5);

/// Who waits until a service is healthy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Waiting {
    OnlyTheLoad,
    OtherServices,
}

/// The value of `healthcheck` in the manifest. `check` is null if the service has only that of its image.
pub(super) fn convert(check: &Node, waiting: Waiting) -> Result<Value, ManifestError> {
    check.only_keys(&[
        "test",
        "disable",
        "interval",
        "timeout",
        "retries",
        "start_period",
        "start_interval",
    ])?;
    let test = check.get("test").map(test).transpose()?;
    if check.get("disable").map_or(Ok(false), Node::flag)?
        || test.as_ref().is_some_and(|words| words[0] == "NONE")
    {
        return Ok(false.into());
    }
    let stated = if time(check, "start_period")?.is_some() {
        Some(time(check, "start_interval")?.unwrap_or(INTERVAL_DEFAULT))
    } else {
        time(check, "interval")?
    };
    let interval = match waiting {
        Waiting::OtherServices => Some(stated.unwrap_or(INTERVAL_DEFAULT)),
        Waiting::OnlyTheLoad => stated.map(|interval| interval.min(INTERVAL_DEFAULT)),
    };
    let mut table = Table::from_iter(test.map(|words| ("test".to_owned(), words.into())));
    for (key, time) in [("interval", interval), ("timeout", time(check, "timeout")?)] {
        table.extend(time.map(|time| (key.to_owned(), Span(time).to_string().into())));
    }
    Ok(table.into())
}

fn test(node: &Node) -> Result<Vec<String>, ManifestError> {
    let words = match node.value {
        yaml::Value::List(_) => node.texts()?,
        _ => vec!["CMD-SHELL".to_owned(), node.text()?],
    };
    match words.split_first().map(|(form, rest)| (form.as_str(), rest)) {
        Some(("NONE", _) | ("CMD" | "CMD-SHELL", [_, ..])) => Ok(words),
        _ => Err(node.origin.error("`test` is a string, or a list of CMD or CMD-SHELL and a command")),
    }
}

/// `None` if it is missing or zero, which both stand for the default.
fn time(check: &Node, key: &str) -> Result<Option<Duration>, ManifestError> {
    let Some(node) = check.get(key) else { return Ok(None) };
    let text = node.text()?;
    if text == "0" {
        return Ok(None);
    }
    let Span(time) =
        text.parse().map_err(|_| node.origin.error(format!("{text:?} is not a duration, such as 1m30s")))?;
    Ok(if time.is_zero() { None } else { Some(time) })
}
