//! A replicated set of ids on omnipaxos 0.2.4, which loses decided entries when a follower catches up from a delta snapshot.
//! `cargo test -- --nocapture` tells the story.
#![cfg(test)]

use std::collections::BTreeSet;
use std::time::Duration;

use omnipaxos::messages::Message;
use omnipaxos::storage::{Entry, Snapshot};
use omnipaxos::util::LogEntry;
use omnipaxos::{ClusterConfig, OmniPaxos, ServerConfig};
use omnipaxos_storage::memory_storage::MemoryStorage;
use serde::{Deserialize, Serialize};
use tribunal_test::{Draw, Effect, Family, Faults, Model, Operation, TestPlan, Workload};
use tribunal_test::{Io, Links, NodeId, Protocol, Request};

const TICK: Duration = Duration::from_millis(50);

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
enum SetOp {
    /// Adds the id of its own request to the set, and answers `None`.
    Add,
    Count,
}

impl Operation for SetOp {
    type Answer = Option<usize>;
}

struct SetModel;

impl Model for SetModel {
    type Input = SetOp;
    type Output = Option<usize>;
    /// The size of the set.
    type State = usize;

    fn init(&self) -> usize {
        0
    }

    fn step(&self, size: &mut usize, op: &SetOp, answer: Option<&Option<usize>>) -> bool {
        *size += usize::from(*op != SetOp::Count);
        answer.copied().flatten().is_none_or(|counted| counted == *size)
    }

    fn effect(&self, op: &SetOp) -> Effect {
        if *op == SetOp::Count { Effect::ReadOnly } else { Effect::Conditional }
    }
}

/// An entry of the log. Adding twice has no effect, so retries need no deduplication.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct Command<const SNAPSHOTS: bool>(Request<SetOp>);

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Ids(BTreeSet<(u64, u64)>);

impl<const SNAPSHOTS: bool> Entry for Command<SNAPSHOTS> {
    type Snapshot = Ids;
}

impl<const SNAPSHOTS: bool> Snapshot<Command<SNAPSHOTS>> for Ids {
    fn create(entries: &[Command<SNAPSHOTS>]) -> Self {
        let additions = entries.iter().filter(|Command(request)| request.op == SetOp::Add);
        Self(additions.map(|Command(request)| (request.client.0, request.number.0)).collect())
    }

    fn merge(&mut self, delta: Self) {
        self.0.extend(delta.0);
    }

    fn use_snapshots() -> bool {
        SNAPSHOTS
    }
}

struct Node<const SNAPSHOTS: bool> {
    paxos: OmniPaxos<Command<SNAPSHOTS>, MemoryStorage<Command<SNAPSHOTS>>>,
    ids: BTreeSet<(u64, u64)>,
    applied: usize,
    waiting: Vec<Request<SetOp>>,
    is_leader: bool,
}

/// omnipaxos numbers its nodes from 1.
fn pid_of(node: NodeId, nodes: &[NodeId]) -> u64 {
    1 + nodes.iter().position(|other| *other == node).expect("it is a node") as u64
}

impl<const SNAPSHOTS: bool> Node<SNAPSHOTS> {
    /// Sends and applies what the last call of omnipaxos has produced.
    fn flush(&mut self, io: &mut Io<'_, Self, SetOp>) {
        let mut messages = Vec::new();
        self.paxos.take_outgoing_messages(&mut messages);
        for message in messages {
            io.send(io.nodes()[message.get_receiver() as usize - 1], message);
        }
        for entry in self.paxos.read_decided_suffix(self.applied).unwrap_or_default() {
            self.apply(entry, io);
            io.decide(format!("the size of the set after {} entries", self.applied), self.ids.len());
        }
        let is_leader = self.paxos.get_current_leader() == Some((self.paxos.get_pid(), true));
        if self.is_leader != is_leader {
            self.is_leader = is_leader;
            if is_leader { io.lead() } else { io.follow() }
        }
    }

    fn apply(&mut self, entry: LogEntry<Command<SNAPSHOTS>>, io: &mut Io<'_, Self, SetOp>) {
        match entry {
            LogEntry::Decided(Command(request)) => {
                self.applied += 1;
                if request.op == SetOp::Add {
                    self.ids.insert((request.client.0, request.number.0));
                }
                let answer = (request.op == SetOp::Count).then_some(self.ids.len());
                if let Some(index) = self.waiting.iter().position(|waiting| *waiting == request) {
                    io.answer(&self.waiting.swap_remove(index), answer);
                }
            }
            LogEntry::Snapshotted(entry) => {
                io.log(format!("had applied {} entries; now reads {entry:?}", self.applied));
                self.applied = entry.trimmed_idx;
                self.ids = entry.snapshot.0;
            }
            other => panic!("{other:?} is not a decided entry"),
        }
    }
}

impl<const SNAPSHOTS: bool> Protocol<SetOp> for Node<SNAPSHOTS> {
    type Message = Message<Command<SNAPSHOTS>>;
    type Record = ();
    type Timer = ();

    const NAME: &'static str = "omnipaxos";
    /// omnipaxos assumes TCP, and wants to be told about new connections.
    const LINKS: Links = Links::Ordered;

    fn start(_: Vec<()>, io: &mut Io<'_, Self, SetOp>) -> Self {
        let nodes = (1..=io.nodes().len() as u64).collect();
        let cluster = ClusterConfig { configuration_id: 1, nodes, flexible_quorum: None };
        let pid = pid_of(io.me(), io.nodes());
        let server = ServerConfig { pid, election_tick_timeout: 3, buffer_size: 16, ..Default::default() };
        let paxos =
            cluster.build_for_server(server, MemoryStorage::default()).expect("the configuration is valid");
        io.arm((), TICK);
        Self { paxos, ids: BTreeSet::new(), applied: 0, waiting: Vec::new(), is_leader: false }
    }

    fn on_request(&mut self, request: Request<SetOp>, io: &mut Io<'_, Self, SetOp>) {
        if !self.is_leader {
            return io.refuse(&request, None);
        }
        self.waiting.push(request.clone());
        self.paxos.append(Command(request)).expect("the cluster is not being reconfigured");
        self.flush(io);
    }

    fn on_message(&mut self, _: NodeId, message: Self::Message, io: &mut Io<'_, Self, SetOp>) {
        self.paxos.handle_incoming(message);
        self.flush(io);
    }

    fn on_connect(&mut self, peer: NodeId, io: &mut Io<'_, Self, SetOp>) {
        self.paxos.reconnected(pid_of(peer, io.nodes()));
        self.flush(io);
    }

    fn on_timeout(&mut self, (): (), io: &mut Io<'_, Self, SetOp>) {
        self.paxos.tick();
        self.flush(io);
        io.arm((), TICK);
    }
}

fn plan() -> TestPlan<SetOp> {
    let generate = |draw: &mut Draw<'_, SetOp>| draw.one_of(&[SetOp::Add, SetOp::Count]);
    // No kills, because the storage is in memory.
    let faults = Faults::Families(vec![Family::Partition, Family::Pause, Family::Packet]);
    TestPlan { faults, ..TestPlan::new(Workload::of_model(SetModel, generate, &[SetOp::Count])) }
}

#[test]
#[should_panic(expected = "Delta(")]
fn delta_snapshots_lose_entries() {
    plan().check::<Node<true>>();
}

#[test]
fn nothing_is_lost_without_snapshots() {
    plan().check::<Node<false>>();
}
