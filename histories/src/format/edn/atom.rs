//! The values without parts that the fast parser reads.

use crate::cursor::Cursor;
use crate::parts::{Spelling, Word, Words};
use crate::values::{Symbol, Values};

/// A value without parts. Its text is the one between the quotes or after the colon.
#[derive(Debug, Clone, Copy)]
pub(super) enum Atom<'a> {
    Nil,
    Bool(bool),
    /// A number and its digits.
    Int(i64, &'a [u8]),
    Text(&'a [u8]),
    /// A keyword with its colon.
    Keyword(&'a [u8]),
}

/// The next value; `None` if it needs the general parser.
#[inline(always)]
pub(super) fn atom<'a>(cursor: &mut Cursor<'a>) -> Option<Atom<'a>> {
    let from = cursor.rest;
    let atom = match cursor.peek()? {
        b'"' => {
            cursor.word(b"\"")?;
            return cursor.rest_of_string().map(Atom::Text);
        }
        b':' => return keyword(cursor).map(Atom::Keyword),
        b'-' | b'0'..=b'9' => {
            let number = cursor.int()?;
            Atom::Int(number, &from[..from.len() - cursor.rest.len()])
        }
        b'n' => {
            cursor.word(b"nil").or_else(|| cursor.word(b"null"))?;
            Atom::Nil
        }
        b't' => {
            cursor.word(b"true")?;
            Atom::Bool(true)
        }
        b'f' => {
            cursor.word(b"false")?;
            Atom::Bool(false)
        }
        _ => return None,
    };
    is_end(cursor).then_some(atom)
}

/// The bytes of usual names.
const IS_PLAIN: [bool; 256] = {
    let mut is_plain = [false; 256];
    let mut byte = 0;
    while byte < 128 {
        is_plain[byte] = (byte as u8).is_ascii_alphanumeric() || matches!(byte as u8, b'-' | b'_' | b'.');
        byte += 1;
    }
    is_plain
};

#[inline(always)]
fn keyword<'a>(cursor: &mut Cursor<'a>) -> Option<&'a [u8]> {
    let length = 1 + cursor.rest[1..].iter().take_while(|&&byte| IS_PLAIN[byte as usize]).count();
    let (name, rest) = cursor.rest.split_at(length);
    cursor.rest = rest;
    is_end(cursor).then_some(name)
}

/// Whether a number or a name ends here. The general parser knows more characters that end it.
#[inline(always)]
pub(super) fn is_end(cursor: &Cursor<'_>) -> bool {
    matches!(cursor.peek(), None | Some(b' ' | b',' | b'}' | b']' | b'\t' | b'\r' | b'\n'))
}

/// Skips blanks and commas inside a line.
#[inline(always)]
pub(super) fn skip_separators(cursor: &mut Cursor<'_>) {
    while let Some(b' ' | b',' | b'\t') = cursor.peek() {
        cursor.rest = &cursor.rest[1..];
    }
}

impl<'a> Atom<'a> {
    /// The name, if it is a keyword or a string.
    #[inline(always)]
    pub(super) fn name(self) -> Option<&'a [u8]> {
        match self {
            Self::Text(name) => Some(name),
            Self::Keyword(name) => Some(&name[1..]),
            Self::Nil | Self::Bool(_) | Self::Int(..) => None,
        }
    }

    /// The value as a name; `Some(None)` for null.
    #[inline(always)]
    #[expect(clippy::option_option, reason = "the outer one says that the general parser is needed")]
    pub(super) fn word(self, words: &mut Words) -> Option<Option<(Word, Spelling)>> {
        let (name, spelling) = match self {
            Self::Nil => return Some(None),
            Self::Bool(_) => return None,
            Self::Int(_, digits) => (digits, Spelling::Int),
            Self::Text(name) => (name, Spelling::Text),
            Self::Keyword(name) => (&name[1..], Spelling::Keyword),
        };
        words.find_or_add(name).map(|word| Some((word, spelling)))
    }

    #[inline(always)]
    pub(super) fn symbol(self, values: &mut Values) -> Option<Symbol> {
        match self {
            Self::Nil => Some(Symbol::NULL),
            Self::Bool(it) => Some(values.intern(&it.into())),
            Self::Int(number, _) => Some(values.intern_int(number)),
            Self::Text(text) | Self::Keyword(text) => values.intern_utf8(text),
        }
    }

    pub(super) fn is_utf8(self) -> bool {
        match self {
            Self::Text(text) => str::from_utf8(text).is_ok(),
            Self::Nil | Self::Bool(_) | Self::Int(..) | Self::Keyword(_) => true,
        }
    }
}
