//! Operations that a client recorded as `ok` although their answer says that they were refused, such as a compare-and-set that returned
//! `false`.

use serde_json::Value;

use super::Builder;
use crate::assumption::Assumption;
use crate::history::row::{Row, StoredOutcome};
use crate::history::{FOREVER, PRECONDITION_FAILED};
use crate::op::Function;
use crate::values::{Datum, Item};

/// The fields in which an answer says whether its operation took effect, without a question mark.
const SUCCESS_FIELDS: [&str; 7] = ["success", "succeeded", "ok", "applied", "swapped", "acquired", "result"];

/// The reason of an operation whose answer `false` may or may not mean that it had no effect.
const ANSWERED_FALSE: &str = "answered false";

impl Builder {
    /// Gives refused operations the outcome that they stand for.
    pub(super) fn settle_refusals(&mut self) {
        let mut refused = 0;
        let mut doubtful = 0;
        for row_index in 0..self.rows.len() {
            let row @ Row { f, value, end, .. } = self.rows[row_index];
            let StoredOutcome::Ok(answer) = row.outcome() else { continue };
            if answer == value || answer == Item::NULL {
                continue;
            }
            match f {
                Function::Cas | Function::Acquire | Function::Release => {
                    match self.took_effect(value, answer) {
                        Some(false) => {
                            let reason = self.tables.reasons.number(PRECONDITION_FAILED);
                            let failure = self.tables.failure(reason, None);
                            self.rows[row_index].complete(end, StoredOutcome::Fail(failure));
                            refused += 1;
                        }
                        // Otherwise `[key true]` would be taken for the old and the new value.
                        Some(true) if answer.is_list() => {
                            self.rows[row_index].complete(end, StoredOutcome::Ok(value))
                        }
                        Some(true) | None => {}
                    }
                }
                Function::Enqueue | Function::Push | Function::Write | Function::Put | Function::Append
                    if value != Item::NULL && self.is_false(answer) =>
                {
                    let reason = self.tables.reasons.number(ANSWERED_FALSE);
                    self.rows[row_index].complete(end, StoredOutcome::Info(reason));
                    self.rows[row_index].order.ret = FOREVER;
                    doubtful += 1;
                }
                _ => {}
            }
        }
        if 0 < refused {
            self.assume(Assumption::FalseIsRefusal(refused));
        }
        if 0 < doubtful {
            self.assume(Assumption::FalseIsUnknown(doubtful));
        }
    }

    /// What the `answer` of a conditional operation says about its effect, if anything.
    fn took_effect(&self, argument: Item, answer: Item) -> Option<bool> {
        let truths = |item| match self.values.datum(item) {
            Datum::Many(parts) => parts.iter().filter_map(|part| self.values.bool(*part)).collect(),
            Datum::One(_) => Vec::new(),
        };
        match self.values.datum(answer) {
            // The register itself may hold true and false.
            Datum::Many(_) if argument == Item::NULL || !truths(argument).is_empty() => None,
            Datum::Many(_) => truths(answer).first().copied(),
            Datum::One(answer) => match self.values.get(answer) {
                Value::Bool(truth) => Some(truth),
                Value::Object(fields) => fields
                    .iter()
                    .find(|(name, _)| SUCCESS_FIELDS.contains(&name.trim_end_matches('?')))
                    .and_then(|(_, success)| success.as_bool()),
                _ => None,
            },
        }
    }

    fn is_false(&self, answer: Item) -> bool {
        matches!(self.values.datum(answer), Datum::One(answer) if self.values.bool(answer) == Some(false))
    }
}
