//! The program is killed, or ended by a signal: only its record is left.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use rustix::process::{Signal, kill_process};

use super::marks::{MARK, Mark, Process, foreign_namespaces, holders, processes, surroundings};
use super::program::{Ended, Running, Workdir};
use super::results::{recorded, results};
use super::runner::Test;
use super::wait::{LIMIT, await_some, await_that, sleep};

pub(crate) const TESTS: &[Test] = &[
    Test::long("a_killed_outer_process_leaves_nothing_but_a_readable_journal", || {
        kill_at_all_moments(Victim::Outer)
    }),
    Test::long("a_killed_engine_leaves_nothing_but_a_readable_journal", || {
        kill_at_all_moments(Victim::Engine)
    }),
    Test::long("a_kill_while_the_disks_are_slow_leaves_no_process", kill_during_slow_syncs),
    Test::long("a_signal_after_the_verdict_also_ends_a_series", interrupt_at_the_end),
    Test::long("a_signal_ends_a_series_of_runs_and_the_results_report_it", interrupt),
    Test::short("a_signal_while_the_cluster_starts_also_ends_a_series", interrupt_setup),
    Test::long("a_verdict_that_cannot_be_written_is_printed", results_unwritable),
];

/// Number of kills of each process in each part of a run, in the full suite.
const KILLS_EACH: usize = 2;

/// Exit code of `tribunal run` for an unknown verdict.
const UNKNOWN: i32 = 2;

/// A series that is much longer than the test.
const SERIES: &str =
    "--system pb --workload register --nemesis partition,pause,kill --time-limit 2m --runs 3";

/// Two nodes that are ready once the test has made the file `go`. Their client never answers the operation `last`.
const GATED: &str = r#"
nodes = 2
run = 'exec sleep 1000'
ready = 'test -e go'
starts-within = '10m'
client = '''while read -r line; do case $line in *'"last"'*) sleep 1000 ;; esac; echo '{"ok": 1}'; done'''
"#;

const ECHO: &str = "operations.echo.value = 1\nrules = [{ echoes = 'echo' }]";

/// Which process is killed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Victim {
    Outer,
    Engine,
}

/// The part of a run in which the process is killed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Part {
    Setup,
    Load,
    FinalPhase,
}

fn kill_at_all_moments(victim: Victim) {
    let mut rng = ChaCha8Rng::seed_from_u64(victim as u64);
    let before = surroundings();
    for part in [Part::Setup, Part::Load, Part::FinalPhase] {
        for _ in 0..skipped::by_size(1, KILLS_EACH) {
            let moment = Duration::from_millis(rng.random_range(0..part.span_ms()));
            if let Err(problem) = kill_at(&Workdir::new(), victim, part, moment) {
                panic!("{victim:?} killed {moment:?} into {part:?}: {problem}");
            }
        }
    }
    assert_eq!(surroundings(), before, "mounts or network devices are left");
}

impl Part {
    /// The kill comes up to this many milliseconds after the part has begun.
    const fn span_ms(self) -> u64 {
        match self {
            Self::Setup => 300,
            Self::Load => 1_000,
            Self::FinalPhase => 100,
        }
    }

