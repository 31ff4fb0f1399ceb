//! Files that are not histories, or unusual ones: each is refused in one sentence with its line, or read correctly.

use histories::format::{Format, read};

/// The result for `bytes`: the error, or the number of operations with the warnings.
fn result_of(bytes: &[u8]) -> String {
    match read(bytes, "file", Format::Auto) {
        Err(error) => {
            let sentence = error.to_string();
            assert!(!sentence.contains(char::is_control), "{sentence:?}");
            sentence
        }
        Ok(parsed) => {
            let warnings = parsed.warnings.iter().map(|warning| format!("; {warning}"));
            let operations = parsed.history.operations().len();
            format!("{operations} operations{}", warnings.collect::<String>())
        }
    }
}

fn check(bytes: impl AsRef<[u8]>, expected: &str) {
    let bytes = bytes.as_ref();
    assert_eq!(result_of(bytes), expected, "{}", String::from_utf8_lossy(&bytes[..bytes.len().min(300)]));
}

const ASK: &str = r#"{"t":1,"type":"invoke","process":3,"f":"write","value":7}"#;
const EDN: &str = "{:type :invoke, :f :write, :value 7, :process 3}";
const LOG: &str = "INFO  jepsen.util - 3\t:invoke\t:write\t7";

/// A line with this value in place of the 7.
fn with(line: &str, value: &str) -> String {
    line.replace('7', value)
}

#[test]
fn a_file_that_is_not_a_history_is_refused_with_what_it_looks_like() {
    let looks = |bytes: &[u8], look: &str| {
        let rest =
            "and not a history, which has events such as `{:process 0, :type :invoke, :f :write, :value 3}`";
        check(bytes, &format!("file line 1: this is {look}, {rest}"));
    };
    looks(b"", "an empty file");
    looks(b"hello\n", "text without an event");
    looks(b"Invoices of May\n3 apples\n", "text without an event");
    looks(b"<!DOCTYPE html>\n<body>\n", "an HTML page");
    looks(b"\x7fELF\x02\x01\x01\0\0\0", "a program");
    looks(b"\x00\x01\x02\x03", "a binary file");
    looks(b"JEPSEN\0\0\0\x01", "a Fressian file of Jepsen, beside which there is a history.edn");
    looks(b"\x28\xb5\x2f\xfd123", "compressed with zstd, which has to be decompressed first");
    looks(b"{:valid? false,\n :count 3}\n", "the result of a check");
    looks(b"{\"valid?\": false}\n", "the result of a check");
    looks(b"{:name \"etcd\", :nodes [\"n1\"]}\n", "the description of a test");
    check("{:a 1}", "file line 1: the field `f` is missing; unknown are `a`");
    check("[1, 2]\n", "file line 1: an event must be a map");
    check("(defproject jepsen \"1", "file line 1: an event must be a map");
    check("(defproject jepsen)\n", "file line 1: an event must be a map");
}

#[test]
fn a_title_may_stand_before_the_events() {
    for line in [ASK, EDN] {
        check(
            format!("It fails:\n\n{line}\n"),
            "1 operations; file line 1: ignored, because it is not an event",
        );
    }
}

#[test]
fn the_fences_of_markdown_and_lone_carriage_returns_are_named() {
    for line in [ASK, EDN, LOG] {
        let fenced = result_of(format!("It fails:\n```json\n{line}\n```\nWhy?\n").as_bytes());
        assert!(fenced.contains("this is Markdown, whose block of code has to be saved"), "{fenced}");
        let classic = result_of(format!("{line}\r{line}\r").as_bytes());
        assert!(classic.contains("its lines end with lone carriage returns"), "{classic}");
    }
}

#[test]
fn a_journal_may_be_an_array_or_have_commas_between_its_lines() {
    let other = ASK.replace('3', "4");
    check(format!("[{ASK},{other}]"), "2 operations");
    check(format!("[\n  {ASK},\n  {other}\n]\n"), "2 operations");
    check(format!("{ASK},\n{other},\n"), "2 operations");
    check(format!("[{{\"format\":1}},{ASK}"), "1 operations");
    let pretty = |line: &str| line.replace(',', ",\n  ");
    check(
        format!("{}\n{}\n", pretty(ASK), pretty(ASK)),
        "file line 6: second invocation of process 3, which still waits for its write of line 1",
    );
}

