//! Finds the reports of crashes among the lines that a server prints, whether the server survives them or not.
//!
//! A report is recognised by the line with which a runtime begins it. A backtrace alone is none: correct servers log the exceptions that
//! they handle. The rest of a report may be read later, so it is logged at once, and again whenever more is known.

use record::backtrace;
use record::crash::Signal;

use super::sanitizer::{SanitizerReport, is_undefined_behavior};
use crate::crash::{CrashKind, CrashReport};
use crate::event::Event;
use crate::printed::Printed;
use crate::report::Source;

/// A report has at most 200 lines, each cut at 2,000 characters.
const LINES_MAX: usize = 200;
const LINE_CHARS_MAX: usize = 2_000;

/// Of the different reports that a server prints at once, at most 20 are logged.
const REPORTS_MAX: usize = 20;

/// What runtimes, shells and the parents of workers print about a process that a signal has ended.
const SIGNAL_PARTS: [(&str, Signal); 16] = [
    ("[signal SIGSEGV: ", Signal::SEGV),
    ("[signal SIGBUS: ", Signal::BUS),
    ("[signal SIGFPE: ", Signal::FPE),
    ("SIGSEGV: segmentation violation", Signal::SEGV),
    ("SIGILL: illegal instruction", Signal::ILL),
    ("#  SIGSEGV (0x", Signal::SEGV),
    ("#  SIGBUS (0x", Signal::BUS),
    ("#  SIGILL (0x", Signal::ILL),
    ("#  SIGFPE (0x", Signal::FPE),
    ("*** SIGSEGV (@", Signal::SEGV),
    ("Fatal Python error: Segmentation fault", Signal::SEGV),
    ("[BUG] Segmentation fault", Signal::SEGV),
    ("terminated by signal 11", Signal::SEGV),
    ("crashed by signal: 11", Signal::SEGV),
    ("exited on signal 11", Signal::SEGV),
    ("got signal 11", Signal::SEGV),
];

/// dash prints only this, and bash puts the number of the process before it.
const SHELL_WORDS: [(&str, Signal); 4] = [
    ("Segmentation fault", Signal::SEGV),
    ("Bus error", Signal::BUS),
    ("Illegal instruction", Signal::ILL),
    ("Floating point exception", Signal::FPE),
];

/// With these, Go, Rust and glibc end a program that has broken their rules.
const DEFECT_PREFIXES: [&str; 11] = [
    "panic: runtime error: ",
    "panic: assignment to entry in nil map",
    "fatal error: concurrent map ",
    "fatal error: stack overflow",
    "fatal runtime error: stack overflow",
    "*** stack smashing detected ***",
    "*** buffer overflow detected ***",
    "double free or corruption (",
    "free(): double free detected",
    "free(): invalid ",
    "malloc(): corrupted ",
];

/// The same for the errors with which a thread of Rust or Java ends.
const DEFECT_ERRORS: [&str; 4] = [
    "index out of bounds: the len is ",
    " out of range for slice of length ",
    "java.lang.NullPointerException",
    "IndexOutOfBoundsException",
];

/// The reports in one output of a server.
#[derive(Debug)]
pub(super) struct CrashReports {
    source: Source,
    sanitizer: SanitizerReport,
    open: Option<OpenReport>,
}

/// The latest report, which further lines may complete.
#[derive(Debug)]
struct OpenReport {
    format: Format,
    /// The number of its first line in the output.
    number: u64,
    lines: Vec<String>,
    logged: Option<CrashReport>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Format {
    Signal(Signal),
    Defect,
    GoRace,
    UndefinedBehavior,
    RustPanic,
    /// `net/http` recovers from the panic of a handler.
    GoHandler,
    JavaThread,
    PythonThread,
    RubyThread,
}

impl CrashReports {
    pub(super) const fn new(source: Source) -> Self {
        Self { source, sanitizer: SanitizerReport::new(), open: None }
    }

    /// The events of `lines` that were printed at once, after `count_before` others.
    pub(super) fn read(&mut self, lines: &[String], count_before: u64) -> Vec<Event> {
        let mut reports = Vec::new();
        for (number, line) in (count_before + 1..).zip(lines) {
            let line = Printed::new(line);
            let line = line.visible();
            if let Some(summary) = self.sanitizer.read(line) {
                let error = shortened(&summary);
                let kind = CrashKind::Sanitizer;
                add(
                    &mut reports,
                    Some(CrashReport { source: self.source, number, kind, error, place: None }),
                );
            }
            match (Format::of(line), &mut self.open) {
                // Go names the signal below its panic.
                (Some(format @ Format::Signal(_)), Some(open)) if open.is_defect_without_stack() => {
                    open.format = format;
                    open.lines.push(shortened(line));
                }
                (Some(format), _) => {
                    add(&mut reports, self.take_news());
                    self.open =
                        Some(OpenReport { format, number, lines: vec![shortened(line)], logged: None });
                }
                (None, Some(open)) if open.lines.len() < LINES_MAX => open.lines.push(shortened(line)),
                (None, Some(_) | None) => {}
            }
        }
        add(&mut reports, self.take_news());
        self.open.take_if(|open| LINES_MAX <= open.lines.len());
        reports.into_iter().map(Event::CrashReport).collect()
    }

