//! Reads a plain file in the threads of the caller's executor. All others, such as archives and files with a title, are read in one.

use std::fs::File;
use std::io::{BufReader, Cursor, Read};
use std::path::Path;

use super::head::{Head, is_other_json};
use super::{
    BUFFER_BYTES, BYTE_ORDER_MARK, Format, HEAD_BYTES, ReadOptions, edn, sessions, sniff, unreadable,
};
use crate::checker::executor::Executor;
use crate::etcd::Reports;
use crate::history::{HistoryError, Parsed};
use crate::journal::Reader;

/// `None` if the file has to be read in one thread.
pub(crate) fn read_plain_file(
    path: &Path,
    options: &ReadOptions,
    executor: &dyn Executor,
) -> Result<Option<Parsed>, HistoryError> {
    // What was read from a pipe cannot be read again.
    if !path.is_file() {
        return Ok(None);
    }
    let name = path.display().to_string();
    let mut file = File::open(path).map_err(|error| unreadable(&name, &error))?;
    let mut head = Vec::new();
    let filled = file.by_ref().take(HEAD_BYTES).read_to_end(&mut head);
    filled.map_err(|error| unreadable(&name, &error))?;
    let format = plain_format(&head, options.format);
    let length = file.metadata().map_or(0, |file| file.len());
    let input = BufReader::with_capacity(BUFFER_BYTES, Cursor::new(head).chain(file));
    let parsed = match format {
        Some(Format::Jsonl) => Reader::open(input, &name)
            .and_then(|reader| reader.history_with(length, options.answers, executor)),
        Some(Format::Edn) => edn::read_in(input, (&name, length), options, executor),
        Some(Format::Auto | Format::Porcupine) | None => return Ok(None),
    };
    parsed.map(Some).map_err(sniff::explain)
}

/// The format of a file that begins with `head`, if its first line is an event, and it is neither an archive nor UTF-16.
fn plain_format(head: &[u8], wanted: Format) -> Option<Format> {
    if head.contains(&0)
        || head.starts_with(BYTE_ORDER_MARK)
        || sniff::has_lone_carriage_returns(head)
        || Reports::recognises(head)
        || sessions::recognises(head)
    {
        return None;
    }
    let is_plain = |shown: &Head| !shown.has_elements && shown.title_bytes == 0;
    let shown = Head::of(head).filter(is_plain)?;
    match wanted {
        Format::Auto => Some(shown.format),
        Format::Jsonl if is_other_json(head) => Some(Format::Edn),
        Format::Jsonl | Format::Edn | Format::Porcupine => Some(wanted),
    }
}
