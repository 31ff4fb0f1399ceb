//! The phenomena that isolation levels forbid. The names that start with G are Adya's.

use std::fmt;

/// A kind of anomaly.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Phenomenon {
    /// An element that nobody appended, or a value that was never written.
    Phantom,
    /// A list contains an element twice.
    Duplicate,
    /// Aborted read: a read of a write whose transaction aborted.
    G1a,
    /// Intermediate read: a read of a version that its writer later overwrote.
    G1b,
    /// A transaction read what it wrote only later.
    FutureRead,
    /// Two reads of a list of which neither is a prefix of the other.
    IncompatibleOrder,
    /// A cycle of ww edges.
    G0,
    /// A cycle of ww and wr edges.
    G1c,
    /// A transaction read an old version after it had read something newer.
    Nonmonotonic,
    /// A transaction read two different versions of one key.
    Internal,
    /// A transaction saw one write of another one and not the others.
    Fractured,
    /// A transaction saw a write, but not its causal predecessors.
    Causal,
    /// Two transactions read the same version and replaced it.
    LostUpdate,
    /// A cycle with exactly one rw edge: read skew.
    GSingle,
    /// A cycle with several rw edges, no two of them adjacent.
    GNonadjacent,
    /// A cycle with two adjacent rw edges: write skew.
    G2Item,
    /// A transaction did not see its own write. Adya's model has no such history, at any level.
    MissedOwnWrite,
}

/// The edges that a cycle may use besides ww, wr and rw.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reach {
    /// None.
    Data,
    /// Session order.
    Sessions,
    /// Session order and real-time order.
    Time,
}

impl Phenomenon {
    /// The name that Elle uses, where it has one.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Phantom => "phantom",
            Self::Duplicate => "duplicate-elements",
            Self::G1a => "G1a",
            Self::G1b => "G1b",
            Self::FutureRead => "future-read",
            Self::IncompatibleOrder => "incompatible-order",
            Self::G0 => "G0",
            Self::G1c => "G1c",
            Self::Nonmonotonic => "nonmonotonic-read",
            Self::Internal | Self::MissedOwnWrite => "internal",
            Self::Fractured => "fractured-read",
            Self::Causal => "causal-violation",
            Self::LostUpdate => "lost-update",
            Self::GSingle => "G-single",
            Self::GNonadjacent => "G-nonadjacent",
            Self::G2Item => "G2-item",
        }
    }

    /// What it is, for people who do not know the name.
    #[must_use]
    pub const fn meaning(self) -> &'static str {
        match self {
            Self::Phantom => "a read returned something that nobody had written",
            Self::Duplicate => "an element is twice in a list",
            Self::G1a => "a transaction read what another one had rolled back",
            Self::G1b => "a transaction read what another one was still changing",
            Self::FutureRead => "a transaction read what it wrote only later",
            Self::IncompatibleOrder => "two reads contradict each other about the order of the elements",
            Self::G0 => "writes of transactions are interleaved",
            Self::G1c => "transactions read from each other in a cycle",
            Self::Nonmonotonic => "a transaction read an old version after it had read something newer",
            Self::Internal => "a transaction saw two different states",
            Self::MissedOwnWrite => "a transaction did not see its own write",
            Self::Fractured => "a transaction saw only some writes of another one",
            Self::Causal => "a transaction saw a write but not its causal predecessors",
            Self::LostUpdate => "two transactions read the same version, and both replaced it",
            Self::GSingle => "read skew: a transaction saw one write and missed an earlier one",
            Self::GNonadjacent => "a long fork: transactions saw writes in different orders",
            Self::G2Item => "write skew: transactions missed each other's writes",
        }
    }
}

impl fmt::Display for Phenomenon {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl Reach {
    /// What Elle adds to the names of cycles.
    #[must_use]
    pub const fn suffix(self) -> &'static str {
        match self {
            Self::Data => "",
            Self::Sessions => "-process",
            Self::Time => "-realtime",
        }
    }
}
