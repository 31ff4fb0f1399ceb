//! Power losses in the middle of a change to a file.
//!
//! A program spends little time in its dangerous moments, such as a checkpoint, so a loss at a random time rarely hits one. The nemesis
//! therefore notes which files are synced and renamed, and tries every kind of moment, however rare it is.

use std::time::Duration;

use replication::NodeId;

use super::script::{Injected, Script};
use crate::action::{Action, Plan};
use crate::disk::Loss;
use crate::fault::Fault;
use crate::target::Target;
use crate::trigger::{Event, Occurrence, Trigger};

/// Further kinds of moments are not noted.
const MOMENTS_MAX: usize = 64;

/// A longer name, or one with other characters, could not be written in a trigger.
const NAME_BYTES_MAX: usize = 100;

/// The longest wait for a moment.
const MOMENT_TIMEOUT: Duration = Duration::from_secs(2);

/// A moment that was awaited in vain counts as tried this many times.
const MISS_TRIES: u32 = 3;

/// A try of the most frequent moment counts this many times, because other scenarios hit it too.
const FREQUENT_TRIES: u32 = 3;

/// Number of seeds among which a torn loss is sought.
pub(super) const SEEDS_MAX: usize = 32;

/// The kinds of moments that the nodes have shown.
#[derive(Debug, Default)]
pub(super) struct FileMoments(Vec<FileMoment>);

/// An operation on the files whose names match a pattern.
#[derive(Debug)]
struct FileMoment {
    trigger: Trigger,
    seen: u64,
    tries: u32,
}

impl FileMoments {
    /// The events that show moments. At a sync, all writes before it are at risk.
    pub(super) const EVENTS: [Event; 2] = [Event::FileSync, Event::FileRename];

    pub(super) fn note(&mut self, Occurrence { event, detail, .. }: &Occurrence) {
        if !Self::EVENTS.contains(event) {
            return;
        }
        let trigger = Trigger { detail: pattern(detail), ..Trigger::next(*event) };
        let has_room = self.0.len() < MOMENTS_MAX;
        match self.0.iter_mut().find(|moment| moment.trigger == trigger) {
            Some(moment) => moment.seen += 1,
            None if has_room => self.0.push(FileMoment { trigger, seen: 1, tries: 0 }),
            None => {}
        }
    }

    /// The moment that was tried least often, and of those the rarest.
    fn next(&self) -> Option<Trigger> {
        let seen_max = self.0.iter().map(|moment| moment.seen).max()?;
        let tries =
            |moment: &FileMoment| moment.tries * if moment.seen == seen_max { FREQUENT_TRIES } else { 1 };
        self.0.iter().min_by_key(|moment| (tries(moment), moment.seen)).map(|moment| moment.trigger.clone())
    }

    fn add_tries(&mut self, trigger: &Trigger, tries: u32) {
        if let Some(moment) = self.0.iter_mut().find(|moment| moment.trigger == *trigger) {
            moment.tries += tries;
        }
    }
}

/// A few times in a row, a node loses power when it is about to sync or rename a file, and restarts at once.
pub(super) async fn interrupted_changes(script: &Script) -> Option<()> {
    for _ in 0..script.number(2..=4) {
        let has_hit = await_moment(script).await;
        let target = if has_hit && !script.one_in(3) { Target::ThatNode } else { Target::All };
        tear(script, target).await?;
        let recovery = script.config().recovery;
        script.until(recovery, |observed| observed.starting.is_empty()).await.then_some(())?;
        script.writes_within(1, recovery).await;
    }
    Some(())
}

/// The `restarted` nodes lose power again as soon as they are ready. Programs repair and rewrite files when they start, often without
/// the care that they take with their logs.
pub(super) async fn interrupted_recovery(script: &Script, restarted: &[NodeId]) -> Option<()> {
    restarted.first()?;
    script.until(script.config().recovery, |observed| observed.starting.is_empty()).await;
    tear(script, script.target(restarted)).await
}

/// One node is taken out, and the others lose power when they have noticed that. Programs rewrite their lists of peers then, often in
/// place and without a sync.
pub(super) async fn interrupted_reaction(script: &Script) -> Option<()> {
    let absent = [script.pick(&script.replicas())?];
    script.remove(&absent).await.first()?;
    script.new_primary(&absent, script.failovers(1.5..=3.0)).await;
    tear(script, script.target(&script.replicas_except(&absent))).await
}

/// A power loss that some of the unsynced data survives. The nodes restart at once.
async fn tear(script: &Script, target: Target) -> Option<()> {
    let loss = begin_torn_loss(script, target).await?;
    script.end([loss]).await;
    Some(())
}

pub(super) async fn begin_torn_loss(script: &Script, target: Target) -> Option<Injected> {
    let is_torn = |Plan { action, .. }| matches!(action, Action::LosePower { loss: Loss::Torn { .. }, .. });
    let mut seeds = (0..SEEDS_MAX).map(|_| script.seed());
    let seed = seeds.find(|seed| script.plan(Fault::Power, &target, *seed).is_some_and(is_torn))?;
    script.begin_with_seed(Fault::Power, target, seed).await
}

/// Waits for the next moment to try. Returns whether it has come.
async fn await_moment(script: &Script) -> bool {
    let known = script.file_moments().next();
    let moment = known.unwrap_or_else(|| Trigger::next(Event::FileWrite));
    // A commit or a checkpoint often syncs one file several times.
    let count = if script.one_in(2) { 1 } else { script.number(2..=3) };
    let window = script.window();
    let timeout = MOMENT_TIMEOUT.min((window.end - window.start) / 4);
    let has_come =
        script.noting_files(script.event(Trigger { count, ..moment.clone() }, timeout)).await.is_some();
    script.file_moments().add_tries(&moment, if has_come { 1 } else { MISS_TRIES });
    has_come
}

/// A pattern for `name` and its successors: `000012.log` gives `*.log`.
pub(crate) fn pattern(name: &str) -> String {
    if NAME_BYTES_MAX < name.len() {
        return "*".to_owned();
    }
    let mut pattern = String::new();
    for word in name.split_inclusive(['.', '-', '_']) {
        let stem = word.trim_end_matches(['.', '-', '_']);
        let is_constant = stem.chars().all(|char| char.is_ascii_alphabetic());
        pattern += if is_constant { stem } else { "*" };
        pattern += &word[stem.len()..];
    }
    pattern
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_that_differ_only_in_a_number_are_one_kind() {
        let names = ["000012.log", "MANIFEST-000004", "0000-00a1.wal", "kv.db", "a b.tmp"];
        assert_eq!(names.map(pattern), ["*.log", "MANIFEST-*", "*-*.wal", "kv.db", "*.tmp"]);
    }

    #[test]
    fn a_rare_moment_is_tried_first_and_more_often_than_the_most_frequent_one() {
        let mut moments = FileMoments::default();
        for name in ["wal", "wal", "db", "wal"] {
            moments.note(&Occurrence { event: Event::FileSync, detail: name.to_owned(), node: None });
        }
        let mut take = || {
            let next = moments.next().unwrap();
            moments.add_tries(&next, 1);
            next.detail
        };
        assert_eq!([(); 6].map(|()| take()), ["db", "wal", "db", "db", "db", "wal"]);
    }
}