#[test]
fn text_may_be_utf_16() {
    for line in [ASK, EDN, LOG] {
        let units = format!("\u{feff}{line}\r\n").encode_utf16().collect::<Vec<_>>();
        check(units.iter().flat_map(|unit| unit.to_le_bytes()).collect::<Vec<_>>(), "1 operations");
        check(units[1..].iter().flat_map(|unit| unit.to_be_bytes()).collect::<Vec<_>>(), "1 operations");
    }
}

#[test]
fn windows_line_ends_and_a_byte_order_mark_are_accepted() {
    for line in [ASK, EDN, LOG] {
        check(format!("\u{feff}{line}\r\n\r\n"), "1 operations");
        check(format!("{line}\r\n"), "1 operations");
    }
}

#[test]
fn numbers_that_would_be_rounded_are_refused() {
    let large = "a number of more than 64 bits; write it as a string";
    for value in ["18446744073709551616", "-9223372036854775809", "1e19", "123456789012345678901234567890"] {
        check(with(ASK, value), &format!("file line 1: a value that cannot be used: {large}"));
    }
    for line in [EDN, LOG] {
        check(with(line, "1e19"), &format!("file line 1: {large}"));
        check(with(line, "123456789012345678901234567890"), "1 operations");
    }
    for value in ["18446744073709551615", "-9223372036854775808", "1e18", "0.1"] {
        for line in [ASK, EDN, LOG] {
            check(with(line, value), "1 operations");
        }
    }
}

#[test]
fn deeply_nested_values_are_refused() {
    for depth in [200, 100_000] {
        let open = "[".repeat(depth);
        let close = "]".repeat(depth);
        let nested = format!("{open}{close}");
        check(
            format!("{}\n{ASK}\n", with(ASK, &nested)),
            "file line 1: a value that cannot be used: recursion limit exceeded",
        );
        check(format!("{}\n{EDN}\n", with(EDN, &nested)), "file line 1: nested more than 64 deep");
        check(with(LOG, &nested), "file line 1: nested more than 64 deep");
        check(format!("{EDN}\n{}\n{EDN}\n", "#a ".repeat(depth)), "file line 2: nested more than 64 deep");
    }
}

#[test]
fn bytes_that_are_not_text_are_refused_with_their_line() {
    let broken = |line: &str| {
        let mut bytes = format!("{line}\n").into_bytes();
        bytes.extend(
            with(line, "\"x\"").replace('3', "4").bytes().map(|byte| if byte == b'x' { 0xff } else { byte }),
        );
        bytes.extend(b"\n\n");
        bytes.extend(line.replace('3', "5").bytes());
        bytes
    };
    check(broken(ASK), "file line 2: not a whole JSON line: invalid unicode code point at column 57");
    check(broken(EDN), "file line 2: not UTF-8");
    check(broken(LOG), "file line 2: not UTF-8");
}

#[test]
fn errors_in_a_vector_of_events_have_their_line() {
    let other = EDN.replace('3', "4");
    check(format!("[{EDN}\n {other}]\n"), "2 operations");
    check(format!("({EDN} {other})"), "2 operations");
    check(format!("; a test\n[\n{EDN}\n{other}\n] ; the end"), "2 operations");
    check(
        format!("[{EDN}\n {other}\n {EDN}\n]"),
        "file line 3: second invocation of process 3, which still waits for its write of line 1",
    );
    check(
        format!("[{EDN}\n {{:type :ok, :f :write, :process 9}}]"),
        "file line 2: completion of process 9 without its invocation",
    );
    check(
        format!("[{EDN}\n {other}\n"),
        "2 operations; file line 3: the last event is torn; everything before it is used",
    );
    check(format!("[{EDN})\n{other}"), "file line 1: unexpected `)`");
}

#[test]
fn an_incomplete_event_does_not_hide_the_following_ones() {
    let open = EDN.trim_end_matches('}');
    let other = EDN.replace('3', "4");
    check(format!("{open}\n{other}\n{other}\n"), "file line 1: the event does not end");
    check(format!("{EDN}\n{open}\n{other}\n"), "file line 2: the event does not end");
    check(format!("{EDN}\n{open}\n"), "file line 2: the event does not end");
}

#[test]
fn decreasing_indices_are_refused_in_every_format() {
    let at = |index: u64, process: u64| {
        format!("{{:index {index}, :type :invoke, :f :read, :process {process}}}\n")
    };
    check(at(5, 0) + &at(6, 1), "2 operations");
    check(at(5, 0) + &at(5, 1), "file line 2: the index 5 follows 5");
    check(at(5, 0) + &at(2, 1), "file line 2: the index 2 follows 5");
}

