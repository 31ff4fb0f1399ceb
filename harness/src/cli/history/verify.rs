//! `tribunal verify`: checks a certificate independently of the checker.
#![expect(clippy::disallowed_methods, reason = "the time is reported, and that takes a clock")]

use std::fs::File;
use std::io::BufReader;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use clap::Args;
use histories::proof::Claim;
use histories::recording::Content;
use histories::{Limits, Proof, Verdict, plain};
use record::results::VerdictKind;
use record::text::duration::milliseconds;
use record::text::quoting;
use record::{counted, store};
use report::terminal;
use serde_json::json;
use trials::judge::{Checking, Finished, Recorded, analyze};
use trials::runner::interrupt;
use trials::workload::criteria::Criteria;

use super::read_args::ReadArgs;
use super::source::{self, HistorySource};
use crate::cli::output::json::JsonArg;
use crate::cli::{CliError, memory};

#[derive(Debug, Args)]
#[command(after_help = "Example: tribunal verify store/latest\n\n\
    A certificate is an order of the operations. The verifier replays it on an object of its own, and checks that every answer is \
    the same and that no operation returned before an earlier one was called. Transactions have their commits and snapshots, which are \
    compared with the definition of their isolation level. Of a run, the further checkers of its workload have to agree.\n\n\
    Exit codes: 0 the certificate is valid, 1 it is not, 2 unknown, 254 no such history or certificate.")]
/// Options of `tribunal verify`.
pub struct VerifyArgs {
    /// The history: a file, which may be compressed, or the directory of a run
    #[arg(default_value = "latest")]
    history: PathBuf,
    /// Its certificate [default: where `check` and `run` write it]
    certificate: Option<PathBuf>,
    #[command(flatten)]
    read: ReadArgs,
    /// Memory limit, not counting the history itself
    #[arg(long, default_value = "2GiB", value_parser = memory::parse, help_heading = "Limits")]
    memory: u64,
    #[command(flatten)]
    json: JsonArg,
}

impl VerifyArgs {
    /// Verifies the certificate and prints the result.
    pub fn execute(self) -> Result<u8, CliError> {
        self.json.reserve_stdout();
        let interrupted = interrupt::flag()?;
        let found = source::read(self.read.locate(&self.history), self.read.settings(), &interrupted)?;
        let criteria = found.criteria()?;
        if criteria.as_ref().is_some_and(|criteria| criteria.own.is_some()) {
            return Err(
                found.refusal("the rules of its workload have no certificate; `tribunal check` judges them")
            );
        }
        let path = self.certificate.unwrap_or_else(|| store::certificate_of(&found.path));
        let name = path.display().to_string();
        let file = File::open(&path).map_err(|error| {
            CliError::arguments(format!(
                "failed to read {name}: {error}; `tribunal check` writes it when a history is valid"
            ))
        })?;
        let proof = Proof::read(BufReader::new(file), &name).map_err(CliError::arguments)?;
        let should_continue = || !interrupted.load(Ordering::Relaxed);
        let limits =
            Limits { memory_bytes_max: self.memory, may_go_on: &should_continue, ..Limits::default() };
        let begin = Instant::now();
        let (verdict, message) = match histories::verify(&found.recording, &proof, &limits) {
            Err(doubt) if doubt.is_out_of_limits() => (VerdictKind::Unknown, format!("{name}: {doubt}")),
            Err(doubt) => (VerdictKind::Invalid, format!("{name}: {doubt}")),
            Ok(()) => {
                let claim =
                    format!("{}, verified in {:.1} ms", claim(&found, &proof), milliseconds(begin.elapsed()));
                match criteria
                    .as_ref()
                    .map_or(Ok(Verdict::Valid), |run| rest_of_run(&found, run, limits, &interrupted))?
                {
                    Verdict::Valid => (VerdictKind::Valid, claim),
                    Verdict::Unknown(reason) => (VerdictKind::Unknown, format!("{claim}, but: {reason}")),
                    Verdict::Invalid(anomalies) => {
                        (VerdictKind::Invalid, format!("{claim}, but the run has {}", anomalies[0]))
                    }
                }
            }
        };
        let word = match verdict {
            VerdictKind::Valid => "HOLDS",
            VerdictKind::Unknown => "UNKNOWN",
            VerdictKind::Invalid => "DOES NOT HOLD",
        };
        let mut text = format!("{}  {}\n", terminal::coloured(verdict, word), plain(&message));
        if verdict == VerdictKind::Valid && criteria.is_some_and(|run| !shows_promise(&proof, &run)) {
            text += "  warning: this is not what the run promised; `tribunal check` without options judges that\n";
        }
        terminal::print(&text)?;
        self.json.print(&json!({"verdict": verdict, "reason": message}))?;
        Ok(verdict.exit_code())
    }
}

fn claim(found: &HistorySource, proof: &Proof) -> String {
    let path = quoting::path(&found.path);
    match proof.claim() {
        Claim::Linearizable { model, operations, objects } => {
            format!(
                "{path}: {} on {} as {model}",
                counted(operations, "operation"),
                counted(objects as u64, "key")
            )
        }
        Claim::Isolation(level) => {
            let count = match &found.recording.content {
                Content::Operations(history) => history.operations().len(),
                Content::Sessions(sessions) => sessions.len(),
                Content::Etcd(_) => 0,
            };
            format!("{path}: {} keep {level}", counted(count as u64, "transaction"))
        }
    }
}

/// The verdict of the run's checkers that no certificate stands for.
fn rest_of_run(
    found: &HistorySource,
    criteria: &Criteria,
    limits: Limits<'_>,
    interrupted: &AtomicBool,
) -> Result<Verdict, CliError> {
    let history = found.history()?;
    let first = criteria.checkers().first().map_or("", |checker| checker.name());
    let finished = Some(Finished { checker: first, verdict: &Verdict::Valid });
    let checking = Checking { interrupted, limits: Some(limits), finished };
    Ok(analyze(Recorded::HistoryOnly(criteria), history, &checking).to_verdict())
}

/// Whether `proof` is about the model or the isolation level of the run.
fn shows_promise(proof: &Proof, criteria: &Criteria) -> bool {
    let is_enough = match proof.claim() {
        Claim::Linearizable { model, .. } => model == criteria.model(),
        Claim::Isolation(level) => criteria.level().is_some_and(|promised| level.implies(promised)),
    };
    is_enough && !proof.states_initial_values()
}
