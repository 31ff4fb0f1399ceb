//! What a run did not exercise: the situations that its workload needs, enough operations, and answers from every node.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use histories::Operation;
use histories::history::{Ending, PRECONDITION_FAILED};
use nemesis_policy::Pacing;
use record::OperationNaming;
use record::results::{Cause, Gap, Property, Results};
use replication::NodeId;
use report::wording::CoverageGap;

use super::{Check, Facts};
use crate::generator::Load;

/// A run is too small if it has less than a `share` of the planned operations, and also fewer than `enough`.
struct Minimum {
    share: f64,
    enough: f64,
}

/// A slow system is tested by a hundred operations, however many were planned. A handful is enough only if few were planned.
const MINIMUMS: [Minimum; 2] = [Minimum { share: 0.01, enough: 100.0 }, Minimum { share: 0.1, enough: 10.0 }];

/// The sparse load of an outage has about so many operations, however long it is.
const SPARSE_OPERATIONS: f64 = 50.0;

/// Under `churn` the rate is only a limit, because operations wait for each other. So at most so many count as planned.
const CHURN_OPERATIONS: f64 = 100.0;

/// A node may refuse fewer operations than this because of a fault.
const REFUSALS_MIN: u64 = 3;

/// Lists the gaps in `results`. The verdict is unknown if one of them is essential.
pub(super) fn check(facts: Facts<'_>, results: &mut Results) -> Option<Check> {
    let Facts { test, history, .. } = facts;
    if test.load == Load::Idle {
        return None;
    }
    let mut gaps = test.criteria().gaps(history);
    gaps.extend(too_few_operations(facts));
    gaps.extend(silent_nodes(facts));
    gaps.extend(refusing_nodes(facts));
    gaps.extend(super::unread_writes::gap(facts));
    gaps.extend(super::nemeses::gaps(facts));
    gaps.extend(super::churn::gap(facts));
    report(gaps, facts, results)
}

/// Lists `gaps` in `results`, before those that it has. The verdict is unknown if one of them is essential.
pub(super) fn report(mut gaps: Vec<Gap>, facts: Facts<'_>, results: &mut Results) -> Option<Check> {
    if !facts.needs_coverage() {
        gaps.iter_mut().for_each(|gap| gap.essential = false);
    }
    let reason = Gap::reason(&gaps);
    results.not_exercised.splice(..0, gaps);
    reason.map(|reason| Check::unknown(Cause::Vacuous, reason))
}

/// Lists the `properties` in `results`. Of many runs, only one has to observe each, which their summary checks.
pub(super) fn of_properties(
    properties: &[Property],
    facts: Facts<'_>,
    results: &mut Results,
) -> Option<Check> {
    let is_judged_here = facts.test.single && facts.needs_coverage();
    let gap = if is_judged_here { Property::gap_in_single_run } else { Property::gap };
    let gaps = Vec::from_iter(properties.iter().filter_map(gap));
    let reason = Gap::reason(&gaps);
    results.not_exercised.extend(gaps);
    results.properties.extend_from_slice(properties);
    reason.map(|reason| Check::unknown(Cause::Vacuous, reason))
}

fn too_few_operations(Facts { test, history, observations }: Facts<'_>) -> Option<Gap> {
    // Time in which the workload itself let clients rest is not planned for operations.
    let rest_s = observations.rested.as_secs_f64() / test.concurrency.get() as f64;
    let planned = test.rate.get() * (observations.load.min(test.time_limit).as_secs_f64() - rest_s).max(0.0);
    let pacing = test.choices.load;
    let load =
        history.operations().iter().take_while(|it| Duration::from_nanos(it.call.0) < observations.load);
    too_few_answers(load.filter(is_answered).count(), planned, pacing)
}

/// The gap of a run with so many `answered` operations, if its rate and its length allow for `planned` ones.
fn too_few_answers(answered: usize, planned: f64, pacing: Pacing) -> Option<Gap> {
    let planned = match pacing {
        Pacing::Sparse => planned.min(SPARSE_OPERATIONS),
        Pacing::AroundFailovers => planned.min(CHURN_OPERATIONS),
        Pacing::Steady | Pacing::Bursts => planned,
    };
    let is_below = |Minimum { share, enough }: &Minimum| (answered as f64) < (share * planned).min(*enough);
    MINIMUMS.iter().any(is_below).then(|| CoverageGap::TooFewOperations { answered, planned }.essential())
}

/// The nodes that never executed an operation of some kind, although they were asked and other nodes did.
fn refusing_nodes(Facts { test, history, observations }: Facts<'_>) -> Vec<Gap> {
    let equal_nodes = &observations.final_phase.equal_nodes;
    if equal_nodes.len() < 2 {
        return Vec::new();
    }
    let naming = if test.own.is_some() { OperationNaming::Key } else { OperationNaming::Function };
    let mut served: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    let mut refusals: BTreeMap<(&str, &str), u64> = BTreeMap::new();
    for operation in history.operations() {
        let Some(node) = operation.node else { continue };
        let (name, _) = naming.of(&operation);
        if is_answered(&operation) {
            served.entry(name).or_default().insert(node);
        } else {
            *refusals.entry((name, node)).or_default() += 1;
        }
    }
    let mut gaps = Vec::new();
    let mut silent = equal_nodes.clone();
    silent.retain(|node| served.values().all(|nodes| !nodes.contains(node.as_str())));
    if !silent.is_empty() {
        gaps.push(CoverageGap::SilentNodes(&silent).minor());
    }
    for (name, serving) in &served {
        let refuses = |node: &&NodeId| {
            let refused = refusals.get(&(name, node.as_str())).copied().unwrap_or(0);
            REFUSALS_MIN <= refused && !serving.contains(node.as_str()) && !silent.contains(node)
        };
        let refusing: Vec<NodeId> = equal_nodes.iter().filter(refuses).copied().collect();
        if !refusing.is_empty() {
            gaps.push(CoverageGap::RefusingNodes { operation: name, nodes: &refusing }.minor());
        }
    }
    gaps
}

/// The nodes that did not answer the last operations of a custom workload.
fn silent_nodes(Facts { test, observations, .. }: Facts<'_>) -> Option<Gap> {
    let final_phase = &observations.final_phase;
    let silent = final_phase.silent_nodes.as_ref()?;
    let has_too_few_clients = test.concurrency.get() < test.nodes.get();
    let too_few_clients = has_too_few_clients.then_some(test.concurrency.get());
    let gap = CoverageGap::MissingFinalReads { nodes: &silent.nodes, too_few_clients };
    // Otherwise the clients of these nodes were answered by other nodes, which is how a system with a leader works.
    let is_untested = has_too_few_clients || silent.were_asked;
    let must_converge = !final_phase.equal_nodes.is_empty()
        && test.own.as_ref().is_some_and(|custom| custom.file().converges());
    Some(if must_converge && is_untested { gap.essential() } else { gap.minor() })
}

/// A compare-and-set that found another value was executed, too.
fn is_answered(operation: &Operation<'_>) -> bool {
    matches!(operation.ending, Ending::Ok(_) | Ending::Fail { error: PRECONDITION_FAILED, .. })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn churn_needs_ten_answers_whatever_its_rate() {
        let fewest_answers =
            |pacing| (0..=100).find(|answered| too_few_answers(*answered, 20_000.0, pacing).is_none());
        assert_eq!(fewest_answers(Pacing::Steady), Some(100));
        assert_eq!(fewest_answers(Pacing::AroundFailovers), Some(10));
    }
}
