//! Events as lines of text: they mean the same as in `history.edn`.

use histories::format::{Format, read};
use histories::history::Ending;

/// The operations in `text`, one a line, and the warnings; or the error.
fn render(text: &str) -> String {
    let parsed = match read(text.as_bytes(), "file", Format::Auto) {
        Ok(parsed) => parsed,
        Err(error) => return error.to_string(),
    };
    let values = parsed.history.values();
    let mut lines = String::new();
    for operation in parsed.history.operations().iter() {
        let ending = match operation.ending {
            Ending::Ok(answer) => format!("ok {}", values.json(answer)),
            Ending::Fail { error, .. } => format!("fail {error}"),
            Ending::Info { error } => format!("info {}", error.replace("\r", "").replace('\n', "\\n")),
            Ending::Unfinished => "open".to_owned(),
        };
        let value = values.json(operation.value);
        lines += &format!("{} {} {value}: {}\n", operation.process, operation.f, ending.trim());
    }
    parsed.warnings.iter().for_each(|warning| lines += &format!("{warning}\n"));
    lines
}

const EVENTS: &str = "0\t:invoke\t:write\t3
:nemesis\t:info\t:start\t#object[Thing \"{\"
1\t:invoke\t:cas\t[3 4]
0\t:ok\t:write\t3
1\t:fail\t:cas\t[3 4]
0\t:invoke\t:read\tnil
0\t:ok\t:read\t3
1\t:invoke\t:write\t\"a b\"
1\t:info\t:write\t\"a b\"\t[:timeout no answer
  from \"n1\" (3)]
2\t:invoke\t:write\t5
2\t:fail\t:write\t5\t:refused
";

const RENDERED: &str = "0 write 3: ok 3
1 cas [3,4]: fail
0 read null: ok 3
1 write \"a b\": info [:timeout no answer\\n  from \"n1\" (3)]
2 write 5: fail refused
";

#[test]
fn a_text_of_jepsen_is_read() {
    assert_eq!(render(EVENTS), RENDERED);
    assert_eq!(render(&EVENTS.replace('\t', " ")), RENDERED);
    assert_eq!(render(&EVENTS.replace('\n', "\r\n")), RENDERED);
}

#[test]
fn the_messages_of_a_log_are_skipped() {
    let event = |line: &str| match line.starts_with(' ') {
        true => format!("{line}\n"),
        false => format!("2024-12-31 07:50:16,609{{GMT}}\tINFO\t[jepsen worker 0] jepsen.util: {line}\n"),
    };
    let other = "2024-12-31 07:50:16,611{GMT}\tWARN\t[jepsen worker 0] jepsen.core: Process 0 crashed
java.net.SocketTimeoutException: timeout
\tat java.net.Socket.read(Socket.java:7) [na]
2024-12-31 07:50:16,612{GMT}\tINFO\t[main] jepsen.util: Relative time begins now
";
    let log: String =
        EVENTS.lines().map(|line| event(line) + if line.contains('(') { "" } else { other }).collect();
    let log = log.replace(&format!("no answer\n{other}"), "no answer\n");
    assert_eq!(render(&(other.to_owned() + &log)), RENDERED);
    let old = log
        .replace("2024-12-31 07:50:16,609{GMT}\tINFO\t[jepsen worker 0] jepsen.util:", "INFO  jepsen.util -");
    assert_eq!(
        render(&old),
        RENDERED.replace("fail\n", "fail precondition-failed\n"),
        "a failed cas did not match"
    );
}

#[test]
fn a_value_may_take_several_lines() {
    let text = "0 :invoke :write {:a 1\n,:b [2\n3]}\n0 :ok :write {:a 1\n,:b [2\n3]}\n1 :okay :read 5\n";
    assert_eq!(render(text), "file line 7: unknown type `okay`; known are invoke, ok, fail, info");
    assert_eq!(render("0 :invoke :write [1\n0 :ok :write 1\n"), "file line 1: it ends too early");
}

#[test]
fn the_end_of_a_text_may_be_cut_off() {
    let whole = "0 :invoke :write [\"a\"]\n0 :ok :write [\"a\"]";
    let torn = "0 write [\"a\"]: open\nfile line 2: the last event is torn; everything before it is used\n";
    for end in 29..whole.len() {
        assert_eq!(render(&whole[..end]), torn, "{}", &whole[..end]);
    }
    assert_eq!(render(whole), "0 write [\"a\"]: ok [\"a\"]\n");
}

#[test]
fn a_log_without_events_is_refused() {
    let text = "INFO  jepsen.util - 3;:invoke;:write;7\nINFO  jepsen.util - 3;:ok;:write;7\n";
    let error = histories::format::read(text.as_bytes(), "log", histories::format::Format::Auto).unwrap_err();
    assert!(error.to_string().starts_with("log line 1: no line is an event such as "), "{error}");
}
