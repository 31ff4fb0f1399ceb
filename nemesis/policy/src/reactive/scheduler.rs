//! Chooses the next scenario, and when it begins.
//!
//! Scenarios share the time of a run by weight: the next one is that which will then have used the least of its share. So a system with slow
//! failovers gets few scenarios that wait for one, and as many of the others as a fast system.
//!
//! A scenario begins when restarted nodes are ready and a write has succeeded. It waits longer while the success rate is below
//! [`SUCCESS_RATE_MIN`] of what it was before the first fault, and while all operations fail.

use std::ops::Range;
use std::time::Duration;

use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use super::observed::Observed;
use super::script::Script;
use super::single::{Attacks, Length};
use super::{Focus, LastCopy, files, operations, restarts, stalls, succession};
use crate::Crashes;
use crate::episode::Episode;
use crate::fault::FaultFamily;
use crate::schedule::DrawError;
use crate::trigger::{Event, Trigger};

/// The families that can take a node out of the cluster.
const REMOVING: &[FaultFamily] =
    &[FaultFamily::Partition, FaultFamily::Pause, FaultFamily::Kill, FaultFamily::Power];
const CRASHING: &[FaultFamily] = &[FaultFamily::Kill, FaultFamily::Power];

/// The weight of the single faults of all names together.
const BRIEF_WEIGHT: f64 = 8.0;
const NOTICED_WEIGHT: f64 = 18.0;

/// The weight of power losses at changes of files. A single node has few other scenarios, and no peer that hides a damaged file.
const FILES_WEIGHT: f64 = 20.0;
const FILES_WEIGHT_OF_ONE_NODE: f64 = 120.0;

/// The weights of faults during the operator's tasks, and of a backup that needs a snapshot.
const OVERLAP_WEIGHT: f64 = 60.0;
const LAG_WEIGHT: f64 = 15.0;

/// The weights of stalls, which are divided by the number of other names in `--nemesis`. Each stall tries one of thousands of places, so there must be many.
const STALLS: [(Scenario, f64); 4] = [
    (Scenario::StallsUnderLoad, 120.0),
    (Scenario::StallInRestart, 20.0),
    (Scenario::StallInElection, 20.0),
    (Scenario::StallInTask, 30.0),
];

/// No further stall is tried if none has begun in so many scenarios. The system then runs hardly any code that can be stalled.
const FAILED_STALLS_MAX: u32 = 2;

/// An upgrade reaches all members within this share of the run.
const UPGRADE_SHARE: f64 = 0.7;

/// So often, the nodes that a simple scenario has crashed lose power once they are ready again.
const INTERRUPTED_RECOVERY_ONE_IN: u32 = 2;

/// The other scenarios, with their weights.
const COMBINED: [(Scenario, f64); 6] = [
    (Scenario::Succession, 28.0),
    (Scenario::ServiceRestart, 12.0),
    (Scenario::InterruptedReaction, 20.0),
    (Scenario::TotalCrash, 6.0),
    (Scenario::CatchUp, 8.0),
    (Scenario::Pair, 4.0),
];

/// The shortest time without faults between two scenarios.
const GAP_MIN: Duration = Duration::from_millis(50);

/// The nemesis pauses while fewer operations have succeeded than this share of those that succeed without faults.
const SUCCESS_RATE_MIN: f64 = 0.8;

/// One run in N keeps its last copy of the data, so that the final reads of a system without disks are tested, too.
const LAST_COPY_SPARED_ONE_IN: u32 = 10;

/// The most faults of one scenario, with a margin.
const SCENARIO_FAULTS_MAX: usize = 50;

#[derive(Debug, Clone, Copy, PartialEq)]
enum Scenario {
    /// A fault of the nemesis with this index.
    Single(usize, Length),
    Pair,
    Succession,
    TotalCrash,
    CatchUp,
    BareQuorum,
    ServiceRestart,
    InterruptedChanges,
    InterruptedReaction,
    /// A fault during a task of the operator.
    Overlap,
    ChangeInElections,
    RestartAfterActions,
    Lag,
    StallsUnderLoad,
    StallInRestart,
    StallInElection,
    StallInTask,
    LastCopy,
}

/// A scenario and its share of the time.
#[derive(Debug)]
struct Share {
    scenario: Scenario,
    weight: f64,
    used: Duration,
    /// Which part of its next turn counts, from 0 to 1. If all of it did, a short run would never get to a scenario of low weight.
    phase: f64,
}

