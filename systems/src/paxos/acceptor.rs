//! A Paxos acceptor for any kind of value: one promise for all slots, and the last accepted value of each slot.
//!
//! It does no input or output. Its owner makes the changes of [`Acceptor::promise`] and [`Acceptor::accept`] durable before it answers, and
//! replays them after a restart ([`Acceptor::replay_promise`], [`Acceptor::replay`]).
//!
//! Invariants:
//! * The promise never falls.
//! * Nothing is accepted below the promise, and an acceptance is a promise as well.
//! * A slot holds the value of the highest ballot accepted there, or the chosen value once the acceptor has learned it.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::ops::RangeBounds;

use serde::{Deserialize, Serialize};

use crate::paxos::ballot::Ballot;
use crate::slot::Slot;

/// What nodes can agree on.
pub trait Proposable: Clone + Debug + PartialEq {
    /// Approximate size in memory, in bytes.
    fn bytes(&self) -> usize;
}

/// A value, and the ballot at which it was accepted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry<V> {
    pub ballot: Ballot,
    pub value: V,
}

/// What one node has promised and accepted.
#[derive(Debug, Clone)]
pub struct Acceptor<V> {
    promised: Option<Ballot>,
    entries: BTreeMap<Slot, Entry<V>>,
    /// Approximate size of all entries, in bytes.
    bytes: usize,
    /// Entries through this slot have been dropped.
    forgotten: Slot,
}

impl<V> Default for Acceptor<V> {
    fn default() -> Self {
        Self { promised: None, entries: BTreeMap::new(), bytes: 0, forgotten: Slot::ZERO }
    }
}

impl<V: Proposable> Acceptor<V> {
    /// The highest ballot it has promised.
    pub const fn promised(&self) -> Option<Ballot> {
        self.promised
    }

    /// Whether it has promised a later ballot, and so has to refuse this one.
    pub fn refuses(&self, ballot: Ballot) -> bool {
        self.promised.is_some_and(|promised| ballot < promised)
    }

    /// Promises to accept nothing below `ballot`. Returns whether the promise is new. A new promise must be durable before any other node
    /// hears of it.
    pub fn promise(&mut self, ballot: Ballot) -> bool {
        assert!(!self.refuses(ballot), "a promise is never taken back");
        self.promised.replace(ballot) != Some(ballot)
    }

    /// Accepts `values` in consecutive slots from `first` on. This must be durable before any other node hears of it.
    pub fn accept(&mut self, ballot: Ballot, first: Slot, values: Vec<V>) {
        assert!(!self.refuses(ballot), "nothing is accepted below the promise");
        self.replay(ballot, first, values);
    }

    /// Replays a promise after a restart.
    pub fn replay_promise(&mut self, ballot: Ballot) {
        self.promised = self.promised.max(Some(ballot));
    }

    /// Replays an acceptance after a restart. A slot keeps a value of a higher ballot: the acceptor may have learned it without a promise.
    pub fn replay(&mut self, ballot: Ballot, first: Slot, values: Vec<V>) {
        self.replay_promise(ballot);
        for (slot, value) in first.run(values.len()).zip(values) {
            if self.entry(slot).is_none_or(|held| held.ballot <= ballot) {
                self.put(slot, Entry { ballot, value });
            }
        }
    }

    /// Learns that `entries` were chosen in consecutive slots from `first` on. A slot keeps its ballot if that is higher: the value is the
    /// same.
    pub fn learn(&mut self, first: Slot, entries: Vec<Entry<V>>) {
        for (slot, Entry { ballot, value }) in first.run(entries.len()).zip(entries) {
            let ballot = self.entry(slot).map_or(ballot, |held| held.ballot.max(ballot));
            self.put(slot, Entry { ballot, value });
        }
    }

    fn put(&mut self, slot: Slot, entry: Entry<V>) {
        if slot <= self.forgotten {
            return;
        }
        self.bytes += entry.value.bytes();
        if let Some(former) = self.entries.insert(slot, entry) {
            self.bytes -= former.value.bytes();
        }
    }

    /// Drops the entries through `slot`. All of them must be chosen and applied to the state machine.
    pub fn forget(&mut self, slot: Slot) {
        assert!(self.forgotten <= slot, "what was dropped does not come back");
        self.entries = self.entries.split_off(&slot.next());
        self.bytes = self.entries.values().map(|entry| entry.value.bytes()).sum();
        self.forgotten = slot;
    }

    /// Entries through this slot have been dropped.
    pub const fn forgotten(&self) -> Slot {
        self.forgotten
    }

    pub fn entry(&self, slot: Slot) -> Option<&Entry<V>> {
        self.entries.get(&slot)
    }

