//! Collects the anomalies that are illegal, and counts those beyond the first thousand of a kind.

use std::collections::{BTreeMap, BTreeSet};

use super::step::{Action, Assignment, LogId, StepId, Steps};
use super::{Finding, Interface, Judgement, Options, Phenomenon};
use crate::Anomaly;

/// The most cases of one kind that are described.
const CASES_MAX: usize = 1_000;

pub(super) struct Findings<'a> {
    steps: &'a Steps<'a>,
    illegal: BTreeSet<Phenomenon>,
    found: BTreeMap<Phenomenon, Finding>,
}

/// The proof of one case.
pub(super) struct Proof {
    /// `None` if it concerns several logs.
    pub(super) log: Option<LogId>,
    pub(super) steps: Vec<StepId>,
    pub(super) sentence: String,
}

impl<'a> Findings<'a> {
    /// Begins with the results of the wrong type.
    pub(super) fn new(steps: &'a Steps<'a>, options: &Options) -> Self {
        let subscribes = steps
            .iter()
            .any(|(_, step)| matches!(step.action, Action::Assign { kind: Assignment::Subscription, .. }));
        let is_illegal = |phenomenon: &Phenomenon| {
            // In a consumer group, a rebalance can move a consumer between any two of its operations.
            let is_rebalance =
                subscribes && matches!(phenomenon, Phenomenon::PollSkip | Phenomenon::NonmonotonicPoll);
            let is_allowed =
                phenomenon.is_allowed_by_default() || is_rebalance || options.allow.contains(phenomenon);
            options.forbid.contains(phenomenon) || !is_allowed
        };
        let illegal = Phenomenon::ALL.iter().copied().filter(is_illegal).collect();
        let mut findings = Self { steps, illegal, found: BTreeMap::new() };
        for (id, step) in steps.iter() {
            if let Some(result) = &step.malformed {
                findings.add(Phenomenon::MalformedReply, || Proof {
                    log: None,
                    steps: vec![id],
                    sentence: format!("{} returned {result}, which has the wrong type", steps.describe(id)),
                });
            }
        }
        findings
    }

    pub(super) fn is_illegal(&self, phenomenon: Phenomenon) -> bool {
        self.illegal.contains(&phenomenon)
    }

    pub(super) fn has(&self, phenomenon: Phenomenon) -> bool {
        self.found.contains_key(&phenomenon)
    }

    pub(super) fn add(&mut self, phenomenon: Phenomenon, proof: impl FnOnce() -> Proof) {
        if !self.is_illegal(phenomenon) {
            return;
        }
        let finding =
            self.found.entry(phenomenon).or_insert(Finding { phenomenon, count: 0, cases: Vec::new() });
        finding.count += 1;
        if finding.cases.len() < CASES_MAX {
            let Proof { log, steps, sentence } = proof();
            let ops: BTreeSet<_> = steps.iter().map(|id| self.steps[*id].operation.index).collect();
            let key = match self.steps.interface {
                Interface::Logs => log.map(|log| self.steps.log_names[log.0 as usize].to_string()),
                Interface::Watches => None,
            };
            finding.cases.push(Anomaly {
                kind: phenomenon.kind(),
                key,
                ops: ops.into_iter().collect(),
                sentence: format!("{phenomenon}: {sentence}"),
                at_ns: None,
            });
        }
    }

    pub(super) fn into_judgement(self, doubt: Option<String>) -> Judgement {
        Judgement { findings: self.found.into_values().collect(), doubt }
    }
}
