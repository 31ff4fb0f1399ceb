//! Finds the error in the output of a program that has crashed. Most runtimes print it first, and a long backtrace after it.

mod signal;

use std::process::ExitStatus;

use histories::plain;

use crate::backtrace;

pub use self::signal::Signal;

/// Shells report the end by a signal with this code or a greater one.
pub const SIGNAL_CODE_MIN: u8 = 128;

/// A longer error is cut.
const CHARS_MAX: usize = 300;

/// The message of an exception may have this many lines.
const MESSAGE_LINES_MAX: usize = 20;

/// A program that logs more lines than this after an exception has survived it.
const LINES_AFTER_MAX: usize = 3;

/// The limits of [`last_words`].
const LAST_LINES_MAX: usize = 3;
const LAST_WORDS_CHARS_MAX: usize = 1_000;

/// A line with one of these is more likely to have the reason for an exit than the lines after it.
const ERROR_WORDS: [&str; 4] = ["error", "fatal", "failed", "cannot"];

/// After one of these lines a program of Go, Rust, C++ or Node.js ends.
const FATAL_PREFIXES: [&str; 5] =
    ["panic: ", "fatal error: ", "fatal runtime error: ", "memory allocation of ", "FATAL ERROR: "];

/// The same for parts of lines: glog, the sanitizers.
const FATAL_PARTS: [&str; 2] = ["] Check failed: ", "==ERROR: "];

/// The same, but the message is in the next line: C++, Redis.
const FATAL_HEADINGS: [&str; 2] = ["terminate called after throwing", "=== ASSERTION FAILED ==="];

/// Lines of a backtrace that are not indented.
const TRACE_PREFIXES: [&str; 7] =
    ["note: ", "stack backtrace:", "goroutine ", "Caused by: ", "Node.js v", "[signal ", "exit status "];

/// A backtrace in no known format has at least this many frames, and its error is at most this many lines above them.
const FRAMES_MIN: usize = 3;
const LINES_ABOVE_FRAMES_MAX: usize = 5;

/// With these and [`ERROR_WORDS`], such an error is told from the log before it.
const CRASH_WORDS: [&str; 5] = ["panic", "assert", "abort", "exception", "segmentation fault"];

/// The last fatal error in `output`, in one line that is safe to print. `None` if it has none in a known form.
pub fn error_line(output: &str) -> Option<String> {
    let lines: Vec<&str> = output.lines().collect();
    let (index, error) =
        (0..lines.len()).rev().find_map(|index| Some((index, fatal(&lines[index..])?))).unzip();
    let after_fatal = &lines[index.map_or(0, |index| index + 1)..];
    let error = exception(after_fatal).or(error).or_else(|| error_above_frames(&lines));
    let error = thrown_without_frames(&lines).or(error)?;
    Some(plain(&error.chars().take(CHARS_MAX).collect::<String>()))
}

/// The function in which the error of [`error_line`] has happened, if `output` has its backtrace.
pub fn error_place(output: &str) -> Option<String> {
    error_line(output)?;
    let lines = Vec::from_iter(output.lines());
    match (0..lines.len()).rev().find(|index| fatal(&lines[*index..]).is_some()) {
        Some(index) if exception(&lines[index + 1..]).is_none() => backtrace::place_below(&lines[index..]),
        Some(_) | None => backtrace::last_place(&lines),
    }
}

/// `exit status: 139, SIGSEGV`: with the name of the signal for which its code stands.
pub fn status_in_words(status: ExitStatus) -> String {
    let signal = status.code().and_then(|code| Signal::of_exit_code(u8::try_from(code).ok()?));
    signal.map_or_else(|| status.to_string(), |signal| format!("{status}, {signal}"))
}

