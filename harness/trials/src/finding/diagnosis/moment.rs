//! Finds the file operation at which a crash has to strike.
//!
//! A run may have hit the window by chance, with a stalled thread, or at an operation that is usually harmless. So the crash is moved to
//! the operations just beside it. A rename comes first, because it is rare: all runs that hit one window then name the same moment.

use std::io;
use std::time::Duration;

use engine::Case;
use engine::shrink::{file_operation, with_each_fault, with_test};
use nemesis_policy::{Episode, Event, Fault, FaultId, Target, Trigger, Triggers};
use record::finding::{FaultClass, Finding};

use super::Investigation;
use crate::finding::experiments::Attempt;
use crate::finding::sample::Sample;
use crate::finding::statistics::is_reliable;
use crate::finding::variations::template_of;

/// With more faults than this, a failure is not one of a single window.
const FAULTS_MAX: usize = 3;

/// An operation this close to the crash is in the same window.
const NEARBY: Duration = Duration::from_millis(15);

/// A trigger has to wait from this long before the operation that it is to see.
const SAME_MOMENT: Duration = Duration::from_micros(500);

/// A crash between two operations waits this long for the next one.
const NEXT_OPERATION_WITHIN: Duration = Duration::from_millis(250);

/// The shortest time for which a node is down.
const DOWNTIME_MIN: Duration = Duration::from_millis(1);

/// The last crash before a failure, as it happened.
struct Crash {
    /// With its nodes, and with the times at which it began and ended.
    episode: Episode,
    /// The stall or the pause that has held the node in the window. The episode then begins when that began.
    holder: Option<FaultId>,
    operation: Option<Trigger>,
}

impl Investigation<'_> {
    /// Ties the crash to an operation, or frees it from one, if the variations then fail reliably. `others` may name that operation.
    pub(super) fn find_moment(&mut self, others: &[Finding]) -> io::Result<()> {
        let Some(crash) = Crash::of(&self.template, &self.run) else { return Ok(()) };
        let Some(untied) = crash.replaced_in(&self.template, &crash.episode) else { return Ok(()) };
        if let Some(run) = self.reliable_failure(&untied)? {
            // A crash right after an acknowledgement also hits a narrower window, and no fix can remove that event.
            if crash.holder.is_some() || self.template.schedule.episodes().iter().any(Episode::waits_for_file)
            {
                self.template = untied;
                self.run = run;
            }
            return Ok(());
        }
        for operation in self.operations_beside(&crash, others)? {
            let Some(run) = self.run_with(&crash, crash.episode.fault, &operation)? else { continue };
            if !self.experiments.has_failed(&run) {
                continue;
            }
            let Some(template) = waiting_throughout(&template_of(&run.case, &run.results, &self.failure))
            else {
                continue;
            };
            if self.reliable_failure(&template)?.is_some() {
                self.template = template;
                self.run = run;
                self.moment = Some(operation.to_string());
                break;
            }
        }
        Ok(())
    }

    /// A failing variation of `template`, if most variations fail.
    fn reliable_failure(&mut self, template: &Case) -> io::Result<Option<Attempt>> {
        let mut sample = Sample::of(template, &mut self.experiments);
        Ok(if is_reliable(&mut sample)? { sample.end().failing } else { None })
    }

    fn operations_beside(&mut self, crash: &Crash, others: &[Finding]) -> io::Result<Vec<Trigger>> {
        if !self.template.test.execution().has_snapshots() {
            return Ok(Vec::from_iter(crash.operation.clone()));
        }
        let mut operations = Vec::from_iter(self.next_operation(crash, Event::FileRename)?);
        let of_others = others.iter().filter(|other| other.reduced).flat_map(|other| other.needs.iter());
        let of_crashes = of_others.filter(|need| need.class() == FaultClass::of(crash.episode.fault));
        operations.extend(of_crashes.filter_map(|need| need.at.as_ref()?.parse().ok()));
        operations.extend(crash.operation.clone().filter(|operation| !operation.detail.is_empty()));
        operations.extend(self.next_operation(crash, Event::FileWrite)?);
        operations.extend(self.next_operation(crash, Event::FileSync)?);
        operations.dedup();
        Ok(operations)
    }

    /// The operation of this kind beside the crash. Only a power loss records what it has interrupted.
    fn next_operation(&mut self, crash: &Crash, event: Event) -> io::Result<Option<Trigger>> {
        let Some(Attempt { results, .. }) = self.run_with(crash, Fault::Power, &Trigger::next(event))? else {
            return Ok(None);
        };
        let record = results.injected().find(|fault| fault.id == crash.episode.id.0);
        Ok(record.and_then(|record| file_operation(&crash.episode, record)))
    }

    /// Repeats the best run with this `fault` at the `operation` beside its crash.
    fn run_with(&mut self, crash: &Crash, fault: Fault, operation: &Trigger) -> io::Result<Option<Attempt>> {
        let Episode { from, until, .. } = crash.episode;
        let wait = match (self.template.test.execution().is_deterministic(), &crash.operation) {
            (false, _) => self.run.case.test.time_limit,
            (true, Some(_)) => NEARBY,
            (true, None) => NEXT_OPERATION_WITHIN,
        };
        let is_one_node = crash.episode.target.nodes().is_some_and(|nodes| nodes.len() == 1);
        // Writes and syncs are frequent, so an earlier one of any file would be taken instead.
        let is_frequent = operation.detail.is_empty() && operation.event != Event::FileRename;
        let episode = Episode {
            fault,
            from: from.saturating_sub(if is_frequent { SAME_MOMENT } else { NEARBY }),
            until: from + wait,
            target: if is_one_node { Target::ThatNode } else { crash.episode.target.clone() },
            triggers: Triggers { on: Some(operation.clone()), lasts: Some(until - from), off: None },
            ..crash.episode.clone()
        };
        crash.replaced_in(&self.run.case, &episode).map_or(Ok(None), |case| self.experiments.run(case))
    }
}

