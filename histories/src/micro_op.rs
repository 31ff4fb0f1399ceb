//! One access of a transaction, such as `[:append 3 1]` or `["r", "x", null]`.

use std::borrow::Cow;

use crate::values::{AccessName, Datum, Symbol, Values};

/// An access that does nothing for a while: `["wait", 1500, null]`, in milliseconds.
pub const WAIT: &str = "wait";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct MicroOp {
    pub(crate) kind: Kind,
    pub(crate) key: Symbol,
    /// Null for a deletion, and for a read without an answer.
    pub(crate) value: Symbol,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Read,
    /// Also a deletion, which writes null.
    Write,
    Append,
    Wait,
}

impl MicroOp {
    /// The access that `symbol` is, if it is one.
    #[inline]
    pub(crate) fn of(values: &Values, symbol: Symbol) -> Option<Self> {
        let parts = values.array(symbol)?;
        if let [name, key, value] = *parts
            && let Some(name) = AccessName::of(name)
        {
            return Some(Self { kind: name.into(), key, value });
        }
        Self::of_parts(values, parts)
    }

    fn of_parts(values: &Values, parts: &[Symbol]) -> Option<Self> {
        let [name, key, ref rest @ ..] = *parts else { return None };
        let name = bare(values.text(name)?);
        let kind = Kind::named(name)?;
        let value = match rest.first() {
            _ if is_deletion(name) => Symbol::NULL,
            Some(value) => *value,
            None if matches!(kind, Kind::Read | Kind::Wait) => Symbol::NULL,
            None => return None,
        };
        Some(Self { kind, key, value })
    }
}

impl From<AccessName> for Kind {
    #[inline]
    fn from(name: AccessName) -> Self {
        match name {
            AccessName::ReadText | AccessName::ReadKeyword => Self::Read,
            AccessName::WriteText | AccessName::WriteKeyword => Self::Write,
            AccessName::AppendText | AccessName::AppendKeyword => Self::Append,
        }
    }
}

impl Kind {
    #[inline]
    pub(crate) fn named(name: &str) -> Option<Self> {
        match name {
            "r" | "read" => Some(Self::Read),
            "w" | "write" => Some(Self::Write),
            "append" => Some(Self::Append),
            WAIT => Some(Self::Wait),
            _ => is_deletion(name).then_some(Self::Write),
        }
    }
}

#[inline]
pub(crate) fn is_deletion(name: &str) -> bool {
    matches!(name, "d" | "del" | "delete")
}

/// Whether `datum` is a list of accesses, which may be empty.
pub(crate) fn are_accesses(values: &Values, datum: Datum<'_>) -> bool {
    match datum {
        Datum::Many(accesses) => accesses.iter().all(|access| MicroOp::of(values, *access).is_some()),
        Datum::One(_) => false,
    }
}

/// The name of a key. `:x`, `x` and `"x"` are the same key.
pub(crate) fn key_name(values: &Values, key: Symbol) -> Cow<'_, str> {
    match values.text(key) {
        Some(text) => bare(text).into(),
        None => values.get(key).to_string().into(),
    }
}

/// The name of a keyword or a symbol.
#[inline]
fn bare(text: &str) -> &str {
    text.strip_prefix([':', '\'']).unwrap_or(text)
}
