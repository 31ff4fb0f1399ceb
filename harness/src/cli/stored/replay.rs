//! `tribunal replay`: replays a recorded run.
//!
//! A simulated run gives the same bytes each time, as long as the program is the same. A real run has the same faults and operations but other
//! timing. So the command reports how many repetitions end in the same way. If the program has changed and the failure does not show, it is
//! retested.

mod outcomes;
pub(super) mod secrets;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub(super) mod traced;

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Duration;

use build_info::COMMIT;
use clap::Args;
use contract::Recording;
use engine::config::fail_fast::FailFast;
use engine::config::test_file::TestFile;
use engine::runner::progress::NoProgress;
use engine::runner::sim::{SimRun, SimRunOptions};
use engine::{Case, StoredRun, SystemName};
use processes::interrupt;
use record::aggregate::identity::IdentitySet;
use record::counted;
use record::exit_code::{HARNESS_FAILURE, INVALID, UNKNOWN, VALID, worse};
use record::finding::Ledger;
use record::results::{Cause, Results};
use record::store::file_list::FileList;
use record::store::files::optional;
use record::store::{RunDirectory, Store};
use record::text::duration;
use record::text::quantity::Count;
use record::text::quoting::shell;
use report::progress_bar::ProgressMode;
use report::terminal;
use trials::config::settings::SettingsError;
use trials::finding::{Moments, Origin, RETEST_TIME, Retest, Subject, current_manifest, take_build};
use trials::{Registry, RunOptions};

use self::outcomes::{Outcomes, Replayed, ending};
use self::secrets::MissingSecrets;
use crate::cli::CliError;
use crate::cli::findings::retest::{RetestArgs, add_other_failure, finding_row, in_words, with_progress};
use crate::cli::findings::{entry_of, resources};
use crate::cli::output::json::JsonArg;
use crate::cli::warning::{no_effect, no_effect_of};
use crate::summary;

/// What a replay says of a case that an older generator has made.
pub(super) const OLDER_CASE: &str = "an older tribunal recorded this case; it runs with today's load, fault models and checks, so the run may differ";

/// The most repetitions.
const TIMES_MAX: u64 = 1_000_000;

/// How long the load continues after the last fault of a run that had stopped early, or after that stop.
const AFTER_STOP: Duration = Duration::from_secs(5);

/// Which run to replay, and how often.
#[derive(Debug, Args)]
#[command(after_help = "Example: tribunal replay latest --runs 10")]
pub struct ReplayArgs {
    /// A run or a finding: its directory, or its name in the store
    #[arg(default_value = "latest")]
    run: String,
    /// Number of runs of the case
    #[arg(long, default_value = "1", value_name = "N", help_heading = "Runs")]
    runs: Count<TIMES_MAX>,
    /// Manifest of another build of the system, for runs of processes [default: the one of the run, as it is now]
    #[arg(long, help_heading = "System")]
    system: Option<SystemName>,
    /// Run the copy of the system that the run has kept
    #[arg(long, conflicts_with = "system", help_heading = "System")]
    recorded: bool,
    /// Stop a real run at its first anomaly [default: when it has shown all anomalies of the recorded run]
    #[arg(long, help_heading = "Runs")]
    fail_fast: bool,
    /// Let a real run go to its end, whatever it shows
    #[arg(long, conflicts_with = "fail_fast", help_heading = "Runs")]
    no_fail_fast: bool,
    /// List the system calls of simulated processes in calls.log, between these times of the run, such as 4s..4.5s
    #[arg(long, value_name = "FROM..TO", value_parser = parse_period, help_heading = "Output")]
    calls: Option<Range<Duration>>,
    /// Directory in which runs are kept
    #[arg(long, default_value = "store", help_heading = "Output")]
    store: PathBuf,
    #[command(flatten)]
    engine: RunOptions,
    #[command(flatten)]
    json: JsonArg,
}

impl ReplayArgs {
    /// Replays the run. Returns the worst exit code of the repetitions.
    pub fn execute(self, registry: &Registry) -> Result<u8, CliError> {
        self.json.reserve_stdout();
        if self.is_finding_without_run() {
            self.check_for_retest()?;
            return RetestArgs::of_finding(self.run, self.system, self.store, self.json).execute(registry);
        }
        let replayed = self.replay(registry)?;
        self.json.print(&replayed)?;
        Ok(replayed.exit_code)
    }

