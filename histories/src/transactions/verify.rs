//! Checks a certificate against the definition of its level. This knows nothing of the judge.
//!
//! Commits are numbered from 1, and 0 is the state at the start. A read shows the state that one commit left. What a transaction must not have
//! missed depends on the level: nothing, the other writes of those it read from, their causal past, or its snapshot.

mod happens_before;
mod reads;
mod states;

use happens_before::HappensBefore;
use reads::{Own, Shown, reads};
use states::States;

use crate::transactions::budget::{Budget, Exhausted};
use crate::transactions::certificate::Certificate;
use crate::transactions::history::{Access, Clock, History, Key, Status, TxnId, Version};
use crate::transactions::level::Level;

/// Why a certificate does not hold.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum VerifyError {
    #[error("the transaction of event {0} is missing, or there twice, or was rolled back")]
    Count(u32),
    #[error("the transaction of event {0} read something else")]
    Read(u32),
    #[error("the transaction of event {0} missed a write that it had to see")]
    Missed(u32),
    #[error("the transaction of event {0} changed what another one had changed since its snapshot")]
    Overlap(u32),
    #[error("the transaction of event {0} comes too early in this order")]
    Early(u32),
    #[error("each commit needs a snapshot that ends before it")]
    Snapshots,
    #[error("the limits on time and memory do not suffice to verify what led to each transaction")]
    TooLarge,
}

/// What a transaction must see.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Visibility {
    /// Reads may contradict each other. The longest list of each key shows the order of its writes.
    Anything,
    /// What was committed before. Without times also: nothing older than what it read before.
    Commits,
    /// All writes of those it read from.
    Transactions,
    /// Also their causal past.
    HappensBefore,
    /// All commits up to a point, and nobody else changes the same key from there on.
    Snapshot,
}

/// Which transactions have to be in its snapshot.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum After {
    None,
    /// Those of the same session.
    Session,
    /// Those that had ended before.
    Time,
}

const fn meaning(level: Level) -> (Visibility, After) {
    match level {
        Level::ReadUncommitted => (Visibility::Anything, After::None),
        Level::ReadCommitted => (Visibility::Commits, After::None),
        Level::ReadAtomic => (Visibility::Transactions, After::None),
        Level::Causal => (Visibility::HappensBefore, After::Session),
        Level::SnapshotIsolation | Level::RepeatableRead | Level::Serializable => {
            (Visibility::Snapshot, After::None)
        }
        Level::StrongSessionSnapshotIsolation | Level::StrongSessionSerializable => {
            (Visibility::Snapshot, After::Session)
        }
        Level::StrongSnapshotIsolation | Level::StrictSerializable => (Visibility::Snapshot, After::Time),
    }
}

const fn has_snapshots(level: Level) -> bool {
    matches!(
        level,
        Level::SnapshotIsolation | Level::StrongSessionSnapshotIsolation | Level::StrongSnapshotIsolation
    )
}

/// Checks that `certificate` shows that `history` keeps its level.
///
/// # Errors
/// The first contradiction.
pub fn verify(history: &History, certificate: &Certificate) -> Result<(), VerifyError> {
    verify_within(history, certificate, &Budget::until(&|| true))
}

impl From<Exhausted> for VerifyError {
    fn from(Exhausted: Exhausted) -> Self {
        Self::TooLarge
    }
}

pub(crate) fn verify_within(
    history: &History,
    certificate: &Certificate,
    budget: &Budget<'_>,
) -> Result<(), VerifyError> {
    let Certificate { level, commits, snapshots } = certificate;
    let (sees, after) = meaning(*level);
    // Without times, every level keeps the order of each session.
    let after = if history.clock() == Clock::Sessions { After::Session } else { after };
    let numbers = numbers(history, commits)?;
    // Without snapshots, a transaction saw everything before it.
    let last = |number: u32| if has_snapshots(*level) { snapshots[number as usize - 1] } else { number - 1 };
    if has_snapshots(*level) {
        let is_before = |(number, snapshot): (u32, &u32)| *snapshot < number;
        if snapshots.len() != commits.len() || !(1..).zip(snapshots).all(is_before) {
            return Err(VerifyError::Snapshots);
        }
    }
    let checked = Checked { history, commits, numbers, budget, states: States::of(history, commits) };
    checked.order(after, last)?;
    match sees {
        Visibility::Anything => checked.longest(),
        Visibility::Snapshot => checked.snapshots(last),
        Visibility::Commits | Visibility::Transactions | Visibility::HappensBefore => checked.past(sees),
    }
}

