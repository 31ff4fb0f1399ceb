//! Counts the successful operations, in the whole history and during certain times. A history without any success proves nothing, and
//! neither does one without any success while faults were active.
//!
//! This module does not know what the times mean.

use std::collections::BTreeMap;

use crate::history::{Ending, History, Operation, PRECONDITION_FAILED, Time};
use crate::op::Function;
use crate::verdict::Verdict;

/// A time with a begin and an end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Window {
    pub from: Time,
    /// The end, included.
    pub to: Time,
}

/// Windows of one kind; they may overlap.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WindowSet {
    /// The name in results.
    pub name: String,
    pub windows: Vec<Window>,
}

/// Counts operations of one function.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Tally {
    /// How many were called.
    pub invoked: u64,
    /// How many succeeded; for windows, with call and return inside.
    pub ok: u64,
    /// How many were evaluated and refused, such as a compare-and-set that did not match. These are answers, too.
    pub declined: u64,
}

/// What succeeded, overall and during each set of windows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Progress {
    /// In the whole history.
    pub overall: BTreeMap<Function, Tally>,
    /// During any window.
    pub under_any: BTreeMap<Function, Tally>,
    /// During each set of windows, by its name.
    pub under: BTreeMap<String, BTreeMap<Function, Tally>>,
    /// [`Verdict::Valid`] if something succeeded, else [`Verdict::Unknown`].
    pub verdict: Verdict,
}

/// With fewer attempts, all operations of a function may have failed by chance.
pub const ATTEMPTS_MIN: u64 = 10;

impl Progress {
    /// Counts the operations of `history`, overall and during the windows of `sets`.
    #[must_use]
    pub fn of(history: &History, sets: &[WindowSet]) -> Self {
        let everything = Window { from: Time(0), to: Time(u64::MAX) };
        let all: Vec<Window> = sets.iter().flat_map(|set| set.windows.iter().copied()).collect();
        let overall = tally(history, &[everything]);
        let under_any = tally(history, &merged(&all));
        let under =
            sets.iter().map(|set| (set.name.clone(), tally(history, &merged(&set.windows)))).collect();
        let verdict = verdict(&overall, if all.is_empty() { None } else { Some(&under_any) });
        Self { overall, under_any, under, verdict }
    }
}

/// The windows with overlapping and touching ones joined, in time order.
fn merged(windows: &[Window]) -> Vec<Window> {
    let mut sorted = windows.to_vec();
    sorted.sort_unstable();
    let mut merged: Vec<Window> = Vec::new();
    for window in sorted {
        match merged.last_mut() {
            Some(last) if window.from <= last.to => last.to = last.to.max(window.to),
            _ => merged.push(window),
        }
    }
    merged
}

fn tally(history: &History, windows: &[Window]) -> BTreeMap<Function, Tally> {
    let mut tallies: BTreeMap<Function, Tally> = BTreeMap::new();
    for operation in history.operations() {
        let Some(window) = window_at(windows, operation.call) else {
            continue;
        };
        let tally = tallies.entry(operation.f).or_default();
        tally.invoked += 1;
        if operation.ret.is_some_and(|ret| ret <= window.to) {
            tally.ok += u64::from(operation.answer().is_some());
            tally.declined += u64::from(is_declined(&operation));
        }
    }
    tallies
}

fn window_at(windows: &[Window], time: Time) -> Option<Window> {
    let after = windows.partition_point(|window| window.from <= time);
    windows[..after].last().copied().filter(|window| time <= window.to)
}

fn is_declined(operation: &Operation) -> bool {
    matches!(operation.ending, Ending::Fail { error, .. } if error == PRECONDITION_FAILED)
}

