//! The nemesis against a model of a cluster, in virtual time.

mod latency;
mod stalls;
mod upgrades;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use replication::NodeId;

use super::{Access, Command, LastCopy, Reactive, ReactiveConfig, Snapshot};
use crate::action::Action;
use crate::cluster_state::ClusterState;
use crate::episode::{Episode, FaultId};
use crate::fault::{Fault, FaultFamily};
use crate::resolution::resolve;
use crate::roster::Roster;
use crate::runbook::OperatorState;
use crate::schedule::Schedule;
use crate::target::Target;
use crate::trigger::{Event, Occurrence, WRITE};

const STEP: Duration = Duration::from_millis(10);
const SECOND: Duration = Duration::from_secs(1);
const MINUTE: Duration = Duration::from_mins(1);

/// A cluster that serves one write in each step while its primary reaches a majority. Otherwise it elects another one.
struct Model {
    config: ReactiveConfig,
    /// `None` if it never replaces its primary.
    failover: Option<Duration>,
    is_durable: bool,
    primary: NodeId,
    without_primary: Duration,
    active: BTreeMap<FaultId, Action>,
    elections: u32,
    served: u32,
    /// When each fault began.
    begun: Vec<Duration>,
    /// When the first fault ended.
    first_end: Option<Duration>,
    /// When the last copy of data in memory was killed.
    lost_data_at: Option<Duration>,
    /// From then on it serves nothing.
    hangs_at: Duration,
    /// The time of each operation. None completes before.
    latency: Duration,
    /// Whether it serves while its messages are delayed.
    tolerates_delays: bool,
    /// Whether the nemesis is told who is primary, or only who acknowledges writes. Every running node then counts as a primary.
    reports_primary: bool,
    /// The syncs of each election, by the time for which there has been no primary.
    election_syncs: Vec<(Duration, Voter)>,
    /// How often the winner of an election was cut off at its first sync as the primary.
    winners_cut_at_once: u32,
    /// No step before this time counts as connected.
    counts_from: Duration,
    /// The steps in which no node was cut off.
    connected_steps: u32,
    /// Whether a node that no partition separated from some peer was down for a whole step.
    had_connected_node_down: bool,
    /// For how long a change of the members has been waiting for the end of a partition, and the longest such time.
    change_blocked: Duration,
    change_blocked_max: Duration,
    upgraded: BTreeSet<NodeId>,
    /// For how long some nodes, but not all, had the new version.
    mixed_time: Duration,
    /// It serves nothing while exactly so many nodes have the new version.
    hangs_with_upgraded: Option<usize>,
    /// The nodes with code in which stalls may be asked for. No thread ever reaches one.
    nodes_to_stall: Vec<NodeId>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Voter {
    Winner,
    Loser,
}

impl Model {
    fn new(nemeses: &str, nodes: usize, seed: u64) -> Self {
        let replicas = (1..=nodes).map(NodeId::replica).collect();
        let clients = "clients".parse().unwrap();
        let roster = Roster {
            replicas,
            reserve: Vec::new(),
            services: Vec::new(),
            clients,
            spares: (nodes - 1) / 2,
            layout: Default::default(),
            runbook: Default::default(),
        };
        let config = ReactiveConfig {
            nemeses: nemeses.parse().unwrap(),
            roster,
            seed,
            time_limit: MINUTE,
            interval: Duration::ZERO,
            detector: SECOND,
            recovery: 20 * SECOND,
            last_copy: LastCopy::Spared,
            has_clients: true,
        };
        Self {
            config,
            failover: Some(Duration::from_millis(450)),
            is_durable: true,
            primary: NodeId::replica(1),
            without_primary: Duration::ZERO,
            active: BTreeMap::new(),
            elections: 0,
            served: 0,
            begun: Vec::new(),
            first_end: None,
            lost_data_at: None,
            hangs_at: Duration::MAX,
            latency: Duration::ZERO,
            tolerates_delays: true,
            reports_primary: true,
            election_syncs: Vec::new(),
            winners_cut_at_once: 0,
            counts_from: Duration::ZERO,
            connected_steps: 0,
            had_connected_node_down: false,
            change_blocked: Duration::ZERO,
            change_blocked_max: Duration::ZERO,
            upgraded: BTreeSet::new(),
            mixed_time: Duration::ZERO,
            hangs_with_upgraded: None,
            nodes_to_stall: Vec::new(),
        }
    }

