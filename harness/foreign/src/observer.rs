//! Derives the state of an external cluster from the event logs of its nodes.

mod test_commands;

use std::collections::{BTreeMap, BTreeSet};

use contract::EventObserver;
use contract::observer::CommandObserver;
use histories::plain;
use nemesis_policy::layout::Role;
use nemesis_policy::observer::{ClusterObserver, Health};
use nemesis_policy::runbook::{Task, TaskEvent, TaskReport};
use nemesis_policy::{ClusterState, Roster};
use replication::NodeId;
use replication::claims::Spares;

use self::test_commands::TestObserver;
use crate::antithesis::{Evaluation, Outcome};
use crate::crash::{Exit, Sequel};
use crate::event::Event;
use crate::manifest::{Manifest, Protocol, Service, Stage};
use crate::report::{Report, Source};

/// Whether the primary of the system can be found.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Leadership {
    /// The manifest says how to find the primary.
    Known,
    /// It does not. Every node counts as primary, so that faults on primaries hit some node.
    Unknown,
    /// There is no manifest. A node says itself that it becomes the primary.
    Announced,
}

/// Whether a node still has its data when it restarts after a kill.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Durability {
    Durable,
    /// It starts empty.
    Volatile,
}

/// Reads the event logs of external nodes.
#[derive(Debug)]
pub struct ExternalObserver {
    /// Those that start with the cluster.
    nodes: BTreeSet<NodeId>,
    /// The members, with a node that is joining or leaving.
    replicas: BTreeSet<NodeId>,
    spares: Spares,
    task_reports: Vec<TaskReport>,
    /// The roles beside that of the replicas.
    roles: Vec<Role>,
    /// How far other nodes must have come before a node starts.
    awaited: BTreeMap<NodeId, Vec<(NodeId, Stage)>>,
    leadership: Leadership,
    durability: Durability,
    /// The protocol whose first message makes a node ready.
    protocol: Option<Protocol>,
    ready: BTreeSet<NodeId>,
    primaries: BTreeSet<NodeId>,
    running: BTreeSet<NodeId>,
    /// The last value of each name. Sources are kept apart, because one may lag behind another.
    values: BTreeMap<(NodeId, Source, String), String>,
    changed_values: Vec<String>,
    /// The last line that each node has printed.
    last_lines: BTreeMap<NodeId, String>,
    /// How each node that `restart` has started again had ended last.
    exits: BTreeMap<NodeId, String>,
    tests: Option<TestObserver>,
}

impl ExternalObserver {
    /// An observer of the nodes of `roster`.
    pub fn new(roster: &Roster, leadership: Leadership, durability: Durability) -> Self {
        Self {
            nodes: roster.all_nodes().into_iter().filter(|node| !roster.reserve.contains(node)).collect(),
            replicas: roster.replicas.iter().copied().collect(),
            spares: Spares::Exactly(roster.spares),
            task_reports: Vec::new(),
            roles: roster.layout.roles.clone(),
            awaited: BTreeMap::new(),
            leadership,
            durability,
            protocol: None,
            ready: BTreeSet::new(),
            primaries: BTreeSet::new(),
            running: BTreeSet::new(),
            values: BTreeMap::new(),
            changed_values: Vec::new(),
            last_lines: BTreeMap::new(),
            exits: BTreeMap::new(),
            tests: None,
        }
    }

    /// The same for the system that `manifest` describes.
    pub(crate) fn of(manifest: &Manifest, roster: &Roster) -> Self {
        let main: Vec<&Service> = manifest.main_services().collect();
        let knows_primary = main.iter().any(|service| service.primary.is_some());
        let leadership = if knows_primary { Leadership::Known } else { Leadership::Unknown };
        let is_durable = main.iter().all(|service| service.durable);
        let durability = if is_durable { Durability::Durable } else { Durability::Volatile };
        let has_probe = main.iter().any(|service| service.ready.is_some() || service.setup.is_some());
        let mut nodes = roster.all_nodes();
        nodes.retain(|node| !roster.reserve.contains(node));
        let awaited_by = |node: NodeId| {
            let stage = |other: NodeId| {
                manifest.service_of(node).after.get(manifest.service_of(other).name.as_ref()?)
            };
            nodes.iter().filter_map(|other| Some((*other, *stage(*other)?))).collect()
        };
        Self {
            protocol: if has_probe { None } else { manifest.protocol },
            awaited: nodes.iter().map(|node| (*node, awaited_by(*node))).collect(),
            tests: TestObserver::of(manifest),
            spares: manifest.stated_spares(manifest.main_role()).map_or(Spares::Minority, Spares::Exactly),
            ..Self::new(roster, leadership, durability)
        }
    }

