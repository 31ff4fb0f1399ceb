//! The seeds of the cells of a search.

use nemesis_policy::run_choices::{SAME_START_STEP, SEEDS_PER_START};

use super::long_runs::LongRun;
use crate::plan::Plan;

/// The seed of the run of `cell` with this `number` among all shards.
///
/// Most cells get only one run, so no two cells have the same seed. The cells of one workload share their
/// starts: in a search with seed 1, cell 0 begins with seed 16, and cell 1 with seed 1,000,017.
pub(crate) fn seed(plan: &Plan, cell: usize, number: u64) -> u64 {
    let cells = &plan.goals.cells;
    let workloads = cells[..=cell].chunk_by(|left, right| left.workload == right.workload).count() as u64;
    let starts_before = workloads - 1 + number / SEEDS_PER_START;
    let first_of_start = plan.first_seed.wrapping_add(starts_before).wrapping_mul(SEEDS_PER_START);
    // The first seeds of a start have the outages that matter most.
    let first_offset = if cells[cell].long_run == Some(LongRun::Outage) { 0 } else { cell as u64 };
    first_of_start.wrapping_add(cell as u64 * SAME_START_STEP + (first_offset + number) % SEEDS_PER_START)
}
