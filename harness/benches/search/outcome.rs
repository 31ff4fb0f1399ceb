//! What one run of the benchmark has shown, and the table of all runs.

use std::error::Error;
use std::path::Path;
use std::{fmt, fs};

use histories::Anomaly;
use record::results::{Results, VerdictKind};
use serde_json::Value;

use crate::subject::Subject;

#[derive(Debug, Default)]
pub(crate) struct Outcome {
    /// When clients saw the first anomaly, in seconds since the start of the load.
    found_s: Option<f64>,
    /// The anomaly, or why the run was not judged.
    reason: Option<String>,
    minutes: f64,
    faults: f64,
    new_primaries: f64,
    operations: f64,
    successes: f64,
}

impl Outcome {
    pub(crate) fn of(results: &Results, run: &Path) -> Result<Self, Box<dyn Error>> {
        let load_s = results.durations_ms.load / 1e3;
        let journal = fs::read_to_string(run.join("journal.jsonl"))?;
        let events: Vec<Value> =
            journal.lines().skip(1).map(serde_json::from_str).collect::<Result<_, _>>()?;
        let times = results.anomalies.iter().map(|anomaly| seen_s(anomaly, &events).unwrap_or(load_s));
        let logs = fs::read_dir(run)?
            .flatten()
            .flat_map(|node| fs::read_to_string(node.path().join("events.jsonl")));
        let primaries: usize = logs.map(|log| log.matches("\"became-primary\"").count()).sum();
        Ok(Self {
            found_s: if results.verdict == VerdictKind::Invalid {
                times.min_by(f64::total_cmp)
            } else {
                None
            },
            reason: results.reason.clone(),
            minutes: load_s / 60.0,
            faults: results.faults.iter().filter(|fault| fault.skipped.is_none() && !fault.is_final()).count()
                as f64,
            new_primaries: primaries.saturating_sub(1) as f64,
            operations: results.ops.invoked as f64,
            successes: results.ops.ok as f64,
        })
    }

    pub(crate) fn failure(error: impl fmt::Display) -> Self {
        Self { reason: Some(error.to_string()), ..Self::default() }
    }
}

/// When the last operation was called that the anomaly needs.
fn seen_s(anomaly: &Anomaly, events: &[Value]) -> Option<f64> {
    let last = anomaly.ops.iter().max().and_then(|index| events.iter().find(|event| event["i"] == index.0));
    let ns = last.and_then(|event| event["t"].as_u64()).or(anomaly.at_ns)?;
    Some(ns as f64 / 1e9)
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.found_s, &self.reason) {
            (Some(seconds), Some(reason)) => write!(f, "after {seconds:.1} s: {reason:.120}"),
            (None, Some(reason)) => write!(f, "not judged: {reason}"),
            (_, None) => f.write_str("valid"),
        }
    }
}

pub(crate) fn print_table(subjects: &[Subject], outcomes: &[(Subject, Outcome)]) {
    for group in subjects.chunk_by(|a, b| a.group() == b.group()) {
        println!("\n{}:\n", group[0].group().title());
        println!("| system | invalid | median time | faults/min | new primaries/min | successful |");
        println!("|---|---|---|---|---|---|");
        for subject in group {
            let runs: Vec<&Outcome> =
                outcomes.iter().filter(|(of, _)| of == subject).map(|(_, run)| run).collect();
            println!("| `{}` | {} |", subject.name(), cells(&runs).join(" | "));
        }
    }
}

fn cells(runs: &[&Outcome]) -> [String; 5] {
    let sum = |value: fn(&Outcome) -> f64| runs.iter().map(|run| value(run)).sum::<f64>();
    let mut times: Vec<f64> = runs.iter().filter_map(|run| run.found_s).collect();
    times.sort_by(f64::total_cmp);
    // Runs that found nothing count as the slowest.
    let median =
        times.get(runs.len() / 2).map_or_else(|| "-".to_owned(), |seconds| format!("{seconds:.0} s"));
    let minutes = sum(|run| run.minutes);
    if runs.iter().any(|run| run.minutes == 0.0) {
        return ["a run did not start", "-", "-", "-", "-"].map(str::to_owned);
    }
    [
        format!("{} of {}", times.len(), runs.len()),
        median,
        format!("{:.0}", sum(|run| run.faults) / minutes),
        format!("{:.0}", sum(|run| run.new_primaries) / minutes),
        format!("{:.0} %", 100.0 * sum(|run| run.successes) / sum(|run| run.operations)),
    ]
}
