//! `tribunal check`: checks recorded histories, of tribunal or of other tools.

mod answer;
mod expectation;
mod instance_logs;
mod judged;
mod notes;
mod objects;
mod reading;
mod summary;
mod threads;
mod transactions;
mod wanted_model;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use answer::Answer;
use clap::Args;
use contract::Delivery;
use expectation::{Expectation, REFUSED};
use histories::format::{Format, Options};
use histories::{History, Key, ModelName};
use isolation::{Level, Negative};
use record::exit_code::{BAD_ARGUMENTS, INVALID, UNKNOWN, VALID, worse};
use record::store::{RunFolder, certificate_of};
use record::{files, quoting};
use report::terminal;
use serde_json::{Value, json};
use trials::consistency::Consistency;
use trials::own::OwnWorkload;
use trials::{Case, interrupt};
use wanted_model::WantedModel;

use super::pairs::PairsArg;
use super::{Refusal, duration, found, memory, output};

/// The value of `--certificate` for which no file is written.
const NO_CERTIFICATE: &str = "none";

#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    tribunal check store/latest\n  \
    tribunal check history.edn --model cas-register --initial 0\n  \
    tribunal check store/latest --consistency linearizable,sequential,eventual\n  \
    tribunal check --expect VERDICTS.tsv\n  \
    tribunal check --model log instancelog0.log instancelog1.log instancelog2.log\n\n\
    A history is a file of events: our own journal (JSON lines), Jepsen's history.edn, history.txt or jepsen.log, the same as JSON, or a \
    log of Porcupine's tests. It may be packed with gzip, tar or zip, and run.zip/history.edn chooses a file of an archive. `tribunal help checker` describes the formats and models.\n\n\
    Exit codes: 0 valid, 1 invalid, 2 unknown, 254 no such file or no history. Of several histories 1 comes before 254 before 2 \
    before 0. A valid history gets a certificate, which `tribunal verify` checks without the checker.")]
/// Options of `tribunal check`.
pub struct CheckArgs {
    /// Files, also packed, or folders of runs
    #[arg(required_unless_present = "expect")]
    histories: Vec<PathBuf>,
    /// Kind of the objects in the history [default: recognised from the operations]
    #[arg(long)]
    model: Option<WantedModel>,
    /// Promise to check; several, separated by commas, show which ones are kept
    #[arg(
        long,
        value_enum,
        value_delimiter = ',',
        default_value = "linearizable",
        conflicts_with = "expect"
    )]
    consistency: Vec<Consistency>,
    /// What a queue promises: in-order, exactly-once (in any order), at-least-once, or at-least-once-in-order [default: as the run says]
    #[arg(long, value_name = "PROMISE", conflicts_with = "model")]
    delivery: Option<Delivery>,
    /// Let bank accounts have debts
    #[arg(long)]
    negative_balances: bool,
    /// Initial value of registers as JSON, or permits of a semaphore [default: null, or else whatever explains the answers]
    #[arg(long, value_name = "VALUE", value_parser = parse_initial)]
    initial: Option<Value>,
    /// The same for one key; may be repeated
    #[arg(long, value_name = "KEY=VALUE", value_parser = parse_start)]
    initial_of: Vec<(Key, Value)>,
    /// What `[3 5]` is in Jepsen's formats
    #[arg(long, value_enum, default_value_t)]
    pairs: PairsArg,
    /// The format of the files: auto, jsonl, edn or porcupine
    #[arg(long, default_value = "auto")]
    format: Format,
    /// The limit on memory, not counting the history itself
    #[arg(long, default_value = "1GiB", value_parser = memory::parse)]
    memory: u64,
    /// The limit on time for each history
    #[arg(long, default_value = "60s", value_parser = duration::parse)]
    timeout: Duration,
    /// Where to write the certificate of a valid history, or none [default: beside the history; with --expect none]
    #[arg(long, value_name = "FILE")]
    certificate: Option<PathBuf>,
    /// Write a web page with the evidence, in one file
    #[arg(long, value_name = "FILE.html")]
    report: Option<PathBuf>,
    /// Print JSON
    #[arg(long)]
    json: bool,
    /// Compare with expected verdicts: a file of lines PATH, tab, ok, illegal or refused, with paths relative to it; exit code 0 if all agree
    #[arg(long)]
    expect: Option<PathBuf>,
    /// Set by Ctrl-C. Then the search under way ends, and no further one begins.
    #[arg(skip)]
    interrupted: Arc<AtomicBool>,
}

/// Text that is not JSON is a string, unless it begins like JSON.
fn parse_initial(text: &str) -> Result<Value, String> {
    match serde_json::from_str(text) {
        Err(error) if text.trim_start().starts_with(['{', '[', '"']) => Err(format!(
            "this begins like JSON, but is none ({error}); a text that begins so needs quotes of its own"
        )),
        value => Ok(value.unwrap_or_else(|_| Value::from(text))),
    }
}

fn parse_start(text: &str) -> Result<(Key, Value), String> {
    let (key, value) = text.split_once('=').ok_or("needs KEY=VALUE, such as k1=0")?;
    Ok((Key::from(key), parse_initial(value)?))
}

