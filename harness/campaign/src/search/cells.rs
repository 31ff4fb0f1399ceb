//! Generates the cells of a search. Whatever the user has set is the same in all of them.
//!
//! * The two main workloads, usually `append` and `register`, run alone, and so does `lease`. The others share
//!   a mix, each at half the usual rate. A mix finds bugs no sooner than its workloads do alone, but gives each
//!   of them runs early. It needs a built-in client or `offers`, because one missing operation would keep it
//!   from starting. The `log` workloads are left out: they are `append` at fixed rates.
//! * The main workloads also get runs that are three times as long, to fit several elections, and runs at eight
//!   times the rate on one key, to provoke races. Those get most of the time of `stall`. `lease` gets long runs, so that a fault can outlast a lease.
//! * Three replicas that need a majority also run as one and as five, because some bugs need those sizes, unless
//!   the manifest states `nodes`. One node gets `kill`, alone and with other faults of its process, and five get
//!   the faults of the network. Such a size gets three times as long to start as the usual one has taken, and at
//!   least 10 s. If it does not start, the search warns and goes on without it.
//! * The first workload also gets the [`special`] cells. If the client is a program, `register` gets those with `churn` too.
//! * A set with `power` also runs without it. Each fault that the user has named also runs by itself.
//! * For a built-in system, each seed draws the faults, the nodes and the load instead.

mod special;

use std::collections::BTreeSet;
use std::time::Duration;

use engine::config::test::{Execution, NODES_MAX, SystemUnderTest, WorldKind};
use engine::workload::Workload;
use engine::workload::custom::WorkloadChoice;
use engine::workload::mix::{Mix, Part};
use histories::promise::Consistency;
use nemesis_policy::{Branching, FaultFamily, KILL_CALLERS, NEW_ADDRESS, Roster, Selection};
use record::text::quantity::{Count, Rate};
use trials::Settings;
use trials::config::settings::{Concurrency, SettingsError};

use super::fault_set::{FaultSet, Member};
use super::long_runs::LongRun;
use super::policy::Policy;
use super::untried::Feature;
use super::weights::{self, ELECTION_FAULTS, Scope, WeightedSet, has_leases};
use crate::plan::Cell;

/// This many workloads also run with other loads and numbers of nodes.
const MAIN_WORKLOADS: usize = 2;

/// Only a group of this size is also tested with one node, and with two more.
pub(super) const USUAL_NODES: usize = 3;

/// A short run lasts for this time, and for this many timeouts of the failure detector.
const SHORT_TIME: Duration = Duration::from_secs(6);
const SHORT_DETECTORS: u32 = 4;

/// The rates of a short run. A simulated operation costs CPU time, whereas a real run waits anyway.
const SIMULATED_RATE: f64 = 20.0;
const REAL_RATE: f64 = 100.0;

/// See [`Request::add_contention`].
const CONTENDING_CLIENTS_MIN: u64 = 6;
const CONTENDED_OPS_PER_KEY: u64 = 25;

/// What a user has asked of a search.
pub(crate) struct Request<'a> {
    pub(crate) system: &'a SystemUnderTest,
    /// The settings of each workload, with what the user has set. `--nemesis all` means every fault that the
    /// system should survive.
    pub(crate) workloads: Vec<(WorkloadChoice, Settings)>,
    pub(crate) has_chosen_world: bool,
    pub(crate) policy: &'a Policy,
}

