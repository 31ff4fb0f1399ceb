//! The list of the tests that one `cargo test` has skipped. Each test binary appends to the same file, and the last binary prints a summary.

use std::collections::{BTreeMap, BTreeSet};
use std::env;
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::process::parent_id;
use std::path::PathBuf;

/// The index of the start time among the fields of `/proc/PID/stat` that follow the name.
const START_TIME_FIELD: usize = 19;

/// The tests that lack one thing.
struct Lacking<'a> {
    tests: BTreeSet<&'a str>,
    first_reason: &'a str,
}

/// Counts the skipped tests by what they lack, and deletes the list.
pub fn take_summary() -> io::Result<String> {
    let path = path()?;
    if !path.exists() {
        return Ok(summary(""));
    }
    let lines = fs::read_to_string(&path)?;
    fs::remove_file(path)?;
    Ok(summary(&lines))
}

pub(crate) fn append(test: &str, need: &str, reason: &str) {
    let package = env::var("CARGO_PKG_NAME").unwrap_or_default();
    let line = format!("{need}\t{package} {test}\t{}\n", reason.lines().next().unwrap_or_default());
    let file = path().and_then(|path| File::options().create(true).append(true).open(path));
    // A child process of a test may have no access to the file. Its parent then counts the test.
    drop(file.and_then(|mut file| file.write_all(line.as_bytes())));
}

/// The file is named after cargo's process. In a container that has the same id each time, but another start time.
fn path() -> io::Result<PathBuf> {
    let cargo = parent_id();
    let status = fs::read_to_string(format!("/proc/{cargo}/stat")).unwrap_or_default();
    let start = status.rsplit_once(") ").and_then(|(_, fields)| fields.split(' ').nth(START_TIME_FIELD));
    Ok(env::current_exe()?.with_file_name(format!("skipped-{cargo}-{}.tsv", start.unwrap_or_default())))
}

fn summary(lines: &str) -> String {
    let mut needs = BTreeMap::new();
    for line in lines.lines() {
        let [need, test, first_reason] = Vec::from_iter(line.splitn(3, '\t'))[..] else { continue };
        needs.entry(need).or_insert(Lacking { tests: BTreeSet::new(), first_reason }).tests.insert(test);
    }
    let all = BTreeSet::from_iter(needs.values().flat_map(|lacking| &lacking.tests));
    let mut text = format!("Tests that this machine could not run: {}\n", all.len());
    for (need, Lacking { tests, first_reason }) in needs {
        text += &format!("{:5} for lack of {need}: {first_reason}\n", tests.len());
    }
    text
}

#[cfg(test)]
mod tests {
    use super::summary;

    #[test]
    fn a_test_is_counted_once_however_often_it_reports() {
        assert_eq!(summary(""), "Tests that this machine could not run: 0\n");
        assert_eq!(
            summary("go\ta\tno Go\ngo\ta\tno Go\ngo\tb\tagain\nfuse\tb\tno device\n"),
            "Tests that this machine could not run: 2\n    1 for lack of fuse: no device\n    2 for lack of go: no Go\n"
        );
    }
}