    /// The entries in `slots`, in order.
    pub fn entries(
        &self,
        slots: impl RangeBounds<Slot>,
    ) -> impl DoubleEndedIterator<Item = (Slot, &Entry<V>)> {
        self.entries.range(slots).map(|(slot, entry)| (*slot, entry))
    }

    /// Whether it accepted all `count` slots from `first` on at `ballot`. What it only learned at that ballot does not count: that was no
    /// promise.
    pub(crate) fn has_accepted(&self, ballot: Ballot, first: Slot, count: usize) -> bool {
        let holds = |slot| self.entry(slot).is_some_and(|entry| entry.ballot == ballot);
        self.promised >= Some(ballot) && first.run(count).all(holds)
    }

    /// Whether it accepted a different value at the same ballot in one of these slots. No correct proposer causes that.
    pub(crate) fn contradicts(&self, ballot: Ballot, first: Slot, values: &[V]) -> bool {
        let differs = |(slot, value): (Slot, &V)| {
            self.entry(slot).is_some_and(|entry| entry.ballot == ballot && entry.value != *value)
        };
        first.run(values.len()).zip(values).any(differs)
    }

    /// The number of entries, and their approximate size in bytes.
    pub fn size(&self) -> (usize, usize) {
        (self.entries.len(), self.bytes)
    }
}

#[cfg(test)]
mod tests {
    use replication::node_id::NodeId;

    use super::{Acceptor, Entry, Proposable};
    use crate::paxos::ballot::{Ballot, Round};
    use crate::slot::Slot;

    impl Proposable for u8 {
        fn bytes(&self) -> usize {
            1
        }
    }

    fn ballot(round: u64) -> Ballot {
        Ballot { round: Round(round), node: NodeId::replica(1) }
    }

    #[test]
    fn a_repeated_promise_is_not_new_and_lower_ballots_are_refused() {
        let mut acceptor = Acceptor::<u8>::default();
        assert!(acceptor.promise(ballot(2)));
        assert!(!acceptor.promise(ballot(2)));
        assert!(acceptor.refuses(ballot(1)) && !acceptor.refuses(ballot(2)));
        acceptor.accept(ballot(3), Slot(1), vec![7]);
        assert!(acceptor.refuses(ballot(2)), "an acceptance is a promise");
    }

    #[test]
    #[should_panic(expected = "below the promise")]
    fn accepting_below_the_promise_stops_the_node() {
        let mut acceptor = Acceptor::<u8>::default();
        assert!(acceptor.promise(ballot(2)));
        acceptor.accept(ballot(1), Slot(1), vec![7]);
    }

    #[test]
    fn a_restarted_acceptor_has_what_was_durable() {
        let mut acceptor = Acceptor::<u8>::default();
        acceptor.replay(ballot(1), Slot(1), vec![7, 8]);
        acceptor.replay_promise(ballot(4));
        acceptor.replay(ballot(3), Slot(2), vec![9]);
        assert_eq!(acceptor.promised(), Some(ballot(4)));
        assert_eq!(acceptor.entry(Slot(2)), Some(&Entry { ballot: ballot(3), value: 9 }));
        assert_eq!(acceptor.size(), (2, 2));
    }

    #[test]
    fn a_learned_value_is_not_accepted_before_its_ballot_is_promised() {
        let mut acceptor = Acceptor::<u8>::default();
        assert!(acceptor.promise(ballot(1)));
        acceptor.learn(Slot(1), vec![Entry { ballot: ballot(2), value: 7 }]);
        assert!(!acceptor.has_accepted(ballot(2), Slot(1), 1));
        acceptor.accept(ballot(2), Slot(1), vec![7]);
        assert!(acceptor.has_accepted(ballot(2), Slot(1), 1));
        assert_eq!(acceptor.promised(), Some(ballot(2)));
    }

    #[test]
    fn a_chosen_value_replaces_an_accepted_one() {
        let mut acceptor = Acceptor::<u8>::default();
        acceptor.accept(ballot(1), Slot(1), vec![7]);
        acceptor.learn(Slot(1), vec![Entry { ballot: ballot(2), value: 8 }]);
        assert_eq!(acceptor.entry(Slot(1)), Some(&Entry { ballot: ballot(2), value: 8 }));
        acceptor.accept(ballot(1), Slot(1), vec![7]);
        assert_eq!(acceptor.entry(Slot(1)).map(|entry| entry.value), Some(8), "also if the proposal is late");
        acceptor.forget(Slot(1));
        acceptor.learn(Slot(1), vec![Entry { ballot: ballot(2), value: 8 }]);
        assert_eq!(acceptor.size(), (0, 0), "dropped entries do not come back");
    }
}
