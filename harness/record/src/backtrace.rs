//! Reads the frames of the last backtrace that a program has printed: of Go, Rust, Python, Java, Node.js or a sanitizer, or the place
//! of a failed assertion of C. Frames of runtimes and libraries are left out.

use histories::plain;

use crate::clues::Frame;

const FRAMES_MAX: usize = 8;
const NAME_CHARS_MAX: usize = 200;

/// The message of an error may have this many lines before its backtrace.
const MESSAGE_LINES_MAX: usize = 20;

/// Functions with these names, in any case, only end the program for their callers.
const HELPERS: [&str; 10] =
    ["panic", "panicf", "panicln", "fatal", "fatalf", "must", "assert", "check", "die", "abort"];

/// A function whose name begins like this belongs to a runtime.
const RUNTIME_FUNCTIONS: [&str; 23] = [
    "<std::",
    "<core::",
    "<alloc::",
    "<usize as core::",
    "rust_begin_unwind",
    "__interceptor_",
    "__asan",
    "__libc_",
    "go.uber.org/zap",
    "github.com/sirupsen/logrus",
    "runtime.",
    "panic",
    "log.",
    "reflect.",
    "net/",
    "created by ",
    "java.",
    "jdk.",
    "sun.",
    "std::",
    "core::",
    "alloc::",
    "__rust",
];

/// The same for a part of a path.
const RUNTIME_PATHS: [&str; 11] = [
    "/go/src/",
    "/usr/lib/go-",
    "/usr/share/go-",
    "libsanitizer/",
    "compiler-rt/",
    "/rustc/",
    "/lib/python",
    "site-packages/",
    "<frozen ",
    "node:",
    "node_modules/",
];

/// The innermost comes first.
pub fn frames(output: &str) -> Vec<Frame> {
    let lines = Vec::from_iter(output.lines());
    let found = (0..lines.len()).rev().find_map(|start| backtrace_at(&lines[start..]));
    let frame = |(function, place): (&str, String)| Frame {
        function: shown(function),
        source: place.rsplit('/').next().filter(|place| !place.is_empty()).map(shown),
    };
    found.into_iter().flatten().filter(is_own).take(FRAMES_MAX).map(frame).collect()
}

/// The function that has failed, according to the backtrace of the error in the first of `lines`.
pub fn place_below(lines: &[&str]) -> Option<String> {
    place(&(0..lines.len().min(MESSAGE_LINES_MAX)).find_map(|start| backtrace_at(&lines[start..]))?)
}

/// The same for the last backtrace in `lines`.
pub(crate) fn last_place(lines: &[&str]) -> Option<String> {
    place(&(0..lines.len()).rev().find_map(|start| backtrace_at(&lines[start..]))?)
}

/// The innermost of the program's own functions, or else of any. It has no line number, so that it survives an edit, and a file only if
/// its name has no package.
fn place(frames: &[(&str, String)]) -> Option<String> {
    let mut callers = frames.iter().filter(|(function, _)| !is_of_runtime(function) && !is_helper(function));
    let is_named = |function: &str| !["<module>", "<anonymous>"].contains(&function);
    let own = callers.clone().find(|frame| is_own(frame) && is_named(frame.0));
    let (function, source) = own.or_else(|| callers.next())?;
    let file = source.rsplit('/').next().and_then(|name| name.split(':').next()).unwrap_or_default();
    let is_qualified = function.contains(['.', ':']);
    Some(if is_qualified || file.is_empty() {
        shown(function)
    } else {
        shown(&format!("{function} ({file})"))
    })
}

fn is_own((function, place): &(&str, String)) -> bool {
    let has_runtime_path = RUNTIME_PATHS.iter().any(|path| place.contains(path));
    !is_of_runtime(function) && (!has_runtime_path || function.starts_with("main."))
}

fn is_of_runtime(function: &str) -> bool {
    RUNTIME_FUNCTIONS.iter().any(|prefix| function.starts_with(prefix))
}

