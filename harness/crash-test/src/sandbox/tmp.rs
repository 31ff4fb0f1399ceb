//! Shows the machine's `/tmp` in an isolated view: the check may be installed there.
//!
//! An overlay lets the check write anywhere in it. But an overlay hides the mounts below its lower directory, and a user namespace may not
//! hide any, so it is then refused. Whatever no overlay shows is bind-mounted, read-only.

use std::ffi::OsString;
use std::io;
use std::os::unix::ffi::OsStringExt;
use std::path::{Path, PathBuf};

use nix::mount::{MsFlags, mount};

/// The layers of `/tmp`: the directory of the machine, the changes, and the working directory of overlayfs.
pub(super) const TMP_LOWER: &str = "/run/tribunal/tmp-lower";
const TMP_UPPER: &str = "/run/tmp-upper";
const TMP_WORK: &str = "/run/tmp-work";

/// The most entries of `/tmp` that are bind-mounted. A namespace can have 100,000 mounts.
const ENTRIES_MAX: usize = 10_000;

/// Makes what is in [`TMP_LOWER`], which is read-only, appear in `/tmp`.
pub(super) fn show() -> io::Result<()> {
    fs_err::create_dir(TMP_UPPER)?;
    fs_err::create_dir(TMP_WORK)?;
    let layers = format!("lowerdir={TMP_LOWER},upperdir={TMP_UPPER},workdir={TMP_WORK},userxattr");
    let overlay = mount(Some("overlay"), "/tmp", Some("overlay"), MsFlags::MS_NOSUID, Some(layers.as_str()));
    let sources = match overlay {
        Ok(()) => mounts_below_lower(&fs_err::read("/proc/self/mountinfo")?),
        Err(_) => fs_err::read_dir(TMP_LOWER)?
            .take(ENTRIES_MAX)
            .map(|entry| Ok(entry?.path()))
            .collect::<io::Result<_>>()?,
    };
    for source in sources {
        let name = source.strip_prefix(TMP_LOWER).expect("all sources are in it");
        // Other programs add and remove these files at any time, and those of other users may be unreadable.
        let _ = bind(&source, &Path::new("/tmp").join(name));
    }
    Ok(())
}

fn bind(source: &Path, target: &Path) -> io::Result<()> {
    let kind = source.symlink_metadata()?.file_type();
    if kind.is_symlink() {
        return std::os::unix::fs::symlink(source.read_link()?, target);
    }
    if kind.is_dir() {
        std::fs::create_dir_all(target)?;
    } else if !kind.is_file() {
        // A socket or a FIFO would connect the check to a process of the machine.
        return Ok(());
    } else if !target.exists() {
        std::fs::write(target, "")?;
    }
    let nothing = None::<&str>;
    Ok(mount(Some(source), target, nothing, MsFlags::MS_BIND | MsFlags::MS_REC, nothing)?)
}

/// The outermost mount points below [`TMP_LOWER`] in the text of `/proc/PID/mountinfo`.
fn mounts_below_lower(mountinfo: &[u8]) -> Vec<PathBuf> {
    let points =
        mountinfo.split(|byte| *byte == b'\n').filter_map(|line| line.split(|byte| *byte == b' ').nth(4));
    let mut below: Vec<PathBuf> = points
        .map(unescape)
        .filter(|point| point.parent().is_some_and(|parent| parent.starts_with(TMP_LOWER)))
        .collect();
    below.sort();
    below.dedup_by(|inner, outer| inner.starts_with(outer));
    below
}

/// The kernel writes white space and backslashes as three octal digits after a backslash.
fn unescape(field: &[u8]) -> PathBuf {
    let mut parts = field.split(|byte| *byte == b'\\');
    let mut path = parts.next().unwrap_or_default().to_vec();
    for part in parts {
        let (digits, rest) = part.split_at(part.len().min(3));
        path.extend(u8::from_str_radix(&String::from_utf8_lossy(digits), 8));
        path.extend(rest);
    }
    OsString::from_vec(path).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_outermost_mounts_below_the_lower_directory_are_listed() {
        let mountinfo = ["", "/a\\040b", "/a\\040b/c", "-other/d"]
            .map(|point| format!("7 1 0:9 / {TMP_LOWER}{point} rw - tmpfs none rw\n"))
            .concat();
        assert_eq!(mounts_below_lower(mountinfo.as_bytes()), [Path::new(TMP_LOWER).join("a b")]);
    }
}