    /// The last lines of a node that was killed are read when it starts again, which is too late for a fault that waits for them.
    fn note_values(&mut self, node: NodeId, report: &Report) {
        for (name, value) in &report.values {
            let before = self.values.insert((node, report.source, name.clone()), value.clone());
            if before.is_some_and(|before| before != *value) && self.running.contains(&node) {
                self.changed_values.push(name.clone());
            }
        }
    }

    fn note_task(&mut self, node: NodeId, report: &TaskReport) {
        match (report.task, &report.event) {
            (Task::Join, TaskEvent::Began) => drop(self.replicas.insert(node)),
            (Task::Leave, TaskEvent::Succeeded) => drop(self.replicas.remove(&node)),
            _ => {}
        }
        self.task_reports.push(report.clone());
    }

    fn missing_setup(&self) -> Option<&'static str> {
        self.tests.as_ref()?.missing()
    }

    /// Whether the system can continue with the replicas among `nodes`.
    fn can_continue_with(&self, nodes: &BTreeSet<NodeId>) -> bool {
        let members = self.replicas.len();
        self.replicas.difference(nodes).count() <= self.spares.of(members).min(members.saturating_sub(1))
    }
}

impl EventObserver for ExternalObserver {
    type Event = Event;

    fn command_observer(&mut self) -> Option<&mut dyn CommandObserver> {
        self.tests.as_mut().map(|tests| tests as _)
    }

    fn observe(&mut self, node: NodeId, event: &Event) -> Option<nemesis_policy::Event> {
        self.tests.iter_mut().for_each(|tests| tests.observe(node, event));
        // Faults wait for the elections of the replicas, not for those of other roles.
        let is_replica = self.replicas.contains(&node);
        match event {
            Event::Started => {
                self.note_death(node);
                self.running.insert(node);
            }
            Event::StoodForElection => return is_replica.then_some(nemesis_policy::Event::ViewChange),
            Event::Reported(report) => self.note_values(node, report),
            Event::Task(report) => self.note_task(node, report),
            Event::Ready => drop(self.ready.insert(node)),
            Event::BecamePrimary => drop(self.primaries.insert(node)),
            Event::LostPrimary => drop(self.primaries.remove(&node)),
            Event::Assertion(Evaluation { assertion, outcome: Outcome::Passed, .. })
                if self.running.contains(&node) =>
            {
                self.changed_values.push(format!("assertion {}", assertion.message));
            }
            Event::Said(line) => drop(self.last_lines.insert(node, line.clone())),
            Event::Exited(Exit { code, sequel: Sequel::Restarted, .. }) => {
                let line =
                    self.last_lines.get(&node).map(|line| format!("; its last log line: {}", plain(line)));
                self.exits.insert(node, format!("with code {code}{}", line.unwrap_or_default()));
            }
            Event::Assertion(_)
            | Event::AssertionFailed(_)
            | Event::Warning(_)
            | Event::UnreadValues(_)
            | Event::TruncatedLog
            | Event::UnreadAssertions(_)
            | Event::Alarm(_)
            | Event::Exited(_)
            | Event::CrashReport(_)
            | Event::Version(_)
            | Event::SetupComplete
            | Event::Finished
            | Event::FoundTemplates(_)
            | Event::ListedTests(_)
            | Event::TestStarted { .. }
            | Event::TestEnded { .. }
            | Event::QuietPeriod { .. }
            | Event::Erased
            | Event::Logged(_)
            | Event::Decided { .. } => {}
        }
        if *event == Event::Ready {
            return Some(nemesis_policy::Event::Ready);
        }
        (is_replica && *event == Event::BecamePrimary).then_some(nemesis_policy::Event::NewPrimary)
    }
}

