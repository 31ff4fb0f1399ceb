//! The faults that a failure needs, without their times and nodes.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use nemesis_policy::fault::{DataLoss, ProcessEffect};
use nemesis_policy::layout::Role;
use nemesis_policy::{Episode, Fault, FaultFamily, Trigger};
use serde::{Deserialize, Serialize};

use crate::fault::{FINAL_KILL, FaultRecord};
use crate::results::Results;

/// Stands for the role of the replicas.
const MAIN_ROLE: &str = "main";

/// The faults that a failure needs, or all faults that a run had before its failure.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Needs(BTreeSet<Need>);

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Need {
    /// The name of a family, of an action, of a disk fault, or of the final kill.
    pub fault: String,
    /// The function of a stall, or the file operation at which a crash strikes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at: Option<String>,
    /// The role whose nodes crash, in a system with several roles. `None` if that is not known, or if they have different roles.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// Whether the failure has disappeared in an experiment with milder faults.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub confirmed: bool,
}

/// Faults that can stand in for each other, the mildest class first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum FaultClass {
    /// A node or its messages are late: partitions, pauses, disturbed packets, and slow disks and CPUs.
    Delay,
    Stall,
    Connection,
    Clock,
    Kill,
    Power,
    /// A disk returns errors or wrong data.
    Disk,
    Membership,
    Upgrade,
    Action,
}

impl Needs {
    /// The faults of a run that began `until` its failure. Only the `episodes` of its schedule tell at which file operation.
    pub fn of_run(results: &Results, episodes: &[Episode], roles: &[Role], until: Option<Duration>) -> Self {
        let is_in_time = |fault: &&FaultRecord| match until {
            Some(until) => Duration::from_nanos(fault.begin_ns) <= until,
            None => !fault.is_final(),
        };
        let need = |fault: &FaultRecord| {
            Need::of(fault, episodes.iter().find(|episode| episode.id.0 == fault.id), roles)
        };
        results.applied_faults().filter(is_in_time).map(need).collect()
    }

    pub fn iter(&self) -> impl Iterator<Item = &Need> {
        self.0.iter()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn classes(&self) -> BTreeSet<FaultClass> {
        self.iter().map(Need::class).collect()
    }

    /// The same faults at any moment.
    pub fn without_moments(&self) -> Self {
        self.iter().map(|need| Need { at: None, ..need.clone() }).collect()
    }

    /// Whether a run with these `faults` had all of these needs, at the same moments.
    pub fn are_met_by(&self, faults: &Self) -> bool {
        self.iter().all(|need| {
            faults.iter().any(|fault| {
                let is_crash = (need.class(), fault.class()) == (FaultClass::Kill, FaultClass::Power)
                    && need.may_have_role_of(fault);
                (need.is_like(fault) || is_crash) && (need.at.is_none() || need.at == fault.at)
            })
        })
    }

    /// Whether one failure occurs without something that the other needs.
    pub fn differ_from(&self, other: &Self) -> bool {
        let have_common_fault = self.iter().any(|own| other.iter().any(|need| own.is_like(need)));
        let are_unrelated = !have_common_fault
            && !self.iter().all(|need| other.includes(need))
            && !other.iter().all(|need| self.includes(need));
        are_unrelated || self.is_beyond(other) || other.is_beyond(self)
    }

    /// Whether a confirmed need is missing from `other`, or is at another moment there.
    fn is_beyond(&self, other: &Self) -> bool {
        self.iter().filter(|need| need.confirmed).any(|need| {
            let [own, others] = [self, other].map(|needs| needs.moments_of(need.class()));
            let is_elsewhere = !own.is_empty() && !others.is_empty() && own.is_disjoint(&others);
            // A stall only makes an interleaving likely that can also occur by itself.
            is_elsewhere || (need.class() != FaultClass::Stall && !other.includes(need))
        })
    }

    fn moments_of(&self, class: FaultClass) -> BTreeSet<&String> {
        self.iter()
            .filter(|need| need.confirmed && need.class() == class)
            .filter_map(|need| need.at.as_ref())
            .collect()
    }

    /// Whether one of these faults does all that `need` does.
    fn includes(&self, need: &Need) -> bool {
        let milder = |own: &Need| std::iter::successors(own.class().milder(), |class| class.milder());
        self.iter().any(|own| {
            own.is_like(need)
                || (own.may_have_role_of(need) && milder(own).any(|class| class == need.class()))
        })
    }
}

impl Need {
    /// What a fault of a run has provided. `roles` are those of the system beside its main one.
    pub fn of(record: &FaultRecord, episode: Option<&Episode>, roles: &[Role]) -> Self {
        let has_own_name = record.is_final()
            || [FaultFamily::Action, FaultFamily::Disk].into_iter().any(|family| record.belongs_to(family));
        let operation =
            episode.and_then(|episode| episode.triggers.on.as_ref()).filter(|on| on.event.is_of_file());
        let at = match operation {
            Some(on) if record.is_kill() => {
                Some(Trigger { detail: on.detail.clone(), ..Trigger::next(on.event) }.to_string())
            }
            Some(_) | None => record.stalled_function().map(|function| function.as_str().to_owned()),
        };
        Self {
            fault: if has_own_name { &record.fault } else { &record.family }.clone(),
            at,
            role: crashed_role(record, roles),
            confirmed: false,
        }
    }

