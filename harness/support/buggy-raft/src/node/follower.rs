//! How a follower takes over the leader's log.

use super::{Node, election_deadline};
use crate::Bug;
use crate::disk::Record;
use crate::message::{Append, Body};

impl Node {
    pub(super) fn append(&mut self, leader: usize, append: Append) {
        let Append { offset, previous_term, entries, committed, round } = append;
        self.follow(Some(leader));
        self.deadline = election_deadline();
        if self.has(Bug::VoteResetInTerm) && self.vote.is_some() {
            self.set_term(self.term, None);
        }
        if self.log.len() < offset || self.term_at(offset) != previous_term {
            return self.send(leader, Body::Mismatch { length: self.safe_length(offset) });
        }
        let length = offset + entries.len();
        if self.has(Bug::AlwaysTruncate) && !entries.is_empty() && length < self.log.len() {
            self.log.truncate(length);
            self.output.records.push(Record::Truncate { length });
        }
        for (index, entry) in (offset..).zip(entries) {
            if self.log.get(index).is_none_or(|own| own.term != entry.term) {
                self.log.truncate(index);
                self.push(entry);
            }
        }
        let compared = if self.has(Bug::CommitUnmatched) { self.log.len() } else { length };
        self.committed = self.committed.max(committed.min(compared));
        self.send(leader, Body::Appended { length, round });
    }

    /// Where the leader should try next, after the log has not matched at `offset`: at the end of the log, or before the uncommitted
    /// entries of the conflicting term.
    fn safe_length(&self, offset: usize) -> usize {
        if self.log.len() < offset {
            return self.log.len();
        }
        let term = self.term_at(offset);
        let of_term = self.log[..offset].iter().rev().take_while(|entry| entry.term == term).count();
        (offset - of_term).max(self.committed).min(offset.saturating_sub(1))
    }
}
