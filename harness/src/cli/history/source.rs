//! The history that a path of the command line stands for, and the run that recorded it.
#![expect(clippy::disallowed_methods, reason = "a user waits for the thread, and no run is in progress")]

use std::fmt::Display;
use std::io::{self, BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{RecvTimeoutError, sync_channel};
use std::thread;
use std::time::Duration;

use engine::judge::run_log::RunLog;
use engine::workload::criteria::Criteria;
use engine::{SystemName, Test};
use histories::format::{ReadOptions, archive_of, read_text};
use histories::history::Defect;
use histories::journal::{Header, Reader};
use histories::{History, HistoryError, Recording, kafka};
use record::store::RunDirectory;

use super::threads::Threads;
use crate::cli::{CliError, memory};

/// Time between two checks of the flag.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// What can be done about an operation of an unknown name.
pub(crate) const OTHER_NAMES: &str = "in Jepsen's formats, --rename OLD=NEW reads an operation as another one, --skip NAME leaves it out, and `check --workload FILE` judges it by your own rules";

/// A history, and the name under which users know its file.
pub(crate) struct HistorySource {
    pub(crate) path: PathBuf,
    pub(crate) recording: Recording,
}

/// What a run has stored besides its history.
pub(crate) struct SourceRun {
    pub(crate) test: Test<SystemName>,
    pub(crate) log: RunLog,
}

/// Reads the history at `path`: a file, a pipe, an archive or a directory. That takes place in threads of its own, so that
/// Ctrl-C does not have to wait for the end of a large file. They then end with the program.
pub(crate) fn read(
    path: PathBuf,
    options: ReadOptions,
    interrupted: &AtomicBool,
) -> Result<HistorySource, CliError> {
    memory::limit_to_machine();
    let (done, read) = sync_channel(1);
    let file = path.clone();
    // After an interruption nobody receives the result.
    thread::spawn(move || drop(done.send(histories::read(&file, options, &Threads::of_machine()))));
    let recording = loop {
        if interrupted.load(Ordering::Relaxed) {
            return Err(CliError::interrupted(format!(
                "{}: not checked, because of the interruption",
                path.display()
            )));
        }
        match read.recv_timeout(POLL_INTERVAL) {
            Ok(recording) => break recording.map_err(|error| refusal(&error))?,
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => {
                return Err(CliError::harness(format!("{}: the reader ended early", path.display())));
            }
        }
    };
    let file = archive_of(&recording.path).unwrap_or(&recording.path);
    let path = if path.is_dir() && file.exists() { file.to_owned() } else { path };
    Ok(HistorySource { path, recording })
}

fn refusal(error: &HistoryError) -> CliError {
    match &error.defect {
        Defect::UnknownFunction(_) => CliError::arguments(format!("{error}; {OTHER_NAMES}")),
        _ => CliError::arguments(error),
    }
}

impl HistorySource {
    /// The criteria of the run that recorded the history, if it was one of ours.
    pub(crate) fn criteria(&self) -> Result<Option<Criteria>, CliError> {
        if self.recording.history().is_none() {
            return Ok(None);
        }
        let Some(header) = self.header() else { return Ok(None) };
        Criteria::recorded(&header, self.run().path()).map_err(|error| self.refusal(error))
    }

    /// The settings and the log of the run that recorded the history under `criteria`. `None` if no run log is beside the history, or only
    /// that of another history.
    pub(crate) fn stored_run(&self, criteria: &Criteria) -> Result<Option<SourceRun>, CliError> {
        let Some(header) = self.header() else { return Ok(None) };
        let path = self.run().run_log();
        let refuse = |reason: &dyn Display| {
            self.refusal(format!(
                "the run log cannot be used: {reason}; with --consistency, only the history is judged"
            ))
        };
        let text = match read_text(&path, |text| io::read_to_string(text)) {
            Ok(text) => text,
            Err(error) if path.exists() => return Err(refuse(&error)),
            Err(_) => return Ok(None),
        };
        let (log, test) =
            RunLog::read(&text, &header, criteria.own.clone()).map_err(|error| refuse(&error))?;
        if !log.belongs_to(header.seed.unwrap_or_default(), self.history()?) {
            return Ok(None);
        }
        Ok(Some(SourceRun { test, log }))
    }

    /// Whether the history is in a file, and did not come through a pipe.
    pub(crate) fn can_be_read_again(&self) -> bool {
        self.recording.path.is_file() || archive_of(&self.recording.path).is_some()
    }

    /// The `history.txt` beside a `history.edn` that lacks the results of some polls.
    pub(crate) fn copy_with_poll_results(&self) -> Option<PathBuf> {
        let history = self.recording.history().filter(|history| history.was_read_as_custom())?;
        let copy = self.recording.path.with_extension("txt");
        let has_copy = self.recording.path.ends_with("history.edn") && copy.is_file();
        (has_copy && kafka::lacks_poll_results(history)).then_some(copy)
    }

    /// The directory in which the history is, which may be in an archive.
    pub(crate) fn run(&self) -> RunDirectory {
        RunDirectory::open(self.recording.path.parent().unwrap_or(Path::new("")))
    }

    /// The header of the journal. A run's `history.edn` has none, but is next to the journal.
    pub(crate) fn header(&self) -> Option<Header> {
        let run = self.run();
        if self.recording.header.is_some() || self.recording.path != run.edn() {
            return self.recording.header.clone();
        }
        let first_line = |text: &mut dyn io::Read| BufReader::new(text).lines().next().transpose();
        let line = read_text(&run.journal(), first_line).ok()??;
        Reader::open(line.as_bytes(), "").ok()?.header().cloned()
    }

    /// The operations of the history.
    pub(crate) fn history(&self) -> Result<&History, CliError> {
        self.recording
            .history()
            .ok_or_else(|| self.refusal("this kind of history has no calls and completions"))
    }

    /// Refuses the file.
    pub(crate) fn refusal(&self, reason: impl Display) -> CliError {
        CliError::arguments(format!("{}: {reason}", record::text::quoting::path(&self.path)))
    }
}
