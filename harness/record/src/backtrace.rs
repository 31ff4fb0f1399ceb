//! Reads the frames of the last backtrace that a program has printed: of Go, Rust, Python, Java or Node.js, or the place of a failed
//! assertion of C. Frames of runtimes and libraries are left out.

use histories::plain;

use crate::clues::Frame;

const FRAMES_MAX: usize = 8;
const NAME_CHARS_MAX: usize = 200;

/// A function whose name begins like this belongs to a runtime.
const RUNTIME_FUNCTIONS: [&str; 13] = [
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
const RUNTIME_PATHS: [&str; 7] =
    ["/go/src/", "/rustc/", "/lib/python", "site-packages/", "<frozen ", "node:", "node_modules/"];

/// The innermost comes first.
pub fn frames(output: &str) -> Vec<Frame> {
    let lines = Vec::from_iter(output.lines());
    let found = (0..lines.len()).rev().find_map(|start| backtrace_at(&lines[start..]));
    let is_own = |(function, place): &(&str, String)| {
        let is_of_runtime =
            RUNTIME_PATHS.iter().any(|path| place.contains(path)) && !function.starts_with("main.");
        !is_of_runtime && !RUNTIME_FUNCTIONS.iter().any(|prefix| function.starts_with(prefix))
    };
    let shown = |text: &str| plain(&text.chars().take(NAME_CHARS_MAX).collect::<String>());
    let frame = |(function, place): (&str, String)| Frame {
        function: shown(function),
        source: place.rsplit('/').next().filter(|place| !place.is_empty()).map(shown),
    };
    found.into_iter().flatten().filter(is_own).take(FRAMES_MAX).map(frame).collect()
}

/// The function and the place of each frame, if a backtrace begins in the first of `lines`.
fn backtrace_at<'a>(lines: &[&'a str]) -> Option<Vec<(&'a str, String)>> {
    let (first, rest) = lines.split_first()?;
    if first.starts_with("panic: ") || first.starts_with("fatal error: ") {
        return Some(of_go(rest));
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

/// The stack of the first goroutine has two lines for each frame.
fn of_go<'a>(lines: &[&'a str]) -> Vec<(&'a str, String)> {
    let stack = lines.iter().skip_while(|line| !line.starts_with("goroutine ")).skip(1);
    let stack = Vec::from_iter(stack.take_while(|line| !line.is_empty()));
    let frame = |[call, place]: &[&&'a str; 2]| {
        let function = call.rsplit_once('(').map_or(**call, |(function, _)| function);
        (function, place.split_whitespace().next().unwrap_or_default().to_owned())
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

/// ``server: log.c:9: put: Assertion `n > 0' failed.``
fn of_assertion(line: &str) -> Option<(&str, String)> {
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
