//! Judges transactions. The search for cycles decides where it applies. Elsewhere the general search decides strict serializability, which
//! includes every level.

use std::sync::Arc;

use serde_json::Value;

use super::{Cycles, Evidence, Judged, Unfit, objects};
use crate::assumption::Assumption;
use crate::promise::{Consistency, OtherLevel, Promise, Subject};
use crate::proof::Proof;
use crate::transactions::budget::Budget;
use crate::transactions::certify::certify_within;
use crate::transactions::decision::{Basis, Decision, decide};
use crate::transactions::initial_values::InitialValues;
use crate::transactions::judge::judge_within;
use crate::transactions::sources::Choices;
use crate::transactions::{self, Judgement, Level, Start};
use crate::{History, Key, Limits, ModelName, Verdict};

/// A history with at most this many transactions is judged for every level, a longer one for the promised level only.
const WHOLLY_JUDGED_MAX: usize = 100_000;

/// What to decide about a history of transactions.
#[derive(Clone, Copy)]
struct Query<'a> {
    promise: &'a Promise,
    /// The level that is decided. If the promise lies between two levels, the upper one.
    level: Level,
    between: Option<&'static OtherLevel>,
    limits: &'a Limits<'a>,
}

pub(super) fn of_operations(
    history: &History,
    promise: &Promise,
    limits: &Limits<'_>,
) -> Result<Judged, Unfit> {
    let query = Query::of(promise, limits)?;
    let index = if history.reads_lists_of_writes() {
        Err("its writes add to sets".to_owned())
    } else {
        transactions::History::of(history).map_err(|mismatch| mismatch.to_string())
    };
    let undecided = match index.and_then(|index| query.by_cycles(&Arc::new(index.starting(query.start())))) {
        Ok(judged) if query.is_settled_by(&judged) => return Ok(judged),
        other => other,
    };
    let searched = query.by_search(history)?;
    let is_strict = query.level == Level::StrictSerializable;
    Ok(match (&searched.verdict, undecided) {
        (Verdict::Valid, _) => searched,
        (_, Ok(judged)) if matches!(judged.verdict, Verdict::Invalid(_)) => judged,
        (Verdict::Invalid(_), _) if is_strict => searched,
        (_, Ok(judged)) => judged,
        (Verdict::Unknown(_), Err(_)) => searched,
        (Verdict::Invalid(_), Err(obstacle)) => {
            let reason = format!(
                "the history is not strictly serializable, and weaker levels cannot be decided: {obstacle}"
            );
            Judged { verdict: Verdict::Unknown(reason), ..searched }
        }
    })
}

pub(super) fn of_sessions(
    sessions: &Arc<transactions::History>,
    promise: &Promise,
    limits: &Limits<'_>,
) -> Result<Judged, Unfit> {
    let is_transactional = matches!(
        promise.subject,
        None | Some(Subject::Transactions | Subject::Objects(ModelName::MultiRegister))
    );
    if !is_transactional {
        return Err(Unfit::Promise("--model does not apply to transactions without times".to_owned()));
    }
    let query = Query::of(promise, limits)?;
    let mut judged = match query.start() {
        Start::Unknown => query.by_cycles(sessions),
        Start::Empty => {
            query.by_cycles(&Arc::new(transactions::History::clone(sessions).starting(Start::Empty)))
        }
    }
    .map_err(Unfit::Promise)?;
    if query.level.implies(Level::StrongSnapshotIsolation) {
        judged
            .notes
            .push("the file has no times, so only the order within each session was checked".to_owned());
    }
    Ok(judged)
}

/// The anomalies of an invalid history as cycles, if the search for cycles finds some.
pub(super) fn explained(history: &History, promise: &Promise, limits: &Limits<'_>) -> Option<Judged> {
    let query = Query::of(promise, limits).ok()?;
    let index = transactions::History::of(history).ok()?.starting(query.start());
    query.by_cycles(&Arc::new(index)).ok().filter(|judged| matches!(judged.verdict, Verdict::Invalid(_)))
}

