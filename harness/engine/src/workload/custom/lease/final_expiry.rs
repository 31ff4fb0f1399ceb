//! After the last fault nobody renews a lease, so each key is read until it is gone.
//!
//! A history does not say when the faults have ended. So the reads after the deadline are marked as `overdue`, for the checker.

use std::collections::VecDeque;
use std::time::Duration;

use histories::{Completion, Invocation, Outcome, Process};
use serde_json::{Value, json};

use super::exists;
use crate::generator::{Generator, Next, Op};

/// The pause between two reads of one key.
const READ_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Debug)]
pub(in crate::workload::custom) struct FinalExpiry {
    /// The keys that may still exist. The first one is being read.
    keys: VecDeque<Value>,
    timeout: Duration,
    begin: Option<Duration>,
    due: Duration,
}

impl FinalExpiry {
    /// All `keys` must be gone after `timeout`. An overdue read is tried for as long again.
    pub(super) fn new(keys: Vec<Value>, timeout: Duration) -> Self {
        Self { keys: keys.into(), timeout, begin: None, due: Duration::ZERO }
    }
}

impl Generator for FinalExpiry {
    fn next(&mut self, now: Duration, _: Process) -> Next {
        let deadline = *self.begin.get_or_insert(now) + self.timeout;
        match self.keys.front() {
            None => Next::Done,
            Some(_) if deadline + self.timeout < now => Next::Done,
            Some(_) if now < self.due => Next::Rest(self.due),
            Some(key) => {
                self.due = now + READ_INTERVAL;
                Next::Op(if deadline < now {
                    Op::custom("exists", json!({"key": key, "overdue": true}))
                } else {
                    exists(key)
                })
            }
        }
    }

    fn learn(&mut self, read: &Invocation, completion: &Completion) {
        let Outcome::Ok(Value::Bool(is_there)) = completion.outcome else { return };
        let is_decided = !is_there || read.value["overdue"] == true;
        if is_decided && self.keys.front() == Some(&read.value["key"]) {
            self.keys.pop_front();
            self.due = Duration::ZERO;
        }
    }
}
