//! Generates the cells of a search. Whatever the user has set is the same in all of them.
//!
//! A run with few families of faults has many faults of each, and gets to the scenarios that combine them. So most families come in small
//! sets. The weights are shares of the CPU time.

use std::time::Duration;

use nemesis_policy::Selection;
use record::text::quantity::{Count, Rate};
use trials::Settings;
use trials::config::consistency::Consistency;
use trials::config::settings::SettingsError;
use trials::config::test::{Execution, SystemUnderTest, WorldKind};
use trials::workload::Workload;
use trials::workload::custom::WorkloadChoice;

use crate::plan::Cell;

/// The workloads that differ in what they can show. The first ones that a system offers are its main workloads.
const WORKLOADS: [(&str, f64); 10] = [
    ("append", 5.0),
    ("register", 3.0),
    ("txn", 2.0),
    ("set", 1.5),
    ("lock", 1.5),
    ("lease", 1.5),
    ("watch", 1.0),
    ("txn-short", 1.0),
    ("queue", 1.0),
    ("counter", 0.5),
];

/// So many workloads also run with other loads and numbers of nodes.
const MAIN_WORKLOADS: usize = 2;

/// The sets of faults for processes. The first with each name is tried at once. One with a name that the system lacks is left out.
const FAULT_SETS: [(&str, f64); 18] = [
    ("partition", 3.0),
    ("power", 3.0),
    ("kill", 2.0),
    (ELECTION_FAULTS, 8.0),
    ("upgrade,kill", 3.0),
    ("action,kill,power", 3.0),
    ("stall", 1.5),
    ("membership,kill,power", 1.5),
    ("clock", 1.0),
    ("kill,pause,power", 2.5),
    ("pause,partition,packet", 1.5),
    ("membership,partition,packet", 1.5),
    ("upgrade,partition", 1.5),
    ("stall,kill", 1.5),
    ("lag,kill,power", 1.0),
    ("all,power", 1.0),
    ("disk", 0.5),
    ("stalled-sync", 0.5),
];

/// The smallest set that has all scenarios of elections.
const ELECTION_FAULTS: &str = "partition,pause,kill,packet,power";

/// Many systems lose data in a power loss, which then hides what the other faults of a set would show. So each set also runs without it.
const POWER: &str = "power";

/// Leases are broken by delays and clocks. With them, these sets have this weight.
const LEASE: &str = "lease";
const FAULTS_OF_LEASES: [&str; 3] = ["stalled-sync", "clock", "pause,partition,packet"];
const FAULTS_OF_LEASES_WEIGHT: f64 = 25.0;

/// The set that needs `snapshot-after`.
const LAG: &str = "lag";

/// A group of one node is tested only with combinations of these. It has no peers, which would hide what it has lost.
const FAULTS_OF_ONE_NODE: [&str; 5] = ["kill", "pause", "power", "action", "stall"];

/// A larger group is tested only with sets that have one of these, because it differs in its quorums.
const FAULTS_OF_NETWORKS: [&str; 2] = ["partition", "packet"];

/// In a system that always has one node, those affect only clients. If it has any, it gets [`ELECTION_FAULTS`] with this weight.
const CLIENT_FAULTS_WEIGHT: f64 = 1.5;

/// Only a group of this size is also tested with one node, and with two more.
pub(super) const USUAL_NODES: usize = 3;

