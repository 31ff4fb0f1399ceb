//! Arcs, and adjacency lists in compressed sparse row form.

/// A directed pair of nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Arc {
    pub(crate) from: u32,
    pub(crate) to: u32,
}

/// The successors of every node.
pub(crate) struct Adjacency {
    /// Where each node's part of `targets` starts.
    starts: Vec<usize>,
    targets: Vec<u32>,
}

impl Arc {
    pub(crate) const fn new(from: u32, to: u32) -> Self {
        Self { from, to }
    }

    pub(crate) const fn reversed(self) -> Self {
        Self { from: self.to, to: self.from }
    }
}

impl Adjacency {
    /// Groups `arcs` by source with a counting sort, which keeps their order.
    pub(crate) fn new(node_count: usize, arcs: impl ExactSizeIterator<Item = Arc> + Clone) -> Self {
        let mut starts = vec![0; node_count + 2];
        arcs.clone().for_each(|arc| starts[arc.from as usize + 2] += 1);
        for node in 2..starts.len() {
            starts[node] += starts[node - 1];
        }
        let mut targets = vec![0; arcs.len()];
        for arc in arcs {
            let next = &mut starts[arc.from as usize + 1];
            targets[*next] = arc.to;
            *next += 1;
        }
        Self { starts, targets }
    }

    #[inline]
    pub(crate) fn successors(&self, node: u32) -> &[u32] {
        &self.targets[self.starts[node as usize]..self.starts[node as usize + 1]]
    }
}
