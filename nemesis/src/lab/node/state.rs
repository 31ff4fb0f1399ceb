//! The state of a node, read from its processes and not derived from what was done to it.

use std::fs::{self, OpenOptions};
use std::io::{self, Read};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use nemesis_policy::NodeState;

use super::processes;

/// Marks the calls with which the lab itself opens files. It means nothing for a file that is not a terminal.
pub(crate) const OWN_OPEN: i32 = libc::O_NOCTTY;

pub(crate) fn node_state(supervisor: u32) -> NodeState {
    summarise(processes::of(supervisor).into_iter().filter_map(|(_, process)| process_activity(&process)))
}

/// The state of the process group `group` on this machine.
pub fn group_state(group: u32) -> NodeState {
    let is_member = |process: &PathBuf| {
        read_process(process.join("stat")).is_ok_and(|stat| parse_group(&stat) == Some(group))
    };
    let processes = numbered_entries(Path::new("/proc")).map(|(_, process)| process);
    summarise(processes.filter(is_member).filter_map(|process| process_activity(&process)))
}

/// Whether a process runs; `None` when it is dead, though perhaps not yet reaped.
fn process_activity(process: &Path) -> Option<Activity> {
    let threads = numbered_entries(&process.join("task"));
    let state = |(_, thread): (u32, PathBuf)| parse_state(&read_process(thread.join("stat")).ok()?);
    let stop_is_pending = || {
        let status = read_process(process.join("status")).unwrap_or_default();
        has_pending_stop(&status)
    };
    activity(threads.filter_map(state), stop_is_pending)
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
pub(crate) fn read_process(path: impl AsRef<Path>) -> io::Result<String> {
    let mut text = String::new();
    OpenOptions::new().read(true).custom_flags(OWN_OPEN).open(path)?.read_to_string(&mut text)?;
    Ok(text)
}

/// The processes or threads in a directory of /proc.
pub(crate) fn numbered_entries(directory: &Path) -> impl Iterator<Item = (u32, PathBuf)> + use<> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    entries.filter_map(|entry| Some((entry.file_name().to_str()?.parse().ok()?, entry.path())))
}

/// The state letter of /proc/pid/stat. The program's name before it may contain any character, even brackets.
fn parse_state(stat: &str) -> Option<char> {
    stat.rsplit_once(')')?.1.trim_start().chars().next()
}

/// The process group in /proc/pid/stat.
fn parse_group(stat: &str) -> Option<u32> {
    stat.rsplit_once(')')?.1.split_whitespace().nth(2)?.parse().ok()
}

/// Whether a SIGSTOP is pending for the process with this /proc/pid/status.
fn has_pending_stop(status: &str) -> bool {
    let pending = status.lines().find_map(|line| line.strip_prefix("ShdPnd:"));
    let signals = pending.and_then(|set| u64::from_str_radix(set.trim(), 16).ok());
    signals.is_some_and(|signals| signals & (1 << (libc::SIGSTOP - 1)) != 0)
}

#[cfg(test)]
mod tests {
    use super::{Activity, NodeState, activity, has_pending_stop, parse_group, parse_state, summarise};

    #[test]
    fn a_name_with_brackets_does_not_hide_the_state() {
        assert_eq!(parse_state("7 (a) R (b)) T 1 9 7"), Some('T'));
        assert_eq!(parse_group("7 (a) R (b)) T 1 9 7"), Some(9));
        assert_eq!(parse_state("7"), None);
        assert_eq!(parse_state("7 (x)"), None);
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
        assert!(has_pending_stop("Name:\tx\nShdPnd:\t0000000000040000\n"));
        assert!(!has_pending_stop("Name:\tx\nShdPnd:\t0000000000020000\n"));
        assert!(!has_pending_stop(""));
    }
}
