//! Judges transactions: which isolation levels their history keeps.

use std::collections::BTreeMap;

use histories::history::{Ending, Operation};
use histories::journal::Index;
use histories::values::Values;
use histories::{Anomaly, AnomalyKind, Checker, Function, History, Limits, Report, Verdict};
use isolation::{
    Access, Because, Builder, Certificate, Clock, Doubt, Drawing, Explanation, Finding, Judgement, Level,
    Part, Party, Phenomenon, Proof, Reach, Shown, Start, Status, Version, WAIT,
};
use record::cycle::{Cycle, Told, Transaction};
use serde_json::{Value, json};

/// Judges whether transactions keep an isolation level.
#[derive(Debug, Clone, Copy)]
pub struct Transactions {
    pub level: Level,
    pub start: Start,
}

impl Checker for Transactions {
    fn name(&self) -> &'static str {
        self.level.name()
    }

    fn check(&self, history: &History, limits: &Limits<'_>) -> Report {
        let judge = |history: isolation::History| {
            Ok((verdict(&history, self.level, limits)?, history.key_count() as u64))
        };
        let (verdict, checked_keys) = match of_history(history, self.start).and_then(judge) {
            Ok((Verdict::Unknown(reason), _)) | Err(reason) => (Verdict::Unknown(reason), 0),
            Ok(decided) => decided,
        };
        Report { name: self.name(), verdict, checked_keys, certificates: Vec::new() }
    }
}

fn verdict(history: &isolation::History, level: Level, limits: &Limits<'_>) -> Result<Verdict, String> {
    let judgement =
        isolation::judge_while(history, level, limits.may_go_on).map_err(|reason| reason.to_string())?;
    let verdict = decided(history, &judgement, level);
    if verdict == Verdict::Valid {
        certificate(history, &judgement, level)?;
    }
    Ok(verdict)
}

/// The certificate of a valid history, after it was verified. `None` if that would take too much memory.
///
/// # Errors
/// When it does not hold: a sentence for the verdict.
pub fn certificate(
    history: &isolation::History,
    judgement: &Judgement,
    level: Level,
) -> Result<Option<Certificate>, String> {
    let certificate = isolation::certify(history, judgement, level);
    match certificate.as_ref().map(|certificate| isolation::verify(history, certificate)) {
        None | Some(Err(Doubt::TooLarge)) => Ok(None),
        Some(Ok(())) => Ok(certificate),
        Some(Err(doubt)) => Err(format!(
            "the judge found an order that does not explain the history: {doubt}; this is a bug in the judge, please report it"
        )),
    }
}

/// The certificate of the transactions of a valid run.
#[must_use]
pub fn certificate_of(history: &History, level: Level) -> Option<Certificate> {
    let history = of_history(history, Start::Empty).ok()?;
    let judgement = isolation::judge_to(&history, level).ok()?;
    certificate(&history, &judgement, level).ok().flatten()
}

/// What a judgement says about one level.
#[must_use]
pub fn decided(history: &isolation::History, judgement: &Judgement, level: Level) -> Verdict {
    let breaks = |finding: &&Finding| level.forbids(finding.phenomenon, finding.reach);
    let anomalies: Vec<Anomaly> =
        judgement.findings.iter().filter(breaks).map(|finding| anomaly(history, finding)).collect();
    if !anomalies.is_empty() {
        return Verdict::Invalid(anomalies);
    }
    if history.ids().all(|txn| history.status(txn) != Status::Committed) {
        return Verdict::Unknown("vacuous: the history holds no transaction that committed".to_owned());
    }
    match judgement.undecided.iter().find(|undecided| level.implies(**undecided)) {
        Some(undecided) => Verdict::Unknown(format!(
            "{undecided}: there are too many orders of the writes to try them all within the limits"
        )),
        None => Verdict::Valid,
    }
}

/// So many findings are drawn.
const DRAWN_MAX: usize = 3;

/// The cycles that prove that the transactions of a run break `level`.
#[must_use]
pub fn cycles_in(history: &History, level: Level) -> Vec<Cycle> {
    let Ok(history) = of_history(history, Start::Empty) else { return Vec::new() };
    isolation::judge(&history).map(|judgement| cycles(&history, &judgement, level)).unwrap_or_default()
}

