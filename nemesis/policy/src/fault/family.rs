//! The families of faults.

use std::fmt;

use strum::{EnumMessage, EnumString, IntoStaticStr, VariantArray};

use super::Phase;
use crate::UnknownName;

/// A kind of fault. Random schedules draw its faults together.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    VariantArray,
    IntoStaticStr,
    EnumString,
    EnumMessage,
)]
#[strum(serialize_all = "kebab-case")]
pub enum FaultFamily {
    /// Links drop all packets, in every shape below.
    Partition,
    /// Nodes are stopped and resumed, before or after a failure detector notices.
    Pause,
    /// Nodes are killed and started again.
    Kill,
    /// Messages are lost, delayed, duplicated, reordered or held, in every way below.
    Packet,
    /// The members of the group change while it serves clients, in every way below.
    Membership,
    /// Nodes lose power: they are killed, and lose some or all of what they had not synced.
    Power,
    /// The disks of nodes are slow, full or broken, in most ways below.
    Disk,
    /// The wall clocks of nodes are skewed, jump or drift, in every way below.
    Clock,
    /// Nodes are short of CPU time, memory or file descriptors, in every way below.
    Resource,
    /// A node runs one of the actions of its manifest, such as a compaction or a backup.
    Action,
    /// Nodes are restarted with another version.
    Upgrade,
    /// One thread of a simulated process stands still in the middle of its code, while the others go on.
    Stall,
    /// Single connections break while their hosts run, in every way below.
    Connection,
}

impl FaultFamily {
    /// Every family.
    pub const ALL: &'static [Self] = Self::VARIANTS;

    /// `partition`.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Reads a name such as `partition`.
    pub fn parse(name: &str) -> Result<Self, UnknownName> {
        let known = Self::ALL.iter().map(|family| family.name());
        name.parse().map_err(|_| UnknownName::new("family of faults", name, known))
    }

    /// Whether only a system with a manifest can get its faults.
    pub const fn needs_manifest(self) -> bool {
        matches!(self, Self::Action | Self::Upgrade | Self::Stall)
    }

    /// Whether its faults are what an operator does on purpose.
    pub const fn is_of_operator(self) -> bool {
        matches!(self, Self::Membership | Self::Action | Self::Upgrade)
    }

    /// The name of this event in the journal.
    pub const fn event(self, phase: Phase) -> &'static str {
        match (self, phase) {
            (Self::Partition, Phase::Begin) => "start-partition",
            (Self::Partition, Phase::End) => "stop-partition",
            (Self::Pause, Phase::Begin) => "pause",
            (Self::Pause, Phase::End) => "resume",
            (Self::Kill, Phase::Begin) => "kill",
            (Self::Kill, Phase::End) => "start",
            (Self::Packet, Phase::Begin) => "start-packet",
            (Self::Packet, Phase::End) => "stop-packet",
            (Self::Membership, Phase::Begin) => "change-members",
            (Self::Membership, Phase::End) => "restore-members",
            (Self::Power, Phase::Begin) => "lose-power",
            (Self::Power, Phase::End) => "restore-power",
            (Self::Disk, Phase::Begin) => "start-disk",
            (Self::Disk, Phase::End) => "stop-disk",
            (Self::Clock, Phase::Begin) => "set-clock",
            (Self::Clock, Phase::End) => "reset-clock",
            (Self::Resource, Phase::Begin) => "limit",
            (Self::Resource, Phase::End) => "lift-limit",
            (Self::Action, Phase::Begin) => "start-action",
            (Self::Action, Phase::End) => "stop-action",
            (Self::Upgrade, Phase::Begin) => "start-upgrade",
            (Self::Upgrade, Phase::End) => "stop-upgrade",
            (Self::Stall, Phase::Begin) => "start-stall",
            (Self::Stall, Phase::End) => "stop-stall",
            (Self::Connection, Phase::Begin) => "start-connection",
            (Self::Connection, Phase::End) => "stop-connection",
        }
    }
}

impl fmt::Display for FaultFamily {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}
