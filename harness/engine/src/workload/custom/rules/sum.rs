//! The rule `sum`: once the system has settled, a read returns the sum of all additions. No read ever returns more than was added.
//!
//! Additions of unknown outcome may be part of a sum. Null stands for a counter that does not exist yet, and is 0.

use histories::history::{Ending, Time};
use histories::{Anomaly, AnomalyKind, History};
use record::results::Gap;

use super::findings::Findings;
use crate::workload::custom::amount::Amount;
use crate::workload::custom::answered::{OkOperation, broken_by, named, shown};
use crate::workload::custom::numbers::Numbers;

/// An addition that may have taken effect.
struct Addition {
    call: Time,
    amount: Amount,
    is_acknowledged: bool,
}

/// The least and the greatest value that a read may return.
#[derive(Debug, Clone, Default)]
struct Range {
    least: Amount,
    most: Amount,
}

pub(super) fn check(
    history: &History,
    added: &str,
    reads: &[OkOperation<'_>],
    settled_reads: &[OkOperation<'_>],
) -> Findings {
    let mut findings = Findings::default();
    let additions = match additions(history, added) {
        Ok(additions) => additions,
        Err(sentence) => {
            findings.unreadable(sentence);
            return findings;
        }
    };
    let settled = Range::when_settled(&additions);
    for read in settled_reads {
        if number(read, &mut findings).is_some_and(|number| !settled.contains(&number)) {
            findings.violation(read.instead_of(&settled.shown()));
        }
    }
    find_phantoms(&additions, &reads[..reads.len() - settled_reads.len()], &mut findings);
    findings
}

/// `Err` names an argument without a readable number.
fn additions(history: &History, added: &str) -> Result<Vec<Addition>, String> {
    let mut additions = Vec::new();
    for operation in named(history, added).filter(|it| !matches!(it.ending, Ending::Fail { .. })) {
        let argument = history.values().json(operation.value);
        let numbers = Numbers::of(&argument);
        if numbers.amounts.is_empty() {
            return Err(format!("the argument {} of `{added}` has no number", shown(&argument)));
        }
        let is_acknowledged = operation.answer().is_some();
        additions.push(Addition { call: operation.call, amount: numbers.sum(), is_acknowledged });
    }
    Ok(additions)
}

/// An early read may lack any addition, but has none that was called after it had returned.
fn find_phantoms(additions: &[Addition], reads: &[OkOperation<'_>], findings: &mut Findings) {
    let mut reads = reads.to_vec();
    reads.sort_by_key(|read| read.completed);
    let mut additions = additions.iter().peekable();
    let mut range = Range::default();
    for read in &reads {
        while let Some(addition) = additions.next_if(|addition| addition.call <= read.completed) {
            range.allow(&addition.amount);
        }
        if number(read, findings).is_some_and(|number| !range.contains(&number)) {
            let sentence = format!(
                "{read} returned {}, but the additions until then allow only {}",
                read.shown(),
                range.shown()
            );
            findings.violation(Anomaly { kind: AnomalyKind::Phantom, ..broken_by(&[read], sentence) });
        }
    }
}

fn number(read: &OkOperation<'_>, findings: &mut Findings) -> Option<Amount> {
    let number = if read.is_null() { Some(Amount::default()) } else { Amount::of(&read.answer()) };
    if number.is_none() {
        findings.unreadable(format_args!("{read} returned {}, which is not a number", read.shown()));
    }
    number
}

pub(super) fn gap(read: &str, reads: &[OkOperation<'_>]) -> Option<Gap> {
    let shows_addition =
        |read: &OkOperation<'_>| Amount::of(&read.answer()).is_some_and(|sum| !sum.is_zero());
    if reads.iter().any(shows_addition) {
        return None;
    }
    Some(Gap::essential(format!("an answer of `{read}` other than 0, for the rule `sum`")))
}

impl Range {
    fn when_settled(additions: &[Addition]) -> Self {
        let mut range = Self::default();
        for Addition { amount, is_acknowledged, .. } in additions {
            if *is_acknowledged {
                range.least += amount;
                range.most += amount;
            } else {
                range.allow(amount);
            }
        }
        range
    }

    /// Widens it by an `amount` that may or may not have been added.
    fn allow(&mut self, amount: &Amount) {
        if amount.is_negative() {
            self.least += amount;
        } else {
            self.most += amount;
        }
    }

    fn contains(&self, number: &Amount) -> bool {
        self.least <= *number && *number <= self.most
    }

    fn shown(&self) -> String {
        let Self { least, most } = self;
        if least == most { least.to_string() } else { format!("{least} to {most}") }
    }
}
