//! Watches: a case for each anomaly, and for the legal histories next to it.

use histories::kafka::{self, Interface, Judgement, Options};
use histories::{Limits, Verdict};
use serde_json::{Value, json};

use super::{Op, check_proof, check_with, forbidding, history};

/// Writes the value `revision` to the key `a`.
fn put(process: u64, revision: i64) -> Op {
    Op::new(process, "put", json!({"key": "a", "value": revision}), json!(revision))
}

fn watch(process: u64, from: i64) -> Op {
    Op::new(process, "watch", json!({"from": from}), Value::Null)
}

fn poll(process: u64, revisions: &[i64]) -> Op {
    told(process, revisions, "progress", Value::Null)
}

/// A poll that ends with a notice. The change at revision 5 is a delete.
fn told(process: u64, revisions: &[i64], notice: &str, value: Value) -> Op {
    let event = |revision: &i64| json!([revision, "a", (*revision != 5).then_some(revision)]);
    let events = Vec::from_iter(revisions.iter().map(event));
    Op::new(process, "poll", Value::Null, json!({"events": events, notice: value}))
}

/// Puts at the revisions 2, 3 and 7, and a delete at 5.
fn changes() -> Vec<Op> {
    vec![put(0, 2), put(0, 3), Op::new(0, "delete", json!({"key": "a"}), json!(5)), put(0, 7)]
}

/// Those changes, a watcher that gets them and resumes in between, and then `rest`, from position 8 on.
fn after_changes(rest: impl IntoIterator<Item = Op>) -> Vec<Op> {
    let watcher = [watch(9, 1), poll(9, &[2, 3]), watch(9, 4), poll(9, &[5, 7])];
    changes().into_iter().chain(watcher).chain(rest).collect()
}

fn options() -> Options {
    let mut options = forbidding(&["G0-realtime"]);
    options.interface = Interface::Watches;
    options
}

#[track_caller]
fn check(rest: impl IntoIterator<Item = Op>, expected: &[&str]) -> Judgement {
    check_with(&options(), &after_changes(rest), expected)
}

#[track_caller]
fn check_unknown(ops: &[Op], reason: &str) {
    let verdict = kafka::check(&history(ops), &options(), &Limits::default()).into_verdict();
    assert!(matches!(&verdict, Verdict::Unknown(said) if said.contains(reason)), "{verdict:?}");
}

#[test]
fn a_watch_may_lag_and_may_begin_at_any_revision() {
    check([watch(1, 3), poll(1, &[]), poll(1, &[3]), poll(1, &[5]), watch(1, 2), poll(1, &[2])], &[]);
    check([watch(1, 9), poll(1, &[]), put(0, 8), put(0, 9), poll(1, &[9]), poll(9, &[8])], &[]);
}

#[test]
fn a_watch_skips_no_event() {
    check([watch(1, 1), poll(1, &[2, 5])], &["int-poll-skip"]);
    check([watch(1, 1), poll(1, &[2]), poll(1, &[5])], &["poll-skip"]);
    let judgement = check([watch(1, 5), poll(1, &[7])], &["poll-skip"]);
    let sentence = "poll-skip: the poll of process 1 at 9.000 s returned revision 7 of the change log first after the watch of \
                    process 1 at 8.000 s had asked for those from 5 on, although the delete of process 0 at 2.000 s reported \
                    `delete a` at revision 5";
    check_proof(&judgement, &[2, 8, 9], sentence);
    check([put(0, 8), put(0, 9), poll(9, &[9])], &["lost-write", "poll-skip"]);
}

#[test]
fn a_watch_repeats_no_event_and_keeps_their_order() {
    check([poll(9, &[7])], &["nonmonotonic-poll"]);
    check([watch(1, 3), poll(1, &[2])], &["nonmonotonic-poll"]);
    check([watch(1, 2), poll(1, &[2, 3, 2])], &["int-nonmonotonic-poll"]);
}

