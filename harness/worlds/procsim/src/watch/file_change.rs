//! What a pending system call is about to do to a file.

use std::fs;
use std::ops::Range;
use std::os::unix::ffi::OsStrExt;
use std::path::{Component, Path, PathBuf};

use nix::unistd::Pid;
use syscalls::Sysno;

use super::ValueFinder;
use crate::calls::files::explicit_offset;
use crate::debug::call_details::{buffers, is_write};
use crate::descriptor::Kind;
use crate::host::Step;
use crate::tracee::{Call, Tracee};

/// The value is looked for in so many bytes of a write.
const SEARCHED_BYTES_MAX: u64 = 16 << 20;

/// Paths are absolute.
#[derive(Debug)]
pub(crate) enum FileChange {
    Write {
        path: String,
        bytes: Range<u64>,
        /// Where the value is among them.
        value: Option<Range<u64>>,
        is_synchronous: bool,
    },
    /// Without a path, it covers all files.
    Sync {
        path: Option<String>,
    },
    Truncate {
        path: String,
        length: u64,
    },
    Rename {
        from: String,
        to: String,
    },
    Delete {
        path: String,
    },
}

impl FileChange {
    pub(super) fn of(step: &Step<'_>, call: Call, finder: &dyn ValueFinder) -> Option<Self> {
        let tracee = &step.thread.tracee;
        let tid = tracee.tid();
        let named = |directory: i32, index: usize| path_at(tracee, directory, call.args[index]);
        let truncates = |index: usize| call.int(index) & libc::O_TRUNC != 0;
        Some(match call.kind()? {
            _ if is_write(call) => {
                let process = &step.host.processes[&step.thread.process];
                let known = process.descriptors.get(&call.int(0));
                if !step.is_of_server() || known.is_some_and(|known| !matches!(known.kind, Kind::File)) {
                    return None;
                }
                return write(tracee, call, finder);
            }
            Sysno::fsync | Sysno::fdatasync => Self::Sync { path: Some(path_of(tid, call.int(0))?) },
            Sysno::sync | Sysno::syncfs => Self::Sync { path: None },
            Sysno::ftruncate => Self::Truncate { path: path_of(tid, call.int(0))?, length: call.args[1] },
            Sysno::truncate => Self::Truncate { path: named(libc::AT_FDCWD, 0)?, length: call.args[1] },
            Sysno::creat => Self::Truncate { path: named(libc::AT_FDCWD, 0)?, length: 0 },
            Sysno::open if truncates(1) => Self::Truncate { path: named(libc::AT_FDCWD, 0)?, length: 0 },
            Sysno::openat if truncates(2) => Self::Truncate { path: named(call.int(0), 1)?, length: 0 },
            Sysno::rename => Self::Rename { from: named(libc::AT_FDCWD, 0)?, to: named(libc::AT_FDCWD, 1)? },
            Sysno::renameat | Sysno::renameat2 => {
                Self::Rename { from: named(call.int(0), 1)?, to: named(call.int(2), 3)? }
            }
            Sysno::unlink => Self::Delete { path: named(libc::AT_FDCWD, 0)? },
            Sysno::unlinkat => Self::Delete { path: named(call.int(0), 1)? },
            _ => return None,
        })
    }
}

fn write(tracee: &Tracee, call: Call, finder: &dyn ValueFinder) -> Option<FileChange> {
    let tid = tracee.tid();
    let number = call.int(0);
    let path = path_of(tid, number)?;
    let info = fs::read_to_string(format!("/proc/{tid}/fdinfo/{number}")).ok()?;
    let field = |name: &str| info.lines().find_map(|line| line.strip_prefix(name)).map(str::trim);
    let flags = i32::from_str_radix(field("flags:")?, 8).ok()?;
    let start = if flags & libc::O_APPEND == 0 {
        explicit_offset(call).or_else(|| field("pos:")?.parse().ok())?
    } else {
        fs::metadata(format!("/proc/{tid}/fd/{number}")).ok()?.len()
    };
    let mut data = Vec::new();
    let mut end = start;
    for [address, length] in buffers(tracee, call, libc::UIO_MAXIOV as u64) {
        end = end.saturating_add(length);
        data.extend(tracee.read(address, length.min(SEARCHED_BYTES_MAX - data.len() as u64) as usize).ok()?);
    }
    let in_file = |offset: usize| start.saturating_add(offset as u64);
    let value = finder.find(&path, &data).map(|found| in_file(found.start)..in_file(found.end));
    Some(FileChange::Write { path, bytes: start..end, value, is_synchronous: flags & libc::O_DSYNC != 0 })
}

/// `None` unless the descriptor is of a file.
fn path_of(tid: Pid, number: i32) -> Option<String> {
    let path = fs::read_link(format!("/proc/{tid}/fd/{number}")).ok()?;
    (path.is_absolute() && !path.starts_with("/dev")).then(|| path.to_string_lossy().into_owned())
}

/// The path at `address`, which may be relative to the descriptor `directory`. Symbolic links in it are not followed.
fn path_at(tracee: &Tracee, directory: i32, address: u64) -> Option<String> {
    let name = tracee.read_path(address).ok()?;
    let name = Path::new(std::ffi::OsStr::from_bytes(name.strip_suffix(&[0]).unwrap_or(&name)));
    let base = match directory {
        _ if name.is_absolute() => "root".to_owned(),
        libc::AT_FDCWD => "cwd".to_owned(),
        number => format!("fd/{number}"),
    };
    let mut path: PathBuf = fs::read_link(format!("/proc/{}/{base}", tracee.tid())).ok()?;
    for component in name.components() {
        match component {
            Component::Normal(name) => path.push(name),
            Component::ParentDir => _ = path.pop(),
            Component::RootDir | Component::CurDir | Component::Prefix(_) => {}
        }
    }
    Some(path.to_string_lossy().into_owned())
}
