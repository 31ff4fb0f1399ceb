//! Groups the buckets that no diagnosis has named: those of a series, and of a campaign that was interrupted.
//!
//! A flaw shows clearly in most runs and only in part in others, so its runs can have several signatures. An
//! anomaly that every run of a signature shows counts as another symptom of that failure.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use record::aggregate::identity::Identity;
use record::aggregate::shard::Group;
use record::aggregate::signature::Signature;
use record::finding::{Description, Needs, Relation};

/// All groups with one signature.
struct Failure<'a> {
    symptom: Identity,
    other_symptoms: BTreeSet<Identity>,
    groups: Vec<&'a Group>,
}

/// Puts related `groups` together, the signature with the most runs first.
pub(crate) fn by_cause<'a>(groups: impl IntoIterator<Item = &'a Group>) -> Vec<Vec<&'a Group>> {
    let mut by_signature: BTreeMap<&Signature, Vec<&Group>> = BTreeMap::new();
    for group in groups {
        by_signature.entry(&group.failure.signature).or_default().push(group);
    }
    let mut causes: Vec<Vec<Failure<'_>>> = Vec::new();
    for failure in by_signature.into_values().map(Failure::of) {
        let related = causes.extract_if(.., |cause| cause.iter().any(|other| failure.may_be_same(other)));
        let mut joined = Vec::from_iter(related.flatten());
        joined.push(failure);
        joined.sort_by_key(|failure| Reverse(failure.runs()));
        causes.push(joined);
    }
    causes.into_iter().map(|cause| cause.into_iter().flat_map(|failure| failure.groups).collect()).collect()
}

impl<'a> Failure<'a> {
    fn of(groups: Vec<&'a Group>) -> Self {
        let mut always = groups[0].always.clone();
        always.retain(|signature| groups.iter().all(|group| group.always.contains(signature)));
        let symptom = groups[0].failure.signature.clone().into();
        Self { symptom, other_symptoms: always.into_iter().map(Identity::from).collect(), groups }
    }

    fn runs(&self) -> u64 {
        self.groups.iter().map(|group| group.count()).sum()
    }

    fn may_be_same(&self, other: &Self) -> bool {
        // Without a diagnosis, nothing is known about the needs.
        let needs = Needs::default();
        let [first, second] = [self, other].map(|failure| {
            Description::of_run(&failure.symptom, &needs).with_other_symptoms(&failure.other_symptoms)
        });
        Relation::between(first, second).may_be_same()
    }
}

#[cfg(test)]
mod tests {
    use record::aggregate::outcome::{FailureInfo, Outcome};
    use record::aggregate::shard::FailingRun;
    use record::results::{Cause, VerdictKind};

    use super::*;

    /// An invalid run that shows these anomalies, the one nearest to the cause first.
    fn run(seed: u64, kinds: &[&str]) -> Group {
        let shows: Vec<Signature> = kinds.iter().map(|kind| Signature::new("vr", kind)).collect();
        let failed = Outcome::failed("vr", seed, String::new()).failure.unwrap();
        let signature = shows[0].clone();
        let failure =
            FailureInfo { signature, shows: shows.into_iter().collect(), cause: Cause::Violation, ..failed };
        Group::of(FailingRun { cell: 0, seed }, VerdictKind::Invalid, failure)
    }

    fn check(runs: &[&[&str]], expected: &[&[&str]]) {
        let groups = Vec::from_iter((0..).zip(runs).map(|(seed, kinds)| run(seed, kinds)));
        let causes = by_cause(&groups);
        let names = causes.iter().map(|cause| cause.iter().map(|group| group.failure.signature.to_string()));
        let names: Vec<Vec<String>> = names.map(crate::table::distinct).collect();
        let expected: Vec<Vec<String>> =
            expected.iter().map(|cause| cause.iter().map(|kind| format!("vr/{kind}")).collect()).collect();
        assert_eq!(names, expected, "{runs:?}");
    }

    #[test]
    fn a_bug_that_shows_only_in_part_in_some_runs_is_one_failure() {
        let whole: &[&str] = &["forgotten", "not-replicated"];
        let part: &[&str] = &["not-replicated"];
        check(&[part, whole, part], &[&["not-replicated", "forgotten"]]);
    }

    #[test]
    fn two_bugs_stay_apart_even_if_one_run_shows_both() {
        let one: &[&str] = &["hole"];
        let other: &[&str] = &["stale-read", "unavailable"];
        check(&[one, other, &["hole", "stale-read"]], &[&["hole"], &["stale-read"]]);
    }
}
