//! The nemeses of a run, as `--nemesis` names them.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use super::catalogue::{Nemesis, catalogue};
use crate::fault::{ACTION_PREFIX, FaultFamily};
use crate::unknown_name::UnknownName;

/// The nemeses of a run, each once, in the order in which they were named.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "Vec<&str>", try_from = "Vec<String>")]
pub struct Selection {
    nemeses: Vec<&'static Nemesis>,
}

/// Why a text cannot be read as a selection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SelectionError {
    Unknown(UnknownName),
    /// `none` was combined with another name.
    NoneBesideOthers,
    /// None of this nemesis's faults can be done to this system.
    NotHere(&'static str),
}

impl Selection {
    /// The word for no nemesis.
    pub const NONE: &'static str = "none";
    /// The word for every family that the system promises to survive.
    pub const ALL: &'static str = "all";

    /// Like [`FromStr`], for a system to which only these `families` can be done.
    pub fn within(text: &str, families: &[FaultFamily]) -> Result<Self, SelectionError> {
        Self::read(text, families, families)
    }

    /// The same where `all` stands for only some of these `families`.
    pub fn read(
        text: &str,
        families: &[FaultFamily],
        in_all: &[FaultFamily],
    ) -> Result<Self, SelectionError> {
        let mut selection = Self::default();
        let names = Vec::from_iter(text.split(',').map(str::trim));
        match names.as_slice() {
            [Self::NONE] => {}
            names if names.contains(&Self::NONE) => return Err(SelectionError::NoneBesideOthers),
            names => {
                for name in names {
                    selection.add_named(name, if *name == Self::ALL { in_all } else { families })?;
                }
            }
        }
        Ok(selection)
    }

    /// These nemeses, each once.
    pub fn of(nemeses: impl IntoIterator<Item = &'static Nemesis>) -> Self {
        let mut selection = Self::default();
        nemeses.into_iter().for_each(|nemesis| selection.add(nemesis));
        selection
    }

    pub fn nemeses(&self) -> &[&'static Nemesis] {
        &self.nemeses
    }

    pub fn has(&self, name: &str) -> bool {
        self.nemeses.iter().any(|nemesis| nemesis.name == name)
    }

    pub fn is_empty(&self) -> bool {
        self.nemeses.is_empty()
    }

    /// Whether one of them belongs to `family`.
    pub fn has_family(&self, family: FaultFamily) -> bool {
        self.nemeses.iter().any(|nemesis| nemesis.family == family)
    }

    /// Their names; none for `none`, and each family for `all`.
    pub fn names(&self) -> Vec<&'static str> {
        self.nemeses.iter().map(|nemesis| nemesis.name).collect()
    }

    fn add(&mut self, nemesis: &'static Nemesis) {
        if !self.nemeses.contains(&nemesis) {
            self.nemeses.push(nemesis);
        }
    }

    fn add_named(&mut self, name: &str, families: &[FaultFamily]) -> Result<(), SelectionError> {
        if name == Self::ALL {
            catalogue()
                .iter()
                .filter(|nemesis| nemesis.is_family() && families.contains(&nemesis.family))
                .for_each(|nemesis| self.add(nemesis));
            return Ok(());
        }
        let meant = |nemesis: &&Nemesis| {
            name == nemesis.name
                || name
                    .strip_prefix(nemesis.family.name())
                    .is_some_and(|rest| rest.strip_prefix('.') == Some(nemesis.name))
        };
        let known = [Self::NONE, Self::ALL].into_iter().chain(catalogue().iter().map(|nemesis| nemesis.name));
        let action = name.strip_prefix(ACTION_PREFIX).and_then(|name| name.parse().ok());
        let found = action
            .map(Nemesis::of_action)
            .or_else(|| catalogue().iter().find(meant))
            .ok_or_else(|| SelectionError::Unknown(UnknownName::new("nemesis", name, known)))?;
        if !families.contains(&found.family) {
            return Err(SelectionError::NotHere(found.name));
        }
        self.add(found);
        Ok(())
    }
}

impl FromStr for Selection {
    type Err = SelectionError;

    /// Reads `none`, `all`, or names separated by commas: families, faults, or `partition.one-way-in`.
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        // Without a system, `all` cannot include what only a manifest describes.
        let of_any_system =
            Vec::from_iter(FaultFamily::ALL.iter().copied().filter(|family| !family.needs_manifest()));
        Self::read(text, FaultFamily::ALL, &of_any_system)
    }
}

