//! Looks for an order of the transactions by one walk through time. In a correct history there nearly always is one, and nothing else needs to
//! be examined.

use crate::transactions::graph::dependencies::{DependencyGraph, ExtraEdges};
use crate::transactions::history::{Clock, History, TxnId};

/// How far a node is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    Unseen,
    Open,
    Done,
}

/// A node whose successors are being visited. Those that are left are in the common stack, above this place.
#[derive(Debug, Clone, Copy)]
struct Frame {
    node: u32,
    edges: usize,
}

/// All nodes that stand for transactions, the last first, in an order that keeps to `graph` and to time. `None` if there is no such order.
///
/// The walk goes backwards. Before it passes the call of a transaction, that has to be in the order, after everything that depends on it.
/// What had ended by then is too early for that.
pub(crate) fn reverse_order(graph: &DependencyGraph<'_>, history: &History) -> Option<Vec<u32>> {
    if history.clock() != Clock::Time {
        return None;
    }
    let extra_edges = ExtraEdges { sessions: true, time: false };
    let mut states = vec![State::Unseen; graph.node_count()];
    let mut order = Vec::with_capacity(history.len());
    let (mut frames, mut edges): (Vec<Frame>, Vec<u32>) = Default::default();
    for root in history.ids().rev() {
        let moment = history.span(root).call;
        let mut entered = (states[root.0 as usize] == State::Unseen).then_some(root.0);
        loop {
            if let Some(node) = entered.take() {
                if graph.txn(node).is_some_and(|txn: TxnId| history.span(txn).end < moment) {
                    return None;
                }
                states[node as usize] = State::Open;
                frames.push(Frame { node, edges: edges.len() });
                graph.each_edge(node, extra_edges, &mut |edge| {
                    if states[edge.to as usize] != State::Done {
                        edges.push(edge.to);
                    }
                });
            }
            let Some(&frame) = frames.last() else { break };
            if frame.edges < edges.len() {
                let next = edges.pop().expect("there are edges left");
                match states[next as usize] {
                    State::Unseen => entered = Some(next),
                    State::Open => return None,
                    State::Done => {}
                }
                continue;
            }
            frames.pop();
            states[frame.node as usize] = State::Done;
            order.extend(graph.txn(frame.node).map(|txn| txn.0));
        }
    }
    Some(order)
}
