//! The bugs. Section numbers are those of "In Search of an Understandable Consensus Algorithm (Extended Version)" by Ongaro and
//! Ousterhout. "The guide" is Gjengset's "Students' Guide to Raft", and "the thesis" is Ongaro's.

use strum::{Display, EnumString, IntoStaticStr, VariantArray};

/// One rule of Raft that a server breaks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Display, EnumString, IntoStaticStr, VariantArray)]
#[strum(serialize_all = "kebab-case")]
pub enum Bug {
    /// A restarted node has forgotten its vote (figure 2).
    VoteNotPersisted,
    /// A restarted node takes its term from its last entry, and has forgotten its vote (figure 2).
    TermNotPersisted,
    /// A voter compares only the lengths of the logs (5.4.1).
    VoteByLength,
    /// A voter compares only the terms of the last entries (5.4.1).
    VoteByTerm,
    /// Entries are acknowledged before they are synced, which happens up to 100 ms later (figure 2).
    AckBeforeSync,
    /// A node that hears from the leader of its term forgets its vote in that term (5.2).
    VoteResetInTerm,
    /// A leader answers reads without confirming that it still leads (8).
    ReadWithoutQuorum,
    /// A new leader answers reads before it has committed an entry of its term (8).
    ReadBeforeCommit,
    /// A candidate counts votes of earlier terms (the guide: term confusion).
    StaleVote,
    /// A leader accepts acknowledgements of earlier terms (the guide: term confusion).
    StaleAck,
    /// A leader commits entries of earlier terms by counting their replicas (5.4.2, figure 8).
    CommitOldTerm,
    /// A follower commits entries that it has not compared with the leader's (the guide: the minimum in step 5).
    CommitUnmatched,
    /// A candidate counts a repeated vote twice (5.2).
    DuplicateVote,
    /// A follower truncates its log behind every request, also an outdated one (the guide: step 3).
    AlwaysTruncate,
    /// A leader confirms a change of members, and accepts the next one, before it is committed (the thesis, 4.1).
    OverlappingChanges,
    /// A node that rejoins with an empty disk keeps its id, so it votes in its former groups without their entries (the thesis, 3.8).
    VoteAfterWipe,
    /// The new version writes an argument only to a field that the old version drops.
    DroppedField,
}

impl Bug {
    /// Every bug.
    pub const ALL: &'static [Self] = Self::VARIANTS;

    /// The smallest cluster in which it can do harm.
    pub const fn nodes(self) -> usize {
        if matches!(self, Self::StaleAck | Self::DuplicateVote) { 5 } else { 3 }
    }

    /// Whether it is harmless unless the members or the versions change.
    pub const fn needs_operator(self) -> bool {
        matches!(self, Self::OverlappingChanges | Self::VoteAfterWipe | Self::DroppedField)
    }

    /// Whether it is harmless unless messages are repeated or reordered. Such a server uses UDP.
    pub(crate) const fn needs_datagrams(self) -> bool {
        matches!(self, Self::StaleAck | Self::DuplicateVote | Self::AlwaysTruncate)
    }

    /// Whether the no-op with which a leader begins its term would hide it. Such a server appends a no-op only when a read needs one.
    pub(crate) const fn is_hidden_by_no_op(self) -> bool {
        matches!(self, Self::CommitOldTerm | Self::VoteResetInTerm)
    }
}
