//! The cells that not every workload gets: bursts, outages, bulk loads, `churn`, and real runs among simulated ones.

use std::time::Duration;

use engine::config::test::NODES_MAX;
use engine::workload::Workload;
use engine::workload::custom::WorkloadChoice;
use nemesis_policy::{CHURN, FaultFamily, OUTAGE, Selection};
use record::text::quantity::{Count, Rate};
use trials::Settings;
use trials::config::settings::Concurrency;

use super::{ClusterSize, Load, Request};
use crate::plan::Cell;
use crate::search::fault_set::FaultSet;
use crate::search::long_runs::{BULK_LOADS, LongCells, LongRun, OUTAGES};
use crate::search::weights::{self, WeightedSet, has_leases};

/// A run with a bulk load has about this many scenarios.
const BULK_FAULTS: u32 = 4;

/// A run with `churn` lasts as long as this many short runs, which is 10 to 30 turns.
const CHURN_LENGTH: u32 = 3;

/// The weight of its first cell. The share of all of them is that of [`super::churn`], whatever their weights.
const CHURN_WEIGHT: f64 = 1.0;

/// Bursts come from so many clients for each node, and from at least so many in all. Client programs are too expensive for that.
const BURST_CLIENTS_PER_NODE: u64 = 5;
const BURST_CLIENTS_MIN: u64 = 16;
const BURST_PROGRAMS_MIN: u64 = 6;

/// Under `churn`, some clients wait at a removed primary, while others write to its successor.
const CHURN_CLIENTS_MIN: u64 = 9;

/// The load of a real run among simulated ones.
const REAL_LENGTH: Duration = Duration::from_secs(3);
const REAL_RATE: f64 = 500.0;
const REAL_CLIENTS_PER_NODE: u64 = 4;

