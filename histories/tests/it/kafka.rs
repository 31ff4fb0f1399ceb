//! Kafka-style logs: a case for each anomaly and for each exemption.

mod broker;
mod watches;

use std::time::Duration;

use histories::format::{ReadOptions, Vocabulary};
use histories::history::Time;
use histories::journal::Index;
use histories::kafka::{self, Extent, Judgement, Options, Phenomenon};
use histories::read_from;
use histories::{Function, History, Limits, Outcome, Verdict};
use serde_json::{Value, json};

const SECOND: u64 = 1_000_000_000;

/// An operation that takes one second.
#[derive(Clone)]
struct Op {
    process: u64,
    name: &'static str,
    argument: Value,
    outcome: Outcome,
    /// Whether it is called before the previous one ends.
    overlaps: bool,
    pause_s: u64,
}

impl Op {
    fn new(process: u64, name: &'static str, argument: Value, result: Value) -> Self {
        Self { process, name, argument, outcome: Outcome::Ok(result), overlaps: false, pause_s: 0 }
    }

    fn failed(self) -> Self {
        let Outcome::Ok(result) = self.outcome else { panic!("it has succeeded so far") };
        Self { outcome: Outcome::Fail { error: "aborted".to_owned(), saw: Some(result) }, ..self }
    }

    fn unknown(self) -> Self {
        Self { outcome: Outcome::Info { error: "timeout".to_owned() }, ..self }
    }

    fn concurrent(self) -> Self {
        Self { overlaps: true, ..self }
    }

    fn after_settling(self) -> Self {
        Self { pause_s: 10, ..self }
    }
}

/// The transaction that returned these accesses.
fn txn(process: u64, result: Value) -> Op {
    let asked = |access: &Value| match access[0].as_str() {
        Some("send") => json!(["send", access[1], access[2][1]]),
        _ => json!(["poll"]),
    };
    Op::new(process, "txn", result.as_array().expect("it is a list").iter().map(asked).collect(), result)
}

fn send(process: u64, offset: i64, message: i64) -> Op {
    Op { name: "send", ..txn(process, json!([["send", "a", [offset, message]]])) }
}

fn poll(process: u64, entries: Value) -> Op {
    Op { name: "poll", ..txn(process, json!([["poll", {"a": entries}]])) }
}

fn assign(process: u64, logs: Value) -> Op {
    Op::new(process, "assign", logs.clone(), logs)
}

fn subscribe(process: u64) -> Op {
    Op { name: "subscribe", ..assign(process, json!(["a"])) }
}

fn seek(process: u64) -> Op {
    assign(process, json!({"keys": ["a"], "seek-to-beginning": true}))
}

fn poll_from(process: u64, start: i64, entries: Value) -> Op {
    Op::new(process, "poll", json!({"offsets": {"a": start}}), json!({"a": entries}))
}

fn commit(offset: i64) -> Op {
    Op::new(8, "commit_offsets", json!({"offsets": {"a": offset}}), Value::Null)
}

fn listed(offset: i64) -> Op {
    Op::new(7, "list_committed_offsets", json!({"keys": ["a"]}), json!({"a": offset}))
}

/// The messages 1, 2 and 3 at the offsets 0, 2 and 5, which a consumer has read, and then `rest`.
fn after_three_messages(rest: impl IntoIterator<Item = Op>) -> Vec<Op> {
    let first = [send(0, 0, 1), send(0, 2, 2), send(0, 5, 3), poll(9, json!([[0, 1], [2, 2], [5, 3]]))];
    first.into_iter().chain(rest).collect()
}

fn history(ops: &[Op]) -> History {
    let mut builder = History::builder();
    let mut now = 0;
    for group in ops.chunk_by(|_, next| next.overlaps) {
        now += group[0].pause_s * SECOND;
        for op in group {
            builder
                .invoke_with(Time(now), op.process, Function::Txn, op.name, op.argument.clone())
                .expect("the process is free");
        }
        for op in group {
            builder
                .complete_with(Time(now + SECOND / 2), op.process, op.outcome.clone())
                .expect("the process is busy");
        }
        now += SECOND;
    }
    builder.finish()
}

fn options() -> Options {
    let mut options = Options::default();
    options.settle = Duration::from_secs(10);
    options
}

fn forbidding(names: &[&str]) -> Options {
    let mut options = options();
    options.forbid = names.iter().map(|name| name.parse().expect("it is an anomaly")).collect();
    options
}

