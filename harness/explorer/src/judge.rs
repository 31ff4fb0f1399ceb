//! Judges what nodes reported and what clients saw, with the same oracles and checkers as everywhere.
//!
//! What happened before is part of a state: a cluster that has lost an answered operation may look like one that never had it.

use contract::Lifetime;
use contract::examination::RunFacts;
use hashbrown::{HashMap, HashSet};
use oracles::Oracle;
use rustc_hash::FxBuildHasher;
use systems::Time;

use crate::atlas::{SeenId, StepId};
use crate::collection::Collection;
use crate::explored::Explored;
use crate::fingerprint::fingerprint;
use crate::reaction::Sight;
use crate::story::{Edge, Story};

/// The number of a state of the oracle.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct OracleId(u32);

/// The number of a [`Story`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct StoryId(u32);

/// Judges the states of one search.
#[derive(Debug)]
pub(crate) struct Judge<S: Explored> {
    pub(crate) oracles: Collection<S::Oracle>,
    stories: Collection<Story>,
    /// The largest number of operations that were answered in one state.
    pub(crate) answered: usize,
    noted: HashMap<(OracleId, SeenId), OracleId, FxBuildHasher>,
    told: HashMap<(StoryId, StepId), StoryId, FxBuildHasher>,
    judged: HashSet<(OracleId, StoryId), FxBuildHasher>,
}

impl<S: Explored> Judge<S> {
    pub(crate) fn new() -> Self {
        Self {
            oracles: Collection::new(),
            stories: Collection::new(),
            answered: 0,
            noted: HashMap::default(),
            told: HashMap::default(),
            judged: HashSet::default(),
        }
    }

    pub(crate) fn hash(&self, oracle: OracleId, story: StoryId) -> u64 {
        self.oracles.hash(oracle.0).wrapping_add(self.stories.hash(story.0))
    }

    /// The state of `oracle` after it has seen `sights`, whose number is `seen`.
    pub(crate) fn see(&mut self, oracle: OracleId, seen: SeenId, sights: &[Sight<S>]) -> OracleId {
        if sights.is_empty() {
            return oracle;
        }
        if let Some(&known) = self.noted.get(&(oracle, seen)) {
            return known;
        }
        let next = self.show(oracle, sights);
        self.noted.insert((oracle, seen), next);
        next
    }

    /// The same for sights that have no number.
    pub(crate) fn show(&mut self, oracle: OracleId, sights: &[Sight<S>]) -> OracleId {
        let mut oracle = self.oracles.get(oracle.0).clone();
        for sight in sights {
            match sight {
                Sight::Event(line) => oracle.note(line),
                Sight::Answer { from, to, response } => oracle.answer(0, *from, *to, response),
            }
        }
        self.enter_oracle(oracle)
    }

    pub(crate) fn enter_oracle(&mut self, oracle: S::Oracle) -> OracleId {
        OracleId(self.oracles.enter(fingerprint(Time::ZERO, &oracle), oracle))
    }

    /// The story after `edge`, which belongs to `step`.
    pub(crate) fn tell(&mut self, story: StoryId, step: StepId, edge: &Edge) -> StoryId {
        if let Some(&known) = self.told.get(&(story, step)) {
            return known;
        }
        let next = self.enter_story(self.stories.get(story.0).edges.iter().chain([edge]).cloned().collect());
        self.told.insert((story, step), next);
        next
    }

    /// The number of the story of `edges`.
    pub(crate) fn enter_story(&mut self, edges: Vec<Edge>) -> StoryId {
        let story = Story::new(edges);
        self.answered = self.answered.max(story.answered());
        StoryId(self.stories.enter(fingerprint(Time::ZERO, &story.edges), story))
    }

    /// What is wrong after `oracle` and `story`, if they were not judged before.
    pub(crate) fn judge(&mut self, oracle: OracleId, story: StoryId) -> Vec<String> {
        if !self.judged.insert((oracle, story)) {
            return Vec::new();
        }
        let story = self.stories.get(story.0);
        let history = &story.history;
        let facts = RunFacts { history, began_ns: 0, clients: Lifetime::Process, quiet: None, traffic: None };
        let found = self.oracles.get(oracle.0).conclude(&facts);
        found.into_iter().map(|anomaly| anomaly.sentence).chain(story.contradictions()).collect()
    }
}
