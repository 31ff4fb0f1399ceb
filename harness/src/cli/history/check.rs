//! `tribunal check`: checks recorded histories, of tribunal or of other tools.
#![expect(clippy::disallowed_methods, reason = "the time of reading is reported, and that takes a clock")]

mod expectation;
mod instance_logs;
mod plan;
mod request;
mod result;
mod wanted_model;
mod wanted_workload;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use clap::Args;
use contract::{Delivery, Object};
use histories::format::{ReadOptions, Vocabulary};
use histories::promise::{Consistency, Initial, Subject};
use processes::interrupt;
use record::exit_code::{BAD_ARGUMENTS, INVALID, UNKNOWN, VALID, worse};
use record::store::{certificate_of, files};
use record::text::quoting;
use report::terminal;
use serde_json::{Value, json};

use super::read_args::ReadArgs;
use super::source::{self, HistorySource};
use crate::cli::output::kind::Kind;
use crate::cli::warning::{no_effect, no_effect_of};
use crate::cli::{CliError, duration, memory, output};
use expectation::{Expectation, REFUSED};
use instance_logs::Output;
use plan::Plan;
use request::CheckRequest;
use result::CheckResult;
use wanted_model::WantedModel;
use wanted_workload::WantedWorkload;

/// The value of `--certificate` for which no file is written.
const NO_CERTIFICATE: &str = "none";

#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    tribunal check store/latest\n  \
    tribunal check history.edn --model cas-register --initial 0\n  \
    tribunal check store/latest --consistency linearizable,sequential,eventual\n  \
    tribunal check history.edn --workload broadcast --skip topology\n  \
    tribunal check --expect VERDICTS.tsv\n  \
    tribunal check --model log instancelog0.log instancelog1.log instancelog2.log\n\n\
    A history is a file of events: our own journal (JSON lines), Jepsen's history.edn, history.txt or jepsen.log, the same as JSON, or a \
    log of Porcupine's tests. It may be compressed with gzip or archived with tar or zip, and run.zip/history.edn chooses a file of an archive. `tribunal help checker` describes the formats and models.\n\n\
    Exit codes: 0 valid, 1 invalid, 2 unknown, 254 no such file or no history. Of several histories 1 comes before 254 before 2 \
    before 0. A valid history gets a certificate, which `tribunal verify` checks without the checker.")]
/// Options of `tribunal check`.
pub struct CheckArgs {
    /// Files, which may be compressed, or directories of runs
    #[arg(required_unless_present = "expect")]
    histories: Vec<PathBuf>,
    /// Kind of the objects in the history [default: recognised from the operations]
    #[arg(long, help_heading = "What must hold")]
    model: Option<WantedModel>,
    /// Judge by the rules of a workload: a name such as broadcast, g-counter or kafka, or a file [default: as the run says, or recognised from the operations]
    #[arg(long, value_name = "NAME|FILE", conflicts_with = "model", help_heading = "What must hold")]
    workload: Option<WantedWorkload>,
    /// Promise to check: linearizable, sequential, eventual, or an isolation level such as snapshot-isolation; several, separated by commas, show which ones are kept [default: as the run says, or the strongest]
    #[arg(long, value_delimiter = ',', conflicts_with = "expect", help_heading = "What must hold")]
    consistency: Vec<Consistency>,
    /// What a queue promises: in-order, exactly-once (in any order), at-least-once, or at-least-once-in-order [default: as the run says]
    #[arg(long, value_name = "PROMISE", conflicts_with = "model", help_heading = "What must hold")]
    delivery: Option<Delivery>,
    /// Allow negative balances in bank accounts
    #[arg(long, help_heading = "What must hold")]
    negative_balances: bool,
    /// Initial value of registers as JSON, or permits of a semaphore [default: null, or else whatever explains the answers]
    #[arg(long, value_name = "VALUE", value_parser = parse_initial, help_heading = "What must hold")]
    initial: Option<Value>,
    /// The same for one key; may be repeated
    #[arg(long, value_name = "KEY=VALUE", value_parser = parse_start, help_heading = "What must hold")]
    initial_of: Vec<(String, Value)>,
    #[command(flatten)]
    read: ReadArgs,
    /// Memory limit, not counting the history itself [default: a quarter of what is free, at least 1GiB]
    #[arg(long, value_parser = memory::parse, help_heading = "Limits")]
    memory: Option<u64>,
    /// How long each history may be checked
    #[arg(long, default_value = "60s", value_parser = duration::parse, help_heading = "Limits")]
    budget: Duration,
    /// Where to write the certificate of a valid history, or none [default: beside the history; with --expect none]
    #[arg(long, value_name = "FILE", help_heading = "Output")]
    certificate: Option<PathBuf>,
    /// Write a web page with the evidence, in one file
    #[arg(long, value_name = "FILE.html", help_heading = "Output")]
    report: Option<PathBuf>,
    /// Print JSON
    #[arg(long, help_heading = "Output")]
    json: bool,
    /// Compare with expected verdicts: a file of lines PATH, tab, ok, illegal or refused, with paths relative to it; exit code 0 if all agree
    #[arg(long, help_heading = "Output")]
    expect: Option<PathBuf>,
    /// Set by Ctrl-C. Then the search in progress ends, and no further one begins.
    #[arg(skip)]
    interrupted: Arc<AtomicBool>,
}

