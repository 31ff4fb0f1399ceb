//! Checks the promise of most message queues: every acknowledged element is delivered at least once.
//!
//! An element may be delivered again, because the queue cannot know whether a consumer that fell silent has got it. What was delivered must
//! have been enqueued. An element whose enqueue was acknowledged is lost if it was never delivered, although the queue was found empty later;
//! a dequeue of unknown outcome may have taken one. If the queue keeps an order, first deliveries follow the order of the enqueues.

use std::collections::BTreeMap;

use super::deadline::Deadline;
use super::narrator::{Narrator, Proof};
use super::{Checker, Limits, Report};
use crate::history::{Ending, History, Operation, OperationId};
use crate::op::Function;
use crate::values::{Datum, Symbol};
use crate::verdict::{Anomaly, AnomalyKind, Verdict};

/// The checker.
///
/// ```
/// use histories::checker::delivery::{AtLeastOnce, Sequence};
/// use histories::{Checker, History, Limits, Verdict};
///
/// let journal = r#"{"format":1,"seed":7,"test":{}}
/// {"i":0,"t":1,"type":"invoke","process":0,"f":"enqueue","key":"q","value":5,"error":null}
/// {"i":1,"t":2,"type":"ok","process":0,"f":"enqueue","key":"q","value":5,"error":null}
/// {"i":2,"t":3,"type":"invoke","process":1,"f":"dequeue","key":"q","value":null,"error":null}
/// {"i":3,"t":4,"type":"ok","process":1,"f":"dequeue","key":"q","value":5,"error":null}
/// {"i":4,"t":5,"type":"invoke","process":1,"f":"dequeue","key":"q","value":null,"error":null}
/// {"i":5,"t":6,"type":"ok","process":1,"f":"dequeue","key":"q","value":5,"error":null}
/// "#;
/// let history = History::parse(journal.as_bytes(), "journal.jsonl")?.history;
/// let checker = AtLeastOnce { sequence: Sequence::Kept };
/// assert_eq!(checker.check(&history, &Limits::default()).verdict, Verdict::Valid);
/// # Ok::<(), histories::HistoryError>(())
/// ```
#[derive(Debug, Clone, Copy)]
pub struct AtLeastOnce {
    pub sequence: Sequence,
}

/// Whether elements are delivered in the order in which they were enqueued.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Sequence {
    Kept,
    Any,
}

/// What the deliveries of a history show, whether it is allowed or not.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Deliveries {
    /// Elements that were delivered.
    pub elements: u64,
    /// Deliveries of an element that had been delivered before.
    pub repeated: u64,
    /// Elements whose first delivery came after that of a later element.
    pub overtaken: u64,
}

/// Maximum number of anomalies of one kind for each queue.
const ANOMALIES_MAX: usize = 16;

/// The memory for an element, in bytes.
const ELEMENT_BYTES: u64 = 128;

impl Checker for AtLeastOnce {
    fn name(&self) -> &'static str {
        "at-least-once"
    }

    fn check(&self, history: &History, limits: &Limits<'_>) -> Report {
        let objects = history.by_key();
        let deadline = Deadline::of(limits);
        let late = || Verdict::Unknown("time ran out before at-least-once had seen all queues".to_owned());
        let judge = |ids: &Vec<OperationId>| {
            if deadline.check() {
                return late();
            }
            if limits.memory_bytes_max < ids.len() as u64 * ELEMENT_BYTES {
                return Verdict::Unknown("a queue needs more memory than the limit".to_owned());
            }
            let queue = Queue::of(history, deadline.limit(ids));
            if deadline.has_passed() { late() } else { queue.judge(self.sequence) }
        };
        Report::of_objects(self.name(), objects.values().map(judge).collect())
    }
}

impl Deliveries {
    /// Counts the deliveries of all queues in `history`.
    #[must_use]
    pub fn of(history: &History) -> Self {
        let mut sum = Self::default();
        for ids in history.by_key().values() {
            let queue = Queue::of(history, ids);
            let delivered = || queue.elements.values().filter(|element| element.first.is_some());
            sum.elements += delivered().count() as u64;
            sum.repeated += delivered().map(|element| element.deliveries - 1).sum::<u64>();
            sum.overtaken += queue.overtaken().count() as u64;
        }
        sum
    }
}

/// An element of a queue.
#[derive(Debug, Clone, Copy, Default)]
struct Element {
    /// The first enqueue that may have taken effect.
    enqueue: Option<OperationId>,
    /// The first delivery by its end.
    first: Option<OperationId>,
    deliveries: u64,
}

/// The first delivery of an element.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct FirstDelivery {
    /// When it returned.
    ret: u32,
    /// When the enqueue of its element was called.
    call: u32,
    first: OperationId,
}

