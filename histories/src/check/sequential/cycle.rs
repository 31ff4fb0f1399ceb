//! Refutes the calls of a register without a search, if its clients disagree about the order of its values.
//!
//! A value with one writer is held during one stretch of an order. If a client writes or reads one such value and later another, the
//! first stretch comes before the second. A cycle of these is a proof.

use crate::shared_sort::SharedSort;
use std::cmp::Reverse;
use std::collections::VecDeque;

use super::clients::ClientCall;
use super::overwrites::Uses;

/// Each search for a cycle may visit all calls, so their number is limited by this many visits.
const VISITS_MAX: usize = 2_000_000;

/// An answered call that wrote or read a value with one writer, or the initial value with none.
struct Access {
    call: ClientCall,
    value: usize,
}

/// The accesses, by client and then in its order.
struct Graph {
    accesses: Vec<Access>,
    /// The accesses of each value.
    of_value: Vec<Vec<usize>>,
    /// The start of each value's writer; `None` for the initial value.
    written: Vec<Option<u64>>,
}

/// The indices of the calls of a proof. The first one goes back to an earlier value.
pub(super) fn find<'a>(initial: &'a Uses, others: impl Iterator<Item = &'a Uses>) -> Option<Vec<usize>> {
    let initial = initial.writers.is_empty().then_some(initial);
    let graph = Graph::of(initial.into_iter().chain(others.filter(|uses| uses.writers.len() == 1)));
    let written = |access: usize| graph.written[graph.accesses[access].value];
    // Every cycle has a step to a value whose writer started no later. The longest steps back are the most likely to be wrong.
    let mut steps_back: Vec<usize> = (0..graph.accesses.len())
        .filter(|&from| {
            graph.next(from).is_some_and(|to| graph.differ(from, to) && written(to) <= written(from))
        })
        .collect();
    steps_back
        .shared_sort_by_key(|&from| Reverse(written(from).unwrap_or(0) - written(from + 1).unwrap_or(0)));
    steps_back.truncate(VISITS_MAX / graph.accesses.len().max(1));
    steps_back.into_iter().find_map(|from| {
        let back = if written(from + 1).is_none() { Vec::new() } else { graph.path(from + 1, from)? };
        let accesses = [from + 1, from].into_iter().chain(back);
        Some(accesses.map(|access| graph.accesses[access].call.index).collect())
    })
}

impl Graph {
    fn of<'a>(values: impl Iterator<Item = &'a Uses>) -> Self {
        let mut accesses = Vec::new();
        let mut written = Vec::new();
        for (value, uses) in values.enumerate() {
            let answered = uses.writers.iter().chain(&uses.dependents).filter(|call| call.end.is_some());
            accesses.extend(answered.map(|&call| Access { call, value }));
            written.push(uses.writers.first().map(|writer| writer.start));
        }
        accesses.shared_sort_by_key(|access| (access.call.client, access.call.position));
        let mut of_value = vec![Vec::new(); written.len()];
        for (number, access) in accesses.iter().enumerate() {
            of_value[access.value].push(number);
        }
        Self { accesses, of_value, written }
    }

    /// The next access of the same client.
    fn next(&self, access: usize) -> Option<usize> {
        let next = self.accesses.get(access + 1)?;
        (next.call.client == self.accesses[access].call.client).then_some(access + 1)
    }

    fn differ(&self, one: usize, other: usize) -> bool {
        self.accesses[one].value != self.accesses[other].value
    }

    /// Pairs of accesses that lead from the value of `from` to that of `to`. Each pair is of one client, and there are as few as possible.
    fn path(&self, from: usize, to: usize) -> Option<Vec<usize>> {
        let first = self.accesses[from].value;
        let mut reached_by: Vec<Option<[usize; 2]>> = vec![None; self.of_value.len()];
        let mut is_passed = vec![false; self.accesses.len()];
        let mut values = VecDeque::from([first]);
        while let Some(value) = values.pop_front() {
            for &earlier in &self.of_value[value] {
                let mut later = earlier;
                while let Some(next) = self.next(later)
                    && !is_passed[next]
                {
                    later = next;
                    is_passed[later] = true;
                    let reached = self.accesses[later].value;
                    if reached != first && reached_by[reached].is_none() {
                        reached_by[reached] = Some([earlier, later]);
                        values.push_back(reached);
                    }
                }
            }
        }
        let last = reached_by[self.accesses[to].value]?;
        let pairs =
            std::iter::successors(Some(last), |&[earlier, _]| reached_by[self.accesses[earlier].value]);
        Some(pairs.flatten().collect())
    }
}
