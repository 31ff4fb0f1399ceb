//! An event of Jepsen's formats. Whether its value begins with a key depends on the events before it.

use super::record::Client;

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct JepsenEvent {
    /// The number of the event, if it has one.
    pub(crate) index: Option<u64>,
    pub(crate) time: Option<u64>,
    /// In its part, counted from 1.
    pub(crate) line: u32,
    pub(crate) client: Client,
    pub(crate) key_location: KeyLocation,
}

/// Where the key of an event stands.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum KeyLocation {
    Nowhere,
    /// In a field of its own, which can also say that there is none.
    Field,
    /// Before the value. In an answer, the two can also be one value.
    Before(Spelling),
}

/// How a name is written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Spelling {
    Text,
    Keyword,
    Int,
}
