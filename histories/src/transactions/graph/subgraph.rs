//! The nontrivial strongly connected components of a dependency graph, with explicit edges. Every cycle lies in this subgraph, which is
//! usually tiny, so all further searches run on it.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};

use crate::transactions::finding::{Dependency, Step};
use crate::transactions::graph::components::{Components, components};
use crate::transactions::graph::cycle_class::CycleClass;
use crate::transactions::graph::dependencies::{DependencyGraph, Edge, EdgeKind, ExtraEdges};
use crate::transactions::history::{Key, TxnId, Version, id};
use crate::transactions::phenomenon::Reach;
use crate::transactions::version_order::NONE;

/// The transactions and auxiliary nodes that lie on a cycle, renumbered from 0, with the edges between them.
pub(crate) struct CyclicSubgraph {
    /// Each node's number in the whole graph.
    pub(crate) nodes: Vec<u32>,
    /// The first this many nodes of the whole graph are transactions.
    pub(crate) txns: usize,
    edges: Vec<Edge>,
    /// Where each node's part of `edges` starts.
    edge_starts: Vec<u32>,
    pub(crate) unordered: Vec<UnorderedWrites>,
}

/// An edge together with its source.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SourcedEdge {
    from: u32,
    edge: Edge,
}

/// Transactions that wrote the same key in an unknown order.
#[derive(Debug, Clone)]
pub(crate) struct UnorderedWrites {
    pub(crate) key: Key,
    pub(crate) writers: Vec<Writer>,
}

/// A writer of a key and the readers of its version, as nodes of the subgraph.
#[derive(Debug, Clone)]
pub(crate) struct Writer {
    pub(crate) node: u32,
    pub(crate) readers: Vec<u32>,
}

impl SourcedEdge {
    pub(crate) const fn new(from: u32, to: u32, kind: EdgeKind) -> Self {
        Self { from, edge: Edge { to, kind } }
    }
}

impl CyclicSubgraph {
    /// The subgraph of `graph` that its `components` induce.
    pub(crate) fn of(
        graph: &DependencyGraph<'_>,
        extra_edges: ExtraEdges,
        components: &Components,
        txns: usize,
    ) -> Self {
        let mut nodes: Vec<u32> = components.members.iter().flatten().copied().collect();
        nodes.sort_unstable();
        let renumbered = |node: u32| id(nodes.binary_search(&node).expect("it is in a component"));
        let component = |node: u32| components.of[node as usize];

        let mut edges = Vec::new();
        let mut edge_starts = vec![0];
        for node in nodes.iter().copied() {
            let own = component(node);
            graph.each_edge(node, extra_edges, &mut |edge| {
                if component(edge.to) == own {
                    edges.push(Edge { to: renumbered(edge.to), ..edge });
                }
            });
            edge_starts.push(id(edges.len()));
        }

        let mut unordered = Vec::new();
        for (key, writers) in graph.unobserved() {
            let mut writers: Vec<u32> =
                writers.iter().copied().filter(|txn| component(*txn) != NONE).collect();
            writers.sort_unstable_by_key(|txn| (component(*txn), *txn));
            let groups = writers.chunk_by(|one, other| component(*one) == component(*other));
            for group in groups.filter(|group| 1 < group.len()) {
                let writer = |txn: &u32| Writer { node: renumbered(*txn), readers: Vec::new() };
                unordered.push(UnorderedWrites { key, writers: group.iter().map(writer).collect() });
            }
        }
        Self { nodes, txns, edges, edge_starts, unordered }
    }

    /// A subgraph with these `nodes` of the whole graph. The ends of `edges` are positions in `nodes`.
    pub(crate) fn new(nodes: Vec<u32>, txns: usize, mut edges: Vec<SourcedEdge>) -> Self {
        edges.sort_by_key(|edge| edge.from);
        let mut edge_starts = vec![0; nodes.len() + 1];
        edges.iter().for_each(|edge| edge_starts[edge.from as usize + 1] += 1);
        for node in 1..edge_starts.len() {
            edge_starts[node] += edge_starts[node - 1];
        }
        let edges = edges.into_iter().map(|sourced| sourced.edge).collect();
        Self { nodes, txns, edges, edge_starts, unordered: Vec::new() }
    }

