//! A checker that reaches a limit reports that, and how far it got.

use std::sync::atomic::{AtomicU64, Ordering};

use fastrand::Rng;
use histories::checker::delivery::{AtLeastOnce, Sequence};
use histories::checker::eventual::Eventual;
use histories::checker::linearizable::Method;
use histories::checker::sequential::Sequential;
use histories::history::{History, Time};
use histories::op::{Function, Outcome};
use histories::{Checker, ExactlyOnce, Limits, Linearizable, ModelName, ProtectedCounter, Verdict};
use serde_json::json;

/// Additions of random even amounts, all with unknown outcomes, and then a read of an odd number below their sum.
fn hard() -> History {
    let mut rng = Rng::with_seed(7);
    let mut builder = History::builder();
    for process in 0..60 {
        let amount = rng.u32(1..1_000_000) * 2;
        builder
            .invoke_with(Time(process), process, Function::Inc, "k1", json!(amount))
            .expect("a well-formed history");
    }
    builder.invoke_with(Time(900), 1000, Function::Read, "k1", json!(null)).expect("a well-formed history");
    builder.complete_with(Time(901), 1000, Outcome::Ok(json!(27_777_777))).expect("a well-formed history");
    builder.finish()
}

fn reason(limits: &Limits<'_>) -> String {
    match Linearizable::new(ModelName::Counter).check(&hard(), limits).verdict {
        Verdict::Unknown(reason) => reason,
        other => panic!("{other:?}"),
    }
}

#[test]
#[ignore = "long"]
fn at_the_memory_limit_the_reason_says_how_far_it_got_and_what_to_do() {
    let reason = reason(&Limits { memory_bytes_max: 1 << 20, ..Limits::default() });
    let begin = "key k1: the search reached its limit of 1048576 bytes at the ";
    assert!(reason.starts_with(begin), "{reason}");
    assert!(
        reason.contains("of 61 operations, where 61 were open, 60 of them with an unknown outcome"),
        "{reason}"
    );
    assert!(reason.ends_with("unique values, fewer clients per key"), "{reason}");
}

#[test]
fn without_any_memory_the_search_gives_up_at_once() {
    let reason = reason(&Limits { memory_bytes_max: 1, ..Limits::default() });
    let begin = "key k1: the search reached its limit of 1 bytes; allow more";
    assert!(reason.starts_with(begin), "{reason}");
}

#[test]
fn at_the_time_limit_the_reason_says_how_far_it_got() {
    let asked = AtomicU64::new(0);
    let should_continue = || asked.fetch_add(1, Ordering::Relaxed) + 1 < 10;
    let reason = reason(&Limits { may_go_on: &should_continue, ..Limits::default() });
    assert!(reason.starts_with("key k1: time ran out at the "), "{reason}");
    assert_eq!(asked.into_inner(), 10, "it stops at once");
}

#[test]
fn without_time_no_checker_says_valid() {
    let history = crate::script::history("0 append t1\n0 ok\n1 read\n1 ok [t1]");
    let limits = Limits { may_go_on: &|| false, ..Limits::default() };
    let checkers: [&dyn Checker; 4] =
        [&ExactlyOnce, &Eventual, &ProtectedCounter, &Sequential::new(ModelName::Append)];
    for checker in checkers {
        assert_eq!(checker.check(&history, &limits).verdict.name(), "unknown", "{}", checker.name());
    }
    let search =
        Linearizable::new(ModelName::Append).with_method(Method::Search).check(&history, &limits).verdict;
    assert_eq!(search.name(), "unknown");
}

#[test]
fn too_many_open_operations_are_reported_in_a_sentence() {
    let mut builder = History::builder();
    for process in 0..1100 {
        builder.invoke_with(Time(process), process, Function::Append, "k1", json!(process % 3)).unwrap();
    }
    builder.invoke_with(Time(2000), 2000, Function::Read, "k1", json!(null)).unwrap();
    builder.complete_with(Time(2001), 2000, Outcome::Ok(json!([1]))).unwrap();
    let verdict = Linearizable::new(ModelName::Append).check(&builder.finish(), &Limits::default()).verdict;
    let Verdict::Unknown(reason) = verdict else { panic!("{verdict:?}") };
    assert!(reason.starts_with("key k1: 1101 operations are open at the same time; allow more"), "{reason}");
}