#[test]
fn an_event_is_a_change_that_may_have_happened() {
    check([put(1, 8).unknown(), poll(9, &[8])], &[]);
    check([put(1, 8).unknown(), put(0, 9), poll(9, &[9])], &[]);
    check([put(1, 8).failed(), poll(9, &[8])], &["G1a"]);
    check([poll(9, &[8])], &["phantom"]);
}

#[test]
fn revisions_do_not_go_back() {
    let write = |revision| Op::new(1, "put", json!({"key": "b", "value": 1}), json!(revision));
    check([write(7)], &["inconsistent-offsets", "lost-write"]);
    check([write(6)], &["lost-write", "int-poll-skip", "G0-realtime", "G1c-realtime"]);
}

#[test]
fn a_poll_that_did_not_succeed_may_have_consumed_events() {
    check([watch(1, 1), poll(1, &[2]).failed(), poll(1, &[5])], &[]);
    check([watch(1, 1), poll(1, &[2]), watch(1, 7).failed(), poll(1, &[7])], &[]);
}

#[test]
fn a_compaction_excuses_only_the_changes_before_its_revision() {
    let compacted = || [put(0, 8), put(0, 9), put(0, 10), told(9, &[], "compacted", json!(9)), watch(9, 9)];
    check(compacted().into_iter().chain([poll(9, &[9, 10])]), &[]);
    check(compacted().into_iter().chain([poll(9, &[10])]), &["lost-write", "poll-skip"]);
}

#[test]
fn only_a_compaction_of_a_needed_revision_cancels_a_watch() {
    let compacted = |revision| told(1, &[2], "compacted", json!(revision));
    check([watch(1, 1), compacted(4)], &[]);
    check([watch(1, 1), compacted(3)], &["unexpected-cancel"]);
    check([watch(1, 1), compacted(9), put(0, 8)], &["unexpected-cancel"]);
    check([watch(1, 1), compacted(9), put(0, 8).concurrent()], &[]);
    let judgement = check([told(9, &[], "cancelled", json!("too slow"))], &["unexpected-cancel"]);
    let sentence = "unexpected-cancel: the poll of process 9 at 8.000 s says that the watch of process 9 at 6.000 s \
                    was cancelled without a compaction: too slow";
    check_proof(&judgement, &[6, 8], sentence);
}

#[test]
fn a_progress_notification_follows_all_events_up_to_its_revision() {
    let progress = |revision| told(1, &[2, 3], "progress", json!(revision));
    check([watch(1, 1), progress(4), poll(1, &[5])], &[]);
    check([watch(1, 1), progress(2), poll(1, &[5])], &[]);
    check([watch(1, 1), progress(5)], &["poll-skip"]);
    check([watch(1, 1), progress(5), poll(1, &[5])], &["poll-skip", "nonmonotonic-poll"]);
}

#[test]
fn a_watch_has_stalled_only_if_its_own_writes_stay_away_for_long() {
    let rounds = |writer: u64, count: i64| {
        let rounds = (8..8 + count).flat_map(move |it| [put(writer, it), poll(1, &[]), poll(9, &[it])]);
        [watch(1, 8)].into_iter().chain(rounds)
    };
    check(rounds(1, 10), &["unseen"]);
    check(rounds(1, 9), &[]);
    check(rounds(0, 30), &[]);
}

#[test]
fn a_result_has_its_type() {
    check([Op::new(9, "poll", Value::Null, json!([]))], &["malformed-reply"]);
    check([told(9, &[], "compacted", json!(true))], &["malformed-reply"]);
    check([Op::new(0, "put", json!({"key": "b", "value": 1}), json!(true))], &["malformed-reply"]);
}

#[test]
fn events_must_be_delivered_and_a_watch_must_resume() {
    let with = |rest: &[Op]| [&changes(), rest].concat();
    check_unknown(&with(&[watch(1, 1), poll(1, &[])]), "an event that was delivered");
    check_unknown(&with(&[watch(1, 1), poll(1, &[2, 3, 5, 7])]), "a watch that resumed");
    check_unknown(&after_changes([put(0, 8)]), "never delivered: 1");
}
