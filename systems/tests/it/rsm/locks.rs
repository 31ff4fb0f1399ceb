//! The lock service on this state machine: `lock_tester` of yfs lab 7 (T1 to T5), with clients that keep their locks, also while nodes
//! fail.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use replication::group::{LeaderFinder, LockCall, LockClient, LockReturn};
use replication::service::kv::KeyValue;
use replication::service::lock::Token;
use replication::{ClientId, Conclusion, Time};
use systems::rsm::Node;

use super::Rsm;
use super::cluster::config;
use crate::timeouts::STUBBORN;
use crate::world::{Call, FaultRates, World, ms, n};

/// How long a client waits before it asks again for a lock that another one has.
const ASK_AGAIN_AFTER: Duration = Duration::from_millis(500);

/// A time in which a client had a lock for sure.
#[derive(Debug, Clone, Copy)]
struct Section {
    client: ClientId,
    token: Token,
    from: Time,
    until: Time,
}

/// A run of the lock tester: clients, and what they do.
pub(super) struct Tester {
    pub(super) world: World<Rsm<LockClient<Node<KeyValue>>>>,
    clients: Vec<ClientId>,
    /// The lock each client has, and until when it uses it.
    used: BTreeMap<ClientId, (String, Time)>,
}

impl Tester {
    /// This many clients of a cluster of `nodes` nodes.
    pub(super) fn on(nodes: usize, clients: usize) -> Self {
        let mut world = World::<Rsm<_>>::formed(1, config(nodes, None));
        let nodes = world.config.nodes.clone();
        let add = |number: usize| {
            let finder = LeaderFinder::new(nodes.clone());
            let me = ClientId(number as u64);
            assert_eq!(world.add_client(LockClient::new(me, finder, STUBBORN, ASK_AGAIN_AFTER)), me);
            me
        };
        let clients = (1..=clients).map(add).collect();
        Self { world, clients, used: BTreeMap::new() }
    }

    /// Every client takes one of `locks`, uses it for `use_for`, gives it back, and begins anew, for `span`.
    pub(super) fn run(&mut self, locks: &[&str], use_for: Duration, span: Duration) {
        let end = self.world.now + span;
        while self.world.now < end {
            for client in self.clients.clone() {
                if self.world.is_idle(client) {
                    self.go_on(client, locks, use_for);
                }
            }
            self.world.run(ms(1));
        }
    }

    fn go_on(&mut self, client: ClientId, locks: &[&str], use_for: Duration) {
        let last = self.world.calls.iter().rev().find(|call| call.client == client);
        if let Some((lock, until)) = self.used.get(&client).cloned() {
            if until <= self.world.now {
                self.used.remove(&client);
                self.world.invoke(client, LockCall::Release(lock));
            }
        } else if let Some((lock, _)) = last.and_then(granted) {
            self.used.insert(client, (lock.to_owned(), self.world.now + use_for));
        } else {
            let lock = locks[self.world.rng.usize(0..locks.len())];
            self.world.invoke(client, LockCall::Acquire(lock.to_owned()));
        }
    }

    /// When each lock was held, in order.
    fn sections(&self) -> BTreeMap<String, Vec<Section>> {
        let mut sections: BTreeMap<String, Vec<Section>> = BTreeMap::new();
        for &client in &self.clients {
            let mut calls = self.world.calls.iter().filter(|call| call.client == client).peekable();
            while let Some(call) = calls.next() {
                if let Some((lock, section)) = granted(call) {
                    let until = calls.peek().map_or(self.world.now, |release| release.called);
                    sections.entry(lock.to_owned()).or_default().push(Section { until, ..section });
                }
            }
        }
        sections.values_mut().for_each(|sections| sections.sort_by_key(|section| section.from));
        sections
    }

    /// No two clients had a lock at a time, and each new owner got a higher token. Returns how often a lock was taken.
    pub(super) fn check(&self) -> usize {
        let sections = self.sections();
        for (lock, sections) in &sections {
            for pair in sections.windows(2) {
                let one = pair[0];
                let next = pair[1];
                assert!(one.until <= next.from, "two clients had {lock}: {one:?} {next:?}");
                let is_fenced =
                    one.token < next.token || (one.client, one.token) == (next.client, next.token);
                assert!(is_fenced, "{lock} was granted with an old token: {one:?} {next:?}");
            }
        }
        sections.values().map(Vec::len).sum()
    }
}

