//! Writes the directories of a disk anew from its volume. No program of the host runs meanwhile.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::{FileExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use disks::{DirEntry, FileId, ROOT};
use rustix::fs::{CWD, FileType, Mode, XattrFlags, lsetxattr, mknodat};

use super::mirror::Mirror;

impl Mirror {
    /// The volume must have lost its power, or be a copy of one that had.
    pub(super) fn restore(&mut self, directories: &[PathBuf]) -> io::Result<()> {
        self.detach()?;
        for (index, path) in directories.iter().enumerate() {
            let id = self.volume.find(DirEntry { directory: ROOT, name: index.to_string().as_ref() })?;
            empty(path)?;
            self.write_directory(id, path, &mut BTreeMap::new())?;
        }
        Ok(())
    }

    /// `written` has the first path of each regular file, for its hard links.
    fn write_directory(
        &mut self,
        directory: FileId,
        path: &Path,
        written: &mut BTreeMap<FileId, PathBuf>,
    ) -> io::Result<()> {
        for (name, id) in self.volume.entries(directory)? {
            let path = path.join(&name);
            if let Some(first) = written.get(&id) {
                fs::hard_link(first, &path)?;
            } else if let Ok(length) = self.volume.length(id) {
                self.write_file(id, length, &path)?;
                written.insert(id, path);
            } else if let Ok(target) = self.volume.target(id) {
                symlink(target, &path)?;
            } else if self.volume.entries(id).is_ok() {
                fs::create_dir(&path)?;
                self.write_directory(id, &path, written)?;
            } else {
                // A socket that is left over can keep a server from starting again.
                let permissions = Mode::from_raw_mode(self.volume.attributes(id)?.permissions.into());
                mknodat(CWD, &path, FileType::from_raw_mode(self.volume.file_type(id)?), permissions, 0)?;
            }
        }
        self.finish(directory, path)
    }

    fn write_file(&mut self, id: FileId, length: u64, path: &Path) -> io::Result<()> {
        let file = File::create_new(path)?;
        for (offset, page) in self.volume.pages(id)? {
            file.write_all_at(page, offset)?;
        }
        file.set_len(length)?;
        self.finish(id, path)
    }

    fn finish(&mut self, id: FileId, path: &Path) -> io::Result<()> {
        for (name, value) in &self.volume.attributes(id)?.extended {
            lsetxattr(path, name, value, XattrFlags::empty())?;
        }
        self.attach(id, path)?;
        fs::set_permissions(path, Permissions::from_mode(self.volume.attributes(id)?.permissions.into()))
    }
}

/// Removes everything in a directory, whatever its permissions are. Symbolic links are not followed.
fn empty(directory: &Path) -> io::Result<()> {
    fs::set_permissions(directory, Permissions::from_mode(0o700))?;
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            empty(&entry.path())?;
            fs::remove_dir(entry.path())?;
        } else {
            fs::remove_file(entry.path())?;
        }
    }
    Ok(())
}
