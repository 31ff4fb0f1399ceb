//! What each rule says of small histories.

use std::time::Duration;

use histories::journal::Index;
use histories::{Function, Outcome};
use serde_json::{Value, json};

use super::*;
use crate::fixtures::{history, timeout};

const TOTAL: &str = "total = 'read'";
const SUM: &str = "sum = { added = 'add', read = 'read' }";
const KEEPS: &str = "keeps = { added = 'add', read = 'read' }";

/// What a workload with `rule` says of operations that follow each other: name, argument, answer.
fn judge(rule: &str, operations: &[(&str, Value, Value)]) -> Verdict {
    let directory = tempfile::tempdir().expect("there is room for temporary files");
    let path = directory.path().join("w.toml");
    let header = if rule.is_empty() { "" } else { "[[rules]]" };
    std::fs::write(
        &path,
        format!("[operations.read]\n[operations.add]\noptional = true\n{header}\n{rule}\n"),
    )
    .unwrap();
    let row = |(at, (f, argument, answer)): (u64, _)| {
        ([at * 2, at * 2 + 1], 0, Function::Txn, f, argument, Outcome::Ok(answer))
    };
    let history = history((0_u64..).zip(operations.iter().cloned()).map(row));
    Rules(CustomWorkload::load(&path).expect("it is a workload")).judge(&history, &Limits::default())
}

fn read(answer: Value) -> (&'static str, Value, Value) {
    ("read", Value::Null, answer)
}

fn add(number: i64) -> (&'static str, Value, Value) {
    ("add", json!(number), Value::Null)
}

fn is_invalid(verdict: &Verdict, names: &str) -> bool {
    matches!(verdict, Verdict::Invalid(anomalies) if anomalies[0].sentence.contains(names))
}

#[test]
fn each_rule_holds_or_is_broken_by_an_answer() {
    let totals = [read(json!({"a": 3, "b": 4})), read(json!({"a": 2, "b": 5}))];
    assert_eq!(judge(TOTAL, &totals), Verdict::Valid);
    assert!(is_invalid(&judge(TOTAL, &[json!([3, 4]), json!([3, 3])].map(read)), "which is 6 in all"));

    let grown = [1, 1, 2].map(Value::from).map(read);
    assert_eq!(judge("grows = 'read'", &grown), Verdict::Valid);
    assert!(is_invalid(&judge("unique = 'read'", &grown), "both returned 1"));
    assert!(is_invalid(&judge("grows = 'read'", &[json!(2), json!(1)].map(read)), "returned 1 although"));

    assert_eq!(judge(KEEPS, &[add(1), read(json!([1])), add(2), read(json!([2, 1]))]), Verdict::Valid);
    assert_eq!(judge(KEEPS, &[add(1), read(json!(["1"]))]), Verdict::Valid);
    assert!(is_invalid(&judge(KEEPS, &[add(1), add(2), read(json!([2]))]), "lacks 1 of 2 acknowledged"));

    assert_eq!(judge(SUM, &[add(2), read(json!(1)), add(-3), read(json!("-1"))]), Verdict::Valid);
    assert!(is_invalid(&judge(SUM, &[add(2), add(3), read(json!(3))]), "returned 3 instead of 5"));

    let echo = "echoes = 'read'";
    assert_eq!(judge(echo, &[("read", json!({"a": 1}), json!({"a": 1}))]), Verdict::Valid);
    assert!(is_invalid(&judge(echo, &[("read", json!(1), json!(2))]), "returned 2 instead of 1"));
}

#[test]
fn an_addition_of_unknown_outcome_may_be_in_the_sum() {
    let row = |at, f, argument, outcome| ([at, at + 5], at, Function::Txn, f, argument, outcome);
    let reads =
        [(20, 7), (30, 2), (40, 8)].map(|(at, sum)| row(at, "read", Value::Null, Outcome::Ok(json!(sum))));
    let additions = [row(0, "add", json!(2), Outcome::Ok(Value::Null)), row(10, "add", json!(5), timeout())];
    let history = history(additions.into_iter().chain(reads));
    let reads = answered(&history, "read");
    let Verdict::Invalid(found) = sum::check(&history, "add", &reads, &reads).verdict("sum") else {
        panic!("one read is wrong")
    };
    assert!(found.len() == 1 && found[0].sentence.contains("returned 8 instead of 2 to 7"), "{found:?}");
}

#[test]
fn a_read_may_lag_until_the_system_has_had_the_time_to_settle() {
    let row = |(at, f)| ([at, at + 1], 0, Function::Txn, f, json!(7), Outcome::Ok(json!([])));
    let history = history([(0, "add"), (10, "read"), (110, "read"), (120, "read")].map(row));
    let reads = answered(&history, "read");
    let reads = |ms| settled(&history, &reads, &answered(&history, "add"), Duration::from_millis(ms)).len();
    assert_eq!([0, 100, 101].map(reads), [3, 2, 0]);
}

