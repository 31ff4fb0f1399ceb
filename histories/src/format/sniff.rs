//! Files that are not histories: a sentence says what they look like.

use super::HEAD_BYTES;
use crate::history::{Defect, HistoryError};

/// The refusal of a file that begins with `head`, in which no event was found.
pub(super) fn refuse(head: &[u8], file_name: &str) -> HistoryError {
    let line =
        1 + head.iter().take_while(|byte| byte.is_ascii_whitespace()).filter(|&&byte| byte == b'\n').count();
    let defect = Defect::Syntax(format!(
        "{}, and not a history, which has events such as {EVENT}",
        look(head, file_name)
    ));
    HistoryError { file: file_name.to_owned(), line: Some(line as u64), defect }
}

/// Says what a file is if its first map shows that it is not a history.
pub(super) fn explain(error: HistoryError) -> HistoryError {
    let Defect::RenamedField { unknown, .. } = &error.defect else { return error };
    let has = |name: &str| unknown.split("`, `").any(|field| field == name);
    let look = if has("valid?") || has("verdict") {
        "the result of a check"
    } else if has("nodes") && has("name") {
        "the description of a test"
    } else {
        return error;
    };
    let defect =
        Defect::Syntax(format!("this is {look}, and not a history, which has events such as {EVENT}"));
    HistoryError { defect, ..error }
}

const EVENT: &str = "`{:process 0, :type :invoke, :f :write, :value 3}`";

/// The first bytes of files.
const MARKS: [(&[u8], &str); 11] = [
    (b"JEPSEN", "a Fressian file of Jepsen, beside which there is a history.edn"),
    (b"\x1f\x8b", "compressed with gzip"),
    (b"PK\x03\x04", "compressed with zip"),
    (b"\x28\xb5\x2f\xfd", "compressed with zstd, which has to be decompressed first"),
    (b"\xfd7zXZ\0", "compressed with xz, which has to be decompressed first"),
    (b"BZh", "compressed with bzip2, which has to be decompressed first"),
    (b"7z\xbc\xaf", "compressed with 7-Zip, which has to be decompressed first"),
    (b"Rar!", "compressed with RAR, which has to be decompressed first"),
    (b"%PDF", "a PDF document"),
    (b"\x89PNG", "a picture"),
    (b"\x7fELF", "a program"),
];

/// Whether the first bytes are those of another kind of file.
pub(super) fn has_mark(head: &[u8]) -> bool {
    MARKS.iter().any(|(mark, _)| head.starts_with(mark))
}

/// Whether the lines of a text end as on classic Mac OS. The last byte may be the first half of CRLF.
pub(super) fn has_lone_carriage_returns(head: &[u8]) -> bool {
    let Some((_, before)) = head.split_last() else { return false };
    !head.contains(&b'\n') && before.contains(&b'\r') && !has_mark(head) && !is_binary(head)
}

/// Whether `line` begins or ends a block of code in Markdown.
pub(super) fn is_fence(line: &[u8]) -> bool {
    line.trim_ascii_start().starts_with(b"```")
}

fn is_binary(head: &[u8]) -> bool {
    head.iter().any(|&byte| byte < b'\t')
}

/// What the file looks like, as the beginning of a sentence.
fn look(head: &[u8], file_name: &str) -> String {
    let text = head.trim_ascii();
    let begins = |word: &[u8]| text.get(..word.len()).is_some_and(|begin| begin.eq_ignore_ascii_case(word));
    if let Some((_, look)) = MARKS.iter().find(|(mark, _)| head.starts_with(mark)) {
        return format!("this is {look}");
    }
    let look = if text.is_empty() && (head.len() as u64) < HEAD_BYTES {
        "an empty file"
    } else if file_name.ends_with(".fressian") {
        "a Fressian file of Jepsen, beside which there is a history.edn"
    } else if begins(b"<!doctype html") || begins(b"<html") {
        "an HTML page"
    } else if begins(b"<") {
        "an XML file"
    } else if is_binary(head) {
        "a binary file"
    } else if head.split(|&byte| byte == b'\n').any(is_fence) {
        "Markdown, whose block of code has to be saved without its fences"
    } else {
        "text without an event"
    };
    format!("this is {look}")
}
