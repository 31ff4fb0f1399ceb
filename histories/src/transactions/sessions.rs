//! The transactions of each session, in their order.

use crate::transactions::history::{Clock, History, TxnId};
use crate::transactions::version_order::NONE;

pub(crate) struct Sessions {
    /// The one before each transaction in its session.
    before: Vec<u32>,
    /// The position of each transaction in its session, counted from 1.
    positions: Vec<u32>,
    /// All transactions, one session after the other, and where each session begins.
    txns: Vec<u32>,
    from: Vec<u32>,
}

impl Sessions {
    pub(crate) fn of(history: &History) -> Self {
        let mut last = vec![(NONE, 0); history.session_count()];
        let mut before = Vec::with_capacity(history.len());
        let mut positions = Vec::with_capacity(history.len());
        for txn in history.ids() {
            let last = &mut last[history.session(txn) as usize];
            before.push(last.0);
            positions.push(last.1 + 1);
            *last = (txn.0, last.1 + 1);
        }
        let mut from = vec![0; last.len() + 1];
        for (session, (_, count)) in last.iter().enumerate() {
            from[session + 1] = from[session] + count;
        }
        let mut txns = vec![0; history.len()];
        for (txn, position) in history.ids().zip(&positions) {
            txns[(from[history.session(txn) as usize] + position - 1) as usize] = txn.0;
        }
        Self { before, positions, txns, from }
    }

    pub(crate) const fn count(&self) -> usize {
        self.from.len() - 1
    }

    /// The transaction before this one; [`NONE`] for the first.
    pub(crate) fn before(&self, txn: TxnId) -> u32 {
        self.before[txn.0 as usize]
    }

    /// The position of a transaction in its session, counted from 1.
    pub(crate) fn position(&self, txn: TxnId) -> u32 {
        self.positions[txn.0 as usize]
    }

    /// The transaction at a position of a session.
    pub(crate) fn txn(&self, session: u32, position: u32) -> u32 {
        self.txns[(self.from[session as usize] + position - 1) as usize]
    }

    /// All transactions, one session after the other.
    pub(crate) fn txns(&self) -> impl Iterator<Item = TxnId> {
        self.txns.iter().map(|txn| TxnId(*txn))
    }

    /// All transactions in the order of their ends. If that is unknown, all sessions probably lasted as long as the history.
    pub(crate) fn likely_order(&self, history: &History) -> Vec<u32> {
        let mut order: Vec<(u64, u32)> =
            history.ids().map(|txn| (self.likely_time(history, txn), txn.0)).collect();
        order.sort_unstable();
        order.into_iter().map(|(_, txn)| txn).collect()
    }

    fn likely_time(&self, history: &History, txn: TxnId) -> u64 {
        let session = history.session(txn) as usize;
        let count = u64::from(self.from[session + 1] - self.from[session]);
        match history.clock() {
            Clock::Time => u64::from(history.span(txn).end),
            Clock::Sessions => (u64::from(self.position(txn)) << 32) / count,
        }
    }
}
