//! A cluster of any system that replicates the key-value store. It is judged by the same oracle and checker as the runs of the program.

use std::time::Duration;

use contract::Lifetime;
use contract::log_checker::RunFacts;
use contract::oracle::Oracle;
use histories::history::{Builder, Clock};
use replication::service::kv::{Answer, Op};
use replication::session::ClientTimeouts;
use replication::{ClientId, Session};

use crate::kv::{append, get, not_linearizable, token, tokens, value};
use crate::timeouts::STUBBORN;
use crate::world::{System, World, ms};

/// A system that replicates the key-value store.
pub(crate) trait Cluster: System<Session: Session<Op = Op, Answer = Answer>> {
    fn oracle(world: &World<Self>) -> impl Oracle<Self::Replica>;

    fn session(world: &World<Self>, timeouts: ClientTimeouts) -> Self::Session;

    /// Whether the copies of the running nodes are equal.
    fn agrees(world: &World<Self>) -> bool;
}

impl<S: Cluster> World<S> {
    pub(crate) fn client(&mut self, timeouts: ClientTimeouts) -> ClientId {
        self.add_client(S::session(self, timeouts))
    }

    pub(crate) fn clients(&mut self, count: usize) -> Vec<ClientId> {
        (0..count).map(|_| self.client(STUBBORN)).collect()
    }

    /// The same world with a stubborn client.
    pub(crate) fn with_client(mut self) -> (Self, ClientId) {
        let client = self.client(STUBBORN);
        (self, client)
    }

    /// A new stubborn client begins `op`.
    pub(crate) fn new_client_begins(&mut self, op: Op) -> ClientId {
        let client = self.client(STUBBORN);
        self.invoke(client, op);
        client
    }

    /// A new stubborn client does `op`, and is answered.
    pub(crate) fn new_client_does(&mut self, op: Op) -> ClientId {
        let client = self.client(STUBBORN);
        self.ask(client, op);
        client
    }

    /// Does an operation that must be answered in less than `limit`.
    pub(crate) fn ask_within(&mut self, limit: Duration, client: ClientId, op: Op) -> Answer {
        let begun = self.now;
        let answer = self.ask(client, op);
        assert!(self.now.since(begun) < limit, "it took {:?}\n{self:?}", self.now.since(begun));
        answer
    }

    /// Every idle client appends its next token, repeatedly for `span`.
    pub(crate) fn keep_busy(&mut self, clients: &[ClientId], span: Duration) {
        let end = self.now + span;
        while self.now < end {
            for &client in clients {
                if self.is_idle(client) {
                    self.invoke(client, append("a", &format!("t{} ", self.calls.len())));
                }
            }
            self.run(ms(5));
        }
    }

    /// A new client reads `key` while `span` passes. Returns whether it was answered.
    pub(crate) fn read_during(&mut self, key: &str, span: Duration) -> bool {
        let client = self.new_client_begins(get(key));
        self.run(span);
        self.is_idle(client)
    }

    /// Reads a key at the end, if any node answers within ten seconds.
    pub(crate) fn read_at_last(&mut self, key: &str) -> bool {
        self.read_during(key, ms(10_000))
    }

    /// Waits until the copies are equal, and checks all invariants.
    pub(crate) fn settle(&mut self) {
        self.run(ms(200));
        self.wait("all agree", S::agrees);
        self.check();
    }

    /// Checks all invariants.
    pub(crate) fn check(&self) {
        let found = self.violations();
        assert!(found.is_empty(), "{found:#?}\n{self:?}");
    }

    /// What is wrong with the events of the nodes, and with the answers to clients.
    pub(crate) fn violations(&self) -> Vec<String> {
        let mut oracle = S::oracle(self);
        self.log.iter().for_each(|line| oracle.note(line));
        let history = &Builder::new(Clock::Ranks).finish();
        let facts = RunFacts { history, began_ns: 0, clients: Lifetime::Process, quiet: None, traffic: None };
        let found = oracle.conclude(&facts).into_iter().map(|anomaly| anomaly.sentence);
        found.chain(not_linearizable(&self.calls)).collect()
    }

    /// Checks five times that no append is lost when all nodes die at once.
    pub(crate) fn check_death_of_all(mut self) {
        let client = self.client(STUBBORN);
        let nodes = self.running();
        for round in 0..5 {
            assert_eq!(self.ask(client, token(round)), Answer::Done);
            nodes.iter().for_each(|&node| self.kill(node));
            nodes.iter().for_each(|&node| self.start(node));
            assert_eq!(self.ask(client, get("x")), value(&tokens(round + 1)));
        }
        self.settle();
    }
}
