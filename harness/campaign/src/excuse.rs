//! Decides which anomalies of a failing run do not count.
//!
//! An excuse is a signature: one that the campaign's file lists as known, or one that the base of the same system has shown. It covers
//! exactly what it names, which is one kind of anomaly of one system. Two kinds name a cause, and so include their effects in the same run:
//!
//! * a broken rule of the protocol that an oracle found, if no anomaly of the run is nearer to the cause;
//! * a node that exited, whose effect is an outage.
//!
//! An alarm, an invariant, an assertion or a wrong response is only a symptom. Another symptom may have another cause.

use std::borrow::Cow;
use std::collections::BTreeSet;

use histories::{Anomaly, AnomalyKind};
use record::aggregate::signature::Signature;
use record::results::{Cause, Gap, Results, VerdictKind};

/// The signatures that a run `shows` and that none of the `excuses` covers. `nearest` is the signature of the run.
pub(crate) fn unexcused(
    nearest: &Signature,
    shows: &BTreeSet<Signature>,
    excuses: &BTreeSet<Signature>,
) -> BTreeSet<Signature> {
    let is_excused_cause = |kind: AnomalyKind| {
        let cause = Signature::of_kind(nearest.system(), kind);
        shows.contains(&cause) && excuses.contains(&cause)
    };
    if excuses.contains(nearest) && names_a_broken_protocol_rule(nearest) {
        return BTreeSet::new();
    }
    let mut remaining: BTreeSet<Signature> = shows.difference(excuses).cloned().collect();
    if is_excused_cause(AnomalyKind::Departed) {
        remaining.remove(&Signature::of_kind(nearest.system(), AnomalyKind::Unavailable));
    }
    remaining
}

/// The `results` by which a run counts if these signatures are `known`.
///
/// A run whose signature is known keeps only the anomalies that are not. If there are none, it counts as the known failure, unless the rest
/// of it could not be judged.
pub(crate) fn beyond<'a>(known: &BTreeSet<Signature>, results: &'a Results) -> Cow<'a, Results> {
    let Some(signature) = Signature::of(results) else { return Cow::Borrowed(results) };
    if results.verdict != VerdictKind::Invalid || !known.contains(&signature) {
        return Cow::Borrowed(results);
    }
    let new = unexcused(&signature, &Signature::all_of(results), known);
    let is_new = |anomaly: &&Anomaly| new.contains(&Signature::of_kind(&results.system, anomaly.kind));
    let anomalies: Vec<Anomaly> = results.anomalies.iter().filter(is_new).cloned().collect();
    if let Some(first) = anomalies.iter().min_by_key(|anomaly| anomaly.distance()) {
        let reason = Some(format!("in addition to a known failure: {}", first.sentence));
        return Cow::Owned(Results { anomalies, reason, story: None, ..results.clone() });
    }
    match undecided_part(results) {
        Some(Undecided { cause, reason }) if !names_a_broken_protocol_rule(&signature) => {
            Cow::Owned(Results {
                verdict: VerdictKind::Unknown,
                cause: Some(cause),
                reason: Some(format!("apart from a known failure: {reason}")),
                anomalies,
                story: None,
                ..results.clone()
            })
        }
        Some(_) | None => Cow::Borrowed(results),
    }
}

/// Why a run would be unknown if it had no anomaly.
struct Undecided {
    cause: Cause,
    reason: String,
}

fn undecided_part(results: &Results) -> Option<Undecided> {
    if let Some(reason) = Gap::reason(&results.not_exercised) {
        return Some(Undecided { cause: Cause::Vacuous, reason });
    }
    let checker = results.checkers.iter().find(|checker| checker.verdict == VerdictKind::Unknown)?;
    Some(Undecided {
        cause: Cause::CheckerLimit,
        reason: format!("the checker {} gave no verdict", checker.name),
    })
}

/// Whether an oracle reports `signature` for a safety rule of the protocol, from whose violation anything can follow.
fn names_a_broken_protocol_rule(signature: &Signature) -> bool {
    use AnomalyKind::{
        AnswersDiffer, AppliedTwice, BrokenSuccession, DivergentState, Forgotten, Hole, Invented,
        NotReplicated, OutOfTurn, TwoPrimaries, TwoValues, ViewRegressed,
    };
    const RULES: [AnomalyKind; 12] = [
        AnswersDiffer,
        AppliedTwice,
        BrokenSuccession,
        DivergentState,
        Forgotten,
        Hole,
        Invented,
        NotReplicated,
        OutOfTurn,
        TwoPrimaries,
        TwoValues,
        ViewRegressed,
    ];
    RULES.iter().any(|rule| rule.name() == signature.failure())
}

#[cfg(test)]
mod tests;
