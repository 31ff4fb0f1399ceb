//! Checkers: each examines a whole history.

pub mod availability;
pub mod certificate;
mod deadline;
pub mod delivery;
pub mod eventual;
pub mod exactly_once;
pub mod executor;
pub mod linearizable;
pub(crate) mod narrator;
pub mod progress;
pub(crate) mod proof;
pub mod protected_counter;
pub(crate) mod search;
pub mod sequential;
pub(crate) mod solver;
pub(crate) mod span;
mod special;
mod supply;
mod timeline;
mod tokens;
pub(crate) mod versions;

use std::fmt;

use certificate::Certificate;
use executor::{Executor, SingleThread};

use crate::history::History;
use crate::verdict::Verdict;

/// The default limit on memory, in bytes.
pub const MEMORY_BYTES_MAX: u64 = 1 << 30;

/// Examines histories.
pub trait Checker {
    /// The name in results.
    fn name(&self) -> &'static str;

    /// Examines `history`; [`Verdict::Unknown`] if `limits` are too tight.
    fn check(&self, history: &History, limits: &Limits<'_>) -> Report;
}

/// Limits on time, memory and threads. The crate has no clock, so it asks its caller for the time.
#[derive(Clone, Copy)]
pub struct Limits<'a> {
    /// The memory a checker may use in bytes, not counting the history itself.
    pub memory_bytes_max: u64,
    /// Whether there is time left. It is called some thousand times a second.
    pub may_go_on: &'a (dyn Fn() -> bool + Sync),
    /// Runs the work for several objects at the same time; they share the memory.
    pub executor: &'a dyn Executor,
}

impl Limits<'_> {
    /// Whether a table of `count` items fits into the memory. The error is the reason for an unknown verdict.
    fn allow<T>(&self, count: usize) -> Result<(), String> {
        let limit = self.memory_bytes_max;
        let needed = (count as u64).saturating_mul(size_of::<T>() as u64);
        if needed <= limit {
            Ok(())
        } else {
            Err(format!("its operations need more memory than the limit of {limit} bytes"))
        }
    }
}

/// The result of a checker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Report {
    /// The name of the checker.
    pub name: &'static str,
    /// What it found.
    pub verdict: Verdict,
    /// The number of objects that were decided.
    pub checked_keys: u64,
    /// An order for each linearizable object, in the order of the keys. Only
    /// [`Linearizable`](linearizable::Linearizable) has them.
    pub certificates: Vec<Certificate>,
}

impl Report {
    /// The result of the checker `name`, which has judged each object by itself.
    fn of_objects(name: &'static str, verdicts: Vec<Verdict>) -> Self {
        let checked_keys = verdicts.iter().filter(|verdict| !matches!(verdict, Verdict::Unknown(_))).count();
        Self {
            name,
            verdict: verdict_of(verdicts),
            checked_keys: checked_keys as u64,
            certificates: Vec::new(),
        }
    }
}

/// If more objects could not be decided, only this many reasons are given.
const REASONS_MAX: usize = 3;

/// The verdict over all objects. A history without operations is never valid.
fn verdict_of(verdicts: Vec<Verdict>) -> Verdict {
    if verdicts.is_empty() {
        return Verdict::Unknown("vacuous: the history holds no operation".to_owned());
    }
    let mut anomalies = Vec::new();
    let mut reasons = Vec::new();
    for verdict in verdicts {
        match verdict {
            Verdict::Valid => {}
            Verdict::Invalid(found) => anomalies.extend(found),
            Verdict::Unknown(reason) => reasons.push(reason),
        }
    }
    if !anomalies.is_empty() {
        return Verdict::Invalid(anomalies);
    }
    let more = reasons.len().saturating_sub(REASONS_MAX);
    if more > 0 {
        reasons.truncate(REASONS_MAX);
        reasons.push(format!("and {more} more keys were not decided"));
    }
    if reasons.is_empty() { Verdict::Valid } else { Verdict::Unknown(reasons.join("; ")) }
}

/// No limit on time, [`MEMORY_BYTES_MAX`], and only the caller's thread.
impl Default for Limits<'static> {
    fn default() -> Self {
        Self { memory_bytes_max: MEMORY_BYTES_MAX, may_go_on: &|| true, executor: &SingleThread }
    }
}

impl fmt::Debug for Limits<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Limits").field("memory_bytes_max", &self.memory_bytes_max).finish_non_exhaustive()
    }
}
