//! Simulated runs on all CPUs. The last run and some of each kind of failure are kept in directories.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;

use record::aggregate::outcome::{FailureInfo, Outcome};
use record::results::VerdictKind;
use record::store::RunDirectory;
use record::store::tidy::remove_run;
use trials::config::fail_fast::FailFast;
use trials::runner::interrupt;
use trials::search::EarlyStop;

use super::{Series, Totals};
use crate::event::{Event, Reporter};
use crate::job::{Answer, Job, Setup};
use crate::pool::{self, End, Scheduler, processors};
use crate::reorder_buffer::ReorderBuffer;

/// The most runs of one kind of failure that are kept in directories.
const KEPT_PER_FAILURE: usize = 5;

struct Sweep<'a> {
    fail_fast: &'a FailFast,
    totals: &'a mut Totals,
    reporter: &'a mut dyn Reporter,
    /// Number of runs that were begun.
    begun: u64,
    finished: ReorderBuffer<Result<Outcome, String>>,
    to_keep: VecDeque<Job>,
    /// The failing runs that are kept, by seed.
    failures: BTreeMap<u64, (VerdictKind, FailureInfo)>,
    /// The failing runs that were reported before their turn, by seed.
    reported_early: BTreeMap<u64, FailureInfo>,
}

pub(super) fn run(series: &Series, totals: &mut Totals, reporter: &mut dyn Reporter) -> io::Result<()> {
    let setup = Setup {
        cells: vec![series.settings.clone()],
        known: BTreeSet::new(),
        store: series.store.root().to_owned(),
    };
    let mut sweep = Sweep::new(&series.template.test.fail_fast, totals, reporter);
    let end = pool::run(processors(), &setup, &*interrupt::flag()?, &mut sweep)?;
    if end == End::Interrupted {
        sweep.count_waiting_failures()?;
        totals.interrupt();
    }
    // The newest run may have been removed or interrupted, or begun after the failure that has ended the series.
    let is_latest_wrong = series.store.find("latest").is_none()
        || end == End::Interrupted
        || totals.ends_by(&series.template.test.fail_fast);
    match totals.kept.values().next_back() {
        Some(last) if is_latest_wrong => series.store.make_latest(&RunDirectory::open(last).name()),
        Some(_) | None => Ok(()),
    }
}

impl<'a> Sweep<'a> {
    fn new(fail_fast: &'a FailFast, totals: &'a mut Totals, reporter: &'a mut dyn Reporter) -> Self {
        Self {
            fail_fast,
            totals,
            reporter,
            begun: 0,
            finished: ReorderBuffer::starting_at(0),
            to_keep: VecDeque::new(),
            failures: BTreeMap::new(),
            reported_early: BTreeMap::new(),
        }
    }

    /// Counts the finished runs in the order of their seeds.
    fn count(&mut self, seed: u64, answer: Answer) -> io::Result<()> {
        let outcome = answer.outcome();
        outcome.iter().try_for_each(|outcome| self.report_early(outcome))?;
        self.finished.add(seed.wrapping_sub(self.totals.seed(0)), outcome);
        while !self.totals.ends_by(self.fail_fast)
            && let Some(outcome) = self.finished.take()
        {
            match outcome {
                Ok(outcome) => self.add(outcome)?,
                Err(reason) => self.totals.add_failed(reason),
            }
        }
        Ok(())
    }

    /// Counts the invalid runs of processes that wait for an earlier seed, which will never end. The user may have seen them already.
    fn count_waiting_failures(&mut self) -> io::Result<()> {
        for (number, outcome) in self.finished.take_early() {
            let Ok(outcome) = outcome else { continue };
            let is_stored = outcome.failure.as_ref().is_some_and(|failure| failure.record.is_some());
            if outcome.verdict == VerdictKind::Invalid && is_stored {
                self.totals.skip_to(number);
                self.add(outcome)?;
            }
        }
        Ok(())
    }

    /// The branches of an earlier seed may take minutes. So a run of processes that fails in a new way is reported at once, unless the
    /// series may end before it is counted.
    fn report_early(&mut self, &Outcome { seed, verdict, ref failure, .. }: &Outcome) -> io::Result<()> {
        let Some(failure @ FailureInfo { record: Some(record), .. }) = failure else { return Ok(()) };
        let is_known = self
            .reported_early
            .values()
            .any(|reported| reported.failure == failure.failure && failure.shows.is_subset(&reported.shows));
        if is_known || *self.fail_fast != FailFast::Never {
            return Ok(());
        }
        self.reported_early.insert(seed, failure.clone());
        self.reporter.report(Event::Failed { seed, verdict, failure, record: Some(record) })
    }

