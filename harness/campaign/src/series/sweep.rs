//! The runs of a series on several CPUs. The last run and some of each failure are kept in directories.
//!
//! Simulated processes stop at a new kind of violation, so that it is reported soon. Their seed is then run again to its end, and that run
//! is counted: no failure shortens the search for another.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::path::PathBuf;

use engine::config::fail_fast::FailFast;
use processes::interrupt;
use processes::runner::{EarlyStop, ExploreOptions};
use record::aggregate::identity::IdentitySet;
use record::aggregate::outcome::{FailureInfo, Outcome};
use record::aggregate::run_queue::RunQueue;
use record::results::{Cause, VerdictKind};
use record::store::RunDirectory;
use record::store::tidy::remove_run;

use super::{Series, Totals};
use crate::event::{Event, Reporter};
use crate::job::{Answer, Job, SeedOptions, Setup};
use crate::pool::{self, End, Scheduler, remove_records};
use crate::unreached::UnreachedCode;

/// The most runs with the same kinds of anomalies that are kept in directories, unless they show a failure for the first time.
const KEPT_PER_FAILURE: usize = 5;

struct Sweep<'a> {
    fail_fast: &'a FailFast,
    totals: &'a mut Totals,
    reporter: &'a mut dyn Reporter,
    runs: RunQueue<Result<Outcome, String>>,
    /// The jobs that come before further seeds.
    urgent: VecDeque<Job>,
    /// The outcomes of the seeds that are being run again, because a failure has cut them short.
    cut_short: BTreeMap<u64, Outcome>,
    /// The failures that were reported, or will be once their run is kept.
    reported: IdentitySet,
    /// The number of such runs, by their cause and their kinds of anomalies.
    kept: BTreeMap<String, usize>,
    /// The runs that were reported before their turn.
    reported_early: BTreeSet<PathBuf>,
    /// The failures whose runs a worker repeats to keep them, by seed.
    to_report: BTreeMap<u64, (VerdictKind, FailureInfo)>,
}

pub(super) fn run(
    series: &Series,
    jobs: usize,
    totals: &mut Totals,
    reporter: &mut dyn Reporter,
) -> io::Result<()> {
    let has_servers = series.template.test.execution().has_snapshots();
    let coverage = has_servers.then(UnreachedCode::directory).transpose()?;
    let setup = Setup {
        cells: vec![series.settings.clone()],
        known: IdentitySet::default(),
        origins: BTreeMap::new(),
        store: series.store.root().to_owned(),
        coverage: coverage.as_ref().map(|directory| directory.path().to_owned()),
    };
    let mut sweep = Sweep::new(&series.template.test.fail_fast, totals, reporter);
    if pool::run(jobs, &setup, &*interrupt::flag()?, &mut sweep)? == End::Interrupted {
        sweep.count_waiting_failures()?;
        sweep.totals.interrupt();
    }
    // These began after the run that has ended the series.
    sweep.runs.take_waiting().values().flatten().for_each(remove_records);
    if let Some(directory) = &coverage {
        totals.unreached = Some(UnreachedCode::read(directory.path())?);
    }
    totals.latest().map_or(Ok(()), |run| series.store.make_latest(&RunDirectory::open(run).name()))
}

impl<'a> Sweep<'a> {
    fn new(fail_fast: &'a FailFast, totals: &'a mut Totals, reporter: &'a mut dyn Reporter) -> Self {
        Self {
            runs: RunQueue::new(0..totals.asked),
            fail_fast,
            totals,
            reporter,
            urgent: VecDeque::new(),
            cut_short: BTreeMap::new(),
            reported: IdentitySet::default(),
            kept: BTreeMap::new(),
            reported_early: BTreeSet::new(),
            to_report: BTreeMap::new(),
        }
    }

    fn job(&self, seed: u64, early_stop: EarlyStop) -> Job {
        let options = SeedOptions {
            explore: ExploreOptions { known: self.reported.clone(), early_stop, ..ExploreOptions::default() },
            is_kept: self.is_last(seed),
            may_be_vacuous: false,
        };
        Job::Run { cell: 0, seed, options }
    }

    const fn is_last(&self, seed: u64) -> bool {
        seed == self.totals.seed(self.totals.asked - 1)
    }

