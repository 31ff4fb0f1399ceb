//! The text of a campaign's file, for errors that name a line.

use std::ops::Range;
use std::path::PathBuf;

use toml::de::DeTable;

use super::Location;

#[derive(Debug)]
pub(super) struct Source {
    pub(super) path: PathBuf,
    pub(super) text: String,
}

impl Source {
    /// The line of a key at the top of the file, in any of its `spellings`.
    pub(super) fn of_key(&self, spellings: &[&str]) -> Location {
        self.locate(|table| Some(spellings.iter().find_map(|key| table.get(*key))?.span()))
    }

    /// The line of `key` in the entry of `list` with this `number`, or else the first line of that entry.
    pub(super) fn of_entry(&self, list: &str, number: usize, key: &str) -> Location {
        self.locate(|table| {
            let entry = table.get(list)?.get_ref().get(number)?;
            Some(entry.get_ref().get(key).unwrap_or(entry).span())
        })
    }

    fn locate(&self, find: impl FnOnce(&DeTable<'_>) -> Option<Range<usize>>) -> Location {
        let span = DeTable::parse(&self.text).ok().and_then(|table| find(table.get_ref()));
        let line = span.map(|span| self.text[..span.start].matches('\n').count() + 1);
        Location { path: self.path.clone(), line }
    }
}
