//! Finds cycles of dependencies between committed operations, one in each strongly connected component.
//!
//! A wr dependency leads from the sender of a message to an operation that polled it, and a ww dependency to the sender of the next
//! message of the log. Real time is a chain of extra nodes, one for each completion, which keeps the graph linear in size.

use std::collections::{BTreeMap, VecDeque};

use super::Phenomenon;
use super::findings::{Findings, Proof};
use super::logs::Logs;
use super::step::{MessageId, StepId};
use crate::shared_sort::SharedSort;
use crate::transactions::graph::components::components;

/// The most dependencies of a cycle that its sentence spells out.
const SHOWN_MAX: usize = 6;

#[derive(Debug, Clone, Copy)]
struct Edge {
    from: u32,
    to: u32,
    dependency: Dependency,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Dependency {
    Ww { first: MessageId, second: MessageId },
    Wr(MessageId),
    Realtime,
}

/// The first nodes are the steps.
struct Graph {
    /// Sorted by their source.
    edges: Vec<Edge>,
    /// Where the edges of each node begin, and at the end their number.
    starts: Vec<usize>,
}

pub(super) fn check(logs: &Logs<'_>, findings: &mut Findings<'_>) {
    use Phenomenon::{G0, G0Realtime, G1c, G1cRealtime};
    for (phenomenon, simpler) in [(G0, None), (G0Realtime, Some(G0)), (G1c, None), (G1cRealtime, Some(G1c))] {
        if !findings.is_illegal(phenomenon) || simpler.is_some_and(|simpler| findings.has(simpler)) {
            continue;
        }
        let has_realtime = simpler.is_some();
        let has_reads = matches!(phenomenon, G1c | G1cRealtime);
        let mut edges = if has_reads { wr_edges(logs) } else { Vec::new() };
        // Where sends are not isolated, a cycle through ww dependencies is legal.
        if findings.is_illegal(if has_realtime { G0Realtime } else { G0 }) {
            edges.extend(ww_edges(logs));
        }
        if has_realtime {
            edges.extend(realtime_edges(logs));
        }
        let is_required = |edge: &Edge| match edge.dependency {
            Dependency::Ww { .. } => !has_reads,
            Dependency::Wr(_) => true,
            Dependency::Realtime => false,
        };
        for cycle in Graph::new(2 * logs.steps.steps.len(), edges).cycles(logs, is_required) {
            let needs_realtime = cycle.iter().any(|edge| edge.dependency == Dependency::Realtime);
            let found = if needs_realtime { phenomenon } else { simpler.unwrap_or(phenomenon) };
            findings.add(found, || proof(logs, &cycle));
        }
    }
}

fn wr_edges(logs: &Logs<'_>) -> Vec<Edge> {
    let mut edges = Vec::new();
    for (reader, step) in logs.steps.iter().filter(|(id, _)| logs.commit_proof(*id).is_some()) {
        for entry in step.polled() {
            if let Some(sender) = committed_sender(logs, entry.message).filter(|sender| *sender != reader) {
                edges.push(Edge { from: sender.0, to: reader.0, dependency: Dependency::Wr(entry.message) });
            }
        }
    }
    edges
}

fn ww_edges(logs: &Logs<'_>) -> Vec<Edge> {
    let sent = || logs.contents().filter_map(|it| Some((it, committed_sender(logs, it.message)?)));
    let mut edges = Vec::new();
    for ((first, from), (second, to)) in sent().zip(sent().skip(1)) {
        if first.location.log == second.location.log && from != to {
            let dependency = Dependency::Ww { first: first.message, second: second.message };
            edges.push(Edge { from: from.0, to: to.0, dependency });
        }
    }
    edges
}

fn realtime_edges(logs: &Logs<'_>) -> Vec<Edge> {
    let steps = logs.steps;
    let edge = |from, to| Edge { from, to, dependency: Dependency::Realtime };
    let count = u32::try_from(steps.steps.len()).expect("a history has fewer operations");
    let completion = |step: StepId| count + step.0;
    let mut completed: Vec<StepId> =
        steps.iter().filter(|(_, step)| step.is_ok()).map(|(id, _)| id).collect();
    completed.sort_by_key(|id| steps[*id].operation.order.ret);
    let mut edges: Vec<Edge> = completed.iter().map(|id| edge(id.0, completion(*id))).collect();
    edges.extend(completed.windows(2).map(|pair| edge(completion(pair[0]), completion(pair[1]))));
    for (id, _) in steps.iter().filter(|(id, _)| logs.commit_proof(*id).is_some()) {
        let earlier = &completed[..completed.partition_point(|other| steps.precedes(*other, id))];
        edges.extend(earlier.last().map(|latest| edge(completion(*latest), id.0)));
    }
    edges
}

fn committed_sender(logs: &Logs<'_>, message: MessageId) -> Option<StepId> {
    logs.sender(message).filter(|sender| logs.commit_proof(*sender).is_some())
}

impl Graph {
    fn new(nodes: usize, mut edges: Vec<Edge>) -> Self {
        edges.sort_unstable_by_key(|edge| (edge.from, edge.to));
        let starts = (0..=nodes).map(|node| edges.partition_point(|edge| (edge.from as usize) < node));
        Self { starts: starts.collect(), edges }
    }

