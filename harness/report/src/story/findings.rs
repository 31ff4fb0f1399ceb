//! What was found in a run, the cause first, findings of one kind as one.

use std::collections::{BTreeMap, BTreeSet};

use histories::{Anomaly, AnomalyKind};
use record::Moment;
use record::story::{Finding, Seen};

use crate::run::Run;

/// The nodes that the sentence of `finding` names.
pub(super) fn nodes_in(finding: &Finding, run: &Run) -> BTreeSet<String> {
    let is_node = |word: &&str| {
        run.logs.iter().any(|log| log.name == *word)
            || run.results.faults.iter().any(|fault| fault.hits(word))
    };
    finding.sentence.split(|char: char| !char.is_alphanumeric()).filter(is_node).map(str::to_owned).collect()
}

/// An anomaly, and when it became visible; that can be before the load began.
struct Symptom {
    anomaly: Anomaly,
    at: Option<Moment>,
    /// The node that has stopped by itself, if that is the anomaly.
    stopped: Option<String>,
}

/// What was found in `run`.
pub(super) fn of(run: &Run) -> Vec<Finding> {
    let mut groups: BTreeMap<(Seen, AnomalyKind), Vec<Symptom>> = BTreeMap::new();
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
    groups.into_iter().filter_map(|(_, ((seen, _), symptoms))| folded(run, seen, &symptoms)).collect()
}

fn folded(run: &Run, seen: Seen, symptoms: &[Symptom]) -> Option<Finding> {
    let keys: BTreeSet<&str> = symptoms.iter().filter_map(|symptom| symptom.anomaly.key.as_deref()).collect();
    let first = symptoms.iter().min_by_key(|symptom| symptom.at.unwrap_or(Moment(i64::MAX)))?;
    let Symptom { anomaly, at, .. } = first;
    Some(Finding {
        seen,
        kind: anomaly.kind,
        sentence: format!("{}{}", anomaly.sentence, last_words(run, first)),
        count: symptoms.len(),
        keys: keys.len(),
        at: *at,
        ops: anomaly.ops.clone(),
    })
}

impl Symptom {
    /// It became visible when it happened inside, or when the last of the operations that prove it was answered.
    fn judged(run: &Run, anomaly: &Anomaly) -> Self {
        let at = anomaly.at_ns.map(Moment::after_begin).or_else(|| run.completions(&anomaly.ops).max());
        let is_departure = anomaly.kind == AnomalyKind::Departed;
        let exit = run.results.exits.iter().find(|exit| is_departure && anomaly.at_ns == Some(exit.at_ns));
        Self { anomaly: anomaly.clone(), at, stopped: exit.map(|exit| exit.node.to_string()) }
    }

    /// A node logged that it has stopped working, though its process went on.
    fn halted(node: &str, at: Moment) -> Self {
        let before = if at < Moment(0) { ", before the load began" } else { "" };
        let (kind, sentence) =
            (AnomalyKind::Departed, format!("{node} stopped working for good at {at}{before}"));
        Self {
            anomaly: Anomaly { kind, key: None, ops: Vec::new(), sentence, at_ns: None },
            at: Some(at),
            stopped: Some(node.to_owned()),
        }
    }
}

/// What a node that stopped by itself said last: why, if it logged that, and what came before.
fn last_words(run: &Run, Symptom { at, stopped, .. }: &Symptom) -> String {
    let log = run.logs.iter().find(|log| stopped.as_ref() == Some(&log.name));
    let Some((log, at)) = log.zip(*at) else { return String::new() };
    let mut events = log.notable_before(at, 2).peekable();
    let why = match events.next_if(|last| last.name == "halted") {
        Some(halted) => halted.reason().map(|why| format!(": {why}")),
        None => run.last_line(&log.name).map(|line| format!(", which ends with \"{line}\"")),
    };
    let before =
        events.next().map(|event| format!("; the last thing it had logged was \"{}\"", event.words()));
    why.into_iter().chain(before).collect()
}

const fn seen(kind: AnomalyKind) -> Seen {
    match kind {
        AnomalyKind::Departed => Seen::Inside,
        AnomalyKind::Unavailable => Seen::Silence,
        inside if inside.is_inside() => Seen::Inside,
        _ => Seen::ByClients,
    }
}