impl CheckArgs {
    /// Checks every file, and returns the exit code for the worst verdict.
    ///
    /// # Errors
    /// When the arguments contradict each other, or the output cannot be written.
    pub fn execute(mut self) -> Result<u8, Refusal> {
        self.interrupted = interrupt::flag()?;
        if self.certificate.as_ref().is_some_and(|file| *file != *NO_CERTIFICATE) && self.histories.len() != 1
        {
            return Err(Refusal::arguments(
                "--certificate FILE: a file holds the certificate of one history",
            ));
        }
        if self.model == Some(WantedModel::Log) {
            return instance_logs::judge(&self.histories);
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

    fn is_interrupted(&self) -> bool {
        self.interrupted.load(Ordering::Relaxed)
    }

    fn may_go_on(&self, took: Duration) -> bool {
        took < self.timeout && !self.is_interrupted()
    }

    fn model_name(&self) -> Option<ModelName> {
        match self.model {
            Some(WantedModel::Operations(model)) => Some(model),
            Some(WantedModel::Log) | None => None,
        }
    }

    /// The file for the certificate of the history at `path`.
    fn certificate(&self, path: &Path) -> Option<PathBuf> {
        let file = self.certificate.clone().unwrap_or_else(|| certificate_of(path));
        (file != *NO_CERTIFICATE && self.expect.is_none()).then_some(file)
    }

    fn judge_all(&self, documents: &mut Vec<Value>) -> u8 {
        let mut worst = VALID;
        let promises = |path| self.consistency.iter().map(move |consistency| (path, *consistency));
        for (path, consistency) in self.histories.iter().flat_map(promises) {
            let reported = self.answer(path, consistency).and_then(|answer| {
                worst = worse(worst, answer.decision().exit_code());
                // Print the verdict first, because writing the page may fail.
                documents.extend(self.json.then(|| answer.json()));
                self.print(|| answer.text())?;
                let page = self.report.as_ref().and_then(|file| Some((file, answer.page()?)));
                Ok(page.map_or(Ok(()), |(file, page)| files::write(file, page))?)
            });
            worst = worse(worst, reported.map_or_else(|refusal| refusal.report(), |()| VALID));
        }
        worst
    }

    /// Judges the file at `path`, whatever kind of history it has.
    fn answer(&self, path: &Path, consistency: Consistency) -> Result<Box<dyn Answer + '_>, Refusal> {
        let found = found::find(path);
        let own = found.iter().filter(|_| self.model.is_none()).find_map(|found| own_workload(&found.path));
        let is_any_kind = self.model.is_none() && !self.says_initial() && own.is_none();
        let negative = if self.negative_balances { Negative::Allowed } else { Negative::Forbidden };
        if is_any_kind && let Some(summary) = summary::judge(path, negative)? {
            return Ok(Box::new(summary));
        }
        let found = found?;
        if self.is_interrupted() {
            return Err(reading::not_checked(&found.path));
        }
        for output in self.certificate(&found.path).iter().chain(&self.report) {
            output::keep(&found.path, output)?;
        }
        let strictest = (consistency == Consistency::Linearizable).then_some(Level::StrictSerializable);
        Ok(
            match consistency
                .level()
                .or(strictest)
                .filter(|_| is_any_kind && transactions::are_in(&found.path))
            {
                Some(level) => Box::new(transactions::judge(self, found.path, level)?),
                None => Box::new(objects::judge(self, found, consistency, own)?),
            },
        )
    }

    fn compare(&self, expectations: &[Expectation], documents: &mut Vec<Value>) -> Result<u8, Refusal> {
        let wanted = expectations.iter().take_while(|_| !self.is_interrupted());
        let codes: Vec<u8> =
            wanted.map(|expected| self.surprise(expected, documents)).collect::<Result<_, _>>()?;
        let (all, as_expected) = (expectations.len(), codes.iter().filter(|code| **code == VALID).count());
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
    ) -> Result<u8, Refusal> {
        let instead = |found| format!("{}: expected {verdict}, found {found}\n", quoting::path(path));
        let answer = self.answer(path, Consistency::default());
        documents.extend(self.json.then(|| match &answer {
            Ok(answer) => answer.json(),
            Err(refusal) => json!({"path": path, "verdict": REFUSED, "reason": refusal.to_string()}),
        }));
        match answer.as_ref().map(|answer| (answer.decision().name(), answer)) {
            Ok((found, _)) if found == *verdict => Ok(VALID),
            Ok((found, answer)) => {
                self.print(|| instead(found) + &answer.text())?;
                Ok(if found == "unknown" { UNKNOWN } else { INVALID })
            }
            Err(refusal) if *verdict == REFUSED && refusal.code() == BAD_ARGUMENTS => Ok(VALID),
            Err(refusal) => self.print(|| instead(REFUSED)).map(|()| refusal.report()),
        }
    }

    /// Prints `text`, unless JSON is wanted.
    fn print(&self, text: impl FnOnce() -> String) -> Result<(), Refusal> {
        if self.json { Ok(()) } else { Ok(terminal::print(&text())?) }
    }

    fn options(&self) -> Options {
        Options { format: self.format, pairs: self.pairs.into() }
    }

    const fn says_initial(&self) -> bool {
        self.initial.is_some() || !self.initial_of.is_empty()
    }

    /// The history with the initial values that the user says.
    fn with_initial(&self, history: History, model: ModelName) -> Result<History, Refusal> {
        if self.says_initial() && !model.has_initial() {
            return Err(Refusal::arguments(format!("--initial: a {model} always starts the same")));
        }
        let history = match &self.initial {
            Some(initial) => history.starting_as(initial.clone()),
            None => history,
        };
        Ok(history.starting_with(self.initial_of.clone()))
    }
}

/// The workload of the user's own of the run whose journal is at `path`.
fn own_workload(path: &Path) -> Option<OwnWorkload> {
    let run = RunFolder::open(path.parent()?);
    if run.test().is_file() { Case::read(&run).ok()?.test.own } else { None }
}
