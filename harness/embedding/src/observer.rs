//! Derives the state of a cluster from the events of a user's protocol.

use std::collections::BTreeSet;

use contract::EventObserver;
use nemesis_policy::observer::{ClusterObserver, Group, Health};
use nemesis_policy::{ClusterState, Roster};
use replication::NodeId;
use replication::claims::Spares;

use crate::event::Event;

#[derive(Debug)]
pub(crate) struct Observer {
    members: BTreeSet<NodeId>,
    epoch: u64,
    spares: Spares,
    leadership: Leadership,
    ready: BTreeSet<NodeId>,
    leaders: BTreeSet<NodeId>,
}

/// Until a node has led, all members count as primaries, so that the faults on primaries hit some node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Leadership {
    None,
    /// The protocol may have a leader, but no node has been one.
    Expected,
    Seen,
}

impl Observer {
    pub(crate) fn new(roster: &Roster, spares: Spares, leadership: Leadership) -> Self {
        Self {
            members: roster.replicas.iter().copied().collect(),
            epoch: 0,
            spares,
            leadership,
            ready: BTreeSet::new(),
            leaders: BTreeSet::new(),
        }
    }

    /// Whether the system can continue with only `nodes`.
    fn can_continue_with(&self, nodes: &BTreeSet<NodeId>) -> bool {
        self.members.difference(nodes).count() <= self.spares.of(self.members.len())
    }
}

impl EventObserver for Observer {
    type Event = Event;

    fn observe(&mut self, node: NodeId, event: &Event) -> Option<nemesis_policy::Event> {
        match event {
            Event::Started => self.note_death(node),
            Event::Ready => {
                self.ready.insert(node);
                return Some(nemesis_policy::Event::Ready);
            }
            Event::BecamePrimary => {
                self.leadership = Leadership::Seen;
                self.leaders.insert(node);
                return Some(nemesis_policy::Event::NewPrimary);
            }
            Event::LostPrimary => drop(self.leaders.remove(&node)),
            Event::Members { epoch, members } if self.epoch < *epoch => {
                self.epoch = *epoch;
                self.members = members.iter().copied().collect();
            }
            Event::Members { .. } | Event::Said(_) | Event::Decided { .. } => {}
        }
        None
    }
}

impl ClusterObserver for Observer {
    fn note_death(&mut self, node: NodeId) {
        self.ready.remove(&node);
        self.leaders.remove(&node);
    }

    fn formed(&self) -> bool {
        let has_leader = self.leadership == Leadership::None || !self.leaders.is_empty();
        self.members.is_subset(&self.ready) && has_leader
    }

    fn missing(&self) -> Option<String> {
        let hint = "no node has called `Io::lead`; set `Protocol::HAS_LEADER` to false if none ever does";
        (self.leadership == Leadership::Expected).then(|| hint.to_owned())
    }

    fn cluster_state(&self, health: &Health) -> ClusterState {
        let (candidates, role) = match self.leadership {
            Leadership::Seen => (&self.leaders, "primary"),
            Leadership::None | Leadership::Expected => (&self.members, "a peer in a leaderless cluster"),
        };
        let primaries = candidates.intersection(&health.running).map(|node| (*node, role.to_owned()));
        let is_expendable = |node: &NodeId| self.can_continue_with(&(&health.sound - &[*node].into()));
        ClusterState {
            primaries: primaries.collect(),
            expendable: health.running.iter().copied().filter(is_expendable).collect(),
            ..ClusterState::default()
        }
    }

    fn group(&self) -> Option<Group> {
        Some(Group { members: self.members.clone(), begun: true })
    }

    fn excuse(&self, running: &BTreeSet<NodeId>) -> Option<String> {
        if self.can_continue_with(running) {
            return None;
        }
        Some(format!(
            "only {} of {} nodes are running",
            self.members.intersection(running).count(),
            self.members.len()
        ))
    }
}
