//! What histories of other programs have and journals do not: completions without invocations, clients without numbers, and operations under
//! other names.

use super::{Builder, ClientEvent, NumberedEvent};
use crate::assumption::Assumption;
use crate::history::row::{NO_KEY, StoredOutcome};
use crate::history::{Defect, UNNUMBERED};
use crate::journal::Edge;
use crate::micro_op::{Kind, MicroOp, are_accesses};
use crate::op::{Function, Process};
use crate::values::{Datum, Item};

const BAD_TRANSACTION: Defect = Defect::BadField {
    field: "value",
    expected: "a list of operations such as [:append 3 1], [:w 3 1] or [:r 3 nil], in a transaction",
};

/// The irregularities seen so far.
#[derive(Debug, Clone, Default)]
pub(super) struct Irregularities {
    /// The indexes of the operations without an invocation, and the line and process of the first one.
    pub(super) uncalled: Vec<usize>,
    first_uncalled: Option<(u64, Process)>,
    pub(super) has_deletions: bool,
    has_transfers: bool,
    /// Whether a read or a write has a list of accesses.
    has_renamed_transactions: bool,
    /// Whether there is a `read-init`, which only Jepsen's test `causal` has.
    is_causal_test: bool,
}

impl Builder {
    /// Records the invocation that a completion lacks.
    pub(crate) fn record_missing_call(&mut self, call: ClientEvent) -> Result<(), Defect> {
        self.irregularities.uncalled.push(self.rows.len());
        self.irregularities.first_uncalled.get_or_insert((call.line, call.process));
        let has_tie = self.has_tie;
        self.record(call)?;
        self.has_tie = has_tie;
        Ok(())
    }

    /// The line and the process of a completion that lacks its invocation although others have theirs. Transactions may: they name their
    /// writes, and most isolation levels do not depend on times.
    pub(crate) fn stray_completion(&self) -> Option<(u64, Process)> {
        let is_allowed = self.has_transactions || self.irregularities.uncalled.len() == self.rows.len();
        if is_allowed { None } else { self.irregularities.first_uncalled }
    }

    /// Whether a read has a key before its value, as far as the events so far show.
    pub(crate) const fn reads_have_keys(&self) -> bool {
        self.pairs.has_pairs() || self.has_transactions && !self.irregularities.has_transfers
    }

    pub(crate) const fn note_transfer(&mut self) {
        self.irregularities.has_transfers = true;
    }

    pub(crate) const fn note_deletion(&mut self) {
        self.irregularities.has_deletions = true;
    }

    pub(crate) const fn note_renamed_transaction(&mut self) {
        self.irregularities.has_renamed_transactions = true;
    }

    pub(crate) const fn note_causal_test(&mut self) {
        self.irregularities.is_causal_test = true;
    }

    /// Gives the operations under other names their usual form.
    pub(crate) fn settle_names(&mut self) {
        if self.irregularities.has_renamed_transactions {
            self.rename_transactions();
        }
        if self.irregularities.is_causal_test {
            let zero = StoredOutcome::Ok(self.values.intern_int(0).into());
            for row in self.rows.iter_mut().filter(|row| row.f == Function::Read && row.outcome() == zero) {
                row.complete(row.end, StoredOutcome::Ok(Item::NULL));
            }
            self.origin.were_transactions = true;
            self.assume(Assumption::ZeroIsEmpty);
        }
    }

    /// Gives the clients with these `names` the numbers after all others.
    pub(crate) fn name_clients(&mut self, names: Vec<String>) {
        if names.is_empty() {
            return;
        }
        let named = UNNUMBERED..UNNUMBERED + names.len() as u64;
        let numbers = self.rows.iter().map(|row| row.process.0).filter(|number| *number < UNNUMBERED);
        let first = numbers.max().map_or(0, |last| last + 1);
        for row in self.rows.iter_mut().filter(|row| named.contains(&row.process.0)) {
            row.process = Process(row.process.0 - UNNUMBERED + first);
        }
        if names.iter().any(String::is_empty) {
            self.assume(Assumption::NoProcesses);
        }
        self.origin.first_named = first;
        self.origin.client_names = names;
    }

    /// Refuses a transaction that is not a list of accesses, or that does not say what it read.
    pub(super) fn note_transaction(&mut self, event: &NumberedEvent) -> Result<(), Defect> {
        self.has_transactions = true;
        if event.key != NO_KEY || matches!(event.edge, Edge::Fail | Edge::Info) {
            return Ok(());
        }
        if event.value != Item::NULL {
            return if are_accesses(&self.values, self.values.datum(event.value)) {
                Ok(())
            } else {
                Err(BAD_TRANSACTION)
            };
        }
        let called =
            self.open.get(&event.process).map(|open| self.values.datum(self.rows[open.row_index].value));
        let is_read =
            |access: &_| MicroOp::of(&self.values, *access).is_some_and(|access| access.kind == Kind::Read);
        match called {
            Some(Datum::Many(accesses)) if event.edge == Edge::Ok && accesses.iter().any(is_read) => {
                Err(Defect::Syntax("a transaction ends without saying what it read".to_owned()))
            }
            _ => Ok(()),
        }
    }

    /// Whether `value` has the accesses of the transaction at `row_index`, perhaps with values that its client chose after the call.
    pub(super) fn completes_accesses(&self, row_index: usize, value: Item) -> bool {
        let completed = self.values.datum(value);
        let has_all = match (self.values.datum(self.rows[row_index].value), completed) {
            (Datum::Many(called), Datum::Many(completed)) => {
                called != completed && called.len() <= completed.len()
            }
            (called, _) => called == Datum::NULL,
        };
        has_all && are_accesses(&self.values, completed)
    }
}
