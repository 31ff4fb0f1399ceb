//! The variations of a case as [`Attempts`]: runs them, and says how each has ended.
//!
//! An attempt counts only if it has a verdict, and if its faults really took place: the last three, and the
//! last one of each kind. An action must complete, a crash must strike at its event, and a slow sync must delay
//! a sync. If an invariant, an assertion or a test command has failed, the attempt must also have evaluated it.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;

use engine::Case;
use record::aggregate::identity::Identity;
use record::aggregate::symptoms::Symptoms;
use record::finding::Rate;
use record::results::Cause;
use record::store::tidy::remove_run;

use super::experiments::{Attempt, Experiments};
use super::missed_check::missed_check;
use super::statistics::{Attempts, Ending, Tally, find_failure};
use super::variations::Variations;

/// Attempts count in the order in which they began. A failing attempt stops early, so the order in which they
/// end would overstate the rate, and a retest would leave out its longest attempts.
pub(super) struct Sample<'a, 'b> {
    experiments: &'a mut Experiments<'b>,
    variations: Variations,
    /// The seeds of the attempts that have begun and were not counted yet.
    begun: VecDeque<u64>,
    ended: Vec<Attempt>,
    pub(super) seen: Seen,
}

/// What the attempts of a sample have shown.
#[derive(Debug, Default)]
pub(super) struct Seen {
    /// The first attempt with the failure.
    pub(super) failing: Option<Attempt>,
    /// The first attempt with each other failure.
    pub(super) others: BTreeMap<Identity, Attempt>,
    pub(super) symptoms: BTreeSet<Identity>,
    /// Why the last attempt that does not count does not.
    pub(super) last_miss: Option<String>,
}

impl<'a, 'b> Sample<'a, 'b> {
    pub(super) fn of(template: &Case, experiments: &'a mut Experiments<'b>) -> Self {
        let variations = Variations::of(experiments.stopping_at_symptom(template));
        Self { experiments, variations, begun: VecDeque::new(), ended: Vec::new(), seen: Seen::default() }
    }

    /// A sample that repeats none of the variations which have given the `earlier` rate.
    pub(super) fn after(earlier: Rate, template: &Case, experiments: &'a mut Experiments<'b>) -> Self {
        let mut sample = Self::of(template, experiments);
        sample.variations.skip_measured(earlier.attempts);
        sample
    }

    /// A sample that goes on after the variations that have given this `tally`, and in which this was `seen`.
    pub(super) fn continuing(
        tally: Tally,
        seen: Seen,
        template: &Case,
        experiments: &'a mut Experiments<'b>,
    ) -> Self {
        let mut sample = Self::of(template, experiments);
        for _ in 0..tally.rate.attempts + tally.uncounted() {
            sample.variations.next();
        }
        sample.seen = seen;
        sample
    }

    /// Cancels the attempts that are still running.
    pub(super) fn end(mut self) -> Seen {
        std::mem::take(&mut self.seen)
    }

    fn next_attempt(&mut self) -> io::Result<Option<Attempt>> {
        loop {
            let oldest = self.begun.front();
            if let Some(index) = self.ended.iter().position(|attempt| Some(&attempt.case.test.seed) == oldest)
            {
                self.begun.pop_front();
                return Ok(Some(self.ended.remove(index)));
            }
            let mut cases = self.variations.by_ref().inspect(|case| self.begun.push_back(case.test.seed));
            match self.experiments.next_ended(&mut cases)? {
                Some(attempt) => self.ended.push(attempt),
                // The time is up, and a later attempt may already have failed.
                None => return Ok(self.ended.pop()),
            }
        }
    }
}

impl Attempts for Sample<'_, '_> {
    fn next_ending(&mut self) -> io::Result<Option<Ending>> {
        let Some(attempt) = self.next_attempt()? else { return Ok(None) };
        let miss = self.variations.what_was_missed(&attempt.case, &attempt.results);
        match miss {
            Some(_) => self.variations.note_miss(),
            None => self.variations.note_hit(),
        }
        Ok(Some(self.seen.add(attempt, miss, self.experiments)))
    }
}

impl Drop for Sample<'_, '_> {
    fn drop(&mut self) {
        self.experiments.jobs.cancel(|_| true);
    }
}

impl Seen {
    /// `miss` says why the attempt has not reached the situation of its case.
    pub(super) fn add(
        &mut self,
        attempt: Attempt,
        miss: Option<String>,
        experiments: &Experiments<'_>,
    ) -> Ending {
        let results = &attempt.results;
        let miss = miss.or_else(|| missed_check(experiments.symptom.as_ref()?, results));
        self.symptoms.extend(Symptoms::of(results).identities());
        // After an exit or a downtime, the failure has had no chance to show.
        let has_answered =
            results.cause.is_none_or(|cause| cause == Cause::Violation && results.exits.is_empty());
        let ending = if experiments.has_failed(&attempt) {
            if self.failing.is_none() {
                self.failing = Some(attempt);
                return Ending::Failed;
            }
            Ending::Failed
        } else if let Some(other) = experiments.other_failure(&attempt) {
            if let Entry::Vacant(entry) = self.others.entry(other) {
                entry.insert(attempt);
                return Ending::OtherFailure;
            }
            Ending::OtherFailure
        } else if !has_answered {
            let has_started = results.ops.invoked > 0;
            self.last_miss =
                if has_started { miss.or(results.reason.clone()) } else { results.reason.clone() };
            Ending::Undecided
        } else if miss.is_some() {
            self.last_miss = miss;
            Ending::Missed
        } else {
            Ending::Passed
        };
        if let Some(directory) = &attempt.directory {
            remove_run(directory);
        }
        ending
    }
}

/// The first of at most `attempts_max` variations of `template` that fails.
pub(super) fn first_failing(
    template: &Case,
    attempts_max: u64,
    experiments: &mut Experiments<'_>,
) -> io::Result<Option<Attempt>> {
    let mut sample = Sample::of(template, experiments);
    find_failure(&mut sample, attempts_max, &mut |_| {})?;
    Ok(sample.end().failing)
}
