//! Measures how long a series of simulated runs needs for a bug, on all CPUs. A case names no fault, only families.

use std::error::Error;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};
use std::{fs, thread};

use rustix::process::{Pid, Signal, kill_process};

use crate::Options;
use crate::subject::Subject;

/// A system with a bug.
struct Case {
    name: String,
    options: Vec<String>,
    /// The report of a failure that counts has one of these. With none, any failure counts.
    symptoms: &'static [&'static str],
}

/// Words of the reports of lost writes.
const LOSS: &[&str] = &["lost", "old value", "missing", "gone"];

/// Bugs of shipped systems, in the versions of Debian 12. `docs/how-to/real-systems.md` describes them.
const REAL: [(&str, &str, &[&str]); 5] = [
    (
        "zookeeper-4643",
        "--system zookeeper --workload register --nemesis kill --rate 20 --time-limit 40s",
        LOSS,
    ),
    (
        "redis-sentinel",
        "--system redis-sentinel --workload append --nemesis partition --rate 20 --time-limit 20s",
        LOSS,
    ),
    (
        "postgres-async",
        "--system postgres --workload append --nemesis partition --rate 20 --time-limit 30s",
        LOSS,
    ),
    (
        "sqlite-unsynced",
        "--system sqlite-unsynced --workload txn-short --nemesis power --rate 20 --time-limit 10s",
        &[],
    ),
    ("pysyncobj", "--system pysyncobj --workload append --nemesis all --rate 20 --time-limit 30s", LOSS),
];

const RAFT_OPTIONS: &str = "--workload append --nemesis all,power --rate 50 --time-limit 30s";

pub(crate) fn measure(options: &Options, store: &Path) -> Result<(), Box<dyn Error>> {
    let words = |text: &str| Vec::from_iter(text.split(' ').map(str::to_owned));
    let mut cases = Vec::from(REAL.map(|(name, text, symptoms)| Case {
        name: name.to_owned(),
        options: words(text),
        symptoms,
    }));
    fs::create_dir_all(store)?;
    for subject in Subject::all().into_iter().filter(|subject| matches!(subject, Subject::Raft(_))) {
        let manifest = store.join(format!("{}.toml", subject.name()));
        fs::write(&manifest, subject.manifest(&std::env::current_exe()?, &options.program))?;
        let mut all = words(RAFT_OPTIONS);
        all.push(format!("--system={}", manifest.display()));
        cases.push(Case { name: subject.name(), options: all, symptoms: &[] });
    }
    println!("| bug | found after | by |\n|---|---|---|");
    for case in cases.iter().filter(|case| options.selects(&case.name)) {
        match search(case, options, store)? {
            Some((took, report)) => {
                let by = if report.contains("in a branch") { "a branch" } else { "a run" };
                println!("| `{}` | {:.0} s | {by} |", case.name, took.as_secs_f64());
                eprintln!("{report:.250}");
            }
            None => println!("| `{}` | not within {} s | |", case.name, options.seconds),
        }
    }
    Ok(())
}

/// The time until the failure is reported, its repetition included, and the report.
fn search(
    case: &Case,
    options: &Options,
    store: &Path,
) -> Result<Option<(Duration, String)>, Box<dyn Error>> {
    let began = Instant::now();
    let mut series = Command::new(&options.program)
        .args(["run", "--world", "sim", "--runs", "1000000", "--progress", "none"])
        .args(["--seed", &options.seed.to_string()])
        .args(&case.options)
        .args([Path::new("--store"), &store.join(&case.name)])
        .stdout(Stdio::piped())
        .spawn()?;
    let lines = BufReader::new(series.stdout.take().expect("it is piped")).lines().map_while(Result::ok);
    let counts = |line: &String| {
        line.starts_with("INVALID (")
            && (case.symptoms.is_empty() || case.symptoms.iter().any(|words| line.contains(words)))
    };
    let (sender, reports) = mpsc::channel();
    thread::scope(|scope| {
        scope.spawn(move || lines.filter(counts).try_for_each(|line| sender.send((began.elapsed(), line))));
        let found = reports.recv_timeout(Duration::from_secs(options.seconds.into()));
        kill_process(Pid::from_child(&series), Signal::TERM)?;
        series.wait()?;
        match found {
            Err(RecvTimeoutError::Disconnected) => {
                Err(format!("the series of {} has ended", case.name).into())
            }
            found => Ok(found.ok()),
        }
    })
}