impl Request<'_> {
    /// Gives a part of the short runs of the first workload, whose settings are `given`, to many clients in bursts.
    pub(super) fn add_bursts(&self, cells: &mut Vec<Cell>, given: &Settings) {
        let may_vary = self.policy.rules.long_and_fast_loads && given.rate.is_none();
        if !may_vary || !self.system.has_clients() || has_leases(&self.workloads[0].0) {
            return;
        }
        let first = cells[0].clone();
        let clients =
            given.concurrency.or(Some(Concurrency::Clients(self.burst_clients(first.settings.nodes))));
        let mut added = Vec::new();
        for cell in cells.iter_mut() {
            if cell.settings
                == (Settings { nemesis: cell.settings.nemesis.clone(), ..first.settings.clone() })
            {
                let mut bursts = Cell { weight: cell.weight * self.policy.shares.bursts, ..cell.clone() };
                bursts.settings.concurrency = clients;
                bursts.settings.bursts = true;
                cell.weight -= bursts.weight;
                added.push(bursts);
            }
        }
        let end = cells.iter().take_while(|cell| cell.workload == first.workload).count();
        cells.splice(end..end, added);
    }

    fn burst_clients(&self, nodes: Option<Count<NODES_MAX>>) -> u64 {
        let nodes = nodes.map_or(self.system.claims().servers_default as u64, Count::get);
        if self.system.has_builtin_client() {
            (BURST_CLIENTS_PER_NODE * nodes).max(BURST_CLIENTS_MIN)
        } else {
            (2 * nodes).max(BURST_PROGRAMS_MIN)
        }
    }

    /// Adds the long runs of the first workload, whose settings are `given`, after its other cells.
    pub(super) fn add_long_runs(&self, cells: &mut Vec<Cell>, given: &Settings) {
        let workload = &self.workloads[0].0;
        let shares = &self.policy.shares;
        let outage = weights::named(OUTAGE);
        let is_named = cells.iter().any(|cell| cell.faults.contains(outage));
        let first = cells[0].clone();
        let total: f64 = cells.iter().map(|cell| cell.weight).sum();
        cells.retain(|cell| !cell.faults.contains(outage));

        let outage_share =
            if self.has_services() || is_named { shares.outages_of_application } else { shares.outages };

        let is_free = given.nemesis == Selection::ALL && given.time_limit.is_none() && !has_leases(workload);
        let mut kinds = Vec::new();
        if (is_named || is_free) && !given.excludes(outage.family) {
            kinds.push((OUTAGES, outage, outage_share));
        }
        let has_own_rate = given.rate.is_some() || first.settings.rate.is_none();
        let has_disks =
            self.usual_roster().is_sensitive_to(FaultFamily::Power) && !given.excludes(FaultFamily::Power);
        if is_free && !has_own_rate && has_disks && self.system.has_clients() {
            kinds.push((BULK_LOADS, FaultFamily::Power.into(), shares.bulk_loads));
        }
        let mut long = Vec::new();
        for (LongCells { kind, lengths, rate }, nemesis, share) in kinds {
            let lengths = given.time_limit.map_or_else(|| lengths.to_vec(), |length| vec![(length, 1.0)]);
            for (length, part) in lengths {
                let settings = Settings {
                    nemesis: nemesis.name.to_owned(),
                    time_limit: Some(length),
                    rate: if has_own_rate { given.rate } else { Some(Rate::new(rate)) },
                    // A node that is down takes no writes.
                    nemesis_interval: given
                        .nemesis_interval
                        .or((kind == LongRun::Bulk).then(|| length / BULK_FAULTS)),
                    ..given.clone()
                };
                let weight = total * part * share / (1.0 - share);
                let cell = self.cell(workload, FaultSet::from_iter([nemesis]), weight, settings);
                long.push(Cell { long_run: Some(kind), ..cell });
            }
        }
        long.retain(|cell| self.can_run(&cell.settings));
        let end = cells.iter().take_while(|cell| cell.workload == first.workload).count();
        cells.splice(end..end, long);
    }

    /// The first workload, and `register` if that is the second and the client is a program. Such a client may append with a read and a
    /// compare-and-set. A removed primary answers no read, so then only a plain write gets into its log.
    pub(super) fn workloads_of_churn(&self) -> impl Iterator<Item = &(WorkloadChoice, Settings)> {
        let has_register = self
            .workloads
            .get(1)
            .is_some_and(|(it, _)| matches!(it, WorkloadChoice::Known(Workload::Register)));
        self.workloads.iter().take(if has_register && !self.system.has_builtin_client() { 2 } else { 1 })
    }

    /// Adds the runs with `churn` of a `workload`, whose settings are `given`, after its other cells. If the user has named faults, only the
    /// name `churn` asks for them.
    pub(super) fn add_churn(
        &self,
        cells: &mut Vec<Cell>,
        workload: &WorkloadChoice,
        given: &Settings,
        sizes: &[ClusterSize],
    ) {
        let roster = self.usual_roster();
        let is_replicated = roster.spares > 0 && self.system.availability().is_none();
        let is_application =
            roster.layout.roles.iter().any(|role| roster.layout.stock.contains(&role.nodes[0]));
        let is_usual = is_replicated && !is_application && self.system.has_clients();
        let churn = weights::named(CHURN);
        let name = workload.to_string();
        let is_replaced = |cell: &Cell| cell.workload == name && cell.faults.contains(churn);
        let is_named = cells.iter().any(is_replaced);
        let is_wanted = if given.nemesis == Selection::ALL { is_usual } else { is_named && is_replicated };
        if !is_wanted || given.excludes(churn.family) {
            return;
        }
        let weights = &self.policy.weights;
        let crashes = [FaultFamily::Kill, FaultFamily::Power].into_iter();
        let crashes = crashes.filter(|family| cells.iter().any(|cell| cell.faults.contains(*family)));
        let with_crashes = FaultSet::from_iter([churn].into_iter().chain(crashes.map(Into::into)));
        let mut sets = vec![WeightedSet::new([churn], 1.0)];
        // A node that may not return would leave no majority for the later turns.
        if with_crashes != sets[0].faults && roster.layout.crash_promises.is_empty() {
            sets.push(WeightedSet { faults: with_crashes, weight: weights.churn_with_crashes });
        }
        let long = Load { length: CHURN_LENGTH, rate: 1.0, is_contended: false, weight: 1.0 };
        let (settings, _) = self.with_loads(given, workload, &[long]).remove(0);
        let is_first = name == self.workloads[0].0.to_string();
        let weight = CHURN_WEIGHT * if is_first { 1.0 } else { weights.repeated_feature };
        let mut added = Vec::new();
        for (index, size) in sizes.iter().enumerate() {
            let size_weight = if index == 0 { 1.0 } else { weights.churn_of_five_nodes };
            let clients = self.burst_clients(size.nodes).max(CHURN_CLIENTS_MIN);
            for set in self.size(size.nodes, 1.0, &sets, &settings).fault_sets {
                let settings = Settings {
                    nemesis: set.faults.to_string(),
                    nodes: size.nodes,
                    concurrency: given.concurrency.or(Some(Concurrency::Clients(clients))),
                    ..settings.clone()
                };
                let cell = self.cell(workload, set.faults, weight * size_weight * set.weight, settings);
                added.push(Cell { long_run: Some(LongRun::Churn), ..cell });
            }
        }
        cells.retain(|cell| !is_replaced(cell));
        let end = cells.iter().rposition(|cell| cell.workload == name).map_or(cells.len(), |last| last + 1);
        cells.splice(end..end, added);
    }

    /// Adds a cell of short runs like the first of the `real` ones, but without faults, to the `simulated` cells.
    pub(super) fn add_real_threads(&self, simulated: &mut Vec<Cell>, real: &[Cell], given: &Settings) {
        let has_stalls = simulated.iter().any(|cell| cell.faults.contains(FaultFamily::Stall));
        let Some(first) = real.first() else { return };
        if given.nemesis != Selection::ALL || !has_stalls || !self.system.has_clients() {
            return;
        }
        let has_own_rate = given.rate.is_some() || first.settings.rate.is_none();
        let settings = Settings {
            nemesis: Selection::NONE.to_owned(),
            time_limit: given.time_limit.or(Some(REAL_LENGTH)),
            rate: if has_own_rate { given.rate } else { Some(Rate::new(REAL_RATE)) },
            concurrency: given.concurrency.or(Some(Concurrency::PerNode(REAL_CLIENTS_PER_NODE))),
            ..first.settings.clone()
        };
        let others = simulated.iter().filter(|cell| cell.long_run != Some(LongRun::Churn));
        let weight = self.policy.shares.real_threads * others.map(|cell| cell.weight).sum::<f64>();
        let cell = self.cell(&self.workloads[0].0, FaultSet::default(), weight, settings);
        simulated.push(Cell { long_run: Some(LongRun::RealThreads), ..cell });
    }
}
