//! Files that may be compressed with gzip, tar or zip: a history, or all files of a run. They are decompressed while they are read.

#[cfg(feature = "archives")]
mod packed;

use std::cell::Cell;
use std::io::{BufRead, BufReader, Read, Seek};

use super::decompress::{Count, Counted};
use super::{BUFFER_BYTES, ReadOptions, unreadable};
use crate::history::{Defect, HistoryError, Parsed, Warning};

/// How a file is compressed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Packing {
    Plain,
    Gzip,
    Tar,
    Zip,
}

impl Packing {
    fn of(head: &[u8]) -> Self {
        match head {
            [0x1f, 0x8b, ..] => Self::Gzip,
            [b'P', b'K', 3, 4, ..] | [b'P', b'K', 5, 6, ..] => Self::Zip,
            // The marks of POSIX and of GNU tar. Both end with a null byte, which no text has.
            _ if head.get(257..263) == Some(b"ustar\0") || head.get(257..265) == Some(b"ustar  \0") => {
                Self::Tar
            }
            _ => Self::Plain,
        }
    }
}

/// Reads the history in `file`, whose name is `name`. In an archive it is searched for, unless the user names a `member`.
///
/// # Errors
/// The first problem, with its line, or why there is no history in the archive.
pub(super) fn read(
    file: impl Read + Seek,
    name: &str,
    member: Option<&str>,
    options: &ReadOptions,
) -> Result<Parsed, HistoryError> {
    let (mut parsed, choice) = unpack(file, name, member, &|text: &mut dyn BufRead, name: &str| {
        super::read_with(text, name, options)
    })?;
    parsed.warnings.splice(..0, choice);
    Ok(parsed)
}

/// Gives the text of the history and its name to `reader`. The warning says why this file of an archive was chosen.
pub(super) fn unpack<T>(
    file: impl Read + Seek,
    name: &str,
    member: Option<&str>,
    reader: &dyn Reader<T>,
) -> Result<(T, Option<Warning>), HistoryError> {
    let count = Count::default();
    let mut file = BufReader::with_capacity(BUFFER_BYTES, Counted { file, count: count.clone() });
    let head = file.fill_buf().map_err(|error| unreadable(name, &error))?;
    let packed = Packed { name, member, reader, count, choice: Cell::new(None) };
    let read = match Packing::of(head) {
        Packing::Plain if member.is_none() => reader(&mut file, name),
        Packing::Plain => Err(packed.refuse("this is not an archive")),
        #[cfg(feature = "archives")]
        Packing::Zip => packed.read_zip(file),
        #[cfg(feature = "archives")]
        Packing::Tar => packed.read_plain_tar(file),
        #[cfg(feature = "archives")]
        Packing::Gzip => packed.read_gzip(file),
        #[cfg(not(feature = "archives"))]
        Packing::Zip | Packing::Tar | Packing::Gzip => Err(packed.refuse(
            "this file is compressed; extract it first, or enable the feature `archives` of the crate histories",
        )),
    };
    Ok((read?, packed.choice.take()))
}

/// Makes something of a text and its name.
pub(super) trait Reader<T>: Fn(&mut dyn BufRead, &str) -> Result<T, HistoryError> {}

impl<T, F: Fn(&mut dyn BufRead, &str) -> Result<T, HistoryError>> Reader<T> for F {}

/// What is known of a compressed file.
struct Packed<'a, T> {
    name: &'a str,
    member: Option<&'a str>,
    reader: &'a dyn Reader<T>,
    /// The bytes that were read from the file.
    count: Count,
    choice: Cell<Option<Warning>>,
}

impl<T> Packed<'_, T> {
    fn refuse(&self, problem: &str) -> HistoryError {
        HistoryError {
            file: self.name.to_owned(),
            line: None,
            defect: Defect::Syntax(problem.replace(char::is_control, " ")),
        }
    }
}
