//! Tests of the interpreter in a world whose time is only a number.

use std::collections::BTreeSet;
use std::io;
use std::ops::Range;
use std::time::Duration;

use contract::observations::{ExitReason, FinalPhase, Observations, PrimaryKill, UnexpectedExit};
use engine::config::test::WorldKind;
use engine::generator::Op;
use engine::interpreter::LAST_KEY;
use engine::interpreter::{Interpreter, faults};
use engine::runner::progress::NoProgress;
use engine::workload::Workload;
use engine::{Case, Test};
use histories::history::{Operation, Time};
use histories::journal::{Header, Journal};
use histories::{Function, History, Outcome, Process};
use nemesis_policy::{ClusterState, Episode, Fault, FaultId, Schedule, Shape, Target, Triggers};
use record::fault::FaultRecord;
use record::text::quantity::Count;
use replication::NodeId;
use serde_json::{Value, json};

use crate::library::mock_world::Call::{Completed, Healed, Injected, Invoked, Retired, Verified};
use crate::library::mock_world::{MockWorld, cluster_state, ok, roster, unknown};
use crate::library::script::Script;

/// The recovery limit in these runs.
const RECOVERY: Duration = Duration::from_secs(10);

const CUT: Fault = Fault::Partition(Shape::One);

/// A finished run: what the world and the journal recorded, and the interpreter's observations.
struct Ran {
    world: MockWorld,
    script: Script,
    lines: Vec<Value>,
    history: History,
    observations: io::Result<Observations>,
}

impl Ran {
    fn observations(&self) -> &Observations {
        self.observations.as_ref().expect("the run came to its end")
    }

    fn final_phase(&self) -> &FinalPhase {
        &self.observations().final_phase
    }

    fn faults(&self) -> &[FaultRecord] {
        &self.observations().faults
    }

    fn appends(&self) -> impl Iterator<Item = Operation<'_>> {
        let load = self.history.operations().iter().filter(|it| it.key.is_none_or(|key| *key.0 != *LAST_KEY));
        load.filter(|operation| operation.f == Function::Append)
    }

    /// The journal's lines about faults: name, fault and phase.
    fn edges(&self) -> Vec<Value> {
        let edges = self.lines.iter().filter(|line| line["process"] == "nemesis");
        edges.map(|line| json!([line["f"], line["fault"], line["phase"]])).collect()
    }
}

fn run(mut context: MockWorld, mut script: Script, clients: u64, faults: Vec<Episode>) -> Ran {
    let test = Test::new(
        trials::Registry::builtin().look_up(&"pb".into()).expect("pb is a system"),
        Workload::Append,
        WorldKind::Sim,
    );
    let test = Test { concurrency: Count::new(clients), recovery: RECOVERY, ..test };
    let case = Case { test, schedule: Schedule::new(faults, &roster(3)).expect("it is well formed") };
    let mut out = Vec::new();
    let observations = {
        let recorder = &mut Journal::create(&mut out, &Header::default()).expect("there is memory");
        Interpreter::new(&case, faults::FaultContext { world: &mut context, recorder }, &mut NoProgress)
            .run(&mut script)
    };
    let lines = serde_json::Deserializer::from_slice(&out).into_iter().skip(1).flatten().collect();
    let history = History::parse(&out[..], "journal").expect("what was recorded is a history").history;
    Ran { world: context, script, lines, history, observations }
}

/// Two clients append every 5 ms for 100 ms. They are answered after 1 ms, unless `change` says otherwise.
fn usual(faults: Vec<Episode>, change: impl FnOnce(&mut MockWorld)) -> Ran {
    let mut context = MockWorld::answering_after(1);
    change(&mut context);
    run(context, Script::steady(5, 100), 2, faults)
}

fn under(faults: Vec<Episode>) -> Ran {
    usual(faults, |_| ())
}

fn among(states: impl Fn(Duration) -> ClusterState + 'static, faults: Vec<Episode>) -> Ran {
    usual(faults, |context| context.cluster_states = Box::new(states))
}

/// A fault of one node, with its times in milliseconds.
fn fault(id: u64, fault: Fault, Range { start, end }: Range<u64>) -> Episode {
    let from = ms(start);
    let until = ms(end);
    let triggers = Triggers::default();
    Episode { id: FaultId(id), from, until, fault, target: Target::One, seed: id, triggers }
}

fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

#[test]
fn every_operation_is_recorded_with_its_start_and_end() {
    let ran = run(MockWorld::answering_after(7), Script::steady(10, 100), 2, Vec::new());
    let recorded: Vec<_> = ran.appends().map(|it| (it.call, it.completed, it.answer().is_some())).collect();
    let expected = |ms: u64| (Time(ms * 1_000_000), Some(Time((ms + 7) * 1_000_000)), true);
    assert_eq!(recorded, (0..100).step_by(10).map(expected).collect::<Vec<_>>());
    assert_eq!(ran.script.learned, 10, "the generator learns the outcome of each");
}

#[test]
fn a_completion_is_recorded_before_the_next_operation_is_drawn() {
    // The second operation is due at the moment at which the first is answered, and a client is free for it.
    let ran = run(MockWorld::answering_after(10), Script::steady(10, 20), 2, Vec::new());
    let first: Value = ran.lines.iter().take(3).map(|line| json!([line["type"], line["t"]])).collect();
    assert_eq!(first, json!([["invoke", 0], ["ok", 10_000_000], ["invoke", 10_000_000]]));
}

#[test]
fn each_client_has_one_operation_at_a_time() {
    let ran = run(MockWorld::answering_after(50), Script::of([(0, "k1"); 20]), 4, Vec::new());
    let open = ran.world.calls.iter().scan(0, |open, (_, call)| {
        *open += i32::from(matches!(call, Invoked(..))) - i32::from(matches!(call, Completed(_)));
        Some(*open)
    });
    assert_eq!(open.max(), Some(4));
}

#[test]
fn an_unknown_outcome_retires_the_process_and_a_new_one_replaces_it() {
    let context =
        MockWorld::new(|_, asked| Some((5, if asked.value == "t0" { unknown() } else { ok(asked) })));
    let ran = run(context, Script::steady(20, 60), 1, Vec::new());
    let processes: Vec<u64> = ran.appends().map(|append| append.process.0).collect();
    assert_eq!(processes, [0, 1, 1], "0 is replaced by 0 + 1 clients, and only once");
    assert_eq!(ran.world.calls(|call| matches!(call, Retired(_))), [(ms(5), Retired(Process(0)))]);
}

#[test]
fn a_sure_failure_keeps_the_process() {
    let mut context =
        MockWorld::new(|_, _| Some((5, Outcome::Fail { error: "never-sent".to_owned(), saw: None })));
    context.roster = roster(1);
    let ran = run(context, Script::steady(10, 30), 1, Vec::new());
    assert!(ran.history.operations().iter().all(|operation| operation.process == Process(0)));
    assert_eq!(ran.world.calls(|call| matches!(call, Retired(_))), []);
}

#[test]
fn faults_begin_and_end_on_time_and_are_verified_both_times() {
    let ran =
        under(vec![fault(1, CUT, 20..60), fault(2, Fault::Pause, 40..80), fault(3, Fault::Kill, 80..95)]);
    let begins = |at, id| [(ms(at), Injected(id)), (ms(at), Verified(id))];
    let ends = |at, id| [(ms(at), Verified(id)), (ms(at), Healed(id))];
    let expected = [begins(20, 1), begins(40, 2), ends(60, 1), ends(80, 2), begins(80, 3), ends(95, 3)];
    let done = ran.world.calls(|call| matches!(call, Injected(_) | Verified(_) | Healed(_)));
    assert_eq!(done[..12], expected.concat());
}

/// A cut that lasts 30 ms, and waits from 20 ms to 90 ms for the event `on`.
fn triggered(on: &str) -> FaultRecord {
    let triggers =
        Triggers { on: Some(on.parse().expect("it is a trigger")), lasts: Some(ms(30)), off: None };
    under(vec![Episode { triggers, ..fault(1, CUT, 20..90) }]).faults()[0].clone()
}

#[test]
fn a_fault_can_begin_at_an_event() {
    // Operations succeed at 1, 6, 11, .. ms.
    let fault = triggered("3 acknowledgement");
    assert!((31_000_000..=36_000_000).contains(&fault.begin_ns), "{fault:?}");
    assert_eq!(fault.end_ns - fault.begin_ns, 30_000_000);
    assert!(fault.resolved.starts_with("an operation had just succeeded; "), "{fault:?}");
}

