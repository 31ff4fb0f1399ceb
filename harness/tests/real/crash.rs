//! `tribunal crash`, on small programs whose bugs are known.

pub(crate) mod controls;
pub(crate) mod reports;

use rustix::process::Signal;
use serde_json::{Value, json};

use super::foreign::block;
use super::needs;
use super::program::{Ended, Running, Workdir};
use super::runner::Test;
use super::wait::{LIMIT, await_that};

pub(crate) const TESTS: &[Test] = &[
    Test::long("crash_finds_the_missing_fsyncs_of_the_tutorial_and_passes_its_fix", || with_fuse(tutorial)),
    Test::long("crash_names_the_lost_range_and_keeps_the_state_before_recovery", || with_fuse(evidence)),
    Test::long("crash_knows_whether_a_line_was_printed_before_or_after_a_sync", || with_fuse(order_of_lines)),
    Test::long("crash_accepts_every_way_to_make_data_durable", || with_fuse(ways_to_sync)),
    Test::long("crash_does_not_blame_concurrent_writers", || with_fuse(concurrent_writers)),
    Test::long("crash_lets_a_store_to_a_mapping_arrive_early", || with_fuse(early_mapping)),
    Test::long("crash_finds_data_that_was_never_committed", || with_fuse(uncommitted)),
    Test::long("crash_lets_the_check_judge_what_was_acknowledged", || with_fuse(own_promise)),
    Test::long("crash_finds_a_recovery_that_is_not_crash_safe", || with_fuse(recovery)),
    Test::short("crash_tells_ext4_from_posix", || with_fuse(file_systems)),
    Test::long("crash_has_no_verdict_on_commands_that_do_not_work", || with_fuse(no_verdict)),
    Test::long("crash_gives_each_check_a_fresh_machine_and_leaves_nothing", || with_fuse(confinement)),
    Test::long("crash_ends_a_check_that_hangs_or_prints_without_end", || with_fuse(endless_checks)),
    Test::long("crash_samples_within_its_budget_and_stops_when_interrupted", || with_fuse(budget)),
    Test::long("crash_passes_sqlite_with_a_journal_and_fails_it_without", || with_fuse(sqlite)),
];

/// A correct log. `sync FILE` is an fsync.
const APPENDS: &str = "for n in 1 2 3; do echo $n >> {data}/log; sync {data}/log; echo $n; done";
const EMPTY_LOG: [&str; 2] = ["--setup", "touch {data}/log"];

/// Prints the complete lines of the log, and ignores zeros.
const READS: &str = "grep -a '^[0-9][0-9]*$' {data}/log; true";

/// With the default limits, a busy machine would check only a sample of the states, or take a slow check for one that hangs.
const GENEROUS_LIMITS: [[&str; 2]; 2] = [["--budget", "10m"], ["--check-timeout", "2m"]];

fn with_fuse(test: fn(&Workdir)) {
    needs::fuse();
    test(&Workdir::new());
}

fn start(workdir: &Workdir, workload: &str, check: &str, options: &[&str]) -> Running {
    let words = ["crash", "--seed", "1", "--workload", workload, "--check", check];
    let limits = GENEROUS_LIMITS.iter().filter(|[name, _]| !options.contains(name)).flatten();
    workdir
        .begin(&shlex::try_join(words.iter().chain(options).chain(limits).copied()).expect("there is no NUL"))
}

fn crash(workdir: &Workdir, workload: &str, check: &str, options: &[&str]) -> Ended {
    start(workdir, workload, check, options).end()
}

fn results(workdir: &Workdir) -> Value {
    workdir.json("store/latest/results.json")["crash_test"].clone()
}

#[track_caller]
fn expect_complete(ended: Ended) {
    ended.exits(0).says(&["VALID  The promise holds at every crash point", "covered   100%"]);
}

