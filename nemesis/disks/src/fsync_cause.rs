//! Finds out which system call is behind an fsync request.
//!
//! The kernel sends the same request, without a range, for `fsync`, for `msync`, and after a write with `O_DSYNC`. The calling thread is
//! blocked meanwhile, so `/proc` shows its system call (see `proc_pid_syscall(5)`). In doubt the whole file is synced, which loses nothing.
#![expect(clippy::disallowed_methods, reason = "nothing signals that the calling thread has gone to sleep")]

use std::ops::Range;
use std::time::Duration;
use std::{fs, thread};

use crate::volume::FileId;

/// A thread that has sent a request may not be asleep yet. It is looked at this often, with this interval.
const ATTEMPTS_MAX: u32 = 200;
const ATTEMPT_INTERVAL: Duration = Duration::from_micros(50);

/// Why the kernel asks for an fsync.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum FsyncCause {
    /// `fsync`, `fdatasync`, or an unknown call.
    WholeFile,
    /// A synchronous write, which has been synced already.
    Write,
    /// `msync` of this range of the file.
    Msync(Range<u64>),
}

impl FsyncCause {
    /// Must not run in the thread that serves the disk: reading a memory map can wait for a page fault.
    pub(crate) fn of(thread: u32, file: FileId) -> Self {
        Self::find(thread, file).unwrap_or(Self::WholeFile)
    }

    fn find(thread: u32, file: FileId) -> Option<Self> {
        let call = current_call(thread)?;
        let mut words = call.split_whitespace();
        let number: libc::c_long = words.next()?.parse().ok()?;
        let first = hexadecimal(words.next()?)?;
        let second = hexadecimal(words.next()?)?;
        match number {
            libc::SYS_write
            | libc::SYS_pwrite64
            | libc::SYS_writev
            | libc::SYS_pwritev
            | libc::SYS_pwritev2 => {
                let info = fs::read_to_string(format!("/proc/{thread}/fdinfo/{first}")).ok()?;
                let inode: u64 =
                    info.lines().find_map(|line| line.strip_prefix("ino:")?.trim().parse().ok())?;
                (inode == file.0).then_some(Self::Write)
            }
            libc::SYS_msync => {
                let maps = fs::read(format!("/proc/{thread}/maps")).ok()?;
                let addresses = first..first.checked_add(second)?;
                mapped_range(&String::from_utf8_lossy(&maps), file, &addresses).map(Self::Msync)
            }
            _ => None,
        }
    }
}

fn current_call(thread: u32) -> Option<String> {
    for _ in 0..ATTEMPTS_MAX {
        let call = fs::read_to_string(format!("/proc/{thread}/syscall")).ok()?;
        if !call.starts_with("running") {
            return Some(call);
        }
        thread::sleep(ATTEMPT_INTERVAL);
    }
    None
}

/// The smallest range of a file that covers all of it that is mapped at these addresses.
fn mapped_range(maps: &str, file: FileId, addresses: &Range<u64>) -> Option<Range<u64>> {
    let part = |line: &str| {
        let fields: Vec<&str> = line.split_whitespace().take(5).collect();
        let [mapping, _, offset, _, inode] = fields.as_slice() else { return None };
        let (start, end) = mapping.split_once('-')?;
        let start = hexadecimal(start)?;
        let synced = addresses.start.max(start)..addresses.end.min(hexadecimal(end)?);
        if inode.parse() != Ok(file.0) || synced.is_empty() {
            return None;
        }
        let offset = hexadecimal(offset)?;
        Some(offset.checked_add(synced.start - start)?..offset.checked_add(synced.end - start)?)
    };
    maps.lines().filter_map(part).reduce(|one, other| one.start.min(other.start)..one.end.max(other.end))
}

fn hexadecimal(word: &str) -> Option<u64> {
    u64::from_str_radix(word.trim_start_matches("0x"), 16).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_translated_to_a_range_of_the_file() {
        let maps = "1000-3000 rw-s 00004000 00:2a 7 /data/a file\n3000-4000 r--s 00006000 00:2a 7 /data/a file\n\
                    4000-5000 rw-s 00000000 00:2a 8 /data/other\n";
        assert_eq!(mapped_range(maps, FileId(7), &(0x2000..0x5000)), Some(0x5000..0x7000));
        assert_eq!(mapped_range(maps, FileId(8), &(0x2000..0x4000)), None);
    }
}