#[test]
fn a_fault_is_skipped_if_its_event_does_not_happen() {
    let reason = triggered("new-primary").skipped;
    assert_eq!(reason.as_deref(), Some("the event it waited for did not happen: new-primary"));
}

#[test]
fn the_record_of_a_fault_has_its_times_its_nodes_and_its_verification() {
    let target = Target::Named(vec![NodeId::replica(2)]);
    let ran = under(vec![Episode { target, ..fault(7, Fault::Pause, 20..60) }]);
    let fault = &ran.faults()[0];
    assert_eq!((fault.id, fault.family.as_str(), fault.fault.as_str()), (7, "pause", "pause"));
    assert_eq!((fault.begin_ns, fault.end_ns, fault.verified), (20_000_000, 60_000_000, true));
    assert_eq!(fault.nodes, [NodeId::replica(2)]);
    assert_eq!((&fault.skipped, &fault.seen_instead), (&None, &None));
    assert_eq!(ran.edges()[..2], [json!(["pause", 7, "begin"]), json!(["resume", 7, "end"])]);
}

#[test]
fn a_fault_counts_as_verified_only_if_both_checks_succeed() {
    let faults = vec![fault(1, CUT, 20..40), fault(2, CUT, 50..60), fault(3, CUT, 70..80)];
    let ran = usual(faults, |context| context.unseen.extend([(1, 1), (2, 2)]));
    let found: Vec<_> =
        ran.faults().iter().map(|fault| (fault.verified, fault.seen_instead.as_deref())).collect();
    let unseen = (false, Some("it had no effect"));
    assert_eq!(found[..3], [unseen, unseen, (true, None)]);
}

#[test]
fn an_impossible_fault_is_recorded_as_skipped() {
    // There is no primary until 50 ms have passed.
    let kill = |id, times| Episode { target: Target::Primaries, ..fault(id, Fault::Kill, times) };
    let ran = among(
        |now| cluster_state(if now < ms(50) { &[] } else { &[1] }, &[]),
        vec![kill(1, 20..40), kill(2, 60..80)],
    );
    let [first, second, ..] = ran.faults() else { panic!("two faults were due") };
    assert!(first.skipped.is_some() && first.nodes.is_empty(), "{first:?}");
    assert!(second.skipped.is_none() && second.verified, "{second:?}");
    assert_eq!(ran.world.calls(|call| matches!(call, Injected(1) | Healed(1))), []);
    assert!(ran.edges().iter().all(|edge| edge[1] != 1), "a skipped fault is not in the journal");
}

#[test]
fn faults_that_outlast_the_load_are_healed_before_the_final_reads() {
    let ran = under(vec![fault(1, CUT, 50..60_000)]);
    let calls = ran.world.calls(|call| matches!(call, Healed(1) | Invoked(Function::Read, ..)));
    assert!(matches!(calls[..], [(at, Healed(1)), _, ..] if at < ms(200)), "{calls:?}");
}

#[test]
fn faults_due_after_the_load_are_recorded_as_skipped_without_busy_waiting() {
    // An operation that is answered late makes the final reads last beyond the times of both faults.
    let slow = MockWorld::new(|now, asked| {
        Some((20, if now < ms(3_000) && asked.f == Function::Read { unknown() } else { ok(asked) }))
    });
    let ran =
        usual(vec![fault(1, CUT, 50..500), fault(2, Fault::Pause, 1_000..1_500)], |context| *context = slow);
    assert_eq!(ran.world.time_of(&Injected(2)), None, "the load was over before it was due");
    let left_out = ran.faults().iter().find(|fault| fault.id == 2).expect("every fault has a record");
    assert!(left_out.skipped.as_deref().is_some_and(|reason| reason.contains("load")), "{left_out:?}");
}

#[test]
fn every_used_key_is_read_at_the_end_and_again_after_the_primary_was_killed() {
    let mut script = Script::of([(0, "k1"), (5, "k2"), (15, "k1")]);
    script.due.insert(2, (10, Op { f: Function::Read, key: "k3".into(), value: Value::Null }));
    let ran = run(MockWorld::answering_after(1), script, 2, Vec::new());
    let text = ran.world.calls.iter().filter_map(|(_, call)| match call {
        Invoked(Function::Read, key, _) => Some(key.as_str()),
        _ => matches!(call, Injected(_)).then_some("kill"),
    });
    assert_eq!(
        text.collect::<Vec<_>>(),
        ["k3", "k1", "k2", "k3", LAST_KEY, "kill", "k1", "k2", "k3", LAST_KEY]
    );
    assert_eq!(ran.final_phase().healed.unread, []);
    assert!(
        matches!(&ran.final_phase().primary_killed, PrimaryKill::Killed(reads) if reads.unread.is_empty())
    );
}

