//! An entry of `tests`: a shell command that tests the system, and when it runs.

use std::fmt;

use contract::test_commands::CommandKind;
use serde::de::value::MapAccessDeserializer;
use serde::de::{Error, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};

/// A test command of a manifest. A plain string is a serial driver.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields, remote = "Self")]
pub struct TestEntry {
    /// `None` for the command of a service whose `lifetime` is `test`.
    pub run: Option<String>,
    #[serde(default = "serial_driver")]
    pub kind: CommandKind,
    /// The exit codes with which it says that it could not test anything, for example because a server was down.
    #[serde(default)]
    pub inconclusive: Vec<u8>,
}

impl TestEntry {
    /// Runs the command of its service.
    pub(super) const OF_SERVICE: Self = Self { run: None, kind: serial_driver(), inconclusive: Vec::new() };

    /// Why it is not allowed under this `name`.
    pub(super) fn first_error(&self, name: &str) -> Option<String> {
        let is_plain = |char: char| char.is_alphanumeric() || "._-".contains(char);
        if name.is_empty() || NAME_BYTES_MAX < name.len() || !name.chars().all(is_plain) {
            Some(format!(
                "{name:?} is not a name for a test: use up to {NAME_BYTES_MAX} letters, digits, `.`, `_` and `-`"
            ))
        } else if self.run.as_ref().is_some_and(|run| run.trim().is_empty()) {
            Some(format!("the command of the test {name} is empty"))
        } else if self.inconclusive.contains(&0) {
            Some(format!("the exit code 0 of the test {name} cannot be inconclusive: it means success"))
        } else {
            None
        }
    }
}

/// The name becomes part of the name of a file.
const NAME_BYTES_MAX: usize = 100;

const fn serial_driver() -> CommandKind {
    CommandKind::SerialDriver
}

impl<'de> Deserialize<'de> for TestEntry {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(CommandOrTable)
    }
}

struct CommandOrTable;

impl<'de> Visitor<'de> for CommandOrTable {
    type Value = TestEntry;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a command, or a table such as { run = \"./check\", kind = \"eventually\" }")
    }

    fn visit_str<E: Error>(self, run: &str) -> Result<TestEntry, E> {
        Ok(TestEntry { run: Some(run.to_owned()), ..TestEntry::OF_SERVICE })
    }

    fn visit_map<A: MapAccess<'de>>(self, table: A) -> Result<TestEntry, A::Error> {
        TestEntry::deserialize(MapAccessDeserializer::new(table))
    }
}
