//! Finds the moments of a simulated run at which a branch should interrupt a node.
//!
//! A *window* is the time in which a node restarts and catches up, or changes its role. Each write, sync, rename and send in it is a moment, and
//! so is the first sync or rename of any other kind of file, such as a snapshot. A moment is offered only if none like it was before.
//! A window also opens when one of the `values` changes, an assertion is reached, or a task of the operator begins, for the first time in the run.
//! The time before the first fault is a window too, in which only the first write and sync of each kind of file count.
//! In a branch, a moment is *rare* if the run has shown nothing like it before the branch, not even in a restart.
//!
//! | when | the moments are |
//! |---|---|
//! | from a restart, candidacy or election until one failover time after the node is ready, and for that long after the operator's first task of each kind | just before its first three writes, syncs and renames of each kind of file, and just after its first three sends to other nodes |
//! | for 200 ms after one of its `values` first changes, or an assertion first passes | the same, without the sends |
//! | at other times | each kind of rename, each kind of sync that the nemesis notices, and during a fault the first write to each kind of file that nodes rarely wrote before the first fault |

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use replication::NodeId;
use serde::{Deserialize, Serialize};

use super::files::pattern;
use super::recording::StartCondition;
use crate::runbook::Task;
use crate::trigger::{Event, Occurrence, Spot, Trigger};

/// A window is searched up to this repetition of an operation on one kind of file. The first often writes only a header.
const REPETITIONS_MAX: u32 = 3;

/// A kind of file is usual if a node has written it so often before the first fault.
const USUAL_WRITES_MIN: u32 = 3;

/// Further kinds of operations in one window are not counted.
const KINDS_MAX: usize = 64;

/// Further kinds of operations in one run are not remembered.
const FILE_OPERATIONS_MAX: usize = 1_024;

/// The length of the window of a new state.
const NEW_STATE_LENGTH: Duration = Duration::from_millis(200);

/// Which moments of a run are offered.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Focus {
    /// The run lets a node catch up while others are down, so that a quorum depends on it. Only such windows count.
    BareQuorum,
    /// All, from a time on that the turn of the run chooses.
    #[serde(rename = "any-moment")]
    Any,
}

#[derive(Debug, Default)]
pub(super) struct Windows {
    open: BTreeMap<NodeId, Window>,
    /// These may overlap the others, whose limits would hide their moments.
    of_new_states: BTreeMap<NodeId, Window>,
    offered: BTreeSet<Likeness>,
    /// The names of the values that have changed, and of the assertions that were reached.
    changed: BTreeSet<String>,
    /// The patterns of the files that nodes write all the time, such as their logs.
    usual_files: BTreeSet<String>,
    seen: Seen,
}

/// What a run has shown up to some time.
#[derive(Debug, Clone, Default)]
pub(super) struct Seen {
    has_restart: bool,
    /// By the name of the event and the pattern of its file.
    file_operations: BTreeSet<(&'static str, String)>,
    /// The number of the latest [`Activity::InNewState`].
    states: usize,
}

#[derive(Debug)]
struct Window {
    activity: Activity,
    opened: Duration,
    closes: Duration,
    /// How often each event has happened in it, by its name and the pattern of its file.
    counts: BTreeMap<(&'static str, String), u32>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Activity {
    Restarting,
    ChangingRole,
    /// It is in a state in which no node has been before. They are numbered.
    InNewState(usize),
    /// It performs a task of the operator, of a kind that no node has performed before. The checksum of its name is the same in all runs.
    InTask(u32),
    Serving,
    /// It serves, and no fault has begun yet.
    Undisturbed,
}

/// An event at which a node can be interrupted.
#[derive(Debug, Clone)]
pub(super) struct Moment {
    pub(super) node: NodeId,
    pub(super) activity: Activity,
    trigger: Trigger,
    /// When the count of the trigger has begun.
    since: Duration,
}

/// What makes two moments alike.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Likeness {
    activity: Activity,
    others_down: usize,
    event: &'static str,
    file: String,
    repetition: u32,
}

impl Moment {
    pub(super) fn is_sync_of_recovery(&self) -> bool {
        self.trigger.event == Event::FileSync && self.activity == Activity::Restarting
    }

    pub(super) fn is_in(&self, task: Task) -> bool {
        self.activity == Activity::InTask(checksum(&task.to_string()))
    }

