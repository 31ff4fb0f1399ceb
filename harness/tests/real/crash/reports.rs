//! What `tribunal crash` says about a failure, and what its commands see.

use std::fs::{self, File};
use std::time::{Duration, SystemTime};

use super::{APPENDS, EMPTY_LOG, READS, crash, expect_complete, results, with_fuse};
use crate::suite::program::{Ended, Workdir};
use crate::suite::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    Test::short("crash_leads_with_the_lost_operation_and_marks_it", || with_fuse(lost_operation)),
    Test::long("crash_tries_ext4_before_it_says_that_ext4_is_safe", || with_fuse(ext4_claims)),
    Test::long("crash_writes_a_script_that_fails_until_the_check_passes", || with_fuse(repeat_script)),
    Test::long("crash_quotes_the_error_of_the_check", || with_fuse(error_message)),
    Test::long("crash_keeps_links_and_times_of_the_initial_directory", || with_fuse(initial)),
    Test::long("crash_shows_the_check_a_temporary_directory_that_has_mounts", || with_fuse(mount_in_tmp)),
];

fn lost_operation(workdir: &Workdir) {
    let workload = "cd {data}; rm old; mv first second; mkdir $(seq 50); echo second";
    let options =
        ["--lines", "register", "--fail-fast", "--jobs", "1", "--setup", "cd {data}; touch old first"];
    crash(workdir, workload, "ls {data} | grep -e first -e second", &options).exits(1).says(&[
        "of the workload\n  The rename of `first` to `second` was lost.",
        "2  rename `first` to `second`  <-- lost\n        ...\n",
        "create `50`  (also lost)",
        "This can happen on ext4",
    ]);
    assert_eq!(results(workdir)["failures"][0]["crashes"][0]["trace"][0]["mark"], "lost");
    assert!(workdir.read("store/latest/report.html").contains("<tr class=\"lost\"><td>2</td>"));
}

fn ext4_claims(workdir: &Workdir) {
    let first_only = ["--fail-fast", "--jobs", "1", "--setup", "echo old > {data}/file"];
    let replaces = "cd {data}; echo new > temporary; mv temporary file; sync .";
    crash(workdir, replaces, "grep -q -e old -e new {data}/file", &first_only)
        .exits(1)
        .says(&["This can happen on ext4"])
        .omits(&["POSIX allows this"]);
    crash(
        workdir,
        "cd {data}; mkdir a; mkdir b; mkdir c",
        "cd {data}; test -d a || ! test -d b",
        &[&first_only[..], &["--file-system", "posix"]].concat(),
    )
    .exits(1)
    .says(&["Whether ext4 can cause this failure is not known"])
    .omits(&["none fails"]);
    assert_eq!(results(workdir)["failures"][0]["ext4"], "incomplete");
}

/// Runs the script of the first failure, while the check prints `output`.
fn repeat(workdir: &Workdir, output: &str) -> Ended {
    workdir.write("dump.sh", format!("printf '{output}'"));
    let ended = workdir.spawn(workdir.command("sh").arg("store/latest/failure-1/check.sh")).end();
    let copy =
        ended.said.lines().find_map(|line| line.strip_prefix("checking a copy in ")?.strip_suffix("/data"));
    fs::remove_dir_all(copy.expect("it names its copy")).expect("the copy is ours");
    ended
}

fn repeat_script(workdir: &Workdir) {
    workdir.write("dump.sh", "cat $1/map");
    let workload = "printf 'a 2\\nb 1\\n' | dd of={data}/map conv=notrunc status=none; echo a 2";
    let options = ["--lines", "map", "--setup", "printf 'a 1\\nb 1\\n' > {data}/map"];
    crash(workdir, workload, "sh dump.sh {data}", &options).exits(1);
    repeat(workdir, "a 1\\nb 1\\n").exits(1).says(&["stale: a 1"]);
    repeat(workdir, "a 2\\n").exits(1).says(&["missing: b 1"]);
    repeat(workdir, "a 2\\nb 1\\nc\\n").exits(1).says(&["never committed: c"]);
    repeat(workdir, "a 2\\nb 1\\nb 1\\n").exits(1).says(&["duplicate: b 1"]);
    repeat(workdir, " b 1\\n\\na 2\\n").exits(0);
}

fn error_message(workdir: &Workdir) {
    let check = "test -s {data}/file || { echo 'ERROR empty file'; echo 'INFO shutting down'; exit 1; } >&2";
    crash(workdir, "echo 2 > {data}/file", check, &["--setup", "echo 1 > {data}/file", "--fail-fast"])
        .exits(1)
        .says(&["exited with code 1: ERROR empty file"]);
}

fn initial(workdir: &Workdir) {
    let log = workdir.write("initial/log", "");
    fs::hard_link(&log, workdir.path("initial/alias")).expect("the directory is ours");
    let old = File::open(workdir.write("initial/old", "x")).expect("it was written");
    old.set_modified(SystemTime::UNIX_EPOCH + Duration::from_secs(12_345)).expect("the file is ours");
    let check = "test $(stat -c %Y {data}/old) = 12345 && tr -d '\\0' < {data}/alias";
    expect_complete(crash(workdir, APPENDS, check, &["--initial", "initial"]));
}

fn mount_in_tmp(workdir: &Workdir) {
    workdir.write("beside/dump.sh", READS.replace("{data}", "$1"));
    workdir.write("mounted/hidden", "");
    workdir.write("project/empty", "");
    let script = "mount -t tmpfs none mounted && touch mounted/visible && cd project && exec \"$@\"";
    let check = "test -f ../mounted/visible && sh ../beside/dump.sh {data}";
    let mut command = workdir.command("unshare");
    command.args([
        "--map-root-user",
        "--mount",
        "sh",
        "-c",
        script,
        "sh",
        env!("CARGO_BIN_EXE_tribunal"),
        "crash",
    ]);
    expect_complete(
        workdir.spawn(command.args(EMPTY_LOG).args(["--workload", APPENDS, "--check", check])).end(),
    );
}