/// A history, and what it is judged for.
struct Input {
    found: HistorySource,
    plan: Plan,
    /// How long it took to read it.
    read: Duration,
}

/// Text that is not JSON is a string, unless it begins like JSON.
fn parse_initial(text: &str) -> Result<Value, String> {
    match serde_json::from_str(text) {
        Err(error) if text.trim_start().starts_with(['{', '[', '"']) => Err(format!(
            "this starts like JSON but is not valid JSON ({error}); put such a string in double quotes"
        )),
        value => Ok(value.unwrap_or_else(|_| Value::from(text))),
    }
}

fn parse_start(text: &str) -> Result<(String, Value), String> {
    let (key, value) = text.split_once('=').ok_or("needs KEY=VALUE, such as k1=0")?;
    Ok((key.to_owned(), parse_initial(value)?))
}

impl CheckArgs {
    /// Checks every file, and returns the exit code for the worst verdict.
    pub fn execute(mut self) -> Result<u8, CliError> {
        self.interrupted = interrupt::flag()?;
        self.check_combination()?;
        if self.model == Some(WantedModel::Log) {
            self.check_for_instance_logs()?;
            return instance_logs::judge(
                &self.histories,
                if self.json { Output::Json } else { Output::Table },
            );
        }
        let mut documents = Vec::new();
        let code = match &self.expect {
            Some(expect) => self.compare(&expectation::read(expect)?, &mut documents)?,
            None => self.judge_all(&mut documents),
        };
        if self.json {
            terminal::print_json(&documents)?;
        }
        Ok(code)
    }

    /// Refuses options that contradict each other, and warns of a report that would be incomplete.
    fn check_combination(&self) -> Result<(), CliError> {
        if self.expect.is_some() && !self.histories.is_empty() {
            return Err(CliError::arguments(
                "--expect judges only the histories in its file; check the others with a command of their own",
            ));
        }
        if self.names_certificate() && self.histories.len() != 1 {
            return Err(CliError::arguments(
                "--certificate FILE: a file holds the certificate of one history",
            ));
        }
        if let Some(WantedWorkload::BuiltIn(workload)) = &self.workload
            && workload.definition().object != Object::Queue
            && self.delivery.is_some()
        {
            return Err(CliError::arguments(format!(
                "--delivery is a promise of queues, and the workload {workload} has none"
            )));
        }
        if self.report.is_some() && self.expect.is_some() {
            no_effect("report", "with --expect");
        } else if self.report.is_some() && (1 < self.histories.len() || 1 < self.consistency.len()) {
            no_effect("report", "on any verdict but the last");
        }
        Ok(())
    }

    fn check_for_instance_logs(&self) -> Result<(), CliError> {
        if !self.consistency.is_empty() || self.initial().is_some() || self.report.is_some() {
            return Err(CliError::arguments(
                "--model log: instance logs have no --consistency, --initial or --report",
            ));
        }
        if self.expect.is_some() {
            return Err(CliError::arguments("--expect cannot be used with --model log"));
        }
        let options = [
            ("negative-balances", self.negative_balances),
            ("certificate", self.names_certificate()),
            ("memory", self.memory.is_some()),
        ];
        no_effect_of(&[&options[..], &self.read.given()].concat(), "with --model log");
        Ok(())
    }

    fn names_certificate(&self) -> bool {
        self.certificate.as_ref().is_some_and(|file| *file != *NO_CERTIFICATE)
    }

    fn is_interrupted(&self) -> bool {
        self.interrupted.load(Ordering::Relaxed)
    }

    fn should_continue(&self, took: Duration) -> bool {
        took < self.budget && !self.is_interrupted()
    }

    fn subject(&self) -> Option<Subject> {
        match (self.model, &self.workload) {
            (Some(WantedModel::History(subject)), _) => Some(subject),
            (None, Some(WantedWorkload::BuiltIn(workload))) => {
                Some(Subject::Objects(workload.model(self.delivery.unwrap_or_default())))
            }
            (Some(WantedModel::Log), _) | (None, Some(WantedWorkload::Custom(_)) | None) => None,
        }
    }

    /// The initial values, if the command line states any.
    fn initial(&self) -> Option<Initial> {
        if self.initial.is_none() && self.initial_of.is_empty() {
            return None;
        }
        Some(Initial {
            all: self.initial.clone().unwrap_or_default(),
            by_key: self.initial_of.iter().cloned().collect(),
        })
    }

    /// The file for the certificate of the history at `path`.
    fn certificate(&self, path: &Path) -> Option<PathBuf> {
        let file = self.certificate.clone().unwrap_or_else(|| certificate_of(path));
        (file != *NO_CERTIFICATE && self.expect.is_none()).then_some(file)
    }

