//! The nemesis `churn`: one change of the primary after another, without a recovery in between.
//!
//! Deep bugs need what several interrupted primaries leave behind: divergent logs, old messages and pending retries. A scenario that
//! heals the cluster erases all that. So this run is a series of *turns*. In each, a minority is removed, usually with the primary, and
//! the nodes that were removed before return at that moment. What was in flight on a link arrives when its nodes meet again.
//! Most runs add latency, and half add a long tail of late messages.
//! If the nodes dial for each request, single requests and replies are also held over several turns, while later ones pass.
//!
//! A turn ends at one of the first writes, at one of the first syncs, which are the steps of an election, or at a candidacy or a new
//! primary if the manifest reports those. Each run draws its own [`Style`], because a bug needs one kind of turn many times.

use std::time::Duration;

use replication_core::NodeId;

use super::script::{Injected, Script};
use crate::episode::Episode;
use crate::fault::{ConnectionFault, Fault, PacketFault, Shape};
use crate::target::Target;
use crate::trigger::{Event, Trigger};

/// The first guess of the longest turn, as a multiple of the time in which the system claims to notice a silent node.
const TURN_DETECTORS: u32 = 6;

/// A system tolerates delays if it then acknowledges so many writes, each within the time in which it claims to notice a silent node.
const DELAYED_WRITES: u32 = 3;

/// The cluster is healed after so many turns in a row that have timed out. The system may need all its nodes, or faster links.
const TIMEOUTS_MAX: u32 = 2;

/// A turn that waits for a sync goes on with the next write if its nodes sync no more for this long.
const NEXT_SYNC_TIMEOUT: Duration = Duration::from_millis(250);

/// What happens so soon after the removal of a primary was under way before. The removed nodes still run for this long.
const UNDER_WAY_MAX: Duration = Duration::from_millis(150);

/// A turn goes on for up to this long after its event, which is a few rounds of messages.
const LINGERING_MAX: Duration = Duration::from_millis(128);

/// The most faults of one turn, with a margin.
const TURN_FAULTS_MAX: usize = 50;

/// How often a node that stays restarts after a turn without a write, in percent. It may just have voted.
const RESTARTS_IN_ELECTION: u32 = 60;

/// A turn holds connections of a node once in so many, and releases them as often.
const HOLDS_ONE_IN: u32 = 2;

/// How often the turns of one run do what, in percent.
#[derive(Debug, Clone, Copy)]
struct Style {
    /// A turn ends before its first write.
    ends_early: u32,
    /// A backup is removed in place of the primary. It is a few entries behind when it returns.
    removes_backup: u32,
    /// The removed nodes still hear the others, so their replies pile up.
    cuts_one_way: u32,
    /// In a group of five or more, the rest of the minority are nodes that have been removed already.
    prolongs_absence: u32,
    /// The removed nodes are paused too. They return with their old roles and terms.
    pauses: u32,
    /// A node that stays restarts, if the user has asked for crashes. Half as often, the removed nodes crash.
    crashes: u32,
}

/// When a turn ends.
#[derive(Debug, Clone, Copy)]
enum Ending {
    Writes(u32),
    Candidacy,
    NewPrimary,
    /// At this sync of the connected nodes. In Raft, the candidate syncs first, then a voter, the winner and a follower.
    Syncs(u32),
}

#[derive(Debug)]
struct Churn {
    script: Script,
    style: Style,
    removed: Vec<NodeId>,
    /// The faults that keep them away.
    removal: Vec<Injected>,
    /// The connected replicas, in the order in which they have returned.
    connected: Vec<NodeId>,
    /// Whether the connected nodes have to elect a primary.
    is_failing_over: bool,
    /// The first of them to have stood for election in this turn, as far as the ending has shown that.
    candidate: Option<NodeId>,
    /// The fault that holds some connections of one node.
    hold: Option<Injected>,
    tolerates_delays: bool,
    timeout: Duration,
    timeouts: u32,
}

pub(super) async fn run(script: Script) {
    script.sleep(script.window().start).await;
    let mut churn = Churn::new(script.clone());
    churn.delay_messages().await;
    while script.fault_count() + TURN_FAULTS_MAX < Episode::COUNT_MAX {
        churn.play_turn().await;
    }
}

impl Style {
    fn draw(script: &Script) -> Self {
        Self {
            ends_early: level(script, [20, 45, 80]),
            removes_backup: level(script, [10, 30, 55]),
            cuts_one_way: level(script, [0, 10, 30]),
            prolongs_absence: level(script, [0, 25, 60]),
            pauses: level(script, [0, 40, 90]),
            crashes: level(script, [10, 20, 40]),
        }
    }
}

