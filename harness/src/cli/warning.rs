//! Warnings on standard error. An option that has no effect gets one if it is harmless, because scripts may pass it. Otherwise it is refused.

use std::io::{self, Write};

use histories::plain;
use report::terminal::fitted;

pub(super) fn warn(sentence: &str) {
    let line = fitted(&format!("warning: {}", plain(sentence)), io::stderr());
    // If standard error is closed, the command still runs.
    drop(writeln!(io::stderr(), "{line}"));
}

/// Warns that `option` has no effect in some `circumstances`, such as `without --nemesis`.
pub(super) fn no_effect(option: &str, circumstances: &str) {
    warn(&format!("--{option} has no effect {circumstances}"));
}

/// The same for each of the `options` whose condition holds.
pub(super) fn no_effect_of(options: &[(&str, bool)], circumstances: &str) {
    for (option, _) in options.iter().filter(|(_, is_unused)| *is_unused) {
        no_effect(option, circumstances);
    }
}