/// A load, as multiples of that of a short run.
#[derive(Debug, Clone, Copy)]
struct Load {
    length: u32,
    rate: f64,
    /// Whether several clients work on one key at a time.
    is_contended: bool,
    weight: f64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Variety {
    OneLoad,
    AllLoads,
}

/// The workloads that a search of `system` has by default: those that can be judged for the `given`
/// consistency, or else for the system's. The most important ones come first.
pub(crate) fn workloads(
    system: &SystemUnderTest,
    given: Option<Consistency>,
    policy: &Policy,
) -> Result<Vec<WorkloadChoice>, SettingsError> {
    let mut all = Vec::from_iter(Workload::offered_by(&**system).map(WorkloadChoice::Known));
    for name in system.offered_workload_files() {
        let refuse = |error| SettingsError::new("system", &format!("`workloads` of {system}: {error}"));
        all.push(name.parse().map_err(refuse)?);
    }
    let is_promised = |workload: &WorkloadChoice| match given {
        Some(given) => (workload.kind().definition().can_show)(given),
        None => system.consistency_for(workload.kind()).is_some(),
    };
    all.retain(|workload| {
        weights::of_workload(workload, &policy.workloads).is_some() && is_promised(workload)
    });
    all.sort_by(|left, right| weight_of(right, policy).total_cmp(&weight_of(left, policy)));
    if !policy.rules.all_key_workloads {
        let first_with_keys = all.iter().position(|workload| Feature::of(workload) == Feature::Keys);
        let later = all.split_off(first_with_keys.map_or(0, |index| index + 1));
        all.extend(later.into_iter().filter(|workload| Feature::of(workload) != Feature::Keys));
    }
    // If the client lacked the operations of one workload, the whole mix would not start.
    if !system.lists_its_operations() || !policy.rules.mix {
        return Ok(all);
    }
    let is_linearizable = |workload: &WorkloadChoice| {
        let promised = system.consistency_for(workload.kind());
        promised == Some(Consistency::Linearizable)
            && given.is_none_or(|given| given == Consistency::Linearizable)
    };
    Ok(with_mix(all, is_linearizable))
}

/// The `workloads`, with one mix in the place of those that can share a run. The main workloads stay alone,
/// because they also run with other loads and nodes. So do leases, which need long runs and other faults.
fn with_mix(
    workloads: Vec<WorkloadChoice>,
    is_linearizable: impl Fn(&WorkloadChoice) -> bool,
) -> Vec<WorkloadChoice> {
    let mut alone = Vec::new();
    let mut parts: Vec<Part> = Vec::new();
    for (rank, workload) in workloads.iter().enumerate() {
        let may_share = rank >= MAIN_WORKLOADS && is_linearizable(workload) && !has_leases(workload);
        match Part::of(workload) {
            Some(part) if may_share && !parts.iter().any(|earlier| earlier.conflicts_with(&part)) => {
                parts.push(part)
            }
            Some(_) | None => alone.push(workload.clone()),
        }
    }
    let Ok(mix) = Mix::of(parts) else { return workloads };
    alone.insert(MAIN_WORKLOADS, WorkloadChoice::Own((&mix).into()));
    alone
}

/// The weight of `workload` after these `earlier` cells. After `append`, for example, `set` gets less.
fn weight_after(workload: &WorkloadChoice, earlier: &[Cell], policy: &Policy) -> f64 {
    if let Some(mix) = workload.mix() {
        let alone: f64 = mix.parts().iter().map(|part| weight_after(&part.workload(), earlier, policy)).sum();
        return policy.weights.mix * alone;
    }
    let feature = Feature::of(workload);
    let repeats_feature = earlier.iter().any(|cell| cell.feature == feature);
    let factor = if repeats_feature { policy.weights.repeated_feature } else { 1.0 };
    factor * weight_of(workload, policy)
}

fn weight_of(workload: &WorkloadChoice, policy: &Policy) -> f64 {
    weights::of_workload(workload, &policy.workloads).unwrap_or(policy.workloads.other)
}

impl Request<'_> {
    /// The cells, whose weights add up to 1 in each world. Real ones beside simulated ones run only if those
    /// cannot.
    pub(crate) fn cells(&self) -> Result<Vec<Cell>, SettingsError> {
        let Some((_, first)) = self.workloads.first() else {
            let reason = format!("{} offers no built-in workload; name one with --workload", self.system);
            return Err(SettingsError::new("workload", &reason));
        };
        let mut cells = self.cells_in(first.world)?;
        if !self.has_chosen_world && Execution::of(first.world, &**self.system).has_processes() {
            // Real runs cannot have every fault that the user may name, such as `stall`.
            let real = self.cells_in(WorldKind::Real).unwrap_or_default();
            self.add_real_threads(&mut cells, &real, first);
            cells.extend(real);
        }
        Ok(cells)
    }

