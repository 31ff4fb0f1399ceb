//! File formats: our own journal, Jepsen's EDN, and lines of text.
#![cfg_attr(not(feature = "archives"), expect(dead_code, reason = "some of it is only for archives"))]

mod archive;
pub mod certificate;
mod decompress;
mod directory;
pub mod edn;
mod elements;
mod head;
pub mod jepsen_run;
pub mod log;
mod options;
mod parallel;
mod selection;
pub(crate) mod sessions;
mod sniff;
mod utf16;
mod write;

use std::borrow::Cow;
use std::fmt;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, Read, Seek};
use std::path::Path;
use std::str::FromStr;

use crate::history::{Defect, HistoryError, Parsed, Warning};
use crate::journal::Reader;
use elements::Elements;
use head::{Head, is_other_json};
use utf16::{ByteOrder, Utf16};

pub use crate::history::builder::pairs::Pairs;
pub use directory::{Found, history_in};
pub use options::{Answers, ReadOptions, Ties, Vocabulary};
pub(crate) use parallel::read_plain_file;
pub use write::{CannotHold, write, write_under};

/// The format of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub enum Format {
    /// Recognised by the first characters.
    #[default]
    Auto,
    /// Our journal: JSON lines.
    Jsonl,
    /// Jepsen's `history.edn`, also as JSON.
    Edn,
    /// Lines of text: Jepsen's `history.txt` and `jepsen.log`, and the logs of Porcupine's tests.
    Porcupine,
}

/// The name of an unknown format.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("unknown format `{0}`; known are {known}", known = Format::ALL.map(Format::name).join(", "))]
pub struct UnknownFormat(pub String);

impl Format {
    /// All formats.
    pub const ALL: [Self; 4] = [Self::Auto, Self::Jsonl, Self::Edn, Self::Porcupine];

    /// The format of an uncompressed history that begins with `head`. `None` if that is no history.
    #[must_use]
    pub fn of_head(head: &[u8]) -> Option<Self> {
        Head::of(head).map(|head| head.format)
    }

    /// The name in options and messages.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Auto => "auto",
            Self::Jsonl => "jsonl",
            Self::Edn => "edn",
            Self::Porcupine => "porcupine",
        }
    }
}

impl FromStr for Format {
    type Err = UnknownFormat;

    fn from_str(name: &str) -> Result<Self, UnknownFormat> {
        Self::ALL
            .into_iter()
            .find(|format| format.name() == name)
            .ok_or_else(|| UnknownFormat(name.to_owned()))
    }
}

