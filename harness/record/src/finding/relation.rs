//! The one rule that says whether two failures are the same bug. Buckets, names, excuses and retests all ask it.
//!
//! | a finding | a failure | relation |
//! |---|---|---|
//! | lost append, needs a kill | lost append, in a run with a kill and a pause | same |
//! | lost append, needs a kill at a rename | lost append, in a run with a kill at another moment | unsure |
//! | lost append, needs a kill | lost element, which the same kill causes | unsure |
//! | lost append, needs a kill at a rename | lost append, which every kill causes | different |
//! | lost append, needs a kill | lost append, needs a power loss | different |
//!
//! Only [`Relation::Same`] excuses a failure, or spares a run its diagnosis. A failure that is
//! [`Relation::Unsure`] is listed under an open finding, but never under a known or a fixed one.

use std::collections::BTreeSet;
use std::fmt;

use histories::AnomalyKind;

use super::{FaultClass, Finding, Need, Needs, checkout};
use crate::aggregate::identity::Identity;

/// What is known about a failure: a finding, or a run that was not diagnosed.
#[derive(Debug, Clone, Copy)]
pub struct Description<'a> {
    symptom: &'a Identity,
    other_symptoms: &'a BTreeSet<Identity>,
    needs: &'a Needs,
    finding: Option<&'a Finding>,
    /// Whether its manifest and its flaw are known, and are compared.
    has_manifest: bool,
}

/// How a failure relates to an earlier one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Relation {
    /// The failure has the symptom and all needs of the earlier one.
    Same,
    Unsure(Doubt),
    /// This does not depend on which failure is the earlier one.
    Different(Difference),
}

/// Why a failure may be another bug, although no experiment has shown that.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Doubt {
    /// The failures have only occurred together, or with the same faults.
    Symptom,
    /// The failure is not known to have had this need of the earlier one.
    Need(Need),
    /// The earlier failure needs no fault, so it would account for every run, and hide a bug of recovery.
    StrongerFault,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Difference {
    /// Another manifest, another built-in system or another flaw.
    System,
    Symptom,
    /// One failure has this confirmed need, and the other occurs without it.
    Need(Need),
    /// The faults of the failures have no effect in common.
    Faults,
}

impl<'a> Description<'a> {
    /// A run that shows `symptom` after these `faults`.
    pub const fn of_run(symptom: &'a Identity, faults: &'a Needs) -> Self {
        Self {
            symptom,
            other_symptoms: const { &BTreeSet::new() },
            needs: faults,
            finding: None,
            has_manifest: false,
        }
    }

    pub const fn with_other_symptoms(self, other_symptoms: &'a BTreeSet<Identity>) -> Self {
        Self { other_symptoms, ..self }
    }

    pub const fn of_any_manifest(self) -> Self {
        Self { has_manifest: false, ..self }
    }

    /// Whether `symptom` is one of its symptoms. An alarm says nothing about the wrong answers beside it.
    pub(super) fn shows(self, symptom: &Identity) -> bool {
        let is_unrelated = (is_alarm(self.symptom) && is_wrong_answer(symptom))
            || (is_alarm(symptom) && is_wrong_answer(self.symptom));
        self.symptom.matches(symptom)
            || (!is_unrelated && self.other_symptoms.iter().any(|other| other.matches(symptom)))
    }
}

impl<'a> From<&'a Finding> for Description<'a> {
    fn from(finding: &'a Finding) -> Self {
        let Finding { symptom, other_symptoms, needs, .. } = finding;
        Self { symptom, other_symptoms, needs, finding: Some(finding), has_manifest: true }
    }
}

impl Relation {
    pub fn between<'a>(earlier: impl Into<Description<'a>>, failure: impl Into<Description<'a>>) -> Self {
        Self::of(earlier.into(), failure.into())
    }

    pub const fn is_same(&self) -> bool {
        matches!(self, Self::Same)
    }

    pub const fn may_be_same(&self) -> bool {
        !matches!(self, Self::Different(_))
    }

    fn of(earlier: Description<'_>, failure: Description<'_>) -> Self {
        if let Some(difference) = difference(earlier, failure) {
            return Self::Different(difference);
        }
        doubt(earlier, failure).map_or(Self::Same, Self::Unsure)
    }
}

/// Whether one bug may have both symptoms. Each workload has its own names for wrong answers.
pub fn may_have_one_cause(first: &Identity, second: &Identity) -> bool {
    let is_same_system = first.signature.system() == second.signature.system();
    first.matches(second) || (is_same_system && is_wrong_answer(first) && is_wrong_answer(second))
}

/// Alarms, assertions and rules have details, which tell more about their cause than their faults do.
pub fn is_wrong_answer(identity: &Identity) -> bool {
    identity.detail.is_none() && identity.signature.failure() != AnomalyKind::Unavailable.name()
}

fn is_alarm(identity: &Identity) -> bool {
    identity.signature.failure() == AnomalyKind::Alarm.name()
}

fn difference(first: Description<'_>, second: Description<'_>) -> Option<Difference> {
    if !is_of_same_system(first, second) {
        return Some(Difference::System);
    }
    if !may_have_symptom_of(first, second) && !may_have_symptom_of(second, first) {
        return Some(Difference::Symptom);
    }
    if let Some(need) = need_beyond(first, second).or_else(|| need_beyond(second, first)) {
        return Some(Difference::Need(need.clone()));
    }
    (!have_common_effect(first.needs, second.needs)).then_some(Difference::Faults)
}

