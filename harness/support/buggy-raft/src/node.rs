//! The state of a Raft node, and what it does in every role. Positions in the log are lengths: `committed` entries are committed.

mod election;
mod follower;
mod leader;
mod membership;

use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::sync::mpsc::Sender;
use std::time::{Duration, Instant};

use self::leader::Leader;
use crate::disk::Record;
use crate::message::{Body, Entry, MEMBERS, Message, Reply, Request};
use crate::store::Store;
use crate::version::Version;
use crate::{Bug, identity};

/// An election timeout is between this and twice this.
const ELECTION_TIMEOUT_MS: u64 = 300;

/// What a node is started with.
#[derive(Debug)]
pub(crate) struct Config {
    pub(crate) id: usize,
    /// The members before the first change. Empty for a node that has joined.
    pub(crate) founders: Vec<usize>,
    pub(crate) version: Version,
    pub(crate) bug: Option<Bug>,
}

#[derive(Debug)]
pub(crate) struct Node {
    id: usize,
    founders: Vec<usize>,
    version: Version,
    bug: Option<Bug>,
    term: u64,
    vote: Option<usize>,
    log: Vec<Entry>,
    /// The indexes of the entries that change the members.
    changes: Vec<usize>,
    committed: usize,
    applied: usize,
    store: Store,
    role: Role,
    /// When to stand for election, or to send the next heartbeat.
    deadline: Instant,
    /// The clients that wait for an entry, by its index and term.
    writers: BTreeMap<(usize, u64), Sender<Reply>>,
    output: Output,
}

#[derive(Debug)]
enum Role {
    Follower { leader: Option<usize> },
    Candidate { votes: Vec<usize> },
    Leader(Leader),
}

/// The records have to be durable before anything is sent.
#[derive(Debug, Default)]
pub(crate) struct Output {
    pub(crate) records: Vec<Record>,
    pub(crate) messages: Vec<(usize, Message)>,
    pub(crate) replies: Vec<(Sender<Reply>, Reply)>,
}

impl Node {
    pub(crate) fn recover(Config { id, founders, version, bug }: Config, records: Vec<Record>) -> Self {
        let mut node = Self {
            id,
            founders,
            version,
            bug,
            term: 0,
            vote: None,
            log: Vec::new(),
            changes: Vec::new(),
            committed: 0,
            applied: 0,
            store: Store::default(),
            role: Role::Follower { leader: None },
            deadline: election_deadline(),
            writers: BTreeMap::new(),
            output: Output::default(),
        };
        for record in records {
            match record {
                Record::Term { term, vote } => (node.term, node.vote) = (term, vote),
                Record::Truncate { length } => node.log.truncate(length),
                Record::Entry { index, entry } => {
                    node.log.truncate(index);
                    node.extend_log(entry);
                }
            }
        }
        if node.has(Bug::VoteNotPersisted) {
            node.vote = None;
        }
        if node.has(Bug::TermNotPersisted) {
            (node.term, node.vote) = (node.last_term(), None);
        }
        node
    }

    pub(crate) const fn deadline(&self) -> Instant {
        self.deadline
    }

    pub(crate) fn receive(&mut self, Message { from, incarnation, term, body }: Message) {
        if incarnation != incarnation_of(self.id) {
            return;
        }
        if matches!(body, Body::RequestVote { .. }) && self.is_disruptive(from) {
            return;
        }
        if self.term < term {
            self.follow(None);
            self.set_term(term, None);
        }
        let is_current = term == self.term;
        match body {
            Body::RequestVote { last_term, length } if is_current => {
                self.consider_vote(from, last_term, length)
            }
            Body::Vote if is_current || self.has(Bug::StaleVote) => self.count_vote(from),
            Body::Append(append) if is_current => self.append(from, append),
            Body::Appended { length, round } if is_current || self.has(Bug::StaleAck) => {
                self.note_appended(from, length, round);
            }
            Body::Mismatch { length } if is_current => self.note_mismatch(from, length),
            // The answer tells the sender of the newer term.
            Body::RequestVote { .. } | Body::Append(_) => {
                self.send(from, Body::Mismatch { length: self.committed })
            }
            Body::Vote | Body::Appended { .. } | Body::Mismatch { .. } => {}
        }
    }

