//! How far a shard has got, in words. `rate` is the number of runs a second.

use std::cmp::Reverse;
use std::time::Duration;

use histories::plain;
use record::aggregate::shard::{Bucket, Shard};
use record::causality::Causality;
use record::clues::Clues;
use record::counted;
use record::finding::Diagnosis;
use record::results::Results;
use record::store::RunDirectory;
use record::text::quoting::{path, shell};

use crate::Plan;
use crate::event::DiagnosisProgress;
use crate::table::Table;

/// More signatures than this are only counted.
const SIGNATURES_MAX: usize = 8;

/// The runs with one signature, and the seed of the first.
struct SignatureTally {
    signature: String,
    runs: u64,
    seed: u64,
}

/// A shard in one line, for logs.
pub fn line(plan: &Plan, shard: &Shard, rate: f64) -> String {
    let failure = |tally: &SignatureTally| format!("  {} {}", tally.signature, tally.runs);
    pace(plan, shard, rate) + &by_signature(shard).iter().map(failure).collect::<String>()
}

/// A shard as a table, for terminals.
pub fn table(plan: &Plan, shard: &Shard, rate: f64) -> String {
    let runs = Table::of_runs(plan, shard).map(|table| table.text()).unwrap_or_default();
    format!("{}\n\n{runs}\n{}", pace(plan, shard, rate), failures(shard))
}

/// The lines about a `bucket` of `shard` that has just been opened.
pub fn found(bucket: &Bucket, shard: &Shard) -> String {
    let failure = &bucket.group.failure;
    let signature = plain(&failure.signature.to_string());
    format!("{}  found {signature}: {}\n", clock(shard.seconds), plain(&failure.reason))
}

/// What is known about the failure of `bucket` once its window is. The summary will have a smaller run, if one is found.
pub fn decided(bucket: &Bucket, shard: &Shard) -> String {
    let Some(Diagnosis { finding, evidence, run }) = &bucket.provisional else { return String::new() };
    let directory = RunDirectory::open(run);
    // A better run may have replaced the one that is being diagnosed.
    let Ok(Causality { window: Some(window), .. }) = Causality::read(&directory) else {
        return String::new();
    };
    let faults =
        Results::read(&directory.results()).map(|results| report::causality::faults_in(window, &results));
    let facts = [
        ("decided", window.when()),
        ("faults", faults.unwrap_or_default().join("; ")),
        ("look at", Clues::of(&directory).suspects().join(", ")),
        ("report", path(&directory.report())),
        ("replay", format!("tribunal replay {}", shell(run))),
    ];
    let heading = format!("{}: {}", bucket.group.failure.signature, finding.headline);
    let mut text = format!("{}  {}\n", clock(shard.seconds), plain(&heading));
    text.extend(evidence.proof.iter().map(|line| format!("    {}\n", plain(line))));
    let known = facts.iter().filter(|(_, fact)| !fact.is_empty());
    text.extend(known.map(|(name, fact)| format!("  {name:<10}{}\n", plain(fact))));
    text
}

/// A line for each diagnosis, each after a line break.
pub fn diagnoses(diagnoses: &[DiagnosisProgress], shard: &Shard) -> String {
    let mut text = String::new();
    for DiagnosisProgress { bucket, step, time_left } in diagnoses {
        if let Some(bucket) = shard.buckets.iter().find(|other| other.id == *bucket) {
            let signature = plain(&bucket.group.failure.signature.to_string());
            text += &format!(
                "\n  diagnosing {signature}: {step} (at most {} more)",
                clock(time_left.as_secs_f64())
            );
        }
    }
    text
}

/// Time, number of runs and rate.
fn pace(plan: &Plan, shard: &Shard, rate: f64) -> String {
    let clock = match plan.goals.budget {
        Some(budget) => {
            let left = (budget.as_secs_f64() - shard.seconds).max(0.0);
            format!("{} of {}, {} left", clock(shard.seconds), clock(budget.as_secs_f64()), clock(left))
        }
        None => clock(shard.seconds),
    };
    let searches = match plan.goals.canaries.len() {
        0 => String::new(),
        all => format!("   searches for flaws {} of {all}", shard.canaries.len()),
    };
    let planned = match plan.goals.cells.first().and_then(|cell| cell.runs) {
        Some(runs) if plan.goals.is_series => format!(" of {runs}"),
        Some(_) | None => String::new(),
    };
    if shard.runs() == 0 && plan.goals.has_search() {
        let work = if shard.retested_findings.len() < plan.findings.open.len() && plan.shards == 1 {
            "retesting the open findings"
        } else {
            "no run has ended yet"
        };
        return format!("{clock}   {work}{searches}");
    }
    let rate =
        if rate < 1.0 { format!("{:.0} per minute", 60.0 * rate) } else { format!("{rate:.1} per second") };
    format!("{clock}   runs {}{planned}, {rate}{searches}", shard.runs())
}

/// `3:07`.
fn clock(seconds: f64) -> String {
    let seconds = Duration::from_secs_f64(seconds).as_secs();
    format!("{}:{:02}", seconds / 60, seconds % 60)
}

/// The failures, the most frequent first.
fn failures(shard: &Shard) -> String {
    let mut groups = by_signature(shard);
    groups.sort_by_key(|tally| Reverse(tally.runs));
    let line = |SignatureTally { signature, runs, seed }: &SignatureTally| {
        format!("  {signature:<28}{:>12}, such as seed {seed}\n", counted(*runs, "run"))
    };
    let mut text: String = groups.iter().take(SIGNATURES_MAX).map(line).collect();
    if let Some(more @ 1..) = groups.len().checked_sub(SIGNATURES_MAX) {
        text += &format!("  and {more} more\n");
    }
    text
}

fn by_signature(shard: &Shard) -> Vec<SignatureTally> {
    let mut tallies: Vec<SignatureTally> = Vec::new();
    for group in shard.groups() {
        let signature = plain(&group.failure.signature.to_string());
        match tallies.iter_mut().find(|tally| tally.signature == signature) {
            Some(tally) => tally.runs += group.count(),
            None => tallies.push(SignatureTally { signature, runs: group.count(), seed: group.first().seed }),
        }
    }
    tallies
}
