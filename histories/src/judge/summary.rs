//! Judges the histories that need no search: bank accounts, and requests to etcd.

use super::{Evidence, Judged, Unfit};
use crate::bank::{self, Accounts, Invariant};
use crate::checker::progress::ATTEMPTS_MIN;
use crate::etcd::{Examined, Reports, Requests};
use crate::journal::Index;
use crate::promise::{Consistency, Promise, Subject};
use crate::transactions::Level;
use crate::{Anomaly, AnomalyKind, History, Verdict};

pub(super) fn bank(history: &History, promise: &Promise) -> Result<Judged, Unfit> {
    refuse_options(promise, Subject::Bank)?;
    let (lower, upper) = match promise.consistency {
        None => (Level::Serializable, Level::Serializable),
        Some(Consistency::Linearizable) => (Level::StrictSerializable, Level::StrictSerializable),
        Some(Consistency::Sequential) => (Level::StrongSessionSerializable, Level::StrongSessionSerializable),
        Some(Consistency::Isolation(level)) => (level, level),
        Some(Consistency::Between(level)) => (level.lower, level.upper),
        Some(Consistency::Eventual) => return Err(unchecked(Subject::Bank, Consistency::Eventual)),
    };
    let keeps_total =
        |level: Level| level.implies(Level::SnapshotIsolation) || level == Level::RepeatableRead;
    let invariant = if keeps_total(lower) { Invariant::Total(promise.negative) } else { Invariant::Accounts };
    let Some(Accounts { reads, accounts, total, wrong }) = bank::judge(history, invariant)? else {
        return Ok(vacuous(Subject::Bank, promise));
    };
    let all = counted(reads, "read");
    let accounts = counted(accounts, "bank account");
    let about = format!("{all} of {accounts}, which have {total} together");
    let mut judged = of_answers(Subject::Bank, promise, reads, about, wrong);
    if invariant == Invariant::Accounts {
        // A total that changes shows a read of half a transfer, or a lost update. Read committed allows both, and some levels only one.
        let may_forbid = upper.implies(Level::ReadAtomic);
        let strict = bank::judge(history, Invariant::Total(promise.negative))?;
        let name = promise.consistency.map_or(lower.name(), Consistency::name);
        match strict.and_then(|accounts| accounts.wrong.into_iter().next()) {
            Some((event, sentence)) if may_forbid => {
                let reason = format!(
                    "event {event}: {sentence}; balances do not show whether the cause is one that {name} allows"
                );
                judged.verdict = judged.verdict.and(Verdict::Unknown(reason));
            }
            _ => judged
                .notes
                .push(format!("{name} lets the total change, so only the accounts themselves were checked")),
        }
    } else if upper.implies(Level::StrongSessionSnapshotIsolation) {
        let reason = format!(
            "the total never changes, but the check of a bank does not show whether reads are as recent as {upper} demands"
        );
        judged.verdict = judged.verdict.and(Verdict::Unknown(reason));
    }
    Ok(judged)
}

pub(super) fn etcd(reports: &Reports, promise: &Promise) -> Result<Judged, Unfit> {
    refuse_options(promise, Subject::Etcd)?;
    match promise.consistency {
        None | Some(Consistency::Linearizable | Consistency::Isolation(Level::StrictSerializable)) => {}
        Some(other) => return Err(unchecked(Subject::Etcd, other)),
    }
    let Some(Examined { requests, unexplained }) = reports.examine() else {
        return Ok(vacuous(Subject::Etcd, promise));
    };
    let Requests { count, unanswered, revision, wrong } = requests;
    let all = counted(count, "request");
    let about = format!("{all} to etcd, {unanswered} without an answer, up to revision {revision}");
    let mut judged = of_answers(Subject::Etcd, promise, count, about, wrong);
    if let Some((request, sentence)) = unexplained {
        let reason = format!(
            "request {request}: {sentence}; there are revisions that no request explains, so the report of a client may be missing"
        );
        judged.verdict = judged.verdict.and(Verdict::Unknown(reason));
    }
    if let Some(writes) = reports.futile_writes().filter(|writes| ATTEMPTS_MIN <= *writes as u64) {
        judged.overrule(Verdict::Unknown(format!("vacuous: none of {writes} writes succeeded")));
    }
    Ok(judged)
}

fn refuse_options(promise: &Promise, subject: Subject) -> Result<(), Unfit> {
    let option = if promise.initial.as_ref().is_some_and(|initial| !initial.is_empty()) {
        "--initial"
    } else if promise.redelivery.is_some() {
        "--delivery"
    } else if promise.subject.is_some_and(|stated| stated != subject) {
        "--model"
    } else {
        return Ok(());
    };
    Err(Unfit::Promise(format!("{option} does not apply to a history of the kind {subject}")))
}

fn unchecked(subject: Subject, consistency: Consistency) -> Unfit {
    Unfit::Promise(format!(
        "--consistency {consistency}: a history of the kind {subject} cannot be judged for it"
    ))
}

fn vacuous(subject: Subject, promise: &Promise) -> Judged {
    let verdict = Verdict::Unknown("vacuous: the history holds no answer to check".to_owned());
    Judged { verdict, ..of_answers(subject, promise, 0, "no answers".to_owned(), Vec::new()) }
}

fn of_answers(
    subject: Subject,
    promise: &Promise,
    operations: usize,
    about: String,
    wrong: Vec<(u32, String)>,
) -> Judged {
    let kind = if subject == Subject::Bank { AnomalyKind::ReadSkew } else { AnomalyKind::NotLinearizable };
    let anomaly = |(event, sentence): &(u32, String)| Anomaly {
        kind,
        key: None,
        ops: vec![Index(u64::from(*event))],
        sentence: sentence.clone(),
        at_ns: None,
    };
    Judged {
        verdict: if wrong.is_empty() {
            Verdict::Valid
        } else {
            Verdict::Invalid(wrong.iter().map(anomaly).collect())
        },
        subject,
        consistency: promise.consistency,
        checker: subject.name(),
        operations: operations as u64,
        keys: 0,
        assumptions: Vec::new(),
        notes: Vec::new(),
        proof: None,
        evidence: Evidence::Answers { about, wrong },
    }
}

fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}
