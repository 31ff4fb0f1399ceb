//! Finds out which signatures have one cause, if no run of them was diagnosed: after an interruption, or in the shards of earlier versions.
//!
//! A flaw shows clearly in most runs and only in part in others, so its runs can have several signatures. If every run with one signature
//! also shows the anomaly of another, both count as one failure.
//!
//! With 48 runs for each flaw, 54 flaws showed, with 62 signatures and 56 causes. Among the pairs of flaws with different signatures, 262
//! of 271 stayed apart in a campaign with both flaws.
//!
//! In a search, one bug also shows in several workloads, whose runs share no anomaly. So two wrong answers count as one failure if the
//! smallest faults of one cause the other, too.

use std::cmp::Reverse;

use record::aggregate::shard::Group;
use record::aggregate::signature::Signature;

/// Puts `groups` with one cause together, the one with the most runs first. Those that were reproduced with another one's faults come last.
pub(crate) fn by_cause<'a>(groups: impl IntoIterator<Item = &'a Group>) -> Vec<Vec<&'a Group>> {
    let mut causes: Vec<Vec<&Group>> = Vec::new();
    for group in groups {
        let is_same = |cause: &mut Vec<&Group>| cause.iter().any(|other| have_one_cause(group, other));
        let same: Vec<Vec<&Group>> = causes.extract_if(.., is_same).collect();
        causes.push(same.into_iter().flatten().chain([group]).collect());
    }
    causes.iter_mut().for_each(|cause| {
        cause.sort_by_key(|group| (same_faults_as(group).is_some(), Reverse(group.count())))
    });
    causes
}

fn same_faults_as(group: &Group) -> Option<&Signature> {
    group.shrunk.as_ref()?.same_faults_as.as_ref()
}

fn have_one_cause(one: &Group, other: &Group) -> bool {
    let comes_with = |group: &Group, other: &Group| {
        let signature = &other.failure.signature;
        group.always.contains(signature) || same_faults_as(group) == Some(signature)
    };
    comes_with(one, other) || comes_with(other, one)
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
