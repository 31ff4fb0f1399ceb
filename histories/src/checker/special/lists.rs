//! Lists of unique tokens that are read completely. The longest read gives the order of the appends; every other read must be a prefix of
//! it.

use super::Special;
use crate::checker::deadline::Deadline;
use crate::checker::tokens::sweep::{OutOfOrder, Step, Sweep};
use crate::checker::tokens::{AppendIndex, Read};
use crate::history::OperationId;
use crate::verdict::Anomaly;

/// Decides a list if no token was appended twice.
pub(in crate::checker) fn decide(appends: &AppendIndex<'_>, deadline: &Deadline<'_>) -> Special {
    if appends.reused.is_some() {
        return Special::NotApplicable;
    }
    match sorted(appends, deadline) {
        Err(anomaly) => Special::Broken(anomaly),
        Ok(order) => Special::Order(order),
    }
}

fn sorted(appends: &AppendIndex<'_>, deadline: &Deadline<'_>) -> Result<Vec<OperationId>, Anomaly> {
    if let Some(reference) = appends.reference.map(|index| appends.reads[index])
        && let Some(defect) = appends.first_defect(reference)
    {
        return Err(defect);
    }
    let order = appends.order();
    if deadline.check() {
        return Ok(Vec::new());
    }
    let odd = deadline.limit(&appends.reads).find(|read| !order.starts_with(read.tokens));
    if let Some((&odd, reference)) = odd.zip(appends.reference) {
        let anomaly = appends.diverged(odd, appends.reads[reference]);
        return Err(anomaly.expect("a read that is not a prefix of the longest one differs from it"));
    }
    sweep(appends, deadline).map_err(|pair| appends.out_of_order(pair))
}

fn sweep<'a>(appends: &AppendIndex<'a>, deadline: &Deadline<'_>) -> Result<Vec<OperationId>, OutOfOrder<'a>> {
    let mut by_length: Vec<Read<'_>> = appends.reads.clone();
    by_length.sort_by_key(|read| read.tokens.len());
    let mut reads = by_length.into_iter().peekable();
    let mut sweep = Sweep::new(appends.reads.len() + appends.adds.len());
    for length in deadline.limit(0..=appends.order().len()) {
        while let Some(read) = reads.next_if(|read| read.tokens.len() == length) {
            sweep.pass(Step::Read(read))?;
        }
        if let Some(append) = appends.order().get(length).and_then(|&token| appends.add(token)) {
            sweep.pass(Step::Add(append))?;
        }
    }
    appends.unseen().try_for_each(|append| sweep.pass(Step::Add(append)))?;
    Ok(sweep.order)
}
