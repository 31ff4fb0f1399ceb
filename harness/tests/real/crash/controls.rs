//! `tribunal crash` is valid only if it could have failed.

use serde_json::json;

use super::{APPENDS, EMPTY_LOG, READS, crash, expect_complete, results, with_fuse};
use crate::suite::program::Workdir;
use crate::suite::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    Test::long("crash_has_no_verdict_if_the_check_cannot_fail", || with_fuse(blind_checks)),
    Test::long("crash_has_no_verdict_on_data_outside_of_its_directory", || with_fuse(data_outside)),
    Test::long("crash_warns_of_a_part_of_the_data_outside_of_its_directory", || with_fuse(half_outside)),
    Test::short("crash_has_no_verdict_if_nearly_all_crash_points_are_skipped", || {
        with_fuse(nearly_all_skipped)
    }),
    Test::long("crash_has_no_verdict_if_each_of_several_processes_buffers", || {
        with_fuse(buffering_processes)
    }),
    Test::long("crash_describes_one_state_in_its_headline_sentences_and_trace", || with_fuse(one_state)),
    Test::long("crash_counts_equal_lines_or_warns_that_it_cannot", || with_fuse(equal_lines)),
    Test::long("crash_tells_a_stale_value_from_the_next_one", || with_fuse(alternating_values)),
    Test::short("crash_finds_a_key_without_its_value", || with_fuse(empty_value)),
    Test::long("crash_tells_one_commit_from_buffered_output", || with_fuse(one_commit)),
    Test::long("crash_keeps_what_was_there_before_a_silent_workload", || with_fuse(silent_workloads)),
    Test::long("crash_reports_a_loss_without_any_crash", || with_fuse(loss_at_exit)),
    Test::long("crash_begins_by_losing_everything_after_the_last_line", || with_fuse(first_state)),
    Test::long("crash_finds_other_failures_although_the_check_hangs", || with_fuse(hang_and_loss)),
    Test::long("crash_loses_a_large_write_in_groups", || with_fuse(large_write)),
];

const REGISTER: [&str; 4] = ["--lines", "register", "--setup", "echo off > {data}/value"];

fn blind_checks(workdir: &Workdir) {
    let blind = |workload: &str, check: &str, options: &[&str], reason: &str| {
        crash(workdir, workload, check, options).exits(2).says(&[
            "(vacuous)",
            reason,
            "could not have failed",
        ]);
    };
    let unsynced = "echo a >> {data}/log; echo a; echo b >> {data}/log; echo b";
    blind(unsynced, "cmp {acknowledged} {data}/log | cat", &EMPTY_LOG, "all that was acknowledged is lost");
    blind(
        unsynced,
        "test -f {data}/log && cat {acknowledged}",
        &["--file-system", "ext4", "--setup", "touch {data}/log"],
        "is lost",
    );
    blind(APPENDS, "test -f {data}/log && cat {acknowledged}", &[], "all commits but the first are lost");
    blind("echo a > {data}/log", "cat {data}/log; true", &[], "are empty or garbage");
    let nested = ["--setup", "mkdir {data}/db; echo 1 > {data}/db/version"];
    blind(
        "echo a > {data}/db/log",
        "cd {data}/db && grep -q 1 version && grep a log | cat >&2",
        &nested,
        "are empty or garbage",
    );
    blind("echo off > {data}/other; echo off", "cat {data}/value", &REGISTER, "a value of its own");
    crash(workdir, APPENDS, "ls {data} > /dev/null; echo 3", &REGISTER[..2])
        .exits(2)
        .says(&["prints the same before, during and after"]);
    let linked = ["--setup", "seq 2 > rows; ln -s \"$PWD/rows\" {data}/log"];
    blind(
        "seq 2 | tee {data}/copy > {data}/log",
        "cat {data}/log",
        &linked,
        "the symbolic link `log` leaves",
    );
    expect_complete(crash(workdir, APPENDS, READS, &EMPTY_LOG));
    assert_eq!(results(workdir)["control"], "the test fails if all that was acknowledged is lost");
}