/// What a program has said before it exited: its last line, or its last few if the reason is in one of those. `None` if it has said nothing.
pub fn last_words(output: &str) -> Option<String> {
    let lines = output.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with("note: "));
    let mut lines = Vec::from_iter(lines.rev().take(LAST_LINES_MAX));
    let names_error = |line: &&str| ERROR_WORDS.iter().any(|word| line.to_lowercase().contains(word));
    let has_words = |line: &&str| line.contains(char::is_alphanumeric);
    let first = lines.iter().position(names_error).or_else(|| lines.iter().position(has_words)).unwrap_or(0);
    lines.truncate(first + 1);
    lines.reverse();
    let words: String = lines.join(" ").chars().take(LAST_WORDS_CHARS_MAX).collect();
    (!words.is_empty()).then(|| plain(&words))
}

/// Whether `line` looks like a part of a backtrace.
pub fn is_of_backtrace(line: &str) -> bool {
    is_of_known_backtrace(line) || is_native_frame(line)
}

fn is_of_known_backtrace(line: &str) -> bool {
    line.trim().is_empty()
        || line.starts_with(char::is_whitespace)
        || line == "}"
        || TRACE_PREFIXES.iter().any(|prefix| line.starts_with(prefix))
}

/// The error that begins in the first of `lines`, if no program survives it.
fn fatal(lines: &[&str]) -> Option<String> {
    let line = *lines.first()?;
    let is_panic = line.starts_with("thread '") && line.contains(" panicked at ");
    // Rust panics again if the first panic reaches a function that cannot unwind.
    if is_panic && line.contains("core/src/panicking.rs") {
        return None;
    }
    if is_panic && line.ends_with(':') || FATAL_HEADINGS.iter().any(|heading| line.contains(heading)) {
        return Some(format!("{} {}", line.trim(), lines.get(1).map_or("", |next| next.trim())));
    }
    let is_assertion =
        line.contains("Assertion failed: ") || line.contains(": Assertion ") && line.ends_with(" failed.");
    let is_fatal = FATAL_PREFIXES.iter().any(|prefix| line.starts_with(prefix))
        || FATAL_PARTS.iter().any(|part| line.contains(part));
    (is_panic || is_assertion || is_fatal).then(|| line.trim().to_owned())
}

/// The exception of Python, Java or Node.js with which `lines` end.
fn exception(lines: &[&str]) -> Option<String> {
    let last_frame = lines.iter().rposition(|line| is_python_frame(line) || is_frame(line))?;
    let mut after = lines[last_frame..].iter().filter(|line| !is_of_known_backtrace(line));
    if is_python_frame(lines[last_frame]) {
        let error = after.next()?;
        return (after.count() <= LINES_AFTER_MAX).then(|| (*error).to_owned());
    }
    if LINES_AFTER_MAX < after.count() {
        return None;
    }
    let before = &lines[..last_frame];
    let message_end = before.iter().rposition(|line| !is_of_known_backtrace(line))?;
    let mut message = before[..=message_end].iter().rev().take(MESSAGE_LINES_MAX);
    let names_error =
        |line: &&&str| !is_of_known_backtrace(line) && (line.contains("Error") || line.contains("Exception"));
    let error = message.find(names_error).unwrap_or(&before[message_end]);
    let root_cause = before[message_end..].iter().rev().find_map(|line| line.strip_prefix("Caused by: "));
    Some(root_cause.map_or_else(|| (*error).to_owned(), |cause| format!("{error}; caused by {cause}")))
}

/// The error with which Node.js has ended, if it has no frames, like that of an asynchronous system call. It follows the line with
/// the caret that points to its `throw`.
fn thrown_without_frames(lines: &[&str]) -> Option<String> {
    let version = lines.iter().rposition(|line| !line.trim().is_empty())?;
    if !lines[version].starts_with("Node.js v") {
        return None;
    }
    let is_caret = |line: &&str| line.contains('^') && line.trim().chars().all(|char| char == '^');
    let thrown = &lines[lines[..version].iter().rposition(is_caret)? + 1..version];
    if thrown.iter().any(|line| is_frame(line)) {
        return None;
    }
    let first = thrown.iter().find(|line| !line.trim().is_empty())?.trim_end_matches(" {");
    Some(first.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(first).to_owned())
}

