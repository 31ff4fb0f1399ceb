//! The nemesis `churn`: one change of the primary after another, without a recovery in between.
//!
//! Deep bugs need what several interrupted primaries leave behind: divergent logs, old messages and pending retries. A scenario that
//! heals the cluster erases all that. So this run is a series of *turns*. In each, a minority is removed, usually with the primary, and
//! the nodes that were removed before return at that moment. What was in flight on a link arrives when its nodes meet again.
//! Most runs add latency, and some add a long tail of late messages.
//! If the nodes dial for each request, single requests and replies are also held over several turns, while later ones pass.
//!
//! Most turns draw their minority and their [ending](endings) one by one, and the others lead to [`rare_elections`]. Each run draws its own
//! [`Style`], because a bug needs one kind of turn many times. The engine's `around_failovers` places the operations of each turn.

mod endings;
mod rare_elections;

use std::time::Duration;

use replication::NodeId;

use self::endings::Ending;
use super::script::{Injected, Script};
use crate::episode::Episode;
use crate::fault::{ConnectionFault, Fault, FaultFamily, PacketFault, Shape};
use crate::target::Target;
use crate::trigger::Trigger;

/// The first guess of the longest turn, as a multiple of the time in which the system claims to notice a silent node.
const TURN_DETECTORS: u32 = 6;

/// A system tolerates delays if it then acknowledges so many writes, each within the time in which it claims to notice a silent node.
const DELAYED_WRITES: u32 = 3;

/// The cluster is healed after so many turns in a row that have timed out. The system may need all its nodes, or faster links.
const TIMEOUTS_MAX: u32 = 2;

/// What happens so soon after the removal of a primary was under way before. The removed nodes still run for this long.
const UNDER_WAY_MAX: Duration = Duration::from_millis(150);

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
    /// The next two turns are [`Churn::elect_among_close_logs`].
    has_close_logs: u32,
    /// The next two turns are [`Churn::elect_twice_in_one_term`], if the user has asked for crashes.
    repeats_term: u32,
}

/// The nodes that a turn removes.
#[derive(Debug, Clone, Copy)]
enum Minority {
    Backups,
    /// The primary, with any other nodes.
    WithPrimary,
    /// The primary, with the nodes that were removed beside the last one. They keep entries that only they and that primary had.
    ProlongedWithPrimary,
    /// The primary, with nodes that are connected.
    NewWithPrimary,
}

#[derive(Debug)]
struct Churn {
    script: Script,
    style: Style,
    /// If the primary is among them, it is the first.
    removed: Vec<NodeId>,
    /// The faults that keep them away.
    removal: Vec<Injected>,
    /// The connected replicas, in the order in which they have returned.
    connected: Vec<NodeId>,
    /// Whether the connected nodes have to elect a primary.
    is_failing_over: bool,
    /// The one of them that has stood for election in this turn, as far as the ending has shown that.
    candidate: Option<NodeId>,
    /// The fault that holds some connections of one node.
    hold: Option<Injected>,
    tolerates_delays: bool,
    timeout: Duration,
    timeouts: u32,
    /// Whether the last turn had a successful write.
    has_written: bool,
}

pub(super) async fn run(script: Script) {
    script.sleep(script.window().start).await;
    let mut churn = Churn::new(script.clone());
    // With three nodes, this has found no bug that the turns miss.
    if 5 <= script.replicas().len() && script.can_fail_over() && script.one_in(2) {
        script.begin_scenario();
        rare_elections::second_term(&script).await;
        script.end_all().await;
        script.begin_scenario_at_whole_ms().await;
    }
    churn.delay_messages().await;
    churn.await_end_of_turn(churn.draw_writes()).await;
    while script.fault_count() + 2 * TURN_FAULTS_MAX < Episode::COUNT_MAX {
        churn.play().await;
    }
}

