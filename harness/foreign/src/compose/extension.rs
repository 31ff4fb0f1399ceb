//! What tribunal needs beyond a Compose file: keys of a manifest, under `x-tribunal` or in a file beside it.

use std::path::Path;

use contract::user_file::ManifestError;
use nemesis_policy::TomlError;
use toml::de::DeTable;
use toml::{Table, Value};

use super::draft::{Key, Origin, read_text};
use super::yaml::{self, Node};

/// The key of the Compose file that holds them.
pub(super) const KEY: &str = "x-tribunal";

/// The key with which a manifest names its Compose file.
const COMPOSE: &str = "compose";

const SERVICES: &str = "services";

#[derive(Debug, Default)]
pub(super) struct Extension {
    /// Those of the whole system, and those for every service of the main role.
    pub(super) keys: Vec<Key>,
    pub(super) sections: Vec<Section>,
}

/// The keys for one service, or for all of a role.
#[derive(Debug)]
pub(super) struct Section {
    pub(super) name: String,
    pub(super) origin: Origin,
    pub(super) keys: Vec<Key>,
}

impl Extension {
    /// The `x-tribunal` at the top level of a Compose file.
    pub(super) fn of_project(node: &Node) -> Result<Self, ManifestError> {
        let mut extension = Self { keys: keys(node)?, sections: Vec::new() };
        extension.keys.retain(|key| key.name != SERVICES);
        for entry in node.entries_of(SERVICES)? {
            extension.sections.push(Section::of(&entry.key, &entry.node)?);
        }
        Ok(extension)
    }

    /// The manifest at `path`.
    pub(super) fn of_manifest(path: &Path) -> Result<Self, ManifestError> {
        let text = read_text(path)?;
        let file = Origin::file(path);
        let invalid = |error: toml::de::Error| {
            let TomlError { line, message } = TomlError::of(&text, &error);
            Origin { line, ..file.clone() }.error(message)
        };
        let located = DeTable::parse(&text).map_err(invalid)?.into_inner();
        let mut table: Table = text.parse().map_err(invalid)?;
        let origin = |path: &[&str]| {
            offset(&located, path)
                .map_or(file.clone(), |offset| file.at(1 + text[..offset].matches('\n').count()))
        };
        let keys = |table: Table, parents: &[&str]| -> Vec<Key> {
            let key = |(name, value): (String, Value)| Key {
                origin: origin(&[parents, &[&name]].concat()),
                name,
                value,
            };
            table.into_iter().map(key).collect()
        };
        let as_table = |value: Value, path: &[&str]| match value {
            Value::Table(table) => Ok(table),
            _ => Err(origin(path).error("each service is a table, such as [services.db]")),
        };
        table.remove(COMPOSE);
        let services = table.remove(SERVICES).map(|services| as_table(services, &[SERVICES])).transpose()?;
        let mut sections = Vec::new();
        for (name, section) in services.unwrap_or_default() {
            let path = [SERVICES, &name];
            sections.push(Section {
                origin: origin(&path),
                keys: keys(as_table(section, &path)?, &path),
                name,
            });
        }
        Ok(Self { keys: keys(table, &[]), sections })
    }
}

impl Section {
    pub(super) fn of(name: &str, node: &Node) -> Result<Self, ManifestError> {
        Ok(Self { name: name.to_owned(), origin: node.origin.clone(), keys: keys(node)? })
    }
}

/// The Compose files that a manifest names.
pub(super) enum Named {
    /// With the files that Docker merges into it.
    WithOverrides(String),
    Exactly(Vec<String>),
}

/// The files that the manifest `text` names, even if it has an error elsewhere.
pub(super) fn compose_files(text: &str) -> Option<Named> {
    let (table, _) = DeTable::parse_recoverable(text);
    let value = table.get_ref().get(COMPOSE)?.get_ref();
    let Some(items) = value.as_array() else { return Some(Named::WithOverrides(value.as_str()?.to_owned())) };
    items
        .iter()
        .map(|item| item.get_ref().as_str().map(str::to_owned))
        .collect::<Option<_>>()
        .map(Named::Exactly)
}

/// Where the key at the end of `path` stands.
fn offset(table: &DeTable<'_>, path: &[&str]) -> Option<usize> {
    let (first, rest) = path.split_first()?;
    let (key, value) = table.get_key_value(*first)?;
    if rest.is_empty() { Some(key.span().start) } else { offset(value.get_ref().as_table()?, rest) }
}

fn keys(node: &Node) -> Result<Vec<Key>, ManifestError> {
    let key = |entry: &yaml::Entry| {
        Ok(Key { name: entry.key.clone(), value: value(&entry.node)?, origin: entry.origin.clone() })
    };
    node.entries()?.iter().map(key).collect()
}

fn value(node: &Node) -> Result<Value, ManifestError> {
    Ok(match &node.value {
        yaml::Value::Null => return Err(node.origin.error("this key has no value")),
        yaml::Value::Bool(value) => Value::Boolean(*value),
        yaml::Value::Integer(value) => {
            Value::Integer(i64::try_from(*value).map_err(|_| node.origin.error("this number is too large"))?)
        }
        yaml::Value::Float(value) => Value::Float(*value),
        yaml::Value::Text(text) => Value::String(text.clone()),
        yaml::Value::List(items) => Value::Array(items.iter().map(value).collect::<Result<_, _>>()?),
        yaml::Value::Map(_) => {
            Value::Table(keys(node)?.into_iter().map(|key| (key.name, key.value)).collect())
        }
    })
}
