//! The happens-before relation: which earlier transactions must be visible to each one.

use super::{VerifyError, Visibility};
use crate::transactions::budget::Budget;
use crate::transactions::history::{Clock, History, TxnId};

/// The causal past of each transaction in turn, in commit order.
pub(super) struct HappensBefore<'a> {
    history: &'a History,
    commits: &'a [TxnId],
    sees: Visibility,
    budget: &'a Budget<'a>,
    /// The current transaction, and for each commit the last one that has read from it.
    number: u32,
    read_by: Vec<u32>,
    /// Each commit's vector clock: the last commit of every session in its causal past.
    clocks: Vec<u32>,
    sessions: usize,
    /// The last commit of each session so far.
    last: Vec<u32>,
}

impl<'a> HappensBefore<'a> {
    pub(super) fn new(
        history: &'a History,
        commits: &'a [TxnId],
        sees: Visibility,
        budget: &'a Budget<'a>,
    ) -> Result<Self, VerifyError> {
        let sessions = if sees == Visibility::HappensBefore { history.session_count() } else { 0 };
        let size = (commits.len() + 1).saturating_mul(sessions);
        budget.allow::<u32>(size)?;
        let read_by = vec![0; commits.len() + 1];
        let last = vec![0; history.session_count()];
        Ok(Self { history, commits, sees, budget, number: 0, read_by, clocks: vec![0; size], sessions, last })
    }

    /// The next transaction commits.
    pub(super) fn enter(&mut self, number: u32) -> Result<(), VerifyError> {
        self.number = number;
        let session = self.session(number);
        let before = std::mem::replace(&mut self.last[session], number);
        self.learn(before);
        if let Some(own) = self.clocks.get_mut(number as usize * self.sessions + session) {
            *own = number;
        }
        Ok(self.budget.spend(self.sessions)?)
    }

    /// It reads what the commit `seen` left.
    pub(super) fn read(&mut self, seen: u32) -> Result<(), VerifyError> {
        self.read_by[seen as usize] = self.number;
        if self.sees == Visibility::HappensBefore && seen != 0 && !self.knows(seen) {
            self.budget.spend(self.sessions)?;
            self.learn(seen);
        }
        Ok(())
    }

    /// Adds the causal past of the commit `other` to that of the current transaction.
    fn learn(&mut self, other: u32) {
        let row = |number: u32| number as usize * self.sessions..(number as usize + 1) * self.sessions;
        if let Ok([known, other]) = self.clocks.get_disjoint_mut([row(self.number), row(other)]) {
            known.iter_mut().zip(other).for_each(|(known, other)| *known = (*known).max(*other));
        }
    }

    /// Whether the current transaction had to see the earlier commit `writer`.
    pub(super) fn knows(&self, writer: u32) -> bool {
        let is_timeless = self.history.clock() == Clock::Sessions;
        let session = self.session(writer);
        let has_read = self.read_by[writer as usize] == self.number;
        match self.sees {
            Visibility::Anything | Visibility::Snapshot => false,
            Visibility::Commits => is_timeless && has_read,
            Visibility::Transactions => has_read || is_timeless && session == self.session(self.number),
            Visibility::HappensBefore => {
                writer <= self.clocks[self.number as usize * self.sessions + session]
            }
        }
    }

    fn session(&self, number: u32) -> usize {
        self.history.session(self.commits[number as usize - 1]) as usize
    }
}
