//! The version of the generators. A recorded case names its version, so that it draws the same operations in every later build.

use nemesis_policy::{DiskModel, FileSystem};
use serde::{Deserialize, Serialize};

/// Which operations a seed draws.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "u32")]
pub struct GeneratorVersion(u32);

/// A version that this build does not have.
#[derive(Debug, thiserror::Error)]
#[error("generator {0} is unknown; this program has the generators 1 to {max}", max = GeneratorVersion::CURRENT.0)]
pub struct UnknownVersion(u32);

impl GeneratorVersion {
    /// The version of cases that name none.
    pub const FIRST: Self = Self(1);

    /// Some compare-and-sets are meant to be refused, and a client asks on purpose for a lock that another one holds.
    pub const PROVOKES_CONFLICTS: Self = Self(2);

    /// An invocation has a later time than the completions before it, also if no virtual time has passed.
    pub const ORDERS_TIES: Self = Self(3);

    /// Every key is read before a fault destroys the last copy of the data. The power losses of processes drop all unsynced data, until
    /// one has dropped some.
    pub const READS_BEFORE_DATA_LOSS: Self = Self(4);

    /// Simulated Go programs see two CPUs in most seeds, and JVMs load the agent that stalls their threads.
    pub const STALLS: Self = Self(5);

    /// In a fault whose nodes keep their roles, so does the node at which it waits for an event.
    pub const RENAMES_TRIGGERS: Self = Self(6);

    /// The final checks await eventual consistency, the events of open watches and the expiry of every lease. A run without an upgrade has
    /// the new version. Simulated programs can open every file of `/proc`, and can time a loop.
    pub const AWAITS_OUTCOMES: Self = Self(7);

    /// A power loss is one that ext4, XFS or btrfs can produce, and a client program that exceeds its timeout is watched.
    /// Simulated Go programs see two CPUs only in runs with stalls. A branch can branch again.
    /// Earlier power losses are those of `posix`, except that a sync also persists the renames of the directories above the file, and
    /// that no moved file has both names.
    pub const LINUX_LOSSES: Self = Self(8);

    /// Simulated programs look for their files, set common socket options and write to blocking sockets without a stop. A slow or stalled
    /// sync counts only if it has delayed a sync.
    pub const FEWER_STOPS: Self = Self(9);

    /// A client that is refused moves on to another node, and a cluster that does not recover is waited for once. No drawn fault
    /// destroys the last copy of data in memory.
    pub const FOLLOWS_LEADERS: Self = Self(10);

    /// Virtual time jumps over a loop that makes no progress, and the usual calls of a new connection do not stop.
    pub const SKIPS_IDLE_LOOPS: Self = Self(11);

    /// A thin load asks a system that is down often enough to time its recovery. Simulated TCP gives up, and a pause interrupts
    /// calls, as on Linux. A short append can leave zeros, and a rewritten file can have its old bytes with its new length.
    /// In earlier simulations, a partition loses no reset or close, a one-way cut fills no window, and every read at the end of a stream
    /// is simulated.
    pub const TIMES_RECOVERY: Self = Self(12);

    /// The version of new cases.
    pub const CURRENT: Self = Self::TIMES_RECOVERY;

    /// Whether it tries to reach the situations that its workload needs. Earlier cases also do not say whether they were shrunk.
    pub(crate) fn seeks_coverage(self) -> bool {
        Self::PROVOKES_CONFLICTS <= self
    }

    pub(crate) fn orders_ties(self) -> bool {
        Self::ORDERS_TIES <= self
    }

    pub(crate) fn reads_before_data_loss(self) -> bool {
        Self::READS_BEFORE_DATA_LOSS <= self
    }

    pub(crate) fn drops_unsynced_data_first(self) -> bool {
        Self::READS_BEFORE_DATA_LOSS <= self
    }

    pub(crate) fn renames_triggers(self) -> bool {
        Self::RENAMES_TRIGGERS <= self
    }

    pub(crate) fn awaits_outcomes(self) -> bool {
        Self::AWAITS_OUTCOMES <= self
    }

    pub(crate) fn skips_old_version(self) -> bool {
        Self::AWAITS_OUTCOMES <= self
    }

    pub(crate) fn awaits_redelivery(self) -> bool {
        Self::LINUX_LOSSES <= self
    }

    pub(crate) fn watches_hung_clients(self) -> bool {
        Self::LINUX_LOSSES <= self
    }

    pub(crate) fn branches_twice(self) -> bool {
        Self::LINUX_LOSSES <= self
    }

    pub(crate) fn counts_delayed_syncs(self) -> bool {
        Self::FEWER_STOPS <= self
    }

    pub(crate) fn follows_leaders(self) -> bool {
        Self::FOLLOWS_LEADERS <= self
    }

    pub(crate) fn times_recovery(self) -> bool {
        Self::TIMES_RECOVERY <= self
    }

    /// The model of the disks, with the `file_system` that the schedule names.
    pub(crate) fn disk_model(self, file_system: Option<FileSystem>) -> DiskModel {
        let chosen = file_system.unwrap_or(FileSystem::Linux);
        if Self::TIMES_RECOVERY <= self {
            DiskModel::Of(chosen)
        } else if Self::LINUX_LOSSES <= self || file_system.is_some() {
            DiskModel::WithoutPartialResizes(chosen)
        } else {
            DiskModel::Original
        }
    }

    pub(crate) const fn first() -> Self {
        Self::FIRST
    }

    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes references")]
    pub(crate) fn is_first(&self) -> bool {
        *self == Self::FIRST
    }
}

impl TryFrom<u32> for GeneratorVersion {
    type Error = UnknownVersion;

    fn try_from(number: u32) -> Result<Self, UnknownVersion> {
        let is_known = (Self::FIRST.0..=Self::CURRENT.0).contains(&number);
        if is_known { Ok(Self(number)) } else { Err(UnknownVersion(number)) }
    }
}
