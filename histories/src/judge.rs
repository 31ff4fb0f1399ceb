//! Chooses the checker from the whole history and the promise, and reports its result in one form.

mod cas_answers;
mod locks;
mod objects;
mod summary;
mod transactions;
mod vacuity;

use std::sync::Arc;

use crate::assumption::Assumption;
use crate::bank::{TRANSFER, is_bank};
use crate::checker::Limits;
use crate::history::History;
use crate::model::{Mismatch, ModelName};
use crate::promise::{Consistency, Initial, Promise, Subject};
use crate::proof::Proof;
use crate::recording::{Content, Recording};
use crate::transactions::{Finding, History as Index, Judgement, Level};
use crate::verdict::Verdict;

/// The result of judging a history.
#[derive(Debug, Clone)]
pub struct Judged {
    pub verdict: Verdict,
    /// What the history was judged as, and for what.
    pub subject: Subject,
    pub consistency: Option<Consistency>,
    /// The name of the checker that decided.
    pub checker: &'static str,
    pub operations: u64,
    /// The number of keys that were decided.
    pub keys: u64,
    /// What the verdict rests on.
    pub assumptions: Vec<Assumption>,
    /// What else a reader should know, such as what was not checked.
    pub notes: Vec<String>,
    /// The certificate of a valid history, unless its checker has none.
    pub proof: Option<Proof>,
    pub evidence: Evidence,
}

/// What shows the anomalies.
#[derive(Debug, Clone)]
pub enum Evidence {
    /// The operations as they were judged. Anomalies name those that prove them.
    Operations(History),
    Transactions(Cycles),
    /// Single answers that are wrong: what the history is about, and the number of each event with a sentence.
    Answers {
        about: String,
        wrong: Vec<(u32, String)>,
    },
}

/// What the search for cycles found.
#[derive(Debug, Clone)]
pub struct Cycles {
    /// The transactions that the findings are about.
    pub history: Arc<Index>,
    pub judgement: Judgement,
    /// The level that was decided.
    pub level: Level,
    /// Whether the judgement holds for every level, and not only for one choice of the writes that reads saw.
    is_certain: bool,
}

/// Why a history cannot be judged for a promise.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Unfit {
    #[error(transparent)]
    Operation(#[from] Mismatch),
    #[error("no model supports all of its operations; use --model")]
    NoModel,
    /// A part of the promise means nothing for this kind of history.
    #[error("{0}")]
    Promise(String),
}

/// Judges `recording`. The certificate of a valid history has been verified.
///
/// # Errors
/// If the promise does not fit the history.
pub fn judge(recording: &Recording, promise: &Promise, limits: &Limits<'_>) -> Result<Judged, Unfit> {
    Ok(decide(recording, promise, limits)?.verified(limits).with_all_levels(limits))
}

/// The first step of [`judge`], for callers that measure or skip the others.
///
/// # Errors
/// If the promise does not fit the history.
pub fn decide(recording: &Recording, promise: &Promise, limits: &Limits<'_>) -> Result<Judged, Unfit> {
    let starts_empty = recording.header.as_ref().is_some_and(crate::journal::Header::starts_empty);
    let initial = promise.initial.clone().or_else(|| starts_empty.then(Initial::default));
    let promise = &Promise { initial, ..promise.clone() };
    match &recording.content {
        Content::Operations(history) => {
            let mut judged = operations(history, promise, limits)?;
            judged.assumptions.splice(..0, history.assumptions().iter().cloned());
            let is_of_workload =
                recording.header.as_ref().is_some_and(|header| !header.test["workload"].is_null());
            if judged.verdict == Verdict::Valid
                && !is_of_workload
                && let Some(reason) = vacuity::reason(history)
            {
                judged.overrule(Verdict::Unknown(reason));
            }
            if promise.subject.is_none() && !is_of_workload {
                judged.doubt_guess(history);
            }
            Ok(judged)
        }
        Content::Sessions(sessions) => transactions::of_sessions(sessions, promise, limits),
        Content::Etcd(reports) => summary::etcd(reports, promise),
    }
}

