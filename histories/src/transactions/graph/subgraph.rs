//! The part of a graph in which all cycles are, and the cycles that tell which level is broken.

use std::collections::{BTreeMap, VecDeque};

use crate::transactions::budget::Budget;
use crate::transactions::finding::{Dependency, Finding, Proof, Step};
use crate::transactions::graph::components::{Components, components};
use crate::transactions::graph::dependencies::{DependencyGraph, Edge, EdgeKind, ExtraEdges};
use crate::transactions::graph::polygraph::{self, Unordered, Writer};
use crate::transactions::graph::shortest_cycle::Search;
use crate::transactions::graph::solver::Solution;
use crate::transactions::history::{TxnId, id};
use crate::transactions::phenomenon::{Phenomenon, Reach};
use crate::transactions::version_order::NONE;

/// So many edges are followed in the search for a short cycle of one kind, once there is one.
const STEPS_MAX: usize = 20_000_000;

/// The transactions and auxiliary nodes that are part of a cycle, with the edges between them.
pub(crate) struct CyclicSubgraph {
    /// The number of each node in the whole graph.
    pub(crate) nodes: Vec<u32>,
    pub(crate) txns: usize,
    edges: Vec<Edge>,
    edges_from: Vec<u32>,
    /// Transactions that wrote the same key, in an unknown order.
    pub(crate) unordered: Vec<Unordered>,
}

/// What the edges of a cycle may be.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CycleClass {
    /// Only writes that replaced others.
    G0,
    /// No write was missed.
    G1c,
    /// Exactly one write was missed.
    GSingle,
    /// No two in a row missed a write.
    GNonadjacent,
    G2,
}

impl CyclicSubgraph {
    /// All cycles of `graph` are in `components`.
    pub(crate) fn of(
        graph: &DependencyGraph<'_>,
        extra_edges: ExtraEdges,
        components: &Components,
        txns: usize,
    ) -> Self {
        let mut nodes: Vec<u32> = components.members.iter().flatten().copied().collect();
        nodes.sort_unstable();
        let mut subgraph =
            Self { txns, edges: Vec::new(), edges_from: vec![0], unordered: Vec::new(), nodes };
        for position in 0..subgraph.nodes.len() {
            let node = subgraph.nodes[position];
            let component = components.of[node as usize];
            let Self { nodes, edges, .. } = &mut subgraph;
            graph.each_edge(node, extra_edges, &mut |edge| {
                if components.of[edge.to as usize] == component {
                    let to = nodes.binary_search(&edge.to).expect("a member of a component is a node");
                    edges.push(Edge { to: id(to), ..edge });
                }
            });
            subgraph.edges_from.push(id(subgraph.edges.len()));
        }
        for (key, writers) in graph.unobserved() {
            let mut writers: Vec<(u32, u32)> =
                writers.iter().map(|txn| (components.of[*txn as usize], *txn)).collect();
            writers.sort_unstable();
            for same in writers
                .chunk_by(|one, other| one.0 == other.0)
                .filter(|same| 1 < same.len() && same[0].0 != NONE)
            {
                let position =
                    |(_, txn): &(u32, u32)| id(subgraph.nodes.binary_search(txn).expect("it is a member"));
                let writer = |member| Writer { node: position(member), readers: Vec::new() };
                subgraph.unordered.push(Unordered { key, writers: same.iter().map(writer).collect() });
            }
        }
        subgraph
    }

    /// A knot of these `nodes`, in their order, with these edges: from a node, to another one, and why. The first `txns` nodes of the whole
    /// graph are transactions.
    pub(crate) fn new(nodes: Vec<u32>, txns: usize, mut edges: Vec<(u32, Edge)>) -> Self {
        edges.sort_by_key(|(from, _)| *from);
        let mut edges_from = vec![0; nodes.len() + 1];
        edges.iter().for_each(|(from, _)| edges_from[*from as usize + 1] += 1);
        for node in 1..edges_from.len() {
            edges_from[node] += edges_from[node - 1];
        }
        let edges = edges.into_iter().map(|(_, edge)| edge).collect();
        Self { nodes, txns, edges, edges_from, unordered: Vec::new() }
    }

    /// The nodes of the whole graph that are in cycles of this kind.
    pub(crate) fn members_of_cycles(&self, class: CycleClass, reach: Reach) -> Vec<u32> {
        let members = self.components(class, reach).members;
        members.into_iter().flatten().map(|node| self.nodes[node as usize % self.len()]).collect()
    }

    /// The shortest cycle that a short search finds.
    pub(crate) fn any_cycle(&self) -> Option<Vec<Step>> {
        let components = self.components(CycleClass::G2, Reach::Time);
        self.cycle(CycleClass::G2, Reach::Time, &components, |_| true)
    }

