//! Measures what `tribunal crash` spends on each state beyond the check command, for short and long workloads and for large files.
//!
//! `cargo bench -p tribunal --bench crash [-- WORDS]` needs `sqlite3`, and runs the cases whose names contain the words. The overhead is the
//! time of the search with one job, less the time of the check command, for each distinct state. The goal is at most 15 ms in every case.
//!
//! The last two columns are spent once: on recording the workload, and on everything else before the search.

use std::fs::{self, File};
use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};

use record::results::{Durations, Results, VerdictKind};

/// How long each case searches.
const BUDGET: &str = "10s";

const MEBIBYTE: usize = 1 << 20;

/// Prints the complete records of the log.
const READS_LOG: &str = "tr -d '\\0' < {data}/log | sed '$ { /^.\\{7\\}$/!d }'";

/// A crash test. `$BENCH` in a command is this program.
struct Case {
    name: &'static str,
    setup: &'static str,
    workload: &'static str,
    check: &'static str,
}

const CASES: [Case; 6] = [
    Case {
        name: "1,000 operations",
        setup: "touch {data}/log",
        workload: "$BENCH append 500 {data}",
        check: READS_LOG,
    },
    Case {
        name: "100,000 operations",
        setup: "touch {data}/log",
        workload: "$BENCH append 50000 {data}",
        check: READS_LOG,
    },
    Case {
        name: "100,000 operations, shuffled",
        setup: "touch {data}/log",
        workload: "$BENCH append 50000 {data}",
        check: "tr -d '\\0' < {data}/log | sed '$ { /^.\\{7\\}$/!d }' | shuf",
    },
    Case {
        name: "100,000 operations on new files",
        setup: "touch {data}/log",
        workload: "$BENCH create 33333 {data}; $BENCH append 1 {data}",
        check: READS_LOG,
    },
    Case {
        name: "a file of 1 GiB, written",
        setup: "touch {data}/log",
        workload: "$BENCH fill 1024 {data}; $BENCH append 1 {data}",
        check: READS_LOG,
    },
    Case {
        name: "SQLite with 1 GB, untouched",
        setup: "sqlite3 {data}/db 'create table t (n, filler); \
                create table untouched as select randomblob(1000000) from generate_series(1, 1000)'",
        workload: "for n in 1 2 3 4 5; do \
                   sqlite3 {data}/db \"pragma synchronous = extra; insert into t values ($n, randomblob(5000))\" && echo $n; done",
        check: "sqlite3 {data}/db 'select n from t'",
    },
];

fn main() {
    let args: Vec<String> = std::env::args().skip(1).filter(|arg| arg != "--bench").collect();
    if let [action, count, directory] = args.as_slice()
        && let Ok(count) = count.parse()
    {
        return work(action, count, Path::new(directory)).expect("the directory can be written");
    }
    println!(
        "{:<32} {:>7} {:>10} {:>10} {:>10} {:>9}",
        "case", "states", "check", "overhead", "recording", "other"
    );
    for case in CASES.iter().filter(|case| case.name.contains(&args.join(" "))) {
        let results = crash_test(case);
        let Durations { setup, load, check, .. } = results.durations_ms;
        let test = results.crash_test.expect("it is a crash test");
        let overhead = check / test.states as f64 - test.check_ms;
        println!(
            "{:<32} {:>7} {:>7.1} ms {overhead:>7.1} ms {:>8.1} s {:>7.1} s",
            case.name,
            test.states,
            test.check_ms,
            load / 1_000.0,
            setup / 1_000.0
        );
    }
}

fn crash_test(case: &Case) -> Results {
    let scratch = tempfile::tempdir().expect("there is room for temporary files");
    let output = Command::new(env!("CARGO_BIN_EXE_tribunal"))
        .args(["crash", "--json", "--jobs", "1", "--seed", "1", "--budget", BUDGET])
        .args(["--setup", case.setup, "--workload", case.workload, "--check", case.check])
        .env("BENCH", std::env::current_exe().expect("this program exists"))
        .current_dir(scratch.path())
        .stderr(Stdio::inherit())
        .output()
        .expect("the program can be started");
    let results = Results::parse(&output.stdout).expect("it prints its results");
    assert_eq!(results.verdict, VerdictKind::Valid, "{:?}", results.reason);
    results
}

/// The workloads.
fn work(action: &str, count: usize, directory: &Path) -> std::io::Result<()> {
    match action {
        "append" => {
            let mut log = File::options().append(true).open(directory.join("log"))?;
            for record in (0..count).map(|number| format!("{number:07}\n")) {
                log.write_all(record.as_bytes())?;
                log.sync_all()?;
                print!("{record}");
            }
        }
        "create" => {
            for path in (0..count).map(|number| directory.join(number.to_string())) {
                fs::write(&path, "contents")?;
                File::open(path)?.sync_all()?;
            }
        }
        "fill" => {
            let mut file = File::create(directory.join("large"))?;
            for number in 0..count {
                file.write_all(&vec![number as u8 | 1; MEBIBYTE])?;
            }
            file.sync_all()?;
        }
        _ => panic!("{action} is not a workload"),
    }
    Ok(())
}
