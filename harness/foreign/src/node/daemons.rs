//! Finds the background processes that a server has left: those that the parent of the supervisor has adopted.
//!
//! That parent is process 1 of the node, or the subreaper that gives the node its own clock.

use std::fs;
use std::os::unix::process::parent_id;

use procfs_core::FromRead;
use procfs_core::process::Stat;

#[derive(Debug, Default)]
pub(super) struct Daemons {
    /// The one that was found last. While it lives, no other process is looked at.
    known: Option<u32>,
}

impl Daemons {
    pub(super) fn any_is_running(&mut self) -> bool {
        self.known = self.known.filter(|pid| is_adopted(*pid)).or_else(find);
        self.known.is_some()
    }
}

fn find() -> Option<u32> {
    let me = std::process::id();
    let pids =
        fs::read_dir("/proc").ok()?.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse::<u32>().ok());
    pids.filter(|pid| *pid != me && *pid != 1).find(|pid| is_adopted(*pid))
}

fn is_adopted(pid: u32) -> bool {
    let parent = parent_id().max(1).cast_signed();
    Stat::from_file(format!("/proc/{pid}/stat")).is_ok_and(|stat| stat.state != 'Z' && stat.ppid == parent)
}
