//! Intercepts the syncs of a sandbox's commands with seccomp.
//!
//! FUSE does not receive `sync` and `syncfs`, so they are forwarded to the disk. And the kernel writes a shared mapping back only when it is
//! asked to, while a real one may do so at any time. So before each sync of a recorded command, all its mappings are written back: then a
//! store to a mapping can survive although an earlier write does not.

use std::path::Path;
use std::{fs, io};

use calls::filter::{self, NUMBER, call, hold, load, only_if, pass};
use calls::{Call, Interceptor, Listener};
use disks::{CallForwarder, FileId, Mounted};

use super::DATA_PATH;

/// The syncs that FUSE receives.
const FILE_SYNCS: [libc::c_long; 3] = [libc::SYS_fsync, libc::SYS_fdatasync, libc::SYS_msync];

/// Makes the syncs of the calling thread and its descendants wait for the listener, and these `other_calls` too.
pub(super) fn intercept(other_calls: &[libc::c_long]) -> io::Result<Listener> {
    let forwarded = CallForwarder::open(Path::new(DATA_PATH))?.filter();
    let numbers = Vec::from_iter(FILE_SYNCS.iter().chain(other_calls).copied().flat_map(call));
    filter::install([forwarded, vec![load(NUMBER)], only_if(&numbers, hold()), pass()].concat()).map(Listener)
}

/// Answers a sync of a command that uses `disk`.
pub(super) fn answer(listener: &Listener, call: Call, disk: &Mounted) -> io::Result<()> {
    if disk.is_recording() {
        // It fails if the thread has been killed meanwhile.
        let maps = fs::read(format!("/proc/{}/maps", call.thread)).unwrap_or_default();
        disk.write_back(shared_mappings(&String::from_utf8_lossy(&maps)));
    }
    let is_forwarded = !FILE_SYNCS.contains(&call.number.into())
        && CallForwarder::open(Path::new(DATA_PATH))?.intercept(listener, call);
    if !is_forwarded {
        listener.pass(call);
    }
    Ok(())
}

/// The files of the disk that have a writable shared mapping in the text of `/proc/PID/maps`.
fn shared_mappings(maps: &str) -> Vec<FileId> {
    let file = |line: &str| match line.split_whitespace().collect::<Vec<_>>()[..] {
        [_, "rw-s", _, _, inode, path, ..] if Path::new(path).starts_with(DATA_PATH) => {
            inode.parse().ok().map(FileId)
        }
        _ => None,
    };
    let mut files: Vec<FileId> = maps.lines().filter_map(file).collect();
    files.sort();
    files.dedup();
    files
}