fn doubt(earlier: Description<'_>, failure: Description<'_>) -> Option<Doubt> {
    // An exit also causes a downtime, but a downtime without that exit has another cause.
    if !earlier.shows(failure.symptom) || !may_have_one_cause(earlier.symptom, failure.symptom) {
        return Some(Doubt::Symptom);
    }
    if let Some(need) = earlier.needs.iter().find(|need| !need.is_met_by(failure.needs)) {
        return Some(Doubt::Need(need.clone()));
    }
    let has_strong_fault = failure.needs.iter().any(|need| need.class() > FaultClass::Stall);
    let may_hide = earlier.needs.is_empty() && is_wrong_answer(failure.symptom) && has_strong_fault;
    may_hide.then_some(Doubt::StrongerFault)
}

/// A run does not know its manifest, so the caller compares it only with the findings of that manifest.
fn is_of_same_system(first: Description<'_>, second: Description<'_>) -> bool {
    let has_manifests = first.has_manifest && second.has_manifest;
    match first.finding.zip(second.finding) {
        Some((first, second)) if has_manifests => first.is_of_system_of(second),
        Some(_) | None => first.symptom.signature.system() == second.symptom.signature.system(),
    }
}

/// If there was no time to try the faults of a finding with another workload, the faults alone decide.
fn may_have_symptom_of(failure: Description<'_>, other: Description<'_>) -> bool {
    let is_untried_workload = failure.finding.zip(other.finding).is_some_and(|(failure, other)| {
        !failure.reduced
            && may_have_one_cause(&failure.symptom, &other.symptom)
            && failure.setting("workload") != other.setting("workload")
            && other.needs.are_met_by(&failure.needs)
    });
    other.shows(failure.symptom) || is_untried_workload
}

/// A confirmed need of `failure` without which `other` occurs.
fn need_beyond<'a>(failure: Description<'a>, other: Description<'_>) -> Option<&'a Need> {
    failure.needs.iter().filter(|need| need.confirmed).find(|need| {
        // A stall only makes an interleaving likely that can also occur by itself.
        let is_missing = need.class() != FaultClass::Stall && !need.is_part_of(other.needs);
        is_missing || is_at_other_moment(need.class(), failure, other)
    })
}

fn is_at_other_moment(class: FaultClass, failure: Description<'_>, other: Description<'_>) -> bool {
    let moments = confirmed_moments(class, failure.needs);
    let other_moments = confirmed_moments(class, other.needs);
    if moments.is_empty() {
        false
    } else if other_moments.is_empty() {
        class != FaultClass::Stall && other.finding.is_some_and(fails_at_any_moment)
    } else {
        moments.is_disjoint(&other_moments)
    }
}

fn confirmed_moments(class: FaultClass, needs: &Needs) -> BTreeSet<&String> {
    let confirmed = needs.iter().filter(|need| need.confirmed && need.class() == class);
    confirmed.filter_map(|need| need.at.as_ref()).collect()
}

/// A crash at a random moment rarely hits a window, unless a stall or a pause holds the node in the window.
fn fails_at_any_moment(finding: &Finding) -> bool {
    let is_untimed_crash = |need: &Need| need.at.is_none() && need.class() > FaultClass::Stall;
    finding.is_complete() && finding.rate.share() >= 0.5 && finding.needs.iter().all(is_untimed_crash)
}

fn have_common_effect(first: &Needs, second: &Needs) -> bool {
    first.iter().any(|need| second.iter().any(|other| need.is_like(other)))
        || first.iter().all(|need| need.is_part_of(second))
        || second.iter().all(|need| need.is_part_of(first))
}

impl Finding {
    /// Whether both findings are of one manifest or built-in system, with the same flaw.
    pub fn is_of_system_of(&self, other: &Self) -> bool {
        self.is_of(other.system(), other.setting("system").unwrap_or_default(), other.setting("flaw"))
    }

    /// Whether the finding is of the system with this `name` and `flaw`. `argument` is the value of `--system`.
    pub fn is_of(&self, name: &str, argument: &str, flaw: Option<&str>) -> bool {
        self.system() == name
            && self.setting("flaw") == flaw
            && checkout::is_same_system(self.setting("system").unwrap_or_default(), argument)
    }
}

impl fmt::Display for Relation {
    /// Completes "compared with the finding, ..".
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Same => f.write_str("it has the same symptom and needs"),
            Self::Unsure(Doubt::Symptom) | Self::Different(Difference::Symptom) => {
                f.write_str("it has another symptom")
            }
            Self::Unsure(Doubt::Need(need)) => write!(f, "it is not known to need {need}"),
            Self::Unsure(Doubt::StrongerFault) => f.write_str("it has not failed without faults"),
            Self::Different(Difference::System) => f.write_str("it is of another manifest or flaw"),
            Self::Different(Difference::Need(need)) => write!(f, "only one of the two needs {need}"),
            Self::Different(Difference::Faults) => f.write_str("it needs other faults"),
        }
    }
}
