//! The two versions of the server. They differ in how an entry holds its argument.

use serde_json::json;
use strum::{Display, EnumString};

use crate::Bug;
use crate::message::{Entry, Request};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Display, EnumString)]
#[strum(serialize_all = "kebab-case")]
pub(crate) enum Version {
    Old,
    /// Has [`Entry::number`]. It also writes the former field, so that both versions can run together.
    New,
}

impl Version {
    /// The entry that a leader appends for `request`.
    pub(crate) fn encode(self, term: u64, mut request: Request, bug: Option<Bug>) -> Entry {
        let number = if self == Self::New { request.value.as_i64() } else { None };
        if number.is_some() && bug == Some(Bug::DroppedField) {
            request.value = json!(0);
        }
        Entry { request: Some(request), number, ..Entry::no_op(term) }
    }

    /// What it knows of an entry from the network or the disk.
    pub(crate) fn decode(self, entry: Entry) -> Entry {
        match self {
            Self::Old => Entry { number: None, ..entry },
            Self::New => entry,
        }
    }
}
