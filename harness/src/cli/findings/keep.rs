//! `tribunal keep`: writes a finding to a file. A run, or a finding for which a search had too little time, is diagnosed first.

use std::cell::RefCell;
use std::path::PathBuf;
use std::time::Duration;

use campaign::regressions;
use clap::Args;
use engine::Case;
use histories::plain;
use processes::host::machine_time;
use record::aggregate::identity::Identity;
use record::exit_code::{UNKNOWN, VALID};
use record::finding::{Entry, Finding, Ledger, Relation};
use record::results::Results;
use record::store::RunDirectory;
use record::text::duration;
use record::text::quoting::{path, shell};
use report::progress_bar::{ProgressDisplay, ProgressMode};
use report::terminal::print;
use serde_json::json;
use trials::finding::{self, Effort, News, Request, first_symptom};
use trials::{Registry, RunOptions};

use super::{observation, resources};
use crate::cli::output::json::JsonArg;
use crate::cli::stored::replay::find;
use crate::cli::{CliError, project};

#[derive(Debug, Args)]
#[command(after_help = "Example: tribunal keep lost-append-3f2a")]
pub(in crate::cli) struct KeepArgs {
    /// Name of a finding, or a failing run
    #[arg(default_value = "latest")]
    finding: String,
    /// File to write [default: regressions/NAME.toml]
    #[arg(short, long, value_name = "FILE")]
    output: Option<PathBuf>,
    /// How long a run may be shrunk and measured
    #[arg(long, value_parser = duration::parse, default_value = "5m")]
    budget: Duration,
    /// Directory in which runs are kept
    #[arg(long, default_value = "store")]
    store: PathBuf,
    #[command(flatten)]
    json: JsonArg,
}

impl KeepArgs {
    pub(in crate::cli) fn execute(self, registry: &Registry) -> Result<u8, CliError> {
        self.json.reserve_stdout();
        let regressions = project::regressions()?;
        let catalog = Ledger::of(&self.store).read().map_err(CliError::arguments)?;
        let finding = match super::entry_of(&self.finding, &catalog, &self.store) {
            Some(Entry { finding, run: Some(run), .. }) if !finding.is_confirmed() && run.is_dir() => {
                self.diagnose(&RunDirectory::open(run), Some(finding), registry)?
            }
            Some(entry) => entry.finding.clone(),
            None => self.diagnose(&find(&self.store, &self.finding)?, None, registry)?,
        };
        let file = self.output.unwrap_or_else(|| regressions.join(format!("{}.toml", finding.name)));
        if file.exists()
            && !finding::read(&file)
                .is_ok_and(|existing| Relation::between(&existing, &finding).may_be_same())
        {
            return Err(CliError::arguments(format!(
                "{} exists, and is not this finding; choose another --output",
                path(&file)
            )));
        }
        file.parent().map(fs_err::create_dir_all).transpose()?;
        finding::write(&finding, &file)?;
        print(&format!(
            "{}: {}\n  needs     {}\n  fails in  {}\n  written   {}\n  retest    tribunal retest {}\n",
            plain(&finding.name),
            plain(&finding.headline),
            plain(&finding.needs_in_words()),
            finding.rate,
            path(&file),
            shell(&file)
        ))?;
        self.json.print(&json!({"file": file.to_string_lossy(), "finding": finding}))?;
        if finding.rate.failed == 0 {
            print(
                "No variation has failed, so a retest cannot call this finding fixed. Try a larger --budget.\n",
            )?;
            return Ok(UNKNOWN);
        }
        Ok(VALID)
    }

    /// The finding of `run`, which the ledger then has too. It may be `known` there already.
    fn diagnose(
        &self,
        run: &RunDirectory,
        known: Option<&Finding>,
        registry: &Registry,
    ) -> Result<Finding, CliError> {
        // `latest` will soon be another run.
        let run = &RunDirectory::open(fs_err::canonicalize(run.path())?);
        let case = Case::load(run, registry).map_err(CliError::arguments)?;
        let results = Results::read(&run.results()).map_err(CliError::arguments)?;
        let symptom: Identity =
            known.map(|finding| finding.symptom.clone()).or_else(|| first_symptom(&results)).ok_or_else(
                || CliError::arguments(format!("the run is {}: there is nothing to keep", results.verdict)),
            )?;
        crate::cli::stored::restore_environment(run)?;
        trials::check(std::slice::from_ref(&case), RunOptions::SILENT)?;
        print(&format!(
            "shrinks the run and measures how often it fails, for at most {} s (--budget)\n",
            self.budget.as_secs_f64()
        ))?;
        let workload = known.and_then(|finding| finding.setting("workload-file"));
        let request = Request { run, symptom: &symptom, others: &[], workload, seeks_second_cause: false };
        let resources = resources(&self.store, self.budget)?;
        let display = RefCell::new(ProgressDisplay::new(ProgressMode::Auto));
        let watch = |news| show_step(news, self.budget, &mut display.borrow_mut());
        let mut diagnosis =
            finding::diagnose(request, Effort::Complete, &resources, registry, &watch)?.diagnosis;
        diagnosis.finding.name = known.map(|finding| finding.name.clone()).unwrap_or_default();
        finding::localize(&mut diagnosis.finding);
        let kept = Vec::from_iter(regressions::findings_in(&project::regressions()?).into_values());
        let name = Ledger::of(&self.store)
            .update(|catalog| catalog.describe(&diagnosis, &kept, &observation(&case.test)).to_owned())?;
        // The program may have been fixed since, or the budget may be shorter than that of the search.
        let better = known.filter(|known| known.quality() > diagnosis.finding.quality());
        Ok(better.cloned().unwrap_or(Finding { name, ..diagnosis.finding }))
    }
}

fn show_step(news: News, budget: Duration, display: &mut ProgressDisplay) {
    if let News::Began { step, until } = news {
        let left = until.saturating_sub(machine_time());
        display.show(budget.saturating_sub(left), || {
            format!("{step} ({} s of the budget left)", left.as_secs())
        });
    }
}
