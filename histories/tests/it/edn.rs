//! Jepsen's format: a written history is read back, and defects are reported with their line.

use histories::format::{Format, edn, read, write};
use histories::history::{History, Operation};
use histories::verify::verify;
use histories::{Checker, Limits, Linearizable, ModelName, Verdict};
use proptest::prelude::{ProptestConfig, any, prop, proptest};

const JOURNAL: &str = r#"{"format":1,"seed":7,"test":{}}
{"i":0,"t":1,"type":"invoke","process":0,"f":"append","key":"k1","value":"t\"9","error":null,"node":"n1"}
{"i":1,"t":2,"type":"info","process":"nemesis","f":"start-partition","fault":1,"phase":"begin","value":{"cut":[["n1","n2"]]},"verified":true}
{"i":2,"t":3,"type":"ok","process":0,"f":"append","key":"k1","value":"t\"9","error":null}
{"i":3,"t":4,"type":"invoke","process":0,"f":"read","key":"k1","value":null,"error":null}
{"i":4,"t":5,"type":"ok","process":0,"f":"read","key":"k1","value":["t\"9"],"error":null}
{"i":5,"t":6,"type":"invoke","process":1,"f":"cas","key":"k2","value":[1,null],"error":null}
{"i":6,"t":7,"type":"fail","process":1,"f":"cas","key":"k2","value":[1,null],"error":"precondition-failed","saw":2.5}
{"i":7,"t":8,"type":"invoke","process":1,"f":"cas","value":[3,4],"error":null}
{"i":8,"t":9,"type":"info","process":1,"f":"cas","value":[3,4],"error":"no answer: timeout"}
"#;

const EDN: &str = r#"{:index 0, :type :invoke, :f :append, :value ["k1" "t\"9"], :process 0, :time 1, :node "n1"}
{:index 1, :type :info, :f :start-partition, :value {:cut [["n1" "n2"]]}, :process :nemesis, :time 2}
{:index 2, :type :ok, :f :append, :value ["k1" "t\"9"], :process 0, :time 3}
{:index 3, :type :invoke, :f :read, :value ["k1" nil], :process 0, :time 4}
{:index 4, :type :ok, :f :read, :value ["k1" ["t\"9"]], :process 0, :time 5}
{:index 5, :type :invoke, :f :cas, :value ["k2" [1 nil]], :process 1, :time 6}
{:index 6, :type :fail, :f :cas, :value ["k2" [1 nil]], :process 1, :time 7, :error :precondition-failed, :saw 2.5}
{:index 7, :type :invoke, :f :cas, :value [3 4], :process 1, :time 8}
{:index 8, :type :info, :f :cas, :value [3 4], :process 1, :time 9, :error "no answer: timeout"}
"#;

#[test]
fn a_journal_is_exported_as_jepsen_writes_histories() {
    let mut out = Vec::new();
    let warnings = edn::export(JOURNAL.as_bytes(), "journal.jsonl", &mut out).unwrap();
    assert_eq!(warnings, []);
    assert_eq!(String::from_utf8(out).unwrap(), EDN);
}

/// The operations with their values as JSON, because each history numbers its values differently.
fn operations(history: &History) -> Vec<String> {
    let values = history.values();
    let show = |operation: Operation<'_>| {
        let Operation { index, process, f, key, value, call, ret, completed, ending, .. } = operation;
        let answer = operation.answer().map(|answer| values.json(answer));
        let ending = match ending {
            histories::history::Ending::Fail { error, saw } => {
                format!("{error} {:?}", saw.as_ref().map(|saw| values.json(saw)))
            }
            other => format!("{other:?}").chars().take_while(char::is_ascii_alphanumeric).collect(),
        };
        format!(
            "{index:?} {process} {f} {key:?} {} {call:?} {ret:?} {completed:?} {answer:?} {ending}",
            values.json(value)
        )
    };
    history.operations().iter().map(show).collect()
}

#[test]
fn an_exported_history_is_read_back() {
    let ours = History::parse(JOURNAL.as_bytes(), "journal.jsonl").unwrap().history;
    let theirs = read(EDN.as_bytes(), "history.edn", Format::Auto).unwrap().history;
    assert_eq!(operations(&theirs), operations(&ours));
    assert_eq!(theirs.nemesis().count(), 1);
}

