//! A run with everything that is known about it. The terminal, JSON and HTML show it; none of them reads the journal again.

use std::borrow::Cow;
use std::io;
use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use contract::observations::Observations;
use contract::{BrokenProgram, NotSimulated, Object};
use histories::format::certificate::{self, Certified};
use histories::format::edn;
use histories::promise::Consistency;
use histories::{Certificate, History};
use record::clues::{Clues, Comparison};
use record::fault::FaultRecord;
use record::results::latency::Latency;
use record::results::{Cause, Repetition, Results, VerdictKind};
use record::store::file_list::FileList;
use record::store::{ORIGINAL, RunDirectory, SHRUNK, Store, files};
use record::text::quoting::shell;
use record::{Message, NodeOutput, OperationNaming, Story};
use report::Run;

use crate::config::case::Case;
use crate::judge::run_log::RunLog;
use crate::judge::validity::under_fault;
use crate::judge::{Budget, transactions};
use crate::workload::criteria::WorkloadHistory;

/// What was recorded of a run.
#[derive(Debug, Clone)]
pub struct RunRecord {
    /// The journal, line by line as it was written; empty if the run is not to be kept.
    pub journal: Vec<u8>,
    /// What the clock of the event logs showed when the load began.
    pub began_ns: Option<u64>,
    /// The operations of the clients.
    pub history: History,
}

/// A judged run.
#[derive(Debug, Clone)]
pub struct AnalyzedRun {
    /// What was run.
    pub case: Case,
    pub record: RunRecord,
    /// `None` if the harness failed before the run could be judged.
    pub log: Option<RunLog>,
    /// The verdict, its evidence, and the faults as they happened.
    pub results: Results,
    /// The same for reports, with what the nodes left behind; see [`AnalyzedRun::explain`].
    run: Option<Run>,
    /// Ends the searches for evidence that follow the verdict.
    interrupted: Arc<AtomicBool>,
}

impl Default for RunRecord {
    /// Nothing.
    fn default() -> Self {
        Self { journal: Vec::new(), began_ns: None, history: History::builder().finish() }
    }
}

impl RunRecord {
    pub fn read(journal: Vec<u8>) -> io::Result<Self> {
        if journal.is_empty() {
            return Ok(Self::default());
        }
        let parsed = History::parse(&journal[..], "journal.jsonl").map_err(io::Error::other)?;
        let began_ns = parsed.header.and_then(|header| header.began_ns);
        Ok(Self { journal, began_ns, history: parsed.history })
    }
}

impl AnalyzedRun {
    /// A run of `case` that could not be judged because of `error`, with the `record` until then.
    pub fn failed(case: &Case, error: &io::Error, record: RunRecord) -> Self {
        Self::aborted(case, error, record, &Observations::default())
    }

    /// The same with the faults and the warnings among the `observations` until then.
    pub fn aborted(case: &Case, error: &io::Error, record: RunRecord, observations: &Observations) -> Self {
        let (cause, reason) = match error.kind() {
            io::ErrorKind::Interrupted => (Cause::Interrupted, "the run was interrupted".to_owned()),
            _ if BrokenProgram::caused(error) => (Cause::BrokenProgram, error.to_string()),
            _ if NotSimulated::caused(error) => (Cause::Unsupported, error.to_string()),
            _ => (Cause::Harness, error.to_string()),
        };
        // It lasted at least until the last call.
        let last = record.history.operations().iter().next_back().map_or(0, |operation| operation.call.0);
        let load = observations.load.max(Duration::from_nanos(last));
        let mut results = case.test.results(&Observations { load, ..observations.clone() });
        results.count(&record.history);
        results.under_fault = under_fault(&record.history, observations);
        Self::new(case, record, Results { cause: Some(cause), reason: Some(reason), ..results })
    }

