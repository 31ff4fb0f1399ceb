//! The share of a search that goes to runs with the nemesis `churn`.
//!
//! Such runs find most bugs of replication protocols, and cost little, because few of them restart a node. So they get most of the
//! time at first, and less when the search has gone on for long, since they find no bug of disks, threads or the operator.

use super::choice::Progress;
use super::usage::Usage;

/// The larger share holds for so many CPU seconds.
const EARLY_CPU_S: f64 = 90.0;

/// The cell among those with `churn` whose turn it is, beside these `ordinary` ones.
pub(super) fn due(churn: &[usize], ordinary: &[Usage<'_>], progress: &Progress<'_>) -> Option<usize> {
    let usages = Vec::from_iter(churn.iter().map(|cell| Usage::of_cell(*cell, progress)));
    let total = usages.iter().copied().reduce(Usage::plus)?;
    let others = ordinary.iter().copied().reduce(Usage::plus);
    let cost_s = total.cost_s().or_else(|| others?.cost_s()).unwrap_or(1.0);
    if let Some(others) = others {
        // The first run is short, and shows whether the system can be simulated.
        if others.begun == 0 {
            return None;
        }
        let churn_s = total.expected_s(cost_s);
        let spent_s = churn_s + others.expected_s(others.cost_s().unwrap_or(cost_s));
        let shares = &progress.plan.goals.policy.shares;
        let early_s = spent_s.min(EARLY_CPU_S);
        let allowed_s = shares.early_churn * early_s + shares.late_churn * (spent_s - early_s);
        if allowed_s * total.weight_left() < churn_s {
            return None;
        }
    }
    let due = |usage: &Usage<'_>| usage.due(usage.cost_s().unwrap_or(cost_s), None) / usage.weight_left();
    usages.iter().min_by(|left, right| due(left).total_cmp(&due(right))).map(|usage| usage.index)
}

/// Whether no run of the `churn` cells had a verdict. Usually, such a system serves nobody while a minority is cut off.
pub(super) fn has_tested_nothing(churn: &[usize], progress: &Progress<'_>) -> bool {
    let total = churn.iter().map(|cell| Usage::of_cell(*cell, progress)).reduce(Usage::plus);
    total.is_some_and(Usage::is_all_unknown)
}