fn names(judgement: &Judgement) -> Vec<&'static str> {
    judgement.findings.iter().map(|finding| finding.phenomenon.name()).collect()
}

/// The history has exactly the `expected` anomalies. Without any it is valid.
#[track_caller]
fn check_with(options: &Options, ops: &[Op], expected: &[&str]) -> Judgement {
    let judgement = kafka::check(&history(ops), options, &Limits::default());
    assert_eq!(names(&judgement), expected, "{judgement:#?}");
    assert!(!expected.is_empty() || judgement.doubt.is_none(), "{judgement:#?}");
    judgement
}

#[track_caller]
fn check(ops: &[Op], expected: &[&str]) -> Judgement {
    check_with(&options(), ops, expected)
}

#[track_caller]
fn check_unknown(ops: &[Op], reason: &str) {
    let verdict = kafka::check(&history(ops), &options(), &Limits::default()).into_verdict();
    assert!(matches!(&verdict, Verdict::Unknown(said) if said.contains(reason)), "{verdict:?}");
}

/// The first case is proven by the operations at these `positions` of a history without concurrency.
#[track_caller]
fn check_proof(judgement: &Judgement, positions: &[u64], sentence: &str) {
    let first = &judgement.findings[0].cases[0];
    assert_eq!(first.ops, positions.iter().map(|position| Index(2 * position)).collect::<Vec<_>>());
    assert_eq!(first.sentence, sentence);
}

#[test]
fn offsets_may_have_gaps_and_polls_may_lag() {
    let polls =
        [poll(1, json!([])), poll(1, json!([[0, 1]])), poll(1, Value::Null), poll(1, json!([[2, 2]]))];
    check(&after_three_messages(polls), &[]);
}

#[test]
fn numbers_may_be_spelled_as_strings() {
    let sent = Op::new(0, "send", json!({"key": 7, "msg": 1}), json!("4.0"));
    let polled = Op::new(1, "poll", json!({"offsets": {"7": 0}}), json!({"7": [["4", "1.00"]]}));
    check(&[sent, polled], &[]);
}

#[test]
fn an_offset_has_one_message() {
    let ops = [send(0, 0, 1), send(1, 0, 2), poll(2, json!([[0, 2]])), poll(3, json!([[0, 2]]))];
    let judgement = check(&ops, &["inconsistent-offsets", "lost-write"]);
    assert_eq!(judgement.findings[0].count, 1);
    let sentence = "inconsistent-offsets: in log a, the send of process 0 at 0.000 s reported message 1 at offset 0, \
                    but the send of process 1 at 1.000 s reported message 2 at offset 0";
    check_proof(&judgement, &[0, 1], sentence);
}

#[test]
fn the_offset_of_a_failed_send_may_be_used_again() {
    check(&[send(0, 0, 1).failed(), send(1, 0, 2), poll(2, json!([[0, 2]]))], &[]);
}

#[test]
fn a_message_has_one_offset() {
    check(&[send(0, 0, 1), poll(1, json!([[0, 1], [1, 1]]))], &["duplicate"]);
    check(&[send(0, 0, 1).unknown(), poll(1, json!([[3, 1], [4, 1]]))], &["duplicate"]);
    check(&after_three_messages([poll(1, json!([[7, 3]])).failed()]), &["duplicate"]);
}

#[test]
fn a_message_was_sent_to_its_log() {
    let elsewhere = txn(1, json!([["poll", {"b": [[0, 1]]}]]));
    check(&after_three_messages([elsewhere]), &["phantom"]);
}

#[test]
fn a_failed_send_is_invisible_and_one_of_unknown_outcome_may_be_either() {
    check(&[send(0, 0, 1).failed(), poll(1, json!([[0, 1]]))], &["G1a"]);
    check(&[send(0, 0, 1).unknown(), send(1, 1, 2).unknown(), poll(2, json!([[1, 2]]))], &[]);
}

#[test]
fn a_message_before_one_that_was_polled_is_lost() {
    let ops =
        [send(0, 0, 1), send(0, 1, 2), send(0, 2, 3), poll(1, json!([[1, 2]])), poll(1, json!([[2, 3]]))];
    let sentence = "lost-write: the send of process 0 at 0.000 s added message 1 to log a at offset 0 and was \
                    acknowledged, but no poll returned it, and the poll of process 1 at 3.000 s reported message 2 \
                    at offset 1";
    check_proof(&check(&ops, &["lost-write"]), &[0, 3], sentence);
}