    fn replay(&self, registry: &Registry) -> Result<Replayed, CliError> {
        let directory = find(&self.store, &self.run)?;
        let mut case = Case::load(&directory, registry).map_err(CliError::arguments)?;
        let recorded = case.test.execution();

        if TestFile::read(&directory)?.is_of_older_generator {
            eprintln!("note: {OLDER_CASE}");
        }
        // Another build may be installed elsewhere.
        if self.system.is_none() {
            super::restore_environment(&directory)?;
        }
        if let Some(system) = &self.system {
            take_build(
                &mut case.test,
                registry.installed(system).map_err(|error| SettingsError::of_system(system, &error))?,
            );
        }
        // A manifest does not turn the run of a built-in system into one of traced programs.
        let execution = if recorded.has_processes() { case.test.execution() } else { recorded };
        if self.calls.is_some() && !execution.has_snapshots() {
            return Err(CliError::arguments(format!(
                "--calls needs a run of simulated processes: {}",
                super::needs_processes(&directory, case.test.system.name())
            )));
        }
        if !execution.has_processes() {
            return self.simulated(&directory, &case, registry);
        }
        if execution.is_deterministic() && (self.fail_fast || self.no_fail_fast) {
            return Err(CliError::arguments(
                "--fail-fast and --no-fail-fast need a real run; a simulated replay stops where the recorded run stopped",
            ));
        }
        if self.system.is_none() {
            self.take_current_system(&directory, &mut case, registry)?;
        }
        case.test.system.check_installed().map_err(CliError::arguments)?;
        let missing = MissingSecrets::of(&case, &directory);
        terminal::print(&missing.to_string())?;
        let replayed = self.with_processes(&directory, case, registry)?;
        Ok(missing.qualify(replayed)?)
    }

    fn with_processes(
        &self,
        directory: &RunDirectory,
        case: Case,
        registry: &Registry,
    ) -> Result<Replayed, CliError> {
        #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
        if case.test.execution().is_deterministic() {
            return self.traced(directory, case, registry);
        }
        // `latest` will soon be another run.
        let directory = RunDirectory::open(fs_err::canonicalize(directory.path())?);
        let replayed = self.real(&directory, case.clone())?;
        // A real run does not record the programs outside the directory of its manifest, so any of them may have changed.
        if case.test.system.is_external() {
            self.after_change(&directory, case, replayed, registry)
        } else {
            Ok(replayed)
        }
    }

    fn is_finding_without_run(&self) -> bool {
        let is_file = Path::new(&self.run).is_file() && self.run.ends_with(".toml");
        let is_in_ledger =
            || Ledger::of(&self.store).read().is_ok_and(|catalog| catalog.get(&self.run).is_some());
        Store::at(&self.store).find(&self.run).is_none() && (is_file || is_in_ledger())
    }

    /// A finding without a run is retested, and a retest has none of the options of a replay.
    fn check_for_retest(&self) -> Result<(), CliError> {
        let of_runs =
            [("recorded", self.recorded), ("calls", self.calls.is_some()), ("pcap", self.engine.pcap)];
        if let Some((option, _)) = of_runs.into_iter().find(|(_, is_given)| *is_given) {
            return Err(CliError::arguments(format!(
                "--{option} needs a run, and this finding has none; to make one: tribunal retest {}{}",
                shell(&self.run),
                Ledger::of(&self.store).store_option()
            )));
        }
        let options = [
            ("runs", 1 < self.runs.get()),
            ("fail-fast", self.fail_fast),
            ("no-fail-fast", self.no_fail_fast),
            ("progress", self.engine.progress != ProgressMode::Auto),
        ];
        no_effect_of(&options, "on a finding without a run, which is retested");
        Ok(())
    }

