//! The kinds of anomalies of logs, under Jepsen's names.

use std::fmt;
use std::str::FromStr;

use crate::{AnomalyKind, plain};

/// A kind of anomaly. The order is that of reports: causes come before their symptoms.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Phenomenon {
    /// A result has the wrong type. Jepsen has no name for it.
    MalformedReply,
    /// A poll returned a message that nobody sent to that log. Jepsen has no name for it.
    Phantom,
    /// A poll returned a message whose send had failed.
    G1a,
    /// An offset has two messages.
    InconsistentOffsets,
    /// A message has two offsets.
    Duplicate,
    /// Polls read up to the offset of a committed message or beyond, but none returned it.
    LostWrite,
    /// The last polls returned nothing, although the log has more messages.
    Unseen,
    /// A transaction polled a message that it had sent itself.
    PrecommittedRead,
    /// A poll did not begin with the next message.
    PollSkip,
    /// Messages are missing between two that one operation polled.
    IntPollSkip,
    /// A poll began before the position of its consumer.
    NonmonotonicPoll,
    /// The offsets that one operation polled do not increase.
    IntNonmonotonicPoll,
    /// A later send of a process did not get a higher offset.
    NonmonotonicSend,
    /// The offsets of the messages that one transaction sent do not increase.
    IntNonmonotonicSend,
    /// Another message is between two that one transaction sent.
    IntSendSkip,
    /// A cycle of ww dependencies: the logs order the sends of some transactions in contradictory ways.
    G0,
    /// The order of the logs contradicts real time.
    G0Realtime,
    /// A cycle of wr dependencies, and of ww dependencies if [`Self::G0`] is forbidden.
    G1c,
    /// Such a cycle that also needs real time, as when a message is polled before it is sent.
    G1cRealtime,
    /// An offset is listed as committed although no client committed it. Jepsen has no name for it.
    UncommittedOffset,
    /// A watch was cancelled although no compaction had removed a revision that it needed. Jepsen has no name for it.
    UnexpectedCancel,
}

/// A name that is not one of a [`Phenomenon`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("unknown anomaly `{}`; there are {}", plain(.0), Phenomenon::names())]
pub struct UnknownPhenomenon(String);

impl Phenomenon {
    /// All kinds.
    pub const ALL: &[Self] = &[
        Self::MalformedReply,
        Self::Phantom,
        Self::G1a,
        Self::InconsistentOffsets,
        Self::Duplicate,
        Self::LostWrite,
        Self::Unseen,
        Self::PrecommittedRead,
        Self::PollSkip,
        Self::IntPollSkip,
        Self::NonmonotonicPoll,
        Self::IntNonmonotonicPoll,
        Self::NonmonotonicSend,
        Self::IntNonmonotonicSend,
        Self::IntSendSkip,
        Self::G0,
        Self::G0Realtime,
        Self::G1c,
        Self::G1cRealtime,
        Self::UncommittedOffset,
        Self::UnexpectedCancel,
    ];

    /// The name in files and reports.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::MalformedReply => "malformed-reply",
            Self::Phantom => "phantom",
            Self::G1a => "G1a",
            Self::InconsistentOffsets => "inconsistent-offsets",
            Self::Duplicate => "duplicate",
            Self::LostWrite => "lost-write",
            Self::Unseen => "unseen",
            Self::PrecommittedRead => "precommitted-read",
            Self::PollSkip => "poll-skip",
            Self::IntPollSkip => "int-poll-skip",
            Self::NonmonotonicPoll => "nonmonotonic-poll",
            Self::IntNonmonotonicPoll => "int-nonmonotonic-poll",
            Self::NonmonotonicSend => "nonmonotonic-send",
            Self::IntNonmonotonicSend => "int-nonmonotonic-send",
            Self::IntSendSkip => "int-send-skip",
            Self::G0 => "G0",
            Self::G0Realtime => "G0-realtime",
            Self::G1c => "G1c",
            Self::G1cRealtime => "G1c-realtime",
            Self::UncommittedOffset => "uncommitted-offset",
            Self::UnexpectedCancel => "unexpected-cancel",
        }
    }

    /// The nearest of the kinds that all checkers share.
    #[must_use]
    pub const fn kind(self) -> AnomalyKind {
        match self {
            Self::MalformedReply => AnomalyKind::MalformedReply,
            Self::Phantom => AnomalyKind::Phantom,
            Self::G1a => AnomalyKind::AbortedRead,
            Self::InconsistentOffsets | Self::G1cRealtime => AnomalyKind::NotLinearizable,
            Self::Duplicate => AnomalyKind::DuplicateAppend,
            Self::LostWrite => AnomalyKind::LostAppend,
            Self::Unseen => AnomalyKind::StaleRead,
            Self::NonmonotonicSend | Self::G0Realtime => AnomalyKind::Reordered,
            Self::IntSendSkip | Self::G0 => AnomalyKind::WriteCycle,
            Self::G1c => AnomalyKind::InformationCycle,
            Self::PrecommittedRead
            | Self::PollSkip
            | Self::IntPollSkip
            | Self::NonmonotonicPoll
            | Self::IntNonmonotonicPoll
            | Self::IntNonmonotonicSend
            | Self::UncommittedOffset
            | Self::UnexpectedCancel => AnomalyKind::BrokenRule,
        }
    }

    /// Whether it is legal unless [`Options::forbid`](super::Options::forbid) names it. Kafka does not isolate the sends of transactions.
    #[must_use]
    pub const fn is_allowed_by_default(self) -> bool {
        matches!(self, Self::IntSendSkip | Self::G0 | Self::G0Realtime)
    }

    fn names() -> String {
        Self::ALL.iter().map(|phenomenon| phenomenon.name()).collect::<Vec<_>>().join(", ")
    }
}

impl FromStr for Phenomenon {
    type Err = UnknownPhenomenon;

    fn from_str(name: &str) -> Result<Self, UnknownPhenomenon> {
        let known = Self::ALL.iter().copied().find(|phenomenon| phenomenon.name() == name);
        known.ok_or_else(|| UnknownPhenomenon(name.to_owned()))
    }
}

impl fmt::Display for Phenomenon {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}
