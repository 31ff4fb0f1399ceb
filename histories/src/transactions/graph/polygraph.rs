//! Encodes writes of unknown order as a polygraph: known arcs, plus a choice between two sets of arcs for each pair of writes. A level holds
//! if some choice leaves the graph acyclic. Otherwise this module turns the solver's reason into cycles that people can read.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};

use crate::transactions::budget::Budget;
use crate::transactions::finding::{Dependency, Finding, Proof, Step};
use crate::transactions::graph::adjacency::{Adjacency, Arc};
use crate::transactions::graph::components::components;
use crate::transactions::graph::cycle_class::{CycleClass, phenomenon};
use crate::transactions::graph::dependencies::EdgeKind;
use crate::transactions::graph::shortest_cycle::steps_of;
use crate::transactions::graph::solver::{Choice, Reason, Solution, solve};
use crate::transactions::graph::subgraph::{CyclicSubgraph, UnorderedWrites, Writer};
use crate::transactions::graph::topological::positions;
use crate::transactions::history::{Key, Version, id};
use crate::transactions::phenomenon::{Phenomenon, Reach};

/// With more pairs of unordered writes, the level stays undecided.
const PAIRS_MAX: usize = 400_000;

/// The search for the shortest cycle starts from at most this many nodes.
const STARTS_MAX: usize = 50;

/// Decides whether some version order leaves no cycle of this class.
pub(crate) fn decide(
    subgraph: &CyclicSubgraph,
    class: CycleClass,
    reach: Reach,
    budget: &Budget<'_>,
) -> Solution {
    let pairs_of = |same: &UnorderedWrites| same.writers.len() * same.writers.len().saturating_sub(1) / 2;
    let pair_count: usize = subgraph.unordered.iter().map(pairs_of).sum();
    let mut writers = subgraph.unordered.iter().flat_map(|same| &same.writers);
    let has_readers = writers.any(|writer| !writer.readers.is_empty());
    let node_count = node_count(subgraph, class);
    let arcs = known_arcs(subgraph, class, reach);
    // In a serial execution, writes that nobody read can follow any topological order.
    if pair_count == 0 || class == CycleClass::G2 && !has_readers {
        return positions(node_count, &arcs)
            .map_or_else(|| Solution::Cyclic(Reason::Arcs(arcs)), Solution::Acyclic);
    }
    // Each reader of a version has an arc to every other writer of its key, in the solver and again in the evidence.
    let rw_arcs_of = |same: &UnorderedWrites| {
        same.writers.len() * same.writers.iter().map(|writer| writer.readers.len()).sum::<usize>()
    };
    let rw_arcs = subgraph.unordered.iter().map(rw_arcs_of).sum();
    if PAIRS_MAX < pair_count || budget.allow::<[Arc; 8]>(rw_arcs).is_err() {
        return Solution::Undecided;
    }
    let ordered = |first, second| implied_arcs(subgraph, class, first, second);
    let choice = |(_, one, other)| Choice { arcs: [ordered(one, other), ordered(other, one)] };
    let choices: Vec<Choice> = pairs(subgraph).map(choice).collect();
    solve(node_count, &arcs, &choices, budget)
}

/// The evidence that every version order has a cycle of this class, if the solver finds that.
pub(crate) fn refute(
    subgraph: &CyclicSubgraph,
    class: CycleClass,
    reach: Reach,
    budget: &Budget<'_>,
) -> Option<Finding> {
    match decide(subgraph, class, reach, budget) {
        Solution::Cyclic(reason) => Some(finding(subgraph, class, reach, reason)),
        Solution::Acyclic(_) | Solution::Undecided => None,
    }
}

/// The evidence that every version order has a cycle of this class.
pub(crate) fn finding(subgraph: &CyclicSubgraph, class: CycleClass, reach: Reach, reason: Reason) -> Finding {
    let proof = proof(subgraph, class, reach, reason);
    let named = match &proof {
        Proof::Either([one, other]) if phenomenon(one) == phenomenon(other) => phenomenon(one),
        Proof::Either(cycles) if cycles.iter().all(|steps| has_at_most_one_rw(steps)) => Phenomenon::GSingle,
        Proof::Cycle(steps) => phenomenon(steps),
        _ => Phenomenon::GNonadjacent,
    };
    let phenomenon = match named {
        _ if class == CycleClass::G2 => Phenomenon::G2Item,
        Phenomenon::LostUpdate | Phenomenon::GSingle => named,
        _ => Phenomenon::GNonadjacent,
    };
    Finding { phenomenon, reach, proof }
}

