//! Derives the state of a cluster from its event logs: which servers believe they are primary, whether the cluster is formed, and which
//! nodes it could lose now.
//!
//! It knows only the events that it has received. It does not notice when a process dies; the caller must report that.

use std::collections::{BTreeMap, BTreeSet};

use replication::node_id::NodeId;
use replication::replica::Incarnation;

use crate::pb::event::{Acknowledgement, Event};
use crate::pb::view::{Member, Role, View, ViewNumber};

/// The state of all nodes of one cluster.
#[derive(Debug, Clone)]
pub struct Observer {
    service: NodeId,
    /// The current incarnation of every node; `None` if the last one has died and the next one has not logged an event yet.
    is_running: BTreeMap<NodeId, Option<Incarnation>>,
    /// The servers that are primary in their own view.
    primaries: BTreeMap<NodeId, ViewNumber>,
    newest: Option<(View, Acknowledgement)>,
}

impl Observer {
    /// An observer of the cluster with the view service `service`. It has received no events yet.
    pub fn new(service: NodeId) -> Self {
        Self { service, is_running: BTreeMap::new(), primaries: BTreeMap::new(), newest: None }
    }

    /// Receives `event` of `node`. The events of one node must come in order.
    pub fn note(&mut self, node: NodeId, event: &Event) {
        match event {
            Event::Started { incarnation, .. } => {
                self.is_running.insert(node, Some(*incarnation));
                self.primaries.remove(&node);
            }
            Event::ViewAnnounced { view } => self.note_view(view, Acknowledgement::Pending),
            Event::ViewRecovered { view, acknowledgement } => self.note_view(view, *acknowledgement),
            Event::ViewAcknowledged { view } => self.note_acknowledgement(*view),
            Event::ViewInstalled { view, role: Role::Primary } => {
                self.primaries.insert(node, view.number);
            }
            Event::ViewInstalled { role: Role::Backup | Role::Idle, .. }
            | Event::Unfit { .. }
            | Event::Halted { .. } => {
                self.primaries.remove(&node);
            }
            Event::StoodStill { .. }
            | Event::Ready { .. }
            | Event::Synchronised { .. }
            | Event::Executed { .. }
            | Event::Ignored { .. } => (),
        }
    }

    /// `node` died. Call this after the last event of that incarnation. The restarted node may not have logged an event yet, and must not
    /// be mistaken for the dead one.
    pub fn note_death(&mut self, node: NodeId) {
        self.is_running.insert(node, None);
        self.primaries.remove(&node);
    }

    /// Every server that believes it is primary, with the number of the view.
    pub fn primaries(&self) -> &BTreeMap<NodeId, ViewNumber> {
        &self.primaries
    }

    /// The newest view that was announced.
    pub fn newest(&self) -> Option<&View> {
        self.newest.as_ref().map(|(view, _)| view)
    }

    /// Whether the newest view has a backup with the complete state.
    pub fn formed(&self) -> bool {
        self.newest.as_ref().is_some_and(|(view, acknowledgement)| {
            view.backup.is_some() && *acknowledgement == Acknowledgement::Given
        })
    }

    /// The nodes of `running` of which any one may be killed without losing data. These are the view service, whose view is durable;
    /// servers that are not in the newest view; and the members of that view if it is acknowledged and its other member still runs, in the
    /// incarnation that the view names.
    ///
    /// The caller should not count a paused or isolated node as running: it cannot take over, and may be removed from the view at any
    /// moment.
    pub fn expendable(&self, running: &BTreeSet<NodeId>) -> BTreeSet<NodeId> {
        running.iter().copied().filter(|&node| self.is_expendable(node, running)).collect()
    }

    /// The nodes of `running` that have the complete state. If all of them die, the data is lost.
    pub fn copies(&self, running: &BTreeSet<NodeId>) -> BTreeSet<NodeId> {
        let Some((view, acknowledgement)) = &self.newest else {
            return BTreeSet::new();
        };
        let backup = if *acknowledgement == Acknowledgement::Given { view.backup } else { None };
        let members = [Some(view.primary), backup].into_iter().flatten();
        members.filter(|member| self.is_running(*member, running)).map(|member| member.node).collect()
    }

