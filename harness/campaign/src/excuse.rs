//! Decides which anomalies of a failing run do not count.
//!
//! An excuse is an entry that the campaign's file lists as known, or a failure that the base of the same system has shown. It covers
//! exactly what it names: one identity, or for an entry without `detail` all of a signature. Two kinds name a cause, and so include their
//! effects in the same run:
//!
//! * a broken rule of the protocol that an oracle found, if no anomaly of the run is nearer to the cause;
//! * a node that exited, whose effect is a downtime.
//!
//! An alarm, an invariant, an assertion or a wrong response is only a symptom. Another symptom may have another cause.

use std::collections::BTreeSet;

use histories::AnomalyKind;
use record::aggregate::identity::{Identity, IdentitySet};
use record::aggregate::outcome::FailureInfo;
use record::aggregate::signature::Signature;
use record::results::Cause;

/// The failures that a run `shows` and that none of the `excuses` covers. `nearest` is the signature of the run.
pub(crate) fn unexcused(
    nearest: &Signature,
    shows: &BTreeSet<Identity>,
    excuses: &IdentitySet,
) -> BTreeSet<Identity> {
    let (excused, mut remaining): (BTreeSet<Identity>, BTreeSet<Identity>) =
        shows.iter().cloned().partition(|identity| excuses.contains(identity));
    let has = |failures: &BTreeSet<Identity>, signature: &Signature| {
        failures.iter().any(|it| it.signature == *signature)
    };
    if names_a_broken_protocol_rule(nearest) && has(&excused, nearest) && !has(&remaining, nearest) {
        return BTreeSet::new();
    }
    if has(&excused, &Signature::of_kind(nearest.system(), AnomalyKind::Departed)) {
        remaining.remove(&Signature::of_kind(nearest.system(), AnomalyKind::Unavailable).into());
    }
    remaining
}

/// Prepares the `failure` of a run for a campaign in which these failures are `known`.
///
/// A run whose first failure is known keeps only those that are not, and counts under their signature.
pub(crate) fn apply(known: &IdentitySet, failure: &mut FailureInfo) {
    let Some(nearest) = failure.symptoms.iter().next().map(|symptom| symptom.identity.clone()) else {
        return;
    };
    let new = unexcused(&failure.signature, &failure.symptoms.identities(), known);
    failure.is_known = new.is_empty();
    if !failure.is_known && !new.contains(&nearest) {
        failure.symptoms.retain(&new);
        failure.shows = new.into_iter().map(|identity| identity.signature).collect();
        if let Some(first) = failure.symptoms.iter().next() {
            failure.signature = first.identity.signature.clone();
            failure.reason = format!("in addition to a known failure: {}", first.sentence);
        }
    }
    // Anything can follow from a broken rule, also that the run tests too little.
    if names_a_broken_protocol_rule(&failure.signature) {
        failure.otherwise_unknown.take_if(|undecided| undecided.cause != Cause::Interrupted);
    }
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