    /// The result for a changed program. If a failure has not shown again, a retest decides.
    fn after_change(
        &self,
        directory: &RunDirectory,
        case: Case,
        replayed: Replayed,
        registry: &Registry,
    ) -> Result<Replayed, CliError> {
        if !has_failed(directory)
            || self.recorded
            || ![VALID, UNKNOWN].contains(&replayed.exit_code)
            || interrupt::came_during_a_real_run()
        {
            return Ok(replayed);
        }
        let difference = if case.test.execution().is_deterministic() {
            "The program has changed"
        } else {
            "A real run has other timing"
        };
        terminal::print(&format!(
            "{difference}, so one run says little. Variations of the case follow.\n\n"
        ))?;
        let catalog = Ledger::of(&self.store).read()?;
        let subject = &match entry_of(&directory.path().to_string_lossy(), &catalog, &self.store) {
            Some(entry) => Subject::in_test(&entry.finding, &case.test)?,
            None => Subject { case, origin: Origin::Run(directory.clone()) },
        };
        let resources = &resources(&self.store, RETEST_TIME)?;
        let retested = with_progress(
            Retest {
                subject,
                run_of_finding: Some(directory),
                attempts_max: None,
                failures_max: 1,
                moments: Moments::Any,
                excused: &IdentitySet::default(),
                resources,
                registry,
            },
            &[],
        )?;
        let ledger = Ledger::of(&self.store);
        let other_failure = add_other_failure(&ledger, subject, &retested)?;
        terminal::print(&in_words(subject.finding().map_or("the case", |finding| &finding.name), &retested))?;
        terminal::print(&finding_row(other_failure, &ledger))?;
        Ok(Replayed { exit_code: retested.verdict.exit_code(), retest: Some(retested), ..replayed })
    }

    /// Switches to the current version of the system in this checkout. It may have been fixed since.
    fn take_current_system(
        &self,
        directory: &RunDirectory,
        case: &mut Case,
        registry: &Registry,
    ) -> Result<(), CliError> {
        let Some(origin) = case.test.origin.clone() else {
            if self.recorded && case.test.system.manifest().is_none() {
                no_effect("recorded", "on a system without a manifest");
            }
            return Ok(());
        };
        let which = if self.recorded {
            if case.test.system.manifest().as_ref() == Some(&origin) {
                return Err(CliError::arguments("--recorded: the case has no copy of its system"));
            }
            "the copy that the run has kept".to_owned()
        } else if let Some(origin) = current_manifest(&origin, directory) {
            case.test.origin = Some(origin.clone());
            take_build(
                &mut case.test,
                registry.installed(&origin.as_path().into()).map_err(CliError::arguments)?,
            );
            format!("{} as it is now; --recorded takes the copy that the run has kept", origin.display())
        } else {
            format!("the copy that the run has kept, because {} is not here", origin.display())
        };
        Ok(terminal::print(&format!("  system      {which}\n"))?)
    }

    fn simulated(
        &self,
        directory: &RunDirectory,
        case: &Case,
        registry: &Registry,
    ) -> Result<Replayed, CliError> {
        if self.system.is_some() {
            return Err(CliError::arguments(
                "--system needs a run of real processes, or a manifest and a simulated run of one",
            ));
        }
        if self.fail_fast {
            return Err(CliError::arguments(
                "--fail-fast needs a run of real processes; a simulated one always runs to completion",
            ));
        }
        crate::cli::run::check_for_simulation(self.engine)?;
        let options = [
            ("recorded", self.recorded),
            ("no-fail-fast", self.no_fail_fast),
            ("progress", self.engine.progress == ProgressMode::Plain),
        ];
        no_effect_of(&options, "on a simulated run of a built-in system");
        // The cases that a campaign keeps may have no results, and those of very old runs cannot be read.
        let before = Results::read(&directory.results()).ok();
        let mut endings = Outcomes::new(before.as_ref());
        let mut last = None;
        let mut difference = None;
        for _ in 0..self.runs.get() {
            let run = SimRun::run(case, &SimRunOptions::recording(Recording::Events), &mut NoProgress);
            endings.count(&run.judgement.results);
            difference = difference.or(run.first_difference(directory)?);
            last = Some(run.judgement.results);
        }
        let change = change(directory, case, registry);
        if let (Some(file), None) = (&difference, &change) {
            return Ok(Replayed { exit_code: unstable(file)?, ..endings.finish() });
        }
        let results = last.expect("it was replayed at least once");
        let next = results.cause.map(|_| format!("tribunal shrink {}", shell(directory.path())));
        summary::verdict(&case.test, &results, Some(directory), next.as_deref())?;
        match difference.and(change) {
            None => {
                let times = counted(self.runs.get(), "time");
                terminal::print(&format!("  replayed  {times}, each time the same, byte for byte\n\n"))?;
            }
            Some(change) => {
                terminal::print(&format!("  recorded    {change}\n"))?;
                terminal::print(&endings.to_string())?;
                if case.test.commit != COMMIT || edited_file(directory).is_none() {
                    return self.after_change(directory, case.clone(), endings.finish(), registry);
                }
            }
        }
        Ok(endings.finish())
    }

