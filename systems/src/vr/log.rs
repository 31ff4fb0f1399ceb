//! The replicated log: the clients' commands in order, as far back as they are needed.
//!
//! Each entry has the view in which it was first appended. That view identifies the entry. It does *not* show which of two logs is newer,
//! because an entry that survives into a later view keeps its number. That depends on the last view in which a replica was normal, which is
//! stored next to the log.

use std::ops::{Deref, DerefMut};

use replication::codec;
use replication::group::Command;
use serde::{Deserialize, Serialize};

use crate::state_transfer::Tail;
use crate::vr::request::Operation;
use crate::vr::view::View;

pub use crate::state_transfer::Base;

/// A command in its slot.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry<O> {
    /// The view in which it was first appended.
    pub view: View,
    pub command: Command<Operation<O>>,
}

/// The entries after a base, in order.
#[derive(Debug, Clone)]
pub struct Log<O>(Tail<Entry<O>>);

impl<O: Clone + Serialize> Log<O> {
    /// A log without entries after `base`.
    pub const fn new(base: Base) -> Self {
        Self(Tail::new(base))
    }

    /// Whether the last entry is a change of members; false if it is not kept.
    pub(crate) fn ends_with_members(&self) -> bool {
        self.get(self.op()).is_some_and(|entry| matches!(*entry.command.op, Operation::Members(_)))
    }

    /// The view of the last entry; the first view if none is kept.
    pub(crate) fn last_stamp(&self) -> View {
        self.get(self.op()).map_or(View::FIRST, |entry| entry.view)
    }

    /// Appends `entry`.
    pub fn push(&mut self, entry: Entry<O>) {
        let encoded = codec::payload(&entry);
        let before = self.prefix(self.op()).expect("a log knows the digest of its last slot");
        self.keep(entry, encoded.len(), before.then(&encoded));
    }
}

impl<O> Deref for Log<O> {
    type Target = Tail<Entry<O>>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl<O> DerefMut for Log<O> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.0
    }
}

#[cfg(test)]
mod tests {
    use replication::group::Command;
    use replication::replica::ClientId;
    use replication::service::RequestNumber;

    use super::{Base, Entry, Log};
    use crate::slot::Slot;
    use crate::vr::request::Operation;
    use crate::vr::view::View;

    fn entry(number: u64) -> Entry<String> {
        let op = Operation::Service("x".repeat(10)).into();
        let command = Command { client: ClientId(1), number: RequestNumber(number), op };
        Entry { view: View::in_first_epoch(1), command }
    }

    fn log(entries: u64) -> Log<String> {
        let mut log = Log::new(Base::default());
        (1..=entries).for_each(|number| log.push(entry(number)));
        log
    }

    #[test]
    fn dropping_the_beginning_changes_no_slot_and_no_digest() {
        let whole = log(5);
        let mut short = log(5);
        short.forget_through(Slot(3));
        assert_eq!(short.op(), Slot(5));
        assert_eq!(short.get(Slot(4)), whole.get(Slot(4)));
        assert_eq!(short.get(Slot(3)), None);
        for op in [3, 4, 5].map(Slot) {
            assert_eq!(short.prefix(op), whole.prefix(op));
        }
        assert_eq!(short.after(Slot(2), 1000), None);
    }

    #[test]
    fn a_truncated_log_with_other_entries_has_other_digests_from_there_on() {
        let one = log(3);
        let mut other = log(3);
        other.truncate(Slot(2));
        other.push(entry(9));
        assert_eq!(one.prefix(Slot(2)), other.prefix(Slot(2)));
        assert_ne!(one.prefix(Slot(3)), other.prefix(Slot(3)));
    }

    #[test]
    fn a_part_is_limited_in_size_but_has_at_least_one_entry() {
        let log = log(5);
        assert_eq!(log.after(Slot(1), 1).unwrap(), [entry(2)]);
        assert_eq!(log.after(Slot(1), 1000).unwrap().len(), 4);
        assert_eq!(log.after(Slot(5), 1000).unwrap(), []);
    }

    #[test]
    fn dropping_missing_entries_changes_nothing() {
        let mut log = log(2);
        log.forget_through(Slot(9));
        assert_eq!((log.base().op, log.op()), (Slot(2), Slot(2)));
        log.truncate(Slot(9));
        assert_eq!(log.op(), Slot(2));
    }
}
