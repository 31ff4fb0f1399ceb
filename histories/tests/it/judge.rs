//! A history has one verdict: from a file, a stream and an archive, in every format, and with a certificate that can be stored.

use std::fs;

use histories::assumption::Assumption;
use histories::checker::executor::SingleThread;
use histories::format::{Answers, Format, ReadOptions, Ties, write_under};
use histories::journal::Header;
use histories::judge::Evidence;
use histories::promise::Initial;
use histories::transactions::Explanation;
use histories::{Judged, Limits, Promise, Proof, Recording, judge, read, read_from, verify};
use serde_json::{Value, json};

#[cfg(feature = "archives")]
use crate::archives::{gzip, tar, zip};

/// The events in `script`, one between two semicolons: process, type, function and value. `0 do txn V` is a call and its success, and
/// `V => W` gives them different values.
fn events(script: &str) -> Vec<[String; 4]> {
    let mut events = Vec::new();
    for step in script.split(';').map(str::trim).filter(|step| !step.is_empty()) {
        let [process, kind, f, value] = step.splitn(4, ' ').collect::<Vec<_>>()[..] else { panic!("{step}") };
        let (call, answer) = value.split_once(" => ").unwrap_or((value, value));
        let edges = match kind {
            "do" => vec![("invoke", call), ("ok", answer)],
            "fails" => vec![("invoke", call), ("fail", answer)],
            "hangs" => vec![("invoke", call), ("info", answer)],
            _ => vec![(kind, value)],
        };
        events.extend(edges.into_iter().map(|(kind, value)| [process, kind, f, value].map(str::to_owned)));
    }
    events
}

fn edn(script: &str) -> String {
    let line = |[process, kind, f, value]: &[String; 4]| {
        format!("{{:type :{kind}, :process {process}, :f :{f}, :value {value}}}\n")
    };
    events(script).iter().map(line).collect()
}

/// The same events in each of Jepsen's formats.
fn texts(script: &str) -> Vec<String> {
    let lines = |line: &dyn Fn(usize, &[String; 4]) -> String| -> String {
        events(script).iter().enumerate().map(|(index, event)| line(index, event) + "\n").collect()
    };
    let options = "2026-01-01 10:00:00,000{GMT}\tINFO\t[runner] jepsen.core: Running test:\n {:rate 5,\n :workload :bank,\n :type :ok}\n";
    vec![
        edn(script),
        lines(&|index, [process, kind, f, value]| {
            format!("{{:index {index}, :type :{kind}, :value {value}, :time 5, :process {process}, :f :{f}}}")
        }),
        lines(&|_, [process, kind, f, value]| {
            format!("{{:process {process}\n :type :{kind}\n :f :{f}\n :value {value}}}")
        }),
        format!("[{}]", edn(script).replace('\n', " ")),
        lines(&|_, [process, kind, f, value]| format!("{process}\t:{kind}\t:{f}\t{value}")),
        options.to_owned()
            + &lines(&|_, [process, kind, f, value]| {
                format!(
                    "2026-01-01 10:00:01,000{{GMT}}\tINFO\t[worker] jepsen.print: {process}\t:{kind}\t:{f}\t{value}"
                )
            }),
    ]
}

fn stream(text: &str, options: ReadOptions) -> Recording {
    read_from(text.as_bytes(), "stream", options).unwrap_or_else(|error| panic!("{error}\n{text}"))
}

