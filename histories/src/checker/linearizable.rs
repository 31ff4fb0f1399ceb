//! Checks linearizability: whether every operation can have taken effect at one instant between its call and
//! its return (Herlihy and Wing 1990).
//!
//! Each object is decided separately, by an exact algorithm if one applies (`checker::special`),
//! else by the general search.

mod bag;
mod case;
mod elements;
mod initial_values;
mod object;
mod recheck;
mod registers;
mod work_list;

use std::collections::BTreeSet;

use super::certificate::Certificate;
use super::solver::Solver;
use super::{Checker, Limits, Report, verdict_of};
use crate::checker::special::registers::ClusterTable;
use crate::history::{Ending, History, Objects, OperationId, PRECONDITION_FAILED};
use crate::model::unknown_value::UnknownValueModel;
use crate::model::{Mismatch, ModelName};
use crate::op::Key;
use crate::plain;
use crate::values::{Datum, Symbol};
use crate::verdict::Verdict;
use case::{Case, Decided};
use initial_values::InitialValues;
use recheck::Recheck;
use registers::Registers;
use serde_json::Value;

pub use super::solver::Method;
pub(super) use initial_values::Written;

/// The checker for one model.
#[derive(Debug, Clone, Copy)]
pub struct Linearizable {
    model: ModelName,
    method: Method,
    extent: Extent,
}

/// How much is checked after a violation was found.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Extent {
    /// All objects, so that every violation is reported.
    Everything,
    /// Only enough to know the first violation, in the order of the keys.
    FirstViolation,
}

const NAME: &str = "linearizable";

/// Added to an anomaly that disappears if failed operations may have taken effect.
const ONLY_BECAUSE_OF_FAILURES: &str = " (explained if a failed operation took effect after all: does the client report `fail` only when it is sure?)";

impl Linearizable {
    /// Checks objects that behave like `model`.
    #[must_use]
    pub const fn new(model: ModelName) -> Self {
        Self { model, method: Method::Fitting, extent: Extent::Everything }
    }

    /// Sets how much is checked.
    #[must_use]
    pub const fn with_extent(self, extent: Extent) -> Self {
        Self { extent, ..self }
    }

    /// Sets how objects are decided.
    #[must_use]
    pub const fn with_method(self, method: Method) -> Self {
        Self { method, ..self }
    }

    /// Checks `history`.
    ///
    /// # Errors
    /// If the model does not support one of its operations.
    pub fn judge(&self, history: &History, limits: &Limits<'_>) -> Result<Report, Mismatch> {
        self.judge_from(history, limits, InitialValues::Known).map(|(report, _)| report)
    }

    /// Checks `history`, whose registers may have held any values at first. Returns the values that were assumed: each name is a key, or a
    /// register of transactions, or empty for the only object. [`History::starting_with`] takes them.
    ///
    /// # Errors
    /// If the model does not support one of its operations.
    pub fn judge_from_any_start(
        &self,
        history: &History,
        limits: &Limits<'_>,
    ) -> Result<(Report, Vec<(Key, Value)>), Mismatch> {
        self.judge_from(history, limits, InitialValues::Any)
    }

    fn judge_from(
        &self,
        history: &History,
        limits: &Limits<'_>,
        starts: InitialValues,
    ) -> Result<(Report, Vec<(Key, Value)>), Mismatch> {
        let (mut report, assumed) = self.decide(history, limits, starts)?;
        if let Verdict::Invalid(anomalies) = &mut report.verdict
            && let Some(doubted) = history.without_failures()
        {
            let explained = self.decide(&doubted, limits, starts)?.0.certificates;
            let explained: BTreeSet<Option<&str>> =
                explained.iter().map(|certificate| certificate.key.as_ref().map(|key| &*key.0)).collect();
            for anomaly in anomalies {
                if explained.contains(&anomaly.key.as_deref()) {
                    anomaly.sentence.push_str(ONLY_BECAUSE_OF_FAILURES);
                }
            }
        }
        Ok((report, assumed))
    }

    fn decide(
        &self,
        history: &History,
        limits: &Limits<'_>,
        starts: InitialValues,
    ) -> Result<(Report, Vec<(Key, Value)>), Mismatch> {
        let solver = Solver { limits, method: self.method, memory_bytes_max: limits.memory_bytes_max };
        let case = Case { history, solver };
        let objects = history.objects();
        let registers = match (self.method, self.model) {
            (Method::Fitting, ModelName::Register | ModelName::CasRegister) => {
                Some(Registers::of(case, &objects, self.model)?)
            }
            (Method::Fitting, ModelName::Kv) => Some(Registers::of_strings(case, &objects)),
            (Method::Fitting | Method::Search | Method::Impatient | Method::Forgetful, _) => None,
        };
        let judge = ObjectChecker { model: self.model, objects: &objects, registers: registers.as_ref() };
        all(&objects, case, self.extent, &|case, number, table| judge.decide(case, number, starts, table))
    }
}

/// Decides the objects of a history.
struct ObjectChecker<'a> {
    model: ModelName,
    objects: &'a Objects<'a>,
    registers: Option<&'a Registers>,
}

