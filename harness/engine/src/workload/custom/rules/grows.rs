//! The rule `grows`: an answer is never smaller than one that had come before its operation was called.
//!
//! Only operations with the same argument are compared. Null stands for an object that does not exist yet, so it is below every number.

use std::collections::BTreeMap;

use record::results::Gap;

use super::effect::Changes;
use super::findings::Findings;
use crate::workload::custom::amount::Amount;
use crate::workload::custom::answered::{OkOperation, broken_by};
use crate::workload::custom::identity::Identity;

/// An answer, as a number or null.
struct Reading<'a> {
    read: OkOperation<'a>,
    number: Option<Amount>,
}

pub(super) fn check(reads: &[OkOperation<'_>]) -> Findings {
    let mut reads = reads.to_vec();
    reads.sort_by_key(|read| read.completed);
    let mut findings = Findings::default();
    // For each argument, the answers that were greater than all before them.
    let mut maxima: BTreeMap<Identity, Vec<Reading<'_>>> = BTreeMap::new();
    for read in reads {
        let number = Amount::of(&read.answer());
        if number.is_none() && !read.is_null() {
            findings.unreadable(format_args!("{read} returned {}, which is not a number", read.shown()));
            continue;
        }
        let maxima = maxima.entry(Identity::of(&read.argument())).or_default();
        let before_call = maxima.partition_point(|maximum| maximum.read.completed < read.operation.call);
        if let Some(Reading { read: earlier, number: greatest }) = maxima[..before_call].last()
            && number < *greatest
        {
            let sentence = format!(
                "{read} returned {} although {earlier} had returned {} before it was called",
                read.shown(),
                earlier.shown()
            );
            findings.violation(broken_by(&[earlier, &read], sentence));
        }
        if maxima.last().is_none_or(|maximum| maximum.number < number) {
            maxima.push(Reading { read, number });
        }
    }
    findings
}

pub(super) fn gap(f: &str, reads: &[OkOperation<'_>], changes: Changes) -> Option<Gap> {
    let mut by_argument: BTreeMap<Identity, Vec<Amount>> = BTreeMap::new();
    for read in reads {
        by_argument.entry(Identity::of(&read.argument())).or_default().extend(Amount::of(&read.answer()));
    }
    if by_argument.values().all(|numbers| numbers.len() < 2) {
        let situation = format!("two numbers from `{f}` with the same argument, for the rule `grows`");
        return Some(Gap::essential(situation));
    }
    let is_constant = |numbers: &Vec<Amount>| numbers.iter().all(|number| *number == numbers[0]);
    if by_argument.values().all(is_constant) { changes.without_effect(f) } else { None }
}