fn check(text: &str, expected: &str) {
    let actual = match read(text.as_bytes(), "history.edn", Format::Edn) {
        Err(error) => error.to_string(),
        Ok(parsed) => {
            let warnings: Vec<String> = parsed.warnings.iter().map(ToString::to_string).collect();
            format!("{} operations; {}", parsed.history.operations().len(), warnings.join("; "))
        }
    };
    assert_eq!(actual, expected, "{text}");
}

#[test]
fn defects_are_reported_with_their_line() {
    let ask = "{:type :invoke, :f :write, :value 1, :process 0}\n";
    let line = |text: &str, expected: &str| {
        check(&format!("{ask}{text}\n{ask}"), &format!("history.edn line 2: {expected}"));
    };
    line("{:type :okay, :f :write, :process 0}", "unknown type `okay`; known are invoke, ok, fail, info");
    check(
        &format!("{ask}{{:type :ok, :f :write, :process 1}}\n"),
        "history.edn line 2: completion of process 1 without its invocation",
    );
    line("{:type :ok, :f :write}", "the field `process` is missing");
    line(
        "{:type :ok, :f :write, :process -1}",
        "the field `process` must be a non-negative integer, a keyword or a string",
    );
    line("{:type :ok, :f :read, :process 0}", "process 0 completes a read but invoked a write in line 1");
    line("{:type :ok, :f :write, :process 0 :time}", "a map has a key without a value");
    line("7", "an event must be a map");
    line(ask.trim(), "second invocation of process 0, which still waits for its write of line 1");
    check(
        "{:type :invoke, :f :drop, :process 0}",
        &format!(
            "history.edn line 1: unknown function `drop`; known are {}",
            histories::Function::ALL.map(histories::Function::name).join(", ")
        ),
    );
}

#[test]
fn an_incomplete_end_is_a_warning() {
    let ask = "{:type :invoke, :f :write, :value 1, :process 0}\n";
    let torn = "1 operations; history.edn line 2: the last event is torn; everything before it is used";
    check(&format!("{ask}{{:type :ok, :f :wri"), torn);
    check(&format!("{ask}{{:type :ok, :error \"no"), torn);
    check(&format!("{ask}{{:type :ok,\n :f :wri"), torn);
    check(&format!("{ask}{{:type :ok,\n :f :write,\n"), torn);
}

#[test]
fn a_wrong_last_event_is_an_error_and_not_torn() {
    let ask = "{:type :invoke, :f :write, :value 1, :process 0}\n";
    check(
        &format!("{ask}{{:type :ok, :f :write, :process 0"),
        "1 operations; history.edn line 2: the last event is torn; everything before it is used",
    );
    check(
        &format!("{ask}{{:type :ok, :f :write, :process 0\n"),
        "history.edn line 2: the event does not end",
    );
    check(&format!("{ask}{{:type :ok, :value [1 }}, :process 0"), "history.edn line 2: unexpected `}`");
    check(
        &format!("{ask}{{:type :ok, :value \"\\q\", :process 0"),
        "history.edn line 2: a string has an unknown escape",
    );
}

#[test]
fn an_event_may_span_several_lines() {
    check(
        "{:type :invoke,\n :f :write,\n :value 1 ; one\n :process 0}\n{:type :ok, :f :write, :process 0}",
        "1 operations; ",
    );
}

#[test]
fn a_history_without_times_has_an_order() {
    let text = "{:type :invoke, :f :read, :process 0}\n{:type :ok, :f :read, :process 0}";
    let history = read(text.as_bytes(), "history.edn", Format::Auto).unwrap().history;
    assert_eq!(history.clock(), histories::history::Clock::Ranks);
}

/// The verdict on a history of Jepsen, with the model that supports its operations.
fn judged(text: &str) -> String {
    let history = read(text.as_bytes(), "history.edn", Format::Auto)
        .unwrap_or_else(|error| panic!("{error}\n{text}"))
        .history;
    let model = ModelName::of(&history).expect("a model knows them all");
    let report = Linearizable::new(model).check(&history, &Limits::default());
    match report.verdict {
        Verdict::Valid => {
            verify(&history, model, &report.certificates).expect("the certificate holds");
            format!("{model}: valid, {} keys", report.checked_keys)
        }
        other => format!("{model}: {}", other.name()),
    }
}

