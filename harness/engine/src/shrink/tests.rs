use std::collections::BTreeSet;

use histories::{Anomaly, AnomalyKind};
use nemesis_policy::run_choices::SAME_START_STEP;
use nemesis_policy::schedule::Branch;
use nemesis_policy::{Episode, Fault, FaultId, Pacing, Schedule, Shape, Target, Triggers};
use record::fault::FaultRecord;
use record::results::Cause;
use record::text::duration::nanos;
use record::text::quantity::{Count, Rate};
use replication::NodeId;

use super::*;
use crate::config::test::WorldKind;
use crate::generator::Load;
use crate::{Test, fixtures};

const LOAD: Duration = Duration::from_secs(10);

/// Fails whenever a pause and a kill overlap and there are at least two clients. It is interrupted after this many calls.
struct FailsOnOverlap(u64);

impl Reproducer for FailsOnOverlap {
    fn reproduce(&mut self, case: &Case, _: &Failure) -> io::Result<Option<(Case, Results)>> {
        self.0 -= 1;
        let find = |fault| case.schedule.episodes().iter().find(|episode| episode.fault == fault);
        let both = find(Fault::Pause).zip(find(Fault::Kill));
        let overlap = both.is_some_and(|(one, other)| one.from < other.until && other.from < one.until);
        Ok((overlap && 2 <= case.test.concurrency.get()).then(|| (case.clone(), Results::default())))
    }

    fn stop(&self) -> Option<End> {
        (self.0 == 0).then_some(End::Interrupted)
    }
}

fn episode(id: u64, fault: Fault, [from, until]: [u64; 2]) -> Episode {
    let [from, until] = [from, until].map(Duration::from_millis);
    let target = fault.target_default();
    let triggers = Triggers::default();
    Episode { id: FaultId(id), from, until, fault, target, seed: id, triggers }
}

/// Shrinks a case with `faults` of 2 s, which begin 0.9 s after each other.
fn shrink(world: WorldKind, faults: &[&str], calls_max: u64) -> Option<Shrunk> {
    let episode = |(id, fault): (u64, &&str)| {
        episode(id, fault.parse().expect("a fault's name"), [id * 900, id * 900 + 2_000])
    };
    let concurrency = Count::new(9);
    let rate = Rate::new(100.0);
    let test =
        Test { world, concurrency, rate, load: Load::Varied, time_limit: LOAD, ..fixtures::test("pb") };
    let schedule = Schedule::new((1..).zip(faults).map(episode).collect(), &test.roster()).unwrap();
    let failure = Failure { cause: Cause::Violation, kinds: [].into() };
    Shrinker::new(&mut FailsOnOverlap(calls_max), failure, 5_000)
        .shrink(&Case { test, schedule }, |_, _| {})
        .unwrap()
}

#[test]
fn a_shrunk_case_keeps_its_choices() {
    let test = Test { concurrency: Count::new(9), time_limit: LOAD, ..fixtures::test("pb") };
    let faults = [Fault::Pause, Fault::Kill, Fault::Partition(Shape::One)];
    let episodes = (1..).zip(faults).map(|(id, fault)| episode(id, fault, [1_000, 3_000])).collect();
    let schedule = Schedule::new(episodes, &test.roster()).unwrap();
    let choices = nemesis_policy::RunChoices { start: 7, load: Pacing::Sparse, ..test.choices };
    let case = Case { test: Test { choices, ..test }, schedule };
    let failure = Failure { cause: Cause::Violation, kinds: [].into() };
    let shrunk = Shrinker::new(&mut FailsOnOverlap(5_000), failure, 5_000).shrink(&case, |_, _| {});
    let Case { test, schedule } = shrunk.unwrap().unwrap().case;
    assert_eq!((schedule.episodes().len(), test.choices), (2, choices));
}

#[test]
fn only_what_the_failure_needs_remains() {
    for world in [WorldKind::Sim, WorldKind::Real] {
        let faults = ["one", "pause", "loss", "kill", "hold", "bridge", "pause", "slow"];
        let Shrunk { case: Case { test, schedule }, end, .. } = shrink(world, &faults, u64::MAX).unwrap();
        let left: Vec<Fault> = schedule.episodes().iter().map(|episode| episode.fault).collect();
        assert_eq!((left, end), (vec![Fault::Pause, Fault::Kill], End::LocalMinimum));
        assert_eq!((test.concurrency.get(), test.keys.get(), test.load), (2, 1, Load::Steady));
        assert!(test.time_limit < Duration::from_secs(6), "{:?}", test.time_limit);
    }
}

