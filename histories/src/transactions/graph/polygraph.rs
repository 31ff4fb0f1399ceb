//! Writes to the same key whose order nobody knows. Each order has consequences for those who read one of them; some order has to be left.

use std::collections::{BTreeMap, VecDeque};

use crate::transactions::budget::Budget;
use crate::transactions::finding::{Dependency, Finding, Proof, Step};
use crate::transactions::graph::components::components;
use crate::transactions::graph::dependencies::EdgeKind;
use crate::transactions::graph::solver::{Arc, Choice, Reason, Solution, positions, solve};
use crate::transactions::graph::subgraph::{CycleClass, CyclicSubgraph, phenomenon};
use crate::transactions::history::{Key, TxnId, Version, id};
use crate::transactions::phenomenon::{Phenomenon, Reach};

/// More pairs of such writes are not tried.
const PAIRS_MAX: usize = 400_000;

/// Of so many transactions the shortest cycle is searched.
const STARTS_MAX: usize = 50;

/// Transactions that wrote the same key, in an unknown order.
#[derive(Debug, Clone)]
pub(crate) struct Unordered {
    pub(crate) key: Key,
    pub(crate) writers: Vec<Writer>,
}

/// A transaction that wrote a key, and those that read what it wrote, as nodes of a knot.
#[derive(Debug, Clone)]
pub(crate) struct Writer {
    pub(crate) node: u32,
    pub(crate) readers: Vec<u32>,
}

/// Whether some order of all writes leaves no cycle that breaks `class`.
pub(crate) fn decide(
    subgraph: &CyclicSubgraph,
    class: CycleClass,
    reach: Reach,
    budget: &Budget<'_>,
) -> Solution {
    let pairs_of = |same: &Unordered| same.writers.len() * same.writers.len().saturating_sub(1) / 2;
    let writers = subgraph.unordered.iter().flat_map(|same| &same.writers);
    let is_read = writers.clone().any(|writer| !writer.readers.is_empty());
    let nodes = if class == CycleClass::G2 { subgraph.len() } else { 2 * subgraph.len() };
    let arcs = arcs(subgraph, class, reach);
    match subgraph.unordered.iter().map(pairs_of).sum() {
        // What nobody read can be written in any order, if there is only one transaction at a time.
        count if count == 0 || class == CycleClass::G2 && !is_read => {
            positions(nodes, &arcs).map_or_else(|| Solution::Cyclic(Reason::Arcs(arcs)), Solution::Acyclic)
        }
        1..=PAIRS_MAX => {
            let order = |one, other| before(subgraph, class, one, other);
            let choice = |(_, one, other)| Choice { arcs: [order(one, other), order(other, one)] };
            let choices: Vec<Choice> = pairs(subgraph).map(choice).collect();
            solve(nodes, &arcs, &choices, budget)
        }
        _ => Solution::Undecided,
    }
}

/// All pairs, in the order of the choices.
pub(crate) fn pairs(subgraph: &CyclicSubgraph) -> impl Iterator<Item = (Key, &Writer, &Writer)> {
    subgraph.unordered.iter().flat_map(|Unordered { key, writers }| {
        let pair = move |(position, one)| writers[position + 1..].iter().map(move |other| (*key, one, other));
        writers.iter().enumerate().flat_map(pair)
    })
}