/// Many operations on one object, in pairs.
fn long(model: ModelName) -> History {
    const PAIRS: u64 = 10_000;
    let mut builder = History::builder();
    let mut time = 0;
    let mut ask = |process, f, argument, answer| {
        time += 2;
        builder.invoke_with(Time(time), process, f, "k1", argument).expect("a well-formed history");
        builder.complete_with(Time(time + 1), process, Outcome::Ok(answer)).expect("a well-formed history");
    };
    for pair in 0..PAIRS {
        let value = json!(pair);
        let text = json!(format!("v{pair}"));
        let holder = json!(pair % 2);
        let nothing = json!(null);
        let (f, argument, then, asked, answer) = match model {
            ModelName::Register | ModelName::CasRegister => {
                (Function::Write, value.clone(), Function::Read, nothing, value)
            }
            ModelName::Kv => (Function::Put, text.clone(), Function::Get, nothing, text),
            ModelName::Append => (Function::Append, value, Function::Append, text.clone(), text),
            ModelName::Set => (Function::Add, value.clone(), Function::Contains, value, json!(true)),
            ModelName::Lock | ModelName::ReentrantLock | ModelName::FencedLock | ModelName::Semaphore => {
                (Function::Acquire, holder.clone(), Function::Release, holder.clone(), holder)
            }
            ModelName::Counter => (Function::Inc, json!(1), Function::Read, nothing, json!(pair + 1)),
            ModelName::FifoQueue | ModelName::Queue => {
                (Function::Enqueue, value.clone(), Function::Dequeue, nothing, value)
            }
            ModelName::Stack => (Function::Push, value.clone(), Function::Pop, nothing, value),
            ModelName::MultiRegister => (
                Function::Txn,
                json!([["w", "x", pair]]),
                Function::Txn,
                json!([["r", "x", null]]),
                json!([["r", "x", pair]]),
            ),
        };
        ask(1, f, argument.clone(), argument);
        ask(1, then, asked, answer);
    }
    builder.finish()
}

/// One client writes, and then sees repeatedly that nothing was written.
fn stale(count: u64) -> History {
    let mut builder = History::builder();
    for index in 0..2 * count {
        let (f, argument, answer) = if index < count {
            (Function::Write, json!(index), json!(index))
        } else {
            (Function::Read, json!(null), json!(null))
        };
        builder.invoke_with(Time(2 * index), 0, f, "k", argument).expect("a well-formed history");
        builder.complete_with(Time(2 * index + 1), 0, Outcome::Ok(answer)).expect("a well-formed history");
    }
    builder.finish()
}

#[test]
#[ignore = "long"]
fn every_checker_stops_when_the_time_is_up() {
    let sequential = Sequential::new(ModelName::Register);
    let cases: [(&dyn Checker, ModelName, bool); 8] = [
        (&Eventual, ModelName::Register, true),
        (&Eventual, ModelName::Counter, true),
        (&ExactlyOnce, ModelName::Append, true),
        (&ProtectedCounter, ModelName::Lock, true),
        (&AtLeastOnce { sequence: Sequence::Any }, ModelName::Queue, true),
        (&sequential, ModelName::Register, true),
        (&sequential, ModelName::Register, false),
        (&Eventual, ModelName::Register, false),
    ];
    for (checker, model, is_valid) in cases {
        let history = if is_valid { long(model) } else { stale(2_100) };
        for enough in 0.. {
            let looks = AtomicU64::new(0);
            let should_continue = || looks.fetch_add(1, Ordering::Relaxed) < enough;
            let limits = Limits { may_go_on: &should_continue, ..Limits::default() };
            match checker.check(&history, &limits).verdict {
                Verdict::Unknown(reason) => assert!(reason.contains("time ran out"), "{reason}"),
                decided => {
                    assert!(2 <= enough, "{} looked {enough} times only", checker.name());
                    assert_eq!(decided == Verdict::Valid, is_valid, "{}: {decided:?}", checker.name());
                    break;
                }
            }
            // It may check the time once more before it begins the next step.
            assert!(looks.into_inner() <= enough + 4, "{} goes on after {enough} looks", checker.name());
        }
    }
}

#[test]
#[ignore = "long"]
fn work_on_a_long_object_stops_when_the_time_is_up() {
    for model in ModelName::ALL {
        let history = long(model);
        let mut cut_short = 0;
        loop {
            let looks = AtomicU64::new(0);
            let limits = Limits {
                may_go_on: &|| looks.fetch_add(1, Ordering::Relaxed) < cut_short,
                ..Limits::default()
            };
            match Linearizable::new(model).check(&history, &limits).verdict {
                Verdict::Valid => break,
                Verdict::Unknown(reason) => assert!(reason.contains("time ran out"), "{model}: {reason}"),
                wrong @ Verdict::Invalid(_) => panic!("{model}: {wrong:?}"),
            }
            // It may check the time once more before it begins the next object.
            let looks = looks.into_inner();
            assert!(looks <= cut_short + 2, "{model}: {looks} looks after {cut_short}");
            // Some searches check the time thousands of times; trying each number would take minutes.
            cut_short += 1 + cut_short / 8;
        }
        assert!(5 <= cut_short, "{model}: it looked {cut_short} times only");
    }
}
