//! `tribunal verify`: checks a certificate independently of the checker.
#![expect(clippy::disallowed_methods, reason = "the time is reported, and that takes a clock")]

use std::fs::File;
use std::io::BufReader;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use clap::Args;
use engine::judge::{Checking, Finished, Recorded, analyze};
use engine::workload::criteria::Criteria;
use histories::proof::Claim;
use histories::recording::Content;
use histories::{Limits, Proof, Recording, Verdict, plain};
use processes::interrupt;
use record::results::VerdictKind;
use record::text::duration::milliseconds;
use record::text::quoting;
use record::{counted, store};
use report::terminal;
use serde_json::json;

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
        let found = source::read(self.read.locate(&self.history), self.read.options(), &interrupted)?;
        self.read.warn_of_unused(&found);
        let criteria = found.criteria()?;
        let should_continue = || !interrupted.load(Ordering::Relaxed);
        let limits =
            Limits { memory_bytes_max: self.memory, may_go_on: &should_continue, ..Limits::default() };
        let proofs = match &criteria {
            Some(criteria) if criteria.own.is_some() && self.certificate.is_some() => {
                return Err(found.refusal("its workload has no single certificate; leave the file out"));
            }
            Some(criteria) if criteria.own.is_some() => proofs_of_mix(&found, criteria)?,
            Some(_) | None => {
                let path = self.certificate.unwrap_or_else(|| store::certificate_of(&found.path));
                vec![StoredProof::read(&path, found.recording.clone())?]
            }
        };
        let (verdict, message) = match verify_all(&found, &proofs, &limits) {
            Err(refuted) => refuted,
            Ok(claim) => match criteria
                .as_ref()
                .map_or(Ok(Verdict::Valid), |run| rest_of_run(&found, run, limits, &interrupted))?
            {
                Verdict::Valid => (VerdictKind::Valid, claim),
                Verdict::Unknown(reason) => (VerdictKind::Unknown, format!("{claim}, but: {reason}")),
                Verdict::Invalid(anomalies) => {
                    (VerdictKind::Invalid, format!("{claim}, but the run has {}", anomalies[0]))
                }
            },
        };
        let word = match verdict {
            VerdictKind::Valid => "HOLDS",
            VerdictKind::Unknown => "UNKNOWN",
            VerdictKind::Invalid => "DOES NOT HOLD",
        };
        let mut text = format!("{}  {}\n", terminal::coloured(verdict, word), plain(&message));
        if verdict == VerdictKind::Valid
            && criteria.is_some_and(|run| run.own.is_none() && !shows_promise(&proofs[0].proof, &run))
        {
            text += "  warning: this is not what the run promised; `tribunal check` without options judges that\n";
        }
        terminal::print(&text)?;
        self.json.print(&json!({"verdict": verdict, "reason": message}))?;
        Ok(verdict.exit_code())
    }
}

/// A certificate, and the operations that it is about.
struct StoredProof {
    file: String,
    proof: Proof,
    recording: Recording,
}

impl StoredProof {
    fn read(path: &Path, recording: Recording) -> Result<Self, CliError> {
        let file = path.display().to_string();
        let opened = File::open(path).map_err(|error| {
            CliError::arguments(format!(
                "failed to read {file}: {error}; `tribunal check` writes it when a history is valid"
            ))
        })?;
        let proof = Proof::read(BufReader::new(opened), &file).map_err(CliError::arguments)?;
        Ok(Self { file, proof, recording })
    }
}

/// The certificates that the run of a mix has stored for its workloads.
fn proofs_of_mix(found: &HistorySource, criteria: &Criteria) -> Result<Vec<StoredProof>, CliError> {
    let mut proofs = Vec::new();
    for workload in criteria.by_workload(found.history()?) {
        let path = workload.name.map(|name| found.run().certificate_of_workload(&name));
        if let Some(path) = path.filter(|path| path.exists()) {
            let mut recording = found.recording.clone();
            recording.content = Content::Operations(workload.history.into_owned());
            proofs.push(StoredProof::read(&path, recording)?);
        }
    }
    if proofs.is_empty() {
        return Err(
            found.refusal("the rules of its workload have no certificate; `tribunal check` judges them")
        );
    }
    Ok(proofs)
}

/// What the `proofs` show, or else why one of them shows nothing.
fn verify_all(
    found: &HistorySource,
    proofs: &[StoredProof],
    limits: &Limits<'_>,
) -> Result<String, (VerdictKind, String)> {
    let begin = Instant::now();
    for StoredProof { file, proof, recording } in proofs {
        if let Err(doubt) = histories::verify(recording, proof, limits) {
            let verdict = if doubt.is_out_of_limits() { VerdictKind::Unknown } else { VerdictKind::Invalid };
            return Err((verdict, format!("{file}: {doubt}")));
        }
    }
    let claims = Vec::from_iter(proofs.iter().map(claim)).join(", and ");
    Ok(format!(
        "{}: {claims}, verified in {:.1} ms",
        quoting::path(&found.path),
        milliseconds(begin.elapsed())
    ))
}

fn claim(StoredProof { proof, recording, .. }: &StoredProof) -> String {
    match proof.claim() {
        Claim::Linearizable { model, operations, objects } => {
            format!("{} on {} as {model}", counted(operations, "operation"), counted(objects as u64, "key"))
        }
        Claim::Isolation(level) => {
            let count = match &recording.content {
                Content::Operations(history) => history.operations().len(),
                Content::Sessions(sessions) => sessions.len(),
                Content::Etcd(_) => 0,
            };
            format!("{} keep {level}", counted(count as u64, "transaction"))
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
    // The workloads of a mix are all checked again, because only some of them have certificates.
    let finished = criteria.own.is_none().then_some(Finished { checker: first, verdict: &Verdict::Valid });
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