fn is_helper(function: &str) -> bool {
    let name = function.rsplit(['.', ':']).next().unwrap_or_default();
    HELPERS.iter().any(|helper| helper.eq_ignore_ascii_case(name))
}

fn shown(text: &str) -> String {
    plain(&text.chars().take(NAME_CHARS_MAX).collect::<String>())
}

/// The function and the place of each frame, if a backtrace begins in the first of `lines`.
fn backtrace_at<'a>(lines: &[&'a str]) -> Option<Vec<(&'a str, String)>> {
    let (first, rest) = lines.split_first()?;
    let is_go_error = first.starts_with("panic: ") || first.starts_with("fatal error: ");
    if is_go_error || first.starts_with("SIGSEGV: ") || first.contains(": panic serving ") {
        let goroutine = rest.iter().position(|line| line.starts_with("goroutine "));
        return Some(goroutine.map(|index| of_go(&rest[index + 1..])).unwrap_or_default());
    }
    // An access in a report of Go's race detector.
    if first.contains(" at 0x") && first.contains("goroutine") {
        return Some(of_go(rest));
    }
    if first.trim_start().starts_with("#0 ") {
        return Some(lines.iter().map_while(|line| of_sanitizer(line)).collect());
    }
    if first.starts_with("stack backtrace:") {
        return Some(of_rust(rest));
    }
    if first.starts_with("Traceback (most recent call last)") {
        let within = rest.iter().take_while(|line| line.starts_with(' '));
        return Some(Vec::from_iter(within.filter_map(|line| of_python(line))).into_iter().rev().collect());
    }
    let is_frame = |line: &&&str| line.starts_with("\tat ") || line.starts_with("    at ");
    if !is_frame(&first) && rest.first().is_some_and(|next| is_frame(&next)) {
        return Some(rest.iter().take_while(is_frame).map(|line| of_java_or_node(line)).collect());
    }
    of_assertion(first).map(|frame| vec![frame])
}

/// The stack of a goroutine has two lines for each frame.
fn of_go<'a>(lines: &[&'a str]) -> Vec<(&'a str, String)> {
    let stack = Vec::from_iter(lines.iter().take_while(|line| !line.is_empty()));
    let frame = |[call, place]: &[&&'a str; 2]| {
        let function = call.rsplit_once('(').map_or(**call, |(function, _)| function);
        (function.trim_start(), place.split_whitespace().next().unwrap_or_default().to_owned())
    };
    stack.as_chunks().0.iter().map(frame).collect()
}

/// `  3: kv::put`, and perhaps `at ./src/kv.rs:4:5` in the next line.
fn of_rust<'a>(lines: &[&'a str]) -> Vec<(&'a str, String)> {
    let mut frames: Vec<(&str, String)> = Vec::new();
    for line in lines.iter().take_while(|line| line.starts_with(' ')).map(|line| line.trim()) {
        match (line.strip_prefix("at "), frames.last_mut()) {
            (Some(place), Some((_, last))) => place.clone_into(last),
            (_, _) => frames.extend(line.split_once(": ").map(|(_, function)| (function, String::new()))),
        }
    }
    frames
}

/// `  File "s.py", line 3, in put`.
fn of_python(line: &str) -> Option<(&str, String)> {
    let (file, rest) = line.strip_prefix("  File \"")?.split_once("\", line ")?;
    let (number, function) = rest.split_once(", in ")?;
    Some((function, format!("{file}:{number}")))
}

/// `at Log.open(Log.java:9)`, `at commit (/app/log.js:2:11)`, or only a place.
fn of_java_or_node(line: &str) -> (&str, String) {
    let frame = line.trim().trim_start_matches("at ").trim_end_matches([' ', '{']);
    match frame.strip_suffix(')').and_then(|frame| frame.split_once('(')) {
        Some((function, place)) => (function.trim().rsplit('/').next().unwrap_or_default(), place.to_owned()),
        None => ("<anonymous>", frame.to_owned()),
    }
}

