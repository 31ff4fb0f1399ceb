//! Checks a counterexample again with the general search. Its operations must have no linearization even if all other operations are
//! optional.

mod queue;

use std::collections::BTreeSet;

use super::case::Case;
use crate::check::interned::{Interned, Numbered};
use crate::checker::deadline::Deadline;
use crate::checker::search::{Budget, Eviction, Found, Lookahead, search};
use crate::checker::span::Span;
use crate::history::OperationId;
use crate::model::append::Append;
use crate::model::bag::BagOp;
use crate::model::counter::Counter;
use crate::model::from_history::FromHistory;
use crate::model::kv::Kv;
use crate::model::lock::Lock;
use crate::model::permits::Permits;
use crate::model::queue::Queue;
use crate::model::register::Register;
use crate::model::searchable::{Effect, Reading, ReadsHistory, Searchable};
use crate::model::set::Set;
use crate::model::{Mismatch, ModelName};
use crate::shared_sort::SharedSort;
use crate::values::{Datum, Symbol};
use crate::verdict::Anomaly;
use queue::{Part, Parts};

/// Larger proofs are not judged again.
const PROOF_MAX: usize = 30;

/// Maximum number of other operations that are considered. Leaving some out can hide an error, but never make one up.
const OTHERS_MAX: usize = 60;

const STEPS_MAX: u64 = 20_000;

/// A proof, and the object that it is about.
pub(super) struct Recheck<'a> {
    pub(super) case: Case<'a>,
    pub(super) model: ModelName,
    pub(super) start: Symbol,
}