impl fmt::Display for Format {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// Reads the history in the file at `path`, which may be compressed with gzip, tar or zip. In an archive of several files and in a directory the
/// history is searched for. To choose one, `path` goes on with its name: `run.zip/history.edn`.
///
/// # Errors
/// The first problem, with its line, or why there is no history in the archive.
pub fn read_file(path: &Path, format: Format) -> Result<Parsed, HistoryError> {
    if path.is_dir() {
        let Found { path, reason } = history_in(path)?;
        let mut parsed = read_file(&path, format)?;
        let file = path.display().to_string();
        parsed.warnings.splice(..0, reason.map(|text| Warning { file, line: 1, text }));
        return Ok(parsed);
    }
    let (file, name, member) = open(path)?;
    archive::read(file, &name, member.as_deref(), &ReadOptions { format, ..ReadOptions::default() })
}

/// Gives the text of the file at `path` to `reader`, decompressed as by [`read_file`] and as UTF-8. For formats that this crate does not know.
///
/// # Errors
/// Why there is no text, or the error of `reader`.
pub fn read_text<T>(path: &Path, reader: impl Fn(&mut dyn Read) -> io::Result<T>) -> Result<T, HistoryError> {
    let read = |text: &mut dyn BufRead| {
        let (mut head, rest) = decoded(text)?;
        let title_bytes = Head::of(&head).unwrap_or_default().title_bytes;
        blank_out(&mut head[..title_bytes]);
        reader(&mut Cursor::new(head).chain(rest))
    };
    let named = |text: &mut dyn BufRead, name: &str| read(text).map_err(|error| unreadable(name, &error));
    let (file, name, member) = open(path)?;
    Ok(archive::unpack(file, &name, member.as_deref(), &named)?.0)
}

/// The file that `path` names or leads into, its name, and the rest of the path.
fn open(path: &Path) -> Result<(File, String, Option<Cow<'_, str>>), HistoryError> {
    let archive = archive_of(path);
    let member = archive.and_then(|archive| path.strip_prefix(archive).ok()).map(Path::to_string_lossy);
    let path = archive.unwrap_or(path);
    let name = path.display().to_string();
    Ok((File::open(path).map_err(|error| unreadable(&name, &error))?, name, member))
}

/// The archive that `path` leads into, such as `run.zip` for `run.zip/history.edn`.
#[must_use]
pub fn archive_of(path: &Path) -> Option<&Path> {
    path.ancestors().skip(1).find(|parent| parent.is_file())
}

/// Reads the history in `file` like [`read_file`]; `file_name` is used in errors.
///
/// # Errors
/// The first problem, with its line, or why there is no history in the archive.
pub fn read_packed(
    file: impl Read + Seek,
    file_name: &str,
    options: &ReadOptions,
) -> Result<Parsed, HistoryError> {
    archive::read(file, file_name, None, options)
}

/// Reads the history in `input`, which may begin with a title; `file_name` is used in errors.
///
/// # Errors
/// The first problem, with its line.
pub fn read(input: impl BufRead, file_name: &str, format: Format) -> Result<Parsed, HistoryError> {
    read_with(input, file_name, &ReadOptions { format, ..ReadOptions::default() })
}

/// Like [`read`], with more options.
///
/// # Errors
/// The first problem, with its line.
pub fn read_with(
    mut input: impl BufRead,
    file_name: &str,
    options: &ReadOptions,
) -> Result<Parsed, HistoryError> {
    let (head, mut rest) = decoded(&mut input).map_err(|error| unreadable(file_name, &error))?;
    read_decoded(head, &mut *rest, file_name, options)
}

/// The beginning of `input` and the rest of it, as UTF-8 without a byte order mark.
pub(crate) fn decoded<'a>(input: &'a mut dyn BufRead) -> io::Result<(Vec<u8>, Box<dyn BufRead + 'a>)> {
    let mut head = Vec::new();
    input.take(HEAD_BYTES).read_to_end(&mut head)?;
    let mut rest: Box<dyn BufRead + 'a> = Box::new(input);
    if let Some(order) = ByteOrder::of(&head) {
        let text = Utf16::new(Cursor::new(std::mem::take(&mut head)).chain(rest), order);
        rest = Box::new(BufReader::with_capacity(BUFFER_BYTES, text));
        rest.by_ref().take(HEAD_BYTES).read_to_end(&mut head)?;
    }
    if head.starts_with(BYTE_ORDER_MARK) {
        head.drain(..BYTE_ORDER_MARK.len());
    }
    if sniff::has_lone_carriage_returns(&head) {
        return Err(io::Error::other("its lines end with lone carriage returns; save it with line feeds"));
    }
    Ok((head, rest))
}

/// All of `input`, for the formats that are read at once.
pub(crate) fn whole_text(input: impl Read, name: &str) -> Result<String, HistoryError> {
    let mut bytes = Vec::new();
    input.take(WHOLE_BYTES_MAX).read_to_end(&mut bytes).map_err(|error| unreadable(name, &error))?;
    let refused = |line, problem: &str| HistoryError {
        file: name.to_owned(),
        line,
        defect: Defect::Syntax(problem.to_owned()),
    };
    if bytes.len() as u64 == WHOLE_BYTES_MAX {
        return Err(refused(None, "a history in this format has less than 4 GiB"));
    }
    String::from_utf8(bytes).map_err(|error| {
        let before = &error.as_bytes()[..error.utf8_error().valid_up_to()];
        refused(Some(before.split(|byte| *byte == b'\n').count() as u64), "not UTF-8")
    })
}

