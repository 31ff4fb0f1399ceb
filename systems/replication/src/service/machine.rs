//! A service together with its client table, changed in one step: each request is executed at most once.
//!
//! An effect and its record always exist together, so a node may die at any time. Reads are not recorded: repeating them has no effect, and
//! their answers may be long.

use serde::{Deserialize, Serialize};
use strum::EnumDiscriminants;

use crate::codec;
use crate::replica::ClientId;
use crate::service::client_table::{ClientTable, Known, RequestNumber};
use crate::service::digest::Digest;
use crate::service::{Footprint, Service};

/// A service that applies each client's request at most once.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(bound = "S: Service")]
pub struct Machine<S: Service> {
    service: S,
    clients: ClientTable<S::Answer>,
    /// Digest of everything executed so far, in order, with the answers.
    digest: Digest,
}

/// The result of a request.
#[derive(Debug, Clone, PartialEq, Eq, EnumDiscriminants)]
#[strum_discriminants(name(Outcome), doc = "An [`Applied`] without its answer, for event logs.")]
#[strum_discriminants(derive(Serialize, Deserialize), serde(rename_all = "kebab-case"))]
pub enum Applied<A> {
    /// It was executed now.
    Now(A),
    /// It had been executed before, and keeps its answer.
    Before(A),
    /// Not executed: a later request of the same client was executed before.
    Stale,
    /// Not executed: the client was evicted from the table.
    Expired,
}

impl<A> Applied<A> {
    /// The same result without the answer.
    pub fn outcome(&self) -> Outcome {
        self.into()
    }
}

impl<S: Service> Machine<S> {
    /// A fresh service that remembers at most `clients_max` clients.
    pub fn new(clients_max: usize) -> Self {
        Self { service: S::default(), clients: ClientTable::new(clients_max), digest: Digest::default() }
    }

    /// Executes a request unless it was executed before.
    pub fn apply(&mut self, client: ClientId, request: RequestNumber, op: &S::Op) -> Applied<S::Answer> {
        match S::footprint(op) {
            Footprint::Reads => Applied::Now(self.perform(client, request, op)),
            Footprint::Writes => self.apply_once(client, request, op),
        }
    }

    /// Executes `op` without looking at the client table or changing it.
    pub fn perform(&mut self, client: ClientId, request: RequestNumber, op: &S::Op) -> S::Answer {
        let answer = self.service.apply(op);
        let step = codec::payload(&(client, request, op, &answer));
        self.digest = self.digest.then(&step);
        answer
    }

    /// Looks up a request without executing it.
    pub fn look_up(&self, client: ClientId, request: RequestNumber) -> Known<'_, S::Answer> {
        self.clients.look_up(client, request)
    }

    /// Records `answer` for a request without executing it.
    pub fn record(&mut self, client: ClientId, request: RequestNumber, answer: S::Answer) {
        self.clients.record(client, request, answer);
    }

    /// The service itself.
    pub fn service(&self) -> &S {
        &self.service
    }

    /// The service, to change it without a command. Only for flaws.
    pub const fn service_mut(&mut self) -> &mut S {
        &mut self.service
    }

    /// Digest of everything applied so far, in order, with the answers. Replicas that executed the same operations have the same digest.
    pub fn digest(&self) -> Digest {
        self.digest
    }

    /// The same service with an empty client table.
    pub fn without_clients(&self) -> Self {
        Self { service: self.service.clone(), clients: self.clients.emptied(), digest: self.digest }
    }

    /// The whole state, including the client table, as bytes.
    pub fn snapshot(&self) -> Vec<u8> {
        codec::payload(self)
    }

    /// Restores a machine from `snapshot`; `None` if the bytes are not a snapshot of such a machine.
    pub fn restore(snapshot: &[u8]) -> Option<Self> {
        postcard::from_bytes(snapshot).ok()
    }

    fn apply_once(&mut self, client: ClientId, request: RequestNumber, op: &S::Op) -> Applied<S::Answer> {
        match self.clients.look_up(client, request) {
            Known::Answered(answer) => return Applied::Before(answer.clone()),
            Known::Stale => return Applied::Stale,
            Known::Expired => return Applied::Expired,
            Known::New => (),
        }
        let answer = self.perform(client, request, op);
        self.clients.record(client, request, answer.clone());
        Applied::Now(answer)
    }
}

#[cfg(test)]
mod tests {
    use super::{Applied, Machine};
    use crate::replica::ClientId;
    use crate::service::client_table::RequestNumber;
    use crate::service::kv::{Answer, KeyValue, Op};

    const CLIENT: ClientId = ClientId(1);

    fn append(machine: &mut Machine<KeyValue>, request: u64, value: &str) -> Applied<Answer> {
        machine.apply(CLIENT, RequestNumber(request), &Op::Append { key: "k".into(), value: value.into() })
    }

    #[test]
    fn a_repeated_request_is_executed_once_and_answered_twice() {
        let mut machine = Machine::new(4);
        assert_eq!(append(&mut machine, 1, "a"), Applied::Now(Answer::Done));
        assert_eq!(append(&mut machine, 1, "a"), Applied::Before(Answer::Done));
        assert_eq!(machine.service().get("k"), Some("a"));
    }

    #[test]
    fn a_late_duplicate_of_a_put_does_not_undo_a_later_put() {
        let mut machine = Machine::<KeyValue>::new(4);
        let put = |value: &str| Op::Put { key: "k".into(), value: value.into() };
        machine.apply(CLIENT, RequestNumber(1), &put("1"));
        machine.apply(ClientId(2), RequestNumber(1), &put("2"));
        machine.apply(CLIENT, RequestNumber(1), &put("1"));
        assert_eq!(machine.service().get("k"), Some("2"));
    }

    #[test]
    fn a_snapshot_contains_the_client_table() {
        let mut machine = Machine::new(4);
        append(&mut machine, 1, "a");
        let mut copy = Machine::restore(&machine.snapshot()).unwrap();
        assert_eq!(copy, machine);
        assert_eq!(append(&mut copy, 1, "a"), Applied::Before(Answer::Done));
    }

    #[test]
    fn invalid_snapshots_are_refused() {
        let snapshot = Machine::<KeyValue>::new(4).snapshot();
        assert!(Machine::<KeyValue>::restore(&snapshot[..snapshot.len() - 1]).is_none());
    }

    #[test]
    fn another_order_of_operations_gives_another_digest() {
        let mut one = Machine::new(4);
        let mut other = Machine::new(4);
        append(&mut one, 1, "a");
        append(&mut one, 2, "b");
        append(&mut other, 1, "b");
        append(&mut other, 2, "a");
        assert_ne!(one.digest(), other.digest());
    }
}