/// An operation with its answer, by its own process.
fn op(process: u64, f: &str, asked: &str, answered: &str) -> String {
    format!(
        "{{:type :invoke, :f {f}, :value {asked}, :process {process}}}\n{{:type :ok, :f {f}, :value {answered}, :process {process}}}\n"
    )
}

#[test]
fn all_kinds_of_jepsen_histories_are_judged() {
    let set = op(0, ":add", "1", "1") + &op(1, ":add", "2", "2") + &op(0, ":read", "nil", "#{1 2}");
    assert_eq!(judged(&set), "set: valid, 1 keys");
    assert_eq!(judged(&set.replace("#{1 2}", "[2]")), "set: invalid");
    let keyed = op(0, ":add", "[\"a\" 1]", "[\"a\" 1]")
        + &op(1, ":add", "[7 2]", "[7 2]")
        + &op(0, ":read", "[7 nil]", "[7 #{2}]");
    assert_eq!(judged(&keyed), "set: valid, 2 keys");
    let counter = op(0, ":add", "1", "1") + &op(1, ":add", "-3", "-3") + &op(0, ":read", "nil", "-2");
    assert_eq!(judged(&counter), "counter: valid, 1 keys");
    assert_eq!(judged(&counter.replace(":value -2", ":value 1")), "counter: invalid");
    let lock =
        op(0, ":acquire", "nil", "nil") + &op(0, ":release", "nil", "nil") + &op(1, ":acquire", "nil", "nil");
    assert_eq!(judged(&lock), "lock: valid, 1 keys");
    assert_eq!(judged(&(lock + &op(2, ":acquire", "nil", "nil"))), "lock: invalid");
    let queue = op(0, ":enqueue", "1", "1") + &op(0, ":enqueue", "2", "2") + &op(1, ":dequeue", "nil", "1");
    assert_eq!(judged(&queue), "queue: valid, 1 keys", "Jepsen's queues promise no order");
    assert_eq!(judged(&queue.replace("dequeue, :value 1", "dequeue, :value 3")), "queue: invalid");
}

#[test]
fn transactions_of_one_operation_are_read_as_that_operation() {
    let list =
        op(0, ":txn", "[[:append 3 1]]", "[[:append 3 1]]") + &op(1, ":txn", "[[:r 3 nil]]", "[[:r 3 [1]]]");
    assert_eq!(judged(&list), "append: valid, 1 keys");
    assert_eq!(judged(&list.replace("[1]", "[]")), "append: invalid");
    let register = op(0, ":txn", "[[:w x 1]]", "[[:w x 1]]") + &op(1, ":txn", "[[:r x nil]]", "[[:r x 1]]");
    assert_eq!(judged(&register), "register: valid, 1 keys");
}

#[test]
fn longer_transactions_use_several_registers() {
    let text = op(0, ":txn", "[[:w x 1]]", "[[:w x 1]]")
        + &op(0, ":txn", "[[:r x nil] [:w y 2]]", "[[:r x 1] [:w y 2]]")
        + &op(1, ":txn", "[[:r y nil] [:r x nil]]", "[[:r y 2] [:r x 1]]");
    assert_eq!(judged(&text), "multi-register: valid, 1 keys");
    assert_eq!(judged(&text.replace(" x ", " :x ")), "multi-register: valid, 1 keys");
    assert_eq!(judged(&text.replace("[:r y 2] [:r x 1]", "[:r y nil] [:r x 1]")), "multi-register: invalid");
}

#[test]
fn the_order_of_lines_counts_and_not_the_times() {
    let event = |kind: &str, f: &str, value: u64, process: u64, time: u64| {
        format!("{{:type :{kind}, :f :{f}, :value {value}, :process {process}, :time {time}}}\n")
    };
    // The read returns 2 at the time at which its write is called, but on an earlier line.
    let stale = event("invoke", "write", 1, 0, 10)
        + &event("ok", "write", 1, 0, 20)
        + &event("invoke", "read", 0, 0, 20)
        + &event("ok", "read", 2, 0, 30)
        + &event("invoke", "write", 2, 1, 30)
        + &event("ok", "write", 2, 1, 40);
    assert_eq!(judged(&stale), "register: invalid");
    let backwards = "{:type :info, :f :start, :value nil, :process :nemesis, :time 20}\n".to_owned()
        + &event("invoke", "write", 1, 0, 10)
        + &event("ok", "write", 1, 0, 30);
    assert_eq!(judged(&backwards), "register: valid, 1 keys");
}