/// Decides the levels that were left undecided because nobody asked for them.
pub(super) fn add_levels(cycles: &mut Cycles, limits: &Limits<'_>) {
    let is_wanted = cycles.is_certain && cycles.history.len() <= WHOLLY_JUDGED_MAX;
    let is_open = cycles.level != Level::StrictSerializable && !cycles.judgement.undecided.is_empty();
    if !is_wanted || !is_open || !(limits.may_go_on)() {
        return;
    }
    let Ok(whole) = judge_within(&cycles.history, Level::StrictSerializable, &Budget::of(limits)) else {
        return;
    };
    let decides =
        |judgement: &Judgement| (judgement.keeps(cycles.level), judgement.surely_keeps(cycles.level));
    if decides(&whole) == decides(&cycles.judgement) {
        cycles.judgement = whole;
    }
}

impl<'a> Query<'a> {
    fn of(promise: &'a Promise, limits: &'a Limits<'a>) -> Result<Self, Unfit> {
        let (level, between) = match promise.consistency {
            None | Some(Consistency::Linearizable) => (Level::StrictSerializable, None),
            Some(Consistency::Sequential) => (Level::StrongSessionSerializable, None),
            Some(Consistency::Isolation(level)) => (level, None),
            Some(Consistency::Between(other)) => (other.upper, Some(other)),
            Some(Consistency::Eventual) => {
                return Err(Unfit::Promise(
                    "--consistency eventual does not apply to transactions".to_owned(),
                ));
            }
        };
        if promise.redelivery.is_some() {
            return Err(Unfit::Promise("--delivery does not apply to transactions".to_owned()));
        }
        Ok(Self { promise, level, between, limits })
    }

    const fn start(self) -> Start {
        if self.promise.initial.is_some() { Start::Empty } else { Start::Unknown }
    }

    fn consistency(self) -> Consistency {
        match self.promise.consistency {
            None | Some(Consistency::Linearizable) => Consistency::Isolation(self.level),
            Some(stated) => stated,
        }
    }

    /// Whether the general search has nothing to add. With the model `multi-register`, a register may have started with a value that is written
    /// later, which only that search tries.
    fn is_settled_by(self, judged: &Judged) -> bool {
        let tries_any_start = self.promise.subject == Some(Subject::Objects(ModelName::MultiRegister))
            && self.start() == Start::Unknown;
        match (&judged.verdict, &judged.evidence) {
            (Verdict::Invalid(_), Evidence::Transactions(cycles)) if tries_any_start => {
                !InitialValues::may_precede_their_writes(&cycles.history)
            }
            (Verdict::Unknown(_), Evidence::Transactions(cycles)) => {
                cycles.is_certain || !cycles.judgement.keeps(self.level) || !(self.limits.may_go_on)()
            }
            _ => true,
        }
    }

    /// The error says why the search for cycles does not apply.
    fn by_cycles(self, recorded: &Arc<transactions::History>) -> Result<Judged, String> {
        let starts = match &self.promise.initial {
            Some(initial) => InitialValues::stated(recorded, initial),
            None => InitialValues::like_others(recorded),
        };
        if !starts.0.is_empty() && recorded.has_lists() {
            return Err("the lists did not start empty".to_owned());
        }
        if recorded.has_unknown_writes && !recorded.unwritten().is_empty() {
            return Err("a transaction may have written values that were not recorded".to_owned());
        }
        let budget = Budget::of(self.limits);
        let decision =
            decide(recorded, &starts, self.level, &budget).map_err(|obstacle| obstacle.to_string())?;
        let mut verdict = self.verdict(&decision);
        let mut proof = None;
        if verdict == Verdict::Valid {
            match certify_within(&decision.history, &decision.judgement, self.level, &budget) {
                Some(certificate) => {
                    let sources = if let Basis::Chosen(choices) = &decision.basis {
                        choices.clone()
                    } else {
                        Choices::default()
                    };
                    proof = Some(Proof::of_commits(certificate, self.promise.initial.clone(), sources));
                }
                None => verdict = Verdict::Unknown("no certificate was found within the limits".to_owned()),
            }
        }
        let assumptions = if verdict == Verdict::Valid && self.start() == Start::Unknown {
            assumed_starts(recorded, &starts)
        } else {
            Vec::new()
        };
        let notes = Vec::from_iter((decision.basis == Basis::EveryChoice).then(|| {
            "values were written more than once; whichever of these writes the reads saw, the level is broken, and the likeliest case is shown".to_owned()
        }));
        Ok(Judged {
            verdict,
            subject: Subject::Transactions,
            consistency: Some(self.consistency()),
            checker: self.level.name(),
            operations: recorded.len() as u64,
            keys: recorded.key_count() as u64,
            assumptions,
            notes,
            proof,
            evidence: Evidence::Transactions(self.cycles(decision)),
        })
    }

