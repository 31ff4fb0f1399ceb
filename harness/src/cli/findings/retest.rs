//! `tribunal retest`: says whether findings are fixed.

use std::collections::BTreeMap;
use std::fmt;
use std::io::{self, IsTerminal, Write};
use std::mem::{Discriminant, discriminant};
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::time::Duration;

use campaign::regressions;
use clap::Args;
use engine::SystemName;
use histories::plain;
use record::aggregate::identity::IdentitySet;
use record::exit_code::{INVALID, VALID, worse};
use record::finding::checkout::is_upgrade_copy;
use record::finding::{Catalog, Finding, Ledger, Relation, RetestVerdict, Retested};
use record::results::VerdictKind;
use record::store::RunDirectory;
use record::text::duration;
use record::text::quantity::Count;
use record::text::quoting::{path, shell};
use report::progress_bar::{ProgressDisplay, ProgressMode};
use report::terminal::{coloured, print};
use serde::Serialize;
use trials::config::settings::SettingsError;
use trials::finding::{Moments, Progress, RETEST_TIME, Reruns, Retest, Stage, Subject};
use trials::{Registry, RunOptions};

use super::{entry_of, observation, resources};
use crate::cli::output::json::JsonArg;
use crate::cli::stored::replay::find;
use crate::cli::{CliError, project};

/// With this exit code, `git bisect run` skips a commit. Any code from 128 on ends it.
const BISECT_SKIP: u8 = 125;
const BISECT_ABORT: u8 = 130;

const JOBS_MAX: u64 = 64;

/// The time between two lines of progress in a log.
const LOG_INTERVAL: Duration = Duration::from_secs(15);

/// A quicker retest shows no progress in a log.
const LOG_DELAY: Duration = Duration::from_secs(1);

#[derive(Debug, Default, Args)]
#[command(after_help = "Example: tribunal retest lost-append-3f2a")]
pub(in crate::cli) struct RetestArgs {
    /// Names of findings, their files, or failing runs [default: the open findings, and all in regressions/]
    findings: Vec<String>,
    /// Manifest of another build [default: the one in this checkout]
    #[arg(short, long, help_heading = "System")]
    system: Option<SystemName>,
    /// Switch off the flaw of a built-in system
    #[arg(long, help_heading = "System")]
    without_flaw: bool,
    /// How long each retest may take [default: 10m]
    #[arg(long, value_parser = duration::parse, help_heading = "Runs")]
    budget: Option<Duration>,
    /// The most attempts [default: as many as the rate of the failure calls for]
    #[arg(long, value_name = "N", help_heading = "Runs")]
    attempts: Option<u64>,
    /// Go on until so many attempts have failed, to compare the rates [default: 1]
    #[arg(long, value_name = "N", help_heading = "Runs")]
    failures: Option<u64>,
    /// Number of CPUs to use [default: all]
    #[arg(short, long, value_name = "N", help_heading = "Runs")]
    jobs: Option<Count<JOBS_MAX>>,
    /// Exit as `git bisect run` expects: with 0 without the bug, with 1 with it, and otherwise with 125
    #[arg(long, help_heading = "Output")]
    bisect: bool,
    #[command(flatten)]
    json: JsonArg,
    /// Directory in which runs are kept
    #[arg(long, default_value = "store", help_heading = "Output")]
    store: PathBuf,
}

#[derive(Serialize)]
struct Report {
    name: String,
    #[serde(flatten)]
    retested: Retested,
}

/// The findings among the regressions with their files, by their names.
struct Kept(BTreeMap<String, (PathBuf, Finding)>);

impl RetestArgs {
    pub(in crate::cli) fn of_finding(
        name: String,
        system: Option<SystemName>,
        store: PathBuf,
        json: JsonArg,
    ) -> Self {
        Self { findings: vec![name], system, store, json, ..Self::default() }
    }

    pub(in crate::cli) fn execute(self, registry: &Registry) -> Result<u8, CliError> {
        let catalog = Ledger::of(&self.store).read().map_err(CliError::arguments)?;
        let regressions = project::regressions()?;
        let kept = Kept::in_directory(&regressions);
        let mut names = Vec::new();
        for name in &self.findings {
            names.extend(kept.arguments_for(name, &catalog));
        }
        if self.findings.is_empty() {
            names = self.all(&catalog, &regressions, &kept)?;
        }
        for name in names.iter().filter(|name| catalog.get(name).is_none() && !Path::new(name).is_file()) {
            if self.bisect && find(&self.store, name).is_err() {
                return Err(CliError::arguments(format!(
                    "there is no finding {name:?} in this commit; to bisect commits from before it was kept, copy its file out of the checkout, and name the copy"
                )));
            }
            find(&self.store, name)?;
        }
        let reports = self.retest_all(&names, &catalog, registry);
        if let Ok(reports) = &reports {
            self.json.print(reports)?;
        }
        let verdicts =
            reports.map(|reports| Vec::from_iter(reports.iter().map(|report| report.retested.verdict)));
        if !self.bisect {
            return Ok(verdicts?.iter().map(|verdict| verdict.exit_code()).fold(VALID, worse));
        }
        Ok(match verdicts {
            _ if processes::interrupt::shared_flag()?.load(Ordering::Relaxed) => BISECT_ABORT,
            Ok(verdicts) if verdicts.contains(&RetestVerdict::StillFails) => INVALID,
            Ok(verdicts) if verdicts.iter().all(|verdict| verdict.exit_code() == VALID) => VALID,
            Ok(_) => BISECT_SKIP,
            // An old commit may lack the manifest or the program.
            Err(error) => {
                error.report();
                BISECT_SKIP
            }
        })
    }

