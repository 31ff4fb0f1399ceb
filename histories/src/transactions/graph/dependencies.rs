//! Adya's direct serialization graph. The edges are not stored, but computed from the version order.
//!
//! Auxiliary nodes keep the number of edges linear. For real time, a chain has one node per transaction, which stands for all transactions
//! invoked from then on. For unobserved writes, two chains per key stand for the writers before and after a given one.

use std::ops::Range;

use crate::transactions::finding::Dependency;
use crate::transactions::history::{Access, Clock, History, Key, TxnId, Version, id};
use crate::transactions::version_order::{NONE, VersionOrder};

/// The edges that a graph has besides ww, wr and rw.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ExtraEdges {
    pub(crate) sessions: bool,
    pub(crate) time: bool,
}

pub(crate) struct DependencyGraph<'a> {
    history: &'a History,
    order: &'a VersionOrder,
    /// The next transaction of each session.
    next: Vec<u32>,
    /// For each point in time, the first transaction that was invoked after it.
    called_after: Vec<u32>,
}

/// An outgoing edge.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Edge {
    pub(crate) to: u32,
    pub(crate) kind: EdgeKind,
}

/// The type of an edge. An edge that leaves an auxiliary node continues the edge that led there.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum EdgeKind {
    Data(Dependency),
    Session,
    Time,
    Auxiliary,
}

impl EdgeKind {
    /// The dependency that an edge of this kind stands for when it leaves a transaction.
    pub(crate) const fn dependency(self) -> Dependency {
        match self {
            Self::Data(because) => because,
            Self::Session => Dependency::Session,
            Self::Time | Self::Auxiliary => Dependency::Time,
        }
    }
}

impl Edge {
    /// Whether it is an anti-dependency.
    pub(crate) fn is_rw(&self) -> bool {
        self.is(Dependency::is_rw)
    }

    pub(crate) fn is(&self, kind: impl Fn(Dependency) -> bool) -> bool {
        matches!(self.kind, EdgeKind::Data(because) if kind(because))
    }
}

impl<'a> DependencyGraph<'a> {
    pub(crate) fn new(history: &'a History, order: &'a VersionOrder) -> Self {
        let mut graph = Self { history, order, next: vec![NONE; history.len()], called_after: Vec::new() };
        let sessions =
            history.ids().map(|txn| history.session(txn)).max().map_or(0, |last| last as usize + 1);
        let mut last = vec![NONE; sessions];
        for txn in history.ids() {
            let before = std::mem::replace(&mut last[history.session(txn) as usize], txn.0);
            if before != NONE {
                graph.next[before as usize] = txn.0;
            }
        }
        graph
    }

    /// The same graph with real-time edges, if the history has times.
    pub(crate) fn with_time(mut self) -> Self {
        if self.history.clock() == Clock::Time {
            self.index_calls();
        }
        self
    }

    fn index_calls(&mut self) {
        let calls = || self.history.ids().map(|txn| self.history.span(txn).call);
        let mut moment = 0;
        let mut after = Vec::with_capacity(2 * self.history.len() + 1);
        for (txn, call) in (0..).zip(calls()) {
            while moment < call {
                after.push(txn);
                moment += 1;
            }
        }
        self.called_after = after;
    }

    /// Number of transactions and auxiliary nodes.
    pub(crate) fn node_count(&self) -> usize {
        2 * self.history.len() + 2 * self.order.unobserved.len()
    }

    /// The unobserved writers of each key.
    pub(crate) fn unobserved(&self) -> impl Iterator<Item = (Key, &[u32])> {
        let writers = |range: &Range<u32>| &self.order.unobserved[range.start as usize..range.end as usize];
        (0..).map(Key).zip(self.order.unobserved_ranges.iter().map(writers))
    }

    /// The transaction that a node stands for.
    pub(crate) fn txn(&self, node: u32) -> Option<TxnId> {
        ((node as usize) < self.history.len()).then_some(TxnId(node))
    }

