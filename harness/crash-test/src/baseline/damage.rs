//! Damages a directory on purpose, for a control.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::io;
use std::path::{Component, Path, PathBuf};
use std::time::SystemTime;

use disks::{CallKind, DirEntry, FileId, ROOT, RecordedCall, Volume};
use histories::plain;
use nemesis_policy::disk::PAGE_BYTES;

use crate::sandbox::DATA_PATH;

/// Up to this many entries of the directory are removed, one at a time.
const REMOVALS_MAX: usize = 8;

/// The capacity of an empty control state.
const EMPTY_DISK_BYTES: u64 = 1 << 30;

/// A way to damage a directory.
#[derive(Debug, Clone)]
pub(super) enum Damage {
    /// In these files.
    Garbage(BTreeSet<FileId>),
    EmptyFiles(BTreeSet<FileId>),
    EmptyDirectory,
    Removal(OsString),
}

impl Damage {
    /// The ways to damage `volume`, in which the workload has made these `calls`.
    ///
    /// Nearly any check notices that everything is gone, if only because its `cd` fails. So it has to notice damage to the contents of the
    /// files that the workload has written, if there are any.
    pub(super) fn all(volume: &Volume, calls: &[RecordedCall]) -> Vec<Self> {
        let files = BTreeSet::from_iter(all_files(volume));
        let written = calls.iter().filter_map(|call| match call.kind {
            CallKind::Write { file, .. } => files.get(&file).copied(),
            _ => None,
        });
        let written = BTreeSet::from_iter(written);
        if !written.is_empty() {
            return vec![Self::Garbage(written.clone()), Self::EmptyFiles(written)];
        }
        let mut all = vec![Self::Garbage(files.clone()), Self::EmptyFiles(files)];
        // A check would notice the loss of such a link, even if all its data is behind it.
        if outward_link(volume).is_none() {
            let entries = volume.entries(ROOT).unwrap_or_default();
            all.extend(entries.into_iter().take(REMOVALS_MAX).map(|(name, _)| Self::Removal(name)));
            all.push(Self::EmptyDirectory);
        }
        all
    }

    pub(super) fn apply(&self, mut volume: Volume) -> io::Result<Volume> {
        let now = SystemTime::UNIX_EPOCH;
        match self {
            Self::EmptyDirectory => volume = Volume::new(volume.attributes(ROOT)?.clone(), EMPTY_DISK_BYTES),
            Self::Garbage(files) | Self::EmptyFiles(files) => {
                for &file in files {
                    let Ok(length) = volume.length(file) else { continue };
                    let length = length.clamp(1, PAGE_BYTES as u64) as usize;
                    volume.set_length(file, 0, now)?;
                    if matches!(self, Self::Garbage(_)) {
                        volume.write(file, 0, &[b'?'; PAGE_BYTES][..length], now)?;
                    }
                }
            }
            Self::Removal(name) => remove(&mut volume, DirEntry { directory: ROOT, name })?,
        }
        volume.sync_all();
        Ok(volume)
    }

    pub(super) fn describe(&self) -> String {
        match self {
            Self::EmptyDirectory => "all files are lost".to_owned(),
            Self::Garbage(_) => "the workload's files hold garbage".to_owned(),
            Self::EmptyFiles(_) => "the workload's files are empty".to_owned(),
            Self::Removal(name) => format!("`{}` is lost", plain(&name.to_string_lossy())),
        }
    }
}

/// The path of a symbolic link whose target is outside of the directory.
pub(super) fn outward_link(volume: &Volume) -> Option<String> {
    all_files(volume).into_iter().find_map(|file| {
        let target = volume.target(file).ok()?;
        let path = volume.path(file)?;
        let mut resolved = PathBuf::new();
        for component in Path::new(DATA_PATH).join(&path).with_file_name("").join(target).components() {
            if component == Component::ParentDir {
                resolved.pop();
            } else {
                resolved.push(component);
            }
        }
        (!resolved.starts_with(DATA_PATH)).then_some(path)
    })
}

fn all_files(volume: &Volume) -> Vec<FileId> {
    let mut files = Vec::new();
    let mut open = vec![ROOT];
    while let Some(file) = open.pop() {
        open.extend(volume.entries(file).unwrap_or_default().into_iter().map(|(_, file)| file));
        files.push(file);
    }
    files
}

/// Removes a file, or a directory with all that is in it.
fn remove(volume: &mut Volume, entry: DirEntry<'_>) -> io::Result<()> {
    let mut found = vec![(entry.directory, entry.name.to_owned(), volume.find(entry)?)];
    let mut next = 0;
    while let Some((_, _, parent)) = found.get(next).cloned() {
        found.extend(
            volume.entries(parent).unwrap_or_default().into_iter().map(|(name, file)| (parent, name, file)),
        );
        next += 1;
    }
    for (directory, name, _) in found.iter().rev() {
        let entry = DirEntry { directory: *directory, name };
        volume.unlink(entry).or_else(|_| volume.remove_directory(entry))?;
    }
    Ok(())
}
