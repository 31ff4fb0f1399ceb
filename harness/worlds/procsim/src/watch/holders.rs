//! Which files of a host hold the value that is followed.

use std::ops::Range;

use super::{Action, FileChange, Removal};
use crate::time::Time;

/// The oldest of more copies are forgotten. The value can then no longer be said to be gone.
const COPIES_MAX: usize = 1_000;

#[derive(Debug, Default)]
pub(super) struct Holders {
    copies: Vec<StoredCopy>,
    has_forgotten: bool,
}

#[derive(Debug)]
struct StoredCopy {
    path: String,
    bytes: Range<u64>,
    /// `None` once it is synced.
    written: Option<Time>,
}

impl Holders {
    /// What a `change` that has succeeded does to the value. Its call has lasted for this `period`, and has this `result` if that is known.
    pub(super) fn apply(
        &mut self,
        change: FileChange,
        result: Option<u64>,
        period: Range<Time>,
    ) -> Vec<Action> {
        match change {
            FileChange::Write { path, bytes, value, is_synchronous } => {
                let end = result.map_or(bytes.end, |length| bytes.start.saturating_add(length));
                let removed = self.remove(&path, bytes.start..end, Removal::Overwritten);
                let Some(bytes) = value.filter(|value| value.end <= end) else { return removed };
                self.add(StoredCopy {
                    path: path.clone(),
                    bytes,
                    written: (!is_synchronous).then_some(period.end),
                });
                let synced = is_synchronous.then(|| Action::Synced { path: path.clone() });
                [Action::Wrote { path }].into_iter().chain(synced).collect()
            }
            FileChange::Sync { path } => self.sync(path.as_deref(), period.start),
            FileChange::Truncate { path, length } => self.remove(&path, length..u64::MAX, Removal::Truncated),
            FileChange::Delete { path } => self.remove(&path, 0..u64::MAX, Removal::Deleted),
            FileChange::Rename { from, to } if from == to => Vec::new(),
            FileChange::Rename { from, to } => {
                let removed = self.remove(&to, 0..u64::MAX, Removal::Replaced);
                for copy in &mut self.copies {
                    if let Some(rest) =
                        copy.path.strip_prefix(&from).filter(|rest| rest.is_empty() || rest.starts_with('/'))
                    {
                        copy.path = format!("{to}{rest}");
                    }
                }
                removed
            }
        }
    }

    fn add(&mut self, copy: StoredCopy) {
        if COPIES_MAX <= self.copies.len() {
            self.copies.remove(0);
            self.has_forgotten = true;
        }
        self.copies.push(copy);
    }

    /// A sync covers only what was written before it `began`.
    fn sync(&mut self, path: Option<&str>, began: Time) -> Vec<Action> {
        let mut actions = Vec::new();
        for copy in self.copies.iter_mut().filter(|copy| path.is_none_or(|path| copy.path == path)) {
            if copy.written.take_if(|written| *written <= began).is_some() {
                actions.push(Action::Synced { path: copy.path.clone() });
            }
        }
        actions.dedup();
        actions
    }

    fn remove(&mut self, path: &str, bytes: Range<u64>, how: Removal) -> Vec<Action> {
        let had_copies = !self.copies.is_empty();
        self.copies.retain(|copy| {
            copy.path != path || copy.bytes.end <= bytes.start || bytes.end <= copy.bytes.start
        });
        let is_gone = had_copies && self.copies.is_empty() && !self.has_forgotten;
        Vec::from_iter(is_gone.then(|| Action::Removed { path: path.to_owned(), how }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(path: &str, start: u64, value: Option<Range<u64>>) -> FileChange {
        FileChange::Write { path: path.to_owned(), bytes: start..start + 10, value, is_synchronous: false }
    }

    fn with_value(path: &str, start: u64) -> FileChange {
        write(path, start, Some(start + 2..start + 5))
    }

    /// Each change is made at its own time, and a sync begins one earlier.
    fn check(changes: Vec<FileChange>, expected: &str) {
        let mut holders = Holders::default();
        let actions = (1..)
            .zip(changes)
            .flat_map(|(time, change)| holders.apply(change, None, Time(time - 1)..Time(time)));
        let words = actions.map(|action| match action {
            Action::Wrote { path } => format!("wrote {path}"),
            Action::Synced { path } => format!("synced {path}"),
            Action::Removed { path, how } => format!("{how:?} {path}"),
            Action::Sent { .. } | Action::CrashSignal | Action::Sampled { .. } => {
                unreachable!("files cause none of these")
            }
        });
        assert_eq!(Vec::from_iter(words).join(", "), expected);
    }

    #[test]
    fn a_truncation_removes_the_value_only_if_it_cuts_below_its_end() {
        let truncate = |length| FileChange::Truncate { path: "/log".to_owned(), length };
        check(vec![with_value("/log", 20), truncate(25)], "wrote /log");
        check(
            vec![with_value("/log", 20), write("/log", 30, None), truncate(20)],
            "wrote /log, Truncated /log",
        );
    }

    #[test]
    fn a_file_that_is_replaced_by_one_with_the_value_keeps_it() {
        let rename = || FileChange::Rename { from: "/tmp".to_owned(), to: "/state".to_owned() };
        let changes = vec![
            with_value("/tmp", 0),
            rename(),
            with_value("/tmp", 0),
            rename(),
            write("/tmp", 0, None),
            rename(),
        ];
        check(changes, "wrote /tmp, wrote /tmp, Replaced /state");
    }

    #[test]
    fn only_a_sync_of_its_own_file_covers_a_write_and_only_once() {
        let sync = |path: &str| FileChange::Sync { path: Some(path.to_owned()) };
        check(vec![with_value("/log", 0), sync("/other")], "wrote /log");
        check(vec![with_value("/log", 0), sync("/log"), sync("/log")], "wrote /log, synced /log");
    }
}