    /// A run of `case` that was judged.
    pub(crate) fn new(case: &Case, record: RunRecord, results: Results) -> Self {
        Self {
            case: case.clone(),
            results: Results { began_ns: record.began_ns, ..results },
            record,
            log: None,
            run: None,
            interrupted: Arc::default(),
        }
    }

    /// The same, with a flag that ends the searches for cycles, certificates and the orders on its page.
    pub(crate) fn interrupted_by(self, interrupted: &Arc<AtomicBool>) -> Self {
        Self { interrupted: Arc::clone(interrupted), ..self }
    }

    /// A search for evidence has the budget of a checker.
    fn budget(&self) -> Budget<'_> {
        Budget::of(self.case.test.world, &self.interrupted)
    }

    /// Adds to the results what people look for: latencies, and what went wrong as the `traces` of the nodes show it. `messages` finds those
    /// of the times that matter.
    pub(crate) fn explain(
        &mut self,
        traces: NodeOutput,
        messages: impl FnOnce(&[RangeInclusive<i64>]) -> Vec<Message>,
    ) {
        let faults: Vec<_> = self.results.injected().map(|fault| fault.begin_ns..fault.end_ns).collect();
        let load_ns = (self.results.durations_ms.load * 1e6) as u64;
        let naming =
            if self.case.test.own.is_some() { OperationNaming::Key } else { OperationNaming::Function };
        self.results.latency = Latency::by_function(&self.record.history, naming, load_ns, &faults);
        if self.results.verdict == VerdictKind::Invalid
            && let Some(level) = self.case.test.level()
        {
            // A cycle that only the stronger of two neighbours forbids may be allowed.
            let level = match self.case.test.consistency {
                Consistency::Between(between) => between.lower,
                _ => level,
            };
            let budget = self.budget();
            self.results.cycles = transactions::cycles_while(&self.record.history, level, &|| budget.lasts());
        }
        let mut run = self.for_reports(traces);
        for exit in &mut self.results.exits {
            exit.message = exit.message.take().or_else(|| run.exit_message(exit));
        }
        if self.results.verdict != VerdictKind::Valid {
            run.messages = messages(&run.times_to_explain(self.results.story.insert(run.story())));
        }
        self.run = Some(run);
    }

    /// What reports show of it. `None` if nobody will read about this run.
    pub const fn report(&self) -> Option<&Run> {
        self.run.as_ref()
    }

    /// Adds its `messages` and `clues`, and tells the story anew: they may name other nodes than the journal does.
    pub fn add_clues(&mut self, messages: Vec<Message>, clues: Clues) {
        let Some(run) = self.run.take() else { return };
        let run = self.run.insert(run.with_clues(clues));
        run.messages = messages;
        if let Some(story) = &mut self.results.story {
            *story = run.story();
        }
    }

    /// Replaces the records of the faults by ones that say more, and tells the story anew.
    pub fn replace_faults(&mut self, faults: Vec<FaultRecord>) {
        if let Some(run) = &mut self.run {
            run.results.faults.clone_from(&faults);
            self.results.story = Some(run.story());
        }
        self.results.faults = faults;
    }

    /// Records how the run compares with another one of its case.
    pub fn set_repetition(&mut self, repetition: Option<Repetition>) {
        if let Some(run) = &mut self.run {
            run.results.repetition.clone_from(&repetition);
        }
        self.results.repetition = repetition;
    }

    fn for_reports(&self, traces: NodeOutput) -> Run {
        Run::new(self.results.clone(), self.record.history.clone(), self.case.test.concurrency.get(), traces)
            .interrupted_by(Arc::clone(&self.interrupted))
    }

    /// Writes the run log and everything that is derived from the journal to `directory`: results, page, messages, certificates, and the history in Jepsen's
    /// form.
    pub fn write(&self, directory: &RunDirectory) -> io::Result<()> {
        // First the verdict, so that it is not lost if writing another file fails.
        self.results.write(&directory.results())?;
        if let Some(log) = &self.log {
            files::write(&directory.run_log(), serde_json::to_string(log)? + "\n")?;
        }
        let journal = &self.record.journal;
        if !journal.is_empty() {
            // Warnings about the journal appear where it is judged.
            files::write_with(&directory.edn(), |out| {
                edn::export(&journal[..], "journal.jsonl", out).map(drop).map_err(io::Error::other)
            })?;
        }
        self.write_certificates(directory)?;
        let budget = self.budget();
        if self.results.verdict == VerdictKind::Valid
            && let Some(level) = self.case.test.level()
            && let Some(certificate) =
                transactions::certificate_while(&self.record.history, level, &|| budget.lasts())
        {
            files::write_with(&directory.certificate(), |out| certificate.write(out))?;
        }
        match &self.run {
            Some(run) => self.write_reports(run, directory),
            None => self.write_reports(&self.for_reports(NodeOutput::read(directory.path())?), directory),
        }
    }

    /// A file of certificates has one model, so each workload of a mix has a file of its own.
    fn write_certificates(&self, directory: &RunDirectory) -> io::Result<()> {
        let all = &self.results.certificates;
        if all.is_empty() {
            return Ok(());
        }
        for WorkloadHistory { name, criteria, history } in
            self.case.test.criteria().by_workload(&self.record.history)
        {
            let (path, certificates) = match name {
                Some(name) => {
                    let of_workload = certificates_of(all, criteria.workload.definition().object);
                    (directory.certificate_of_workload(&name), Cow::Owned(of_workload))
                }
                None => (directory.certificate(), Cow::Borrowed(&all[..])),
            };
            if !certificates.is_empty() {
                let certified = Certified::of(criteria.model(), &history, certificates.into_owned());
                files::write_with(&path, |out| certificate::write(out, &certified))?;
            }
        }
        Ok(())
    }

    fn write_reports(&self, run: &Run, directory: &RunDirectory) -> io::Result<()> {
        if !run.messages.is_empty() {
            Message::write_all(&run.messages, directory)?;
        }
        if !run.clues().is_empty() {
            run.clues().write(directory)?;
        }
        // The name, not the path: the store may be moved.
        write_page(
            directory,
            &directory.name(),
            run,
            &self.results.story.clone().unwrap_or_else(|| run.story()),
        )
    }
}