    fn run(&mut self) -> Schedule {
        let mut reactive = Reactive::new(
            self.config.clone(),
            crate::RunChoices::of_seed(self.config.seed, &self.config.nemeses),
        )
        .unwrap();
        let mut now = Duration::ZERO;
        while now < self.config.time_limit {
            if self.hangs_with_upgraded == Some(self.upgraded.len()) {
                reactive.note_failure();
            } else if (self.latency..self.hangs_at).contains(&now)
                && (self.tolerates_delays || !self.is_delayed())
            {
                self.work(&mut reactive);
            }
            if reactive.next_due().is_some_and(|due| due <= now) {
                while let Some(command) = reactive.step(Snapshot {
                    now,
                    cluster_state: self.cluster_state(),
                    pending: self.blocked_changes(),
                    nodes_to_stall: self.nodes_to_stall.clone(),
                    ..Snapshot::default()
                }) {
                    self.obey(command, now, &mut reactive);
                }
            }
            self.connected_steps += u32::from(self.is_connected() && self.counts_from <= now);
            self.change_blocked =
                if self.blocked_changes().is_empty() { Duration::ZERO } else { self.change_blocked + STEP };
            self.change_blocked_max = self.change_blocked_max.max(self.change_blocked);
            self.had_connected_node_down |= self.is_connected_node_down();
            if (1..self.config.roster.replicas.len()).contains(&self.upgraded.len()) {
                self.mixed_time += STEP;
            }
            now += STEP;
        }
        assert_eq!(self.active, BTreeMap::new(), "all faults have ended");
        reactive.schedule(now)
    }

    fn obey(&mut self, command: Command, now: Duration, reactive: &mut Reactive) {
        match command {
            Command::Begin { episode, that_node } => {
                let plan = resolve(&episode, &self.config.roster, &self.cluster_state(), that_node);
                let plan = plan.expect("no fault is skipped");
                self.note_cut_of_winner(&episode, &plan.nodes);
                self.active.insert(episode.id, plan.action);
                self.begun.push(now);
                if !self.is_durable && self.running().is_empty() {
                    self.lost_data_at.get_or_insert(now);
                }
            }
            Command::End(id) => {
                self.first_end.get_or_insert(now);
                let before = self.running();
                let action = self.active.remove(&id).expect("only active faults end");
                if let Action::Install { nodes, .. } = action {
                    for node in nodes {
                        self.upgraded.insert(node);
                        tell(reactive, Event::Ready, node);
                    }
                }
                for node in self.running().difference(&before) {
                    [Event::FirstMessage, Event::Ready]
                        .into_iter()
                        .for_each(|event| tell(reactive, event, *node));
                }
            }
        }
    }

    fn work(&mut self, reactive: &mut Reactive) {
        if self.has_majority(self.primary) {
            self.without_primary = Duration::ZERO;
            self.served += 1;
            reactive.note_server(self.primary);
            reactive.note_latency(Access::Write, self.latency);
            return reactive.note(&Occurrence {
                event: Event::Acknowledgement,
                detail: WRITE.to_owned(),
                node: None,
            });
        }
        reactive.note_failure();
        self.without_primary += STEP;
        if let Some(node) = self.syncing_voter().and_then(|voter| self.node_of(voter)) {
            tell(reactive, Event::FileSync, node);
        }
        if let Some(winner) = self.node_of(Voter::Winner)
            && self.failover.is_some_and(|time| time <= self.without_primary)
        {
            (self.primary, self.elections) = (winner, self.elections + 1);
            self.without_primary = Duration::ZERO;
            if self.reports_primary {
                tell(reactive, Event::NewPrimary, winner);
            }
        }
    }

    fn syncing_voter(&self) -> Option<Voter> {
        self.election_syncs.iter().find(|(time, _)| *time == self.without_primary).map(|(_, voter)| *voter)
    }

    fn node_of(&self, voter: Voter) -> Option<NodeId> {
        let mut majority =
            self.config.roster.replicas.iter().copied().filter(|node| self.has_majority(*node));
        match voter {
            Voter::Winner => majority.next(),
            Voter::Loser => majority.nth(1),
        }
    }

    /// Notes whether the fault that is about to begin cuts the winner off at the last sync of its election.
    fn note_cut_of_winner(&mut self, episode: &Episode, nodes: &BTreeSet<NodeId>) {
        let is_last_sync = self.election_syncs.last().is_some_and(|(time, _)| *time == self.without_primary);
        let has_winner = self.node_of(Voter::Winner).is_some_and(|winner| nodes.contains(&winner));
        if is_last_sync && has_winner && matches!(episode.fault, Fault::Partition(_)) {
            self.winners_cut_at_once += 1;
        }
    }