#[test]
fn an_interrupted_search_keeps_the_smallest_case_so_far() {
    let shrunk = shrink(WorldKind::Sim, &["pause", "kill", "one", "loss", "bridge"], 8).unwrap();
    assert_eq!((shrunk.end, shrunk.tried), (End::Interrupted, 8));
    assert!(shrunk.case.test.time_limit < LOAD, "{:?}", shrunk.case.test.time_limit);
}

#[test]
fn a_case_that_does_not_fail_is_not_shrunk() {
    assert!(shrink(WorldKind::Sim, &[], u64::MAX).is_none());
}

/// A real system that raises an alarm at the end of the last of the `needed` faults. Every tenth fault is skipped.
struct Needs {
    needed: BTreeSet<u64>,
    /// Every case that was tried.
    tried: Vec<Case>,
}

impl Needs {
    fn run(&self, case: &Case) -> Option<Results> {
        let episodes = case.schedule.episodes();
        let ends =
            self.needed.iter().map(|id| Some(episodes.iter().find(|episode| episode.id.0 == *id)?.until));
        let at_ns = ends.collect::<Option<Vec<_>>>()?.into_iter().max().map(nanos);
        let record = |episode: &Episode| {
            let skipped = episode.id.0.is_multiple_of(10).then(String::new);
            let begin_ns = nanos(episode.from);
            let end_ns = nanos(if skipped.is_some() { episode.from } else { episode.until });
            FaultRecord { id: episode.id.0, begin_ns, end_ns, skipped, ..FaultRecord::default() }
        };
        let alarm =
            Anomaly { kind: AnomalyKind::Alarm, key: None, ops: Vec::new(), sentence: String::new(), at_ns };
        Some(Results {
            anomalies: vec![alarm],
            faults: episodes.iter().map(record).collect(),
            ..Results::default()
        })
    }
}

impl Reproducer for Needs {
    fn reproduce(&mut self, case: &Case, _: &Failure) -> io::Result<Option<(Case, Results)>> {
        self.tried.push(case.clone());
        Ok(self.run(case).map(|results| (case.clone(), results)))
    }
}

/// Shrinks a real run of 80 s with 20 bursts of three kills. Returns the smallest case and all that were tried.
fn shrink_bursts(needed: &[u64], tries_max: u64) -> (Case, Vec<Case>) {
    shrink_bursts_with_slack(needed, tries_max, Duration::ZERO)
}

/// The same, but the schedule would have let each fault last longer by `slack`.
fn shrink_bursts_with_slack(needed: &[u64], tries_max: u64, slack: Duration) -> (Case, Vec<Case>) {
    let kill = |id: u64| {
        let from = 1_000 + (id - 1) / 3 * 4_000 + (id - 1) % 3 * 600;
        Episode {
            target: Target::Named(vec![NodeId::replica(1)]),
            ..episode(id, Fault::Kill, [from, from + 500])
        }
    };
    let test = Test { world: WorldKind::Real, time_limit: 8 * LOAD, ..fixtures::test("pb") };
    let case = Case { schedule: Schedule::new((1..=60).map(kill).collect(), &test.roster()).unwrap(), test };
    let mut system = Needs { needed: needed.iter().copied().collect(), tried: Vec::new() };
    let results = system.run(&case).unwrap();
    let longer = case
        .schedule
        .episodes()
        .iter()
        .map(|episode| Episode { until: episode.until + slack, ..episode.clone() });
    let case = reduction::with_faults(&case, longer.collect()).unwrap();
    let failure = Failure { cause: Cause::Violation, kinds: [AnomalyKind::Alarm].into() };
    let shrunk = Shrinker::new(&mut system, failure, tries_max).shrink_failing(case, results, |_, _| {});
    (shrunk.unwrap().case, system.tried)
}

fn ids(case: &Case) -> Vec<u64> {
    case.schedule.episodes().iter().map(|episode| episode.id.0).collect()
}

#[test]
fn skipped_faults_and_those_after_the_anomaly_go_without_a_run() {
    let (case, tried) = shrink_bursts(&[12], 0);
    assert_eq!((ids(&case), tried.len()), (vec![1, 2, 3, 4, 5, 6, 7, 8, 9, 11, 12], 0));
    assert_eq!(case.test.time_limit, Duration::from_millis(16_700));
    assert_eq!(case.test.fail_fast, FailFast::AnyOf([AnomalyKind::Alarm].into()));
}