#[test]
fn money_is_counted_in_every_spelling() {
    let judge = |answers: [Value; 2]| judge(TOTAL, &answers.map(read));
    assert_eq!(judge([json!({"a": 0.1, "b": 0.2}), json!({"a": 0.3})]), Verdict::Valid);
    assert!(is_invalid(&judge([json!([1.5, 2.5]), json!([1.5, 2.25])]), "which is 3.75 in all"));
    assert!(is_invalid(&judge([json!(["10", "20"]), json!(["10", "19"])]), "which is 29 in all"));
    let cents = [json!(["20000000000.00", "7.25"]), json!(["20000000000.01", "7.25"])];
    assert!(is_invalid(&judge(cents), "which is 20000000007.26 in all"));
    assert!(is_invalid(&judge([json!([10, 20]), json!([])]), "which is 0 in all"));
}

#[test]
fn a_rule_about_which_no_answer_says_anything_is_not_kept() {
    let check = |rule: &str, operations: &[(&str, Value, Value)], reason: &str| {
        let verdict = judge(rule, operations);
        assert!(matches!(&verdict, Verdict::Unknown(said) if said.contains(reason)), "{verdict:?}");
    };
    let silent = [Value::Null, json!("done")].map(read);
    check(TOTAL, &silent, "not exercised: two answers of `read` with numbers, for the rule `total`");
    check("", &silent, "has no [[rules]]");
    check("grows = 'read'", &silent[..1], "two numbers from `read`");
    check("unique = 'read'", &silent, "two values from `read`");
    check(KEEPS, &silent[..1], "an acknowledged `add`");
    check(KEEPS, &[read(json!([])), add(1)], "an answer of `read` after the last `add`");
    check(SUM, &[add(0), read(json!(0))], "an answer of `read` other than 0");
}

#[test]
fn a_value_that_a_rule_cannot_read_makes_the_verdict_unknown() {
    let check = |rule: &str, answers: [Value; 3], reason: &str| {
        let operations: Vec<_> = [add(1)].into_iter().chain(answers.map(read)).collect();
        let verdict = judge(rule, &operations);
        assert!(matches!(&verdict, Verdict::Unknown(said) if said.contains(reason)), "{verdict:?}");
    };
    for amount in ["1,050.00", "$1050", "1050 EUR", "1 050", "1050,5", "NaN", "1e999999"] {
        check(
            TOTAL,
            [json!([990, 60]), json!([amount, 0]), json!([1, 1049])],
            "which is not a plain decimal",
        );
    }
    let moved = [json!(["1,000", "1,000", 0]), json!(["1,000", 999, 1]), json!(["1,000", 998, 2])];
    check(TOTAL, moved, "which is not a plain decimal");
    check("grows = 'read'", [json!(1), json!("1,000"), json!(2)], "\"1,000\", which is not a number");
    check(KEEPS, [json!([1]), json!("1"), json!([1])], "which is not a list");
    check(SUM, [json!(1), json!([1]), json!(1)], "[1], which is not a number");
}

#[test]
fn names_beside_the_balances_are_no_amounts() {
    let rows = [json!([["account-1", 3], ["ann", 4]]), json!([["ann", 5], ["account-1", 2], ["bob", 0]])];
    assert_eq!(judge(TOTAL, &rows.map(read)), Verdict::Valid);
}

#[test]
fn values_that_nobody_sent_are_phantoms() {
    assert!(is_invalid(&judge(KEEPS, &[add(1), read(json!([1, 2]))]), "lists 2, which nobody had sent"));
    let early = [read(json!([1])), add(1), read(json!([1]))];
    assert!(is_invalid(&judge(KEEPS, &early), "lists 1, which nobody had sent"));
    let early = [add(1), read(json!(3)), add(2), read(json!(3))];
    assert!(is_invalid(&judge(SUM, &early), "returned 3, but the additions until then allow only 0 to 1"));
}

#[test]
fn null_is_a_value_unless_the_operation_is_nullable() {
    let ids = [json!(1), json!(2), Value::Null, Value::Null].map(read);
    assert!(is_invalid(&judge("unique = 'read'", &ids), "both returned null"));
    let ids = ids.map(|(_, argument, id)| ("take", argument, id));
    assert_eq!(judge("unique = 'take'\n[operations.take]\nnullable = true", &ids), Verdict::Valid);
}

#[test]
fn a_lost_value_is_dated_when_it_was_added() {
    let Verdict::Invalid(found) = judge(KEEPS, &[add(1), add(2), add(3), read(json!([1, 3]))]) else {
        panic!("2 is lost")
    };
    assert_eq!(found[0].at_ns, Some(3 * crate::fixtures::MS));
}

