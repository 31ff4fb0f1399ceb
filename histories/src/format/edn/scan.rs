//! A fast parser for the usual events: one on a line, with integers, strings without escapes, keywords, and vectors of these. All others
//! are left to [`form`](super::form). Both give the same result for an event that they accept.

use super::accesses::accesses;
use super::atom::{Atom, atom, is_end, skip_separators};
use super::event::FIELDS;
use crate::cursor::Cursor;
use crate::journal::Edge;
use crate::op::{Function, Process};
use crate::parts::{Client, JepsenEvent, KeyLocation, Tables};
use crate::values::{Item, Symbol, Values};

/// The fields so far.
struct Fields {
    /// A bit for each known field, and their number.
    seen: u32,
    count: u32,
    index: u64,
    time: u64,
    client: Client,
    key_location: KeyLocation,
}

const INDEX: u32 = 1;
const TIME: u32 = 1 << 1;
const TYPE: u32 = 1 << 2;
const PROCESS: u32 = 1 << 3;
const F: u32 = 1 << 4;
const VALUE: u32 = 1 << 5;
const KEY: u32 = 1 << 6;
const ERROR: u32 = 1 << 7;
const SAW: u32 = 1 << 8;

/// The fields that every event has.
const NEEDED: u32 = TYPE | PROCESS | F;

/// What Jepsen prints before its events.
const TAG: &[u8] = b"#jepsen.history.Op";

/// Reads the event on a line, and the end of the line.
#[inline(always)]
pub(super) fn scan<'a>(
    text: Cursor<'a>,
    line: u32,
    tables: &mut Tables,
) -> Option<(JepsenEvent, Cursor<'a>)> {
    let mut cursor = text;
    skip_separators(&mut cursor);
    if cursor.peek() == Some(b'#') {
        cursor.word(TAG)?;
    }
    cursor.word(b"{")?;
    let mut fields = Fields {
        seen: 0,
        count: 0,
        index: 0,
        time: 0,
        client: Client::NOTHING,
        key_location: KeyLocation::Nowhere,
    };
    loop {
        skip_separators(&mut cursor);
        match cursor.next()? {
            b':' => fields.read(&mut cursor, b" ", tables)?,
            b'"' => fields.read(&mut cursor, b"\":", tables)?,
            b'}' => break,
            _ => return None,
        }
    }
    skip_separators(&mut cursor);
    cursor.end_of_line()?;
    fields.event(line).map(|event| (event, cursor))
}

impl Fields {
    /// Reads a field after the first character of its name. `end` follows the name.
    #[inline(always)]
    fn read(&mut self, cursor: &mut Cursor<'_>, end: &[u8], tables: &mut Tables) -> Option<()> {
        let from = *cursor;
        let bit = match (cursor.peek()?, cursor.rest.get(1)?) {
            (b'i', _) => is_next(cursor, b"index", end).then_some(INDEX),
            (b't', b'i') => is_next(cursor, b"time", end).then_some(TIME),
            (b't', _) => is_next(cursor, b"type", end).then_some(TYPE),
            (b'p', _) => is_next(cursor, b"process", end).then_some(PROCESS),
            (b'f', _) => is_next(cursor, b"f", end).then_some(F),
            (b'v', _) => is_next(cursor, b"value", end).then_some(VALUE),
            (b'k', _) => is_next(cursor, b"key", end).then_some(KEY),
            (b'e', _) => is_next(cursor, b"error", end).then_some(ERROR),
            (b's', _) => is_next(cursor, b"saw", end).then_some(SAW),
            _ => None,
        };
        let Some(bit) = bit else {
            *cursor = from;
            return skip_field(cursor, end);
        };
        cursor.skip_blanks();
        self.read_value_of(bit, cursor, tables)?;
        self.seen |= bit;
        self.count += 1;
        Some(())
    }

