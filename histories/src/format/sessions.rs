//! Reads histories that list the transactions of each session without times, as AWDIT (`r KEY VALUE`) and Plume (`r(key,value,session,txn)`)
//! write them.

use crate::history::{Defect, HistoryError};
use crate::transactions::{Access, Builder, Clock, History, Status};
use crate::values::one_line;

const END_OF_TRANSACTION: &str = "---";
const END_OF_SESSION: &str = "===";

/// Plume's number of all transactions that were rolled back.
const ROLLED_BACK: &str = "-1";

/// One access.
#[derive(Debug, Clone, Copy)]
struct Line<'a> {
    writes: bool,
    key: &'a str,
    value: &'a str,
}

/// A line that cannot be read.
struct ReadError {
    line: u32,
    message: String,
}

/// Whether the first line of `head` has one of these forms.
pub(crate) fn recognises(head: &[u8]) -> bool {
    let text = head.utf8_chunks().next().map_or("", |chunk| chunk.valid());
    first(text).is_some_and(|line| numbered(line).is_some() || is_spaced(line))
}

fn first(text: &str) -> Option<&str> {
    text.lines().map(clean).find(|line| !line.is_empty())
}

fn is_spaced(line: &str) -> bool {
    line.starts_with(END_OF_TRANSACTION) || line.starts_with(END_OF_SESSION) || spaced(line).is_some()
}

/// Reads `text`; `file` is used in errors.
pub(crate) fn read(text: &str, file: &str) -> Result<History, HistoryError> {
    let read = if first(text).and_then(numbered).is_some() { read_numbered(text) } else { read_spaced(text) };
    read.map_err(|ReadError { line, message }| HistoryError {
        file: file.to_owned(),
        line: Some(line.into()),
        defect: Defect::Syntax(message),
    })
}

fn clean(line: &str) -> &str {
    line.trim_start_matches('\u{feff}').trim()
}

/// `r 3 7`.
fn spaced(line: &str) -> Option<Line<'_>> {
    let mut words = line.split_ascii_whitespace();
    let line = Line { writes: writes(words.next()?)?, key: words.next()?, value: words.next()? };
    words.next().is_none().then_some(line)
}

/// `r(3,7,0,12)`, with the session and the number of the transaction.
fn numbered(line: &str) -> Option<(Line<'_>, &str, &str)> {
    let (f, rest) = line.split_once('(')?;
    let mut words = rest.strip_suffix(')')?.split(',').map(str::trim);
    let mut word = || words.next().filter(|word| !word.is_empty());
    let line = Line { writes: writes(f.trim())?, key: word()?, value: word()? };
    Some((line, word()?, word()?))
}

fn writes(f: &str) -> Option<bool> {
    match f {
        "w" | "W" => Some(true),
        "r" | "R" => Some(false),
        _ => None,
    }
}

fn add(builder: &mut Builder, Line { writes, key, value }: Line<'_>) {
    let key = builder.key(key);
    let version = builder.version(key, value);
    builder.access(if writes { Access::Write(key, version) } else { Access::Read(key, version) });
}

fn read_spaced(text: &str) -> Result<History, ReadError> {
    let mut builder = Builder::new(Clock::Sessions);
    let mut session = 0;
    let mut open = None;
    for (number, line) in (1..).zip(text.lines()) {
        let line = clean(line);
        let is_end = line.starts_with(END_OF_SESSION);
        if is_end || line.starts_with(END_OF_TRANSACTION) {
            if let Some(txn) = open {
                builder.end(txn, Status::Committed);
            }
            open = None;
            session += u32::from(is_end);
        } else if let Some(line) = spaced(line) {
            open.get_or_insert_with(|| builder.call(session, number));
            add(&mut builder, line);
        } else if !line.is_empty() {
            let message =
                format!("\"{}\" is neither an access such as `r 3 7` nor a separator", one_line(line));
            return Err(ReadError { line: number, message });
        }
    }
    if let Some(txn) = open {
        builder.end(txn, Status::Committed);
    }
    Ok(builder.finish())
}

/// Transactions may be interleaved, and their numbers count within a session or in the whole history.
fn read_numbered(text: &str) -> Result<History, ReadError> {
    let mut builder = Builder::new(Clock::Sessions);
    let mut lines = Vec::new();
    for (number, line) in (1_u32..).zip(text.lines()).filter(|(_, line)| !clean(line).is_empty()) {
        let refused = |message: String| ReadError { line: number, message };
        let Some((access, session, txn)) = numbered(clean(line)) else {
            return Err(refused(format!(
                "\"{}\" is not an access such as r(3,7,0,12): key, value, session, transaction",
                one_line(line)
            )));
        };
        let whole = |word: &str| {
            word.parse::<u64>().map_err(|_| refused(format!("\"{}\" is not a number", one_line(word))))
        };
        let txn = (txn != ROLLED_BACK).then(|| whole(txn)).transpose()?;
        lines.push((whole(session)?, txn, number, access));
    }
    lines.sort_by_key(|(session, txn, number, _)| (*session, *txn, *number));
    for (session, of_session) in (0..).zip(lines.chunk_by(|one, other| one.0 == other.0)) {
        builder.client(&of_session[0].0.to_string());
        for same in of_session.chunk_by(|one, other| one.1 == other.1) {
            let txn = builder.call(session, same[0].2);
            let status = if same[0].1.is_some() { Status::Committed } else { Status::Aborted };
            let known = same.iter().filter(|(.., access)| access.writes || status == Status::Committed);
            known.for_each(|(.., access)| add(&mut builder, *access));
            builder.end(txn, status);
        }
    }
    Ok(builder.finish())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::transactions::TxnId;

    #[test]
    fn both_forms_give_the_same_transactions() {
        let spaced = "w 1 5\n-----\r\nr 1 5\n=====\n\nw 2 7";
        let numbered = "w(1,5,0,0)\nw(2,7,99999999999,2)\nr(1,5,0,1)\n";
        for text in [spaced, numbered] {
            let history = read(text, "file").expect("it is well formed");
            let sessions: Vec<u32> = history.ids().map(|txn| history.session(txn)).collect();
            assert_eq!(sessions, [0, 0, 1], "{text}");
            assert!(matches!(history.accesses(TxnId(1)), [Access::Read(..)]), "{text}");
        }
    }

    #[test]
    fn a_line_that_is_something_else_is_named() {
        assert_eq!(read("w 1 5\nhello", "file").expect_err("it is not an access").line, Some(2));
        assert!(!recognises(b"{:type :ok}"));
    }
}