    /// The regressions, and the open findings that are not among them.
    fn all(&self, catalog: &Catalog, directory: &Path, kept: &Kept) -> Result<Vec<String>, CliError> {
        let cases = if directory.is_dir() {
            regressions::list(directory).map_err(CliError::arguments)?
        } else {
            [].into()
        };
        let open = catalog.entries().filter(|entry| entry.is_open() && !kept.has(&entry.finding));
        let open = open.map(|entry| entry.finding.name.clone());
        let all =
            Vec::from_iter(open.chain(cases.keys().map(|name| directory.join(name).display().to_string())));
        if all.is_empty() {
            return Err(CliError::arguments(format!(
                "{} has no open finding, and nothing is in {}/",
                path(&self.store),
                path(directory)
            )));
        }
        Ok(all)
    }

    fn retest_all(
        &self,
        names: &[String],
        catalog: &Catalog,
        registry: &Registry,
    ) -> Result<Vec<Report>, CliError> {
        let subjects: Vec<Subject> =
            names.iter().map(|name| self.subject(name, catalog, registry)).collect::<Result<_, _>>()?;
        trials::check(
            &Vec::from_iter(subjects.iter().map(|subject| subject.case.clone())),
            RunOptions::SILENT,
        )?;
        let mut resources = resources(&self.store, self.budget.unwrap_or(RETEST_TIME))?;
        resources.cpus = self.jobs.map_or(resources.cpus, Count::size);

        let mut reports = Vec::new();
        for (name, subject) in names.iter().zip(&subjects) {
            let name = subject.finding().map_or(name, |finding| &finding.name).clone();
            let entry = subject.finding().and_then(|finding| catalog.entry_for(finding));
            let run = entry.and_then(|entry| entry.run.as_ref()).map(RunDirectory::open);
            let others = catalog.entries().filter(|other| other.is_open() && Some(*other) != entry);
            let others = Vec::from_iter(others.map(|other| other.finding.clone()));
            let retest = Retest {
                subject,
                run_of_finding: run.as_ref(),
                attempts_max: self.attempts,
                failures_max: self.failures.unwrap_or(1),
                moments: if self.bisect { Moments::Same } else { Moments::Any },
                excused: &IdentitySet::default(),
                resources: &resources,
                registry,
            };
            let retested = with_progress(retest, &others)?;
            let ledger = Ledger::of(&self.store);
            // Another build says nothing about the state in this checkout.
            let other_failure = match subject.finding().filter(|_| !self.bisect && self.system.is_none()) {
                Some(finding) => ledger.update(|catalog| {
                    catalog.note_retest(finding, &retested, &observation(&subject.case.test))
                })?,
                None => add_other_failure(&ledger, subject, &retested)?,
            };
            if !self.json.is_given() {
                print(&in_words(&name, &retested))?;
                print(&finding_row(other_failure, &ledger))?;
            }
            reports.push(Report { name, retested });
        }
        Ok(reports)
    }

    fn subject(&self, name: &str, catalog: &Catalog, registry: &Registry) -> Result<Subject, CliError> {
        let installed =
            |system| registry.installed(system).map_err(|error| SettingsError::of_system(system, &error));
        let system = self.system.as_ref().map(installed).transpose()?;
        let subject = match entry_of(name, catalog, &self.store) {
            Some(entry) => Subject::of_finding(&entry.finding, system, registry),
            None if Path::new(name).is_file() => Subject::at(Path::new(name), |_| system.clone(), registry),
            None => Subject::at(find(&self.store, name)?.path(), |_| system.clone(), registry),
        };
        let mut subject = subject.map_err(CliError::arguments)?;
        subject
            .check_manifest(name)
            .map_err(|error| CliError::arguments(format!("{error}, or use --system")))?;
        if self.system.is_none()
            && subject.case.test.system.manifest().is_some_and(|path| is_upgrade_copy(&path))
        {
            return Err(CliError::arguments(format!(
                "{name} has copies of the two versions of an upgrade; name a manifest that has `upgrade` with --system"
            )));
        }
        if self.without_flaw {
            subject
                .case
                .test
                .flaw
                .take()
                .ok_or_else(|| CliError::arguments(format!("--without-flaw: {name} has no flaw")))?;
        }
        Ok(subject)
    }
}

