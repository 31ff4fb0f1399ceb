//! Decides when a client leaves a node that refuses it, and when it returns to its own node.
//!
//! A client moves to another node after a refused connection, a timeout or a refusal such as "not the leader".
//! After a few faults all clients would be on the same node, and nobody would ask the other side of a
//! partition. So they return. A client moves and returns as a new process, because a process that changed its
//! node could see older values than before, which sequential consistency forbids.
//!
//! A follower refuses even without faults, so most of its clients back off: they return after 0, 8, 16 and
//! then 32 operations that another node has served. One client in six always returns, to catch stale answers.

use std::collections::BTreeMap;
use std::time::Duration;

use histories::Function;

/// How long a client stays away while no fault is active. A restarted node may need a moment to listen.
const AWAY_WITHOUT_FAULTS: Duration = Duration::from_millis(250);

/// How long it stays away otherwise. Each attempt to return may cost it a timeout.
const AWAY_UNDER_FAULTS: Duration = Duration::from_secs(2);

/// The operations that a client must be served before it returns, by the number of times its node has refused it.
const BACKOFF: [u32; 5] = [0, 0, 8, 16, 32];

/// The index of the first client that never backs off, which only reads, and the distance to the next one.
const FIRST_PERSISTENT: u64 = 2;
const PERSISTENT_ONE_IN: u64 = 6;

/// An operation that can fail at any node, such as a transaction, must fail 3 times in a row to move its client.
const AMBIGUOUS_FAILURES_MAX: u32 = 3;

/// Where the clients are, by client index.
#[derive(Debug, Default)]
pub(crate) struct DisplacedClients(BTreeMap<u64, Client>);

#[derive(Debug, Default)]
struct Client {
    /// `None` while the client is at its own node.
    away: Option<Away>,
    /// Whether its own node may be another one now, because the members have changed.
    is_recalled: bool,
    /// How often in a row its own node has refused it while no fault was active.
    refusals: usize,
    failures_in_a_row: u32,
}

#[derive(Debug)]
struct Away {
    /// When the client has last moved.
    since: Duration,
    served: u32,
}

impl DisplacedClients {
    pub(crate) fn note_move(&mut self, client_index: u64, now: Duration) {
        let client = self.client(client_index);
        client.failures_in_a_row = 0;
        client.away.get_or_insert(Away { since: now, served: 0 }).since = now;
    }

    /// Notes that a node without faults has not served the client. This comes before [`Self::note_move`].
    pub(crate) fn note_refusal(&mut self, client_index: u64) {
        let client = self.client(client_index);
        if client.away.is_none() && client_index % PERSISTENT_ONE_IN != FIRST_PERSISTENT {
            client.refusals = (client.refusals + 1).min(BACKOFF.len() - 1);
        }
    }

    pub(crate) fn note_success(&mut self, client_index: u64) {
        let client = self.client(client_index);
        client.failures_in_a_row = 0;
        match &mut client.away {
            Some(away) => away.served += 1,
            None => client.refusals = 0,
        }
    }

    /// Notes that a node has answered that `f` failed. Returns whether the client should try another node.
    pub(crate) fn note_failure(&mut self, client_index: u64, f: Function) -> bool {
        let client = self.client(client_index);
        client.failures_in_a_row += 1;
        !can_fail_anywhere(f) || client.failures_in_a_row >= AMBIGUOUS_FAILURES_MAX
    }

    /// Lets each of so many `clients` return before its next operation.
    pub(crate) fn recall_all(&mut self, clients: u64) {
        (0..clients).for_each(|client_index| self.client(client_index).is_recalled = true);
    }

    /// Whether the client at `client_index` returns now, when so many faults are active.
    pub(crate) fn returns(&mut self, client_index: u64, now: Duration, active_faults: usize) -> bool {
        let time = if active_faults == 0 { AWAY_WITHOUT_FAULTS } else { AWAY_UNDER_FAULTS };
        let client = self.client(client_index);
        let backoff = BACKOFF[client.refusals];
        let is_due =
            client.away.as_ref().is_some_and(|away| now >= away.since + time && away.served >= backoff);
        let returns = std::mem::take(&mut client.is_recalled) || is_due;
        if returns {
            client.away = None;
        }
        returns
    }

    fn client(&mut self, client_index: u64) -> &mut Client {
        self.0.entry(client_index).or_default()
    }
}

/// Whether the leader of a healthy cluster may answer that `f` has failed.
const fn can_fail_anywhere(f: Function) -> bool {
    !matches!(
        f,
        Function::Read
            | Function::Write
            | Function::Append
            | Function::Get
            | Function::Put
            | Function::Add
            | Function::Enqueue
            | Function::Inc
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The operations that the leader serves between the returns of a client whose own node always refuses it.
    fn served_between_returns(client_index: u64) -> Vec<u32> {
        let mut clients = DisplacedClients::default();
        let mut now = Duration::ZERO;
        let mut counts = Vec::new();
        for _ in 0..5 {
            clients.note_refusal(client_index);
            clients.note_move(client_index, now);
            now += AWAY_WITHOUT_FAULTS;
            let mut served = 0;
            while !clients.returns(client_index, now, 0) {
                clients.note_success(client_index);
                served += 1;
            }
            counts.push(served);
        }
        counts
    }

    #[test]
    fn most_clients_of_a_follower_back_off_and_a_few_keep_asking() {
        assert_eq!(served_between_returns(0), [0, 8, 16, 32, 32]);
        assert_eq!(served_between_returns(2), [0; 5]);
    }

    #[test]
    fn a_transaction_moves_its_client_only_after_several_failures() {
        let mut clients = DisplacedClients::default();
        assert!(clients.note_failure(0, Function::Append));
        assert_eq!([(); 3].map(|()| clients.note_failure(1, Function::Txn)), [false, false, true]);
    }
}