fn tutorial(workdir: &Workdir) {
    let page = include_str!("../../../docs/tutorial/crash-safety.md");
    let command = block(page, "`{data}` stands for").replace("\\\n", " ");
    let limits = GENEROUS_LIMITS.as_flattened().join(" ");
    let run = || workdir.call(&format!("{} {limits}", command.trim_start_matches("tribunal ").trim_end()));
    let program = block(page, "The usual way");
    workdir.write("counter.py", &program);
    let found = run().exits(1);
    assert_eq!(found.printed.matches("INVALID").count(), 2, "{}", found.printed);
    for line in block(page, "tribunal runs the workload once").lines() {
        assert!(
            found.printed.contains(line.trim_end_matches(" ...")),
            "{line:?} is not in {}",
            found.printed
        );
    }
    found.shows(&block(page, "tribunal runs the workload once"));
    let examine = block(page, "The state of each failure");
    workdir.spawn(workdir.command("sh").args(["-ec", &examine])).end().says(&["the check failed"]);

    let insert = |program: &str, call: &str, paragraph: &str| {
        let line = program.lines().find(|line| line.contains(call)).expect("the program makes this call");
        program.replace(line, &format!("{line}\n{}", block(page, paragraph)))
    };
    let program = insert(&program, "json.dump", "The data must be");
    workdir.write("counter.py", &program);
    run().exits(1).says(&["fsync the directory"]).omits(&["The check fails"]);
    workdir.write("counter.py", insert(&program, "os.rename", "Run the same command again"));
    expect_complete(run().shows(&block(page, "Now the test passes")));
}

fn evidence(workdir: &Workdir) {
    workdir.write("old/a<b>", vec![b'o'; 4 * 4096]);
    let workload = "tr o n < 'old/a<b>' | dd 'of={data}/a<b>' bs=16k iflag=fullblock conv=notrunc,fsync";
    let check = "cd {data}; mv 'a<b>' recovered; ! grep -q '^n\\{8192\\}o\\{4096\\}n' recovered";
    let ended =
        crash(workdir, workload, check, &["--initial", "old", "--json", "--junit", "junit.xml"]).exits(1);
    let printed: Value = serde_json::from_str(&ended.printed).expect("it prints one document");
    assert_eq!(printed, workdir.json("store/latest/results.json"));
    assert_eq!((&printed["verdict"], &printed["cause"]), (&json!("invalid"), &json!("violation")));
    let failures = &printed["crash_test"]["failures"];
    assert_eq!(failures.as_array().map(Vec::len), Some(1), "{failures:#}");
    let crash = &failures[0]["crashes"][0];
    assert_eq!((&crash["lost_operations"], &crash["in_flight"]), (&json!(1), &json!("fsync `a<b>`")));
    assert_eq!(crash["loss"]["files"][0]["lost"], json!([{"start": 8192, "end": 12288}]));

    let expected = ["n", "n", "o", "n"].map(|letter| letter.repeat(4096)).concat();
    let again = workdir
        .spawn(workdir.command("sh").args(["-c", failures[0]["command"].as_str().expect("it is a string")]));
    let again = again.end().exits(1);
    let copy =
        again.said.trim().strip_prefix("checking a copy in ").and_then(|path| path.strip_suffix("/data"));
    std::fs::remove_dir_all(copy.expect("it names its copy")).expect("the copy is ours");
    assert!(workdir.read("store/latest/failure-1/data/a<b>") == expected);
    for report in ["junit.xml", "store/latest/report.html"] {
        let text = workdir.read(report);
        assert!(
            text.contains("a&lt;b&gt;") && !text.contains("a<b>") && text.contains("bytes 8192-12287"),
            "{text}"
        );
    }
    workdir.call("inspect latest").exits(0).says(&["`a<b>` lost bytes 8192-12287"]);
    workdir.call("replay latest").exits(254).says(&["is a crash test", "tribunal crash"]);
}

fn order_of_lines(workdir: &Workdir) {
    expect_complete(crash(workdir, APPENDS, READS, &EMPTY_LOG));
    assert!(
        workdir.read("store/latest/operations.log").contains("fsync `log`\nprinted  2\n      5  write `log`")
    );
    let early = "for n in 1 2 3; do echo $n >> {data}/log; echo $n > /dev/stdout; sync {data}/log; done";
    crash(workdir, early, READS, &EMPTY_LOG)
        .exits(1)
        .says(&["was acknowledged, but the check did not print it"]);
    assert_eq!(results(workdir)["failures"].as_array().map(Vec::len), Some(1));
}

