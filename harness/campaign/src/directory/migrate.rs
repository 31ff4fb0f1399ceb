//! Completes the shard of an earlier version with what only its plan can tell.

use record::aggregate::shard::{Injections, Shard};
use report::wording::CoverageGap;

use crate::plan::Plan;

/// Older shards only count the runs in which a nemesis had no effect, under the words of that gap.
pub(super) fn with_injections(mut shard: Shard, plan: &Plan) -> Shard {
    for (counts, cell) in shard.cells.iter_mut().zip(&plan.goals.cells) {
        if counts.injections.is_some() || counts.runs == 0 {
            continue;
        }
        for nemesis in cell.faults.members() {
            let gap = CoverageGap::UnusedNemesis(nemesis.name).minor().situation;
            let runs = counts.runs.saturating_sub(counts.not_exercised.get(&gap).copied().unwrap_or(0));
            let injections = Injections { runs, with_verdict: runs.saturating_sub(counts.unknown) };
            counts.injections.get_or_insert_default().insert(nemesis.name.to_owned(), injections);
        }
    }
    shard
}
