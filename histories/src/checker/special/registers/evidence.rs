//! The sentence for each conflict, and the few operations that prove it.

use super::{Block, Clusters, Conflict, SpanIndex, precedes};
use crate::checker::narrator::{Narrator, Proof};
use crate::history::OperationId;
use crate::model::register::RegisterOp;
use crate::values::Symbol;
use crate::verdict::{Anomaly, AnomalyKind};

pub(super) struct Evidence<'a> {
    pub(super) clusters: &'a Clusters<'a>,
    pub(super) narrator: Narrator<'a>,
}

impl Evidence<'_> {
    pub(super) fn explain(&self, conflict: Conflict) -> Anomaly {
        match conflict {
            Conflict::NeverWritten(by) => self.never_written(by),
            Conflict::Unsupported(by, cas) => self.unsupported(by, cas),
            Conflict::Contradiction(cas) => self.contradiction(cas),
            Conflict::Forked(one, other) => self.forked(one, other),
            Conflict::Ring(cas) => self.cas_cycle(cas),
            Conflict::Backwards { later, earlier } => self.backwards(later, earlier),
            Conflict::Refused { first, last, refused } => self.refused(first, last, refused),
            Conflict::Overlap(held, other) | Conflict::Inside(held, other) => self.between(held, other),
        }
    }

    fn never_written(&self, by: SpanIndex) -> Anomaly {
        let sentence = format!(
            "{} found {}, which was never written",
            self.describe(by),
            self.narrator.value(self.found(by))
        );
        self.anomaly(AnomalyKind::Phantom, &[by], sentence)
    }

    fn unsupported(&self, by: SpanIndex, cas: SpanIndex) -> Anomaly {
        let sentence = format!(
            "{} found {}, which can only follow from {}, but {} was never written",
            self.describe(by),
            self.narrator.value(self.found(by)),
            self.describe_call(cas),
            self.narrator.value(self.found(cas))
        );
        self.anomaly(AnomalyKind::Phantom, &[by, cas], sentence)
    }

    fn contradiction(&self, cas: SpanIndex) -> Anomaly {
        let sentence = format!("{} did not match, although it saw the expected value", self.describe(cas));
        self.anomaly(AnomalyKind::NotLinearizable, &[cas], sentence)
    }

    fn forked(&self, one: SpanIndex, other: SpanIndex) -> Anomaly {
        let took = |index| {
            let how =
                if self.is_indeterminate(index) { "took effect, for it was seen," } else { "succeeded" };
            format!("{} {how}", self.describe(index))
        };
        let sentence = format!(
            "{} and {}, but {} was written only once: one update was lost",
            took(one),
            took(other),
            self.narrator.value(self.found(one))
        );
        let ops = [vec![one, other], self.witnesses(&[one, other])].concat();
        self.anomaly(AnomalyKind::NotLinearizable, &ops, sentence)
    }

    /// The register held the expected value from before the compare-and-set was called until after it had
    /// returned.
    fn refused(&self, first: Option<SpanIndex>, last: SpanIndex, refused: SpanIndex) -> Anomaly {
        let value = self.narrator.value(self.found(refused));
        let since = first.map_or_else(
            || "from the start".to_owned(),
            |first| format!("since {} returned", self.describe(first)),
        );
        let sentence = format!(
            "{} did not match, although the register held {value} {since}, and until {} was called at {}",
            self.describe(refused),
            self.describe_call(last),
            self.narrator.called(self.id(last))
        );
        let mut ops = some([first, Some(last), Some(refused)]);
        if self.is_indeterminate(last) {
            ops.extend(self.witnesses(&[last]));
        }
        self.anomaly(AnomalyKind::NotLinearizable, &ops, sentence)
    }

    fn cas_cycle(&self, cas: SpanIndex) -> Anomaly {
        let clusters = self.clusters;
        let start =
            clusters.of(self.value_after(cas)).expect("a compare-and-set that took effect has a cluster");
        let ring =
            clusters.chain(start).enumerate().take_while(|&(step, cluster)| step == 0 || cluster != start);
        let writers: Vec<SpanIndex> =
            ring.filter_map(|(_, cluster)| clusters.all[cluster].writer.get()).collect();
        let ops = [writers.clone(), self.witnesses(&writers)].concat();
        let sentence = format!(
            "{} took effect, but {} was only ever written by compare-and-sets that follow from it",
            self.describe(cas),
            self.narrator.value(self.found(cas))
        );
        self.anomaly(AnomalyKind::NotLinearizable, &ops, sentence)
    }

    /// The operations that prove that writers of unknown outcome took effect.
    fn witnesses(&self, writers: &[SpanIndex]) -> Vec<SpanIndex> {
        let cluster = |&writer: &SpanIndex| self.clusters.of(self.value_after(writer));
        writers
            .iter()
            .filter_map(cluster)
            .filter_map(|cluster| self.clusters.all[cluster].seen_by.get())
            .collect()
    }

    /// `later` returned before `earlier`, which comes first in the chain, was called.
    fn backwards(&self, later: SpanIndex, earlier: SpanIndex) -> Anomaly {
        let [returned, called] = self.narrator.returned_called(self.id(later), self.id(earlier));
        let at_first = self.narrator.value(self.value_after(earlier));
        if self.is_observation(earlier) {
            let sentence = format!(
                "{} although {} at {returned} before the {} was called at {called}, and nothing wrote {at_first} after it",
                self.saw(earlier),
                self.reason_for_value(later),
                self.function(earlier),
            );
            let ops = some([self.writer(earlier), Some(later), Some(earlier)]);
            return self.anomaly(AnomalyKind::StaleRead, &ops, sentence);
        }
        if self.value_after(later) == self.value_after(earlier) {
            let sentence = format!(
                "{} at {returned}, before {} was called at {called}, and nothing else wrote {at_first}",
                self.saw(later),
                self.describe_call(earlier)
            );
            return self.anomaly(AnomalyKind::Phantom, &[later, earlier], sentence);
        }
        let sentence = format!(
            "{} at {returned}, but it can only follow {at_first}, and {} was called only at {called}",
            self.reason_for_value(later),
            self.describe_call(earlier)
        );
        let ops = some([self.writer(later), Some(later), Some(earlier)]);
        self.anomaly(AnomalyKind::NotLinearizable, &ops, sentence)
    }

    /// `held` holds the register while `other` takes effect.
    fn between(&self, held: Block, other: Block) -> Anomaly {
        let middle =
            other.first_return.get().expect("the block that starts the history is never the second one");
        self.stale(held, middle).unwrap_or_else(|| self.torn(held, other, middle))
    }

    /// The first read that returned a value of `held` after `middle` had seen a later one.
    fn stale(&self, held: Block, middle: SpanIndex) -> Option<Anomaly> {
        let clusters = self.clusters;
        let reads = clusters.chain(held.root as usize).flat_map(|cluster| clusters.reads(cluster));
        let after = reads.filter(|&read| precedes(clusters.spans, middle, read));
        let known = after.filter_map(|read| Some((read, self.known_before(read, middle)?)));
        let (read, known) = known.min_by_key(|(read, _)| clusters.spans[*read].call)?;
        let [returned, called] = self.narrator.returned_called(self.id(middle), self.id(read));
        let sentence = format!(
            "{} although {} at {returned} before the {} was called at {called}, and nothing wrote {} after it",
            self.saw(read),
            self.reason_for_value(middle),
            self.function(read),
            self.narrator.value(self.value_after(read)),
        );
        let ops = [known, some([self.writer(middle), Some(middle), Some(read)])].concat();
        Some(self.anomaly(AnomalyKind::StaleRead, &ops, sentence))
    }

    /// The general case: no single read shows the violation.
    fn torn(&self, held: Block, other: Block, middle: SpanIndex) -> Anomaly {
        let again = held.last_call.get().expect("a block has an operation that was called last");
        let [returned, _] = self.narrator.returned_called(self.id(middle), self.id(again));
        let since = held.first_return.get().map_or_else(
            || "null from the start".to_owned(),
            |first| {
                let [at, _] = self.narrator.returned_called(self.id(first), self.id(again));
                format!("{} by {at}", self.narrator.value(self.value_after(first)))
            },
        );
        let sentence = format!(
            "no order of the values explains this: the register held {since}, and no unrelated write can have taken effect \
             between then and {}, yet {} at {returned}; each value was written only once",
            self.describe(again),
            self.reason_for_value(middle),
        );
        let named = some([
            held.first_return.get(),
            self.writer(again),
            Some(again),
            self.writer(middle),
            Some(middle),
            other.last_call.get(),
        ]);
        let ops = [named.clone(), self.witnesses(&named)].concat();
        self.anomaly(AnomalyKind::NotLinearizable, &ops, sentence)
    }

    /// Operations that prove that the value of `again` was written before the value of `middle`; `None` if the order is open.
    fn known_before(&self, again: SpanIndex, middle: SpanIndex) -> Option<Vec<SpanIndex>> {
        let spans = self.clusters.spans;
        let cluster = self.clusters.of(self.value_after(again))?;
        let Some(writer) = self.clusters.all[cluster].writer.get() else {
            return Some(Vec::new());
        };
        let replaced_by = self.writer(middle)?;
        let first = self.clusters.first_return(cluster)?;
        precedes(spans, first, replaced_by).then(|| vec![writer, first])
    }

    fn is_observation(&self, index: SpanIndex) -> bool {
        matches!(self.clusters.spans[index].op, RegisterOp::Read(_))
    }

    /// The value that the operation saw.
    fn found(&self, index: SpanIndex) -> Symbol {
        match self.clusters.spans[index].op {
            RegisterOp::Read(value) | RegisterOp::Write(value) | RegisterOp::Differs(value) => value,
            RegisterOp::Cas { from, .. } => from,
            RegisterOp::Contradiction => Symbol::NULL,
        }
    }

    /// The value that the register held after the operation.
    fn value_after(&self, index: SpanIndex) -> Symbol {
        match self.clusters.spans[index].op {
            RegisterOp::Read(value) | RegisterOp::Write(value) | RegisterOp::Differs(value) => value,
            RegisterOp::Cas { to, .. } => to,
            RegisterOp::Contradiction => Symbol::NULL,
        }
    }

    /// The writer of that value.
    fn writer(&self, index: SpanIndex) -> Option<SpanIndex> {
        let cluster = self.clusters.of(self.value_after(index))?;
        self.clusters.all[cluster].writer.get()
    }

    /// `read returned 5`, or `cas [3, 4] found 5`.
    fn saw(&self, index: SpanIndex) -> String {
        let value = self.narrator.value(self.value_after(index));
        let verb = if matches!(self.function(index), "read" | "get") { "returned" } else { "found" };
        format!("{} {verb} {value}", self.describe_call(index))
    }

    /// Why the register is known to have held the value when `index` returned.
    fn reason_for_value(&self, index: SpanIndex) -> String {
        match self.clusters.spans[index].op {
            RegisterOp::Write(_) | RegisterOp::Cas { .. } => {
                format!("{} was acknowledged", self.describe_call(index))
            }
            RegisterOp::Read(value) | RegisterOp::Differs(value) => {
                format!("{} was read", self.narrator.value(value))
            }
            RegisterOp::Contradiction => format!("{} ended", self.describe_call(index)),
        }
    }

    fn is_indeterminate(&self, index: SpanIndex) -> bool {
        self.narrator.operation(self.id(index)).is_indeterminate()
    }

    fn function(&self, index: SpanIndex) -> &'static str {
        self.narrator.operation(self.id(index)).f.name()
    }

    fn id(&self, index: SpanIndex) -> OperationId {
        self.clusters.spans[index].id
    }

    fn describe_call(&self, index: SpanIndex) -> String {
        self.narrator.describe_call(self.id(index))
    }

    fn describe(&self, index: SpanIndex) -> String {
        self.narrator.describe(self.id(index))
    }

    fn anomaly(&self, kind: AnomalyKind, ops: &[SpanIndex], sentence: String) -> Anomaly {
        let ids: Vec<OperationId> = ops.iter().map(|&index| self.id(index)).collect();
        self.narrator.anomaly(Proof { kind, ops: &ids }, sentence)
    }
}

fn some<const N: usize>(indexes: [Option<SpanIndex>; N]) -> Vec<SpanIndex> {
    indexes.into_iter().flatten().collect()
}