    /// Whether a task is about to put its result in place. An interruption there leaves the most behind.
    pub(super) fn is_rename_of_task(&self) -> bool {
        self.trigger.event == Event::FileRename && matches!(self.activity, Activity::InTask(_))
    }

    /// Whether a node is about to write a file that it leaves alone while it only serves, such as its list of peers. Such a write is
    /// often in place, and not synced.
    pub(super) fn is_unusual_write(&self) -> bool {
        self.trigger.event == Event::FileWrite && self.activity == Activity::Serving
    }

    pub(super) const fn event(&self) -> Event {
        self.trigger.event
    }

    /// Whether its window has had the same event before. The first write to a file is often only a header, so the second is no repetition.
    pub(super) fn is_repetition(&self) -> bool {
        let distinct = if self.trigger.event == Event::FileWrite { 2 } else { 1 };
        distinct < self.trigger.count
    }

    pub(super) fn likeness(&self, others_down: usize) -> Likeness {
        let Trigger { count, event, detail, .. } = &self.trigger;
        Likeness {
            activity: self.activity,
            others_down,
            event: event.into(),
            file: detail.clone(),
            repetition: *count,
        }
    }

    /// Whether a branch has reached this moment only through its interruption, before which the run had `seen` that much.
    pub(super) fn is_rare_after(&self, seen: &Seen) -> bool {
        let Trigger { event, detail, .. } = &self.trigger;
        let is_new_state = matches!(self.activity, Activity::InNewState(number) if seen.states < number);
        // Before its first restart, a run has not shown what an ordinary recovery does.
        let is_new_operation =
            seen.has_restart && !seen.file_operations.contains(&(event.into(), detail.clone()));
        event.is_of_file() && (is_new_state || is_new_operation)
    }

    /// How a schedule names it. A send is named by its time alone, because a real run could not wait for one.
    pub(super) fn start_condition(&self) -> Option<StartCondition> {
        let Self { node, trigger, since, .. } = self;
        trigger.event.is_of_file().then(|| StartCondition {
            trigger: trigger.clone(),
            since: *since,
            node: Some(*node),
        })
    }
}

impl Windows {
    /// The events that are observed while a window is open.
    pub(super) const EVENTS: [Event; 4] =
        [Event::FileWrite, Event::FileSync, Event::FileRename, Event::AfterSend];

    pub(super) fn is_any_open(&self, now: Duration) -> bool {
        self.open.values().chain(self.of_new_states.values()).any(|window| now < window.closes)
    }

    /// The window stays open until the node is ready, and for a while after that.
    pub(super) fn note_restart(&mut self, node: NodeId, now: Duration, timeout: Duration) {
        self.seen.has_restart = true;
        self.open.insert(node, Window::new(Activity::Restarting, now, now + timeout));
    }

    pub(super) fn note_start_of_load(&mut self, nodes: &[NodeId], first_fault: Duration) {
        let window = |node: &NodeId| (*node, Window::new(Activity::Undisturbed, Duration::ZERO, first_fault));
        self.open.extend(nodes.iter().map(window));
    }

    /// The moment that an event is, if any. A window lasts for `length` after the event that opens it, or after its node became ready.
    pub(super) fn note(
        &mut self,
        occurrence: &Occurrence,
        now: Duration,
        length: Duration,
    ) -> Option<Moment> {
        let &Occurrence { event, ref detail, node } = occurrence;
        let node = node?;
        self.open.retain(|_, window| now < window.closes);
        self.of_new_states.retain(|_, window| now < window.closes);
        match event {
            Event::NewPrimary | Event::ViewChange => {
                self.open
                    .entry(node)
                    .or_insert_with(|| Window::new(Activity::ChangingRole, now, now + length));
                return None;
            }
            Event::Change => {
                let is_first = self.add_change(detail);
                if is_first {
                    let activity = Activity::InNewState(self.changed.len());
                    let window = Window::new(activity, now, now + NEW_STATE_LENGTH);
                    self.of_new_states.entry(node).or_insert(window);
                }
                return None;
            }
            Event::Task => {
                let is_first = self.add_change(&format!("task {detail}"));
                if is_first {
                    let activity = Activity::InTask(checksum(detail));
                    self.of_new_states.insert(node, Window::new(activity, now, now + length));
                }
                return None;
            }
            Event::Ready => {
                self.open.entry(node).and_modify(|window| window.closes = now + length);
                return None;
            }
            Event::FileWrite | Event::FileSync | Event::FileRename | Event::AfterSend => {}
            _ => return None,
        }
        self.note_operation(node, event, pattern(detail), now)
    }

