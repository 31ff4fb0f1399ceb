//! The families of faults, and the faults of each.
//!
//! A [`Fault`] says what is done, its [`Target`] to which nodes. To add one, add a variant with its sentence and its row of [`Spec`] to the
//! file of its family: its name, `tribunal list nemeses`, schedule files and random schedules follow from these.

use std::fmt;
use std::str::FromStr;

use strum::{EnumMessage, IntoStaticStr, VariantArray};

use self::spec::Spec;
use crate::action::Plan;
use crate::roster::Roster;
use crate::target::{ChoiceContext, Target};
use crate::trigger::Visibility;
use crate::unknown_name::UnknownName;

mod clock;
mod disk;
mod membership;
mod packet;
mod partition;
mod process;
mod resource;
mod spec;

pub use clock::ClockFault;
pub use disk::DiskFault;
pub use membership::Reconfiguration;
pub use packet::PacketFault;
pub use partition::Shape;
pub use resource::ResourceFault;

/// A kind of fault. Random schedules draw its faults together.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, VariantArray, IntoStaticStr, EnumMessage,
)]
#[strum(serialize_all = "kebab-case")]
pub enum Family {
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
    /// Nodes lose power: they are killed, and lose everything that they had not synced.
    Power,
    /// The disks of nodes are slow, full or broken, in most ways below.
    Disk,
    /// The wall clocks of nodes are skewed, jump or drift, in every way below.
    Clock,
    /// Nodes are short of CPU time, memory or file descriptors, in every way below.
    Resource,
}

/// What is done to the target.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Fault {
    Partition(Shape),
    Pause,
    /// One random node of the target is paused.
    PauseOne,
    /// The hosts of the target freeze: nodes are paused, and their network drops all packets.
    Freeze,
    /// The target is killed, except for a node with the last copy of the data.
    Kill,
    /// One random node of the target is killed, except for one with the last copy of the data.
    KillOne,
    /// One node of the target is killed, if the system claims that it can lose it. `kill` of older schedule files means this.
    KillExpendable,
    /// The target is killed, even if it holds the last copy of the data.
    KillLastCopy,
    /// All replicas are killed at once, even if the data is lost permanently.
    KillAll,
    /// The target gets SIGTERM, except for a node with the last copy of the data.
    Stop,
    Packet(PacketFault),
    Membership(Reconfiguration),
    /// The target loses power, except for a node with the last copy of the data.
    Power,
    Disk(DiskFault),
    Clock(ClockFault),
    Resource(ResourceFault),
}

/// The beginning or the end of a fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Phase {
    Begin,
    End,
}

/// A target that a fault cannot be applied to.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{fault} {requirement}")]
pub struct UnfitTarget {
    fault: Fault,
    requirement: String,
}

/// Something that a world cannot do.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Unsupported {
    #[error("{0} exists only in the simulated world")]
    Fault(Fault),
    #[error("the event for which it waits does not exist there")]
    Trigger,
}

impl Family {
    /// Every family.
    pub const ALL: &'static [Self] = Self::VARIANTS;

    /// `partition`.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Whether `all` means this family, too. Later families do not belong to it, so that old seeds draw the same faults.
    pub const fn is_in_all(self) -> bool {
        match self {
            Self::Partition | Self::Pause | Self::Kill | Self::Packet | Self::Membership => true,
            Self::Power | Self::Disk | Self::Clock | Self::Resource => false,
        }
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
        }
    }
}

impl Fault {
    /// Every fault.
    pub fn all() -> Vec<Self> {
        let partitions = Shape::VARIANTS.iter().copied().map(Self::Partition);
        let packets = PacketFault::VARIANTS.iter().copied().map(Self::Packet);
        let changes = Reconfiguration::VARIANTS.iter().copied().map(Self::Membership);
        let processes = [
            Self::Pause,
            Self::PauseOne,
            Self::Freeze,
            Self::Kill,
            Self::KillOne,
            Self::KillExpendable,
            Self::KillLastCopy,
            Self::KillAll,
            Self::Stop,
        ];
        let disks = DiskFault::VARIANTS.iter().copied().map(Self::Disk);
        let clocks = ClockFault::VARIANTS.iter().copied().map(Self::Clock);
        let resources = ResourceFault::VARIANTS.iter().copied().map(Self::Resource);
        let machines = [Self::Power].into_iter().chain(disks).chain(clocks).chain(resources);
        partitions.chain(processes).chain(packets).chain(changes).chain(machines).collect()
    }