fn level(script: &Script, percentages: [u32; 3]) -> u32 {
    script.pick(&percentages).expect("there are three")
}

impl Churn {
    fn new(script: Script) -> Self {
        Self {
            style: Style::draw(&script),
            removed: Vec::new(),
            removal: Vec::new(),
            connected: script.replicas(),
            is_failing_over: false,
            candidate: None,
            hold: None,
            tolerates_delays: true,
            timeout: TURN_DETECTORS * script.config().detector,
            timeouts: 0,
            script,
        }
    }

    /// With latency, every cut finds messages in flight. A system whose timeouts are too short for that gets no delays, because
    /// it would only retry.
    async fn delay_messages(&mut self) {
        if !self.tolerates_delays {
            return;
        }
        self.add_delays().await;
        let script = &self.script;
        if let Some(write) = script.write_trigger() {
            let writes = Trigger { count: DELAYED_WRITES, ..write };
            let timeout = DELAYED_WRITES * script.config().detector;
            self.tolerates_delays = script.event(writes, timeout).await.is_some();
        }
        if !self.tolerates_delays {
            script.begin_scenario_at_whole_ms().await;
            script.end_all().await;
        }
    }

    async fn add_delays(&self) {
        let script = &self.script;
        if !script.one_in(4) {
            script.add_latency().await;
        }
        if script.one_in(2) {
            script.begin(Fault::Packet(PacketFault::LongTail), Target::All).await;
        }
        if script.observed().snapshot.uses_datagrams && script.one_in(2) {
            script.disturb_all_links(Fault::Packet(PacketFault::Duplicate)).await;
        }
    }

    async fn play_turn(&mut self) {
        let script = self.script.clone();
        script.begin_scenario_at_whole_ms().await;
        self.hold_connections().await;
        let elections = script.observed().counts.new_primaries;
        if self.is_failing_over {
            script.sleep_whole_ms(UNDER_WAY_MAX.min(script.config().detector / 4)).await;
            if script.percent(self.style.pauses) {
                self.removal.extend(script.inject(Fault::Pause, &self.removed).await);
            }
        }
        let writes = script.observed().counts.writes;
        let has_ended = self.await_ending(self.draw_ending()).await;
        if !has_ended {
            script.sleep_whole_ms(Duration::ZERO).await;
        }
        let counts = script.observed().counts;
        if elections < counts.new_primaries || writes < counts.writes {
            self.is_failing_over = false;
        }
        self.timeouts = if has_ended { 0 } else { self.timeouts + 1 };
        if self.timeouts == TIMEOUTS_MAX {
            self.recover().await;
        } else {
            let restarts = if writes < counts.writes { self.style.crashes } else { RESTARTS_IN_ELECTION };
            self.exchange_nodes(restarts).await;
        }
    }

    /// With lasting connections, a hold would block its link, and the remaining nodes would have no majority.
    async fn hold_connections(&mut self) {
        let script = &self.script;
        let is_possible = self.hold.is_none() && script.observed().snapshot.dials_per_request;
        if is_possible
            && script.one_in(HOLDS_ONE_IN)
            && let Some(node) = script.pick(&self.connected)
        {
            self.hold = script.begin(Fault::Connection(ConnectionFault::Hold), script.target(&[node])).await;
        }
    }

    fn draw_ending(&self) -> Ending {
        let script = &self.script;
        let writes = Ending::Writes(script.number(1..=3));
        if !self.is_failing_over || !script.percent(self.style.ends_early) {
            return writes;
        }
        let mut endings = Vec::new();
        if script.primary().is_some() {
            endings.push(Ending::NewPrimary);
        }
        if 0 < script.observed().counts.view_changes {
            endings.push(Ending::Candidacy);
        }
        if 0 < script.observed().counts.syncs {
            let voters = self.connected.len() as u32;
            endings.push(Ending::Syncs(script.number(voters..=2 * voters + 1)));
        }
        script.pick(&endings).unwrap_or(writes)
    }

    /// Returns false after the timeout.
    async fn await_ending(&mut self, ending: Ending) -> bool {
        let script = self.script.clone();
        match ending {
            Ending::Writes(count) => self.await_writes(count).await,
            Ending::Candidacy => {
                self.candidate = self.await_connected(Event::ViewChange, self.timeout).await;
                script.sleep_whole_ms(script.scaled(LINGERING_MAX, 0.0..=1.0)).await;
                self.candidate.is_some()
            }
            Ending::NewPrimary => {
                let winner = self.await_connected(Event::NewPrimary, self.timeout).await;
                if script.one_in(2) {
                    script.sleep_whole_ms(script.up_to(LINGERING_MAX)).await;
                }
                winner.is_some()
            }
            Ending::Syncs(count) => {
                self.candidate = self.await_connected(Event::FileSync, self.timeout).await;
                self.candidate.is_some() && (self.await_syncs(count - 1).await || self.await_writes(1).await)
            }
        }
    }

