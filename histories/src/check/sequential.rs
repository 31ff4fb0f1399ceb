//! Decides whether calls are sequentially consistent: whether one order explains all outputs and keeps the order of each client's calls.
//!
//! The search for linearizability cannot do this. It remembers only the calls that are open at one time, and here every call is open for
//! the whole history. The order also spans all partitions, although a violation within one of them is a violation of the whole.

mod clients;
mod cycle;
mod overwrites;
mod search;

use std::collections::BTreeMap;

use super::decision::{Decision, Effort, Work, decide};
use super::explanation::Level;
use super::interned::{Interned, Numbered};
use super::partition::{self, Partition};
use super::{Call, Checked, Evidence, Explanation, Model, Violation, effects};
use crate::checker::Limits;
use crate::checker::search::GaveUp;
use crate::checker::solver::{Method, Solver};
use crate::model::searchable::Searchable;
use crate::shared_sort::SharedSort;
use clients::Clients;
use overwrites::Overwrites;
use search::{Found, Search, Writes};

/// The work of a search that only needs to succeed if it is easy.
const BRIEF_WORK: Work = Work { fixed: 100_000, per_call: 500 };

/// The work of the last search, unless the caller sets the limits.
const LAST_WORK: Work = Work { fixed: 10_000_000, per_call: 1_000 };

/// Like [`explain`](super::explain) for sequential consistency, which allows stale reads. `clients[i]` made `calls[i]`.
///
/// One order must explain all outputs, and have the calls of each client in the order of their starts. Times only guide the search. A call
/// without an output may take effect anywhere after the earlier calls of its client, or never. The order is in [`Checked::Linearizable`].
///
/// The search is much faster if [`Model::effect`] tells which calls are [`ReadOnly`](crate::Effect::ReadOnly) or
/// [`Overwrite`](crate::Effect::Overwrite), and if written values are unique.
///
/// # Panics
/// If `clients` and `calls` differ in length. With debug assertions, if a claim of the model is found to be wrong.
pub fn explain_sequential<'a, M: Model>(
    model: &'a M,
    calls: &'a [Call<M::Input, M::Output>],
    clients: &[u64],
) -> Explanation<'a, M> {
    let decision = decide_sequential(model, calls, clients, &Limits::default(), Effort::Limited);
    Explanation::new(model, calls, Level::Sequential(clients.to_vec()), decision)
}

/// Like [`explain_sequential`], with limits on time and memory.
///
/// # Panics
/// As [`explain_sequential`] does.
pub fn explain_sequential_within<'a, M: Model>(
    model: &'a M,
    calls: &'a [Call<M::Input, M::Output>],
    clients: &[u64],
    limits: &Limits<'_>,
) -> Explanation<'a, M> {
    let decision = decide_sequential(model, calls, clients, limits, Effort::Unlimited);
    Explanation::new(model, calls, Level::Sequential(clients.to_vec()), decision)
}

fn decide_sequential<M: Model>(
    model: &M,
    calls: &[Call<M::Input, M::Output>],
    clients: &[u64],
    limits: &Limits<'_>,
    effort: Effort,
) -> Decision<M::State> {
    assert_eq!(calls.len(), clients.len(), "each call needs a client");
    let partitions = partition::split(model, calls);
    let mut searched = Interned::new(model);
    let all = Clients::of(&mut searched, calls, clients, &partitions);
    let mut found = search_briefly(&mut Numbered(&mut searched), &all, limits);
    if let Found::GaveUp(GaveUp::Steps) = found {
        let linearized = decide(model, calls, limits, Effort::Brief);
        if matches!(&linearized.checked, Checked::Linearizable(order) if keeps_clients(calls, clients, order))
        {
            return linearized;
        }
        let work = if effort == Effort::Limited { LAST_WORK.of(calls.len()) } else { u64::MAX };
        found = search_with(&mut Numbered(&mut searched), &all, Writes::InAnyOrder, work, limits);
    }
    effects::debug_assert_claims(
        model,
        &mut searched,
        calls,
        &Partition { calls: (0..calls.len()).collect() },
    );
    match found {
        Found::Order(order) => Decision::of(Checked::Linearizable(order)),
        Found::Refuted(longest) => {
            let states = vec![searched.state(longest.state).clone()];
            violation(calls, &longest.calls, states, Evidence::LongestOrder)
        }
        Found::Cycle(proof) => violation(calls, &proof, Vec::new(), Evidence::Proof),
        Found::GaveUp(reason) => {
            let solver =
                Solver { limits, method: Method::Fitting, memory_bytes_max: limits.memory_bytes_max };
            Decision::of(Checked::Unknown(solver.explain(reason)))
        }
    }
}

/// The first of `named` is the call that cannot be explained.
fn violation<I, O, S>(
    calls: &[Call<I, O>],
    named: &[usize],
    states: Vec<S>,
    evidence: Evidence,
) -> Decision<S> {
    let mut proof = named.to_vec();
    proof.shared_sort_by_key(|&index| (calls[index].start, index));
    proof.dedup();
    let violation = Violation { call: named[0], proof, states };
    Decision { evidence: Some(evidence), ..Decision::of(Checked::Violation(violation)) }
}

/// Looks for an order in which only reads are stale, which is the usual case, and then for a partition without any order.
fn search_briefly(model: &mut Numbered<'_>, all: &Clients, limits: &Limits<'_>) -> Found {
    let work = BRIEF_WORK.of(all.len());
    model.0.allow_work(work);
    let mut found = Search::new(model, all, &Overwrites::default(), Writes::InRealTime, limits).run();
    if let Found::GaveUp(GaveUp::Steps) = found {
        found = search_with(model, all, Writes::InRealTime, work, limits);
    }
    match found {
        Found::Refuted(_) | Found::GaveUp(GaveUp::Steps) => {}
        Found::Order(_) | Found::Cycle(_) | Found::GaveUp(_) => return found,
    }
    for partition in 0..all.partitions {
        let part = all.only(partition);
        let found = search_with(model, &part, Writes::InAnyOrder, BRIEF_WORK.of(part.len()), limits);
        match found {
            Found::Order(_) if all.partitions == 1 => return found,
            Found::Order(_) | Found::GaveUp(GaveUp::Steps) => {}
            Found::Refuted(_) | Found::Cycle(_) | Found::GaveUp(_) => return found,
        }
    }
    Found::GaveUp(GaveUp::Steps)
}

fn search_with(
    model: &mut Numbered<'_>,
    clients: &Clients,
    writes: Writes,
    work: u64,
    limits: &Limits<'_>,
) -> Found {
    let overwrites = Overwrites::of(model, clients, limits);
    if let Some(proof) = overwrites.cycle(model.init()) {
        return Found::Cycle(proof);
    }
    model.0.allow_work(work);
    Search::new(model, clients, &overwrites, writes, limits).run()
}

/// Whether each call of `order` follows the earlier answered calls of its client. Real time does not ensure that if they touch or overlap.
fn keeps_clients<I, O>(calls: &[Call<I, O>], clients: &[u64], order: &[usize]) -> bool {
    let mut latest = BTreeMap::new();
    order.iter().all(|&index| {
        let own = (calls[index].start, index);
        let latest = latest.entry(clients[index]).or_insert(own);
        *latest = own.max(*latest);
        calls[index].output.is_none() || *latest == own
    })
}