/// The history of `script`, read in every way.
fn recordings(script: &str) -> Vec<Recording> {
    let mut recordings: Vec<Recording> =
        texts(script).iter().map(|text| stream(text, ReadOptions::default())).collect();
    let directory = tempfile::tempdir().expect("there is room for temporary files");
    let text = edn(script);
    let files = [
        ("history.edn", text.clone().into_bytes()),
        #[cfg(feature = "archives")]
        ("a.gz", gzip(text.as_bytes())),
        #[cfg(feature = "archives")]
        ("a.tar", tar(&[("run/history.edn", &text)])),
        #[cfg(feature = "archives")]
        ("a.zip", zip(&[("run/history.edn", &text)])),
    ];
    for (name, bytes) in files {
        let path = directory.path().join(name);
        fs::write(&path, bytes).expect("it can be written");
        recordings.push(read(&path, ReadOptions::default(), &SingleThread).expect("it can be read"));
    }
    let history = recordings[0].history().expect("it has operations").clone();
    for format in [Format::Jsonl, Format::Edn] {
        let mut converted = Vec::new();
        write_under(&Header::of_unknown_start(), &mut converted, &history, format)
            .expect("it can be converted");
        recordings.push(stream(&String::from_utf8_lossy(&converted), ReadOptions::default()));
    }
    recordings
}

/// `serializable`, or `serializable from 0` with the initial value.
fn promise(words: &str) -> Promise {
    let (consistency, initial) =
        words.split_once("from ").map_or((words, None), |(level, value)| (level, Some(value)));
    Promise {
        consistency: Some(consistency.trim())
            .filter(|name| !name.is_empty())
            .map(|name| name.parse().expect("it is known")),
        initial: initial
            .map(|value| Initial { all: value.parse().expect("it is JSON"), ..Initial::default() }),
        ..Promise::default()
    }
}

/// Judges `recording`, and verifies its certificate after that was stored.
fn judged(recording: &Recording, promise: &Promise) -> Judged {
    let judged = judge(recording, promise, &Limits::default()).unwrap_or_else(|unfit| panic!("{unfit}"));
    if let Some(proof) = &judged.proof {
        let mut file = Vec::new();
        proof.write(&mut file).expect("memory takes everything");
        let stored = Proof::read(&file[..], "certificate").expect("it was just written");
        assert_eq!(verify(recording, &stored, &Limits::default()), Ok(()));
    }
    judged
}

#[track_caller]
fn check(script: &str, words: &str, expected: &str) {
    for (form, recording) in recordings(script).iter().enumerate() {
        let verdict = judged(recording, &promise(words)).verdict;
        assert_eq!(verdict.name(), expected, "form {form}, {words}: {script}\n{verdict:?}");
    }
}

const TWO: &str = "0 do txn [[:w :a 1] [:w :b 1]];";

#[test]
fn plain_operations_beside_transactions_are_judged() {
    let write = format!("{TWO} 1 do write [:a 2];");
    check(&format!("{write} 0 do txn [[:r :a 2] [:r :b 1]]"), "", "valid");
    check(&format!("{write} 0 do txn [[:r :a 1] [:r :b 1]]"), "", "invalid");
    check(&format!("{write} 0 do read [:a nil] => [:a 1]"), "", "invalid");
    check(&format!("{TWO} 1 do cas [:a [1 2]]; 2 do cas [:a [1 3]]"), "snapshot-isolation", "invalid");
    check(&format!("{TWO} 1 do delete [:a nil]; 0 do txn [[:r :a nil] [:r :b 1]]"), "", "valid");
}

#[test]
fn a_value_is_the_same_however_it_is_spelled() {
    check("0 do txn [[:w :a 4] [:w :b \"x/y\"]]; 1 do txn [[:r :a 4N] [:read \"b\" \"x\\/y\"]]", "", "valid");
    check("0 do txn [[:write :a [1 2]] [:w :b [3]]]; 1 do txn [[:r :a [1 2]] [:r :b [3]]]", "", "valid");
    check(
        "0 do txn [[:w :a [1 2]] [:w :b [3]]]; 1 do txn [[:r :a [1 2]] [:r :b nil]]",
        "read-atomic",
        "invalid",
    );
    check(
        "0 do txn [[:w :a 99999999999999999999N] [:w :b 1]]; 1 do txn [[:r :a 99999999999999999999]]",
        "",
        "valid",
    );
}

