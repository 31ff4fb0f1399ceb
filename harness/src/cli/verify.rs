//! `tribunal verify`: checks a certificate independently of the checker.
#![expect(clippy::disallowed_methods, reason = "the time is reported, and that takes a clock")]

use std::fmt::Display;
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::time::Instant;

use clap::Args;
use histories::format::certificate::{self, Certified};
use histories::format::{Format, Options, read_file_with};
use histories::plain;
use histories::verify::verify;
use isolation::Certificate;
use record::duration::milliseconds;
use record::results::Decision;
use record::{counted, quoting, store};
use report::terminal;

use super::pairs::PairsArg;
use super::{Refusal, found};

#[derive(Debug, Args)]
#[command(after_help = "Example: tribunal verify store/latest\n\n\
    A certificate is an order of the operations. The verifier replays it on an object of its own, and checks that every answer is \
    the same and that no operation returned before an earlier one was called. Transactions have their commits and snapshots, which are \
    compared with the definition of their isolation level.\n\n\
    Exit codes: 0 the certificate is valid, 1 it is not, 254 no such history or certificate.")]
/// Options of `tribunal verify`.
pub struct VerifyArgs {
    /// The history: a file, also packed, or the folder of a run
    history: PathBuf,
    /// Its certificate [default: where `check` and `run` write it]
    certificate: Option<PathBuf>,
    /// The format of the history: auto, jsonl, edn or porcupine
    #[arg(long, default_value = "auto")]
    format: Format,
    /// What `[3 5]` is in Jepsen's formats, as for `check`
    #[arg(long, value_enum, default_value_t)]
    pairs: PairsArg,
}

impl VerifyArgs {
    /// Verifies the certificate and prints the result.
    ///
    /// # Errors
    /// If the history or the certificate cannot be read.
    pub fn execute(self) -> Result<u8, Refusal> {
        let journal = found::find(&self.history)?.path;
        let path = self.certificate.unwrap_or_else(|| store::certificate_of(&journal));
        let name = path.display().to_string();
        let file = File::open(&path).map_err(|error| {
            Refusal::arguments(format!(
                "failed to read {name}: {error}; `tribunal check` writes it when a history is valid"
            ))
        })?;
        let mut file = BufReader::new(file);
        let begins = file.fill_buf().map_err(Refusal::arguments)?;
        let head = begins.split(|byte| *byte == b'\n').next().unwrap_or_default();
        if Certificate::begins(&String::from_utf8_lossy(head)) {
            return transactions(&journal, &name, file);
        }
        let options = Options { format: self.format, pairs: self.pairs.into() };
        let history = read_file_with(&journal, options).map_err(Refusal::arguments)?.history;
        let (certified, starts) = certificate::read_with_starts(file, &name).map_err(Refusal::arguments)?;
        let history = history.starting_as(certified.initial.clone()).starting_with(starts);
        let Certified { model, operations, certificates, .. } = certified;
        let (operations, keys) =
            (counted(operations, "operation"), counted(certificates.len() as u64, "key"));
        let claim = format!("{}: {operations} on {keys} as {model}", quoting::path(&journal));
        tell(&claim, &name, || verify(&history, model, &certificates))
    }
}

/// Verifies the certificate of transactions.
fn transactions(journal: &Path, name: &str, certificate: impl BufRead) -> Result<u8, Refusal> {
    let certificate =
        Certificate::read(certificate).map_err(|error| found::refusal(Path::new(name), error))?;
    let history = found::transactions(journal)?;
    let count = counted(history.len() as u64, "transaction");
    let claim = format!("{}: {count} keep {}", quoting::path(journal), certificate.level);
    tell(&claim, name, || isolation::verify(&history, &certificate))
}

/// Prints whether the certificate called `name` proves its `claim`, and why not.
fn tell<E: Display>(claim: &str, name: &str, verify: impl FnOnce() -> Result<(), E>) -> Result<u8, Refusal> {
    let begin = Instant::now();
    let (verdict, word, said) = match verify() {
        Ok(()) => (
            Decision::Valid,
            "HOLDS",
            format!("{claim}, verified in {:.1} ms", milliseconds(begin.elapsed())),
        ),
        Err(doubt) => (Decision::Invalid, "DOES NOT HOLD", format!("{}: {doubt}", plain(name))),
    };
    terminal::print(&format!("{}  {said}\n", terminal::coloured(verdict, word)))?;
    Ok(verdict.exit_code())
}