    /// The family it belongs to.
    pub const fn family(self) -> Family {
        match self {
            Self::Partition(_) => Family::Partition,
            Self::Pause | Self::PauseOne | Self::Freeze => Family::Pause,
            Self::Kill
            | Self::KillOne
            | Self::KillExpendable
            | Self::KillLastCopy
            | Self::KillAll
            | Self::Stop => Family::Kill,
            Self::Packet(_) => Family::Packet,
            Self::Membership(_) => Family::Membership,
            Self::Power => Family::Power,
            Self::Disk(_) => Family::Disk,
            Self::Clock(_) => Family::Clock,
            Self::Resource(_) => Family::Resource,
        }
    }

    /// Its name within the family; [`fmt::Display`] says both.
    pub fn name(self) -> &'static str {
        match self {
            Self::Partition(shape) => shape.into(),
            Self::Pause => "pause",
            Self::PauseOne => "pause.one",
            Self::Freeze => "freeze",
            Self::Kill => "kill",
            Self::KillOne => "kill.one",
            Self::KillExpendable => "kill-expendable",
            Self::KillLastCopy => "kill-last-copy",
            Self::KillAll => "kill-all",
            Self::Stop => "stop",
            Self::Packet(fault) => fault.into(),
            Self::Membership(reconfiguration) => reconfiguration.into(),
            Self::Power => "power",
            Self::Disk(fault) => fault.into(),
            Self::Clock(fault) => fault.into(),
            Self::Resource(fault) => fault.into(),
        }
    }

    /// Whether it leaves at least one copy of the data.
    pub(crate) fn is_survivable(self) -> bool {
        !matches!(self, Self::KillLastCopy | Self::KillAll)
    }

    /// What it does, in one sentence.
    pub(crate) fn about(self) -> &'static str {
        let sentence = match self {
            Self::Partition(shape) => shape.get_documentation(),
            Self::Packet(fault) => fault.get_documentation(),
            Self::Membership(reconfiguration) => reconfiguration.get_documentation(),
            Self::Disk(fault) => fault.get_documentation(),
            Self::Clock(fault) => fault.get_documentation(),
            Self::Resource(fault) => fault.get_documentation(),
            Self::Power
            | Self::Pause
            | Self::PauseOne
            | Self::Freeze
            | Self::Kill
            | Self::KillOne
            | Self::KillExpendable
            | Self::KillLastCopy
            | Self::KillAll
            | Self::Stop => self.family().get_documentation(),
        };
        sentence.expect("every fault has a sentence")
    }

    /// Its row: the targets it takes and the nodes it needs.
    pub(crate) fn spec(self) -> Spec {
        match self {
            Self::Partition(shape) => shape.spec(),
            Self::Pause => process::PAUSE,
            Self::PauseOne => process::PAUSE_ONE,
            Self::Freeze => process::FREEZE,
            Self::Kill => process::KILL,
            Self::KillOne => process::KILL_ONE,
            Self::KillExpendable => process::KILL_EXPENDABLE,
            Self::KillLastCopy => process::KILL_LAST_COPY,
            Self::KillAll => process::KILL_ALL,
            Self::Stop => process::STOP,
            Self::Packet(fault) => fault.spec(),
            Self::Membership(reconfiguration) => reconfiguration.spec(),
            Self::Power => process::POWER,
            Self::Disk(fault) => fault.spec(),
            Self::Clock(_) => ClockFault::SPEC,
            Self::Resource(fault) => fault.spec(),
        }
    }

    /// What to do to `target` now.
    pub(crate) fn plan(self, target: &Target, now: &mut ChoiceContext<'_>) -> Result<Plan, String> {
        match self {
            Self::Partition(shape) => shape.plan(target, now),
            Self::Pause => process::pause(target, now),
            Self::PauseOne => process::pause_one(target, now),
            Self::Freeze => process::freeze(target, now),
            Self::Kill => process::kill(target, now),
            Self::KillOne => process::kill_one(target, now),
            Self::KillExpendable => process::kill_expendable(target, now),
            Self::Stop => process::stop(target, now),
            Self::KillLastCopy | Self::KillAll => process::kill_without_sparing(target, now),
            Self::Packet(fault) => fault.plan(target, now),
            Self::Membership(reconfiguration) => reconfiguration.plan(target, now),
            Self::Power => process::lose_power(target, now),
            Self::Disk(fault) => fault.plan(target, now),
            Self::Clock(fault) => fault.plan(target, now),
            Self::Resource(fault) => fault.plan(target, now),
        }
    }

    /// Whether the fault can be done to `target` in a system of these nodes.
    pub fn fits(self, target: &Target, roster: &Roster) -> Result<(), UnfitTarget> {
        self.spec().fits(target, roster).map_err(|requirement| UnfitTarget { fault: self, requirement })
    }

    /// Whether random schedules of its family draw it in a world with this `visibility`.
    pub(crate) fn is_usual_at(self, visibility: Visibility) -> bool {
        match self {
            Self::Packet(fault) => fault.is_usual_at(visibility),
            Self::Disk(fault) => fault.is_usual_at(visibility),
            _ => true,
        }
    }

    /// What a world must see of the system to inject it.
    pub fn visibility(self) -> Visibility {
        let is_inside = matches!(self, Self::Packet(PacketFault::HoldKind));
        if is_inside { Visibility::WhiteBox } else { Visibility::BlackBox }
    }

    /// Whether a world with this `visibility` can inject it.
    pub fn exists_at(self, visibility: Visibility) -> Result<(), Unsupported> {
        if visibility < self.visibility() { Err(Unsupported::Fault(self)) } else { Ok(()) }
    }

    pub(crate) fn takes(self, target: &Target) -> bool {
        self.spec().takes(target).is_ok()
    }

    /// The target when the schedule names none.
    pub fn target_default(self) -> Target {
        self.spec().targets[0].clone()
    }
}

