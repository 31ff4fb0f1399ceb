//! Generates the cells of a search. Whatever the user has set is the same in all of them.

use std::collections::BTreeSet;
use std::time::Duration;

use nemesis_policy::{FaultFamily, KILL_CALLERS, OUTAGE, Selection};
use record::text::quantity::{Count, Rate};
use trials::Settings;
use trials::config::consistency::Consistency;
use trials::config::settings::SettingsError;
use trials::config::test::{Execution, SystemUnderTest, WorldKind};
use trials::workload::Workload;
use trials::workload::custom::WorkloadChoice;
use trials::workload::mix::{Mix, Part};

use super::fault_set::FaultSet;
use super::long_runs::LongRun;
use super::untried::Feature;
use super::weights::{
    self, ELECTION_FAULTS, FAULTS_OF_LEASES_WEIGHT, Scope, USUAL_WEIGHT, WeightedSet, has_leases,
};
use crate::plan::Cell;

/// So many workloads also run with other loads and numbers of nodes.
const MAIN_WORKLOADS: usize = 2;

/// In a system of one node, faults of the network affect only clients. If there are any, it gets [`ELECTION_FAULTS`] with this weight.
const CLIENT_FAULTS_WEIGHT: f64 = 1.5;

/// Only a group of this size is also tested with one node, and with two more.
pub(super) const USUAL_NODES: usize = 3;

/// The weight of a single node and that of two more nodes, compared with the usual number.
const ONE_NODE_WEIGHT: f64 = 0.18;
const MORE_NODES_WEIGHT: f64 = 0.15;

/// A short run lasts for this time, and for so many timeouts of the failure detector.
const SHORT_TIME: Duration = Duration::from_secs(6);
const SHORT_DETECTORS: u32 = 4;

/// The rates of a short run. A simulated operation costs CPU time, whereas a real run waits anyway.
const SIMULATED_RATE: f64 = 20.0;
const REAL_RATE: f64 = 100.0;

const SHORT_LOAD: Load = Load { length: 1, rate: 1.0, weight: 2.0 };

/// Scenarios with several elections need it, and so do several faults that each outlast a lease.
const LONG_LOAD: Load = Load { length: 3, rate: 2.0, weight: 3.0 };

/// Races need it.
const FAST_LOAD: Load = Load { length: 1, rate: 8.0, weight: 1.0 };

/// A run with a bulk load has about so many scenarios.
const BULK_FAULTS: u32 = 4;

/// What a user has asked of a search.
pub(crate) struct Request<'a> {
    pub(crate) system: &'a SystemUnderTest,
    /// The settings of each workload, with what the user has set. `--nemesis all` means every fault that the system should survive.
    pub(crate) workloads: Vec<(WorkloadChoice, Settings)>,
    pub(crate) has_chosen_world: bool,
}

/// A load, as multiples of that of a short run.
#[derive(Debug, Clone, Copy)]
struct Load {
    length: u32,
    rate: f64,
    weight: f64,
}

/// The workloads that a search of `system` has by default: those that can be judged for the `given` consistency, or else for its own.
/// The most important ones come first.
pub(crate) fn workloads(
    system: &SystemUnderTest,
    given: Option<Consistency>,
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
    all.retain(|workload| weights::of_workload(workload).is_some() && is_promised(workload));
    all.sort_by(|one, other| weight_of(other).total_cmp(&weight_of(one)));
    // If the client lacked the operations of one workload, the whole mix would not start.
    if !system.lists_its_operations() {
        return Ok(all);
    }
    let is_linearizable = |workload: &WorkloadChoice| {
        let promised = system.consistency_for(workload.kind());
        promised == Some(Consistency::Linearizable) && given.is_none_or(|it| it == Consistency::Linearizable)
    };
    Ok(with_mix(all, is_linearizable))
}

/// The `workloads`, with one mix in the place of those that can share a run. The main workloads stay alone, because they also run with
/// other loads and nodes, and so do leases, which need long runs and other faults.
fn with_mix(
    workloads: Vec<WorkloadChoice>,
    is_linearizable: impl Fn(&WorkloadChoice) -> bool,
) -> Vec<WorkloadChoice> {
    let mut alone = Vec::new();
    let mut parts: Vec<Part> = Vec::new();
    for (rank, workload) in workloads.iter().enumerate() {
        let may_share = MAIN_WORKLOADS <= rank && is_linearizable(workload) && !has_leases(workload);
        match Part::of(workload) {
            Some(part) if may_share && !parts.iter().any(|other| other.conflicts_with(&part)) => {
                parts.push(part)
            }
            Some(_) | None => alone.push(workload.clone()),
        }
    }
    let Ok(mix) = Mix::of(parts) else { return workloads };
    alone.insert(MAIN_WORKLOADS, WorkloadChoice::Own((&mix).into()));
    alone
}

