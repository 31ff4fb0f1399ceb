//! The steps of a crash test inside the lab: record the workload, check it without a crash, search, and give a verdict.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use record::counted;
use record::crash_test::CrashTest;
use record::results::{Cause, FORMAT, Results, VerdictKind};
use record::store::files;
use record::text::duration::milliseconds;
use report::progress_bar::{ProgressDisplay, ProgressMode};
use signal_hook::consts::{SIGINT, SIGTERM};

use crate::baseline::{self, Baseline};
use crate::checker::Checker;
use crate::error::Abort;
use crate::point::CrashPoint;
use crate::queue::Plan;
use crate::sandbox::{Sandbox, View};
use crate::search::{Search, SearchState};
use crate::{Settings, evidence, heap, trace, workload};

/// Time between two updates of the progress.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(100);

/// A crash test in progress.
struct Engine<'a> {
    settings: &'a Settings,
    folder: &'a Path,
    interrupted: &'a AtomicBool,
    progress: Progress,
    results: Results,
    test: CrashTest,
}

/// Shows progress while other threads work.
struct Progress {
    display: ProgressDisplay,
    started: Instant,
}

/// Runs a crash test whose files go to `folder`.
pub(crate) fn run(settings: &Settings, folder: &Path, progress: ProgressMode) -> io::Result<Results> {
    let interrupted = Arc::new(AtomicBool::new(false));
    for signal in [SIGINT, SIGTERM] {
        signal_hook::flag::register(signal, Arc::clone(&interrupted))?;
    }
    let progress = Progress { display: ProgressDisplay::new(progress), started: Instant::now() };
    let (results, test) = empty_results(settings);
    let mut engine = Engine { settings, folder, interrupted: &interrupted, progress, results, test };
    let ended = engine.test();
    Ok(with_verdict(engine.results, engine.test, ended))
}

/// The results of a test that was killed before it could write any.
pub(crate) fn interrupted(settings: &Settings) -> Results {
    let (results, test) = empty_results(settings);
    with_verdict(results, test, Err(Abort::Interrupted))
}

impl Engine<'_> {
    /// `Ok` means that the test counts, whether or not it has found failures.
    fn test(&mut self) -> Result<(), Abort> {
        let Self { settings, folder, .. } = *self;
        let recorded = self.in_sandbox(View::Shared, "recording the workload", |sandbox| {
            workload::record(sandbox, settings, folder)
        })?;
        self.test.operations = recorded.recording.calls.len() as u64;
        self.results.durations_ms.load = milliseconds(recorded.took);
        let Baseline { acknowledgements, timeout, acknowledged_min, notes, gap } =
            self.in_sandbox(View::Isolated, "checking without a crash", |sandbox| {
                baseline::establish(sandbox, settings, &recorded, folder)
            })?;
        self.results.notes = notes;
        self.test.promise = acknowledgements.promise();
        self.test.acknowledged = acknowledgements.len() as u64;
        files::write(
            &folder.join("operations.log"),
            trace::log(&recorded.recording.calls, &acknowledgements),
        )?;

        let mut points =
            CrashPoint::all(recorded.recording, None, |call| acknowledgements.count_before(call));
        points.retain(|point| acknowledged_min <= point.acknowledged);
        self.progress.display.show(self.progress.started.elapsed(), || "listing the power losses".to_owned());
        let plan = Plan::new(points, settings.seed);
        self.results.durations_ms.setup = milliseconds(self.progress.started.elapsed() - recorded.took);

        heap::adopt_abandoned_memory();
        let checker = Checker::new(settings, acknowledgements, timeout);
        let state = self.search(&checker, plan);
        self.report(&checker, &state)?;
        match (state.abort, state.findings.flaky, gap) {
            (Some(abort), ..) => Err(abort),
            (None, flaky @ 1.., _) => Err(Abort::Broken(format!(
                "on {}, the check failed once and passed when it was repeated",
                counted(flaky, "state")
            ))),
            (None, 0, Some(gap)) => Err(Abort::Vacuous(gap)),
            (None, 0, None) if self.test.states < 2 && self.test.coverage.share() < 1.0 => {
                Err(Abort::Vacuous("the budget ended before two states were checked".to_owned()))
            }
            (None, 0, None) => Ok(()),
        }
    }

    /// Runs `work` on a thread of its own, which a sandbox needs.
    fn in_sandbox<T: Send>(
        &mut self,
        view: View,
        activity: &str,
        work: impl Fn(&mut Sandbox<'_>) -> Result<T, Abort> + Sync,
    ) -> Result<T, Abort> {
        let interrupted = self.interrupted;
        let work = || work(&mut Sandbox::enter(view, interrupted)?);
        self.progress.during(1, work, || activity.to_owned()).pop().expect("one thread has run")
    }

    fn search(&mut self, checker: &Checker<'_>, plan: Plan) -> SearchState {
        let started = Instant::now();
        let search = Search::new(self.settings, checker, self.interrupted, plan);
        self.progress.during(self.settings.jobs, || search.work(), || search.progress());
        self.results.durations_ms.check = milliseconds(started.elapsed());
        search.finish()
    }

    fn report(&mut self, checker: &Checker<'_>, state: &SearchState) -> io::Result<()> {
        let cost = checker.cost();
        let mean = |total: Duration| milliseconds(total) / cost.runs.max(1) as f64;
        self.test.coverage = state.workload.coverage();
        self.test.recovery_coverage = self.settings.crash_recovery.then(|| state.recovery.coverage());
        self.test.states = cost.states;
        self.test.check_ms = mean(cost.commands);
        self.test.overhead_ms = mean(state.busy.saturating_sub(cost.commands + cost.waits));
        self.test.ungrouped = state.findings.ungrouped;
        for (number, group) in (1..).zip(state.findings.sorted()) {
            let failure =
                evidence::keep(group, number, self.folder, self.settings, &checker.acknowledgements)?;
            self.test.failures.push(failure);
        }
        Ok(())
    }
}