#[test]
fn the_last_burst_is_tried_early_and_without_the_time_of_the_others() {
    let (case, tried) = shrink_bursts(&[43, 45], 2);
    assert_eq!(ids(&case), [43, 44, 45]);
    let begins: Vec<Duration> = case.schedule.episodes().iter().map(|episode| episode.from).collect();
    assert_eq!(begins[2] - begins[0], Duration::from_millis(1_200), "a burst moves as a whole");
    assert!(tried.iter().all(|case| case.test.time_limit < LOAD), "{tried:?}");
}

#[test]
fn bursts_are_told_apart_by_when_their_faults_ended() {
    let (case, _) = shrink_bursts_with_slack(&[41, 45], 4, Duration::from_secs(3));
    assert_eq!(ids(&case), [41, 42, 43, 44, 45]);
}

#[test]
fn faults_that_are_far_apart_are_found_and_moved_together() {
    let (case, tried) = shrink_bursts(&[2, 26, 55], 1_000);
    assert_eq!(ids(&case), [2, 26, 55]);
    assert!(
        case.test.time_limit < LOAD / 2 && tried.len() < 100,
        "{:?} after {}",
        case.test.time_limit,
        tried.len()
    );
}

/// Fails like its [`Needs`], but with only a tenth of all seeds.
struct Rarely(Needs);

impl Reproducer for Rarely {
    fn reproduce(&mut self, case: &Case, failure: &Failure) -> io::Result<Option<(Case, Results)>> {
        let is_lucky = case.test.seed / SAME_START_STEP % 10 == 6;
        if is_lucky { self.0.reproduce(case, failure) } else { Ok(None) }
    }
}

#[test]
fn a_traced_failure_that_few_seeds_show_is_reduced_to_its_last_fault() {
    let test = Test { world: WorldKind::Sim, time_limit: LOAD, ..fixtures::external() };
    let kill = |id: u64| episode(id, Fault::Kill, [id * 2_000, id * 2_000 + 500]);
    let case = Case { schedule: Schedule::new((1..=3).map(kill).collect(), &test.roster()).unwrap(), test };
    let mut system = Rarely(Needs { needed: [3].into(), tried: Vec::new() });
    let results = system.0.run(&case).unwrap();
    let failure = Failure { cause: Cause::Violation, kinds: [AnomalyKind::Alarm].into() };
    let shrunk = Shrinker::new(&mut system, failure, 30).shrink_failing(case, results, |_, _| {}).unwrap();
    assert_eq!(ids(&shrunk.case), [3]);
    assert!(shrunk.case.schedule.episodes()[0].from < Duration::from_secs(2));
}

/// Shrinks a traced run with eight bursts of seven overlapping kills.
fn shrink_traced_bursts(needed: &[u64], tries_max: u64) -> Shrunk {
    let test = Test { world: WorldKind::Sim, time_limit: 4 * LOAD, ..fixtures::external() };
    let kill = |id: u64| {
        let from = 1_000 + (id - 1) / 7 * 4_000 + (id - 1) % 7 * 200;
        episode(id, Fault::Kill, [from, from + 500])
    };
    let schedule = Schedule::new((1..=56).map(kill).collect(), &test.roster()).expect("kills fit any system");
    let case = Case { test, schedule };
    let mut system = Sometimes(Needs { needed: needed.iter().copied().collect(), tried: Vec::new() });
    let results = system.0.run(&case).expect("it has all faults");
    let failure = Failure { cause: Cause::Violation, kinds: [AnomalyKind::Alarm].into() };
    let shrunk = Shrinker::new(&mut system, failure, tries_max).shrink_failing(case, results, |_, _| {});
    shrunk.expect("nothing is written")
}

/// Fails like its [`Needs`] in one of three runs. Each set of faults has other lucky seeds, as if it needed a race.
struct Sometimes(Needs);

impl Reproducer for Sometimes {
    fn reproduce(&mut self, case: &Case, failure: &Failure) -> io::Result<Option<(Case, Results)>> {
        let luck = case.test.seed / SAME_START_STEP + ids(case).len() as u64;
        if luck.is_multiple_of(3) { self.0.reproduce(case, failure) } else { Ok(None) }
    }
}

#[test]
fn a_race_that_needs_a_whole_burst_loses_all_others_in_a_few_attempts() {
    assert_eq!(ids(&shrink_traced_bursts(&[43, 46, 49], 5).case), [43, 44, 45, 46, 47, 48, 49]);
}

