//! The fast path: finds a strictly serializable order in one depth-first search. A correct history nearly always has one, and then no cycle
//! search is needed.

use crate::transactions::graph::dependencies::{DependencyGraph, ExtraEdges};
use crate::transactions::graph::postorder::{Cyclic, Neighbours, Postorder};
use crate::transactions::history::{Clock, History};

/// All transactions in the reverse of an order that respects `graph` and real time. `None` if there is no such order.
///
/// Real-time edges stay implicit. The roots are taken in reverse order of invocation, and each is emitted after everything that depends on
/// it. If one of those dependents completed before the root was invoked, real time closes a cycle.
pub(super) fn reverse_order(graph: &DependencyGraph<'_>, history: &History) -> Option<Vec<u32>> {
    if history.clock() != Clock::Time {
        return None;
    }
    let extra_edges = ExtraEdges { sessions: true, time: false };
    let mut search = Postorder::new(graph.node_count());
    let mut order = Vec::with_capacity(history.len());
    for root in history.ids().rev() {
        let invoked = history.span(root).call;
        let enter = |node, successors: &mut Neighbours<'_>| {
            if graph.txn(node).is_some_and(|txn| history.span(txn).end < invoked) {
                return Err(Cyclic);
            }
            graph.each_edge(node, extra_edges, &mut |edge| successors.push(edge.to));
            Ok(())
        };
        search.visit(root.0, enter, |node| order.extend(graph.txn(node).map(|txn| txn.0))).ok()?;
    }
    Some(order)
}