    /// The subgraph of two unordered writers of a key that each read it without the write of the other, if there are two. It proves a lost
    /// update, however large this subgraph is.
    pub(crate) fn first_lost_update(&self) -> Option<Self> {
        self.unordered.iter().find_map(|&UnorderedWrites { key, ref writers }| {
            let is_rw_on_key = |edge: &Edge| edge.is_rw() && edge.kind.dependency().key() == Some(key);
            let mut readers =
                writers.iter().filter(|writer| self.edges(writer.node).iter().any(is_rw_on_key));
            let nodes = [readers.next()?, readers.next()?].map(|writer| self.nodes[writer.node as usize]);
            let rw = EdgeKind::Data(Dependency::Missed(key, Version::INITIAL));
            let mut pair = Self::new(
                nodes.into(),
                self.txns,
                vec![SourcedEdge::new(0, 1, rw), SourcedEdge::new(1, 0, rw)],
            );
            let writers = [0, 1].map(|node| Writer { node, readers: Vec::new() }).into();
            pair.unordered = vec![UnorderedWrites { key, writers }];
            Some(pair)
        })
    }

    pub(crate) fn len(&self) -> usize {
        self.nodes.len()
    }

    pub(crate) const fn edge_count(&self) -> usize {
        self.edges.len()
    }

    pub(crate) fn edges(&self, node: u32) -> &[Edge] {
        &self.edges[self.edge_starts[node as usize] as usize..self.edge_starts[node as usize + 1] as usize]
    }

    /// The edges of `node` that a cycle of this class may use.
    pub(crate) fn allowed(&self, node: u32, class: CycleClass, reach: Reach) -> impl Iterator<Item = &Edge> {
        self.edges(node).iter().filter(move |edge| class.allows(reach, edge.kind))
    }

    /// The transaction that `node` stands for, unless it is auxiliary.
    pub(crate) fn txn(&self, node: u32) -> Option<TxnId> {
        let node = self.nodes[node as usize];
        ((node as usize) < self.txns).then_some(TxnId(node))
    }

    /// The nodes of the whole graph that lie on a cycle of this class.
    pub(crate) fn members_of_cycles(&self, class: CycleClass, reach: Reach) -> Vec<u32> {
        let members = self.components(class, reach).members;
        members.into_iter().flatten().map(|node| self.nodes[node as usize % self.len()]).collect()
    }

    /// The strongly connected components under the edges that this class allows.
    ///
    /// To rule out adjacent rw edges, each node gets a second copy, numbered from [`Self::len`]. Only rw edges lead to these copies, and none
    /// leaves them.
    pub(crate) fn components(&self, class: CycleClass, reach: Reach) -> Components {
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
                let continues_rw = follows_rw && edge.kind == EdgeKind::Auxiliary;
                edge.to + if edge.is_rw() || continues_rw { count } else { 0 }
            }));
        })
    }

    /// The nodes in reverse topological order under the edges that this class allows. `None` if those form a cycle.
    pub(crate) fn reverse_order(&self, class: CycleClass, reach: Reach) -> Option<Vec<u32>> {
        let found = components(self.len(), |node, next| {
            next.extend(self.allowed(node, class, reach).map(|edge| edge.to));
        });
        found.members.is_empty().then_some(found.reverse_order)
    }

    /// A shortest path between two nodes, in a subgraph without auxiliary nodes.
    pub(crate) fn shortest_path(&self, from: u32, to: u32) -> Vec<Step> {
        let mut reached_by: BTreeMap<u32, SourcedEdge> = BTreeMap::new();
        let mut queue = VecDeque::from([from]);
        while let Some(node) = queue.pop_front() {
            if node == to {
                break;
            }
            for edge in self.edges(node).iter().filter(|edge| edge.to != from) {
                if let Entry::Vacant(entry) = reached_by.entry(edge.to) {
                    entry.insert(SourcedEdge { from: node, edge: *edge });
                    queue.push_back(edge.to);
                }
            }
        }
        let txn = |node: u32| TxnId(self.nodes[node as usize]);
        let mut steps = Vec::new();
        let mut node = to;
        while let Some(SourcedEdge { from, edge }) = reached_by.get(&node).copied() {
            let because = if let EdgeKind::Data(because) = edge.kind { because } else { Dependency::Session };
            steps.push(Step { from: txn(from), to: txn(node), because });
            node = from;
        }
        steps.reverse();
        steps
    }
}
