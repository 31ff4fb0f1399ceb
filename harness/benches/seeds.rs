//! Measures which choice of seeds finds bugs for the least CPU time: `cargo bench -p tribunal --bench seeds [RUNS]`.
//!
//! It makes the same number of runs with each of the bugs that clients notice latest, and counts those in which they did. The last line
//! of each choice is the geometric mean.

use std::time::Duration;

use contract::Recording;
use rustix::time::{ClockId, clock_gettime};
use trials::Case;
use trials::config::template::CaseTemplate;
use trials::flaw_search::{DetectedBy, noticed_by, templates};
use trials::runner::progress::NoProgress;
use trials::runner::sim::{SimRun, SimRunOptions};

/// Three bugs of each system that are hard to see for clients.
const HARD: [(&str, &str); 12] = [
    ("pb", "pb-ack-before-sync"),
    ("pb", "pb-handler-lock-deadlock"),
    ("pb", "pb-restarted-backup-not-resynced"),
    ("vr", "vr-client-table-primary-only"),
    ("vr", "vr-epoch-without-transfer"),
    ("vr", "vr-lease-ignores-new-view"),
    ("paxos", "px-accept-not-durable"),
    ("paxos", "px-commit-without-value"),
    ("paxos", "px-start-needs-all-peers"),
    ("rsm", "rsm-heartbeat-view-mismatch-kills"),
    ("rsm", "rsm-lock-dedup-not-in-snapshot"),
    ("rsm", "rsm-seqno-gap-stuck"),
];

const RUNS: u64 = 200;
const TIME_LIMIT: Duration = Duration::from_secs(10);
const CANDIDATES: u64 = 12;

/// How the seed of a run is chosen among its candidates, which begin with this one.
type Choice = fn(&CaseTemplate, u64) -> u64;

const CHOICES: [(&str, Choice); 3] = [
    ("the first", |_, first| first),
    ("most faults", |template, first| {
        let faults = |seed: &u64| case(template, *seed).schedule.episodes().len();
        (first..first + CANDIDATES).max_by_key(faults).expect("there are candidates")
    }),
    ("most faults for the rate", |template, first| {
        template.most_promising(first, first + 1..first + CANDIDATES).expect("the template makes cases")
    }),
];

fn main() {
    let runs = std::env::args().find_map(|argument| argument.parse().ok()).unwrap_or(RUNS);
    println!("Clients noticed the bug, runs in a minute of processor time, of {runs} runs with each bug:");
    for (name, choice) in CHOICES {
        println!("\n{name} of {CANDIDATES} seeds");
        let rates = HARD.map(|(system, flaw)| measure(system, flaw, runs, choice));
        let mean = rates.iter().map(|rate| rate.max(0.5).ln()).sum::<f64>() / rates.len() as f64;
        println!("  {:<36} {:>12.0}", "mean", mean.exp());
    }
}

/// The runs in a minute of CPU time in which clients noticed the bug.
fn measure(system: &str, flaw: &str, runs: u64, choice: Choice) -> f64 {
    let templates = templates(&system.parse().expect("it is a system"), flaw, TIME_LIMIT);
    let before = processor_time_s();
    let seen = (0..runs).filter(|run| {
        let template = &templates[(run % templates.len() as u64) as usize];
        is_seen(case(template, choice(template, run * CANDIDATES)), flaw)
    });
    let seen = seen.count();
    let rate = seen as f64 * 60.0 / (processor_time_s() - before);
    println!("  {flaw:<36} {seen:>4} {rate:>7.0}");
    rate
}

fn case(template: &CaseTemplate, seed: u64) -> Case {
    template.case(seed, 0).expect("the template makes cases")
}

fn is_seen(mut case: Case, flaw: &str) -> bool {
    case.test.flaw = Some(flaw.to_owned());
    let trial = SimRun::run(&case, &SimRunOptions::recording(Recording::Nothing), &mut NoProgress);
    noticed_by(&trial.judgement.results) == Some(DetectedBy::Clients)
}

fn processor_time_s() -> f64 {
    let time = clock_gettime(ClockId::ProcessCPUTime);
    time.tv_sec as f64 + time.tv_nsec as f64 / 1e9
}
