//! The seeds of the cells of a search. A seed decides how the cluster starts, and whether and where the run branches.

use nemesis_policy::FaultFamily;
use nemesis_policy::reactive::Focus;
use trials::config::test::{SAME_START_STEP, SEEDS_PER_START, WorldKind};

use super::long_runs::LongRun;
use crate::plan::{Cell, Plan};

/// Which seeds a cell has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Seeds {
    All,
    /// The seeds whose runs branch.
    Branching,
    /// The seeds whose runs branch while a quorum depends on a restarting node.
    BareQuorum,
    /// The seeds whose runs branch at any moment, such as the first rename of a kind of file.
    AnyMoment,
}

impl Seeds {
    /// A kill or a power loss by itself rarely finds a bug, unless it comes at the right moment. So these cells always branch, and
    /// leave the other seeds to the larger sets. What a kill leaves on the disk matters most if no other node can make up for it.
    pub(crate) fn of(cell: &Cell, plan: &Plan) -> Self {
        if cell.long_run == Some(LongRun::Bulk) {
            return Self::AnyMoment;
        }
        let seeds = if cell.faults.is_only(FaultFamily::Kill) {
            Self::BareQuorum
        } else if cell.faults.is_only(FaultFamily::Power) {
            Self::Branching
        } else {
            return Self::All;
        };
        let is_larger_set = |other: &Cell| {
            other.system == cell.system && other.faults != cell.faults && cell.faults.is_subset(&other.faults)
        };
        let is_simulated = cell.settings.world == WorldKind::Sim;
        if is_simulated && plan.goals.cells.iter().any(is_larger_set) { seeds } else { Self::All }
    }

    fn contains(self, seed: u64) -> bool {
        match self {
            Self::All => true,
            Self::AnyMoment => Focus::of(seed) == Some(Focus::Any),
            Self::Branching => Focus::of(seed).is_some(),
            Self::BareQuorum => Focus::of(seed) == Some(Focus::BareQuorum),
        }
    }
}

/// The seed of the run of `cell` with this `number` among all shards.
///
/// Most cells get only one run, so each has other seeds. Those of one workload share their starts.
pub(crate) fn seed(plan: &Plan, cell: usize, number: u64) -> u64 {
    let cells = &plan.goals.cells;
    let seeds = Seeds::of(&cells[cell], plan);
    let workloads = cells[..=cell].chunk_by(|one, next| one.workload == next.workload).count() as u64;
    // The first seeds of a start have the outages that matter most.
    let first_offset = if cells[cell].long_run == Some(LongRun::Outage) { 0 } else { cell as u64 };
    let cell = cell as u64;
    let offsets = (0..SEEDS_PER_START).map(|offset| (first_offset + offset) % SEEDS_PER_START);
    let offsets = Vec::from_iter(offsets.filter(|offset| seeds.contains(*offset)));
    let runs_per_start = offsets.len() as u64;
    let starts_before = workloads - 1 + number / runs_per_start;
    let start = plan.first_seed.wrapping_add(starts_before).wrapping_mul(SEEDS_PER_START);
    start.wrapping_add(cell * SAME_START_STEP + offsets[(number % runs_per_start) as usize])
}
