//! A store that recovers too late is never valid, and one that recovers in time is never blamed: at any rate,
//! under any fault, and for each workload of a mix.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use contract::World;
use contract::observations::{Observations, UnexpectedExit};
use engine::interpreter::faults::FaultContext;
use engine::judge::run_log::RunLog;
use engine::judge::{Checking, Recorded, analyze};
use engine::runner::execute;
use engine::runner::progress::NoProgress;
use engine::workload::Workload;
use engine::workload::custom::CustomWorkload;
use engine::{Case, Test};
use histories::{AnomalyKind, Completion, Function, History, Invocation, Outcome, Process};
use nemesis_policy::{Action, Cluster, ClusterState, FaultId, Roster, Verification};
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use record::results::{Cause, Results, VerdictKind};
use record::text::quantity::{Count, Rate};

use super::cluster::FaultyCluster;
use super::subject::{NoLogs, Subject};
use super::wire::Spelling;

/// The default of `recovers-within`.
const PROMISED: Duration = Duration::from_secs(20);

const TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Debug, Clone)]
struct Scenario {
    seed: u64,
    rate: f64,
    load: &'static str,
    fault: &'static str,
    fault_s: Range<u64>,
    time_limit_s: u64,
    /// How long the store stays down after the end of the fault.
    recovery: Duration,
    affected: Affected,
    failure: Failure,
}

#[derive(Debug, Clone, Copy)]
enum Affected {
    Everything,
    Writes,
    SetsOfMix,
}

#[derive(Debug, Clone, Copy)]
enum Failure {
    Refusal,
    Timeout,
}

/// A correct store, which is down from the beginning of a fault until some time after its end.
struct SlowStore<'a> {
    store: FaultyCluster<'a>,
    scenario: &'a Scenario,
    down_until: Duration,
    failures: BTreeMap<(Duration, Process), Outcome>,
}

#[test]
fn only_a_store_that_recovers_too_late_is_unavailable() {
    let subject = Subject::all().into_iter().find(|subject| subject.name() == "append").expect("it exists");
    for seed in 0..skipped::by_size(6, 400) {
        let scenario = Scenario::draw(seed);
        let results = scenario.run(&subject, Observations::clone);
        let is_blamed = results.anomalies.iter().any(|anomaly| anomaly.kind == AnomalyKind::Unavailable);
        assert_eq!(is_blamed, scenario.recovery > PROMISED, "{scenario:?}: {:?}", results.reason);
        if !is_blamed {
            assert!(matches!(results.cause, None | Some(Cause::Vacuous)), "{scenario:?}: {results:?}");
        }
    }
}

#[test]
fn the_longest_outage_of_a_sparse_load_spans_all_its_failures() {
    let subject = Subject::all().into_iter().find(|subject| subject.name() == "append").expect("it exists");
    let results = Scenario::five_minutes_late().run(&subject, Observations::clone);
    assert!((200.0..302.0).contains(&(results.longest_unavailable_ns as f64 / 1e9)), "{results:?}");
}

#[test]
fn an_abandoned_run_is_never_valid() {
    let subject = Subject::all().into_iter().find(|subject| subject.name() == "append").expect("it exists");
    let scenario = Scenario {
        recovery: Duration::ZERO,
        rate: 8.0,
        time_limit_s: 60,
        load: "steady",
        affected: Affected::Writes,
        ..Scenario::five_minutes_late()
    };
    assert_eq!(scenario.run(&subject, Observations::clone).verdict, VerdictKind::Valid);
    let results = scenario.run(&subject, |seen| seen.clone().abandoned_after(&io::Error::other("no disk")));
    assert_eq!((results.verdict, results.reason.as_deref()), (VerdictKind::Unknown, Some("no disk")));
    assert!(results.checkers.iter().any(|checker| checker.checked_keys > 0), "its history is still judged");
}

impl Scenario {
    fn draw(seed: u64) -> Self {
        let rng = &mut ChaCha8Rng::seed_from_u64(seed);
        let begin_s = rng.random_range(1..30);
        let end_s = begin_s + rng.random_range(1..40);
        let recovery_s = if seed.is_multiple_of(2) { 0.0..17.0 } else { 23.0..70.0 };
        Self {
            seed,
            rate: one_of(rng, &[0.01, 0.1, 0.5, 2.0, 5.0, 12.0]),
            load: one_of(rng, &["steady", "sparse"]),
            fault: one_of(rng, &["kill", "pause", "partition.one"]),
            fault_s: begin_s..end_s,
            time_limit_s: end_s + one_of(rng, &[0, 1, 10, 19, 25, 90]),
            recovery: Duration::from_secs_f64(rng.random_range(recovery_s)),
            affected: one_of(rng, &[Affected::Everything, Affected::Writes, Affected::SetsOfMix]),
            failure: one_of(rng, &[Failure::Refusal, Failure::Timeout]),
        }
    }

