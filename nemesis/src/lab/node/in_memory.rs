//! Holds the files that a real node keeps in memory, from before its first start until after its last end.

use std::path::{Path, PathBuf};
use std::{fs, io};

use nemesis_policy::node_files::IN_MEMORY;
use nix::mount::{MntFlags, umount2};

use super::mounts::cover;
use crate::lab::sandbox::isolation::Isolation;

/// A tmpfs, which is removed when this is dropped.
#[derive(Debug)]
pub struct InMemory(PathBuf);

impl InMemory {
    /// Mounts it in the `home` of a node. `None` if the nodes share the files of the machine.
    pub fn mount(home: &Path) -> io::Result<Option<Self>> {
        if Isolation::of_engine() != Some(&Isolation::Separate) {
            return Ok(None);
        }
        let path = home.join(IN_MEMORY);
        fs::create_dir_all(&path)?;
        cover(&path)?;
        Ok(Some(Self(path)))
    }
}

impl Drop for InMemory {
    fn drop(&mut self) {
        // Otherwise the mount ends with the lab, and leaves an empty directory.
        if umount2(&self.0, MntFlags::MNT_DETACH).is_ok() {
            drop(fs::remove_dir(&self.0));
        }
    }
}
