//! A service of a user's own: a number that clients read and swap.

use serde::{Deserialize, Serialize};
use tribunal_test::{ClientTable, Draw, Effect, Model, Operation, Request, Workload};

use crate::ours::Service;

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) enum CellOp {
    Read,
    /// Stores a number, and returns the one before.
    Swap(u64),
}

#[derive(Default)]
pub(crate) struct Cell {
    value: u64,
    clients: ClientTable<u64>,
}

struct CellModel;

impl Operation for CellOp {
    type Answer = u64;
}

impl Service for Cell {
    type Op = CellOp;

    fn apply(&mut self, request: &Request<CellOp>) -> Option<u64> {
        self.clients.apply(request, |op| execute(&mut self.value, op))
    }
}

impl Model for CellModel {
    type Input = CellOp;
    type Output = u64;
    type State = u64;

    fn init(&self) -> u64 {
        0
    }

    fn step(&self, value: &mut u64, op: &CellOp, answer: Option<&u64>) -> bool {
        let expected = execute(value, op);
        answer.is_none_or(|answer| *answer == expected)
    }

    fn effect(&self, op: &CellOp) -> Effect {
        if *op == CellOp::Read { Effect::ReadOnly } else { Effect::Conditional }
    }
}

pub(crate) fn workload() -> Workload<CellOp> {
    let generate = |draw: &mut Draw<'_, CellOp>| {
        if draw.number(0..2) == 0 { CellOp::Read } else { CellOp::Swap(draw.unique()) }
    };
    Workload::of_model(CellModel, generate, &[CellOp::Read])
}

fn execute(value: &mut u64, op: &CellOp) -> u64 {
    match op {
        CellOp::Read => *value,
        CellOp::Swap(new) => std::mem::replace(value, *new),
    }
}
