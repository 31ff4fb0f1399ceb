//! A fast parser for lines, without a tree and without allocations.
//!
//! It accepts nearly all lines: each known field once, in any order; integers; strings without escapes; arrays of such values. All
//! other lines are left to the slow parser. Both parsers give the same result for a line that they accept.

use crate::cursor::Cursor;
use crate::history::time_unit::WrittenTime;
use crate::journal::Edge;
use crate::op::{Function, Process};
use crate::parts::{Client, Record, Recorded, Stamp, Tables, Word, Words};
use crate::values::{Item, Symbol, Values};

/// The fields so far.
#[derive(Debug)]
struct Fields {
    /// A bit for each field that was read, by the first letters of its name.
    seen: u32,
    count: u32,
    i: u64,
    t: u64,
    client: Client,
}

const I: u32 = 1;
const T: u32 = 1 << 1;
const TYPE: u32 = 1 << 2;
const PROCESS: u32 = 1 << 3;
const F: u32 = 1 << 4;
const KEY: u32 = 1 << 5;
const VALUE: u32 = 1 << 6;
const ERROR: u32 = 1 << 7;
const SAW: u32 = 1 << 8;
const NODE: u32 = 1 << 9;

/// The fields that every event has.
const NEEDED: u32 = T | TYPE | PROCESS | F;

/// Reads a line and its end. `None` if the line needs the slow parser.
pub(super) fn scan<'a>(text: Cursor<'a>, line: u32, tables: &mut Tables) -> Option<(Record, Cursor<'a>)> {
    let mut cursor = text;
    let mut fields = Fields { seen: 0, count: 0, i: 0, t: 0, client: Client::NOTHING };
    cursor.take(b'{')?;
    cursor.take(b'"')?;
    loop {
        fields.seen |= fields.read(&mut cursor, tables)?;
        fields.count += 1;
        if cursor.word(b",\"").is_some() {
            continue;
        }
        match cursor.next()? {
            b',' => cursor.take(b'"')?,
            b'}' => break,
            _ => return None,
        }
    }
    cursor.end_of_line()?;
    Some((fields.record(line)?, cursor))
}

impl Fields {
    /// Reads a field after the first quote of its name, and returns its bit.
    #[inline(always)]
    fn read(&mut self, cursor: &mut Cursor<'_>, tables: &mut Tables) -> Option<u32> {
        let Tables { words, values } = tables;
        let client = &mut self.client;
        match cursor.peek()? {
            b'i' => {
                self.i = value_of(cursor, b"i\":")?.digits()?;
                Some(I)
            }
            b't' if cursor.rest.get(1) == Some(&b'"') => {
                self.t = value_of(cursor, b"t\":")?.digits()?;
                Some(T)
            }
            b't' => {
                client.edge = edge(value_of(cursor, b"type\":")?)?;
                Some(TYPE)
            }
            b'p' => {
                client.process = Process(value_of(cursor, b"process\":")?.digits()?);
                Some(PROCESS)
            }
            b'f' => {
                client.f = function(value_of(cursor, b"f\":")?)?;
                Some(F)
            }
            b'k' => {
                client.key = key(value_of(cursor, b"key\":")?, words)?;
                Some(KEY)
            }
            b'v' => {
                client.value = item(value_of(cursor, b"value\":")?, values)?;
                Some(VALUE)
            }
            b'e' => {
                client.error = word_or_null(value_of(cursor, b"error\":")?, words)?;
                Some(ERROR)
            }
            b's' => {
                client.saw = Some(item(value_of(cursor, b"saw\":")?, values)?);
                Some(SAW)
            }
            b'n' => {
                client.node = word_or_null(value_of(cursor, b"node\":")?, words)?;
                Some(NODE)
            }
            _ => None,
        }
    }

    /// The event. A line with a repeated field needs the slow parser.
    #[inline(always)]
    fn record(self, line: u32) -> Option<Record> {
        let Self { seen, count, i, t, client } = self;
        let is_event = seen & NEEDED == NEEDED && seen.count_ones() == count;
        let stamp = Stamp { i: (seen & I != 0).then_some(i), t: WrittenTime::Integer(t) };
        is_event.then_some(Record { stamp, line, event: Recorded::Client(client) })
    }
}

