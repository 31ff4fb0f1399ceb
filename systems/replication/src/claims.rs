//! What a system promises, which faults it survives, and what it needs for that. Plain data, for people and for the judge of a run.
//!
//! A broken promise is a violation under any fault. A system may be silent during a fault that it does not claim to serve through, and for
//! ever after a fault that it does not claim to survive.

use std::time::Duration;

use Unavailability::{ForEver, UntilHealed};
use strum::Display;

use crate::quorum;
use crate::reads::ReadPath;

/// The claims of one system.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Claims {
    /// The system's short name.
    pub system: &'static str,
    /// What it is, in one line.
    pub summary: &'static str,
    /// What holds under all faults.
    pub promises: &'static [Promise],
    /// The faults during which it serves, or after which it serves again.
    pub survives: &'static [Survival],
    /// When it may be silent.
    pub unavailable: &'static [Unavailability],
    /// The ways it can answer reads, the default first; empty when there is only one.
    pub reads: &'static [ReadPath],
    /// What its nodes keep on disk.
    pub disk: &'static [DiskNeed],
    /// Minimum number of replicas.
    pub servers_min: usize,
    pub spares: Spares,
    /// Default number of replicas.
    pub servers_default: usize,
    /// After the last fault it answers again within this time.
    pub recovers_within: Duration,
}

/// How many replicas may fail.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Spares {
    /// All but one, if they fail one after another.
    AllButOne,
    /// Fewer than half.
    Minority,
    /// A minority of those that earlier failures have left.
    MinorityOfTheRest,
    /// This number, whatever the size of the cluster.
    Exactly(usize),
}

/// A promise about answers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Display)]
pub enum Promise {
    /// Every operation seems to take effect at one moment between its call and its return.
    #[strum(to_string = "answers are linearizable")]
    Linearizable,
    /// An answered operation took effect exactly once, an unanswered one at most once.
    #[strum(to_string = "an answered operation took effect exactly once, any other at most once")]
    ExactlyOnce,
}

/// A kind of fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Display)]
pub enum FaultKind {
    /// Messages are lost, late, doubled or out of order.
    #[strum(to_string = "packet faults")]
    Packets,
    /// Some nodes cannot reach some others, in one direction or both.
    #[strum(to_string = "partitions")]
    Partition,
    /// Nodes stop and continue later.
    #[strum(to_string = "pauses")]
    Pause,
    /// Nodes die and restart with what was durable.
    #[strum(to_string = "kills")]
    Kill,
    /// The disks of nodes are slow, full or read-only, fail to sync, or give back wrong bits.
    #[strum(to_string = "disk faults")]
    Disk,
    /// The members of the group change while it works.
    #[strum(to_string = "changes of members")]
    Membership,
}

/// How far a system survives a fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Survival {
    pub fault: FaultKind,
    /// How severe the fault may be, in words.
    pub extent: &'static str,
}

/// A situation in which a system may be silent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unavailability {
    /// It answers again when the fault is healed.
    UntilHealed(&'static str),
    /// The data is lost, and an answer would be wrong.
    ForEver(&'static str),
}

/// The data that nodes of one kind need on disk after a restart.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DiskNeed {
    pub nodes: &'static str,
    /// What they keep; `None` for nothing.
    pub keeps: Option<&'static str>,
}

/// The claims about locks, which are the same for all systems here.
const LOCKS: [&str; 2] = [
    "locks: the lock of a dead client stays taken",
    "locks with --lease: another client takes the lock over; both may then use it, and the resource has to refuse the smaller fence",
];

impl Spares {
    /// How many of `servers` may fail.
    pub const fn of(self, servers: usize) -> usize {
        match self {
            Self::AllButOne => servers.saturating_sub(1),
            Self::Minority | Self::MinorityOfTheRest => quorum::missing_max(servers),
            Self::Exactly(spares) => spares,
        }
    }
}

impl Claims {
    /// Whether it survives `fault` to some extent.
    pub fn survives(&self, fault: FaultKind) -> bool {
        self.survives.iter().any(|survival| survival.fault == fault)
    }

    /// The number of servers that suffice for an answer if they run, are not paused, and reach each other and the clients. `None` if no
    /// number suffices.
    pub const fn enough(&self, servers: usize) -> Option<usize> {
        match self.spares {
            Spares::AllButOne | Spares::MinorityOfTheRest => None,
            Spares::Minority => Some(quorum::majority(servers)),
            Spares::Exactly(spares) => Some(servers.saturating_sub(spares)),
        }
    }

    /// The claims as sentences, for people.
    pub fn sentences(&self) -> impl Iterator<Item = String> {
        let promises = self.promises.iter().map(|promise| format!("promises: {promise}"));
        let survives =
            self.survives.iter().map(|Survival { fault, extent }| format!("survives {fault}: {extent}"));
        let silent = self.unavailable.iter().map(|silence| match silence {
            UntilHealed(when) => format!("does not answer until healed when {when}"),
            ForEver(when) => format!("never answers again when {when}"),
        });
        let disk = self
            .disk
            .iter()
            .map(|need| format!("on disk, {}: {}", need.nodes, need.keeps.unwrap_or("nothing")));
        let reads = self.reads.iter().map(|path| format!("answers reads with --reads {path}"));
        let locks = LOCKS.into_iter().map(str::to_owned);
        promises.chain(survives).chain(silent).chain(disk).chain(reads).chain(locks)
    }
}
