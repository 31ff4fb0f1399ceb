//! Sorts the invalid runs of a shard by their probable cause, so that each cause is diagnosed about once.
//!
//! A run joins a bucket if it has the symptom and all the needs of that bucket's finding. Any other run may show another bug, so it opens
//! a bucket, and waits for its own diagnosis. Several buckets may still turn out to be one finding.

use std::path::PathBuf;

use histories::AnomalyKind;
use record::aggregate::identity::Identity;
use record::aggregate::shard::{Bucket, Group};
use record::finding::{Diagnosis, FaultClass, is_wrong_answer};

/// So many runs with one symptom may wait for a diagnosis. After those, a run waits only if it lacks a fault of each, or has a
/// stronger one.
const WAITING_MAX: usize = 3;

/// The most buckets of one signature.
const BUCKETS_MAX: usize = 24;

/// Adds the `run`, which is a group of one.
pub(crate) fn add(buckets: &mut Vec<Bucket>, run: Group) {
    let identity = identity_of(&run, buckets);
    match position_for(&identity, &run, buckets) {
        Some(position) => buckets[position].group.absorb(&run),
        None => open(buckets, identity, run, None),
    }
}

pub(crate) fn open(
    buckets: &mut Vec<Bucket>,
    identity: Identity,
    group: Group,
    diagnosis: Option<Diagnosis>,
) {
    let id = buckets.iter().map(|bucket| bucket.id + 1).max().unwrap_or(0);
    buckets.push(Bucket { id, identity, group, diagnosis });
}

/// Lets the bucket `id`, which has just been diagnosed, take the waiting buckets that it explains. Returns their runs.
pub(crate) fn take_explained(
    buckets: &mut Vec<Bucket>,
    id: u64,
    is_busy: impl Fn(&Bucket) -> bool,
) -> Vec<PathBuf> {
    let Some(mut diagnosed) = buckets.iter().find(|bucket| bucket.id == id).cloned() else {
        return Vec::new();
    };
    let is_explained = |it: &mut Bucket| {
        it.diagnosis.is_none() && !is_busy(it) && explains(&diagnosed, &it.identity, &it.group)
    };
    let explained = Vec::from_iter(buckets.extract_if(.., is_explained));
    explained.iter().for_each(|bucket| diagnosed.group.absorb(&bucket.group));
    *buckets.iter_mut().find(|bucket| bucket.id == id).expect("it has a diagnosis") = diagnosed;
    explained.iter().flat_map(|bucket| bucket.group.records()).collect()
}

/// The first failure of `run` that no bucket is about, or else its first failure. The others of another signature are effects of those,
/// except that an alarm causes no wrong answer.
fn identity_of(run: &Group, buckets: &[Bucket]) -> Identity {
    let signature = &run.failure.signature;
    let all = Vec::from_iter(run.failure.symptoms.iter().map(|symptom| &symptom.identity));
    let mut causes = Vec::from_iter(all.iter().copied().filter(|identity| identity.signature == *signature));
    if signature.failure() == AnomalyKind::Alarm.name()
        && let Some(answer) = all.iter().find(|it| is_wrong_answer(it) && it.signature != *signature)
    {
        causes.insert(0, answer);
    }
    let unseen = causes.iter().find(|identity| !buckets.iter().any(|bucket| is_about(bucket, identity)));
    unseen.or(causes.first()).map_or_else(|| signature.clone().into(), |identity| (*identity).clone())
}

fn position_for(identity: &Identity, run: &Group, buckets: &[Bucket]) -> Option<usize> {
    if let Some(position) = buckets.iter().position(|bucket| explains(bucket, identity, run)) {
        return Some(position);
    }
    let is_related = |bucket: &Bucket| {
        bucket.identity.signature == identity.signature
            && bucket.group.failure.is_known == run.failure.is_known
    };
    let is_alike = |bucket: &Bucket| is_related(bucket) && bucket.identity == *identity;
    let is_waiting = |bucket: &Bucket| is_alike(bucket) && bucket.diagnosis.is_none();
    let is_full = WAITING_MAX <= buckets.iter().filter(|bucket| is_waiting(bucket)).count();
    let stands_for_run = |bucket: &Bucket| {
        let faults = &bucket.group.failure.faults;
        let may_account_for_run = faults.without_moments().are_met_by(&run.failure.faults)
            && faults.classes().last() == run.failure.faults.classes().last();
        is_waiting(bucket) && (*faults == run.failure.faults || (is_full && may_account_for_run))
    };
    let is_lost = run.failure.record.is_none() && run.failure.digest.is_none();
    let has_no_room = BUCKETS_MAX <= buckets.iter().filter(|bucket| is_related(bucket)).count();
    match buckets.iter().position(stands_for_run) {
        None if is_lost || has_no_room => {
            buckets.iter().rposition(is_alike).or_else(|| buckets.iter().rposition(is_related))
        }
        position => position,
    }
}

fn is_about(bucket: &Bucket, identity: &Identity) -> bool {
    let is_shown = bucket.diagnosis.as_ref().is_some_and(|diagnosis| diagnosis.finding.shows(identity));
    bucket.identity == *identity || (is_shown && bucket.identity.signature == identity.signature)
}

/// Whether the finding of `bucket` accounts for the failure `identity` of `run`.
fn explains(bucket: &Bucket, identity: &Identity, run: &Group) -> bool {
    let Some(Diagnosis { finding, .. }) = &bucket.diagnosis else { return false };
    // A race that needs no fault would account for every run, and hide a bug of recovery.
    let untried = &run.failure.faults.classes() - &bucket.group.failure.faults.classes();
    let may_hide = finding.needs.is_empty()
        && is_wrong_answer(identity)
        && untried.iter().any(|class| FaultClass::Stall < *class);
    is_about(bucket, identity)
        && bucket.group.failure.is_known == run.failure.is_known
        && finding.needs.are_met_by(&run.failure.faults)
        && !may_hide
}

#[cfg(test)]
mod tests {
    use record::aggregate::outcome::Outcome;
    use record::aggregate::shard::{FailingRun, Group};
    use record::finding::Need;
    use record::results::VerdictKind;

    /// The number of runs in each bucket, after runs with these faults.
    fn check(runs: &[&str], expected: &[u64]) {
        let mut buckets = Vec::new();
        for (seed, faults) in (0..).zip(runs) {
            let mut failure = Outcome::failed("kv", seed, String::new()).failure.unwrap();
            failure.record = Some(faults.into());
            failure.faults = faults
                .split(',')
                .map(|fault| Need { fault: fault.to_owned(), at: None, role: None, confirmed: false })
                .collect();
            super::add(&mut buckets, Group::of(FailingRun { cell: 0, seed }, VerdictKind::Invalid, failure));
        }
        assert_eq!(Vec::from_iter(buckets.iter().map(|bucket| bucket.group.count())), expected, "{runs:?}");
    }

    #[test]
    fn a_run_without_the_faults_of_all_earlier_ones_always_waits_for_its_own_diagnosis() {
        check(&["power", "power"], &[2]);
        check(&["power", "power,pause", "power,clock", "power,stall"], &[2, 1, 1]);
        check(&["power", "power,pause", "power,clock", "kill", "action.compact"], &[1; 5]);
    }

    #[test]
    fn a_run_with_a_stronger_fault_always_waits_for_its_own_diagnosis() {
        check(&["kill", "power", "pause", "kill,action.compact"], &[1; 4]);
    }
}
