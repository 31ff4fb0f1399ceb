//! The steps of a crash test inside the lab: record the workload, check it without a crash, search, and give a verdict.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use record::aggregate::tally::{Tally, Thresholds};
use record::counted;
use record::crash_test::{Coverage, CrashTest, Ext4Search};
use record::results::{Cause, FORMAT, Results, VerdictKind};
use record::store::files;
use record::text::duration::milliseconds;
use report::progress_bar::{ProgressDisplay, ProgressMode};
use signal_hook::consts::{SIGINT, SIGTERM};

use crate::baseline::{self, Control, Workload};
use crate::checker::Checker;
use crate::error::Abort;
use crate::findings::Findings;
use crate::point::CrashPoint;
use crate::printed::Printed;
use crate::queue::Plan;
use crate::sandbox::{Sandbox, View};
use crate::search::{Search, SearchState};
use crate::{Settings, evidence, heap, trace, workload};

/// Time between two updates of the progress.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(100);

/// A crash test in progress.
struct Engine<'a> {
    settings: &'a Settings,
    directory: &'a Path,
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

/// Runs a crash test whose files go to `directory`.
pub(crate) fn run(settings: &Settings, directory: &Path, progress: ProgressMode) -> io::Result<Results> {
    let interrupted = Arc::new(AtomicBool::new(false));
    for signal in [SIGINT, SIGTERM] {
        signal_hook::flag::register(signal, Arc::clone(&interrupted))?;
    }
    let progress = Progress { display: ProgressDisplay::new(progress), started: Instant::now() };
    let (results, test) = empty_results(settings);
    let mut engine = Engine { settings, directory, interrupted: &interrupted, progress, results, test };
    let ended = engine.test();
    Ok(with_verdict(engine.results, engine.test, ended))
}

/// The results of a test that was killed before it could write any.
pub(crate) fn interrupted(settings: &Settings) -> Results {
    let (results, test) = empty_results(settings);
    with_verdict(results, test, Err(Abort::Interrupted))
}

