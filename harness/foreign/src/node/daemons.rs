//! Finds the background processes that a server has left: those that process 1 of the node has adopted.

use std::fs;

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
    Stat::from_file(format!("/proc/{pid}/stat")).is_ok_and(|stat| stat.state != 'Z' && stat.ppid == 1)
}
