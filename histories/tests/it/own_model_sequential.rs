//! Tests `explain_sequential`, compared with a search through all interleavings.

use fastrand::Rng;
use histories::{Call, Checked, Effect, Evidence, Model, explain, explain_sequential};

#[derive(Debug, Clone, Copy, PartialEq)]
enum Op {
    Read,
    Write(u64),
    /// Returns the sum. A history with these is not only read and overwritten.
    Add(u64),
}

#[derive(Debug, Clone, Copy, PartialEq)]
struct Access {
    key: usize,
    op: Op,
}

/// A register for each key.
#[derive(Debug, Clone, Copy)]
enum Registers {
    Plain,
    WithEffects,
}

type Calls = Vec<Call<Access, u64>>;

const fn apply(value: &mut u64, op: Op) -> u64 {
    match op {
        Op::Read => {}
        Op::Write(new) => *value = new,
        Op::Add(amount) => *value += amount,
    }
    *value
}

impl Model for Registers {
    type Input = Access;
    type Output = u64;
    type State = u64;

    fn init(&self) -> u64 {
        0
    }

    fn step(&self, value: &mut u64, access: &Access, output: Option<&u64>) -> bool {
        let correct = apply(value, access.op);
        output.is_none_or(|output| *output == correct)
    }

    fn effect(&self, access: &Access) -> Effect {
        match (self, access.op) {
            (Self::Plain, _) | (_, Op::Add(_)) => Effect::Conditional,
            (Self::WithEffects, Op::Read) => Effect::ReadOnly,
            (Self::WithEffects, Op::Write(_)) => Effect::Overwrite,
        }
    }

    fn partition(&self, access: &Access) -> Option<String> {
        Some(access.key.to_string())
    }
}

/// The calls of three clients on two keys. Each client reads from a copy that lags, and has its own writes.
fn lagging(rng: &mut Rng, count: u64, mut draw: impl FnMut(&mut Rng, u64) -> Op) -> (Calls, Vec<u64>) {
    let mut versions = vec![[0; 2]];
    let mut seen = [0; 3];
    let call = |number: u64| {
        let client = rng.usize(..3);
        let input = Access { key: rng.usize(..2), op: draw(rng, number + 1) };
        if input.op == Op::Read {
            seen[client] = rng.usize(seen[client]..versions.len());
        } else {
            let mut next = versions[versions.len() - 1];
            apply(&mut next[input.key], input.op);
            seen[client] = versions.len();
            versions.push(next);
        }
        let output = (rng.u8(..10) > 0).then_some(versions[seen[client]][input.key]);
        (Call { input, output, start: 10 * number, end: 10 * number + rng.u64(..30) }, client as u64)
    };
    (0..count).map(call).unzip()
}

/// Whether `index` may follow `order`, and the model accepts it there.
fn can_follow(calls: &Calls, clients: &[u64], order: &[usize], index: usize) -> bool {
    let is_awaited = |earlier: usize| {
        clients[earlier] == clients[index] && calls[earlier].output.is_some() && !order.contains(&earlier)
    };
    let mut values = [0; 2];
    let is_accepted =
        order.iter().chain([&index]).map(|&index| &calls[index]).all(|call| {
            Registers::Plain.step(&mut values[call.input.key], &call.input, call.output.as_ref())
        });
    is_accepted && !order.contains(&index) && !(0..index).any(is_awaited)
}

fn is_complete(calls: &Calls, order: &[usize]) -> bool {
    (0..calls.len()).all(|index| calls[index].output.is_none() || order.contains(&index))
}

fn can_complete(calls: &Calls, clients: &[u64], order: &[usize]) -> bool {
    is_complete(calls, order)
        || (0..calls.len()).any(|index| {
            can_follow(calls, clients, order, index)
                && can_complete(calls, clients, &[order, &[index]].concat())
        })
}

#[test]
fn the_verdict_is_that_of_trying_every_interleaving() {
    let histories = skipped::by_size(1_000, 30_000);
    let mut valid = 0;
    for seed in 0..histories {
        let mut rng = Rng::with_seed(seed);
        let (mut calls, clients) = lagging(&mut rng, 8, |rng, _| match rng.u8(..5) {
            0 if seed % 2 == 0 => Op::Add(1),
            0..=2 => Op::Write(rng.u64(..4)),
            _ => Op::Read,
        });
        for call in calls.iter_mut().filter(|call| call.input.op == Op::Read) {
            if rng.bool() {
                call.output = Some(rng.u64(..4));
            }
        }
        let expected = can_complete(&calls, &clients, &[]);
        valid += u64::from(expected);
        for model in [Registers::Plain, Registers::WithEffects] {
            let explanation = explain_sequential(&model, &calls, &clients);
            let is_right = match explanation.checked() {
                Checked::Linearizable(order) => {
                    is_complete(&calls, order)
                        && (0..order.len()).all(|at| can_follow(&calls, &clients, &order[..at], order[at]))
                }
                Checked::Violation(_) => !expected,
                Checked::Unknown(_) => false,
            };
            assert!(is_right, "seed {seed}, {model:?}: {explanation}\n{calls:?}\n{clients:?}");
        }
    }
    assert!((histories / 4..histories * 3 / 4).contains(&valid), "{valid} of {histories} are consistent");
}

#[test]
fn each_register_may_have_an_order_while_all_together_have_none() {
    let call = |(key, op, output)| Call { input: Access { key, op }, output: Some(output), start: 0, end: 0 };
    let calls = [(0, Op::Write(1), 1), (1, Op::Read, 0), (1, Op::Write(1), 1), (0, Op::Read, 0)].map(call);
    let explanation = explain_sequential(&Registers::WithEffects, &calls, &[7, 7, 8, 8]);
    assert_eq!(explanation.evidence(), Some(Evidence::LongestOrder), "{explanation}");
    assert!(explanation.to_string().contains("Read } -> 0 by client"), "{explanation}");
}

#[test]
#[ignore = "long"]
fn a_long_history_may_have_stale_reads_but_no_client_may_go_back() {
    let model = Registers::WithEffects;
    let draw = |rng: &mut Rng, unique| if rng.bool() { Op::Write(unique) } else { Op::Read };
    let (mut calls, mut clients) = lagging(&mut Rng::with_seed(1), 1_000, draw);
    assert!(matches!(explain(&model, &calls).checked(), Checked::Violation(_)));
    let explanation = explain_sequential(&model, &calls, &clients);
    assert_eq!(explanation.to_string(), "Sequentially consistent: an order explains all 1000 calls.");

    let last = [(Op::Write(2_000), 2_000), (Op::Write(2_001), 2_001), (Op::Read, 2_000)];
    for (start, (op, output)) in (20_000..).zip(last) {
        calls.push(Call { input: Access { key: 0, op }, output: Some(output), start, end: start });
        clients.push(0);
    }
    let explanation = explain_sequential(&model, &calls, &clients);
    assert_eq!(explanation.evidence(), Some(Evidence::Proof), "{explanation}");
    assert!(
        matches!(explanation.checked(), Checked::Violation(violation) if violation.proof == [1_000, 1_001, 1_002])
    );
    assert!(explanation.to_string().contains("Read } -> 2000 by client 0"), "{explanation}");
}
