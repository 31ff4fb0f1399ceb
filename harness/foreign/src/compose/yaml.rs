//! A YAML document as a tree whose nodes know their lines. Aliases and merge keys are resolved.
//!
//! Plain scalars get their types as in Go's YAML library, which Docker uses: `yes` is a string, and `010` is 8.

use std::collections::{BTreeMap, BTreeSet};

use contract::user_file::ManifestError;
use granit_parser::{Event, Parser, ScalarStyle, Span, StrInput, Tag};

use super::draft::{Origin, refuse_all};

/// The deepest nesting.
const DEPTH_MAX: usize = 64;

/// The largest tree with all aliases expanded, counted in bytes of text and [`NODE_SIZE`] for each node.
pub(super) const SIZE_MAX: usize = 32 << 20;
const NODE_SIZE: usize = 64;

#[derive(Debug, Clone)]
pub(super) struct Node {
    pub(super) origin: Origin,
    pub(super) value: Value,
    pub(super) merging: Merging,
}

/// What a node does to the one with the same path in an earlier file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Merging {
    Add,
    /// It has the tag `!override`.
    Replace,
    /// It has the tag `!reset`.
    Remove,
}

#[derive(Debug, Clone)]
pub(super) enum Value {
    Null,
    Bool(bool),
    Integer(i128),
    Float(f64),
    Text(String),
    List(Vec<Node>),
    Map(Vec<Entry>),
}

#[derive(Debug, Clone)]
pub(super) struct Entry {
    pub(super) key: String,
    /// Of the key.
    pub(super) origin: Origin,
    pub(super) node: Node,
}

struct Reader<'a> {
    events: Parser<'a, StrInput<'a>>,
    text: &'a str,
    file: &'a Origin,
    anchors: BTreeMap<usize, Anchored>,
    size: usize,
}

/// A node that aliases can repeat.
struct Anchored {
    node: Node,
    size: usize,
    depth: usize,
}

/// The only document of `text`. Without one, it is an empty map: an override may have only comments.
pub(super) fn parse(text: &str, file: &Origin) -> Result<Node, ManifestError> {
    let mut reader =
        Reader { events: Parser::new_from_str(text), text, file, anchors: BTreeMap::new(), size: 0 };
    let mut root = None;
    loop {
        match reader.next()? {
            (Event::StreamEnd { .. }, _) => {
                return Ok(root.unwrap_or_else(|| Node::new(file, Value::Map(Vec::new()))));
            }
            (Event::StreamStart { .. } | Event::DocumentStart { .. } | Event::DocumentEnd { .. }, _) => {}
            (event, origin) => {
                let node = reader.node(event, origin.clone(), 0)?;
                if matches!(node.value, Value::Null) {
                    continue;
                }
                if root.replace(node).is_some() {
                    return Err(origin.error("a second YAML document begins here; write only one"));
                }
            }
        }
    }
}

