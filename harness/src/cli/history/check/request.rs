//! What a history is judged for: what its run promised, unless the command line says something else.
#![expect(clippy::disallowed_methods, reason = "the time is limited and reported, and that takes a clock")]

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::path::Path;
use std::time::{Duration, Instant};

use contract::{Delivery, Object};
use engine::judge::{Checking, Finished, Recorded, analyze, of_recorded_copies};
use engine::workload::criteria::Criteria;
use engine::workload::custom::{CustomWorkload, Rules};
use histories::assumption::Assumption;
use histories::bank::Negative;
use histories::checker::delivery::Sequence;
use histories::judge::{Evidence, decide};
use histories::promise::{Consistency, Initial, Subject};
use histories::{Anomaly, Function, Judged, Limits, Promise, Verdict, plain};
use record::results::{Cause, NamedAnomaly, Results, VerdictKind};
use record::store::files;
use record::text::quoting;

use super::CheckArgs;
use super::plan::{self, Plan};
use super::result::{Certified, CheckResult};
use super::wanted_workload::WantedWorkload;
use crate::cli::history::source::{HistorySource, SourceRun};
use crate::cli::history::threads::Threads;
use crate::cli::{CliError, memory};

const NO_RUN_LOG: &str = "only the history was judged: availability, the effect of the faults and the logs of the nodes need the run-log.json of its run";

pub(super) struct CheckRequest<'a> {
    args: &'a CheckArgs,
    found: &'a HistorySource,
    plan: &'a Plan,
    promise: Promise,
    /// The criteria of the run, if its workload's checkers judge this promise.
    criteria: Option<Criteria>,
    /// The rest of that run, if the command line leaves its promise as it was.
    run: Option<SourceRun>,
    notes: Vec<String>,
    warnings: Vec<String>,
}

impl<'a> CheckRequest<'a> {
    /// The request to check `found`, with the `consistency` that the command line or the `plan` names.
    pub(super) fn new(
        args: &'a CheckArgs,
        found: &'a HistorySource,
        plan: &'a Plan,
        consistency: Option<Consistency>,
    ) -> Result<Self, CliError> {
        let promise = Promise {
            consistency,
            subject: args.subject(),
            redelivery: None,
            initial: args.initial(),
            negative: if args.negative_balances { Negative::Allowed } else { Negative::Forbidden },
        };
        let warnings = found.recording.warnings.iter().map(ToString::to_string).collect();
        let mut request = Self {
            args,
            found,
            plan,
            promise,
            criteria: None,
            run: None,
            notes: plan.notes.clone(),
            warnings,
        };
        if let Some(delivery) = args.delivery.or(plan.delivery) {
            request.promise_delivery(delivery);
        }
        if let Some(workload) = &plan.workload {
            request.criteria = Some(workload.criteria());
            return Ok(request);
        }
        match found.criteria() {
            Ok(None) => {}
            Ok(Some(criteria)) => request.follow(criteria)?,
            Err(error) if args.subject().is_none() => return Err(error),
            Err(_) => request.warn_of_unchecked_workload(),
        }
        let is_about_the_run = consistency.is_none()
            && args.subject().is_none()
            && args.delivery.is_none()
            && args.initial().is_none();
        if is_about_the_run && let Some(criteria) = &request.criteria {
            request.run = found.stored_run(criteria)?;
            if request.run.is_none() {
                request.warnings.push(NO_RUN_LOG.to_owned());
            }
        }
        Ok(request)
    }

    fn promise_delivery(&mut self, delivery: Delivery) {
        self.promise.subject = Some(Subject::Objects(delivery.model()));
        self.promise.redelivery = match delivery {
            Delivery::InOrder | Delivery::ExactlyOnce => None,
            Delivery::AtLeastOnce => Some(Sequence::Any),
            Delivery::AtLeastOnceInOrder => Some(Sequence::Kept),
        };
    }

    /// Takes from the `criteria` of the run what the command line leaves open.
    fn follow(&mut self, mut criteria: Criteria) -> Result<(), CliError> {
        let is_queue = criteria.workload.definition().object == Object::Queue;
        criteria.delivery = self.args.delivery.unwrap_or(criteria.delivery);
        let model = Subject::Objects(criteria.model());
        let names_its_model = |stated: Subject| stated.name() == model.name() && criteria.own.is_none();
        let consistency = *self.promise.consistency.get_or_insert(criteria.consistency);
        let starts_empty = self.promise.initial.get_or_insert_default().is_empty();
        if !self.promise.subject.is_none_or(names_its_model) {
            self.warn_of_unchecked_workload();
            return Ok(());
        }
        self.promise.subject = Some(model);
        if is_queue && self.args.model.is_none() && consistency == Consistency::Linearizable {
            self.promise_delivery(criteria.delivery);
        }
        let is_own = criteria.own.is_some();
        match criteria.with_consistency(consistency) {
            Some(criteria) if starts_empty => self.criteria = Some(criteria),
            _ if is_own => {
                return Err(self.found.refusal("its workload is judged by its own rules, to which --consistency and --initial do not apply"));
            }
            Some(_) => self.warn_of_unchecked_workload(),
            None => {}
        }
        Ok(())
    }

