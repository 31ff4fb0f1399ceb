//! Reads the TOML of a manifest, and knows the line of each key.
//!
//! The keys of a service stand either at the top level or in tables below `services`. The schema says which keys those are.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::LazyLock;

use contract::user_file::ManifestError;
use nemesis_policy::{TomlError, UnknownName};
use serde::de::DeserializeOwned;
use toml::Spanned;
use toml::de::{DeTable, DeValue, Deserializer};

use super::{Manifest, SCHEMA, Service, missing, naming};

const SERVICES: &str = "services";

static KEYS: LazyLock<Keys> = LazyLock::new(Keys::from_schema);

/// A manifest whose values have not been checked yet.
pub(super) struct Document<'a> {
    pub(super) manifest: Manifest,
    source: Source<'a>,
}

/// The text of a manifest.
struct Source<'a> {
    file: &'a str,
    text: &'a str,
    /// The line of each key, and of each `key.setting` in it, by the name of its service.
    lines: BTreeMap<(Option<String>, String), usize>,
}

/// The keys that a manifest can have.
struct Keys {
    /// Those of the top level, which include most keys of a service.
    of_top_level: Vec<String>,
    of_service: Vec<String>,
}

pub(crate) fn is_key_of_service(key: &str) -> bool {
    KEYS.of_service.iter().any(|known| known == key)
}

impl<'a> Document<'a> {
    pub(super) fn read(file: &'a str, text: &'a str) -> Result<Self, ManifestError> {
        let mut source = Source { file, text, lines: BTreeMap::new() };
        let mut table = DeTable::parse(text).map_err(|error| source.explain(&error, None))?.into_inner();
        source.check_keys(None, &table, &KEYS.of_top_level)?;
        let named = table.remove(SERVICES);
        let (of_service, of_system): (DeTable<'_>, DeTable<'_>) =
            table.into_iter().partition(|(key, _)| is_key_of_service(key.get_ref()));
        let services = match named {
            None => vec![source.deserialize(None, of_service)?],
            Some(named) => {
                if let Some(key) = of_service.keys().next() {
                    let message =
                        format!("with `services`, the key {:?} belongs to one of them", key.get_ref());
                    return Err(source.error_at(key.span(), message));
                }
                source.services(named)?
            }
        };
        let manifest = Manifest { services, ..source.deserialize(None, of_system)? };
        Ok(Self { manifest, source })
    }

    /// The line that sets `key`, in `service` or else at the top level.
    pub(super) fn line(&self, service: Option<&Service>, key: &str) -> Option<usize> {
        let name = service.and_then(|service| service.name.clone());
        self.source.lines.get(&(name, key.to_owned())).copied()
    }

    pub(super) fn error(&self, service: Option<&Service>, key: &str, message: String) -> ManifestError {
        let name = service.and_then(|service| service.name.as_deref());
        self.source.error(name, self.line(service, key), message)
    }
}