    /// Has the run kept if it is the last one, or one of the first that fail in this way.
    fn add(&mut self, outcome: Outcome) -> io::Result<()> {
        self.totals.add(&outcome);
        let Outcome { seed, verdict, failure, .. } = outcome;
        let alike = |failure: &FailureInfo| {
            self.failures.values().filter(|(_, kept)| kept.failure == failure.failure).count()
        };
        let is_last = seed == self.totals.seed(self.totals.asked - 1);
        let is_kept = is_last
            || self.reported_early.contains_key(&seed)
            || failure.as_ref().is_some_and(|failure| alike(failure) < KEPT_PER_FAILURE);
        // A failing run of processes has a directory already.
        let record = failure.as_ref().and_then(|failure| failure.record.clone());
        if !is_kept {
            record.iter().for_each(|record| _ = remove_run(&RunDirectory::open(record)));
            return Ok(());
        }
        let digest = failure.as_ref().and_then(|failure| failure.digest);
        self.failures.extend(failure.map(|failure| (seed, (verdict, failure))));
        match record {
            Some(record) => self.kept(seed, Answer::Kept(record))?,
            None => self.to_keep.push_back(Job::Keep { cell: 0, seed, digest }),
        }
        Ok(())
    }

    fn kept(&mut self, seed: u64, answer: Answer) -> io::Result<()> {
        match answer {
            Answer::Kept(record) => drop(self.totals.kept.insert(seed, record)),
            Answer::Failed(why) => self.reporter.report(Event::Problem(&self.totals.lose(seed, &why)))?,
            answer => unreachable!("a worker kept a run, and answered {answer:?}"),
        }
        if self.reported_early.contains_key(&seed) {
            return Ok(());
        }
        let record = self.totals.kept.get(&seed).map(AsRef::as_ref);
        let Some((verdict, failure)) = self.failures.get(&seed) else { return Ok(()) };
        self.reporter.report(Event::Failed { seed, verdict: *verdict, failure, record })
    }
}

impl Scheduler for Sweep<'_> {
    type Purpose = Job;

    const TAKES_INTERRUPTED_RUNS: bool = true;

    fn next(&mut self) -> Option<(Job, Job)> {
        let goes_on = self.begun < self.totals.asked && !self.totals.ends_by(self.fail_fast);
        let job = if self.to_keep.is_empty() && goes_on {
            let seed = self.totals.seed(self.begun);
            self.begun += 1;
            let reported = self.reported_early.values().flat_map(|failure| failure.shows.clone());
            Job::Run { cell: 0, seed, early_stop: EarlyStop::AtViolationBeyond(reported.collect()) }
        } else {
            self.to_keep.pop_front()?
        };
        Some((job.clone(), job))
    }

    fn done(&mut self, job: Job, answer: Answer) -> io::Result<()> {
        match job {
            Job::Run { seed, .. } => self.count(seed, answer)?,
            Job::Keep { seed, .. } => self.kept(seed, answer)?,
            job => unreachable!("a series has no {job:?}"),
        }
        Ok(())
    }

    fn tick(&mut self) -> io::Result<()> {
        self.reporter.report(Event::Counted(self.totals))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use record::exit_code::INVALID;
    use record::results::{Cause, Results};

    use super::*;

    struct Silent;

    impl Reporter for Silent {
        fn report(&mut self, _: Event<'_>) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn an_interrupted_series_counts_a_failure_that_came_before_its_turn() {
        let results = Results {
            seed: 3,
            verdict: VerdictKind::Invalid,
            cause: Some(Cause::Violation),
            ..Results::default()
        };
        let mut outcome = Outcome::of(&results, None);
        outcome.failure.as_mut().unwrap().record = Some("run".into());
        let mut totals = Totals::new(1, 100);
        let mut reporter = Silent;
        let mut sweep = Sweep::new(&FailFast::Never, &mut totals, &mut reporter);
        sweep.count(3, Answer::Ran(Box::new(outcome))).unwrap();
        sweep.count_waiting_failures().unwrap();
        totals.interrupt();
        assert_eq!(totals.exit_code(), INVALID);
        assert!(totals.text(Duration::ZERO).contains("1 with seeds 1 to 3: 0 valid, 0 unknown, 1 invalid"));
    }
}
