//! What a run of the tests leaves out: long tests and most seeds, unless it is the full suite, and tests that the machine cannot run.
//!
//! A test that cannot run names what the machine lacks. A plain `cargo test` passes, and counts such tests at its end.
//! `.ci/run` sets `TRIBUNAL_MAY_SKIP` to the names of what its machine is expected to lack, and then everything else fails.

mod record;
mod size;
mod trial;

use std::env;
use std::fmt::Display;
use std::io::{self, Write};
use std::thread;

pub use record::take_summary;
pub use size::{by_size, is_full_suite, seeds};
pub use trial::{is_failing, require, stop, trial};

/// The variable with the names of what may be missing, separated by spaces. If it is not set, anything may.
const MAY_SKIP: &str = "TRIBUNAL_MAY_SKIP";

/// How a report begins.
const REPORT: &str = "SKIPPED, for lack of";

/// Reports that the current test is skipped because the machine lacks `need`, which is a name such as `lab` or `chromium`.
///
/// # Panics
/// When `TRIBUNAL_MAY_SKIP` is set, and does not have this name.
#[track_caller]
pub fn because(need: &str, reason: impl Display) {
    let reason = reason.to_string();
    count(thread::current().name().unwrap_or_default(), need, &reason);
    // Unlike `eprintln!`, this is not captured, so it is shown although the test passes.
    drop(writeln!(io::stderr(), "{REPORT} {need}: {reason}"));
}

/// Whether tests that have this `need` are skipped. If so, reports it like [`because`].
#[track_caller]
#[expect(clippy::fn_params_excessive_bools, reason = "it takes a condition, like `assert!`")]
pub fn unless(is_there: bool, need: &str, reason: impl Display) -> bool {
    if !is_there {
        because(need, reason);
    }
    !is_there
}

/// Like [`stop`], if a child process has reported on its standard error that the test is skipped.
pub fn stop_like_child(errors: &str) {
    if let Some((need, reason)) = errors.lines().find_map(|line| line.strip_prefix(REPORT)?.split_once(": "))
    {
        stop(need.trim(), reason);
    }
}

#[track_caller]
fn count(test: &str, need: &str, reason: &str) {
    let allowed = env::var_os(MAY_SKIP).map(|names| names.to_string_lossy().into_owned());
    assert!(is_allowed(need, allowed.as_deref()), "{need} is missing, and is not in {MAY_SKIP}: {reason}");
    record::append(test, need, reason);
}

fn is_allowed(need: &str, allowed: Option<&str>) -> bool {
    allowed.is_none_or(|names| names.split_whitespace().any(|name| name == need))
}

#[cfg(test)]
mod tests {
    use super::is_allowed;

    #[test]
    fn with_a_list_only_what_is_listed_may_be_missing() {
        assert!(is_allowed("lab", None));
        assert!(is_allowed("lab", Some("go\nlab chromium")));
        assert!(!is_allowed("lab", Some("")));
        assert!(!is_allowed("lab", Some("unprivileged-lab")));
    }
}