    fn cells_in(&self, world: WorldKind) -> Result<Vec<Cell>, SettingsError> {
        let has_processes = Execution::of(world, &**self.system).has_processes();
        let first = Settings { world, ..self.workloads[0].1.clone() };
        let sizes = if has_processes { self.cluster_sizes(&first)? } else { vec![self.given_size(&first)?] };
        let mut cells = Vec::new();
        for (rank, (workload, given)) in self.workloads.iter().enumerate() {
            let given = Settings { world, ..given.clone() };
            given.template_of(self.system.clone())?;
            let weight = weight_after(workload, &cells, self.policy);
            let is_main = rank < MAIN_WORKLOADS;
            for (index, size) in sizes.iter().enumerate().filter(|(index, _)| is_main || *index == 0) {
                let may_vary = is_main && index == 0 && world == WorldKind::Sim;
                let variety = if may_vary { Variety::AllLoads } else { Variety::OneLoad };
                for set in size.fault_sets_for(workload, self.policy) {
                    let loads = if has_processes {
                        self.with_loads(&given, workload, &self.loads(workload, &set.faults, variety))
                    } else {
                        vec![(given.clone(), 1.0)]
                    };
                    // With the word `all`, each seed of a built-in system draws its own settings.
                    let nemesis = if has_processes { set.faults.to_string() } else { given.nemesis.clone() };
                    for (settings, load_weight) in &loads {
                        let settings =
                            Settings { nemesis: nemesis.clone(), nodes: size.nodes, ..settings.clone() };
                        let weight = weight * size.weight * set.weight * load_weight;
                        cells.push(self.cell(workload, set.faults.clone(), weight, settings));
                    }
                }
            }
        }
        if has_processes && world == WorldKind::Sim {
            self.add_bursts(&mut cells, &first);
            self.add_long_runs(&mut cells, &first);
            for index in 0..cells.len() {
                cells[index].settings.branching = first.branching.or(self.branching(&cells[index], &cells));
            }
        }
        if has_processes {
            for (workload, given) in self.workloads_of_churn() {
                self.add_churn(&mut cells, workload, &Settings { world, ..given.clone() }, &sizes);
            }
        }
        let total: f64 = cells.iter().map(|cell| cell.weight).sum();
        Ok(cells.into_iter().map(|cell| Cell { weight: cell.weight / total, ..cell }).collect())
    }

    fn cell(&self, workload: &WorkloadChoice, faults: FaultSet, weight: f64, settings: Settings) -> Cell {
        let cell = Cell::new(self.system.name().to_owned(), workload.to_string(), weight, None, settings);
        Cell { is_of_search: true, faults, feature: Feature::of(workload), ..cell }
    }

    /// Where the runs of `cell` branch, as one of these `cells`. `None` leaves that to their seeds.
    ///
    /// A kill or a power loss by itself rarely finds a bug, unless it comes at the right moment. So `kill`
    /// always branches if a larger set, such as `kill,pause`, has the runs without branches. So do crashes beside
    /// actions, because a random moment rarely falls within an action. A branch abandons the scenario in progress, so
    /// sets whose scenarios succeed only once in many runs never branch.
    fn branching(&self, cell: &Cell, cells: &[Cell]) -> Option<Branching> {
        let needs_many_attempts =
            weights::stalls_before_crashes(&cell.faults) || weights::elects_during_changes(&cell.faults);
        if !self.policy.rules.branches || needs_many_attempts {
            return Some(Branching::Never);
        }
        if cell.long_run == Some(LongRun::Bulk) {
            return Some(Branching::AnyMoment);
        }
        let branching = if cell.faults.is_only(FaultFamily::Kill) {
            // What a kill leaves on the disk matters most if no other node can make up for it.
            Branching::BareQuorum
        } else if cell.faults.is_only(FaultFamily::Power) {
            Branching::Always
        } else if weights::interrupts_actions(&cell.faults) {
            // A search takes each kind of moment only a few times, so the workload that shows the most should get them.
            let mut workloads = self.workloads.iter().map(|(workload, _)| workload);
            let best = workloads.find(|workload| workload.mix().is_some()).unwrap_or(&self.workloads[0].0);
            let is_best = cell.workload == best.to_string();
            return Some(if is_best { Branching::AnyMoment } else { Branching::Never });
        } else {
            return None;
        };
        let has_larger_set =
            cells.iter().any(|larger| larger.faults != cell.faults && cell.faults.is_subset(&larger.faults));
        (self.policy.rules.lone_crashes_branch && has_larger_set).then_some(branching)
    }

