//! The files of a run, parsed.

mod migrate;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use histories::history::{Operation, OperationId};
use histories::journal::{Header, Index};
use histories::{History, Verdict};
use record::Moment;
use record::clues::Clues;
use record::message::Message;
use record::results::Results;
use record::store::RunDirectory;
use record::store::files::optional;
use record::store::node_output::NodeOutput;
use replication::NodeId;

use crate::node_log::NodeLog;

/// [`Run::log_lines`] has so many of the last lines of each node.
const LOG_LINES_MAX: usize = 5_000;

/// A recorded run.
#[derive(Debug, Clone)]
pub struct Run {
    /// What it is a run of.
    pub title: String,
    pub results: Results,
    pub history: History,
    /// Number of clients at a time. Process p belongs to client p modulo this number.
    pub clients: u64,
    /// One for each node that keeps an event log.
    pub logs: Vec<NodeLog>,
    /// The messages around the first thing that went wrong, where they were recorded.
    pub messages: Vec<Message>,
    /// The end of what each node wrote to stderr, where it wrote anything.
    pub stderr: BTreeMap<String, String>,
    clues: Clues,
    /// Whether it is known to be still running.
    pub(crate) is_in_progress: bool,
    /// Ends the searches that its page needs.
    interrupted: Arc<AtomicBool>,
}

impl Run {
    /// The run in `directory`. A run that ended before it was judged has the verdict unknown.
    pub fn read(directory: &Path) -> io::Result<Self> {
        let directory = RunDirectory::open(directory);
        let results = optional(fs_err::read(directory.results()))?;
        let journal = fs_err::read(directory.journal());
        // A run that failed before its first operation has no journal.
        let journal = if results.is_some() { optional(journal)?.unwrap_or_default() } else { journal? };
        let run = Self::parse(results.as_deref(), &journal, NodeOutput::read(directory.path())?)?;
        Ok(run.with_clues(Clues::of(&directory)))
    }

    /// The run with these files.
    pub fn parse(results: Option<&[u8]>, journal: &[u8], traces: NodeOutput) -> io::Result<Self> {
        let (history, header) = if journal.is_empty() {
            (History::builder().finish(), Header::default())
        } else {
            let parsed = History::parse(journal, "journal.jsonl").map_err(io::Error::other)?;
            (parsed.history, parsed.header.unwrap_or_default())
        };
        let concurrency = header.test["concurrency"].as_u64().unwrap_or(0);
        let parse =
            |text| Results::parse(text).map_err(|error| io::Error::other(format!("results.json: {error}")));
        let results = results.map_or_else(|| Ok(Results::unjudged(&header, &history)), parse)?;
        Ok(Self::new(results, history, concurrency, traces))
    }

    /// A run whose journal has been parsed already. `concurrency` is the number of clients, 0 if it is unknown.
    pub fn new(results: Results, history: History, concurrency: u64, traces: NodeOutput) -> Self {
        let NodeOutput { logs, stderr, messages } = traces;
        let began_ns = migrate::began_ns(&results, &history, &logs);
        let logs = logs.into_iter().map(|(name, text)| NodeLog::new(name, text, began_ns));
        let mut logs: Vec<NodeLog> = logs.collect();
        logs.sort_by_key(|log| numbered(&log.name));
        let title = title(&results);
        let clients = clients(concurrency, &history);
        Self {
            title,
            results,
            history,
            clients,
            logs,
            messages,
            stderr,
            clues: Clues::default(),
            is_in_progress: false,
            interrupted: Arc::default(),
        }
    }

    /// A recorded history that has been judged, from wherever it is.
    pub fn of_history(title: &str, verdict: &Verdict, history: History) -> Self {
        let mut results = Results { verdict: verdict.into(), ..Results::default() };
        match verdict {
            Verdict::Valid => {}
            Verdict::Unknown(reason) => results.reason = Some(reason.clone()),
            Verdict::Invalid(anomalies) => results.anomalies.clone_from(anomalies),
        }
        results.count(&history);
        Self { title: title.to_owned(), ..Self::new(results, history, 0, NodeOutput::default()) }
    }

    /// The same run with these `clues`. Its operations have the nodes that have really answered.
    pub fn with_clues(self, clues: Clues) -> Self {
        let nodes =
            clues.answered_by.iter().map(|(index, node)| (Index(*index), node.as_ref().map(NodeId::as_str)));
        Self { history: self.history.answered_by(nodes), clues, ..self }
    }

    pub const fn clues(&self) -> &Clues {
        &self.clues
    }

    /// The same run, whose page omits what would need a search once `interrupted` is set.
    pub fn interrupted_by(self, interrupted: Arc<AtomicBool>) -> Self {
        Self { interrupted, ..self }
    }

    pub(crate) fn is_interrupted(&self) -> bool {
        self.interrupted.load(Ordering::Relaxed)
    }

    /// The same run, marked as still running. Its files do not show that.
    pub fn in_progress(mut self) -> Self {
        self.is_in_progress = true;
        let reason = match self.results.ops.invoked {
            0 => "The run is in progress; no operation has been recorded yet",
            _ => "The run is in progress",
        };
        self.results.reason = Some(reason.to_owned());
        self
    }

