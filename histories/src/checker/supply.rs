//! Pools equal operations of unknown outcome: the search would be exponential in their number.
//!
//! A pooled operation may be used any number of times after its first call. If even that gives no explanation, there is none. The first
//! search counts the uses and allows no more than there were calls. The order that it finds is correct, but it may miss some orders,
//! because its memo does not know the number of uses. Only if it finds none, and a search without counting does, the operations are
//! searched one by one.

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::span::{Necessity, Span};
use crate::model::searchable::Searchable;

/// Smaller groups are not pooled.
const WORTH_FROM: usize = 4;

pub(super) struct Pooled<Op> {
    pub(super) spans: Vec<Span<Op>>,
    /// For each of `spans`, the indices of the operations that it represents.
    members: Vec<Vec<usize>>,
    /// For each of `spans` their calls.
    pub(super) calls: Vec<Vec<u32>>,
}

/// Pools equal operations, if there are any and the states are finitely many.
pub(super) fn pooled<M: Searchable>(model: &mut M, spans: &[Span<M::Op>]) -> Option<Pooled<M::Op>> {
    let unknown = spans.iter().filter(|span| span.is_indeterminate()).count();
    if unknown < WORTH_FROM {
        return None;
    }
    let mut pooled = Pooled {
        spans: Vec::with_capacity(spans.len()),
        members: Vec::with_capacity(spans.len()),
        calls: Vec::new(),
    };
    let mut pools: HashMap<M::Op, usize, FxBuildHasher> = HashMap::default();
    for (index, span) in spans.iter().enumerate() {
        if !span.is_indeterminate() {
            pooled.spans.push(*span);
            pooled.members.push(vec![index]);
            continue;
        }
        let pool = *pools.entry(span.op).or_insert_with(|| {
            pooled.spans.push(Span { necessity: Necessity::Endless, ..*span });
            pooled.members.push(Vec::new());
            pooled.spans.len() - 1
        });
        pooled.members[pool].push(index);
    }
    let call = |indexes: &Vec<usize>| indexes.iter().map(|&index| spans[index].call).collect();
    pooled.calls = pooled.members.iter().map(call).collect();
    // To list the states is expensive, so it comes last.
    (pools.len() < unknown && model.is_finite()).then_some(pooled)
}

impl<Op> Pooled<Op> {
    /// The order of `spans` that corresponds to an `order` of the pooled ones, if no operation is used too
    /// often.
    pub(super) fn unpooled(&self, spans: &[Span<Op>], order: &[usize]) -> Option<Vec<usize>> {
        let mut used = vec![0_usize; self.spans.len()];
        let mut latest_call = 0;
        order
            .iter()
            .map(|&pool| {
                let index = *self.members[pool].get(used[pool])?;
                used[pool] += 1;
                latest_call = spans[index].call.max(latest_call);
                (latest_call <= spans[index].ret).then_some(index)
            })
            .collect()
    }
}
