//! Chooses the workload and the consistency models of a history that Jepsen or Maelstrom has recorded. The command line comes first, then
//! the names of the operations, then the other files of the run. Every choice gets a note that says where it came from.
//!
//! A run can only name a shipped workload, so nothing that it has stored is executed.

use std::collections::BTreeSet;

use contract::Delivery;
use histories::format::Vocabulary;
use histories::format::jepsen_run::{JepsenRun, Setting, Source, WeakChecker};
use histories::promise::Consistency;
use histories::{Function, History, plain};

use super::CheckArgs;
use super::wanted_workload::{LoadedWorkload, MAELSTROM_NAMES, WantedWorkload};
use crate::cli::CliError;
use crate::cli::history::source::{HistorySource, OTHER_NAMES};

/// A shipped workload that the names of its operations in Jepsen's histories identify.
struct Signature {
    workload: &'static str,
    /// Names that no object has.
    distinctive: &'static [&'static str],
    others: &'static [&'static str],
}

const SIGNATURES: [Signature; 4] = [
    Signature { workload: "broadcast", distinctive: &["broadcast"], others: &["read"] },
    Signature { workload: "echo", distinctive: &["echo"], others: &[] },
    Signature { workload: "unique-ids", distinctive: &["generate"], others: &[] },
    Signature {
        workload: "kafka",
        distinctive: &["send", "poll", "assign", "subscribe", "crash", "debug-topic-partitions"],
        others: &["txn"],
    },
];

/// The shipped workloads whose operations are those of a set or a counter. Only the files of a run tell them from linearizable ones.
const CONVERGENT: [&str; 4] = ["broadcast", "g-set", "g-counter", "pn-counter"];

const UNMARKED_FINAL_READS: &str = "no read is marked with :final?, so the final reads are those after the time `settle` without operations, or else the last ones of their processes";

const NO_CONSISTENCY_MODEL: &str =
    "jepsen.log names no consistency model, so the strongest is assumed; --consistency chooses another";

/// What a history is judged for, as far as the header of a journal does not say it.
#[derive(Debug, Default)]
pub(super) struct Plan {
    /// The workload whose rules judge it.
    pub(super) workload: Option<LoadedWorkload>,
    pub(super) delivery: Option<Delivery>,
    pub(super) notes: Vec<String>,
    consistencies: Vec<Consistency>,
    /// Whether the history was read as operations on objects before its workload was known.
    needs_custom_vocabulary: bool,
}

/// How the names of operations are read at first.
pub(super) fn vocabulary(args: &CheckArgs) -> Vocabulary {
    if matches!(args.workload, Some(WantedWorkload::Custom(_))) {
        return Vocabulary::Custom;
    }
    if args.subject().is_some() || args.delivery.is_some() {
        return Vocabulary::Objects;
    }
    let names = SIGNATURES.iter().flat_map(|signature| signature.distinctive);
    Vocabulary::CustomIfAny(names.map(|name| (*name).to_owned()).collect())
}

impl Plan {
    pub(super) fn of(args: &CheckArgs, found: &HistorySource) -> Result<Self, CliError> {
        let mut plan = Self { consistencies: args.consistency.clone(), ..Self::default() };
        if let Some(WantedWorkload::Custom(workload)) = &args.workload {
            plan.judge_by(workload.clone(), args, found)?;
            return Ok(plan);
        }
        let Some(history) = found.recording.history() else { return Ok(plan) };
        if history.was_read_as_custom() {
            plan.recognise_workload(history, args, found)?;
        } else if found.header().is_none() && args.consistency.is_empty() && args.delivery.is_none() {
            plan.follow_run(history, args, found)?;
        }
        Ok(plan)
    }

    /// One item for each time that the history is judged. `None` stands for the default of the history.
    pub(super) fn consistencies(&self) -> Vec<Option<Consistency>> {
        if self.consistencies.is_empty() {
            return vec![None];
        }
        self.consistencies.iter().copied().map(Some).collect()
    }

    /// Whether the file has to be read again, as the history of a custom workload.
    pub(super) const fn needs_custom_vocabulary(&self) -> bool {
        self.needs_custom_vocabulary
    }

    fn recognise_workload(
        &mut self,
        history: &History,
        args: &CheckArgs,
        found: &HistorySource,
    ) -> Result<(), CliError> {
        let names = operation_names(history);
        let shared = |signature: &&Signature| {
            signature.distinctive.iter().filter(|name| names.contains(**name)).count()
        };
        let signature = SIGNATURES.iter().max_by_key(shared).expect("there are signatures");
        self.judge_by(load(signature.workload), args, found)?;
        self.notes.insert(
            0,
            format!("the workload is {}, according to the names of the operations", signature.workload),
        );
        Ok(())
    }

    fn judge_by(
        &mut self,
        loaded: LoadedWorkload,
        args: &CheckArgs,
        found: &HistorySource,
    ) -> Result<(), CliError> {
        let history = found.history()?;
        let workload = plain(&loaded.workload.name());
        if history
            .operations()
            .iter()
            .any(|operation| operation.f != Function::Txn || operation.key.is_none())
        {
            return Err(found.refusal(format!(
                "this is the journal of a built-in workload, which the rules of {workload} cannot judge"
            )));
        }
        if let Some(known) = known_names(&loaded)
            && let Some(unknown) = operation_names(history).into_iter().find(|name| !known.contains(name))
        {
            let known = plain(&Vec::from_iter(known).join(", "));
            return Err(found.refusal(format!(
                "the workload {workload} has no operation `{}`, only {known}; {OTHER_NAMES}",
                plain(unknown)
            )));
        }
        let is_eventual = loaded.workload.judges_final_reads();
        let is_implied = |consistency: &Consistency| is_eventual && *consistency == Consistency::Eventual;
        if !args.consistency.iter().all(is_implied) || args.initial().is_some() || args.delivery.is_some() {
            return Err(found.refusal(format!(
                "the workload {workload} is judged by its own rules, to which --consistency, --delivery and --initial do not apply; --rename OLD=NEW reads its operations as those of an object"
            )));
        }
        if is_eventual && history.was_read_as_custom() && !history.marks_final_operations() {
            self.notes.push(UNMARKED_FINAL_READS.to_owned());
        }
        self.consistencies.clear();
        self.workload = Some(loaded);
        Ok(())
    }