#[test]
fn a_message_before_the_requested_offset_is_not_lost() {
    let ops = [send(0, 0, 1), send(0, 1, 2), poll_from(1, 1, json!([[1, 2]]))];
    check_unknown(&ops, "acknowledged messages never polled: 1");
    let mut samples = options();
    samples.extent = Extent::Samples;
    check_with(&samples, &ops, &[]);
    check(&[send(0, 0, 1), send(0, 1, 2), poll_from(1, 0, json!([[1, 2]]))], &["lost-write", "poll-skip"]);
}

#[test]
fn a_message_is_unseen_only_if_a_consumer_of_its_log_asked_in_vain() {
    let ops = |last: &[Op]| after_three_messages([&[send(0, 6, 4)], last].concat());
    check(&ops(&[poll(9, json!([]))]), &["unseen"]);
    check(&ops(&[assign(1, json!(["a"])), poll(1, json!([]))]), &["unseen"]);
    check_unknown(&ops(&[]), "final polls that read every log to its end");
    check_unknown(&ops(&[assign(1, json!(["b"])), poll(1, json!([]))]), "final polls");
    check_unknown(&ops(&[poll(9, json!([])).unknown()]), "final polls");
    check(&ops(&[poll(9, json!([])), poll(9, json!([[6, 4]]))]), &[]);
}

#[test]
fn a_message_that_only_an_aborted_poll_returned_is_unseen() {
    let aborted = poll(9, json!([[6, 4]])).failed();
    let reads_all = [assign(1, json!(["a"])), poll(1, json!([]))];
    let ops = after_three_messages([&[send(0, 6, 4), aborted], &reads_all[..]].concat());
    check(&ops, &["unseen"]);
}

#[test]
fn a_poll_without_a_recorded_result_may_have_returned_anything() {
    let bare = Op::new(9, "poll", json!([["poll"]]), json!([["poll"]]));
    let ops = after_three_messages([send(0, 6, 4), send(0, 7, 5), bare, poll(9, json!([[7, 5]]))]);
    check_unknown(&ops, "acknowledged messages in no recorded result: 1");
    assert!(kafka::lacks_poll_results(&history(&ops)));
    assert!(!kafka::lacks_poll_results(&history(&ops[..6])));
}

#[test]
fn the_proof_of_a_loss_prefers_a_poll_after_the_send() {
    let ops = after_three_messages([send(1, 1, 4), poll(2, json!([[2, 2]]))]);
    assert_eq!(check(&ops, &["lost-write", "int-poll-skip"]).findings[0].cases[0].ops, [Index(8), Index(10)]);
    assert_eq!(
        check(&ops[..5], &["lost-write", "int-poll-skip"]).findings[0].cases[0].ops,
        [Index(6), Index(8)]
    );
}

#[test]
fn every_final_reader_gets_to_the_end() {
    let stuck = [poll_from(1, 0, json!([[0, 1]])).after_settling(), poll_from(1, 1, json!([]))];
    check(&after_three_messages(stuck.clone()), &["unseen"]);
    check(
        &after_three_messages(stuck.iter().cloned().chain([Op { process: 1, ..listed(0).unknown() }])),
        &[],
    );
    let catches_up = poll_from(1, 1, json!([[2, 2], [5, 3]]));
    check(&after_three_messages(stuck.into_iter().chain([catches_up])), &[]);
    check(&after_three_messages([seek(1).after_settling(), poll(1, json!([]))]), &["unseen"]);
    // Without the pause, these are the last operations of the load.
    check(&after_three_messages([seek(1), poll(1, json!([])), poll_from(2, 0, json!([]))]), &[]);
}

#[test]
fn a_transaction_of_unknown_outcome_is_atomic() {
    let both = txn(0, json!([["send", "a", [0, 1]], ["send", "b", [0, 2]]])).unknown();
    let ops = |polled| [both.clone(), assign(1, json!(["a", "b"])), txn(1, polled), poll(1, json!([]))];
    check(&ops(json!([["poll", {"a": [[0, 1]], "b": [[0, 2]]}]])), &[]);
    check(&ops(json!([["poll", {"a": [[0, 1]]}]])), &["unseen"]);
}