/// Skips the rest of `name`, which ends with a quote and a colon.
#[inline(always)]
fn value_of<'a, 'b>(cursor: &'a mut Cursor<'b>, name: &[u8]) -> Option<&'a mut Cursor<'b>> {
    if cursor.word(name).is_none() {
        cursor.word(&name[..name.len() - 1])?;
        cursor.take(b':')?;
    }
    cursor.skip_blanks();
    Some(cursor)
}

#[inline(always)]
pub(super) fn edge(cursor: &mut Cursor<'_>) -> Option<Edge> {
    match cursor.rest.get(1)? {
        b'o' => cursor.word(b"\"ok\"").map(|()| Edge::Ok),
        b'f' => cursor.word(b"\"fail\"").map(|()| Edge::Fail),
        _ if cursor.word(b"\"invoke\"").is_some() => Some(Edge::Invoke),
        _ => cursor.word(b"\"info\"").map(|()| Edge::Info),
    }
}

#[inline(always)]
pub(super) fn function(cursor: &mut Cursor<'_>) -> Option<Function> {
    cursor.word(b"\"")?;
    Function::of(cursor.rest_of_string()?)
}

/// A string without escapes, or the digits of an integer.
#[inline(always)]
fn key(cursor: &mut Cursor<'_>, words: &mut Words) -> Option<Option<Word>> {
    let from = cursor.rest;
    match cursor.peek()? {
        b'0'..=b'9' => {
            cursor.digits()?;
            words.find_or_add(&from[..from.len() - cursor.rest.len()]).map(Some)
        }
        _ => word_or_null(cursor, words),
    }
}

#[inline(always)]
pub(super) fn word_or_null(cursor: &mut Cursor<'_>, words: &mut Words) -> Option<Option<Word>> {
    if cursor.word(b"null").is_some() {
        return Some(None);
    }
    cursor.word(b"\"")?;
    words.find_or_add(cursor.rest_of_string()?).map(Some)
}

#[inline(always)]
pub(super) fn item(cursor: &mut Cursor<'_>, values: &mut Values) -> Option<Item> {
    if cursor.peek()? != b'[' {
        return symbol(cursor, values).map(Item::from);
    }
    let (item, rest) = array(Cursor { rest: &cursor.rest[1..] }, values)?;
    *cursor = rest;
    Some(item)
}

/// An array after its first bracket.
#[inline(never)]
fn array<'a>(mut cursor: Cursor<'a>, values: &mut Values) -> Option<(Item, Cursor<'a>)> {
    let from = values.open_list();
    if elements(&mut cursor, values).is_none() {
        values.abandon_list(from);
        return None;
    }
    Some((values.close_list(from), cursor))
}

/// The elements of an array up to its end.
#[inline(always)]
fn elements(cursor: &mut Cursor<'_>, values: &mut Values) -> Option<()> {
    cursor.skip_blanks();
    if cursor.word(b"]").is_some() {
        return Some(());
    }
    loop {
        cursor.skip_blanks();
        let element = symbol(cursor, values)?;
        values.push_element(element);
        match cursor.next()? {
            b',' => {}
            b']' => return Some(()),
            _ => return None,
        }
    }
}

/// A value that is neither an array nor an object.
#[inline(always)]
fn symbol(cursor: &mut Cursor<'_>, values: &mut Values) -> Option<Symbol> {
    match cursor.peek()? {
        b'-' | b'0'..=b'9' => cursor.int().map(|number| values.intern_int(number)),
        b'n' => cursor.word(b"null").map(|()| Symbol::NULL),
        b'"' => {
            cursor.word(b"\"")?;
            values.intern_utf8(cursor.rest_of_string()?)
        }
        b't' => cursor.word(b"true").map(|()| values.intern(&true.into())),
        b'f' => cursor.word(b"false").map(|()| values.intern(&false.into())),
        _ => None,
    }
}
