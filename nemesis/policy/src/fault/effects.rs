//! What each fault does to the nodes that it hits. The nemesis, the judges, the shrinker and the reports all ask this one table.

use super::{ClockFault, DiskFault, Fault, PacketFault, Reconfiguration, ResourceFault, Rollout, Shape};
use crate::action::Action;
use crate::disk::Failure;
use crate::limit::Limit;

/// What a fault does to each of its nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Effects {
    pub process: ProcessEffect,
    pub loss: DataLoss,
    pub answers: Answers,
}

/// What happens to the processes of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProcessEffect {
    Runs,
    /// One thread is stopped, and the others run.
    ThreadStalled,
    Paused,
    /// A correct program may exit. The node is started again only if its program has exited.
    MayExit,
    /// A correct program may exit or hang, so the node is killed and started again when the fault ends.
    RestartedAtEnd,
    /// The node is down from the beginning of the fault, and is started again at its end.
    Down,
}

/// The most that a node may lose of its files, the mildest loss first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum DataLoss {
    Nothing,
    Unsynced,
    /// The disk breaks its promises.
    Synced,
    /// The files stay corrupt, so a correct node may never serve again.
    Permanent,
}

/// Whether a correct node can answer while the fault lasts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Answers {
    /// The node answers, though perhaps late.
    Yes,
    /// The node answers, but some other nodes cannot reach it.
    IfReachable,
    /// The node answers requests that need no fsync, such as heartbeats.
    WithoutSync,
    No,
}

impl Fault {
    /// Whether the fault ends the processes of its nodes, and is not a task of the operator.
    pub const fn is_crash(self) -> bool {
        self.effects().is_down() && !self.family().is_of_operator()
    }

    pub const fn effects(self) -> Effects {
        use Answers::{IfReachable, No, WithoutSync, Yes};
        use DataLoss::{Nothing, Permanent, Synced, Unsynced};
        use DiskFault::{
            BitRot, DiskFull, FailedSync, FlippedBits, LyingSync, OldState, ReadOnly, SlowSync, StalledSync,
            Truncation,
        };
        use ProcessEffect::{Down, MayExit, Paused, RestartedAtEnd, Runs, ThreadStalled};

        let (process, loss, answers) = match self {
            Self::Partition(_) => (Runs, Nothing, IfReachable),
            Self::Packet(_) | Self::Connection(_) | Self::Clock(_) | Self::Action(_) => (Runs, Nothing, Yes),
            Self::Pause | Self::PauseOne | Self::Freeze => (Paused, Nothing, No),
            // The thread may hold a lock.
            Self::Stall(_) => (ThreadStalled, Nothing, No),
            Self::Kill | Self::KillOne | Self::KillExpendable | Self::KillLastCopy | Self::KillAll => {
                (Down, Nothing, No)
            }
            Self::Stop | Self::NewAddress | Self::Upgrade(_) => (Down, Nothing, No),
            Self::Power => (Down, Unsynced, No),
            // A server may exit when it is removed. The operator erases data only on nodes that have left, and logs each erasure.
            Self::Membership(_) => (MayExit, Nothing, Yes),
            Self::Disk(SlowSync) => (Runs, Nothing, Yes),
            Self::Disk(StalledSync) => (Runs, Nothing, WithoutSync),
            Self::Disk(FailedSync | DiskFull | ReadOnly) => (RestartedAtEnd, Unsynced, No),
            Self::Disk(LyingSync | FlippedBits | OldState | Truncation) => (RestartedAtEnd, Synced, No),
            Self::Disk(BitRot) => (RestartedAtEnd, Permanent, No),
            Self::Resource(ResourceFault::Cpu) => (Runs, Nothing, Yes),
            Self::Resource(ResourceFault::Descriptors) => (MayExit, Nothing, No),
            Self::Resource(ResourceFault::Memory) => (RestartedAtEnd, Nothing, No),
        };
        Effects { process, loss, answers }
    }
}

impl Effects {
    pub const NONE: Self =
        Self { process: ProcessEffect::Runs, loss: DataLoss::Nothing, answers: Answers::Yes };

    pub const fn is_down(self) -> bool {
        matches!(self.process, ProcessEffect::Down)
    }

    /// Whether no thread of the node runs.
    pub const fn stops_node(self) -> bool {
        matches!(self.process, ProcessEffect::Paused | ProcessEffect::Down)
    }

    /// Whether the node is started again at the end of the fault.
    pub const fn restarts_node(self) -> bool {
        matches!(self.process, ProcessEffect::RestartedAtEnd | ProcessEffect::Down)
    }

    /// Whether the end of a program is no failure of the system.
    pub const fn may_end_programs(self) -> bool {
        self.restarts_node() || matches!(self.process, ProcessEffect::MayExit)
    }

    pub const fn ends_with_power_loss(self) -> bool {
        matches!(self.process, ProcessEffect::RestartedAtEnd) && !matches!(self.loss, DataLoss::Nothing)
    }
}

impl Action {
    /// The effects of the faults that lead to this action.
    pub const fn effects(&self) -> Effects {
        let fault = match self {
            Self::Cut(_) => Fault::Partition(Shape::One),
            Self::Pause(_) => Fault::Pause,
            Self::Freeze { .. } => Fault::Freeze,
            Self::Kill(_) => Fault::Kill,
            Self::Stop(_) => Fault::Stop,
            Self::NewAddress(_) => Fault::NewAddress,
            Self::LosePower { .. } => Fault::Power,
            Self::FailDisk { failure, .. } => failure.fault(),
            Self::SetClock { .. } => Fault::Clock(ClockFault::Skew),
            Self::Limit { limit, .. } => limit.fault(),
            Self::Disturb(_) => Fault::Packet(PacketFault::Loss),
            Self::Change(_) | Self::Rejoin { .. } => Fault::Membership(Reconfiguration::Replace),
            Self::Run { name, .. } => Fault::Action(Some(*name)),
            Self::Install { .. } => Fault::Upgrade(Rollout::Rolling),
            Self::Stall { site, .. } => Fault::Stall(*site),
        };
        fault.effects()
    }
}

impl Failure {
    pub(crate) const fn fault(self) -> Fault {
        Fault::Disk(match self {
            Self::SlowSync { .. } => DiskFault::SlowSync,
            Self::StalledSync => DiskFault::StalledSync,
            Self::FailedSync => DiskFault::FailedSync,
            Self::LyingSync => DiskFault::LyingSync,
            Self::Full => DiskFault::DiskFull,
            Self::ReadOnly => DiskFault::ReadOnly,
            Self::FlippedBits { .. } => DiskFault::FlippedBits,
            Self::OldState => DiskFault::OldState,
            Self::Truncation { .. } => DiskFault::Truncation,
            Self::BitRot { .. } => DiskFault::BitRot,
        })
    }
}

impl Limit {
    pub(crate) const fn fault(self) -> Fault {
        Fault::Resource(match self {
            Self::Processor { .. } => ResourceFault::Cpu,
            Self::Memory { .. } => ResourceFault::Memory,
            Self::Descriptors { .. } => ResourceFault::Descriptors,
        })
    }
}
