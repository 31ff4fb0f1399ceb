//! Puts each new failure into the ledger before it is announced. Its diagnosis may be minutes away, and may never come.

use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use record::aggregate::shard::Bucket;
use record::store::{RunDirectory, Store};
use trials::Registry;
use trials::finding::{Request, Resources, describe};

use super::Work;
use super::failures::workload_of;
use crate::findings;

pub(super) struct Provisional<'a> {
    registry: &'a Registry,
    /// The runs that have been described, or could not be.
    tried: BTreeSet<PathBuf>,
}

impl<'a> Provisional<'a> {
    pub(super) const fn new(registry: &'a Registry) -> Self {
        Self { registry, tried: BTreeSet::new() }
    }

    /// The run of `bucket`, if that has to be described. A better run may replace the first one of a bucket.
    fn run_to_describe<'b>(&self, bucket: &'b Bucket) -> Option<&'b PathBuf> {
        let is_new =
            bucket.group.is_invalid() && !bucket.group.failure.is_known && bucket.diagnosis.is_none();
        bucket.group.failure.record.as_ref().filter(|run| is_new && !self.tried.contains(*run))
    }
}

impl Work<'_> {
    pub(super) fn register_new_failures(&mut self) -> io::Result<()> {
        let Some(((directory, _), provisional)) = self.stored.as_ref().zip(self.provisional.as_mut()) else {
            return Ok(());
        };
        let store = Store::at(directory.runs(self.number));
        let resources = Resources { store, cpus: 1, time: Duration::ZERO, interrupted: Arc::default() };
        let mut has_news = false;
        for bucket in &mut self.shard.buckets {
            let Some(run) = provisional.run_to_describe(bucket).cloned() else { continue };
            let workload = workload_of(&self.plan.goals.cells[bucket.group.first().cell]);
            let request = Request {
                run: &RunDirectory::open(&run),
                symptom: &bucket.identity,
                others: &[],
                workload: workload.as_deref(),
                seeks_second_cause: false,
            };
            // The diagnosis will meet the same error, and report it.
            bucket.provisional = describe(request, &resources, provisional.registry).ok();
            provisional.tried.insert(run);
            has_news = true;
        }
        if has_news {
            directory.write_shard(self.plan, self.number, &self.shard)?;
            // The summary tries this again, and reports any error.
            drop(findings::register(self.plan, &self.shard, directory.ledger.as_ref()));
        }
        Ok(())
    }
}
