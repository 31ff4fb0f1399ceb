//! Measures the CPU time in which histories are read and judged, and the memory of the whole process, beside adya 0.1.0 (MIT or Apache-2.0).
//!
//! `cargo run --release` prints the table; `cargo run --release -- 100000` does it for this many transactions.
//! `lists FILE COUNT` and `registers FILE COUNT` write a history, and `ours FILE [LEVEL]` measures a single one.

mod load;

use std::error::Error;
use std::path::Path;
use std::process::Command;

use histories::checker::executor::SingleThread;
use histories::format::ReadOptions;
use histories::transactions::{Level, judge_to};

/// As the program has it.
#[global_allocator]
static MEMORY: mimalloc::MiMalloc = mimalloc::MiMalloc;

const TRANSACTIONS: usize = 1_000_000;

/// Other jobs share the caches, so each history is judged for at least so long, and the fastest time counts.
const JUDGED_S: f64 = 3.0;

fn main() -> Result<(), Box<dyn Error>> {
    let words: Vec<String> = std::env::args().skip(1).collect();
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    match &words[..] {
        ["ours", path] => ours(path, Level::StrictSerializable),
        ["ours", path, level] => ours(path, level.parse()?),
        ["adya", path] => adya(path),
        ["lists", path, count] => Ok(load::lists(Path::new(path), count.parse()?)?),
        ["registers", path, count] => Ok(load::registers(Path::new(path), count.parse()?)?),
        [] => table(TRANSACTIONS),
        [count] => table(count.parse()?),
        _ => Err("isolation-duel [TRANSACTIONS]".into()),
    }
}

/// Each measurement is a process of its own.
fn table(count: usize) -> Result<(), Box<dyn Error>> {
    let directory = std::env::temp_dir().join(format!("isolation-duel-{}", std::process::id()));
    std::fs::create_dir(&directory)?;
    let lists = directory.join("lists.jsonl");
    let registers = directory.join("registers.txt");
    load::lists(&lists, count)?;
    load::registers(&registers, count)?;
    println!("| {count} transactions | read | judged | memory | result |\n|---|---|---|---|---|");
    let measure = |name: &str, judge: &[&str], path: &Path| -> Result<(), Box<dyn Error>> {
        let ran =
            Command::new(std::env::current_exe()?).arg(judge[0]).arg(path).args(&judge[1..]).output()?;
        print!("| {name} {}", String::from_utf8_lossy(&ran.stdout));
        if ran.stdout.is_empty() {
            println!("| | | | {} |", ran.status);
        }
        Ok(())
    };
    measure("lists", &["ours"], &lists)?;
    measure("lists, adya 0.1.0", &["adya"], &lists)?;
    for level in ["read-committed", "read-atomic", "causal"] {
        measure(&format!("registers, {level}"), &["ours", level], &registers)?;
    }
    measure("registers, all levels", &["ours"], &registers)?;
    std::fs::remove_dir_all(&directory)?;
    Ok(())
}

fn ours(path: &str, level: Level) -> Result<(), Box<dyn Error>> {
    let begin = processor_s();
    let recording = histories::read(Path::new(path), ReadOptions::default(), &SingleThread)?;
    let history = recording.transactions().ok_or("no history of transactions")?;
    drop(recording);
    let read = processor_s();
    let mut judged = f64::INFINITY;
    let mut answer = "";
    while processor_s() - read < JUDGED_S {
        let begin = processor_s();
        let judgement = judge_to(&history, level)?;
        judged = judged.min(processor_s() - begin);
        let is_undecided = judgement.undecided.iter().any(|undecided| level.implies(*undecided));
        answer = match judgement.keeps(level) {
            true if is_undecided => "undecided",
            true => "kept",
            false => "broken",
        };
    }
    print_row(read - begin, judged, &format!("{} {answer}", level.name()));
    Ok(())
}

fn adya(path: &str) -> Result<(), Box<dyn Error>> {
    let begin = processor_s();
    let history = adya::History::from_json(&std::fs::read_to_string(path)?)?;
    let read = processor_s();
    let options = adya::Opts { models: vec!["strict-serializable".to_owned()], ..adya::Opts::default() };
    let report = adya::check(&history, adya::Workload::ListAppend, &options);
    print_row(read - begin, processor_s() - read, &format!("{:?}", report.valid));
    Ok(())
}

/// The CPU time of this thread, which other jobs of the machine hardly change.
fn processor_s() -> f64 {
    let stat = std::fs::read_to_string("/proc/thread-self/schedstat").unwrap_or_default();
    stat.split(' ').next().and_then(|ns| ns.parse::<f64>().ok()).unwrap_or(0.0) / 1e9
}

fn print_row(read_s: f64, judged_s: f64, result: &str) {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap_or_default();
    let kilobytes: f64 = peak.split_whitespace().next().and_then(|word| word.parse().ok()).unwrap_or(0.0);
    println!("| {read_s:.2} s | {judged_s:.2} s | {:.0} MB | {result} |", kilobytes / 1e3);
}
