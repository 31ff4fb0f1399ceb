//! A service of a user's own: a number that clients read and swap.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use tribunal_test::{Draw, Effect, Model, Operation, TestPlan, Workload};

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) enum CellOp {
    Read,
    /// Stores a number, and returns the one before.
    Swap(u64),
}

impl Operation for CellOp {
    type Answer = u64;
}

impl CellOp {
    pub(crate) const fn apply(&self, cell: &mut u64) -> u64 {
        match self {
            Self::Read => *cell,
            Self::Swap(new) => std::mem::replace(cell, *new),
        }
    }
}

struct CellModel;

impl Model for CellModel {
    type Input = CellOp;
    type Output = u64;
    type State = u64;

    fn init(&self) -> u64 {
        0
    }

    fn step(&self, cell: &mut u64, op: &CellOp, answer: Option<&u64>) -> bool {
        let expected = op.apply(cell);
        answer.is_none_or(|answer| *answer == expected)
    }

    fn effect(&self, op: &CellOp) -> Effect {
        if *op == CellOp::Read { Effect::ReadOnly } else { Effect::Conditional }
    }
}

pub(crate) fn plan(runs: u64) -> TestPlan<CellOp> {
    let generate = |draw: &mut Draw<'_, CellOp>| {
        if draw.number(0..2) == 0 { CellOp::Read } else { CellOp::Swap(draw.unique()) }
    };
    sized(runs, Workload::of_model(CellModel, generate, &[CellOp::Read]))
}

/// For protocols that are tested for something else than their answers.
pub(crate) fn reads(runs: u64) -> TestPlan<CellOp> {
    sized(runs, Workload::of_model(CellModel, |_| CellOp::Read, &[CellOp::Read]))
}

pub(crate) fn sized(runs: u64, workload: Workload<CellOp>) -> TestPlan<CellOp> {
    TestPlan { runs, time_limit: Duration::from_secs(skipped::by_size(4, 10)), ..TestPlan::new(workload) }
}