impl ClusterObserver for ExternalObserver {
    fn note_death(&mut self, node: NodeId) {
        self.tests.iter_mut().for_each(|tests| tests.note_death(node));
        self.ready.remove(&node);
        self.primaries.remove(&node);
        self.running.remove(&node);
    }

    fn take_changed_values(&mut self) -> Vec<String> {
        std::mem::take(&mut self.changed_values)
    }

    fn take_task_reports(&mut self) -> Vec<TaskReport> {
        std::mem::take(&mut self.task_reports)
    }

    fn ready(&self) -> BTreeSet<NodeId> {
        self.ready.clone()
    }

    fn may_start(&self, node: NodeId) -> bool {
        self.nodes.contains(&node)
            && self.awaited.get(&node).into_iter().flatten().all(|(other, stage)| match stage {
                Stage::Started => self.running.contains(other),
                Stage::Ready => self.ready.contains(other),
            })
    }

    fn formed(&self) -> bool {
        let has_primary =
            self.leadership == Leadership::Unknown || !self.primaries.is_disjoint(&self.replicas);
        self.ready == self.nodes && has_primary && self.missing_setup().is_none()
    }

    fn missing(&self) -> Option<String> {
        let waiting = self.nodes.difference(&self.ready).filter(|node| self.may_start(**node));
        if let Some((node, exit)) = waiting.clone().find_map(|node| self.exits.get_key_value(node)) {
            return Some(format!("{node} is not ready, and last exited {exit}"));
        }
        let waiting: Vec<&str> = waiting.map(NodeId::as_str).collect();
        match waiting[..] {
            _ if self.formed() || self.leadership == Leadership::Announced => None,
            [] if self.missing_setup().is_some() => self.missing_setup().map(str::to_owned),
            [] => Some("no node is the primary; see `primary` in the manifest".to_owned()),
            [first, ..] if self.protocol == Some(Protocol::Maelstrom) => Some(format!(
                "{} did not answer `init` with `init_ok`; a program has to end each message with a newline and flush its \
                 output; see {first}/stderr.log",
                waiting.join(", ")
            )),
            [first, ..] => Some(format!(
                "not ready: {}; see {first}/ready.log and {first}/stderr.log",
                waiting.join(", ")
            )),
        }
    }

    fn cluster_state(&self, health: &Health) -> ClusterState {
        let (candidates, role) = match self.leadership {
            Leadership::Known | Leadership::Announced => (&self.primaries, "primary"),
            Leadership::Unknown if self.replicas.len() == 1 => (&self.replicas, "the only node under test"),
            Leadership::Unknown => (&self.replicas, "a peer in a leaderless cluster"),
        };
        let running = &self.replicas & &health.running;
        let primaries = candidates.intersection(&running).map(|node| (*node, role.to_owned()));
        let expendable = |node: &NodeId| self.can_continue_with(&(&health.sound - &BTreeSet::from([*node])));
        ClusterState {
            primaries: primaries.collect(),
            expendable: running.iter().copied().filter(expendable).collect(),
            starting: &running - &self.ready,
            service_primaries: &self.primaries - &self.replicas,
            copies: match self.durability {
                Durability::Durable => BTreeSet::new(),
                Durability::Volatile => self.ready.intersection(&running).copied().collect(),
            },
            ..ClusterState::default()
        }
    }

    fn excuse(&self, running: &BTreeSet<NodeId>) -> Option<String> {
        if !self.can_continue_with(running) {
            let count = self.replicas.intersection(running).count();
            return Some(format!("only {count} of {} nodes are running", self.replicas.len()));
        }
        self.roles.iter().find_map(|Role { name, nodes, spares }| {
            let down = nodes.iter().filter(|node| !running.contains(node)).count();
            (*spares < down).then(|| format!("{down} of {} nodes of {name} are down", nodes.len()))
        })
    }
}