    fn judge_all(&self, documents: &mut Vec<Value>) -> u8 {
        let mut worst = VALID;
        for path in &self.histories {
            // A pipe can be read only once.
            let Input { found, plan, read } = match self.read(path) {
                Ok(read) => read,
                Err(error) => {
                    worst = worse(worst, error.report());
                    continue;
                }
            };
            for consistency in plan.consistencies() {
                let reported = CheckRequest::new(self, &found, &plan, consistency).and_then(|request| {
                    let answer = request.answer(read)?;
                    worst = worse(worst, answer.decision().exit_code());
                    self.report(answer, documents)
                });
                worst = worse(worst, reported.map_or_else(|error| error.report(), |()| VALID));
            }
        }
        worst
    }

    fn read(&self, path: &Path) -> Result<Input, CliError> {
        let begin = Instant::now();
        let read = |path, vocabulary| {
            let options = ReadOptions { vocabulary, ..self.read.options() };
            source::read(self.read.locate(path), options, &self.interrupted)
        };
        let mut found = read(path, plan::vocabulary(self))?;
        let mut plan = Plan::of(self, &found)?;
        if plan.needs_custom_vocabulary() {
            found = read(path, Vocabulary::Custom)?;
        }
        let complete_copy = found.copy_with_poll_results();
        if let Some(copy) = &complete_copy {
            found = read(copy, Vocabulary::Custom)?;
            plan.notes
                .push("history.edn lacks the results of some polls, so history.txt is judged".to_owned());
        }
        for output in self.certificate(&found.path).iter().chain(&self.report) {
            output::keep(&found.path, output)?;
        }
        if self.certificate.is_some()
            && let Some(file) = self.certificate(&found.path)
        {
            Kind::Certificate.check(&file)?;
        }
        if let Some(file) = &self.report {
            Kind::Page.check(file)?;
        }
        Ok(Input { found, plan, read: begin.elapsed() })
    }

    fn report(&self, answer: CheckResult, documents: &mut Vec<Value>) -> Result<(), CliError> {
        // Print the verdict first, because writing the page may fail.
        documents.extend(self.json.then(|| answer.json()));
        self.print(|| answer.text())?;
        if let Some(file) = &self.report {
            files::write(file, answer.page(Arc::clone(&self.interrupted)))?;
        }
        Ok(())
    }

    fn compare(&self, expectations: &[Expectation], documents: &mut Vec<Value>) -> Result<u8, CliError> {
        let wanted = expectations.iter().take_while(|_| !self.is_interrupted());
        let codes: Vec<u8> =
            wanted.map(|expected| self.surprise(expected, documents)).collect::<Result<_, _>>()?;
        let all = expectations.len();
        let as_expected = codes.iter().filter(|code| **code == VALID).count();
        let (code, end) = match codes.len() {
            judged if judged < all => (UNKNOWN, format!("; interrupted after {judged}")),
            _ => (VALID, String::new()),
        };
        self.print(|| format!("{as_expected} of {all} histories are as expected{end}\n"))?;
        Ok(codes.into_iter().fold(code, worse))
    }

    /// Judges one file, and says if its verdict is not the expected one. Returns the exit code for that.
    fn surprise(
        &self,
        Expectation { path, verdict }: &Expectation,
        documents: &mut Vec<Value>,
    ) -> Result<u8, CliError> {
        let instead = |found| format!("{}: expected {verdict}, found {found}\n", quoting::path(path));
        let answer = self.read(path).and_then(|input| self.worst_answer(&input));
        documents.extend(self.json.then(|| match &answer {
            Ok(answer) => answer.json(),
            Err(error) => {
                json!({"path": path.to_string_lossy(), "verdict": REFUSED, "reason": error.to_string()})
            }
        }));
        match answer.as_ref().map(|answer| (answer.decision().name(), answer)) {
            Ok((found, _)) if found == *verdict => Ok(VALID),
            Ok((found, answer)) => {
                self.print(|| instead(found) + &answer.text())?;
                Ok(if found == "unknown" { UNKNOWN } else { INVALID })
            }
            Err(error) if *verdict == REFUSED && error.code() == BAD_ARGUMENTS => Ok(VALID),
            Err(error) => self.print(|| instead(REFUSED)).map(|()| error.report()),
        }
    }

    /// The answer with the worst verdict, if the run has promised several consistency models.
    fn worst_answer(&self, Input { found, plan, read }: &Input) -> Result<CheckResult, CliError> {
        let mut answers = Vec::new();
        for consistency in plan.consistencies() {
            answers.push(CheckRequest::new(self, found, plan, consistency)?.answer(*read)?);
        }
        Ok(answers
            .into_iter()
            .max_by_key(CheckResult::decision)
            .expect("every history is judged at least once"))
    }

    /// Prints `text`, unless JSON is wanted.
    fn print(&self, text: impl FnOnce() -> String) -> Result<(), CliError> {
        if self.json { Ok(()) } else { Ok(terminal::print(&text())?) }
    }
}
