//! Replaces `$NAME` and `${NAME:-default}` as Compose does.

use std::collections::{BTreeMap, BTreeSet};

use contract::user_file::ManifestError;

use super::draft::Origin;
use super::yaml::{Node, Value};

/// The deepest nesting of defaults.
const DEPTH_MAX: usize = 32;

/// The most bytes that variables may add to one project.
const INSERTED_BYTES_MAX: usize = 32 << 20;

/// The variables of a project.
#[derive(Debug)]
pub(super) struct Variables {
    values: BTreeMap<String, String>,
    /// Those that were used without a value and without a default.
    unset: BTreeSet<String>,
    /// Those whose values went into the project.
    used: BTreeSet<String>,
    /// Those of the files that `env_file` names.
    of_files: BTreeMap<String, String>,
    inserted_bytes: usize,
}

impl Variables {
    pub(super) const fn new(values: BTreeMap<String, String>) -> Self {
        Self {
            values,
            unset: BTreeSet::new(),
            used: BTreeSet::new(),
            of_files: BTreeMap::new(),
            inserted_bytes: 0,
        }
    }

    pub(super) fn get(&self, name: &str) -> Option<&String> {
        self.values.get(name)
    }

    /// Adds those of `values` that have none yet.
    pub(super) fn add_defaults(&mut self, values: BTreeMap<String, String>) {
        for (name, value) in values {
            self.values.entry(name).or_insert(value);
        }
    }

    /// The same, but only during `work`.
    pub(super) fn with_defaults<T>(
        &mut self,
        values: BTreeMap<String, String>,
        work: impl FnOnce(&mut Self) -> T,
    ) -> T {
        let before = self.values.clone();
        self.add_defaults(values);
        let result = work(self);
        self.values = before;
        result
    }

    /// The names of the variables that have been replaced by their values.
    pub(super) fn used(&self) -> Vec<String> {
        self.used.iter().cloned().collect()
    }

    pub(super) fn note_from_file(&mut self, name: &str, value: &str) {
        self.of_files.insert(name.to_owned(), value.to_owned());
    }

    /// All whose values are not in the Compose file, and so may be private.
    pub(super) fn into_private(self) -> Vec<(String, String)> {
        self.values.into_iter().chain(self.of_files).collect()
    }

    pub(super) fn note(&self, file: &Origin) -> Option<String> {
        let names = Vec::from_iter(self.unset.iter().map(String::as_str)).join(", ");
        (!names.is_empty())
            .then(|| file.note(format!("these variables are not set, and count as empty: {names}")))
    }

    /// Replaces the variables in all strings below `node`. Keys stay as they are.
    pub(super) fn fill_tree(&mut self, node: &mut Node) -> Result<(), ManifestError> {
        match &mut node.value {
            Value::Text(text) => {
                *text = self.fill(text, &BTreeMap::new()).map_err(|message| node.origin.error(message))?;
            }
            Value::List(items) => items.iter_mut().try_for_each(|item| self.fill_tree(item))?,
            Value::Map(entries) => {
                entries.iter_mut().try_for_each(|entry| self.fill_tree(&mut entry.node))?
            }
            Value::Null | Value::Bool(_) | Value::Integer(_) | Value::Float(_) => {}
        }
        Ok(())
    }

    /// `text` with its variables replaced. Those that the project does not have are looked up in `local`.
    pub(super) fn fill(&mut self, text: &str, local: &BTreeMap<String, String>) -> Result<String, String> {
        self.fill_nested(text, local, 0)
    }

    fn fill_nested(
        &mut self,
        text: &str,
        local: &BTreeMap<String, String>,
        depth: usize,
    ) -> Result<String, String> {
        if DEPTH_MAX < depth {
            return Err(format!("variables are nested deeper than the limit of {DEPTH_MAX} levels"));
        }
        let mut filled = String::new();
        let mut rest = text;
        while let Some((before, after)) = rest.split_once('$') {
            filled.push_str(before);
            let (name, after_name) = split_name(after);
            if let Some(braced) = after.strip_prefix('{') {
                let end = closing_brace(braced).ok_or("`${` is not closed; write `$$` for a dollar sign")?;
                filled.push_str(&self.expression(&braced[..end], local, depth)?);
                rest = &braced[end + 1..];
            } else if name.is_empty() {
                filled.push('$');
                rest = after.strip_prefix('$').unwrap_or(after);
            } else {
                filled.push_str(&self.expression(name, local, depth)?);
                rest = after_name;
            }
        }
        Ok(filled + rest)
    }

    /// The value of what stands between `${` and `}`.
    fn expression(
        &mut self,
        text: &str,
        local: &BTreeMap<String, String>,
        depth: usize,
    ) -> Result<String, String> {
        let invalid = || format!("${{{text}}} is not a variable of Compose; write `$$` for a dollar sign");
        let (name, modifier) = split_name(text);
        if name.is_empty() {
            return Err(invalid());
        }
        let mut value = self.values.get(name).or_else(|| local.get(name)).cloned();
        if self.values.contains_key(name) {
            self.used.insert(name.to_owned());
        }
        self.inserted_bytes += value.as_ref().map_or(0, String::len);
        if INSERTED_BYTES_MAX < self.inserted_bytes {
            return Err(format!("variables add more than the limit of {} MiB", INSERTED_BYTES_MAX >> 20));
        }
        if modifier.is_empty() {
            if value.is_none() {
                self.unset.insert(name.to_owned());
            }
            return Ok(value.unwrap_or_default());
        }
        // After a colon, an empty value counts as none.
        if modifier.starts_with(':') && value.as_deref() == Some("") {
            value = None;
        }
        let (operator, argument) =
            modifier.strip_prefix(':').unwrap_or(modifier).split_at_checked(1).ok_or_else(invalid)?;
        match (operator, value) {
            ("-" | "?", Some(value)) => Ok(value),
            ("-", None) | ("+", Some(_)) => self.fill_nested(argument, local, depth + 1),
            ("+", None) => Ok(String::new()),
            ("?", None) if argument.is_empty() => Err(format!("the variable {name} needs a value")),
            ("?", None) => Err(format!("the variable {name} needs a value: {argument}")),
            _ => Err(invalid()),
        }
    }
}

/// The name of a variable with which `text` begins, and the rest.
fn split_name(text: &str) -> (&str, &str) {
    if text.starts_with(|char: char| char.is_ascii_digit()) {
        return ("", text);
    }
    text.split_at(text.find(|char: char| !char.is_ascii_alphanumeric() && char != '_').unwrap_or(text.len()))
}

/// The position of the brace that closes one just before `text`. If some are never closed, that of the last one.
fn closing_brace(text: &str) -> Option<usize> {
    let mut open = 1;
    for (position, char) in text.char_indices() {
        match char {
            '{' => open += 1,
            '}' if open == 1 => return Some(position),
            '}' => open -= 1,
            _ => {}
        }
    }
    text.rfind('}')
}
