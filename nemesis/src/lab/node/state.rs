//! The state of a node, read from its processes and not derived from what was done to it.

use std::fs::{self, OpenOptions};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use nemesis_policy::NodeState;
use procfs_core::FromRead;
use procfs_core::process::{Stat, Status};

use super::processes;

/// Marks the calls with which the lab itself opens files. It means nothing for a file that is not a terminal.
pub(crate) const OWN_OPEN: i32 = libc::O_NOCTTY;

pub(crate) fn node_state(supervisor: u32) -> NodeState {
    summarise(processes::of(supervisor).into_iter().filter_map(|(_, process)| process_activity(&process)))
}

/// The state of the process group `group` on this machine.
pub fn group_state(group: u32) -> NodeState {
    let is_member = |process: &PathBuf| {
        read_process(process.join("stat")).is_some_and(|stat: Stat| stat.pgrp == group.cast_signed())
    };
    let processes = numbered_entries(Path::new("/proc")).map(|(_, process)| process);
    summarise(processes.filter(is_member).filter_map(|process| process_activity(&process)))
}

/// Whether a process runs; `None` when it is dead, though perhaps not yet reaped.
fn process_activity(process: &Path) -> Option<Activity> {
    let threads = numbered_entries(&process.join("task"));
    let states = threads.filter_map(|(_, thread)| Some(read_process::<Stat>(thread.join("stat"))?.state));
    activity(states, || has_pending_stop(process))
}

fn has_pending_stop(process: &Path) -> bool {
    read_process(process.join("status")).is_some_and(|status: Status| includes_stop(status.shdpnd))
}

const fn includes_stop(signals: u64) -> bool {
    signals & (1 << (libc::SIGSTOP - 1)) != 0
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Activity {
    Runs,
    Stopped,
}

/// Whether a process is stopped: each of its threads is stopped, or is in the kernel and will stop on its way out. For example, a parent
/// that waits for the `exec` of a child that was stopped first is never seen stopped itself.
fn activity(threads: impl Iterator<Item = char>, stop_is_pending: impl FnOnce() -> bool) -> Option<Activity> {
    let mut stopped = false;
    let mut in_kernel = false;
    for thread in threads {
        match thread {
            'Z' | 'X' => {}
            'T' | 't' => stopped = true,
            'D' => in_kernel = true,
            _ => return Some(Activity::Runs),
        }
    }
    match (stopped, in_kernel) {
        (false, false) => None,
        (false, true) if !stop_is_pending() => Some(Activity::Runs),
        (true, _) | (false, true) => Some(Activity::Stopped),
    }
}

/// A node runs as long as any of its processes runs.
fn summarise(processes: impl Iterator<Item = Activity>) -> NodeState {
    let mut node = NodeState::Down;
    for process in processes {
        match process {
            Activity::Runs => return NodeState::Running,
            Activity::Stopped => node = NodeState::Paused,
        }
    }
    node
}

/// Reads a file about a process. A lab without namespaces intercepts the `open` calls of programs, but not this one, which also works when
/// no engine is left to answer.
pub(crate) fn read_process<T: FromRead>(path: impl AsRef<Path>) -> Option<T> {
    T::from_read(OpenOptions::new().read(true).custom_flags(OWN_OPEN).open(path).ok()?).ok()
}

/// The processes or threads in a directory of /proc.
pub(crate) fn numbered_entries(directory: &Path) -> impl Iterator<Item = (u32, PathBuf)> + use<> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    entries.filter_map(|entry| Some((entry.file_name().to_str()?.parse().ok()?, entry.path())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_with_brackets_does_not_hide_the_state_the_parent_or_the_group() {
        let former = rustix::thread::name().unwrap();
        rustix::thread::set_name(c"a) T 1 1 (b)").unwrap();
        let stat: Stat = read_process("/proc/thread-self/stat").unwrap();
        rustix::thread::set_name(&former).unwrap();
        assert_eq!(stat.state, 'R');
        assert_eq!(stat.ppid, nix::unistd::getppid().as_raw());
        assert_eq!(stat.pgrp, nix::unistd::getpgrp().as_raw());
    }

    #[test]
    fn a_process_runs_if_any_of_its_threads_runs() {
        let check = |threads: &str, stop_is_pending: bool, expected| {
            assert_eq!(activity(threads.chars(), || stop_is_pending), expected, "{threads}");
        };
        check("TTST", true, Some(Activity::Runs));
        check("TZT", false, Some(Activity::Stopped));
        check("TD", false, Some(Activity::Stopped));
        check("D", true, Some(Activity::Stopped));
        check("D", false, Some(Activity::Runs));
        check("ZX", true, None);
        check("", true, None);
    }

    #[test]
    fn a_node_runs_if_any_of_its_processes_runs() {
        use Activity::{Runs, Stopped};
        assert_eq!(summarise([Stopped, Runs, Stopped].into_iter()), NodeState::Running);
        assert_eq!(summarise([Stopped, Stopped].into_iter()), NodeState::Paused);
        assert_eq!(summarise([].into_iter()), NodeState::Down);
    }

    #[test]
    fn a_pending_stop_is_read_from_the_mask() {
        assert!(includes_stop(0x4_0000));
        assert!(!includes_stop(0x2_0000));
        assert!(!has_pending_stop(Path::new("/proc/self")));
    }
}
