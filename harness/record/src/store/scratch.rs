//! A store within a store, for the runs that a command only tries.
//!
//! Its command holds the lock of a file in it. If that lock is free, the command was killed, and the next one removes what it has left.

use std::fs::File;
use std::io;
use std::path::Path;

use jiff::Timestamp;

use super::tidy::{directories, remove_store};
use super::{Store, files, layout};

pub(super) const LOCK_FILE: &str = "scratch.lock";

/// A store that is removed with all its runs when this is dropped.
#[derive(Debug)]
pub struct Scratch {
    pub store: Store,
    _lock: File,
}

impl Scratch {
    /// Makes one for `command` in the store at `root`.
    pub fn create(root: &Path, command: &str) -> io::Result<Self> {
        files::create_in_store(root)?;
        remove_abandoned(root)?;
        let name = format!("{command}-{}-{}", Timestamp::now().as_millisecond(), std::process::id());
        let store = Store::at(root.join(name));
        // This fails if it exists, so everything in it is from this command.
        fs_err::create_dir(store.root())?;
        // It is locked before it has its name, so nobody takes it for abandoned.
        let unnamed = store.root().join("new.lock");
        let lock = File::create_new(&unnamed)?;
        // Without locks, nobody else can get this one either.
        drop(lock.lock());
        fs_err::rename(unnamed, store.root().join(LOCK_FILE))?;
        Ok(Self { store, _lock: lock })
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        // The result of the command counts, also if something stays.
        drop(remove(&self.store));
    }
}

/// Removes those in the store at `root` whose commands were killed.
pub(super) fn remove_abandoned(root: &Path) -> io::Result<()> {
    for directory in directories(root)? {
        let Ok(lock) = File::options().write(true).open(directory.join(LOCK_FILE)) else { continue };
        if lock.try_lock().is_ok() {
            // Another command may be doing the same.
            drop(remove(&Store::at(directory)));
        }
    }
    Ok(())
}

fn remove(store: &Store) -> io::Result<()> {
    for kind in directories(store.root())? {
        // A run that has not ended has not listed its files.
        directories(&kind)?.iter().try_for_each(|run| layout::list(run))?;
    }
    fs_err::remove_file(store.root().join(LOCK_FILE))?;
    remove_store(store)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_store_of_a_command_that_was_killed_is_removed() {
        let root = tempfile::tempdir().unwrap();
        let live = Scratch::create(root.path(), "shrink").unwrap();
        let killed = Store::at(root.path().join("explain-1-2"));
        let run = killed.create("kv-append", 1, Timestamp::UNIX_EPOCH).unwrap();
        fs_err::write(run.journal(), "").unwrap();
        fs_err::write(killed.root().join(LOCK_FILE), "").unwrap();
        drop(Scratch::create(root.path(), "explain").unwrap());
        assert_eq!(directories(root.path()).unwrap(), [live.store.root()]);
    }
}