    fn real(&self, directory: &RunDirectory, mut case: Case) -> Result<Replayed, CliError> {
        let before = optional(Results::read(&directory.results()))?;
        let anomalies = before.iter().flat_map(|before| &before.anomalies);
        case.test.fail_fast = match (self.fail_fast, self.no_fail_fast) {
            (true, _) => FailFast::Any,
            (false, true) => FailFast::Never,
            (false, false) => FailFast::AllOf(anomalies.map(|anomaly| anomaly.kind).collect()),
        };
        if !self.no_fail_fast
            && let Some(stop) =
                before.as_ref().and_then(|before| before.stopped_early_ns).map(Duration::from_nanos)
        {
            case.test.time_limit = case.test.time_limit.min(stop.max(case.schedule.ends()) + AFTER_STOP);
        }
        let mut endings = Outcomes::new(before.as_ref());
        for _ in 0..self.runs.get() {
            let StoredRun { results, .. } = trials::run(&case, &Store::at(&self.store), self.engine)?;
            endings.count(&results);
            terminal::print(&format!("{}\n", ending(&results)))?;
            if results.cause == Some(Cause::Interrupted) || interrupt::came_during_a_real_run() {
                endings.code = worse(endings.code, UNKNOWN);
                break;
            }
        }
        terminal::print("\n")?;
        terminal::print(&endings.to_string())?;
        Ok(endings.finish())
    }
}

fn has_failed(run: &RunDirectory) -> bool {
    Results::read(&run.results()).is_ok_and(|results| results.exit_code() == INVALID)
}

/// Why a simulated run may differ from the one in `directory`. `None` if it must be the same.
fn change(directory: &RunDirectory, case: &Case, registry: &Registry) -> Option<String> {
    let recorded = &case.test.commit;
    if *recorded != COMMIT || !directory.journal().exists() {
        return Some(format!("by commit {recorded}; this is commit {COMMIT}"));
    }
    if !matches!(FileList::read(directory.path()), Ok(Some(_))) {
        return Some("with settings that may have been edited since".to_owned());
    }
    if let Some(name) = edited_file(directory) {
        return Some(format!("before {name} was edited"));
    }
    // The commit is that of tribunal, and says nothing about the code of a user's protocol.
    let system = case.test.system.name();
    registry.is_added(system).then(|| format!("with another version of {system}, or it is not deterministic"))
}

/// The file of the case in `directory` that the user has changed, as far as that is known.
fn edited_file(directory: &RunDirectory) -> Option<&'static str> {
    let written = FileList::read(directory.path()).ok()??;
    ["test.toml", "schedule.toml"]
        .into_iter()
        .find(|name| !written.is_unchanged(directory.path(), Path::new(name)))
}

/// Finds the run called `name`.
pub(crate) fn find(store: &Path, name: &str) -> Result<RunDirectory, CliError> {
    Store::at(store).find(name).ok_or_else(|| {
        let ledger = Ledger::of(store);
        if ledger.read().is_ok_and(|catalog| catalog.get(name).is_some()) {
            return CliError::arguments(format!(
                "the run of {name:?} is gone; to make a new one: tribunal retest {}{}",
                shell(name),
                ledger.store_option()
            ));
        }
        let crash_test = Store::at(store).find_crash_test(name).and_then(|(_, results)| results.crash_test);
        if let Some(test) = crash_test {
            return CliError::arguments(format!(
                "{name:?} is a crash test, whose failures are already reduced; to repeat it: {}",
                test.again
            ));
        }
        CliError::arguments(format!(
            "there is no run {name:?}, neither in this directory nor in {}",
            store.display()
        ))
    })
}

/// Reports that the same program ran the same case in another way, which is a bug.
fn unstable(file: &Path) -> Result<u8, CliError> {
    terminal::print(&format!(
        "not the same: {} differs, though both runs are by commit {COMMIT}; this is a bug in the simulation, please report it\n",
        file.display()
    ))?;
    Ok(HARNESS_FAILURE)
}

fn parse_period(text: &str) -> Result<Range<Duration>, String> {
    let (from, to) = text.split_once("..").ok_or("expected two times, such as 4s..4.5s")?;
    let time = |text: &str| match text {
        "0" | "0s" => Ok(Duration::ZERO),
        text => duration::parse(text).map_err(|error| error.to_string()),
    };
    let period = time(from)?..time(to)?;
    if period.is_empty() { Err("the period must end after it begins".to_owned()) } else { Ok(period) }
}