/// Runs one scenario after another.
#[derive(Debug)]
pub(super) struct Scheduler {
    script: Script,
    /// Without stalls, which have scenarios of their own.
    attacks: Vec<Attacks>,
    shares: Vec<Share>,
    /// The share of operations that succeeded before the first fault.
    usual_success_rate: f64,
    /// How often [`Scenario::StallsUnderLoad`] was played.
    stall_scenarios: u32,
}

impl Scheduler {
    pub(super) fn new(script: Script) -> Result<Self, DrawError> {
        let nemeses = script.config().nemeses.nemeses();
        let others = nemeses.iter().filter(|nemesis| nemesis.family != FaultFamily::Stall);
        let attacks = others.map(|nemesis| Attacks::new(nemesis, &script));
        let attacks = attacks.collect::<Result<Vec<_>, _>>()?;
        let names = attacks.len() as f64;
        let singles = (0..attacks.len()).flat_map(|index| {
            [(Length::Brief, BRIEF_WEIGHT), (Length::Noticed, NOTICED_WEIGHT)]
                .map(|(length, weight)| (Scenario::Single(index, length), weight / names))
        });
        let mut phases = ChaCha8Rng::seed_from_u64(!script.config().seed);
        let mut share =
            |(scenario, weight)| Share { scenario, weight, used: Duration::ZERO, phase: phases.random() };
        let mut shares: Vec<Share> = singles.chain(COMBINED).map(&mut share).collect();
        if script.allows(FaultFamily::Power) {
            let weight = if script.replicas().len() == 1 { FILES_WEIGHT_OF_ONE_NODE } else { FILES_WEIGHT };
            shares.push(share((Scenario::InterruptedChanges, weight)));
        }
        if attacks.iter().any(|attacks| attacks.needs_operator(&script)) {
            shares.push(share((Scenario::Overlap, OVERLAP_WEIGHT)));
        }
        if attacks.iter().any(|it| it.family == FaultFamily::Membership && it.needs_operator(&script)) {
            shares.push(share((Scenario::ChangeInElections, OVERLAP_WEIGHT)));
        }
        if script.config().roster.runbook.snapshot_after.is_some() {
            shares.push(share((Scenario::Lag, LAG_WEIGHT)));
        }
        shares.shuffle(&mut *script.rng());
        if script.allows(FaultFamily::Stall) {
            shares.extend(STALLS.map(|(scenario, weight)| share((scenario, weight / names.max(1.0)))));
        }
        Ok(Self { script, attacks, shares, usual_success_rate: 0.0, stall_scenarios: 0 })
    }

    /// Returns when a schedule could not hold further faults. Usually the run ends before.
    pub(super) async fn run(mut self) {
        let script = self.script.clone();
        let Range { start: begin, end } = script.window();
        if script.focus() == Some(Focus::BareQuorum) && !self.is_possible(Scenario::BareQuorum) {
            script.set_focus(Focus::Any);
        }
        if script.focus() == Some(Focus::Any) && script.allows_any(CRASHING) {
            script.windows().note_start_of_load(&script.replicas(), begin);
        }
        script.noting_files(script.sleep(begin.saturating_sub(script.now()))).await;
        if script.config().has_clients {
            // How long faults must last depends on how long operations take.
            script.until((end - begin) / 2, Observed::has_completions).await;
        }
        self.usual_success_rate = script.observed().success_rate();
        for scenario in self.first_round() {
            self.play(scenario).await;
        }
        // After this scenario a run may show nothing else, so it comes late, and not in every run.
        let is_risked = script.config().last_copy == LastCopy::Risked && script.allows(FaultFamily::Kill);
        let is_spared = script.one_in(LAST_COPY_SPARED_ONE_IN);
        let mut last_copy_at = (is_risked && !is_spared).then(|| end - (end - begin) / 5);
        while script.fault_count() + SCENARIO_FAULTS_MAX < Episode::COUNT_MAX {
            if let Some(upgrade) = self.overdue_upgrade() {
                self.play(upgrade).await;
            }
            let last_copy_due = last_copy_at.take_if(|at| *at <= script.now());
            match (last_copy_due, self.next()) {
                (Some(_), _) => self.play(Scenario::LastCopy).await,
                (None, Some(scenario)) => self.play(scenario).await,
                // A test command may yet start a program that can be stalled.
                (None, None) => script.sleep(GAP_MIN).await,
            }
        }
    }

