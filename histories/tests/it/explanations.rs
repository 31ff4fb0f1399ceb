//! Tests short proofs, partitions, nondeterministic models, effects and the recorder.

use std::collections::VecDeque;
use std::panic::catch_unwind;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Waker};

use fastrand::Rng;
use histories::{
    Call, CallRecorder, Checked, Effect, Evidence, Limits, Model, NondeterministicModel, PowerSet, Violation,
    check, check_effects, explain, explain_sequential, explain_within,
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

/// Stores a number, and returns the one before.
struct Swaps;

impl Model for Swaps {
    type Input = u64;
    type Output = u64;
    type State = u64;

    fn init(&self) -> u64 {
        0
    }

    fn step(&self, held: &mut u64, new: &u64, answer: Option<&u64>) -> bool {
        let old = std::mem::replace(held, *new);
        answer.is_none_or(|answer| *answer == old)
    }
}

#[test]
fn unanswered_calls_that_overwrite_each_other_are_not_tried_in_every_combination() {
    let unanswered = (1..=40).map(|number| Call { input: number, output: None, start: number, end: number });
    // They took effect late, and the last one first.
    let answered = (1..=40).map(|number| {
        let start = 100 + 2 * number;
        Call { input: start, output: Some(41 - number), start, end: start + 1 }
    });
    let calls: Vec<_> = unanswered.chain(answered).collect();
    let looks = AtomicUsize::new(0);
    let limits = Limits { may_go_on: &|| looks.fetch_add(1, Ordering::Relaxed) < 100, ..Limits::default() };
    assert!(matches!(explain_within(&Swaps, &calls, &limits).checked(), Checked::Linearizable(_)));
}

#[test]
#[ignore = "long"]
fn a_long_history_of_a_racy_stack_or_queue_is_reduced_to_a_push_and_two_pops() {
    for pop in [Op::PopBack, Op::PopFront] {
        let (calls, duplicate) = racy(pop, 1);
        let explanation = explain(&DEQUE, &calls);
        let Violation { proof, .. } = violation(explanation.checked());
        let pops = proof.iter().filter(|&&index| calls[index].output == Some(Some(duplicate)));
        assert_eq!(pops.count(), 2, "{explanation}");
        assert_eq!((proof.len(), calls[proof[0]].input), (3, Op::Push(duplicate)), "{explanation}");
        assert_eq!((explanation.evidence(), explanation.start()), (Some(Evidence::Example), None));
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
    assert_eq!(explanation.evidence(), Some(Evidence::Example));
    let Violation { call, proof, states } = violation(explanation.checked());
    assert_eq!((call, proof), (40, vec![39, 40]));
    assert_eq!(states, [VecDeque::from([0; 40])]);
    assert_eq!(explanation.start(), Some(&VecDeque::from([0; 39])));
    assert!(explanation.to_string().contains("Reduced example: by themselves, from the state [0, 0,"));

    let pairs = (0..40).flat_map(|item| [(Op::Push(item), None), (Op::PopBack, Some(item))]);
    let calls = in_sequence(pairs.chain([(Op::Len, Some(3))]));
    let explanation = explain(&DEQUE, &calls);
    assert_eq!(explanation.evidence(), Some(Evidence::Stuck));
    assert_eq!(
        violation(explanation.checked()),
        Violation { call: 80, proof: vec![80], states: vec![VecDeque::new()] }
    );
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

/// A deque without `Len`, whose items are independent.
struct Collection;

impl Model for Collection {
    type Input = Op;
    type Output = Option<u64>;
    type State = VecDeque<u64>;

    fn init(&self) -> VecDeque<u64> {
        VecDeque::new()
    }

    fn step(&self, items: &mut VecDeque<u64>, op: &Op, output: Option<&Option<u64>>) -> bool {
        DEQUE.step(items, op, output)
    }

    fn item(&self, op: &Op, output: Option<&Option<u64>>) -> Option<u64> {
        if let Op::Push(item) = op { Some(*item) } else { *output? }
    }
}

/// What goes wrong once, late in a history.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Race {
    DuplicatePop,
    /// A pop also removes the next two items, as after an ABA race.
    LostItems,
}

/// Calls of about six threads on a collection that holds dozens of items, and in the end none.
fn crowded(pop: Op, race: Option<Race>, seed: u64) -> Calls {
    let mut rng = Rng::with_seed(seed);
    let mut items = VecDeque::new();
    let mut race = race;
    let mut calls = Vec::new();
    for number in 0..1_000 {
        let is_push = number < 60 || number < 850 && rng.bool();
        let input = if is_push { Op::Push(number) } else { pop };
        let before = items.clone();
        let output = apply(&mut items, input);
        if number > 700 && input == pop && items.len() > 2 {
            match race.take() {
                Some(Race::DuplicatePop) => items = before,
                Some(Race::LostItems) => drop([apply(&mut items, pop), apply(&mut items, pop)]),
                None => {}
            }
        }
        let instant = 100 + 10 * number;
        let start = instant - rng.u64(..60);
        calls.push(Call { input, output: Some(output), start, end: instant + rng.u64(..60) });
    }
    calls
}

#[test]
#[ignore = "long"]
fn a_correct_stack_or_queue_with_many_orders_of_its_items_is_linearizable() {
    for pop in [Op::PopBack, Op::PopFront] {
        for seed in 0..skipped::by_size(1, 30) {
            let calls = crowded(pop, None, seed);
            let explanation = explain(&DEQUE, &calls);
            assert!(explanation.is_linearizable(), "{pop:?} {seed}: {explanation}");
        }
    }
}

#[test]
#[ignore = "long"]
fn independent_items_decide_a_violation_among_many_orders() {
    for (pop, usual) in [(Op::PopBack, Race::DuplicatePop), (Op::PopFront, Race::LostItems)] {
        for race in skipped::by_size(vec![usual], vec![Race::DuplicatePop, Race::LostItems]) {
            let calls = crowded(pop, Some(race), 1);
            let explanation = explain(&Collection, &calls);
            let Violation { call, proof, .. } = violation(explanation.checked());
            assert!(proof.len() <= 4, "{explanation}");
            let pops = proof.iter().filter(|&&index| calls[index].output == calls[call].output);
            assert_eq!(pops.count() == 2, race == Race::DuplicatePop, "{explanation}");
        }
    }
}

#[test]
#[ignore = "long"]
fn without_independent_items_such_a_violation_is_only_likely() {
    let calls = crowded(Op::PopFront, Some(Race::DuplicatePop), 1);
    let limits = Limits { memory_bytes_max: 60 << 20, ..Limits::default() };
    let explanation = explain_within(&DEQUE, &calls, &limits);
    assert!(matches!(explanation.checked(), Checked::Unknown(_)), "{explanation}");
    for text in [explanation.to_string(), explanation.summary(), explanation.html()] {
        assert!(text.contains("A likely violation") && text.contains("Push("), "{text}");
    }
}

/// Registers that are read and written.
struct Registers;

/// A key, and the value to write.
type Access = (u8, Option<u64>);

impl Model for Registers {
    type Input = Access;
    type Output = u64;
    type State = [u64; 4];

    fn init(&self) -> [u64; 4] {
        [0; 4]
    }

    fn step(&self, values: &mut [u64; 4], &(key, write): &Access, output: Option<&u64>) -> bool {
        let value = &mut values[usize::from(key)];
        *value = write.unwrap_or(*value);
        output.is_none_or(|output| output == value)
    }
}

#[test]
#[ignore = "long"]
fn a_stale_read_is_shown_with_the_two_writes() {
    let writes = (1..300).map(|value| (((value % 4) as u8, Some(value)), value));
    let calls = in_sequence(writes.chain([((1, None), 293)]));
    let explanation = explain(&Registers, &calls);
    assert_eq!(violation(explanation.checked()).proof, [292, 296, 299], "{explanation}");
    assert_eq!(explanation.start(), None);
}

/// A log that is appended to and read, with what it claims about the reads that a state still allows.
struct Log(fn(&[u64], &[u64]) -> bool);

impl Model for Log {
    type Input = Option<u64>;
    type Output = Vec<u64>;
    type State = Vec<u64>;

    fn init(&self) -> Vec<u64> {
        Vec::new()
    }

    fn step(&self, entries: &mut Vec<u64>, append: &Option<u64>, output: Option<&Vec<u64>>) -> bool {
        entries.extend(append);
        append.is_some() || output.is_none_or(|output| output == entries)
    }

    fn can_still_return(&self, entries: &Vec<u64>, append: &Option<u64>, output: &Vec<u64>) -> bool {
        append.is_some() || self.0(entries, output)
    }
}

#[test]
fn a_log_with_many_unanswered_appends_is_decided_if_states_rule_out_reads() {
    let mut rng = Rng::with_seed(1);
    let mut read: Vec<u64> = (0..100).filter(|entry| entry % 3 != 1).collect();
    rng.shuffle(&mut read);
    read.push(100);
    let appends = (0..=100).map(|entry| (Some(entry), Vec::new()));
    let mut calls = in_sequence(appends.chain([(None, read)]));
    for call in &mut calls[..100] {
        call.output = None;
    }
    let log = Log(|entries, read| read.starts_with(entries));
    assert!(explain(&log, &calls).is_linearizable());
    assert!(explain_sequential(&log, &calls, &[0; 102]).has_order());

    let wrong = Log(|entries, read| entries.len() != 1 && read.starts_with(entries) || entries.len() == 3);
    assert_eq!(catch_unwind(|| check(&wrong, &calls[97..])).is_err(), cfg!(debug_assertions));

    calls[101].output.as_mut().expect("the read is answered").pop();
    let explanation = explain(&log, &calls);
    assert_eq!(violation(explanation.checked()).proof, [100, 101]);
    assert_eq!(explanation.evidence(), Some(Evidence::Proof));
}

#[test]
fn ruling_out_reads_changes_no_verdict() {
    let mut valid = 0;
    let histories = skipped::by_size(100, 10_000);
    for seed in 0..histories {
        let mut rng = Rng::with_seed(seed);
        let mut entries = Vec::new();
        let call = |number: u64| {
            let input = rng.bool().then_some(number);
            entries.extend(input);
            let mut output = if input.is_some() { Vec::new() } else { entries.clone() };
            if rng.u8(..3) == 0 {
                rng.shuffle(&mut output);
                output.truncate(rng.usize(..4));
            }
            let instant = 100 + 10 * number;
            let output = (rng.u8(..5) > 0).then_some(output);
            Call { input, output, start: instant - rng.u64(..30), end: instant + rng.u64(..30) }
        };
        let calls: Vec<_> = (0..8).map(call).collect();
        let clients: Vec<u64> = (0..8).map(|number| number % 3).collect();
        let verdicts = |log: Log| {
            [explain(&log, &calls).has_order(), explain_sequential(&log, &calls, &clients).has_order()]
        };
        let expected = verdicts(Log(|_, _| true));
        assert_eq!(verdicts(Log(|entries, read| read.starts_with(entries))), expected, "seed {seed}");
        valid += u64::from(expected[0]);
    }
    assert!((histories / 5..histories * 9 / 10).contains(&valid), "{valid} of {histories} are linearizable");
}