    pub(crate) fn edges(&self, node: u32) -> &[Edge] {
        &self.edges[self.edges_from[node as usize] as usize..self.edges_from[node as usize + 1] as usize]
    }

    pub(crate) const fn edge_count(&self) -> usize {
        self.edges.len()
    }

    /// The nodes in an order in which no such edge runs forwards. `None` if they form a cycle.
    pub(crate) fn reverse_order(
        &self,
        class: CycleClass,
        reach: Reach,
        is_wanted: fn(EdgeKind) -> bool,
    ) -> Option<Vec<u32>> {
        let found = components(self.len(), |node, next| {
            next.extend(
                self.allowed(node, class, reach).filter(|edge| is_wanted(edge.kind)).map(|edge| edge.to),
            );
        });
        found.members.is_empty().then_some(found.reverse_order)
    }

    /// The steps of the shortest way between two nodes along such edges between transactions.
    pub(crate) fn path(&self, from: u32, to: u32, is_wanted: fn(EdgeKind) -> bool) -> Vec<Step> {
        let mut before: BTreeMap<u32, (u32, EdgeKind)> = BTreeMap::new();
        let mut queue = VecDeque::from([from]);
        while let Some(node) = queue.pop_front().filter(|node| *node != to) {
            for edge in self.edges(node).iter().filter(|edge| is_wanted(edge.kind)) {
                if edge.to != from && !before.contains_key(&edge.to) {
                    before.insert(edge.to, (node, edge.kind));
                    queue.push_back(edge.to);
                }
            }
        }
        let (mut steps, mut at) = (Vec::new(), to);
        while let Some((from, kind)) = before.get(&at).copied() {
            let because = if let EdgeKind::Data(because) = kind { because } else { Dependency::Session };
            let [from_txn, to_txn] = [from, at].map(|node| TxnId(self.nodes[node as usize]));
            steps.push(Step { from: from_txn, to: to_txn, because });
            at = from;
        }
        steps.reverse();
        steps
    }

    pub(crate) fn len(&self) -> usize {
        self.nodes.len()
    }

    /// The components that cycles with such edges form. If no two in a row may miss a write, each node is there twice: the second one was
    /// entered by missing a write.
    fn components(&self, class: CycleClass, reach: Reach) -> Components {
        let count = id(self.len());
        if class != CycleClass::GNonadjacent {
            return components(self.len(), |node, next| {
                next.extend(self.allowed(node, class, reach).map(|edge| edge.to));
            });
        }
        components(2 * self.len(), |node, next| {
            let follows_rw = count <= node;
            let edges = self.allowed(node % count, class, reach);
            next.extend(edges.filter(|edge| !(follows_rw && edge.is_rw())).map(|edge| {
                let stays = follows_rw && edge.kind == EdgeKind::Auxiliary;
                edge.to + if edge.is_rw() || stays { count } else { 0 }
            }));
        })
    }

    pub(crate) fn allowed(&self, node: u32, class: CycleClass, reach: Reach) -> impl Iterator<Item = &Edge> {
        self.edges(node).iter().filter(move |edge| allows(class, reach, edge.kind))
    }

    /// A short cycle that begins with an edge for which `begins` holds. `components` are those for this rule.
    fn cycle(
        &self,
        class: CycleClass,
        reach: Reach,
        components: &Components,
        begins: impl Fn(&Edge) -> bool,
    ) -> Option<Vec<Step>> {
        let mut search = Search::new(self, class, reach);
        let mut best: Option<Vec<Step>> = None;
        for from in 0..id(self.len()) {
            for start in self.allowed(from, class, reach).filter(|edge| begins(edge)) {
                let to = if class == CycleClass::GNonadjacent && start.is_rw() {
                    start.to + id(self.len())
                } else {
                    start.to
                };
                let component = components.of[from as usize];
                if component == NONE || components.of[to as usize] != component {
                    continue;
                }
                let longest = best.as_ref().map_or(usize::MAX, Vec::len);
                best = search.back_to(from, *start, longest).or(best);
                let is_short = best.as_ref().is_some_and(|best| best.len() == 2);
                if is_short || STEPS_MAX < search.steps {
                    return best;
                }
            }
        }
        best
    }
}

pub(crate) fn allows(class: CycleClass, reach: Reach, kind: EdgeKind) -> bool {
    match kind {
        EdgeKind::Data(
            Dependency::Overwritten(..) | Dependency::Earlier(..) | Dependency::Session | Dependency::Time,
        )
        | EdgeKind::Auxiliary => true,
        EdgeKind::Data(Dependency::ReadFrom(..)) => class != CycleClass::G0,
        EdgeKind::Data(Dependency::Missed(..)) => !matches!(class, CycleClass::G0 | CycleClass::G1c),
        EdgeKind::Session => Reach::Sessions <= reach,
        EdgeKind::Time => Reach::Time <= reach,
    }
}

