//! Measures how long a system did not answer, and how soon it answered again.

use std::collections::BTreeMap;

use crate::history::{Ending, History, Operation, PRECONDITION_FAILED, Time};

use super::progress::Window;

/// A pause without any attempt that is longer than this ends a downtime, unless it lies between two failed attempts.
pub const PAUSE_NS_MAX: u64 = 1_000_000_000;

/// A downtime: a time in which operations were attempted and none succeeded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Outage {
    /// The last success, or the first attempt after a pause.
    pub from: Time,
    /// The next success, or the last attempt.
    pub to: Time,
}

/// How soon an operation succeeded that was called after the end of a window.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Recovery {
    /// After this many nanoseconds.
    After(u64),
    /// None succeeded; the last attempt ended this many nanoseconds after the window.
    NotWithin(u64),
    /// No operation was called.
    Untried,
}

impl Outage {
    /// The length in nanoseconds.
    #[must_use]
    pub const fn length_ns(self) -> u64 {
        self.to.0 - self.from.0
    }

    /// The part of the downtime inside `window`.
    #[must_use]
    pub fn within(self, window: Window) -> Option<Self> {
        let from = self.from.max(window.from);
        let to = self.to.min(window.to);
        (from < to).then_some(Self { from, to })
    }
}

impl Recovery {
    /// Whether the system recovered within `bound_ns`; `None` if the attempts ended too early to say.
    #[must_use]
    pub const fn is_within(self, bound_ns: u64) -> Option<bool> {
        match self {
            Self::After(ns) => Some(ns <= bound_ns),
            Self::NotWithin(ns) if ns >= bound_ns => Some(false),
            Self::NotWithin(_) | Self::Untried => None,
        }
    }
}

/// The longest downtime; none if no operation was called.
#[must_use]
pub fn longest_outage(history: &History) -> Option<Outage> {
    // Of equally long ones the earlier.
    let longer = |one: Outage, other: Outage| {
        if one.length_ns() < other.length_ns() { other } else { one }
    };
    outages(history, |_| true).into_iter().reduce(longer)
}

/// All downtimes of the operations for which `counts` holds, in time order. They touch at most at their ends.
#[must_use]
pub fn outages(history: &History, counts: impl Fn(&Operation) -> bool) -> Vec<Outage> {
    outages_with_pauses(history, counts, |_| true)
}

/// The same, but a downtime continues across a pause between two failed attempts only if `is_bridged` holds for that pause.
#[must_use]
pub fn outages_with_pauses(
    history: &History,
    counts: impl Fn(&Operation) -> bool,
    is_bridged: impl Fn(Window) -> bool,
) -> Vec<Outage> {
    let mut all = Vec::with_capacity(2 * history.operations().len());
    for operation in history.operations().iter().filter(counts) {
        all.extend(edges(&operation));
    }
    outages_between(all, is_bridged)
}

/// The longest downtime of a single group, and that group. An operation without a group does not count.
#[must_use]
pub fn longest_outage_of_a_group<'a, G: Ord + Clone>(
    history: &'a History,
    group: impl Fn(&Operation<'a>) -> Option<G>,
) -> Option<(G, Outage)> {
    let mut groups: BTreeMap<G, Vec<Edge>> = BTreeMap::new();
    for operation in history.operations().iter() {
        if let Some(group) = group(&operation) {
            groups.entry(group).or_default().extend(edges(&operation));
        }
    }
    let outages = groups.into_iter().flat_map(|(group, edges)| {
        outages_between(edges, |_| false).into_iter().map(move |outage| (group.clone(), outage))
    });
    outages.max_by_key(|(_, outage)| outage.length_ns())
}