    fn is_connected(&self) -> bool {
        !self.active.values().any(|action| matches!(action, Action::Cut(_)))
    }

    /// No change of the members completes during a partition.
    fn blocked_changes(&self) -> BTreeSet<FaultId> {
        let changes = self.active.iter().filter(|(_, action)| matches!(action, Action::Change(_)));
        if self.is_connected() { BTreeSet::new() } else { changes.map(|(id, _)| *id).collect() }
    }

    fn is_connected_node_down(&self) -> bool {
        let replicas = &self.config.roster.replicas;
        let running = self.running();
        let mut down = replicas.iter().filter(|node| !running.contains(node));
        down.any(|node| replicas.iter().any(|peer| peer != node && !self.is_cut(*node, *peer)))
    }

    fn is_cut(&self, from: NodeId, to: NodeId) -> bool {
        self.active.values().any(|action| {
            matches!(action, Action::Cut(links) if links.iter().any(|link| link.from == from && link.to == to))
        })
    }

    fn is_delayed(&self) -> bool {
        self.active.values().any(|action| matches!(action, Action::Disturb(_)))
    }

    fn running(&self) -> BTreeSet<NodeId> {
        let is_down = |node: &NodeId| {
            let kills = |action: &Action| matches!(action, Action::Kill(nodes) | Action::LosePower { nodes, .. } if nodes.contains(node));
            self.active.values().any(kills)
        };
        self.config.roster.replicas.iter().copied().filter(|node| !is_down(node)).collect()
    }

    fn has_majority(&self, node: NodeId) -> bool {
        let separates = |action: &Action, peer: NodeId| match action {
            Action::Pause(nodes) => nodes.contains(&node) || nodes.contains(&peer),
            Action::Cut(links) => {
                links.iter().any(|link| [[node, peer], [peer, node]].contains(&[link.from, link.to]))
            }
            _ => false,
        };
        let running = self.running();
        let peers =
            running.iter().filter(|peer| !self.active.values().any(|action| separates(action, **peer)));
        running.contains(&node) && self.config.roster.replicas.len() < 2 * peers.count()
    }

    fn cluster_state(&self) -> ClusterState {
        let running = self.running();
        let primaries = running.iter().filter(|node| !self.reports_primary || **node == self.primary);
        let primaries = primaries.map(|node| (*node, "primary".to_owned())).collect();
        let copies = if self.is_durable { BTreeSet::new() } else { running };
        let operator = OperatorState { upgraded: self.upgraded.clone(), ..OperatorState::default() };
        ClusterState { primaries, copies, operator, ..ClusterState::default() }
    }