#[test]
fn each_fault_of_a_small_traced_case_is_removed_with_several_seeds() {
    assert_eq!(ids(&shrink_traced_bursts(&[43, 46, 49], 80).case), [43, 46, 49]);
    assert_eq!(ids(&shrink_traced_bursts(&[2, 49], 200).case), [2, 49]);
}

/// Fails if a partition begins at once, and another one at the next acknowledgement.
struct NeedsTwoRounds;

impl Reproducer for NeedsTwoRounds {
    fn reproduce(&mut self, case: &Case, _: &Failure) -> io::Result<Option<(Case, Results)>> {
        let on = |episode: &Episode| episode.triggers.on.as_ref().map(ToString::to_string);
        let triggers = Vec::from_iter(case.schedule.episodes().iter().map(on));
        Ok((triggers == [None, Some("acknowledgement".to_owned())])
            .then(|| (case.clone(), Results::default())))
    }
}

#[test]
fn the_events_of_removed_faults_are_not_waited_for() {
    let test = Test { world: WorldKind::Sim, time_limit: LOAD, ..fixtures::external() };
    let round = |(id, on): (u64, &str)| Episode {
        triggers: Triggers { on: Some(on.parse().expect("it is a trigger")), ..Triggers::default() },
        ..episode(id, Fault::Partition(Shape::One), [1_000, 2_000 + id * 500])
    };
    let rounds =
        (1..).zip(["2 acknowledgement", "new-primary", "2 new-primary", "3 acknowledgement"]).map(round);
    let case = Case { schedule: Schedule::new(rounds.collect(), &test.roster()).expect("they fit"), test };
    let mut results = Needs { needed: [4].into(), tried: Vec::new() }.run(&case).expect("it has all faults");
    results.faults.iter_mut().for_each(|fault| fault.begin_ns += fault.id * 500_000_000);
    let failure = Failure { cause: Cause::Violation, kinds: [AnomalyKind::Alarm].into() };
    let shrunk = Shrinker::new(&mut NeedsTwoRounds, failure, 20).shrink_failing(case, results, |_, _| {});
    assert_eq!(ids(&shrunk.expect("nothing is written").case), [3, 4]);
}

#[test]
fn the_last_faults_of_a_long_simulated_run_are_tried_with_other_seeds() {
    let test = Test { world: WorldKind::Sim, time_limit: LOAD, ..fixtures::test("pb") };
    let kill = |id: u64| episode(id, Fault::Kill, [id * 250, id * 250 + 100]);
    let case = Case { schedule: Schedule::new((1..=34).map(kill).collect(), &test.roster()).unwrap(), test };
    let mut system = Rarely(Needs { needed: [32, 34].into(), tried: Vec::new() });
    let results = system.0.run(&case).unwrap();
    let failure = Failure { cause: Cause::Violation, kinds: [AnomalyKind::Alarm].into() };
    let shrunk = Shrinker::new(&mut system, failure, 300).shrink_failing(case, results, |_, _| {}).unwrap();
    assert_eq!(ids(&shrunk.case), [32, 34]);
}

/// Fails only with exactly these faults.
struct NeedsExactly<'a>(&'a [Fault]);

impl Reproducer for NeedsExactly<'_> {
    fn reproduce(&mut self, case: &Case, _: &Failure) -> io::Result<Option<(Case, Results)>> {
        let faults: Vec<Fault> = case.schedule.episodes().iter().map(|episode| episode.fault).collect();
        Ok((faults == self.0).then(|| (case.clone(), Results::default())))
    }
}

/// Checks that four times the `original` fault are replaced by the `expected` ones.
fn check_replacement(original: Fault, expected: &[Fault]) {
    let test = Test { world: WorldKind::Sim, time_limit: LOAD, ..fixtures::external() };
    let fault = |id: u64| episode(id, original, [id * 2_000, id * 2_000 + 500]);
    let case = Case { schedule: Schedule::new((1..=4).map(fault).collect(), &test.roster()).unwrap(), test };
    let results = Needs { needed: [4].into(), tried: Vec::new() }.run(&case).unwrap();
    let failure = Failure { cause: Cause::Violation, kinds: [AnomalyKind::Alarm].into() };
    let shrunk = Shrinker::new(&mut NeedsExactly(expected), failure, 10)
        .shrink_failing(case, results, |_, _| {})
        .unwrap();
    assert_eq!(shrunk.case.schedule.episodes().len(), expected.len());
}