    fn warn_of_unchecked_workload(&mut self) {
        self.warnings.push(
            "the history is judged as the options say, and not by the checkers of the run's workload"
                .to_owned(),
        );
    }

    /// Judges the history, which took the time `read`.
    pub(super) fn answer(mut self, read: Duration) -> Result<CheckResult, CliError> {
        let args = self.args;
        let recording = &self.found.recording;
        let begin = Instant::now();
        let should_continue = || args.should_continue(begin.elapsed());
        let limits = Limits {
            memory_bytes_max: args.memory.unwrap_or_else(memory::for_checkers),
            may_go_on: &should_continue,
            executor: &Threads::of_machine(),
        };
        let decided = match self.custom_rules()? {
            Some(unjudged) => unjudged,
            None => self.decide(&limits)?,
        };
        let verifying = Instant::now();
        let verified = decided.verified(&limits);
        let verified_in = verifying.elapsed();
        let (verdict, named_anomalies) = self.whole_verdict(&verified, limits);
        let further = further_anomalies(&verdict, &verified.verdict);
        let mut judged = verified.with_all_levels(&limits);
        judged.verdict = match verdict {
            Verdict::Unknown(_) if args.is_interrupted() => Verdict::Unknown("interrupted".to_owned()),
            verdict => verdict,
        };
        let took = begin.elapsed().saturating_sub(verified_in);
        self.add_warnings(&judged);
        Ok(CheckResult {
            path: self.found.path.clone(),
            certificate: self.certified(&judged, verified_in),
            command: self.command(),
            history: recording.history().cloned(),
            further,
            named_anomalies,
            workload: self
                .criteria
                .as_ref()
                .and_then(|criteria| criteria.own.as_ref())
                .map(CustomWorkload::name),
            notes: self.notes,
            warnings: self.warnings,
            judged,
            read,
            took,
        })
    }

    /// The files of the run are searched for the initial state only if the verdict depends on it, because that takes long in an archive.
    fn decide(&mut self, limits: &Limits<'_>) -> Result<Judged, CliError> {
        let found = self.found;
        let decide = |promise: &Promise| {
            decide(&found.recording, promise, limits).map_err(|unfit| found.refusal(unfit))
        };
        let decided = decide(&self.promise)?;
        let is_about_start =
            |it: &Assumption| matches!(it, Assumption::Starts(_) | Assumption::Unwritten { .. });
        if !decided.assumptions.iter().any(is_about_start) {
            return Ok(decided);
        }
        let Some(note) = plan::empty_start(found) else { return Ok(decided) };
        self.notes.push(note);
        self.promise.initial = Some(Initial::default());
        decide(&self.promise)
    }

    /// For a custom workload, whose rules are its only checker: a history that nothing has objected to yet.
    fn custom_rules(&self) -> Result<Option<Judged>, CliError> {
        let Some(criteria @ Criteria { own: Some(custom), .. }) = &self.criteria else { return Ok(None) };
        for command in custom.judging_programs() {
            let command = plain(command);
            let directory = quoting::path(custom.directory());
            // If standard error is closed, the history is still judged.
            drop(writeln!(
                io::stderr(),
                "running the judging program of the workload, `{command}`, in {directory}"
            ));
        }
        let history = self.found.history()?;
        Ok(Some(Judged {
            verdict: Verdict::Valid,
            subject: Subject::Objects(criteria.model()),
            consistency: Some(Consistency::Linearizable),
            checker: "",
            operations: history.operations().len() as u64,
            keys: history.key_count() as u64,
            assumptions: Vec::new(),
            notes: Vec::new(),
            proof: None,
            evidence: Evidence::Operations(history.clone()),
        }))
    }

    /// The verdict of the `first` checker together with everything else that is known of the run.
    fn whole_verdict(&self, first: &Judged, limits: Limits<'_>) -> (Verdict, Vec<NamedAnomaly>) {
        let Some(history) = self.found.recording.history() else {
            return (first.verdict.clone(), Vec::new());
        };
        let recorded = match (&self.run, &self.criteria) {
            (Some(SourceRun { test, log }), _) => Recorded::Run { test, log },
            (None, Some(criteria)) => Recorded::HistoryOnly(criteria),
            (None, None) => return (first.verdict.clone().and(of_recorded_copies(history)), Vec::new()),
        };
        let finished = Some(Finished { checker: first.checker, verdict: &first.verdict });
        let checking = Checking { interrupted: &self.args.interrupted, limits: Some(limits), finished };
        let results = analyze(recorded, history, &checking);
        (results.to_verdict(), results.checkers.into_iter().flat_map(|it| it.named_anomalies).collect())
    }