/// The findings that break `level`; if none does, those that break a stronger one.
#[must_use]
pub fn notable(judgement: &Judgement, level: Level) -> Vec<&Finding> {
    let (breaking, others): (Vec<_>, _) =
        judgement.findings.iter().partition(|finding| level.forbids(finding.phenomenon, finding.reach));
    if breaking.is_empty() { others } else { breaking }
}

/// The cycles of the first [`notable`] findings.
#[must_use]
pub fn cycles(history: &isolation::History, judgement: &Judgement, level: Level) -> Vec<Cycle> {
    let drawn = |finding: &Finding| {
        let meaning = Explanation::of(history, finding).headline;
        let headline = format!("{}{}: {meaning}", finding.phenomenon, finding.reach.suffix());
        Drawing::all(history, finding).into_iter().map(move |drawing| cycle(&headline, drawing))
    };
    notable(judgement, level).into_iter().take(DRAWN_MAX).flat_map(drawn).collect()
}

fn cycle(headline: &str, Drawing { given, parties }: Drawing) -> Cycle {
    let told = |Shown { text, part }| Told { text, proof: part == Part::Proof };
    let transaction = |Party { name, place, accesses, hidden, reason }| Transaction {
        name,
        place,
        operations: accesses.into_iter().map(told).collect(),
        hidden,
        reason,
    };
    let transactions = parties.into_iter().map(transaction).collect();
    Cycle { headline: headline.to_owned(), given, transactions }
}

/// A finding, as other checkers report theirs.
fn anomaly(history: &isolation::History, finding: &Finding) -> Anomaly {
    let explanation = Explanation::of(history, finding);
    let reasons = explanation.reasons.iter().map(|reason| reason.trim().to_owned());
    let names = explanation.transactions.iter().map(|(name, text)| format!("{name} is {text}"));
    let mut sentence = String::new();
    for part in reasons.chain(names) {
        // An assumption ends with a colon, and what follows from it comes next.
        let pause = if sentence.ends_with(':') { " " } else { "; " };
        sentence.extend([if sentence.is_empty() { "" } else { pause }, &part]);
    }
    let ops = finding.transactions().into_iter().map(|txn| Index(history.event(txn).into())).collect();
    Anomaly { kind: kind(history, finding), key: None, ops, sentence, at_ns: None }
}

fn kind(history: &isolation::History, finding: &Finding) -> AnomalyKind {
    let is_stale = |proof: &Proof| match proof {
        Proof::Cycle(steps) => steps.len() == 2 && steps.iter().any(|step| step.because == Because::Time),
        _ => false,
    };
    match (finding.reach, finding.phenomenon) {
        (Reach::Time, _) if is_stale(&finding.proof) => AnomalyKind::StaleRead,
        (Reach::Time, _) => AnomalyKind::NotLinearizable,
        (_, Phenomenon::Causal) => AnomalyKind::CausalViolation,
        (Reach::Sessions, _) => AnomalyKind::NotSequential,
        (_, Phenomenon::Phantom | Phenomenon::FutureRead) => AnomalyKind::Phantom,
        (_, Phenomenon::Duplicate) => AnomalyKind::DuplicateAppend,
        (_, Phenomenon::G1a) => AnomalyKind::AbortedRead,
        (_, Phenomenon::G1b) => AnomalyKind::IntermediateRead,
        (_, Phenomenon::IncompatibleOrder) if finding.loss(history).is_some() => AnomalyKind::LostAppend,
        (_, Phenomenon::IncompatibleOrder) => AnomalyKind::Reordered,
        (_, Phenomenon::G0) => AnomalyKind::WriteCycle,
        (_, Phenomenon::G1c) => AnomalyKind::InformationCycle,
        (_, Phenomenon::Internal | Phenomenon::Nonmonotonic) => AnomalyKind::SplitRead,
        (_, Phenomenon::Fractured) => AnomalyKind::FracturedRead,
        (_, Phenomenon::LostUpdate) => AnomalyKind::OverwrittenUpdate,
        (_, Phenomenon::GSingle) => AnomalyKind::ReadSkew,
        (_, Phenomenon::GNonadjacent) => AnomalyKind::LongFork,
        (_, Phenomenon::G2Item) => AnomalyKind::WriteSkew,
    }
}