    /// Takes the promise from the files beside `history`.
    fn follow_run(
        &mut self,
        history: &History,
        args: &CheckArgs,
        found: &HistorySource,
    ) -> Result<(), CliError> {
        let run = JepsenRun::of(&found.recording.path);
        let has_only = |functions: &[Function]| {
            history.operations().iter().all(|operation| functions.contains(&operation.f))
        };
        if history.were_transactions() || has_only(&[Function::Txn]) {
            return self.follow_consistency_models(&run, found);
        }
        let is_convergent = has_only(&[Function::Add, Function::Read]);
        if !is_convergent && !has_only(&[Function::Enqueue, Function::Dequeue, Function::Drain]) {
            return Ok(());
        }
        let can_be_shipped = is_convergent
            && history.operations().iter().all(|operation| operation.key.is_none())
            && args.subject().is_none()
            && args.initial().is_none()
            && found.can_be_read_again();
        if can_be_shipped {
            let names = run.workload_names();
            if let Some(Setting { value, source, .. }) =
                names.iter().find(|name| CONVERGENT.contains(&&*name.value))
            {
                self.follow_workload(value, *source, history);
                return Ok(());
            }
        }
        match run.weak_checker() {
            Some(WeakChecker::FinalCount) if can_be_shipped => {
                self.follow_workload("pn-counter", Source::Results, history);
            }
            Some(WeakChecker::FinalCount | WeakChecker::FinalElements) if is_convergent => {
                self.consistencies = vec![Consistency::Eventual];
                self.notes.push("the consistency is eventual, because results.edn comes from a checker that accepts stale reads; --consistency overrides it".to_owned());
            }
            Some(WeakChecker::TotalQueue) if !is_convergent && args.subject().is_none() => {
                self.delivery = Some(Delivery::AtLeastOnce);
                self.notes.push("the delivery is at-least-once, because results.edn comes from Jepsen's total-queue; --delivery overrides it".to_owned());
            }
            Some(_) | None => {}
        }
        Ok(())
    }

    fn follow_workload(&mut self, name: &str, source: Source, history: &History) {
        // A broadcast in which nothing was sent has only reads, but one with `add` is a set.
        let has_additions = history.operations().iter().any(|operation| operation.f == Function::Add);
        let name = if name == "broadcast" && has_additions { "g-set" } else { name };
        self.workload = Some(load(name));
        self.needs_custom_vocabulary = true;
        self.notes.push(format!(
            "the workload is {name}, according to {source}; --consistency linearizable judges every read"
        ));
        if !history.marks_final_operations() {
            self.notes.push(UNMARKED_FINAL_READS.to_owned());
        }
    }

    fn follow_consistency_models(&mut self, run: &JepsenRun, found: &HistorySource) -> Result<(), CliError> {
        // Suites also have names of their own for the isolation of their clients.
        let is_level = |setting: &Setting<Vec<String>>| {
            setting.value.iter().all(|name| name.parse::<Consistency>().is_ok())
        };
        let Some(Setting { value: names, source, .. }) =
            run.consistency_models().or_else(|| run.isolation().filter(is_level))
        else {
            if run.has_log() {
                self.notes.push(NO_CONSISTENCY_MODEL.to_owned());
            }
            return Ok(());
        };
        for name in &names {
            let consistency = name.parse().map_err(|error| {
                found.refusal(format!("{source} names an {error}; choose one with --consistency"))
            })?;
            self.consistencies.push(consistency);
        }
        self.notes.push(format!(
            "the consistency is {}, according to {source}; --consistency overrides it",
            names.join(" and ")
        ));
        Ok(())
    }
}

/// The note that the objects of `found` started empty, if it is a run of Maelstrom: that starts new nodes for every test.
pub(super) fn empty_start(found: &HistorySource) -> Option<String> {
    let names = JepsenRun::of(&found.recording.path).workload_names();
    let is_maelstroms =
        |name: &Setting<String>| MAELSTROM_NAMES.iter().any(|(theirs, _)| *theirs == name.value);
    let Setting { value, source, .. } = names.into_iter().find(is_maelstroms)?;
    Some(format!(
        "the workload is Maelstrom's {value}, according to {source}, so the store starts empty; --initial overrides it"
    ))
}

fn load(name: &str) -> LoadedWorkload {
    LoadedWorkload::shipped(name).expect("only shipped workloads are recognised")
}

/// The names of the operations in the history of a custom workload.
fn operation_names(history: &History) -> BTreeSet<&str> {
    history.operations().iter().filter_map(|operation| Some(&*operation.key?.0)).collect()
}

/// The names that operations of the workload can have. `None` if only its program knows them.
fn known_names(loaded: &LoadedWorkload) -> Option<BTreeSet<&str>> {
    let in_file = loaded.workload.operation_names();
    let Some(signature) = SIGNATURES.iter().find(|signature| signature.workload == loaded.argument()) else {
        return in_file.map(BTreeSet::from_iter);
    };
    let in_jepsen = signature.distinctive.iter().chain(signature.others).copied();
    Some(in_jepsen.chain(in_file.into_iter().flatten()).collect())
}