#[test]
fn several_power_losses_are_replaced_by_those_that_interrupt_a_recovery() {
    check_replacement(Fault::Power, &[Fault::Kill, Fault::Power]);
    check_replacement(Fault::Power, &[Fault::Kill, Fault::Power, Fault::Power]);
}

/// Shrinks a traced run in which these `faults` follow each other 12 times, and whose last fault shows the failure.
fn shrink_repeated(faults: &[Fault], reproducer: &mut impl Reproducer, tries_max: u64) -> Vec<Fault> {
    let test = Test { world: WorldKind::Sim, time_limit: 4 * LOAD, ..fixtures::external() };
    let fault = |(id, fault): (u64, Fault)| episode(id, fault, [id * 1_000, id * 1_000 + 500]);
    let episodes = Vec::from_iter((1..).zip(faults.repeat(12)).map(fault));
    let last = episodes.len() as u64;
    let case = Case { schedule: Schedule::new(episodes, &test.roster()).expect("they fit"), test };
    let mut results =
        Needs { needed: [last].into(), tried: Vec::new() }.run(&case).expect("it has all faults");
    results.faults.iter_mut().for_each(|fault| fault.nodes = vec![NodeId::replica(1)]);
    let failure = Failure { cause: Cause::Violation, kinds: [AnomalyKind::Alarm].into() };
    let shrunk = Shrinker::new(reproducer, failure, tries_max).shrink_failing(case, results, |_, _| {});
    shrunk.expect("nothing is written").case.schedule.episodes().iter().map(|episode| episode.fault).collect()
}

#[test]
fn a_task_and_a_restart_of_all_nodes_replace_many_of_them() {
    let [compact, defragment] =
        ["action.compact", "action.defragment"].map(|name| name.parse().expect("it is a fault"));
    let expected = [compact, Fault::Kill];
    let faults = [Fault::Kill, compact, defragment];
    assert_eq!(shrink_repeated(&faults, &mut NeedsExactly(&expected), 12), expected);
}

#[test]
fn all_faults_of_one_kind_go_at_once() {
    /// Fails with each of the kills and pauses.
    struct NeedsAllButPartitions;

    impl Reproducer for NeedsAllButPartitions {
        fn reproduce(&mut self, case: &Case, _: &Failure) -> io::Result<Option<(Case, Results)>> {
            let is_needed = |episode: &&Episode| matches!(episode.fault, Fault::Kill | Fault::Pause);
            let needed = case.schedule.episodes().iter().filter(is_needed).count();
            // Two of the 24 were skipped.
            Ok((needed == 22).then(|| (case.clone(), Results::default())))
        }
    }

    let faults = [Fault::Kill, Fault::Pause, Fault::Partition(Shape::One)];
    let left = shrink_repeated(&faults, &mut NeedsAllButPartitions, 40);
    assert_eq!(BTreeSet::from_iter(left), [Fault::Kill, Fault::Pause].into());
}

#[test]
fn several_partitions_are_replaced_by_a_bridge() {
    check_replacement(Fault::Partition(Shape::One), &[Fault::Partition(Shape::Bridge)]);
}

#[test]
fn a_prefix_repeats_the_run_up_to_a_fault_and_lets_the_active_one_end_as_it_did() {
    let faults = (1..=8).map(|id| episode(id, Fault::Kill, [id * 1_000, id * 1_000 + 1_500])).collect();
    let test = Test { time_limit: LOAD, ..fixtures::test("pb") };
    let case = Case { schedule: Schedule::new(faults, &test.roster()).unwrap(), test };
    let mut results = Needs { needed: [2].into(), tried: Vec::new() }.run(&case).unwrap();
    results.durations_ms.load = 10_000.0;
    let failure = Failure { cause: Cause::Violation, kinds: [AnomalyKind::Alarm].into() };
    let evidence = Evidence { results: &results, failure: &failure };
    assert_eq!(of_processes::prefixes::cuts(evidence), [5, 3, 7, 2, 4, 6, 8].map(FaultId));

    let prefix = of_processes::prefixes::before(&case, evidence, FaultId(3), 7).unwrap();
    let [at, end, until] = [3_000, 3_500, 5_500].map(Duration::from_millis);
    let branch = Branch::without_new_faults(at, 7, [(FaultId(2), end)].into(), until);
    assert_eq!(prefix, Case { schedule: case.schedule.clone().with_branch(branch), ..case });
}