    fn has_services(&self) -> bool {
        self.usual_roster().layout.has_several_services()
    }

    fn usual_roster(&self) -> Roster {
        self.system.roster(self.system.claims().servers_default)
    }

    /// The usual number of nodes comes first. Only a group that needs a majority is sure to work with others.
    fn cluster_sizes(&self, given: &Settings) -> Result<Vec<ClusterSize>, SettingsError> {
        let Policy { rules, weights, .. } = self.policy;
        let sets = self.fault_sets(given)?;
        let mut sizes = vec![self.size(given.nodes, 1.0, &sets, given)];
        if sizes[0].fault_sets.is_empty() {
            // The plan then fails with the reason.
            return Ok(vec![self.given_size(given)?]);
        }
        let usual = self.system.claims().servers_default;
        let needs_majority = usual == USUAL_NODES && self.system.roster(usual + 2).spares == 2;
        let may_vary = given.nodes.is_none() && !self.system.states_nodes() && needs_majority;
        // A single node would hold the last copy, or be a majority, so it could never crash.
        let survives_any_crash = self.usual_roster().layout.crash_promises.is_empty();
        if may_vary && rules.one_node && survives_any_crash {
            let mut single = self.size(Some(Count::new(1)), weights.one_node, &sets, given);
            single.fault_sets.retain(suits_one_node);
            sizes.push(single);
        }
        if may_vary && rules.five_nodes {
            let mut larger = self.size(Some(Count::new(usual as u64 + 2)), weights.five_nodes, &sets, given);
            larger.fault_sets.retain(needs_network);
            sizes.push(larger);
        }
        Ok(sizes)
    }

    /// This number of `nodes`, with the `sets` that can be injected into them.
    fn size(
        &self,
        nodes: Option<Count<NODES_MAX>>,
        weight: f64,
        sets: &[WeightedSet],
        given: &Settings,
    ) -> ClusterSize {
        let mut fault_sets = sets.to_vec();
        fault_sets.retain(|set| {
            self.can_run(&Settings { nemesis: set.faults.to_string(), nodes, ..given.clone() })
        });
        ClusterSize { nodes, weight, fault_sets }
    }

    /// Whether a run with these `settings` would be accepted. Every nemesis that the search chooses has to pass this.
    fn can_run(&self, settings: &Settings) -> bool {
        settings.template_of(self.system.clone()).is_ok_and(|template| template.case(0, 0).is_ok())
    }

