//! The families of faults, and the faults of each.
//!
//! A [`Fault`] says what is done, its [`Target`] to which nodes. To add one, add a variant with its sentence and its row of [`Spec`] to the
//! file of its family: its name, `tribunal list nemeses`, schedule files and random schedules follow from these. The compiler then asks for
//! its [`Effects`].

use std::fmt;
use std::str::FromStr;

use strum::{EnumMessage, VariantArray};

use self::spec::Spec;
use crate::action::Plan;
use crate::roster::Roster;
use crate::runbook::ActionName;
use crate::target::{ChoiceContext, Target};
use crate::trigger::Visibility;
use crate::unknown_name::UnknownName;

mod clock;
mod connection;
mod disk;
mod effects;
mod families;
mod family;
mod maintenance;
mod membership;
mod packet;
mod partition;
mod process;
mod resource;
mod spec;
mod stall;
mod upgrade;

pub use clock::ClockFault;
pub use connection::ConnectionFault;
pub use disk::DiskFault;
pub use effects::{Answers, DataLoss, Effects, ProcessEffect};
pub use families::Families;
pub use family::FaultFamily;
pub use membership::Reconfiguration;
pub use packet::PacketFault;
pub use partition::Shape;
pub use resource::ResourceFault;
pub use stall::{FunctionName, Location, STALL_PREFIX, Site, StalledThread, UNNAMED_FUNCTION};
pub use upgrade::Rollout;

