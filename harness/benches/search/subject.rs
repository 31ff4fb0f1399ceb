//! The systems of the benchmark.

use std::path::Path;

use buggy_raft::Bug;

use crate::built_in::{self, Flaw};

/// The bugs of the Raft server with which the scenarios of the nemesis were tuned. With the other bugs they were only measured.
const TUNED: [Bug; 10] = [
    Bug::VoteNotPersisted,
    Bug::VoteByLength,
    Bug::AckBeforeSync,
    Bug::ReadWithoutQuorum,
    Bug::StaleVote,
    Bug::CommitOldTerm,
    Bug::DuplicateVote,
    Bug::VoteResetInTerm,
    Bug::AlwaysTruncate,
    Bug::StaleAck,
];

/// A server, with a bug or without.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Subject {
    Raft(Option<Bug>),
    /// The correct Raft server, with changes of members and upgrades.
    OperatedRaft,
    BuiltIn(Flaw),
}

/// The parts of the table.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Group {
    Correct,
    Tuned,
    HeldOut,
    BuiltIn,
}

impl Subject {
    /// In the order of their groups.
    pub(crate) fn all() -> Vec<Self> {
        let raft = [None].into_iter().chain(Bug::ALL.iter().copied().map(Some)).map(Self::Raft);
        let mut all: Vec<Self> = raft
            .chain([Self::OperatedRaft])
            .chain(built_in::flaws().into_iter().map(Self::BuiltIn))
            .collect();
        all.sort_by_key(|subject| subject.group());
        all
    }

    pub(crate) fn name(self) -> String {
        match self {
            Self::Raft(None) => "raft-correct".to_owned(),
            Self::OperatedRaft => "raft-correct-operated".to_owned(),
            Self::Raft(Some(bug)) => format!("raft-{bug}"),
            Self::BuiltIn(flaw) => flaw.name.to_owned(),
        }
    }

    pub(crate) fn group(self) -> Group {
        match self {
            Self::Raft(None) | Self::OperatedRaft => Group::Correct,
            Self::Raft(Some(bug)) if TUNED.contains(&bug) => Group::Tuned,
            Self::Raft(Some(_)) => Group::HeldOut,
            Self::BuiltIn(_) => Group::BuiltIn,
        }
    }

    /// `benchmark` is the path of this program.
    pub(crate) fn manifest(self, benchmark: &Path, tribunal: &Path) -> String {
        match self {
            Self::Raft(bug) => buggy_raft::manifest(benchmark, bug),
            Self::OperatedRaft => buggy_raft::operated_manifest(benchmark, None),
            Self::BuiltIn(flaw) => built_in::manifest(benchmark, tribunal, flaw),
        }
    }
}

impl Group {
    pub(crate) const fn title(self) -> &'static str {
        match self {
            Self::Correct => "Raft without a bug",
            Self::Tuned => "Raft, used for tuning",
            Self::HeldOut => "Raft, held out",
            Self::BuiltIn => "vr and paxos, held out",
        }
    }
}
