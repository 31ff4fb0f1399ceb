//! The neighbours that nodes are told before the first broadcast.

use replication::NodeId;
use serde::Deserialize;
use serde_json::{Value, json};

/// How nodes are arranged, in the order of their names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Topology {
    /// In a square, row by row.
    #[default]
    Grid,
    /// In one row.
    Line,
    /// Each node is the neighbour of all others.
    Total,
    /// In a tree whose nodes have two children, level by level.
    #[serde(alias = "tree")]
    Tree2,
    /// The same with three children.
    Tree3,
    /// The same with four children.
    Tree4,
}

impl Topology {
    /// The neighbours of each of `nodes`.
    pub(super) fn neighbours(self, nodes: &[NodeId]) -> Value {
        let of = |index: usize| {
            let is_near = |other: &usize| self.links(index.min(*other), index.max(*other), nodes.len());
            (0..nodes.len()).filter(is_near).map(|other| nodes[other].as_str()).collect::<Vec<&str>>()
        };
        (0..nodes.len()).map(|index| (nodes[index].to_string(), json!(of(index)))).collect()
    }

    /// Whether the nodes with the indexes `first` and `later` are neighbours, among so many `nodes`.
    fn links(self, first: usize, later: usize, nodes: usize) -> bool {
        let width = (nodes - 1).isqrt() + 1;
        let is_child = |children: usize| (later - 1) / children == first;
        first < later
            && match self {
                Self::Grid => later - first == width || (later - first == 1 && !later.is_multiple_of(width)),
                Self::Line => later - first == 1,
                Self::Total => true,
                Self::Tree2 => is_child(2),
                Self::Tree3 => is_child(3),
                Self::Tree4 => is_child(4),
            }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_have_the_neighbours_of_their_place() {
        let check = |topology: Topology, nodes: usize, expected: Value| {
            let nodes: Vec<NodeId> = (0..nodes).map(NodeId::replica).collect();
            assert_eq!(topology.neighbours(&nodes), expected, "{topology:?}");
        };
        let grid = json!({
            "n0": ["n1", "n3"], "n1": ["n0", "n2", "n4"], "n2": ["n1"], "n3": ["n0", "n4"], "n4": ["n1", "n3"]
        });
        check(Topology::Grid, 5, grid);
        check(Topology::Grid, 1, json!({"n0": []}));
        check(Topology::Line, 3, json!({"n0": ["n1"], "n1": ["n0", "n2"], "n2": ["n1"]}));
        check(Topology::Total, 3, json!({"n0": ["n1", "n2"], "n1": ["n0", "n2"], "n2": ["n0", "n1"]}));
        let tree = json!({"n0": ["n1", "n2"], "n1": ["n0", "n3"], "n2": ["n0"], "n3": ["n1"]});
        check(Topology::Tree2, 4, tree);
    }
}