/// What comes before the name of an action in `--nemesis` and in schedules.
pub const ACTION_PREFIX: &str = "action.";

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
    /// One node of the target runs this action, or else one that the seed chooses.
    Action(Option<ActionName>),
    Upgrade(Rollout),
    /// The next thread of one node of the target that reaches this site, or else one that the seed chooses, stays there.
    Stall(Option<Site>),
    Connection(ConnectionFault),
    /// One node of the target is killed, and starts again with its data at a new address.
    NewAddress,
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
pub enum Unsupported {
    #[error("{0} exists only in the simulated world")]
    Fault(Fault),
    #[error("the event for which it waits does not exist there")]
    Trigger,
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
        let rollouts = Rollout::VARIANTS.iter().copied().map(Self::Upgrade);
        let of_operator = [Self::Action(None)].into_iter().chain(rollouts);
        let connections = ConnectionFault::VARIANTS.iter().copied().map(Self::Connection);
        let others = machines
            .chain(of_operator)
            .chain([Self::Stall(None)])
            .chain(connections)
            .chain([Self::NewAddress]);
        partitions.chain(processes).chain(packets).chain(changes).chain(others).collect()
    }

    /// The family it belongs to.
    pub const fn family(self) -> FaultFamily {
        match self {
            Self::Partition(_) => FaultFamily::Partition,
            Self::Pause | Self::PauseOne | Self::Freeze => FaultFamily::Pause,
            Self::Kill
            | Self::KillOne
            | Self::KillExpendable
            | Self::KillLastCopy
            | Self::KillAll
            | Self::NewAddress
            | Self::Stop => FaultFamily::Kill,
            Self::Packet(_) => FaultFamily::Packet,
            Self::Membership(_) => FaultFamily::Membership,
            Self::Power => FaultFamily::Power,
            Self::Disk(_) => FaultFamily::Disk,
            Self::Clock(_) => FaultFamily::Clock,
            Self::Resource(_) => FaultFamily::Resource,
            Self::Action(_) => FaultFamily::Action,
            Self::Upgrade(_) => FaultFamily::Upgrade,
            Self::Stall(_) => FaultFamily::Stall,
            Self::Connection(_) => FaultFamily::Connection,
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
            Self::NewAddress => "new-address",
            Self::Packet(fault) => fault.into(),
            Self::Membership(reconfiguration) => reconfiguration.into(),
            Self::Power => "power",
            Self::Disk(fault) => fault.into(),
            Self::Clock(fault) => fault.into(),
            Self::Resource(fault) => fault.into(),
            Self::Action(_) => "action",
            Self::Stall(_) => "stall",
            Self::Connection(fault) => fault.into(),
            Self::Upgrade(rollout) => rollout.into(),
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
            Self::Connection(fault) => fault.get_documentation(),
            Self::Membership(reconfiguration) => reconfiguration.get_documentation(),
            Self::Disk(fault) => fault.get_documentation(),
            Self::Clock(fault) => fault.get_documentation(),
            Self::Resource(fault) => fault.get_documentation(),
            Self::Upgrade(rollout) => rollout.get_documentation(),
            Self::Action(_)
            | Self::Stall(_)
            | Self::Power
            | Self::Pause
            | Self::PauseOne
            | Self::Freeze
            | Self::Kill
            | Self::KillOne
            | Self::KillExpendable
            | Self::KillLastCopy
            | Self::KillAll
            | Self::NewAddress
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
            Self::NewAddress => process::NEW_ADDRESS,
            Self::Packet(fault) => fault.spec(),
            Self::Membership(reconfiguration) => reconfiguration.spec(),
            Self::Power => process::POWER,
            Self::Disk(fault) => fault.spec(),
            Self::Clock(_) => ClockFault::SPEC,
            Self::Resource(fault) => fault.spec(),
            Self::Action(_) => maintenance::SPEC,
            Self::Stall(_) => stall::SPEC,
            Self::Connection(fault) => fault.spec(),
            Self::Upgrade(rollout) => rollout.spec(),
        }
    }

    /// What to do to `target` now.
    pub(crate) fn plan(self, target: &Target, now: &mut ChoiceContext<'_>) -> Result<Plan, String> {
        let plan = match self {
            Self::Partition(shape) => shape.plan(target, now),
            Self::Pause => process::pause(target, now),
            Self::PauseOne => process::pause_one(target, now),
            Self::Freeze => process::freeze(target, now),
            Self::Kill => process::kill(target, now),
            Self::KillOne => process::kill_one(target, now),
            Self::KillExpendable => process::kill_expendable(target, now),
            Self::Stop => process::stop(target, now),
            Self::NewAddress => process::new_address(target, now),
            Self::KillLastCopy | Self::KillAll => process::kill(target, now),
            Self::Packet(fault) => fault.plan(target, now),
            Self::Connection(fault) => fault.plan(target, now),
            Self::Membership(reconfiguration) => reconfiguration.plan(target, now),
            Self::Power => process::lose_power(target, now),
            Self::Disk(fault) => fault.plan(target, now),
            Self::Clock(fault) => fault.plan(target, now),
            Self::Resource(fault) => fault.plan(target, now),
            Self::Action(name) => maintenance::plan(name, target, now),
            Self::Upgrade(rollout) => rollout.plan(target, now),
            Self::Stall(site) => stall::plan(site, target, now),
        }?;
        assert_eq!(plan.action.effects(), self.effects(), "the action of {self}");
        Ok(plan)
    }

    /// Whether the fault can be done to `target` in a system of these nodes.
    pub fn fits(self, target: &Target, roster: &Roster) -> Result<(), UnfitTarget> {
        let is_described = match self {
            Self::Membership(reconfiguration) => reconfiguration.check_runbook(&roster.runbook),
            Self::Action(name) => maintenance::check_runbook(name, &roster.runbook),
            Self::Upgrade(rollout) => rollout.check_runbook(&roster.runbook),
            Self::NewAddress => process::check_movable(roster),
            _ => Ok(()),
        };
        let fits = is_described.and_then(|()| self.spec().fits(target, roster));
        fits.map_err(|requirement| UnfitTarget { fault: self, requirement })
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
        if let Some(name) = text.strip_prefix(ACTION_PREFIX).and_then(|name| name.parse().ok()) {
            return Ok(Self::Action(Some(name)));
        }
        if let Some(site) = text.strip_prefix(STALL_PREFIX).and_then(|site| site.parse().ok()) {
            return Ok(Self::Stall(Some(site)));
        }
        Self::all()
            .into_iter()
            .find(|fault| text == fault.to_string() || text == fault.name())
            .ok_or_else(|| UnknownName::new("fault", text, Self::all().iter().map(Self::to_string)))
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Self::Action(Some(name)) = self {
            return write!(f, "{ACTION_PREFIX}{name}");
        }
        if let Self::Stall(Some(site)) = self {
            return write!(f, "{STALL_PREFIX}{site}");
        }
        match self.family() {
            FaultFamily::Pause
            | FaultFamily::Kill
            | FaultFamily::Power
            | FaultFamily::Action
            | FaultFamily::Stall => f.write_str(self.name()),
            family @ (FaultFamily::Partition
            | FaultFamily::Connection
            | FaultFamily::Packet
            | FaultFamily::Membership
            | FaultFamily::Disk
            | FaultFamily::Clock
            | FaultFamily::Resource
            | FaultFamily::Upgrade) => {
                write!(f, "{family}.{}", self.name())
            }
        }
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
