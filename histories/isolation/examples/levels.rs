//! Prints which isolation levels the histories in the given files keep, and how long that took.
#![expect(clippy::disallowed_methods, reason = "it measures time")]

use std::time::Instant;

use isolation::{Explanation, Level};

fn main() {
    for path in std::env::args().skip(1) {
        if let Err(error) = show(&path) {
            println!("{path}: {error}");
        }
    }
}

fn show(path: &str) -> Result<(), Box<dyn std::error::Error>> {
    let text = std::fs::read_to_string(path)?;
    let begin = Instant::now();
    let history = isolation::read(&text)?.ok_or("no history of transactions")?;
    let read = begin.elapsed();
    let begin = Instant::now();
    let judgement = isolation::judge(&history)?;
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