/// `#0 0x55d0 in put kv.c:7`, or `#0 put kv.c:7 (kv+0x11d0)`. Without debug information it has no source.
fn of_sanitizer(line: &str) -> Option<(&str, String)> {
    let (_number, rest) = line.trim_start().strip_prefix('#')?.split_once(' ')?;
    let named = rest.split_once(" in ").map_or(rest, |(_, named)| named).split(" (").next()?;
    let (function, source) =
        named.rsplit_once(' ').filter(|(_, source)| source.contains(':')).unwrap_or((named, ""));
    (!function.starts_with("0x")).then(|| (function, source.to_owned()))
}

/// ``server: log.c:9: put: Assertion `n > 0' failed.`` of glibc, or `Assertion failed: n > 0 (log.c: put: 9)` of musl.
fn of_assertion(line: &str) -> Option<(&str, String)> {
    if let Some(rest) = line.strip_prefix("Assertion failed: ") {
        let mut parts = rest.strip_suffix(')')?.rsplit_once(" (")?.1.split(": ");
        let file = parts.next()?;
        return Some((parts.next()?, format!("{file}:{}", parts.next()?)));
    }
    let (before, _) = line.split_once(": Assertion ")?;
    let mut parts = before.splitn(3, ": ");
    let (_program, place, function) = (parts.next()?, parts.next()?, parts.next()?);
    Some((function, place.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(output: &str, expected: &str) {
        let found = frames(&format!("listening\n{output}"));
        assert_eq!(Vec::from_iter(found.iter().map(Frame::to_string)).join(" < "), expected);
        for cut in (0..output.len()).filter(|cut| output.is_char_boundary(*cut)) {
            assert!(frames(&output[..cut]).len() <= FRAMES_MAX && frames(&output[cut..]).len() <= FRAMES_MAX);
        }
    }

    #[test]
    fn the_own_frames_of_each_language_are_read_the_innermost_first() {
        check(
            "panic: nil map\n\ngoroutine 7 [running]:\npanic({0x5, 0x6})\n\t/go/src/runtime/panic.go:7 +0x1\nmain.(*Store).Put(0xc0)\n\t/src/store.go:41 +0x61\nnet/rpc.call(0xc0)\n\t/go/src/net/rpc/server.go:3 +0x1f\n\ngoroutine 1 [select]:\nmain.main()\n\t/src/main.go:4\n",
            "main.(*Store).Put (store.go:41)",
        );
        check(
            "thread 'main' panicked at src/log.rs:4:5:\nno entry\nstack backtrace:\n   0: core::panicking::panic_fmt\n   1: kv::log::get\n             at ./src/log.rs:4:5\n   2: kv::main\nnote: Some details are omitted\n",
            "kv::log::get (log.rs:4:5) < kv::main",
        );
        check(
            "Traceback (most recent call last):\n  File \"s.py\", line 9, in serve\n    load()\n  File \"s.py\", line 3, in load\n    log[7]\n  File \"/usr/lib/python3/json.py\", line 1, in loads\nKeyError: 7\n",
            "load (s.py:3) < serve (s.py:9)",
        );
        check(
            "Exception in thread \"main\" E: replay\n\tat Main.main(Main.java:2)\nCaused by: java.io.EOFException\n\tat java.base/java.io.In.read(In.java:1)\n\tat Log.read(Log.java:4)\n",
            "Log.read (Log.java:4)",
        );
        check(
            "Error: BUG\n    at commit (/app/log.js:2:11)\n    at node:internal/main:36:49 {\n",
            "commit (log.js:2:11)",
        );
        check(
            "server: src/raft.c:645: raft_claim: Assertion `r->leader' failed.\n",
            "raft_claim (raft.c:645)",
        );
        check("no space left\n", "");
    }
}
