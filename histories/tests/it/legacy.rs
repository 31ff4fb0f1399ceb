//! What earlier versions of the crate offered still works.
#![expect(deprecated, reason = "these are the deprecated items")]

use std::path::Path;

use histories::check::check_file;
use histories::checker::executor::{Alone, Executor};
use histories::checker::linearizable::judge_model;
use histories::format::Format;
use histories::history::{Defect, Ending, Time};
use histories::model::{Mismatch, Model, Reading};
use histories::values::{Datum, Values};
use histories::verify::verify_model;
use histories::{AnomalyKind, Function, History, Limits, ModelName, Operation, Outcome, Verdict};
use serde_json::json;

/// A register that keeps the greatest number that was written.
struct Greatest;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Call {
    Write(i64),
    Read(i64),
}

impl Model for Greatest {
    type State = i64;
    type Op = Call;

    fn read(&mut self, operation: &Operation, values: &Values) -> Result<Reading<Call>, Mismatch> {
        let number = |datum| match datum {
            Datum::One(symbol) => values.int(symbol).expect("all values are numbers"),
            Datum::Many(_) => panic!("no value is a list"),
        };
        Ok(match (operation.f, operation.ending) {
            (Function::Write, Ending::Ok(_)) => Reading::Must(Call::Write(number(operation.value))),
            (Function::Write, _) => Reading::May(Call::Write(number(operation.value))),
            (Function::Read, Ending::Ok(answer)) => Reading::Must(Call::Read(number(answer))),
            (Function::Read, _) => Reading::Nothing,
            _ => return Err(Mismatch::new("greatest", operation, "has only reads and writes")),
        })
    }

    fn init(&self) -> i64 {
        0
    }

    fn step(&mut self, state: i64, call: Call) -> Option<i64> {
        match call {
            Call::Write(number) => Some(state.max(number)),
            Call::Read(number) => (state == number).then_some(state),
        }
    }
}

/// Two writes at the same time, and then a read.
fn history(read: i64) -> Result<History, Defect> {
    let mut builder = History::builder();
    builder.invoke_with(Time(1), 0, Function::Write, "k", json!(7))?;
    builder.invoke_with(Time(2), 1, Function::Write, "k", json!(5))?;
    builder.complete_with(Time(3), 0, Outcome::Ok(json!(7)))?;
    builder.complete_with(Time(4), 1, Outcome::Ok(json!(5)))?;
    builder.invoke_with(Time(5), 0, Function::Read, "k", json!(null))?;
    builder.complete_with(Time(6), 0, Outcome::Ok(json!(read)))?;
    Ok(builder.finish())
}

#[test]
fn a_model_of_an_earlier_version_is_checked_and_verified() {
    let right = history(7).expect("it is well formed");
    let report = judge_model(&right, || Greatest, &Limits::patient()).expect("it supports all operations");
    assert_eq!(report.verdict, Verdict::Valid);
    assert_eq!(verify_model(&right, || Greatest, &report.certificates), Ok(()));
    let wrong = history(5).expect("it is well formed");
    assert!(verify_model(&wrong, || Greatest, &report.certificates).is_err());
    let report = judge_model(&wrong, || Greatest, &Limits::patient()).expect("it supports all operations");
    assert!(matches!(report.verdict, Verdict::Invalid(_)), "{report:?}");
}

#[test]
fn a_file_is_checked_in_one_call() {
    let path = Path::new("testdata/stale-read.jsonl");
    let limits = Limits { executor: &Alone, ..Limits::patient() };
    let judged = check_file(path, ModelName::Register, Format::Auto, &limits).expect("it is well formed");
    assert_eq!(judged.report.verdict.name(), "invalid");
    assert_eq!((judged.keys, Alone.workers(), AnomalyKind::TwoHolders.name()), (1, 1, "mutual-exclusion"));
}