impl Kept {
    fn in_directory(directory: &Path) -> Self {
        let findings = regressions::findings_in(directory).into_iter();
        Self(findings.map(|(file, finding)| (finding.name.clone(), (file, finding))).collect())
    }

    /// Another clone may have given the same name to another bug.
    fn has(&self, finding: &Finding) -> bool {
        self.0.get(&finding.name).is_some_and(|(_, kept)| Relation::between(kept, finding).may_be_same())
    }

    /// What `name` stands for: a finding of the store, a kept file, or both if they are different bugs.
    fn arguments_for(&self, name: &str, catalog: &Catalog) -> Vec<String> {
        let file = self.0.get(name).map(|(file, _)| file.display().to_string());
        match (catalog.get(name), file) {
            (Some(entry), Some(file)) if !self.has(&entry.finding) => vec![name.to_owned(), file],
            (None, Some(file)) => vec![file],
            (Some(_), _) | (None, None) => vec![name.to_owned()],
        }
    }
}

/// Chooses the lines of progress for a log: after the first second, one for each stage, and one every [`LOG_INTERVAL`].
struct ProgressLog {
    /// Its stage, and the time that was left then.
    last_line: Option<(Discriminant<Stage>, Duration)>,
    budget: Duration,
}

impl ProgressLog {
    fn wants(&mut self, progress: &Progress) -> bool {
        let stage = discriminant(&progress.stage);
        let is_due = match self.last_line {
            None => progress.time_left + LOG_DELAY <= self.budget,
            Some((last_stage, time_left)) => {
                last_stage != stage || progress.time_left + LOG_INTERVAL <= time_left
            }
        };
        if is_due {
            self.last_line = Some((stage, progress.time_left));
        }
        is_due
    }
}

/// Runs `retest`, and shows where it stands: in one line of a terminal, or else in a line now and then.
pub(in crate::cli) fn with_progress(retest: Retest<'_>, others: &[Finding]) -> io::Result<Retested> {
    let is_terminal = io::stderr().is_terminal();
    let mut display = ProgressDisplay::new(ProgressMode::Auto.on_terminals());
    let mut log = ProgressLog { last_line: None, budget: retest.resources.time };
    // A bisection compares builds that are far apart, and `--attempts` and `--failures` ask for variations.
    let is_plain_retest =
        retest.moments == Moments::Any && retest.attempts_max.is_none() && retest.failures_max <= 1;
    let reruns = if is_plain_retest { Reruns::Wanted } else { Reruns::Skipped };
    retest.run_with(reruns, others, &mut |progress| {
        if matches!(progress.stage, Stage::Note(_)) {
            display.beside(|| show(format_args!("{progress}\n")));
        } else if is_terminal {
            display.show(Duration::ZERO, || progress.to_string());
        } else if log.wants(&progress) {
            show(format_args!("{progress}\n"));
        }
    })
}

/// Adds the other failure that has ended a retest, and returns its name. No finding changes its state.
pub(in crate::cli) fn add_other_failure(
    ledger: &Ledger,
    subject: &Subject,
    retested: &Retested,
) -> io::Result<Option<String>> {
    let Some(other) = &retested.other_failure else { return Ok(None) };
    let committed = Vec::from_iter(subject.finding().cloned());
    let observation = observation(&subject.case.test);
    ledger.update(|catalog| Some(catalog.describe(other, &committed, &observation).to_owned()))
}

pub(in crate::cli) fn finding_row(name: Option<String>, ledger: &Ledger) -> String {
    name.map(|name| format!("  finding   tribunal findings {}{}\n", shell(&name), ledger.store_option()))
        .unwrap_or_default()
}

/// If the terminal is closed, the retest continues without its progress.
fn show(progress: fmt::Arguments<'_>) {
    drop(io::stderr().write_fmt(progress));
}

pub(in crate::cli) fn in_words(name: &str, retested: &Retested) -> String {
    let word = match retested.verdict {
        RetestVerdict::Fixed => "FIXED",
        RetestVerdict::Passed => "PASSED",
        RetestVerdict::StillFails => "NOT FIXED",
        RetestVerdict::OtherFailure => "ANOTHER FAILURE",
        RetestVerdict::Unknown => "UNKNOWN",
    };
    let mut text = format!(
        "{}  {} {retested}\n",
        coloured(VerdictKind::of_exit_code(retested.verdict.exit_code()), word),
        plain(name)
    );
    if retested.verdict == RetestVerdict::Passed {
        text += "  No build that fails is at hand, so it is not known how often this case failed before.\n";
    }
    text.extend(retested.reason.iter().map(|reason| format!("  {}\n", plain(reason))));
    if retested.run.is_none()
        && let Some(fork) = &retested.fork
    {
        text += &format!("  the run {fork}\n");
    }
    text.extend(retested.run.iter().map(|run| format!("  replay    tribunal replay {}\n", shell(run))));
    text
}