#[cfg(test)]
mod tests {
    use contract::LogObserver;

    use super::*;

    fn line(node: NodeId, event: &str) -> String {
        format!(r#"{{"t":1,"wall":1,"node":"{node}","incarnation":1,"event":{event}}}"#)
    }

    fn nodes(numbers: &[usize]) -> BTreeSet<NodeId> {
        numbers.iter().map(|number| NodeId::replica(*number)).collect()
    }

    fn observer(leadership: Leadership, durability: Durability) -> ExternalObserver {
        let roster = Roster {
            replicas: nodes(&[1, 2, 3]).into_iter().collect(),
            reserve: Vec::new(),
            services: Vec::new(),
            clients: "clients".parse().expect("a name"),
            spares: 1,
            layout: Default::default(),
            runbook: Default::default(),
        };
        ExternalObserver::new(&roster, leadership, durability)
    }

    #[test]
    fn a_cluster_is_formed_when_all_are_ready_and_one_is_primary() {
        let mut observer = observer(Leadership::Known, Durability::Durable);
        for node in nodes(&[1, 2, 3]) {
            assert!(observer.missing().is_some_and(|missing| missing.contains(node.as_str())));
            observer.note(node, &line(node, "\"ready\""));
        }
        assert!(!observer.formed());
        let takeover = observer.note(NodeId::replica(2), &line(NodeId::replica(2), "\"became-primary\""));
        assert_eq!(takeover, Some(nemesis_policy::Event::NewPrimary), "faults can wait for it");
        assert!(observer.formed() && observer.missing().is_none());
        observer.note_death(NodeId::replica(2));
        assert!(!observer.formed());
    }

    #[test]
    fn faults_can_wait_for_an_election_and_for_a_value_of_a_running_node_to_change() {
        let mut observer = observer(Leadership::Known, Durability::Durable);
        let node = NodeId::replica(1);
        observer.note(node, &line(node, "\"started\""));
        assert_eq!(
            observer.note(node, &line(node, "\"stood-for-election\"")),
            Some(nemesis_policy::Event::ViewChange)
        );
        let changes = |observer: &mut ExternalObserver, source, term: &str| {
            let values = BTreeMap::from([("term".to_owned(), term.to_owned())]);
            observer
                .observe(node, &Event::Reported(Report { values, text: String::new(), source, number: 1 }));
            observer.take_changed_values() == ["term"]
        };
        assert!(!changes(&mut observer, Source::Stderr, "1"), "the first value is no change");
        assert!(changes(&mut observer, Source::Stderr, "2"));
        assert!(
            !changes(&mut observer, Source::Command(1), "1") && !changes(&mut observer, Source::Stderr, "2")
        );
        observer.note_death(node);
        assert!(!changes(&mut observer, Source::Stderr, "3"));
    }

    #[test]
    fn a_replica_is_starting_until_it_is_ready_and_again_after_a_restart() {
        let mut observer = observer(Leadership::Unknown, Durability::Durable);
        let health = Health { running: nodes(&[1, 2]), sound: nodes(&[1, 2]) };
        let first = NodeId::replica(1);
        observer.observe(first, &Event::Ready);
        assert_eq!(observer.cluster_state(&health).starting, nodes(&[2]));
        observer.observe(first, &Event::Started);
        assert_eq!(observer.cluster_state(&health).starting, nodes(&[1, 2]));
    }

    #[test]
    fn only_as_many_nodes_are_expendable_as_the_system_can_spare() {
        let observer = observer(Leadership::Unknown, Durability::Volatile);
        let all = nodes(&[1, 2, 3]);
        let whole = observer.cluster_state(&Health { running: all.clone(), sound: all.clone() });
        assert_eq!((whole.expendable, whole.primaries.len()), (all.clone(), 3));
        let hurt = observer.cluster_state(&Health { running: all, sound: nodes(&[1, 2]) });
        assert_eq!(hurt.expendable, nodes(&[3]), "the one that is hurt already");
        assert!(observer.excuse(&nodes(&[1, 2])).is_none());
        assert!(observer.excuse(&nodes(&[1])).is_some());
    }
}
