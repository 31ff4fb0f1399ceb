//! Skips and renames operations as the caller asks, and reports how many.

use std::collections::BTreeMap;

use crate::format::ReadOptions;
use crate::history::Warning;
use crate::op::Function;
use crate::values::one_line;

#[derive(Debug)]
pub(super) struct Names {
    by_name: BTreeMap<String, Entry>,
}

/// What is done with the operations of one name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Treatment {
    Skip,
    Rename(String),
}

#[derive(Debug)]
struct Entry {
    treatment: Treatment,
    /// The number of events with the name, and the line of the first one.
    events: u64,
    first_line: Option<u64>,
}

impl Names {
    pub(super) fn new(options: &ReadOptions) -> Self {
        let renamed = options.renamed.iter().map(|(old, new)| (old, Treatment::Rename(new.clone())));
        let skipped = options.skipped.iter().map(|name| (name, Treatment::Skip));
        let entry = |(name, treatment): (&String, _)| {
            (name.clone(), Entry { treatment, events: 0, first_line: None })
        };
        Self { by_name: renamed.chain(skipped).map(entry).collect() }
    }

    #[inline]
    pub(super) fn affects(&self, f: Function) -> bool {
        !self.by_name.is_empty() && self.by_name.contains_key(f.name())
    }

    /// Counts an event of a client, and returns what is done with it.
    pub(super) fn treat(&mut self, name: &str, line: u64) -> Option<&Treatment> {
        let entry = self.by_name.get_mut(name)?;
        entry.events += 1;
        entry.first_line.get_or_insert(line);
        Some(&entry.treatment)
    }

    /// Says what was skipped, and which names did not occur.
    pub(super) fn warnings(&self, file: &str) -> Vec<Warning> {
        let warning = |(name, entry): (&String, &Entry)| {
            let name = one_line(name);
            let text = match (&entry.treatment, entry.events) {
                (Treatment::Skip, 0) => format!("there is no operation `{name}` to skip"),
                (Treatment::Rename(_), 0) => format!("there is no operation `{name}` to rename"),
                (Treatment::Skip, 1) => format!("skipped 1 event of `{name}`"),
                (Treatment::Skip, events) => format!("skipped {events} events of `{name}`"),
                (Treatment::Rename(_), _) => return None,
            };
            Some(Warning { file: file.to_owned(), line: entry.first_line.unwrap_or(1), text })
        };
        self.by_name.iter().filter_map(warning).collect()
    }
}
