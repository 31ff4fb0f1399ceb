//! Prints which isolation levels the histories in the given files keep, and how long that took.
#![expect(clippy::disallowed_methods, reason = "it measures time")]

use std::path::Path;
use std::time::Instant;

use histories::checker::executor::SingleThread;
use histories::format::ReadOptions;
use histories::transactions::{Explanation, Level, judge};

fn main() {
    for path in std::env::args().skip(1) {
        if let Err(error) = show(&path) {
            println!("{path}: {error}");
        }
    }
}

fn show(path: &str) -> Result<(), Box<dyn std::error::Error>> {
    let begin = Instant::now();
    let recording = histories::read(Path::new(path), ReadOptions::default(), &SingleThread)?;
    let history = recording.transactions().ok_or("no history of transactions")?;
    let read = begin.elapsed();
    let begin = Instant::now();
    let judgement = judge(&history)?;
    let took = begin.elapsed();
    let names = |levels: &[Level]| levels.iter().map(|level| level.name()).collect::<Vec<_>>().join(", ");
    println!("{path}: {} transactions, read in {read:?}, judged in {took:?}", history.len());
    println!("  keeps     {}", names(&judgement.strongest_kept()));
    println!("  breaks    {}", names(&judgement.weakest_broken()));
    println!("  undecided {}", names(&judgement.undecided));
    for finding in judgement.findings.iter().take(3) {
        print!("{}{}: {}", finding.phenomenon, finding.reach.suffix(), Explanation::of(&history, finding));
    }
    Ok(())
}
