//! Erases what the programs of a node have stored, so that it joins the group as a new machine would.
//!
//! What its volumes had before its first start stays, because that is configuration.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use crate::node::Node;

/// The file in a node's home with the names that its directories had at first.
const INITIAL: &str = "initial-files.json";

/// The directories in which a node keeps data, each with the names that it had at first.
pub(in crate::node) struct Data(BTreeMap<PathBuf, BTreeSet<String>>);

impl Data {
    /// The first call must come before any program of `node` has run.
    pub(in crate::node) fn of(node: &Node<'_>) -> io::Result<Self> {
        let path = node.records.join(INITIAL);
        if let Ok(initial) = fs::read(&path) {
            return Ok(Self(serde_json::from_slice(&initial)?));
        }
        let mut initial = BTreeMap::new();
        for directory in node.launcher.data_directories()? {
            let names = names_in(&directory)?.into_iter().map(|name| name.to_string_lossy().into_owned());
            initial.insert(directory, names.collect());
        }
        // A kill must not leave half a file.
        let partial = path.with_extension("partial");
        fs::write(&partial, serde_json::to_vec(&initial)?)?;
        fs::rename(partial, path)?;
        Ok(Self(initial))
    }

    pub(in crate::node) fn erase(&self) -> io::Result<()> {
        for (directory, initial) in &self.0 {
            for name in names_in(directory)?.iter().filter(|name| !initial.contains(&*name.to_string_lossy()))
            {
                let path = directory.join(name);
                if path.symlink_metadata()?.is_dir() {
                    fs::remove_dir_all(path)?
                } else {
                    fs::remove_file(path)?
                }
            }
        }
        Ok(())
    }

    /// Makes everything in them durable.
    pub(super) fn sync(&self) -> io::Result<()> {
        self.0.keys().try_for_each(|directory| sync_tree(directory))
    }
}

fn names_in(directory: &Path) -> io::Result<BTreeSet<OsString>> {
    fs::read_dir(directory)?.map(|entry| Ok(entry?.file_name())).collect()
}

fn sync_tree(path: &Path) -> io::Result<()> {
    let found = path.symlink_metadata()?;
    if found.is_dir() {
        names_in(path)?.iter().try_for_each(|name| sync_tree(&path.join(name)))?;
    }
    if found.is_dir() || found.is_file() { File::open(path)?.sync_all() } else { Ok(()) }
}