#[test]
fn a_deletion_writes_nil() {
    for deletion in ["[:w :a nil]", "[:delete :a]"] {
        let deleted = format!("{TWO} 0 do txn [{deletion} [:w :b 2]];");
        check(&format!("{deleted} 1 do txn [[:r :a nil] [:r :b 2]]"), "", "valid");
        check(&format!("{deleted} 1 do txn [[:r :a nil] [:r :b 1]]"), "read-atomic", "invalid");
        check(&format!("{deleted} 1 do txn [[:r :a 1] [:r :b 2]]"), "snapshot-isolation", "invalid");
    }
    check("0 do write 1; 0 do delete nil => true; 1 do read nil", "", "valid");
    let unanswered = edn("0 do write 1; 0 hangs delete nil; 1 do read nil => 7");
    let verdict = judged(&stream(&unanswered, ReadOptions::default()), &Promise::default()).verdict;
    assert_eq!(verdict.name(), "invalid", "unlike a write of nil, a deletion cannot have written any value");
}

#[test]
fn values_may_repeat() {
    let twice = format!("{TWO} 0 do txn [[:w :a 2] [:w :b 2]]; 0 do txn [[:w :a 1] [:w :b 3]];");
    check(&format!("{twice} 1 do txn [[:r :a 1] [:r :b 3]]"), "", "valid");
    check(&format!("{twice} 1 do txn [[:r :a 1] [:r :b 1]]"), "", "invalid");
    check(&format!("{twice} 1 do txn [[:r :a 1] [:r :b 1]]"), "serializable", "valid");
    check(&format!("{twice} 1 do txn [[:r :a 1] [:r :b 2]]"), "serializable", "invalid");
    check(&format!("{twice} 1 do txn [[:r :a 2] [:r :b 3]]"), "read-atomic", "invalid");
    let append = "txn [[:append :a 1] [:append :b 1]];";
    check(&format!("0 fails {append} 0 do {append} 1 do txn [[:r :a [1]] [:r :b [1]]]"), "", "valid");
    check(&format!("0 fails {append} 0 do {append} 1 do txn [[:r :a [1 1]]]"), "read-committed", "invalid");
    check(&format!("2 hangs {append} 0 do {append} 1 do txn [[:r :a [1 1]] [:r :b [1 1]]]"), "", "valid");
    check(
        &format!("2 hangs {append} 0 do {append} 1 do txn [[:r :a [1 1]] [:r :b [1]]]"),
        "read-atomic",
        "invalid",
    );
}

#[test]
fn the_start_is_what_the_caller_says_and_no_writer_is_invented() {
    let unwritten = format!("{TWO} 1 do txn [[:r :a 1] [:r :c 9]]");
    check(&unwritten, "serializable", "valid");
    check(&unwritten, "serializable from null", "invalid");
    check(&unwritten, "serializable from 9", "valid");
    check(&format!("{TWO} 1 do txn [[:r :a 1] [:r :c nil]]"), "serializable from 9", "invalid");
    let again =
        "0 do txn [[:r :a 0] [:r :b 0]]; 0 do txn [[:w :a 1] [:w :b 1]]; 0 do txn [[:r :a 1] [:w :a 0]]";
    check(again, "from 0", "valid");
    check(again, "", "valid");
    check("0 do txn [[:r :a 5] [:r :b nil]]; 1 do txn [[:w :a 5] [:w :c 1]]", "", "invalid");
    check("0 do txn [[:r :a 7] [:r :b 7]]; 0 do txn [[:r :a 8] [:r :b 8]]", "", "invalid");
}

#[test]
fn a_transaction_needs_no_invocation() {
    let circle = "0 ok txn [[:append :a 1] [:r :b [2]]]; 1 ok txn [[:append :b 2] [:r :a [1]]]";
    check(circle, "read-committed", "invalid");
    // Nobody knows when the reader began, unless its process was busy before.
    let missed = "0 ok txn [[:append :a 1] [:append :b 1]]; 1 ok txn [[:r :a []] [:r :b []]]";
    check(missed, "", "valid");
    check(&missed.replace("1 ok", "0 ok"), "", "invalid");
    check("0 fail txn [[:w :a 1] [:w :b 1]]; 1 do txn [[:r :a 1] [:w :c 1]]", "read-committed", "invalid");
    check("0 ok write 1; 0 ok write 2; 0 ok read 1", "", "invalid");
    check("0 ok write 1; 0 ok write 2; 1 ok read 1", "", "valid");
}