/// The lock that `call` has got, with a section that ends at once.
fn granted(call: &Call<LockClient<Node<KeyValue>>>) -> Option<(&str, Section)> {
    match (&call.op, call.ended.clone()?) {
        (LockCall::Acquire(lock), (from, Conclusion::Answered(LockReturn::Acquired(token)))) => {
            Some((lock, Section { client: call.client, token, from, until: from }))
        }
        _ => None,
    }
}

/// T1.
#[test]
fn a_client_takes_a_lock_and_another_one_inside() {
    let mut tester = Tester::on(3, 1);
    let client = ClientId(1);
    let call = |lock: &str| LockCall::Acquire(lock.to_owned());
    let a = tester.world.ask(client, call("a"));
    let b = tester.world.ask(client, call("b"));
    assert_eq!((a, b), (LockReturn::Acquired(Token(1)), LockReturn::Acquired(Token(2))));
    for lock in ["b", "a"] {
        assert_eq!(tester.world.ask(client, LockCall::Release(lock.to_owned())), LockReturn::Released);
    }
    let requests = tester.world.count(|packet| !packet.is_among_nodes());
    assert_eq!(tester.world.ask(client, call("a")), a, "it kept the lock");
    assert_eq!(tester.world.counted(requests), 0, "and asked no server");
}

/// T2.
#[test]
fn every_client_gets_a_lock_that_each_holds_for_a_second() {
    let mut tester = Tester::on(3, 6);
    tester.run(&["a"], ms(1_000), ms(20_000));
    tester.check();
    let served: BTreeSet<ClientId> = tester.sections()["a"].iter().map(|section| section.client).collect();
    assert_eq!(served.len(), 6);
}

/// T3.
#[test]
#[ignore = "long"]
fn clients_take_one_lock_and_many_as_fast_as_they_can() {
    for (locks, most) in [(&["a"][..], 100), (&["a", "b", "c", "d"][..], 300)] {
        let mut tester = Tester::on(3, 6);
        tester.run(locks, Duration::ZERO, ms(5_000));
        let taken = tester.check();
        assert!(most < taken, "{taken} sections on {} locks", locks.len());
    }
}

/// T4 and T5.
#[test]
fn threads_of_one_client_and_other_clients_exclude_each_other() {
    let mut world = Tester::on(3, 2).world;
    let client = ClientId(1);
    let other = ClientId(2);
    let acquire = LockCall::Acquire("a".to_owned());
    let release = LockCall::Release("a".to_owned());
    let first = world.ask(client, acquire.clone());
    assert_eq!(first, LockReturn::Acquired(Token(1)));
    assert_eq!(world.ask(client, acquire.clone()), LockReturn::Taken, "the first thread uses it");
    assert_eq!(world.ask(client, release.clone()), LockReturn::Released);
    assert_eq!(world.ask(client, acquire.clone()), first, "now the second thread has it");

    world.invoke(other, acquire.clone());
    world.run(ms(1_000));
    assert_eq!(world.ask(client, acquire.clone()), LockReturn::Taken, "although another client wants it");
    assert!(!world.is_idle(other), "the second thread still uses it");
    world.ask(client, release.clone());
    world.wait("the other client has it", |world| world.is_idle(other));

    world.invoke(client, acquire);
    world.run(ms(1_000));
    assert!(!world.is_idle(client), "the other client uses it");
    world.ask(other, release);
    world.wait("it came back", |world| world.is_idle(client));
}

#[test]
#[ignore = "long"]
fn locks_exclude_each_other_while_nodes_die_and_messages_get_lost() {
    let mut tester = Tester::on(3, 6);
    tester.world.chances = FaultRates::UNRELIABLE;
    for victim in [1, 2, 3, 1, 3] {
        tester.run(&["a", "b"], ms(20), ms(1_500));
        tester.world.kill(n(victim));
        tester.run(&["a", "b"], ms(20), ms(1_500));
        tester.world.start(n(victim));
    }
    tester.world.chances = FaultRates::default();
    tester.run(&["a", "b"], ms(20), ms(5_000));
    let before = tester.check();
    tester.run(&["a", "b"], ms(20), ms(5_000));
    assert!(before + 50 < tester.check(), "the locks are still given out");
}
