//! What was found in a run, the cause first, findings of one kind as one.
//!
//! Each kind is represented by its earliest anomaly. But if the nodes' logs blame operations, the earliest of those that clients saw go
//! wrong represents both what the logs show and what clients saw. So the headline, the states and the proof are about one operation.

use std::collections::{BTreeMap, BTreeSet};

use histories::journal::Index;
use histories::{Anomaly, AnomalyKind, plain};
use record::Moment;
use record::clues::Frame;
use record::crash::{error_line, last_words};
use record::story::{EvidenceSource, Finding};

use super::loss::{Loss, Reads};
use crate::exit_message::output_before;
use crate::run::Run;
use crate::test_commands::Execution;

/// For this many anomalies of one kind, the time of the loss is looked for.
const LOSSES_MAX: usize = 200;

/// A finding, and what else is known of the anomaly that represents it.
pub(super) struct Found {
    pub finding: Finding,
    pub anomaly: Anomaly,
    pub loss: Option<Loss>,
}

impl Found {
    /// Whether both name one operation.
    pub(super) fn shares_operation_with(&self, other: &Self) -> bool {
        self.finding.ops.iter().any(|index| other.finding.ops.contains(index))
    }

    /// The first moment at which the record shows it.
    pub(super) fn at(&self) -> Option<Moment> {
        self.loss.map(|loss| loss.until).or(self.finding.at)
    }

    /// Whether it is the exit status of a test command, whose name is then its key.
    pub(super) fn is_failed_command(&self) -> bool {
        self.anomaly.kind == AnomalyKind::FailedAssertion && self.anomaly.key.is_some()
    }

    /// The execution of a test command whose failure it is.
    pub(super) fn failed_execution(&self, run: &Run) -> Option<Execution> {
        if !self.is_failed_command() {
            return None;
        }
        run.failed_execution(self.anomaly.key.as_ref()?, self.at().unwrap_or_default())
    }

    /// Whether it shows that something is wrong at a node, but not what clients will see: a crash, an alarm, or a check that a user wrote.
    pub(super) const fn is_unspecific(&self) -> bool {
        use AnomalyKind::{Alarm, Departed, FailedAssertion, ValueChanged, ValueDecreased, ValuesDiffer};
        matches!(
            self.finding.kind,
            Departed | Alarm | FailedAssertion | ValueChanged | ValueDecreased | ValuesDiffer
        )
    }
}

/// An anomaly, and when it became visible; that can be before the load began.
struct Symptom {
    anomaly: Anomaly,
    at: Option<Moment>,
    /// The node that has stopped by itself, if that is the anomaly.
    stopped: Option<String>,
}

pub(super) fn of(run: &Run) -> Vec<Found> {
    let mut groups: BTreeMap<(EvidenceSource, AnomalyKind), Vec<Symptom>> = BTreeMap::new();
    let judged = run.results.anomalies.iter().map(|anomaly| Symptom::judged(run, anomaly));
    let halted = run.logs.iter().flat_map(|log| {
        log.notable().filter(|event| event.name == "halted").map(|event| Symptom::halted(&log.name, event.at))
    });
    for symptom in halted.chain(judged) {
        let kind = symptom.anomaly.kind;
        groups.entry((seen(kind), kind)).or_default().push(symptom);
    }
    let nearest = |symptoms: &[Symptom]| symptoms.iter().map(|symptom| symptom.anomaly.distance()).min();
    let mut groups: Vec<_> = groups.into_iter().map(|group| (nearest(&group.1), group)).collect();
    groups.sort_by_key(|(nearest, _)| *nearest);
    let reads = Reads::of(run);
    let blamed = blamed_operation(run, groups.iter().flat_map(|(_, (_, symptoms))| symptoms));
    let fold =
        |(_, ((seen, _), symptoms)): (_, (_, Vec<Symptom>))| folded(run, &reads, seen, &symptoms, blamed);
    groups.into_iter().filter_map(fold).collect()
}

/// The operation that the logs blame and that is part of a proof of clients: of the kind nearest to the cause, the earliest.
fn blamed_operation<'a>(run: &Run, symptoms: impl Iterator<Item = &'a Symptom>) -> Option<Index> {
    let of_clients =
        run.results.anomalies.iter().filter(|anomaly| seen(anomaly.kind) == EvidenceSource::ByClients);
    let in_proofs: BTreeSet<Index> = of_clients.flat_map(|anomaly| anomaly.ops.iter().copied()).collect();
    let inside = symptoms.filter(|symptom| symptom.anomaly.kind.is_inside());
    let blamed = inside.filter_map(|Symptom { anomaly, at, .. }| {
        let operation = anomaly.ops.iter().find(|index| in_proofs.contains(index))?;
        Some((anomaly.distance(), at.unwrap_or(Moment(i64::MAX)), *operation))
    });
    blamed.min().map(|(.., operation)| operation)
}