    /// The scenarios that give even a short run a fault of each name.
    fn first_round(&self) -> Vec<Scenario> {
        let Range { start: begin, end } = self.script.window();
        let names = u32::try_from(self.attacks.len()).unwrap_or(u32::MAX);
        let has_time = self.script.config().detector * 4 * names <= end - begin;
        let has_only_crashes = stalls::has_only_crashes_beside(&self.script);
        // Stalls need the time more.
        let is_noticed = (names == 1 || (has_time && names <= 3)) && !has_only_crashes;
        let length = if is_noticed { Length::Noticed } else { Length::Brief };
        let mut round: Vec<Scenario> =
            (0..self.attacks.len()).map(|index| Scenario::Single(index, length)).collect();
        if self.script.replicas().len() == 1
            && self.script.allows(FaultFamily::Power)
            && self.is_possible(Scenario::InterruptedChanges)
        {
            // No peer can notice that the node is gone, so a long power loss would only waste time.
            let power = self.attacks.iter().position(|attacks| attacks.family == FaultFamily::Power);
            round[power.expect("the nemesis is allowed")] = Scenario::InterruptedChanges;
        }
        if names == 1 && has_only_crashes && self.is_possible(Scenario::StallsUnderLoad) {
            // Most stalls end in the kill or the power loss. A crash without a stall would take a fifth of a short run.
            round.clear();
        }
        round.shuffle(&mut *self.script.rng());
        // A run that does not get to its upgrade has not tested the new version at all.
        round.sort_by_key(|scenario| !self.is_single_of(FaultFamily::Upgrade, *scenario));
        if let Some(opening) = self.opening() {
            round.insert(0, opening);
            // If the first change of the members fails, the manifest gets the blame. So no other fault disturbs it.
            round.sort_by_key(|scenario| !self.is_single_of(FaultFamily::Membership, *scenario));
        }
        if self.script.focus() == Some(Focus::BareQuorum) {
            round.push(Scenario::BareQuorum);
        }
        let others = [Scenario::StallsUnderLoad, Scenario::RestartAfterActions];
        round.extend(others.into_iter().filter(|scenario| self.is_possible(*scenario)));
        round
    }

    /// The scenario for which a run with these few nemeses is made. It takes most of a short run, so it precedes the single faults.
    fn opening(&self) -> Option<Scenario> {
        use FaultFamily::{Membership, Packet, Partition, Power};
        let scenario = if self.has_exactly(&[Membership, Partition, Packet]) {
            Scenario::ChangeInElections
        } else if self.has_exactly(&[Power]) && self.script.focus() == Some(Focus::Any) {
            // Its writes are moments for branches.
            Scenario::InterruptedReaction
        } else {
            return None;
        };
        let has_share = self.shares.iter().any(|share| share.scenario == scenario);
        (has_share && self.is_possible(scenario)).then_some(scenario)
    }

    fn is_single_of(&self, family: FaultFamily, scenario: Scenario) -> bool {
        matches!(scenario, Scenario::Single(index, _) if self.attacks[index].family == family)
    }

    fn has_exactly(&self, families: &[FaultFamily]) -> bool {
        self.script.config().nemeses.nemeses().len() == families.len()
            && families.iter().all(|family| self.script.allows(*family))
    }

    /// The next step of an upgrade that is behind. A run should have every mixed cluster, and end with the new version.
    fn overdue_upgrade(&self) -> Option<Scenario> {
        let index = self.attacks.iter().position(|attacks| attacks.family == FaultFamily::Upgrade)?;
        let Range { start: begin, end } = self.script.window();
        let progress =
            self.script.now().saturating_sub(begin).div_duration_f64((end - begin).mul_f64(UPGRADE_SHARE));
        let members = self.script.replicas();
        let upgraded = self.script.observed().snapshot.cluster_state.operator.upgraded.clone();
        let count = members.iter().filter(|member| upgraded.contains(member)).count();
        ((count as f64) < progress.min(1.0) * members.len() as f64)
            .then_some(Scenario::Single(index, Length::Brief))
    }

    /// An upgrade that cannot be undone has no share of the time, and takes only its overdue steps. Each step is quick, so with a share
    /// the versions would be mixed only for a moment.
    fn is_paced(&self, attacks: &Attacks) -> bool {
        let upgrade = self.script.config().roster.runbook.upgrade;
        attacks.family == FaultFamily::Upgrade && upgrade.is_some_and(|claims| !claims.can_downgrade)
    }

    /// Half of all scenarios begin with an action, and do not wait for it. Most actions take so little time that they need no share.
    async fn begin_action(&self) {
        let actions = self.attacks.iter().find(|attacks| attacks.family == FaultFamily::Action);
        if let Some(actions) = actions
            && self.script.one_in(2)
        {
            actions.inject(&self.script, None).await;
        }
    }

