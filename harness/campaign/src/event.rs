//! Progress events. The code that executes runs only passes them to a reporter, and prints nothing.

use std::io;
use std::path::Path;

use engine::Test;
use record::aggregate::outcome::FailureInfo;
use record::aggregate::shard::Shard;
use record::results::{Results, VerdictKind};
use record::store::RunDirectory;

use crate::Plan;
use crate::totals::Totals;

/// Something that a user may want to see.
#[derive(Debug, Clone, Copy)]
pub enum Event<'a> {
    /// A run that had the machine to itself has ended.
    Ran { test: &'a Test, results: &'a Results, directory: Option<&'a RunDirectory> },
    /// One of many simulated runs is not valid.
    Failed { seed: u64, verdict: VerdictKind, failure: &'a FailureInfo, record: Option<&'a Path> },
    /// Why a run could not be executed or kept. The other runs continue.
    Problem(&'a str),
    /// A series has got this far. Comes several times a second.
    Counted(&'a Totals),
    /// The same for a shard of a campaign.
    Worked { plan: &'a Plan, shard: &'a Shard },
}

/// Shows events.
pub trait Reporter {
    /// Shows `event`, or ignores it.
    fn report(&mut self, event: Event<'_>) -> io::Result<()>;
}
