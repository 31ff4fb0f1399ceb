//! Groups the failures that no diagnosis has named: after an interruption, or in the shards of earlier versions.
//!
//! A flaw shows clearly in most runs and only in part in others, so its runs can have several signatures. An
//! anomaly that every run of a signature shows counts as another symptom of that failure. So does a failure whose
//! smallest faults cause it too.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use record::aggregate::identity::Identity;
use record::aggregate::shard::Group;
use record::aggregate::signature::Signature;
use record::finding::{Description, Needs, Relation};

/// Puts related `groups` together, the one with the most runs first. A group that was reproduced with the faults of
/// another one comes last.
pub(crate) fn by_cause<'a>(groups: impl IntoIterator<Item = &'a Group>) -> Vec<Vec<&'a Group>> {
    let mut causes: Vec<Vec<&Group>> = Vec::new();
    for group in groups {
        let related = causes.extract_if(.., |cause| cause.iter().any(|other| may_be_same(group, other)));
        let joined = related.flatten().chain([group]).collect();
        causes.push(joined);
    }
    for cause in &mut causes {
        cause.sort_by_key(|group| (same_faults_as(group).is_some(), Reverse(group.count())));
    }
    causes
}

fn may_be_same(first: &Group, second: &Group) -> bool {
    let symptoms = [first, second].map(|group| Identity::from(group.failure.signature.clone()));
    let others = [first, second].map(other_symptoms);
    // Without a diagnosis, nothing is known about the needs.
    let needs = Needs::default();
    let [first, second] =
        [0, 1].map(|side| Description::of_run(&symptoms[side], &needs).with_other_symptoms(&others[side]));
    Relation::between(first, second).may_be_same()
}

fn other_symptoms(group: &Group) -> BTreeSet<Identity> {
    group.always.iter().chain(same_faults_as(group)).cloned().map(Identity::from).collect()
}

fn same_faults_as(group: &Group) -> Option<&Signature> {
    group.shrunk.as_ref()?.same_faults_as.as_ref()
}

#[cfg(test)]
mod tests {
    use record::aggregate::outcome::{FailureInfo, Outcome};
    use record::aggregate::shard::Shrunk;
    use record::results::VerdictKind;

    use record::aggregate::shard::Shard;
    use record::results::Cause;

    use super::*;

    /// An invalid run that shows these anomalies, the one nearest to the cause first.
    fn run(seed: u64, kinds: &[&str]) -> Outcome {
        let shows: Vec<Signature> = kinds.iter().map(|kind| Signature::new("vr", kind)).collect();
        let failed = Outcome::failed("vr", seed, String::new());
        let signature = shows[0].clone();
        let shows = shows.into_iter().collect();
        let failure = failed.failure.map(|failure| FailureInfo {
            signature,
            shows,
            cause: Cause::Violation,
            ..failure
        });
        Outcome { verdict: VerdictKind::Invalid, failure, ..failed }
    }

    fn check(runs: &[&[&str]], expected: &[&[&str]]) {
        let mut shard = Shard::new(1);
        (0..).zip(runs).for_each(|(seed, kinds)| drop(shard.add(0, run(seed, kinds))));
        let causes = by_cause(shard.failures.values());
        let names = causes.iter().map(|cause| cause.iter().map(|group| group.failure.signature.to_string()));
        let names: Vec<Vec<String>> = names.map(Iterator::collect).collect();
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

    fn signature(kind: &str) -> Signature {
        Signature::new("vr", kind)
    }

    /// A lost append that was shrunk to the `needed` nemeses, and two stale reads, which came with partitions and kills.
    fn with_shrunk_loss(needed: &[&str]) -> Shard {
        let mut shard = Shard::new(1);
        for (seed, kind) in (0..).zip(["lost-append", "stale-read", "stale-read"]) {
            let mut run = run(seed, &[kind]);
            run.failures_mut().for_each(|it| it.nemeses = ["partition", "kill"].map(str::to_owned).into());
            shard.add(0, run);
        }
        shrink(&mut shard, "lost-append", needed, None);
        shard
    }

    fn shrink(shard: &mut Shard, kind: &str, needed: &[&str], same_faults_as: Option<Signature>) {
        shard.failures.get_mut(&signature(kind)).expect("a run has shown it").shrunk = Some(Shrunk {
            record: kind.into(),
            size: String::new(),
            needs: None,
            nemeses: Some(needed.iter().map(|name| (*name).to_owned()).collect()),
            decided: None,
            same_faults_as,
        });
    }

    #[test]
    fn a_failure_with_the_faults_of_another_is_listed_under_that_one() {
        let mut shard = with_shrunk_loss(&["kill"]);
        shrink(&mut shard, "stale-read", &["kill"], None);
        assert_eq!(by_cause(shard.failures.values()).len(), 2);
        shrink(&mut shard, "stale-read", &["kill"], Some(signature("lost-append")));
        let causes = by_cause(shard.failures.values());
        assert_eq!((causes.len(), &causes[0][0].failure.signature), (1, &signature("lost-append")));
    }
}
