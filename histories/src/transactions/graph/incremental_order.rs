//! A topological order that is maintained while arcs are added and removed. A new arc moves only the nodes between its ends.
//!
//! After Marchetti-Spaccamela, Nanni and Rohnert, *Maintaining a topological order under edge insertions* (1996).

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};

use hashbrown::HashMap;
use hashbrown::hash_map::Entry;
use rustc_hash::FxBuildHasher;

use crate::transactions::graph::adjacency::{Adjacency, Arc};
use crate::transactions::graph::topological::positions_in;

/// An acyclic graph with a topological order.
pub(crate) struct IncrementalOrder {
    nodes: Vec<u32>,
    positions: Vec<u32>,
    /// The arcs that are never removed.
    fixed: Adjacency,
    added: HashMap<u32, Vec<Hop>, FxBuildHasher>,
    /// The number of nodes that it has visited or moved.
    pub(crate) steps: usize,
}

/// One end of an arc, and the label with which the arc was added.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Hop {
    pub(crate) node: u32,
    pub(crate) label: Option<usize>,
}

impl IncrementalOrder {
    /// `nodes` must be a topological order of `arcs`.
    pub(crate) fn new(nodes: Vec<u32>, arcs: &[Arc]) -> Self {
        let fixed = Adjacency::new(nodes.len(), arcs.iter().copied());
        Self { positions: positions_in(&nodes), nodes, fixed, added: HashMap::default(), steps: 0 }
    }

    pub(crate) fn at(&self, position: u32) -> Option<u32> {
        self.nodes.get(position as usize).copied()
    }

    pub(crate) fn position(&self, node: u32) -> u32 {
        self.positions[node as usize]
    }

    /// By how many positions an arc points backwards.
    pub(crate) fn backward_distance(&self, Arc { from, to }: Arc) -> u32 {
        self.position(from).saturating_sub(self.position(to))
    }

    /// The cycle that an arc would close. Of several, the one whose highest label is lowest.
    ///
    /// `leads_back` may identify nodes from which fixed arcs lead to the source of the arc. The cycle then omits that path.
    pub(crate) fn cycle(
        &mut self,
        Arc { from, to }: Arc,
        leads_back: impl Fn(u32) -> bool,
    ) -> Option<Vec<Hop>> {
        let reached = self.reached(to, from, leads_back);
        let before = |hop: &Hop| (hop.node != to).then(|| reached[&hop.node]);
        let last = reached.contains_key(&from).then_some(Hop { node: from, label: None })?;
        Some(std::iter::successors(Some(last), before).collect())
    }

    /// Adds an arc that closes no cycle. No node before its target moves.
    pub(crate) fn add(&mut self, Arc { from, to }: Arc, label: usize) {
        self.added.entry(from).or_default().push(Hop { node: to, label: Some(label) });
        let first = self.position(to);
        let last = self.position(from);
        if first < last {
            let reached = self.reached(to, from, |_| false);
            let between = &mut self.nodes[first as usize..=last as usize];
            let (moved, kept): (Vec<u32>, Vec<u32>) =
                between.iter().partition(|node| reached.contains_key(*node));
            between.copy_from_slice(&[kept, moved].concat());
            (first..).zip(&*between).for_each(|(position, node)| self.positions[*node as usize] = position);
            self.steps += between.len();
        }
    }

    pub(crate) fn remove(&mut self, from: u32, label: usize) {
        self.added.entry(from).or_default().retain(|hop| hop.label != Some(label));
    }

    /// Searches for a path from `start` to `goal`. Returns the predecessor of each node that it reached.
    fn reached(
        &mut self,
        start: u32,
        goal: u32,
        leads_there: impl Fn(u32) -> bool,
    ) -> HashMap<u32, Hop, FxBuildHasher> {
        let mut reached = HashMap::with_capacity_and_hasher(64, FxBuildHasher);
        // Added arcs are followed only when no fixed arc is left, lowest label first.
        let mut fixed = VecDeque::from([(None, start, start)]);
        let mut added = BinaryHeap::new();
        while let Some((label, before, node)) =
            fixed.pop_front().or_else(|| added.pop().map(|Reverse(arc)| arc))
        {
            self.steps += 1;
            let Entry::Vacant(entry) = reached.entry(node) else { continue };
            entry.insert(Hop { node: before, label });
            if node == goal {
                break;
            }
            if leads_there(node) {
                fixed.push_front((None, node, goal));
            }
            let is_new = |hop: &Hop| {
                self.position(hop.node) <= self.position(goal) && !reached.contains_key(&hop.node)
            };
            for Hop { node: next, label } in self.hops(node).filter(is_new) {
                if label.is_some() {
                    added.push(Reverse((label, node, next)))
                } else {
                    fixed.push_back((label, node, next))
                }
            }
        }
        reached
    }

    fn hops(&self, node: u32) -> impl Iterator<Item = Hop> {
        let fixed = self.fixed.successors(node);
        let added = self.added.get(&node).into_iter().flatten().copied();
        fixed.iter().map(|node| Hop { node: *node, label: None }).chain(added)
    }
}
