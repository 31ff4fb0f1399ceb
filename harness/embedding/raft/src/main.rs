//! A key-value store over [raft](https://docs.rs/raft), and seven mistakes of those who embed such a library.
//!
//!     cargo test --release                # 10,000 runs without a mistake, and each mistake is found
//!     cargo run --release -- run --system raft --workload append --nemesis partition,kill

#[cfg(test)]
mod tests;
mod voters;

use std::collections::BTreeMap;
use std::process::ExitCode;
use std::time::Duration;

use raft::eraftpb::{Entry, HardState, Message, MessageType, Snapshot};
use raft::storage::MemStorage;
use raft::{Config, GetEntriesContext, RawNode, SnapshotStatus, StateRole, Storage};
use serde::{Deserialize, Serialize};
use slog::{Discard, Logger, o};
use tribunal_test::{Io, NodeId, Protocol, Request, Store};

const TICK: Duration = Duration::from_millis(50);
const ELECTION_TICKS: usize = 10;
/// So many entries are kept at most.
const LOG_MAX: u64 = 50;

/// Mistakes, as the parameter of [`Node`].
const NONE: u8 = 0;
const SENT_BEFORE_DURABLE: u8 = 1;
const SNAPSHOT_WITHOUT_CLIENTS: u8 = 2;
const READ_FROM_DEPOSED_LEADER: u8 = 3;
const VOTE_FORGOTTEN: u8 = 4;
const ANSWERED_BEFORE_COMMITTED: u8 = 5;
const LOST_SNAPSHOT_FORGOTTEN: u8 = 6;

/// What a node stores. Raft's own types are stored as protobuf.
#[derive(Debug, Clone, Serialize, Deserialize)]
enum Record {
    Entries(Vec<Vec<u8>>),
    HardState(Vec<u8>),
    Snapshot(Vec<u8>),
}

struct Node<const MISTAKE: u8> {
    raft: RawNode<MemStorage>,
    /// What raft reads of the records.
    log: MemStorage,
    store: Store,
    applied: u64,
    /// Requests that this node has proposed, by client.
    waiting: BTreeMap<u64, Request>,
    leads: bool,
    /// The followers that were sent a snapshot since the last report.
    sent_snapshots: Vec<u64>,
}

impl<const MISTAKE: u8> Node<MISTAKE> {
    /// Does what raft wants to be done.
    fn carry_on(&mut self, io: &mut Io<'_, Self>) {
        while self.raft.has_ready() {
            let mut ready = self.raft.ready();
            self.send(ready.take_messages(), io);
            if MISTAKE == SENT_BEFORE_DURABLE {
                self.send(ready.take_persisted_messages(), io);
            }
            if !ready.snapshot().data.is_empty() {
                io.persist(Record::Snapshot(bytes(ready.snapshot())));
                self.install(ready.snapshot());
            }
            if !ready.entries().is_empty() {
                io.persist(Record::Entries(ready.entries().iter().map(bytes).collect()));
                self.log.wl().append(ready.entries()).expect("raft continues its log");
            }
            if let Some(state) = ready.hs() {
                io.persist(Record::HardState(bytes(state)));
                self.log.wl().set_hardstate(state.clone());
            }
            self.apply(ready.take_committed_entries(), io);
            self.send(ready.take_persisted_messages(), io);
            let mut rest = self.raft.advance(ready);
            if let Some(commit) = rest.commit_index() {
                self.log.wl().mut_hard_state().commit = commit;
            }
            self.send(rest.take_messages(), io);
            self.apply(rest.take_committed_entries(), io);
            self.raft.advance_apply();
            // Without a report raft would wait forever for a follower whose snapshot was lost.
            for follower in std::mem::take(&mut self.sent_snapshots) {
                self.raft.report_snapshot(follower, SnapshotStatus::Finish);
            }
        }
        self.shorten(io);
        let leads = self.raft.raft.state == StateRole::Leader;
        if self.leads != leads {
self.leads = leads;
            if leads { io.lead() } else { io.follow() }
        }
    }

    fn send(&mut self, messages: Vec<Message>, io: &mut Io<'_, Self>) {
        for mut message in messages {
            if message.get_msg_type() == MessageType::MsgSnapshot {
                message.mut_snapshot().data = json(&self.store);
                if MISTAKE != LOST_SNAPSHOT_FORGOTTEN {
                    self.sent_snapshots.push(message.to);
                }
            }
            io.send(io.nodes()[message.to as usize - 1], bytes(&message));
        }
    }

    fn install(&mut self, snapshot: &Snapshot) {
        self.store = serde_json::from_slice(&snapshot.data).expect("it was written by json");
        self.applied = snapshot.get_metadata().index;
        self.log.wl().apply_snapshot(snapshot.clone()).expect("it is newer than the log");
    }

    fn apply(&mut self, entries: Vec<Entry>, io: &mut Io<'_, Self>) {
        for entry in entries {
            self.applied = entry.index;
            self.apply_voters(&entry, io);
            // A new leader begins with an empty entry.
            let Ok(request) = serde_json::from_slice::<Request>(&entry.data) else { continue };
            let answer = self.store.apply(&request);
            let asked = self.waiting.remove(&request.client.0);
            if let Some((answer, asked)) = answer.zip(asked.filter(|asked| *asked == request)) {
                io.answer(&asked, answer);
            }
        }
    }

