//! The result of shrinking a run, in words.

use std::fmt;

use nemesis_policy::FaultFamily;
use record::counted;
use record::fault::FaultRecord;
use record::results::{Repetition, Results};
use record::shrink::End;
use record::store::RunDirectory;
use record::text::quoting::path;

use crate::summary::{Pace, TestFacts};

/// The smallest case that fails like the original one.
#[derive(Debug)]
pub struct SmallestCase<'a> {
    pub test: TestFacts,
    /// The ids of the faults in its schedule.
    pub fault_ids: Vec<u64>,
    /// Its settings and conditions that differ from the defaults.
    pub conditions: Vec<String>,
    pub results: &'a Results,
    pub directory: &'a RunDirectory,
    /// The command that replays it.
    pub replay: String,
    pub reduction: Reduction,
    pub search: Search,
    pub confidence: Confidence,
}

/// The size of a case.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Size {
    pub faults: u64,
    pub clients: u64,
    pub seconds: f64,
}

/// How the smallest case differs from the original one.
#[derive(Debug, Clone, Copy)]
pub enum Reduction {
    None,
    Changed { from: Size, to: Size },
}

/// How the search for smaller cases went.
#[derive(Debug, Clone, Copy)]
pub struct Search {
    pub tried: u64,
    pub end: End,
}

/// How reliably a case fails.
#[derive(Debug, Clone, Copy)]
pub enum Confidence {
    /// Its runs are deterministic.
    Always,
    /// It was run again `runs` times.
    Repeated { runs: u64, failed: u64 },
}

/// Says that no smaller case failed, and how often the original one did in `runs` repetitions.
pub fn nothing_removed(search: Search, runs: u64, failed: u64) -> String {
    let repetitions = counted(runs, "repetition");
    format!(
        "\nNothing was removed: the failure came back in no smaller case, and in {failed} of {repetitions} of the run up to its anomaly.\n{search}.\n\n"
    )
}

/// The same for simulated processes. Their smaller cases have other timings than the run, even with all of its faults.
pub fn nothing_removed_from_simulation(search: Search, original: Option<&Repetition>) -> String {
    let replay = if matches!(original, Some(Repetition::Exact { .. })) {
        "The run itself replayed exactly when it was recorded, so its failure may need its exact timing."
    } else {
        "`tribunal replay` shows whether the run itself fails again."
    };
    format!("\nNothing was removed: the failure came back in no smaller case. {replay}\n{search}.\n\n")
}

impl fmt::Display for SmallestCase<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { test, results, .. } = self;
        let flaw = test.flaw.as_ref().map_or_else(String::new, |flaw| format!(" and the flaw {flaw}"));
        let replicas = counted(test.replicas, "replica");
        let operations = counted(results.ops.invoked, "operation");
        let clients = counted(test.clients, "client");
        let keys = counted(test.keys, "key");
        writeln!(f, "\n{}", self.reduction)?;
        let load = if test.pace == Pace::Commands {
            counted(results.ops.invoked, "test command").to_string()
        } else {
            format!("{operations} by {clients} on {keys}")
        };
        writeln!(f, "Smallest failing case: {} with {replicas}{flaw}, {load}", test.system)?;
        for fault in results.applied_faults().filter(|fault| self.needs(fault)) {
            writeln!(f, "  {}", injected(fault))?;
        }
        for condition in &self.conditions {
            writeln!(f, "  all the time  {condition}")?;
        }
        writeln!(f, "\nThen: {}.", results.reason.as_deref().unwrap_or("the reason is unknown"))?;
        if let [only] = Vec::from_iter(results.injected().filter(|fault| fault.is_stall()))[..]
            && self.search.end == End::LocalMinimum
        {
            writeln!(f, "The failure needs a thread to stall in {}.", only.resolved)?;
        }
        writeln!(f, "\n{}; {}.", self.search, self.reliability())?;
        writeln!(f, "  schedule  {}\n  run again {}\n", path(&self.directory.schedule()), self.replay)
    }
}

impl SmallestCase<'_> {
    /// Whether `fault` is in the schedule, or is the final kill and came before the anomaly.
    fn needs(&self, fault: &FaultRecord) -> bool {
        let anomaly_at = self.results.story.as_ref().and_then(|story| story.at);
        fault.is_final() && anomaly_at.is_none_or(|at| fault.begin() <= at)
            || self.fault_ids.contains(&fault.id)
    }

    fn reliability(&self) -> String {
        match (self.confidence, &self.results.repetition) {
            (Confidence::Always, _) => "it fails every time".to_owned(),
            (Confidence::Repeated { .. }, Some(repetition)) => format!("it {repetition}"),
            (Confidence::Repeated { runs: 0, .. }, None) => "it failed once".to_owned(),
            (Confidence::Repeated { runs, failed }, None) => {
                format!("it failed again in {failed} of {}", counted(runs, "repetition"))
            }
        }
    }
}

impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}, {}, {} s",
            counted(self.faults, "fault"),
            counted(self.clients, "client"),
            self.seconds
        )
    }
}

impl fmt::Display for Reduction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::None => f.write_str("Nothing was removed: no smaller case failed in the same way."),
            Self::Changed { from, to } if 0 < from.faults && from.faults == to.faults => {
                write!(f, "No fault was removed. From {from} to {to}.")
            }
            Self::Changed { from, to } => write!(f, "From {from} to {to}."),
        }
    }
}

impl fmt::Display for Search {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let end = match self.end {
            End::LocalMinimum => "no smaller case was found that fails",
            End::OutOfTries => "the maximum number of attempts was reached",
            End::OutOfTime => "the time limit was reached",
            End::Interrupted => "interrupted",
        };
        write!(f, "{} cases tried, {end}", self.tried)
    }
}

/// `from 1.2 s to 1.6 s  pause of primaries: n2 was primary of view 3`.
fn injected(fault: &FaultRecord) -> String {
    let from = fault.begin_ns as f64 / 1e9;
    let until = fault.end_ns as f64 / 1e9;
    if fault.is_stall() {
        return format!("from {from:.3} s to {until:.3} s  {} in {}", fault.label(), fault.resolved);
    }
    // What a partition did is in the last part. Some have the names of targets.
    let name = if fault.belongs_to(FaultFamily::Partition) { &fault.family } else { &fault.fault };
    let usual = if fault.is_final() { " (as at the end of every run)" } else { "" };
    format!("from {from:.3} s to {until:.3} s  {name} of {}: {}{usual}", fault.target, fault.resolved)
}
