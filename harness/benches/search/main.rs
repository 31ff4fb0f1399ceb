//! Measures how soon a run finds a bug in a system that tribunal knows only through a manifest:
//!
//!     cargo bench -p tribunal --bench search -- [--program OTHER_TRIBUNAL] [NAME ..]
//!
//! Nodes have no oracles, alarms or invariants here, so only what clients see counts. The table has the median time from the start of the
//! load to the anomaly, and the pace of the nemesis. With `--series`, it has the real time that simulated runs and their branches need.

#![expect(clippy::disallowed_methods, reason = "it makes real runs in several threads, and times them")]

mod built_in;
mod outcome;
mod real_bugs;
mod series;
mod shrinking;
mod subject;
mod table;

use std::error::Error;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::sync::Mutex;
use std::thread;
use std::time::Instant;

use clap::Parser;

use self::outcome::Outcome;
use self::subject::Subject;

#[derive(Debug, Parser)]
struct Options {
    /// Only the systems whose name contains one of these
    names: Vec<String>,
    /// The build of tribunal to measure
    #[arg(long, default_value = env!("CARGO_BIN_EXE_tribunal"))]
    program: PathBuf,
    /// Search for each bug with simulated runs on all CPUs, for at most --seconds, also in real systems
    #[arg(long)]
    series: bool,
    /// With --series: give `tribunal search` only the system, instead of giving a series the options of the case
    #[arg(long, requires = "series")]
    without_hints: bool,
    /// With --without-hints: a TOML file that overrides weights and rules of the search
    #[arg(long, requires = "without_hints")]
    policy: Option<PathBuf>,
    /// With --series: also shrink each failing run
    #[arg(long, requires = "series")]
    shrink: bool,
    /// With --series: a directory with particular versions of servers, such as etcd-3.4.16
    #[arg(long)]
    versions: Option<PathBuf>,
    /// With --series: a directory with the manifests of further systems, such as mnesia/mnesia.toml
    #[arg(long)]
    systems: Option<PathBuf>,
    /// Runs for each bug, or searches with --series
    #[arg(long, default_value = "3")]
    runs: u64,
    /// Seed of the first run
    #[arg(long, default_value = "1")]
    seed: u64,
    /// Runs at a time
    #[arg(long, default_value = "6")]
    parallel: usize,
    /// Seconds of load in each run
    #[arg(long, default_value = "120")]
    seconds: u32,
    /// Further options of `tribunal run`
    #[arg(
        long,
        default_value = "--nemesis all --without disk,clock,resource,connection --rate 100",
        allow_hyphen_values = true
    )]
    options: String,
    /// With --series: write the results to this Markdown file
    #[arg(long, requires = "series")]
    table: Option<PathBuf>,
    /// With --series: also search the fixed versions and the correct Raft server
    #[arg(long, requires = "series")]
    controls: bool,
    /// Keep the runs in this directory. With --series, a measurement that it has is resumed
    #[arg(long)]
    store: Option<PathBuf>,
    /// Passed by `cargo bench`
    #[arg(long, hide = true)]
    bench: bool,
}

fn main() -> ExitCode {
    if let Some(code) = buggy_raft::entry().or_else(built_in::entry) {
        return code;
    }
    match measure(&Options::parse()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}

impl Options {
    fn selects(&self, name: &str) -> bool {
        self.names.is_empty() || self.names.iter().any(|part| name.contains(part))
    }
}

fn measure(options: &Options) -> Result<(), Box<dyn Error>> {
    let temporary = tempfile::tempdir()?;
    let store = options.store.as_deref().unwrap_or(temporary.path());
    if options.series {
        return series::measure(options, store);
    }
    let subjects: Vec<Subject> =
        Subject::all().into_iter().filter(|subject| options.selects(&subject.name())).collect();
    let seeds = options.seed..options.seed + options.runs;
    let jobs = Mutex::new(seeds.flat_map(|seed| subjects.iter().map(move |subject| (*subject, seed))));
    let next_job = || jobs.lock().expect("no thread panics").next();
    let outcomes = Mutex::new(Vec::new());
    let began = Instant::now();
    thread::scope(|scope| {
        for _ in 0..options.parallel {
            scope.spawn(|| {
                while let Some((subject, seed)) = next_job() {
                    let outcome = run(subject, seed, options, store).unwrap_or_else(Outcome::failure);
                    eprintln!("{} with seed {seed}: {outcome}", subject.name());
                    outcomes.lock().expect("no thread panics").push((subject, outcome));
                }
            });
        }
    });
    outcome::print_table(&subjects, &outcomes.into_inner()?);
    println!("\n{} s of wall time", began.elapsed().as_secs());
    Ok(())
}

fn run(subject: Subject, seed: u64, options: &Options, store: &Path) -> Result<Outcome, Box<dyn Error>> {
    let directory = store.join(format!("{}-{seed}", subject.name()));
    fs::create_dir_all(&directory)?;
    let manifest = directory.join(format!("{}.toml", subject.name()));
    let mut text = subject.manifest(&std::env::current_exe()?, &options.program);
    let help = Command::new(&options.program).args(["run", "--help"]).output()?;
    let can_fail_fast = String::from_utf8_lossy(&help.stdout).contains("--fail-fast");
    if !can_fail_fast {
        // Builds without that option do not know this key, either.
        text = text.lines().filter(|line| !line.starts_with("election")).collect::<Vec<_>>().join("\n");
    }
    fs::write(&manifest, text)?;
    let output = Command::new(&options.program)
        .args(["run", "--workload", "append", "--json", "--progress", "none"])
        .args(["--seed", &seed.to_string(), "--time-limit", &format!("{}s", options.seconds)])
        .args(options.options.split_whitespace())
        .args(can_fail_fast.then_some("--fail-fast"))
        .args([Path::new("--system"), &manifest, Path::new("--store"), &directory.join("store")])
        .output()?;
    let results =
        serde_json::from_slice(&output.stdout).map_err(|_| String::from_utf8_lossy(&output.stderr))?;
    let outcome = Outcome::of(&results, &directory.join("store/latest"))?;
    if options.store.is_none() {
        fs::remove_dir_all(&directory)?;
    }
    Ok(outcome)
}