    /// `None` for the final kill, which every run has, and for a name that only a later version knows.
    pub fn family(&self) -> Option<FaultFamily> {
        let named = FaultFamily::ALL.iter().copied().find(|family| family.name() == self.fault);
        named.or_else(|| Some(self.fault.parse::<Fault>().ok()?.family()))
    }

    pub fn class(&self) -> FaultClass {
        match self.family() {
            Some(FaultFamily::Disk) => self.fault.parse().map_or(FaultClass::Disk, FaultClass::of),
            Some(family) => FaultClass::of_family(family),
            None => FaultClass::Kill,
        }
    }

    fn is_like(&self, other: &Self) -> bool {
        let is_same_fault = self.fault == other.fault
            || (self.class() == other.class() && self.class() != FaultClass::Action);
        is_same_fault && self.may_have_role_of(other)
    }

    fn may_have_role_of(&self, other: &Self) -> bool {
        self.role.is_none() || other.role.is_none() || self.role == other.role
    }
}

/// A crash of a worker and a crash of its database show different bugs. Faults of the network affect both ends, so they have no role.
fn crashed_role(record: &FaultRecord, roles: &[Role]) -> Option<String> {
    if roles.is_empty() || !record.is_kill() || record.is_final() {
        return None;
    }
    let role_of =
        |node| roles.iter().find(|role| role.nodes.contains(node)).map_or(MAIN_ROLE, |role| &role.name);
    let first = role_of(record.nodes.first()?);
    record.nodes.iter().all(|node| role_of(node) == first).then(|| first.to_owned())
}

impl FaultClass {
    pub fn of(fault: Fault) -> Self {
        let effects = fault.effects();
        match Self::of_family(fault.family()) {
            Self::Disk if (effects.process, effects.loss) == (ProcessEffect::Runs, DataLoss::Nothing) => {
                Self::Delay
            }
            class => class,
        }
    }

    const fn of_family(family: FaultFamily) -> Self {
        match family {
            FaultFamily::Partition | FaultFamily::Pause | FaultFamily::Packet | FaultFamily::Resource => {
                Self::Delay
            }
            FaultFamily::Stall => Self::Stall,
            FaultFamily::Connection => Self::Connection,
            FaultFamily::Clock => Self::Clock,
            FaultFamily::Kill => Self::Kill,
            FaultFamily::Power => Self::Power,
            FaultFamily::Disk => Self::Disk,
            FaultFamily::Membership => Self::Membership,
            FaultFamily::Upgrade => Self::Upgrade,
            FaultFamily::Action => Self::Action,
        }
    }

    /// The class whose effects these faults have too, besides their own.
    pub const fn milder(self) -> Option<Self> {
        match self {
            Self::Disk => Some(Self::Power),
            Self::Power | Self::Upgrade => Some(Self::Kill),
            Self::Kill | Self::Stall | Self::Membership | Self::Connection => Some(Self::Delay),
            Self::Delay | Self::Clock | Self::Action => None,
        }
    }
}

impl FromIterator<Need> for Needs {
    fn from_iter<I: IntoIterator<Item = Need>>(needs: I) -> Self {
        Self(needs.into_iter().collect())
    }
}

impl fmt::Display for Needs {
    /// `kill at file-rename snapshot and partition`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_empty() {
            return f.write_str("no fault");
        }
        f.write_str(&Vec::from_iter(self.iter().map(Need::to_string)).join(" and "))
    }
}

impl fmt::Display for Need {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let fault = match self.role.as_deref() {
            Some(MAIN_ROLE) => format!("{} of the main role", self.fault),
            Some(role) => format!("{} of {role}", self.fault),
            None => self.fault.clone(),
        };
        match &self.at {
            Some(function) if self.class() == FaultClass::Stall => write!(f, "stall in {function}"),
            Some(operation) => write!(f, "{fault} at {operation}"),
            None if self.fault == FINAL_KILL => f.write_str("the final kill of the primary"),
            None => f.write_str(&fault),
        }
    }
}