    /// The usual sets. If the user has named faults: the usual sets that have no other faults, each named
    /// fault by itself, and all of them together.
    fn fault_sets(&self, given: &Settings) -> Result<Vec<WeightedSet>, SettingsError> {
        let Policy { rules, fault_sets: set_weights, .. } = self.policy;
        let families = Execution::of(given.world, &**self.system).fault_families(&**self.system);
        let nodes = given.nodes.map_or(self.system.claims().servers_default, Count::size);
        let roster = self.system.roster(nodes);
        let needs_snapshots = roster.runbook.snapshot_after.is_some();
        let is_alone =
            roster.replicas.len() == 1 && roster.services.is_empty() && roster.layout.roles.is_empty();
        let mut sets = weights::fault_sets(&families, set_weights);
        sets.retain(|set| needs_snapshots || !set.faults.contains(weights::lag()));
        if self.has_services() {
            sets.insert(0, WeightedSet::new([weights::named(KILL_CALLERS)], set_weights.kill_callers));
        }
        if self.has_services() && !has_stock_cluster(&roster) {
            sets.insert(1, WeightedSet::new([weights::named(NEW_ADDRESS)], set_weights.new_address));
        }
        if self.has_services() {
            sets.insert(1, WeightedSet::new(weights::broken_replies(), set_weights.broken_replies));
        }
        let template = given.template_of(self.system.clone())?;
        if given.nemesis == Selection::ALL && is_alone && rules.single_node_spares_network {
            sets.retain(|set| !needs_network(set));
            if template.test.has_clients() {
                sets.push(WeightedSet::new(ELECTION_FAULTS, set_weights.elections_of_one_node));
            }
        }
        if rules.sets_without_power {
            sets = sets.into_iter().flat_map(with_and_without_power).collect();
        }
        sets = without_useless_faults(sets, &roster, given);
        if given.nemesis != Selection::ALL {
            let named = FaultSet::from(&template.nemeses);
            sets.retain(|set| set.faults.is_subset(&named));
            sets.extend(named.members().map(|member| WeightedSet::new([member], set_weights.other)));
            sets.push(WeightedSet { faults: named, weight: set_weights.named });
        }
        let mut seen = BTreeSet::new();
        sets.retain(|set| seen.insert(set.faults.names()));
        Ok(sets)
    }

    /// Only the `given` settings. Each seed of a simulated protocol draws its own nodes, faults and load.
    fn given_size(&self, given: &Settings) -> Result<ClusterSize, SettingsError> {
        let faults = FaultSet::from(&given.template_of(self.system.clone())?.nemeses);
        Ok(ClusterSize {
            nodes: given.nodes,
            weight: 1.0,
            fault_sets: vec![WeightedSet { faults, weight: 1.0 }],
        })
    }

    /// The loads of `workload` under these `faults`, the cheapest first.
    fn loads(&self, workload: &WorkloadChoice, faults: &FaultSet, variety: Variety) -> Vec<Load> {
        let weights = &self.policy.weights;
        let short = Load { length: 1, rate: 1.0, is_contended: false, weight: weights.short_load };
        // Scenarios with several elections need this, and so do several faults that each outlast a lease.
        let long = Load { length: 3, rate: 2.0, weight: weights.long_load, ..short };
        let fast = Load { rate: 8.0, is_contended: true, weight: weights.fast_load, ..short };
        if variety == Variety::OneLoad || !self.policy.rules.long_and_fast_loads {
            vec![if has_leases(workload) { long } else { short }]
        } else if faults.is_only(FaultFamily::Stall) {
            vec![short, Load { weight: weights.fast_load_with_stalls, ..fast }]
        } else if weights::stalls_before_crashes(faults) {
            // What counts is the number of crashes, and a heavier load would leave time for fewer.
            vec![short]
        } else {
            vec![short, long, fast]
        }
    }

    /// The different settings that `loads` give, with weights that add up to 1.
    fn with_loads(
        &self,
        given: &Settings,
        workload: &WorkloadChoice,
        loads: &[Load],
    ) -> Vec<(Settings, f64)> {
        let short = SHORT_TIME + SHORT_DETECTORS * self.system.detector();
        let rate = if given.world == WorldKind::Sim { SIMULATED_RATE } else { REAL_RATE };
        let rate =
            workload.mix().map_or(rate, |mix| self.policy.weights.mix * rate * mix.parts().len() as f64);
        let has_own_rate = workload.own().is_some_and(|custom| custom.file().rate.is_some());
        let total: f64 = loads.iter().map(|load| load.weight).sum();
        let mut all: Vec<(Settings, f64)> = Vec::new();
        for load in loads {
            let mut settings = Settings {
                time_limit: given.time_limit.or(Some(load.length * short)),
                rate: given.rate.or_else(|| (!has_own_rate).then(|| Rate::new(load.rate * rate))),
                ..given.clone()
            };
            if load.is_contended && given.rate.is_none() && !has_own_rate {
                self.add_contention(&mut settings);
            }
            match all.iter_mut().find(|(known, _)| *known == settings) {
                Some((_, weight)) => *weight += load.weight / total,
                None => all.push((settings, load.weight / total)),
            }
        }
        all
    }