/// The weight of `workload` after these `earlier` cells.
fn weight_after(workload: &WorkloadChoice, earlier: &[Cell]) -> f64 {
    if let Some(mix) = workload.mix() {
        let alone: f64 = mix.parts().iter().map(|part| weight_after(&part.workload(), earlier)).sum();
        return weights::MIX_FACTOR * alone;
    }
    let name = workload.to_string();
    let repeats_feature = earlier.iter().any(|cell| Feature::of(cell) == Feature::of_workload(&name));
    let factor = if repeats_feature { weights::SAME_FEATURE_FACTOR } else { 1.0 };
    factor * weight_of(workload)
}

fn weight_of(workload: &WorkloadChoice) -> f64 {
    weights::of_workload(workload).unwrap_or(USUAL_WEIGHT)
}

impl Request<'_> {
    /// The cells, whose weights add up to 1 in each world. Real ones beside simulated ones run only if those cannot.
    pub(crate) fn cells(&self) -> Result<Vec<Cell>, SettingsError> {
        let Some((_, first)) = self.workloads.first() else {
            let reason = format!("{} offers no built-in workload; name one with --workload", self.system);
            return Err(SettingsError::new("workload", &reason));
        };
        let mut cells = self.cells_in(first.world)?;
        if !self.has_chosen_world && Execution::of(first.world, &**self.system).has_processes() {
            // Real runs cannot have every fault that the user may name, such as `stall`.
            cells.extend(self.cells_in(WorldKind::Real).unwrap_or_default());
        }
        Ok(cells)
    }

    fn cells_in(&self, world: WorldKind) -> Result<Vec<Cell>, SettingsError> {
        let has_processes = Execution::of(world, &**self.system).has_processes();
        let first = Settings { world, ..self.workloads[0].1.clone() };
        let sizes =
            if has_processes { self.cluster_sizes(&first)? } else { vec![self.size_of_protocol(&first)?] };
        let mut cells = Vec::new();
        for (rank, (workload, given)) in self.workloads.iter().enumerate() {
            let given = Settings { world, ..given.clone() };
            given.template_of(self.system.clone())?;
            let name = workload.to_string();
            let weight = weight_after(workload, &cells);
            let is_main = rank < MAIN_WORKLOADS;
            for (index, size) in sizes.iter().enumerate().filter(|(index, _)| is_main || *index == 0) {
                let loads: &[Load] = if is_main && index == 0 && world == WorldKind::Sim {
                    &[SHORT_LOAD, LONG_LOAD, FAST_LOAD]
                } else if has_leases(workload) {
                    &[LONG_LOAD]
                } else {
                    &[SHORT_LOAD]
                };
                let loads = if has_processes {
                    self.with_loads(&given, workload, loads)
                } else {
                    vec![(given.clone(), 1.0)]
                };
                let sets = size.fault_sets_for(workload);
                for (set, (settings, of_load)) in
                    sets.iter().flat_map(|set| loads.iter().map(move |load| (set, load)))
                {
                    // With the word `all`, each seed of a built-in system draws its own settings.
                    let nemesis = if has_processes || set.faults.is_only(FaultFamily::Connection) {
                        set.faults.to_string()
                    } else {
                        given.nemesis.clone()
                    };
                    let settings = Settings { nemesis, nodes: size.nodes, ..settings.clone() };
                    let weight = weight * size.weight * set.weight * of_load;
                    let cell = Cell::new(self.system.name().to_owned(), name.clone(), weight, None, settings);
                    cells.push(Cell { is_of_search: true, faults: set.faults.clone(), ..cell });
                }
            }
        }
        if has_processes && world == WorldKind::Sim {
            self.add_long_runs(&mut cells, &first);
        }
        let total: f64 = cells.iter().map(|cell| cell.weight).sum();
        Ok(cells.into_iter().map(|cell| Cell { weight: cell.weight / total, ..cell }).collect())
    }

    /// Adds the long runs of the first workload, whose settings are `given`, after its other cells.
    fn add_long_runs(&self, cells: &mut Vec<Cell>, given: &Settings) {
        let outage = weights::named(OUTAGE);
        let is_named = cells.iter().any(|cell| cell.faults.contains(outage));
        let first = cells[0].clone();
        let total: f64 = cells.iter().map(|cell| cell.weight).sum();
        cells.retain(|cell| !cell.faults.contains(outage));

        let outage_share = if self.has_services() || is_named {
            weights::OUTAGE_SHARE_OF_APPLICATION
        } else {
            weights::OUTAGE_SHARE
        };

        let is_free = given.nemesis == Selection::ALL
            && given.time_limit.is_none()
            && !has_leases(&self.workloads[0].0);
        let mut kinds = Vec::new();
        if is_named || is_free {
            kinds.push((LongRun::Outage, outage, outage_share));
        }
        let has_own_rate = given.rate.is_some() || first.settings.rate.is_none();
        if is_free && !has_own_rate && self.system.has_clients() {
            kinds.push((LongRun::Bulk, FaultFamily::Power.into(), weights::BULK_SHARE));
        }
        let mut long = Vec::new();
        for (kind, nemesis, share) in kinds {
            let lengths =
                given.time_limit.map_or_else(|| kind.lengths().to_vec(), |length| vec![(length, 1.0)]);
            for (length, part) in lengths {
                let settings = Settings {
                    nemesis: nemesis.name.to_owned(),
                    time_limit: Some(length),
                    rate: if has_own_rate { given.rate } else { Some(Rate::new(kind.rate())) },
                    // A node that is down takes no writes.
                    nemesis_interval: given
                        .nemesis_interval
                        .or((kind == LongRun::Bulk).then(|| length / BULK_FAULTS)),
                    ..given.clone()
                };
                let cell = Cell::new(
                    first.system.clone(),
                    first.workload.clone(),
                    total * part * share / (1.0 - share),
                    None,
                    settings,
                );
                long.push(Cell {
                    is_of_search: true,
                    faults: FaultSet::from_iter([nemesis]),
                    long_run: Some(kind),
                    ..cell
                });
            }
        }
        let end = cells.iter().take_while(|cell| cell.workload == first.workload).count();
        cells.splice(end..end, long);
    }

    fn has_services(&self) -> bool {
        self.system.roster(self.system.claims().servers_default).layout.has_several_services()
    }

    /// The usual number of nodes comes first. Only a group that needs a majority is sure to be meant for others.
    fn cluster_sizes(&self, given: &Settings) -> Result<Vec<ClusterSize>, SettingsError> {
        let sets = self.fault_sets(given)?;
        let size = |nodes: Option<usize>, weight| {
            let nodes = nodes.map(|nodes| Count::new(nodes as u64)).or(given.nodes);
            let fits = |set: &&WeightedSet| {
                let settings = Settings { nemesis: set.faults.to_string(), nodes, ..given.clone() };
                settings.template_of(self.system.clone()).is_ok_and(|template| template.case(0, 0).is_ok())
            };
            ClusterSize { nodes, weight, fault_sets: sets.iter().filter(fits).cloned().collect() }
        };
        let mut sizes = vec![size(None, 1.0)];
        if sizes[0].fault_sets.is_empty() {
            // The plan then fails with the reason.
            return Ok(vec![self.given_size(given)?]);
        }
        let usual = self.system.claims().servers_default;
        let needs_majority = usual == USUAL_NODES && self.system.roster(usual + 2).spares == 2;
        if given.nodes.is_none() && self.system.fixed_nodes().is_none() && needs_majority {
            let mut single = size(Some(1), ONE_NODE_WEIGHT);
            single.fault_sets.retain(|WeightedSet { faults, .. }| {
                1 < faults.members().len()
                    && faults.members().all(|member| weights::scope(member) == Scope::Node)
            });
            let mut larger = size(Some(usual + 2), MORE_NODES_WEIGHT);
            larger.fault_sets.retain(needs_network);
            sizes.extend([single, larger]);
        }
        Ok(sizes)
    }

    /// The usual sets. If the user has named faults: those sets that have no others, each name by itself, and all together.
    fn fault_sets(&self, given: &Settings) -> Result<Vec<WeightedSet>, SettingsError> {
        let families = Execution::of(given.world, &**self.system).fault_families(&**self.system);
        let nodes = given.nodes.map_or(self.system.claims().servers_default, Count::size);
        let roster = self.system.roster(nodes);
        let needs_snapshots = roster.runbook.snapshot_after.is_some();
        let is_alone =
            roster.replicas.len() == 1 && roster.services.is_empty() && roster.layout.roles.is_empty();
        let mut sets = weights::fault_sets(&families);
        sets.retain(|set| needs_snapshots || !set.faults.contains(weights::lag()));
        if self.has_services() {
            sets.insert(
                0,
                WeightedSet {
                    faults: FaultSet::from_iter([weights::named(KILL_CALLERS)]),
                    weight: weights::CALLERS_WEIGHT,
                },
            );
        }
        let template = given.template_of(self.system.clone())?;
        if given.nemesis == Selection::ALL && is_alone {
            sets.retain(|set| !needs_network(set));
            if template.test.has_clients() {
                sets.push(WeightedSet {
                    faults: FaultSet::from_iter(ELECTION_FAULTS),
                    weight: CLIENT_FAULTS_WEIGHT,
                });
            }
        }
        let mut sets = Vec::from_iter(sets.into_iter().flat_map(with_and_without_power));
        if given.nemesis != Selection::ALL {
            let named = FaultSet::from(&template.nemeses);
            sets.retain(|set| set.faults.is_subset(&named));
            sets.extend(
                named.members().map(|member| WeightedSet {
                    faults: FaultSet::from_iter([member]),
                    weight: USUAL_WEIGHT,
                }),
            );
            sets.push(WeightedSet { faults: named, weight: 2.0 * USUAL_WEIGHT });
        }
        let mut seen = BTreeSet::new();
        sets.retain(|set| seen.insert(set.faults.names()));
        Ok(sets)
    }

    /// The `given` settings, and broken connections, which `--nemesis all` leaves out.
    fn size_of_protocol(&self, given: &Settings) -> Result<ClusterSize, SettingsError> {
        let mut size = self.given_size(given)?;
        if given.nemesis == Selection::ALL {
            size.fault_sets.push(WeightedSet {
                faults: FaultSet::from_iter([FaultFamily::Connection]),
                weight: weights::CONNECTIONS_OF_PROTOCOL_WEIGHT,
            });
        }
        Ok(size)
    }

    /// Only the `given` settings. Each seed of a simulated protocol draws its own nodes, faults and load within them.
    fn given_size(&self, given: &Settings) -> Result<ClusterSize, SettingsError> {
        let faults = FaultSet::from(&given.template_of(self.system.clone())?.nemeses);
        Ok(ClusterSize {
            nodes: given.nodes,
            weight: 1.0,
            fault_sets: vec![WeightedSet { faults, weight: 1.0 }],
        })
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
        let rate = workload.mix().map_or(rate, |mix| weights::MIX_FACTOR * rate * mix.parts().len() as f64);
        let has_own_rate = workload.own().is_some_and(|own| own.file().rate.is_some());
        let total: f64 = loads.iter().map(|load| load.weight).sum();
        let mut all: Vec<(Settings, f64)> = Vec::new();
        for load in loads {
            let settings = Settings {
                time_limit: given.time_limit.or(Some(load.length * short)),
                rate: given.rate.or_else(|| (!has_own_rate).then(|| Rate::new(load.rate * rate))),
                ..given.clone()
            };
            match all.iter_mut().find(|(known, _)| *known == settings) {
                Some((_, weight)) => *weight += load.weight / total,
                None => all.push((settings, load.weight / total)),
            }
        }
        all
    }
}