#[test]
fn events_of_one_time_are_concurrent_in_files_of_this_crate() {
    let event = |index: u64, kind: &str, f: &str, value: u64, process: u64, time: u64| {
        format!(
            "{{:index {index}, :type :{kind}, :f :{f}, :value [\"k\" {value}], :process {process}, :time {time}}}\n"
        )
    };
    // The read returns 2 at the time at which its write is called.
    let touching = event(0, "invoke", "write", 1, 0, 10)
        + &event(1, "ok", "write", 1, 0, 20)
        + &event(2, "invoke", "read", 0, 0, 21)
        + &event(3, "ok", "read", 2, 0, 30)
        + &event(4, "invoke", "write", 2, 1, 30)
        + &event(5, "ok", "write", 2, 1, 40);
    assert_eq!(judged(&touching), "register: valid, 1 keys");
    assert_eq!(
        judged(&touching.replace(":time 30}\n{:index 4", ":time 29}\n{:index 4")),
        "register: invalid"
    );
}

#[test]
fn a_keyword_differs_from_a_string() {
    let text = op(0, ":write", ":a", ":a") + &op(0, ":read", "nil", ":a");
    assert_eq!(judged(&text), "register: valid, 1 keys");
    assert_eq!(
        judged(&text.replace(
            "nil, :process 0}\n{:type :ok, :f :read, :value :a",
            "nil, :process 0}\n{:type :ok, :f :read, :value \"a\""
        )),
        "register: invalid"
    );
    let history = read(text.as_bytes(), "history.edn", Format::Auto).unwrap().history;
    let mut out = Vec::new();
    write(&mut out, &history, Format::Edn).unwrap();
    assert!(String::from_utf8(out).unwrap().contains(":value :a"), "it is written as a keyword again");
}

#[test]
fn different_values_stay_different() {
    for (written, read) in [
        ("a", "\"a\""),
        ("\\a", "\"a\""),
        ("##Inf", "nil"),
        ("##Inf", "##-Inf"),
        ("#\"a\"", "\"a\""),
        ("1/2", "0.5"),
        ("1/2", "\"1/2\""),
        ("#uuid \"a\"", "\"a\""),
        ("#:a{:b 1}", "{:b 1}"),
        ("0.10000000000000000001M", "0.10000000000000000002M"),
    ] {
        let same = op(0, ":write", written, written) + &op(1, ":read", "nil", written);
        assert_eq!(judged(&same), "register: valid, 1 keys", "{written}");
        let other = op(0, ":write", written, written) + &op(1, ":read", "nil", read);
        assert_eq!(judged(&other), "register: invalid", "{written} {read}");
    }
    let pairs = op(0, ":write", "{:a 1, :b 2}", "{:a 1, :b 2}") + &op(1, ":read", "nil", "{:b 2, :a 1}");
    assert_eq!(judged(&pairs), "register: valid, 1 keys");
}

#[test]
fn jepsens_events_are_read_from_json() {
    let events = r#"{"process":0,"type":"invoke","f":"write","value":1,"time":10,"index":0},
{"process":0,"type":"ok","f":"write","value":1,"time":11,"index":1}"#;
    assert_eq!(judged(&format!("[{events}]")), "register: valid, 1 keys");
    assert_eq!(judged(&events.replace("},", "}")), "register: valid, 1 keys");
}

#[test]
fn a_client_is_not_taken_for_the_nemesis() {
    let text = op(7, ":write", "1", "1");
    assert_eq!(judged(&text.replace(":process 7", ":process \"7\"")), "register: valid, 1 keys");
    assert_eq!(judged(&text.replace(":process 7", ":process \"c7\"")), "register: valid, 1 keys");
}

#[test]
fn registers_start_with_the_value_that_the_caller_states() {
    let read_0 = op(0, ":read", "nil", "0");
    let write_1 = op(0, ":write", "1", "1");
    let history = read((read_0 + &write_1).as_bytes(), "history.edn", Format::Auto).unwrap().history;
    let verdict = |history: &History| {
        Linearizable::new(ModelName::Register).check(history, &Limits::default()).verdict.name()
    };
    assert_eq!(verdict(&history), "invalid");
    assert_eq!(verdict(&history.starting_as(0.into())), "valid");
}

