//! The last answer to each client. It is used to recognise repeated requests.
//!
//! A client has one request at a time and numbers its requests upwards, so one entry per client is enough: a lower number than the recorded
//! one is a late copy that its client no longer waits for. The size of the table is limited: when it is full, the smallest client id is
//! evicted, and the *floor* rises to that id. A client at or below the floor that is not in the table may have been answered before, so it
//! is refused. This decision depends only on the operations so far and is the same on every replica.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::replica::ClientId;

/// The client's number for a request, counted from 1. Retries keep it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
pub struct RequestNumber(pub u64);

impl RequestNumber {
    /// The number of a notice: an answer without a request.
    pub const NOTICE: Self = Self(0);
}

/// The last answer to each client.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientTable<A> {
    entries: BTreeMap<ClientId, Entry<A>>,
    clients_max: usize,
    /// The largest client id that was evicted.
    floor: Option<ClientId>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Entry<A> {
    request: RequestNumber,
    answer: A,
}

/// The table's information about a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Known<'a, A> {
    /// It is the client's next one.
    New,
    /// It was executed, with this answer.
    Answered(&'a A),
    /// A later request of the same client was executed; the client no longer waits for this one.
    Stale,
    /// The client was evicted; it is unknown whether the request was ever executed.
    Expired,
}

impl<A> ClientTable<A> {
    /// An empty table for at most `clients_max` clients.
    ///
    /// # Panics
    /// When `clients_max` is zero.
    pub fn new(clients_max: usize) -> Self {
        assert!(clients_max > 0, "a client table holds at least one client");
        Self { entries: BTreeMap::new(), clients_max, floor: None }
    }

    pub fn look_up(&self, client: ClientId, request: RequestNumber) -> Known<'_, A> {
        match self.entries.get(&client) {
            Some(entry) if request < entry.request => Known::Stale,
            Some(entry) if request == entry.request => Known::Answered(&entry.answer),
            Some(_) => Known::New,
            None if self.floor.is_some_and(|floor| client <= floor) => Known::Expired,
            None => Known::New,
        }
    }

    pub fn record(&mut self, client: ClientId, request: RequestNumber, answer: A) {
        self.entries.insert(client, Entry { request, answer });
        if self.entries.len() > self.clients_max
            && let Some((evicted, _)) = self.entries.pop_first()
        {
            self.floor = self.floor.max(Some(evicted));
        }
    }

    /// An empty table with the same limit.
    pub fn emptied(&self) -> Self {
        Self::new(self.clients_max)
    }
}

#[cfg(test)]
mod tests {
    use super::{ClientTable, Known, RequestNumber};
    use crate::replica::ClientId;

    fn table(clients_max: usize, clients: impl IntoIterator<Item = u64>) -> ClientTable<u64> {
        let mut table = ClientTable::new(clients_max);
        for client in clients {
            table.record(ClientId(client), RequestNumber(5), client);
        }
        table
    }

    #[test]
    fn the_latest_request_is_answered_again_and_an_earlier_one_is_not() {
        let table = table(2, [1]);
        assert_eq!(table.look_up(ClientId(1), RequestNumber(5)), Known::Answered(&1));
        assert_eq!(table.look_up(ClientId(1), RequestNumber(4)), Known::Stale);
        assert_eq!(table.look_up(ClientId(1), RequestNumber(6)), Known::New);
    }

    #[test]
    fn a_full_table_evicts_the_smallest_client_and_refuses_it_from_then_on() {
        let table = table(2, [7, 3, 9]);
        assert_eq!(table.entries.len(), 2);
        assert_eq!(table.look_up(ClientId(3), RequestNumber(6)), Known::Expired);
        assert_eq!(table.look_up(ClientId(2), RequestNumber(1)), Known::Expired);
        assert_eq!(table.look_up(ClientId(7), RequestNumber(6)), Known::New);
        assert_eq!(table.look_up(ClientId(8), RequestNumber(1)), Known::New);
    }

    #[test]
    fn the_table_never_exceeds_its_limit() {
        assert_eq!(table(10, 0..1000).entries.len(), 10);
    }

    #[test]
    fn in_a_full_table_a_client_with_the_smallest_id_is_refused_after_its_first_request() {
        let table = table(2, [7, 9, 3]);
        assert_eq!(table.look_up(ClientId(3), RequestNumber(5)), Known::Expired);
    }
}
