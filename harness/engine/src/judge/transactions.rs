//! Judges transactions: which isolation levels their history keeps.

use histories::judge::decide;
use histories::model::Mismatch;
use histories::promise::{Consistency, Initial, Subject};
use histories::transactions::{
    self, Certificate, Drawing, DrawnAccess, DrawnTxn, Explanation, Finding, Judgement, Level, Relevance,
    Start, VerifyError,
};
use histories::{Checker, History, Judged, Limits, Promise, Recording, Report, Verdict};
use record::results::cycle::{Cycle, MicroOp, Transaction};
use serde_json::Value;

/// Judges whether transactions keep an isolation level.
#[derive(Debug, Clone, Copy)]
pub struct Transactions {
    pub consistency: Consistency,
    pub start: Start,
}

impl Checker for Transactions {
    fn name(&self) -> &'static str {
        self.consistency.name()
    }

    fn check(&self, history: &History, limits: &Limits<'_>) -> Report {
        let promise = Promise {
            consistency: Some(self.consistency),
            subject: Some(Subject::Transactions),
            initial: (self.start == Start::Empty).then(Initial::default),
            ..Promise::default()
        };
        let decided = decide(&Recording::from(history.clone()), &promise, limits);
        let (verdict, checked_keys) = match decided.map(|judged| judged.verified(limits)) {
            Ok(Judged { verdict: Verdict::Unknown(reason), .. }) => (Verdict::Unknown(reason), 0),
            Ok(Judged { verdict, keys, .. }) => (verdict, keys),
            Err(unfit) => (Verdict::Unknown(unfit.to_string()), 0),
        };
        Report { name: self.name(), verdict, checked_keys, certificates: Vec::new() }
    }
}

/// The verifier refused the certificate of a history that the checker found valid.
#[derive(Debug, thiserror::Error)]
#[error(
    "the judge found an order that does not explain the history: {0}; this is a bug in the judge, please report it"
)]
pub struct WrongCertificate(#[source] VerifyError);

/// The certificate of a valid history, after it was verified. `None` if that would take too much memory.
pub fn certificate(
    history: &transactions::History,
    judgement: &Judgement,
    level: Level,
) -> Result<Option<Certificate>, WrongCertificate> {
    let certificate = transactions::certify(history, judgement, level);
    match certificate.as_ref().map(|certificate| transactions::verify(history, certificate)) {
        None | Some(Err(VerifyError::TooLarge)) => Ok(None),
        Some(Ok(())) => Ok(certificate),
        Some(Err(error)) => Err(WrongCertificate(error)),
    }
}

/// The certificate of the transactions of a valid run.
pub fn certificate_of(history: &History, level: Level) -> Option<Certificate> {
    certificate_while(history, level, &|| true)
}

/// The same, or `None` if `should_continue` ends the search.
pub(crate) fn certificate_while(
    history: &History,
    level: Level,
    should_continue: &dyn Fn() -> bool,
) -> Option<Certificate> {
    let history = of_history(history, Start::Empty).ok()?;
    let judgement = transactions::judge_while(&history, level, should_continue).ok()?;
    if !should_continue() {
        return None;
    }
    certificate(&history, &judgement, level).ok().flatten()
}

/// What a judgement says about one level.
pub fn decided(history: &transactions::History, judgement: &Judgement, level: Level) -> Verdict {
    judgement.verdict(history, level)
}

/// So many findings are drawn.
const DRAWN_MAX: usize = 3;

/// The cycles that prove that the transactions of a run break `level`, as far as they are found until `should_continue` ends the search.
pub(crate) fn cycles_while(
    history: &History,
    level: Level,
    should_continue: &dyn Fn() -> bool,
) -> Vec<Cycle> {
    let Ok(history) = of_history(history, Start::Empty) else { return Vec::new() };
    transactions::judge_while(&history, level, should_continue)
        .map(|judgement| cycles(&history, &judgement, level))
        .unwrap_or_default()
}

/// The findings that break `level`; if none does, those that break a stronger one.
pub fn notable(judgement: &Judgement, level: Level) -> Vec<&Finding> {
    judgement.notable(level)
}

/// The cycles of the first [`notable`] findings.
pub fn cycles(history: &transactions::History, judgement: &Judgement, level: Level) -> Vec<Cycle> {
    let drawn = |finding: &Finding| {
        let meaning = Explanation::of(history, finding).headline;
        let headline = format!("{}{}: {meaning}", finding.phenomenon, finding.reach.suffix());
        Drawing::all(history, finding).into_iter().map(move |drawing| cycle(&headline, drawing))
    };
    notable(judgement, level).into_iter().take(DRAWN_MAX).flat_map(drawn).collect()
}

fn cycle(headline: &str, Drawing { given, parties }: Drawing) -> Cycle {
    let micro_op = |DrawnAccess { text, part }| MicroOp { text, proof: part == Relevance::Proof };
    let transaction = |DrawnTxn { name, place, accesses, hidden, reason }| Transaction {
        name,
        place,
        operations: accesses.into_iter().map(micro_op).collect(),
        hidden,
        reason,
    };
    let transactions = parties.into_iter().map(transaction).collect();
    Cycle { headline: headline.to_owned(), given, transactions }
}

/// The transactions of a history. A read, a write and an append are transactions of one access.
pub fn of_history(history: &History, start: Start) -> Result<transactions::History, Mismatch> {
    let transactions = transactions::History::of(history)?;
    Ok(transactions.starting(start))
}

/// A text as it is, and any other value as JSON.
pub(crate) fn text(name: &Value) -> String {
    name.as_str().map_or_else(|| name.to_string(), str::to_owned)
}

#[cfg(test)]
mod tests {
    use histories::{AnomalyKind, Function, Outcome};
    use serde_json::json;

    use super::*;

    #[test]
    fn no_certificate_is_searched_for_beyond_the_limit() {
        let write = json!([["w", "k", 1]]);
        let history =
            crate::fixtures::history([([0, 1], 0, Function::Txn, "k", write.clone(), Outcome::Ok(write))]);
        assert!(certificate_while(&history, Level::Serializable, &|| true).is_some());
        assert!(certificate_while(&history, Level::Serializable, &|| false).is_none());
    }

    #[test]
    fn the_store_of_a_run_has_no_value_that_nobody_wrote() {
        let [asked, read] = [json!(null), json!([42])].map(|value| json!([["r", "k", value]]));
        let history = crate::fixtures::history([([0, 1], 0, Function::Txn, "k", asked, Outcome::Ok(read))]);
        let checker =
            Transactions { consistency: Consistency::Isolation(Level::ReadCommitted), start: Start::Empty };
        let verdict = checker.check(&history, &Limits::default()).verdict;
        assert!(
            matches!(&verdict, Verdict::Invalid(found) if found[0].kind == AnomalyKind::Phantom),
            "{verdict:?}"
        );
    }
}