#[test]
fn a_consumer_skips_nothing() {
    let ops = after_three_messages([poll(1, json!([[0, 1]])), poll(1, json!([[5, 3]]))]);
    let sentence = "poll-skip: the poll of process 1 at 5.000 s returned offset 5 of log a first after the poll of \
                    process 1 at 4.000 s had ended with offset 0, although the send of process 0 at 1.000 s reported \
                    message 2 at offset 2";
    check_proof(&check(&ops, &["poll-skip"]), &[1, 4, 5], sentence);
    check(&after_three_messages([seek(1), poll(1, json!([[2, 2]]))]), &["poll-skip"]);
    check(&after_three_messages([poll_from(1, 1, json!([[5, 3]]))]), &["poll-skip"]);
    check(&after_three_messages([poll(1, json!([[0, 1], [5, 3]]))]), &["int-poll-skip"]);
    let two_polls = txn(1, json!([["poll", {"a": [[0, 1]]}], ["poll", {"a": [[5, 3]]}]]));
    check(&after_three_messages([two_polls]), &["int-poll-skip"]);
}

#[test]
fn a_consumer_does_not_go_back() {
    check(&after_three_messages([poll(9, json!([[5, 3]]))]), &["nonmonotonic-poll"]);
    check(&after_three_messages([poll_from(1, 3, json!([[2, 2]]))]), &["nonmonotonic-poll"]);
    check(&after_three_messages([poll(1, json!([[2, 2], [0, 1]]))]), &["int-nonmonotonic-poll"]);
    check(&after_three_messages([poll(1, json!([[2, 2], [2, 2]]))]), &["int-nonmonotonic-poll"]);
}

#[test]
fn a_consumer_keeps_its_position_only_in_the_logs_that_it_keeps() {
    let again = |between: &[Op]| after_three_messages([between, &[poll(9, json!([[0, 1]]))]].concat());
    check(&again(&[assign(9, json!(["a", "b"]))]), &["nonmonotonic-poll"]);
    check(&again(&[assign(9, json!(["b"])).failed()]), &["nonmonotonic-poll"]);
    check(&again(&[assign(9, json!({"keys": ["a"]}))]), &["nonmonotonic-poll"]);
    check(&again(&[assign(9, json!(["b"])), assign(9, json!(["a"]))]), &[]);
    check(&again(&[seek(9)]), &[]);
}

#[test]
fn a_new_consumer_may_begin_at_a_committed_offset() {
    let crash = Op::new(9, "crash", Value::Null, Value::Null).unknown();
    check(&after_three_messages([crash, assign(10, json!(["a"])), poll(10, json!([[2, 2]]))]), &[]);
}

#[test]
fn an_aborted_transaction_rewinds_its_consumer() {
    let aborted = [poll(1, json!([[0, 1]])), poll(1, json!([[2, 2]])).failed()];
    let then = |entries| after_three_messages(aborted.iter().cloned().chain([poll(1, entries)]));
    check(&then(json!([[2, 2]])), &[]);
    check(&then(json!([[5, 3]])), &["poll-skip"]);
}

#[test]
fn subscribers_may_jump_between_operations() {
    let jumps = [poll(1, json!([[0, 1]])), poll(1, json!([[5, 3]])), poll(1, json!([[2, 2]]))];
    let ops = after_three_messages([subscribe(1)].into_iter().chain(jumps));
    check(&ops, &[]);
    check_with(&forbidding(&["poll-skip"]), &ops, &["poll-skip"]);
    // This history records no rebalances, so one may have come between the polls of a transaction.
    let two_polls = txn(1, json!([["poll", {"a": [[0, 1]]}], ["poll", {"a": [[5, 3]]}]]));
    check(&after_three_messages([subscribe(1), two_polls]), &[]);
    check(&after_three_messages([subscribe(1), poll(1, json!([[0, 1], [5, 3]]))]), &["int-poll-skip"]);
}

#[test]
fn later_sends_of_a_process_get_higher_offsets() {
    let read = poll(9, json!([[0, 2], [1, 1]]));
    check(&[send(0, 1, 1), send(0, 0, 2), read.clone()], &["nonmonotonic-send"]);
    check(&[send(0, 1, 1), send(0, 0, 2).unknown(), read.clone()], &["nonmonotonic-send"]);
    check(&[send(0, 1, 1), assign(0, json!(["b"])), send(0, 0, 2), read.clone()], &[]);
    let backwards = txn(0, json!([["send", "a", [1, 1]], ["send", "a", [0, 2]]]));
    check(&[backwards, read], &["int-nonmonotonic-send"]);
}