#[test]
fn an_unknown_outcome_may_take_effect_later_and_with_values_that_only_its_end_has() {
    let read = |seen| format!("txn [[:r :a {seen}] [:r :b {seen}]];");
    check(
        &format!("0 hangs txn [[:append :a 1] [:append :b 1]]; 0 do {} 1 do {}", read("[]"), read("[1]")),
        "",
        "valid",
    );
    let late = "txn [[:append :a nil] [:append :b nil]] => [[:append :a 1] [:append :b 1]];";
    check(&format!("0 hangs {late} 1 do {}", read("[1]")), "from null", "valid");
    check(&format!("0 fails {late} 1 do {}", read("[1]")), "read-committed", "invalid");
    check(&format!("{TWO} 0 hangs txn nil; 1 do {}", read("5")), "", "valid");
}

#[test]
fn transactions_under_independent_keys_share_no_register() {
    let writes = "0 do write [7 [[:w 0 1] [:w 1 1]]]; 0 do txn [8 [[:w 0 2] [:w 1 2]]];";
    check(&format!("{writes} 1 do read [7 [[:r 0 1] [:r 1 1]]]"), "", "valid");
    check(&format!("{writes} 1 do read [7 [[:r 0 2] [:r 1 2]]]"), "", "invalid");
}

#[test]
fn the_weak_levels_look_at_every_element_and_at_own_writes() {
    let appends = "0 do txn [[:append :a 1] [:append :b 1]]; 1 do txn [[:append :a 2]];";
    check(&format!("{appends} 2 do txn [[:r :a [1 2]] [:r :b []]]"), "read-atomic", "invalid");
    check(&format!("{appends} 2 do txn [[:r :a [1 2]] [:r :b []]]"), "read-committed", "valid");
    check(
        &format!("{appends} 2 do txn [[:r :a [1 1]]]; 2 do txn [[:r :a [1 2]]]"),
        "read-uncommitted",
        "invalid",
    );
    check(
        &format!("{appends} 2 do txn [[:r :a [9]]]; 2 do txn [[:r :a [1 2]]]"),
        "read-uncommitted",
        "invalid",
    );
    check(&format!("{TWO} 1 do txn [[:w :a 2] [:r :a 1]]"), "read-uncommitted", "invalid");
}

#[test]
fn levels_of_elle_are_decided_by_those_around_them() {
    let fractured = |reads| format!("{TWO} 1 do txn [{reads}]");
    check(&fractured("[:r :a 1] [:r :b 1]"), "strong-serializable", "valid");
    check(&fractured("[:r :a 1] [:r :b 1]"), "monotonic-atomic-view", "valid");
    check(&fractured("[:r :a 1] [:r :b nil]"), "monotonic-atomic-view", "invalid");
    check(&fractured("[:r :b nil] [:r :a 1]"), "monotonic-atomic-view", "unknown");
    check(&fractured("[:r :b nil] [:r :a 1]"), "consistent-view", "invalid");
}

#[test]
fn lists_beside_registers_are_left_to_the_general_search() {
    let both = "0 do txn [[:append :a 1] [:w :b 1]];";
    check(&format!("{both} 1 do txn [[:r :a [1]] [:r :b 1]]"), "read-committed", "valid");
    check(&format!("{both} 1 do txn [[:r :a [1]] [:r :b nil]]"), "", "invalid");
    check(&format!("{both} 1 do txn [[:r :a []] [:r :b nil]]"), "serializable", "unknown");
}