/// Writes a line into each of two pages, in the way that its first argument names.
const WRITER: &str = r#"
import ctypes, mmap, os, sys
way, sync, path = sys.argv[1:]
flags = {"direct": os.O_DIRECT, "dsync": os.O_DSYNC}.get(way, 0)
file = os.open(path, os.O_RDWR | flags)
memory = mmap.mmap(file if way == "mmap" else -1, 8192)
for page in 0, 1:
    start = page * 4096
    memory[start:start + 3] = b"\n%d\n" % page
    if way != "mmap":
        os.pwrite(file, memoryview(memory)[start:start + 4096], start)
    if sync == "msync": memory.flush(start, 4096)
    if sync == "wrong-msync": memory.flush(4096 - start, 4096)
    if sync == "fdatasync": os.fdatasync(file)
    if sync == "sync": os.sync()
    if sync == "syncfs": ctypes.CDLL(None).syncfs(file)
    os.write(1, b"%d\n" % page)
"#;

fn ways_to_sync(workdir: &Workdir) {
    workdir.write("writer.py", WRITER);
    let run = |way: &str| {
        let workload = format!("python3 writer.py {way} {{data}}/log");
        crash(workdir, &workload, READS, &["--setup", "head -c 8192 /dev/zero > {data}/log"])
    };
    for way in ["mmap msync", "mmap sync", "write syncfs", "direct fdatasync", "dsync none"] {
        expect_complete(run(way));
    }
    for way in ["mmap wrong-msync", "direct none"] {
        run(way).exits(1).says(&["Acknowledged data is lost"]);
    }
}

const THREADS: &str = r#"
import os, sys, threading
def work(name):
    file = os.open(f"{sys.argv[1]}/log", os.O_WRONLY | os.O_APPEND)
    for number in range(4):
        os.write(file, b"\n%d%d\n" % (name, number))
        os.fsync(file)
        os.write(1, b"%d%d\n" % (name, number))
first = 1 if os.fork() else 4
threads = [threading.Thread(target=work, args=[first + index]) for index in range(3)]
[thread.start() for thread in threads]
[thread.join() for thread in threads]
if first == 1: os.wait()
"#;

fn concurrent_writers(workdir: &Workdir) {
    workdir.write("threads.py", THREADS);
    expect_complete(crash(workdir, "python3 threads.py {data}", READS, &EMPTY_LOG));
    assert_eq!(results(workdir)["acknowledged"], 24);
}

/// Sets a flag in a mapping before the data is synced, although it syncs the flag afterwards.
const EARLY_FLAG: &str = r#"
import mmap, os
flag = mmap.mmap(os.open("flag", os.O_RDWR), 2)
log = os.open("log", os.O_WRONLY)
os.write(log, b"data")
flag[0:1] = b"1"
os.fsync(log)
flag.flush()
"#;

fn early_mapping(workdir: &Workdir) {
    workdir.write("flag.py", EARLY_FLAG);
    let workload = "cd {data} && python3 \"$OLDPWD/flag.py\"";
    let check = "cd {data}; grep -q 0 flag || grep -q data log";
    let setup = ["--setup", "cd {data}; touch log; echo 0 > flag"];
    crash(workdir, workload, check, &setup).exits(1).says(&["`log` lost bytes 0-3"]);
}

fn uncommitted(workdir: &Workdir) {
    let workload =
        "cd {data}; echo 7 > undone; sync undone; rm undone; sync .; echo 1 >> log; sync log; echo 1";
    let check = "cat {data}/* | tr -d '\\0'";
    crash(workdir, workload, check, &EMPTY_LOG).exits(1).says(&["`7`, which the workload never printed"]);
    expect_complete(crash(workdir, workload, check, &[&EMPTY_LOG[..], &["--promise", "durable"]].concat()));
}