    const fn five_minutes_late() -> Self {
        Self {
            seed: 1,
            rate: 20.0,
            load: "sparse",
            fault: "kill",
            fault_s: 5..6,
            time_limit_s: 600,
            recovery: Duration::from_mins(5),
            affected: Affected::Everything,
            failure: Failure::Refusal,
        }
    }

    fn case(&self, subject: &Subject) -> Case {
        let mut test = Test {
            seed: self.seed,
            rate: Rate::new(self.rate),
            time_limit: Duration::from_secs(self.time_limit_s),
            recovery: PROMISED,
            ..subject.test.clone()
        };
        if matches!(self.affected, Affected::SetsOfMix) {
            test.workload = Workload::Own;
            test.own = CustomWorkload::named("register+set");
            test.concurrency = Count::new(12);
        }
        let Self { load, fault, fault_s: Range { start, end }, .. } = self;
        let schedule = format!(
            "format = 3\nload = '{load}'\n\
             fault = [{{ from = '{start}s', until = '{end}s', fault = '{fault}', target = ['n1'] }}]"
        );
        Case { schedule: test.parse_schedule("faults", &schedule).expect("it is a schedule"), test }
    }

    fn run(&self, subject: &Subject, change: fn(&Observations) -> Observations) -> Results {
        let case = self.case(subject);
        let mut subject = subject.clone();
        subject.test = case.test.clone();
        let world = &mut SlowStore {
            store: FaultyCluster::new(&subject, None, Spelling::Plain),
            scenario: self,
            down_until: Duration::ZERO,
            failures: BTreeMap::new(),
        };
        let mut history = History::builder();
        let context = FaultContext { world, recorder: &mut &mut history };
        let observations = execute(&case, &mut case.test.operations(), context, &mut NoProgress, None);
        let history = history.finish();
        let log =
            RunLog::of(&case.test, &history, change(&observations.expect("the harness works")), &NoLogs);
        let recorded = Recorded::Run { test: &case.test.named(), log: &log };
        analyze(recorded, &history, &Checking::after_run(&AtomicBool::new(false)))
    }
}

fn one_of<T: Copy>(rng: &mut ChaCha8Rng, choices: &[T]) -> T {
    *choices.choose(rng).expect("there is a choice")
}

impl World for SlowStore<'_> {
    fn now(&self) -> Duration {
        self.store.now()
    }

    fn invoke(&mut self, invocation: &Invocation) {
        let is_affected = match self.scenario.affected {
            Affected::Everything => true,
            Affected::Writes => invocation.f != Function::Read,
            Affected::SetsOfMix => invocation.key.0.starts_with("set-"),
        };
        if !is_affected || self.now() >= self.down_until {
            return self.store.invoke(invocation);
        }
        let (latency, outcome) = match self.scenario.failure {
            Failure::Refusal => (Duration::from_millis(1), Outcome::Fail { error: "503".into(), saw: None }),
            Failure::Timeout => (TIMEOUT, Outcome::Info { error: "timeout".into() }),
        };
        self.failures.insert((self.now() + latency, invocation.process), outcome);
    }

    fn wait(&mut self, until: Duration) -> Vec<Completion> {
        let first_failure = self.failures.keys().next().map_or(until, |(time, _)| *time);
        let mut completions = self.store.wait(until.min(first_failure));
        let now = self.now();
        let due = self.failures.extract_if(.., |(time, _), _| *time <= now);
        completions.extend(due.map(|((_, process), outcome)| Completion { process, outcome, node: None }));
        completions
    }

    fn retire(&mut self, _: Process) {}

    fn cluster(&mut self) -> &mut dyn Cluster {
        self
    }

    fn unexpected_exits(&mut self) -> Vec<UnexpectedExit> {
        Vec::new()
    }

    fn interrupted(&self) -> bool {
        false
    }

    fn excuse(&mut self) -> Option<String> {
        None
    }
}

impl Cluster for SlowStore<'_> {
    fn roster(&self) -> &Roster {
        self.store.roster()
    }

    fn cluster_state(&mut self) -> ClusterState {
        self.store.cluster_state()
    }

    fn inject(&mut self, _: FaultId, _: &Action) -> io::Result<()> {
        self.down_until = Duration::MAX;
        Ok(())
    }

    fn verify(&mut self, _: FaultId, _: &Action) -> Verification {
        Verification::Holds
    }

    fn heal(&mut self, _: FaultId, _: &Action) -> io::Result<()> {
        self.down_until = self.now() + self.scenario.recovery;
        Ok(())
    }
}