impl TryFrom<Vec<String>> for Selection {
    type Error = SelectionError;

    fn try_from(names: Vec<String>) -> Result<Self, SelectionError> {
        if names.is_empty() { Ok(Self::default()) } else { names.join(",").parse() }
    }
}

impl From<Selection> for Vec<&str> {
    fn from(selection: Selection) -> Self {
        selection.names()
    }
}

impl fmt::Display for Selection {
    /// The names, separated by commas, or `none`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.nemeses.is_empty() { f.write_str(Self::NONE) } else { f.write_str(&self.names().join(",")) }
    }
}

impl fmt::Display for SelectionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unknown(unknown) => unknown.fmt(f),
            Self::NoneBesideOthers => f.write_str("nemesis \"none\" cannot be combined with others"),
            Self::NotHere(name) => write!(f, "nemesis {name:?} cannot be applied to this system"),
        }
    }
}

impl std::error::Error for SelectionError {}

#[cfg(test)]
mod tests {
    use super::Selection;
    use crate::fault::FaultFamily;

    fn names(text: &str) -> Vec<&'static str> {
        text.parse::<Selection>().unwrap().names()
    }

    #[test]
    fn families_faults_and_full_names_are_read_and_duplicates_are_removed() {
        assert_eq!(names("none"), [""; 0]);
        assert_eq!(
            names("all").join(","),
            "partition,pause,kill,packet,membership,power,disk,clock,resource,connection"
        );
        assert_eq!(names("kill-all,all,power").len(), 11);
        assert_eq!(names("disk.slow-sync"), ["slow-sync"]);
        assert_eq!(names("pause, partition.one-way-in,pause"), ["pause", "one-way-in"]);
        assert_eq!(names("primary-from-service,kill-service"), ["primary-from-service", "kill-service"]);
    }

    #[test]
    fn a_selection_is_read_back_from_its_words() {
        for text in ["none", "partition,pause,kill", "kill-all,one"] {
            assert_eq!(text.parse::<Selection>().unwrap().to_string(), text);
        }
    }

    #[test]
    fn the_error_for_an_unknown_nemesis_suggests_the_nearest_and_lists_the_known() {
        let error = "partition,kil".parse::<Selection>().unwrap_err().to_string();
        assert_eq!(
            error,
            "unknown nemesis \"kil\", did you mean \"kill\"? (known: none, all, partition, pause, kill, packet, membership, power, disk, clock, resource, action, upgrade, stall, connection, one, majority, \
             minority-third, majorities-ring, bridge, one-way-in, one-way-out, single-link, client-to-node, \
             primary-from-service, primaries, splits, turns, round, late-votes, common-node, unreliable-network, quick-restarts, stop, new-address, pause.one, kill.one, freeze, pause-primaries, pause-service, pause-clients, kill-primaries, kill-service, kill-last-copy, kill-all, \
             loss, delay, duplicate, reorder, hold, reply-loss, slow, corrupt, jitter, flapping, grow, shrink, replace, wipe, move, \
             slow-sync, stalled-sync, failed-sync, disk-full, read-only, skew, jump, strobe, drift, cpu, memory, descriptors, reset, partial-reply, silence, lying-sync, flipped-bits, old-state, truncation, bit-rot, \
             rolling, all-at-once, downgrade, lag, outage, kill-callers, churn)"
        );
        assert!("".parse::<Selection>().is_err());
        assert!("pause.kill".parse::<Selection>().is_err());
    }

    #[test]
    fn a_family_that_cannot_be_done_is_refused_by_name_and_is_not_in_all() {
        let fixed = |text| Selection::within(text, &[FaultFamily::Partition, FaultFamily::Kill]);
        assert_eq!(fixed("all").unwrap().names(), ["partition", "kill"]);
        let refused = fixed("kill,grow").unwrap_err().to_string();
        assert_eq!(refused, "nemesis \"grow\" cannot be applied to this system");
    }

    #[test]
    fn none_cannot_be_combined_with_others() {
        let error = "none,kill".parse::<Selection>().unwrap_err();
        assert_eq!(error.to_string(), "nemesis \"none\" cannot be combined with others");
    }
}
