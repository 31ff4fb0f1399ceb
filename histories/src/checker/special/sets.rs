//! Sets that only grow and are read completely. Of any two reads, one must contain the other.

use super::Special;
use crate::checker::deadline::Deadline;
use crate::checker::tokens::sweep::{Step, Sweep};
use crate::checker::tokens::{AppendIndex, Read};
use crate::history::{FOREVER, OperationId};
use crate::verdict::{Anomaly, AnomalyKind};

/// Decides a set if no value was added twice.
pub(in crate::checker) fn decide(appends: &AppendIndex<'_>, deadline: &Deadline<'_>) -> Special {
    if appends.reused.is_some() {
        return Special::NotApplicable;
    }
    let mut growth =
        Growth { appends, seen: vec![false; appends.adds.len()], last_in: vec![None; appends.adds.len()] };
    match growth.sorted(deadline) {
        Ok(order) => Special::Order(order),
        Err(anomaly) => Special::Broken(anomaly),
    }
}

struct Growth<'a> {
    appends: &'a AppendIndex<'a>,
    /// Whether a read contained each addition.
    seen: Vec<bool>,
    /// The last read that contained each addition.
    last_in: Vec<Option<OperationId>>,
}

impl<'a> Growth<'a> {
    fn sorted(&mut self, deadline: &Deadline<'_>) -> Result<Vec<OperationId>, Anomaly> {
        let appends = self.appends;
        let mut reads = appends.reads.clone();
        reads.sort_by_key(|read| (read.tokens.len(), read.call));
        let mut sweep = Sweep::new(reads.len() + appends.adds.len());
        let mut smaller: Option<Read<'a>> = None;
        for read in deadline.limit(reads) {
            let mut more = self.new_additions(smaller, read)?;
            more.sort_unstable();
            for index in more {
                sweep.pass(Step::Add(appends.adds[index])).map_err(|pair| appends.out_of_order(pair))?;
            }
            sweep.pass(Step::Read(read)).map_err(|pair| appends.out_of_order(pair))?;
            smaller = Some(read);
        }
        for (add, _) in
            appends.adds.iter().zip(&self.seen).filter(|&(add, &seen)| !seen && add.ret != FOREVER)
        {
            sweep.pass(Step::Add(*add)).map_err(|pair| appends.out_of_order(pair))?;
        }
        Ok(sweep.order)
    }

    /// The additions that `read` contains and the next `smaller` read does not.
    fn new_additions(&mut self, smaller: Option<Read<'a>>, read: Read<'a>) -> Result<Vec<usize>, Anomaly> {
        let mut more = Vec::new();
        for &value in read.tokens {
            let index = self.appends.token(value).add;
            let is_new = |index: usize, last_in: &mut [Option<OperationId>]| {
                last_in[index].replace(read.id) != Some(read.id)
            };
            let Some(index) = index.filter(|&index| is_new(index, &mut self.last_in)) else {
                let defect = self.appends.first_defect(read);
                return Err(defect.expect("a value is there twice, or was not added"));
            };
            if !self.seen[index] {
                self.seen[index] = true;
                more.push(index);
            }
        }
        match smaller {
            Some(smaller) if smaller.tokens.len() + more.len() != read.tokens.len() => {
                Err(self.incomparable(smaller, read))
            }
            _ => Ok(more),
        }
    }

    fn incomparable(&self, one: Read<'_>, other: Read<'_>) -> Anomaly {
        let narrator = self.appends.narrator;
        let only_in = |one: Read<'_>, other: Read<'_>| {
            let value = one.tokens.iter().find(|value| !other.tokens.contains(value));
            value.map_or_else(String::new, |&value| narrator.value(value))
        };
        for (earlier, later) in [(one, other), (other, one)] {
            if earlier.ret < later.call {
                let sentence = format!(
                    "{} lacks {}, which {} had contained",
                    narrator.describe(later.id),
                    only_in(earlier, later),
                    narrator.describe(earlier.id)
                );
                let ops = [Some(earlier.id), Some(later.id)];
                return self.appends.anomaly(AnomalyKind::LostElement, &ops, sentence);
            }
        }
        let sentence = format!(
            "{} contains {} and not {}, and {} contains {} and not {}: neither can have come first",
            narrator.describe(one.id),
            only_in(one, other),
            only_in(other, one),
            narrator.describe(other.id),
            only_in(other, one),
            only_in(one, other),
        );
        self.appends.anomaly(AnomalyKind::Reordered, &[Some(one.id), Some(other.id)], sentence)
    }
}
