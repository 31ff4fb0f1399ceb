//! How fast a system answers, by kind of operation, with and without faults.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;

use histories::{History, plain};
use serde::{Deserialize, Serialize};

use crate::OperationNaming;

/// Latency and throughput of one kind of operation.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Latency {
    /// Operations that no fault touched.
    pub without_faults: Option<Speed>,
    /// Operations that were open while at least one fault was active.
    pub under_faults: Option<Speed>,
}

/// Successful operations, and how long they took.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct Speed {
    /// Number of successful operations.
    pub ok: usize,
    /// Successful operations a second.
    pub per_s: f64,
    pub p50_ms: f64,
    pub p95_ms: f64,
    pub p99_ms: f64,
    pub max_ms: f64,
}

impl Latency {
    /// The latency of each function in the first `load_ns` of `history`. `faults` are the times, in nanoseconds, at which faults were
    /// active.
    pub fn by_function(
        history: &History,
        naming: OperationNaming,
        load_ns: u64,
        faults: &[Range<u64>],
    ) -> BTreeMap<String, Self> {
        let faults = merged(faults);
        let mut took: BTreeMap<&str, [Vec<u64>; 2]> = BTreeMap::new();
        let mut end = 0;
        for operation in history.operations().iter().take_while(|operation| operation.call.0 < load_ns) {
            if let (Some(_), Some(completed)) = (operation.answer(), operation.completed) {
                let is_touched = touches(&faults, operation.call.0, completed.0);
                took.entry(naming.of(&operation).0).or_default()[usize::from(is_touched)]
                    .push(completed.0 - operation.call.0);
                end = end.max(completed.0);
            }
        }
        let faulty: u64 = faults.iter().map(|fault| fault.end.min(end).saturating_sub(fault.start)).sum();
        let latency = |[without, under]: [Vec<u64>; 2]| Self {
            without_faults: Speed::of(without, end - faulty),
            under_faults: Speed::of(under, faulty),
        };
        took.into_iter().map(|(f, took)| (plain(f), latency(took))).collect()
    }

    /// The speeds that were measured, each with the words for when.
    pub fn speeds(&self) -> impl Iterator<Item = (&'static str, Speed)> {
        let speeds = [("without faults", self.without_faults), ("under faults", self.under_faults)];
        speeds.into_iter().filter_map(|(when, speed)| Some((when, speed?)))
    }
}

impl Speed {
    fn of(mut took_ns: Vec<u64>, within_ns: u64) -> Option<Self> {
        took_ns.sort_unstable();
        let count = took_ns.len();
        let last = *took_ns.last()?;
        let ms = |ns: u64| ns as f64 / 1e6;
        let quantile = |percent: usize| ms(took_ns[(count * percent).div_ceil(100) - 1]);
        Some(Self {
            ok: count,
            per_s: count as f64 * 1e9 / within_ns.max(1) as f64,
            p50_ms: quantile(50),
            p95_ms: quantile(95),
            p99_ms: quantile(99),
            max_ms: ms(last),
        })
    }
}

/// The ranges in chronological order, without overlaps.
fn merged(ranges: &[Range<u64>]) -> Vec<Range<u64>> {
    let mut sorted = ranges.to_vec();
    sorted.sort_by_key(|range| range.start);
    let mut merged: Vec<Range<u64>> = Vec::new();
    for range in sorted {
        match merged.last_mut() {
            Some(last) if range.start <= last.end => last.end = last.end.max(range.end),
            _ => merged.push(range),
        }
    }
    merged
}

fn touches(faults: &[Range<u64>], from: u64, to: u64) -> bool {
    let next = faults.partition_point(|fault| fault.end <= from);
    faults.get(next).is_some_and(|fault| fault.start <= to)
}

impl fmt::Display for Latency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text =
            |(when, Speed { p50_ms, p99_ms, .. })| format!("{when} p50 {p50_ms:.2} ms, p99 {p99_ms:.2} ms");
        f.write_str(&self.speeds().map(text).collect::<Vec<_>>().join("; "))
    }
}

#[cfg(test)]
mod tests {
    use histories::Outcome;
    use histories::history::Time;
    use serde_json::json;

    use super::*;

    #[test]
    fn operations_under_faults_are_counted_apart() {
        let mut builder = History::builder();
        for second in 0..10 {
            let call = second * 1_000_000_000;
            let took = if second < 5 { 1_000_000 } else { 9_000_000 };
            builder.invoke_with(Time(call), 0, histories::Function::Write, "k", json!(second)).unwrap();
            builder.complete_with(Time(call + took), 0, Outcome::Ok(json!(second))).unwrap();
        }
        // Faults that overlap count as one.
        let faults = [7_000_000_000..10_000_000_000, 4_500_000_000..8_000_000_000];
        let latency = &Latency::by_function(
            &builder.finish(),
            OperationNaming::Function,
            10_000_000_000,
            &faults,
        )["write"];
        let without = latency.without_faults.unwrap();
        let under = latency.under_faults.unwrap();
        assert_eq!((without.ok, without.p99_ms), (5, 1.0));
        assert_eq!((under.ok, under.p50_ms), (5, 9.0));
        assert!((under.per_s - 5.0 / 4.509).abs() < 0.001, "{}", under.per_s);
    }
}