    /// Counts the finished runs in the order of their seeds.
    fn count(&mut self, seed: u64, answer: Answer) -> io::Result<()> {
        if let Answer::RanAndKept(_, directory) = &answer {
            self.totals.keep(seed, directory.clone());
        }
        let mut outcome = answer.outcome();
        let earlier = self.cut_short.remove(&seed);
        let is_first = earlier.is_none();
        if let Some(earlier) = earlier {
            outcome = self.combine(earlier, outcome);
        }
        if let Ok(outcome) = &outcome
            && self.fail_fast.is_never()
        {
            self.report_early(outcome)?;
            if is_first && outcome.is_cut_short {
                self.cut_short.insert(seed, outcome.clone());
                self.urgent.push_back(self.job(seed, EarlyStop::Never));
                return Ok(());
            }
        }
        self.runs.end(seed.wrapping_sub(self.totals.seed(0)), outcome);
        while !self.totals.ends_by(self.fail_fast)
            && let Some(outcome) = self.runs.take()
        {
            match outcome {
                Ok(outcome) => self.add(outcome)?,
                Err(reason) => self.totals.add_failed(reason),
            }
        }
        Ok(())
    }

    /// The outcome of a seed that was run to its end. The runs that were reported `earlier` stand for those that show nothing else.
    fn combine(&mut self, mut earlier: Outcome, whole: Result<Outcome, String>) -> Result<Outcome, String> {
        let is_invalid = |outcome: &Outcome| outcome.worst_verdict() == VerdictKind::Invalid;
        let mut whole = match whole {
            Ok(whole) if is_invalid(&whole) || !is_invalid(&earlier) => whole,
            other => {
                other.iter().for_each(remove_records);
                return Ok(earlier);
            }
        };
        for first in earlier.failures_mut() {
            let Some(record) = first.record.take() else { continue };
            if !self.reported_early.contains(&record) {
                remove_run(&RunDirectory::open(record));
                continue;
            }
            let shown = first.symptoms.identities();
            let is_same = |later: &&mut FailureInfo| {
                later.cause == first.cause
                    && later.symptoms.identities() == shown
                    && later.record.as_ref().is_some_and(|record| !self.reported_early.contains(record))
            };
            if let Some(later) = whole.failures_mut().find(is_same) {
                later
                    .record
                    .replace(record)
                    .iter()
                    .for_each(|later| _ = remove_run(&RunDirectory::open(later)));
            } else {
                self.totals.kept.entry(whole.seed).or_default().insert(record);
            }
        }
        Ok(whole)
    }

    /// Counts the invalid runs of processes that wait for an earlier seed, which will never end. The user may have seen them already.
    fn count_waiting_failures(&mut self) -> io::Result<()> {
        for (seed, outcome) in std::mem::take(&mut self.cut_short) {
            self.runs.end(seed.wrapping_sub(self.totals.seed(0)), Ok(outcome));
        }
        for (number, outcome) in self.runs.take_waiting() {
            let Ok(outcome) = outcome else { continue };
            if outcome.records().any(|record| self.reported_early.contains(record))
                || outcome.worst_verdict() == VerdictKind::Invalid && outcome.records().next().is_some()
            {
                self.totals.skip_to(number);
                self.add(outcome)?;
            } else {
                remove_records(&outcome);
            }
        }
        Ok(())
    }

    /// The branches of an earlier seed may take minutes. So a run of processes that fails in a new way is reported at once.
    fn report_early(&mut self, outcome: &Outcome) -> io::Result<()> {
        for run in outcome.runs() {
            let Some(failure @ FailureInfo { record: Some(record), .. }) = &run.failure else { continue };
            // An unknown run that was cut short may be valid when it is run to its end.
            let is_final = run.verdict == VerdictKind::Invalid || !outcome.is_cut_short;
            if is_final && failure.cause != Cause::Interrupted && self.is_new(failure) {
                self.reported_early.insert(record.clone());
                let failure = self.note_report(failure);
                self.report(run.seed, run.verdict, &failure)?;
            }
        }
        Ok(())
    }

