//! The parameters of a packet fault after all random choices.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::fault::ConnectionFault;
use crate::link::Link;

/// What happens to which messages.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Disturbance {
    pub links: BTreeSet<Link>,
    /// The affected kinds of messages, by the names the world gives them; empty for every kind.
    pub kinds: BTreeSet<String>,
    pub fate: Fate,
}

/// What happens to a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Fate {
    /// `percent` of them never arrive.
    Lost { percent: u32 },
    /// Each takes up to `ms_max` longer, and none overtakes another.
    Delayed { ms_max: u64 },
    /// `percent` of them arrive a second time, up to `ms_max` later.
    Doubled { percent: u32, ms_max: u64 },
    /// `percent` of them take up to `ms_max` longer, and later ones overtake them.
    Overtaken { percent: u32, ms_max: u64 },
    /// None arrives before the fault is over; then all do.
    Held { release: Release },
    /// All messages of a link share this bandwidth, which is at least 1.
    Slowed { bytes_per_second: u64 },
    /// `percent` of them arrive with a flipped bit, and the receiver's checksum finds it.
    Corrupted { percent: u32 },
    /// All are lost for `ms`, none for the next `ms`, and so on.
    Interrupted { ms: u64 },
    /// Each takes `ms` longer.
    Late { ms: u64 },
    /// Some of them break their connections.
    Broken(Breakage),
}

/// Which messages of a link break their connections, and how.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Breakage {
    pub how: ConnectionFault,
    /// The distance from one such message to the next. The first message is one.
    pub every: u8,
    /// The number of such messages.
    pub count: u8,
}

/// The order in which held messages arrive when the fault is over.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Release {
    InOrder,
    Reversed,
}

impl Breakage {
    /// What happens to the connection of a message, if the link has carried so many `earlier` ones during the fault.
    pub fn at(self, earlier: u64) -> Option<ConnectionFault> {
        let every = u64::from(self.every);
        (earlier < every * u64::from(self.count) && earlier.is_multiple_of(every)).then_some(self.how)
    }
}

impl Disturbance {
    /// Whether a message of this `kind` on `link` is affected.
    pub fn concerns(&self, link: Link, kind: &str) -> bool {
        self.links.contains(&link) && (self.kinds.is_empty() || self.kinds.contains(kind))
    }
}

impl fmt::Display for Fate {
    /// `40 % are lost`, to be printed after the messages it describes.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Lost { percent: 100 } => f.write_str("all are lost"),
            Self::Lost { percent } => write!(f, "{percent} % are lost"),
            Self::Delayed { ms_max } => write!(f, "each is up to {ms_max} ms late, in order"),
            Self::Doubled { percent, ms_max } => {
                write!(f, "{percent} % come again up to {ms_max} ms later")
            }
            Self::Overtaken { percent: 100, ms_max } => {
                write!(f, "each is up to {ms_max} ms late, in any order")
            }
            Self::Overtaken { percent, ms_max } => {
                write!(f, "{percent} % are up to {ms_max} ms late and overtaken")
            }
            Self::Held { release: Release::InOrder } => f.write_str("all are held and then come in order"),
            Self::Held { release: Release::Reversed } => {
                f.write_str("all are held and then come in reverse order")
            }
            Self::Slowed { bytes_per_second } => {
                write!(f, "they share {bytes_per_second} bytes a second")
            }
            Self::Corrupted { percent } => write!(f, "{percent} % arrive with a wrong bit"),
            Self::Interrupted { ms } => write!(f, "all are lost every other {ms} ms"),
            Self::Late { ms } => write!(f, "each is {ms} ms late"),
            Self::Broken(Breakage { how: ConnectionFault::Hold, count: 1, .. }) => {
                f.write_str("the first is held with its connection")
            }
            Self::Broken(Breakage { how: ConnectionFault::Hold, every, count }) => {
                write!(f, "one in {every} is held with its connection, {count} times")
            }
            Self::Broken(Breakage { count: 1, .. }) => f.write_str("the first breaks its connection"),
            Self::Broken(Breakage { every, count, .. }) => {
                write!(f, "one in {every} breaks its connection, {count} times")
            }
        }
    }
}
