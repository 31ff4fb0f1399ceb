//! The random histories pass through the reader and the choice of the checker, in every format.

use fastrand::Rng;
use histories::format::ReadOptions;
use histories::promise::{Consistency, Initial};
use histories::transactions::{Clock, Level, Status, judge};
use histories::{Limits, Linearizable, ModelName, Promise, Recording};
use serde_json::{Value, json};

use super::history::history;
use super::schedules::{Op, Respects, Txn, for_some_outcome, is_serializable, is_snapshot_isolated};
use super::{lists, registers};

/// A way to write an event, from its number, type, process and value.
type Format = fn(usize, &str, u32, &Value) -> String;

const FORMATS: [Format; 4] = [
    |_, kind, process, value| {
        format!("{{:type :{kind}, :process {process}, :f :txn, :value {}}}", edn(value))
    },
    |_, kind, process, value| json!({"value": value, "process": process, "type": kind}).to_string(),
    |_, kind, process, value| format!("{process}\t:{kind}\t:txn\t{}", edn(value)),
    |t, kind, process, value| {
        json!({"t": t, "type": kind, "process": process, "f": "txn", "key": "k", "value": value}).to_string()
    },
];

fn edn(value: &Value) -> String {
    value.to_string().replace("[\"", "[:").replace(['"', ','], " ").replace("null", "nil")
}

fn recording(txns: &[Txn], format: Format) -> Recording {
    let is_register = txns.iter().flat_map(|txn| &txn.ops).any(|op| matches!(op, Op::Write(..)));
    let value = |txn: &Txn, is_answer: bool| -> Value {
        let access = |op: &Op| match op {
            Op::Append(key, value) => json!(["append", key, value]),
            Op::Write(key, value) => json!(["w", key, value]),
            Op::Read(key, _) if !is_answer => json!(["r", key, null]),
            Op::Read(key, list) if is_register => json!(["r", key, list.first()]),
            Op::Read(key, list) => json!(["r", key, list]),
        };
        txn.ops.iter().map(access).collect()
    };
    let mut events = Vec::new();
    for txn in txns {
        let end = match txn.status {
            Status::Committed => "ok",
            Status::Aborted => "fail",
            Status::Unknown => "info",
        };
        events.push((txn.span.0, "invoke", txn.session, value(txn, false)));
        events.push((txn.span.1, end, txn.session, value(txn, txn.status == Status::Committed)));
    }
    events.sort_by_key(|(moment, ..)| *moment);
    let line = |(number, (_, kind, process, value)): (usize, &(u32, &str, u32, Value))| {
        format(number, kind, *process, value) + "\n"
    };
    let text: String = events.iter().enumerate().map(line).collect();
    histories::read_from(text.as_bytes(), "random", ReadOptions::default())
        .unwrap_or_else(|error| panic!("{error}\n{text}"))
}

fn is_valid(recording: &Recording, level: Level) -> Option<bool> {
    let promise = Promise {
        consistency: Some(Consistency::Isolation(level)),
        initial: Some(Initial::default()),
        ..Promise::default()
    };
    let limits = Limits::default();
    let judged = histories::judge::decide(recording, &promise, &limits).expect("these are transactions");
    if let Some(proof) = &judged.proof {
        assert_eq!(histories::verify(recording, proof, &limits), Ok(()));
    }
    [("valid", true), ("invalid", false)]
        .into_iter()
        .find(|(name, _)| judged.verdict.name() == *name)
        .map(|(_, is_valid)| is_valid)
}

/// Random histories in which something committed.
fn histories() -> impl Iterator<Item = (u64, Vec<Txn>)> {
    let count: u64 = std::env::var("HISTORIES").map_or(150, |count| count.parse().expect("a number"));
    let both =
        |seed| [lists::random, registers::random].map(|random| (seed, random(&mut Rng::with_seed(seed))));
    (0..count).flat_map(both).filter(|(_, txns)| txns.iter().any(|txn| txn.status == Status::Committed))
}

#[test]
#[ignore = "long"]
fn every_format_and_the_general_search_give_the_verdict_of_the_judge() {
    for (seed, txns) in histories() {
        let judgement = judge(&history(&txns, Clock::Time)).expect("values are unique");
        for (number, format) in FORMATS.into_iter().enumerate() {
            let recording = recording(&txns, format);
            for level in Level::ALL {
                let expected = Some(judgement.keeps(level));
                assert_eq!(
                    is_valid(&recording, level),
                    expected,
                    "seed {seed}, format {number}, {level}: {txns:?}"
                );
            }
        }
        let journal = recording(&txns, FORMATS[3]);
        let search = Linearizable::new(ModelName::MultiRegister);
        let report = search
            .judge(journal.history().expect("it has operations"), &Limits::default())
            .expect("the model fits");
        assert_eq!(
            report.verdict.name() == "valid",
            judgement.keeps(Level::StrictSerializable),
            "seed {seed}: {txns:?}"
        );
    }
}

#[test]
fn repeated_values_are_decided_as_by_trying_every_schedule() {
    for (seed, mut txns) in histories() {
        for op in txns.iter_mut().flat_map(|txn| &mut txn.ops) {
            match op {
                Op::Append(_, value) | Op::Write(_, value) => *value %= 2,
                Op::Read(_, values) => values.iter_mut().for_each(|value| *value %= 2),
            }
        }
        let recording = recording(&txns, FORMATS[0]);
        for (respects, serializable, snapshot) in [
            (Respects::Nothing, Level::Serializable, Level::SnapshotIsolation),
            (Respects::Time, Level::StrictSerializable, Level::StrongSnapshotIsolation),
        ] {
            let expected = for_some_outcome(&txns, |txns| is_serializable(txns, respects));
            assert_eq!(
                is_valid(&recording, serializable),
                Some(expected),
                "seed {seed}, {serializable}: {txns:?}"
            );
            let expected = for_some_outcome(&txns, |txns| is_snapshot_isolated(txns, respects));
            assert_eq!(is_valid(&recording, snapshot), Some(expected), "seed {seed}, {snapshot}: {txns:?}");
        }
    }
}
