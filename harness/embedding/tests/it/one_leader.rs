//! A key-value store with one leader, with and without a mistake.

use std::panic::catch_unwind;
use std::time::Duration;

use tribunal_test::{BuiltinWorkload, Faults, Io, NodeId, Protocol, Request, Store, TestPlan, Workload};

const NONE: u8 = 0;
/// It stores a request after it has answered it.
const LATE: u8 = 1;
/// It takes the wall-clock time for a number that only grows.
const TRUSTS_CLOCK: u8 = 2;
/// Its timer expires at once, again and again.
const RESTLESS: u8 = 3;

/// The first node decides alone.
struct OneLeader<const MISTAKE: u8> {
    store: Store,
    stamp: Duration,
}

impl<const MISTAKE: u8> Protocol for OneLeader<MISTAKE> {
    type Message = ();
    type Record = Request;
    type Timer = ();

    const NAME: &'static str = "one-leader";
    const SPARES: Option<usize> = Some(0);

    fn start(records: Vec<Request>, io: &mut Io<'_, Self>) -> Self {
        let mut store = Store::default();
        records.iter().for_each(|request| drop(store.apply(request)));
        if io.me() == io.nodes()[0] {
            io.lead();
        }
        if MISTAKE == RESTLESS {
            io.arm((), Duration::from_millis(500));
        }
        Self { store, stamp: Duration::ZERO }
    }

    fn on_request(&mut self, request: Request, io: &mut Io<'_, Self>) {
        let leader = io.nodes()[0];
        if io.me() != leader {
            return io.refuse(&request, Some(leader));
        }
        if MISTAKE == TRUSTS_CLOCK {
            let former = std::mem::replace(&mut self.stamp, io.time_of_day());
            io.decide("the order of stamps", former <= self.stamp);
        }
        if MISTAKE != LATE {
            io.persist(request.clone());
        }
        if let Some(answer) = self.store.apply(&request) {
            io.answer(&request, answer);
        }
        if MISTAKE == LATE {
            io.persist(request);
        }
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Io<'_, Self>) {}

    fn on_timeout(&mut self, (): (), io: &mut Io<'_, Self>) {
        io.arm((), Duration::ZERO);
    }
}

fn plan(workload: BuiltinWorkload, nemesis: &str, runs: u64) -> TestPlan {
    let faults = Faults::Named(nemesis.to_owned());
    let time_limit = Duration::from_secs(10);
    TestPlan { faults, runs, time_limit, ..TestPlan::new(Workload::builtin(workload)) }
}

#[test]
#[ignore = "long"]
fn a_correct_protocol_passes() {
    plan(BuiltinWorkload::Register, "all,flipped-bits", skipped::by_size(10, 100)).check::<OneLeader<NONE>>();
}

#[test]
#[ignore = "long"]
fn a_mistake_is_told_with_its_story_and_the_command_that_repeats_it() {
    let panicked = catch_unwind(|| plan(BuiltinWorkload::Append, "all", 1_000).check::<OneLeader<LATE>>())
        .expect_err("it loses what it has answered");
    let message = panicked.downcast::<String>().expect("it panics with a text");
    for expected in ["one-leader broke a promise", "n1  crashes", "n1   primary", "TRIBUNAL_SEED="] {
        assert!(message.contains(expected), "{message}");
    }
}

#[test]
#[ignore = "long"]
fn a_node_that_trusts_the_time_of_day_contradicts_itself_only_when_clocks_move() {
    let check = |nemesis| plan(BuiltinWorkload::Register, nemesis, 20).check::<OneLeader<TRUSTS_CLOCK>>();
    check("pause");
    let message = catch_unwind(|| check("clock"))
        .expect_err("it goes back")
        .downcast::<String>()
        .expect("it is a text");
    for expected in ["the order of stamps is false although n1 had decided on true", "the clock"] {
        assert!(message.contains(expected), "{message}");
    }
}

#[test]
#[ignore = "long"]
fn a_node_that_lets_no_time_pass_is_ended_with_the_reason() {
    let one_node = || TestPlan { nodes: Some(1), ..plan(BuiltinWorkload::Register, "none", 1) };
    let panicked = catch_unwind(|| one_node().check::<OneLeader<RESTLESS>>()).expect_err("it never rests");
    let message = panicked.downcast::<String>().expect("it panics with a text");
    assert!(message.contains("a timer keeps expiring immediately"), "{message}");
}

/// Panics when the simulator reads it from the disk, which is outside of a node's step.
#[derive(Debug, serde::Serialize, serde::Deserialize)]
struct Unreadable;

impl Clone for Unreadable {
    fn clone(&self) -> Self {
        panic!("a record cannot be copied")
    }
}

struct WritesOnce;

impl Protocol for WritesOnce {
    type Message = ();
    type Record = Unreadable;
    type Timer = ();

    const NAME: &'static str = "writes-once";

    fn start(_: Vec<Unreadable>, io: &mut Io<'_, Self>) -> Self {
        io.persist(Unreadable);
        io.lead();
        Self
    }

    fn on_request(&mut self, _: Request, _: &mut Io<'_, Self>) {}

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Io<'_, Self>) {}

    fn on_timeout(&mut self, (): (), _: &mut Io<'_, Self>) {}
}

#[test]
fn a_panic_outside_of_a_node_is_shown() {
    const INNER: &str = "PANIC_OUTSIDE_OF_A_NODE";
    if std::env::var_os(INNER).is_some() {
        return plan(BuiltinWorkload::Register, "kill-all", 1).check::<WritesOnce>();
    }
    let mut again = std::process::Command::new(std::env::current_exe().unwrap());
    let output = again.args(["a_panic_outside", "--nocapture"]).env(INNER, "").output().unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success() && errors.contains("a record cannot be copied"), "{errors}");
}

#[test]
#[cfg(feature = "builtin")]
fn settings_find_a_protocol_only_in_the_registry_that_has_it() {
    let settings =
        trials::Settings { system: "one-leader".into(), workload: "set".to_owned(), ..Default::default() };
    let with_it = tribunal::registry().with(tribunal_test::system::<OneLeader<NONE>>());
    assert_eq!(settings.template(&with_it).expect("it was added").test.system.name(), "one-leader");
    assert!(with_it.is_added("one-leader") && !with_it.is_added("pb"));
    let refused = settings.template(&tribunal::registry()).expect_err("no registry is global");
    assert!(refused.to_string().contains("unknown system"), "{refused}");
}