/// What follows if `one` wrote before `other`: who read from it missed the other write.
fn before(subgraph: &CyclicSubgraph, class: CycleClass, one: &Writer, other: &Writer) -> Vec<Arc> {
    let mut arcs = links(subgraph, class, one.node, other.node, Link::Plain);
    for reader in one.readers.iter().filter(|reader| **reader != other.node) {
        arcs.extend(links(subgraph, class, *reader, other.node, Link::Missed));
    }
    arcs
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Link {
    Plain,
    Missed,
    Auxiliary,
}

/// The arcs of an edge. If no two in a row may miss a write, each node is there twice: the second one was entered by missing a write.
fn links(subgraph: &CyclicSubgraph, class: CycleClass, from: u32, to: u32, link: Link) -> Vec<Arc> {
    let count = id(subgraph.len());
    match link {
        _ if class == CycleClass::G2 => vec![(from, to)],
        Link::Plain => vec![(from, to), (from + count, to)],
        Link::Missed => vec![(from, to + count)],
        Link::Auxiliary => vec![(from, to), (from + count, to + count)],
    }
}

fn arcs(subgraph: &CyclicSubgraph, class: CycleClass, reach: Reach) -> Vec<Arc> {
    let mut arcs = Vec::new();
    for from in 0..id(subgraph.len()) {
        for edge in subgraph.allowed(from, class, reach) {
            let link = match edge.kind {
                _ if edge.is_rw() => Link::Missed,
                EdgeKind::Auxiliary => Link::Auxiliary,
                _ => Link::Plain,
            };
            arcs.extend(links(subgraph, class, from, edge.to, link));
        }
    }
    arcs
}

/// A proof that no order of the writes keeps `class`.
pub(crate) fn finding(subgraph: &CyclicSubgraph, class: CycleClass, reach: Reach, reason: Reason) -> Finding {
    let proof = proof(subgraph, class, reach, reason);
    let named = match &proof {
        Proof::Either([one, other]) if phenomenon(one) == phenomenon(other) => phenomenon(one),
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

fn proof(subgraph: &CyclicSubgraph, class: CycleClass, reach: Reach, reason: Reason) -> Proof {
    let is_txn = |node: &&u32| (**node as usize) < subgraph.txns;
    let all = || Proof::NoOrder(subgraph.nodes.iter().filter(is_txn).map(|node| TxnId(*node)).collect());
    let why = |arcs| Reasons { subgraph, class, reach, arcs, guessed: guessed(subgraph) };
    match reason {
        Reason::Guesses => all(),
        Reason::Arcs(arcs) => why(arcs).any_cycle().map_or_else(all, Proof::Cycle),
        Reason::Choice(number, arcs) => {
            let why = why(arcs);
            let (key, one, other) = pairs(subgraph).nth(number).expect("the choice is that of a pair");
            match (why.cycle(key, one, other), why.cycle(key, other, one)) {
                (Some(one), Some(other)) => Proof::Either([one, other]),
                _ => all(),
            }
        }
    }
}

/// Why a transaction comes before another one, if the order of two writes says so. That it missed a write is easier to understand.
fn guessed(subgraph: &CyclicSubgraph) -> BTreeMap<Arc, Dependency> {
    let mut guessed = BTreeMap::new();
    for (key, one, other) in pairs(subgraph) {
        for (one, other) in [(one, other), (other, one)] {
            guessed.entry((one.node, other.node)).or_insert(Dependency::Overwritten(key, Version::INITIAL));
            for reader in one.readers.iter().filter(|reader| **reader != other.node) {
                guessed.insert((*reader, other.node), Dependency::Missed(key, Version::INITIAL));
            }
        }
    }
    guessed
}

/// The arcs that led to a contradiction, and what they mean.
struct Reasons<'a> {
    subgraph: &'a CyclicSubgraph,
    class: CycleClass,
    reach: Reach,
    arcs: Vec<Arc>,
    guessed: BTreeMap<Arc, Dependency>,
}

impl Reasons<'_> {
    /// A cycle that follows if `one` wrote `key` before `other`.
    fn cycle(&self, key: Key, one: &Writer, other: &Writer) -> Option<Vec<Step>> {
        before(self.subgraph, self.class, one, other).into_iter().find_map(|(from, to)| {
            let mut path = self.path(to, from)?;
            path.insert(0, from % id(self.subgraph.len()));
            let mut steps = self.steps(&path);
            let is_write = path[0] == one.node && path[1] == other.node;
            steps[0].because = if is_write {
                Dependency::Overwritten(key, Version::INITIAL)
            } else {
                Dependency::Missed(key, Version::INITIAL)
            };
            Some(steps)
        })
    }

    /// A short cycle of the arcs.
    fn any_cycle(&self) -> Option<Vec<Step>> {
        let count = self.arcs.iter().flat_map(|(from, to)| [*from, *to]).max()? as usize + 1;
        let mut next = vec![Vec::new(); count];
        self.arcs.iter().for_each(|(from, to)| next[*from as usize].push(*to));
        let found = components(count, |node, edges| edges.extend(&next[node as usize]));
        let members = found.members.iter().min_by_key(|members| members.len())?;
        let begins = members.iter().take(STARTS_MAX).flat_map(|from| {
            let inside =
                next[*from as usize].iter().filter(|to| found.of[**to as usize] == found.of[*from as usize]);
            inside.map(move |to| (*from, *to))
        });
        let cycles = begins.filter_map(|(from, to)| {
            let mut path = self.path(to, from)?;
            path.insert(0, from % id(self.subgraph.len()));
            Some(path)
        });
        cycles.min_by_key(Vec::len).map(|path| self.steps(&path))
    }

    /// The shortest way from one node to another.
    fn path(&self, from: u32, to: u32) -> Option<Vec<u32>> {
        let mut next: BTreeMap<u32, Vec<u32>> = BTreeMap::new();
        self.arcs.iter().for_each(|(from, to)| next.entry(*from).or_default().push(*to));
        let mut before = BTreeMap::from([(from, from)]);
        let mut queue = VecDeque::from([from]);
        while let Some(node) = queue.pop_front().filter(|node| *node != to) {
            for target in next.get(&node).into_iter().flatten() {
                if !before.contains_key(target) {
                    before.insert(*target, node);
                    queue.push_back(*target);
                }
            }
        }
        let mut path = vec![to];
        while path[path.len() - 1] != from {
            path.push(*before.get(&path[path.len() - 1])?);
        }
        path.reverse();
        Some(path.into_iter().map(|node| node % id(self.subgraph.len())).collect())
    }

    /// The steps of a cycle through these nodes, whose last one is the first again.
    fn steps(&self, path: &[u32]) -> Vec<Step> {
        let mut steps: Vec<Step> = Vec::new();
        for pair in path.windows(2) {
            let node = self.subgraph.nodes[pair[0] as usize];
            if self.subgraph.txns <= node as usize {
                continue;
            }
            if let Some(before) = steps.last_mut() {
                before.to = TxnId(node);
            }
            steps.push(Step { from: TxnId(node), to: TxnId(node), because: self.because(pair[0], pair[1]) });
        }
        if let Some(first) = steps.first().map(|step| step.from) {
            steps.last_mut().expect("there is a first one").to = first;
        }
        steps
    }

    fn because(&self, from: u32, to: u32) -> Dependency {
        let known = self.subgraph.allowed(from, self.class, self.reach).find(|edge| edge.to == to);
        match (known.map(|edge| edge.kind), self.guessed.get(&(from, to))) {
            (Some(EdgeKind::Data(because)), _) | (None, Some(&because)) => because,
            (Some(EdgeKind::Session), _) => Dependency::Session,
            (Some(EdgeKind::Time | EdgeKind::Auxiliary) | None, _) => Dependency::Time,
        }
    }
}
