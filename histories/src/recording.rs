//! Reads a file, whatever kind of history it has.

use std::fs;
use std::io::{self, BufRead, Cursor, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::checker::executor::Executor;
use crate::etcd::Reports;
use crate::format::{self, Format, Found, ReadOptions, sessions, unreadable};
use crate::history::{History, HistoryError, Parsed, Warning};
use crate::journal::Header;
use crate::transactions;

/// The file of one client in a report of etcd's robustness tests.
const ETCD_FILE: &str = "operations.json";

/// What a file has recorded.
#[derive(Debug, Clone)]
pub struct Recording {
    pub content: Content,
    /// The file that was read. In an archive, its name follows that of the archive.
    pub path: PathBuf,
    /// What was ignored.
    pub warnings: Vec<Warning>,
    /// The header of the journal, if there is one.
    pub header: Option<Header>,
}

/// The kinds of histories.
#[derive(Debug, Clone)]
pub enum Content {
    /// Operations and transactions, with their calls and completions.
    Operations(History),
    /// The transactions of each session, without times.
    Sessions(Arc<transactions::History>),
    /// Requests to etcd, with the revisions of their answers.
    Etcd(Arc<Reports>),
}

/// Reads the history at `path`: a file, a pipe, an archive or a directory. Large files are parsed in the threads of `executor`.
///
/// # Errors
/// The first problem, with its line, or why there is no history.
pub fn read(path: &Path, options: ReadOptions, executor: &dyn Executor) -> Result<Recording, HistoryError> {
    read_with(path, &options, executor)
}

fn read_with(path: &Path, options: &ReadOptions, executor: &dyn Executor) -> Result<Recording, HistoryError> {
    if path.is_dir() {
        return read_directory(path, options, executor);
    }
    if let Some(parsed) = format::read_plain_file(path, options, executor)? {
        return Ok(Recording::of_parsed(parsed, path));
    }
    let (mut recording, choice) =
        format::unpack(path, &|text: &mut dyn BufRead, name: &str| read_from_with(text, name, options))?;
    recording.warnings.splice(..0, choice);
    Ok(recording)
}

/// Reads the history in the text `input`; `name` is used in errors.
///
/// # Errors
/// The first problem, with its line.
pub fn read_from(input: impl BufRead, name: &str, options: ReadOptions) -> Result<Recording, HistoryError> {
    read_from_with(input, name, &options)
}

fn read_from_with(
    mut input: impl BufRead,
    name: &str,
    options: &ReadOptions,
) -> Result<Recording, HistoryError> {
    let (head, mut rest) = format::decoded(&mut input).map_err(|error| unreadable(name, &error))?;
    let is_auto = options.format == Format::Auto;
    let content = if is_auto && sessions::recognises(&head) {
        let text = format::whole_text(Cursor::new(head).chain(rest), name)?;
        Content::Sessions(Arc::new(sessions::read(&text, name)?))
    } else if is_auto && Reports::recognises(&head) {
        let mut reports = Reports::default();
        reports.add(&format::whole_text(Cursor::new(head).chain(rest), name)?, name)?;
        Content::Etcd(Arc::new(reports))
    } else {
        let parsed = format::read_decoded(head, &mut *rest, name, options)?;
        return Ok(Recording::of_parsed(parsed, Path::new(name)));
    };
    Ok(Recording { content, path: name.into(), warnings: Vec::new(), header: None })
}

fn read_directory(
    path: &Path,
    options: &ReadOptions,
    executor: &dyn Executor,
) -> Result<Recording, HistoryError> {
    let clients = etcd_files(path);
    if clients.is_empty() {
        let Found { path, reason } = format::history_in(path)?;
        let mut recording = read_with(&path, options, executor)?;
        let file = path.display().to_string();
        recording.warnings.splice(..0, reason.map(|text| Warning { file, line: 1, text }));
        return Ok(recording);
    }
    let mut reports = Reports::default();
    for file in clients {
        reports
            .add(&format::read_text(&file, |text| io::read_to_string(text))?, &file.display().to_string())?;
    }
    let content = Content::Etcd(Arc::new(reports));
    Ok(Recording { content, path: path.to_owned(), warnings: Vec::new(), header: None })
}

/// The files of all clients, if `directory` is a report of etcd.
fn etcd_files(directory: &Path) -> Vec<PathBuf> {
    let clients = fs::read_dir(directory).into_iter().flatten().flatten();
    let mut files: Vec<PathBuf> = clients.map(|client| client.path().join(ETCD_FILE)).collect();
    files.retain(|file| file.is_file());
    files.sort();
    files
}

impl Recording {
    fn of_parsed(Parsed { history, warnings, header }: Parsed, path: &Path) -> Self {
        Self { content: Content::Operations(history), path: path.to_owned(), warnings, header }
    }

    /// The operations, unless the file has no calls and completions.
    #[must_use]
    pub const fn history(&self) -> Option<&History> {
        match &self.content {
            Content::Operations(history) => Some(history),
            Content::Sessions(_) | Content::Etcd(_) => None,
        }
    }

    /// The history in the form that [`transactions::judge()`] takes. `None` if its operations are not transactions.
    #[must_use]
    pub fn transactions(&self) -> Option<transactions::History> {
        match &self.content {
            Content::Operations(history) => transactions::History::of(history).ok(),
            Content::Sessions(sessions) => Some(transactions::History::clone(sessions)),
            Content::Etcd(_) => None,
        }
    }
}

impl From<History> for Recording {
    fn from(history: History) -> Self {
        Self {
            content: Content::Operations(history),
            path: PathBuf::new(),
            warnings: Vec::new(),
            header: None,
        }
    }
}
