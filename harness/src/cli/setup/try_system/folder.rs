//! The directory of `tribunal try`, which successive invocations reuse.

use std::fs::{File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};

use jiff::Timestamp;
use record::store::file_list::FileList;
use record::store::layout::Role;
use record::text::quoting::path;
use report::terminal::print;

use crate::cli::CliError;

/// A file that shows that a directory is from `tribunal try`.
const MARK: &str = "tribunal-try.txt";

/// Creates `folder`, and keeps other tries out of it while the returned file is open.
///
/// # Errors
/// When another try is using it.
pub(super) fn lock(folder: &Path) -> Result<File, CliError> {
    fs_err::create_dir_all(folder)?;
    let lock = fs_err::File::open(folder)?.into_file();
    match lock.try_lock() {
        Err(TryLockError::WouldBlock) => Err(CliError::arguments(format!(
            "another `tribunal try` is using {}; wait for it, or choose another --directory",
            path(folder)
        ))),
        // Some network file systems cannot lock a directory.
        Ok(()) | Err(TryLockError::Error(_)) => Ok(lock),
    }
}

/// Removes what an earlier try has written into `folder`. Returns its absolute path.
///
/// # Errors
/// When it is not from a try and not empty, or files of the user are where a try writes.
pub(super) fn prepare(folder: &Path) -> Result<PathBuf, CliError> {
    let mark = folder.join(MARK);
    if mark.symlink_metadata().is_ok_and(|found| found.is_file()) {
        clear(folder)?;
        let checked = refuse_any(folder, |name| Role::of(name).is_some());
        if checked.is_err() {
            // What is left is the user's, also for the next try.
            FileList::default().write(folder)?;
        }
        checked?;
    } else {
        refuse_any(folder, |_| true)?;
    }
    record::store::files::write(&mark, "The next `tribunal try` removes what written.json lists.\n")?;
    Ok(fs_err::canonicalize(folder)?)
}

fn clear(folder: &Path) -> io::Result<()> {
    if let Some(written) = FileList::read(folder)? {
        written.remove_all(folder);
        return Ok(());
    }
    // A try that was killed, or is of an earlier version, has left no list. What may hold files of the user is only moved.
    let aside = folder.join(format!("earlier-{}", Timestamp::now().as_millisecond()));
    for name in names(folder)?.into_iter().filter(|name| Role::of(name).is_some()) {
        fs_err::create_dir_all(&aside)?;
        fs_err::rename(folder.join(&name), aside.join(&name))?;
    }
    if aside.exists() {
        print(&format!("the files of an earlier `tribunal try` are now in {}\n", path(&aside)))?;
    }
    Ok(())
}

/// Refuses `folder` if it has an entry that `is_in_the_way`.
fn refuse_any(folder: &Path, is_in_the_way: impl Fn(&Path) -> bool) -> Result<(), CliError> {
    match names(folder)?.iter().find(|name| is_in_the_way(name)) {
        None => Ok(()),
        Some(name) => Err(CliError::arguments(format!(
            "{} has files that are not from `tribunal try` ({}); move them, or choose another --directory",
            path(folder),
            path(name)
        ))),
    }
}

fn names(folder: &Path) -> io::Result<Vec<PathBuf>> {
    fs_err::read_dir(folder)?.map(|entry| Ok(entry?.file_name().into())).collect()
}