impl Recheck<'_> {
    /// Whether an order explains the operations of the proof after all. Then one of the two algorithms is wrong.
    pub(super) fn explains(&self, ids: &[OperationId], anomaly: &Anomaly) -> bool {
        let history = self.case.history;
        let is_named = |id: &OperationId| anomaly.ops.contains(&history.operation(*id).index);
        // Without named holders, a lock has no short proof: a few operations only illustrate the violation.
        let is_illustration =
            |id: &OperationId| self.model == ModelName::Lock && history.operation(*id).value == Datum::NULL;
        if anomaly.ops.is_empty() || PROOF_MAX < anomaly.ops.len() || ids.iter().any(is_illustration) {
            return false;
        }
        let named: BTreeSet<OperationId> = ids.iter().copied().filter(is_named).collect();
        let kept = self.with_others(ids, &named);
        let explained = match self.model {
            ModelName::Register => self.search(Register::plain(self.start), &kept, &named),
            ModelName::CasRegister => self.search(Register::with_cas(self.start), &kept, &named),
            ModelName::Append => self.search(Append::default(), &kept, &named),
            ModelName::Kv => self.search(Kv::default(), &kept, &named),
            ModelName::Set => self.search(Set::default(), &kept, &named),
            ModelName::Lock => self.search(Lock, &kept, &named),
            ModelName::Counter => self.search(Counter, &kept, &named),
            ModelName::FifoQueue => self.search(Queue::default(), &kept, &named),
            ModelName::FencedLock => self.step(&Permits::of(self.model, history), &kept, &named),
            ModelName::Queue => self.take_apart(&kept, &named),
            // No specialised algorithm judges these, or it has a recheck of its own.
            ModelName::Stack | ModelName::ReentrantLock | ModelName::Semaphore | ModelName::MultiRegister => {
                Ok(false)
            }
        };
        explained.unwrap_or(false)
    }

    /// The named operations, and others that mention one of their values, in the order of their calls.
    fn with_others(&self, ids: &[OperationId], named: &BTreeSet<OperationId>) -> Vec<OperationId> {
        let history = self.case.history;
        let mentioned = |id: &OperationId| {
            let operation = history.operation(*id);
            let data = [Some(operation.value), operation.answer().copied()];
            data.into_iter().flatten().flat_map(|datum| match datum {
                Datum::One(value) => vec![value],
                Datum::Many(values) => values.to_vec(),
            })
        };
        let values: BTreeSet<Symbol> = named.iter().flat_map(mentioned).collect();
        let all = ids.len() <= named.len() + OTHERS_MAX;
        let matters = |id: &&OperationId| {
            !named.contains(id) && (all || mentioned(id).any(|value| values.contains(&value)))
        };
        let mut kept: Vec<OperationId> = ids.iter().filter(matters).copied().take(OTHERS_MAX).collect();
        kept.extend(named);
        kept.sort_unstable();
        kept
    }

    fn search<M: ReadsHistory>(
        &self,
        mut model: M,
        kept: &[OperationId],
        named: &BTreeSet<OperationId>,
    ) -> Result<bool, Mismatch> {
        let mut spans = Vec::with_capacity(kept.len());
        for &id in kept {
            let operation = self.case.history.operation(id);
            let reading = model.read(&operation, self.case.history.values())?;
            spans.extend(Span::of(reading, id, operation.order));
        }
        Ok(self.has_order(&mut model, spans, named))
    }

    fn step<M: FromHistory>(
        &self,
        model: &M,
        kept: &[OperationId],
        named: &BTreeSet<OperationId>,
    ) -> Result<bool, Mismatch> {
        let history = self.case.history;
        let mut read = Vec::with_capacity(kept.len());
        for &id in kept {
            let operation = history.operation(id);
            read.push((model.read(&operation, history.values())?, id, operation.order));
        }
        let mut searched = Interned::new(model);
        let mut spans = Vec::with_capacity(kept.len());
        for (reading, id, order) in &read {
            let reading: Reading<u32> =
                reading.as_ref().map(|(input, output)| searched.call(input, output.as_ref()));
            spans.extend(Span::of(reading, *id, *order));
        }
        Ok(self.has_order(&mut Numbered(&mut searched), spans, named))
    }

    fn take_apart(&self, kept: &[OperationId], named: &BTreeSet<OperationId>) -> Result<bool, Mismatch> {
        let mut parts: Vec<Span<Part>> = Vec::new();
        for &id in kept {
            let operation = self.case.history.operation(id);
            let span = Span::of(BagOp::read(&operation)?, id, operation.order);
            let all = span.iter().flat_map(Part::of);
            if named.contains(&id) {
                parts.extend(all);
            } else {
                parts.extend(all.filter_map(Part::relaxed));
            }
        }
        let mut searched = Interned::new(&Parts);
        let mut spans = Vec::with_capacity(parts.len());
        for part in &parts {
            let Span { id, call, ret, necessity, .. } = *part;
            spans.push(Span { op: searched.call(&part.op, None), id, call, ret, necessity });
        }
        Ok(self.finds_order(&mut Numbered(&mut searched), spans))
    }

    fn has_order<M: Searchable>(
        &self,
        model: &mut M,
        spans: Vec<Span<M::Op>>,
        named: &BTreeSet<OperationId>,
    ) -> bool {
        let relaxed = |span: Span<M::Op>| {
            let is_kept = named.contains(&span.id);
            let changes = model.effect(span.op) != Effect::ReadOnly;
            (is_kept || changes).then(|| if is_kept { span } else { span.optional() })
        };
        let spans = spans.into_iter().filter_map(relaxed).collect();
        self.finds_order(model, spans)
    }

    fn finds_order<M: Searchable>(&self, model: &mut M, mut spans: Vec<Span<M::Op>>) -> bool {
        spans.shared_sort_by_key(|span| span.call);
        let deadline = Deadline::of(self.case.solver.limits);
        let budget = Budget {
            memory_bytes_max: self.case.solver.memory_bytes_max,
            steps_max: STEPS_MAX,
            stall_max: u64::MAX,
            forgets: Eviction::WhenFull,
            lookahead: Lookahead::On,
            counted: None,
            guessed: &[],
            should_continue: self.case.solver.limits.may_go_on,
        };
        let start = model.init();
        !deadline.check() && matches!(search(model, &spans, &[start], &budget), Found::Order(_))
    }
}