    fn success_rate(&self) -> f64 {
        f64::from(self.served) / self.config.time_limit.div_duration_f64(STEP)
    }
}

fn tell(reactive: &mut Reactive, event: Event, node: NodeId) {
    reactive.note(&Occurrence { event, detail: String::new(), node: Some(node) });
}

/// The mean number of faults and of elections, and the mean success rate, of the models of so many seeds.
fn means(seeds: u32, model_of: impl Fn(u64) -> Model) -> (usize, u32, f64) {
    let (mut faults, mut elections, mut success_rate) = (0, 0, 0.0);
    for seed in 1..=seeds {
        let mut model = model_of(seed.into());
        faults += model.run().episodes().len();
        elections += model.elections;
        success_rate += model.success_rate();
    }
    (faults / seeds as usize, elections / seeds, success_rate / f64::from(seeds))
}

#[test]
#[ignore = "long"]
fn a_fast_system_gets_many_faults_and_elections_and_still_serves_whatever_its_manifest_guesses() {
    for (nodes, detector) in [(3, SECOND / 10), (3, SECOND), (3, 10 * SECOND), (5, SECOND)] {
        let figures = means(5, |seed| {
            let mut model = Model::new("partition,pause,kill,packet", nodes, seed);
            model.config.detector = detector;
            model
        });
        assert!(40 <= figures.0 && 20 <= figures.1 && 0.7 <= figures.2, "{nodes}, {detector:?}: {figures:?}");
    }
}

#[test]
#[ignore = "long"]
fn a_slow_system_gets_every_family_in_a_run_of_the_default_length() {
    for (seed, seconds) in (0..10).flat_map(|seed| [(seed, 3), (seed, 10)]) {
        let mut model = Model::new("partition,pause,kill,packet,power", 3, seed);
        (model.config.time_limit, model.config.detector) = (30 * SECOND, seconds * SECOND);
        model.failover = Some(seconds * SECOND);
        let schedule = model.run();
        assert_eq!(schedule.families().len(), 5, "{schedule}");
    }
}

#[test]
#[ignore = "long"]
fn only_faults_happen_that_were_asked_for() {
    for family in [
        FaultFamily::Partition,
        FaultFamily::Pause,
        FaultFamily::Kill,
        FaultFamily::Packet,
        FaultFamily::Power,
    ] {
        assert_eq!(Model::new(family.name(), 5, 2).run().families(), [family].into());
    }
    let schedule = Model::new("kill-primaries", 3, 2).run();
    let is_asked = |episode: &Episode| (episode.fault, &episode.target) == (Fault::Kill, &Target::Primaries);
    assert!(10 < schedule.episodes().len() && schedule.episodes().iter().all(is_asked), "{schedule}");
}

#[test]
fn scenarios_both_kill_and_cut_the_power_if_both_were_asked_for() {
    let schedules = [1, 2, 3].map(|seed| Model::new("kill,power", 3, seed).run());
    // Only the scenarios of elections crash a node at this event.
    let is_at_election = |episode: &&Episode| {
        episode.triggers.on.as_ref().is_some_and(|trigger| trigger.event == Event::NewPrimary)
    };
    let episodes = schedules.iter().flat_map(Schedule::episodes).filter(is_at_election);
    let families: BTreeSet<FaultFamily> = episodes.map(|episode| episode.fault.family()).collect();
    assert_eq!(families, [FaultFamily::Kill, FaultFamily::Power].into());
}

#[test]
fn the_record_is_a_schedule_file_with_the_events_and_roles_of_the_run() {
    for (nodes, seed) in [(1, 1), (2, 2), (3, 3), (4, 4), (5, 5)] {
        let mut model = Model::new("pause,kill,packet,power,clock", nodes, seed);
        let schedule = model.run();
        let text = schedule.to_string();
        assert_eq!(
            crate::schedule::ScheduleFile::parse("record", &text, &model.config.roster).unwrap().schedule,
            schedule
        );
        assert!(text.contains("acknowledgement write\"") && text.contains("primary = \"n"), "{text}");
        assert!(nodes < 3 || text.contains("on = \"new-primary\""), "{text}");
    }
}

#[test]
fn the_last_copy_of_data_in_memory_is_spared() {
    for seed in 0..5 {
        let mut model = Model { is_durable: false, ..Model::new("partition,kill,power", 3, seed) };
        assert!(20 < model.run().episodes().len());
        assert_eq!(model.lost_data_at, None, "seed {seed}");
    }
}

/// When runs of 30 s that may kill the last copy have done so, for 40 seeds.
fn losses_of_data(hangs_at: Duration) -> Vec<Duration> {
    let loss = |seed| {
        let mut model = Model { is_durable: false, hangs_at, ..Model::new("partition,pause,kill", 3, seed) };
        model.config.last_copy = LastCopy::Risked;
        model.config.time_limit = 30 * SECOND;
        model.config.recovery = SECOND;
        model.run();
        model.lost_data_at
    };
    (0..40).filter_map(loss).collect()
}

#[test]
#[ignore = "long"]
fn most_runs_that_may_kill_the_last_copy_do_so_near_their_end() {
    let losses = losses_of_data(Duration::MAX);
    assert!((30..40).contains(&losses.len()), "{losses:?}");
    assert!(losses.iter().all(|time| 23 * SECOND <= *time), "{losses:?}");
}

#[test]
#[ignore = "long"]
fn a_system_that_hangs_is_not_excused_by_the_loss_of_its_data() {
    assert_eq!(losses_of_data(15 * SECOND), []);
}

#[test]
#[ignore = "long"]
fn every_run_with_kills_restarts_the_services() {
    for seed in 0..20 {
        let mut model = Model::new("partition,pause,kill", 3, seed);
        model.config.roster.services = vec!["vs".parse().unwrap()];
        model.config.time_limit = 30 * SECOND;
        let schedule = model.run();
        let kills_services = |it: &Episode| it.fault == Fault::Kill && it.target == Target::Services;
        assert!(schedule.episodes().iter().any(kills_services), "seed {seed}: {schedule}");
    }
}

#[test]
#[ignore = "long"]
fn a_failover_that_never_comes_is_not_awaited_again_and_again() {
    let (faults, _, success_rate) =
        means(10, |seed| Model { failover: None, ..Model::new("partition,pause,kill", 3, seed) });
    assert!(15 <= faults && 0.6 <= success_rate, "{faults}, {success_rate}");
}

#[test]
fn an_interval_spaces_the_faults_and_makes_partitions_last() {
    let mut model = Model::new("splits", 5, 1);
    model.config.interval = 10 * SECOND;
    let schedule = model.run();
    assert!((4..=9).contains(&model.begun.len()), "{:?}", model.begun);
    assert!(model.begun.windows(2).all(|pair| 6 * SECOND <= pair[1] - pair[0]), "{:?}", model.begun);
    let (_, complete) = schedule.episodes().split_last().unwrap();
    assert!(complete.iter().all(|episode| 3 * SECOND <= episode.until - episode.from), "{schedule}");
}

#[test]
fn the_first_and_the_last_second_have_no_faults() {
    let mut model = Model::new("partition,kill", 3, 1);
    model.run();
    assert!(model.begun.iter().all(|time| (SECOND..MINUTE - SECOND).contains(time)));
}

#[test]
#[ignore = "long"]
fn nodes_often_lose_power_again_as_soon_as_they_are_ready() {
    let runs_with_repetition = |nemeses| {
        let repeats_at_once = |seed: &u64| {
            let mut model = Model::new(nemeses, 3, *seed);
            model.config.time_limit = 20 * SECOND;
            model.run();
            model.begun[1] <= model.first_end.unwrap() + STEP
        };
        (1..=20).filter(repeats_at_once).count()
    };
    assert!((5..=15).contains(&runs_with_repetition("power")));
    assert_eq!(runs_with_repetition("kill"), 0);
}

#[test]
fn the_other_nodes_lose_power_when_they_have_noticed_that_one_is_gone() {
    let schedule = Model { failover: None, ..Model::new("power", 3, 1) }.run();
    let count = |episode: &Episode| episode.target.nodes().map_or(0, <[NodeId]>::len);
    let is_reaction = |pair: &[Episode]| {
        let have_noticed = pair[0].from + SECOND < pair[1].from && pair[1].from <= pair[0].until;
        have_noticed && count(&pair[0]) == 1 && count(&pair[1]) == 2
    };
    assert!(schedule.episodes().windows(2).any(is_reaction));
}

#[test]
fn short_runs_get_scenarios_of_low_weight() {
    // A single fault would have the target `all`.
    let is_total_crash = |episode: &Episode| {
        episode.fault == Fault::Kill && episode.target.nodes().is_some_and(|nodes| nodes.len() == 3)
    };
    let has_total_crash = |seed: &u64| {
        let mut model = Model::new("partition,kill", 3, *seed);
        model.config.time_limit = 15 * SECOND;
        model.run().episodes().iter().any(is_total_crash)
    };
    assert!(2 <= (1..=20).filter(has_total_crash).count());
}

#[test]
fn a_single_node_loses_power_wherever_stalls_are_among_the_names() {
    for nemeses in ["stall,power", "power,stall", "stall,power,pause"] {
        let schedule = Model::new(nemeses, 1, 1).run();
        let families = BTreeSet::from_iter(schedule.episodes().iter().map(|episode| episode.fault.family()));
        assert!(families.contains(&FaultFamily::Power), "{nemeses}");
    }
}

#[test]
fn no_fault_ends_with_a_restart_of_the_only_copy_in_memory() {
    let faults = |is_durable| {
        let schedule = Model { is_durable, ..Model::new("disk,resource", 1, 1) }.run();
        BTreeSet::from_iter(schedule.episodes().iter().map(|episode| episode.fault.name().to_owned()))
    };
    assert!(["read-only", "memory"].iter().all(|name| faults(true).contains(*name)));
    assert_eq!(Vec::from_iter(faults(false)), ["cpu", "descriptors", "slow-sync", "stalled-sync"]);
}

#[test]
fn a_partition_that_blocks_a_change_of_the_members_ends_long_before_the_recovery_time() {
    let mut longest = Duration::ZERO;
    for seed in 1..=10 {
        let mut model = Model::new("partition,membership", 3, seed);
        model.config.roster.reserve.push(NodeId::replica(4));
        model.run();
        longest = longest.max(model.change_blocked_max);
    }
    assert!((SECOND..10 * SECOND).contains(&longest), "{longest:?}");
}

#[test]
fn churn_replaces_one_primary_after_another_and_never_connects_all_nodes() {
    for (nodes, reports_primary) in [(3, true), (3, false), (5, true), (5, false)] {
        for seed in 1..=5 {
            // A second term of the first primary may come before the turns.
            let counts_from = if nodes == 5 && reports_primary { 10 * SECOND } else { Duration::ZERO };
            let mut model = Model { reports_primary, counts_from, ..Model::new("churn", nodes, seed) };
            let schedule = model.run();
            let case = format!("{nodes} nodes, seed {seed}, reports its primary: {reports_primary}");
            assert!(80 <= model.elections, "{} elections with {case}", model.elections);
            // The first and the last second have no faults.
            assert!(model.connected_steps <= 210, "{} steps with {case}", model.connected_steps);
            assert!(schedule.episodes().iter().all(|it| !it.fault.effects().restarts_node()), "{case}");
        }
    }
}

#[test]
fn churn_does_not_take_the_last_running_node_for_the_primary() {
    for seed in 1..=5 {
        let mut model = Model { reports_primary: false, ..Model::new("churn,kill", 3, seed) };
        let schedule = model.run();
        let names_primary = |episode: &Episode| matches!(episode.target, Target::Relative { .. });
        assert!(!schedule.episodes().iter().any(names_primary), "seed {seed}: {schedule}");
        assert!(60 <= model.elections, "{} elections with seed {seed}", model.elections);
    }
}

#[test]
fn churn_restarts_nodes_only_with_the_crashes_that_were_named() {
    let schedule = Model::new("churn,kill", 3, 1).run();
    let has = |fault| schedule.episodes().iter().any(|episode| episode.fault == fault);
    assert!(has(Fault::Kill) && !has(Fault::Power));
}

#[test]
fn churn_keeps_a_voter_down_while_an_old_primary_restarts() {
    let mut model = Model::new("churn,kill", 3, 1);
    model.run();
    // Any other node that crashes is cut off, or restarts at once.
    assert!(model.had_connected_node_down);
}

#[test]
fn churn_removes_the_winner_of_an_election_after_a_failed_candidacy_and_many_syncs() {
    use Voter::{Loser, Winner};
    let failed_candidacy = [(200, Loser), (210, Loser)];
    let election = [(600, Winner), (610, Winner), (620, Winner), (650, Loser), (660, Loser), (690, Winner)];
    let syncs = failed_candidacy.into_iter().chain(election);
    let syncs = Vec::from_iter(syncs.map(|(ms, voter)| (Duration::from_millis(ms), voter)));
    let mut winners_cut = 0;
    for seed in 1..=5 {
        let mut model = Model {
            reports_primary: false,
            failover: Some(Duration::from_millis(750)),
            election_syncs: syncs.clone(),
            ..Model::new("churn,kill", 3, seed)
        };
        model.run();
        winners_cut += model.winners_cut_at_once;
    }
    assert!(10 <= winners_cut, "{winners_cut}");
}

#[test]
fn churn_heals_a_system_that_has_stopped_serving() {
    let mut model = Model { hangs_at: 2 * SECOND, ..Model::new("churn", 3, 1) };
    model.run();
    let connected = STEP * model.connected_steps;
    assert!(model.config.recovery <= connected, "{connected:?}");
}

#[test]
fn churn_goes_on_without_delays_if_the_system_serves_nobody_with_them() {
    for seed in 1..=5 {
        let mut model = Model { tolerates_delays: false, ..Model::new("churn", 3, seed) };
        model.run();
        assert!(80 <= model.elections, "{} elections with seed {seed}", model.elections);
    }
}

#[test]
fn churn_needs_a_spare_replica_and_takes_only_crashes_beside_it() {
    let check = |nemeses: &str, nodes, expected: &str| {
        let ReactiveConfig { nemeses, roster, .. } = Model::new(nemeses, nodes, 1).config;
        let error = Schedule::reactive(&nemeses, &roster).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    };
    check("churn", 2, "can lose a replica");
    check("churn,clock", 3, "only be combined with `kill` and `power`");
    check("kill-all,churn", 3, "only be combined with `kill` and `power`");
}