/// What follows appends to two keys, if the reads of `k2` end with `outcome`, given the time.
fn reads_of_k2(mut outcome: impl FnMut(Duration) -> Outcome + 'static, excuse: Option<&str>) -> FinalPhase {
    let mut context = MockWorld::new(move |now, asked| {
        Some((100, if asked.f == Function::Read && *asked.key.0 == *"k2" { outcome(now) } else { ok(asked) }))
    });
    context.excuse = excuse.map(str::to_owned);
    run(context, Script::of([(0, "k1"), (5, "k2")]), 2, Vec::new()).final_phase().clone()
}

#[test]
fn a_final_read_is_repeated_until_it_is_answered() {
    // For three seconds, half of the reads surely fail, and the outcome of the others is unknown.
    let mut failures =
        [unknown(), Outcome::Fail { error: "never-sent".to_owned(), saw: None }].into_iter().cycle();
    let outcome = move |now| {
        if now < ms(3_000) { failures.next().expect("a cycle has no end") } else { Outcome::Ok(json!([])) }
    };
    let healed = reads_of_k2(outcome, None).healed;
    assert_eq!(healed.unread, []);
    assert!((ms(2_800)..ms(3_300)).contains(&healed.took), "it took {:?}", healed.took);
}

#[test]
fn a_key_that_cannot_be_read_within_the_limit_is_reported() {
    let FinalPhase { healed, primary_killed, .. } = reads_of_k2(|_| unknown(), None);
    assert_eq!(healed.unread, ["k2".into()]);
    assert!((RECOVERY..RECOVERY + ms(300)).contains(&healed.took), "it took {:?}", healed.took);
    assert_eq!(primary_killed, PrimaryKill::Spared, "a system that does not recover is waited for once");
}

#[test]
fn a_system_without_data_is_asked_for_a_shorter_time_and_its_excuse_is_recorded() {
    let FinalPhase { healed, excuse, .. } = reads_of_k2(|_| unknown(), Some("all copies are lost"));
    assert!(healed.took < RECOVERY / 2);
    assert_eq!(excuse.as_deref(), Some("all copies are lost"));
}

#[test]
fn the_final_kill_waits_for_a_primary_that_the_system_can_lose() {
    let ran = among(|now| cluster_state(&[2], if now < ms(2_000) { &[1, 3] } else { &[2] }), Vec::new());
    let at = ran.world.time_of(&Injected(1)).expect("it was killed");
    assert!((ms(2_000)..ms(2_100)).contains(&at), "{at:?}");
    let kill = &ran.faults()[0];
    assert_eq!((kill.fault.as_str(), &kill.nodes[..]), ("final-kill", &[NodeId::replica(2)][..]));
    assert_eq!(kill.resolved, "n2 was primary of view 7");
    assert!(ran.world.time_of(&Healed(1)).is_some(), "it is restarted at the end");
}

/// The time of the final kill, if n1 is starting until `ready_at`.
fn final_kill_with_replica_ready_at(ready_at: Duration) -> Duration {
    let state = move |now| {
        let starting = if now < ready_at { [NodeId::replica(1)].into() } else { BTreeSet::new() };
        ClusterState { starting, ..cluster_state(&[2], &[1, 2, 3]) }
    };
    among(state, Vec::new()).world.time_of(&Injected(1)).expect("it was killed")
}

#[test]
fn the_final_kill_waits_for_a_replica_that_is_still_starting() {
    let at = final_kill_with_replica_ready_at(ms(2_000));
    assert!((ms(2_000)..ms(2_200)).contains(&at), "{at:?}");
}

#[test]
fn a_replica_that_never_becomes_ready_only_delays_the_final_kill() {
    let delay = final_kill_with_replica_ready_at(Duration::MAX) - final_kill_with_replica_ready_at(ms(0));
    assert!((RECOVERY..RECOVERY + ms(200)).contains(&delay), "{delay:?}");
}

