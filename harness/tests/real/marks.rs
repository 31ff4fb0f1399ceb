//! Finds the processes of one run by a mark in their environment, so that it does not matter which parents they have.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};

use rustix::process::Pid;

/// The variable that carries the mark.
pub(crate) const MARK: &str = "TRIBUNAL_TEST_MARK";

/// The mark of one run: all its processes have it, and no others.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Mark(pub(crate) String);

/// A process of this machine.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Process {
    pub(crate) pid: i32,
    /// Start time, in hundredths of a second since the machine was started.
    started: u64,
    pub(crate) arguments: Vec<String>,
}

impl Mark {
    pub(crate) fn fresh() -> Self {
        static MARKS: AtomicU64 = AtomicU64::new(0);
        Self(format!("{}-{}", std::process::id(), MARKS.fetch_add(1, Ordering::Relaxed)))
    }

    /// All processes with this mark that are not zombies.
    pub(crate) fn processes(&self) -> Vec<Process> {
        processes().filter(|process| process.variable(MARK).as_ref() == Some(&self.0)).collect()
    }

    /// The processes with this mark whose first argument is `role`.
    pub(crate) fn all(&self, role: &str) -> Vec<Pid> {
        let is = |process: &Process| process.arguments.get(1).is_some_and(|argument| argument == role);
        self.processes().into_iter().filter(is).filter_map(|process| Pid::from_raw(process.pid)).collect()
    }

    /// The first of them.
    pub(crate) fn process(&self, role: &str) -> Option<Pid> {
        self.all(role).first().copied()
    }
}

impl Process {
    /// The value of a variable of its environment.
    pub(crate) fn variable(&self, name: &str) -> Option<String> {
        let value = |variable: &String| Some(variable.strip_prefix(name)?.strip_prefix('=')?.to_owned());
        words(self.pid, "environ")?.iter().find_map(value)
    }
}

pub(crate) fn processes() -> impl Iterator<Item = Process> {
    let entries = fs::read_dir("/proc").expect("/proc is mounted").flatten();
    let pids = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    pids.filter_map(|pid| Some(Process { pid, started: start_of(pid)?, arguments: words(pid, "cmdline")? }))
}

/// The namespaces of these processes that are not ours, as `net:[4026532000]`.
pub(crate) fn foreign_namespaces(marked: &[Process]) -> BTreeSet<PathBuf> {
    let ours = namespaces_of(std::process::id().cast_signed());
    marked.iter().flat_map(|process| namespaces_of(process.pid)).filter(|name| !ours.contains(name)).collect()
}

/// The processes in these namespaces, with their start times.
///
/// The kernel reuses the numbers of ended namespaces. So a process that was not in one of them at first does not belong to the run.
pub(crate) fn holders(namespaces: &BTreeSet<PathBuf>) -> BTreeSet<Process> {
    // A zombie has no arguments.
    let alive = processes().filter(|process| !process.arguments.is_empty());
    alive.filter(|process| !namespaces_of(process.pid).is_disjoint(namespaces)).collect()
}

/// The mounts and network devices that this process sees.
pub(crate) fn surroundings() -> String {
    let devices = fs::read_dir("/sys/class/net").into_iter().flatten().flatten();
    let devices: BTreeSet<_> = devices.map(|entry| entry.file_name()).collect();
    let mounts = fs::read_to_string("/proc/self/mountinfo").expect("/proc is mounted");
    format!("{devices:?}\n{mounts}")
}

/// The words in a `file` of a process.
fn words(pid: i32, file: &str) -> Option<Vec<String>> {
    let bytes = fs::read(format!("/proc/{pid}/{file}")).ok()?;
    Some(String::from_utf8_lossy(&bytes).split_terminator('\0').map(str::to_owned).collect())
}

fn namespaces_of(pid: i32) -> BTreeSet<PathBuf> {
    let entries = fs::read_dir(format!("/proc/{pid}/ns")).into_iter().flatten().flatten();
    entries.filter_map(|entry| fs::read_link(entry.path()).ok()).collect()
}

fn start_of(pid: i32) -> Option<u64> {
    const START_AFTER_NAME: usize = 19;
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    stat.rsplit_once(") ")?.1.split(' ').nth(START_AFTER_NAME)?.parse().ok()
}
