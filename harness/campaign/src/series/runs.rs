//! What a series knows beyond its shard: every run that is not valid, the runs that it keeps, and the failures that it has reported.
//!
//! Simulated processes stop at a new kind of violation, so that it is reported soon. Their seed is then run again to its end, and that run
//! is counted: no failure shortens the search for another.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::path::{Path, PathBuf};

use processes::runner::{EarlyStop, ExploreOptions};
use record::aggregate::identity::IdentitySet;
use record::aggregate::outcome::{FailureInfo, Outcome};
use record::aggregate::shard::Shard;
use record::aggregate::signature::Signature;
use record::results::{Cause, VerdictKind};
use record::store::{RunDirectory, files};
use serde::Serialize;
use serde_json::{Value, json};

use crate::event::{Event, Reporter};
use crate::plan::Plan;
use crate::unreached::UnreachedCode;

#[derive(Debug, Default)]
pub(crate) struct SeriesRuns {
    /// The number of seeds up to the last one that was counted.
    pub(crate) seeds: u64,
    /// Number of settings that were drawn again because their runs were vacuous.
    pub(crate) redrawn: u64,
    /// Why the first run that had no snapshot had none.
    pub(crate) snapshot_refusal: Option<String>,
    /// `None` if it was not measured.
    pub(crate) unreached: Option<UnreachedCode>,
    /// The indexes of the seeds that wait to be run again, because a failure has cut them short.
    pub(crate) to_repeat: VecDeque<u64>,
    /// Their first outcomes, by that index.
    pub(crate) cut_short: BTreeMap<u64, Outcome>,
    /// The seed of each run that stays, by its directory.
    kept: BTreeMap<PathBuf, u64>,
    not_valid: Vec<NotValid>,
    reported: IdentitySet,
    reported_signatures: BTreeSet<Signature>,
}

#[derive(Debug, Serialize)]
struct NotValid {
    seed: u64,
    failure: String,
    reason: String,
    record: Option<PathBuf>,
}

impl SeriesRuns {
    /// How the seed with this `index` is run.
    pub(crate) fn explore_options(&self, index: u64) -> ExploreOptions {
        let reported = self.reported.identities.iter().map(|identity| identity.signature.clone());
        let is_repetition = self.cut_short.contains_key(&index);
        let early_stop =
            if is_repetition { EarlyStop::Never } else { EarlyStop::AtViolationBeyond(reported.collect()) };
        ExploreOptions { known: self.reported.clone(), early_stop, ..ExploreOptions::default() }
    }

    /// The outcome that counts for the seed with this `index`. `None` if the seed has to be run again.
    ///
    /// The branches of an earlier seed may take minutes, so a new failure is reported before its turn.
    pub(crate) fn receive(
        &mut self,
        index: u64,
        outcome: Outcome,
        unneeded: &mut Vec<PathBuf>,
        reporter: &mut dyn Reporter,
    ) -> io::Result<Option<Outcome>> {
        if let Some(first) = self.cut_short.remove(&index) {
            unneeded.extend(first.records().chain(outcome.records()).cloned());
            let outcome = self.combine(first, outcome);
            unneeded.retain(|run| outcome.records().all(|record| record != run));
            self.report(&outcome, reporter)?;
            return Ok(Some(outcome));
        }
        self.report(&outcome, reporter)?;
        if !outcome.is_cut_short {
            return Ok(Some(outcome));
        }
        self.cut_short.insert(index, outcome);
        self.to_repeat.push_back(index);
        Ok(None)
    }

    /// The outcome of a seed that was run to its end. The runs that were reported at `first` stand for those that show nothing else.
    fn combine(&self, first: Outcome, mut whole: Outcome) -> Outcome {
        if first.worst_verdict() == VerdictKind::Invalid && whole.worst_verdict() != VerdictKind::Invalid {
            return first;
        }
        for reported in first.runs().filter_map(|run| run.failure.as_ref()).filter(|it| self.has_kept(it)) {
            let same = whole.failures_mut().find(|later| {
                later.cause == reported.cause
                    && later.symptoms.identities() == reported.symptoms.identities()
                    && later.record.is_some()
                    && !self.has_kept(later)
            });
            if let Some(later) = same {
                later.record.clone_from(&reported.record);
            }
        }
        whole
    }

    /// Reports and keeps the runs of `outcome` that fail in a new way. For processes, the reason then says what is new.
    pub(crate) fn report(&mut self, outcome: &Outcome, reporter: &mut dyn Reporter) -> io::Result<()> {
        for run in outcome.runs() {
            let Some(failure @ FailureInfo { record: Some(record), .. }) = &run.failure else { continue };
            // An unknown run that was cut short may be valid when it is run to its end.
            let is_final = run.verdict == VerdictKind::Invalid || !outcome.is_cut_short;
            let new_symptom = failure.symptoms.first_beyond(&self.reported);
            let is_new = new_symptom.is_some() || !self.reported_signatures.contains(&failure.signature);
            if !is_final || !is_new || failure.cause == Cause::Interrupted {
                continue;
            }
            let mut shown = failure.clone();
            if let Some(new) = new_symptom.filter(|new| failure.symptoms.iter().next() != Some(new)) {
                shown.reason = format!("{}: {}", new.kind.meaning().headline, new.sentence);
            }
            self.reported.identities.extend(failure.symptoms.identities());
            self.reported_signatures.insert(failure.signature.clone());
            self.keep(outcome.seed, record);
            reporter.report(Event::Failed { seed: outcome.seed, verdict: run.verdict, failure: &shown })?;
        }
        Ok(())
    }