    fn next(&self) -> Option<Scenario> {
        let failover = self.script.failover_time().typical();
        let cost = |scenario| match scenario {
            Scenario::Single(_, Length::Brief) => GAP_MIN,
            _ => 2 * failover,
        };
        // All times scale with that of a failover. While it is a guess, the scenario of the highest weight comes first, which measures it.
        let is_guess = self.script.can_fail_over() && !self.script.failover_time().is_measured();
        let used = |share: &Share| {
            let phase = if is_guess { 1.0 } else { share.phase };
            (share.used + cost(share.scenario).mul_f64(phase)).as_secs_f64() / share.weight
        };
        let possible = self.shares.iter().filter(|share| self.is_possible(share.scenario));
        possible.min_by(|a, b| used(a).total_cmp(&used(b))).map(|share| share.scenario)
    }

    fn is_possible(&self, scenario: Scenario) -> bool {
        let script = &self.script;
        let can_depose = script.can_fail_over() && script.allows_any(REMOVING);
        let has_quorums = 3 <= script.replicas().len();
        let is_durable = script.restarts_any_replicas();
        let can_stall = || {
            let is_hopeless = script.observed().stalls == 0 && FAILED_STALLS_MAX <= self.stall_scenarios;
            script.allows(FaultFamily::Stall) && !is_hopeless && !stalls::nodes(script).is_empty()
        };
        match scenario {
            Scenario::StallsUnderLoad => can_stall(),
            Scenario::StallInRestart => can_stall() && script.allows_any(CRASHING),
            Scenario::StallInElection => can_stall() && can_depose,
            Scenario::StallInTask => can_stall() && self.attacks.iter().any(|it| it.needs_operator(script)),
            Scenario::Single(index, _) => !self.is_paced(&self.attacks[index]),
            Scenario::LastCopy => true,
            Scenario::Pair => 2 <= self.attacks.len(),
            Scenario::Succession | Scenario::ChangeInElections => can_depose,
            Scenario::InterruptedChanges => is_durable,
            Scenario::InterruptedReaction => {
                is_durable && 1 < script.replicas().len() && script.allows(FaultFamily::Power)
            }
            Scenario::TotalCrash => is_durable && script.allows_any(CRASHING),
            Scenario::BareQuorum => {
                is_durable && has_quorums && 0 < script.config().roster.spares && script.allows_any(CRASHING)
            }
            Scenario::ServiceRestart => {
                let roster = &script.config().roster;
                roster.services.iter().any(|node| roster.crashes_of(*node) != Crashes::None)
                    && script.allows_any(CRASHING)
            }
            Scenario::Overlap => self.attacks.iter().any(|attacks| !attacks.needs_operator(script)),
            Scenario::RestartAfterActions => {
                self.is_possible(Scenario::TotalCrash)
                    && script.allows(FaultFamily::Action)
                    && !operations::actions_without_undo(script).is_empty()
            }
            Scenario::CatchUp | Scenario::Lag => {
                0 < script.config().roster.spares && script.allows_any(REMOVING)
            }
        }
    }

    /// Runs a scenario, heals its faults, and waits until the next one may begin.
    async fn play(&mut self, scenario: Scenario) {
        let script = self.script.clone();
        script.await_service().await;
        let begin = script.now();
        script.begin_scenario();
        self.stall_scenarios += u32::from(scenario == Scenario::StallsUnderLoad);
        if !matches!(scenario, Scenario::Overlap | Scenario::RestartAfterActions | Scenario::StallInTask) {
            self.begin_action().await;
        }
        // A scenario that cannot continue ends early. Its faults so far still count.
        let _ = self.steps(scenario).await;
        let crashed = script.down_nodes();
        script.end_all().await;
        if self.may_interrupt_recovery_from(scenario) && script.one_in(INTERRUPTED_RECOVERY_ONE_IN) {
            files::interrupted_recovery(&script, &crashed).await;
        }
        let took = script.now() - begin;
        self.await_recovery().await;
        let rate_min = SUCCESS_RATE_MIN * self.usual_success_rate;
        script.until(2 * took, |observed| rate_min <= observed.success_rate()).await;
        let gap = self.next_begin(begin).saturating_sub(script.now()).max(GAP_MIN);
        script.noting_files(script.sleep(gap)).await;
        if let Some(share) = self.shares.iter_mut().find(|share| share.scenario == scenario) {
            share.used += script.now() - begin;
        }
    }