impl<'a> Reader<'a> {
    fn next(&mut self) -> Result<(Event<'a>, Origin), ManifestError> {
        let located = |(event, span): (Event<'a>, Span)| (event, self.file.at(span.start.line()));
        let event = self.events.next().ok_or_else(|| self.file.error("it ends too early"))?;
        event.map(located).map_err(|error| {
            let line = error.marker().line();
            // For a tab, the parser names the line before it.
            let next_has_tab = self
                .text
                .lines()
                .nth(line)
                .is_some_and(|next| next.trim_start_matches(' ').starts_with('\t'));
            let line = if next_has_tab && error.info().contains("tab") { line + 1 } else { line };
            self.file.at(line).error(format!("this is not valid YAML: {}", error.info()))
        })
    }

    /// The node that begins with `event`.
    fn node(&mut self, event: Event<'a>, origin: Origin, depth: usize) -> Result<Node, ManifestError> {
        let size_before = self.size;
        self.grow(NODE_SIZE, depth, &origin)?;
        let (anchor, tag, value) = match event {
            Event::Alias { anchor_id, .. } => return self.alias(anchor_id, &origin, depth),
            Event::Scalar { value, style, anchor_id, tag, .. } => {
                self.grow(value.len(), depth, &origin)?;
                let is_string = tag.as_deref().is_some_and(|tag| tag.is_yaml_core_schema_tag("str"));
                let is_plain = matches!(style, ScalarStyle::Plain { .. }) && !is_string;
                (anchor_id, tag, if is_plain { plain(&value) } else { Value::Text(value.into_owned()) })
            }
            Event::SequenceStart { anchor_id, tag, .. } => (anchor_id, tag, Value::List(self.items(depth)?)),
            Event::MappingStart { anchor_id, tag, .. } => (anchor_id, tag, Value::Map(self.entries(depth)?)),
            _ => return Err(origin.error("this is not valid YAML")),
        };
        let node = Node { merging: merging(tag.as_deref(), &origin)?, origin, value };
        if anchor != 0 {
            let size = self.size - size_before;
            self.grow(size, depth, &node.origin)?;
            self.anchors.insert(anchor, Anchored { node: node.clone(), size, depth: node.depth() });
        }
        Ok(node)
    }

    fn alias(&mut self, anchor: usize, origin: &Origin, depth: usize) -> Result<Node, ManifestError> {
        let anchored = self.anchors.get(&anchor).ok_or_else(|| origin.error("this alias contains itself"))?;
        self.grow(anchored.size, depth + anchored.depth, origin)?;
        Ok(self.anchors[&anchor].node.clone())
    }

    fn grow(&mut self, size: usize, depth: usize, origin: &Origin) -> Result<(), ManifestError> {
        self.size += size;
        if SIZE_MAX < self.size {
            return Err(origin
                .error(format!("with its aliases, the file exceeds the limit of {} MiB", SIZE_MAX >> 20)));
        }
        if DEPTH_MAX < depth {
            return Err(origin.error(format!("this is nested deeper than the limit of {DEPTH_MAX} levels")));
        }
        Ok(())
    }

    fn items(&mut self, depth: usize) -> Result<Vec<Node>, ManifestError> {
        let mut items = Vec::new();
        loop {
            match self.next()? {
                (Event::SequenceEnd { .. }, _) => return Ok(items),
                (event, origin) => items.push(self.node(event, origin, depth + 1)?),
            }
        }
    }

    /// The keys of a map, then those that it merges and does not have itself.
    fn entries(&mut self, depth: usize) -> Result<Vec<Entry>, ManifestError> {
        let mut entries = Vec::new();
        let mut keys = BTreeSet::new();
        let mut merged = Vec::new();
        loop {
            let (event, origin) = self.next()?;
            if matches!(event, Event::MappingEnd { .. }) {
                break;
            }
            let key = self.node(event, origin.clone(), depth + 1)?.text()?;
            let (event, of_value) = self.next()?;
            let mut node = self.node(event, of_value, depth + 1)?;
            if matches!(node.value, Value::Null) {
                node.origin = origin.clone();
            }
            if !keys.insert(key.clone()) {
                return Err(origin.error(format!("the key {key:?} appears twice")));
            }
            if key == "<<" {
                for map in node.one_or_more() {
                    merged.extend_from_slice(map.entries()?);
                }
            } else {
                entries.push(Entry { key, origin, node });
            }
        }
        for entry in merged {
            if keys.insert(entry.key.clone()) {
                entries.push(entry);
            }
        }
        Ok(entries)
    }
}

impl Node {
    pub(super) fn new(origin: &Origin, value: Value) -> Self {
        Self { origin: origin.clone(), value, merging: Merging::Add }
    }

    /// A scalar as Docker turns it into a string.
    pub(super) fn text(&self) -> Result<String, ManifestError> {
        match &self.value {
            Value::Text(text) => Ok(text.clone()),
            Value::Bool(value) => Ok(value.to_string()),
            Value::Integer(value) => Ok(value.to_string()),
            Value::Float(value) => Ok(like_go(*value)),
            Value::Null | Value::List(_) | Value::Map(_) => Err(self.is_not("a string")),
        }
    }