    /// The open report, unless it was logged as it is now.
    fn take_news(&mut self) -> Option<CrashReport> {
        let open = self.open.as_mut()?;
        let report = open.parse(self.source);
        let former = open.logged.replace(report.clone());
        (former.as_ref() != Some(&report)).then_some(report)
    }
}

impl OpenReport {
    fn is_defect_without_stack(&self) -> bool {
        self.format == Format::Defect && self.lines.iter().all(|line| !line.is_empty())
    }

    fn parse(&self, source: Source) -> CrashReport {
        let lines = Vec::from_iter(self.lines.iter().map(String::as_str));
        let error = shortened(self.error().trim());
        let kind = match self.format {
            Format::Signal(signal) => CrashKind::Signal(signal),
            Format::Defect => CrashKind::Defect,
            Format::GoRace | Format::UndefinedBehavior => CrashKind::Sanitizer,
            Format::RustPanic | Format::JavaThread if DEFECT_ERRORS.iter().any(|it| error.contains(it)) => {
                CrashKind::Defect
            }
            Format::RustPanic
            | Format::GoHandler
            | Format::JavaThread
            | Format::PythonThread
            | Format::RubyThread => CrashKind::ThreadPanic,
        };
        let place = if self.format == Format::GoRace {
            racing_functions(&lines)
        } else {
            backtrace::place_below(&lines)
        };
        CrashReport { source, number: self.number, kind, error, place }
    }

