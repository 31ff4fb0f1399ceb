//! Sorts the invalid runs of a shard by their probable cause, so that each cause is diagnosed about once.
//!
//! A run joins a bucket if that bucket's finding is the [`Relation::Same`] bug. Any other run may show another
//! bug, so it opens a bucket, and waits for its own diagnosis. Several buckets may still turn out to be one finding.

use std::path::PathBuf;

use histories::AnomalyKind;
use record::aggregate::identity::Identity;
use record::aggregate::shard::{Bucket, Group};
use record::finding::{Description, Diagnosis, Doubt, FaultClass, Relation, is_wrong_answer};

use crate::plan::Plan;

/// Three runs with one symptom may wait for a diagnosis. A further run waits only if it lacks a fault of each, or
/// has a stronger one.
const WAITING_MAX: usize = 3;

/// The most buckets of one signature.
const BUCKETS_MAX: usize = 24;

/// An invalid run, and the one of its failures by which it is sorted.
#[derive(Clone, Copy)]
struct Candidate<'a> {
    identity: &'a Identity,
    /// A group of one.
    run: &'a Group,
    plan: &'a Plan,
}

/// Adds the `run`, which is a group of one.
pub(crate) fn add(buckets: &mut Vec<Bucket>, run: Group, plan: &Plan) {
    let identity = identity_of(&run, buckets, plan);
    match (Candidate { identity: &identity, run: &run, plan }).position_among(buckets) {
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

/// Lets the bucket `id`, which has just been diagnosed, take the waiting buckets that it explains. Returns their
/// runs.
pub(crate) fn take_explained(
    buckets: &mut Vec<Bucket>,
    id: u64,
    plan: &Plan,
    is_busy: impl Fn(&Bucket) -> bool,
) -> Vec<PathBuf> {
    let Some(mut diagnosed) = buckets.iter().find(|bucket| bucket.id == id).cloned() else {
        return Vec::new();
    };
    let explained = Vec::from_iter(buckets.extract_if(.., |bucket| {
        let candidate = Candidate { identity: &bucket.identity, run: &bucket.group, plan };
        bucket.diagnosis.is_none() && !is_busy(bucket) && candidate.is_explained_by(&diagnosed)
    }));
    explained.iter().for_each(|bucket| diagnosed.group.absorb(&bucket.group));
    *buckets.iter_mut().find(|bucket| bucket.id == id).expect("it has a diagnosis") = diagnosed;
    explained.iter().flat_map(|bucket| bucket.group.records()).collect()
}

/// The failure of `run` that is nearest to its cause. A failure that no bucket is about comes first.
///
/// If a run loses an append and then has a stale read, the read is taken for an effect of the loss. That does not
/// hold if the first failure is only an alarm, or if it is known: the known bug must not hide a new one.
fn identity_of(run: &Group, buckets: &[Bucket], plan: &Plan) -> Identity {
    let signature = &run.failure.signature;
    let all = Vec::from_iter(run.failure.symptoms.iter().map(|symptom| &symptom.identity));
    let mut causes = Vec::from_iter(all.iter().copied().filter(|identity| identity.signature == *signature));
    if signature.failure() == AnomalyKind::Alarm.name()
        && let Some(answer) = all.iter().find(|other| is_wrong_answer(other) && other.signature != *signature)
    {
        causes.insert(0, answer);
    }
    if let Some(known) = causes.first().and_then(|first| plan.findings.known_with(first)) {
        let new = plan.failures_beyond(known, signature, &run.failure.symptoms.identities());
        if !new.is_empty() {
            causes = Vec::from_iter(all.into_iter().filter(|identity| new.contains(identity)));
        }
    }
    let unseen = causes.iter().find(|identity| !buckets.iter().any(|bucket| is_about(bucket, identity)));
    unseen.or(causes.first()).map_or_else(|| signature.clone().into(), |identity| (*identity).clone())
}

fn is_about(bucket: &Bucket, identity: &Identity) -> bool {
    let is_shown = bucket.diagnosis.as_ref().is_some_and(|diagnosis| diagnosis.finding.shows(identity));
    bucket.identity == *identity || (is_shown && bucket.identity.signature == identity.signature)
}

impl Candidate<'_> {
    /// The bucket that the run joins. `None` if the run needs a diagnosis of its own.
    fn position_among(self, buckets: &[Bucket]) -> Option<usize> {
        if let Some(position) = buckets.iter().position(|bucket| self.is_explained_by(bucket)) {
            return Some(position);
        }
        let is_crowded = buckets.iter().filter(|bucket| self.waits_beside(bucket)).count() >= WAITING_MAX;
        let waiting = buckets.iter().position(|bucket| {
            let has_same_faults = bucket.group.failure.faults == self.run.failure.faults;
            self.waits_beside(bucket)
                && !self.shows_more_than(bucket)
                && (has_same_faults || (is_crowded && self.has_faults_of(bucket)))
        });
        let is_lost = self.run.failure.record.is_none() && self.run.failure.digest.is_none();
        let has_room = buckets.iter().filter(|bucket| self.has_signature_of(bucket)).count() < BUCKETS_MAX;
        if waiting.is_some() || (has_room && !is_lost) {
            return waiting;
        }
        let alike = buckets
            .iter()
            .rposition(|bucket| self.has_signature_of(bucket) && bucket.identity == *self.identity);
        alike.or_else(|| buckets.iter().rposition(|bucket| self.has_signature_of(bucket)))
    }

    fn is_explained_by(self, bucket: &Bucket) -> bool {
        let Some(Diagnosis { finding, .. }) = &bucket.diagnosis else { return false };
        let faults = &self.run.failure.faults;
        let is_same = match Relation::between(finding, Description::of_run(self.identity, faults)) {
            // The diagnosis has shown that the failure came without the faults of the bucket's own run.
            Relation::Unsure(Doubt::StrongerFault) => {
                let untried = &faults.classes() - &bucket.group.failure.faults.classes();
                untried.iter().all(|class| *class <= FaultClass::Stall)
            }
            relation => relation.is_same(),
        };
        is_same && self.has_signature_of(bucket)
    }

    /// Whether the run is of the same manifest and flaw as the bucket, with the same signature.
    fn has_signature_of(self, bucket: &Bucket) -> bool {
        let [own, other] =
            [self.run, &bucket.group].map(|group| &self.plan.goals.cells[group.first().cell].settings);
        (&own.system, &own.flaw) == (&other.system, &other.flaw)
            && bucket.identity.signature == self.identity.signature
            && bucket.group.failure.is_known == self.run.failure.is_known
    }

    fn waits_beside(self, bucket: &Bucket) -> bool {
        self.has_signature_of(bucket) && bucket.identity == *self.identity && bucket.diagnosis.is_none()
    }

    /// Whether clients saw the bug in the run, and not in that of the bucket. It is then diagnosed first.
    fn shows_more_than(self, bucket: &Bucket) -> bool {
        self.run.failure.symptoms.seen_by_clients().is_some()
            && bucket.group.failure.symptoms.are_only_in_logs()
    }

    /// Whether the run has all faults of the bucket's first run, and no stronger one.
    fn has_faults_of(self, bucket: &Bucket) -> bool {
        let faults = &bucket.group.failure.faults;
        faults.without_moments().are_met_by(&self.run.failure.faults)
            && faults.classes().last() == self.run.failure.faults.classes().last()
    }
}

#[cfg(test)]
mod tests {
    use histories::{Anomaly, AnomalyKind};
    use record::aggregate::outcome::Outcome;
    use record::aggregate::shard::{FailingRun, Group};
    use record::finding::{Finding, Need};
    use record::results::{Cause, Results, VerdictKind};
    use trials::Settings;

    use crate::plan::{Cell, Goals, Plan};

    /// The number of runs in each bucket, after runs with these faults.
    fn check(runs: &[&str], expected: &[u64]) {
        let cell = Cell::new("kv".to_owned(), "append".to_owned(), 1.0, None, Settings::default());
        let plan = Plan::of_goals(Goals { cells: vec![cell], ..Goals::default() });
        let mut buckets = Vec::new();
        for (seed, faults) in (0..).zip(runs) {
            let mut failure = Outcome::failed("kv", seed, String::new()).failure.unwrap();
            failure.record = Some(faults.into());
            failure.faults = faults
                .split(',')
                .map(|fault| Need { fault: fault.to_owned(), at: None, role: None, confirmed: false })
                .collect();
            super::add(
                &mut buckets,
                Group::of(FailingRun { cell: 0, seed }, VerdictKind::Invalid, failure),
                &plan,
            );
        }
        assert_eq!(Vec::from_iter(buckets.iter().map(|bucket| bucket.group.count())), expected, "{runs:?}");
    }

    fn run_with(kinds: &[AnomalyKind]) -> Group {
        let anomaly =
            |&kind| Anomaly { kind, key: None, ops: Vec::new(), at_ns: None, sentence: String::new() };
        let results = Results {
            system: "kv".to_owned(),
            verdict: VerdictKind::Invalid,
            cause: Some(Cause::Violation),
            anomalies: kinds.iter().map(anomaly).collect(),
            ..Results::default()
        };
        let failure = Outcome::of(&results, None).failure.unwrap();
        Group::of(FailingRun { cell: 0, seed: 0 }, VerdictKind::Invalid, failure)
    }

    #[test]
    fn a_run_without_the_faults_of_all_earlier_ones_always_waits_for_its_own_diagnosis() {
        check(&["power", "power"], &[2]);
        check(&["power", "power,pause", "power,clock", "power,stall"], &[2, 1, 1]);
        check(&["power", "power,pause", "power,clock", "kill", "action.compact"], &[1; 5]);
    }

    #[test]
    fn a_known_finding_hides_no_other_failure_of_its_run() {
        let known: Finding = toml::from_str(
            "format = 1\nname = 'known'\nheadline = ''\nreduced = true\nschedule = ''\nneeds = []\ntest = {}\n\
             symptom.signature = 'kv/lost-append'\nrate = { failed = 1, attempts = 1 }",
        )
        .unwrap();
        let run = run_with(&[AnomalyKind::LostAppend, AnomalyKind::StaleRead]);
        let mut plan = Plan::of_goals(Goals::default());
        assert_eq!(super::identity_of(&run, &[], &plan).to_string(), "kv/lost-append");
        plan.findings.excused.push(known);
        assert_eq!(super::identity_of(&run, &[], &plan).to_string(), "kv/stale-read");
    }

    #[test]
    fn a_run_with_a_stronger_fault_always_waits_for_its_own_diagnosis() {
        check(&["kill", "power", "pause", "kill,action.compact"], &[1; 4]);
    }

    #[test]
    fn a_run_in_which_clients_saw_the_bug_does_not_wait_behind_one_in_which_they_did_not() {
        let cell = Cell::new("kv".to_owned(), "append".to_owned(), 1.0, None, Settings::default());
        let plan = Plan::of_goals(Goals { cells: vec![cell], ..Goals::default() });
        let unseen = &[AnomalyKind::BrokenSuccession][..];
        let seen = &[AnomalyKind::BrokenSuccession, AnomalyKind::LostAppend][..];
        let mut buckets = Vec::new();
        for kinds in [unseen, seen, seen, unseen, seen] {
            let mut run = run_with(kinds);
            run.failure.record = Some("run".into());
            super::add(&mut buckets, run, &plan);
        }
        assert_eq!(Vec::from_iter(buckets.iter().map(|bucket| bucket.group.count())), [2, 3]);
    }
}
