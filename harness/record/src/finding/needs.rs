//! The faults that a failure needs, without their times and nodes.
//!
//! Partitions, pauses and disturbed packets count as one need, because each only delays a node. `silence` and
//! `partial-reply` are different needs. In a system with several roles, a crash names its role, so a kill of a
//! worker and a kill of its database differ too.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::LazyLock;
use std::time::Duration;

use nemesis_policy::layout::Role;
use nemesis_policy::{Episode, Fault, FaultFamily, Trigger};
use serde::{Deserialize, Serialize};

use super::class::{FaultClass, milder_fault};
use crate::fault::{FINAL_KILL, FaultRecord};
use crate::results::Results;

/// Stands for the role of the replicas.
const MAIN_ROLE: &str = "main";

/// The faults of these families reach different code, so a need names the fault and not its family.
const NAMED_BY_FAULT: [FaultFamily; 4] =
    [FaultFamily::Action, FaultFamily::Connection, FaultFamily::Disk, FaultFamily::Resource];

/// The faults that a failure needs, or all faults that a run had before its failure.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Needs(BTreeSet<Need>);

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Need {
    /// The name of a family, of a single fault, or of the final kill.
    pub fault: String,
    /// The function of a stall, or the file operation at which a crash strikes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at: Option<String>,
    /// The role whose nodes crash, in a system with several roles. `None` if the role is not known, or if the
    /// nodes have different roles.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// Whether the failure has disappeared with a milder fault, in more attempts than chance explains.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub confirmed: bool,
}

impl Needs {
    /// The faults of a run that began `until` its failure. Only the `episodes` of its schedule tell at which
    /// file operation a crash struck.
    pub fn of_run(results: &Results, episodes: &[Episode], roles: &[Role], until: Option<Duration>) -> Self {
        let mut needs = BTreeSet::new();
        for record in results.applied_faults() {
            let is_in_time = match until {
                Some(until) => Duration::from_nanos(record.begin_ns) <= until,
                None => !record.is_final(),
            };
            if is_in_time {
                let episode = episodes.iter().find(|episode| episode.id.0 == record.id);
                needs.insert(Need::of(record, episode, roles));
            }
        }
        Self(needs)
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
        self.iter().all(|need| need.is_met_by(faults))
    }
}

impl Need {
    /// What a fault of a run has provided. `roles` are the roles of the system beside its main one.
    pub fn of(record: &FaultRecord, episode: Option<&Episode>, roles: &[Role]) -> Self {
        let has_own_name = record.is_final()
            || record.is_new_address()
            || NAMED_BY_FAULT.into_iter().any(|family| record.belongs_to(family));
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

    /// What `fault` provides at any moment and on any node.
    pub fn of_fault(fault: Fault) -> Self {
        let family = fault.family();
        let name = match family {
            FaultFamily::Action => fault.to_string(),
            _ if NAMED_BY_FAULT.contains(&family) || fault == Fault::NewAddress => fault.name().to_owned(),
            _ => family.to_string(),
        };
        Self { fault: name, at: None, role: None, confirmed: false }
    }

    /// `None` for the final kill, which every run has, and for a name that only a later version knows.
    pub fn family(&self) -> Option<FaultFamily> {
        self.example().map(Fault::family)
    }

    pub fn class(&self) -> FaultClass {
        self.example().map_or(FaultClass::Kill, FaultClass::of)
    }

    /// No experiment can leave the final kill out.
    pub(super) fn is_certain(&self) -> bool {
        self.confirmed || self.family().is_none()
    }

    /// Whether either fault can stand in for the other. A pause can stand in for a partition, and a read-only
    /// disk for a full one, but neither one action for another nor a reset for a silent connection.
    pub fn is_like(&self, other: &Self) -> bool {
        let is_of_named_family = self.family() == other.family()
            && (self.named_family().is_some() || other.named_family().is_some());
        let has_same_effects = match self.class() {
            FaultClass::Action | FaultClass::Connection => false,
            FaultClass::Disk => self.example().map(Fault::effects) == other.example().map(Fault::effects),
            class => class == other.class(),
        };
        (self.fault == other.fault || is_of_named_family || has_same_effects) && self.may_have_role_of(other)
    }

    /// Whether one of `faults` is this fault at the same moment. A power loss also counts as a kill.
    pub(super) fn is_met_by(&self, faults: &Needs) -> bool {
        faults.iter().any(|fault| {
            let is_crash = self.class() == FaultClass::Kill && fault.class() == FaultClass::Power;
            let is_same_fault = self.is_like(fault) || (is_crash && self.may_have_role_of(fault));
            is_same_fault && (self.at.is_none() || self.at == fault.at)
        })
    }

    /// Whether one of `faults` has all effects of this fault, and perhaps more.
    pub(super) fn is_part_of(&self, faults: &Needs) -> bool {
        faults.iter().any(|fault| self.is_like(fault) || fault.milder().any(|part| self.is_like(&part)))
    }

    fn milder(&self) -> impl Iterator<Item = Self> {
        let faults =
            std::iter::successors(Some(self.example().unwrap_or(Fault::Kill)), |fault| milder_fault(*fault));
        faults.skip(1).map(|fault| Self { role: self.role.clone(), ..Self::of_fault(fault) })
    }

    /// The fault with this name, or the first fault of the family with this name.
    fn example(&self) -> Option<Fault> {
        static FAULTS: LazyLock<Vec<Fault>> = LazyLock::new(Fault::all);
        match self.named_family() {
            Some(family) => FAULTS.iter().copied().find(|fault| fault.family() == family),
            None => self.fault.parse().ok(),
        }
    }

    fn named_family(&self) -> Option<FaultFamily> {
        FaultFamily::ALL.iter().copied().find(|family| family.name() == self.fault)
    }

    fn may_have_role_of(&self, other: &Self) -> bool {
        self.role.is_none() || other.role.is_none() || self.role == other.role
    }
}

/// A crash of a worker and a crash of its database show different bugs. Faults of the network affect both
/// ends, so they have no role.
fn crashed_role(record: &FaultRecord, roles: &[Role]) -> Option<String> {
    if roles.is_empty() || !record.is_kill() || record.is_final() {
        return None;
    }
    let mut names = BTreeSet::new();
    for node in &record.nodes {
        names
            .insert(roles.iter().find(|role| role.nodes.contains(node)).map_or(MAIN_ROLE, |role| &role.name));
    }
    if names.len() == 1 { names.pop_first().map(str::to_owned) } else { None }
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
            None if self.fault == FINAL_KILL => f.write_str("the final kill"),
            None => f.write_str(&fault),
        }
    }
}
