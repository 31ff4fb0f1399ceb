//! The journal: a written one is read back, and defects are reported in one sentence with the line.

use histories::format::{self, Format};
use histories::history::{Clock, Ending, History, PRECONDITION_FAILED, Parsed, Time};
use histories::journal::{FaultEdge, Header, Journal, Phase};
use histories::op::{Completion, Function, Invocation, Key, Outcome, Process};
use histories::values::Datum;
use proptest::prelude::{ProptestConfig, any, prop, proptest};
use serde_json::{Value, json};

fn invocation(process: u64, f: Function, value: Value) -> Invocation {
    Invocation { process: Process(process), f, key: Key::from("k1"), value }
}

fn completion(process: u64, outcome: Outcome) -> Completion {
    Completion { process: Process(process), outcome, node: None }
}

/// A journal with a line of every kind.
fn journal() -> std::io::Result<String> {
    let write = invocation(0, Function::Write, json!(5));
    let cas = invocation(1, Function::Cas, json!([5, 6]));
    let silent = invocation(1, Function::Cas, json!([6, 7]));
    let read = invocation(1, Function::Read, Value::Null);
    let fault = FaultEdge {
        fault: 1,
        name: "start-partition".to_owned(),
        phase: Phase::Begin,
        value: json!({"nodes": ["n1"]}),
        verified: Some(true),
    };
    let fail = |saw| Outcome::Fail { error: PRECONDITION_FAILED.to_owned(), saw };
    let header = Header { seed: Some(7), began_ns: Some(90), test: json!({"system": "pb"}) };
    let mut bytes = Vec::new();
    let mut journal = Journal::create(&mut bytes, &header)?;
    journal.invoke(1, &write, Some("n1"))?;
    journal.fault(2, &fault)?;
    journal.invoke(3, &cas, None)?;
    journal.complete(4, &cas, &completion(1, fail(Some(json!(4)))))?;
    journal.complete(4, &write, &completion(0, Outcome::Info { error: "timeout".to_owned() }))?;
    journal.invoke(5, &silent, Some("n2"))?;
    journal.complete(6, &silent, &completion(1, fail(None)))?;
    journal.invoke(7, &read, Some("n2"))?;
    let answer = completion(1, Outcome::Ok(json!([1, "t\"2", null])));
    journal.complete(8, &read, &Completion { node: Some("n3".into()), ..answer })?;
    journal.flush()?;
    Ok(String::from_utf8(bytes).expect("JSON is UTF-8"))
}

#[test]
fn the_journal_is_written_in_the_documented_format() {
    let expected = r#"{"format":1,"seed":7,"began_ns":90,"test":{"system":"pb"}}
{"i":0,"t":1,"type":"invoke","process":0,"f":"write","key":"k1","value":5,"error":null,"node":"n1"}
{"i":1,"t":2,"type":"info","process":"nemesis","f":"start-partition","fault":1,"phase":"begin","value":{"nodes":["n1"]},"verified":true}
{"i":2,"t":3,"type":"invoke","process":1,"f":"cas","key":"k1","value":[5,6],"error":null}
{"i":3,"t":4,"type":"fail","process":1,"f":"cas","key":"k1","value":[5,6],"error":"precondition-failed","saw":4}
{"i":4,"t":4,"type":"info","process":0,"f":"write","key":"k1","value":5,"error":"timeout"}
{"i":5,"t":5,"type":"invoke","process":1,"f":"cas","key":"k1","value":[6,7],"error":null,"node":"n2"}
{"i":6,"t":6,"type":"fail","process":1,"f":"cas","key":"k1","value":[6,7],"error":"precondition-failed"}
{"i":7,"t":7,"type":"invoke","process":1,"f":"read","key":"k1","value":null,"error":null,"node":"n2"}
{"i":8,"t":8,"type":"ok","process":1,"f":"read","key":"k1","value":[1,"t\"2",null],"error":null,"node":"n3"}
"#;
    assert_eq!(journal().unwrap(), expected);
}

#[test]
fn a_written_journal_is_read_back() {
    let Parsed { history, warnings, header } =
        History::parse(journal().unwrap().as_bytes(), "journal.jsonl").unwrap();
    assert_eq!(warnings, []);
    let header = header.unwrap();
    assert_eq!((header.seed, header.test), (Some(7), json!({"system": "pb"})));
    let nemesis: Vec<(u64, Time, String)> =
        history.nemesis().map(|(index, t, nemesis)| (index.0, t, nemesis.f.clone())).collect();
    assert_eq!(nemesis, [(1, Time(2), "start-partition".to_owned())]);
    let operations: Vec<_> = history.operations().iter().collect();
    let [write, cas, silent, read] = operations[..] else { panic!("{:?}", history.operations()) };
    assert_eq!((write.index.0, write.call, write.ret, write.completed), (0, Time(1), None, Some(Time(4))));
    assert!(matches!(write.ending, Ending::Info { .. }));
    assert_eq!(
        (write.node, read.node),
        (None, Some("n3")),
        "the node that answered, not the one that was asked"
    );
    let Ending::Fail { error, saw: Some(Datum::One(saw)) } = cas.ending else { panic!("{cas:?}") };
    assert_eq!((error, history.values().get(saw)), (PRECONDITION_FAILED, json!(4)));
    assert!(matches!(silent.ending, Ending::Fail { saw: None, .. }));
    assert_eq!(history.values().json(read.answer().unwrap()), json!([1, "t\"2", null]));
    assert_eq!(read.ret, Some(Time(8)));
}

