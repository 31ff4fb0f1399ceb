//! Notes which files of the machine a command opens.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs::{self, File};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use calls::Call;

#[cfg(target_arch = "x86_64")]
pub(super) const CALLS: &[libc::c_long] = &[libc::SYS_openat, libc::SYS_openat2, libc::SYS_open];
#[cfg(not(target_arch = "x86_64"))]
pub(super) const CALLS: &[libc::c_long] = &[libc::SYS_openat, libc::SYS_openat2];

/// The kernel's own files, and the directory under test.
const IGNORED: [&str; 4] = ["/proc", "/sys", "/dev", "/run"];

const PATHS_MAX: usize = 100_000;

/// The absolute paths that were opened, or that a command has tried to open.
#[derive(Debug, Default)]
pub(super) struct Opens(pub(super) BTreeSet<PathBuf>);

impl Opens {
    /// Notes one of the [`CALLS`], unless its thread has been killed meanwhile.
    pub(super) fn note(&mut self, call: Call) {
        let is_of_machine = |path: &PathBuf| !IGNORED.iter().any(|ignored| path.starts_with(ignored));
        if self.0.len() < PATHS_MAX {
            self.0.extend(path_of(call).filter(is_of_machine));
        }
    }
}

fn path_of(Call { thread, number, args, .. }: Call) -> Option<PathBuf> {
    let has_directory = [libc::SYS_openat, libc::SYS_openat2].contains(&number.into());
    let (directory, address) =
        if has_directory { (args[0] as i32, args[1]) } else { (libc::AT_FDCWD, args[0]) };
    let mut bytes = [0; libc::PATH_MAX as usize];
    let length = File::open(format!("/proc/{thread}/mem")).ok()?.read_at(&mut bytes, address).ok()?;
    let path = Path::new(OsStr::from_bytes(bytes[..length].split(|byte| *byte == 0).next()?));
    if path.is_absolute() {
        return Some(path.to_owned());
    }
    let link = if directory == libc::AT_FDCWD { "cwd".to_owned() } else { format!("fd/{directory}") };
    Some(fs::read_link(format!("/proc/{thread}/{link}")).ok()?.join(path))
}
