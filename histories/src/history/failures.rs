//! Converts a history into one whose failures are not trusted.

use std::sync::Arc;

use super::row::StoredOutcome;
use super::{FOREVER, History, PRECONDITION_FAILED};

impl History {
    /// The same history, but every failed operation that could have changed something has an unknown outcome. `None` if there is no such
    /// operation. An operation that was evaluated and refused does not change.
    pub(crate) fn without_failures(&self) -> Option<Self> {
        let mut doubted = self.clone();
        let mut is_same = true;
        for row in Arc::make_mut(&mut doubted.rows) {
            let StoredOutcome::Fail(failure) = row.outcome() else { continue };
            let (reason, _) = self.tables.failures[failure as usize];
            if !row.f.has_answer() && self.tables.reasons.text(reason) != PRECONDITION_FAILED {
                row.complete(row.end, StoredOutcome::Info(reason));
                row.order.ret = FOREVER;
                is_same = false;
            }
        }
        (!is_same).then_some(doubted)
    }
}
