//! How far a search goes.

use crate::state_table::Spent;

/// The limits of a search. Lost and late messages need none: a lost one is one that never arrives.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bounds {
    /// How many timers of nodes may run out.
    pub timeouts: u32,
    /// How often nodes may die. They are started again at once: a node that stays down is one that does nothing more.
    pub crashes: u32,
    /// How many timers of clients may run out, after which they repeat their requests. If none may, messages between clients and nodes
    /// arrive at once: an operation that begins earlier or ends later is only easier to explain.
    pub resends: u32,
    /// How many messages may arrive once more, at any later time.
    pub copies: u32,
    /// How many states are examined.
    pub states: usize,
}

impl Bounds {
    /// Whether messages between clients and nodes arrive at once.
    pub(crate) const fn hurries_clients(&self) -> bool {
        self.resends == 0
    }

    pub(crate) const fn allow(&self, spent: Spent) -> bool {
        spent.timeouts <= self.timeouts && spent.restarts <= self.crashes && spent.resends <= self.resends
    }
}
