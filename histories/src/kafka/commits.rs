//! Checks Maelstrom's committed offsets: a consumer that begins at the listed offset must miss no message that nobody has committed.
//!
//! A lower offset than the committed one is legal, because it only makes consumers read messages again.

use std::collections::{BTreeMap, BTreeSet};

use super::Phenomenon;
use super::findings::{Findings, Proof};
use super::logs::Logs;
use super::step::{Action, Location, LogId, Step, StepId, Steps};

pub(super) fn check(logs: &Logs<'_>, findings: &mut Findings<'_>) {
    let steps = logs.steps;
    let possible = || steps.steps.iter().filter(|step| !step.has_failed());
    let mut commits: Vec<&Step<'_>> = possible().filter(|step| !committed_by(step).is_empty()).collect();
    commits.sort_by_key(|commit| commit.operation.call);
    let mut commits = commits.into_iter().peekable();
    let unknown_sends = possible().filter(|step| !step.is_ok()).flat_map(Step::sent);
    let with_unknown_end: BTreeSet<LogId> = unknown_sends.map(|entry| entry.log).collect();
    let mut highest: BTreeMap<LogId, i64> = BTreeMap::new();
    for (id, listing) in steps.iter().filter(|(_, step)| step.is_ok()) {
        let Action::List(listed) = &listing.action else { continue };
        while let Some(commit) = commits.next_if(|it| Some(it.operation.call) <= listing.operation.completed)
        {
            for location in committed_by(commit) {
                let known = highest.entry(location.log).or_insert(location.offset);
                *known = location.offset.max(*known);
            }
        }
        for &location in listed {
            let committed =
                Location { log: location.log, offset: highest.get(&location.log).copied().unwrap_or(-1) };
            let end =
                committed.offset.max(logs.last_offset(location.log).unwrap_or(0)).max(0).saturating_add(1);
            if let Some(missed) = logs.first_after(committed).filter(|missed| missed.location < location) {
                findings.add(Phenomenon::UncommittedOffset, || {
                    let remark = format!("{}, which nobody had committed", logs.describe(missed));
                    proof(steps, location, &[id, missed.by], &remark)
                });
            } else if end < location.offset && !with_unknown_end.contains(&location.log) {
                findings.add(Phenomenon::UncommittedOffset, || {
                    proof(steps, location, &[id], "that is beyond the end of the log")
                });
            }
        }
    }
}

/// Whether clients committed offsets above 0, and the system never listed one.
pub(super) fn are_never_listed(steps: &Steps<'_>) -> bool {
    let has_progress = |locations: &[Location]| locations.iter().any(|location| location.offset != 0);
    let successes = || steps.steps.iter().filter(|step| step.is_ok());
    let is_listed = successes().any(|step| matches!(&step.action, Action::List(it) if has_progress(it)));
    successes().any(|step| has_progress(committed_by(step))) && !is_listed
}

fn committed_by<'a>(step: &'a Step<'_>) -> &'a [Location] {
    match &step.action {
        Action::Commit(locations) => locations,
        Action::Accesses(_) | Action::Assign { .. } | Action::List(_) | Action::Watch(_) => &[],
    }
}

/// The first of `proving` is the operation that has `listed` the offset.
fn proof(steps: &Steps<'_>, listed: Location, proving: &[StepId], remark: &str) -> Proof {
    Proof {
        log: Some(listed.log),
        steps: proving.to_vec(),
        sentence: format!(
            "{} says that {} is committed up to offset {}, but {remark}",
            steps.describe(proving[0]),
            steps.log(listed.log),
            listed.offset
        ),
    }
}