fn own_promise(workdir: &Workdir) {
    let check = "for n in $(cat {acknowledged}); do grep -q $n {data}/log || exit 3; done; ls {data}";
    expect_complete(crash(workdir, APPENDS, check, &[]));
    crash(workdir, &APPENDS.replace("sync {data}/log;", ""), check, &[])
        .exits(1)
        .says(&["exited with code 3"]);
}

fn recovery(workdir: &Workdir) {
    let rewrites = "cd {data}; kept=$(grep -a '^[0-9]$' log); echo \"$kept\" > log; sync log; echo \"$kept\"";
    let options = [&EMPTY_LOG[..], &["--crash-recovery"]].concat();
    expect_complete(crash(workdir, APPENDS, rewrites, &EMPTY_LOG));
    crash(workdir, APPENDS, rewrites, &options)
        .exits(1)
        .says(&["It failed again after operation", "of the recovery"]);
    let replaces = rewrites.replace("> log; sync log", "> new; sync new; mv new log; sync .");
    expect_complete(crash(workdir, APPENDS, &replaces, &options));
    assert!(results(workdir)["recovery_coverage"]["power_losses_tested"].as_u64() > Some(20));
}

fn file_systems(workdir: &Workdir) {
    let workload = "cd {data}; mkdir first; mkdir second";
    let check = "cd {data}; test -d first || ! test -d second";
    expect_complete(crash(workdir, workload, check, &[]));
    crash(workdir, workload, check, &["--file-system", "posix"]).exits(1).says(&[
        "The creation of `first` was lost",
        "POSIX allows this",
        "were tested too, and none fails",
        "--file-system ext4",
    ]);
    expect_complete(crash(workdir, workload, check, &["--file-system", "ext4"]));
}

fn no_verdict(workdir: &Workdir) {
    let unknown = |workload: &str, check: &str, words: &[&str]| {
        let options = [&EMPTY_LOG[..], &["--junit", "junit.xml"]].concat();
        crash(workdir, workload, check, &options).exits(2).says(words);
        assert!(workdir.read("junit.xml").contains("<error"));
    };
    unknown("ls {data}", READS, &["(vacuous)", "the workload changed nothing"]);
    unknown(
        "touch {data}/a; echo oops >&2; exit 4",
        READS,
        &["(broken-program)", "the workload exited with code 4: oops"],
    );
    unknown(
        APPENDS,
        "cat {data}/other",
        &["(broken-program)", "without any crash, the check exited with code 1"],
    );
    unknown(
        APPENDS,
        "head -n 2 {data}/log",
        &["without any crash, `3` was acknowledged", "either the program has lost it"],
    );
    unknown(APPENDS, "true {data}", &["(vacuous)", "does not look into"]);
    unknown(&format!("({APPENDS}) | sort"), READS, &["(vacuous)", "seems to be buffered"]);
    crash(workdir, "touch {data}/a; sleep 60", READS, &["--workload-timeout", "100ms"])
        .exits(2)
        .says(&["did not end"]);
    crash(workdir, "touch a", READS, &[]).exits(254).says(&["--workload must mention {data}"]);
    crash(workdir, APPENDS, READS, &["--initial", "nowhere"]).exits(254).says(&["no such directory"]);
    crash(workdir, APPENDS, "cat {data}/log | tr -d '\\0'; ls {data}/log >&2", &[])
        .exits(0)
        .says(&["holds at 5 of 8 crash points", "at 5 of 8 crash points, as far", "were not tested"])
        .omits(&["every crash point", "100%"]);
    workdir.call("crash-init isolated").exits(255).says(&["cannot be started by hand"]);
}

/// Fails if it sees a trace of the workload's boot or of another check, and leaves many.
const SNOOPER: &str = r#"
set -e
boot=/proc/sys/kernel/random/boot_id
test "$(cat $boot)" = "$(cat $boot)"
! grep -qsf $boot "$1/boot" || exit 1
! grep -qs '^sleep' /proc/[0-9]*/comm || exit 2
! grep -qsF '?' "$1/log" || exit 4
for trace in "$1/trace" $2; do
    ! test -e "$trace" || exit 3
    touch "$trace"
