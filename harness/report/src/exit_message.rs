//! What a node printed before it exited by itself.

use record::clues::Frame;
use record::crash::{SIGNAL_CODE_MIN, error_line, last_words};
use record::results::NodeExit;
use record::{Moment, backtrace};

use crate::node_log::NodeLog;
use crate::run::Run;

/// The error is looked for among this many lines that the node logged before its exit.
const LINES_MAX: usize = 500;

impl Run {
    /// The error of a crash, or else the last words of a program that has chosen to exit. After a signal, the last line is arbitrary.
    pub fn exit_message(&self, exit: &NodeExit) -> Option<String> {
        let name = exit.node.as_str();
        let log = self.logs.iter().find(|log| log.name == name)?;
        let at = Moment::after_begin(exit.at_ns);
        let output = output_before(log, at);
        // Standard error is complete, but may end with a later start.
        let has_restarted = log.notable().any(|event| event.name == "started" && at < event.at);
        let stderr = if has_restarted { None } else { self.stderr.get(name) };
        let error = stderr.and_then(|stderr| error_line(stderr)).or_else(|| error_line(&output));
        let code = exit.status.strip_prefix("exit status: ").and_then(|code| code.parse::<u8>().ok());
        if error.is_some() || code.is_none_or(|code| SIGNAL_CODE_MIN <= code) {
            return error;
        }
        last_words(&output)
    }

    /// The program's own frames in the backtrace that it has printed before this `exit`.
    pub fn backtrace(&self, exit: &NodeExit) -> Vec<Frame> {
        let at = Moment::after_begin(exit.at_ns);
        let name = exit.node.as_str();
        let has_crashed_again = self.exits(name).any(|(later, _)| at < later);
        let printed = self.logs.iter().find(|log| log.name == name).map(|log| output_before(log, at));
        // The event log has only the first and the last lines of a long backtrace. Standard error may end with a later one.
        let outputs = if has_crashed_again {
            [printed.as_ref(), None]
        } else {
            [self.stderr.get(name), printed.as_ref()]
        };
        let with_error = outputs.into_iter().flatten().filter(|output| error_line(output).is_some());
        with_error
            .map(|output| backtrace::frames(output))
            .find(|frames| !frames.is_empty())
            .unwrap_or_default()
    }
}

/// What the node of `log` has printed to both of its outputs between its last start and `at`. Of a burst, the log has only the first and
/// the last lines.
pub(crate) fn output_before(log: &NodeLog, at: Moment) -> String {
    let events = log.notable_before(at, LINES_MAX).take_while(|event| event.name != "started");
    let mut lines: Vec<String> = events.filter_map(|event| event.line().map(str::to_owned)).collect();
    lines.reverse();
    lines.join("\n")
}