    fn note_operation(&mut self, node: NodeId, event: Event, file: String, now: Duration) -> Option<Moment> {
        if self.seen.file_operations.len() < FILE_OPERATIONS_MAX {
            self.seen.file_operations.insert((event.into(), file.clone()));
        }
        let in_new_state =
            self.of_new_states.get_mut(&node).and_then(|window| window.note(node, event, &file));
        if let Some(window) = self.open.get_mut(&node) {
            let in_window = window.note(node, event, &file);
            if window.activity == Activity::Undisturbed && USUAL_WRITES_MIN <= window.writes_to(&file) {
                self.usual_files.insert(file);
            }
            let is_in_task = in_new_state.as_ref().is_some_and(Moment::is_rename_of_task);
            return if is_in_task { in_new_state } else { in_window.or(in_new_state) };
        }
        let is_unusual_write = event == Event::FileWrite && !self.usual_files.contains(&file);
        if in_new_state.is_none()
            && (is_unusual_write || matches!(event, Event::FileSync | Event::FileRename))
        {
            let trigger = Trigger { count: 1, event, detail: file, spot: Spot::At(node) };
            return Some(Moment { node, activity: Activity::Serving, trigger, since: now });
        }
        in_new_state
    }

    /// Returns whether it is the first change with this `name`.
    fn add_change(&mut self, name: &str) -> bool {
        let is_first = self.changed.len() < KINDS_MAX && self.changed.insert(name.to_owned());
        self.seen.states = self.changed.len();
        is_first
    }

    /// Whether the `moment` falls into a task by chance: its file is one that nodes write while they only serve.
    pub(super) fn is_beside_task(&self, moment: &Moment) -> bool {
        matches!(moment.activity, Activity::InTask(_))
            && !moment.is_rename_of_task()
            && self.usual_files.contains(&moment.trigger.detail)
    }

    pub(super) const fn seen(&self) -> &Seen {
        &self.seen
    }

    pub(super) fn offered_count(&self) -> u64 {
        self.offered.len() as u64
    }

    /// Whether no moment like this one has been offered. It counts as offered afterwards.
    pub(super) fn offer(&mut self, moment: &Moment, others_down: usize) -> bool {
        self.offered.insert(moment.likeness(others_down))
    }
}

impl Window {
    const fn new(activity: Activity, opened: Duration, closes: Duration) -> Self {
        Self { activity, opened, closes, counts: BTreeMap::new() }
    }

    fn writes_to(&self, file: &str) -> u32 {
        self.counts.get(&(Event::FileWrite.into(), file.to_owned())).copied().unwrap_or(0)
    }

