//! Judges what nodes reported and what clients saw, with the same oracles and checkers as everywhere.
//!
//! What happened before is part of a state: a cluster that has lost an answered operation may look like one that never had it.

use contract::Lifetime;
use contract::log_checker::RunFacts;
use contract::oracle::Oracle;
use hashbrown::{HashMap, HashSet};
use replication::Time;
use rustc_hash::FxBuildHasher;

use crate::client_history::{ClientHistory, Edge};
use crate::explored::Explored;
use crate::fingerprint::fingerprint;
use crate::interner::Interner;
use crate::reaction::Observation;
use crate::state_table::{SeenId, StepId};

/// The number of a state of the oracle.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct OracleId(u32);

/// The number of a [`ClientHistory`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct HistoryId(u32);

/// Judges the states of one search.
#[derive(Debug)]
pub(crate) struct Judge<S: Explored> {
    pub(crate) oracles: Interner<S::Oracle>,
    stories: Interner<ClientHistory>,
    /// The largest number of operations that were answered in one state.
    pub(crate) answered: usize,
    noted: HashMap<(OracleId, SeenId), OracleId, FxBuildHasher>,
    extended: HashMap<(HistoryId, StepId), HistoryId, FxBuildHasher>,
    judged: HashSet<(OracleId, HistoryId), FxBuildHasher>,
}

impl<S: Explored> Judge<S> {
    pub(crate) fn new() -> Self {
        Self {
            oracles: Interner::new(),
            stories: Interner::new(),
            answered: 0,
            noted: HashMap::default(),
            extended: HashMap::default(),
            judged: HashSet::default(),
        }
    }

    pub(crate) fn hash(&self, oracle: OracleId, story: HistoryId) -> u64 {
        self.oracles.hash(oracle.0).wrapping_add(self.stories.hash(story.0))
    }

    /// The state of `oracle` after it has seen `observations`, whose number is `seen`.
    pub(crate) fn see(
        &mut self,
        oracle: OracleId,
        seen: SeenId,
        observations: &[Observation<S>],
    ) -> OracleId {
        if observations.is_empty() {
            return oracle;
        }
        if let Some(&known) = self.noted.get(&(oracle, seen)) {
            return known;
        }
        let next = self.show(oracle, observations);
        self.noted.insert((oracle, seen), next);
        next
    }

    /// The same for observations that have no number.
    pub(crate) fn show(&mut self, oracle: OracleId, observations: &[Observation<S>]) -> OracleId {
        let mut oracle = self.oracles.get(oracle.0).clone();
        for observation in observations {
            match observation {
                Observation::Event(line) => oracle.note(line),
                Observation::Answer { from, to, response } => oracle.answer(0, *from, *to, response),
            }
        }
        self.intern_oracle(oracle)
    }

    pub(crate) fn intern_oracle(&mut self, oracle: S::Oracle) -> OracleId {
        OracleId(self.oracles.enter(fingerprint(Time::ZERO, &oracle), oracle))
    }

    /// The history after `edge`, which belongs to `step`.
    pub(crate) fn extend(&mut self, story: HistoryId, step: StepId, edge: &Edge) -> HistoryId {
        if let Some(&known) = self.extended.get(&(story, step)) {
            return known;
        }
        let next =
            self.intern_history(self.stories.get(story.0).edges.iter().chain([edge]).cloned().collect());
        self.extended.insert((story, step), next);
        next
    }

    /// The number of the history of `edges`.
    pub(crate) fn intern_history(&mut self, edges: Vec<Edge>) -> HistoryId {
        let story = ClientHistory::new(edges);
        self.answered = self.answered.max(story.answered());
        HistoryId(self.stories.enter(fingerprint(Time::ZERO, &story.edges), story))
    }

    /// What is wrong after `oracle` and `story`, if they were not judged before.
    pub(crate) fn judge(&mut self, oracle: OracleId, story: HistoryId) -> Vec<String> {
        let is_new = self.judged.insert((oracle, story));
        if !is_new {
            return Vec::new();
        }
        let story = self.stories.get(story.0);
        let history = &story.history;
        let facts = RunFacts { history, began_ns: 0, clients: Lifetime::Process, quiet: None, traffic: None };
        let found = self.oracles.get(oracle.0).conclude(&facts);
        found.into_iter().map(|anomaly| anomaly.sentence).chain(story.contradictions()).collect()
    }
}