#[test]
fn reads_alone_pass_only_as_a_stated_model() {
    let as_model = |script: &str, model: &str| {
        let promise = Promise { subject: Some(model.parse().unwrap()), ..Promise::default() };
        judged(&stream(&edn(script), ReadOptions::default()), &promise).verdict.name()
    };
    let maps = |second: &str| format!("0 do read nil => {{0 7, 1 3}}; 0 do read nil => {second}");
    check(&maps("{0 5, 1 5}"), "", "unknown");
    check(&maps("{0 8, 1 3}"), "", "unknown");
    assert_eq!(as_model(&maps("{0 5, 1 5}"), "bank"), "valid");
    assert_eq!(as_model(&maps("{0 8, 1 3}"), "bank"), "invalid");
    check("0 do read nil => 0; 1 do read nil => 0", "", "unknown");
    assert_eq!(as_model("0 do read nil => 0; 1 do read nil => 0", "register"), "valid");
    check("0 do read nil => 1; 1 do read nil => 2", "", "invalid");
}

#[test]
fn two_orders_of_writes_that_each_have_one_rw_edge_are_g_single() {
    let script =
        "0 invoke txn [[:r :a nil] [:append :b 1] [:append :a 1]]; 1 invoke txn [[:r :b nil] [:append :a 2]];
        0 ok txn [[:r :a []] [:append :b 1] [:append :a 1]]; 1 ok txn [[:r :b []] [:append :a 2]]";
    check(script, "consistent-view", "invalid");
    check(script, "causal", "valid");
}

#[test]
fn a_bank_is_judged_for_what_its_level_promises() {
    let bank = |second: &str| {
        format!(
            "0 do read nil => {{0 7, 1 3}}; 1 do transfer {{:from 0, :to 1, :amount 2}}; 0 do read nil => {second}"
        )
    };
    check(&bank("{0 5, 1 5}"), "", "valid");
    check(&bank("{0 7, 1 5}"), "", "invalid");
    check(&bank("{0 7, 1 5}"), "read-committed", "valid");
    check(&bank("{0 7, 1 5}"), "read-atomic", "unknown");
    check(&bank("{0 5, 2 5}"), "read-committed", "invalid");
    check(&bank("{0 7, 1 3}"), "strict-serializable", "unknown");
    check(
        "0 do read nil => [7 3]; 1 do transfer {:from 0, :to 1, :amount 2}; 0 do read nil => [5 3]",
        "",
        "invalid",
    );
    check(
        "1 hangs write {:a 1}; 2 hangs write {:a 2}; 0 do read nil => {:a 1}; 0 do read nil => {:a 2}",
        "",
        "valid",
    );
}

#[test]
fn writes_that_are_read_as_lists_insert() {
    check("0 do write 1; 0 do write 2; 1 do read nil => [2 1]", "", "valid");
    check("0 do write 1; 0 do write 2; 1 do read nil => [2]", "", "invalid");
    check("0 do write 1; 0 do write 2; 1 do read nil => [2]", "strict-serializable", "invalid");
}

fn with_answers(script: &str, answers: Answers) -> Judged {
    judged(&stream(&edn(script), ReadOptions { answers, ..ReadOptions::default() }), &Promise::default())
}

#[test]
fn an_anomaly_does_not_turn_answers_into_values() {
    for (script, assumption) in [
        ("0 do inc nil => 1; 0 do inc nil => 2; 0 do read nil => 3", Some(Assumption::AnswersAreCounts)),
        ("0 do add nil => 1; 0 do add nil => 2; 0 do read nil => 3", Some(Assumption::AnswersAreCounts)),
        ("0 do write 1; 0 do write 2 => 1; 0 do read nil => 1", None),
        ("0 do write 10 => 1; 0 do write 20 => 2; 0 do read nil => 2", Some(Assumption::AnswersAreReplies)),
    ] {
        let judged = with_answers(script, Answers::Recognised);
        assert_eq!(judged.verdict.name(), "invalid", "{script}");
        assert!(assumption.is_none_or(|assumption| judged.assumptions.contains(&assumption)), "{script}");
        assert_eq!(with_answers(script, Answers::Values).verdict.name(), "valid", "{script}");
    }
    let stored = "0 do write 1 => {:v 1}; 0 do read nil => {:v 1}";
    assert_eq!(with_answers(stored, Answers::Recognised).assumptions, [Assumption::AnswersAreValues(1)]);
    assert_eq!(with_answers(stored, Answers::Replies).verdict.name(), "invalid");
}

