//! Finds out which signatures have one cause.
//!
//! A flaw shows clearly in most runs and only in part in others, so its runs can have several signatures. If every run with one signature
//! also shows the anomaly of another, both count as one failure.
//!
//! With 48 runs for each flaw, 54 flaws showed, with 62 signatures and 56 causes. Among the pairs of flaws with different signatures, 262
//! of 271 stayed apart in a campaign with both flaws.

use std::cmp::Reverse;

use record::aggregate::shard::Group;

/// Puts `groups` with one cause together, the one with the most runs first.
pub(crate) fn by_cause<'a>(groups: impl IntoIterator<Item = &'a Group>) -> Vec<Vec<&'a Group>> {
    let mut causes: Vec<Vec<&Group>> = Vec::new();
    for group in groups {
        let is_same = |cause: &mut Vec<&Group>| cause.iter().any(|other| have_one_cause(group, other));
        let same: Vec<Vec<&Group>> = causes.extract_if(.., is_same).collect();
        causes.push(same.into_iter().flatten().chain([group]).collect());
    }
    causes.iter_mut().for_each(|cause| cause.sort_by_key(|group| Reverse(group.count())));
    causes
}

fn have_one_cause(one: &Group, other: &Group) -> bool {
    one.always.contains(&other.failure.signature) || other.always.contains(&one.failure.signature)
}

#[cfg(test)]
mod tests {
    use record::aggregate::outcome::{FailureInfo, Outcome};
    use record::aggregate::shard::Shard;
    use record::aggregate::signature::Signature;
    use record::results::{Cause, VerdictKind};

    use super::by_cause;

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
}