#[test]
fn events_of_the_nemesis_are_kept_with_any_content() {
    for value in [
        ":majority",
        "nil",
        "{:cut [[\"n1\" \"n2\"]]}",
        "[\"k\" 1]",
        "\"\\u0000\\n\"",
        "#{:a}",
        "#time \"9\"",
    ] {
        for process in [":nemesis", "\"nemesis\"", "nemesis"] {
            let event = format!("{{:type :info, :f :start, :process {process}, :value {value}}}\n");
            let text = format!("{event}{EDN}\n{event}");
            let history = read(text.as_bytes(), "file", Format::Auto).expect("it is well formed").history;
            assert_eq!(history.nemesis().count(), 2, "{text}");
        }
    }
}

#[test]
fn keys_and_values_may_be_nil() {
    let text = "{:type :invoke, :f :write, :value [nil nil], :process 0}\n{:type :ok, :f :write, :value [nil nil], :process 0}\n";
    let history = read(text.as_bytes(), "file", Format::Auto).expect("it is well formed").history;
    let write = history.operations().get(0).expect("there is one");
    assert_eq!(write.key.map(|key| &*key.0), Some("null"));
    for text in [
        "{:type :invoke, :f :write, :value [\"\" 1], :process 0}\n{:type :ok, :f :write, :value [\"\" 1], :process 0}\n",
        "{\"t\":1,\"type\":\"invoke\",\"process\":0,\"f\":\"write\",\"key\":\"\",\"value\":1}\n",
    ] {
        let history = read(text.as_bytes(), "file", Format::Auto).expect("it is well formed").history;
        assert_eq!(history.operations().get(0).map(|write| write.key), Some(None), "an empty name is none");
    }
    check("{:type :invoke, :f :write, :key nil, :value nil, :process 0}", "1 operations");
}

#[test]
fn a_log_may_have_blanks_where_it_has_tabs() {
    check(LOG.replace('\t', " "), "1 operations");
    check(LOG.replace('\t', "   "), "1 operations");
    check("INFO  jepsen.util - 3 :invoke\n", "file line 1: the field `f` is missing");
    check("INFO  jepsen.util - 3 :invoke write 7\n", "file line 1: the field `f` must be a keyword");
    check("INFO  jepsen.util - 3 :invoke :write 7 8\n", "file line 1: an event has one value");
    check(
        "INFO  jepsen.util - x :invoke :write 7\n",
        "file line 1: the field `process` must be a non-negative integer, a keyword or a string",
    );
    check(
        "INFO  jepsen.util - 4 :invoke :write 7\nINFO  jepsen.util - 3 :ok :write 7\n",
        "file line 2: completion of process 3 without its invocation",
    );
    check(
        format!("{LOG}\nsome stack trace\n  of two lines\n"),
        "1 operations; file line 2: ignored, because it is not an event; 2 such lines in total",
    );
}

#[test]
fn an_invalid_certificate_is_refused_in_one_line() {
    use histories::format::certificate;
    let error_of =
        |text: &str| certificate::read(text.as_bytes(), "file").expect_err("it is none").to_string();
    assert_eq!(
        error_of("{\"for\\nmat\":1}"),
        "file line 1: not a line of a certificate: missing field `format` at column 14"
    );
    assert_eq!(
        error_of(
            "{\"format\":1,\"model\":\"register\",\"operations\":1}\n{\"key\":null,\"order\":[-1],\"left_out\":[]}"
        ),
        "file line 2: not a line of a certificate: invalid value: integer `-1`, expected u32 at column 23"
    );
    assert_eq!(
        error_of("{\"format\":2,\"model\":\"register\",\"operations\":1}"),
        "file line 1: a newer version of this program wrote it, in format 2; this one reads format 1"
    );
    assert_eq!(
        error_of("{\"format\":1,\"model\":\"heap\",\"operations\":1}"),
        "file line 1: unknown model `heap`; known are register, cas-register, append, kv, set, lock, counter, fifo-queue, queue, stack, reentrant-lock, fenced-lock, semaphore, multi-register"
    );
    assert_eq!(
        error_of("{\"format\":1,\"model\":\"st\\rack\",\"operations\":1}"),
        "file line 1: unknown model `st\\rack`; known are register, cas-register, append, kv, set, lock, counter, fifo-queue, queue, stack, reentrant-lock, fenced-lock, semaphore, multi-register"
    );
    assert_eq!(
        error_of(""),
        "file line 1: not a line of a certificate: EOF while parsing a value at column 0"
    );
}