#[test]
fn equal_times_are_concurrent_only_in_our_own_files_or_on_request() {
    let stale = |key: &str| {
        let line = |(index, [process, kind, f, value]): (usize, &[String; 4])| {
            format!(
                "{{:index {index}, :type :{kind}, :f :{f}, :value {}, :process {process}, :time 5}}\n",
                key.replace('V', value)
            )
        };
        events("0 do write 1; 0 do write 2; 1 do read nil => 1")
            .iter()
            .enumerate()
            .map(line)
            .collect::<String>()
    };
    let judge = |text: &str, ties| {
        judged(&stream(text, ReadOptions { ties, ..ReadOptions::default() }), &Promise::default())
    };
    assert_eq!(judge(&stale("V"), Ties::Recognised).verdict.name(), "invalid");
    assert_eq!(judge(&stale("V"), Ties::Concurrent).verdict.name(), "valid");
    let ours = stale("[\"k\" V]");
    assert_eq!(judge(&ours, Ties::Recognised).assumptions, [Assumption::ConcurrentTies]);
    assert_eq!(judge(&ours, Ties::Ordered).verdict.name(), "invalid");
}

#[test]
fn clients_may_have_names_or_nothing() {
    let fork = "0 do write [[:w 1 1]]; 1 do write [[:w 2 1]]; 2 invoke read [[:r 1 nil] [:r 2 nil]]; 3 invoke read [[:r 2 nil] [:r 1 nil]];
        3 ok read [[:r 2 1] [:r 1 nil]]; 2 ok read [[:r 1 1] [:r 2 nil]]";
    let with = |client: &dyn Fn(u32) -> String| {
        let text = (0..4)
            .fold(edn(fork), |text, process| text.replace(&format!(":process {process},"), &client(process)));
        let verdict = judged(&stream(&text, ReadOptions::default()), &promise("snapshot-isolation")).verdict;
        assert_eq!(verdict.name(), "invalid");
        format!("{verdict:?}")
    };
    assert!(
        with(&|process| format!(":process \"c{process}\",")).contains("event 5 of client c3: read 2 = 1")
    );
    assert!(with(&|_| String::new()).contains("event 5: read 2 = 1"));
}

#[test]
fn a_promise_that_means_nothing_for_a_history_is_refused() {
    let bank = stream(&edn("0 do read nil => {0 7}; 1 do transfer {:amount 2}"), ReadOptions::default());
    let sessions = stream("w 1 1\nw 2 1\n", ReadOptions::default());
    for (recording, words, option) in [
        (&bank, "from 3", "--initial"),
        (&bank, "eventual", "--consistency"),
        (&sessions, "eventual", "--consistency"),
    ] {
        let refusal = judge(recording, &promise(words), &Limits::default()).expect_err(words).to_string();
        assert!(refusal.starts_with(option), "{refusal}");
    }
}

/// The headline, the transactions and the reasons of the first finding.
fn explained(script: &str) -> String {
    let judged = judged(&stream(&edn(script), ReadOptions::default()), &Promise::default());
    let Evidence::Transactions(cycles) = judged.evidence else { panic!("no transactions: {script}") };
    let explanation = Explanation::of(&cycles.history, &cycles.judgement.findings[0]);
    let transactions = explanation.transactions.iter().map(|(name, what)| format!("{name} {what}"));
    [explanation.headline]
        .into_iter()
        .chain(transactions)
        .chain(explanation.reasons)
        .collect::<Vec<_>>()
        .join("\n")
}

