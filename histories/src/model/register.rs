//! One value that is read, written, and compared and set. It starts as null.

use super::searchable::{Effect, Gives, Reading, ReadsHistory, Searchable};
use super::{Mismatch, ModelName};
use crate::history::{Ending, Operation, PRECONDITION_FAILED};
use crate::op::Function;
use crate::values::{Datum, Symbol, Values};

#[derive(Debug, Clone, Copy)]
pub(crate) struct Register {
    name: ModelName,
    initial: Symbol,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum RegisterOp {
    Read(Symbol),
    Write(Symbol),
    /// The register held `from` and then `to`, which differ.
    Cas {
        from: Symbol,
        to: Symbol,
    },
    /// The register held another value.
    Differs(Symbol),
    /// A failed compare-and-set that saw the value it expected: no state explains it.
    Contradiction,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Held {
    Value(Symbol),
    /// A value that no operation mentions.
    Other,
}

impl Register {
    /// A register that is read and written.
    pub(crate) const fn plain(initial: Symbol) -> Self {
        Self { name: ModelName::Register, initial }
    }

    /// A register that is also compared and set.
    pub(crate) const fn with_cas(initial: Symbol) -> Self {
        Self { name: ModelName::CasRegister, initial }
    }

    /// A string that is never appended to; `empty` is the symbol of the empty string.
    pub(crate) const fn of_strings(empty: Symbol) -> Self {
        Self { name: ModelName::Kv, initial: empty }
    }

    /// The same register with another initial value. Strings always start empty.
    pub(crate) fn starting_as(self, initial: Symbol) -> Self {
        if self.name == ModelName::Kv { self } else { Self { initial, ..self } }
    }

    pub(crate) const fn initial(self) -> Symbol {
        self.initial
    }

    #[inline(always)]
    fn scalar(self, operation: &Operation, datum: Datum<'_>) -> Result<Symbol, Mismatch> {
        match datum {
            Datum::One(symbol) => Ok(symbol),
            Datum::Many(_) => {
                let reason = format!("needs one value in a `{}`, not an array", operation.f);
                Err(self.name.mismatch(operation, reason))
            }
        }
    }

    #[inline(always)]
    fn read_read(self, operation: &Operation) -> Result<Reading<RegisterOp>, Mismatch> {
        match operation.answer() {
            Some(answer) => Ok(Reading::Must(RegisterOp::Read(self.scalar(operation, *answer)?))),
            None => Ok(Reading::Nothing),
        }
    }

    #[inline(always)]
    fn read_write(self, operation: &Operation) -> Result<Reading<RegisterOp>, Mismatch> {
        let op = RegisterOp::Write(self.scalar(operation, operation.value)?);
        Ok(match operation.ending {
            Ending::Ok(_) => Reading::Must(op),
            Ending::Fail { .. } => Reading::Nothing,
            Ending::Info { .. } | Ending::Unfinished => Reading::May(op),
        })
    }

    fn read_cas(self, operation: &Operation) -> Result<Reading<RegisterOp>, Mismatch> {
        let pair = match operation.value {
            Datum::Many(pair) => pair,
            Datum::One(Symbol::UNKNOWN) => return Ok(Reading::May(RegisterOp::Write(Symbol::UNKNOWN))),
            Datum::One(_) => return Err(self.not_a_pair(operation)),
        };
        let &[from, to] = pair else {
            return Err(self.not_a_pair(operation));
        };
        Ok(match &operation.ending {
            Ending::Ok(_) if from == to => Reading::Must(RegisterOp::Read(from)),
            Ending::Ok(_) => Reading::Must(RegisterOp::Cas { from, to }),
            Ending::Fail { error, saw } if **error == *PRECONDITION_FAILED => match saw {
                None => Reading::Must(RegisterOp::Differs(from)),
                Some(saw) if *saw == Datum::One(from) => Reading::Must(RegisterOp::Contradiction),
                Some(saw) => Reading::Must(RegisterOp::Read(self.scalar(operation, *saw)?)),
            },
            Ending::Fail { .. } => Reading::Nothing,
            Ending::Info { .. } | Ending::Unfinished if from == to => Reading::Nothing,
            Ending::Info { .. } | Ending::Unfinished => Reading::May(RegisterOp::Cas { from, to }),
        })
    }

    fn not_a_pair(self, operation: &Operation) -> Mismatch {
        self.name.mismatch(operation, "needs `[old, new]` in a `cas`".to_owned())
    }
}

impl ReadsHistory for Register {
    #[inline(always)]
    fn read(&mut self, operation: &Operation, _: &Values) -> Result<Reading<RegisterOp>, Mismatch> {
        match operation.f {
            Function::Get if self.name == ModelName::Kv => self.read_read(operation),
            Function::Put if self.name == ModelName::Kv => self.read_write(operation),
            Function::Read => self.read_read(operation),
            Function::Write => self.read_write(operation),
            Function::Cas if self.name == ModelName::CasRegister => self.read_cas(operation),
            _ => Err(self.name.does_not_support(operation)),
        }
    }
}

impl Searchable for Register {
    type State = Held;
    type Op = RegisterOp;

    fn init(&self) -> Held {
        Held::Value(self.initial)
    }

    fn step(&mut self, state: Held, op: RegisterOp) -> Option<Held> {
        match op {
            RegisterOp::Read(value) => (state == Held::Value(value)).then_some(state),
            RegisterOp::Write(value) => Some(Held::Value(value)),
            RegisterOp::Cas { from, to } => (state == Held::Value(from)).then_some(Held::Value(to)),
            RegisterOp::Differs(value) => (state != Held::Value(value)).then_some(state),
            RegisterOp::Contradiction => None,
        }
    }

    fn effect(&self, op: RegisterOp) -> Effect {
        match op {
            RegisterOp::Read(_) | RegisterOp::Differs(_) | RegisterOp::Contradiction => Effect::ReadOnly,
            RegisterOp::Write(_) => Effect::Overwrite,
            RegisterOp::Cas { .. } => Effect::Conditional,
        }
    }

    fn needs(&self, op: RegisterOp) -> Option<Held> {
        match op {
            RegisterOp::Read(value) | RegisterOp::Cas { from: value, .. } => Some(Held::Value(value)),
            RegisterOp::Write(_) | RegisterOp::Differs(_) | RegisterOp::Contradiction => None,
        }
    }

    fn gives(&self, op: RegisterOp) -> Gives<Held> {
        match op {
            RegisterOp::Write(value) | RegisterOp::Cas { to: value, .. } => Gives::State(Held::Value(value)),
            RegisterOp::Read(_) | RegisterOp::Differs(_) | RegisterOp::Contradiction => Gives::Same,
        }
    }

    fn is_finite(&mut self) -> bool {
        true
    }

    fn any_state(&mut self, ops: &[RegisterOp]) -> Option<Vec<Held>> {
        let mentioned = |op: &RegisterOp| match *op {
            RegisterOp::Read(value) | RegisterOp::Differs(value) => Some(value),
            RegisterOp::Cas { from, .. } => Some(from),
            RegisterOp::Write(_) | RegisterOp::Contradiction => None,
        };
        let mut values: Vec<Symbol> = ops.iter().filter_map(mentioned).collect();
        values.sort_unstable();
        values.dedup();
        Some(values.into_iter().map(Held::Value).chain([Held::Other]).collect())
    }

    fn show(&self, state: Held, values: &Values) -> String {
        match state {
            Held::Value(symbol) => values.show(symbol).to_string(),
            Held::Other => "some other value".to_owned(),
        }
    }
}