fn outages_between(mut edges: Vec<Edge>, is_bridged: impl Fn(Window) -> bool) -> Vec<Outage> {
    edges.sort_by_key(|edge| edge.time());
    let mut outages = Vec::new();
    let mut stretch: Option<Outage> = None;
    let mut open = 0_u64;
    let mut has_just_failed = false;
    for edge in edges {
        let time = edge.time();
        let fails_again = has_just_failed && matches!(edge, Edge::FailingCall(_));
        let continues = |last: &Outage| {
            open > 0
                || time.0 - last.to.0 <= PAUSE_NS_MAX
                || (fails_again && is_bridged(Window { from: last.to, to: time }))
        };
        let now = match stretch.take() {
            Some(last) if continues(&last) => Outage { to: time, ..last },
            over => {
                outages.extend(over);
                Outage { from: time, to: time }
            }
        };
        match edge {
            Edge::SucceedingCall(_) | Edge::FailingCall(_) => open += 1,
            Edge::GaveUp(_) | Edge::Succeeded(_) => open -= 1,
        }
        has_just_failed = matches!(edge, Edge::GaveUp(_));
        stretch = Some(now);
        if let Edge::Succeeded(_) = edge {
            outages.push(now);
            stretch = Some(Outage { from: time, to: time });
        }
    }
    outages.extend(stretch);
    outages
}

/// For each window, how soon after its end the system answered again.
#[must_use]
pub fn recoveries(history: &History, windows: &[Window]) -> Vec<Recovery> {
    let operations = history.operations();
    // For each operation, the earliest success from there on, and the last attempt.
    let mut first_success = vec![None; operations.len() + 1];
    let mut last_attempt = vec![None; operations.len() + 1];
    for (index, operation) in operations.iter().enumerate().rev() {
        let success = if operation.answer().is_some() { operation.ret } else { None };
        first_success[index] = [success, first_success[index + 1]].into_iter().flatten().min();
        last_attempt[index] = last_attempt[index + 1].max(Some(learned(&operation)));
    }
    let recovery = |window: &Window| {
        let index = operations.called_until(window.to);
        match (first_success[index], last_attempt[index]) {
            (Some(Time(success)), _) => Recovery::After(success - window.to.0),
            (None, Some(Time(last))) => Recovery::NotWithin(last - window.to.0),
            (None, None) => Recovery::Untried,
        }
    };
    windows.iter().map(recovery).collect()
}

#[derive(Debug, Clone, Copy)]
enum Edge {
    SucceedingCall(Time),
    FailingCall(Time),
    Succeeded(Time),
    GaveUp(Time),
}

impl Edge {
    const fn time(self) -> Time {
        match self {
            Self::SucceedingCall(time)
            | Self::FailingCall(time)
            | Self::Succeeded(time)
            | Self::GaveUp(time) => time,
        }
    }
}

/// The call and the end of an operation. Without an end, it counts as abandoned at once.
fn edges(operation: &Operation) -> [Edge; 2] {
    let succeeds = match &operation.ending {
        Ending::Ok(_) => true,
        // The system evaluated the operation, so it did answer.
        Ending::Fail { error, .. } => *error == PRECONDITION_FAILED,
        Ending::Info { .. } | Ending::Unfinished => false,
    };
    if succeeds {
        [Edge::SucceedingCall(operation.call), Edge::Succeeded(learned(operation))]
    } else {
        [Edge::FailingCall(operation.call), Edge::GaveUp(learned(operation))]
    }
}