impl ObjectChecker<'_> {
    fn decide(
        &self,
        case: Case<'_>,
        number: usize,
        starts: InitialValues,
        table: &mut ClusterTable,
    ) -> Result<Decided, Mismatch> {
        let key = self.objects.key(number);
        let decided = self.decide_from(case, number, case.history.start_of(key), table)?;
        match (&decided, self.model) {
            (Decided::Broken(_), ModelName::Register | ModelName::CasRegister)
                if starts == InitialValues::Any =>
            {
                let ids = self.objects.ids(number);
                initial_values::decide(case, (key, ids), decided, |start| {
                    self.decide_from(case, number, start, table)
                })
            }
            (Decided::Broken(_), ModelName::MultiRegister) if starts == InitialValues::Any => {
                object::from_any_start(case, self.objects.ids(number), decided)
            }
            _ => Ok(decided),
        }
    }

    fn decide_from(
        &self,
        case: Case<'_>,
        number: usize,
        start: Symbol,
        table: &mut ClusterTable,
    ) -> Result<Decided, Mismatch> {
        let is_unsure = |id: &OperationId| case.history.operation(*id).value == Datum::One(Symbol::UNKNOWN);
        if case.history.has_unknown()
            && UnknownValueModel::has(self.model)
            && self.objects.ids(number).iter().any(is_unsure)
        {
            return object::unsure(case, self.model, start, self.objects.ids(number));
        }
        let register = self.registers.and_then(|registers| registers.decide(case, number, start, table));
        let decided = match register {
            Some(decided) => decided,
            None => object::decide(case, self.model, start, self.objects.ids(number))?,
        };
        match &decided {
            Decided::Broken(anomaly)
                if Recheck { case, model: self.model, start }.explains(self.objects.ids(number), anomaly) =>
            {
                Ok(Decided::Unknown(format!("{CONTRADICTION}{}", anomaly.sentence)))
            }
            _ => Ok(decided),
        }
    }
}

/// Before the sentence of a proof that proves nothing.
const CONTRADICTION: &str = "two algorithms contradict each other, which is a bug of this program; please report it with the history. One of them says: ";

impl Checker for Linearizable {
    fn name(&self) -> &'static str {
        NAME
    }

    fn check(&self, history: &History, limits: &Limits<'_>) -> Report {
        self.judge(history, limits).unwrap_or_else(|mismatch| Report {
            name: self.name(),
            verdict: Verdict::Unknown(mismatch.to_string()),
            checked_keys: 0,
            certificates: Vec::new(),
        })
    }
}

/// Combines what `decide` finds about each object.
fn all(
    objects: &Objects<'_>,
    case: Case<'_>,
    extent: Extent,
    decide: &work_list::Decide<'_>,
) -> Result<(Report, Vec<(Key, Value)>), Mismatch> {
    let decided = work_list::decide(objects, case, extent, decide);
    let mut verdicts = Vec::with_capacity(objects.len());
    let mut certificates = Vec::with_capacity(objects.len());
    let mut checked_keys = 0;
    let mut starts = Vec::new();
    for (object, decided) in decided {
        let decided = match decided? {
            Decided::Started(assumed, decided) => {
                starts.extend(assumed);
                *decided
            }
            decided => decided,
        };
        checked_keys += u64::from(!matches!(decided, Decided::Unknown(_)));
        verdicts.push(match decided {
            Decided::Order(order) => {
                certificates.push(certificate(objects, case.history, object, order));
                Verdict::Valid
            }
            Decided::Broken(anomaly) => Verdict::Invalid(vec![anomaly]),
            Decided::Unknown(reason) => {
                let prefix =
                    objects.key(object).map_or_else(String::new, |key| format!("key {}: ", plain(&key.0)));
                Verdict::Unknown(format!("{prefix}{reason}"))
            }
            Decided::Started(..) => unreachable!("only a plain result is inside"),
        });
    }
    let seen = verdicts.len();
    let all = objects.len();
    if seen < all && !verdicts.iter().any(|verdict| matches!(verdict, Verdict::Invalid(_))) {
        verdicts.push(Verdict::Unknown(format!("time ran out after {seen} of {all} keys")));
    }
    let verdict = match verdict_of(verdicts) {
        Verdict::Valid if !has_evidence(case.history) => {
            Verdict::Unknown("vacuous: no operation succeeded".to_owned())
        }
        verdict => verdict,
    };
    Ok((Report { name: NAME, verdict, checked_keys, certificates }, starts))
}

fn certificate(
    objects: &Objects<'_>,
    history: &History,
    object: usize,
    order: Vec<OperationId>,
) -> Certificate {
    let key = objects.key(object).cloned();
    if order.len() == objects.count(object) {
        return Certificate::complete(key, order);
    }
    Certificate::new(history, key, objects.ids(object), order)
}

fn has_evidence(history: &History) -> bool {
    history.operations().iter().any(|operation| match &operation.ending {
        Ending::Ok(_) => true,
        Ending::Fail { error, .. } => **error == *PRECONDITION_FAILED,
        Ending::Info { .. } | Ending::Unfinished => false,
    })
}