/// The weight of a single node and that of two more nodes, compared with the usual number. At 0.2, the first turn of a single node would
/// tie with that of the second workload.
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
pub(crate) fn workloads(system: &SystemUnderTest, given: Option<Consistency>) -> Vec<WorkloadChoice> {
    let is_offered = |workload: &WorkloadChoice| match workload {
        WorkloadChoice::Known(known) => Workload::offered_by(&**system).any(|offered| offered == *known),
        WorkloadChoice::Own(own) => system.offered_workload_files().contains(&own.name().as_str()),
    };
    let all = WORKLOADS.iter().map(|(name, _)| name.parse().expect("it comes with this program"));
    let is_promised = |workload: &WorkloadChoice| match given {
        Some(given) => (workload.kind().definition().can_show)(given),
        None => system.consistency_for(workload.kind()).is_some(),
    };
    all.filter(is_offered).filter(is_promised).collect()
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
            if has_processes { self.cluster_sizes(&first)? } else { vec![ClusterSize::given(&first)] };
        let mut cells = Vec::new();
        for (rank, (workload, given)) in self.workloads.iter().enumerate() {
            let given = Settings { world, ..given.clone() };
            given.template_of(self.system.clone())?;
            let name = workload.to_string();
            let weight =
                WORKLOADS.iter().find(|(known, _)| *known == name).map_or(1.0, |(_, weight)| *weight);
            let is_main = rank < MAIN_WORKLOADS;
            for (index, size) in sizes.iter().enumerate().filter(|(index, _)| is_main || *index == 0) {
                let loads: &[Load] = if is_main && index == 0 && world == WorldKind::Sim {
                    &[SHORT_LOAD, LONG_LOAD, FAST_LOAD]
                } else if name == LEASE {
                    &[LONG_LOAD]
                } else {
                    &[SHORT_LOAD]
                };
                let loads = if has_processes {
                    self.with_loads(&given, workload, loads)
                } else {
                    vec![(given.clone(), 1.0)]
                };
                let sets = size.fault_sets_for(&name);
                for ((nemesis, of_faults), (settings, of_load)) in
                    sets.iter().flat_map(|set| loads.iter().map(move |load| (set, load)))
                {
                    let settings =
                        Settings { nemesis: (*nemesis).to_owned(), nodes: size.nodes, ..settings.clone() };
                    let weight = weight * size.weight * of_faults * of_load;
                    let cell = Cell::new(self.system.name().to_owned(), name.clone(), weight, None, settings);
                    cells.push(Cell { is_of_search: true, ..cell });
                }
            }
        }
        let total: f64 = cells.iter().map(|cell| cell.weight).sum();
        Ok(cells.into_iter().map(|cell| Cell { weight: cell.weight / total, ..cell }).collect())
    }

    /// The usual number of nodes comes first. Only a group that needs a majority is sure to be meant for others.
    fn cluster_sizes(&self, given: &Settings) -> Result<Vec<ClusterSize>, SettingsError> {
        let sets = self.fault_sets(given)?;
        let size = |nodes: Option<usize>, weight| {
            let nodes = nodes.map(|nodes| Count::new(nodes as u64)).or(given.nodes);
            let fits = |(nemesis, _): &&(String, f64)| {
                let settings = Settings { nemesis: nemesis.clone(), nodes, ..given.clone() };
                settings.template_of(self.system.clone()).is_ok_and(|template| template.case(0, 0).is_ok())
            };
            ClusterSize { nodes, weight, fault_sets: sets.iter().filter(fits).cloned().collect() }
        };
        let mut sizes = vec![size(None, 1.0)];
        if sizes[0].fault_sets.is_empty() {
            // The plan then fails with the reason.
            return Ok(vec![ClusterSize::given(given)]);
        }
        let usual = self.system.claims().servers_default;
        let needs_majority = usual == USUAL_NODES && self.system.roster(usual + 2).spares == 2;
        if given.nodes.is_none() && self.system.fixed_nodes().is_none() && needs_majority {
            let mut single = size(Some(1), ONE_NODE_WEIGHT);
            single.fault_sets.retain(|(set, _)| {
                set.contains(',') && set.split(',').all(|name| FAULTS_OF_ONE_NODE.contains(&name))
            });
            let mut larger = size(Some(usual + 2), MORE_NODES_WEIGHT);
            larger.fault_sets.retain(|(set, _)| needs_network(set));
            sizes.extend([single, larger]);
        }
        Ok(sizes)
    }

    /// The usual sets. If the user has named faults: those sets that have no others, each name by itself, and all together.
    fn fault_sets(&self, given: &Settings) -> Result<Vec<(String, f64)>, SettingsError> {
        let families = Execution::of(given.world, &**self.system).fault_families(&**self.system);
        let nodes = given.nodes.map_or(self.system.claims().servers_default, Count::size);
        let roster = self.system.roster(nodes);
        let needs_snapshots = roster.runbook.snapshot_after.is_some();
        let is_alone =
            roster.replicas.len() == 1 && roster.services.is_empty() && roster.layout.roles.is_empty();
        let usual = FAULT_SETS
            .iter()
            .filter_map(|(set, weight)| Some((Selection::within(set, &families).ok()?.names(), *weight)));
        let mut sets = Vec::from_iter(usual.filter(|(names, _)| needs_snapshots || !names.contains(&LAG)));
        let template = given.template_of(self.system.clone())?;
        if given.nemesis == Selection::ALL && is_alone {
            sets.retain(|(names, _)| !needs_network(&names.join(",")));
            if let Ok(of_clients) = Selection::within(ELECTION_FAULTS, &families)
                && template.test.has_clients()
            {
                sets.push((of_clients.names(), CLIENT_FAULTS_WEIGHT));
            }
        }
        let mut sets = Vec::from_iter(sets.into_iter().flat_map(with_and_without_power));
        if given.nemesis != Selection::ALL {
            let named = template.nemeses.names();
            sets.retain(|(names, _)| !names.is_empty() && names.iter().all(|name| named.contains(name)));
            sets.extend(named.iter().map(|name| (vec![*name], 1.0)));
            sets.push((named, 2.0));
        }
        let mut distinct: Vec<(Vec<&str>, f64)> = Vec::new();
        for (names, weight) in sets {
            let is_same =
                |known: &[&str]| known.len() == names.len() && known.iter().all(|it| names.contains(it));
            if !distinct.iter().any(|(known, _)| is_same(known)) {
                distinct.push((names, weight));
            }
        }
        let text =
            |names: &[&str]| if names.is_empty() { Selection::NONE.to_owned() } else { names.join(",") };
        Ok(distinct.into_iter().map(|(names, weight)| (text(&names), weight)).collect())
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

/// The `set`, and the same without [`POWER`] if that leaves any fault. They share its `weight`.
fn with_and_without_power((set, weight): (Vec<&str>, f64)) -> Vec<(Vec<&str>, f64)> {
    let others = Vec::from_iter(set.iter().copied().filter(|name| *name != POWER));
    if others.is_empty() || others == set {
        return vec![(set, weight)];
    }
    vec![(set, weight / 2.0), (others, weight / 2.0)]
}

fn needs_network(set: &str) -> bool {
    set.split(',').any(|name| FAULTS_OF_NETWORKS.contains(&name))
}

/// A number of nodes, and the sets of faults that can be injected into so many.
struct ClusterSize {
    nodes: Option<Count<{ trials::config::test::NODES_MAX }>>,
    weight: f64,
    fault_sets: Vec<(String, f64)>,
}

impl ClusterSize {
    /// Its sets of faults, with weights for `workload` that add up to 1.
    fn fault_sets_for(&self, workload: &str) -> Vec<(&str, f64)> {
        let weight = |(set, weight): &(String, f64)| {
            let suits = workload == LEASE && FAULTS_OF_LEASES.contains(&set.as_str());
            if suits { FAULTS_OF_LEASES_WEIGHT } else { *weight }
        };
        let total: f64 = self.fault_sets.iter().map(weight).sum();
        self.fault_sets.iter().map(|set| (set.0.as_str(), weight(set) / total)).collect()
    }

    /// Only the `given` settings. Each seed of a simulated protocol draws its own nodes, faults and load within them.
    fn given(given: &Settings) -> Self {
        Self { nodes: given.nodes, weight: 1.0, fault_sets: vec![(given.nemesis.clone(), 1.0)] }
    }
}
