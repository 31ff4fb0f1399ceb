//! The usual names of accesses. They have the same symbols in every table, so that neither readers nor checkers look at their text.

use super::Symbol;

/// A name as a string of JSON, or as a keyword of EDN.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum AccessName {
    ReadText,
    ReadKeyword,
    WriteText,
    WriteKeyword,
    AppendText,
    AppendKeyword,
}

/// The symbol of the first name.
const FIRST: u32 = Symbol::UNKNOWN.0 + 1;

impl AccessName {
    /// In the order of their symbols.
    pub(super) const ALL: [Self; 6] = [
        Self::ReadText,
        Self::ReadKeyword,
        Self::WriteText,
        Self::WriteKeyword,
        Self::AppendText,
        Self::AppendKeyword,
    ];

    #[inline]
    pub(crate) fn of(symbol: Symbol) -> Option<Self> {
        Self::ALL.get(symbol.0.wrapping_sub(FIRST) as usize).copied()
    }

    pub(crate) const fn symbol(self) -> Symbol {
        Symbol(FIRST + self as u32)
    }

    pub(super) const fn text(self) -> &'static str {
        match self {
            Self::ReadText => "r",
            Self::ReadKeyword => ":r",
            Self::WriteText => "w",
            Self::WriteKeyword => ":w",
            Self::AppendText => "append",
            Self::AppendKeyword => ":append",
        }
    }
}
