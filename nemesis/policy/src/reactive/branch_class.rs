//! How much a branch is likely to show, before it has run. A search uses that to share its time among the kinds of branches.

use strum::{Display, EnumString};

use super::windows::{Activity, Moment, Windows};
use crate::schedule::Interruption;
use crate::trigger::Event;

/// The first word of the kind of a branch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Display, EnumString)]
#[strum(serialize_all = "kebab-case")]
pub enum BranchClass {
    /// It probably leaves the same files as a branch of another kind: it comes after a send, at a repeated operation, or at
    /// a write to the log during a task, or it is a kill between a write and its sync.
    Minor,
    Ordinary,
    /// It interrupts a task of the operator at one of the task's own files.
    Task,
    /// It tears a write that is rare and not synced. Each repetition leaves another state, and few of those do harm.
    Tear,
}

impl BranchClass {
    /// The class of a `kind` that [`super::Reactive::offer_if`] has named.
    pub fn of_kind(kind: &str) -> Self {
        kind.split(' ').next().and_then(|word| word.parse().ok()).unwrap_or(Self::Ordinary)
    }

    pub(super) fn at(moment: &Moment, interruption: Interruption, windows: &Windows) -> Self {
        let is_kill_at_sync = interruption == Interruption::Kill && moment.event() == Event::FileSync;
        if interruption == Interruption::Power && moment.is_unusual_write() {
            Self::Tear
        } else if moment.is_repetition()
            || !moment.event().is_of_file()
            || windows.is_beside_task(moment)
            || is_kill_at_sync
        {
            Self::Minor
        } else if matches!(moment.activity, Activity::InTask(_)) {
            Self::Task
        } else {
            Self::Ordinary
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use replication::NodeId;

    use super::*;
    use crate::trigger::Occurrence;

    use BranchClass::{Minor, Ordinary, Task, Tear};
    use Event::{AfterSend, FileRename, FileSync, FileWrite};
    use Interruption::{Kill, Power};

    const SECOND: Duration = Duration::from_secs(1);

    /// The classes of the moments among `events`, at a node that has written its log before the first fault.
    fn classes(interruption: Interruption, events: &[(Event, &str)]) -> Vec<BranchClass> {
        let node = NodeId::replica(1);
        let occurrence =
            |event, detail: &str| Occurrence { event, detail: detail.to_owned(), node: Some(node) };
        let mut windows = Windows::default();
        windows.note_start_of_load(&[node], SECOND);
        for _ in 0..5 {
            windows.note(&occurrence(FileWrite, "log"), Duration::ZERO, SECOND);
        }
        let mut classes = Vec::new();
        for &(event, detail) in events {
            let moment = windows.note(&occurrence(event, detail), 2 * SECOND, SECOND);
            classes.extend(moment.map(|moment| BranchClass::at(&moment, interruption, &windows)));
        }
        classes
    }

    #[test]
    fn a_moment_is_minor_if_another_one_leaves_the_same_files() {
        let write = (FileWrite, "log");
        let election = [(Event::ViewChange, ""), (AfterSend, ""), write, write, write, (FileSync, "log")];
        assert_eq!(classes(Kill, &election), [Minor, Ordinary, Ordinary, Minor, Minor]);
        assert_eq!(classes(Power, &election), [Minor, Ordinary, Ordinary, Minor, Ordinary]);
    }

    #[test]
    fn the_files_of_a_task_come_before_the_log() {
        let task = [(Event::Task, "compact"), (FileWrite, "log"), (FileWrite, "draft"), (FileRename, "log")];
        assert_eq!(classes(Kill, &task), [Minor, Task, Task]);
    }

    #[test]
    fn only_a_power_loss_tears_an_unusual_write() {
        let write = [(FileWrite, "peers")];
        assert_eq!([classes(Power, &write), classes(Kill, &write)], [[Tear], [Ordinary]]);
    }
}