/// The error of a program that prints its own backtrace, as many in C and C++ do, if `lines` end with that.
fn error_above_frames(lines: &[&str]) -> Option<String> {
    let last_frame = lines.iter().rposition(|line| is_native_frame(line))?;
    let logged_after = lines[last_frame..].iter().filter(|line| !is_of_backtrace(line)).count();
    let above = lines[..last_frame].iter().rposition(|line| !is_of_backtrace(line))?;
    let frames = lines[above..=last_frame].iter().filter(|line| is_native_frame(line)).count();
    if LINES_AFTER_MAX < logged_after || frames < FRAMES_MIN {
        return None;
    }
    let mut candidates = lines[..=above].iter().rev().take(LINES_ABOVE_FRAMES_MAX);
    let names_crash = |line: &&&str| {
        let line = line.to_lowercase();
        ERROR_WORDS.iter().chain(&CRASH_WORDS).any(|word| line.contains(word))
    };
    candidates.find(names_crash).map(|line| line.trim().to_owned())
}

/// Whether it has an address in the manner of gdb, glog or `backtrace_symbols`, or of a numbered frame. A logger may have put
/// anything before that.
fn is_native_frame(line: &str) -> bool {
    let is_number = |word: &str| !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_digit());
    let is_mark = |word: &str| {
        word == "@" || word.starts_with('#') && is_number(&word[1..]) || word.eq_ignore_ascii_case("frame")
    };
    let has_mark = || line.split_whitespace().any(is_mark);
    line.contains("0x") && (line.contains("[0x") && line.ends_with(']') || has_mark())
}

fn is_python_frame(line: &str) -> bool {
    line.starts_with("  File \"")
}

