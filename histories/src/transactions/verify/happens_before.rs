//! What a transaction knows of others, because it read from them, or from those that had read from them.

use super::{VerifyError, Visibility};
use crate::transactions::budget::Budget;
use crate::transactions::history::{Clock, History, TxnId};

/// The past of one transaction after the other, in the order of their commits.
pub(super) struct HappensBefore<'a> {
    history: &'a History,
    commits: &'a [TxnId],
    sees: Visibility,
    budget: &'a Budget<'a>,
    /// The current transaction, and for each commit the last one that has read from it.
    number: u32,
    read_by: Vec<u32>,
    /// For each commit, the last one of every session that led to it. Whoever sees that has seen all earlier ones of the session.
    led: Vec<u32>,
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
        Ok(Self { history, commits, sees, budget, number: 0, read_by, led: vec![0; size], sessions, last })
    }

    /// The next transaction commits.
    pub(super) fn enter(&mut self, number: u32) -> Result<(), VerifyError> {
        self.number = number;
        let session = self.session(number);
        let before = std::mem::replace(&mut self.last[session], number);
        self.learn(before);
        if let Some(own) = self.led.get_mut(number as usize * self.sessions + session) {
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

    /// The current transaction knows everything that the commit `other` knew.
    fn learn(&mut self, other: u32) {
        let row = |number: u32| number as usize * self.sessions..(number as usize + 1) * self.sessions;
        if let Ok([known, other]) = self.led.get_disjoint_mut([row(self.number), row(other)]) {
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
            Visibility::HappensBefore => writer <= self.led[self.number as usize * self.sessions + session],
        }
    }

    fn session(&self, number: u32) -> usize {
        self.history.session(self.commits[number as usize - 1]) as usize
    }
}