/// The number of each transaction's commit; 0 for those that did not take effect.
fn numbers(history: &History, commits: &[TxnId]) -> Result<Vec<u32>, VerifyError> {
    let mut numbers = vec![0; history.len()];
    for (number, txn) in (1..).zip(commits) {
        let known = numbers.get_mut(txn.0 as usize).ok_or(VerifyError::Count(txn.0))?;
        if *known != 0 || history.status(*txn) == Status::Aborted {
            return Err(VerifyError::Count(history.event(*txn)));
        }
        *known = number;
    }
    let is_missing = |txn: &TxnId| numbers[txn.0 as usize] == 0 && history.status(*txn) == Status::Committed;
    let missing = history.ids().find(is_missing);
    missing.map_or(Ok(numbers), |txn| Err(VerifyError::Count(history.event(txn))))
}

struct Checked<'a> {
    history: &'a History,
    commits: &'a [TxnId],
    numbers: Vec<u32>,
    states: States,
    budget: &'a Budget<'a>,
}

impl Checked<'_> {
    fn number(&self, txn: TxnId) -> u32 {
        self.numbers[txn.0 as usize]
    }

    /// The commits of transactions whose reads are known.
    fn readers(&self) -> impl Iterator<Item = (u32, TxnId)> {
        let commits = (1..).zip(self.commits.iter().copied());
        commits.filter(|(_, txn)| self.history.status(*txn) == Status::Committed)
    }

    /// Whether each transaction saw those that it has to follow. `last` is the last commit that it saw.
    fn order(&self, after: After, last: impl Fn(u32) -> u32) -> Result<(), VerifyError> {
        let span = |txn: &TxnId| self.history.span(*txn);
        let mut ended: Vec<TxnId> = if after == After::Time { self.commits.to_vec() } else { Vec::new() };
        ended.sort_unstable_by_key(|txn| span(txn).end);
        let mut ended = ended.into_iter().peekable();
        let mut latest = 0;
        let mut sessions: Vec<u32> = vec![0; self.history.session_count()];
        for txn in self.history.ids().filter(|txn| self.number(*txn) != 0) {
            while let Some(other) = ended.next_if(|other| span(other).end < span(&txn).call) {
                latest = latest.max(self.number(other));
            }
            let session = &mut sessions[self.history.session(txn) as usize];
            if after != After::None && last(self.number(txn)) < latest.max(*session) {
                return Err(VerifyError::Early(self.history.event(txn)));
            }
            *session = self.number(txn).max(*session);
        }
        Ok(())
    }

    /// Whether the longest list of each key shows the order of its writes. What a transaction saw of its own does not count.
    fn longest(&self) -> Result<(), VerifyError> {
        let mut longest: Vec<(&[Version], u32)> = vec![(&[], 0); self.history.key_count()];
        // The last list in which each element was met.
        let mut met_in = vec![0; self.history.version_count()];
        let mut lists = 0_usize;
        for (number, txn) in self.readers() {
            let mut own: Vec<Version> = self.history.accesses(txn).iter().filter_map(appended).collect();
            own.sort_unstable();
            for access in self.history.accesses(txn) {
                let Access::List(key, list) = *access else { continue };
                lists += 1;
                for (position, element) in self.history.list(key, list).iter().enumerate() {
                    let last_met = std::mem::replace(&mut met_in[element.0 as usize], lists);
                    if last_met == lists || !self.states.may_stand_at(key, *element, position) {
                        return Err(VerifyError::Read(self.history.event(txn)));
                    }
                }
            }
            for read in reads(self.history, txn) {
                match read.shown {
                    _ if read.own == Own::Missed => return Err(VerifyError::Read(self.history.event(txn))),
                    Shown::List(mut list) => {
                        while let Some((_, others)) =
                            list.split_last().filter(|(last, _)| own.binary_search(last).is_ok())
                        {
                            list = others;
                        }
                        let known = &mut longest[read.key.0 as usize];
                        if known.0.len() < list.len() {
                            *known = (list, number);
                        }
                    }
                    Shown::Value(version) if !self.states.is_known(read.key, version) => {
                        return Err(VerifyError::Read(self.history.event(txn)));
                    }
                    Shown::Value(_) => {}
                }
            }
        }
        let wrong = (0..).map(Key).zip(longest).find(|(key, (list, _))| !self.states.begins(*key, list));
        wrong.map_or(Ok(()), |(_, (_, number))| Err(VerifyError::Read(self.event(number))))
    }

    fn event(&self, number: u32) -> u32 {
        self.history.event(self.commits[number as usize - 1])
    }

    /// Whether each transaction read what was committed before, and missed nothing that it knew of.
    fn past(&self, sees: Visibility) -> Result<(), VerifyError> {
        let mut past = HappensBefore::new(self.history, self.commits, sees, self.budget)?;
        for (number, txn) in (1..).zip(self.commits.iter().copied()) {
            past.enter(number)?;
            if self.history.status(txn) != Status::Committed {
                continue;
            }
            let mut found = Vec::new();
            for read in reads(self.history, txn) {
                let seen = self.states.number(read.key, read.shown).filter(|seen| *seen < number);
                let seen = if read.own == Own::Seen { seen } else { None };
                let seen = seen.ok_or_else(|| VerifyError::Read(self.history.event(txn)))?;
                found.push((read.key, seen));
                if sees == Visibility::Commits && self.history.clock() == Clock::Sessions {
                    self.missed_nothing(&past, number, (read.key, seen))?;
                }
                past.read(seen)?;
                if let Shown::List(list) = read.shown
                    && sees != Visibility::Commits
                {
                    list.iter().rev().try_for_each(|element| past.read(self.states.made_by(*element)))?;
                }
            }
            if sees != Visibility::Commits {
                found.into_iter().try_for_each(|found| self.missed_nothing(&past, number, found))?;
            }
        }
        Ok(())
    }

    /// Whether the reader with this number knows no write of the key after the one that it saw.
    fn missed_nothing(
        &self,
        past: &HappensBefore<'_>,
        number: u32,
        (key, seen): (Key, u32),
    ) -> Result<(), VerifyError> {
        for writer in self.states.later(key, seen).iter().take_while(|writer| **writer < number) {
            self.budget.spend(1)?;
            if past.knows(*writer) {
                return Err(VerifyError::Missed(self.event(number)));
            }
        }
        Ok(())
    }

    /// Whether each transaction read its snapshot, and nobody else changed what it changed. `last` is the last commit of its snapshot.
    fn snapshots(&self, last: impl Fn(u32) -> u32) -> Result<(), VerifyError> {
        for (number, txn) in self.readers() {
            for read in reads(self.history, txn) {
                let seen =
                    if read.own == Own::Seen { self.states.number(read.key, read.shown) } else { None };
                let seen = seen.filter(|seen| *seen <= last(number));
                let seen = seen.ok_or_else(|| VerifyError::Read(self.history.event(txn)))?;
                if self.states.later(read.key, seen).first().is_some_and(|next| *next <= last(number)) {
                    return Err(VerifyError::Missed(self.history.event(txn)));
                }
            }
        }
        for (number, txn) in (1..).zip(self.commits) {
            let accesses = self.history.accesses(*txn).iter();
            let mut written =
                accesses.filter(|access| matches!(access, Access::Append(..) | Access::Write(..)));
            if written.any(|access| last(number) < self.states.before(access.key(), number)) {
                return Err(VerifyError::Overlap(self.history.event(*txn)));
            }
        }
        Ok(())
    }
}

fn appended(access: &Access) -> Option<Version> {
    match access {
        Access::Append(_, version) => Some(*version),
        _ => None,
    }
}