fn data_outside(workdir: &Workdir) {
    let outside = |workload: &str, check: &str, lines: &str| {
        let setup = "echo 0 > outside; ln -s \"$PWD/outside\" {data}/link; touch {data}/log";
        crash(workdir, workload, check, &["--setup", setup, "--lines", lines])
            .exits(2)
            .says(&["(vacuous)", "even if nothing that the workload did in {data} arrives"]);
    };
    outside(&format!("{APPENDS}; echo 4 >> {{data}}/link; echo 4"), "cat {data}/log {data}/link", "set");
    outside(
        "for n in 1 2; do echo $n | tee {data}/log > {data}/link; echo $n; done",
        "cat {data}/link",
        "register",
    );
}

fn half_outside(workdir: &Workdir) {
    let workload = "for x in a b; do echo $x > blob-$x; echo $x >> {data}/log; sync {data}/log; echo $x; done; date > unread";
    let check = "for x in $(tr -d '\\0' < {data}/log); do cat blob-$x || exit 1; done";
    crash(workdir, workload, check, &EMPTY_LOG)
        .exits(0)
        .says(&["blob-a and 1 more file, which the workload has written outside of {data}"]);
}

fn nearly_all_skipped(workdir: &Workdir) {
    crash(workdir, "cd {data}; touch a b c d; echo 1 > log; sync; echo 1", "cat {data}/log", &[])
        .exits(2)
        .says(&["(vacuous)", "the sample is too small", "crash points were skipped"]);
}

fn buffering_processes(workdir: &Workdir) {
    let workload = "for x in 1 2; do (for n in 1 2; do echo $x$n >> {data}/log; echo $x$n; done; sync {data}/log) | sort; done";
    crash(workdir, workload, READS, &EMPTY_LOG)
        .exits(2)
        .says(&["4 lines in 2 bursts", "seems to be buffered"]);
}

/// The failure needs only the last rename to be lost, but ext4 then loses the earlier ones too.
fn one_state(workdir: &Workdir) {
    let workload =
        "cd {data}; for n in 2 3 4; do echo $n >> log; echo $n > new$n; mv new$n count; echo $n; done";
    let check = "cd {data}; n=$(cat count) && test \"$n\" -le \"$(wc -l < log)\" && head -n \"$n\" log";
    let options = ["--setup", "echo 1 | tee {data}/log > {data}/count", "--fail-fast", "--jobs", "1"];
    crash(workdir, workload, check, &options)
        .exits(1)
        .says(&[
            "`2` was acknowledged",
            "The rename of `new2` to `count` was lost",
            "only a part of this loss",
        ])
        .omits(&["reached the disk"]);
}

fn equal_lines(workdir: &Workdir) {
    let workload =
        |sync: &str| format!("cd {{data}}; echo 7 >> log; sync log; echo 7; echo 7 >> log; {sync} echo 7");
    crash(workdir, &workload(""), READS, &EMPTY_LOG)
        .exits(1)
        .says(&["2 times, but the check printed it only once"]);
    expect_complete(crash(workdir, &workload("sync log;"), READS, &EMPTY_LOG).omits(&["warning"]));
    let distinct = "tr -d '\\0' < {data}/log | uniq";
    crash(workdir, &workload(""), distinct, &EMPTY_LOG)
        .exits(0)
        .says(&["the loss of 1 of the 2 lines could not"]);
}

fn alternating_values(workdir: &Workdir) {
    let toggles = |flags: &str| {
        format!(
            "for value in on. off; do echo $value | dd of={{data}}/value conv={flags} status=none; echo $value; done"
        )
    };
    crash(workdir, &toggles("notrunc"), "cat {data}/value", &REGISTER)
        .exits(1)
        .says(&["`on.` was acknowledged, but the check printed `off`"]);
    expect_complete(crash(workdir, &toggles("notrunc,fsync"), "cat {data}/value", &REGISTER));
    let put_and_delete = "cd {data}; mkdir k; echo k 1; rmdir k; sync .; echo k";
    crash(workdir, put_and_delete, "ls {data} | sed 's/$/ 1/'", &["--lines", "map"])
        .exits(1)
        .says(&["`k 1` was acknowledged"]);
}

