//! Instances of inotify that watch the host's own files.
//!
//! Events can be neither peeked nor queued. A few that say that a file was modified are read, and caused again on both sides.

use std::collections::BTreeMap;
use std::io;
use std::os::fd::{AsRawFd, OwnedFd};
use std::path::PathBuf;

use rustix::fs::inotify::{WatchFlags, add_watch, remove_watch};
use rustix::fs::{
    AtFlags, CWD, MemfdFlags, Timespec, Timestamps, UTIME_NOW, UTIME_OMIT, futimens, memfd_create, utimensat,
};
use rustix::io::{ioctl_fionread, read};

use super::descriptions::Description;
use super::mounts::View;
use super::{Failure, number, refuse};
use crate::descriptor::Inode;
use crate::host::Host;
use crate::sys::snapshot::set_next_watch;

/// Copying a file would cause these.
const OF_READERS: WatchFlags = WatchFlags::ACCESS.union(WatchFlags::OPEN).union(WatchFlags::CLOSE_NOWRITE);

/// These always come with a name.
const WITH_NAME: WatchFlags = WatchFlags::CREATE.union(WatchFlags::DELETE).union(WatchFlags::MOVE);

/// Two events without a name, or one with a name. In a longer queue, one with a name could follow one that has been read.
const UNREAD_BYTES_MAX: u64 = 32;
const UNREAD: &str = "an instance of inotify with unread events";

/// The kernel's own numbers of devices have so many bits for the minor number.
const MINOR_BITS: u64 = 20;

#[derive(Debug)]
struct Watch {
    number: i32,
    inode: Inode,
    flags: WatchFlags,
}

/// Before any file is read. `count` is the number of instances that the host has.
pub(super) fn check(description: &Description, host: &Host, count: usize) -> Result<(), Failure> {
    let unread = ioctl_fionread(&description.original)?;
    let is_plain =
        WatchFlags::MODIFY.union(WITH_NAME).contains(WatchFlags::from_bits_retain(host.watched_events));
    if unread != 0 && !(is_plain && count == 1 && unread <= UNREAD_BYTES_MAX) {
        return refuse(UNREAD);
    }
    if watches(description)?.iter().any(|watch| watch.flags.intersects(OF_READERS)) {
        return refuse("an instance of inotify that reports reads");
    }
    Ok(())
}

/// After all files are finished. No instance of epoll may watch the original.
pub(super) fn copy_watches(description: &Description, view: &View) -> Result<(), Failure> {
    let Description { original, .. } = description;
    let copy = description.copied();
    let mut original_paths = BTreeMap::new();
    let mut copied_paths = BTreeMap::new();
    for Watch { number, inode, flags } in watches(description)? {
        let Some([original_path, path]) = view.paths_of(inode) else {
            return refuse("an instance of inotify that watches a removed file, or one of the machine");
        };
        set_next_watch(copy, number)?;
        add_watch(copy, &path, flags | WatchFlags::DONT_FOLLOW)?;
        original_paths.insert(number, original_path);
        copied_paths.insert(number, path);
    }
    let mut events = Vec::new();
    while ioctl_fionread(original)? != 0 {
        let mut event = [[0; 4]; 4];
        // An event with a name does not fit, and stays.
        if read(original, event.as_flattened_mut()).is_err() {
            return refuse(UNREAD);
        }
        events.push([event[0], event[1]].map(i32::from_ne_bytes));
    }
    let restore = || {
        let unused = memfd_create("watched", MemfdFlags::CLOEXEC)?;
        let next = add_watch(original, path_of(&unused), WatchFlags::MODIFY)?;
        remove_watch(original, next)?;
        read(original, &mut [0; size_of::<libc::inotify_event>()])?;
        cause(&events, original, &original_paths, next).map(|()| next)
    };
    Ok(cause(&events, copy, &copied_paths, restore().map_err(Failure::Broken)?)?)
}

/// Causes `events`, each given by its watch and its mask. `paths` are those of the watches that remain, and `next` is the next number.
fn cause(
    events: &[[i32; 2]],
    inotify: &OwnedFd,
    paths: &BTreeMap<i32, PathBuf>,
    next: i32,
) -> io::Result<()> {
    let time = |tv_nsec| Timespec { tv_sec: 0, tv_nsec };
    let modification = Timestamps { last_access: time(UTIME_OMIT), last_modification: time(UTIME_NOW) };
    let stand_in = memfd_create("watched", MemfdFlags::CLOEXEC)?;
    for &[watch, mask] in events {
        if let Some(path) = paths.get(&watch) {
            utimensat(CWD, path, &modification, AtFlags::SYMLINK_NOFOLLOW)?;
            continue;
        }
        set_next_watch(inotify, watch)?;
        add_watch(inotify, path_of(&stand_in), WatchFlags::MODIFY)?;
        if mask as u32 == libc::IN_IGNORED {
            remove_watch(inotify, watch)?;
        } else {
            futimens(&stand_in, &modification)?;
        }
    }
    if ioctl_fionread(inotify)? as usize != events.len() * size_of::<libc::inotify_event>() {
        return Err(io::Error::other("inotify has not reported the same events again"));
    }
    set_next_watch(inotify, next)
}

fn path_of(file: &OwnedFd) -> String {
    format!("/proc/self/fd/{}", file.as_raw_fd())
}

fn watches(description: &Description) -> io::Result<Vec<Watch>> {
    let watch = |line: &str| {
        let field =
            |name| number(line.split(' ').find_map(|word| word.strip_prefix(name)).unwrap_or_default(), 16);
        let device = field("sdev:")?;
        let device = libc::makedev((device >> MINOR_BITS) as u32, (device % (1 << MINOR_BITS)) as u32);
        Ok(Watch {
            number: field("wd:")? as i32,
            inode: Inode { device, number: field("ino:")? },
            flags: WatchFlags::from_bits_retain(field("mask:")? as u32),
        })
    };
    description.info.lines().filter(|line| line.starts_with("inotify ")).map(watch).collect()
}