    pub(super) fn texts(&self) -> Result<Vec<String>, ManifestError> {
        self.items()?.iter().map(Self::text).collect()
    }

    pub(super) fn flag(&self) -> Result<bool, ManifestError> {
        match self.text().unwrap_or_default().to_ascii_lowercase().as_str() {
            "true" | "yes" | "y" | "on" => Ok(true),
            "false" | "no" | "n" | "off" => Ok(false),
            _ => Err(self.is_not("true or false")),
        }
    }

    /// The items of a list. A key without a value has none.
    pub(super) fn items(&self) -> Result<&[Self], ManifestError> {
        match &self.value {
            Value::List(items) => Ok(items),
            Value::Null => Ok(&[]),
            _ => Err(self.is_not("a list")),
        }
    }

    /// The items of a list, or else this node.
    pub(super) fn one_or_more(&self) -> &[Self] {
        self.items().unwrap_or(std::slice::from_ref(self))
    }

    /// The entries of a map. A key without a value has none.
    pub(super) fn entries(&self) -> Result<&[Entry], ManifestError> {
        match &self.value {
            Value::Map(entries) => Ok(entries),
            Value::Null => Ok(&[]),
            _ => Err(self.is_not("a map of keys and values")),
        }
    }

    /// The value of `key`, if this is a map in which it has one.
    pub(super) fn get(&self, key: &str) -> Option<&Self> {
        let entry = self.entries().ok()?.iter().find(|entry| entry.key == key)?;
        if matches!(entry.node.value, Value::Null) { None } else { Some(&entry.node) }
    }

    /// The entries of the map that is the value of `key`.
    pub(super) fn entries_of(&self, key: &str) -> Result<&[Entry], ManifestError> {
        self.get(key).map_or(Ok(&[]), Self::entries)
    }

    /// The items of the list that is the value of `key`.
    pub(super) fn items_of(&self, key: &str) -> Result<&[Self], ManifestError> {
        self.get(key).map_or(Ok(&[]), Self::items)
    }

    pub(super) fn entries_mut(&mut self) -> &mut [Entry] {
        if let Value::Map(entries) = &mut self.value { entries } else { &mut [] }
    }

    pub(super) fn get_mut(&mut self, key: &str) -> Option<&mut Self> {
        self.entries_mut().iter_mut().find(|entry| entry.key == key).map(|entry| &mut entry.node)
    }

    /// Takes `key` out of a map.
    pub(super) fn remove(&mut self, key: &str) -> Option<Self> {
        let Value::Map(entries) = &mut self.value else { return None };
        let position = entries.iter().position(|entry| entry.key == key)?;
        Some(entries.remove(position).node)
    }

    pub(super) fn required(&self, key: &str) -> Result<&Self, ManifestError> {
        self.get(key).ok_or_else(|| self.origin.error(format!("the key {key:?} is missing")))
    }

    /// Refuses all keys of a map except the `supported` ones and extensions.
    pub(super) fn only_keys(&self, supported: &[&str]) -> Result<(), ManifestError> {
        let is_supported =
            |entry: &&Entry| entry.key.starts_with("x-") || supported.contains(&entry.key.as_str());
        let unsupported = self.entries()?.iter().filter(|entry| !is_supported(entry));
        refuse_all(unsupported.map(|entry| entry.unsupported(supported)))
    }

    /// As counted for [`SIZE_MAX`].
    pub(super) fn size(&self) -> usize {
        let contents = match &self.value {
            Value::List(items) => items.iter().map(Self::size).sum(),
            Value::Map(entries) => entries.iter().map(|entry| entry.key.len() + entry.node.size()).sum(),
            Value::Text(text) => text.len(),
            Value::Null | Value::Bool(_) | Value::Integer(_) | Value::Float(_) => 0,
        };
        NODE_SIZE + contents
    }

