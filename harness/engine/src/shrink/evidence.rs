//! What a failing run tells about the faults that its failure needs.

use std::collections::BTreeSet;
use std::time::Duration;

use histories::AnomalyKind;
use nemesis_policy::{Episode, FaultId};
use record::aggregate::failure::Failure;
use record::results::{Results, VerdictKind};
use replication::NodeId;

use super::reduction::{AFTER_SHOWN, load_until, with_faults};
use crate::Case;

/// How long a real load continues after the time at which the anomaly showed. Real processes may show it later the next time.
const AFTER_SHOWN_REAL: Duration = Duration::from_secs(2);

/// A run that failed, and the failure in question.
#[derive(Clone, Copy)]
pub(super) struct Evidence<'a> {
    pub results: &'a Results,
    pub failure: &'a Failure,
}

impl Evidence<'_> {
    /// `case` without the faults that were skipped or began after the anomaly, and with a load that ends soon after it.
    pub(super) fn trim(self, case: &Case) -> Case {
        let shown = self.failure.shown_in(self.results);
        let is_needed = |episode: &&Episode| {
            let record = self.results.faults.iter().find(|fault| fault.id == episode.id.0);
            // A fault that was injected and then had no effect has an end of its own.
            let was_skipped =
                record.is_some_and(|fault| fault.skipped.is_some() && fault.begin_ns == fault.end_ns);
            !was_skipped && shown.is_none_or(|shown| self.begin(episode) <= shown)
        };
        let needed = case.schedule.episodes().iter().filter(is_needed).cloned().collect();
        let case = with_faults(case, needed).unwrap_or_else(|| case.clone());
        let after = if case.test.execution().has_processes() { AFTER_SHOWN_REAL } else { AFTER_SHOWN };
        load_until(&case, shown.map(|at| at + after)).pop().unwrap_or(case)
    }

    /// When the system stopped answering, if that is the failure and the load of `case` has waited it out. The final
    /// write waits as long, and costs far less than a load that a fixed system would serve.
    pub(super) fn begin_of_downtime(self, case: &Case) -> Option<Duration> {
        if !self.failure.kinds.iter().eq([&AnomalyKind::Unavailable]) || case.test.has_outage() {
            return None;
        }
        let shown = self.failure.shown_in(self.results).filter(|shown| *shown <= case.test.time_limit)?;
        shown.checked_sub(case.test.recovery)
    }

    /// The faults that the report names as causes.
    pub(super) fn suspects(self) -> BTreeSet<FaultId> {
        let mut stories = self.results.story.iter().flat_map(|story| story.with_others());
        let story = stories
            .find(|story| story.own_findings().any(|finding| self.failure.kinds.contains(&finding.kind)));
        story.into_iter().flat_map(|story| &story.fault_ids).copied().map(FaultId).collect()
    }

    /// The workloads of the mix of `case` that a checker has found invalid, or all of them if the failure is not in the history.
    pub(super) fn suspected_workloads(self, case: &Case) -> Vec<String> {
        let Some(mix) = case.test.mix() else { return Vec::new() };
        let is_invalid = |name: &String| {
            let mut invalid = self.results.checkers.iter().filter(|it| it.verdict == VerdictKind::Invalid);
            invalid.any(|checker| checker.workload.as_deref() == Some(name))
        };
        let (invalid, others): (Vec<String>, Vec<String>) = mix.names().into_iter().partition(is_invalid);
        if invalid.is_empty() { others } else { invalid }
    }

    /// The faults of `case`: the suspects and then the others, each from the last to the first.
    pub(super) fn by_suspicion(self, case: &Case) -> impl Iterator<Item = &Episode> {
        let suspects = self.suspects();
        let mut episodes = Vec::from_iter(case.schedule.episodes().iter().rev());
        episodes.sort_by_key(|episode| !suspects.contains(&episode.id));
        episodes.into_iter()
    }

    /// When a fault began. With a trigger, that may be long after its earliest begin.
    pub(super) fn begin(self, episode: &Episode) -> Duration {
        let record = self.results.faults.iter().find(|fault| fault.id == episode.id.0);
        record.map_or(episode.from, |fault| Duration::from_nanos(fault.begin_ns))
    }

    /// When a fault ended. With a trigger, that may be long before its latest end.
    pub(super) fn end(self, episode: &Episode) -> Duration {
        let record = self.results.faults.iter().find(|fault| fault.id == episode.id.0);
        record.map_or(episode.until, |fault| episode.until.min(Duration::from_nanos(fault.end_ns)))
    }

    /// The nodes that a fault hit.
    pub(super) fn nodes(&self, FaultId(id): FaultId) -> &[NodeId] {
        self.results.faults.iter().find(|fault| fault.id == id).map_or(&[], |fault| &fault.nodes)
    }
}