    fn edges_from(&self, node: u32) -> &[Edge] {
        &self.edges[self.starts[node as usize]..self.starts[node as usize + 1]]
    }

    /// For each component that has a required edge, the shortest cycle through one of them. The earliest cycle comes first.
    fn cycles(&self, logs: &Logs<'_>, is_required: impl Fn(&Edge) -> bool) -> Vec<Vec<Edge>> {
        let successors = |node, all: &mut Vec<u32>| all.extend(self.edges_from(node).iter().map(|it| it.to));
        let found = components(self.starts.len() - 1, successors);
        let mut cycles = Vec::new();
        for members in &found.members {
            let is_inside = |node: u32| found.of[node as usize] == found.of[members[0] as usize];
            let edges = members.iter().flat_map(|member| self.edges_from(*member));
            let candidates = edges.filter(|edge| is_required(edge) && is_inside(edge.to));
            // An edge against real time is the likely cause, and is on a short cycle.
            let rank = |edge: &&Edge| {
                (!logs.steps.precedes(StepId(edge.to), StepId(edge.from)), edge.from.max(edge.to))
            };
            if let Some(first) = candidates.min_by_key(rank) {
                cycles.push((first.from.max(first.to), self.cycle_through(*first, logs, is_inside)));
            }
        }
        cycles.shared_sort_by_key(|(latest, _)| *latest);
        cycles.into_iter().map(|(_, cycle)| cycle).collect()
    }

    /// The cycle through `first` with the fewest operations, by a 0-1 breadth-first search. It has no nodes of real time.
    fn cycle_through(&self, first: Edge, logs: &Logs<'_>, is_inside: impl Fn(u32) -> bool) -> Vec<Edge> {
        let is_step = |node: u32| (node as usize) < logs.steps.steps.len();
        let mut reached_by: BTreeMap<u32, Edge> = BTreeMap::from([(first.to, first)]);
        let mut queue = VecDeque::from([first.to]);
        while !reached_by.contains_key(&first.from) {
            let node = queue.pop_front().expect("a component is strongly connected");
            for edge in self.edges_from(node) {
                if !is_inside(edge.to) || reached_by.contains_key(&edge.to) {
                    continue;
                }
                // An edge from a node of real time continues the edge that entered the chain.
                let from = if is_step(node) { node } else { reached_by[&node].from };
                reached_by.insert(edge.to, Edge { from, ..*edge });
                if is_step(edge.to) { queue.push_back(edge.to) } else { queue.push_front(edge.to) }
            }
        }
        let mut cycle = Vec::new();
        let mut node = first.from;
        while node != first.to {
            cycle.push(reached_by[&node]);
            node = reached_by[&node].from;
        }
        cycle.push(first);
        cycle.reverse();
        cycle
    }
}

fn proof(logs: &Logs<'_>, cycle: &[Edge]) -> Proof {
    let steps = logs.steps;
    let clause = |edge: &Edge| {
        let from = steps.describe(StepId(edge.from));
        let to = steps.describe(StepId(edge.to));
        match edge.dependency {
            Dependency::Ww { first, second } => format!(
                "{} of {from} precedes {} of {to} in {}",
                steps.message(first),
                steps.message(second),
                steps.log(steps[first].log)
            ),
            Dependency::Wr(message) => format!(
                "{from} sent {} to {}, which {to} returned",
                steps.message(message),
                steps.log(steps[message].log)
            ),
            Dependency::Realtime => format!("{from} ended before {to} began"),
        }
    };
    let mut clauses: Vec<String> = cycle.iter().take(SHOWN_MAX).map(clause).collect();
    if SHOWN_MAX < cycle.len() {
        clauses.push(format!("the cycle closes after {} dependencies in all", cycle.len()));
    }
    Proof {
        log: None,
        steps: cycle.iter().map(|edge| StepId(edge.from)).collect(),
        sentence: clauses.join(", and "),
    }
}
