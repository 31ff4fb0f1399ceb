//! Progress events. The code that executes runs only passes them to a reporter, and prints nothing.

use std::io;
use std::time::Duration;

use engine::Test;
use record::aggregate::outcome::FailureInfo;
use record::aggregate::shard::{Bucket, Shard};
use record::results::{Results, VerdictKind};
use record::store::RunDirectory;
use trials::finding::Step;

use crate::Plan;

/// Something that a user may want to see.
#[derive(Debug, Clone, Copy)]
pub enum Event<'a> {
    /// A run that had the machine to itself has ended.
    Ran { test: &'a Test, results: &'a Results, directory: Option<&'a RunDirectory> },
    /// A run that a worker has made for a series is not valid, and has been kept.
    Failed { seed: u64, verdict: VerdictKind, failure: &'a FailureInfo },
    /// Why a run could not be executed or kept. The other runs continue.
    Problem(&'a str),
    /// A shard has got this far. Comes several times a second.
    Worked { plan: &'a Plan, shard: &'a Shard, diagnoses: &'a [DiagnosisProgress] },
    /// The diagnosis of a new failure of a search has found when it was decided, and goes on.
    Decided { shard: &'a Shard, bucket: &'a Bucket },
}

/// Where the diagnosis of a bucket stands.
#[derive(Debug, Clone, Copy)]
pub struct DiagnosisProgress {
    pub bucket: u64,
    pub step: Step,
    pub time_left: Duration,
}

/// Shows events.
pub trait Reporter {
    /// Shows `event`, or ignores it.
    fn report(&mut self, event: Event<'_>) -> io::Result<()>;
}
