//! A world without processes: time is a number that only [`World::wait`] changes, the test decides when operations are answered, and faults
//! are recorded instead of injected.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Duration;

use contract::World;
use contract::observations::UnexpectedExit;
use histories::{Completion, Function, Invocation, Outcome, Process};
use nemesis_policy::{Action, Cluster, ClusterState, FaultId, Roster, Verification};
use replication::NodeId;
use serde_json::json;

/// How often the interpreter may ask for the time without making progress. More often would be busy waiting in the real world.
const STILL_LOOKS_MAX: u32 = 1_000;

/// After how many milliseconds an operation is answered, and how; `None` for never.
type Answers = Box<dyn FnMut(Duration, &Invocation) -> Option<(u64, Outcome)>>;

/// A call that the interpreter made.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Call {
    Invoked(Function, String, Process),
    Completed(Process),
    Retired(Process),
    Injected(u64),
    Verified(u64),
    Healed(u64),
}

/// The world, and a record of everything that the interpreter did in it.
pub(crate) struct MockWorld {
    now: Duration,
    still_looks: u32,
    due: BTreeMap<(Duration, usize), Completion>,
    answers: Answers,
    /// The roles of the nodes at a given time.
    pub(crate) cluster_states: Box<dyn Fn(Duration) -> ClusterState>,
    pub(crate) roster: Roster,
    /// The time from which on the run is interrupted.
    pub(crate) interrupted_from: Option<Duration>,
    /// The faults whose verification fails, and at which check, counted from 1.
    pub(crate) unseen: BTreeSet<(u64, usize)>,
    /// Nodes that will exit on their own.
    pub(crate) leaving: Vec<UnexpectedExit>,
    /// The excuse of the system at the end.
    pub(crate) excuse: Option<String>,
    /// What happened, with the time.
    pub(crate) calls: Vec<(Duration, Call)>,
}

impl MockWorld {
    /// Three replicas, with n1 as primary. Any of them may be killed. `answers` decides how operations are answered.
    pub(crate) fn new(
        answers: impl FnMut(Duration, &Invocation) -> Option<(u64, Outcome)> + 'static,
    ) -> Self {
        Self {
            now: Duration::ZERO,
            still_looks: 0,
            due: BTreeMap::new(),
            answers: Box::new(answers),
            cluster_states: Box::new(|_| cluster_state(&[1], &[1, 2, 3])),
            roster: roster(3),
            interrupted_from: None,
            unseen: BTreeSet::new(),
            leaving: Vec::new(),
            excuse: None,
            calls: Vec::new(),
        }
    }

    /// Every operation is answered after `ms` milliseconds.
    pub(crate) fn answering_after(ms: u64) -> Self {
        Self::new(move |_, invocation| Some((ms, ok(invocation))))
    }

    /// The events for which `is` returns true, with their times.
    pub(crate) fn calls(&self, is: impl Fn(&Call) -> bool) -> Vec<(Duration, Call)> {
        self.calls.iter().filter(|(_, call)| is(call)).cloned().collect()
    }

    /// When `call` happened first.
    pub(crate) fn time_of(&self, call: &Call) -> Option<Duration> {
        self.calls.iter().find(|(_, seen)| seen == call).map(|(time, _)| *time)
    }

    fn note(&mut self, call: Call) {
        self.calls.push((self.now, call));
    }

    fn advance(&mut self, to: Duration) {
        self.still_looks = if self.now < to { 0 } else { self.still_looks + 1 };
        assert!(self.still_looks < STILL_LOOKS_MAX, "the interpreter waits for a time that has passed");
        self.now = self.now.max(to);
    }
}

impl World for MockWorld {
    fn now(&self) -> Duration {
        self.now
    }

    fn invoke(&mut self, invocation: &Invocation) {
        self.note(Call::Invoked(invocation.f, invocation.key.to_string(), invocation.process));
        if let Some((after, outcome)) = (self.answers)(self.now, invocation) {
            let completion = Completion { process: invocation.process, outcome, node: None };
            self.due.insert((self.now + Duration::from_millis(after), self.calls.len()), completion);
        }
    }

    fn wait(&mut self, until: Duration) -> Vec<Completion> {
        let first = self.due.keys().next().map(|(time, _)| *time);
        self.advance(first.map_or(until, |first| first.min(until)));
        let later = self.due.split_off(&(self.now, usize::MAX));
        let arrived: Vec<Completion> = std::mem::replace(&mut self.due, later).into_values().collect();
        for completion in &arrived {
            self.note(Call::Completed(completion.process));
        }
        arrived
    }

    fn retire(&mut self, process: Process) {
        self.note(Call::Retired(process));
    }

    fn cluster(&mut self) -> &mut dyn Cluster {
        self
    }

    fn unexpected_exits(&mut self) -> Vec<UnexpectedExit> {
        self.leaving.extract_if(.., |exit| exit.at <= self.now).collect()
    }

    fn interrupted(&self) -> bool {
        self.interrupted_from.is_some_and(|from| from <= self.now)
    }

    fn excuse(&mut self) -> Option<String> {
        self.excuse.clone()
    }
}

impl Cluster for MockWorld {
    fn roster(&self) -> &Roster {
        &self.roster
    }

    fn cluster_state(&mut self) -> ClusterState {
        (self.cluster_states)(self.now)
    }

    fn inject(&mut self, id: FaultId, _action: &Action) -> io::Result<()> {
        self.note(Call::Injected(id.0));
        Ok(())
    }

    fn verify(&mut self, id: FaultId, _action: &Action) -> Verification {
        self.note(Call::Verified(id.0));
        let checks = self.calls(|call| *call == Call::Verified(id.0)).len();
        if self.unseen.contains(&(id.0, checks)) {
            Verification::DoesNot("it had no effect".to_owned())
        } else {
            Verification::Holds
        }
    }

    fn heal(&mut self, id: FaultId, _action: &Action) -> io::Result<()> {
        self.note(Call::Healed(id.0));
        Ok(())
    }
}

/// `replicas` replicas, a view service and the clients.
pub(crate) fn roster(replicas: usize) -> Roster {
    Roster {
        replicas: (1..=replicas).map(NodeId::replica).collect(),
        reserve: Vec::new(),
        services: vec!["vs".parse().expect("a good name")],
        clients: "clients".parse().expect("a good name"),
        spares: replicas.saturating_sub(1),
        layout: Default::default(),
        runbook: Default::default(),
    }
}

/// These replicas consider themselves primaries, and the `expendable` ones may be killed.
pub(crate) fn cluster_state(primaries: &[usize], expendable: &[usize]) -> ClusterState {
    let words = |number: &usize| (NodeId::replica(*number), "primary of view 7".to_owned());
    ClusterState {
        primaries: primaries.iter().map(words).collect(),
        expendable: expendable.iter().copied().map(NodeId::replica).collect(),
        ..ClusterState::default()
    }
}

/// A successful answer.
pub(crate) fn ok(invocation: &Invocation) -> Outcome {
    Outcome::Ok(if invocation.f == Function::Read { json!([]) } else { invocation.value.clone() })
}

/// An answer that leaves the outcome unknown.
pub(crate) fn unknown() -> Outcome {
    Outcome::Info { error: "timeout".to_owned() }
}
