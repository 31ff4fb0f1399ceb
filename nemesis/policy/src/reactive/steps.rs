//! The steps that scenarios share: choosing nodes, taking them out of the cluster, and waiting for the system's reaction.
//!
//! A step uses only families of faults that the user has asked for. Without the family it does nothing.

use std::ops::RangeInclusive;
use std::time::Duration;

use rand::RngExt;
use rand::seq::IndexedRandom;
use replication::NodeId;

use super::script::{Injected, Script};
use crate::action::{Action, Plan};
use crate::disturbance::{Disturbance, Fate};
use crate::fault::{Fault, FaultFamily, PacketFault, Shape};
use crate::target::{Target, minority, sample};
use crate::trigger::{Event, Trigger};
use crate::{CHURN, Crashes};

/// Latency would keep a system from electing anyone if its failovers are faster than this.
const LATENCY_FROM: Duration = Duration::from_millis(150);

/// Clients may need this long to find a new primary, even if the system is faster.
const CLIENT_FAILOVER_TIMEOUT: Duration = Duration::from_millis(500);

/// Number of seeds among which a packet fault of the wanted strength is sought.
const SEEDS_MAX: usize = 200;

/// Random choices.
impl Script {
    pub(super) fn one_in(&self, n: u32) -> bool {
        self.rng().random_ratio(1, n)
    }

    pub(super) fn percent(&self, percent: u32) -> bool {
        self.rng().random_ratio(percent, 100)
    }

    pub(super) fn number(&self, range: RangeInclusive<u32>) -> u32 {
        self.rng().random_range(range)
    }

    pub(super) fn pick<T: Clone>(&self, options: &[T]) -> Option<T> {
        options.choose(&mut *self.rng()).cloned()
    }

    /// A random multiple of `span`.
    pub(super) fn scaled(&self, span: Duration, factors: RangeInclusive<f64>) -> Duration {
        span.mul_f64(self.rng().random_range(factors))
    }

    /// A time from about a millisecond to `longest`. Every order of magnitude is as likely as any other.
    pub(super) fn up_to(&self, longest: Duration) -> Duration {
        let doublings = self.number(0..=longest.as_millis().max(1).ilog2());
        self.scaled(Duration::from_millis(2_u64.saturating_pow(doublings)), 0.5..=1.0)
    }

    /// The same from a millisecond up to the time that a failover takes.
    pub(super) fn up_to_a_failover(&self) -> Duration {
        let typical = self.failover_time().typical();
        (2 * self.up_to(typical)).min(typical)
    }

    /// A random multiple of the time that a failover takes.
    pub(super) fn failovers(&self, factors: RangeInclusive<f64>) -> Duration {
        let typical = self.failover_time().typical();
        self.scaled(typical, factors)
    }
}

/// Nodes.
impl Script {
    /// The replicas that are members now.
    pub(super) fn replicas(&self) -> Vec<NodeId> {
        let members = &self.observed().snapshot.cluster_state.members;
        if members.is_empty() {
            self.config().roster.replicas.clone()
        } else {
            members.iter().copied().collect()
        }
    }

    pub(super) fn replicas_except(&self, excluded: &[NodeId]) -> Vec<NodeId> {
        self.replicas().into_iter().filter(|node| !excluded.contains(node)).collect()
    }

    /// The last node that became primary. `None` in a system whose primary is unknown.
    pub(super) fn primary(&self) -> Option<NodeId> {
        self.observed().primary
    }

    /// Whether the system has a primary, and replaces it when it fails.
    pub(super) fn can_fail_over(&self) -> bool {
        self.primary().is_some() && 0 < self.config().roster.spares && self.failover_time().is_expected()
    }

    /// Whether any replicas may crash together, and then recover from their disks.
    pub(super) fn restarts_any_replicas(&self) -> bool {
        let roster = &self.config().roster;
        self.observed().snapshot.cluster_state.copies.is_empty()
            && roster.replicas.iter().all(|node| roster.crashes_of(*node) == Crashes::Any)
    }