    fn may_interrupt_recovery_from(&self, scenario: Scenario) -> bool {
        let ends_with_restart =
            matches!(scenario, Scenario::Single(..) | Scenario::TotalCrash | Scenario::CatchUp);
        ends_with_restart
            && self.script.allows(FaultFamily::Power)
            && self.is_possible(Scenario::InterruptedChanges)
    }

    async fn steps(&self, scenario: Scenario) -> Option<()> {
        let script = &self.script;
        match scenario {
            Scenario::Single(index, length) => {
                let length_min = script.scaled(self.spacing(), 0.3..=1.0);
                let length_min = length_min.max(script.observed().latency.time_for_an_operation());
                self.attacks[index].single(script, length, length_min).await
            }
            Scenario::Pair => {
                let mut order: Vec<&Attacks> = self.attacks.iter().collect();
                order.shuffle(&mut *script.rng());
                order.first()?.followed_by(order.get(1)?, script).await
            }
            Scenario::Succession => succession::run(script).await,
            Scenario::TotalCrash => restarts::total_crash(script).await,
            Scenario::CatchUp => restarts::catch_up(script).await,
            Scenario::BareQuorum => restarts::bare_quorum(script).await,
            Scenario::ServiceRestart => restarts::service_restart(script).await,
            Scenario::InterruptedChanges => files::interrupted_changes(script).await,
            Scenario::InterruptedReaction => files::interrupted_reaction(script).await,
            Scenario::Overlap => {
                let (operators, others): (Vec<&Attacks>, Vec<&Attacks>) =
                    self.attacks.iter().partition(|attacks| attacks.needs_operator(script));
                operations::overlapped(script.pick(&operators)?, script.pick(&others)?, script).await
            }
            Scenario::ChangeInElections => {
                let membership = self.attacks.iter().find(|it| it.family == FaultFamily::Membership)?;
                operations::change_in_elections(membership, script).await
            }
            Scenario::RestartAfterActions => operations::restart_after_actions(script).await,
            Scenario::Lag => operations::lag(script).await,
            Scenario::StallsUnderLoad => stalls::under_load(script).await,
            Scenario::StallInRestart => stalls::during_restart(script).await,
            Scenario::StallInElection => stalls::during_election(script).await,
            Scenario::StallInTask => {
                let operators = Vec::from_iter(self.attacks.iter().filter(|it| it.needs_operator(script)));
                stalls::during_task(script.pick(&operators)?, script).await
            }
            Scenario::LastCopy => restarts::last_copy(script).await,
        }
    }

    /// Waits until restarted nodes are ready, the operator is done, deposed primaries have stepped down, and a write succeeds.
    async fn await_recovery(&self) {
        let script = &self.script;
        let recovery = self.script.config().recovery;
        script.until(recovery, |observed| observed.starting.is_empty()).await;
        script.forget_starting_nodes();
        script.until(recovery, Observed::is_operator_idle).await;
        if script.primary().is_some() {
            let timeout = script.failover_time().timeout();
            script.until(timeout, |observed| !observed.primaries().is_empty()).await;
            script.until(script.failovers(1.0..=1.0), |observed| observed.primaries().len() == 1).await;
        }
        let writes = script.observed().counts.writes;
        let timeout = script.failover_time().timeout();
        script.writes_within(1, timeout).await;
        // A workload may have no write that can succeed now, such as when all locks are taken.
        if script.observed().counts.writes == writes && 0 < script.observed().counts.acknowledgements {
            script.event(Trigger::next(Event::Acknowledgement), recovery).await;
        }
        // Otherwise the next scenario could crash no other node.
        let roster = &script.config().roster;
        script.until_after_event(recovery, |observed| !observed.has_recovering_nodes(roster)).await;
    }

    /// The earliest time for the scenario after one that began at `begin`. In a long run, the faults that a schedule can hold are spread
    /// over all of it.
    fn next_begin(&self, begin: Duration) -> Duration {
        let share_of_faults = self.script.fault_count() as f64 / Episode::COUNT_MAX as f64;
        let spaced = begin + self.script.scaled(self.spacing(), 0.6..=1.4);
        spaced.max(self.script.window().end.mul_f64(share_of_faults))
    }

    /// The mean time between two scenarios that the user has asked for; less if the run is too short for two faults of each name.
    fn spacing(&self) -> Duration {
        let Range { start: begin, end } = self.script.window();
        let interval = self.script.config().interval.min((end - begin).div_f64(2.2));
        interval.div_f64(self.attacks.len().max(1) as f64)
    }
}