    /// Counts a run and its branches. Of the branches that were not kept, it names one for each way to fail.
    pub(crate) fn add(&mut self, outcome: &Outcome) {
        self.seeds += 1;
        self.redrawn += u64::from(outcome.redrawn);
        self.snapshot_refusal = self.snapshot_refusal.take().or_else(|| outcome.snapshot_refusal.clone());
        let mut runs = Vec::from_iter(outcome.runs());
        runs.sort_by_key(|run| Reverse(run.verdict));
        let mut named = BTreeSet::new();
        for failure in runs.into_iter().filter_map(|run| run.failure.clone()) {
            let FailureInfo { signature, symptoms, failure, reason, record, .. } = failure;
            let is_new = named.insert((signature, symptoms.identities()));
            if is_new || record.is_some() {
                self.not_valid.push(NotValid { seed: outcome.seed, failure, reason, record });
            }
        }
    }

    /// Lets the `run` of this `seed` stay in the store.
    pub(crate) fn keep(&mut self, seed: u64, run: &Path) {
        self.kept.insert(run.to_owned(), seed);
    }

    pub(crate) fn keeps(&self, run: &Path) -> bool {
        self.kept.contains_key(run)
    }

    pub(crate) fn keeps_seed(&self, seed: u64) -> bool {
        self.kept.values().any(|kept| *kept == seed)
    }

    fn has_kept(&self, failure: &FailureInfo) -> bool {
        failure.record.as_ref().is_some_and(|run| self.keeps(run))
    }

    /// Also keeps the runs of the buckets of `shard`. Each run that is not valid then names its directory exactly if that stays.
    pub(crate) fn finish(&mut self, shard: &Shard) {
        for symptoms in shard.groups().flat_map(|group| &group.symptoms) {
            self.kept.extend(symptoms.record.clone().map(|run| (run, symptoms.run.seed)));
        }
        // The runs of built-in systems get their directories after they were counted.
        let mut unnamed = self.kept.clone();
        for run in &mut self.not_valid {
            run.record.take_if(|record| !self.kept.contains_key(record));
            run.record.iter().for_each(|record| _ = unnamed.remove(record));
        }
        for (record, seed) in unnamed {
            if let Some(run) = self.not_valid.iter_mut().find(|run| run.seed == seed) {
                run.record.get_or_insert(record);
            }
        }
    }

    /// The run that `latest` should stand for: the first failure of the last seed with one, or else the last run that was kept.
    pub(crate) fn latest(&self) -> Option<&PathBuf> {
        let mut recorded = self.not_valid.iter().filter(|run| run.record.is_some());
        match recorded.clone().next_back() {
            Some(last) => recorded.find(|run| run.seed == last.seed)?.record.as_ref(),
            None => self.kept_by_seed().pop(),
        }
    }

    fn kept_by_seed(&self) -> Vec<&PathBuf> {
        let mut runs = Vec::from_iter(self.kept.keys());
        runs.sort_by_key(|run| self.kept[*run]);
        runs
    }

    pub(crate) const fn last_seed(&self, plan: &Plan) -> u64 {
        plan.first_seed.wrapping_add(self.seeds.saturating_sub(1))
    }

    /// The fields that a series adds to the JSON of its summary.
    pub(crate) fn json(&self, plan: &Plan, shard: &Shard) -> io::Result<Value> {
        let counts = &shard.cells[0];
        let not_judged = counts.endings.failed.min(counts.unknown);
        let results =
            self.kept_by_seed().into_iter().map(|run| files::read_json(&RunDirectory::open(run).results()));
        Ok(json!({
            "asked": plan.goals.cells[0].runs, "runs": counts.runs, "valid": counts.valid, "unknown": counts.unknown - not_judged,
            "invalid": counts.invalid, "not_judged": not_judged, "interrupted": !shard.finished, "last_seed": self.last_seed(plan),
            "operations": counts.operations, "faults": counts.faults, "branches": counts.branches,
            "branch_verdicts": counts.branch_verdicts, "redrawn": self.redrawn, "duration_s": counts.length_s,
            "not_exercised": counts.not_exercised, "unreached": self.unreached.as_ref().map(UnreachedCode::json),
            "not_valid": self.not_valid, "results": results.collect::<io::Result<Vec<Value>>>()?,
        }))
    }
}
