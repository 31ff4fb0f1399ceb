//! The processes of a node.
//!
//! With a PID namespace, they are all processes in it, and one signal reaches them all. Otherwise they are the descendants of the
//! supervisor, which is their subreaper; signals are repeated until no new process is found.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use nix::sys::signal::{self, Signal};
use nix::unistd::Pid;
use procfs_core::process::Stat;

use super::state::{numbered_entries, read_process};
use crate::lab::sandbox::isolation::{Isolation, is_first_process};
use crate::lab::sandbox::reaper::reap_all;

/// For process 1: every other process of its namespace.
const ALL_OTHERS: Pid = Pid::from_raw(-1);

/// A process, with its directory of `/proc`.
pub(crate) type Process = (u32, PathBuf);

/// The processes of the node with this supervisor, without the supervisor, as the engine sees them.
pub(crate) fn of(supervisor: u32) -> Vec<Process> {
    match Isolation::of_engine() {
        Some(Isolation::Shared(_)) => below(supervisor),
        // The supervisor's own /proc lists exactly the processes of the node.
        _ => without_first(Path::new(&format!("/proc/{supervisor}/root/proc"))),
    }
}

/// The same for the calling process, which is a supervisor.
pub(crate) fn others() -> Vec<Process> {
    if is_first_process() { without_first(Path::new("/proc")) } else { below(std::process::id()) }
}

/// Sends a signal to all of them.
pub(crate) fn send(signal: Signal) {
    if is_first_process() {
        // This fails only when there is no other process.
        let _ = signal::kill(ALL_OTHERS, signal);
        return;
    }
    let mut reached = BTreeSet::new();
    loop {
        let fresh: Vec<u32> =
            others().into_iter().map(|(pid, _)| pid).filter(|pid| reached.insert(*pid)).collect();
        if fresh.is_empty() {
            return;
        }
        // A process that has ended meanwhile needs no signal.
        for pid in fresh {
            let _ = signal::kill(Pid::from_raw(pid.cast_signed()), signal);
        }
    }
}

/// Kills all of them, and returns when none is left.
pub(crate) fn kill() {
    while !others().is_empty() {
        send(Signal::SIGKILL);
        reap_all().for_each(drop);
    }
}

fn without_first(directory: &Path) -> Vec<Process> {
    numbered_entries(directory).filter(|(pid, _)| *pid != 1).collect()
}

/// The descendants of `ancestor`.
fn below(ancestor: u32) -> Vec<Process> {
    let all = numbered_entries(Path::new("/proc"));
    let mut others: Vec<(Process, u32)> = all
        .filter_map(|(pid, directory)| parent_of(&directory).map(|parent| ((pid, directory), parent)))
        .collect();
    let mut ancestors = BTreeSet::from([ancestor]);
    let mut found = Vec::new();
    loop {
        let children: Vec<Process> =
            others.extract_if(.., |(_, parent)| ancestors.contains(parent)).map(|(child, _)| child).collect();
        if children.is_empty() {
            return found;
        }
        ancestors.extend(children.iter().map(|(pid, _)| *pid));
        found.extend(children);
    }
}

/// The parent of the process with this directory of `/proc`.
pub(crate) fn parent_of(process: &Path) -> Option<u32> {
    read_process(process.join("stat")).map(|stat: Stat| stat.ppid.cast_unsigned())
}

#[cfg(test)]
mod tests {
    use std::process::{Command, Stdio};

    use super::below;

    #[test]
    fn the_child_of_a_child_is_found() {
        let mut shell = Command::new("sh");
        let shell = shell.args(["-c", "sleep 60 & echo $!; wait"]).stdout(Stdio::piped());
        let mut shell = shell.spawn().unwrap();
        let mut line = String::new();
        let mut output = std::io::BufReader::new(shell.stdout.take().unwrap());
        std::io::BufRead::read_line(&mut output, &mut line).unwrap();
        let sleeper: u32 = line.trim().parse().unwrap();
        let found: Vec<u32> = below(std::process::id()).into_iter().map(|(pid, _)| pid).collect();
        assert!(found.contains(&shell.id()) && found.contains(&sleeper), "{found:?}");
        nix::sys::signal::kill(
            nix::unistd::Pid::from_raw(sleeper.cast_signed()),
            nix::sys::signal::Signal::SIGKILL,
        )
        .unwrap();
        shell.wait().unwrap();
    }
}