    fn verdict(self, Decision { history, judgement, basis }: &Decision) -> Verdict {
        let verdict = match judgement.verdict(history, self.level) {
            Verdict::Unknown(_) if *basis == Basis::CertainReads && !judgement.undecided.is_empty() => {
                Verdict::Unknown(format!(
                    "{}: values were written more than once, and there are too many ways to match reads with writes to try them all",
                    self.level
                ))
            }
            verdict => verdict,
        };
        let (Some(other), Verdict::Invalid(_)) = (self.between, &verdict) else { return verdict };
        let mut certain = judgement.clone();
        certain.findings.retain(|finding| *basis != Basis::EveryChoice && other.forbids(history, finding));
        match certain.verdict(history, self.level) {
            invalid @ Verdict::Invalid(_) => invalid,
            Verdict::Valid | Verdict::Unknown(_) => Verdict::Unknown(format!(
                "{} is decided only by the levels around it: the history breaks {}, but nothing that was found breaks {}",
                other.name, other.upper, other.lower
            )),
        }
    }

    /// The findings, and of the other levels only what holds whichever writes the reads saw.
    fn cycles(self, Decision { history, mut judgement, basis }: Decision) -> Cycles {
        let level = self.level;
        match basis {
            Basis::Certain => {}
            Basis::Chosen(_) => {
                judgement.undecided =
                    Level::ALL.into_iter().filter(|other| !judgement.surely_keeps(*other)).collect();
                judgement.findings.clear();
            }
            Basis::CertainReads | Basis::EveryChoice => {
                judgement.findings.retain(|finding| level.forbids(finding.phenomenon, finding.reach));
                judgement.undecided =
                    Level::ALL.into_iter().filter(|other| judgement.keeps(*other)).collect();
            }
        }
        Cycles { history, judgement, level, is_certain: basis == Basis::Certain }
    }

    fn by_search(self, history: &History) -> Result<Judged, Unfit> {
        let linearizable = Promise { consistency: None, ..self.promise.clone() };
        let judged = if history.has_transactions() {
            let transactions = history.as_independent_transactions();
            objects::as_model(&transactions, ModelName::MultiRegister, &linearizable, self.limits)?
        } else {
            let subject =
                linearizable.subject.filter(|subject| *subject != Subject::Objects(ModelName::MultiRegister));
            objects::decide(history, &Promise { subject, ..linearizable }, self.limits)?
        };
        Ok(Judged { consistency: Some(self.consistency()), ..judged })
    }
}

/// What a valid history must have started with.
fn assumed_starts(recorded: &transactions::History, starts: &InitialValues) -> Vec<Assumption> {
    let unwritten = recorded.unwritten();
    let example = unwritten.first().map(|version| Assumption::Unwritten {
        count: unwritten.len(),
        key: recorded.key_name(recorded.key_of(*version)).to_owned(),
        value: recorded.value(*version).to_owned(),
    });
    let start = |(key, text): (&transactions::Key, &String)| {
        let value = serde_json::from_str(text).unwrap_or_else(|_| Value::from(text.as_str()));
        (Key::from(recorded.key_name(*key)), value)
    };
    let rewritten = (!starts.0.is_empty()).then(|| Assumption::Starts(starts.0.iter().map(start).collect()));
    example.into_iter().chain(rewritten).collect()
}
