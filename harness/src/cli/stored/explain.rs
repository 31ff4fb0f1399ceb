//! `tribunal explain`: finds the moment at which the failure of a simulated run became inevitable, and the messages that it needs.

use std::io::{self, Write as _};
use std::path::PathBuf;
use std::slice;
use std::time::Duration;

use campaign::pool::processors;
use clap::Args;
use engine::config::test_file::TestFile;
use engine::{Case, StoredRun};
use processes::host::machine_time;
use processes::runner::CausalityError;
use record::causality::Causality;
use record::counted;
use record::exit_code::{INVALID, UNKNOWN};
use record::results::{Results, VerdictKind};
use record::store::scratch::Scratch;
use record::store::{RunDirectory, Store};
use record::text::quantity::Count;
use record::text::quoting::{path, shell};
use report::terminal;
use serde_json::json;
use trials::explain::Question;
use trials::finding::{Resources, add_decisive_steps};
use trials::{Registry, RunOptions};

use crate::cli::findings::resources;
use crate::cli::output::json::JsonArg;
use crate::cli::stored::replay::{OLDER_CASE, find};
use crate::cli::stored::shrink::goal::Goal;
use crate::cli::{CliError, duration};

const JOBS_MAX: u64 = 64;

/// Which run to explain, and for how long.
#[derive(Debug, Args)]
#[command(after_help = "Example: tribunal explain latest")]
pub struct ExplainArgs {
    /// A run or a finding: its directory, or its name in the store
    #[arg(default_value = "latest")]
    run: String,
    /// Kind of anomaly to explain, such as alarm [default: the first one of the report, as clients saw it]
    #[arg(long, value_name = "KIND")]
    anomaly: Option<String>,
    /// Number of futures at a time [default: one for each CPU]
    #[arg(short, long)]
    jobs: Option<Count<JOBS_MAX>>,
    /// How long futures are tried
    #[arg(long, value_parser = duration::parse, default_value = "10m")]
    budget: Duration,
    /// Directory in which runs are kept
    #[arg(long, default_value = "store")]
    store: PathBuf,
    #[command(flatten)]
    json: JsonArg,
}

impl ExplainArgs {
    /// Prints when the failure became inevitable, and adds that to the page of the run. The exit code is that of an invalid run, or of
    /// an unknown one if there is no clear jump.
    pub fn execute(self, registry: &Registry) -> Result<u8, CliError> {
        self.json.reserve_stdout();
        let directory = RunDirectory::open(fs_err::canonicalize(find(&self.store, &self.run)?.path())?);
        let case = Case::load(&directory, registry).map_err(CliError::arguments)?;
        if !case.test.execution().is_deterministic() {
            return Err(CliError::arguments("explain needs a run with --world sim"));
        }
        super::restore_environment(&directory)?;
        let results = Results::read(&directory.results()).map_err(CliError::arguments)?;
        if results.verdict != VerdictKind::Invalid {
            return Err(CliError::arguments("the run is not invalid: there is nothing to explain"));
        }
        case.test.system.check_installed().map_err(CliError::arguments)?;
        trials::check(slice::from_ref(&case), RunOptions::SILENT)?;

        let mut run = StoredRun { folder: directory, results };
        let mut answer = self.ask(&run, &case)?;
        if matches!(answer, Err(CausalityError::NotExact(_)))
            && TestFile::read(&run.folder)?.is_of_older_generator
        {
            eprintln!("note: {OLDER_CASE}");
            let today = trials::run(&case, &Store::at(&self.store), RunOptions::SILENT)?;
            if today.results.verdict == VerdictKind::Invalid {
                terminal::print(&format!(
                    "A new run of the case is explained instead: {}\n",
                    path(today.folder.path())
                ))?;
                run = today;
                answer = self.ask(&run, &case)?;
            } else {
                let verdict = today.results.verdict;
                terminal::print(&format!(
                    "A new run of the case is {verdict}: {}\n",
                    path(today.folder.path())
                ))?;
            }
        }
        match answer {
            Ok(causality) => {
                let decided =
                    causality.jump.map(|jump| json!({"from_ns": jump.before.at, "until_ns": jump.after.at}));
                self.json.print(&json!({"decided": decided, "futures": causality.trials(), "comparison": causality.comparison, "window": causality.window, "needed": causality.needed}))?;
                Ok(conclude(&run, &causality)?)
            }
            Err(CausalityError::Io(error)) => Err(error.into()),
            Err(error) => {
                terminal::print(&format!("{}\n", histories::plain(&error.to_string())))?;
                self.json.print(&json!({"decided": null, "reason": error.to_string()}))?;
                Ok(UNKNOWN)
            }
        }
    }

    /// Prints which failure of `run` is explained, and tries its futures.
    fn ask(&self, run: &StoredRun, case: &Case) -> Result<Result<Causality, CausalityError>, CliError> {
        let goal = Goal::of(&run.results, self.anomaly.as_deref())?;
        terminal::print(&format!("{goal}\n"))?;
        let scratch = Scratch::create(&self.store, "explain")?;
        let question = Question {
            run,
            case,
            failure: &goal.failure,
            scratch: &scratch.store,
            jobs: self.jobs.map_or_else(processors, Count::size),
            budget: self.budget,
        };
        let began = machine_time();
        let mut causality = match question.answer(show_progress) {
            Ok(causality) => causality,
            Err(error) => return Ok(Err(error)),
        };
        let time = self.budget.saturating_sub(machine_time().saturating_sub(began));
        let resources = Resources { cpus: question.jobs, ..resources(&self.store, time)? };
        note("reruns the failure with all of its faults and new timing");
        add_decisive_steps(&mut causality, run, case, &goal.failure, &resources, &mut |done, links| {
            note(&format!("delays the messages of link {} of {links}", done + 1));
        })?;
        Ok(Ok(causality))
    }
}

fn show_progress(causality: &Causality, refusal: Option<&str>) {
    let so_far = causality.jump.map_or_else(|| "no clear jump yet".to_owned(), |jump| jump.when());
    let slowly = refusal.map_or_else(String::new, |reason| {
        format!("; without snapshots, because {}", histories::plain(reason))
    });
    note(&format!("{}: {so_far}{slowly}", counted(causality.trials(), "future")));
}

fn note(line: &str) {
    // If standard error is closed, the search goes on without progress.
    drop(writeln!(io::stderr(), "{line}"));
}

fn conclude(StoredRun { folder: directory, results }: &StoredRun, causality: &Causality) -> io::Result<u8> {
    terminal::print(&format!("\n{}", report::causality::text(causality, results, &shell(directory.path()))))?;
    let compared = Vec::from_iter(causality.comparison.as_ref().map(report::clues::of_comparison));
    trials::explain::keep(causality, directory)?;
    terminal::print(&format!("  page      {}\n", path(&directory.report())))?;
    terminal::print(&report::clues::text(&compared))?;
    Ok(if causality.jump.is_some() { INVALID } else { UNKNOWN })
}