/// Many systems lose data in a power loss, which then hides what the other faults of `set` would show. So those faults also run without
/// power losses, for half of the time.
fn with_and_without_power(set: WeightedSet) -> Vec<WeightedSet> {
    if set.faults.is_only(FaultFamily::Power) || !set.faults.contains(FaultFamily::Power) {
        return vec![set];
    }
    let others = set.faults.members().filter(|member| member.family != FaultFamily::Power).collect();
    [set.faults, others].map(|faults| WeightedSet { faults, weight: set.weight / 2.0 }).into()
}

fn needs_network(set: &WeightedSet) -> bool {
    set.faults.members().any(|member| weights::scope(member) == Scope::Network)
}

/// A number of nodes, and the sets of faults that can be injected into so many.
struct ClusterSize {
    nodes: Option<Count<{ trials::config::test::NODES_MAX }>>,
    weight: f64,
    fault_sets: Vec<WeightedSet>,
}

impl ClusterSize {
    /// Its sets of faults, with weights for `workload` that add up to 1.
    fn fault_sets_for(&self, workload: &WorkloadChoice) -> Vec<WeightedSet> {
        let weight = |set: &WeightedSet| {
            let suits = has_leases(workload) && weights::breaks_leases(&set.faults);
            if suits { FAULTS_OF_LEASES_WEIGHT } else { set.weight }
        };
        let total: f64 = self.fault_sets.iter().map(weight).sum();
        self.fault_sets.iter().map(|set| WeightedSet { weight: weight(set) / total, ..set.clone() }).collect()
    }
}
