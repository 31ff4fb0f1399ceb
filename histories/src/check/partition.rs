//! Splits calls into independent partitions. Linearizability is local: the calls have an order if those of each partition have one.

use std::collections::BTreeMap;

use super::{Call, Model};

/// Calls that are checked together.
pub(super) struct Partition {
    /// Their indices, in ascending order.
    pub(super) calls: Vec<usize>,
}

/// The partitions, in the order of their names.
pub(super) fn split<M: Model>(model: &M, calls: &[Call<M::Input, M::Output>]) -> Vec<Partition> {
    let mut by_name: BTreeMap<String, Vec<usize>> = BTreeMap::new();
    for (index, call) in calls.iter().enumerate() {
        let Some(name) = model.partition(&call.input) else {
            return vec![Partition { calls: (0..calls.len()).collect() }];
        };
        by_name.entry(name).or_default().push(index);
    }
    by_name.into_values().map(|calls| Partition { calls }).collect()
}

/// Merges the orders of the partitions into one that respects real time: each call takes effect as early as its own order allows.
pub(super) fn merge<I, O>(calls: &[Call<I, O>], orders: Vec<Vec<usize>>) -> Vec<usize> {
    let mut instants = vec![0; calls.len()];
    let mut merged = Vec::new();
    for order in orders {
        let mut instant = 0;
        for index in order {
            instant = calls[index].start.max(instant);
            instants[index] = instant;
            merged.push(index);
        }
    }
    merged.sort_by_key(|&index| instants[index]);
    merged
}
