//! The number of clients, which may depend on the number of replicas.

use std::fmt;
use std::str::FromStr;

use engine::config::test::{CLIENTS_MAX, NODES_MAX};
use record::text::quantity::Count;
use serde::{Serialize, Serializer};

use super::SettingsError;

/// A number of clients.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Concurrency {
    Clients(u64),
    PerNode(u64),
}

/// A string that is not a number of clients.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0} is not a number of clients from 1 to {CLIENTS_MAX}, or a multiple of the replicas such as 2n")]
pub struct InvalidConcurrency(String);

impl FromStr for Concurrency {
    type Err = InvalidConcurrency;

    fn from_str(text: &str) -> Result<Self, InvalidConcurrency> {
        let concurrency = match text.strip_suffix('n') {
            Some("") => Some(Self::PerNode(1)),
            Some(number) => number.parse().ok().map(Self::PerNode),
            None => text.parse().ok().map(Self::Clients),
        };
        concurrency.ok_or_else(|| InvalidConcurrency(text.to_owned()))
    }
}

impl Concurrency {
    pub(super) fn of(self, nodes: Count<NODES_MAX>) -> Result<Count<CLIENTS_MAX>, SettingsError> {
        let clients = match self {
            Self::Clients(clients) => Some(clients),
            Self::PerNode(clients) => clients.checked_mul(nodes.get()),
        };
        let count = clients.and_then(|clients| i64::try_from(clients).ok()?.try_into().ok());
        count.ok_or_else(|| {
            SettingsError::of_value("concurrency", &self, &InvalidConcurrency(self.to_string()))
        })
    }
}

impl fmt::Display for Concurrency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Clients(clients) => write!(f, "{clients}"),
            Self::PerNode(clients) => write!(f, "{clients}n"),
        }
    }
}

impl Serialize for Concurrency {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}