#[test]
fn sends_need_not_be_isolated_unless_the_system_promises_it() {
    let ops = [
        txn(0, json!([["send", "a", [0, 1]], ["send", "a", [2, 3]]])),
        send(1, 1, 2).concurrent(),
        poll(9, json!([[0, 1], [1, 2], [2, 3]])),
    ];
    check(&ops, &[]);
    check_with(&forbidding(&["G0", "int-send-skip"]), &ops, &["int-send-skip", "G0"]);
    let overtaken = [send(0, 1, 1), send(1, 0, 2), poll(9, json!([[0, 2], [1, 1]]))];
    check(&overtaken, &[]);
    check_with(&forbidding(&["G0"]), &overtaken, &[]);
    check_with(&forbidding(&["G0-realtime"]), &overtaken, &["G0-realtime"]);
}

#[test]
fn a_transaction_does_not_see_its_own_messages() {
    let ops = [txn(0, json!([["send", "a", [0, 1]], ["poll", {"a": [[0, 1]]}]]))];
    check(&ops, &["precommitted-read"]);
    let mut read_uncommitted = options();
    read_uncommitted.allow.insert(Phenomenon::PrecommittedRead);
    check_with(&read_uncommitted, &ops, &[]);
}

#[test]
fn transactions_do_not_read_from_each_other() {
    let first = txn(0, json!([["send", "a", [0, 1]], ["poll", {"b": [[0, 2]]}]]));
    let second = txn(1, json!([["send", "b", [0, 2]], ["poll", {"a": [[0, 1]]}]]));
    let judgement = check(&[first, second.concurrent()], &["G1c"]);
    assert_eq!(judgement.findings[0].cases[0].ops, [Index(0), Index(1)]);
}

#[test]
fn a_cycle_through_the_order_of_a_log_is_illegal_only_if_sends_are_isolated() {
    let ops = [
        txn(0, json!([["send", "a", [0, 1]], ["send", "b", [1, 2]]])),
        txn(1, json!([["poll", {"a": [[0, 1]]}], ["send", "b", [0, 3]]])).concurrent(),
        txn(9, json!([["poll", {"b": [[0, 3], [1, 2]]}]])),
    ];
    check(&ops, &[]);
    check_with(&forbidding(&["G0"]), &ops, &["G1c"]);
}

#[test]
fn a_message_is_not_polled_before_it_is_sent() {
    let ops = [poll(1, json!([[0, 1]])), send(2, 1, 2), send(0, 0, 1), poll(1, json!([[1, 2]]))];
    let sentence = "G1c-realtime: the send of process 0 at 2.000 s sent message 1 to log a, which the poll of \
                    process 1 at 0.000 s returned, and the poll of process 1 at 0.000 s ended before the send of \
                    process 0 at 2.000 s began";
    check_proof(&check(&ops, &["G1c-realtime"]), &[0, 2], sentence);
    check(&[poll(1, json!([[0, 1]])), send(0, 0, 1).concurrent()], &[]);
}

#[test]
fn a_listed_offset_passes_only_committed_messages() {
    for legal in [vec![commit(0), listed(2)], vec![commit(5).unknown(), listed(6), listed(0)]] {
        check(&after_three_messages(legal), &[]);
    }
    for illegal in [[commit(0), listed(3)], [commit(5).failed(), listed(5)], [listed(5), commit(5)]] {
        check(&after_three_messages(illegal), &["uncommitted-offset"]);
    }
    check(&after_three_messages([commit(5), listed(7)]), &["uncommitted-offset"]);
    check(&after_three_messages([send(1, 6, 4).unknown(), commit(5), listed(7)]), &[]);
    check_unknown(&after_three_messages([commit(5), listed(0)]), "a committed offset that was listed");
}

#[test]
fn a_history_that_tested_nothing_is_unknown() {
    for ops in [vec![], vec![assign(0, json!(["a"])), poll(0, json!([]))], vec![send(0, 0, 1)]] {
        check_unknown(&ops, "not exercised: a message that was sent and then polled");
    }
}