    pub(crate) fn request(&mut self, request: Request, client: Sender<Reply>) {
        match self.role {
            Role::Follower { leader } => self.output.replies.push((client, Reply::NotLeader(leader))),
            Role::Candidate { .. } => self.output.replies.push((client, Reply::NotLeader(None))),
            Role::Leader(_) if request.f == "read" => self.begin_read(request, client),
            Role::Leader(_) if request.object == MEMBERS => self.change_members(request, client),
            Role::Leader(_) => {
                self.writers.insert((self.log.len(), self.term), client);
                self.push(self.version.encode(self.term, request, self.bug));
            }
        }
    }

    /// Does what is due after a batch of inputs.
    pub(crate) fn tick(&mut self) -> Output {
        if matches!(self.role, Role::Leader(_)) {
            self.replicate();
            self.advance_commit();
        } else if self.deadline <= Instant::now() {
            self.stand_for_election();
        }
        self.apply();
        self.answer_reads();
        if matches!(self.role, Role::Leader(_)) && !self.may_lead() {
            self.follow(None);
        }
        std::mem::take(&mut self.output)
    }

    fn apply(&mut self) {
        while self.applied < self.committed
            && let Some(entry) = self.log.get(self.applied)
        {
            let answer = entry.request().map(|request| self.store.apply(&request));
            let index = self.applied;
            for ((_, term), client) in self.writers.extract_if((index, 0)..=(index, u64::MAX), |_, _| true) {
                let answer = if term == entry.term { answer.clone() } else { None };
                self.output.replies.push((client, answer.map_or(Reply::NotLeader(None), Reply::Done)));
            }
            self.applied += 1;
        }
    }

    fn follow(&mut self, leader: Option<usize>) {
        if let Role::Leader(former) = std::mem::replace(&mut self.role, Role::Follower { leader }) {
            println!("became follower after term {}", self.term);
            self.output.replies.extend(former.into_readers().map(|client| (client, Reply::NotLeader(None))));
            self.deadline = election_deadline();
        }
    }

    fn set_term(&mut self, term: u64, vote: Option<usize>) {
        (self.term, self.vote) = (term, vote);
        self.output.records.push(Record::Term { term, vote });
    }

    fn push(&mut self, entry: Entry) {
        let index = self.log.len();
        self.extend_log(entry);
        self.output.records.push(Record::Entry { index, entry: self.log[index].clone() });
    }

    fn extend_log(&mut self, entry: Entry) {
        let index = self.log.len();
        self.changes.retain(|change| *change < index);
        if entry.members.is_some() {
            self.changes.push(index);
        }
        self.log.push(self.version.decode(entry));
    }

    fn send(&mut self, to: usize, body: Body) {
        let message = Message { from: self.id, incarnation: incarnation_of(to), term: self.term, body };
        self.output.messages.push((to, message));
    }

    fn peers(&self) -> Vec<usize> {
        self.members().iter().copied().filter(|node| *node != self.id).collect()
    }

    fn majority(&self) -> usize {
        self.members().len() / 2 + 1
    }

    /// The term of the last of the first `length` entries.
    fn term_at(&self, length: usize) -> u64 {
        length.checked_sub(1).and_then(|index| self.log.get(index)).map_or(0, |entry| entry.term)
    }

    fn last_term(&self) -> u64 {
        self.term_at(self.log.len())
    }

    fn has(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }
}

const fn incarnation_of(id: usize) -> Option<NonZeroUsize> {
    NonZeroUsize::new(identity::incarnation(id))
}

fn election_deadline() -> Instant {
    Instant::now() + Duration::from_millis(fastrand::u64(ELECTION_TIMEOUT_MS..2 * ELECTION_TIMEOUT_MS))
}