fn verdict(overall: &BTreeMap<Function, Tally>, under: Option<&BTreeMap<Function, Tally>>) -> Verdict {
    let answered = |tally: &Tally| tally.ok + tally.declined;
    let nothing = |tallies: &BTreeMap<Function, Tally>| tallies.values().map(answered).sum::<u64>() == 0;
    if nothing(overall) {
        return Verdict::Unknown("vacuous: no operation succeeded".to_owned());
    }
    let Some(under) = under else { return Verdict::Valid };
    if nothing(under) {
        return Verdict::Unknown("vacuous: no operation succeeded while a fault was active".to_owned());
    }
    let starved: Vec<String> = under
        .iter()
        .filter(|(_, tally)| tally.invoked >= ATTEMPTS_MIN && answered(tally) == 0)
        .map(|(f, tally)| {
            format!("none of {} {f} operations succeeded while a fault was active", tally.invoked)
        })
        .collect();
    if starved.is_empty() {
        Verdict::Valid
    } else {
        Verdict::Unknown(format!("vacuous: {}", starved.join("; ")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::op::Outcome;
    use serde_json::json;

    fn window(from: u64, to: u64) -> Window {
        Window { from: Time(from), to: Time(to) }
    }

    fn set(name: &str, windows: &[Window]) -> WindowSet {
        WindowSet { name: name.to_owned(), windows: windows.to_vec() }
    }

    /// Reads, one after another, by their calls and returns. Those with an odd return fail.
    fn reads(spans: &[(u64, u64)]) -> History {
        let mut builder = History::builder();
        for &(call, ret) in spans {
            builder.invoke_with(Time(call), 0, Function::Read, "k", json!(null)).unwrap();
            let outcome = if ret % 2 == 0 {
                Outcome::Ok(json!(null))
            } else {
                Outcome::Fail { error: "no-primary".to_owned(), saw: None }
            };
            builder.complete_with(Time(ret), 0, outcome).unwrap();
        }
        builder.finish()
    }

    #[test]
    fn an_operation_counts_if_overlapping_windows_cover_it_completely() {
        let history = reads(&[(0, 2), (12, 14), (18, 22), (29, 32), (50, 60)]);
        let progress = Progress::of(
            &history,
            &[set("a", &[window(10, 20)]), set("b", &[window(20, 30), window(15, 16)])],
        );
        assert_eq!(progress.overall[&Function::Read], Tally { invoked: 5, ok: 5, declined: 0 });
        assert_eq!(progress.under["a"][&Function::Read], Tally { invoked: 2, ok: 1, declined: 0 });
        assert_eq!(progress.under["b"][&Function::Read], Tally { invoked: 1, ok: 0, declined: 0 });
        assert_eq!(progress.under_any[&Function::Read], Tally { invoked: 3, ok: 2, declined: 0 });
        assert_eq!(progress.verdict, Verdict::Valid);
    }

    #[test]
    fn no_success_during_the_windows_is_vacuous() {
        let history = reads(&[(0, 2), (12, 13), (50, 60)]);
        let progress = Progress::of(&history, &[set("a", &[window(10, 20)])]);
        assert_eq!(
            progress.verdict,
            Verdict::Unknown("vacuous: no operation succeeded while a fault was active".to_owned())
        );
        assert_eq!(Progress::of(&history, &[]).verdict, Verdict::Valid);
    }

    #[test]
    fn no_success_at_all_is_vacuous() {
        let expected = Verdict::Unknown("vacuous: no operation succeeded".to_owned());
        assert_eq!(Progress::of(&reads(&[(0, 3)]), &[]).verdict, expected);
        assert_eq!(Progress::of(&reads(&[]), &[]).verdict, expected);
    }

    #[test]
    fn a_function_that_never_succeeds_during_the_windows_is_named() {
        let mut builder = History::builder();
        for round in 0..ATTEMPTS_MIN {
            for (f, outcome) in [
                (Function::Read, Outcome::Ok(json!(null))),
                (Function::Write, Outcome::Info { error: "timeout".to_owned() }),
                (Function::Cas, Outcome::Fail { error: PRECONDITION_FAILED.to_owned(), saw: None }),
            ] {
                builder.invoke_with(Time(round), round, f, "k", json!(null)).unwrap();
                builder.complete_with(Time(round), round, outcome).unwrap();
            }
        }
        let progress = Progress::of(&builder.finish(), &[set("a", &[window(0, 99)])]);
        let Verdict::Unknown(reason) = progress.verdict else { panic!("{:?}", progress.verdict) };
        assert_eq!(reason, "vacuous: none of 10 write operations succeeded while a fault was active");
    }
}