fn has_at_most_one_rw(steps: &[Step]) -> bool {
    steps.iter().filter(|step| step.because.is_rw()).count() <= 1
}

/// To rule out adjacent rw edges, each node has a second copy, as in [`CyclicSubgraph::components`].
fn node_count(subgraph: &CyclicSubgraph, class: CycleClass) -> usize {
    if class == CycleClass::G2 { subgraph.len() } else { 2 * subgraph.len() }
}

/// All pairs of unordered writes, in the order of the solver's choices.
fn pairs(subgraph: &CyclicSubgraph) -> impl Iterator<Item = (Key, &Writer, &Writer)> {
    subgraph.unordered.iter().flat_map(|UnorderedWrites { key, writers }| {
        let pair = move |(position, one)| writers[position + 1..].iter().map(move |other| (*key, one, other));
        writers.iter().enumerate().flat_map(pair)
    })
}

/// The arcs that follow if `first` wrote before `second`: a ww edge, and an rw edge from each reader of `first`.
fn implied_arcs(subgraph: &CyclicSubgraph, class: CycleClass, first: &Writer, second: &Writer) -> Vec<Arc> {
    let mut arcs = encode(subgraph, class, Arc::new(first.node, second.node), Encoding::Plain);
    for reader in first.readers.iter().filter(|reader| **reader != second.node) {
        arcs.extend(encode(subgraph, class, Arc::new(*reader, second.node), Encoding::Rw));
    }
    arcs
}

fn known_arcs(subgraph: &CyclicSubgraph, class: CycleClass, reach: Reach) -> Vec<Arc> {
    let mut arcs = Vec::new();
    for from in 0..id(subgraph.len()) {
        for edge in subgraph.allowed(from, class, reach) {
            let encoding = match edge.kind {
                _ if edge.is_rw() => Encoding::Rw,
                EdgeKind::Auxiliary => Encoding::Auxiliary,
                _ => Encoding::Plain,
            };
            arcs.extend(encode(subgraph, class, Arc::new(from, edge.to), encoding));
        }
    }
    arcs
}

/// How an edge connects the two copies of its ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Encoding {
    Plain,
    Rw,
    Auxiliary,
}

/// The arcs that stand for one edge.
fn encode(subgraph: &CyclicSubgraph, class: CycleClass, arc: Arc, encoding: Encoding) -> Vec<Arc> {
    let count = id(subgraph.len());
    match encoding {
        _ if class == CycleClass::G2 => vec![arc],
        Encoding::Plain => vec![arc, Arc::new(arc.from + count, arc.to)],
        Encoding::Rw => vec![Arc::new(arc.from, arc.to + count)],
        Encoding::Auxiliary => vec![arc, Arc::new(arc.from + count, arc.to + count)],
    }
}

fn proof(subgraph: &CyclicSubgraph, class: CycleClass, reach: Reach, reason: Reason) -> Proof {
    let no_order = || Proof::NoOrder((0..id(subgraph.len())).filter_map(|node| subgraph.txn(node)).collect());
    match reason {
        Reason::Guesses => no_order(),
        Reason::Arcs(arcs) => {
            Conflict::new(subgraph, class, reach, &arcs).any_cycle().map_or_else(no_order, Proof::Cycle)
        }
        Reason::Choice(number, arcs) => {
            let conflict = Conflict::new(subgraph, class, reach, &arcs);
            let (key, one, other) = pairs(subgraph).nth(number).expect("each choice stands for a pair");
            match (conflict.cycle_if(key, one, other), conflict.cycle_if(key, other, one)) {
                (Some(one), Some(other)) => Proof::Either([one, other]),
                _ => no_order(),
            }
        }
    }
}