impl Progress {
    /// Runs `work` on each of `threads` threads, and shows `text` until all have ended.
    fn during<T: Send>(
        &mut self,
        threads: usize,
        work: impl Fn() -> T + Sync,
        text: impl Fn() -> String,
    ) -> Vec<T> {
        thread::scope(|scope| {
            let (sender, receiver) = mpsc::channel();
            for _ in 0..threads {
                let sender = sender.clone();
                let work = &work;
                scope.spawn(move || drop(sender.send(work())));
            }
            drop(sender);
            let mut results = Vec::new();
            loop {
                match receiver.recv_timeout(PROGRESS_INTERVAL) {
                    Ok(result) => results.push(result),
                    Err(RecvTimeoutError::Timeout) => self.display.show(self.started.elapsed(), &text),
                    Err(RecvTimeoutError::Disconnected) => return results,
                }
            }
        })
    }
}

fn empty_results(settings: &Settings) -> (Results, CrashTest) {
    let results = Results {
        format: FORMAT,
        system: "crash".to_owned(),
        workload: settings.workload.clone(),
        nemesis: vec!["power".to_owned()],
        world: "real".to_owned(),
        seed: settings.seed,
        commit: settings.commit.clone(),
        ..Results::default()
    };
    let test = CrashTest {
        workload: settings.workload.clone(),
        check: settings.check.clone(),
        again: settings.again.clone(),
        promise: settings.promise.unwrap_or_default(),
        lines: settings.lines,
        file_system: settings.file_system,
        ..CrashTest::default()
    };
    (results, test)
}

/// A failure decides the verdict, however the test has ended.
fn with_verdict(mut results: Results, test: CrashTest, ended: Result<(), Abort>) -> Results {
    match (test.failures.first(), ended) {
        (Some(failure), ended) => {
            results.verdict = VerdictKind::Invalid;
            results.cause = Some(Cause::Violation);
            results.reason = Some(format!("{}: {}", failure.kind.headline(), failure.sentence));
            results.notes.extend(ended.err().map(|abort| abort.to_string()));
        }
        (None, Err(abort)) => {
            results.verdict = VerdictKind::Unknown;
            results.cause = Some(abort.cause());
            results.reason = Some(abort.to_string());
        }
        (None, Ok(())) => results.verdict = VerdictKind::Valid,
    }
    Results { crash_test: Some(test), ..results }
}