    /// What went wrong, without the name of the thread, which may differ in each run.
    fn error(&self) -> String {
        let first = self.lines[0].as_str();
        let second = self.lines.get(1).map_or("", String::as_str);
        let after = |part| first.split_once(part).map_or("", |(_, rest)| rest);
        match self.format {
            Format::Signal(_) | Format::Defect | Format::UndefinedBehavior => first.to_owned(),
            Format::GoRace => "Go's race detector found a data race".to_owned(),
            Format::RustPanic => {
                let message = if first.ends_with(':') { second } else { "" };
                format!("a thread panicked at {} {message}", after(" panicked at "))
            }
            Format::GoHandler => {
                let message = after("panic serving ").split_once(": ").map_or("", |(_, message)| message);
                format!("an HTTP handler panicked: {message}")
            }
            Format::JavaThread => {
                format!("a thread ended with {}", first.splitn(3, '"').nth(2).unwrap_or_default().trim())
            }
            Format::PythonThread => {
                let is_exception = |line: &&String| !line.starts_with(' ') && !line.starts_with("Traceback ");
                let exception = self.lines[1..].iter().find(is_exception);
                format!("a thread ended with {}", exception.map_or("an exception", String::as_str))
            }
            Format::RubyThread => format!("a thread ended with {second}"),
        }
    }
}

impl Format {
    /// That of the report which begins with `line`.
    fn of(line: &str) -> Option<Self> {
        let format = if let Some(signal) = signal_in(line) {
            Self::Signal(signal)
        } else if DEFECT_PREFIXES.iter().any(|prefix| line.starts_with(prefix)) {
            Self::Defect
        } else if line == "WARNING: DATA RACE" {
            Self::GoRace
        } else if is_undefined_behavior(line) {
            Self::UndefinedBehavior
        } else if is_rust_panic(line) {
            Self::RustPanic
        } else if line.contains("http: panic serving ") || line.contains("http2: panic serving ") {
            Self::GoHandler
        } else if line.starts_with("Exception in thread \"") {
            Self::JavaThread
        } else if line.starts_with("Exception in thread ") && line.ends_with(':') {
            Self::PythonThread
        } else if line.ends_with("terminated with exception (report_on_exception is true):") {
            Self::RubyThread
        } else {
            return None;
        };
        Some(format)
    }
}

/// Adds `report`, unless `reports` have its like or are too many.
fn add(reports: &mut Vec<CrashReport>, report: Option<CrashReport>) {
    let Some(report) = report else { return };
    let detail = report.detail();
    if reports.len() < REPORTS_MAX && reports.iter().all(|earlier| earlier.detail() != detail) {
        reports.push(report);
    }
}

fn signal_in(line: &str) -> Option<Signal> {
    let of_shell = SHELL_WORDS.iter().find(|(words, _)| {
        line.split_once(words).is_some_and(|(before, after)| {
            let is_of_dash = before.is_empty() && ["", " (core dumped)"].contains(&after);
            let is_of_bash = before.contains(": line ") && before.trim_end().ends_with(char::is_numeric);
            is_of_dash || is_of_bash
        })
    });
    of_shell.or_else(|| SIGNAL_PARTS.iter().find(|(part, _)| line.contains(part))).map(|(_, signal)| *signal)
}

/// Rust panics again if the first panic reaches a function that cannot unwind.
fn is_rust_panic(line: &str) -> bool {
    line.contains("thread '") && line.contains(" panicked at ") && !line.contains("core/src/panicking.rs")
}

/// The functions of both accesses, in an order that does not depend on which came first.
fn racing_functions(lines: &[&str]) -> Option<String> {
    let is_access = |line: &str| line.contains(" at 0x") && line.contains(" by ") && line.ends_with(':');
    let accesses = (0..lines.len()).filter(|index| is_access(lines[*index])).take(2);
    let mut functions = Vec::from_iter(accesses.filter_map(|index| backtrace::place_below(&lines[index..])));
    functions.sort();
    functions.dedup();
    (!functions.is_empty()).then(|| functions.join(" and "))
}

fn shortened(line: &str) -> String {
    line.chars().take(LINE_CHARS_MAX).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    /// The last form of each report, if `batch` lines are read at a time.
    fn reports(output: &str, batch: usize) -> Vec<(CrashKind, String)> {
        let lines = Vec::from_iter(output.lines().map(str::to_owned));
        let mut reader = CrashReports::new(Source::Stderr);
        let mut found = BTreeMap::new();
        for (count, lines) in (0..).step_by(batch).zip(lines.chunks(batch)) {
            for event in reader.read(lines, count) {
                let Event::CrashReport(report) = event else { panic!("{event:?}") };
                found.insert(report.number, (report.kind, report.detail()));
            }
        }
        found.into_values().collect()
    }

    fn check(output: &str, kind: CrashKind, detail: &str) {
        for batch in [1, 2, 100] {
            assert_eq!(reports(&format!("up\n{output}\nserved"), batch), [(kind, detail.to_owned())]);
        }
    }

    #[test]
    fn the_end_of_a_thread_is_reported_with_its_function_and_without_its_name() {
        let check = |output, detail| check(output, CrashKind::ThreadPanic, detail);
        check(
            "thread 'worker' (7) panicked at src/log.rs:4:5:\nno entry\nstack backtrace:\n   0: core::panicking::panic_fmt\n   1: kv::get",
            "a thread panicked at src log rs no entry, at: kv::get",
        );
        check(
            "Exception in thread Thread-1 (run):\nTraceback (most recent call last):\n  File \"/a/s.py\", line 3, in load\n    log[7]\nKeyError: 7",
            "a thread ended with KeyError, at: load (s.py)",
        );
        check(
            "Exception in thread \"sync\" java.lang.IllegalStateException\n\tat Log.sync(Log.java:9)",
            "a thread ended with java lang IllegalStateException, at: Log.sync",
        );
        check(
            "2027/01/09 http: panic serving 10.0.0.1:4711: no entry\ngoroutine 5 [running]:\nnet/http.(*conn).serve.func1()\n\t/go/src/net/http/server.go:1 +0x1\nmain.get(0x1)\n\t/src/kv.go:4 +0x1",
            "an HTTP handler panicked no entry, at: main.get",
        );
    }

    #[test]
    fn a_signal_is_reported_although_a_runtime_or_a_shell_has_caught_it() {
        let check = |output, detail| check(output, CrashKind::Signal(Signal::SEGV), detail);
        check(
            "panic: runtime error: nil\n[signal SIGSEGV: segmentation violation]\n\ngoroutine 1 [running]:\nmain.get()\n\t/src/kv.go:4",
            "panic runtime error nil, at: main.get",
        );
        check("#  SIGSEGV (0xb) at pc=0x7f, pid=3", "SIGSEGV at pc pid");
        check("Segmentation fault (core dumped)", "Segmentation fault core dumped");
        check("run: line 2:  17 Segmentation fault      ./kv", "run line Segmentation fault kv");
    }

    #[test]
    fn a_data_race_is_the_same_whichever_access_came_first() {
        for [first, second] in [["Put", "Get"], ["Get", "Put"]] {
            let report = format!(
                "WARNING: DATA RACE\nWrite at 0x0c by goroutine 7:\n  main.{first}()\n      /src/kv.go:41 +0x44\n\n\
                 Previous read at 0x0c by main goroutine:\n  main.{second}()\n      /src/kv.go:9 +0x4\n"
            );
            check(
                &report,
                CrashKind::Sanitizer,
                "Go s race detector found a data race, at: main.Get and main.Put",
            );
        }
    }

    #[test]
    fn undefined_behavior_is_reported_with_its_function() {
        let report = "kv.c:3:14: runtime error: division by zero\n    #0 0x55d0 in share /src/kv.c:3";
        check(report, CrashKind::Sanitizer, "kv c runtime error division by zero, at: share (kv.c)");
    }

    #[test]
    fn errors_that_a_server_has_handled_are_no_reports() {
        let handled = "Exception occurred during processing of request from ('10.0.0.1', 4711)\n\
            Traceback (most recent call last):\n  File \"s.py\", line 3, in load\nKeyError: 7\n\
            WARN Exception in thread \"sync\", retrying\njava.lang.NullPointerException\n\tat Log.sync(Log.java:9)\n\
            recovered from panic: runtime error: index out of range\n12:30:01: runtime error: x\n\
            installed a handler for Segmentation fault\nBus error count: 0";
        assert_eq!(reports(handled, 100), []);
    }
}