impl Source<'_> {
    /// The services in the order of the file.
    fn services(&mut self, named: Spanned<DeValue<'_>>) -> Result<Vec<Service>, ManifestError> {
        let span = named.span();
        let mut tables = Vec::from_iter(self.table(named)?);
        if tables.is_empty() {
            return Err(
                self.error_at(span, "`services` is empty: add a table such as [services.db]".to_owned())
            );
        }
        tables.sort_by_key(|(name, _)| name.span().start);
        let mut services = Vec::new();
        for (name, table) in tables {
            let table = self.table(table)?;
            self.check_keys(Some(name.get_ref()), &table, &KEYS.of_service)?;
            let mut service: Service = self.deserialize(Some(name.get_ref()), table)?;
            service.name = Some(name.into_inner().into_owned());
            service.list_own_test();
            services.push(service);
        }
        naming::assign(&mut services);
        Ok(services)
    }

    fn table<'a>(&self, value: Spanned<DeValue<'a>>) -> Result<DeTable<'a>, ManifestError> {
        let span = value.span();
        let DeValue::Table(table) = value.into_inner() else {
            return Err(self.error_at(span, "each service is a table, such as [services.db]".to_owned()));
        };
        Ok(table)
    }

    /// Refuses an unknown key, and notes the lines of the others.
    fn check_keys(
        &mut self,
        service: Option<&str>,
        table: &DeTable<'_>,
        known: &[String],
    ) -> Result<(), ManifestError> {
        for (key, value) in table {
            let name = key.get_ref().to_string();
            if !known.contains(&name) {
                let message = if KEYS.of_top_level.contains(&name) {
                    format!("the key {name:?} belongs to the whole system: move it above the first service")
                } else if KEYS.of_service.contains(&name) {
                    format!("the key {name:?} belongs to one of several services, such as [services.db]")
                } else {
                    UnknownName::new("key", &name, known.to_vec()).to_string()
                };
                return Err(self.error_at(key.span(), message));
            }
            if let Some(settings) = value.get_ref().as_table() {
                for setting in settings.keys() {
                    let dotted = format!("{name}.{}", setting.get_ref());
                    self.lines.insert((service.map(str::to_owned), dotted), self.line_at(setting.span()));
                }
            }
            self.lines.insert((service.map(str::to_owned), name), self.line_at(key.span()));
        }
        Ok(())
    }

    fn deserialize<T: DeserializeOwned>(
        &self,
        service: Option<&str>,
        table: DeTable<'_>,
    ) -> Result<T, ManifestError> {
        T::deserialize(Deserializer::from(Spanned::new(0..0, table)))
            .map_err(|error| self.explain(&error, service))
    }

    /// Turns an error of the TOML parser into a sentence that says what to write.
    fn explain(&self, error: &toml::de::Error, service: Option<&str>) -> ManifestError {
        if error.message().starts_with("missing field") {
            return self.error(service, None, missing(error.message().split('`').nth(1).unwrap_or_default()));
        }
        let TomlError { line, message } = TomlError::of(self.text, error);
        self.error(service, line, message)
    }

    fn error_at(&self, span: Range<usize>, message: String) -> ManifestError {
        self.error(None, Some(self.line_at(span)), message)
    }

    /// Without a line, the message names the service.
    fn error(&self, service: Option<&str>, line: Option<usize>, message: String) -> ManifestError {
        let message = match (service, line) {
            (Some(service), None) => format!("in the service {service:?}, {message}"),
            (None, None) | (_, Some(_)) => message,
        };
        ManifestError { file: self.file.to_owned(), line, message }
    }

    fn line_at(&self, span: Range<usize>) -> usize {
        1 + self.text.get(..span.start).unwrap_or_default().matches('\n').count()
    }
}

impl Keys {
    fn from_schema() -> Self {
        let schema: serde_json::Value = serde_json::from_str(SCHEMA).expect("the schema is JSON");
        let keys = |object: &serde_json::Value| {
            object["properties"].as_object().expect("it has properties").keys().cloned().collect()
        };
        Self { of_top_level: keys(&schema), of_service: keys(&schema["$defs"]["service"]) }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// The parser lists them, each in backticks, after an unknown one.
    fn fields<T: DeserializeOwned>() -> BTreeSet<String> {
        let error = toml::from_str::<T>("unknown = 1").err().expect("it is refused");
        error.message().split('`').skip(3).step_by(2).map(str::to_owned).collect()
    }

    #[test]
    fn every_key_is_known_and_described_to_editors() {
        assert_eq!(fields::<Service>(), KEYS.of_service.iter().cloned().collect());
        let of_system = KEYS.of_top_level.iter().filter(|key| {
            !KEYS.of_service.contains(key) && ![SERVICES, "compose", "test-service"].contains(&key.as_str())
        });
        assert_eq!(fields::<Manifest>(), of_system.cloned().collect());
    }
}
