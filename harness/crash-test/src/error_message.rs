//! Chooses the line of a failed command's output that a report quotes.

use std::collections::BTreeSet;

use record::crash::error_line;

use crate::printed::lines;
use crate::sandbox::capture::excerpt;

/// Log levels, from the most severe. The first of them in a line is taken for its level.
const ERROR_LEVELS: [&str; 6] = ["error", "err", "fatal", "abort", "panic", "critical"];
const OTHER_LEVELS: [&str; 8] = ["warning", "warn", "notice", "note", "info", "hint", "debug", "trace"];

/// Parts of error messages that have no level.
const ERROR_PARTS: [&str; 10] = [
    "error",
    "exception",
    "corrupt",
    "damaged",
    "malformed",
    "invalid",
    "fail",
    "cannot",
    "missing",
    "no such",
];

/// How likely a line is the error message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Likelihood {
    /// The command also prints it when it succeeds.
    Usual,
    OtherLevel,
    Plain,
    ErrorWord,
    ErrorLevel,
}

/// The error message of a command. `usual` is what it prints on standard error when it succeeds.
pub(crate) fn error_message(stderr: &[u8], stdout: &[u8], usual: &[u8]) -> Option<String> {
    if let Some(error) = error_line(&String::from_utf8_lossy(stderr)) {
        return Some(error);
    }
    let usual: BTreeSet<&[u8]> = lines(usual).collect();
    // Standard output also has the data, so it counts only if standard error says nothing of an error.
    let line = match (most_likely(stderr, &usual), most_likely(stdout, &usual)) {
        (Some((likelihood, _)), Some((other, line)))
            if likelihood < Likelihood::Plain && Likelihood::Plain < other =>
        {
            line
        }
        (Some((_, line)), _) | (None, Some((_, line))) => line,
        (None, None) => return None,
    };
    Some(excerpt(line))
}

/// The first of several errors, which the others follow from; otherwise the last line.
fn most_likely<'a>(output: &'a [u8], usual: &BTreeSet<&[u8]>) -> Option<(Likelihood, &'a [u8])> {
    let rated = lines(output)
        .map(|line| (if usual.contains(line) { Likelihood::Usual } else { likelihood(line) }, line));
    rated.reduce(|best, next| {
        let is_better = best.0 < next.0 || (best.0 == next.0 && next.0 <= Likelihood::Plain);
        if is_better { next } else { best }
    })
}

fn likelihood(line: &[u8]) -> Likelihood {
    let line = excerpt(line).to_ascii_lowercase();
    let level = line
        .split(|char: char| !char.is_alphanumeric())
        .find(|word| ERROR_LEVELS.contains(word) || OTHER_LEVELS.contains(word));
    match level {
        Some(level) if ERROR_LEVELS.contains(&level) => Likelihood::ErrorLevel,
        Some(_) => Likelihood::OtherLevel,
        None if ERROR_PARTS.iter().any(|part| line.contains(part)) => Likelihood::ErrorWord,
        None => Likelihood::Plain,
    }
}

#[cfg(test)]
mod tests {
    use super::error_message;

    #[track_caller]
    fn check([stderr, stdout, usual]: [&str; 3], expected: &str) {
        assert_eq!(
            error_message(stderr.as_bytes(), stdout.as_bytes(), usual.as_bytes()).as_deref(),
            Some(expected)
        );
    }

    #[test]
    fn the_error_is_quoted_and_not_what_is_logged_after_it() {
        check(["error: bad page\nnotice: closing\n", "", ""], "error: bad page");
        check(["12:00 [ERROR] bad page\n1 error in all\n", "", ""], "12:00 [ERROR] bad page");
        check(["opening\npage 7 is corrupt\nclosing\n", "", ""], "page 7 is corrupt");
        check(["bad page\nwarning: an error log is not configured\n", "", ""], "bad page");
        check(["bad page\ncannot load plug-ins\n", "", "cannot load plug-ins\n"], "bad page");
        check(["info: opening\n", "1\nchecksum error\n2\n", ""], "checksum error");
        check(["opening\nbad page\n", "error 1\n", ""], "bad page");
    }
}