    #[inline(always)]
    fn read_value_of(&mut self, field: u32, cursor: &mut Cursor<'_>, tables: &mut Tables) -> Option<()> {
        let client = &mut self.client;
        match field {
            INDEX => self.index = whole_number(cursor)?,
            TIME => self.time = whole_number(cursor)?,
            PROCESS => client.process = Process(whole_number(cursor)?),
            TYPE => client.edge = edge(cursor)?,
            F => {
                let f = Function::of(atom(cursor)?.name()?)?;
                if self.client.value.is_list() || self.key_location != KeyLocation::Nowhere {
                    // The value was read for the function that `function_after` found.
                    return (f == self.client.f).then_some(());
                }
                self.client.f = f;
            }
            VALUE => self.read_value(cursor, tables)?,
            KEY => client.key = atom(cursor)?.word(&mut tables.words)?.map(|(word, _)| word),
            ERROR => {
                let error = atom(cursor)?;
                // The general parser knows when a string stands for a keyword.
                if matches!(error, Atom::Text([b':', ..])) {
                    return None;
                }
                client.error = error.word(&mut tables.words)?.map(|(word, _)| word);
            }
            _ => client.saw = Some(atom(cursor)?.symbol(&mut tables.values)?.into()),
        }
        Some(())
    }

    /// Reads the value. What a vector means depends on the function.
    #[inline(always)]
    fn read_value(&mut self, cursor: &mut Cursor<'_>, tables: &mut Tables) -> Option<()> {
        if cursor.word(b"[").is_none() {
            self.client.value = atom(cursor)?.symbol(&mut tables.values)?.into();
            return Some(());
        }
        if self.seen & F == 0 {
            self.client.f = function_after(*cursor)?;
        }
        if self.client.f == Function::Txn {
            self.client.value = accesses(cursor, &mut tables.values)?;
            return Some(());
        }
        let (key, value) = vector(cursor, self.client.f, tables)?;
        self.client.value = value;
        if let Some(key) = key {
            let (word, spelling) = key.word(&mut tables.words)??;
            self.client.key = Some(word);
            self.key_location = KeyLocation::Before(spelling);
        }
        Some(())
    }

    /// The event, unless a field was repeated, or the key is in two places.
    #[inline(always)]
    fn event(mut self, line: u32) -> Option<JepsenEvent> {
        let has = |field: u32| self.seen & field != 0;
        if has(KEY) {
            if self.key_location != KeyLocation::Nowhere {
                return None;
            }
            self.key_location = KeyLocation::Field;
        }
        let is_event = self.seen & NEEDED == NEEDED && self.seen.count_ones() == self.count;
        let Self { index, time, client, key_location, .. } = self;
        is_event.then_some(JepsenEvent {
            index: has(INDEX).then_some(index),
            time: has(TIME).then_some(time),
            line,
            client,
            key_location,
        })
    }
}

/// Skips `name` and its end, if they are next.
#[inline(always)]
fn is_next(cursor: &mut Cursor<'_>, name: &[u8], end: &[u8]) -> bool {
    cursor.word(name).and_then(|()| cursor.word(end)).is_some()
}

/// Skips a field that means nothing, after the first character of its name.
#[inline(never)]
fn skip_field(cursor: &mut Cursor<'_>, end: &[u8]) -> Option<()> {
    let is_letter = |byte: &&u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_');
    let length = cursor.rest.iter().take_while(is_letter).count();
    let (name, rest) = cursor.rest.split_at(length);
    // The general reader takes the last of several fields with the same name.
    if name.is_empty() || FIELDS.iter().any(|known| known.as_bytes() == name) {
        return None;
    }
    cursor.rest = rest;
    cursor.word(end)?;
    cursor.skip_blanks();
    atom(cursor)?.is_utf8().then_some(())
}

#[inline(always)]
fn edge(cursor: &mut Cursor<'_>) -> Option<Edge> {
    let edge = if cursor.word(b":invoke").is_some() {
        Edge::Invoke
    } else if cursor.word(b":ok").is_some() {
        Edge::Ok
    } else {
        return Edge::of(atom(cursor)?.name()?);
    };
    is_end(cursor).then_some(edge)
}

#[inline(always)]
fn whole_number(cursor: &mut Cursor<'_>) -> Option<u64> {
    let number = cursor.digits()?;
    is_end(cursor).then_some(number)
}