#[test]
fn an_explanation_shows_what_its_sentences_rest_on() {
    let interleaved = explained(
        "0 do txn [[:append :x 1] [:append :y 1]]; 1 do txn [[:append :x 2] [:append :y 2]]; 2 do txn [[:r :x [1 2]] [:r :y [2 1]]]",
    );
    assert!(interleaved.contains("read x = [1 2], read y = [2 1]"), "{interleaved}");
    assert!(interleaved.contains("T1 wrote x before T2 appended 2 to it, as T3 read (ww)"), "{interleaved}");

    let stale = explained("0 do txn [[:w :x 1]]; 1 do txn [[:r :x nil]]");
    assert!(stale.starts_with("stale read: "), "{stale}");
    assert!(stale.ends_with("to it (rw)\nT2 ended before T1 was called (realtime)"), "{stale}");

    let appends: Vec<String> = (1..=20).map(|element| format!("0 do txn [[:append :x {element}]]")).collect();
    let read = "1 do txn [[:r :x [1 2 3 4 5 6 7 3 8 9 10 11 12 13 14 15 16 17 18 19 20]] [:r :y []]]";
    let twice = explained(&format!("{}; {read}", appends.join(";")));
    assert!(twice.contains("[.. 3 .. 3 .. 15 16 17 18 19 20]"), "{twice}");
}

fn transaction(process: usize, accesses: &[Value]) -> String {
    ["invoke", "ok"]
        .map(|kind| format!("{}\n", json!({"type": kind, "process": process, "f": "txn", "value": accesses})))
        .concat()
}

/// With a search through the accesses for each access, this would take minutes.
#[test]
#[ignore = "long"]
fn one_transaction_may_have_many_keys() {
    let keys = 0..30_000;
    for (change, seen) in [("w", json!(1)), ("append", json!([1]))] {
        let load: Vec<Value> =
            keys.clone().flat_map(|key| [json!([change, key, 1]), json!(["r", key, seen])]).collect();
        let all: Vec<Value> = keys.clone().map(|key| json!(["r", key, seen])).collect();
        let stale = transaction(2, &[json!(["r", 0, null]), json!(["r", 1, null])]);
        let text = transaction(0, &load) + &transaction(1, &all) + &stale;
        let recording = stream(&text, ReadOptions::default());
        for level in ["read-atomic", "serializable"] {
            let judged =
                histories::judge::decide(&recording, &promise(level), &Limits::default()).expect("it fits");
            assert_eq!(judged.verified(&Limits::default()).verdict.name(), "valid", "{change} {level}");
        }
    }
}

#[test]
#[ignore = "long"]
fn the_limits_reach_the_search_for_causes_and_its_verifier() {
    // Each client reads what the one before wrote; the last one is stale, so that no serial order is the certificate.
    let chain = |client: usize| {
        transaction(client, &[json!(["r", client, (0 < client).then_some(1)]), json!(["w", client + 1, 1])])
    };
    let text = (0..4_000).map(chain).collect::<String>()
        + &transaction(4_000, &[json!(["r", 1, null]), json!(["r", 2, null])]);
    let recording = stream(&text, ReadOptions::default());
    let causal = |limits: &Limits<'_>| {
        histories::judge::decide(&recording, &promise("causal"), limits).expect("it fits")
    };
    let without_time = Limits { may_go_on: &|| false, ..Limits::default() };
    let little_memory = Limits { memory_bytes_max: 1 << 10, ..Limits::default() };
    assert_eq!(causal(&without_time).verdict.name(), "unknown");
    assert_eq!(causal(&little_memory).verdict.name(), "unknown");
    let proof = causal(&Limits::default()).proof.expect("it is valid");
    for limits in [without_time, little_memory] {
        assert!(verify(&recording, &proof, &limits).is_err_and(|doubt| doubt.is_out_of_limits()));
    }
}
