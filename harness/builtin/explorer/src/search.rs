//! The search: from every state to all states that can follow it, breadth first. So the first violation has one of the shortest paths.

use hashbrown::HashSet;
use rustc_hash::FxBuildHasher;

use crate::bounds::Bounds;
use crate::client::Progress;
use crate::explored::Explored;
use crate::judge::{HistoryId, Judge, OracleId};
use crate::reaction::Observation;
use crate::script::{Delivery, commands};
use crate::state_table::{Actor, ActorId, PacketId, Spent, StateTable};
use crate::stimulus::Stimulus;

/// A state of all nodes, clients and messages, with what happened before, as a few numbers.
#[derive(Debug, Clone)]
struct Cluster {
    /// Its index in the order in which states were found.
    number: u32,
    actors: Box<[ActorId]>,
    /// The messages that may still arrive, sorted.
    packets: Box<[PacketId]>,
    /// How often a message has arrived once more.
    copies: u32,
    /// The sum of the hashes of all nodes, clients and messages.
    sum: u64,
    oracle: OracleId,
    story: HistoryId,
}

/// How a state was reached first.
#[derive(Debug, Clone, Copy)]
struct Link {
    /// The number of the state before.
    before: u32,
    delivery: Delivery,
}

/// What a search has found.
#[derive(Debug, Clone)]
pub struct Found {
    /// Number of different states.
    pub states: usize,
    /// Number of different states of single nodes and clients.
    pub actors: usize,
    /// Number of different states of the oracle.
    pub oracles: usize,
    /// The largest number of operations that were answered in one state.
    pub answered: usize,
    /// Number of steps of the longest path.
    pub steps: u32,
    pub end: End,
}

/// Why a search ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum End {
    /// There is no other state within the bounds, and all of them are right.
    Exhausted,
    /// It reached its largest number of states.
    Stopped,
    /// A state is wrong.
    Violation {
        /// One of the shortest ways to it, as a protocol script.
        script: Vec<String>,
        wrong: Vec<String>,
    },
}

/// A search that is in progress.
#[derive(Debug)]
pub(crate) struct Search<S: Explored> {
    bounds: Bounds,
    /// The only node whose clock advances, if the question is whether it disturbs the others.
    deaf: Option<usize>,
    states: StateTable<S>,
    judge: Judge<S>,
    known: HashSet<u64, FxBuildHasher>,
    /// `None` for a state in which the search began.
    links: Vec<Option<Link>>,
    /// The states that were found in this round.
    next: Vec<Cluster>,
    wrong: Vec<String>,
}

impl<S: Explored> Search<S> {
    /// A search that has not begun.
    pub(crate) fn new(bounds: Bounds, deaf: Option<usize>, states: StateTable<S>) -> Self {
        Self {
            bounds,
            deaf,
            states,
            judge: Judge::new(),
            known: HashSet::default(),
            links: Vec::new(),
            next: Vec::new(),
            wrong: Vec::new(),
        }
    }

    /// Searches everything that can follow a cluster of `actors`, whose nodes have reported `seen`. One message of `late` may still arrive,
    /// if there are any.
    pub(crate) fn run(mut self, actors: Box<[ActorId]>, seen: &[Observation<S>], late: &[PacketId]) -> Found {
        let blank = self.judge.intern_oracle((S::ORACLE)(&self.states.config));
        let oracle = self.judge.show(blank, seen);
        let story = self.judge.intern_history(Vec::new());
        let beginnings = if late.is_empty() { vec![late] } else { late.chunks(1).collect() };
        for (number, packets) in (0..).zip(beginnings) {
            let sum = packets.first().map_or(0, |packet| self.states.packet_hash(*packet));
            let actors = actors.clone();
            let packets = packets.into();
            self.next.push(Cluster { number, actors, packets, copies: 0, sum, oracle, story });
            self.links.push(None);
        }
        let mut steps = 0;
        while !self.next.is_empty() {
            steps += 1;
            for cluster in &std::mem::take(&mut self.next) {
                self.expand(cluster);
                if !self.wrong.is_empty() || self.bounds.states <= self.known.len() {
                    return self.found(steps, End::Stopped);
                }
            }
        }
        self.found(steps, End::Exhausted)
    }

    fn found(self, steps: u32, end: End) -> Found {
        let end = if self.wrong.is_empty() {
            end
        } else {
            End::Violation { script: commands(&self.states, &self.path()), wrong: self.wrong }
        };
        Found {
            states: self.known.len(),
            actors: self.states.actors.len(),
            oracles: self.judge.oracles.len(),
            answered: self.judge.answered,
            steps,
            end,
        }
    }

    /// Finds all states that can follow `cluster`.
    fn expand(&mut self, cluster: &Cluster) {
        let urgent = cluster.packets.iter().find(|packet| self.states.is_urgent(**packet));
        if self.bounds.hurries_clients()
            && let Some(&urgent) = urgent
        {
            return self.deliver(cluster, urgent);
        }
        for equal in cluster.packets.chunk_by(PartialEq::eq) {
            self.deliver(cluster, equal[0]);
        }
        let spent = self.states.spent(cluster.actors.iter().copied());
        let waiting = cluster.actors.iter().find(|actor| self.states.is_planned_append(**actor)).copied();
        for (index, &actor) in cluster.actors.iter().enumerate() {
            // Clients that append are alike, so they begin in the order of their names.
            let is_later = Some(actor) != waiting && self.states.is_planned_append(actor);
            if is_later {
                continue;
            }
            let may_wait = self.deaf.is_none_or(|deaf| deaf == index);
            let spent = if may_wait { spent } else { Spent { timeouts: self.bounds.timeouts, ..spent } };
            for cause in self.local_stimuli(actor, spent) {
                for step in self.states.steps(actor, cause) {
                    self.reach(cluster, Delivery { actor, cause, step, again: false }, None);
                }
            }
        }
    }