#[test]
fn the_answers_of_reads_decide_between_models_with_the_same_operations() {
    let read_0 = op(0, ":read", "nil", "0");
    let add_1 = op(0, ":add", "1", "1");
    let model = |text: &str| {
        ModelName::of(&read(text.as_bytes(), "history.edn", Format::Auto).unwrap().history).unwrap()
    };
    assert_eq!(model(&read_0), ModelName::Counter);
    assert_eq!(model(&add_1), ModelName::Set);
    assert_eq!(model(&(read_0 + &add_1)), ModelName::Counter);
    let history = read(add_1.as_bytes(), "history.edn", Format::Auto).unwrap().history;
    let report = Linearizable::new(ModelName::Counter).check(&history, &Limits::default());
    assert_eq!(report.verdict, Verdict::Valid, "a counter accepts `add` as well");
}

#[test]
fn the_answer_of_an_addition_may_say_whether_the_element_was_new() {
    let add = |t: u64, new: bool| {
        format!(
            "{{\"t\":{t},\"type\":\"invoke\",\"process\":0,\"f\":\"add\",\"value\":1}}\n\
             {{\"t\":{},\"type\":\"ok\",\"process\":0,\"f\":\"add\",\"value\":{new}}}\n",
            t + 1
        )
    };
    assert_eq!(judged(&(add(1, true) + &add(3, false))), "set: valid, 1 keys");
    assert_eq!(judged(&(add(1, true) + &add(3, true))), "set: invalid");
    assert_eq!(judged(&add(1, false)), "set: invalid");
}

#[test]
fn a_drained_queue_may_change_the_order_but_must_not_lose_values() {
    let queue = op(0, ":enqueue", "1", "1")
        + &op(0, ":enqueue", "2", "2")
        + &op(0, ":enqueue", "3", "3")
        + &op(1, ":dequeue", "nil", "2")
        + &op(1, ":drain", "nil", "[3 1]");
    assert_eq!(judged(&queue), "queue: valid, 1 keys");
    assert_eq!(judged(&queue.replace("[3 1]", "[3]")), "queue: invalid");
    assert_eq!(judged(&queue.replace("[3 1]", "[3 1 2]")), "queue: invalid");
}

#[test]
fn an_anomaly_that_depends_on_a_failed_operation_says_so() {
    let text =
        "{:type :invoke, :f :write, :value 1, :process 0}\n{:type :fail, :f :write, :value 1, :process 0}\n"
            .to_owned()
            + &op(1, ":read", "nil", "1");
    let history = read(text.as_bytes(), "history.edn", Format::Auto).unwrap().history;
    let report = Linearizable::new(ModelName::Register).check(&history, &Limits::default());
    let Verdict::Invalid(anomalies) = report.verdict else { panic!("the write failed") };
    assert!(
        anomalies[0].sentence.ends_with("report `fail` only when it is sure?)"),
        "{}",
        anomalies[0].sentence
    );
}

/// The operations of the history in `text`, without the numbers of their lines. Instead of its times, each has the number of operations
/// that had returned before it.
fn plain(text: &[u8], form: Format) -> Vec<String> {
    let history = read(text, "file", form).unwrap_or_else(|error| panic!("{error}")).history;
    let tell = |(actual, operation): (String, Operation<'_>)| {
        let returned = |other: &Operation<'_>| other.ret.is_some_and(|ret| ret < operation.call);
        let before = history.operations().iter().filter(returned).count();
        let words: Vec<&str> = actual.split(' ').skip(1).filter(|word| !word.contains("Time(")).collect();
        format!("{before} {}", words.join(" "))
    };
    operations(&history).into_iter().zip(history.operations().iter()).map(tell).collect()
}