    /// Counts an event of its `node`. `None` if it is beyond the limits.
    fn note(&mut self, node: NodeId, event: Event, file: &str) -> Option<Moment> {
        let kind = (event.into(), file.to_owned());
        if KINDS_MAX <= self.counts.len() && !self.counts.contains_key(&kind) {
            return None;
        }
        let count = self.counts.entry(kind).or_default();
        *count = count.saturating_add(1);
        let repetitions_max = match (self.activity, event) {
            (Activity::Undisturbed | Activity::InNewState(_), Event::AfterSend) => 0,
            (Activity::Undisturbed, _) => 1,
            _ => REPETITIONS_MAX,
        };
        if repetitions_max < *count {
            return None;
        }
        let trigger = Trigger { count: *count, event, detail: file.to_owned(), spot: Spot::At(node) };
        Some(Moment { node, activity: self.activity, trigger, since: self.opened })
    }
}

fn checksum(name: &str) -> u32 {
    name.bytes().fold(0, |sum, byte| sum.wrapping_mul(31).wrapping_add(byte.into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    /// The triggers of the moments that are offered if n1 restarts at 1 s, and has these events at these seconds.
    fn offered(events: &[(u32, Event, &str)]) -> Vec<String> {
        let node = NodeId::replica(1);
        let mut windows = Windows::default();
        windows.note_restart(node, SECOND, 10 * SECOND);
        let mut offered = Vec::new();
        for &(second, event, detail) in events {
            let occurrence = Occurrence { event, detail: detail.to_owned(), node: Some(node) };
            let Some(moment) = windows.note(&occurrence, second * SECOND, 2 * SECOND) else { continue };
            let is_new = windows.offer(&moment, 0);
            if is_new {
                offered.push(moment.trigger.to_string());
            }
        }
        offered
    }

    #[test]
    fn the_first_writes_of_each_kind_of_file_in_a_window_are_offered() {
        let writes = ["log.1", "epoch", "log.1", "log.2", "log.2"].map(|name| (2, Event::FileWrite, name));
        assert_eq!(
            offered(&writes),
            [
                "file-write log.* at n1",
                "file-write epoch at n1",
                "2 file-write log.* at n1",
                "3 file-write log.* at n1"
            ]
        );
    }

    #[test]
    fn the_first_sends_in_a_window_are_offered() {
        let sends = [2, 2, 3, 3, 20].map(|second| (second, Event::AfterSend, ""));
        assert_eq!(offered(&sends), ["after-send at n1", "2 after-send at n1", "3 after-send at n1"]);
    }

    #[test]
    fn only_the_first_change_of_a_value_opens_a_window() {
        let write = |second| (second, Event::FileWrite, "db");
        let change = |second, name| [(second, Event::Change, name), write(second), write(second)];
        let events = [change(20, "epoch"), change(21, "epoch"), change(22, "compactions")].concat();
        let in_windows = offered(&events).into_iter().filter(|trigger| trigger == "2 file-write db at n1");
        assert_eq!(in_windows.count(), 2);
    }

    #[test]
    fn a_new_state_is_searched_although_another_window_is_open() {
        let write = (2, Event::FileWrite, "db");
        let events = [write, write, write, write, (2, Event::Change, "compactions"), write];
        assert_eq!(offered(&events)[2..], ["3 file-write db at n1", "file-write db at n1"]);
    }

    #[test]
    fn the_moments_of_a_task_are_alike_whatever_tasks_came_before() {
        let likeness_after = |tasks: &[&str]| {
            let mut windows = Windows::default();
            let mut note = |event, detail: &str| {
                let node = Some(NodeId::replica(1));
                windows.note(&Occurrence { event, detail: detail.to_owned(), node }, SECOND, SECOND)
            };
            tasks.iter().for_each(|task| drop(note(Event::Task, task)));
            note(Event::FileRename, "db").unwrap().likeness(0)
        };
        assert_eq!(likeness_after(&["defragment"]), likeness_after(&["compact", "defragment"]));
        assert_ne!(likeness_after(&["defragment"]), likeness_after(&["compact"]));
    }

    #[test]
    fn a_moment_is_rare_if_the_run_has_had_a_restart_but_no_such_operation() {
        let node = NodeId::replica(1);
        let write = |windows: &mut Windows, file: &str| {
            let occurrence =
                Occurrence { event: Event::FileWrite, detail: file.to_owned(), node: Some(node) };
            windows.note(&occurrence, SECOND, SECOND).unwrap()
        };
        let mut windows = Windows::default();
        let before_restart = windows.seen().clone();
        windows.note_restart(node, SECOND, SECOND);
        write(&mut windows, "log.1");
        let before_branch = windows.seen().clone();
        assert!(!write(&mut windows, "log.2").is_rare_after(&before_branch));
        assert!(write(&mut windows, "repaired").is_rare_after(&before_branch));
        assert!(!write(&mut windows, "repaired").is_rare_after(&before_restart));
    }

    #[test]
    fn after_a_window_only_a_new_kind_of_sync_or_rename_is_offered() {
        let events = [
            (2, Event::Ready, ""),
            (5, Event::FileSync, "wal"),
            (6, Event::FileSync, "wal"),
            (7, Event::FileRename, "7.snap"),
        ];
        assert_eq!(offered(&events), ["file-sync wal at n1", "file-rename *.snap at n1"]);
    }

    #[test]
    fn outside_a_window_only_a_write_to_an_unusual_file_is_a_moment() {
        let node = NodeId::replica(1);
        let mut windows = Windows::default();
        windows.note_start_of_load(&[node], SECOND);
        let mut write = |now, file: &str| {
            let occurrence =
                Occurrence { event: Event::FileWrite, detail: file.to_owned(), node: Some(node) };
            windows.note(&occurrence, now, SECOND)
        };
        for file in ["log.1", "peers", "log.1", "log.1"] {
            write(Duration::ZERO, file);
        }
        assert!(write(2 * SECOND, "log.2").is_none());
        assert!(write(2 * SECOND, "peers").unwrap().is_unusual_write());
    }
}
