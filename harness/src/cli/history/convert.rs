//! `tribunal convert`: writes a history in another format.

use std::io;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use clap::Args;
use histories::format::{Format, write_under};
use histories::journal::Header;
use record::exit_code::VALID;
use record::store::files;

use super::read_args::ReadArgs;
use super::source;
use crate::cli::output::kind::Kind;
use crate::cli::warning::warn;
use crate::cli::{CliError, output};

#[derive(Debug, Args)]
#[command(after_help = "Example: tribunal convert history.edn --to jsonl history.jsonl\n\n\
    The operations stay as they are, in the same order. Events of the nemesis are left out.")]
/// Options of `tribunal convert`.
pub struct ConvertArgs {
    /// The history: a file, which may be compressed, or the directory of a run
    history: PathBuf,
    /// Where to write it [default: standard output]
    out: Option<PathBuf>,
    /// The new format: jsonl, edn or porcupine
    #[arg(long, help_heading = "Output")]
    to: Format,
    #[command(flatten)]
    read: ReadArgs,
}

impl ConvertArgs {
    /// Writes the history.
    pub fn execute(self) -> Result<u8, CliError> {
        // No handler is installed, so Ctrl-C ends the program at once.
        let found =
            source::read(self.read.locate(&self.history), self.read.options(), &AtomicBool::new(false))?;
        let history = found.history()?;
        let ignored = found.recording.warnings.iter().map(ToString::to_string);
        let assumed = history.assumptions().iter().map(ToString::to_string);
        let lost = history.marks_final_operations().then(|| "the :final? marks are not converted".to_owned());
        ignored.chain(assumed).chain(lost).for_each(|warning| warn(&warning));
        self.read.warn_of_unused(&found);
        self.to.can_hold(history).map_err(|problem| found.refusal(problem))?;
        let header = found.header().unwrap_or_else(Header::of_unknown_start);
        if let Some(out) = &self.out {
            output::keep(&found.path, out)?;
            Kind::History(self.to).check(out)?;
            files::write_with(out, |out| write_under(&header, out, history, self.to))?;
            return Ok(VALID);
        }
        match write_under(&header, io::stdout().lock(), history, self.to) {
            // The reader of a pipe may stop early.
            Err(error) if error.kind() != io::ErrorKind::BrokenPipe => Err(CliError::harness(error)),
            Ok(()) | Err(_) => Ok(VALID),
        }
    }
}