fn folded(
    run: &Run,
    reads: &Reads<'_>,
    seen: EvidenceSource,
    symptoms: &[Symptom],
    blamed: Option<Index>,
) -> Option<Found> {
    let keys: BTreeSet<&str> = symptoms.iter().filter_map(|symptom| symptom.anomaly.key.as_deref()).collect();
    let never = Moment(i64::MAX);
    let is_about_blamed =
        |symptom: &&Symptom| blamed.is_some_and(|index| symptom.anomaly.ops.contains(&index));
    let mut earliest: Vec<&Symptom> = symptoms.iter().filter(is_about_blamed).collect();
    if earliest.is_empty() {
        earliest.extend(symptoms);
    }
    earliest.sort_by_key(|symptom| symptom.at.unwrap_or(never));
    let losses = earliest.into_iter().take(LOSSES_MAX).map(|symptom| (symptom, reads.loss(&symptom.anomaly)));
    let (first, loss) =
        losses.min_by_key(|(symptom, loss)| loss.map(|loss| loss.until).or(symptom.at).unwrap_or(never))?;
    let Symptom { anomaly, at, .. } = first;
    let finding = Finding {
        seen,
        kind: anomaly.kind,
        sentence: format!("{}{}", anomaly.sentence, exit_details(run, first)),
        count: symptoms.len(),
        keys: keys.len(),
        at: *at,
        ops: anomaly.ops.clone(),
    };
    Some(Found { finding, anomaly: anomaly.clone(), loss })
}

impl Symptom {
    /// It became visible when it happened inside, or when the last of the operations that prove it was answered.
    fn judged(run: &Run, anomaly: &Anomaly) -> Self {
        let at = anomaly.at_ns.map(Moment::after_begin).or_else(|| run.completions(&anomaly.ops).max());
        let is_unexpected_exit = anomaly.kind == AnomalyKind::Departed;
        let exit =
            run.results.exits.iter().find(|exit| is_unexpected_exit && anomaly.at_ns == Some(exit.at_ns));
        Self { anomaly: anomaly.clone(), at, stopped: exit.map(|exit| exit.node.to_string()) }
    }

    /// A node logged that it has stopped working, though its process continued.
    fn halted(node: &str, at: Moment) -> Self {
        let before = if at < Moment(0) { ", before the load began" } else { "" };
        let kind = AnomalyKind::Departed;
        let sentence = format!("{node} stopped working permanently at {at}{before}");
        Self {
            anomaly: Anomaly { kind, key: None, ops: Vec::new(), sentence, at_ns: None },
            at: Some(at),
            stopped: Some(node.to_owned()),
        }
    }
}

/// The last output of a node that stopped by itself: the reason, if it logged one, and what came before.
fn exit_details(run: &Run, Symptom { at, stopped, anomaly }: &Symptom) -> String {
    let log = run.logs.iter().find(|log| stopped.as_ref() == Some(&log.name));
    let Some((log, at)) = log.zip(*at) else { return String::new() };
    let name = &log.name;
    let mut events = log.notable_before(at, 2).peekable();
    let halted = events.next_if(|last| last.name == "halted");
    let last_logged = events.next().map(|event| event.line().map_or_else(|| event.words(), plain));
    let before =
        last_logged.as_ref().map(|logged| format!("; the last thing it had logged was \"{logged}\""));
    if let Some(halted) = halted {
        return halted.reason().map(|why| format!(": {why}")).into_iter().chain(before).collect();
    }
    let output = output_before(log, at);
    let stderr = run.stderr.get(name).map_or("", String::as_str);
    // The sentences of earlier versions name a log.
    let see = |file| {
        if anomaly.sentence.ends_with(".log") { String::new() } else { format!("; see {name}/{file}") }
    };
    // Standard error is complete, but may end with a later crash.
    let has_crashed_again = run.exits(name).any(|(exit, _)| at < exit);
    let errors = [error_line(stderr), error_line(&output)];
    let error = if has_crashed_again {
        errors[1].as_ref().or(errors[0].as_ref())
    } else {
        errors.iter().flatten().next()
    };
    if let Some(error) = error {
        let file = if errors[0].is_some() { "stderr.log" } else { "stdout.log" };
        let exit = run
            .results
            .exits
            .iter()
            .find(|exit| exit.node.as_str() == name && Moment::after_begin(exit.at_ns) == at);
        let frame = exit.and_then(|exit| run.backtrace(exit).into_iter().next());
        let is_named = |frame: &Frame| frame.source.as_ref().is_some_and(|source| error.contains(source));
        let place =
            frame.filter(|frame| !is_named(frame)).map_or_else(String::new, |frame| format!(", in {frame}"));
        return format!("{}; its error was \"{error}\"{place}", see(file));
    }
    let ends_with = |file, words| format!("{}, which ends with \"{words}\"", see(file));
    let is_last_on_stderr = output.lines().last().is_none_or(|line| stderr.contains(line.trim()));
    if !is_last_on_stderr && let Some(words) = last_words(&output) {
        return ends_with("stdout.log", words);
    }
    let words = last_words(stderr);
    let is_quoted =
        words.as_ref().zip(last_logged).is_some_and(|(words, logged)| words.ends_with(logged.trim()));
    let before = if is_quoted { None } else { before };
    words.map(|words| ends_with("stderr.log", words)).into_iter().chain(before).collect()
}

const fn seen(kind: AnomalyKind) -> EvidenceSource {
    match kind {
        AnomalyKind::Departed => EvidenceSource::Inside,
        AnomalyKind::Unavailable => EvidenceSource::Silence,
        inside if inside.is_inside() => EvidenceSource::Inside,
        _ => EvidenceSource::ByClients,
    }
}