#[test]
fn a_program_judges_and_a_broken_one_decides_nothing() {
    let operations = [("read", json!(7), json!([1, 2]))];
    let judge = |command: &str| judge(&format!("program = '''{command}'''"), &operations);
    assert_eq!(judge("grep -q '\"answer\":\\[1,2\\]' && echo '{\"valid\": true}'"), Verdict::Valid);
    let message = judge("echo '{\"valid\": false, \"because\": \"it rains\", \"operations\": [0]}'");
    assert!(is_invalid(&message, "it rains"), "{message:?}");
    let undecided = judge("echo '{\"valid\": \"unknown\", \"because\": \"too few\"}'");
    assert_eq!(undecided, Verdict::Unknown("too few".to_owned()));
    let nonsense = "echo '{\"valid\": false, \"operations\": [7]}'";
    for wrong in ["exit 1", "echo yes", "echo [true]", "true", nonsense] {
        assert!(matches!(judge(wrong), Verdict::Unknown(_)), "{wrong}");
    }
}

#[test]
fn a_model_judges_each_key_and_names_the_operations() {
    let add = ("add", json!({"key": "a", "value": 7}), json!("OK"));
    let check =
        |key: &str, answer| judge("model = \"set\"", &[add.clone(), ("read", json!({"key": key}), answer)]);
    assert_eq!([check("a", json!([7])), check("a", json!(["7.0"]))], [Verdict::Valid, Verdict::Valid]);
    assert_eq!(check("b", json!([])), Verdict::Valid);
    let Verdict::Invalid(anomalies) = check("a", json!([])) else { panic!("7 is lost") };
    assert!([0, 2].iter().all(|event| anomalies[0].ops.contains(&Index(*event))), "{anomalies:?}");
}

#[test]
fn a_model_needs_a_write_that_was_read_back() {
    let gaps = |answer: Value| {
        let write = ([0, 1], 0, Function::Txn, "write", json!(7), Outcome::Ok(Value::Null));
        let read = ([0, 1], 1, Function::Txn, "read", Value::Null, Outcome::Ok(answer));
        model::gaps(histories::ModelName::Register, &history([write, read]))
    };
    assert_eq!(gaps(json!(7)), []);
    assert_eq!(gaps(Value::Null), [Gap::essential("a write that was read back".to_owned())]);
}

#[test]
fn the_judge_of_logs_finds_lost_and_repeated_messages() {
    let rule = "kafka = {}\n[operations.poll]";
    let send = |message: u64, offset: u64| ("send", json!({"log": "a", "message": message}), json!(offset));
    let check =
        |polled| judge(rule, &[send(7, 0), send(8, 1), ("poll", json!({"log": "a", "from": 0}), polled)]);
    assert_eq!(check(json!([[0, 7]])), Verdict::Valid);
    assert!(is_invalid(&check(json!([])), "unseen: the send of process 0 at 0.000 s added message 7"));
    assert!(is_invalid(
        &check(json!([[1, 8]])),
        "lost-write: the send of process 0 at 0.000 s added message 7"
    ));
    assert!(is_invalid(&check(json!([[0, 7], [1, 8], [2, 8]])), "message 8 at offset 1, but"));
}

#[test]
fn the_judge_of_consumers_finds_gaps_strangers_and_offsets_that_nobody_committed() {
    let rule = "kafka = {}\n[operations.poll]";
    let send = |message: u64, offset: u64| ("send", json!({"key": "0", "msg": message}), json!(offset));
    let commit = ("commit_offsets", json!({"offsets": {"0": 0}}), Value::Null);
    let first = ("poll", json!({"offsets": {"0": 0}}), json!({"0": [[0, 7]]}));
    let check = |last| {
        judge(rule, &[send(7, 0), send(8, 2), send(9, 3), commit.clone(), first.clone(), last, send(10, 4)])
    };
    let poll = |entries| check(("poll", json!({"offsets": {"0": 1}}), json!({"0": entries})));
    let list = |offset| check(("list_committed_offsets", json!({"keys": ["0"]}), json!({"0": offset})));
    assert_eq!([poll(json!([[2, 8]])), poll(json!([])), list(2)], [const { Verdict::Valid }; 3]);
    assert!(is_invalid(&poll(json!([[3, 9]])), "added message 8 to log 0 at offset 2"));
    assert!(is_invalid(
        &poll(json!([[0, 7]])),
        "returned offset 0 of log 0 first when it asked for those from 1"
    ));
    assert!(is_invalid(&poll(json!([[2, 9]])), "inconsistent-offsets: in log 0"));
    assert!(is_invalid(&poll(json!([[1, 5]])), "message 5 from log 0, but nobody sent it"));
    assert!(is_invalid(&list(3), "at offset 2, which nobody had committed"));
}
