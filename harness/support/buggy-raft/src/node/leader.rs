//! How a leader replicates and commits entries, and answers reads.

use std::collections::BTreeMap;
use std::sync::mpsc::Sender;
use std::time::{Duration, Instant};

use serde_json::json;

use super::{Node, Role};
use crate::Bug;
use crate::message::{Append, Body, Entry, MEMBERS, Reply, Request};

const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(50);

/// The most entries in one message, and the most that a follower has not acknowledged.
const BATCH_MAX: usize = 128;
const WINDOW_MAX: usize = 4 * BATCH_MAX;

#[derive(Debug)]
pub(super) struct Leader {
    /// The other members.
    followers: BTreeMap<usize, Progress>,
    /// Number of the last heartbeat.
    round: u64,
    reads: Vec<Read>,
}

#[derive(Debug, Clone, Copy)]
struct Progress {
    sent: usize,
    matched: usize,
    /// `matched` at the last regular heartbeat.
    matched_before: usize,
    round: u64,
}

/// A read that waits until a majority has answered a heartbeat that was sent after it.
#[derive(Debug)]
struct Read {
    request: Request,
    client: Sender<Reply>,
    round: u64,
}

impl Leader {
    pub(super) fn into_readers(self) -> impl Iterator<Item = Sender<Reply>> {
        self.reads.into_iter().map(|read| read.client)
    }
}

impl Node {
    pub(super) fn lead(&mut self) {
        println!("became leader in term {}", self.term);
        self.role = Role::Leader(Leader { followers: BTreeMap::new(), round: 0, reads: Vec::new() });
        self.track_members();
        self.deadline = Instant::now();
        if !self.bug.is_some_and(Bug::is_hidden_by_no_op) {
            self.push(Entry::no_op(self.term));
        }
    }

    /// Begins to replicate to new members, and forgets those that have left.
    pub(super) fn track_members(&mut self) {
        let peers = self.peers();
        let unknown = Progress { sent: self.log.len(), matched: 0, matched_before: 0, round: 0 };
        let Role::Leader(leader) = &mut self.role else { return };
        leader.followers.retain(|follower, _| peers.contains(follower));
        for peer in peers {
            leader.followers.entry(peer).or_insert(unknown);
        }
    }

    pub(super) fn begin_read(&mut self, request: Request, client: Sender<Reply>) {
        if self.last_term() != self.term {
            self.push(Entry::no_op(self.term));
        }
        if let Role::Leader(leader) = &mut self.role {
            leader.reads.push(Read { request, client, round: leader.round + 1 });
        }
    }

    pub(super) fn note_appended(&mut self, follower: usize, length: usize, round: u64) {
        let Role::Leader(leader) = &mut self.role else { return };
        let Some(progress) = leader.followers.get_mut(&follower) else { return };
        progress.matched = progress.matched.max(length.min(self.log.len()));
        progress.sent = progress.sent.max(progress.matched);
        progress.round = progress.round.max(round.min(leader.round));
    }

    pub(super) fn note_mismatch(&mut self, follower: usize, length: usize) {
        let Role::Leader(leader) = &mut self.role else { return };
        let Some(progress) = leader.followers.get_mut(&follower) else { return };
        // A follower with a bug may have lost entries that it had acknowledged.
        progress.matched = progress.matched.min(length);
        progress.sent = progress.sent.min(length);
    }

    /// Sends new entries, and a heartbeat if one is due or a read waits for it.
    pub(super) fn replicate(&mut self) {
        let Role::Leader(leader) = &mut self.role else { return };
        let is_due = self.deadline <= Instant::now();
        let sends_heartbeat = is_due || leader.reads.last().is_some_and(|read| leader.round < read.round);
        leader.round += u64::from(sends_heartbeat);
        if is_due {
            self.deadline = Instant::now() + HEARTBEAT_INTERVAL;
        }
        let mut ranges = Vec::new();
        for (&peer, progress) in &mut leader.followers {
            if sends_heartbeat {
                ranges.push((peer, progress.matched..progress.matched));
            }
            // Entries may have been lost. Then the follower refuses the next ones, and says where to continue.
            let is_stuck =
                is_due && progress.matched == progress.matched_before && progress.matched < progress.sent;
            let has_room = progress.matched == 0 || progress.sent < progress.matched + WINDOW_MAX;
            let end = if has_room { self.log.len().min(progress.sent + BATCH_MAX) } else { progress.sent };
            if progress.sent < end || is_stuck {
                ranges.push((peer, progress.sent..end));
                progress.sent = end;
            }
            if is_due {
                progress.matched_before = progress.matched;
            }
        }
        let round = leader.round;
        let committed = self.committed;
        for (peer, range) in ranges {
            let offset = range.start;
            let previous_term = self.term_at(range.start);
            let entries = self.log[range].to_vec();
            self.send(peer, Body::Append(Append { offset, previous_term, entries, committed, round }));
        }
    }

    pub(super) fn advance_commit(&mut self) {
        let Role::Leader(leader) = &self.role else { return };
        let replicated = self.of_majority(leader, self.log.len(), |progress| progress.matched);
        if self.term_at(replicated) == self.term || self.has(Bug::CommitOldTerm) {
            self.committed = self.committed.max(replicated);
        }
    }

    pub(super) fn answer_reads(&mut self) {
        let Role::Leader(leader) = &self.role else { return };
        if self.term_at(self.committed) != self.term && !self.has(Bug::ReadBeforeCommit) {
            return;
        }
        let confirmed = match self.bug {
            Some(Bug::ReadWithoutQuorum) => u64::MAX,
            _ => self.of_majority(leader, leader.round, |progress| progress.round),
        };
        let Role::Leader(leader) = &mut self.role else { return };
        let reads: Vec<Read> = leader.reads.extract_if(.., |read| read.round <= confirmed).collect();
        for Read { request, client, .. } in reads {
            let answer = if request.object == MEMBERS {
                json!({"ok": self.members_at(self.committed)})
            } else {
                self.store.apply(&request)
            };
            self.output.replies.push((client, Reply::Done(answer)));
        }
    }

    /// The highest value that a majority has reached.
    fn of_majority<T: Ord + Copy>(&self, leader: &Leader, own: T, value: fn(&Progress) -> T) -> T {
        let mut values: Vec<T> = leader.followers.values().map(value).collect();
        if self.members().contains(&self.id) {
            values.push(own);
        }
        values.sort_unstable();
        values[values.len() - self.majority()]
    }
}
