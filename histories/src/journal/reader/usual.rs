//! The fastest parser: for lines with the fields that [`Journal`](crate::journal::Journal) writes, in their order and without blanks.

use super::scan::{edge, function, item, word_or_null};
use crate::cursor::Cursor;
use crate::history::time_unit::WrittenTime;
use crate::op::Process;
use crate::parts::{Client, Record, Recorded, Stamp, Tables};

/// Reads a line and its end. `None` if another parser has to.
#[inline(always)]
pub(super) fn read<'a>(text: Cursor<'a>, line: u32, tables: &mut Tables) -> Option<(Record, Cursor<'a>)> {
    let Tables { words, values } = tables;
    let mut cursor = text;
    cursor.word(b"{\"i\":")?;
    let i = Some(cursor.digits()?);
    cursor.word(b",\"t\":")?;
    let stamp = Stamp { i, t: WrittenTime::Integer(cursor.digits()?) };
    cursor.word(b",\"type\":")?;
    let edge = edge(&mut cursor)?;
    cursor.word(b",\"process\":")?;
    let process = Process(cursor.digits()?);
    cursor.word(b",\"f\":")?;
    let f = function(&mut cursor)?;
    let key = match cursor.word(b",\"key\":") {
        Some(()) => word_or_null(&mut cursor, words)?,
        None => None,
    };
    cursor.word(b",\"value\":")?;
    let value = item(&mut cursor, values)?;
    let mut client = Client { process, edge, f, key, value, error: None, saw: None, node: None };
    if cursor.word(b",\"error\":null}\n").is_none() {
        cursor.word(b",\"error\":")?;
        client.error = word_or_null(&mut cursor, words)?;
        if cursor.word(b",\"saw\":").is_some() {
            client.saw = Some(item(&mut cursor, values)?);
        }
        if cursor.word(b",\"node\":").is_some() {
            client.node = word_or_null(&mut cursor, words)?;
        }
        cursor.word(b"}\n")?;
    }
    Some((Record { stamp, line, event: Recorded::Client(client) }, cursor))
}