/// Compares the result for a journal with these lines.
fn check(lines: &[&str], expected: &str) {
    let actual = match History::parse(lines.join("\n").as_bytes(), "journal.jsonl") {
        Err(error) => error.to_string(),
        Ok(parsed) => {
            let warnings: Vec<String> = parsed.warnings.iter().map(ToString::to_string).collect();
            format!("{} operations; {}", parsed.history.operations().len(), warnings.join("; "))
        }
    };
    assert_eq!(actual, expected, "{lines:#?}");
}

const ASK: &str = r#"{"t":1,"type":"invoke","process":3,"f":"write","value":5}"#;
const OK: &str = r#"{"t":2,"type":"ok","process":3,"f":"write","value":5}"#;

#[test]
fn defects_are_reported_with_their_line() {
    let line =
        |text: &str, expected: &str| check(&[ASK, text, OK], &format!("journal.jsonl line 2: {expected}"));
    line(OK.replace("ok", "okay").as_str(), "unknown type `okay`; known are invoke, ok, fail, info");
    line(OK.replace("\"f\"", "\"g\"").as_str(), "the field `f` is missing; unknown are `g`");
    line(
        OK.replace("write", "wriite").as_str(),
        "unknown function `wriite`; known are read, write, cas, append, acquire, release, enqueue, dequeue, add, remove, \
         contains, inc, put, get, push, pop, drain, txn",
    );
    line(OK.replace('3', "4").as_str(), "completion of process 4 without its invocation");
    line(ASK, "second invocation of process 3, which still waits for its write of line 1");
    line(OK.replace("write", "read").as_str(), "process 3 completes a read but invoked a write in line 1");
}