    /// Whether `member` still runs, in the incarnation that the view names, as far as is known.
    fn is_running(&self, member: Member, running: &BTreeSet<NodeId>) -> bool {
        let life = self.is_running.get(&member.node);
        running.contains(&member.node) && life.is_none_or(|&life| life == Some(member.incarnation))
    }

    /// Why the cluster will never answer again if only the nodes `running` are left: all members of the newest view that could act are
    /// dead, and a restarted server has no data. `None` if it may answer again.
    pub fn lost(&self, running: &BTreeSet<NodeId>) -> Option<String> {
        let (view, acknowledgement) = self.newest.as_ref()?;
        let is_running = |member: Member| self.is_running(member, running);
        let number = view.number;
        match (*acknowledgement, is_running(view.primary), view.backup) {
            (_, true, _) => None,
            (Acknowledgement::Given, false, Some(backup)) if is_running(backup) => None,
            (Acknowledgement::Given, false, Some(_)) => {
                Some(format!("both members of view {number} died before another server held everything"))
            }
            (Acknowledgement::Given, false, None) => {
                Some(format!("the primary of view {number} died, and it was alone"))
            }
            (Acknowledgement::Pending, false, _) => {
                Some(format!("the primary of view {number} died before it had acknowledged that view"))
            }
        }
    }

    fn is_expendable(&self, node: NodeId, running: &BTreeSet<NodeId>) -> bool {
        if node == self.service {
            return true;
        }
        let Some((view, acknowledgement)) = &self.newest else {
            return false;
        };
        let life = |member: Member| self.is_running.get(&member.node).copied();
        // A node that has not logged an event yet may be the member.
        let is_member = |member: Member| {
            member.node == node && life(member).is_none_or(|life| life == Some(member.incarnation))
        };
        let survives = |member: Member| {
            let is_the_one = life(member) == Some(Some(member.incarnation));
            member.node != node && running.contains(&member.node) && is_the_one
        };
        let covered = *acknowledgement == Acknowledgement::Given && view.members().any(survives);
        covered || !view.members().any(is_member)
    }

    fn note_view(&mut self, view: &View, acknowledgement: Acknowledgement) {
        self.newest = Some((view.clone(), acknowledgement));
    }

    fn note_acknowledgement(&mut self, number: ViewNumber) {
        if let Some((view, acknowledgement)) = &mut self.newest
            && view.number == number
        {
            *acknowledgement = Acknowledgement::Given;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn member(number: usize) -> Member {
        Member { node: NodeId::replica(number), incarnation: Incarnation(number as u64) }
    }

    fn started(number: usize) -> Event {
        let Member { node, incarnation } = member(number);
        Event::Started { node, incarnation }
    }

    #[test]
    fn a_restarted_member_does_not_count_as_a_copy_even_before_its_first_event() {
        let service: NodeId = "vs".parse().unwrap();
        let mut observer = Observer::new(service);
        for number in [1, 2] {
            observer.note(NodeId::replica(number), &started(number));
        }
        let view = View { number: ViewNumber(2), primary: member(1), backup: Some(member(2)) };
        observer.note(service, &Event::ViewAnnounced { view });
        observer.note(service, &Event::ViewAcknowledged { view: ViewNumber(2) });
        let running = BTreeSet::from([1, 2].map(NodeId::replica));
        assert_eq!(observer.expendable(&running), running);
        observer.note_death(NodeId::replica(1));
        let first = BTreeSet::from([NodeId::replica(1)]);
        assert_eq!(observer.expendable(&running), first, "the second holds the only copy");
        assert_eq!(observer.lost(&running), None);
        assert_eq!(observer.copies(&running), BTreeSet::from([NodeId::replica(2)]));
        observer.note_death(NodeId::replica(2));
        assert!(observer.lost(&running).is_some());
    }
}
