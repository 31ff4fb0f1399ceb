//! Which transaction comes before which, and why. The edges are not stored: they follow from the order of the versions.
//!
//! Beside the transactions the graph has auxiliary nodes, so that the number of edges stays small: one for everything that was called from
//! some moment on, and two for each transaction in a tail, which stand for the earlier and the later ones there.

use crate::transactions::finding::Because;
use crate::transactions::history::{Access, Clock, History, Key, TxnId, Version, id};
use crate::transactions::order::{NONE, Order};

/// What a graph contains beside what transactions read and wrote.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Extent {
    pub(crate) sessions: bool,
    pub(crate) time: bool,
}

pub(crate) struct Graph<'a> {
    history: &'a History,
    order: &'a Order,
    /// The next transaction of each session.
    next: Vec<u32>,
    /// For each moment, the first transaction that was called later.
    called_after: Vec<u32>,
}

/// An edge, and what it means.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Edge {
    pub(crate) to: u32,
    pub(crate) kind: Kind,
}

/// What an edge means. One that leaves an auxiliary node continues the edge that led there.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Data(Because),
    Session,
    Time,
    Continued,
}

impl Edge {
    /// Whether its transaction missed a write.
    pub(crate) fn misses(&self) -> bool {
        self.is(Because::is_missed)
    }

    pub(crate) fn is(&self, kind: impl Fn(Because) -> bool) -> bool {
        matches!(self.kind, Kind::Data(because) if kind(because))
    }
}

impl<'a> Graph<'a> {
    pub(crate) fn new(history: &'a History, order: &'a Order) -> Self {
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

    /// The same graph with the order of time, if that is known.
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
        2 * self.history.len() + 2 * self.order.tails.len()
    }

    /// The transactions of each key whose writes nobody read.
    pub(crate) fn tails(&self) -> impl Iterator<Item = (Key, &[u32])> {
        let tail = |(from, to): &(u32, u32)| &self.order.tails[*from as usize..*to as usize];
        (0..).map(Key).zip(self.order.tail_of.iter().map(tail))
    }

    /// The transaction that a node stands for.
    pub(crate) fn txn(&self, node: u32) -> Option<TxnId> {
        ((node as usize) < self.history.len()).then_some(TxnId(node))
    }

    /// Calls `visit` for each edge that leaves `node`.
    pub(crate) fn each_edge(&self, node: u32, extent: Extent, visit: &mut impl FnMut(Edge)) {
        let txns = id(self.history.len());
        if node < txns {
            self.each_edge_of_txn(TxnId(node), extent, visit);
        } else if node < 2 * txns {
            let txn = node - txns;
            visit(Edge { to: txn, kind: Kind::Continued });
            if txn + 1 < txns {
                visit(Edge { to: node + 1, kind: Kind::Continued });
            }
        } else {
            self.each_edge_in_tail(node - 2 * txns, visit);
        }
    }

    fn each_edge_in_tail(&self, place: u32, visit: &mut impl FnMut(Edge)) {
        let (tails, first) = (id(self.order.tails.len()), 2 * id(self.history.len()));
        let continued = |to| Edge { to, kind: Kind::Continued };
        let (place, is_earlier) = if place < tails { (place, true) } else { (place - tails, false) };
        visit(continued(self.order.tails[place as usize]));
        let (from, to) = self.order.bounds_of_tail(place);
        if is_earlier && from < place {
            visit(continued(first + place - 1));
        }
        if !is_earlier && place + 1 < to {
            visit(continued(first + tails + place + 1));
        }
    }

    fn each_edge_of_txn(&self, txn: TxnId, extent: Extent, visit: &mut impl FnMut(Edge)) {
        for place in self.history.places(txn) {
            let slot = self.order.slots[place];
            if slot == NONE {
                continue;
            }
            match self.history.access(place) {
                Access::Append(key, version) | Access::Write(key, version) => {
                    for reader in self.order.readers_of(slot).iter().filter(|reader| **reader != txn.0) {
                        visit(Edge { to: *reader, kind: Kind::Data(Because::ReadFrom(key, version)) });
                    }
                    self.each_later_writer(txn, slot, |version| Because::Overwritten(key, version), visit);
                }
                Access::List(key, _) | Access::Read(key, _) => {
                    self.each_later_writer(txn, slot, |version| Because::Missed(key, version), visit);
                }
            }
        }
        let next = self.next[txn.0 as usize];
        if extent.sessions && next != NONE {
            visit(Edge { to: next, kind: Kind::Session });
        }
        if extent.time
            && let Some(first) = self.called_after.get(self.history.span(txn).end as usize)
        {
            visit(Edge { to: id(self.history.len()) + first, kind: Kind::Time });
        }
    }

    /// The writer of the version after `slot`, or all of the tail.
    fn each_later_writer(
        &self,
        txn: TxnId,
        slot: u32,
        because: impl Fn(Version) -> Because,
        visit: &mut impl FnMut(Edge),
    ) {
        if !self.order.lasts[slot as usize] {
            let next = slot as usize + 1;
            let writer = self.order.writers[next];
            if writer != NONE && writer != txn.0 {
                visit(Edge { to: writer, kind: Kind::Data(because(self.order.versions[next])) });
            }
            return;
        }
        let (tail, from) = (self.order.tail(slot), self.order.tail_from(slot));
        let (first, tails) = (2 * id(self.history.len()), id(self.order.tails.len()));
        let kind = Kind::Data(because(Version::INITIAL));
        // A transaction that is in the tail itself comes before the others there, not before itself.
        let (earlier, later) = match tail.binary_search(&txn.0) {
            Ok(place) => (id(place), id(place) + 1),
            Err(_) => (id(tail.len()), id(tail.len())),
        };
        if 0 < earlier {
            visit(Edge { to: first + from + earlier - 1, kind });
        }
        if later < id(tail.len()) {
            visit(Edge { to: first + tails + from + later, kind });
        }
    }
}