/// The dependency behind each arc that a choice can add. Where an arc is both ww and rw, rw is easier to understand.
fn chosen_dependencies(subgraph: &CyclicSubgraph) -> BTreeMap<Arc, Dependency> {
    let mut chosen = BTreeMap::new();
    for (key, one, other) in pairs(subgraph) {
        for (first, second) in [(one, other), (other, one)] {
            let ww = Dependency::Overwritten(key, Version::INITIAL);
            chosen.entry(Arc::new(first.node, second.node)).or_insert(ww);
            for reader in first.readers.iter().filter(|reader| **reader != second.node) {
                chosen.insert(Arc::new(*reader, second.node), Dependency::Missed(key, Version::INITIAL));
            }
        }
    }
    chosen
}

/// The arcs with which the solver reached a contradiction.
struct Conflict<'a> {
    subgraph: &'a CyclicSubgraph,
    class: CycleClass,
    reach: Reach,
    arcs: Adjacency,
    chosen: BTreeMap<Arc, Dependency>,
}

impl<'a> Conflict<'a> {
    fn new(subgraph: &'a CyclicSubgraph, class: CycleClass, reach: Reach, arcs: &[Arc]) -> Self {
        let arcs = Adjacency::new(node_count(subgraph, class), arcs.iter().copied());
        Self { subgraph, class, reach, arcs, chosen: chosen_dependencies(subgraph) }
    }

    /// A cycle that exists if `first` wrote `key` before `second`.
    fn cycle_if(&self, key: Key, first: &Writer, second: &Writer) -> Option<Vec<Step>> {
        let implied = implied_arcs(self.subgraph, self.class, first, second);
        let nodes = implied.into_iter().find_map(|arc| self.cycle_through(arc))?;
        let mut steps = self.steps(&nodes);
        let starts_with_ww = nodes[0] == first.node && nodes[1] == second.node;
        steps[0].because = if starts_with_ww {
            Dependency::Overwritten(key, Version::INITIAL)
        } else {
            Dependency::Missed(key, Version::INITIAL)
        };
        Some(steps)
    }

    /// A short cycle in the smallest strongly connected component.
    fn any_cycle(&self) -> Option<Vec<Step>> {
        let node_count = node_count(self.subgraph, self.class);
        let found = components(node_count, |node, next| next.extend(self.arcs.successors(node)));
        let members = found.members.iter().min_by_key(|members| members.len())?;
        let starts = members.iter().take(STARTS_MAX);
        let arcs = starts.flat_map(|from| self.arcs.successors(*from).iter().map(|to| Arc::new(*from, *to)));
        let inside = arcs.filter(|arc| found.of[arc.from as usize] == found.of[arc.to as usize]);
        let shortest = inside.filter_map(|arc| self.cycle_through(arc)).min_by_key(Vec::len)?;
        Some(self.steps(&shortest))
    }

    /// The nodes of the shortest cycle that starts with `arc`. The first node is repeated at the end.
    fn cycle_through(&self, arc: Arc) -> Option<Vec<u32>> {
        let mut parents = BTreeMap::from([(arc.to, arc.to)]);
        let mut queue = VecDeque::from([arc.to]);
        while let Some(node) = queue.pop_front() {
            if node == arc.from {
                break;
            }
            for target in self.arcs.successors(node) {
                if let Entry::Vacant(entry) = parents.entry(*target) {
                    entry.insert(node);
                    queue.push_back(*target);
                }
            }
        }
        let mut node = arc.from;
        let mut nodes = vec![node];
        while node != arc.to {
            node = *parents.get(&node)?;
            nodes.push(node);
        }
        nodes.push(arc.from);
        Some(nodes.into_iter().rev().map(|node| node % id(self.subgraph.len())).collect())
    }

    /// The steps of a cycle through `nodes`, without the auxiliary ones.
    fn steps(&self, nodes: &[u32]) -> Vec<Step> {
        let arcs = nodes.windows(2).map(|pair| Arc::new(pair[0], pair[1]));
        let cycle: Vec<_> =
            arcs.filter_map(|arc| Some((self.subgraph.txn(arc.from)?, self.dependency(arc)))).collect();
        steps_of(&cycle)
    }

    fn dependency(&self, arc: Arc) -> Dependency {
        match self.subgraph.allowed(arc.from, self.class, self.reach).find(|edge| edge.to == arc.to) {
            Some(known) => known.kind.dependency(),
            None => self.chosen.get(&arc).copied().unwrap_or(Dependency::Time),
        }
    }
}
