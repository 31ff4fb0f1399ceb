//! Sorts the failing runs of a shard by their probable cause, so that each cause is diagnosed about once.
//!
//! A run joins a bucket if that bucket's finding is the [`Relation::Same`] bug. Any other run may show another
//! bug, so it opens a bucket, and waits for its own diagnosis. Several buckets may still turn out to be one finding.
//! Unknown runs are not diagnosed, and have one bucket for each signature.

use std::path::PathBuf;

use histories::AnomalyKind;
use record::aggregate::identity::Identity;
use record::aggregate::outcome::Outcome;
use record::aggregate::shard::{Bucket, FailingRun, Group, Shard};
use record::finding::{Description, Diagnosis, Doubt, FaultClass, Relation, is_wrong_answer};

use crate::plan::Plan;

/// Three runs with one symptom may wait for a diagnosis. A further run waits only if it lacks a fault of each, or
/// has a stronger one.
const WAITING_MAX: usize = 3;

/// The most buckets of one signature.
const BUCKETS_MAX: usize = 24;

/// A failing run, and the one of its failures by which it is sorted.
#[derive(Clone, Copy)]
struct Candidate<'a> {
    identity: &'a Identity,
    /// A group of one.
    run: &'a Group,
    plan: &'a Plan,
}

/// Counts the next run of a `cell`, and puts it and its branches into buckets unless they are valid.
pub fn count_run(shard: &mut Shard, plan: &Plan, cell: usize, outcome: &Outcome) {
    shard.cells[cell].add(outcome);
    let found = FailingRun { cell, seed: outcome.seed };
    for run in outcome.runs() {
        if let Some(failure) = &run.failure {
            add(&mut shard.buckets, Group::of(found, run.verdict, failure.clone()), plan);
        }
    }
}

/// Adds the `run`, which is a group of one.
pub(crate) fn add(buckets: &mut Vec<Bucket>, run: Group, plan: &Plan) {
    let identity = identity_of(&run, buckets, plan);
    match (Candidate { identity: &identity, run: &run, plan }).position_among(buckets) {
        Some(position) => {
            buckets[position].group.absorb(&run);
            if plan.goals.is_series {
                buckets[position].group.seeds.extend(run.seeds);
            }
        }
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
    buckets.push(Bucket { id, identity, group, diagnosis, provisional: None });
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
    explained.iter().flat_map(|bucket| bucket.group.records()).cloned().collect()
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
    if !bucket.group.is_invalid() {
        return false;
    }
    let is_shown = bucket.diagnosis.as_ref().is_some_and(|diagnosis| diagnosis.finding.shows(identity));
    bucket.identity == *identity || (is_shown && bucket.identity.signature == identity.signature)
}

impl Candidate<'_> {
    /// The bucket that the run joins. `None` if the run needs a diagnosis of its own.
    fn position_among(self, buckets: &[Bucket]) -> Option<usize> {
        if !self.run.is_invalid() {
            let signature = &self.run.failure.signature;
            return buckets.iter().position(|Bucket { group, .. }| {
                !group.is_invalid() && group.failure.signature == *signature
            });
        }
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

    /// Whether the run is of the same manifest and flaw as the bucket, with the same verdict and signature.
    fn has_signature_of(self, bucket: &Bucket) -> bool {
        let [own, other] =
            [self.run, &bucket.group].map(|group| &self.plan.goals.cells[group.first().cell].settings);
        (&own.system, &own.flaw) == (&other.system, &other.flaw)
            && bucket.group.verdict == self.run.verdict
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
    use record::aggregate::shard::{FailingRun, Group, Shard};
    use record::finding::{Finding, Need};
    use record::results::{Cause, Results, VerdictKind};
    use trials::Settings;

    use crate::plan::{Cell, Goals, Plan};

    fn plan() -> Plan {
        let cell = Cell::new("kv".to_owned(), "append".to_owned(), 1.0, None, Settings::default());
        Plan::of_goals(Goals { cells: vec![cell; 2], ..Goals::default() })
    }

    /// The number of runs in each bucket, after runs with these faults.
    fn check(runs: &[&str], expected: &[u64]) {
        let plan = plan();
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

    /// A shard of two cells after these `runs`. Each is kept in a directory that is named after its seed.
    fn shard_after(runs: &[(FailingRun, &[AnomalyKind])]) -> Shard {
        let plan = plan();
        let mut shard = Shard::new(2);
        for &(FailingRun { cell, seed }, kinds) in runs {
            let mut outcome = Outcome::failed("kv", seed, String::new());
            if !kinds.is_empty() {
                outcome.verdict = VerdictKind::Invalid;
                outcome.failure = Some(run_with(kinds).failure);
            }
            outcome.failures_mut().for_each(|failure| failure.record = Some(seed.to_string().into()));
            super::count_run(&mut shard, &plan, cell, &outcome);
        }
        shard
    }

    const fn seed(seed: u64) -> FailingRun {
        FailingRun { cell: 1, seed }
    }

    #[test]
    fn unknown_runs_share_a_bucket_that_hides_no_failure_and_only_first_runs_are_kept() {
        let stale = &[AnomalyKind::StaleRead][..];
        let shard = shard_after(&[(seed(1), &[]), (seed(5), stale), (seed(6), &[]), (seed(7), stale)]);
        let groups = shard.groups().map(|group| (group.is_invalid(), group.first().seed, group.count()));
        assert_eq!(Vec::from_iter(groups), [(false, 1, 2), (true, 5, 2)]);
        let records = shard.groups().flat_map(Group::records).map(|record| record.display().to_string());
        assert_eq!(Vec::from_iter(records), ["1", "5"]);
    }

    #[test]
    fn a_failure_need_not_be_repeated_by_a_run_that_cannot_represent_it() {
        let shard = shard_after(&[(seed(7), &[AnomalyKind::StaleRead])]);
        let count = |cell, seed| shard.failures_before(FailingRun { cell, seed }).identities.len();
        assert_eq!([count(1, 8), count(1, 6), count(0, 8)], [1, 0, 0]);
    }

    #[test]
    fn a_failure_counts_as_shown_although_another_one_was_nearer_to_the_cause() {
        let shard =
            shard_after(&[(seed(7), &[AnomalyKind::LostAppend, AnomalyKind::StaleRead]), (seed(8), &[])]);
        let shown = Vec::from_iter(shard.failures_shown().identities.iter().map(super::Identity::failure));
        assert_eq!(shown, ["lost-append", "stale-read"]);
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
        let plan = plan();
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