#[test]
fn a_primary_that_the_system_cannot_lose_is_never_killed() {
    let ran = among(|_| cluster_state(&[2], &[1, 3]), Vec::new());
    assert_eq!(ran.final_phase().primary_killed, PrimaryKill::NoneExpendable);
    assert_eq!(ran.world.calls(|call| matches!(call, Injected(_))), []);
    assert!(RECOVERY <= ran.observations().recover, "the interpreter waited for the whole limit");
}

#[test]
fn a_single_replica_is_spared() {
    let ran = usual(Vec::new(), |context| context.roster = roster(1));
    assert_eq!(ran.final_phase().primary_killed, PrimaryKill::Spared);
}

#[test]
fn the_final_kill_has_its_own_number() {
    let ran = under(vec![fault(4, CUT, 20..60), fault(9, CUT, 70..80)]);
    assert_eq!(ran.faults().iter().map(|fault| fault.id).collect::<Vec<u64>>(), [4, 9, 10]);
}

#[test]
fn an_interrupted_run_stops_at_once_heals_and_keeps_its_record() {
    // From 450 ms on nobody is answered, so a run that waits for its clients would not end.
    let mut context = MockWorld::new(|now, asked| (now < ms(450)).then(|| (30, ok(asked))));
    context.interrupted_from = Some(ms(500));
    let ran = run(context, Script::steady(10, 10_000), 8, vec![fault(1, CUT, 100..9_000)]);
    assert!(ran.observations().interrupted);
    assert_eq!(ran.final_phase().primary_killed, PrimaryKill::NotReached);
    assert!(ran.appends().all(|append| append.call.0 <= 600_000_000), "none starts after the interruption");
    let answered = ran.appends().filter(|append| append.answer().is_some()).count();
    assert_eq!((answered, ran.history.operations().len()), (45, 50));
    assert!(ran.world.time_of(&Healed(1)).is_some_and(|time| time < ms(700)));
}

#[test]
fn after_a_change_of_primary_new_clients_read_from_every_node() {
    let mut context = MockWorld::answering_after(5);
    context.cluster_states = Box::new(|now| cluster_state(&[if now < ms(500) { 1 } else { 2 }], &[1, 2, 3]));
    let ran = run(context, Script::steady(10, 1_000), 6, Vec::new());
    let reads = ran.world.calls.iter().filter_map(|(time, call)| match call {
        Invoked(Function::Read, _, process) if *time < ms(900) => Some((*time, process.0)),
        _ => None,
    });
    let (times, clients): (Vec<Duration>, BTreeSet<u64>) = reads.unzip();
    assert!(times.iter().all(|time| (ms(500)..ms(700)).contains(time)), "{times:?}");
    assert_eq!(clients, BTreeSet::from([7, 9, 11]), "every second client is replaced");
}

#[test]
fn an_operation_without_an_outcome_is_a_failure_of_the_harness() {
    let context = MockWorld::new(|_, asked| (asked.value != "t5").then(|| (1, ok(asked))));
    let ran = run(context, Script::steady(10, 100), 2, Vec::new());
    let sentence = ran.observations.expect_err("the harness failed").to_string();
    assert!(sentence.contains("has not reported the outcome of its append of k1"), "{sentence}");
    assert_eq!(ran.history.operations().len(), 10, "the record until then is kept");
}

#[test]
fn the_run_waits_for_a_slow_operation() {
    let ran = run(MockWorld::answering_after(50_000), Script::steady(10, 20), 2, Vec::new());
    assert_eq!(ran.appends().filter(|append| append.answer().is_some()).count(), 2);
}

#[test]
fn nodes_that_exit_by_themselves_are_recorded_at_any_time() {
    let left = |(number, at)| UnexpectedExit {
        node: NodeId::replica(number),
        status: ExitReason::ByItself("3".to_owned()),
        at: ms(at),
    };
    let leaving = [(1, 50), (2, 4_000), (3, 9_500)].map(left);
    let ran = usual(Vec::new(), |context| {
        (context.cluster_states, context.leaving) =
            (Box::new(|_| cluster_state(&[1], &[])), leaving.to_vec());
    });
    assert_eq!(ran.observations().unexpected_exits, leaving);
}
