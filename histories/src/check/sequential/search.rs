//! A depth-first search through the interleavings of the clients' calls.
//!
//! * A read-only call takes effect as soon as its output is correct: that restricts no other call. So does an overwrite, if nobody is
//!   left to read the old state or the new one.
//! * A state is not overwritten while a read needs it and no call can bring it back.
//! * A node is pruned if the model rules out a call that has yet to take effect, or if the search has reached the same progress and states
//!   with a subset of its unanswered calls.
//! * Answered calls are tried first, in the order of their ends.

use std::cmp::Reverse;

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::clients::{ClientCall, Clients};
use super::overwrites::Overwrites;
use crate::check::interned::Numbered;
use crate::checker::Limits;
use crate::checker::search::GaveUp;
use crate::model::searchable::{Effect, Searchable};

/// The limits are tested once for this many nodes.
const NODES_BETWEEN_LOOKS: usize = 512;

/// The number of calls that were ruled out before, and that each node is tested against.
const GUIDES_MAX: usize = 8;

/// Maximum number of calls that are named as unable to continue the longest order.
const BLOCKED_NAMED_MAX: usize = 4;

/// The bytes of a node in the memo and on the stack, without its numbers.
const NODE_BYTES: usize = 256;

pub(super) enum Found {
    /// By the indices of the calls.
    Order(Vec<usize>),
    Refuted(Longest),
    /// The indices of calls that [refute](super::cycle) the history without a search.
    Cycle(Vec<usize>),
    GaveUp(GaveUp),
}

/// The end of an order that has as many answered calls as any that the search reached.
pub(super) struct Longest {
    /// The index of a call that it cannot be extended to, and those of other calls around its end.
    pub(super) calls: Vec<usize>,
    /// The state of the first one's partition.
    pub(super) state: u32,
}

/// Which orders of the calls that change the state are tried.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Writes {
    /// Only those that respect real time. Finding none refutes nothing.
    InRealTime,
    InAnyOrder,
}

/// The situation after an order of some calls.
#[derive(Clone)]
struct Node {
    /// The number of answered calls of each client that took effect.
    progress: Vec<u32>,
    /// The state of each partition.
    states: Vec<u32>,
    /// The indices of the unanswered calls that took effect.
    used: Vec<usize>,
    /// The last call of the order, in [`Search::links`].
    last: Option<usize>,
}

/// A call of an order, and the link of the one before.
struct Link {
    index: usize,
    previous: Option<usize>,
}

/// A call that cannot come next.
#[derive(Clone, Copy)]
struct Blocked {
    call: ClientCall,
    /// The state of its partition.
    state: u32,
    /// The read that would become impossible, if that is the reason.
    dependent_read: Option<ClientCall>,
}

enum Task {
    Visit(Node),
    TryUnanswered(Node),
}

pub(super) struct Search<'a, 's> {
    model: &'a mut Numbered<'s>,
    clients: &'a Clients,
    overwrites: &'a Overwrites,
    writes: Writes,
    limits: &'a Limits<'a>,
    tasks: Vec<Task>,
    links: Vec<Link>,
    /// For the progress and states of each node that was reached, the unanswered calls with which it was.
    memo: HashMap<Vec<u32>, Vec<Vec<usize>>, FxBuildHasher>,
    node_bytes: usize,
    /// Calls that a state has ruled out, the latest first.
    guides: Vec<ClientCall>,
    longest_len: u32,
    /// Calls that cannot continue an order of that length.
    blocked: Vec<Blocked>,
}

impl<'a, 's> Search<'a, 's> {
    pub(super) fn new(
        model: &'a mut Numbered<'s>,
        clients: &'a Clients,
        overwrites: &'a Overwrites,
        writes: Writes,
        limits: &'a Limits<'a>,
    ) -> Self {
        Self {
            model,
            clients,
            overwrites,
            writes,
            limits,
            tasks: Vec::new(),
            links: Vec::new(),
            memo: HashMap::default(),
            node_bytes: 0,
            guides: Vec::new(),
            longest_len: 0,
            blocked: Vec::new(),
        }
    }

