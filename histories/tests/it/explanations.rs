//! Tests short proofs, partitions, nondeterministic models, effects and the recorder.

use std::collections::VecDeque;
use std::panic::catch_unwind;
use std::task::{Context, Waker};

use fastrand::Rng;
use histories::{
    Call, CallRecorder, Checked, Effect, Evidence, Model, NondeterministicModel, PowerSet, Violation, check,
    check_effects, explain,
};

#[derive(Debug, Clone, Copy, PartialEq)]
enum Op {
    Push(u64),
    PopBack,
    PopFront,
    Len,
}

/// A deque, with the effect that it claims for every call.
struct Deque(Effect);

const DEQUE: Deque = Deque(Effect::Conditional);

type Calls = Vec<Call<Op, Option<u64>>>;

fn apply(items: &mut VecDeque<u64>, op: Op) -> Option<u64> {
    match op {
        Op::Push(item) => {
            items.push_back(item);
            None
        }
        Op::PopBack => items.pop_back(),
        Op::PopFront => items.pop_front(),
        Op::Len => Some(items.len() as u64),
    }
}

impl Model for Deque {
    type Input = Op;
    type Output = Option<u64>;
    type State = VecDeque<u64>;

    fn init(&self) -> VecDeque<u64> {
        VecDeque::new()
    }

    fn step(&self, items: &mut VecDeque<u64>, op: &Op, output: Option<&Option<u64>>) -> bool {
        let correct = apply(items, *op);
        output.is_none_or(|output| *output == correct)
    }

    fn effect(&self, _: &Op) -> Effect {
        self.0
    }
}

fn in_sequence<I, O>(calls: impl IntoIterator<Item = (I, O)>) -> Vec<Call<I, O>> {
    let call = |(time, (input, output)): (u64, _)| Call {
        input,
        output: Some(output),
        start: 2 * time,
        end: 2 * time + 1,
    };
    (0..).zip(calls).map(call).collect()
}

fn violation<S: Clone + std::fmt::Debug>(checked: &Checked<S>) -> Violation<S> {
    let Checked::Violation(violation) = checked else { panic!("{checked:?}") };
    violation.clone()
}

/// 1,000 overlapping calls. The first pop after 900 that finds an item does not remove it; also returns that item.
fn racy(pop: Op, seed: u64) -> (Calls, u64) {
    let mut rng = Rng::with_seed(seed);
    let mut items = VecDeque::new();
    let mut duplicate = None;
    let mut calls = Vec::new();
    for number in 0..1_000 {
        let input = if items.len() < 8 && rng.bool() { Op::Push(number) } else { pop };
        let is_racy = number > 900 && duplicate.is_none() && input == pop && !items.is_empty();
        let output = if is_racy { apply(&mut items.clone(), input) } else { apply(&mut items, input) };
        if is_racy {
            duplicate = output;
        }
        let instant = 100 + 10 * number;
        calls.push(Call {
            input,
            output: Some(output),
            start: instant - rng.u64(..12),
            end: instant + rng.u64(..12),
        });
    }
    (calls, duplicate.expect("a late pop finds an item"))
}

#[test]
fn a_long_history_of_a_racy_stack_or_queue_is_reduced_to_the_two_pops() {
    for pop in [Op::PopBack, Op::PopFront] {
        let (calls, duplicate) = racy(pop, 1);
        let explanation = explain(&DEQUE, &calls);
        let Violation { proof, states, .. } = violation(explanation.checked());
        let pops = proof.iter().filter(|&&index| calls[index].output == Some(Some(duplicate)));
        assert_eq!(pops.count(), 2, "{explanation}");
        assert!(proof.len() <= 6 && !states.is_empty(), "{explanation}");
        assert!(explanation.to_string().contains(&format!("{pop:?} -> Some({duplicate})")));
    }
}

#[test]
fn a_push_that_was_lost_long_before_is_named() {
    let pairs = (1..100).flat_map(|item| [(Op::Push(item), None), (Op::PopBack, Some(item))]);
    let calls = in_sequence([(Op::Push(0), None)].into_iter().chain(pairs).chain([(Op::PopBack, None)]));
    assert_eq!(violation(&check(&DEQUE, &calls)).proof, [0, 199]);
}

