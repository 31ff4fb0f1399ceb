//! What an image says about how to run it.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use serde::{Deserialize, Deserializer, Serialize};

use super::invalid;
use crate::container::SHELL;

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
pub(crate) struct Config {
    #[serde(deserialize_with = "or_default")]
    pub(crate) entrypoint: Vec<String>,
    #[serde(deserialize_with = "or_default")]
    pub(crate) cmd: Vec<String>,
    /// Each is `NAME=VALUE`.
    #[serde(deserialize_with = "or_default")]
    pub(crate) env: Vec<String>,
    #[serde(deserialize_with = "or_default")]
    pub(crate) working_dir: String,
    #[serde(deserialize_with = "or_default")]
    pub(crate) user: String,
    /// The values mean nothing.
    #[serde(deserialize_with = "or_default")]
    pub(crate) volumes: BTreeMap<String, serde_json::Value>,
    #[serde(deserialize_with = "or_default")]
    pub(crate) stop_signal: String,
    #[serde(deserialize_with = "or_default")]
    healthcheck: Healthcheck,
    /// What runs a health check of the form `CMD-SHELL`.
    #[serde(deserialize_with = "or_default")]
    shell: Vec<String>,
    /// Each key is like `5432/tcp`. The values mean nothing.
    #[serde(deserialize_with = "or_default")]
    exposed_ports: BTreeMap<String, serde_json::Value>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct Healthcheck {
    #[serde(deserialize_with = "or_default")]
    test: Vec<String>,
    /// In nanoseconds. 0 stands for the default.
    #[serde(deserialize_with = "or_default")]
    timeout: i64,
}

#[derive(Deserialize)]
struct File {
    config: Option<Config>,
}

impl Config {
    pub(super) fn parse(bytes: &[u8]) -> io::Result<Self> {
        let file: File = serde_json::from_slice(bytes)
            .map_err(|error| invalid(format!("its configuration is invalid: {error}")))?;
        Ok(file.config.unwrap_or_default())
    }

    /// The program and the arguments of the health check `test`, or else of its own.
    pub(crate) fn health_check(&self, test: Option<&[String]>) -> Option<Vec<String>> {
        let default_shell = [SHELL, "-c"].map(str::to_owned);
        let shell = if self.shell.is_empty() { &default_shell[..] } else { &self.shell };
        match test.unwrap_or(&self.healthcheck.test).split_first()? {
            (_, []) => None,
            (form, words) if form == "CMD" => Some(words.to_vec()),
            (form, words) if form == "CMD-SHELL" => Some([shell, words].concat()),
            _ => None,
        }
    }

    pub(crate) fn health_timeout(&self) -> Option<Duration> {
        let nanoseconds = self.healthcheck.timeout;
        (0 < nanoseconds).then(|| Duration::from_nanos(nanoseconds.unsigned_abs()))
    }

    pub(crate) fn tcp_ports(&self) -> impl Iterator<Item = u16> {
        self.exposed_ports.keys().filter_map(|port| port.trim_end_matches("/tcp").parse().ok())
    }
}

/// Go writes `null` for an empty list.
fn or_default<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(
    deserializer: D,
) -> Result<T, D::Error> {
    Ok(Option::deserialize(deserializer)?.unwrap_or_default())
}