impl CyclicSubgraph {
    /// One proof for each kind of cycle that is there, the weakest order first. Also returns what is undecided.
    pub(crate) fn findings(
        &self,
        reaches: &[Reach],
        budget: &Budget<'_>,
    ) -> (Vec<Finding>, Vec<(CycleClass, Reach)>) {
        let mut known: Vec<CycleClass> = Vec::new();
        let (mut findings, mut undecided) = (Vec::new(), Vec::new());
        for reach in reaches {
            for classes in [[CycleClass::G0, CycleClass::G1c], [CycleClass::GNonadjacent, CycleClass::G2]] {
                // With more edges, the same cycle is no news.
                let news = classes.iter().filter(|class| !known.iter().any(|known| implies(*known, **class)));
                if let Some((class, steps)) =
                    news.clone().find_map(|class| Some((*class, self.prove(*class, *reach)?)))
                {
                    known.push(class);
                    let phenomenon = phenomenon(&steps);
                    findings.push(Finding { phenomenon, reach: *reach, proof: Proof::Cycle(steps) });
                }
            }
            for class in [CycleClass::GNonadjacent, CycleClass::G2] {
                // A cycle in which nobody missed a write refutes every order of the writes, and has its own name.
                if known.iter().any(|known| implies(*known, class) || implies(*known, CycleClass::G1c)) {
                    continue;
                }
                match polygraph::decide(self, class, *reach, budget) {
                    Solution::Acyclic(_) => {}
                    Solution::Undecided => undecided.push((class, *reach)),
                    Solution::Cyclic(reason) => {
                        known.push(class);
                        findings.push(polygraph::finding(self, class, *reach, reason));
                    }
                }
            }
        }
        (findings, undecided)
    }

    /// A proof that this rule is broken, if that is certain without any guess.
    pub(crate) fn finding(&self, class: CycleClass, reach: Reach) -> Option<Finding> {
        let steps = self.prove(class, reach)?;
        Some(Finding { phenomenon: phenomenon(&steps), reach, proof: Proof::Cycle(steps) })
    }

    fn prove(&self, class: CycleClass, reach: Reach) -> Option<Vec<Step>> {
        let components = self.components(class, reach);
        if components.members.is_empty() {
            return None;
        }
        match class {
            CycleClass::G0 => self.cycle(class, reach, &components, |edge| edge.is(Dependency::is_ww)),
            CycleClass::G1c => self.cycle(class, reach, &components, |edge| edge.is(Dependency::is_wr)),
            CycleClass::GNonadjacent => {
                let some = self.cycle(class, reach, &components, Edge::is_rw)?;
                // A cycle in which a single transaction missed a write is easier to understand.
                let plain = self.components(CycleClass::G2, reach);
                self.cycle(CycleClass::GSingle, reach, &plain, Edge::is_rw).or(Some(some))
            }
            CycleClass::GSingle | CycleClass::G2 => self.cycle(class, reach, &components, Edge::is_rw),
        }
    }
}

/// The name of a cycle.
pub(crate) fn phenomenon(steps: &[Step]) -> Phenomenon {
    let missed = |step: &Step| step.because.is_rw();
    let pairs = || steps.iter().zip(steps.iter().cycle().skip(1));
    match steps.iter().filter(|step| missed(step)).count() {
        0 if steps.iter().any(|step| step.because.is_wr()) => Phenomenon::G1c,
        0 => Phenomenon::G0,
        1 if is_lost_update(steps) => Phenomenon::LostUpdate,
        1 => Phenomenon::GSingle,
        _ if pairs().any(|(one, other)| missed(one) && missed(other)) => Phenomenon::G2Item,
        _ => Phenomenon::GNonadjacent,
    }
}

/// Whether everything that breaks the first rule also breaks the second.
fn implies(class: CycleClass, other: CycleClass) -> bool {
    let rank = |class| match class {
        CycleClass::G0 => 0,
        CycleClass::G1c => 1,
        CycleClass::GSingle => 2,
        CycleClass::GNonadjacent => 3,
        CycleClass::G2 => 4,
    };
    rank(class) <= rank(other) && (rank(class) < 2) == (rank(other) < 2)
}

/// Whether two transactions replaced the same version of a key.
fn is_lost_update(steps: &[Step]) -> bool {
    let key = |misses: bool| {
        steps.iter().find_map(|step| match step.because {
            Dependency::Missed(key, _) if misses => Some(key),
            Dependency::Overwritten(key, _) if !misses => Some(key),
            _ => None,
        })
    };
    steps.len() == 2 && key(true).is_some() && key(true) == key(false)
}
