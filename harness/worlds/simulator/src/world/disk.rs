//! A node's disk: durable records, and the records being written.
//!
//! Writes with no visible effect between them are written together. A crash keeps a random number of the first ones and loses the others. A
//! partly written record fails its checksum and counts as lost.
//!
//! The log of the real servers is safer: records of one commit share a frame and are kept or lost together. But
//! [`Effect::Persist`](replication::Effect) only promises an order, so systems are tested with no more than that.

use rand::RngExt;
use rand_chacha::ChaCha8Rng;

/// The data of a node that survives a crash.
#[derive(Debug)]
pub(super) struct Disk<R> {
    durable: Vec<R>,
    /// Being written; not durable yet.
    tail: Vec<Write<R>>,
    /// The durable records to roll back to, during a rollback fault.
    kept: Option<Vec<R>>,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Write<R> {
    /// Adds a record.
    Append(R),
    /// Replaces all records at once, like renaming a new file over the old one.
    Replace(Vec<R>),
}

impl<R: Clone> Disk<R> {
    pub(super) const fn new() -> Self {
        Self { durable: Vec::new(), tail: Vec::new(), kept: None }
    }

    /// Starts to write all of `writes`, in order. Everything before is durable.
    pub(super) fn write(&mut self, writes: impl IntoIterator<Item = Write<R>>) {
        assert!(self.tail.is_empty(), "nothing follows a record that is not durable");
        self.tail.extend(writes);
    }

    /// The write has finished.
    pub(super) fn sync(&mut self) {
        for write in self.tail.drain(..) {
            match write {
                Write::Append(record) => self.durable.push(record),
                Write::Replace(records) => self.durable = records,
            }
        }
    }

    /// The node crashes. A random number of the first pending writes becomes durable, the others are lost. Returns how many are.
    pub(super) fn crash(&mut self, rng: &mut ChaCha8Rng) -> usize {
        if self.tail.is_empty() {
            return 0;
        }
        let lost = rng.random_range(0..=self.tail.len());
        self.tail.truncate(self.tail.len() - lost);
        self.sync();
        lost
    }

    /// The writes that are not durable yet.
    pub(super) fn pending(&self) -> &[Write<R>] {
        &self.tail
    }

    /// Whether it has writes that are not durable yet.
    pub(super) const fn is_writing(&self) -> bool {
        !self.tail.is_empty()
    }

    /// Starts a rollback fault: what is written from now on will be lost.
    pub(super) fn begin_to_forget(&mut self) {
        self.kept = Some(self.durable.clone());
    }

    /// Rolls back to the start of the fault.
    pub(super) fn forget(&mut self) {
        if let Some(kept) = self.kept.take() {
            self.tail.clear();
            self.durable = kept;
        }
    }

    /// Drops the last durable record.
    pub(super) fn truncate(&mut self) {
        self.durable.pop();
    }

    /// The records that the node finds after a restart.
    pub(super) fn records(&self) -> Vec<R> {
        self.durable.clone()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use rand::SeedableRng;

    use super::*;

    /// Crashes 200 disks with an `a` during `writes`, and adds a `z`. Returns how often each of the `expected` contents is left.
    fn check(writes: fn() -> Vec<Write<char>>, expected: &[&str]) -> BTreeMap<String, u32> {
        let mut rng = ChaCha8Rng::seed_from_u64(1);
        let mut found = BTreeMap::new();
        for _ in 0..200 {
            let mut disk = Disk::new();
            disk.write([Write::Append('a')]);
            disk.sync();
            disk.write(writes());
            disk.crash(&mut rng);
            disk.write([Write::Append('z')]);
            disk.sync();
            *found.entry(String::from_iter(disk.records())).or_default() += 1;
        }
        assert!(found.keys().eq(expected), "{found:?}");
        found
    }

    #[test]
    fn a_crash_tears_what_was_being_written_at_any_record_and_keeps_its_order() {
        let found = check(|| vec![Write::Append('b')], &["abz", "az"]);
        assert!(found.values().all(|times| 40 < *times), "{found:?}");
        check(|| "bcd".chars().map(Write::Append).collect(), &["abcdz", "abcz", "abz", "az"]);
    }

    #[test]
    fn a_replacement_takes_place_as_a_whole_or_not_at_all() {
        check(|| vec![Write::Replace(vec!['b', 'c'])], &["az", "bcz"]);
    }

    #[test]
    fn a_disk_that_forgets_has_what_it_had_at_the_beginning() {
        let mut disk = Disk { durable: vec!['a'], ..Disk::new() };
        disk.begin_to_forget();
        disk.write([Write::Replace(vec!['b'])]);
        disk.sync();
        assert_eq!(disk.records(), ['b'], "a program that was killed finds what it wrote");
        disk.forget();
        assert_eq!(disk.records(), ['a']);
    }
}