/// Gives the text of the history at `path` and its name to `reader`. The warning says why this file of an archive was chosen.
pub(crate) fn unpack<T>(
    path: &Path,
    reader: &impl Fn(&mut dyn BufRead, &str) -> Result<T, HistoryError>,
) -> Result<(T, Option<Warning>), HistoryError> {
    let (file, name, member) = open(path)?;
    archive::unpack(file, &name, member.as_deref(), reader)
}

/// Reads the events in a text that begins with `head`.
pub(crate) fn read_decoded(
    mut head: Vec<u8>,
    input: &mut dyn BufRead,
    file_name: &str,
    options: &ReadOptions,
) -> Result<Parsed, HistoryError> {
    let shown = match (options.format, Head::of(&head)) {
        (Format::Auto, None) => return Err(sniff::refuse(&head, file_name)),
        (Format::Auto, Some(shown)) => shown,
        (Format::Jsonl, shown) if is_other_json(&head) => {
            Head { format: Format::Edn, ..shown.unwrap_or_default() }
        }
        (format, shown) => Head { format, ..shown.unwrap_or_default() },
    };
    let title = blank_out(&mut head[..shown.title_bytes]);
    let mut parsed = read_events(Cursor::new(head).chain(input), file_name, shown, options)?;
    let text = "ignored, because it is not an event".to_owned();
    let warning = title.map(|line| Warning { file: file_name.to_owned(), line, text });
    parsed.warnings.splice(..0, warning);
    Ok(parsed)
}

fn read_events(
    input: impl BufRead,
    file_name: &str,
    shown: Head,
    options: &ReadOptions,
) -> Result<Parsed, HistoryError> {
    let parsed = match shown.format {
        Format::Auto | Format::Jsonl if shown.has_elements => {
            Reader::open(Elements::new(input), file_name).and_then(|reader| reader.history(options.answers))
        }
        Format::Auto | Format::Jsonl => {
            Reader::open(input, file_name).and_then(|reader| reader.history(options.answers))
        }
        Format::Edn => edn::read_with(input, file_name, options),
        Format::Porcupine => log::read_with(input, file_name, options),
    };
    parsed.map_err(sniff::explain)
}

/// Replaces everything but the ends of the lines, and returns the first line that was not blank.
fn blank_out(text: &mut [u8]) -> Option<u64> {
    let mut first = None;
    for (number, line) in (1..).zip(text.split_mut(|&byte| byte == b'\n')) {
        if first.is_none() && !line.trim_ascii().is_empty() {
            first = Some(number);
        }
        line.fill(b' ');
    }
    first
}

fn skip_byte_order_mark(input: &mut impl BufRead) -> std::io::Result<()> {
    if input.fill_buf()?.starts_with(BYTE_ORDER_MARK) {
        input.consume(BYTE_ORDER_MARK.len());
    }
    Ok(())
}

/// Some editors put it before UTF-8 text.
const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

const BUFFER_BYTES: usize = 1 << 16;

/// The part of a file that shows its format.
const HEAD_BYTES: u64 = 1 << 16;

/// Everything in a history has a number of 32 bits.
const WHOLE_BYTES_MAX: u64 = u32::MAX as u64;

pub(crate) fn unreadable(name: &str, error: &io::Error) -> HistoryError {
    HistoryError { file: name.to_owned(), line: None, defect: Defect::Unreadable(error.to_string()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_format_is_found_by_its_name() {
        for format in Format::ALL {
            assert_eq!(format.name().parse(), Ok(format));
        }
        let error = "jsonlines".parse::<Format>().unwrap_err().to_string();
        assert_eq!(error, "unknown format `jsonlines`; known are auto, jsonl, edn, porcupine");
    }
}
