//! Checks sequential consistency: whether one order of all operations explains the answers and agrees with the order of each client's own
//! operations (Lamport 1979). Unlike linearizability it allows reads that are old, as long as no client sees an earlier state than before.
//!
//! The order spans all objects, so they cannot be decided one by one. Deciding is NP-complete in general (Gibbons and Korach 1997), and so
//! this checker asks for histories in which every written value is unique, which is what the workloads make. It works in four steps:
//!
//! 1. A linearizable history is sequentially consistent. This settles most histories, with a certificate.
//! 2. `constraints` derives from the answers which operation came before which other one.
//! 3. `rules` adds what follows from that, until nothing new follows. A contradiction proves a violation.
//! 4. For sets and lists, the absence of a contradiction is a proof: every order that respects the constraints explains all answers. For
//!    registers `order` looks for an order, and the result is unknown if it finds none in time.
//!
//! Queues, counters and locks are judged by step 1 only; if they are not linearizable, the result is unknown.

mod constraints;
mod memory_budget;
mod order;
mod precedence;
mod rules;

use super::deadline::Deadline;
use super::linearizable::Linearizable;
use super::narrator::{Narrator, Proof};
use super::{Checker, Limits, Report};
use crate::history::{History, OperationId};
use crate::model::ModelName;
use crate::verdict::{Anomaly, AnomalyKind, Verdict};
use constraints::Constraints;
use memory_budget::MemoryBudget;
use precedence::Precedence;

/// The checker for one model.
///
/// ```
/// use histories::checker::sequential::Sequential;
/// use histories::history::{History, Time};
/// use histories::{Checker, Function, Limits, Linearizable, ModelName, Outcome, Verdict};
/// use serde_json::json;
///
/// let mut builder = History::builder();
/// let mut call = |time, process, f, value, answer| {
///     builder.invoke_with(Time(time), process, f, "k", value)?;
///     builder.complete_with(Time(time + 1), process, Outcome::Ok(answer))
/// };
/// call(1, 0, Function::Write, json!(1), json!(1))?;
/// call(3, 0, Function::Write, json!(2), json!(2))?;
/// call(5, 1, Function::Read, json!(null), json!(1))?;
/// let history = builder.finish();
/// let limits = Limits::default();
/// // The read is old, but this client has not seen anything newer.
/// assert!(matches!(Linearizable::new(ModelName::Register).check(&history, &limits).verdict, Verdict::Invalid(_)));
/// assert_eq!(Sequential::new(ModelName::Register).check(&history, &limits).verdict, Verdict::Valid);
/// # Ok::<(), histories::history::Defect>(())
/// ```
#[derive(Debug, Clone, Copy)]
pub struct Sequential {
    model: ModelName,
}

/// Why a history is not explained.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Obstacle {
    /// No order explains it.
    Violation(Violation),
    /// It could not be decided.
    Unknown(String),
}

/// A proof that no order explains the history.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Violation {
    /// The read does not show the write, which came before it because of the operations `between` them.
    Missed { read: OperationId, write: OperationId, between: Vec<OperationId> },
    /// The answer is wrong in every order.
    Impossible { ops: Vec<OperationId>, why: &'static str },
    /// Each must come before the next, and the last before the first.
    Cycle(Vec<OperationId>),
    /// Every order fails before one of these.
    Unexplained(Vec<OperationId>),
}

/// Maximum number of operations of a cycle that a sentence describes.
const DESCRIBED_MAX: usize = 6;

impl Sequential {
    /// Checks objects that behave like `model`.
    #[must_use]
    pub const fn new(model: ModelName) -> Self {
        Self { model }
    }

    fn explain(self, history: &History, limits: &Limits<'_>) -> Result<(), Obstacle> {
        let memory_budget = MemoryBudget::of(limits);
        let deadline = Deadline::of(limits);
        let constraints = Constraints::of(history, self.model, (&memory_budget, &deadline))?;
        let mut precedence = Precedence::new(history, &constraints.order, &memory_budget)?;
        rules::apply(&constraints, &mut precedence, (&memory_budget, &deadline))?;
        if constraints.registers.is_empty() {
            Ok(())
        } else {
            order::find(&constraints, &precedence, (&memory_budget, &deadline))
        }
    }
}

impl Checker for Sequential {
    fn name(&self) -> &'static str {
        "sequential"
    }

    fn check(&self, history: &History, limits: &Limits<'_>) -> Report {
        let linearizable = Linearizable::new(self.model).check(history, limits);
        let name = self.name();
        if linearizable.verdict == Verdict::Valid || history.operations().is_empty() {
            return Report { name, ..linearizable };
        }
        let verdict = match self.explain(history, limits) {
            Ok(()) => Verdict::Valid,
            Err(Obstacle::Unknown(reason)) => Verdict::Unknown(reason),
            Err(Obstacle::Violation(violation)) => {
                Verdict::Invalid(vec![violation.describe_violation(history)])
            }
        };
        let checked_keys =
            if matches!(verdict, Verdict::Unknown(_)) { 0 } else { history.key_count() as u64 };
        Report { name, verdict, checked_keys, certificates: Vec::new() }
    }
}

impl From<Violation> for Obstacle {
    fn from(violation: Violation) -> Self {
        Self::Violation(violation)
    }
}

impl Violation {
    fn describe_violation(&self, history: &History) -> Anomaly {
        let narrator = Narrator::new(history);
        let describe = |id: &OperationId| narrator.describe(*id);
        let (ops, sentence) = match self {
            Self::Missed { read, write, between } => {
                let ops = [*read, *write].into_iter().chain(between.iter().copied()).collect();
                let reader = history.operation(*read).process;
                let why = match between.as_slice() {
                    [] => "this client had done that itself before".to_owned(),
                    [seen] if history.operation(*seen).process == reader => {
                        format!("this client had already seen that at {}", narrator.called(*seen))
                    }
                    [first, ..] => format!("that came before, as {} shows", describe(first)),
                };
                (ops, format!("{} does not show {}; {why}", describe(read), describe(write)))
            }
            Self::Impossible { ops, why } => (ops.clone(), format!("{} {why}", describe(&ops[0]))),
            Self::Cycle(ops) | Self::Unexplained(ops) => {
                let shown: Vec<String> = ops.iter().take(DESCRIBED_MAX).map(describe).collect();
                let more = if DESCRIBED_MAX < ops.len() { ", ..." } else { "" };
                let claim = match self {
                    Self::Cycle(_) => {
                        "each of these must come before the next, and the last before the first"
                    }
                    _ => "no order of all operations explains the answers of these",
                };
                (ops.clone(), format!("{claim}: {}{more}", shown.join(", ")))
            }
        };
        narrator.anomaly(Proof { kind: AnomalyKind::NotSequential, ops: &ops }, sentence)
    }
}