    /// Calls `visit` for each edge that leaves `node`.
    pub(crate) fn each_edge(&self, node: u32, extra_edges: ExtraEdges, visit: &mut impl FnMut(Edge)) {
        let txns = id(self.history.len());
        if node < txns {
            self.each_edge_of_txn(TxnId(node), extra_edges, visit);
        } else if node < 2 * txns {
            let txn = node - txns;
            visit(Edge { to: txn, kind: EdgeKind::Auxiliary });
            if txn + 1 < txns {
                visit(Edge { to: node + 1, kind: EdgeKind::Auxiliary });
            }
        } else {
            self.each_edge_of_chain(node - 2 * txns, visit);
        }
    }

    fn each_edge_of_chain(&self, position: u32, visit: &mut impl FnMut(Edge)) {
        let unobserved = id(self.order.unobserved.len());
        let first = 2 * id(self.history.len());
        let auxiliary = |to| Edge { to, kind: EdgeKind::Auxiliary };
        let (position, is_earlier) =
            if position < unobserved { (position, true) } else { (position - unobserved, false) };
        visit(auxiliary(self.order.unobserved[position as usize]));
        let range = self.order.unobserved_range_at(position);
        if is_earlier && range.start < position {
            visit(auxiliary(first + position - 1));
        }
        if !is_earlier && position + 1 < range.end {
            visit(auxiliary(first + unobserved + position + 1));
        }
    }

    fn each_edge_of_txn(&self, txn: TxnId, extra_edges: ExtraEdges, visit: &mut impl FnMut(Edge)) {
        for position in self.history.positions(txn) {
            let slot = self.order.slots[position];
            if slot == NONE {
                continue;
            }
            match self.history.access(position) {
                Access::Append(key, version) | Access::Write(key, version) => {
                    for reader in self.order.readers_of(slot).iter().filter(|reader| **reader != txn.0) {
                        visit(Edge { to: *reader, kind: EdgeKind::Data(Dependency::ReadFrom(key, version)) });
                    }
                    self.each_later_writer(txn, slot, |version| Dependency::Overwritten(key, version), visit);
                }
                Access::List(key, _) | Access::Read(key, _) => {
                    self.each_later_writer(txn, slot, |version| Dependency::Missed(key, version), visit);
                }
            }
        }
        let next = self.next[txn.0 as usize];
        if extra_edges.sessions && next != NONE {
            visit(Edge { to: next, kind: EdgeKind::Session });
        }
        if extra_edges.time
            && let Some(first) = self.called_after.get(self.history.span(txn).end as usize)
        {
            visit(Edge { to: id(self.history.len()) + first, kind: EdgeKind::Time });
        }
    }

    /// Visits the writer of the version after `slot`, or after the last slot all unobserved writers.
    fn each_later_writer(
        &self,
        txn: TxnId,
        slot: u32,
        because: impl Fn(Version) -> Dependency,
        visit: &mut impl FnMut(Edge),
    ) {
        if !self.order.lasts[slot as usize] {
            let next = slot as usize + 1;
            let writer = self.order.writers[next];
            if writer != NONE && writer != txn.0 {
                visit(Edge { to: writer, kind: EdgeKind::Data(because(self.order.versions[next])) });
            }
            return;
        }
        let writers = self.order.unobserved_after(slot);
        let from = self.order.unobserved_start(slot);
        let first = 2 * id(self.history.len());
        let unobserved = id(self.order.unobserved.len());
        let kind = EdgeKind::Data(because(Version::INITIAL));
        // An unobserved writer gets edges to the others, but not to itself.
        let (earlier, later) = match writers.binary_search(&txn.0) {
            Ok(position) => (id(position), id(position) + 1),
            Err(_) => (id(writers.len()), id(writers.len())),
        };
        if 0 < earlier {
            visit(Edge { to: first + from + earlier - 1, kind });
        }
        if later < id(writers.len()) {
            visit(Edge { to: first + unobserved + from + later, kind });
        }
    }
}
