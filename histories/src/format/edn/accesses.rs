//! The part of the fast parser that reads the accesses of a transaction, such as `[[:append 3 1] [:r 3 [1 2]]]`.

use super::atom::{atom, is_end, skip_separators};
use crate::cursor::Cursor;
use crate::values::{AccessName, Item, Symbol, Values};

/// Reads the accesses after their first bracket.
#[inline(never)]
pub(super) fn accesses(text: &mut Cursor<'_>, values: &mut Values) -> Option<Item> {
    // A copy stays in registers.
    let mut cursor = *text;
    let from = values.open_list();
    loop {
        skip_separators(&mut cursor);
        if cursor.word(b"]").is_some() {
            *text = cursor;
            return Some(values.close_list(from));
        }
        let Some(access) = access(&mut cursor, values) else {
            values.abandon_list(from);
            return None;
        };
        values.push_element(access);
    }
}

/// Reads an access of three parts.
#[inline(always)]
fn access(cursor: &mut Cursor<'_>, values: &mut Values) -> Option<Symbol> {
    cursor.word(b"[")?;
    let name = match usual_name(cursor) {
        Some(name) => name.symbol(),
        None => part(cursor, values)?,
    };
    let key = part(cursor, values)?;
    let value = part(cursor, values)?;
    skip_separators(cursor);
    cursor.word(b"]")?;
    let parts = [name, key, value];
    Some(if AccessName::of(name).is_some() { values.push_access(parts) } else { values.intern_array(&parts) })
}

#[inline(always)]
fn usual_name(cursor: &mut Cursor<'_>) -> Option<AccessName> {
    let (name, rest) = match cursor.rest {
        [b'"', b'r', b'"', rest @ ..] => (AccessName::ReadText, rest),
        [b':', b'r', b' ', rest @ ..] => (AccessName::ReadKeyword, rest),
        [b'"', b'w', b'"', rest @ ..] => (AccessName::WriteText, rest),
        [b':', b'w', b' ', rest @ ..] => (AccessName::WriteKeyword, rest),
        text @ [b'"', ..] => (AccessName::AppendText, text.strip_prefix(b"\"append\"")?),
        text => (AccessName::AppendKeyword, text.strip_prefix(b":append ")?),
    };
    cursor.rest = rest;
    Some(name)
}

/// Reads an atom, or a vector of atoms.
#[inline(always)]
fn part(cursor: &mut Cursor<'_>, values: &mut Values) -> Option<Symbol> {
    skip_separators(cursor);
    if cursor.word(b"[").is_none() {
        return scalar(cursor, values);
    }
    let from = values.open_list();
    loop {
        short_numbers(cursor, values);
        skip_separators(cursor);
        if cursor.word(b"]").is_some() {
            return Some(values.close_array(from));
        }
        let element = scalar(cursor, values)?;
        values.push_element(element);
    }
}

/// Adds numbers of one or two digits that a separator follows. Elle's lists are mostly made of them.
#[inline(always)]
fn short_numbers(cursor: &mut Cursor<'_>, values: &mut Values) {
    loop {
        let (number, rest) = match *cursor.rest {
            [ones @ b'0'..=b'9', b' ' | b',', ref rest @ ..] => (ones - b'0', rest),
            [tens @ b'1'..=b'9', ones @ b'0'..=b'9', b' ' | b',', ref rest @ ..] => {
                ((tens - b'0') * 10 + (ones - b'0'), rest)
            }
            _ => return,
        };
        cursor.rest = rest;
        let element = values.intern_int(number.into());
        values.push_element(element);
    }
}

#[inline(always)]
fn scalar(cursor: &mut Cursor<'_>, values: &mut Values) -> Option<Symbol> {
    if let Some(b'0'..=b'9') = cursor.peek() {
        let number = cursor.int()?;
        return is_end(cursor).then(|| values.intern_int(number));
    }
    let (symbol, rest) = other_scalar(*cursor, values)?;
    *cursor = rest;
    Some(symbol)
}

#[inline(never)]
fn other_scalar<'a>(mut cursor: Cursor<'a>, values: &mut Values) -> Option<(Symbol, Cursor<'a>)> {
    let symbol = atom(&mut cursor)?.symbol(values)?;
    Some((symbol, cursor))
}