#[test]
fn unusual_fields_are_reported_with_their_line() {
    let line = |text: &str, expected: &str| {
        check(&[ASK, text, OK], &format!("journal.jsonl line 2: {expected}"));
    };
    line(
        OK.replace("\"value\"", "\"key\":\"k\",\"value\"").as_str(),
        "process 3 completes a write of k but invoked a write in line 1",
    );
    line(OK.replace('2', "0").as_str(), "time runs backwards, from 1 to 0");
    let bad_time = "the field `t` must be a non-negative integer in nanoseconds, or seconds with a fraction below 18,446,744,073";
    line(OK.replace('2', "-2").as_str(), bad_time);
    line(OK.replace('2', "-2.5").as_str(), bad_time);
    line(OK.replace("\"t\":2,", "").as_str(), "the field `t` is missing");
    line(OK.replace("\"type\":\"ok\",", "").as_str(), "the field `type` is missing");
    line(OK.replace('3', "\"x\"").as_str(), "the field `process` must be an integer, or \"nemesis\"");
    line(OK.replace("\"ok\"", "7").as_str(), "the field `type` must be a string");
    line(
        OK.replace("\"value\"", "\"key\":[1],\"value\"").as_str(),
        "the field `key` must be a string or an integer",
    );
    line(OK.replace("\"t\"", "\"i\":0,\"t\"").as_str(), "the index 0 follows 0");
    line("[1]", "a line must be a JSON object");
    line("{\"t\":1", "not a whole JSON line: EOF while parsing an object at column 6");
    line("{\"format\":1}", "a second header: two journals in one file");
    line(r#"{"t":2,"type":"info","process":"nemesis"}"#, "the field `f` is missing");
}

#[test]
fn an_unknown_version_is_refused() {
    check(
        &[r#"{"format":2,"seed":1}"#, ASK],
        "journal.jsonl line 1: a newer version of this program wrote it, in format 2; this one reads format 1",
    );
}

#[test]
fn an_incomplete_last_line_is_a_warning() {
    let torn = "1 operations; journal.jsonl line 3: the last line is torn; everything before it is used";
    let next = r#"{"t":3,"type":"invoke","process":3,"f":"write","value":[true,"é",1.5e3]}"#;
    for end in 1..next.len() {
        let bytes = [ASK, "\n", OK, "\n"].concat().into_bytes();
        let bytes = [&bytes, &next.as_bytes()[..end]].concat();
        let parsed = History::parse(&bytes[..], "journal.jsonl").unwrap_or_else(|error| panic!("{error}"));
        assert_eq!(parsed.warnings.len(), 1, "{}", &next[..end.min(60)]);
    }
    check(&[ASK, OK, "{\"t\":3,\"type\""], torn);
    check(&[ASK, OK], "1 operations; ");
    check(&[ASK, OK, "", " "], "1 operations; ");
}

#[test]
fn a_wrong_last_line_is_an_error_and_not_torn() {
    let last = |text: &str, expected: &str| {
        check(&[ASK, text], &format!("journal.jsonl line 2: not a whole JSON line: {expected}"));
    };
    last(&OK.replace('}', ",}"), "trailing comma at column 54");
    last(&OK.replace("5}", "NaN}"), "expected value at column 52");
    last(&OK.replace("\"value\"", "value"), "key must be a string at column 44");
    last(&(OK.replace('}', "") + "\n"), "EOF while parsing an object at column 52");
}

#[test]
fn zeros_at_the_end_are_left_by_a_crash() {
    let torn = "1 operations; journal.jsonl line 3: the last line is torn; everything before it is used";
    check(&[ASK, OK, "\0\0\0\0"], torn);
    check(&[ASK, OK, "{\"t\":3,\0\0"], torn);
    check(&[ASK, &format!("{OK}\0\0")], "1 operations; ");
    check(&["\0\0"], "journal.jsonl line 1: only zeros");
}

#[test]
fn fields_of_ones_own_are_ignored() {
    let ask = ASK.replace("{", r#"{"latency_ms":[4,{"t":9}],"format":"x","#);
    check(&[&ask, &OK.replace("}", r#","format":7}"#)], "1 operations; ");
    check(
        &[ASK, &OK.replace("\"type\"", "\"took\":1,\"kind\"")],
        "journal.jsonl line 2: the field `type` is missing; unknown are `took`, `kind`",
    );
}

#[test]
fn events_of_the_nemesis_may_have_any_content() {
    let line = r#"{"t":1,"type":"info","process":"nemesis","f":"pause","colour":"red"}"#;
    check(&[ASK, line, OK], "1 operations; ");
}

#[test]
fn a_process_without_an_answer_may_call_again() {
    check(
        &[ASK, OK.replace("ok", "info").as_str(), ASK.replace("\"t\":1", "\"t\":3").as_str()],
        "2 operations; ",
    );
}

#[test]
fn an_empty_journal_is_an_empty_history() {
    check(&[""], "0 operations; ");
    check(&["{\"format\":1}"], "0 operations; ");
}

#[test]
fn without_times_the_order_of_the_lines_counts() {
    let lines = [ASK, OK, ASK, OK].join("\n").replace("\"t\":1,", "").replace("\"t\":2,", "");
    for form in [Format::Auto, Format::Jsonl] {
        let history = format::read(lines.as_bytes(), "lines", form).unwrap().history;
        let operations: Vec<_> = history.operations().iter().collect();
        assert_eq!(history.clock(), Clock::Ranks);
        assert!(operations[0].ret < Some(operations[1].call));
    }
}

/// Whole journals with some bytes changed, removed and inserted.
fn mangled(edits: &[(prop::sample::Index, u8, u8)]) -> Vec<u8> {
    edited(journal().expect("writing to memory cannot fail").into_bytes(), edits)
}

fn edited(mut bytes: Vec<u8>, edits: &[(prop::sample::Index, u8, u8)]) -> Vec<u8> {
    for (index, action, byte) in edits {
        let at = index.index(bytes.len());
        match action % 3 {
            0 => bytes[at] = *byte,
            1 => drop(bytes.remove(at)),
            _ => bytes.insert(at, *byte),
        }
    }
    bytes
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(2_000) })]

    #[test]
    #[ignore = "long"]
    fn no_bytes_make_the_readers_panic(bytes in prop::collection::vec(any::<u8>(), 0..300)) {
        for format in Format::ALL {
            drop(format::read(&bytes[..], "bytes", format));
        }
    }

    #[test]
    #[ignore = "long"]
    fn no_damaged_file_makes_a_reader_panic(
        file in prop::sample::select(&["etcd.log", "kv.txt", "jepsen-append.edn", "append.jsonl", "register.certificate"][..]),
        edits in prop::collection::vec((any::<prop::sample::Index>(), any::<u8>(), any::<u8>()), 1..6)
    ) {
        let path = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata").join(file);
        let bytes = edited(std::fs::read(path).expect("it is there"), &edits);
        for format in Format::ALL {
            if let Err(error) = format::read(&bytes[..], "bytes", format) {
                assert!(!error.to_string().contains('\n'), "{error}");
            }
        }
        drop(format::certificate::read(&bytes[..], "bytes"));
    }

    #[test]
    #[ignore = "long"]
    fn no_damaged_journal_makes_the_readers_panic(
        edits in prop::collection::vec((any::<prop::sample::Index>(), any::<u8>(), prop::sample::select(&b"{}[]\":,0n \\\n"[..])), 1..6)
    ) {
        let bytes = mangled(&edits);
        if let Err(error) = History::parse(&bytes[..], "journal.jsonl") {
            let sentence = error.to_string();
            assert!(sentence.starts_with("journal.jsonl line "), "{sentence}");
            assert!(!sentence.contains('\n'), "{sentence}");
        }
    }
}