#[test]
fn what_cannot_be_read_is_never_skipped() {
    check(&after_three_messages([poll_from(1, 0, json!([7]))]), &["malformed-reply"]);
    check_unknown(&after_three_messages([poll(1, json!([7]))]), "is not a known form");
    let strange = Op::new(1, "txn", json!([["peek", "a"]]), Value::Null);
    check_unknown(&after_three_messages([strange]), r#"has [["peek","a"]], which is not a known form"#);
    let other_message = Op { argument: json!([["send", "a", 5]]), ..send(1, 6, 4) };
    check_unknown(&after_three_messages([other_message]), "is not a known form");
    check_unknown(&[send(0, 0, 1), send(0, 1, 1), poll(1, json!([[0, 1], [1, 1]]))], "more than once");
}

/// Jepsen's events, each `process type f value` with any further fields, after a consumer has read the messages 1, 2 and 3 of log `:a`.
#[track_caller]
fn check_edn(events: &[&str], expected: &[&str]) {
    let first = [
        "0 :invoke :send [[:send :a 1] [:send :a 2] [:send :a 3]]",
        "0 :ok :send [[:send :a [0 1]] [:send :a [1 2]] [:send :a [2 3]]]",
        "9 :invoke :poll [[:poll]]",
        "9 :ok :poll [[:poll {:a [[0 1] [1 2] [2 3]]}]]",
    ];
    let line = |event: &&str| {
        let [process, kind, f, rest] = event.splitn(4, ' ').collect::<Vec<_>>()[..] else {
            panic!("{event}")
        };
        format!("{{:process {process}, :type {kind}, :f {f}, :value {rest}}}\n")
    };
    let text: String = first.iter().chain(events).map(line).collect();
    let custom = ReadOptions { vocabulary: Vocabulary::Custom, ..ReadOptions::default() };
    let recording = read_from(text.as_bytes(), "history.edn", custom).expect("it is EDN");
    let judgement = kafka::check(recording.history().expect("it has calls"), &options(), &Limits::default());
    assert_eq!(names(&judgement), expected, "{judgement:#?}");
    assert!(!expected.is_empty() || judgement.doubt.is_none(), "{judgement:#?}");
}

#[test]
fn a_rebalance_excuses_jumps_in_its_logs() {
    let jump = "1 :ok :poll [[:poll {:a [[0 1]]}] [:poll {:a [[2 3] [1 2]]}]]";
    let check = |log: &str, expected| {
        let completion = format!("{jump}, :rebalance-log [{{:type :revoked, :keys [{log}]}}]");
        let subscribe = ["1 :invoke :subscribe [:a]", "1 :ok :subscribe [:a]"];
        check_edn(&[subscribe, ["1 :invoke :poll [[:poll] [:poll]]", &completion]].concat(), expected);
    };
    check(":a", &[]);
    check(":b", &["int-poll-skip", "int-nonmonotonic-poll"]);
}

#[test]
fn a_recorded_seek_rewinds_a_consumer() {
    let assign = ["9 :invoke :assign [:a], :seek-to-beginning? true", "9 :ok :assign [:a]"];
    check_edn(&[assign, ["9 :invoke :poll [[:poll]]", "9 :ok :poll [[:poll {:a [[0 1]]}]]"]].concat(), &[]);
}

#[test]
fn the_polls_of_unsuccessful_transactions_count() {
    for kind in [":fail", ":info"] {
        let completion = format!("9 {kind} :txn [[:poll {{:a [[2 3]]}}]]");
        check_edn(&["9 :invoke :txn [[:poll]]", &completion], &["nonmonotonic-poll"]);
    }
}

#[test]
fn the_offsets_of_a_transaction_of_unknown_outcome_count_once_it_was_seen() {
    let sent = ["1 :invoke :txn [[:send :a 4] [:send :b 5]]", "1 :info :txn [[:send :a [2 4]] [:send :b 5]]"];
    check_edn(&sent, &[]);
    let seen = ["2 :invoke :poll [[:poll]]", "2 :ok :poll [[:poll {:b [[0 5]]}]]"];
    check_edn(&[sent, seen].concat(), &["inconsistent-offsets", "lost-write"]);
}

#[test]
fn extreme_offsets_do_not_overflow() {
    let ends = json!([[i64::MIN, 1], [i64::MAX, 2]]);
    check(
        &[send(0, i64::MIN, 1), send(0, i64::MAX, 2), poll(1, ends), commit(i64::MAX), listed(i64::MAX)],
        &[],
    );
}

#[test]
fn the_limits_hold() {
    let history = history(&after_three_messages([]));
    let no_time = Limits { may_go_on: &|| false, ..Limits::default() };
    for limits in [no_time, Limits { memory_bytes_max: 100, ..Limits::default() }] {
        assert!(matches!(kafka::check(&history, &options(), &limits).into_verdict(), Verdict::Unknown(_)));
    }
}
