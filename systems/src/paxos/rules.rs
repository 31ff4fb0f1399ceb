//! The rules that a flaw replaces. Each comment states the rule of the protocol. The other bugs are in `node/flawed.rs`.

use std::collections::BTreeSet;

use replication::group::Command;
use replication::node_id::NodeId;
use replication::service::kv::{Answer, KeyValue, Op};
use replication::service::{Applied, Machine};

use crate::paxos::{Ballot, Config, Entry, Flaw, Value};
use crate::slot::Slot;

/// A leader sends its next proposal without waiting for the answers to the last one.
#[derive(Debug, Clone, Default)]
pub(super) struct Sending {
    awaited: BTreeSet<NodeId>,
}

impl Sending {
    pub(super) fn sent(&mut self, peers: impl Iterator<Item = NodeId>, config: &Config) {
        if config.has(Flaw::BlockingSend) {
            self.awaited = peers.collect();
        }
    }

    pub(super) fn answered(&mut self, peer: NodeId) {
        self.awaited.remove(&peer);
    }

    pub(super) fn is_blocked(&self) -> bool {
        !self.awaited.is_empty()
    }
}

/// More than half of the nodes decide.
pub(super) fn quorum(config: &Config) -> usize {
    let nodes = config.members.len();
    if config.has(Flaw::QuorumTwoOfFive) { (nodes / 2).max(1) } else { replication::quorum::majority(nodes) }
}

/// A node stays in its round until a quorum misses the leader.
pub(super) fn waits_for_agreement(config: &Config) -> bool {
    config.pre_vote && !config.has(Flaw::RoundWithoutQuorum)
}

/// Phase 1 may last as long as it makes progress, and nodes wait longer after rounds without a leader.
pub(super) fn extends_timeouts(config: &Config) -> bool {
    !config.has(Flaw::SyncLongerThanTimeout)
}

/// A promise reports everything accepted after the `committed` slots, and nothing else: decided values can be fetched.
pub(super) fn reported_from(asked: Slot, committed: Slot, config: &Config) -> Slot {
    match config.flaw {
        Some(Flaw::GatherCommittedOnly) => Slot(u64::MAX),
        Some(Flaw::SyncLongerThanTimeout) => asked,
        _ => asked.max(committed.next()),
    }
}

/// A leader counts only promises for its `own` ballot.
pub(super) fn counts_promise(promised: Ballot, own: Ballot, config: &Config) -> bool {
    promised == own || config.has(Flaw::StalePromiseCounted)
}

/// Of the values that promises report for a slot, the one with the highest ballot counts.
pub(super) fn prefers(new: &Entry<Value>, known: &Entry<Value>, config: &Config) -> bool {
    known.ballot < new.ballot || config.has(Flaw::PreferRemote)
}

/// A new leader proposes the `reported` entry of a slot, not its `own` entry or a `waiting` command; a no-op if none was reported.
pub(super) fn imposed(
    reported: Option<&Entry<Value>>,
    own: Option<&Entry<Value>>,
    waiting: impl FnOnce() -> Option<Command<Op>>,
    config: &Config,
) -> Value {
    let value = |entry: Option<&Entry<Value>>| entry.map_or(Value::Noop, |entry| entry.value.clone());
    match config.flaw {
        Some(Flaw::NoopWithoutRead) => value(own),
        Some(Flaw::OwnValueFirst) => waiting().map_or_else(|| value(reported), Value::Command),
        _ => value(reported),
    }
}

/// An acceptor accepts nothing below its promise.
pub(super) fn keeps_promise(config: &Config) -> bool {
    !config.has(Flaw::AcceptBelowPromise)
}

/// The vote of a node counts once.
pub(super) fn identifies_voters(config: &Config) -> bool {
    !config.has(Flaw::AckNotIdentified)
}

/// A leader repeats proposals that were lost.
pub(super) fn repeats(config: &Config) -> bool {
    !config.has(Flaw::BlockingSend)
}

/// A follower knows that its entry is the chosen one only if it has the ballot of the `leader` that reports the slot as decided.
pub(super) fn is_chosen(held: &Entry<Value>, leader: Ballot, config: &Config) -> bool {
    held.ballot == leader || config.has(Flaw::CommitWithoutValue)
}

/// A follower applies nothing after a slot whose value it lacks.
pub(super) fn waits_at_hole(config: &Config) -> bool {
    !config.has(Flaw::HoleSkipped)
}

/// A command that has two slots is executed in the first one only.
pub(super) fn apply(
    machine: &mut Machine<KeyValue>,
    command: &Command<Op>,
    config: &Config,
) -> Applied<Answer> {
    let Command { client, number, ref op } = *command;
    if config.has(Flaw::DuplicateCommand) {
        Applied::Now(machine.perform(client, number, op))
    } else {
        machine.apply(client, number, op)
    }
}
