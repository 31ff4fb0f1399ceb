//! Judges operations on objects: registers, lists, sets, queues, locks and the like.

use serde_json::Value;

use super::cas_answers::Doubts;
use super::{Evidence, Judged, Unfit, locks};
use crate::assumption::Assumption;
use crate::checker::delivery::AtLeastOnce;
use crate::checker::eventual::Eventual;
use crate::checker::sequential::Sequential;
use crate::checker::versions;
use crate::promise::{Consistency, Initial, Promise, Subject};
use crate::proof::Proof;
use crate::{Checker, Function, History, Key, Limits, Linearizable, ModelName, Report, Verdict};

/// Judges `history` as the model of `promise`, or the one that fits.
pub(super) fn decide(history: &History, promise: &Promise, limits: &Limits<'_>) -> Result<Judged, Unfit> {
    let stated = match promise.subject {
        Some(Subject::Objects(model)) => Some(model),
        _ => None,
    };
    if stated.is_none_or(|model| model == ModelName::Set) && history.reads_lists_of_writes() {
        let mut judged = as_model(&history.with_writes_as_adds(), ModelName::Set, promise, limits)?;
        judged.assumptions.extend(stated.is_none().then_some(Assumption::WritesInsert));
        return Ok(judged);
    }
    let model =
        stated.or_else(|| locks::model(history)).or_else(|| ModelName::of(history)).ok_or(Unfit::NoModel)?;
    if model == ModelName::Counter && promise.consistency.is_none() && history.marks_final_operations() {
        let eventual = Promise { consistency: Some(Consistency::Eventual), ..promise.clone() };
        let mut judged = as_model(history, model, &eventual, limits)?;
        judged.assumptions.push(Assumption::FinalCount);
        return Ok(judged);
    }
    let mut judged = as_model(history, model, promise, limits)?;
    if stated.is_none() {
        locks::rule_out_semaphore(history, &judged.verdict)?;
        judged.assumptions.extend(guessed(model, history, &judged.verdict, limits));
    }
    if matches!(judged.verdict, Verdict::Invalid(_))
        && let Some(Doubts { if_refused, reason }) = Doubts::of(history)
        && as_model(&if_refused, model, promise, limits)?.verdict == Verdict::Valid
    {
        judged.verdict = Verdict::Unknown(reason);
    }
    if history.has_versions() {
        match judged.consistency {
            Some(Consistency::Linearizable) => judged.overrule(versions::judge(history)),
            _ => judged.notes.push("versions are checked only for linearizability".to_owned()),
        }
    }
    Ok(judged)
}

/// Judges `history` as `model`. An isolation level counts as linearizability here.
pub(super) fn as_model(
    history: &History,
    model: ModelName,
    promise: &Promise,
    limits: &Limits<'_>,
) -> Result<Judged, Unfit> {
    let history = match &promise.initial {
        Some(initial) if !initial.is_empty() && !model.has_initial() => {
            return Err(Unfit::Promise(format!("--initial: a {model} always starts the same")));
        }
        Some(initial) => started(history, initial),
        None => history.clone(),
    };
    let (report, assumed) = report(&history, model, promise, limits)?;
    let Report { name, verdict, checked_keys, certificates } = report;
    let history = history.starting_with(assumed.iter().cloned());
    let is_certified = verdict == Verdict::Valid && !certificates.is_empty();
    Ok(Judged {
        verdict,
        subject: Subject::Objects(model),
        consistency: Some(promise.consistency.unwrap_or(Consistency::Linearizable)),
        checker: name,
        operations: history.operations().len() as u64,
        keys: checked_keys,
        assumptions: if assumed.is_empty() { Vec::new() } else { vec![Assumption::Starts(assumed)] },
        notes: Vec::new(),
        proof: is_certified.then(|| Proof::of_orders(model, &history, certificates)),
        evidence: Evidence::Operations(history),
    })
}

fn started(history: &History, initial: &Initial) -> History {
    let by_key = initial.by_key.iter().map(|(key, value)| (Key::from(key.as_str()), value.clone()));
    history.clone().starting_as(initial.all.clone()).starting_with(by_key)
}

/// The report, and the initial values that it assumes.
fn report(
    history: &History,
    model: ModelName,
    promise: &Promise,
    limits: &Limits<'_>,
) -> Result<(Report, Vec<(Key, Value)>), Unfit> {
    let linearizable = Linearizable::new(model);
    let has_known_start = promise.initial.is_some();
    let report = match (promise.consistency, promise.redelivery) {
        (_, Some(sequence)) => AtLeastOnce { sequence }.check(history, limits),
        (Some(Consistency::Eventual), None) => Eventual.check(history, limits),
        (Some(Consistency::Sequential), None) if !has_known_start && model.has_initial() => {
            let (_, assumed) = linearizable.judge_from_any_start(history, limits)?;
            let history = history.clone().starting_with(assumed.clone());
            return Ok((Sequential::new(model).check(&history, limits), assumed));
        }
        (Some(Consistency::Sequential), None) => Sequential::new(model).check(history, limits),
        (_, None) if has_known_start => linearizable.judge(history, limits)?,
        (_, None) => return Ok(linearizable.judge_from_any_start(history, limits)?),
    };
    Ok((report, Vec::new()))
}

/// What the kind of the objects was guessed from, if something else is as likely.
fn guessed(
    model: ModelName,
    history: &History,
    verdict: &Verdict,
    limits: &Limits<'_>,
) -> Option<Assumption> {
    let reads = |f| matches!(f, Function::Read | Function::Get);
    if history.operations().iter().all(|operation| reads(operation.f)) {
        return Some(Assumption::Model(model));
    }
    if model == ModelName::ReentrantLock {
        return Some(Assumption::ReentrantLock);
    }
    let is_queue = model == ModelName::Queue && *verdict == Verdict::Valid;
    if !is_queue || history.operations().iter().any(|operation| operation.f == Function::Drain) {
        return None;
    }
    let in_order = Linearizable::new(ModelName::FifoQueue).judge(history, limits).ok()?.verdict;
    matches!(in_order, Verdict::Invalid(_)).then_some(Assumption::UnorderedQueue)
}
