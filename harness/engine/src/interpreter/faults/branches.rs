//! Takes the branches of a schedule, and lets the world begin further ones.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use nemesis_policy::schedule::{Branch, Continuation, Interruption, Remainder};
use nemesis_policy::{Agenda, Episode, FaultFamily, FaultId, Occurrence, Schedule, Triggers};
use record::fault::{FaultRecord, THREAD_STALL};
use record::text::duration::nanos;
use replication::NodeId;

use super::{FaultContext, Faults};

/// Where a run is among its branches.
#[derive(Debug)]
pub(super) struct Branches {
    /// Those of the schedule that are still to come, the next one last.
    pending: Vec<Branch>,
    /// The faults of the schedule.
    planned: Vec<Episode>,
    /// A run can branch only once at each time.
    last_look: Option<Duration>,
    load_end: LoadEnd,
    /// When the faults end that were active at the last branch.
    ends: BTreeMap<FaultId, Duration>,
    /// Where and when a branch has stalled a thread.
    thread_stall: Option<(NodeId, Duration)>,
}

#[derive(Debug, Clone, Copy)]
enum LoadEnd {
    AtTimeLimit,
    WithNemesis,
    At(Duration),
}

impl Branches {
    pub(super) fn of(schedule: &Schedule) -> Self {
        Self {
            pending: schedule.branches().iter().rev().cloned().collect(),
            planned: schedule.episodes().to_vec(),
            last_look: None,
            load_end: LoadEnd::AtTimeLimit,
            ends: BTreeMap::new(),
            thread_stall: None,
        }
    }

    /// Whether a branch is still to come, or a fault that was active at the last one has not ended.
    pub(super) fn has_work(&self) -> bool {
        !self.pending.is_empty() || !self.ends.is_empty()
    }

    /// After the load, all faults are healed at once. An end that stayed due would keep the time from advancing.
    pub(super) fn forget_ends(&mut self) {
        self.ends.clear();
    }

    pub(super) fn next_due(&self) -> Option<Duration> {
        self.ends.values().min().copied()
    }
}

impl Faults {
    /// Whether a branch has ended the load before its time limit.
    pub(crate) fn is_load_over(&self, now: Duration) -> bool {
        match self.branches.load_end {
            LoadEnd::AtTimeLimit => false,
            LoadEnd::WithNemesis => self.reactive.as_ref().is_none_or(|nemesis| nemesis.next_due().is_none()),
            LoadEnd::At(until) => until <= now,
        }
    }

    /// Branches if that is due. The `occurrences` have not been reacted to yet.
    pub(super) fn branch(
        &mut self,
        occurrences: &[Occurrence],
        context: &mut FaultContext<'_>,
    ) -> io::Result<()> {
        let now = context.world.now();
        let is_wanted = |kind: &str| context.world.wants_branch(kind);
        let offer =
            self.reactive.as_mut().and_then(|reactive| reactive.offer_if(occurrences, now, is_wanted));
        // A window that has just opened needs the events of files.
        if self.reactive.is_some() && !occurrences.is_empty() {
            self.watch(context);
        }
        if self.branches.last_look != Some(now) {
            self.branches.last_look = Some(now);
            if let Some(branch) = context.world.branch(offer.map(|how| Branch::interrupting(now, how)))? {
                self.branches.pending.retain(|later| branch.keeps(later));
                self.branches.pending.push(branch);
            }
            if let Some(branch) = self.branches.pending.pop_if(|branch| branch.at <= now) {
                self.take(branch, context)?;
            }
        }
        let due: Vec<_> = self.branches.ends.extract_if(.., |_, end| *end <= now).collect();
        due.into_iter().try_for_each(|(id, _)| self.end(id, context))
    }

    /// Adds the stall of a thread to the records. This comes after the load, when the nemesis has numbered its own faults.
    pub(super) fn record_thread_stall(&mut self) {
        let Some((node, begin)) = self.branches.thread_stall.take() else { return };
        let begin_ns = nanos(begin);
        let later = self.records.iter().filter(|fault| fault.skipped.is_none() && begin_ns <= fault.begin_ns);
        let crash =
            later.filter(|fault| fault.is_kill() && fault.nodes.contains(&node)).map(|fault| fault.begin_ns);
        let record = FaultRecord {
            // The faults of a schedule and the final kill are numbered from 1.
            id: 0,
            family: FaultFamily::Pause.name().to_owned(),
            fault: THREAD_STALL.to_owned(),
            target: node.to_string(),
            nodes: vec![node],
            begin_ns,
            end_ns: crash.fold(nanos(begin + Interruption::THREAD_STALL), u64::min),
            verified: true,
            resolved: format!("the thread of {node} that was acting"),
            ..FaultRecord::default()
        };
        let position = self.records.iter().position(|fault| begin_ns <= fault.begin_ns);
        self.records.insert(position.unwrap_or(self.records.len()), record);
    }

    fn take(&mut self, branch: Branch, context: &mut FaultContext<'_>) -> io::Result<()> {
        match branch.continuation {
            Continuation::Interrupt(how) => {
                // With other programs than those of the recorded run, there may be no such moment.
                let Some(node) = self.reactive.as_mut().and_then(|reactive| reactive.interrupt(how)) else {
                    return Ok(());
                };
                self.branches.load_end = LoadEnd::WithNemesis;
                if how == Interruption::StallThread {
                    context.world.stall_thread(node, Interruption::THREAD_STALL);
                    self.branches.thread_stall = Some((node, context.world.now()));
                }
            }
            Continuation::WithoutNewFaults(remainder) => self.begin_no_more(&remainder, context),
            Continuation::Delay { link, sent } => context.world.delay_link(link, sent),
            Continuation::NewTiming { seed, until } => {
                context.world.reseed(seed);
                if matches!(self.branches.load_end, LoadEnd::AtTimeLimit) {
                    self.branches.load_end = LoadEnd::At(until);
                }
            }
        }
        Ok(())
    }

    fn begin_no_more(&mut self, remainder: &Remainder, context: &mut FaultContext<'_>) {
        let now = context.world.now();
        context.world.reseed(remainder.seed);
        let end = |id: &FaultId| (*id, remainder.ends.get(id).map_or(now, |end| now.max(*end)));
        self.branches.ends = self.active.keys().map(end).collect();
        self.branches.load_end = LoadEnd::At(remainder.until);

        let mut begun = match self.reactive.take() {
            Some(reactive) => reactive.schedule(now).episodes().to_vec(),
            None => std::mem::take(&mut self.branches.planned),
        };
        begun.retain(|episode| self.records.iter().any(|record| record.id == episode.id.0));
        for episode in &mut begun {
            if let Some(end) = self.branches.ends.get(&episode.id) {
                episode.until = (*end).clamp(episode.from + Duration::from_nanos(1), Episode::UNTIL_MAX);
                episode.triggers = Triggers { on: episode.triggers.on.take(), ..Triggers::default() };
            }
        }
        self.drawn = Schedule::new(begun.clone(), context.world.cluster().roster()).ok();
        self.branches.planned = begun;
        self.agenda = Agenda::new(&Schedule::default());
        self.waiting.clear();
        self.watch(context);
    }
}