    /// Replaces a long log by a snapshot.
    fn shorten(&mut self, io: &mut Io<'_, Self>) {
        let first = self.log.first_index().expect("it is in memory");
        if self.applied < first + LOG_MAX {
            return;
        }
        let mut snapshot = self.log.snapshot(0, 0).expect("it is in memory");
        let forgets = MISTAKE == SNAPSHOT_WITHOUT_CLIENTS;
        snapshot.data = json(&if forgets { self.store.without_clients() } else { self.store.clone() });
        let next = snapshot.get_metadata().index + 1;
        let end = self.log.last_index().map_or(0, |last| last + 1);
        let rest =
            self.log.entries(next, end, None, GetEntriesContext::empty(false)).expect("they are in memory");
        let state = self.log.rl().hard_state().clone();
        io.replace_records(vec![
            Record::Snapshot(bytes(&snapshot)),
            Record::Entries(rest.iter().map(bytes).collect()),
            Record::HardState(bytes(&state)),
        ]);
        let mut log = self.log.wl();
        log.apply_snapshot(snapshot).expect("it is newer than the log");
        log.append(&rest).expect("they follow the snapshot");
        log.set_hardstate(state);
    }
}

impl<const MISTAKE: u8> Protocol for Node<MISTAKE> {
    type Message = Vec<u8>;
    type Record = Record;
    type Timer = ();

    const NAME: &'static str = "raft";
    const SPARES: Option<usize> = if Self::CHANGES_VOTERS { Some(0) } else { None };

    fn start(records: Vec<Record>, io: &mut Io<'_, Self>) -> Self {
        let nodes = (1..=io.nodes().len() as u64).collect::<Vec<u64>>();
        let log = MemStorage::new_with_conf_state((nodes, vec![]));
        let config = Config {
            id: 1 + io.nodes().iter().position(|node| *node == io.me()).expect("it is one of them") as u64,
            election_tick: ELECTION_TICKS,
            heartbeat_tick: 2,
            pre_vote: true,
            check_quorum: true,
            ..Config::default()
        };
        let mut store = Store::default();
        let mut applied = 0;
        for record in &records {
            let mut log = log.wl();
            match record {
                Record::Entries(entries) => {
                    let entries: Vec<Entry> = entries.iter().map(|entry| parsed(entry)).collect();
                    log.append(&entries).expect("they were written in this order");
                }
                Record::HardState(_) if MISTAKE == VOTE_FORGOTTEN => {}
                Record::HardState(state) => log.set_hardstate(parsed::<HardState>(state)),
                Record::Snapshot(snapshot) => {
                    let snapshot: Snapshot = parsed(snapshot);
                    applied = snapshot.get_metadata().index;
                    store = serde_json::from_slice(&snapshot.data).expect("it was written by json");
                    log.apply_snapshot(snapshot).expect("they were written in this order");
                }
            }
        }
        let raft = RawNode::new(&Config { applied, ..config }, log.clone(), &Logger::root(Discard, o!()))
            .expect("the config is valid");
        io.arm((), TICK);
        Self { raft, log, store, applied, waiting: BTreeMap::new(), leads: false, sent_snapshots: Vec::new() }
    }

    fn on_message(&mut self, _: NodeId, message: Vec<u8>, io: &mut Io<'_, Self>) {
        // Raft refuses messages that it does not expect.
        let _ = self.raft.step(parsed::<Message>(&message));
        self.carry_on(io);
    }

    fn on_request(&mut self, request: Request, io: &mut Io<'_, Self>) {
        if self.raft.raft.state != StateRole::Leader {
            // Nobody has the number 0.
            let leader = (self.raft.raft.leader_id as usize).wrapping_sub(1);
            return io.refuse(&request, io.nodes().get(leader).copied());
        }
        let is_read = matches!(request.op, tribunal_test::Op::Get { .. });
        if MISTAKE == READ_FROM_DEPOSED_LEADER && is_read || MISTAKE == ANSWERED_BEFORE_COMMITTED && !is_read
        {
            let answer = self.store.clone().apply(&request);
            answer.into_iter().for_each(|answer| io.answer(&request, answer));
        }
        if self.raft.propose(Vec::new(), json(&request)).is_ok() {
            self.waiting.insert(request.client.0, request);
        }
        self.carry_on(io);
    }

    fn on_timeout(&mut self, (): (), io: &mut Io<'_, Self>) {
        self.raft.tick();
        self.propose_voters(io);
        if self.raft.raft.election_elapsed <= 1 {
            // Raft would draw its own timeouts, and no run could be repeated.
            let ticks = io.random(TICK * ELECTION_TICKS as u32, TICK * 2 * ELECTION_TICKS as u32).as_millis();
            self.raft.raft.set_randomized_election_timeout((ticks / TICK.as_millis()) as usize);
        }
        io.arm((), TICK);
        self.carry_on(io);
    }
}

fn json<T: Serialize, B: From<Vec<u8>>>(value: &T) -> B {
    serde_json::to_vec(value).expect("it has a form in JSON").into()
}

fn bytes(message: &impl protobuf::Message) -> Vec<u8> {
    message.write_to_bytes().expect("there is room")
}

fn parsed<M: protobuf::Message>(bytes: &[u8]) -> M {
    M::parse_from_bytes(bytes).expect("it was written by bytes")
}

fn main() -> ExitCode {
    tribunal_test::run::<Node<NONE>>()
}