#[test]
fn a_history_is_the_same_in_every_format_that_can_hold_it() {
    let testdata = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata");
    for (file, forms) in [
        ("cas.jsonl", &[Format::Jsonl, Format::Edn][..]),
        ("append.jsonl", &[Format::Jsonl, Format::Edn]),
        ("jepsen-append.edn", &[Format::Edn, Format::Jsonl]),
        ("jepsen-register.edn", &[Format::Edn, Format::Jsonl]),
        ("kv.txt", &[Format::Porcupine, Format::Edn, Format::Jsonl]),
        ("etcd.log", &[Format::Porcupine, Format::Edn, Format::Jsonl]),
    ] {
        let bytes = std::fs::read(testdata.join(file)).expect("it is there");
        let history = read(&bytes[..], file, Format::Auto).unwrap().history;
        let expected = plain(&bytes, Format::Auto);
        assert!(!expected.is_empty(), "{file}");
        for &form in forms {
            let mut out = Vec::new();
            write(&mut out, &history, form).expect("writing to memory cannot fail");
            assert_eq!(plain(&out, Format::Auto), expected, "{file} as {form}");
        }
    }
}

/// Jepsen's format has no other way to show that a pair is a value.
#[test]
fn an_array_without_a_key_is_not_read_as_a_pair_with_one() {
    let journal = r#"{"t":1,"type":"invoke","process":0,"f":"write","value":[1,2]}
{"t":2,"type":"invoke","process":1,"f":"cas","value":[3,[4]]}
{"t":3,"type":"invoke","process":2,"f":"cas","value":[3,4]}
{"t":4,"type":"ok","process":0,"f":"write","value":[1,2]}
"#;
    let history = History::parse(journal.as_bytes(), "journal").unwrap().history;
    let mut out = Vec::new();
    write(&mut out, &history, Format::Edn).unwrap();
    assert_eq!(plain(&out, Format::Edn), plain(journal.as_bytes(), Format::Jsonl));
    assert_eq!(String::from_utf8(out).unwrap().matches(":key nil").count(), 3);
}

#[test]
fn a_journal_with_a_byte_order_mark_is_exported() {
    let journal = format!("\u{feff}{JOURNAL}");
    let exported = |journal: &str| {
        let mut out = Vec::new();
        edn::export(journal.as_bytes(), "journal", &mut out).unwrap();
        out
    };
    assert_eq!(exported(&journal), exported(JOURNAL));
}

#[test]
fn a_key_is_not_read_as_the_expected_value_of_a_compare_and_set() {
    let journal = r#"{"t":1,"type":"invoke","process":0,"f":"cas","key":"k","value":"no pair"}
{"t":2,"type":"invoke","process":1,"f":"cas","key":"k","value":[3,4]}
"#;
    let history = History::parse(journal.as_bytes(), "journal").unwrap().history;
    let mut out = Vec::new();
    write(&mut out, &history, Format::Edn).unwrap();
    assert_eq!(plain(&out, Format::Edn), plain(journal.as_bytes(), Format::Jsonl));
}

#[test]
fn a_format_that_cannot_hold_a_history_is_refused() {
    let history = History::parse(JOURNAL.as_bytes(), "journal.jsonl").unwrap().history;
    let error = write(Vec::new(), &history, Format::Porcupine).unwrap_err();
    assert_eq!(error.to_string(), "a log of Porcupine's is about one register, or about strings");
}

#[test]
fn increments_are_written_as_additions_for_jepsen() {
    let journal = r#"{"t":1,"type":"invoke","process":0,"f":"inc","key":"k","value":2}
{"t":2,"type":"ok","process":0,"f":"inc","key":"k","value":2}
"#;
    let mut out = Vec::new();
    edn::export(journal.as_bytes(), "journal.jsonl", &mut out).unwrap();
    let text = String::from_utf8(out).unwrap();
    assert!(text.starts_with("{:index 0, :type :invoke, :f :add, :value [\"k\" 2]"), "{text}");
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(2_000) })]

    #[test]
    #[ignore = "long"]
    fn no_mangled_history_makes_the_reader_panic(
        edits in prop::collection::vec((any::<prop::sample::Index>(), any::<bool>(), prop::sample::select(&b"{}[]()#_\":,;0n \\\n"[..])), 1..6)
    ) {
        let mut bytes = EDN.as_bytes().to_vec();
        for (index, replaces, byte) in edits {
            let at = index.index(bytes.len());
            if replaces { bytes[at] = byte } else { bytes.insert(at, byte) }
        }
        if let Err(error) = read(&bytes[..], "history.edn", Format::Edn) {
            let sentence = error.to_string();
            assert!(sentence.starts_with("history.edn line "), "{sentence}");
        }
    }
}