    /// `first`, and random nodes that are not `excluded`: together as many as the system can lose.
    pub(super) fn minority_with(&self, first: NodeId, excluded: &[NodeId]) -> Vec<NodeId> {
        let size = minority(self.replicas().len()).min(self.config().roster.spares);
        let mut candidates = self.replicas_except(excluded);
        candidates.retain(|node| *node != first);
        let mut nodes = vec![first];
        nodes.extend(sample(&candidates, size.saturating_sub(1), &mut self.rng()));
        nodes
    }

    /// These nodes as a target that keeps their roles in a replay.
    pub(super) fn target(&self, nodes: &[NodeId]) -> Target {
        match self.primary() {
            Some(primary) => Target::Relative { nodes: nodes.to_vec(), primary },
            None => Target::Named(nodes.to_vec()),
        }
    }
}

/// Faults.
impl Script {
    /// Whether the user has asked for the whole `family`, or for `churn`, which consists of partitions, packet faults and pauses.
    pub(super) fn allows(&self, family: FaultFamily) -> bool {
        let nemeses = &self.config().nemeses;
        let is_of_churn = matches!(family, FaultFamily::Partition | FaultFamily::Packet | FaultFamily::Pause);
        (is_of_churn && nemeses.has(CHURN))
            || nemeses.nemeses().iter().any(|nemesis| nemesis.is_family() && nemesis.family == family)
    }

    pub(super) fn allows_any(&self, families: &[FaultFamily]) -> bool {
        families.iter().any(|family| self.allows(*family))
    }

    pub(super) async fn inject(&self, fault: Fault, nodes: &[NodeId]) -> Option<Injected> {
        if !self.allows(fault.family()) {
            return None;
        }
        self.begin(fault, self.target(nodes)).await
    }

    /// Partitions `nodes` from the others.
    pub(super) async fn cut_off(&self, nodes: &[NodeId]) -> Option<Injected> {
        let shape = if nodes.len() == 1 { Shape::One } else { Shape::Majority };
        self.inject(Fault::Partition(shape), nodes).await
    }

    /// Injects a `fault` of one link from each of `senders` to each of `receivers`.
    pub(super) async fn inject_on_links(
        &self,
        fault: Fault,
        senders: &[NodeId],
        receivers: &[NodeId],
    ) -> Vec<Injected> {
        let mut injected = Vec::new();
        for sender in senders {
            for receiver in receivers {
                injected.extend(self.inject(fault, &[*sender, *receiver]).await);
            }
        }
        injected
    }

    /// Kills `nodes` or cuts their power, unless they hold all copies of data that is kept in memory.
    pub(super) async fn crash(&self, nodes: &[NodeId]) -> Option<Injected> {
        if self.are_all_copies_in(&nodes.iter().copied().collect()) {
            return None;
        }
        self.inject(self.kind_of_crash(), nodes).await
    }

    /// A kill or a power loss. Only a power loss takes unsynced data. Only a kill closes connections, and lets a recovery read data that
    /// is not on the disk yet.
    pub(super) fn kind_of_crash(&self) -> Fault {
        let kills = !self.allows(FaultFamily::Power) || self.allows(FaultFamily::Kill) && self.one_in(3);
        if kills { Fault::Kill } else { Fault::Power }
    }

    /// Takes `nodes` out of the cluster in some way. Returns no fault if there is none.
    ///
    /// A partition comes first, because only that also stops messages that are in progress.
    pub(super) async fn remove(&self, nodes: &[NodeId]) -> Vec<Injected> {
        let cut = self.cut_off(nodes).await;
        let mut stop = None;
        if cut.is_none() || self.one_in(3) {
            if self.allows(FaultFamily::Pause) && self.one_in(3) {
                stop = self.inject(Fault::Pause, nodes).await;
            } else {
                stop = self.crash(nodes).await;
            }
        }
        if cut.is_none() && stop.is_none() {
            stop = self.inject(Fault::Pause, nodes).await;
        }
        stop.into_iter().chain(cut).collect()
    }

    /// Makes every message between nodes take longer than the nemesis needs to react to an event. A partition at that event then drops
    /// what the node sent after it. Elections are also contested more often.
    pub(super) async fn add_latency(&self) {
        if self.allows(FaultFamily::Packet) && LATENCY_FROM <= self.failover_time().typical() {
            self.begin(Fault::Packet(PacketFault::Latency), Target::All).await;
        }
    }

