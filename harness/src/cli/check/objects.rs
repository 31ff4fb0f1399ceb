//! The answer about a history of operations on objects.
#![expect(clippy::disallowed_methods, reason = "the time is limited and reported, and that takes a clock")]

use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::time::Instant;

use contract::{Delivery, Object};
use histories::checker::certificate::Certificate;
use histories::format::Found;
use histories::format::certificate::write_for;
use histories::history::Parsed;
use histories::journal::Header;
use histories::model::Mismatch;
use histories::report::Scene;
use histories::verify::verify;
use histories::{Checker, History, Key, Limits, Linearizable, ModelName, Report, Verdict};
use isolation::Start;
use record::results::Decision;
use record::{files, quoting};
use report::Run;
use report::terminal::evidence;
use serde_json::Value;
use trials::consistency::{Consistency, queue_checker};
use trials::judge::{doubtful, of_recorded_copies};
use trials::own::{OwnWorkload, Rules};
use trials::transactions::{Transactions, of_history};
use trials::workload::Workload;

use super::answer::{Answer, more};
use super::judged::{Certified, Judged};
use super::threads::Threads;
use super::{CheckArgs, notes, reading};
use crate::cli::Refusal;

/// Maximum number of findings that are drawn.
const SCENES_MAX: usize = 5;

pub(super) struct Objects {
    judged: Judged,
    history: History,
    question: Question,
}

/// What a history is judged for.
#[derive(Clone, Copy)]
struct Question {
    model: ModelName,
    consistency: Consistency,
    delivery: Option<Delivery>,
    /// The user says the initial values, or the run was one of ours, which starts with null.
    has_known_start: bool,
}

/// Judges the file at `path`, which was chosen for this `reason`. The run that recorded it may have had a workload of the user's `own`.
pub(super) fn judge(
    args: &CheckArgs,
    Found { path, reason }: Found,
    consistency: Consistency,
    own: Option<OwnWorkload>,
) -> Result<Objects, Refusal> {
    let refused = |problem: &dyn Display| Refusal::arguments(format!("{}: {problem}", path.display()));
    let begin = Instant::now();
    let Parsed { history, warnings, header } = reading::read(&path, args.options(), &args.interrupted)?;
    let read = begin.elapsed();
    let (recorded, delivery) = recorded(args, header.as_ref(), own.as_ref());
    let model = args.model_name().or(recorded).or_else(|| ModelName::of(&history));
    let model = model.ok_or_else(|| refused(&"no model supports all of its operations; use --model"))?;
    let history = args.with_initial(history, model)?;
    let has_known_start = header.is_some_and(|header| header.starts_empty()) || args.says_initial();
    let question = Question { model, consistency, delivery, has_known_start };
    let begin = Instant::now();
    let may_go_on = || args.may_go_on(begin.elapsed());
    let limits =
        Limits { memory_bytes_max: args.memory, may_go_on: &may_go_on, executor: &Threads::of_machine() };
    let (report, assumed) = match own {
        Some(own) => (Rules(own).check(&history, &limits), Vec::new()),
        None => question.decide(args, &history, &limits).map_err(|mismatch| refused(&mismatch))?,
    };
    let reason = reason.map(|reason| format!("{}: {reason}", path.display()));
    let mut warnings: Vec<String> =
        reason.into_iter().chain(warnings.iter().map(ToString::to_string)).collect();
    warnings.extend(notes::assumed(&assumed));
    if args.model.is_none() && recorded.is_none() {
        warnings.extend(notes::guessed(model, &history, &report.verdict, &limits));
    }
    let (history, took) = (history.starting_with(assumed), begin.elapsed());
    let verdict = match report.verdict {
        Verdict::Unknown(_) if args.is_interrupted() => Verdict::Unknown("interrupted".to_owned()),
        verdict => verdict.and(of_recorded_copies(&history)),
    };
    let (operations, keys, file) =
        (history.operations().len() as u64, report.checked_keys, args.certificate(&path));
    let judged = Judged { path, verdict, operations, keys, read, took, certificate: None, warnings };
    Ok(Objects { judged, history, question }.certified(&report.certificates, file))
}

