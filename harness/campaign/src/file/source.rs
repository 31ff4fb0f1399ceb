//! The text of a campaign's file, for errors that name a line.

use std::ops::Range;
use std::path::{Path, PathBuf};

use toml::de::DeTable;

#[derive(Debug)]
pub(super) struct Source {
    pub(super) path: PathBuf,
    pub(super) text: String,
}

impl Source {
    /// `sentence` with the line of a key at the top of the file, in any of its `spellings`.
    pub(super) fn at_key(&self, spellings: &[&str], sentence: &str) -> String {
        self.at(|table| Some(spellings.iter().find_map(|key| table.get(*key))?.span()), sentence)
    }

    /// `sentence` with the line of `key` in the entry of `list` with this `number`, or else with the first line of that entry.
    pub(super) fn in_entry(&self, list: &str, number: usize, key: &str, sentence: &str) -> String {
        let place = |table: &DeTable<'_>| {
            let entry = table.get(list)?.get_ref().get(number)?;
            Some(entry.get_ref().get(key).unwrap_or(entry).span())
        };
        self.at(place, sentence)
    }

    fn at(&self, place: impl FnOnce(&DeTable<'_>) -> Option<Range<usize>>, sentence: &str) -> String {
        let place = DeTable::parse(&self.text).ok().and_then(|table| place(table.get_ref()));
        let line = place.map(|place| self.text[..place.start].matches('\n').count() + 1);
        at_line(&self.path, line, sentence)
    }
}

pub(super) fn at_line(path: &Path, line: Option<usize>, sentence: &str) -> String {
    let place = line.map_or_else(String::new, |line| format!(", line {line}"));
    format!("{}{place}: {sentence}", path.display())
}