    pub(super) fn run(mut self) -> Found {
        self.tasks.push(Task::Visit(Node {
            progress: vec![0; self.clients.answered.len()],
            states: vec![self.model.init(); self.clients.partitions],
            used: Vec::new(),
            last: None,
        }));
        let mut nodes = 0_usize;
        while let Some(task) = self.tasks.pop() {
            nodes += 1;
            if let Some(reason) = self.reason_to_give_up(nodes) {
                return Found::GaveUp(reason);
            }
            match task {
                Task::TryUnanswered(node) => self.try_unanswered(&node),
                Task::Visit(mut node) => {
                    let has_moved = self.take_harmless(&mut node);
                    let heads = self.heads(&node);
                    if heads.is_empty() {
                        return Found::Order(self.order(&node));
                    }
                    if !has_moved || self.remember(&node) {
                        self.try_answered(node, heads);
                    }
                }
            }
        }
        Found::Refuted(self.longest())
    }

    fn reason_to_give_up(&self, nodes: usize) -> Option<GaveUp> {
        let bytes = self.node_bytes + self.links.capacity() * size_of::<Link>();
        if self.model.is_exhausted() {
            Some(GaveUp::Steps)
        } else if self.model.memory_bytes() + bytes as u64 > self.limits.memory_bytes_max {
            Some(GaveUp::Memory)
        } else if nodes % NODES_BETWEEN_LOOKS == 1 && !(self.limits.may_go_on)() {
            Some(GaveUp::Time)
        } else {
            None
        }
    }

    /// The next answered call of each client.
    fn heads(&self, node: &Node) -> Vec<ClientCall> {
        let clients = self.clients.answered.iter().zip(&node.progress);
        clients.filter_map(|(calls, &done)| calls.get(done as usize).copied()).collect()
    }

    /// Takes the calls that restrict no other; false if there are none.
    fn take_harmless(&mut self, node: &mut Node) -> bool {
        let before = node.last;
        loop {
            let mut has_overwritten = false;
            for (client, calls) in self.clients.answered.iter().enumerate() {
                while let Some(call) = calls.get(node.progress[client] as usize)
                    && let Some(state) = self.harmless_step(node, call)
                {
                    has_overwritten |= call.effect != Effect::ReadOnly;
                    self.take(node, call, state);
                }
            }
            // Reads can make an overwrite harmless, which the next node finds.
            if !has_overwritten {
                return node.last != before;
            }
        }
    }

    fn harmless_step(&mut self, node: &Node, call: &ClientCall) -> Option<u32> {
        let state = node.states[call.partition];
        match call.effect {
            Effect::ReadOnly => self.model.step(state, call.op),
            Effect::Overwrite if self.is_unread(node, call.partition, state) => {
                self.model.step(state, call.op).filter(|&next| self.is_unread(node, call.partition, next))
            }
            // The model may not have declared its reads.
            Effect::Conditional if self.writes == Writes::InRealTime => {
                self.model.step(state, call.op).filter(|&next| next == state)
            }
            Effect::Overwrite | Effect::Always | Effect::Conditional => None,
        }
    }

    /// Whether it is known that no remaining read accepts `state`.
    fn is_unread(&self, node: &Node, partition: usize, state: u32) -> bool {
        let uses = self.overwrites.uses(partition, state);
        uses.is_some_and(|uses| !uses.readers.iter().any(|read| node.is_pending(read)))
    }

    /// A remaining read that needs the present state of `partition`, if no remaining call leads to that state.
    fn dependent_read(&self, node: &Node, partition: usize) -> Option<ClientCall> {
        let uses = self.overwrites.uses(partition, node.states[partition])?;
        if uses.writers.iter().any(|write| node.is_pending(write)) {
            return None;
        }
        uses.dependents.iter().find(|read| node.is_pending(read)).copied()
    }

    fn try_answered(&mut self, node: Node, mut heads: Vec<ClientCall>) {
        heads.sort_unstable_by_key(|call| Reverse((call.end, call.index)));
        if let Some(call) = self.ruled_out(&node, &heads) {
            self.note_blocked(&node, &[call]);
            return;
        }
        let deadline = self.deadline(&heads);
        let mut children = Vec::new();
        for call in heads.iter().filter(|call| call.start <= deadline) {
            if let Some(state) = self.model.step(node.states[call.partition], call.op) {
                children.extend(self.child(&node, call, state));
            }
        }
        self.note_blocked(&node, &heads);
        if !self.clients.unanswered.is_empty() {
            self.tasks.push(Task::TryUnanswered(node));
        }
        self.tasks.extend(children.into_iter().map(Task::Visit));
    }