#[test]
fn a_count_that_contradicts_all_calls_together_is_not_called_a_proof() {
    let calls = in_sequence(std::iter::repeat_n((Op::Push(0), None), 40).chain([(Op::Len, Some(39))]));
    let explanation = explain(&DEQUE, &calls);
    assert_eq!(explanation.evidence(), Some(Evidence::Stuck));
    let Violation { call, proof, states } = violation(explanation.checked());
    assert_eq!((call, proof.len()), (40, 6));
    assert_eq!(states, [VecDeque::from([0; 40])]);
    assert!(explanation.to_string().contains("No short proof was found"));

    let calls = in_sequence([(Op::Push(0), None), (Op::Len, Some(0))]);
    assert_eq!(explain(&DEQUE, &calls).evidence(), Some(Evidence::Proof));
}

#[test]
fn wrong_effects_are_found() {
    let calls = in_sequence([(Op::Push(1), None), (Op::Push(2), None), (Op::Len, Some(2))]);
    assert_eq!(check_effects(&DEQUE, &calls), Ok(()));
    assert_eq!(check_effects(&Deque(Effect::Always), &calls[..2]), Ok(()));
    for (claimed, call) in [(Effect::ReadOnly, 0), (Effect::Overwrite, 0), (Effect::Always, 2)] {
        let wrong = check_effects(&Deque(claimed), &calls).unwrap_err();
        assert_eq!((wrong.claimed, wrong.call), (claimed, call));
        assert_eq!(catch_unwind(|| check(&Deque(claimed), &calls)).is_err(), cfg!(debug_assertions));
    }
}

/// Named counters. Each call adds one or two to its counter, and returns the value before.
struct Counters;

impl NondeterministicModel for Counters {
    type Input = &'static str;
    type Output = u64;
    type State = u64;

    fn init(&self) -> Vec<u64> {
        vec![0]
    }

    fn step(&self, state: &u64, _: &&str, output: Option<&u64>) -> Vec<u64> {
        if output.is_none_or(|output| output == state) { vec![state + 1, state + 2] } else { Vec::new() }
    }

    fn partition(&self, name: &&str) -> Option<String> {
        Some((*name).to_owned())
    }

    fn describe_call(&self, name: &&str, _: Option<&u64>) -> Option<String> {
        Some(format!("bump {name}"))
    }

    fn describe_state(&self, state: &u64) -> Option<String> {
        Some(format!("<i>{state}"))
    }
}

#[test]
fn partitions_of_a_nondeterministic_model_are_checked_separately() {
    let mut calls = in_sequence([("b", 0), ("a", 0), ("b", 2), ("a", 1)]);
    assert_eq!(check(&PowerSet(Counters), &calls), Checked::Linearizable(vec![0, 1, 2, 3]));
    calls[2].output = Some(3);
    assert_eq!(violation(&check(&PowerSet(Counters), &calls)).call, 2);
}

#[test]
fn descriptions_stay_text_on_the_page() {
    let name = "\"><script>";
    for second in [1, 3] {
        let calls = in_sequence([(name, 0), (name, second)]);
        let html = explain(&PowerSet(Counters), &calls).html();
        assert!(html.contains("bump &quot;&gt;&lt;script&gt;") && html.contains("&lt;i&gt;"), "{html}");
        assert!(!html.contains("<script") && !html.contains("<i>"), "{html}");
    }
}

#[test]
fn calls_that_panic_or_are_dropped_have_unknown_outcomes() {
    let recorder = CallRecorder::new();
    assert_eq!(recorder.record("returns", || 1), 1);
    assert!(catch_unwind(|| recorder.record("panics", || panic!("in the call"))).is_err());
    let mut future = Box::pin(recorder.record_async("dropped", std::future::pending));
    assert!(future.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
    drop(future);
    recorder.start("refused").discard();
    let calls = recorder.calls();
    let outcomes: Vec<_> = calls.iter().map(|call| (call.input, call.output)).collect();
    assert_eq!(outcomes, [("returns", Some(1)), ("panics", None), ("dropped", None)]);
    assert!(calls[0].start < calls[0].end && calls[0].end < calls[1].start);
}