    fn is_not(&self, expected: &str) -> ManifestError {
        let found = match &self.value {
            Value::Null => "no value".to_owned(),
            Value::List(_) => "a list".to_owned(),
            Value::Map(_) => "a map".to_owned(),
            Value::Bool(_) | Value::Integer(_) | Value::Float(_) | Value::Text(_) => {
                format!("{:?}", self.text().unwrap_or_default())
            }
        };
        self.origin.error(format!("expected {expected}, but found {found}"))
    }

    fn depth(&self) -> usize {
        let deepest = match &self.value {
            Value::List(items) => items.iter().map(Self::depth).max(),
            Value::Map(entries) => entries.iter().map(|entry| entry.node.depth()).max(),
            Value::Null | Value::Bool(_) | Value::Integer(_) | Value::Float(_) | Value::Text(_) => None,
        };
        deepest.map_or(0, |depth| depth + 1)
    }
}

impl Entry {
    pub(super) fn new(key: &str, origin: &Origin, value: Value) -> Self {
        Self { key: key.to_owned(), origin: origin.clone(), node: Node::new(origin, value) }
    }

    pub(super) fn unsupported(&self, supported: &[&str]) -> ManifestError {
        let similar = supported.iter().find(|known| strsim::damerau_levenshtein(known, &self.key) == 1);
        let advice = similar.map(|similar| format!("; did you mean {similar:?}?")).unwrap_or_default();
        self.origin.error(format!("the key {:?} is not supported{advice}", self.key))
    }
}

fn merging(tag: Option<&Tag>, origin: &Origin) -> Result<Merging, ManifestError> {
    match tag {
        None => Ok(Merging::Add),
        Some(tag) if tag.is_yaml_core_schema_tag("str") => Ok(Merging::Add),
        Some(tag) if tag.suffix() == "override" => Ok(Merging::Replace),
        Some(tag) if tag.suffix() == "reset" => Ok(Merging::Remove),
        Some(tag) => Err(origin.error(format!("the tag !{} is not supported", tag.suffix()))),
    }
}

/// The value of a scalar without quotes.
fn plain(text: &str) -> Value {
    match text {
        "" | "~" | "null" | "Null" | "NULL" => return Value::Null,
        "true" | "True" | "TRUE" => return Value::Bool(true),
        "false" | "False" | "FALSE" => return Value::Bool(false),
        _ => {}
    }
    let digits = text.replace('_', "");
    let is_numeric = text.starts_with(|char: char| char.is_ascii_digit() || "+-.".contains(char));
    let is_decimal = digits.chars().all(|char| char.is_ascii_digit() || "+-.eE".contains(char));
    match (integer(&digits), digits.parse::<f64>()) {
        (Some(value), _) if is_numeric => Value::Integer(value),
        (None, Ok(value)) if is_numeric && is_decimal && value.is_finite() => Value::Float(value),
        _ => Value::Text(text.to_owned()),
    }
}

fn integer(text: &str) -> Option<i128> {
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    let (radix, digits) = match unsigned.as_bytes() {
        [b'0', b'x' | b'X', ..] => (16, &unsigned[2..]),
        [b'0', b'o' | b'O', ..] => (8, &unsigned[2..]),
        [b'0', b'b' | b'B', ..] => (2, &unsigned[2..]),
        [b'0', ..] => (8, unsigned),
        _ => (10, unsigned),
    };
    if digits.starts_with('+') {
        return None;
    }
    let magnitude = i128::from(u64::from_str_radix(digits, radix).ok()?);
    Some(if text.starts_with('-') { -magnitude } else { magnitude })
}

/// A number as Docker prints it.
fn like_go(value: f64) -> String {
    let scientific = format!("{value:e}");
    let (mantissa, exponent) = scientific.split_once('e').expect("this format has an exponent");
    let exponent: i32 = exponent.parse().expect("an exponent is an integer");
    if (-4..6).contains(&exponent) { value.to_string() } else { format!("{mantissa}e{exponent:+03}") }
}
