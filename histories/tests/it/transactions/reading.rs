//! Files that are read in parts.

use std::fmt::Write as _;

use histories::format::ReadOptions;
use histories::transactions::{Access, Level, Status, TxnId, Unjudgeable, judge};
use histories::{HistoryError, Recording, transactions};

/// The transactions in `text`, whatever its format is.
pub(super) fn read(text: &str) -> transactions::History {
    let recording = recording(text).unwrap_or_else(|error| panic!("{error}"));
    recording.transactions().expect("it has transactions")
}

fn recording(text: &str) -> Result<Recording, HistoryError> {
    histories::read_from(text.as_bytes(), "file", ReadOptions::default())
}

/// The line and the text of the error in `text`, or of the warning that its last event is incomplete.
fn complaint(text: &str) -> (Option<u64>, String) {
    match recording(text) {
        Ok(recording) => {
            let warning = recording.warnings.iter().find(|warning| warning.text.contains("is torn"));
            let warning = warning.unwrap_or_else(|| panic!("this was read without a complaint: {text}"));
            (Some(warning.line), warning.text.clone())
        }
        Err(error) => (error.line, error.defect.to_string()),
    }
}

#[test]
#[ignore = "long"]
fn events_may_lie_across_the_parts_of_a_file() {
    let mut text = String::new();
    let count = 40_000;
    for number in 0..count {
        // An event over several lines, with an escaped quote and letters of several bytes.
        let value = format!("[[:append \"k\\\"ü\" {number}]\n [:r \"k\\\"ü\" [{number}]]]");
        for kind in [":invoke", ":ok"] {
            writeln!(text, "{{:type {kind}, :f :txn,\n :process {}, :value {value},\n :time 7}}", number % 7)
                .expect("a string takes everything");
        }
    }
    assert!(4 << 20 < text.len());
    let history = read(&text);
    assert_eq!((history.len(), history.key_count()), (count, 1));
    for txn in [TxnId(0), TxnId(31_111), TxnId(count as u32 - 1)] {
        let [Access::Append(_, version), Access::List(key, list)] = *history.accesses(txn) else {
            panic!("{:?}", history.accesses(txn));
        };
        assert_eq!(history.list(key, list), [version]);
        assert_eq!((history.value(version), history.status(txn)), (&*txn.0.to_string(), Status::Committed));
    }
}

#[test]
fn a_file_that_ends_within_an_event_is_reported() {
    let whole = "{:type :invoke, :f :txn, :process 0, :value [[:append 1 2] [:r 1 nil]]}\n";
    for end in [20, whole.len() - 10, whole.len() - 3] {
        let text = format!("{whole}{}", &whole[..end]);
        assert_eq!(complaint(&text).0, Some(2), "{text}");
    }
}

/// A history with one more event.
fn with(event: &str) -> String {
    let call = r#"{"type":"invoke","process":0,"f":"txn","value":[["append",1,1],["r",2,null]]}"#;
    format!("{call}\n{event}\n")
}

#[test]
fn an_event_that_cannot_be_right_is_named_by_its_line() {
    for (event, message) in [
        (
            r#"{"type":"ok","process":0,"f":"txn","value":[[1,"append",1],["r",2,[]]]}"#,
            "a list of operations",
        ),
        (r#"{"type":"ok","process":0,"f":"txn"}"#, "without saying what it read"),
        (r#"{"type":"done","process":0,"f":"txn","value":[["append",1,1]]}"#, "unknown type"),
        (r#"{"type":"ok","process":1,"f":"txn","value":[["get",1,[7]]]}"#, "a list of operations"),
        (r#"{"type":"ok","process":0,"f":"txn","value":[["append",1,1]]"#, "does not end"),
        (r#"{"type":"invoke","process":0,"f":"txn","value":[["append",1,2]]}"#, "second invocation"),
    ] {
        let (line, text) = complaint(&with(event));
        assert!(line == Some(2) && text.contains(message), "{event}: {line:?}: {text}");
    }
}

#[test]
fn a_file_from_another_system_is_read_as_it_is() {
    let event = r#"{"type":"ok","process":0,"f":"txn","value":[["append",1,1],["r",2,[]]]}"#;
    for text in [with(event), format!("\u{feff}{}", with(event)), with(event).replace('\n', "\r\n")] {
        let history = read(&text);
        assert_eq!((history.len(), history.accesses(TxnId(0)).len()), (1, 2), "{text:?}");
    }
    for empty in ["", "\n\r\n", "\u{feff}"] {
        let (_, text) = complaint(empty);
        assert!(text.contains("not a history"), "{empty:?}: {text}");
    }
}

fn keeps(text: &str, level: Level) -> Result<bool, Unjudgeable> {
    Ok(judge(&read(text))?.keeps(level))
}

/// Operations one after the other: process, function and value.
pub(crate) fn in_turn(operations: &[(u32, &str, &str)]) -> String {
    let events = |(process, f, value): &(u32, &str, &str)| {
        ["invoke", "ok"]
            .map(|kind| format!("{{:type :{kind}, :process {process}, :f :{f}, :value {value}}}\n"))
    };
    operations.iter().flat_map(events).collect()
}

#[test]
fn a_single_value_is_not_taken_for_an_empty_list() {
    assert_eq!(
        keeps(&in_turn(&[(0, "txn", "[[:r 1 7] [:append 1 2]]")]), Level::Serializable),
        Err(Unjudgeable::Mixed)
    );
}

#[test]
fn plume_has_writes_that_were_rolled_back() {
    let check = |value| keeps(&format!("w(1,5,0,-1)\nw(1,6,0,0)\nr(1,{value},1,1)"), Level::ReadCommitted);
    assert_eq!([5, 6].map(check), [Ok(false), Ok(true)]);
}

#[test]
fn a_client_of_jepsens_causal_test_sees_its_last_write() {
    let check = |last| {
        let operations =
            [(0, "read-init", "[3 0]"), (0, "write", "[3 1]"), (0, "write", "[3 2]"), (0, "read", last)];
        keeps(&in_turn(&operations), Level::Causal)
    };
    assert_eq!(["[3 2]", "[3 1]", "[3 0]", "[3 7]"].map(check), [Ok(true), Ok(false), Ok(false), Ok(false)]);
}

#[test]
fn readers_of_jepsens_long_fork_test_agree_about_the_order_of_writes() {
    let check = |last| {
        let writes = in_turn(&[(0, "write", "[[:w 0 1]]"), (1, "write", "[[:w 1 1]]")]);
        let reads = in_turn(&[(2, "read", "[[:r 0 1] [:r 1 nil]]"), (3, "read", last)]);
        keeps(&(writes + &reads), Level::SnapshotIsolation)
    };
    assert_eq!(["[[:r 0 1] [:r 1 1]]", "[[:r 0 nil] [:r 1 1]]"].map(check), [Ok(true), Ok(false)]);
}
