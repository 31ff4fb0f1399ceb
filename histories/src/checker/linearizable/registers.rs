//! All registers of a history. One pass sorts the operations by object, because fetching them for each object would miss the cache every
//! time. A string that is never appended to is a register.

use super::case::{Case, Decided};
use crate::checker::deadline::Deadline;
use crate::checker::proof;
use crate::checker::span::Span;
use crate::checker::special::Special;
use crate::checker::special::registers::{self, ClusterTable};
use crate::history::{Ending, Objects, Operation, OperationId, Order};
use crate::model::register::{Register, RegisterOp};
use crate::model::searchable::{Reading, ReadsHistory};
use crate::model::{Mismatch, ModelName};
use crate::op::Function;
use crate::values::{Datum, Symbol, Values};

pub(super) struct Registers {
    model: Register,
    objects: Vec<Content>,
    /// Whether there was time for all operations.
    is_whole: bool,
}

enum Content {
    /// The operations in the order of their calls.
    Register(Vec<Span<RegisterOp>>),
    Other,
}

impl Registers {
    /// The registers of a history that behave like `model`.
    pub(super) fn of(case: Case<'_>, objects: &Objects<'_>, model: ModelName) -> Result<Self, Mismatch> {
        let mut register = match model {
            ModelName::CasRegister => Register::with_cas(case.history.initial()),
            _ => Register::plain(case.history.initial()),
        };
        let mut registers = Self::empty(objects, register);
        let deadline = Deadline::of(case.solver.limits);
        for (object, id) in deadline.limit(objects.operations()) {
            let operation = case.history.operation(id);
            let reading = register.read(&operation, case.history.values())?;
            registers.objects[object].push(reading, id, operation.order);
        }
        registers.is_whole = !deadline.has_passed();
        Ok(registers)
    }

    /// The strings of a history. They start as the empty string; if that never occurs, null stands for it.
    pub(super) fn of_strings(case: Case<'_>, objects: &Objects<'_>) -> Self {
        let values = case.history.values();
        let empty = values.find_str("").unwrap_or(Symbol::NULL);
        let mut registers = Self::empty(objects, Register::of_strings(empty));
        let deadline = Deadline::of(case.solver.limits);
        for (object, id) in deadline.limit(objects.operations()) {
            let operation = case.history.operation(id);
            match string_op(&operation, values) {
                Some(reading) => registers.objects[object].push(reading, id, operation.order),
                None => registers.objects[object] = Content::Other,
            }
        }
        registers.is_whole = !deadline.has_passed();
        registers
    }

    fn empty(objects: &Objects<'_>, model: Register) -> Self {
        let object = |object| Content::Register(Vec::with_capacity(objects.count(object)));
        Self { model, objects: (0..objects.len()).map(object).collect(), is_whole: true }
    }

    /// Decides an object that starts as `start`; `None` if it is not a register.
    pub(super) fn decide(
        &self,
        case: Case<'_>,
        object: usize,
        start: Symbol,
        table: &mut ClusterTable,
    ) -> Option<Decided> {
        if !self.is_whole {
            return Some(case.out_of_time());
        }
        let Content::Register(spans) = &self.objects[object] else {
            return None;
        };
        let mut model = self.model.starting_as(start);
        let initial = model.initial();
        let narrator = case.narrator();
        let deadline = Deadline::of(case.solver.limits);
        let found = registers::decide(spans, initial, table, narrator, &deadline);
        if deadline.has_passed() {
            return Some(case.out_of_time());
        }
        if found != Special::NotApplicable {
            return Some(case.or_search(found, &mut model, spans));
        }
        if let Some(anomaly) = proof::stale::foreseen(spans, initial, narrator) {
            return Some(Decided::Broken(anomaly));
        }
        let plain = |core: &[Span<RegisterOp>]| proof::stale::find(spans, core, initial, narrator);
        Some(case.search(&mut model, spans, plain))
    }
}

impl Content {
    fn push(&mut self, reading: Reading<RegisterOp>, id: OperationId, order: Order) {
        if let Self::Register(spans) = self
            && let Some(span) = Span::of(reading, id, order)
        {
            spans.push(span);
        }
    }
}

/// The register operation that corresponds to an operation on a string; `None` if there is none.
fn string_op(operation: &Operation<'_>, values: &Values) -> Option<Reading<RegisterOp>> {
    let string = |datum: Datum<'_>| match datum {
        Datum::One(symbol) => values.is_text(symbol).then_some(symbol),
        Datum::Many(_) => None,
    };
    Some(match (operation.f, operation.ending) {
        (Function::Get, Ending::Ok(answer)) => Reading::Must(RegisterOp::Read(string(answer)?)),
        (Function::Get, _) | (Function::Put, Ending::Fail { .. }) => Reading::Nothing,
        (Function::Put, Ending::Ok(_)) => Reading::Must(RegisterOp::Write(string(operation.value)?)),
        (Function::Put, _) => Reading::May(RegisterOp::Write(string(operation.value)?)),
        (_, _) => return None,
    })
}