    /// The latest ones are tried first.
    fn try_unanswered(&mut self, node: &Node) {
        let deadline = self.deadline(&self.heads(node));
        for call in self.clients.unanswered.iter().take_while(|call| call.start <= deadline) {
            if call.position <= node.progress[call.client]
                && node.is_pending(call)
                && let Some(state) = self.model.step(node.states[call.partition], call.op)
                && !self.is_unread(node, call.partition, state)
                && let Some(child) = self.child(node, call, state)
            {
                self.tasks.push(Task::Visit(child));
            }
        }
    }

    /// Calls that start later than this are not tried.
    fn deadline(&self, heads: &[ClientCall]) -> u64 {
        match self.writes {
            Writes::InRealTime => heads.iter().filter_map(|call| call.end).min().unwrap_or(u64::MAX),
            Writes::InAnyOrder => u64::MAX,
        }
    }

    /// A remaining call that can no longer return its output.
    fn ruled_out(&mut self, node: &Node, heads: &[ClientCall]) -> Option<ClientCall> {
        let mut pending = heads.iter().rev().chain(&self.guides).filter(|call| node.is_pending(call));
        let call = *pending.find(|call| self.model.rules_out(node.states[call.partition], call.op))?;
        self.guides.retain(|guide| guide.index != call.index);
        self.guides.truncate(GUIDES_MAX - 1);
        self.guides.insert(0, call);
        Some(call)
    }

    /// The node after `call`, unless it is pruned.
    fn child(&mut self, node: &Node, call: &ClientCall, state: u32) -> Option<Node> {
        if state != node.states[call.partition] && self.dependent_read(node, call.partition).is_some() {
            return None;
        }
        let mut child = node.clone();
        self.take(&mut child, call, state);
        if self.remember(&child) {
            return Some(child);
        }
        self.links.pop();
        None
    }

    fn take(&mut self, node: &mut Node, call: &ClientCall, state: u32) {
        node.states[call.partition] = state;
        if call.end.is_some() {
            node.progress[call.client] += 1;
        } else {
            node.used.push(call.index);
        }
        self.links.push(Link { index: call.index, previous: node.last });
        node.last = Some(self.links.len() - 1);
    }

    /// False if a node that allows at least as much was reached before.
    fn remember(&mut self, node: &Node) -> bool {
        let key = [&node.progress[..], &node.states[..]].concat();
        let bytes = NODE_BYTES + 2 * (size_of_val(&key[..]) + size_of_val(&node.used[..]));
        let known = self.memo.entry(key).or_default();
        self.model.0.add_work(known.len() as u64);
        if known.iter().any(|used| used.iter().all(|index| node.used.contains(index))) {
            return false;
        }
        known.push(node.used.clone());
        self.node_bytes += bytes;
        true
    }

    fn note_blocked(&mut self, node: &Node, calls: &[ClientCall]) {
        let len = node.progress.iter().sum();
        if len > self.longest_len {
            self.longest_len = len;
            self.blocked.clear();
        }
        if len == self.longest_len && self.blocked.is_empty() {
            let blocked = calls.iter().map(|&call| {
                let is_write = call.effect == Effect::Overwrite;
                let dependent_read = if is_write { self.dependent_read(node, call.partition) } else { None };
                Blocked { call, state: node.states[call.partition], dependent_read }
            });
            self.blocked = blocked.collect();
        }
    }

    fn longest(mut self) -> Longest {
        self.blocked.sort_unstable_by_key(|blocked| (blocked.call.end, blocked.call.index));
        let Blocked { call: first, state, dependent_read } = self.blocked[0];
        let blocked = self.blocked.iter().take(BLOCKED_NAMED_MAX).map(|blocked| blocked.call);
        let earlier = &self.clients.answered[first.client][..first.position as usize];
        let previous = earlier.iter().rfind(|call| call.partition == first.partition).copied();
        let calls = dependent_read.into_iter().chain(blocked).chain(previous);
        Longest { calls: calls.map(|call| call.index).collect(), state }
    }

    fn order(&self, node: &Node) -> Vec<usize> {
        let links = std::iter::successors(node.last, |&link| self.links[link].previous);
        let mut order: Vec<usize> = links.map(|link| self.links[link].index).collect();
        order.reverse();
        order
    }
}

impl Node {
    /// Whether `call` has not taken effect.
    fn is_pending(&self, call: &ClientCall) -> bool {
        if call.end.is_some() {
            self.progress[call.client] <= call.position
        } else {
            !self.used.contains(&call.index)
        }
    }
}
