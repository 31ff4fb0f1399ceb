//! Lists of unique tokens that are read completely. The longest read gives the order of the appends; every other read must be a prefix of
//! it.

use super::Special;
use crate::checker::deadline::Deadline;
use crate::checker::tokens::sweep::{OutOfOrder, Step, Sweep};
use crate::checker::tokens::{AppendIndex, Read};
use crate::history::OperationId;
use crate::verdict::Anomaly;

/// Decides a list if no token was appended twice.
pub(in crate::checker) fn decide(book: &AppendIndex<'_>, deadline: &Deadline<'_>) -> Special {
    if book.reused.is_some() {
        return Special::NotApplicable;
    }
    match sorted(book, deadline) {
        Err(anomaly) => Special::Broken(anomaly),
        Ok(order) => Special::Order(order),
    }
}

fn sorted(book: &AppendIndex<'_>, deadline: &Deadline<'_>) -> Result<Vec<OperationId>, Anomaly> {
    if let Some(reference) = book.reference.map(|place| book.reads[place])
        && let Some((_, defect)) = book.defects(reference).next()
    {
        return Err(defect);
    }
    let order = book.order();
    if deadline.check() {
        return Ok(Vec::new());
    }
    let odd = deadline.limit(&book.reads).find(|read| !order.starts_with(read.tokens));
    if let Some((&odd, reference)) = odd.zip(book.reference) {
        let anomaly = book.diverged(odd, book.reads[reference]);
        return Err(anomaly.expect("a read that is not a prefix of the longest one differs from it"));
    }
    sweep(book, deadline).map_err(|pair| book.out_of_order(pair))
}

fn sweep<'a>(book: &AppendIndex<'a>, deadline: &Deadline<'_>) -> Result<Vec<OperationId>, OutOfOrder<'a>> {
    let mut by_length: Vec<Read<'_>> = book.reads.clone();
    by_length.sort_by_key(|read| read.tokens.len());
    let mut reads = by_length.into_iter().peekable();
    let mut sweep = Sweep::new(book.reads.len() + book.adds.len());
    for length in deadline.limit(0..=book.order().len()) {
        while let Some(read) = reads.next_if(|read| read.tokens.len() == length) {
            sweep.pass(Step::Read(read))?;
        }
        if let Some(append) = book.order().get(length).and_then(|&token| book.add(token)) {
            sweep.pass(Step::Add(append))?;
        }
    }
    book.unseen().try_for_each(|append| sweep.pass(Step::Add(append)))?;
    Ok(sweep.order)
}
