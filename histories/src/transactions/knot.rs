//! The part of a graph in which all cycles are, and the cycles that tell which level is broken.

use std::collections::{BTreeMap, VecDeque};

use crate::transactions::budget::Budget;
use crate::transactions::components::{Components, components};
use crate::transactions::finding::{Because, Finding, Proof, Step};
use crate::transactions::graph::{Edge, Extent, Graph, Kind};
use crate::transactions::history::{TxnId, id};
use crate::transactions::order::NONE;
use crate::transactions::orders::{self, Unordered, Writer};
use crate::transactions::phenomenon::{Phenomenon, Reach};
use crate::transactions::solver::Answer;
use crate::transactions::way_back::Search;

/// So many edges are followed in the search for a short cycle of one kind, once there is one.
const STEPS_MAX: usize = 20_000_000;

/// The transactions and auxiliary nodes that are part of a cycle, with the edges between them.
pub(crate) struct Knot {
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
pub(crate) enum Rule {
    /// Only writes that replaced others.
    Writes,
    /// No write was missed.
    Information,
    /// Exactly one write was missed.
    OneMissed,
    /// No two in a row missed a write.
    NoneAdjacent,
    Any,
}

impl Knot {
    /// All cycles of `graph` are in `components`.
    pub(crate) fn of(graph: &Graph<'_>, extent: Extent, components: &Components, txns: usize) -> Self {
        let mut nodes: Vec<u32> = components.members.iter().flatten().copied().collect();
        nodes.sort_unstable();
        let mut knot = Self { txns, edges: Vec::new(), edges_from: vec![0], unordered: Vec::new(), nodes };
        for place in 0..knot.nodes.len() {
            let node = knot.nodes[place];
            let component = components.of[node as usize];
            let Self { nodes, edges, .. } = &mut knot;
            graph.each_edge(node, extent, &mut |edge| {
                if components.of[edge.to as usize] == component {
                    let to = nodes.binary_search(&edge.to).expect("a member of a component is a node");
                    edges.push(Edge { to: id(to), ..edge });
                }
            });
            knot.edges_from.push(id(knot.edges.len()));
        }
        for (key, tail) in graph.tails() {
            let mut tail: Vec<(u32, u32)> =
                tail.iter().map(|txn| (components.of[*txn as usize], *txn)).collect();
            tail.sort_unstable();
            for same in tail
                .chunk_by(|one, other| one.0 == other.0)
                .filter(|same| 1 < same.len() && same[0].0 != NONE)
            {
                let place =
                    |(_, txn): &(u32, u32)| id(knot.nodes.binary_search(txn).expect("it is a member"));
                let writer = |member| Writer { node: place(member), readers: Vec::new() };
                knot.unordered.push(Unordered { key, writers: same.iter().map(writer).collect() });
            }
        }
        knot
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
    pub(crate) fn members_of_cycles(&self, rule: Rule, reach: Reach) -> Vec<u32> {
        let members = self.components(rule, reach).members;
        members.into_iter().flatten().map(|node| self.nodes[node as usize % self.len()]).collect()
    }

    /// The shortest cycle that a short search finds.
    pub(crate) fn any_cycle(&self) -> Option<Vec<Step>> {
        let components = self.components(Rule::Any, Reach::Time);
        self.cycle(Rule::Any, Reach::Time, &components, |_| true)
    }

    pub(crate) fn edges(&self, node: u32) -> &[Edge] {
        &self.edges[self.edges_from[node as usize] as usize..self.edges_from[node as usize + 1] as usize]
    }

    pub(crate) const fn edge_count(&self) -> usize {
        self.edges.len()
    }

    /// The nodes in an order in which no such edge runs forwards. `None` if they form a cycle.
    pub(crate) fn backwards(
        &self,
        rule: Rule,
        reach: Reach,
        is_wanted: fn(Kind) -> bool,
    ) -> Option<Vec<u32>> {
        let found = components(self.len(), |node, next| {
            next.extend(
                self.allowed(node, rule, reach).filter(|edge| is_wanted(edge.kind)).map(|edge| edge.to),
            );
        });
        found.members.is_empty().then_some(found.backwards)
    }

    /// The steps of the shortest way between two nodes along such edges between transactions.
    pub(crate) fn way(&self, from: u32, to: u32, is_wanted: fn(Kind) -> bool) -> Vec<Step> {
        let mut before: BTreeMap<u32, (u32, Kind)> = BTreeMap::new();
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
            let because = if let Kind::Data(because) = kind { because } else { Because::Session };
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
    fn components(&self, rule: Rule, reach: Reach) -> Components {
        let count = id(self.len());
        if rule != Rule::NoneAdjacent {
            return components(self.len(), |node, next| {
                next.extend(self.allowed(node, rule, reach).map(|edge| edge.to));
            });
        }
        components(2 * self.len(), |node, next| {
            let has_missed = count <= node;
            let edges = self.allowed(node % count, rule, reach);
            next.extend(edges.filter(|edge| !(has_missed && edge.misses())).map(|edge| {
                let stays = has_missed && edge.kind == Kind::Continued;
                edge.to + if edge.misses() || stays { count } else { 0 }
            }));
        })
    }

    pub(crate) fn allowed(&self, node: u32, rule: Rule, reach: Reach) -> impl Iterator<Item = &Edge> {
        self.edges(node).iter().filter(move |edge| allows(rule, reach, edge.kind))
    }

    /// A short cycle that begins with an edge for which `begins` holds. `components` are those for this rule.
    fn cycle(
        &self,
        rule: Rule,
        reach: Reach,
        components: &Components,
        begins: impl Fn(&Edge) -> bool,
    ) -> Option<Vec<Step>> {
        let mut search = Search::new(self, rule, reach);
        let mut best: Option<Vec<Step>> = None;
        for from in 0..id(self.len()) {
            for start in self.allowed(from, rule, reach).filter(|edge| begins(edge)) {
                let to = if rule == Rule::NoneAdjacent && start.misses() {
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

pub(crate) fn allows(rule: Rule, reach: Reach, kind: Kind) -> bool {
    match kind {
        Kind::Data(Because::Overwritten(..) | Because::Earlier(..) | Because::Session | Because::Time)
        | Kind::Continued => true,
        Kind::Data(Because::ReadFrom(..)) => rule != Rule::Writes,
        Kind::Data(Because::Missed(..)) => !matches!(rule, Rule::Writes | Rule::Information),
        Kind::Session => Reach::Sessions <= reach,
        Kind::Time => Reach::Time <= reach,
    }
}

impl Knot {
    /// One proof for each kind of cycle that is there, the weakest order first. Also returns what is undecided.
    pub(crate) fn findings(
        &self,
        reaches: &[Reach],
        budget: &Budget<'_>,
    ) -> (Vec<Finding>, Vec<(Rule, Reach)>) {
        let mut known: Vec<Rule> = Vec::new();
        let (mut findings, mut undecided) = (Vec::new(), Vec::new());
        for reach in reaches {
            for rules in [[Rule::Writes, Rule::Information], [Rule::NoneAdjacent, Rule::Any]] {
                // With more edges, the same cycle is no news.
                let news = rules.iter().filter(|rule| !known.iter().any(|known| implies(*known, **rule)));
                if let Some((rule, steps)) =
                    news.clone().find_map(|rule| Some((*rule, self.prove(*rule, *reach)?)))
                {
                    known.push(rule);
                    let phenomenon = phenomenon(&steps);
                    findings.push(Finding { phenomenon, reach: *reach, proof: Proof::Cycle(steps) });
                }
            }
            for rule in [Rule::NoneAdjacent, Rule::Any] {
                // A cycle in which nobody missed a write refutes every order of the writes, and has its own name.
                if known.iter().any(|known| implies(*known, rule) || implies(*known, Rule::Information)) {
                    continue;
                }
                match orders::decide(self, rule, *reach, budget) {
                    Answer::Possible(_) => {}
                    Answer::Undecided => undecided.push((rule, *reach)),
                    Answer::Impossible(reason) => {
                        known.push(rule);
                        findings.push(orders::finding(self, rule, *reach, reason));
                    }
                }
            }
        }
        (findings, undecided)
    }

    /// A proof that this rule is broken, if that is certain without any guess.
    pub(crate) fn finding(&self, rule: Rule, reach: Reach) -> Option<Finding> {
        let steps = self.prove(rule, reach)?;
        Some(Finding { phenomenon: phenomenon(&steps), reach, proof: Proof::Cycle(steps) })
    }

    fn prove(&self, rule: Rule, reach: Reach) -> Option<Vec<Step>> {
        let components = self.components(rule, reach);
        if components.members.is_empty() {
            return None;
        }
        match rule {
            Rule::Writes => self.cycle(rule, reach, &components, |edge| edge.is(Because::is_overwritten)),
            Rule::Information => self.cycle(rule, reach, &components, |edge| edge.is(Because::is_read_from)),
            Rule::NoneAdjacent => {
                let some = self.cycle(rule, reach, &components, Edge::misses)?;
                // A cycle in which a single transaction missed a write is easier to understand.
                let plain = self.components(Rule::Any, reach);
                self.cycle(Rule::OneMissed, reach, &plain, Edge::misses).or(Some(some))
            }
            Rule::OneMissed | Rule::Any => self.cycle(rule, reach, &components, Edge::misses),
        }
    }
}

/// The name of a cycle.
pub(crate) fn phenomenon(steps: &[Step]) -> Phenomenon {
    let missed = |step: &Step| step.because.is_missed();
    let pairs = || steps.iter().zip(steps.iter().cycle().skip(1));
    match steps.iter().filter(|step| missed(step)).count() {
        0 if steps.iter().any(|step| step.because.is_read_from()) => Phenomenon::G1c,
        0 => Phenomenon::G0,
        1 if is_lost_update(steps) => Phenomenon::LostUpdate,
        1 => Phenomenon::GSingle,
        _ if pairs().any(|(one, other)| missed(one) && missed(other)) => Phenomenon::G2Item,
        _ => Phenomenon::GNonadjacent,
    }
}

/// Whether everything that breaks the first rule also breaks the second.
fn implies(rule: Rule, other: Rule) -> bool {
    let rank = |rule| match rule {
        Rule::Writes => 0,
        Rule::Information => 1,
        Rule::OneMissed => 2,
        Rule::NoneAdjacent => 3,
        Rule::Any => 4,
    };
    rank(rule) <= rank(other) && (rank(rule) < 2) == (rank(other) < 2)
}

/// Whether two transactions replaced the same version of a key.
fn is_lost_update(steps: &[Step]) -> bool {
    let key = |misses: bool| {
        steps.iter().find_map(|step| match step.because {
            Because::Missed(key, _) if misses => Some(key),
            Because::Overwritten(key, _) if !misses => Some(key),
            _ => None,
        })
    };
    steps.len() == 2 && key(true).is_some() && key(true) == key(false)
}