/// The transactions of a history. A read, a write and an append are transactions of one access.
///
/// # Errors
/// When it has other operations: a sentence that names one.
pub fn of_history(history: &History, start: Start) -> Result<isolation::History, String> {
    let operations: Vec<Operation<'_>> = history.operations().iter().collect();
    let mut edges: Vec<(u64, bool, usize)> = Vec::with_capacity(2 * operations.len());
    for (place, operation) in operations.iter().enumerate() {
        let end = operation.completed.map_or(u64::MAX, |end| end.0);
        edges.extend([(operation.call.0, false, place), (end, true, place)]);
    }
    edges.sort_unstable();
    let mut builder = Builder::new(Clock::Time);
    let mut sessions: BTreeMap<u64, u32> = BTreeMap::new();
    let mut txns = vec![None; operations.len()];
    for (moment, is_end, place) in edges {
        builder.time(Some(&moment.to_string()));
        let operation = &operations[place];
        if is_end {
            let status = match operation.ending {
                Ending::Ok(_) => Status::Committed,
                Ending::Fail { .. } => Status::Aborted,
                Ending::Info { .. } | Ending::Unfinished => Status::Unknown,
            };
            for access in accesses(history.values(), operation)? {
                add(&mut builder, &access, status)?;
            }
            builder.end(txns[place].expect("it was called before"), status);
            continue;
        }
        let next = number(sessions.len() as u64);
        let session = *sessions.entry(operation.process.0).or_insert_with(|| {
            builder.client(&operation.process.to_string());
            next
        });
        txns[place] = Some(builder.call(session, number(operation.index.0)));
    }
    Ok(builder.finish().starting(start))
}

fn number(number: u64) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}

/// The accesses of an operation, with what it has read.
fn accesses(values: &Values, operation: &Operation<'_>) -> Result<Vec<Value>, String> {
    let (answer, name) = (operation.answer(), || operation.key.map_or("", |key| &key.0));
    match operation.f {
        Function::Txn => match values.json(answer.unwrap_or(&operation.value)) {
            Value::Array(accesses) => Ok(accesses),
            _ => Ok(Vec::new()),
        },
        Function::Read => Ok(vec![json!(["r", name(), answer.map(|answer| values.json(answer))])]),
        f @ (Function::Write | Function::Append) => {
            Ok(vec![json!([f.name(), name(), values.json(operation.value)])])
        }
        other => Err(format!("{other} is no transaction: only read, write and append are")),
    }
}

/// Of a transaction that did not commit, only the writes are known.
fn add(builder: &mut Builder, access: &Value, status: Status) -> Result<(), String> {
    let refused = || format!("{access} is no access such as [\"r\", \"x\", null]");
    let [f, name, value] = access.as_array().map(Vec::as_slice).ok_or_else(refused)? else {
        return Err(refused());
    };
    // Keywords of EDN begin with a colon.
    let key = builder.key(text(name).trim_start_matches(':'));
    let mut version = || builder.version(key, &value.to_string());
    let access = match (f.as_str().ok_or_else(refused)?.trim_start_matches(':'), value) {
        ("append", _) => Access::Append(key, version()),
        ("w" | "write", _) => Access::Write(key, version()),
        ("r" | "read", _) if status != Status::Committed => return Ok(()),
        ("r" | "read", Value::Array(items)) => {
            builder.begin_list(key);
            items.iter().for_each(|item| builder.element(&item.to_string()));
            builder.end_list();
            return Ok(());
        }
        ("r" | "read", Value::Null) => Access::Read(key, Version::INITIAL),
        ("r" | "read", _) => Access::Read(key, version()),
        (WAIT, _) => return Ok(()),
        _ => return Err(refused()),
    };
    builder.access(access);
    Ok(())
}

/// A text as it is, and any other value as JSON.
pub(crate) fn text(name: &Value) -> String {
    name.as_str().map_or_else(|| name.to_string(), str::to_owned)
}

#[cfg(test)]
mod tests {
    use histories::Outcome;

    use super::*;
    use crate::consistency::Consistency;

    #[test]
    fn the_store_of_a_run_has_no_value_that_nobody_wrote() {
        let [asked, read] = [json!(null), json!([42])].map(|value| json!([["r", "k", value]]));
        let history = crate::fixtures::history([([0, 1], 0, Function::Txn, "k", asked, Outcome::Ok(read))]);
        let checker = Consistency::ReadCommitted.checker(histories::ModelName::MultiRegister);
        let verdict = checker.check(&history, &Limits::default()).verdict;
        assert!(
            matches!(&verdict, Verdict::Invalid(found) if found[0].kind == AnomalyKind::Phantom),
            "{verdict:?}"
        );
    }
}