struct Queue<'a> {
    history: &'a History,
    narrator: Narrator<'a>,
    elements: BTreeMap<Symbol, Element>,
    /// The last call that found the queue empty.
    empty: Option<OperationId>,
    /// Number of enqueues whose value is unknown.
    unnamed: usize,
    /// Calls of unknown outcome that may have taken elements.
    unknown: Vec<OperationId>,
}

impl<'a> Queue<'a> {
    fn of<'b>(history: &'a History, ids: impl IntoIterator<Item = &'b OperationId>) -> Self {
        let elements = BTreeMap::new();
        let narrator = Narrator::new(history);
        let mut queue = Self { history, narrator, elements, empty: None, unnamed: 0, unknown: Vec::new() };
        ids.into_iter().for_each(|&id| queue.add(id, &history.operation(id)));
        queue
    }

    fn add(&mut self, id: OperationId, operation: &Operation<'a>) {
        match (operation.f, &operation.ending, operation.value) {
            (Function::Enqueue, Ending::Fail { .. }, _) => {}
            (Function::Enqueue, _, Datum::One(Symbol::UNKNOWN)) => self.unnamed += 1,
            (Function::Enqueue, _, Datum::One(value)) => {
                self.elements.entry(value).or_default().enqueue.get_or_insert(id);
            }
            (Function::Dequeue | Function::Drain, Ending::Ok(answer), _) => {
                let all = match answer {
                    Datum::One(Symbol::NULL) => &[][..],
                    Datum::One(value) => std::slice::from_ref(value),
                    Datum::Many(values) => values,
                };
                all.iter().for_each(|value| self.deliver(*value, id));
                if all.is_empty() || operation.f == Function::Drain {
                    self.empty = Some(id);
                }
            }
            (Function::Dequeue | Function::Drain, _, _) if operation.is_indeterminate() => {
                self.unknown.push(id)
            }
            _ => {}
        }
    }

    fn deliver(&mut self, value: Symbol, id: OperationId) {
        let history = self.history;
        let ret = |id: OperationId| history.operation(id).order.ret;
        let element = self.elements.entry(value).or_default();
        element.deliveries += 1;
        if element.first.is_none_or(|first| ret(id) < ret(first)) {
            element.first = Some(id);
        }
    }

    fn judge(&self, sequence: Sequence) -> Verdict {
        // An enqueue whose value is unknown explains one element.
        let mut anomalies: Vec<Anomaly> = self.invented().skip(self.unnamed).take(ANOMALIES_MAX).collect();
        anomalies.extend(self.lost());
        if sequence == Sequence::Kept {
            let describe = |(late, early): (OperationId, OperationId)| {
                let sentence = format!(
                    "{} came after {}, though its element was enqueued before the other one",
                    self.narrator.describe(late),
                    self.narrator.describe(early)
                );
                self.narrator.anomaly(Proof { kind: AnomalyKind::Reordered, ops: &[late, early] }, sentence)
            };
            anomalies.extend(self.overtaken().take(ANOMALIES_MAX).map(describe));
        }
        if anomalies.is_empty() { Verdict::Valid } else { Verdict::Invalid(anomalies) }
    }

    /// Deliveries of elements that nobody had enqueued.
    fn invented(&self) -> impl Iterator<Item = Anomaly> {
        self.elements.values().filter_map(|element| {
            let first = element.first?;
            let is_early = |enqueue| {
                self.history.operation(first).order.ret < self.history.operation(enqueue).order.call
            };
            element.enqueue.is_none_or(is_early).then(|| {
                let sentence = format!(
                    "{} delivered an element that nobody had enqueued",
                    self.narrator.describe(first)
                );
                self.narrator.anomaly(Proof { kind: AnomalyKind::Phantom, ops: &[first] }, sentence)
            })
        })
    }

    /// The acknowledged elements that were never delivered, if the calls of unknown outcome cannot have taken all of them.
    fn lost(&self) -> Option<Anomaly> {
        let empty = self.empty?;
        let found_empty = self.history.operation(empty);
        let is_lost = |element: &&Element| {
            let enqueued = element.enqueue.map(|enqueue| self.history.operation(enqueue));
            let is_before =
                |enqueue: &Operation<'_>| enqueue.answer().is_some() && enqueue.precedes(&found_empty);
            element.first.is_none() && enqueued.as_ref().is_some_and(is_before)
        };
        let lost: Vec<&Element> = self.elements.values().filter(is_lost).collect();
        // What was called after the queue was found empty has not taken what was missing then. A drain may have taken any number.
        let may_have_taken = |operation: &Operation<'_>| !found_empty.precedes(operation);
        let before = self.unknown.iter().map(|&id| self.history.operation(id)).filter(may_have_taken);
        let taken = before.fold(0_usize, |taken, operation| match operation.f {
            Function::Drain => usize::MAX,
            _ => taken.saturating_add(1),
        });
        let certain = lost.len().checked_sub(taken).filter(|certain| *certain != 0)?;
        let first = lost.iter().filter_map(|element| element.enqueue).min()?;
        let mut sentence = format!(
            "{} was acknowledged, and its element was never delivered, though {} found the queue empty",
            self.narrator.describe(first),
            self.narrator.describe(empty)
        );
        if 1 < lost.len() {
            sentence.push_str(&format!(
                "; {} of {} elements were never delivered, {certain} of them certainly lost",
                lost.len(),
                self.elements.len()
            ));
        }
        Some(self.narrator.anomaly(Proof { kind: AnomalyKind::LostElement, ops: &[first, empty] }, sentence))
    }

    /// First deliveries that came after that of a later element, each with that one. An unanswered dequeue may have got the earlier element
    /// before.
    fn overtaken(&self) -> impl Iterator<Item = (OperationId, OperationId)> {
        let order = |id: OperationId| self.history.operation(id).order;
        let mut delivered: Vec<FirstDelivery> = self
            .elements
            .values()
            .filter_map(|element| Some((element.first?, element.enqueue?)))
            .map(|(first, enqueue)| FirstDelivery { ret: order(first).ret, call: order(enqueue).call, first })
            .collect();
        delivered.sort_unstable();
        // Of the deliveries up to each index, the one whose element was enqueued last.
        let mut latest: Vec<(u32, OperationId)> = Vec::with_capacity(delivered.len());
        for &FirstDelivery { call, first, .. } in &delivered {
            let before = latest.last().copied();
            latest.push(before.filter(|before| call < before.0).unwrap_or((call, first)));
        }
        let first_unknown = self.unknown.iter().map(|&id| order(id).call).min().unwrap_or(u32::MAX);
        self.elements.values().filter_map(move |element| {
            let first = element.first?;
            let enqueue = element.enqueue?;
            let before = delivered.partition_point(|delivery| delivery.ret < order(first).call);
            let (call, other) = *latest.get(before.checked_sub(1)?)?;
            (order(enqueue).ret < call && order(other).ret < first_unknown).then_some((first, other))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::{Format, read};

    /// The kinds of the anomalies in a history of lines such as `0 invoke enqueue 5`.
    fn check(sequence: Sequence, events: &str, expected: &[AnomalyKind]) {
        let text: String = events
            .split("; ")
            .map(|event| {
                let fields: Vec<&str> = event.split(' ').collect();
                let [process, kind, f, value] = fields[..] else { panic!("{event}") };
                format!("{{:process {process}, :type :{kind}, :f :{f}, :value {value}}}\n")
            })
            .collect();
        let history = read(text.as_bytes(), "queue.edn", Format::Edn).expect("it is well formed").history;
        let verdict = AtLeastOnce { sequence }.check(&history, &Limits::default()).verdict;
        let found = match verdict {
            Verdict::Invalid(anomalies) => anomalies.into_iter().map(|anomaly| anomaly.kind).collect(),
            Verdict::Valid => Vec::new(),
            Verdict::Unknown(reason) => panic!("{reason}"),
        };
        assert_eq!(found, expected, "{events}");
    }

    const ONE_AND_TWO: &str =
        "0 invoke enqueue 1; 0 ok enqueue 1; 0 invoke enqueue 2; 0 ok enqueue 2; 1 invoke dequeue nil";

    #[test]
    fn an_element_may_be_delivered_again_but_not_be_lost() {
        let any = Sequence::Any;
        let again =
            "; 1 ok dequeue 1; 1 invoke dequeue nil; 1 ok dequeue 1; 1 invoke dequeue nil; 1 ok dequeue 2";
        check(any, &format!("{ONE_AND_TWO}{again}"), &[]);
        check(any, &format!("{ONE_AND_TWO}; 1 ok dequeue 3"), &[AnomalyKind::Phantom]);
        let empty = "; 1 ok dequeue 1; 1 invoke dequeue nil; 1 ok dequeue nil";
        check(any, &format!("{ONE_AND_TWO}{empty}"), &[AnomalyKind::LostElement]);
        let unknown = "; 1 info dequeue nil; 2 invoke dequeue nil; 2 ok dequeue 1; 2 invoke dequeue nil; 2 ok dequeue nil";
        check(any, &format!("{ONE_AND_TWO}{unknown}"), &[]);
    }

    #[test]
    fn first_deliveries_keep_the_order_if_the_queue_does() {
        let swapped = format!("{ONE_AND_TWO}; 1 ok dequeue 2; 1 invoke dequeue nil; 1 ok dequeue 1");
        check(Sequence::Any, &swapped, &[]);
        check(Sequence::Kept, &swapped, &[AnomalyKind::Reordered]);
        let again = format!(
            "{ONE_AND_TWO}; 1 ok dequeue 1; 1 invoke dequeue nil; 1 ok dequeue 2; 1 invoke dequeue nil; 1 ok dequeue 1"
        );
        check(Sequence::Kept, &again, &[]);
    }
}