    /// Mostly duplicates many messages on all links, and often reorders them, if the nodes use datagrams. TCP would hide both.
    pub(super) async fn add_disorder(&self) {
        if !self.allows(FaultFamily::Packet) || !self.observed().snapshot.uses_datagrams {
            return;
        }
        if !self.one_in(4) {
            self.disturb_all_links(Fault::Packet(PacketFault::Duplicate)).await;
        }
        if self.one_in(2) {
            self.disturb_all_links(Fault::Packet(PacketFault::Reorder)).await;
        }
    }

    /// Injects `fault` with a seed that affects many messages, and delays them by less than a failover.
    pub(super) async fn disturb_all_links(&self, fault: Fault) {
        let typical = self.failover_time().typical();
        let nodes = self.replicas().len();
        let is_strong = |Plan { action, .. }| match action {
            Action::Disturb(Disturbance {
                links,
                fate: Fate::Doubled { percent, ms_max } | Fate::Overtaken { percent, ms_max },
                ..
            }) => nodes <= links.len() && 30 <= percent && Duration::from_millis(ms_max) < typical,
            _ => false,
        };
        let mut seeds = (0..SEEDS_MAX).map(|_| self.seed());
        if let Some(seed) = seeds.find(|seed| self.plan(fault, &Target::All, *seed).is_some_and(is_strong)) {
            self.begin_with_seed(fault, Target::All, seed).await;
        }
    }
}

/// Reactions of the system.
impl Script {
    /// Waits until a node that is not `removed` becomes primary, and measures how long that takes.
    pub(super) async fn failover(&self, removed: &[NodeId]) -> Option<NodeId> {
        let begin = self.now();
        let timeout = self.failover_time().timeout();
        let primary = self.new_primary(removed, timeout).await;
        match primary {
            Some(_) => self.failover_time().add(self.now() - begin),
            None => self.failover_time().add_timeout(),
        }
        primary
    }

    /// Waits until a node that is not `excluded` becomes primary.
    pub(super) async fn new_primary(&self, excluded: &[NodeId], timeout: Duration) -> Option<NodeId> {
        let deadline = self.now() + timeout;
        loop {
            let left = deadline.saturating_sub(self.now());
            let node = self.event(Trigger::next(Event::NewPrimary), left).await?.node?;
            if !excluded.contains(&node) {
                return Some(node);
            }
        }
    }

    /// Waits for `count` successful writes, for as long as clients may need to find a new primary.
    pub(super) async fn writes(&self, count: u32) {
        let timeout = self.failover_time().typical().max(CLIENT_FAILOVER_TIMEOUT);
        self.writes_within(count, timeout).await;
    }

    /// Waits for `count` successful writes, and for longer than `timeout` if they are slow. Without any load this returns at once.
    pub(super) async fn writes_within(&self, count: u32, timeout: Duration) {
        if let Some(write) = self.write_trigger() {
            let timeout = timeout.max(self.observed().latency.time_for_an_operation());
            self.event(Trigger { count, ..write }, timeout).await;
        }
    }

    /// The next successful write. Any operation counts if no write has succeeded in this run. `None` if nothing has.
    pub(super) fn write_trigger(&self) -> Option<Trigger> {
        let counts = self.observed().counts;
        match (counts.writes, counts.acknowledgements) {
            (0, 0) => None,
            (0, _) => Some(Trigger::next(Event::Acknowledgement)),
            _ => Some(Trigger::next_write()),
        }
    }

    /// Waits for a system that has stopped serving, for as long as it may take to recover. The next fault could restart the node that
    /// hangs, and the downtime would then be too short to count.
    pub(super) async fn await_service(&self) {
        self.until(self.config().recovery, |observed| !observed.has_stopped_serving()).await;
    }

    /// Lets the new primary acknowledge some writes, and clients read them.
    pub(super) async fn let_clients_work(&self) {
        self.writes(self.number(2..=8)).await;
        self.sleep(self.failovers(0.05..=0.3).min(CLIENT_FAILOVER_TIMEOUT)).await;
        // Faults that end now are recorded with this event, so in a replay they also outlast a slower election.
        self.writes(1).await;
    }
}
