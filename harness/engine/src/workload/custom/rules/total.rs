//! The rule `total`: the sum of all numbers in an answer never changes.

use std::collections::{BTreeMap, BTreeSet};

use record::results::Gap;
use serde_json::json;

use super::effect::Changes;
use super::findings::Findings;
use crate::workload::custom::amount::Amount;
use crate::workload::custom::answered::{OkOperation, broken_by, shown};
use crate::workload::custom::identity::Identity;
use crate::workload::custom::numbers::Numbers;

/// Compares each answer with the one before it. An answer without any number has the sum 0.
pub(super) fn check(reads: &[OkOperation<'_>]) -> Findings {
    let numbers: Vec<Numbers> = reads.iter().map(|read| Numbers::of(&read.answer())).collect();
    let names = in_every_answer(&numbers);
    let mut findings = Findings::default();
    let mut previous: Option<(&OkOperation<'_>, Amount)> = None;
    for (read, numbers) in reads.iter().zip(&numbers) {
        if let Some(text) = numbers.doubtful.iter().find(|text| !names.contains(text)) {
            let text = shown(&json!(text));
            findings.unreadable(format_args!(
                "{read} returned {text}, which is not a plain decimal such as 1050.25"
            ));
            continue;
        }
        let total = numbers.sum();
        if let Some((before, total_before)) = &previous
            && total != *total_before
        {
            let sentence = format!(
                "{read} returned {}, which is {total} in all; {before} had returned {total_before} in all",
                read.shown()
            );
            findings.violation(broken_by(&[before, read], sentence));
        }
        previous = Some((read, total));
    }
    findings
}

/// A string that occurs equally often in every answer, such as `"account-7"`, cannot hide a change of the sum.
fn in_every_answer(answers: &[Numbers]) -> BTreeSet<&String> {
    let mut answers = answers.iter().map(occurrences);
    let mut common = answers.next().unwrap_or_default();
    for answer in answers {
        common.retain(|text, count| answer.get(text) == Some(count));
    }
    common.into_keys().collect()
}

fn occurrences(numbers: &Numbers) -> BTreeMap<&String, usize> {
    let mut counts = BTreeMap::new();
    for text in &numbers.doubtful {
        *counts.entry(text).or_default() += 1;
    }
    counts
}

pub(super) fn gap(f: &str, reads: &[OkOperation<'_>], changes: Changes) -> Option<Gap> {
    let counts: Vec<usize> = reads.iter().map(|read| Numbers::of(&read.answer()).amounts.len()).collect();
    if counts.iter().filter(|count| 0 < **count).count() < 2 {
        return Some(Gap::essential(format!("two answers of `{f}` with numbers, for the rule `total`")));
    }
    if changes == Changes::Succeeded(0) {
        return Some(Gap::essential(format!("a change between two answers of `{f}`, for the rule `total`")));
    }
    // An answer with one number is the total itself, and rightly stays the same.
    let has_parts = counts.iter().any(|count| 1 < *count);
    let first = Identity::of(&reads[0].answer());
    if has_parts && reads.iter().all(|read| Identity::of(&read.answer()) == first) {
        return changes.without_effect(f);
    }
    None
}