fn operations(history: &History, promise: &Promise, limits: &Limits<'_>) -> Result<Judged, Unfit> {
    let wants_level =
        matches!(promise.consistency, Some(Consistency::Isolation(_) | Consistency::Between(_)));
    let is_strong = matches!(promise.consistency, None | Some(Consistency::Linearizable));
    if promise.redelivery.is_some() && !is_strong {
        return Err(Unfit::Promise(
            "--delivery: a queue that delivers again has no other --consistency".to_owned(),
        ));
    }
    let is_transactional = match promise.subject {
        Some(Subject::Etcd) => {
            return Err(Unfit::Promise("--model etcd: these are not requests to etcd".to_owned()));
        }
        Some(Subject::Bank) => return summary::bank(history, promise),
        None if is_bank(history) => return summary::bank(history, promise),
        Some(Subject::Transactions | Subject::Objects(ModelName::MultiRegister)) => true,
        Some(Subject::Objects(_)) => wants_level,
        None => wants_level || history.has_transactions(),
    };
    if is_transactional && promise.consistency != Some(Consistency::Eventual) {
        return transactions::of_operations(history, promise, limits);
    }
    let judged = objects::decide(history, promise, limits)?;
    // Transactions of one access are decided as operations, but their anomalies get the names of transactions.
    let is_invalid = matches!(judged.verdict, Verdict::Invalid(_));
    if is_invalid && is_strong && promise.subject.is_none() && history.were_transactions() {
        return Ok(transactions::explained(history, promise, limits).unwrap_or(judged));
    }
    Ok(judged)
}

impl Judged {
    /// Adds the verdict of a further check. Only a valid history keeps its certificate.
    fn overrule(&mut self, verdict: Verdict) {
        self.verdict = std::mem::replace(&mut self.verdict, Verdict::Valid).and(verdict);
        if self.verdict != Verdict::Valid {
            self.proof = None;
        }
    }

    /// Reads alone do not show what a test is about, so passing them as one kind of object says nothing. A total that changes is no
    /// anomaly either, unless the numbers are balances. Reads that differ without any write are wrong for every other kind.
    fn doubt_guess(&mut self, history: &History) {
        let is_passed_guess = self.verdict == Verdict::Valid
            && self.assumptions.iter().any(|assumption| matches!(assumption, Assumption::Model(_)));
        let is_guessed_bank = self.subject == Subject::Bank && !history.has_transaction_named(TRANSFER);
        if is_passed_guess || is_guessed_bank {
            let guess = self.subject;
            self.verdict = Verdict::Unknown(format!(
                "the history has only reads, which do not show what was tested; if it was a {guess}, say so with --model {guess}"
            ));
            self.proof = None;
        }
        if is_guessed_bank && let Evidence::Answers { about, wrong } = &mut self.evidence {
            *about = format!("{} reads of several numbers", self.operations);
            wrong.clear();
        }
    }

    /// The same after its certificate was checked. If that does not hold, the verdict is unknown.
    #[must_use]
    pub fn verified(mut self, limits: &Limits<'_>) -> Self {
        let Some(proof) = &self.proof else { return self };
        match proof.check_against(&self.evidence, limits) {
            Ok(()) => return self,
            Err(doubt) if doubt.is_out_of_limits() && (limits.may_go_on)() => {
                self.notes.push(format!("there is no certificate: {doubt}"));
            }
            Err(doubt) if doubt.is_out_of_limits() => self.verdict = Verdict::Unknown(doubt.to_string()),
            Err(doubt) => {
                self.verdict = Verdict::Unknown(format!(
                    "the checker found an order that does not explain the history: {doubt}; this is a bug in the checker, please report it"
                ));
            }
        }
        self.proof = None;
        self
    }

    /// The same with the levels that the promise did not need, if the history is short and there is time left.
    #[must_use]
    pub fn with_all_levels(mut self, limits: &Limits<'_>) -> Self {
        if let Evidence::Transactions(cycles) = &mut self.evidence {
            transactions::add_levels(cycles, limits);
        }
        self
    }
}

impl Cycles {
    /// The findings that break the level; if none does, those that break a stronger one.
    #[must_use]
    pub fn notable(&self) -> Vec<&Finding> {
        self.judgement.notable(self.level)
    }
}