/// The model of a run of ours, and what its queues promise.
fn recorded(
    args: &CheckArgs,
    header: Option<&Header>,
    own: Option<&OwnWorkload>,
) -> (Option<ModelName>, Option<Delivery>) {
    let said = |field: &str| header?.test.get(field)?.as_str();
    let workload =
        own.map(|_| Workload::Own).or_else(|| said("workload")?.parse().ok()).map(Workload::definition);
    let promised = said("delivery").and_then(|name| name.parse().ok()).unwrap_or_default();
    let of_queues = workload.filter(|workload| workload.object == Object::Queue).map(|_| promised);
    let delivery = args.delivery.or(of_queues).filter(|_| args.model.is_none() && own.is_none());
    (delivery.map(Delivery::model).or(workload.map(|workload| workload.model)), delivery)
}

impl Question {
    /// The report, and the initial values that it assumes.
    fn decide(
        self,
        args: &CheckArgs,
        history: &History,
        limits: &Limits<'_>,
    ) -> Result<(Report, Vec<(Key, Value)>), Mismatch> {
        let Self { model, consistency, delivery, has_known_start } = self;
        if let Some(level) = consistency.level().filter(|_| !has_known_start || args.says_initial()) {
            let assumed = of_history(history, Start::Unknown).map(|history| notes::starts_of(&history));
            let report = Transactions { level, start: Start::Unknown }.check(history, limits);
            return Ok((report, assumed.unwrap_or_default()));
        }
        let judge = Linearizable::new(model);
        let report = match (consistency, delivery) {
            (Consistency::Linearizable, Some(delivery)) => queue_checker(delivery).check(history, limits),
            (Consistency::Linearizable, None) if has_known_start => judge.judge(history, limits)?,
            (Consistency::Linearizable, None) => return judge.judge_from_any_start(history, limits),
            (Consistency::Sequential, _) if !has_known_start && model.has_initial() => {
                let (_, assumed) = judge.judge_from_any_start(history, limits)?;
                let history = history.clone().starting_with(assumed.clone());
                return Ok((consistency.checker(model).check(&history, limits), assumed));
            }
            _ => consistency.checker(model).check(history, limits),
        };
        Ok((report, Vec::new()))
    }
}

impl Objects {
    /// Verifies the certificates of a valid history, and writes them to `file`.
    fn certified(mut self, certificates: &[Certificate], file: Option<PathBuf>) -> Self {
        if self.judged.verdict == Verdict::Valid && !certificates.is_empty() {
            let (begin, model, history) = (Instant::now(), self.question.model, &self.history);
            let write =
                |file: &Path| files::write_with(file, |out| write_for(out, model, history, certificates));
            match verify(history, model, certificates) {
                Ok(()) => self.judged.certificate = Some(Certified::write(begin.elapsed(), file, write)),
                Err(doubt) => self.judged.verdict = Verdict::Unknown(doubtful(&doubt)),
            }
        }
        self
    }
}

impl Answer for Objects {
    fn decision(&self) -> Decision {
        Decision::from(&self.judged.verdict)
    }

    fn text(&self) -> String {
        let mut text = self.judged.head(
            "operation",
            &match self.question {
                Question { model, consistency: Consistency::Linearizable, .. } => format!("as {model}"),
                Question { model, consistency, .. } => format!("as {model} ({consistency})"),
            },
        );
        match &self.judged.verdict {
            Verdict::Valid => {}
            Verdict::Unknown(reason) => text += &format!("  {reason}\n"),
            Verdict::Invalid(anomalies) => {
                let first = anomalies.iter().take(SCENES_MAX);
                text.extend(
                    first.map(|anomaly| evidence(anomaly, Scene::of(&self.history, anomaly, &[]).as_ref())),
                );
                text.extend(more(anomalies.len(), SCENES_MAX));
            }
        }
        text
    }

    fn json(&self) -> Value {
        self.judged.json(self.question.model, self.question.consistency.into())
    }

    fn page(self: Box<Self>) -> Option<String> {
        let Judged { path, verdict, .. } = &self.judged;
        let run = Run::of_history(&quoting::path(path), verdict, self.history);
        let again = format!("tribunal check {} --model {}", quoting::shell(path), self.question.model);
        Some(report::page(&run, &run.story(), &again))
    }
}
