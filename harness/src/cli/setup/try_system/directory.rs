//! The directory of `tribunal try`, which successive invocations reuse.

use std::fs::{File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};

use jiff::Timestamp;
use record::store::file_list::FileList;
use record::store::layout::{Role, TRY_MARK};
use record::text::quoting::path;
use report::terminal::print;

use crate::cli::CliError;

/// Creates `directory`, and keeps other tries out of it while the returned file is open.
pub(super) fn lock(directory: &Path) -> Result<File, CliError> {
    record::store::files::create_in_store(directory)?;
    let lock = fs_err::File::open(directory)?.into_file();
    match lock.try_lock() {
        Err(TryLockError::WouldBlock) => Err(CliError::arguments(format!(
            "another `tribunal try` is using {}; wait for it, or choose another --directory",
            path(directory)
        ))),
        // Some network file systems cannot lock a directory.
        Ok(()) | Err(TryLockError::Error(_)) => Ok(lock),
    }
}

/// Removes what an earlier try has written into `directory`. Returns its absolute path.
pub(super) fn prepare(directory: &Path) -> Result<PathBuf, CliError> {
    let mark = directory.join(TRY_MARK);
    if mark.symlink_metadata().is_ok_and(|found| found.is_file()) {
        clear(directory)?;
        let checked = refuse_any(directory, |name| Role::of(name).is_some());
        if checked.is_err() {
            // What is left is the user's, also for the next try.
            FileList::default().write(directory)?;
        }
        checked?;
    } else {
        refuse_any(directory, |_| true)?;
    }
    record::store::files::write(&mark, "The next `tribunal try` removes what written.json lists.\n")?;
    Ok(fs_err::canonicalize(directory)?)
}

fn clear(directory: &Path) -> io::Result<()> {
    if let Some(written) = FileList::read(directory)? {
        written.remove_all(directory);
        return Ok(());
    }
    // A try that was killed, or is of an earlier version, has left no list. What may hold files of the user is only moved.
    let aside = directory.join(format!("earlier-{}", Timestamp::now().as_millisecond()));
    for name in names(directory)?.into_iter().filter(|name| Role::of(name).is_some()) {
        fs_err::create_dir_all(&aside)?;
        fs_err::rename(directory.join(&name), aside.join(&name))?;
    }
    if aside.exists() {
        print(&format!("the files of an earlier `tribunal try` are now in {}\n", path(&aside)))?;
    }
    Ok(())
}

/// Refuses `directory` if it has an entry that `is_in_the_way`.
fn refuse_any(directory: &Path, is_in_the_way: impl Fn(&Path) -> bool) -> Result<(), CliError> {
    match names(directory)?.iter().find(|name| is_in_the_way(name)) {
        None => Ok(()),
        Some(name) => Err(CliError::arguments(format!(
            "{} has files that are not from `tribunal try` ({}); move them, or choose another --directory",
            path(directory),
            path(name)
        ))),
    }
}

fn names(directory: &Path) -> io::Result<Vec<PathBuf>> {
    fs_err::read_dir(directory)?.map(|entry| Ok(entry?.file_name().into())).collect()
}