fn empty_value(workdir: &Workdir) {
    let check = "cd {data}; for key in $(ls); do echo $key $(tr -d '\\0' < $key); done";
    crash(workdir, "echo red > {data}/hue; sync {data}/hue; echo hue red", check, &["--lines", "map"])
        .exits(1)
        .says(&["the key `hue` without a value"]);
}

fn one_commit(workdir: &Workdir) {
    let two_writes = "cd {data}; echo 1 >> log; echo 2 >> log; sync log";
    expect_complete(crash(workdir, &format!("{two_writes}; echo 1; echo 2"), READS, &EMPTY_LOG));
    expect_complete(crash(workdir, "seq 2 >> {data}/log; sync {data}/log; seq 2", READS, &EMPTY_LOG));
    for late in [format!("{two_writes}; seq 2"), format!("({APPENDS}) > /dev/null; echo 1; echo 2; echo 3")] {
        crash(workdir, &late, READS, &EMPTY_LOG).exits(2).says(&["seems to be buffered"]);
    }
}

fn silent_workloads(workdir: &Workdir) {
    let rows = ["--setup", "seq 2 > {data}/log"];
    for promise in [&[][..], &["--promise", "exact"]] {
        crash(workdir, "seq 2 > {data}/log", READS, &[&rows[..], promise].concat())
            .exits(1)
            .says(&["`1` was there before the workload began"]);
    }
    let replaces = |last: u8| format!("cd {{data}}; seq {last} > new; sync new; mv new log");
    expect_complete(crash(workdir, &replaces(3), READS, &rows));
    crash(workdir, &replaces(1), READS, &rows)
        .exits(1)
        .says(&["Data is lost without any crash", "`2` was there"]);
}

fn loss_at_exit(workdir: &Workdir) {
    let workload = format!("{APPENDS}; truncate -s 4 {{data}}/log");
    crash(workdir, &workload, READS, &[&EMPTY_LOG[..], &["--fail-fast"]].concat()).exits(1).says(&[
        "Data is lost without any crash",
        "`3` was acknowledged",
        "normal exit",
    ]);
    let own = "! grep -qvxFf {data}/log {acknowledged}";
    crash(workdir, &workload, own, &[&EMPTY_LOG[..], &["--fail-fast"]].concat())
        .exits(1)
        .says(&["The check fails after the workload, without any crash"]);
    crash(workdir, APPENDS, "tail -n 1 {data}/log", &EMPTY_LOG)
        .exits(2)
        .says(&["they agree with --lines register"]);
}

fn first_state(workdir: &Workdir) {
    let workload = "cd {data}; echo 1 >> log; touch a b c d e f g h; echo 1";
    crash(workdir, workload, READS, &[&EMPTY_LOG[..], &["--fail-fast", "--jobs", "1"]].concat()).exits(1);
    assert_eq!(results(workdir)["coverage"]["power_losses_tested"], 1);
}

/// The first state hangs for longer than the budget, and the lost write shows only in others.
fn hang_and_loss(workdir: &Workdir) {
    let workload = "cd {data}; echo 1 >> log; echo 1; sync log; mkdir lock; sync .; rmdir lock";
    let check = format!("! test -d {{data}}/lock || sleep 600; {READS}");
    let options = ["--budget", "3s", "--check-timeout", "3s", "--jobs", "1"];
    crash(workdir, workload, &check, &[&EMPTY_LOG[..], &options].concat())
        .exits(1)
        .says(&["did not end within 3.0 s", "`1` was acknowledged"]);
}

fn large_write(workdir: &Workdir) {
    let workload = "cd {data}; head -c 8M /dev/zero | tr '\\0' x | dd of=new bs=8M iflag=fullblock status=none; mv new file";
    let check = "cd {data}; test \"$(tr -d x < file | wc -c)\" = 0";
    crash(workdir, workload, check, &["--setup", "echo -n x > {data}/file", "--fail-fast"]).exits(1).says(&[
        "were lost in groups",
        "<-- partly lost",
        "before renaming it",
    ]);
    assert_eq!(results(workdir)["failures"][0]["crashes"][0]["lost_operations"], json!(1));
}
