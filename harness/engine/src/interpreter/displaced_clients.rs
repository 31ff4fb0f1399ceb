//! Brings clients back to the nodes that they have left.
//!
//! A client moves to the next node after a refused connection or a timeout. After a few faults all clients would be on the same node, and
//! nobody would ask the other side of a partition. A client returns as a new process, because a process that changed its node could see
//! older values than before, which sequential consistency forbids.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// How long a client stays away while no fault is active. A restarted node may need a moment to listen.
const AWAY_WITHOUT_FAULTS: Duration = Duration::from_millis(250);

/// How long it stays away otherwise. Each attempt to return may cost it a timeout.
const AWAY_UNDER_FAULTS: Duration = Duration::from_secs(2);

/// The clients that are not at their node, by client index.
#[derive(Debug, Default)]
pub(crate) struct DisplacedClients {
    moved_at: BTreeMap<u64, Duration>,
    /// Those whose node may be another one now, because the members have changed.
    recalled: BTreeSet<u64>,
}

impl DisplacedClients {
    pub(crate) fn note_move(&mut self, client_index: u64, now: Duration) {
        self.moved_at.insert(client_index, now);
    }

    /// Lets each of so many `clients` return before its next operation.
    pub(crate) fn recall_all(&mut self, clients: u64) {
        self.recalled = (0..clients).collect();
    }

    /// Whether the client at `client_index` returns now, when so many faults are active.
    pub(crate) fn returns(&mut self, client_index: u64, now: Duration, active_faults: usize) -> bool {
        let away = if active_faults == 0 { AWAY_WITHOUT_FAULTS } else { AWAY_UNDER_FAULTS };
        let is_recalled = self.recalled.remove(&client_index);
        let returns =
            is_recalled || self.moved_at.get(&client_index).is_some_and(|since| *since + away <= now);
        if returns {
            self.moved_at.remove(&client_index);
        }
        returns
    }
}