impl FromStr for Fault {
    type Err = UnknownName;

    /// Reads `partition.one-way-in`, or `one-way-in` alone.
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Self::all()
            .into_iter()
            .find(|fault| text == fault.to_string() || text == fault.name())
            .ok_or_else(|| UnknownName::new("fault", text, Self::all().iter().map(Self::to_string)))
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.family() {
            Family::Pause | Family::Kill | Family::Power => f.write_str(self.name()),
            family @ (Family::Partition
            | Family::Packet
            | Family::Membership
            | Family::Disk
            | Family::Clock
            | Family::Resource) => {
                write!(f, "{family}.{}", self.name())
            }
        }
    }
}

impl fmt::Display for Family {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::{Fault, Shape};

    #[test]
    fn every_fault_is_read_back_from_both_of_its_names() {
        for fault in Fault::all() {
            assert_eq!(fault.to_string().parse(), Ok(fault));
            assert_eq!(fault.name().parse(), Ok(fault));
        }
    }

    #[test]
    fn every_fault_has_a_sentence_and_takes_its_default_target() {
        for fault in Fault::all() {
            assert!(fault.about().ends_with('.'));
            assert_eq!(fault.spec().takes(&fault.target_default()), Ok(()));
        }
    }

    #[test]
    fn an_unknown_fault_is_answered_with_the_nearest() {
        let error = "partition.one-way".parse::<Fault>().unwrap_err();
        assert_eq!(error.nearest(), Some(Fault::Partition(Shape::OneWayIn).to_string().as_str()));
    }
}