/// Whether it is a frame of Java or Node.js.
fn is_frame(line: &str) -> bool {
    line.starts_with("\tat ") || line.starts_with("    at ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(output: &str, expected: &str) {
        assert_eq!(error_line(&format!("listening\n{output}")).as_deref(), Some(expected));
    }

    const RUST: &str = "thread 'main' (7) panicked at src/log.rs:4:5:\nno entry 7\nstack backtrace:\n   0: main\n             at ./src/log.rs:4:5\nnote: Some details are omitted\n";
    const GO: &str = "panic: tocommit(9) is out of range\n\ngoroutine 1 [running]:\nmain.commit(...)\n\t/src/log.go:8\nmain.main()\n\t/src/main.go:4 +0x25\n";
    const PYTHON: &str = "Traceback (most recent call last):\n  File \"s.py\", line 3, in <module>\n    log[7]\n    ~~~^^^\nKeyError: 7\n";
    const JAVA: &str = "Exception in thread \"main\" java.lang.RuntimeException: replay\n\tat Log.open(Log.java:9)\nCaused by: java.io.EOFException\n\tat Log.read(Log.java:4)\n\t... 1 more\n";
    const NODE: &str = "/app/log.js:2\n    throw new Error('BUG: not locked');\n    ^\n\nError: BUG: not locked\n    at commit (/app/log.js:2:11)\n    at node:internal/main:36:49 {\n  code: 7\n}\n\nNode.js v20.19.2\n";

    #[test]
    fn the_error_is_quoted_and_not_the_end_of_its_backtrace() {
        check(RUST, "thread 'main' (7) panicked at src/log.rs:4:5: no entry 7");
        check(GO, "panic: tocommit(9) is out of range");
        check(PYTHON, "KeyError: 7");
        check(
            JAVA,
            "Exception in thread \"main\" java.lang.RuntimeException: replay; caused by java.io.EOFException",
        );
        check(NODE, "Error: BUG: not locked");
        check("Error: two\nlines\n    at f (a.js:1:1)\n", "Error: two");
        for assertion in
            ["s: log.c:9: put: Assertion `n > 0' failed.", "Assertion failed: n > 0 (log.c: put: 9)"]
        {
            check(&format!("{assertion}\nAborted (core dumped)\n"), assertion);
        }
    }

    #[test]
    fn an_error_of_node_without_frames_is_quoted_and_not_its_version() {
        let thrown =
            |value| format!("{NODE}/app/lock.js:2\n  throw err;\n  ^\n\n{value}\n\nNode.js v20.19.2\n");
        check(&thrown("[Error: ENOENT: stat 'lock'] {\n  errno: -2\n}"), "Error: ENOENT: stat 'lock'");
        check(&thrown("no lock\n(Use `node --trace-uncaught ...`)"), "no lock");
    }

    #[test]
    fn the_failed_check_above_frames_of_any_format_is_quoted() {
        let error = "0.512 PANIC serve (kv.c:80): check `primary != me' failed";
        for frame in [
            "0.513 ! frame 3: 0x1003",
            "#3  0x000055d0 in on_error (code=7) at kv.c:80",
            "./kv(serve+0x1d) [0x55d0a1]",
            "    @     0x7f3a2c  serve()",
        ] {
            let frames = format!("{frame}\n").repeat(8);
            check(&format!("{error}\n{frames}"), error);
            check(&format!("{error}\nBacktrace:\n{frames}Exiting\n"), error);
            assert_eq!(error_line(&format!("{error}\n{frames}{}", "served\n".repeat(5))), None);
            assert_eq!(error_line(&format!("served\n{frames}")), None);
        }
        assert_eq!(error_line(&format!("a read failed\n{}", "accepted 0x55d0\n".repeat(5))), None);
    }

    #[test]
    fn the_last_words_reach_back_to_the_reason() {
        let check = |output, expected| assert_eq!(last_words(output).as_deref(), expected);
        check("up\nno space left\n\n", Some("no space left"));
        check("up\nbad line \"one\n\".\n", Some("bad line \"one \"."));
        check("up\nFATAL: bad file\nExiting\n", Some("FATAL: bad file Exiting"));
        check("an error\none\ntwo\nthree", Some("three"));
        check(" \n", None);
    }

    #[test]
    fn the_place_of_an_error_is_its_function_without_a_line() {
        let check = |output: &str, expected| assert_eq!(error_place(output).as_deref(), expected);
        check(RUST, Some("main (log.rs)"));
        check(GO, Some("main.commit"));
        check(&GO.replace("main.commit", "main.must"), Some("main.main"));
        check(PYTHON, Some("<module> (s.py)"));
        check(JAVA, Some("Log.read"));
        check(NODE, Some("commit (log.js)"));
        check("s: log.c:9: put: Assertion `n > 0' failed.", Some("put (log.c)"));
        check("Assertion failed: n > 0 (log.c: put: 9)", Some("put (log.c)"));
        check(
            "==7==ERROR: AddressSanitizer: overflow\nREAD of size 4\n    #0 0x7f in __interceptor_memcpy a.inc:8\n    #1 0x55 in put /src/kv.c:7",
            Some("put (kv.c)"),
        );
        check(&format!("{JAVA}{}panic: no entry", "served\n".repeat(5)), None);
    }

    #[test]
    fn a_panic_about_a_panic_is_skipped() {
        let second = "thread 'main' panicked at library/core/src/panicking.rs:2:5:\npanic in a function that cannot unwind\n";
        check(&format!("{RUST}{second}"), "thread 'main' (7) panicked at src/log.rs:4:5: no entry 7");
    }

    #[test]
    fn an_exception_that_the_program_survived_is_not_its_error() {
        for survived in [PYTHON, JAVA, NODE] {
            assert_eq!(error_line(&format!("{survived}{}", "served\n".repeat(5))), None);
            check(&format!("{survived}{GO}"), "panic: tocommit(9) is out of range");
        }
    }

    #[test]
    fn any_pair_of_cut_outputs_gives_a_short_line_or_none() {
        let outputs = [RUST, GO, PYTHON, JAVA, NODE];
        for (first, second) in outputs.into_iter().flat_map(|first| outputs.map(|second| (first, second))) {
            for cut in 0..first.len().min(second.len()) {
                let error = error_line(&format!("{}\u{1b}{}", &first[..cut], &second[cut..]));
                assert!(error.is_none_or(|error| !error.contains(char::is_control)));
            }
        }
    }
}
