//! How a node asks its server something: with a shell command, or with a request that needs no program.

use std::fmt;
use std::marker::PhantomData;

use regex_lite::Regex;
use serde::de::value::MapAccessDeserializer;
use serde::de::{Error, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};

use super::request::Request;
use super::{CommandLine, LogRoles, Pattern, Primary, Time, missing};
use crate::template::Template;

/// What a node does repeatedly to learn the state of its server.
#[derive(Debug, Clone)]
pub enum Probe {
    /// It succeeds with the exit code 0.
    Command(CommandLine),
    Request(Request),
}

/// A probe that answers yes or no.
#[derive(Debug, Clone)]
pub struct Check {
    pub probe: Probe,
    /// What its output must contain: a regular expression that may have placeholders.
    pub pattern: Option<String>,
}

/// The keys of the tables in `ready`, `primary` and `values`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Table {
    command: Option<CommandLine>,
    tcp: Option<String>,
    send: Option<String>,
    http: Option<String>,
    body: Option<String>,
    pub(super) pattern: Option<String>,
    pub(super) every: Option<Time>,
    gained: Option<Pattern>,
    lost: Option<Pattern>,
}

/// What a manifest gives as a string or as a [`Table`]. An untagged enum would hide why either is refused.
pub(super) trait TextOrTable: Sized {
    /// Describes both forms.
    const EXPECTED: &str;

    fn from_text(text: &str) -> Result<Self, String>;

    fn from_table(table: Table) -> Result<Self, String>;

    fn read<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(EitherForm(PhantomData))
    }
}

struct EitherForm<T>(PhantomData<T>);

impl Probe {
    pub(super) const fn command(&self) -> Option<&CommandLine> {
        match self {
            Self::Command(command) => Some(command),
            Self::Request(_) => None,
        }
    }

    pub(super) const fn request(&self) -> Option<&Request> {
        match self {
            Self::Command(_) => None,
            Self::Request(request) => Some(request),
        }
    }
}

impl Check {
    /// Its pattern on the node of `template`.
    pub(crate) fn pattern_on(&self, template: &Template) -> Result<Option<Pattern>, String> {
        let compile = |text: &String| {
            let regex = Regex::new(&template.fill_pattern(text));
            regex.map(Pattern).map_err(|error| format!("{text:?} is not a regular expression: {error}"))
        };
        self.pattern.as_ref().map(compile).transpose()
    }
}

impl Table {
    pub(super) fn probe(&self) -> Result<Probe, String> {
        if self.gained.is_some() || self.lost.is_some() {
            return Err("`gained` and `lost` belong to `primary`, without other keys".to_owned());
        }
        if self.send.is_some() && self.tcp.is_none() {
            return Err("`send` belongs to `tcp`; an HTTP request has a `body`".to_owned());
        }
        if self.body.is_some() && self.http.is_none() {
            return Err("`body` belongs to `http`; `tcp` has a text to `send`".to_owned());
        }
        match (self.command.clone(), self.tcp.clone(), self.http.clone()) {
            (Some(command), None, None) if command.is_empty() => Err("the command is empty".to_owned()),
            (Some(command), None, None) => Ok(Probe::Command(command)),
            (None, Some(address), None) => {
                Ok(Probe::Request(Request::Tcp { address, send: self.send.clone() }))
            }
            (None, None, Some(url)) => Ok(Probe::Request(Request::Http { url, body: self.body.clone() })),
            _ => Err("a probe has exactly one of the keys `http`, `tcp` and `command`".to_owned()),
        }
    }
}

impl TextOrTable for Check {
    const EXPECTED: &str = "a command, or a table such as { http = \"http://{ip}:7000/health\" }";

    fn from_text(text: &str) -> Result<Self, String> {
        Ok(Self { probe: Probe::Command(CommandLine::Shell(text.to_owned())), pattern: None })
    }

    fn from_table(table: Table) -> Result<Self, String> {
        if table.every.is_some() {
            return Err("`every` belongs to the probes of `values`".to_owned());
        }
        Ok(Self { probe: table.probe()?, pattern: table.pattern })
    }
}

impl TextOrTable for Primary {
    const EXPECTED: &str = "a command, a table such as { http = \"http://{ip}:7000/role\", pattern = \"leader\" }, or two \
                            patterns of log lines, such as { gained = \"became leader\", lost = \"became follower\" }";

    fn from_text(text: &str) -> Result<Self, String> {
        Check::from_text(text).map(Self::Check)
    }

    fn from_table(table: Table) -> Result<Self, String> {
        let Table {
            command: None,
            tcp: None,
            send: None,
            http: None,
            body: None,
            pattern: None,
            every: None,
            gained,
            lost,
        } = table
        else {
            return Check::from_table(table).map(Self::Check);
        };
        let gained = gained.ok_or_else(|| missing("gained"))?;
        let lost = lost.ok_or_else(|| missing("lost"))?;
        Ok(Self::Log(LogRoles { gained, lost }))
    }
}

impl<'de> Deserialize<'de> for Check {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::read(deserializer)
    }
}

impl<'de> Deserialize<'de> for Primary {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::read(deserializer)
    }
}

impl<'de, T: TextOrTable> Visitor<'de> for EitherForm<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(T::EXPECTED)
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<T, E> {
        T::from_text(text).map_err(E::custom)
    }

    fn visit_map<A: MapAccess<'de>>(self, table: A) -> Result<T, A::Error> {
        T::from_table(Table::deserialize(MapAccessDeserializer::new(table))?).map_err(Error::custom)
    }
}
