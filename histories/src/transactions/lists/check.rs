//! Checks transactions on lists for all levels at once.

use crate::transactions::budget::{Budget, Exhausted};
use crate::transactions::finding::Finding;
use crate::transactions::graph::components::components;
use crate::transactions::graph::cycle_class::CycleClass;
use crate::transactions::graph::dependencies::{DependencyGraph, ExtraEdges};
use crate::transactions::graph::solver::Solution;
use crate::transactions::graph::subgraph::CyclicSubgraph;
use crate::transactions::graph::{polygraph, shortest_cycle};
use crate::transactions::history::{Clock, History, TxnId};
use crate::transactions::judgement::Judgement;
use crate::transactions::level::Level;
use crate::transactions::lists::realtime_order;
use crate::transactions::lists::weak_levels::WeakLevels;
use crate::transactions::phenomenon::Reach;
use crate::transactions::version_order::VersionOrder;

/// Judges `history` with this version order. `findings` are the anomalies that single reads have already shown.
pub(crate) fn judge(
    history: &History,
    order: &VersionOrder,
    mut findings: Vec<Finding>,
    budget: &Budget<'_>,
) -> Judgement {
    let graph = DependencyGraph::new(history, order);
    let serial_order = |reverse_order: &[u32]| {
        let txns = reverse_order.iter().rev().filter(|node| (**node as usize) < history.len());
        let mut serial = Vec::with_capacity(history.len());
        serial.extend(txns.map(|node| TxnId(*node)).filter(|txn| order.took_effect(history, *txn)));
        serial
    };
    if let Some(reverse_order) = realtime_order::reverse_order(&graph, history) {
        let order = findings.is_empty().then(|| serial_order(&reverse_order));
        return Judgement { findings, order, undecided: Vec::new() };
    }
    let graph = graph.with_time();
    let extra_edges = ExtraEdges { sessions: true, time: history.clock() == Clock::Time };
    let components = components(graph.node_count(), |node, next| {
        graph.each_edge(node, extra_edges, &mut |edge| next.push(edge.to))
    });
    if components.members.is_empty() {
        let order = findings.is_empty().then(|| serial_order(&components.reverse_order));
        return Judgement { findings, order, undecided: Vec::new() };
    }
    let subgraph = CyclicSubgraph::of(&graph, extra_edges, &components, history.len());
    let Cycles { found: cycles, mut undecided } = find_cycles(&subgraph, history.clock(), budget);
    // Snapshot isolation implies read atomic, and with session order it implies causal consistency.
    let has_undecided = !undecided.is_empty();
    let may_break = |level: Level| {
        has_undecided || cycles.iter().any(|cycle| level.forbids(cycle.phenomenon, cycle.reach))
    };
    let weak_levels = WeakLevels::new(history, order, &subgraph, budget);
    let fractured = if may_break(Level::SnapshotIsolation) { weak_levels.fractured() } else { Ok(None) };
    let causal =
        if may_break(Level::StrongSessionSnapshotIsolation) { weak_levels.causal() } else { Ok(None) };
    for (level, found) in [(Level::ReadAtomic, fractured), (Level::Causal, causal)] {
        match found {
            Ok(finding) => findings.extend(finding),
            Err(Exhausted) => undecided.push(level),
        }
    }
    findings.extend(cycles);
    Judgement { findings, order: None, undecided }
}

#[derive(Debug, Default)]
struct Cycles {
    found: Vec<Finding>,
    undecided: Vec<Level>,
}

/// One cycle for each class that occurs, using as few kinds of edges as possible.
fn find_cycles(subgraph: &CyclicSubgraph, clock: Clock, budget: &Budget<'_>) -> Cycles {
    let reaches: &[Reach] = match clock {
        Clock::Time => &[Reach::Data, Reach::Sessions, Reach::Time],
        Clock::Sessions => &[Reach::Data, Reach::Sessions],
    };
    let mut cycles = Cycles::default();
    let mut reported: Vec<CycleClass> = Vec::new();
    let is_covered = |reported: &[CycleClass], class| reported.iter().any(|other| other.subsumes(class));
    for reach in reaches.iter().copied() {
        for class in [CycleClass::G0, CycleClass::G1c, CycleClass::GNonadjacent, CycleClass::G2] {
            if is_covered(&reported, class) {
                continue;
            }
            if let Some(finding) = shortest_cycle::finding(subgraph, class, reach) {
                reported.push(class);
                cycles.found.push(finding);
            }
        }
        for class in [CycleClass::GNonadjacent, CycleClass::G2] {
            // A cycle without rw edges refutes every version order, and has been reported under its own name.
            if is_covered(&reported, class) || is_covered(&reported, CycleClass::G1c) {
                continue;
            }
            match polygraph::decide(subgraph, class, reach, budget) {
                Solution::Acyclic(_) => {}
                Solution::Undecided => {
                    let pair = subgraph.first_lost_update();
                    match pair.and_then(|pair| polygraph::refute(&pair, class, reach, budget)) {
                        Some(finding) => {
                            reported.push(class);
                            cycles.found.push(finding);
                        }
                        None => cycles.undecided.extend(class.undecided_levels(reach)),
                    }
                }
                Solution::Cyclic(reason) => {
                    reported.push(class);
                    cycles.found.push(polygraph::finding(subgraph, class, reach, reason));
                }
            }
        }
    }
    cycles
}