fn learned(operation: &Operation) -> Time {
    operation.completed.unwrap_or(operation.call)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::op::{Function, Outcome};
    use serde_json::json;

    const S: u64 = 1_000_000_000;

    /// Reads, each by a process of its own: call, end, and whether it succeeded.
    fn reads(spans: &[(u64, u64, bool)]) -> History {
        let mut edges: Vec<(u64, bool, u64)> = Vec::new();
        for (process, &(call, end, _)) in spans.iter().enumerate() {
            edges.push((call, false, process as u64));
            edges.push((end, true, process as u64));
        }
        edges.sort_unstable();
        let mut builder = History::builder();
        for (t, is_end, process) in edges {
            let outcome = if spans[usize::try_from(process).unwrap()].2 {
                Outcome::Ok(json!(null))
            } else {
                Outcome::Info { error: "timeout".to_owned() }
            };
            if is_end {
                builder.complete_with(Time(t), process, outcome).unwrap();
            } else {
                builder.invoke_with(Time(t), process, Function::Read, "k", json!(null)).unwrap();
            }
        }
        builder.finish()
    }

    #[test]
    fn a_downtime_lasts_from_one_success_to_the_next() {
        let history =
            reads(&[(0, S, true), (2 * S, 5 * S, false), (5 * S, 6 * S, true), (6 * S, 7 * S, true)]);
        assert_eq!(longest_outage(&history), Some(Outage { from: Time(S), to: Time(6 * S) }));
    }

    #[test]
    fn a_time_without_attempts_is_not_a_downtime() {
        let history = reads(&[(0, S, true), (20 * S, 21 * S, true), (21 * S, 23 * S, false)]);
        assert_eq!(longest_outage(&history), Some(Outage { from: Time(21 * S), to: Time(23 * S) }));
        assert_eq!(longest_outage(&reads(&[])), None);
    }

    #[test]
    fn failures_without_a_success_between_them_are_one_downtime() {
        let history = reads(&[(0, S, false), (60 * S, 61 * S, false), (90 * S, 91 * S, true)]);
        assert_eq!(longest_outage(&history), Some(Outage { from: Time(0), to: Time(61 * S) }));
    }

    #[test]
    fn every_downtime_is_reported_and_its_part_inside_a_window() {
        let history = reads(&[(0, S, true), (S, 4 * S, true), (20 * S, 22 * S, false)]);
        let outage = |from: u64, to: u64| Outage { from: Time(from * S), to: Time(to * S) };
        let long: Vec<Outage> =
            outages(&history, |_| true).into_iter().filter(|outage| outage.length_ns() > 0).collect();
        assert_eq!(long, [outage(0, 1), outage(1, 4), outage(20, 22)]);
        let window = Window { from: Time(3 * S), to: Time(21 * S) };
        let within: Vec<Option<Outage>> = long.into_iter().map(|outage| outage.within(window)).collect();
        assert_eq!(within, [None, Some(outage(3, 4)), Some(outage(20, 21))]);
    }

    #[test]
    fn an_open_operation_counts_as_an_attempt_the_whole_time() {
        let history = reads(&[(0, 10 * S, true), (10 * S, 11 * S, true)]);
        assert_eq!(longest_outage(&history).unwrap().length_ns(), 10 * S);
    }

    #[test]
    fn recovery_counts_only_operations_called_after_the_end() {
        let history =
            reads(&[(0, 3 * S, true), (2 * S, 9 * S, true), (3 * S, 5 * S, false), (4 * S, 6 * S, true)]);
        let window = |to: u64| Window { from: Time(0), to: Time(to) };
        assert_eq!(
            recoveries(&history, &[window(S), window(2 * S), window(4 * S)]),
            [Recovery::After(5 * S), Recovery::After(4 * S), Recovery::Untried]
        );
    }

    #[test]
    fn a_limit_is_exceeded_only_if_there_were_attempts_for_that_long() {
        let history = reads(&[(2 * S, 5 * S, false)]);
        let [recovery] = recoveries(&history, &[Window { from: Time(0), to: Time(S) }])[..] else { panic!() };
        assert_eq!(recovery, Recovery::NotWithin(4 * S));
        assert_eq!(recovery.is_within(4 * S), Some(false));
        assert_eq!(recovery.is_within(5 * S), None);
        assert_eq!(Recovery::After(4).is_within(4), Some(true));
        assert_eq!(Recovery::After(5).is_within(4), Some(false));
    }

    #[test]
    fn the_downtime_of_one_key_shows_beside_the_answers_of_others() {
        let mut builder = History::builder();
        for (at, process, key, is_answered) in
            [(0, 0, "a", true), (1, 1, "b", true), (2, 0, "a", true), (3, 1, "b", false), (4, 0, "a", true)]
        {
            builder.invoke_with(Time(at * S), process, Function::Read, key, json!(null)).expect("it is free");
            let outcome = match is_answered {
                true => Outcome::Ok(json!(null)),
                false => Outcome::Info { error: "refused".to_owned() },
            };
            builder.complete_with(Time(at * S + S / 2), process, outcome).expect("it is busy");
        }
        let history = builder.finish();
        let longest =
            longest_outage_of_a_group(&history, |operation| operation.key.map(|key| key.0.to_string()));
        let outage = Outage { from: Time(S * 3), to: Time(S * 7 / 2) };
        assert_eq!(longest, Some(("b".to_owned(), outage)));
    }
}
