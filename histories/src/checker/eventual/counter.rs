//! Judges the last value of a counter.

use std::collections::BTreeMap;

use super::{Found, LastRead, Object};
use crate::op::Function;
use crate::shared_sort::SharedSort;
use crate::values::{Datum, Symbol};
use crate::verdict::AnomalyKind;

pub(super) fn judge(object: &Object<'_>, read: LastRead<'_>, value: Symbol) -> Found {
    let values = object.history.values();
    let number = |value| match value {
        Symbol::NULL => Ok(0),
        value => values
            .int(value)
            .map(i128::from)
            .ok_or_else(|| format!("{} is not an integer, and it is a counter", object.value(value))),
    };
    let mut sure: i128 = 0;
    let mut unsure: BTreeMap<i128, usize> = BTreeMap::new();
    for (change, operation) in object.changes(read) {
        match (operation.f, operation.value) {
            (Function::Inc | Function::Add, Datum::One(Symbol::UNKNOWN)) => return Ok(Vec::new()),
            (Function::Inc | Function::Add, Datum::One(amount)) => {
                // Without an argument it adds 1.
                let amount = if amount == Symbol::NULL { 1 } else { number(amount)? };
                if change.is_sure { sure += amount } else { *unsure.entry(amount).or_default() += 1 }
            }
            _ => {}
        }
    }
    let count = number(value)?;
    if is_sum(object, count - sure, &unsure)? {
        return Ok(Vec::new());
    }
    let kind = if count < sure { AnomalyKind::LostElement } else { AnomalyKind::Phantom };
    let sentence = format!("{} returned {count}; {}", object.name(read), describe_increments(sure, &unsure));
    Ok(vec![object.anomaly(kind, &[read.id], sentence)])
}

/// The increments in words.
fn describe_increments(sure: i128, unsure: &BTreeMap<i128, usize>) -> String {
    let totals = || unsure.iter().map(|(amount, &count)| amount * count as i128);
    let less: i128 = totals().filter(|total| *total < 0).sum();
    let more: i128 = totals().filter(|total| *total > 0).sum();
    let mut describe_increments = format!("the increments acknowledged before add up to {sure}");
    match (less, more) {
        (0, 0) => {}
        (0, more) => describe_increments += &format!(", and others can have added up to {more}"),
        (less, 0) => describe_increments += &format!(", and others can have subtracted up to {}", -less),
        (less, more) => {
            describe_increments +=
                &format!(", and others can have added up to {more} and subtracted up to {}", -less);
        }
    }
    describe_increments
}

/// Whether some of `amounts`, each at most as often as it is there, add up to `sum`.
fn is_sum(object: &Object<'_>, sum: i128, amounts: &BTreeMap<i128, usize>) -> Result<bool, String> {
    let mut parts = parts(amounts);
    let [mut less, mut more] =
        [i128::min, i128::max].map(|half| parts.iter().map(|&part| half(part, 0)).sum::<i128>());
    // The largest first, because the smaller ones must then fill what is left.
    parts.shared_sort_by_key(|part| std::cmp::Reverse(part.abs()));
    let mut sums = vec![0];
    for part in parts {
        less -= part.min(0);
        more -= part.max(0);
        let is_near = |reached: &i128| (less..=more).contains(&(sum - reached));
        let with: Vec<i128> = sums.iter().map(|reached| reached + part).filter(is_near).collect();
        sums.retain(is_near);
        sums.extend(with);
        sums.sort_unstable();
        sums.dedup();
        object.limits.allow::<[i128; 4]>(sums.len())?;
        if object.deadline.check() {
            break;
        }
    }
    Ok(sums.contains(&sum))
}

/// Numbers with the same sums, but only a few for each amount: 13 times 1 is 1, 2, 4, and 6.
fn parts(amounts: &BTreeMap<i128, usize>) -> Vec<i128> {
    let mut parts = Vec::new();
    for (&amount, &count) in amounts.iter().filter(|(amount, _)| **amount != 0) {
        let mut left = count;
        let mut size = 1;
        while left > 0 {
            let taken = size.min(left);
            parts.push(amount * taken as i128);
            left -= taken;
            size *= 2;
        }
    }
    parts
}
