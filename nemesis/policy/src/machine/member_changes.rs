//! Membership changes. Each is requested by a fault, for as long as the fault is active.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use replication::{NodeId, quorum};

use crate::observer::Group;
use crate::{Action, Change, ClusterState, FaultId, Roster, Verification};

/// Longest time that a membership change may take if no other fault is active: the time in which such a system claims to recover.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(5);

/// The changes that active faults demand.
#[derive(Debug, Default)]
pub(super) struct MemberChanges {
    requested: BTreeMap<FaultId, RequestedChange>,
    /// Other active faults.
    others: BTreeSet<FaultId>,
    /// When the last of the others ended.
    healed: Option<Duration>,
}

#[derive(Debug)]
struct RequestedChange {
    change: Change,
    since: Duration,
    /// Whether another fault was active at some time since, or shortly before.
    disturbed: bool,
}

impl MemberChanges {
    /// Fault `id` begins at `now`.
    pub(super) fn add(&mut self, now: Duration, id: FaultId, action: &Action) {
        let Action::Change(change) = action else {
            self.others.insert(id);
            self.requested.values_mut().for_each(|demand| demand.disturbed = true);
            return;
        };
        let recently = self.healed.is_some_and(|healed| now < healed + CHANGE_TIMEOUT);
        let disturbed = recently || !self.others.is_empty();
        let demand = RequestedChange { change: change.clone(), since: now, disturbed };
        self.requested.insert(id, demand);
    }

    /// Fault `id` ends at `now`.
    pub(super) fn remove(&mut self, now: Duration, id: FaultId) {
        let was_other = self.others.remove(&id);
        if was_other {
            self.healed = Some(now);
        }
        self.requested.remove(&id);
    }

    /// The members that the active faults demand.
    pub(super) fn goal(&self, roster: &Roster) -> BTreeSet<NodeId> {
        Change::together(self.requested.values().map(|demand| &demand.change), roster)
    }

    /// Sets the members of `state`, and removes from its expendable nodes those that the members cannot do without. Only `sound` members
    /// can be expected to take over.
    pub(super) fn apply_to(
        &self,
        state: ClusterState,
        roster: &Roster,
        sound: &BTreeSet<NodeId>,
    ) -> ClusterState {
        let members = self.goal(roster);
        let enough = quorum::majority(members.len());
        let goes_on_without = |node: &NodeId| {
            let left = members.intersection(sound).filter(|&member| member != node);
            enough <= left.count()
        };
        let expendable = state.expendable.into_iter().filter(goes_on_without);
        ClusterState { expendable: expendable.collect(), members, ..state }
    }

    /// Whether `group` has made the change that fault `id` demands, and if not, whether it may take longer.
    pub(super) fn check(&self, now: Duration, id: FaultId, group: &Group) -> Verification {
        let Some(demand) = self.requested.get(&id) else {
            return Verification::DoesNot("the group was not asked to change".to_owned());
        };
        if group.begun && demand.change.holds_in(&group.members) {
            return Verification::Holds;
        }
        let members: Vec<&str> = group.members.iter().map(NodeId::as_str).collect();
        let seen = format!("the group was {}", members.join(", "));
        if demand.disturbed {
            Verification::NotYet(format!("{seen} while other faults were active"))
        } else if now < demand.since + CHANGE_TIMEOUT {
            Verification::NotYet(format!("{seen}, and the time was too short for a change"))
        } else {
            Verification::DoesNot(format!("{seen}, although no other fault was active"))
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::time::Duration;

    use crate::{Action, Change, FaultId, Verification};
    use replication::NodeId;

    use super::MemberChanges;
    use crate::observer::Group;

    fn nodes(numbers: &[usize]) -> BTreeSet<NodeId> {
        numbers.iter().copied().map(NodeId::replica).collect()
    }

    fn grow() -> Action {
        Action::Change(Change { joins: nodes(&[4]), leaves: BTreeSet::new() })
    }

    fn check(changes: &MemberChanges, at_s: u64, members: &[usize]) -> Verification {
        let group = Group { members: nodes(members), begun: true };
        changes.check(Duration::from_secs(at_s), FaultId(1), &group)
    }

    #[test]
    fn a_change_must_take_place_in_time_if_no_other_fault_is_active() {
        let mut changes = MemberChanges::default();
        changes.add(Duration::ZERO, FaultId(1), &grow());
        assert!(matches!(check(&changes, 1, &[1, 2, 3]), Verification::NotYet(_)));
        assert_eq!(check(&changes, 1, &[1, 2, 3, 4]), Verification::Holds);
        assert!(matches!(check(&changes, 9, &[1, 2, 3]), Verification::DoesNot(_)));
    }

    #[test]
    fn a_change_may_take_longer_while_other_faults_are_active() {
        let pause = Action::Pause(nodes(&[1]));
        let mut changes = MemberChanges::default();
        changes.add(Duration::ZERO, FaultId(1), &grow());
        changes.add(Duration::from_secs(1), FaultId(2), &pause);
        changes.remove(Duration::from_secs(2), FaultId(2));
        assert!(matches!(check(&changes, 9, &[1, 2, 3]), Verification::NotYet(_)));
        changes.add(Duration::from_secs(3), FaultId(1), &grow());
        assert!(matches!(check(&changes, 9, &[1, 2, 3]), Verification::NotYet(_)));
    }
}
