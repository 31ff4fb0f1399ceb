//! Looks for a second bug that the first one hides.
//!
//! A driver hangs after `silence`, and also after `partial-reply`. Nearly every run with connection faults has
//! both, and is shrunk to `silence`. So the original run is tried again without the need of its finding.
//!
//! A downtime may also hide a wrong answer. A server that refuses everything after a power loss shows only after
//! a milder fault that it has lost its data.

use std::io;

use engine::StoredRun;
use engine::shrink::with_each_fault;
use nemesis_policy::{Episode, Fault};
use record::aggregate::symptoms::Symptoms;
use record::finding::{Need, Needs, is_wrong_answer};
use record::results::Results;

use super::Investigation;
use crate::finding::experiments::Attempt;
use crate::finding::sample::first_failing;

/// A fault of the same family gets more attempts, because no other run of a search has it without the need.
const ATTEMPTS: u64 = 5;
const ATTEMPTS_WITH_SAME_FAMILY: u64 = 30;

impl Investigation<'_> {
    /// A run of this diagnosis with a wrong answer, if the `original` run had none.
    pub(super) fn hidden_wrong_answer(
        &mut self,
        original: &Attempt,
        smallest: Option<&StoredRun>,
    ) -> io::Result<Option<StoredRun>> {
        if has_wrong_answer(&original.results) {
            return Ok(None);
        }
        if let Some(smallest) = smallest.filter(|run| has_wrong_answer(&run.results)) {
            return Ok(Some(StoredRun {
                folder: smallest.folder.clone(),
                results: smallest.results.clone(),
            }));
        }
        self.wrong_answer.take().map(|attempt| self.experiments.keep(&attempt)).transpose()
    }

    /// A failing run with the faults of the `original`, but without the strongest of these `needs`. The other faults
    /// of its family take its place in turn.
    pub(super) fn find_second_cause(
        &mut self,
        needs: &Needs,
        original: &Attempt,
    ) -> io::Result<Option<StoredRun>> {
        let Some(need) = needs.iter().filter(|need| need.confirmed).max_by_key(|need| need.class()) else {
            return Ok(None);
        };
        let mut of_family: Vec<Fault> = Vec::new();
        for episode in original.case.schedule.episodes() {
            let is_of_family = need.role.is_none() && Some(episode.fault.family()) == need.family();
            if is_of_family && provides(episode, need, original) == Some(false) {
                of_family.push(episode.fault);
            }
        }
        let mut substitutes = of_family.iter().copied().cycle();
        let rest = with_each_fault(&original.case, |episode| {
            if provides(&episode, need, original)? {
                Some(Episode { fault: substitutes.next()?, ..episode })
            } else {
                Some(episode)
            }
        });
        let Some(rest) = rest.filter(|rest| !rest.schedule.episodes().is_empty()) else { return Ok(None) };
        let attempts = if of_family.is_empty() { ATTEMPTS } else { ATTEMPTS_WITH_SAME_FAMILY };
        let failing = first_failing(&rest, attempts, &mut self.experiments)?;
        failing.map(|run| self.experiments.keep(&run)).transpose()
    }
}

pub(super) fn has_wrong_answer(results: &Results) -> bool {
    Symptoms::of(results).identities().iter().any(is_wrong_answer)
}

/// Whether an `episode` of the `run` has provided `need`, at any moment. `None` if the episode was skipped.
fn provides(episode: &Episode, need: &Need, run: &Attempt) -> Option<bool> {
    let record = run.results.injected().find(|fault| fault.id == episode.id.0)?;
    let fault = Need::of(record, None, &run.case.test.roster().layout.roles);
    Some(Needs::from_iter([need.clone()]).without_moments().are_met_by(&Needs::from_iter([fault])))
}
