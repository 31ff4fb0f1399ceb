//! Writes `check.sh`, which runs the check on a copy of a failing state, and fails as long as the promise is broken there.
//!
//! It needs only a POSIX shell and awk, so it can be attached to a bug report. The file `expected` tells it what the check may print. Each
//! row has a tag, two numbers and a line, separated by single spaces:
//!
//! * `key MIN MAX -` begins a key, which must be printed at least `MIN` times and may be printed at most `MAX` times;
//! * `allowed 0 0 LINE` and `stale 0 0 LINE` are the lines of that key;
//! * `deleted 0 0 LINE` is a line that is ignored.

use std::io;
use std::path::Path;

use record::crash_test::{FailureKind, Promise};
use record::store::files;

use crate::Settings;
use crate::acknowledgements::{Acknowledgements, Expected, NextCommit};
use crate::baseline::Baseline;
use crate::checker::Counterexample;
use crate::sandbox::STDOUT_BYTES_MAX;
use crate::settings::{ACKNOWLEDGED, DATA, substitute};

/// Compares the output of the check with `expected`, which it reads first. Not every awk can read a NUL, so both have `\001` instead.
const COMPARISON: &str = r#"
function fail(problem) { print problem; failed = 1 }
NR == FNR {
    line = $0; sub(/^[^ ]* [^ ]* [^ ]* /, "", line)
    if ($1 == "key") { keys++; least[keys] = $2; most[keys] = $3; next }
    key[line] = keys; tag[line] = $1
    if ($1 == "allowed" && !(keys in wanted)) wanted[keys] = line
    next
}
{ sub(/^[ \t\r\f]+/, ""); sub(/[ \t\r\f]+$/, "") }
$0 == "" { next }
!($0 in key) { if (exact) fail("never committed: " $0); next }
tag[$0] == "deleted" { next }
{ shown[key[$0]] = $0; if (++times[key[$0]] > most[key[$0]] && exact) fail("duplicate: " $0) }
END {
    for (k = 1; k <= keys; k++) {
        if (k in shown && tag[shown[k]] == "stale") fail("stale: " shown[k])
        else if (times[k] < least[k]) fail("missing: " wanted[k])
    }
    exit failed
}
"#;

/// Writes the script for `counterexample` into `directory`, beside its `data` and `acknowledged`.
pub(super) fn write(
    directory: &Path,
    counterexample: &Counterexample,
    next: NextCommit,
    settings: &Settings,
    baseline: &Baseline,
) -> io::Result<()> {
    let here = quoted(&std::env::current_dir()?.to_string_lossy());
    // The path of the copy goes between the quotes, so that it is expanded also within the check's own quotes.
    let check = substitute(&quoted(&settings.check), DATA, "'\"$copy\"'/data");
    let mut check = format!("sh -c {}", substitute(&check, ACKNOWLEDGED, "'\"$copy\"'/acknowledged"));
    if counterexample.kind == FailureKind::CheckHung {
        check = format!("timeout -k 1 {} {check}", baseline.timeout.as_secs_f64());
    }
    let mut script = format!(
        r#"#!/bin/sh
# Runs the check on a copy of the state that the power loss left, and fails if the promise is broken.
failure=$(cd "$(dirname "$0")" && pwd) || exit
copy=$(mktemp -d /tmp/crash-state.XXXXXX) || exit
cp -a "$failure/data" "$failure/acknowledged" "$copy" || exit
echo "checking a copy in $copy/data" >&2
cd {here} || exit
"#
    );
    let promise = baseline.acknowledgements.promise();
    if promise == Promise::Opens && counterexample.kind != FailureKind::CheckHung {
        return files::write(&directory.join("check.sh"), format!("{script}exec {check}\n"));
    }
    script += &format!(
        r#"{{ {check}; echo $? > "$copy/status"; }} | head -c {STDOUT_BYTES_MAX} > "$copy/output"
status=$(cat "$copy/status")
[ "$status" = 0 ] || {{ tail -n 20 "$copy/output"; echo "the check failed with code $status" >&2; exit "$status"; }}
cat "$copy/output"
"#
    );
    if promise != Promise::Opens {
        let exact = u8::from(promise == Promise::Exact);
        script += &format!(
            "tr '\\000' '\\001' < \"$copy/output\" | LC_ALL=C awk -v exact={exact} '{COMPARISON}' \"$failure/expected\" - >&2\n"
        );
        let count = counterexample.cut.point.acknowledged;
        files::write(&directory.join("expected"), expected(&baseline.acknowledgements, count, next))?;
    }
    files::write(&directory.join("check.sh"), script)
}

fn expected(acknowledgements: &Acknowledgements, count: usize, next: NextCommit) -> Vec<u8> {
    let mut text = Vec::new();
    let mut add = |head: &str, line: &[u8]| {
        text.extend(head.bytes());
        text.extend(line.iter().map(|byte| (*byte).max(1)));
        text.push(b'\n');
    };
    for Expected { lines, times_min, times_max } in acknowledgements.expected(count, next) {
        add(&format!("key {times_min} {times_max} "), b"-");
        for (line, is_allowed) in lines {
            add(if is_allowed { "allowed 0 0 " } else { "stale 0 0 " }, line);
        }
    }
    for line in acknowledgements.shown_deletions() {
        add("deleted 0 0 ", line);
    }
    text
}

/// The usual quoting may use `$'..'`, which not every sh knows.
fn quoted(word: &str) -> String {
    format!("'{}'", word.replace('\'', r"'\''"))
}