    /// `packet` arrives, and perhaps once more later.
    fn deliver(&mut self, cluster: &Cluster, packet: PacketId) {
        let actor = cluster.actors[self.states.receiver(packet)];
        let cause = Stimulus::Packet(packet.original());
        for step in self.states.steps(actor, cause) {
            self.reach(cluster, Delivery { actor, cause, step, again: false }, Some(packet));
            if cluster.copies < self.bounds.copies && packet == packet.original() {
                self.reach(cluster, Delivery { actor, cause, step, again: true }, Some(packet));
            }
        }
    }

    /// What a node or client can do without a message.
    fn local_stimuli(
        &self,
        actor: ActorId,
        spent: Spent,
    ) -> impl Iterator<Item = Stimulus<PacketId>> + use<S> {
        let bounds = self.bounds;
        let (may_time_out, may_restart, may_wait, may_call) = match self.states.actor(actor) {
            Actor::Host(host) => {
                let may_wait = spent.timeouts < bounds.timeouts && host.clock.must_wait();
                let may_time_out = host.clock.due().is_some() && (may_wait || !host.clock.must_wait());
                (may_time_out, spent.restarts < bounds.crashes, S::IGNORES_EARLY && may_wait, false)
            }
            Actor::Caller(caller) => {
                let may_call = caller.progress == Progress::Planned;
                (caller.waits() && spent.resends < bounds.resends, false, false, may_call)
            }
        };
        let causes = [
            (may_time_out, Stimulus::Timeout),
            (may_restart, Stimulus::Restart),
            (may_wait, Stimulus::Wait),
            (may_call, Stimulus::Call),
        ];
        causes.into_iter().filter_map(|(may, cause)| may.then_some(cause))
    }

    /// Does the step of `passage`. If a message caused it, that one has `arrived`.
    fn reach(&mut self, cluster: &Cluster, delivery: Delivery, arrived: Option<PacketId>) {
        if !self.wrong.is_empty() {
            return;
        }
        let Self { states, judge, bounds, .. } = self;
        let step = states.step(delivery.step);
        let former = delivery.actor;
        let link = Some(Link { before: cluster.number, delivery });
        if let Some(broken) = &step.broken {
            self.wrong.push(broken.clone());
            self.links.push(link);
            return;
        }
        let oracle = judge.see(cluster.oracle, step.seen, states.seen(step.seen));
        let text = step.edge.as_ref().map(|edge| judge.extend(cluster.story, delivery.step, edge));
        let story = text.unwrap_or(cluster.story);
        let changes = step.actor != former || oracle != cluster.oracle || !step.sent.is_empty();
        let unblocks = bounds.hurries_clients() && arrived.is_some_and(|packet| states.is_urgent(packet));
        let actors = cluster.actors.iter().map(|&actor| if actor == former { step.actor } else { actor });
        if !(changes || unblocks) || !bounds.allow(states.spent(actors.clone())) {
            return;
        }
        let copies = cluster.copies + u32::from(delivery.again);
        let duplicate = if delivery.again { arrived.map(PacketId::late) } else { None };
        let sent = step.sent.iter().copied().chain(duplicate);
        let sum = cluster.sum.wrapping_sub(arrived.map_or(0, |packet| states.packet_hash(packet)));
        let sum = sent.clone().fold(sum, |sum, packet| sum.wrapping_add(states.packet_hash(packet)));
        let sum = sum.wrapping_sub(states.actor_hash(former)).wrapping_add(states.actor_hash(step.actor));
        let hash = sum.wrapping_add(judge.hash(oracle, story)).wrapping_add(u64::from(copies));
        let is_new = self.known.insert(hash);
        if !is_new {
            return;
        }
        let actors = actors.collect();
        let packets = packets_after(&cluster.packets, arrived, sent);
        let number = self.links.len() as u32;
        self.links.push(link);
        self.next.push(Cluster { number, actors, packets, copies, sum, oracle, story });
        self.wrong = judge.judge(oracle, story);
        self.wrong.extend(self.disturbance(former, self.states.step(delivery.step).actor));
    }

    /// Whether a primary stopped although only one node does not hear it.
    fn disturbance(&self, before: ActorId, after: ActorId) -> Option<String> {
        let leads = |actor| match self.states.actor(actor) {
            Actor::Host(host) if host.leads() => Some(host.node),
            Actor::Host(_) | Actor::Caller(_) => None,
        };
        if self.deaf.is_none() || leads(after).is_some() {
            return None;
        }
        let stopped = leads(before)?;
        Some(format!("{stopped} no longer leads, although only one node does not hear it"))
    }

    /// The steps that lead to the last state.
    fn path(&self) -> Vec<Delivery> {
        let mut path = Vec::new();
        let mut last = self.links.last().copied().flatten();
        while let Some(Link { before, delivery }) = last {
            path.push(delivery);
            last = self.links[before as usize];
        }
        path.reverse();
        path
    }
}

/// The messages that may arrive after a step: those `before` it without the one that has `arrived`, and the `new` ones.
fn packets_after(
    before: &[PacketId],
    arrived: Option<PacketId>,
    new: impl Iterator<Item = PacketId>,
) -> Box<[PacketId]> {
    let mut packets: Vec<PacketId> = before.iter().copied().chain(new).collect();
    if let Some(index) = arrived.and_then(|arrived| before.binary_search(&arrived).ok()) {
        packets.remove(index);
    }
    packets.sort_unstable();
    packets.into()
}