impl Crash {
    fn of(template: &Case, run: &Attempt) -> Option<Self> {
        let episodes = template.schedule.episodes();
        if episodes.len() > FAULTS_MAX || !template.test.execution().has_processes() {
            return None;
        }
        let episode = episodes
            .iter()
            .filter(|episode| episode.fault.is_crash())
            .max_by_key(|crash| crash.waits_for_file())?;
        let record = run.results.injected().find(|fault| fault.id == episode.id.0)?;
        let holder = run.results.injected().find(|other| {
            let holds = other.is_stall() || (other.effects().stops_node() && !other.is_kill());
            holds && other.nodes == record.nodes && (other.begin_ns..=other.end_ns).contains(&record.begin_ns)
        });
        let from = Duration::from_micros(holder.unwrap_or(record).begin_ns / 1_000);
        let downtime = Duration::from_millis(record.end_ns.saturating_sub(record.begin_ns) / 1_000_000)
            .max(DOWNTIME_MIN);
        let target = if episode.target == Target::ThatNode {
            Target::Named(record.nodes.clone())
        } else {
            episode.target.clone()
        };
        Some(Self {
            episode: Episode {
                from,
                until: from + downtime,
                target,
                triggers: Triggers::default(),
                ..episode.clone()
            },
            holder: holder.map(|holder| FaultId(holder.id)),
            operation: file_operation(episode, record),
        })
    }

    /// `case` with `replacement` instead of this crash and its holder.
    fn replaced_in(&self, case: &Case, replacement: &Episode) -> Option<Case> {
        with_each_fault(case, |episode| match episode.id {
            id if id == replacement.id => Some(replacement.clone()),
            id if Some(id) == self.holder => None,
            _ => Some(episode),
        })
    }
}

/// In another run, the operation comes at another time. So a crash that is the only fault waits for it from the middle of the load before.
fn waiting_throughout(template: &Case) -> Option<Case> {
    let is_alone = template.schedule.episodes().len() == 1;
    let waiting = with_each_fault(template, |mut episode| {
        if episode.waits_for_file() {
            episode.from =
                Duration::from_millis(episode.from.as_millis() as u64 / if is_alone { 2 } else { 1 });
            episode.until = Duration::from_secs(
                (episode.until + episode.triggers.lasts.unwrap_or_default()).as_secs() + 1,
            );
        }
        Some(episode)
    })?;
    Some(with_test(&waiting, |test| test.time_limit = test.time_limit.max(waiting.schedule.ends())))
}