    fn add_warnings(&mut self, judged: &Judged) {
        self.warnings
            .extend(judged.assumptions.iter().map(ToString::to_string).chain(judged.notes.iter().cloned()));
        if let Some((loaded, history)) = self.plan.workload.as_ref().zip(self.found.recording.history()) {
            self.warnings.extend(Rules(loaded.workload.clone()).leniency(history));
        }
        self.warn_of_unused_options(judged);
        if judged.verdict == Verdict::Valid
            && self.criteria.is_some()
            && self.run.is_none()
            && self.plan.workload.is_none()
        {
            self.warnings.extend(self.failure_of_run());
        }
    }

    fn warn_of_unused_options(&mut self, judged: &Judged) {
        let lacks_proof = judged.verdict == Verdict::Valid && judged.proof.is_none();
        let options = [
            ("negative-balances", self.args.negative_balances && judged.subject != Subject::Bank),
            ("certificate", self.args.names_certificate() && lacks_proof),
        ];
        for (option, _) in options.iter().filter(|(_, is_unused)| *is_unused) {
            self.warnings.push(format!("--{option} has no effect on this kind of history"));
        }
        self.warnings.extend(self.args.read.unused(self.found));
        let Some(history) = self.found.recording.history() else { return };
        for (key, _) in &self.args.initial_of {
            // The keys of a transaction are in its value.
            let may_be_used = history.operations().iter().any(|operation| {
                operation.f == Function::Txn || operation.key.is_some_and(|used| *used.0 == **key)
            });
            if !may_be_used {
                self.warnings
                    .push(format!("--initial-of has no effect on {key:?}: no operation has that key"));
            }
        }
    }

    /// What else the run has found, in the logs of its nodes or in the times of its answers.
    fn failure_of_run(&self) -> Option<String> {
        let results = Results::read(&self.found.run().results()).ok()?;
        let is_beyond_history = results.verdict != VerdictKind::Valid
            && results.cause != Some(Cause::CheckerLimit)
            && results.checkers.iter().all(|checker| {
                checker.verdict == VerdictKind::Valid || checker.name == record::results::ORACLES
            });
        if !is_beyond_history {
            return None;
        }
        let reason = results.reason?;
        Some(format!(
            "only what clients saw was checked, and the run itself was {}: {reason}",
            results.verdict.name()
        ))
    }

    /// Writes the certificate of a valid history. It `took` this time to verify it.
    fn certified(&self, judged: &Judged, took: Duration) -> Option<Certified> {
        if judged.verdict != Verdict::Valid {
            return None;
        }
        let proof = judged.proof.as_ref()?;
        let write = |file: &Path| files::write_with(file, |out| proof.write(out));
        let file = self.args.certificate(&self.found.path);
        let written = file.as_deref().map(write);
        Some(Certified { took, file: file.zip(written) })
    }

    fn command(&self) -> String {
        let mut command = format!("tribunal check {}", quoting::shell(&self.found.path));
        command.extend(self.args.subject().map(|subject| format!(" --model {subject}")));
        if let Some(WantedWorkload::Custom(workload)) = &self.args.workload {
            command += &format!(" --workload {}", quoting::shell(workload.argument()));
        }
        command += &self.args.read.name_arguments();
        command.extend(self.args.delivery.map(|delivery| format!(" --delivery {delivery}")));
        // With --consistency the run log would not count.
        if let (Some(consistency), None) = (self.promise.consistency, &self.run) {
            command += &format!(" --consistency {consistency}");
        }
        if let Some(Initial { all, by_key }) = self.args.initial() {
            command += &format!(" --initial {}", quoting::shell(all.to_string()));
            command.extend(
                by_key.iter().map(|(key, value)| {
                    format!(" --initial-of {}", quoting::shell(format!("{key}={value}")))
                }),
            );
        }
        command
    }
}

/// The anomalies of the `whole` verdict that the `first` checker has not found.
fn further_anomalies(whole: &Verdict, first: &Verdict) -> Vec<Anomaly> {
    let Verdict::Invalid(all) = whole else { return Vec::new() };
    let Verdict::Invalid(first) = first else { return all.clone() };
    let known: BTreeSet<_> = first.iter().map(|anomaly| (anomaly.kind, &anomaly.ops)).collect();
    all.iter().filter(|anomaly| !known.contains(&(anomaly.kind, &anomaly.ops))).cloned().collect()
}