    /// A race needs two operations on one key at once, and often the first few of that key.
    fn add_contention(&self, settings: &mut Settings) {
        let nodes = settings.nodes.map_or(self.system.claims().servers_default as u64, Count::get);
        settings.concurrency.get_or_insert(Concurrency::Clients(CONTENDING_CLIENTS_MIN.max(2 * nodes)));
        settings.keys.get_or_insert(Count::new(1));
        settings.ops_per_key.get_or_insert(Count::new(CONTENDED_OPS_PER_KEY));
    }
}

/// Many systems lose data in a power loss, which then hides what the other faults of `set` would show. So
/// half of the time of `action,kill,power`, for example, goes to `action,kill`.
fn with_and_without_power(set: WeightedSet) -> Vec<WeightedSet> {
    if set.faults.is_only(FaultFamily::Power) || !set.faults.contains(FaultFamily::Power) {
        return vec![set];
    }
    let others = set.faults.members().filter(|member| member.family != FaultFamily::Power).collect();
    [set.faults, others].map(|faults| WeightedSet { faults, weight: set.weight / 2.0 }).into()
}

/// The `sets` without the faults that cannot touch the system, such as those of disks if it keeps its data in
/// memory, and without those that the `given` settings exclude. Sets that become equal share their weights.
fn without_useless_faults(sets: Vec<WeightedSet>, roster: &Roster, given: &Settings) -> Vec<WeightedSet> {
    let is_useful = |member: &Member| roster.is_sensitive_to(member.family) && !given.excludes(member.family);
    let mut useful: Vec<WeightedSet> = Vec::new();
    for set in sets {
        let faults: FaultSet = set.faults.members().filter(is_useful).collect();
        let is_reduced = faults != set.faults;
        match useful.iter_mut().find(|earlier| is_reduced && earlier.faults == faults) {
            Some(earlier) => earlier.weight += set.weight,
            None if faults.members().len() == 0 => {}
            None => useful.push(WeightedSet { faults, ..set }),
        }
    }
    useful
}

/// The members of such a cluster often remember each other by address, which is no bug of the application.
fn has_stock_cluster(roster: &Roster) -> bool {
    let groups = roster.layout.roles.iter().map(|role| &role.nodes).chain([&roster.replicas]);
    groups.into_iter().any(|nodes| nodes.len() > 1 && roster.layout.stock.contains(&nodes[0]))
}

/// One node is the cheapest cluster in which crashes test the recovery from disk.
fn suits_one_node(set: &WeightedSet) -> bool {
    set.faults.contains(FaultFamily::Kill)
        && set.faults.members().all(|member| weights::scope(member) == Scope::Node)
}

fn needs_network(set: &WeightedSet) -> bool {
    set.faults.members().any(|member| weights::scope(member) == Scope::Network)
}

/// A number of nodes, and the sets of faults that can be injected into them.
struct ClusterSize {
    nodes: Option<Count<NODES_MAX>>,
    weight: f64,
    fault_sets: Vec<WeightedSet>,
}

impl ClusterSize {
    /// Its sets of faults, with weights for `workload` that add up to 1, before a mix gets more time for actions.
    fn fault_sets_for(&self, workload: &WorkloadChoice, policy: &Policy) -> Vec<WeightedSet> {
        let mut sets = self.fault_sets.clone();
        if policy.rules.leases_get_delays && has_leases(workload) {
            for set in sets.iter_mut().filter(|set| weights::breaks_leases(&set.faults)) {
                set.weight = policy.weights.faults_of_leases;
            }
        }
        let total: f64 = sets.iter().map(|set| set.weight).sum();
        for set in &mut sets {
            // An action, such as a compaction, works on every kind of data, and only a mix also deletes some.
            let is_boosted = workload.mix().is_some() && set.faults.contains(FaultFamily::Action);
            set.weight *= if is_boosted { policy.weights.actions_in_mix } else { 1.0 } / total;
        }
        sets
    }
}
