//! The strongly connected components of a graph: every cycle lies within one of them. (After Tarjan, *Depth-first search and linear graph
//! algorithms*, 1972.)

use crate::transactions::history::id;
use crate::transactions::version_order::NONE;

/// The components with more than one node, and a topological order of all components.
#[derive(Debug, Default)]
pub(crate) struct Components {
    /// The component of each node; [`NONE`] for one that is alone.
    pub(crate) of: Vec<u32>,
    /// The nodes of each component.
    pub(crate) members: Vec<Vec<u32>>,
    /// All nodes in reverse topological order of their components.
    pub(crate) reverse_order: Vec<u32>,
}

/// A node whose successors are being visited.
#[derive(Debug, Clone, Copy)]
struct Frame {
    node: u32,
    /// Its preorder number, from 1.
    number: u32,
    /// Its position on Tarjan's stack.
    position: usize,
    /// Where its unvisited successors start on the shared stack.
    edges: usize,
}

const UNSEEN: u32 = 0;
const DONE: u32 = u32::MAX;

/// The components of the graph with `count` nodes. `successors` adds those of a node to a list.
pub(crate) fn components(count: usize, mut successors: impl FnMut(u32, &mut Vec<u32>)) -> Components {
    let mut found =
        Components { of: vec![NONE; count], members: Vec::new(), reverse_order: Vec::with_capacity(count) };
    // The lowlink of each node; `DONE` once its component is known.
    let mut low = vec![UNSEEN; count];
    let mut frames: Vec<Frame> = Vec::new();
    let mut open: Vec<u32> = Vec::new();
    let mut edges: Vec<u32> = Vec::new();
    let mut number = 0;
    for root in 0..id(count) {
        let mut entered = (low[root as usize] == UNSEEN).then_some(root);
        loop {
            if let Some(node) = entered.take() {
                number += 1;
                low[node as usize] = number;
                frames.push(Frame { node, number, position: open.len(), edges: edges.len() });
                open.push(node);
                successors(node, &mut edges);
            }
            let Some(&frame) = frames.last() else { break };
            let lowest = low[frame.node as usize];
            if frame.edges < edges.len() {
                let next = edges.pop().expect("there are edges left");
                match low[next as usize] {
                    UNSEEN => entered = Some(next),
                    other => low[frame.node as usize] = lowest.min(other),
                }
                continue;
            }
            frames.pop();
            if let Some(parent) = frames.last() {
                low[parent.node as usize] = low[parent.node as usize].min(lowest);
            }
            if lowest == frame.number {
                found.close(&mut open, frame.position, &mut low);
            }
        }
    }
    found
}

impl Components {
    /// The open nodes from `position` on are a component.
    fn close(&mut self, open: &mut Vec<u32>, position: usize, low: &mut [u32]) {
        let members = &open[position..];
        if 1 < members.len() {
            let number = id(self.members.len());
            members.iter().for_each(|member| self.of[*member as usize] = number);
            self.members.push(members.to_vec());
        }
        for member in open.drain(position..) {
            low[member as usize] = DONE;
            self.reverse_order.push(member);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cycles_are_components_and_the_others_are_in_order() {
        let edges: [&[u32]; 6] = [&[1], &[2], &[0, 3], &[4], &[], &[4]];
        let found = components(edges.len(), |node, next| next.extend(edges[node as usize]));
        assert_eq!(found.members.len(), 1);
        let mut members = found.members[0].clone();
        members.sort_unstable();
        assert_eq!(members, [0, 1, 2]);
        let position = |node: u32| found.reverse_order.iter().position(|other| *other == node);
        assert!(position(4) < position(3) && position(3) < position(2) && position(4) < position(5));
    }

    #[test]
    #[ignore = "long"]
    fn a_long_chain_takes_no_stack() {
        let found =
            components(1_000_000, |node, next| next.extend((node + 1 < 1_000_000).then_some(node + 1)));
        assert_eq!((found.members.len(), found.reverse_order[0]), (0, 999_999));
    }
}