/// Reads a vector after its first bracket: a key with its value, or a list.
#[inline(always)]
fn vector<'a>(cursor: &mut Cursor<'a>, f: Function, tables: &mut Tables) -> Option<(Option<Atom<'a>>, Item)> {
    let values = &mut tables.values;
    skip_separators(cursor);
    if cursor.word(b"]").is_some() {
        return Some((None, values.list_of(&[])));
    }
    let first = atom(cursor)?;
    skip_separators(cursor);
    if cursor.word(b"[").is_some() {
        let value = elements(cursor, &[], values)?;
        skip_separators(cursor);
        return cursor.word(b"]").map(|()| (Some(first), value));
    }
    if cursor.word(b"]").is_some() {
        let only = first.symbol(values)?;
        return Some((None, values.list_of(&[only])));
    }
    let second = atom(cursor)?;
    skip_separators(cursor);
    let is_pair = cursor.word(b"]").is_some();
    // A compare-and-set has two values of its own, and perhaps a key before them.
    if f == Function::Cas && (!is_pair || matches!(second, Atom::Nil)) {
        return None;
    }
    if f != Function::Cas && is_pair {
        return Some((Some(first), second.symbol(values)?.into()));
    }
    let both = [first.symbol(values)?, second.symbol(values)?];
    let value = if is_pair { values.list_of(&both) } else { elements(cursor, &both, values)? };
    Some((None, value))
}

/// The function that seems to stand later in the line.
#[inline(never)]
fn function_after(mut cursor: Cursor<'_>) -> Option<Function> {
    let end = loop {
        let index = cursor.position_of_either(b'f', b'\n')?;
        let (before, rest) = cursor.rest.split_at(index);
        match (before.last(), rest) {
            (_, [b'\n', ..]) => return None,
            (Some(b':'), [_, b' ', end @ ..]) | (Some(b'"'), [_, b'"', b':', end @ ..]) => break end,
            _ => cursor.rest = &rest[1..],
        }
    };
    cursor.rest = end;
    cursor.skip_blanks();
    Function::of(atom(&mut cursor)?.name()?)
}

/// Reads the elements of a vector after the `first` ones, and its end.
fn elements(cursor: &mut Cursor<'_>, first: &[Symbol], values: &mut Values) -> Option<Item> {
    let from = values.open_list();
    first.iter().for_each(|&element| values.push_element(element));
    loop {
        skip_separators(cursor);
        if cursor.word(b"]").is_some() {
            return Some(values.close_list(from));
        }
        match atom(cursor).and_then(|element| element.symbol(values)) {
            Some(element) => values.push_element(element),
            None => {
                values.abandon_list(from);
                return None;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_accepted(line: &str) -> bool {
        let read = scan(Cursor { rest: line.as_bytes() }, 1, &mut Tables::default());
        read.is_some_and(|(_, rest)| rest.rest.is_empty())
    }

    #[test]
    fn usual_events_are_accepted() {
        for line in [
            "{:type :ok, :value [1 2], :f :read, :process 0}\n",
            "{:type :ok, :f :txn, :value [[:r 1 [3 4]] [:append :x 5]], :process 0}\n",
            "{:index 0, :time 12, :type :invoke, :process 0, :f :read, :value nil}\n",
            "#jepsen.history.Op{:index 1, :time 13, :type :ok, :process 0, :f :read, :value [3 nil]}\n",
            "{:process 0, :type :fail, :f :cas, :value [1 2], :error :timeout, :index 4, :time 9}\r\n",
            "{:type :invoke, :f :cas, :value [\"k\" [1 2]], :process 2, :time 1, :node \"n1\"}",
            " {:type :info, :f :write, :value [:k -7], :process 2, :error \"no answer\"},\n",
            "{:type :ok, :f :read, :value [\"k\" [1 2 3]], :process 2, :key-count 7}\n",
            "{\"type\":\"ok\", \"f\":\"read\", \"value\":[1,2], \"process\":2, \"error\":null}\n",
        ] {
            assert!(is_accepted(line), "{line}");
        }
    }

    #[test]
    fn unusual_events_are_left_to_the_general_parser() {
        for line in [
            "{:type :ok, :f :read, :value 1.5, :process 0}\n",
            "{:type :ok, :f :read, :value #{1}, :process 0}\n",
            "{:type :ok, :f :read, :value 5, :process :nemesis}\n",
            "{:type :ok, :f :read, :value 5, :process 0, :time -1}\n",
            "{:type :ok, :f :read, :value 5, :value 6, :process 0}\n",
            "{:type :ok, :f :cas, :value [1 2 3], :process 0}\n",
            "{:type :ok, :f :txn, :value [[:r 1]], :process 0}\n",
            "{:type :ok, :f :read, :value [1 2], :key 3, :process 0} ; a comment\n",
            "{:type :ok, :f :read, :value [1 2], :key 3, :process 0\n}\n",
        ] {
            assert!(!is_accepted(line), "{line}");
        }
    }
}
