//! How long the elements of Maelstrom's workloads `broadcast` and `g-set` take until every read has them.
//!
//! The definition is that of Jepsen's checker `set-full`. An element is *known* once its addition or a read that has it has completed. It is
//! *stable* if the last read has it. Its stable latency runs from the time it became known to the invocation of the last read that lacked it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use histories::History;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The operations that add an element.
const ADDITIONS: [&str; 2] = ["broadcast", "add"];

/// The operation that returns all elements.
const READ: &str = "read";

/// Quantiles of the stable latencies of all stable elements, in whole milliseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct StableLatencies {
    /// Number of stable elements.
    pub stable_count: usize,
    pub min_ms: u64,
    pub p50_ms: u64,
    pub p95_ms: u64,
    pub p99_ms: u64,
    pub max_ms: u64,
}

/// What is known about one element. Times are nanoseconds since the load began.
#[derive(Debug, Default)]
struct Element {
    known: Option<u64>,
    /// The invocation of the last read that had it.
    last_present: Option<u64>,
    /// The invocation of the last read that lacked it.
    last_absent: Option<u64>,
}

impl StableLatencies {
    /// Measures the integers that `history` adds. `None` if none of them is stable.
    pub fn of(history: &History) -> Option<Self> {
        let mut latencies: Vec<u64> = elements(history).values().filter_map(Element::latency_ms).collect();
        latencies.sort_unstable();
        let max_ms = *latencies.last()?;
        let quantile = |percent: usize| latencies[latencies.len() * percent / 100];
        Some(Self {
            stable_count: latencies.len(),
            min_ms: quantile(0),
            p50_ms: quantile(50),
            p95_ms: quantile(95),
            p99_ms: quantile(99),
            max_ms,
        })
    }
}

fn elements(history: &History) -> BTreeMap<i64, Element> {
    let values = history.values();
    let mut elements: BTreeMap<i64, Element> = BTreeMap::new();
    // Operations are in the order of their invocations. A read that was invoked before an addition cannot prolong its latency.
    for operation in history.operations() {
        let name = operation.key.map_or("", |key| &*key.0);
        let answer = operation.answer().zip(operation.completed);
        if ADDITIONS.contains(&name)
            && let Some(number) = values.json(operation.value).as_i64()
        {
            let known = answer.map(|(_, completed)| completed.0);
            elements.entry(number).or_insert(Element { known, ..Element::default() });
        } else if name == READ
            && let Some((answer, completed)) = answer
            && let Value::Array(read) = values.json(answer)
        {
            let present: BTreeSet<i64> = read.iter().filter_map(Value::as_i64).collect();
            for (number, element) in &mut elements {
                if present.contains(number) {
                    element.known = Some(element.known.map_or(completed.0, |known| known.min(completed.0)));
                    element.last_present = Some(operation.call.0);
                } else {
                    element.last_absent = Some(operation.call.0);
                }
            }
        }
    }
    elements
}

impl Element {
    /// `None` if it is not stable.
    fn latency_ms(&self) -> Option<u64> {
        if self.last_present <= self.last_absent {
            return None;
        }
        Some(self.last_absent.unwrap_or(0).saturating_sub(self.known?) / 1_000_000)
    }
}

impl fmt::Display for StableLatencies {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { min_ms, p50_ms, p95_ms, p99_ms, max_ms, .. } = self;
        write!(f, "min {min_ms} ms, median {p50_ms} ms, p95 {p95_ms} ms, p99 {p99_ms} ms, max {max_ms} ms")
    }
}

#[cfg(test)]
mod tests {
    use histories::history::Time;
    use histories::{Function, Outcome};
    use serde_json::json;

    use super::*;

    /// Each operation is invoked at its time in milliseconds, and takes one.
    fn measure(operations: Vec<(u64, &str, Value, Outcome)>) -> Option<StableLatencies> {
        let mut builder = History::builder();
        for (process, (ms, name, argument, outcome)) in (0..).zip(operations) {
            builder.invoke_with(Time(ms * 1_000_000), process, Function::Txn, name, argument).unwrap();
            builder.complete_with(Time((ms + 1) * 1_000_000), process, outcome).unwrap();
        }
        StableLatencies::of(&builder.finish())
    }

    #[test]
    fn the_latency_ends_with_the_last_read_that_lacks_the_element() {
        let read = |ms, elements: Value| (ms, "read", Value::Null, Outcome::Ok(elements));
        let broadcast = |ms, element: i64| (ms, "broadcast", json!(element), Outcome::Ok(Value::Null));
        let measured = measure(vec![
            broadcast(0, 1),
            broadcast(10, 2),
            // It is known only when a read has it.
            (20, "broadcast", json!(3), Outcome::Info { error: "timeout".to_owned() }),
            // It is lost, so it does not count.
            broadcast(30, 4),
            read(100, json!([1, 2, 3, 4])),
            read(141, json!([1])),
            read(311, json!([1, 3])),
            read(900, json!([1, 2, 3])),
        ]);
        let expected =
            StableLatencies { stable_count: 3, min_ms: 0, p50_ms: 40, p95_ms: 300, p99_ms: 300, max_ms: 300 };
        assert_eq!(measured, Some(expected));
        assert_eq!(measure(vec![broadcast(0, 1), read(5, json!([]))]), None);
    }
}