impl Engine<'_> {
    /// Returns the fewest power losses that must have been tested.
    fn test(&mut self) -> Result<u64, Abort> {
        let Self { settings, directory, .. } = *self;
        let (recorded, recording) = self.in_sandbox(View::Shared, "recording the workload", |sandbox| {
            workload::record(sandbox, settings, directory)
        })?;
        self.test.operations = recording.calls.len() as u64;
        self.results.durations_ms.load = milliseconds(recorded.took);
        let marks: Vec<usize> = recording.calls.iter().map(|call| call.output_bytes).collect();
        let printed = Printed::new(&recorded.stdout, &marks);
        self.test.acknowledged = printed.len() as u64;
        files::write(&directory.join("operations.log"), trace::log(&recording.calls, &printed))?;
        let points = CrashPoint::all(recording, None, |call| printed.count_before(call));

        let workload = Workload { recorded: &recorded, printed: &printed, points: &points };
        let baseline = self.in_sandbox(View::Isolated, "checking without a crash", |sandbox| {
            baseline::establish(sandbox, settings, workload, directory)
        })?;
        self.results.notes.clone_from(&baseline.notes);
        self.test.promise = baseline.acknowledgements.promise();
        if let Control::Fails(control) = &baseline.control {
            self.test.control = Some(control.clone());
        }
        let plan = self.plan(workload, baseline.acknowledged_min);
        self.results.durations_ms.setup = milliseconds(self.progress.started.elapsed() - recorded.took);

        heap::adopt_abandoned_memory();
        let checker = Checker::new(settings, &baseline, &printed);
        let (state, findings) = self.search(&checker, plan);
        self.report(&checker, &state, &findings)?;
        match (state.abort, findings.flaky, baseline.control) {
            (Some(abort), ..) => Err(abort),
            (None, flaky @ 1.., _) => Err(Abort::Broken(format!(
                "on {}, the check failed once and passed when it was repeated",
                counted(flaky, "state")
            ))),
            (None, 0, Control::Vacuous(reason)) if findings.causes() == 0 => Err(Abort::Vacuous(reason)),
            (None, 0, _) => Ok(state.workload.required()),
        }
    }

    /// Plans the crash points with at least `acknowledged_min` lines, and counts the others as skipped.
    fn plan(&mut self, Workload { printed, points, .. }: Workload<'_>, acknowledged_min: usize) -> Plan {
        self.progress.display.show(self.progress.started.elapsed(), || "listing the power losses".to_owned());
        let calls = &points[0].calls;
        let skipped_count = calls.partition_point(|call| printed.count_before(Some(call)) < acknowledged_min);
        let (skipped, tested) =
            points.split_at(points.partition_point(|point| point.completed < skipped_count));
        self.test.crash_points_skipped = skipped_count as u64;
        self.test.power_losses_skipped =
            Plan::new(skipped, skipped_count as u64, self.settings.seed).power_losses();
        let mut plan = Plan::new(tested, (calls.len() + 1 - skipped_count) as u64, self.settings.seed);
        plan.omits_most = calls.len() + 1 < 2 * skipped_count;
        if plan.has_groups {
            let note = "a file has more than 1,024 unsynced pages, so most of them were lost in groups, and not one by one";
            self.results.notes.push(note.to_owned());
        }
        plan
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

    fn search(&mut self, checker: &Checker<'_>, plan: Plan) -> (SearchState, Findings) {
        let started = Instant::now();
        let search = Search::new(self.settings, checker, self.interrupted, plan);
        self.progress.during(self.settings.jobs, || search.work(), || search.progress());
        self.results.durations_ms.check = milliseconds(started.elapsed());
        search.finish()
    }

    fn report(&mut self, checker: &Checker<'_>, state: &SearchState, findings: &Findings) -> io::Result<()> {
        let cost = checker.cost();
        let mean = |total: Duration| milliseconds(total) / cost.runs.max(1) as f64;
        self.test.coverage = state.workload.coverage();
        self.test.coverage.crash_points += self.test.crash_points_skipped;
        self.test.coverage.power_losses += self.test.power_losses_skipped;
        self.test.recovery_coverage = self.settings.crash_recovery.then(|| state.recovery.coverage());
        self.test.states = cost.states;
        self.test.check_ms = mean(cost.commands);
        self.test.overhead_ms = mean(state.busy.saturating_sub(cost.commands + cost.waits));
        self.test.ungrouped = findings.ungrouped;
        if 0 < state.abandoned {
            self.results.notes.push(format!(
                "after the check had hung, it was stopped early on {} more of the power losses; they do not count as tested",
                state.abandoned
            ));
        }
        let has_tried_all =
            state.is_complete() && cost.abandoned == 0 && findings.ungrouped == 0 && findings.flaky == 0;
        for (number, group) in (1..).zip(findings.sorted()) {
            let ext4 = match (findings.is_found_on_ext4(group.example.counterexample.kind), has_tried_all) {
                (true, _) => Ext4Search::Found,
                (false, true) => Ext4Search::NotFound,
                (false, false) => Ext4Search::Incomplete,
            };
            self.test.failures.push(evidence::keep(
                group,
                number,
                ext4,
                self.directory,
                self.settings,
                checker,
            )?);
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

/// A failure decides the verdict, however the test has ended. `ended` has the fewest power losses that must have been tested.
fn with_verdict(mut results: Results, test: CrashTest, ended: Result<u64, Abort>) -> Results {
    let tally = Tally {
        runs: test.coverage.power_losses_tested,
        invalid: test.failures.len() as u64,
        aborted: u64::from(ended.is_err()),
        ..Tally::default()
    };
    let required = ended.as_ref().copied().unwrap_or(0);
    results.verdict = tally.conclusion(required, Thresholds::SERIES).verdict();
    if let Some(failure) = test.failures.first() {
        results.cause = Some(Cause::Violation);
        results.reason = Some(format!("{}: {}", failure.headline(), failure.sentence));
        results.notes.extend(ended.err().map(|abort| abort.to_string()));
    } else if results.verdict == VerdictKind::Unknown {
        let abort = ended.err().unwrap_or_else(|| small_sample(&test, required));
        results.cause = Some(abort.cause());
        results.reason = Some(abort.to_string());
    }
    Results { crash_test: Some(test), ..results }
}

fn small_sample(test: &CrashTest, required: u64) -> Abort {
    let Coverage { power_losses, power_losses_tested: tested, crash_points, .. } = test.coverage;
    let skipped = test.crash_points_skipped;
    Abort::Vacuous(if power_losses - test.power_losses_skipped < required {
        format!(
            "the sample is too small: the check fails before the first acknowledgement, so {skipped} of the {crash_points} crash points were skipped; let it accept those directories, or prepare the files with --setup"
        )
    } else {
        format!(
            "the sample is too small: the budget ended after {tested} of the {required} power losses that this workload needs at least; raise --budget, or speed up the check"
        )
    })
}