/// The command on the page calls the run `name`.
fn write_page(directory: &RunDirectory, name: &Path, run: &Run, story: &Story) -> io::Result<()> {
    let again = format!("tribunal replay {}", shell(name));
    files::write(&directory.report(), report::page::page_in(directory.path(), run, story, &again))
}

/// Adds a `comparison` with other runs to the clues of the run in `directory`, and to its page.
pub fn add_comparison(directory: &RunDirectory, comparison: Comparison) -> io::Result<()> {
    let clues = Clues { comparison: Some(comparison), ..Clues::of(directory) };
    clues.write(directory)?;
    rewrite_page(directory)
}

/// Writes the page of the run in `directory` anew, because something beside the run has changed.
pub fn rewrite_page(directory: &RunDirectory) -> io::Result<()> {
    let run = Run::read(directory.path())?;
    let is_in_default_store =
        directory.name().to_str().is_some_and(|name| Store::at("store").find(name).is_some());
    let name = if is_in_default_store { directory.name() } else { directory.path().to_owned() };
    write_page(directory, &name, &run, &run.story())?;
    FileList::update(directory.path(), &["report.html", "causality.json", "clues.json", SHRUNK, ORIGINAL])
}

/// The certificates of a mix whose keys are of this kind of `object`.
fn certificates_of(all: &[Certificate], object: Object) -> Vec<Certificate> {
    let mut certificates = all.to_vec();
    certificates.retain(|certificate| {
        certificate.key.as_ref().and_then(|key| Object::of_mixed_key(&key.0)) == Some(object)
    });
    certificates
}