done
touch written /var/written-by-a-check 2>/dev/null || true
setsid sleep 600 &
"#;

fn confinement(workdir: &Workdir) {
    workdir.write("check.sh", SNOOPER.replace("touch written", "[ -z \"$2\" ] || touch written"));
    let workload = format!(
        "cat /proc/sys/kernel/random/boot_id > {{data}}/id; sync; mv {{data}}/id {{data}}/boot; sleep 600 & {APPENDS}"
    );
    for traces in ["''", "'/tmp/trace-of-a-check /dev/shm/trace-of-a-check'"] {
        let running =
            start(workdir, &workload, &format!("sh check.sh {{data}} {traces}"), &["--promise", "opens"]);
        let mark = running.mark.clone();
        expect_complete(running.end());
        assert_eq!(mark.processes(), []);
    }
    for path in ["written", "/var/written-by-a-check", "/tmp/trace-of-a-check", "/dev/shm/trace-of-a-check"] {
        assert!(!workdir.path(path).exists(), "{path}");
    }
}

fn endless_checks(workdir: &Workdir) {
    let workload = "mkdir {data}/lock; rmdir {data}/lock";
    let check = |endless: &str| format!("! test -d {{data}}/lock || {endless}");
    let waiting = start(workdir, workload, &check("sleep 600"), &["--check-timeout", "5s", "--fail-fast"]);
    let mark = waiting.mark.clone();
    waiting.end().exits(1).says(&["did not end within 5.0 s"]);
    assert_eq!(mark.processes(), []);
    crash(workdir, workload, &check("yes"), &["--fail-fast"]).exits(1).says(&["printed more than 64 MiB"]);
}

fn budget(workdir: &Workdir) {
    let workload = "head -c 400000 /dev/zero | tr '\\0' x > {data}/big";
    let check = "! grep -qsF '?' {data}/big";
    crash(workdir, workload, check, &["--budget", "1ms"])
        .exits(2)
        .says(&["(vacuous)", "the sample is too small"]);
    let ended = crash(workdir, workload, check, &["--budget", "2s", "--jobs", "2"]);
    let coverage = &results(workdir)["coverage"];
    // How far it gets depends on the machine.
    let is_enough = Some(30) <= coverage["power_losses_tested"].as_u64();
    ended.exits(if is_enough { 0 } else { 2 }).says(&[if is_enough {
        "holds in a sample"
    } else {
        "too small"
    }]);
    assert!(coverage["power_losses_tested"].as_u64() < coverage["power_losses"].as_u64(), "{coverage}");

    let earlier = workdir.runs();
    let running = start(workdir, workload, check, &[]);
    let has_begun =
        || workdir.runs().iter().any(|run| !earlier.contains(run) && run.join("operations.log").exists());
    assert!(await_that(LIMIT, has_begun));
    running.signal(Signal::INT);
    running.end().exits(2).says(&["UNKNOWN (interrupted)"]);
}

const SQLITE: &str = r#"
import sqlite3, sys
db = sqlite3.connect(sys.argv[1] + "/db", isolation_level=None)
db.executescript(f"pragma journal_mode = {sys.argv[2]}; pragma synchronous = full; create table if not exists t (n, filler)")
if sys.argv[3:]:
    db.execute("insert into t values (1, zeroblob(5000))")
    print(1, flush=True)
else:
    assert db.execute("pragma integrity_check").fetchall() == [("ok",)]
    for (n,) in db.execute("select n from t"): print(n)
"#;

fn sqlite(workdir: &Workdir) {
    workdir.write("db.py", SQLITE);
    let run = |mode: &str| {
        let check = format!("python3 -S db.py {{data}} {mode}");
        crash(workdir, &format!("{check} insert"), &check, &["--setup", &check, "--fail-fast"])
    };
    run("memory").exits(1).says(&["`db` lost bytes"]);
    if skipped::is_full_suite() {
        expect_complete(run("truncate"));
        expect_complete(run("wal"));
    }
}