    /// Starts a run, and waits until it has reached this part. It does not end by itself, so no kill comes too late.
    fn reach(self, workdir: &Workdir) -> Running {
        let faults = "--time-limit 2m --nemesis partition,pause,kill --nemesis-interval 300ms";
        let start_pb = || workdir.start("run", &format!("--system pb --workload append --rate 100 {faults}"));
        let (run, operation) = match self {
            Self::Setup => return start_pb(),
            Self::Load => (start_pb(), r#""type":"invoke""#),
            Self::FinalPhase => {
                let workload = format!("{ECHO}\nlast = [{{ f = 'last' }}]");
                let run = start_gated(workdir, &workload, "--recovery 1h");
                open_gate(workdir);
                (run, r#""key":"last""#)
            }
        };
        let has_begun = || {
            let journal = workdir.so_far("journal.jsonl");
            journal.split_inclusive('\n').any(|line| line.contains(operation) && line.ends_with('\n'))
        };
        assert!(await_that(LIMIT, has_begun), "it did not come so far: {:?}", run.end());
        run
    }
}

/// Starts a short run of [`GATED`], and waits until its nodes are asked whether they are ready.
fn start_gated(workdir: &Workdir, workload: &str, options: &str) -> Running {
    workdir.write("gated.toml", GATED);
    workdir.write("workload.toml", workload);
    let short = "--system gated.toml --workload workload.toml --concurrency 2 --rate 10 --time-limit 1s";
    let run = workdir.start("run", &format!("{short} {options}"));
    let is_asked = |node| workdir.path(&format!("store/latest/{node}/ready.log")).exists();
    assert!(
        await_that(LIMIT, || is_asked("n1") && is_asked("n2")),
        "the nodes did not start: {:?}",
        run.end()
    );
    run
}

fn open_gate(workdir: &Workdir) {
    for node in ["n1", "n2"] {
        workdir.write(&format!("store/latest/{node}/data/go"), "");
    }
}

fn kill_at(workdir: &Workdir, victim: Victim, part: Part, moment: Duration) -> Result<(), String> {
    let run = part.reach(workdir);
    sleep(moment);
    let leftovers = Leftovers::of(&run, workdir);
    match victim {
        Victim::Outer => {
            run.signal(Signal::KILL);
            let ended = run.end();
            assert_eq!(ended.code, None, "{}", ended.said);
        }
        Victim::Engine => {
            let engine = await_some(LIMIT, || run.mark.process("engine")).expect("the engine starts");
            kill_process(engine, Signal::KILL).expect("it runs");
            run.end().exits(255).says(&["left no results", "journal.jsonl"]);
        }
    }
    leftovers.expect_gone()?;
    // If the journal cannot be parsed, the panic shows why.
    let recorded = newest(workdir).and_then(|directory| recorded(&directory));
    match (part, recorded) {
        (Part::Load | Part::FinalPhase, None | Some(0)) => Err("nothing was recorded".to_owned()),
        (Part::Setup | Part::Load | Part::FinalPhase, _) => Ok(()),
    }
}

/// The engine syncs a file itself to verify this fault, and waits for its own file system when it is killed.
fn kill_during_slow_syncs() {
    let schedule = "[[fault]]\nfrom = '100ms'\nuntil = '4m'\nevery = '300ms'\nlasts = '250ms'\nfault = 'slow-sync'\ntarget = 'all'\n";
    for signals in [&[Signal::KILL][..], &[Signal::INT, Signal::TERM]] {
        let workdir = Workdir::new();
        workdir.write("slow.toml", schedule);
        let mut run = workdir
            .start("run", "--system vr --workload append --schedule slow.toml --rate 100 --time-limit 5m");
        let journal = || newest(&workdir).and_then(|run| fs::read_to_string(run.join("journal.jsonl")).ok());
        let is_slow =
            || journal().is_some_and(|text| text.lines().skip(1).any(|line| line.contains("slow-sync")));
        assert!(await_that(LIMIT, || is_slow() || run.is_over()), "the fault did not begin: {:?}", run.end());
        if run.is_over() {
            let ended = run.end().says(&["nemesis power and disk: "]);
            skipped::stop("fuse", ended.said);
        }
        let leftovers = Leftovers::of(&run, &workdir);
        signals.iter().for_each(|signal| run.signal(*signal));
        run.end();
        assert_eq!(leftovers.expect_gone(), Ok(()), "{signals:?}");
    }
}

/// Everything of a run that must not outlive it.
struct Leftovers {
    mark: Mark,
    store: String,
    namespaces: BTreeSet<PathBuf>,
    holders: BTreeSet<Process>,
}

impl Leftovers {
    fn of(run: &Running, workdir: &Workdir) -> Self {
        let namespaces = foreign_namespaces(&run.mark.processes());
        let mut holders = holders(&namespaces);
        // A namespace may just have ended, and another test may have got its number.
        holders.retain(|process| process.variable(MARK).is_none_or(|mark| mark == run.mark.0));
        let store = workdir.path("store").to_string_lossy().into_owned();
        Self { mark: run.mark.clone(), store, namespaces, holders }
    }

    fn expect_gone(&self) -> Result<(), String> {
        let still_inside =
            || -> Vec<Process> { holders(&self.namespaces).intersection(&self.holders).cloned().collect() };
        let gone = await_that(LIMIT, || {
            self.mark.processes().is_empty() && still_inside().is_empty() && !is_named(&self.store)
        });
        if gone {
            return Ok(());
        }
        let left = self.mark.processes();
        let inside = still_inside();
        Err(format!("after {LIMIT:?} there was left: {left:?}, in its namespaces: {inside:?}"))
    }
}

/// Whether the arguments of any process contain `store`.
fn is_named(store: &str) -> bool {
    processes().any(|process| process.arguments.iter().any(|argument| argument.contains(store)))
}

/// The latest run, if there is one.
fn newest(workdir: &Workdir) -> Option<PathBuf> {
    workdir.runs().pop()
}

/// The time of the last complete line of the journal.
fn last_time_ns(workdir: &Workdir) -> Option<u64> {
    let text = fs::read_to_string(newest(workdir)?.join("journal.jsonl")).ok()?;
    let whole = &text[..=text.rfind('\n')?];
    let last: serde_json::Value = serde_json::from_str(whole.lines().next_back()?).ok()?;
    last["t"].as_u64()
}

/// Sends `signal` to a series as soon as it `has_begun`. It must end with its first run, and leave nothing.
fn interrupt_series(
    workdir: &Workdir,
    options: &str,
    signal: Signal,
    has_begun: impl Fn(&Running) -> bool,
) -> Ended {
    let run = workdir.start("run", &format!("{SERIES} {options}"));
    assert!(await_that(LIMIT, || has_begun(&run)), "it did not come so far: {:?}", run.end());
    let leftovers = Leftovers::of(&run, workdir);
    run.signal(signal);
    let ended = run.end();
    assert_eq!(leftovers.expect_gone(), Ok(()));
    assert_eq!(workdir.runs().len(), 1, "the series went on: {}", ended.said);
    ended
}

fn interrupt() {
    for signal in [Signal::INT, Signal::TERM] {
        let workdir = Workdir::new();
        let has_begun = |_: &Running| Some(500_000_000) <= last_time_ns(&workdir);
        interrupt_series(&workdir, "--nemesis-interval 500ms", signal, has_begun).exits(UNKNOWN);
        let results = results(&workdir.latest());
        assert_eq!(results["verdict"], "unknown", "{results:#}");
        assert!(results["reason"].as_str().is_some_and(|why| why.contains("interrupted")), "{results:#}");
        let recorded = recorded(&workdir.latest()).expect("it has a journal");
        assert_ne!(recorded, 0);
        assert_eq!(results["ops"]["invoked"], recorded);
    }
}

fn interrupt_setup() {
    let workdir = Workdir::new();
    let ended = interrupt_series(&workdir, "", Signal::INT, |run| run.mark.process("node").is_some());
    assert_ne!(ended.code, Some(0), "{}", ended.said);
}

/// The signal is pending when the engine ends, so the run is valid and says nothing of it.
fn interrupt_at_the_end() {
    let workdir = Workdir::new();
    let run = start_gated(&workdir, ECHO, "--runs 3");
    run.signal(Signal::STOP);
    open_gate(&workdir);
    let has_ended = await_that(LIMIT, || run.mark.process("engine").is_none());
    run.signal(Signal::TERM);
    run.signal(Signal::CONT);
    assert!(has_ended);
    run.end().exits(UNKNOWN);
    assert_eq!(workdir.runs().len(), 1);
}

/// As on a full disk. A directory has the name of the results, so that this works as root, too.
fn results_unwritable() {
    let workdir = Workdir::new();
    let run = start_gated(&workdir, ECHO, "");
    fs::create_dir(workdir.latest().join("results.json")).expect("it is new");
    open_gate(&workdir);
    let ended = run.end().exits(255).says(&["the run was not kept: ", "results.json"]);
    let verdicts = ["VALID with seed ", "UNKNOWN with seed "];
    assert!(verdicts.iter().any(|verdict| ended.said.contains(verdict)), "{}", ended.said);
}