    fn is_new(&self, failure: &FailureInfo) -> bool {
        !self.kept.contains_key(&failure.failure) || failure.symptoms.first_beyond(&self.reported).is_some()
    }

    /// Notes that `failure` is reported. For processes, its reason then says what is new.
    fn note_report(&mut self, failure: &FailureInfo) -> FailureInfo {
        let mut reported = failure.clone();
        if let Some(new) = failure.symptoms.first_beyond(&self.reported)
            && failure.symptoms.iter().next() != Some(new)
            && failure.record.is_some()
        {
            reported.reason = format!("{}: {}", new.kind.meaning().headline, new.sentence);
        }
        self.reported.identities.extend(failure.symptoms.identities());
        *self.kept.entry(failure.failure.clone()).or_default() += 1;
        reported
    }

    fn report(&mut self, seed: u64, verdict: VerdictKind, failure: &FailureInfo) -> io::Result<()> {
        self.reporter.report(Event::Failed { seed, verdict, failure, record: failure.record.as_deref() })
    }

    /// Counts a seed. Keeps its runs if it is the last one, or they are among the first that fail in their way.
    fn add(&mut self, mut outcome: Outcome) -> io::Result<()> {
        let seed = outcome.seed;
        let is_last = self.is_last(seed);
        let verdicts =
            Vec::from_iter(outcome.runs().filter(|run| run.failure.is_some()).map(|run| run.verdict));
        for (failure, verdict) in outcome.failures_mut().zip(verdicts) {
            if failure.record.as_ref().is_some_and(|record| self.reported_early.contains(record)) {
                continue;
            }
            let has_room = self.kept.get(&failure.failure).is_none_or(|kept| *kept < KEPT_PER_FAILURE);
            if !(is_last || has_room || self.is_new(failure)) {
                failure.record.take().iter().for_each(|record| _ = remove_run(&RunDirectory::open(record)));
            } else if failure.record.is_some() {
                let failure = self.note_report(failure);
                self.report(seed, verdict, &failure)?;
            } else if failure.digest.is_some() {
                let failure = self.note_report(failure);
                self.urgent.push_back(Job::Keep { cell: 0, seed, digest: failure.digest });
                self.to_report.insert(seed, (verdict, failure));
            }
        }
        if is_last && outcome.worst_verdict() == VerdictKind::Valid && !self.totals.kept.contains_key(&seed) {
            self.urgent.push_back(Job::Keep { cell: 0, seed, digest: None });
        }
        self.totals.add(&outcome);
        Ok(())
    }

    fn kept(&mut self, seed: u64, answer: Answer) -> io::Result<()> {
        let record = match answer {
            Answer::Kept(record) => Some(record),
            Answer::Failed(why) => {
                self.reporter.report(Event::Problem(&self.totals.lose(seed, &why)))?;
                None
            }
            answer => unreachable!("a worker kept a run, and answered {answer:?}"),
        };
        record.iter().for_each(|record| self.totals.keep(seed, record.clone()));
        let Some((verdict, failure)) = self.to_report.remove(&seed) else { return Ok(()) };
        self.report(seed, verdict, &FailureInfo { record, ..failure })
    }
}

impl Scheduler for Sweep<'_> {
    type Purpose = Job;

    const TAKES_INTERRUPTED_RUNS: bool = true;

    fn next(&mut self) -> Option<(Job, Job)> {
        if self.totals.ends_by(self.fail_fast) {
            self.runs.close();
        }
        let job = self.urgent.pop_front().or_else(|| {
            let seed = self.totals.seed(self.runs.begin()?);
            let reported = self.reported.identities.iter().map(|identity| identity.signature.clone());
            Some(self.job(seed, EarlyStop::AtViolationBeyond(reported.collect())))
        })?;
        Some((job.clone(), job))
    }

    fn done(&mut self, job: Job, answer: Answer) -> io::Result<()> {
        match job {
            Job::Run { seed, .. } => self.count(seed, answer),
            Job::Keep { seed, .. } => self.kept(seed, answer),
            job => unreachable!("a series has no {job:?}"),
        }
    }

    fn tick(&mut self) -> io::Result<()> {
        self.reporter.report(Event::Counted(self.totals))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use record::exit_code::INVALID;
    use record::results::Results;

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
