//! A manifest that is being put together, in which each key knows the line that it came from.

use std::fs::File;
use std::io::Read;
use std::path::Path;
use std::rc::Rc;

use contract::user_file::ManifestError;
use toml::Value;

/// The largest Compose file, and the largest file of variables.
const FILE_BYTES_MAX: u64 = 4 << 20;

/// The most errors that one message lists.
const ERRORS_MAX: usize = 30;

#[derive(Debug)]
pub(super) struct Draft {
    pub(super) system: Keys,
    /// In the order of the Compose file.
    pub(super) services: Vec<ServiceDraft>,
    pub(super) notes: Vec<String>,
    /// From the environment and from files of variables.
    pub(super) private_variables: Vec<(String, String)>,
}

#[derive(Debug)]
pub(super) struct ServiceDraft {
    pub(super) name: String,
    pub(super) origin: Origin,
    pub(super) keys: Keys,
}

/// The keys of one table, in the order in which they were set.
#[derive(Debug, Default)]
pub(super) struct Keys(Vec<Key>);

#[derive(Debug, Clone)]
pub(super) struct Key {
    pub(super) name: String,
    pub(super) value: Value,
    pub(super) origin: Origin,
}

/// A place in a file of the user's.
#[derive(Debug, Clone)]
pub(super) struct Origin {
    pub(super) file: Rc<str>,
    pub(super) line: Option<usize>,
    /// The directory from which relative paths count.
    pub(super) directory: Rc<Path>,
}

impl Draft {
    /// The manifest, and the origin of each of its lines.
    pub(super) fn render(&self) -> (String, Vec<Origin>) {
        let mut text = String::new();
        let mut origins = Vec::new();
        let mut add = |lines: String, origin: &Origin| {
            origins.extend(lines.split('\n').map(|_| origin.clone()));
            text.push_str(&lines);
            text.push('\n');
        };
        self.system.0.iter().for_each(|key| add(key.line(), &key.origin));
        for service in &self.services {
            add(format!("\n[services.{}]", toml_key(&service.name)), &service.origin);
            service.keys.0.iter().for_each(|key| add(key.line(), &key.origin));
        }
        (text, origins)
    }
}

impl ServiceDraft {
    pub(super) fn role(&self) -> &str {
        self.keys.text("role").unwrap_or(&self.name)
    }

    /// The number of its nodes.
    pub(super) fn count(&self) -> i64 {
        self.keys.get("nodes").and_then(Value::as_integer).unwrap_or(1)
    }

    /// The names of the services that it starts after.
    pub(super) fn dependencies(&self) -> Vec<&str> {
        match self.keys.get("after") {
            Some(Value::Table(stages)) => stages.keys().map(String::as_str).collect(),
            Some(Value::Array(names)) => names.iter().filter_map(Value::as_str).collect(),
            _ => Vec::new(),
        }
    }
}

impl Keys {
    pub(super) fn get(&self, name: &str) -> Option<&Value> {
        self.0.iter().find(|key| key.name == name).map(|key| &key.value)
    }

    pub(super) fn text(&self, name: &str) -> Option<&str> {
        self.get(name)?.as_str()
    }

    pub(super) fn get_mut(&mut self, name: &str) -> Option<&mut Value> {
        self.0.iter_mut().find(|key| key.name == name).map(|key| &mut key.value)
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.get(name).is_some()
    }

    /// The items of the list with this name.
    pub(super) fn items(&self, name: &str) -> &[Value] {
        self.get(name).and_then(Value::as_array).map_or(&[], Vec::as_slice)
    }

    pub(super) fn set(&mut self, name: &str, value: impl Into<Value>, origin: &Origin) {
        self.0.retain(|key| key.name != name);
        self.0.push(Key { name: name.to_owned(), value: value.into(), origin: origin.clone() });
    }

    pub(super) fn set_default(&mut self, name: &str, value: impl Into<Value>, origin: &Origin) {
        if !self.has(name) {
            self.set(name, value, origin);
        }
    }

    /// Adds `item` to the list with this name.
    pub(super) fn push(&mut self, name: &str, item: impl Into<Value>, origin: &Origin) {
        let mut items = self.items(name).to_vec();
        items.push(item.into());
        self.set(name, items, origin);
    }

    /// Replaces a key, except that variables are added to those that there are.
    pub(super) fn overlay(&mut self, key: &Key) {
        let value = match (self.get(&key.name), &key.value) {
            (Some(Value::Table(old)), Value::Table(new)) if key.name == "env" => {
                Value::Table(old.clone().into_iter().chain(new.clone()).collect())
            }
            (_, new) => new.clone(),
        };
        self.set(&key.name, value, &key.origin);
    }
}

impl Key {
    fn line(&self) -> String {
        format!("{} = {}", toml_key(&self.name), self.value)
    }
}

impl Origin {
    pub(super) fn file(path: &Path) -> Self {
        Self {
            file: path.display().to_string().into(),
            line: None,
            directory: path.parent().unwrap_or(path).into(),
        }
    }

    pub(super) fn at(&self, line: usize) -> Self {
        Self { line: Some(line), ..self.clone() }
    }

    pub(super) fn error(&self, message: impl Into<String>) -> ManifestError {
        ManifestError { file: self.file.to_string(), line: self.line, message: message.into() }
    }

    /// A note about this place.
    pub(super) fn note(&self, message: impl Into<String>) -> String {
        self.error(message).to_string()
    }
}

/// One error that lists all of `errors`, if there are any.
pub(super) fn refuse_all(errors: impl IntoIterator<Item = ManifestError>) -> Result<(), ManifestError> {
    let mut errors = errors.into_iter();
    let Some(first) = errors.next() else { return Ok(()) };
    let mut listed = vec![first.to_string()];
    let mut message = first.message.clone();
    for error in errors.by_ref().take(ERRORS_MAX).map(|error| error.to_string()) {
        // Services can share a key through an anchor.
        if !listed.contains(&error) {
            message += &format!("; {}", error.strip_prefix(&format!("{}, ", first.file)).unwrap_or(&error));
            listed.push(error);
        }
    }
    if let more @ 1.. = errors.count() {
        message += &format!("; and {more} more");
    }
    Err(ManifestError { message, ..first })
}

/// `name` as a key of TOML, in quotes if it needs them.
pub(super) fn toml_key(name: &str) -> String {
    let is_bare = !name.is_empty()
        && name.chars().all(|char| char.is_ascii_alphanumeric() || matches!(char, '-' | '_'));
    if is_bare { name.to_owned() } else { serde_json::Value::from(name).to_string() }
}

/// The text of a file, without a byte order mark and with Unix line endings.
pub(super) fn read_text(path: &Path) -> Result<String, ManifestError> {
    let origin = Origin::file(path);
    let mut bytes = Vec::new();
    File::open(path)
        .and_then(|file| file.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes))
        .map_err(|error| origin.error(format!("cannot be read: {error}")))?;
    if FILE_BYTES_MAX < bytes.len() as u64 {
        return Err(origin.error(format!("it is larger than the limit of {} MiB", FILE_BYTES_MAX >> 20)));
    }
    let text = String::from_utf8(bytes).ok().filter(|text| !text.contains('\0'));
    let text = text.ok_or_else(|| origin.error("its encoding is not UTF-8: save it again as UTF-8"))?;
    Ok(text.trim_start_matches('\u{feff}').replace("\r\n", "\n"))
}