impl Style {
    fn draw(script: &Script) -> Self {
        Self {
            ends_early: level(script, [25, 60, 90]),
            removes_backup: level(script, [10, 30, 55]),
            cuts_one_way: level(script, [0, 10, 30]),
            prolongs_absence: level(script, [20, 50, 80]),
            pauses: level(script, [0, 40, 90]),
            crashes: level(script, [10, 20, 40]),
            has_close_logs: level(script, [0, 20, 50]),
            repeats_term: level(script, [10, 40, 70]),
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
            has_written: false,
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
        // On a lasting connection, a late message overtakes nothing, and delays all that follow.
        let can_reorder =
            script.observed().snapshot.uses_datagrams || script.observed().snapshot.dials_per_request;
        if script.one_in(if can_reorder { 2 } else { 6 }) {
            script.begin(Fault::Packet(PacketFault::LongTail), Target::All).await;
        }
        if script.observed().snapshot.uses_datagrams && script.one_in(2) {
            script.disturb_all_links(Fault::Packet(PacketFault::Duplicate)).await;
        }
    }

    /// Plays the next turn, or the next two.
    async fn play(&mut self) {
        let script = self.script.clone();
        let is_serving = self.has_written && !self.is_failing_over;
        let can_crash = script.allows_any(&[FaultFamily::Kill, FaultFamily::Power]);
        if self.timeouts == TIMEOUTS_MAX {
            self.recover().await;
            self.await_end_of_turn(self.draw_writes()).await;
        } else if is_serving && can_crash && script.percent(self.style.repeats_term) {
            self.elect_twice_in_one_term().await;
        } else if is_serving && script.percent(self.style.has_close_logs) {
            self.elect_among_close_logs().await;
        } else {
            self.play_random_turn().await;
        }
    }

    async fn play_random_turn(&mut self) {
        let script = self.script.clone();
        let removed = self.choose(self.draw_minority());
        let removal = self.remove(&removed).await;
        let restarts = if self.has_written { self.style.crashes } else { RESTARTS_IN_ELECTION };
        if script.percent(restarts)
            && let Some(node) = script.pick(&self.staying_beside(&removed))
        {
            let restart = script.crash(&[node]).await;
            script.end(restart).await;
        }
        self.exchange(removed, removal).await;
        self.await_end_of_turn(self.draw_ending()).await;
    }

    /// Returns false after the timeout.
    async fn await_end_of_turn(&mut self, ending: Ending) -> bool {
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
        let has_ended = self.await_ending(ending).await;
        if !has_ended {
            script.sleep_whole_ms(Duration::ZERO).await;
        }
        let counts = script.observed().counts;
        self.has_written = writes < counts.writes;
        if elections < counts.new_primaries || self.has_written {
            self.is_failing_over = false;
        }
        self.timeouts = if has_ended { 0 } else { self.timeouts + 1 };
        has_ended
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

    fn draw_minority(&self) -> Minority {
        if self.script.percent(self.style.removes_backup) {
            Minority::Backups
        } else if self.script.percent(self.style.prolongs_absence) {
            Minority::ProlongedWithPrimary
        } else {
            Minority::WithPrimary
        }
    }

    fn choose(&self, minority: Minority) -> Vec<NodeId> {
        let script = &self.script;
        let primary = self.likely_primary();
        match minority {
            Minority::Backups => {
                let backup = script.pick(&self.staying_beside(&[primary]));
                script.minority_with(backup.unwrap_or(primary), &[primary])
            }
            Minority::WithPrimary => script.minority_with(primary, &[]),
            Minority::ProlongedWithPrimary => {
                let excluded = Vec::from_iter(self.connected.iter().chain(self.removed.first()).copied());
                script.minority_with(primary, &excluded)
            }
            Minority::NewWithPrimary => script.minority_with(primary, &self.removed),
        }
    }

    /// The connected nodes that are not among those to be `removed`.
    fn staying_beside(&self, removed: &[NodeId]) -> Vec<NodeId> {
        Vec::from_iter(self.connected.iter().copied().filter(|node| !removed.contains(node)))
    }

    /// Lets the last minority return, now that the `removal` of the next one has begun. So the links between the two never open.
    async fn exchange(&mut self, removed: Vec<NodeId>, removal: Vec<Injected>) {
        let script = self.script.clone();
        self.is_failing_over |= removed.contains(&self.likely_primary());
        script.end(std::mem::replace(&mut self.removal, removal)).await;
        self.connected.append(&mut self.removed);
        self.connected.retain(|node| !removed.contains(node));
        if self.hold.is_some() && script.one_in(HOLDS_ONE_IN) {
            script.end(self.hold.take()).await;
        }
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
        let can_hold = !script.choices().without.contains(FaultFamily::Packet);
        if can_hold && script.observed().snapshot.uses_datagrams && script.one_in(2) {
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