    /// The line of `journal.jsonl` that has the event `index`. The first line is the header, and the events are numbered from 0.
    pub const fn journal_line(index: Index) -> u64 {
        index.0 + 2
    }

    /// The operation that the event `index` called.
    pub fn operation(&self, index: Index) -> Option<Operation<'_>> {
        // Operations are in the order of their invocations.
        let operations = self.history.operations();
        let mut from = 0;
        let mut to = operations.len();
        while from < to {
            let middle = usize::midpoint(from, to);
            if operations.get(middle)?.index < index { from = middle + 1 } else { to = middle }
        }
        operations.get(from).filter(|operation| operation.index == index)
    }

    /// The call and the answer of the operation that the event `index` called: `read = [t1, t2]`.
    pub fn describe(&self, index: Index) -> String {
        let found = self.operations().find(|(_, operation)| operation.index == index);
        found.map(|(id, _)| histories::report::describe(&self.history, id)).unwrap_or_default()
    }

    /// When nodes began to consider themselves primary, in chronological order.
    pub fn new_primaries(&self) -> Vec<(Moment, NodeId)> {
        let mut all = Vec::new();
        for log in &self.logs {
            let Ok(node) = log.name.parse::<NodeId>() else { continue };
            all.extend(log.takeovers().into_iter().map(|at| (at, node)));
        }
        all.sort_unstable();
        all
    }

    /// What the nodes have logged in `period`, without routine events.
    pub fn log_lines(&self, period: &RangeInclusive<Moment>) -> Vec<String> {
        let events = self.logs.iter().flat_map(|log| log.notable_before(*period.end(), LOG_LINES_MAX));
        let events = events.filter(|event| period.contains(&event.at));
        events.map(|event| event.line().map_or_else(|| event.words(), str::to_owned)).collect()
    }

    /// When the operations of a proof were called.
    pub(crate) fn calls(&self, proof: &[Index]) -> impl Iterator<Item = Moment> {
        proof.iter().filter_map(|index| Some(self.operation(*index)?.call.into()))
    }

    /// When they were completed.
    pub(crate) fn completions(&self, proof: &[Index]) -> impl Iterator<Item = Moment> {
        proof.iter().filter_map(|index| Some(self.operation(*index)?.completed?.into()))
    }

    /// When the process of the node `name` exited on its own, and with which status.
    pub(crate) fn exits(&self, name: &str) -> impl Iterator<Item = (Moment, String)> {
        let exits = self.results.exits.iter().filter(move |exit| exit.node.as_str() == name);
        exits.map(|exit| (Moment::after_begin(exit.at_ns), exit.status_with_signal()))
    }

    /// All operations with their ids.
    pub fn operations(&self) -> impl Iterator<Item = (OperationId, Operation<'_>)> {
        (0..).map(OperationId).zip(self.history.operations())
    }

    /// When the last operation ended. Without operations, when the run did.
    pub(crate) fn end(&self) -> Moment {
        if self.history.operations().is_empty() {
            return Moment::after_begin(record::text::duration::nanos(self.results.duration()));
        }
        let last = self.history.operations().iter().filter_map(|operation| operation.completed).max();
        last.unwrap_or_default().into()
    }
}

/// A key for natural sorting: `n2` comes before `n10`.
fn numbered(name: &str) -> (String, u64) {
    let text = name.trim_end_matches(|char: char| char.is_ascii_digit());
    (text.to_owned(), name[text.len()..].parse().unwrap_or(0))
}

/// A journal that does not record the concurrency has a client for each process.
fn clients(concurrency: u64, history: &History) -> u64 {
    let processes = || history.operations().iter().map(|operation| operation.process.0 + 1).max();
    if concurrency == 0 { processes().unwrap_or(1) } else { concurrency }
}

/// `vr under partition + kill, workload append, seed 7`.
fn title(results: &Results) -> String {
    if results.system.is_empty() {
        return String::new();
    }
    // A run with a schedule names no nemesis.
    let scheduled: BTreeSet<&str> = results.injected().map(|fault| fault.family.as_str()).collect();
    let nemesis = match (&results.nemesis[..], Vec::from_iter(scheduled)) {
        ([], scheduled) if scheduled.is_empty() => "no faults".to_owned(),
        ([], scheduled) => scheduled.join(" + "),
        (named, _) => named.join(" + "),
    };
    let flaw = results.flaw.as_ref().map_or_else(String::new, |flaw| format!(", flaw {flaw}"));
    format!("{} under {nemesis}, workload {}, seed {}{flaw}", results.system, results.workload, results.seed)
}

#[cfg(test)]
mod tests {
    use record::fault::FaultRecord;

    use super::*;

    #[test]
    fn the_title_of_a_run_with_a_schedule_names_the_families_of_its_faults() {
        let fault = |family: &str| FaultRecord { family: family.to_owned(), ..FaultRecord::default() };
        let results = Results { system: "kv".to_owned(), workload: "set".to_owned(), ..Results::default() };
        assert_eq!(title(&results), "kv under no faults, workload set, seed 0");
        let results = Results { faults: ["power", "disk", "power"].map(fault).into(), ..results };
        assert_eq!(title(&results), "kv under disk + power, workload set, seed 0");
    }
}
