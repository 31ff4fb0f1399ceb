//! What each commit left behind.

use super::reads::{Shown, reads};
use crate::transactions::history::{Access, History, Key, Start, Status, TxnId, Version};

/// The states of all keys, if the transactions committed in some order. The commits have numbers from 1; 0 is the start.
pub(super) struct States {
    /// The commit that made each version.
    made: Vec<u32>,
    /// Whether anybody wrote it, whether that was rolled back, and whether a later write of the same transaction replaced it.
    is_written: Vec<bool>,
    is_void: Vec<bool>,
    is_replaced: Vec<bool>,
    /// The commits that wrote each key, in their order.
    writers: Vec<Vec<u32>>,
    /// All elements of each list, and the value that each register had at the start.
    lists: Vec<Vec<Version>>,
    starts: Vec<Option<Version>>,
}

impl States {
    pub(super) fn of(history: &History, commits: &[TxnId]) -> Self {
        let versions = history.version_count();
        let keys = history.key_count();
        let mut states = Self {
            made: vec![0; versions],
            is_written: vec![false; versions],
            is_void: vec![false; versions],
            is_replaced: vec![false; versions],
            writers: vec![Vec::new(); keys],
            lists: vec![Vec::new(); keys],
            starts: vec![(history.start == Start::Empty).then_some(Version::INITIAL); keys],
        };
        for txn in history.ids() {
            for access in history.accesses(txn) {
                if let Access::Append(_, version) | Access::Write(_, version) = access {
                    states.is_written[version.0 as usize] = true;
                    states.is_void[version.0 as usize] = history.status(txn) == Status::Aborted;
                }
            }
        }
        let shows_start =
            |txn: &&TxnId| history.start == Start::Unknown && history.status(**txn) == Status::Committed;
        for txn in commits.iter().filter(shows_start) {
            states.learn_start(history, *txn);
        }
        let mut last_written = vec![Version::INITIAL; keys];
        for (number, txn) in (1..).zip(commits) {
            states.commit(number, history.accesses(*txn), &mut last_written);
        }
        states
    }

    /// What was read and never written was there at the start.
    fn learn_start(&mut self, history: &History, txn: TxnId) {
        for read in reads(history, txn) {
            let key = read.key.0 as usize;
            match read.shown {
                Shown::Value(version) if !self.was_written(version) => {
                    self.starts[key].get_or_insert(version);
                }
                Shown::Value(_) => {}
                Shown::List(list) => {
                    let length = list.iter().take_while(|version| !self.was_written(**version)).count();
                    if self.lists[key].len() < length {
                        self.lists[key] = list[..length].to_vec();
                    }
                }
            }
        }
    }

    fn was_written(&self, version: Version) -> bool {
        version != Version::INITIAL && self.is_written[version.0 as usize]
    }

    fn commit(&mut self, number: u32, accesses: &[Access], last_written: &mut [Version]) {
        for access in accesses {
            let (Access::Append(key, version) | Access::Write(key, version)) = *access else { continue };
            self.made[version.0 as usize] = number;
            let writers = &mut self.writers[key.0 as usize];
            let is_rewrite = writers.last() == Some(&number);
            if !is_rewrite {
                writers.push(number);
            }
            if let Access::Append(..) = access {
                self.lists[key.0 as usize].push(version);
                continue;
            }
            let before = std::mem::replace(&mut last_written[key.0 as usize], version);
            if is_rewrite && before != Version::INITIAL {
                self.is_replaced[before.0 as usize] = true;
            }
            self.is_replaced[version.0 as usize] = false;
        }
    }

    /// The commit that made `version`; 0 if none did.
    pub(super) fn made_by(&self, version: Version) -> u32 {
        self.made[version.0 as usize]
    }

    /// Whether `element` was appended by somebody, or was at this `position` of the list at the start.
    pub(super) fn may_stand_at(&self, key: Key, element: Version, position: usize) -> bool {
        self.was_written(element) || self.lists[key.0 as usize].get(position) == Some(&element)
    }

    /// The commit that left what was read. `None` if none did.
    pub(super) fn number(&self, key: Key, shown: Shown<'_>) -> Option<u32> {
        let made = |version: &Version| self.made[version.0 as usize];
        match shown {
            Shown::List(list) => {
                let whole = &self.lists[key.0 as usize];
                let number = list.last().map_or(0, made);
                let is_complete = whole.get(list.len()).map(made) != Some(number);
                (is_complete && whole.starts_with(list)).then_some(number)
            }
            Shown::Value(version) if self.was_written(version) => {
                let number = made(&version);
                (number != 0 && !self.is_replaced[version.0 as usize]).then_some(number)
            }
            Shown::Value(version) => (self.starts[key.0 as usize] == Some(version)).then_some(0),
        }
    }

    /// Whether `version` was written, or there at the start.
    pub(super) fn is_known(&self, key: Key, version: Version) -> bool {
        self.was_written(version) || self.starts[key.0 as usize] == Some(version)
    }

    /// Whether `list` is the beginning of the list of `key`, apart from what was rolled back.
    pub(super) fn begins(&self, key: Key, list: &[Version]) -> bool {
        let is_there = |version: &&Version| !self.is_void[version.0 as usize];
        let mut whole = self.lists[key.0 as usize].iter();
        list.iter().filter(is_there).all(|version| whole.next() == Some(version))
    }

    /// The commits that wrote `key` after the commit `number`.
    pub(super) fn later(&self, key: Key, number: u32) -> &[u32] {
        let writers = &self.writers[key.0 as usize];
        &writers[writers.partition_point(|writer| *writer <= number)..]
    }

    /// The last commit before `number` that wrote `key`.
    pub(super) fn before(&self, key: Key, number: u32) -> u32 {
        let writers = &self.writers[key.0 as usize];
        let position = writers.partition_point(|writer| *writer < number);
        position.checked_sub(1).map_or(0, |position| writers[position])
    }
}
