//! A generator with operations at fixed times.

use std::collections::VecDeque;
use std::time::Duration;

use engine::generator::{Generator, Next, Op};
use histories::{Completion, Function, Invocation, Process};
use serde_json::json;

/// Operations by the time at which they are due, in milliseconds.
pub(crate) struct Script {
    pub(crate) due: VecDeque<(u64, Op)>,
    /// How many outcomes the generator has learned.
    pub(crate) learned: usize,
}

impl Script {
    /// Appends with their times and keys. The first token is `t0`.
    pub(crate) fn of<'a>(appends: impl IntoIterator<Item = (u64, &'a str)>) -> Self {
        let append = |(number, (ms, key)): (_, (_, &str))| {
            (ms, Op { f: Function::Append, key: key.into(), value: json!(format!("t{number}")) })
        };
        Self { due: appends.into_iter().enumerate().map(append).collect(), learned: 0 }
    }

    /// An append to `k1` every `gap_ms` until `until_ms`.
    pub(crate) fn steady(gap_ms: usize, until_ms: u64) -> Self {
        Self::of((0..until_ms).step_by(gap_ms).map(|ms| (ms, "k1")))
    }
}

impl Generator for Script {
    fn next(&mut self, now: Duration, _process: Process) -> Next {
        match self.due.front().map(|(ms, _)| Duration::from_millis(*ms)) {
            Some(due) if now < due => Next::Pending(due),
            _ => self.due.pop_front().map_or(Next::Done, |(_, op)| Next::Op(op)),
        }
    }

    fn learn(&mut self, _: &Invocation, _: &Completion) {
        self.learned += 1;
    }
}
