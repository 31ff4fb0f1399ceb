//! How the operations of one kind ended.

use std::collections::BTreeMap;

use contract::client::NOT_OFFERED;
use histories::Operation;
use histories::history::{Ending, PRECONDITION_FAILED};
use record::results::Gap;

/// Fewer operations than this may all fail by chance.
const ATTEMPTS_MIN: u64 = 5;

/// The same for operations that fail on their condition, as a compare-and-set does that loses a race.
const CONDITIONAL_ATTEMPTS_MIN: u64 = 20;

/// The longest error that is shown, in characters.
const SHOWN_MAX: usize = 200;

#[derive(Debug, Default)]
pub(super) struct Outcomes<'a> {
    successes: u64,
    /// How often each error occurred.
    errors: BTreeMap<&'a str, u64>,
}

impl<'a> Outcomes<'a> {
    pub(super) fn of(operations: impl Iterator<Item = Operation<'a>>) -> Self {
        let mut outcomes = Self::default();
        operations.for_each(|operation| outcomes.count(&operation));
        outcomes
    }

    pub(super) fn count(&mut self, operation: &Operation<'a>) {
        match operation.ending {
            Ending::Ok(_) => self.successes += 1,
            Ending::Fail { error, .. } | Ending::Info { error } => {
                *self.errors.entry(error).or_default() += 1
            }
            Ending::Unfinished => *self.errors.entry("unfinished").or_default() += 1,
        }
    }

    /// The gap if none of these operations, which are called `name`, succeeded.
    pub(super) fn without_success(&self, name: &str) -> Option<Gap> {
        if 0 < self.successes {
            return None;
        }
        let conditional = self.with_error(PRECONDITION_FAILED);
        let others = self.attempts() - conditional;
        Some(Gap {
            situation: format!("a successful `{name}`"),
            detail: Some(self.summary()),
            essential: ATTEMPTS_MIN <= others || CONDITIONAL_ATTEMPTS_MIN <= conditional,
        })
    }

    pub(super) fn attempts(&self) -> u64 {
        self.successes + self.errors.values().sum::<u64>()
    }

    /// Whether the client said that it does not know the operation.
    pub(super) fn are_not_offered(&self) -> bool {
        self.successes == 0 && 0 < self.with_error(NOT_OFFERED)
    }

    /// `32 tried, the most frequent error: timeout`.
    pub(super) fn summary(&self) -> String {
        match self.errors.iter().max_by_key(|(_, count)| **count) {
            Some((error, _)) => {
                let error: String = error.chars().take(SHOWN_MAX).collect();
                format!("{} tried, the most frequent error: {error}", self.attempts())
            }
            None if self.successes == 0 => "none was tried".to_owned(),
            None => format!("all {} succeeded", self.successes),
        }
    }

    fn with_error(&self, error: &str) -> u64 {
        self.errors.get(error).copied().unwrap_or(0)
    }
}