    async fn await_writes(&self, count: u32) -> bool {
        let Some(write) = self.script.write_trigger() else {
            // Without any load, only time can end a turn.
            self.script.sleep_whole_ms(self.timeout).await;
            return true;
        };
        self.script.event(Trigger { count, ..write }, self.timeout).await.is_some()
    }

    /// Waits until the connected nodes are about to make so many further syncs. Returns false if they pause before.
    async fn await_syncs(&self, count: u32) -> bool {
        for _ in 0..count {
            let node = self.await_connected(Event::FileSync, NEXT_SYNC_TIMEOUT).await;
            if node.is_none() {
                return false;
            }
        }
        true
    }

    /// Waits for `event` at a connected node, and returns that node.
    async fn await_connected(&self, event: Event, timeout: Duration) -> Option<NodeId> {
        let deadline = self.script.now() + timeout;
        loop {
            let left = deadline.saturating_sub(self.script.now());
            let node = self.script.event(Trigger::next(event), left).await?.node?;
            if self.connected.contains(&node) {
                return Some(node);
            }
        }
    }

    /// Removes the next minority, and only then lets the last one return. So the links between the two never open.
    async fn exchange_nodes(&mut self, restart_percent: u32) {
        let script = self.script.clone();
        let primary = self.likely_primary();
        let backups = Vec::from_iter(self.connected.iter().copied().filter(|node| *node != primary));
        let removed = match script.pick(&backups) {
            Some(backup) if script.percent(self.style.removes_backup) => {
                script.minority_with(backup, &[primary])
            }
            Some(_) | None if script.percent(self.style.prolongs_absence) => {
                script.minority_with(primary, &self.connected)
            }
            Some(_) | None => script.minority_with(primary, &[]),
        };
        let removal = self.remove(&removed).await;
        self.connected.retain(|node| !removed.contains(node));
        if script.percent(restart_percent)
            && let Some(node) = script.pick(&self.connected)
        {
            let restart = script.crash(&[node]).await;
            script.end(restart).await;
        }
        script.end(std::mem::replace(&mut self.removal, removal)).await;
        self.connected.extend(self.removed.iter().filter(|node| !removed.contains(node)));
        if self.hold.is_some() && script.one_in(HOLDS_ONE_IN) {
            script.end(self.hold.take()).await;
        }
        self.is_failing_over |= removed.contains(&primary);
        self.removed = removed;
        self.candidate = None;
    }

    /// If nothing shows the primary or a candidate, this is the node that has been connected longest. It has the newest log.
    fn likely_primary(&self) -> NodeId {
        let observed = self.script.observed();
        match observed.primary.or(observed.servers.only_latest()) {
            Some(primary) if !self.is_failing_over && self.connected.contains(&primary) => primary,
            Some(_) | None => self.candidate.unwrap_or(self.connected[0]),
        }
    }

    async fn remove(&self, nodes: &[NodeId]) -> Vec<Injected> {
        let script = &self.script;
        if script.percent(self.style.cuts_one_way) {
            return Vec::from_iter(script.inject(Fault::Partition(Shape::OneWayOut), nodes).await);
        }
        if script.observed().snapshot.uses_datagrams && script.one_in(2) {
            // A partition would drop datagrams, whereas TCP delivers them late.
            let hold = Fault::Packet(PacketFault::HoldLink);
            let others = script.replicas_except(nodes);
            let mut holds = script.inject_on_links(hold, nodes, &others).await;
            holds.extend(script.inject_on_links(hold, &others, nodes).await);
            return holds;
        }
        let mut faults = Vec::from_iter(script.cut_off(nodes).await);
        if script.percent(self.style.crashes / 2) {
            faults.extend(script.crash(nodes).await);
        }
        faults
    }

    /// Heals everything, draws the delays anew, and allows more time for the next turns.
    async fn recover(&mut self) {
        self.script.end_all().await;
        self.removal.clear();
        self.hold = None;
        self.connected.append(&mut self.removed);
        self.is_failing_over = false;
        self.timeouts = 0;
        self.timeout += self.timeout / 2;
        self.candidate = None;
        self.script.writes_within(1, self.script.config().recovery).await;
        self.script.begin_scenario_at_whole_ms().await;
        self.delay_messages().await;
    }
}
