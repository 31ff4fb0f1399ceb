//! Writes files completely or not at all, also if the machine crashes meanwhile. Errors name the file.

use std::fmt::Display;
use std::fs::{self, File};
use std::hash::{BuildHasher, RandomState};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::layout::is_users_directory;

const TEMPORARY_PREFIX: &str = ".tmp";

/// Size of the buffer of a file that is being written, in bytes.
const BUFFER_BYTES: usize = 1 << 18;

/// Writes a file.
///
/// # Errors
/// When it cannot be written. An existing file is then unchanged.
pub fn write(path: &Path, contents: impl AsRef<[u8]>) -> io::Result<()> {
    write_with(path, |out| out.write_all(contents.as_ref()))
}

/// Creates a file with the output of `fill`. A pipe or a device cannot be replaced, and gets the output.
///
/// # Errors
/// When `fill` fails, or the file cannot be written. An existing file is then unchanged.
pub fn write_with(path: &Path, fill: impl FnOnce(&mut BufWriter<&File>) -> io::Result<()>) -> io::Result<()> {
    let fill = |file: &File| {
        let mut out = BufWriter::with_capacity(BUFFER_BYTES, file);
        fill(&mut out).and_then(|()| out.flush())
    };
    let is_special = path.metadata().is_ok_and(|file| !file.is_file());
    let written =
        if is_special { File::create(path).and_then(|file| fill(&file)) } else { replace(path, fill) };
    written
        .map_err(|error| io::Error::new(error.kind(), format!("failed to write {}: {error}", path.display())))
}

/// Creates `directory` and its parents. If one of them is a new `store`, the default one, Git will ignore that. A directory that
/// exists, or whose name the user has chosen, may be meant to be committed.
pub fn create_in_store(directory: &Path) -> io::Result<()> {
    check_store(directory)?;
    let new_store =
        directory.ancestors().take_while(|path| !path.exists()).find(|path| *path == Path::new("store"));
    // Other processes recognise the store by this file, so it comes first, and appears whole.
    if let Some(store) = new_store {
        fs_err::create_dir_all(store)?;
        write(&store.join(".gitignore"), "*\n")?;
    }
    fs_err::create_dir_all(directory)
}

/// Refuses a `directory` in the default store, if that name belongs to a directory of the user, such as a package of the project.
pub fn check_store(directory: &Path) -> io::Result<()> {
    let store = Path::new("store");
    if directory.starts_with(store) && is_users_directory(store) {
        return Err(io::Error::other(
            "the directory `store` has files of your own, and no runs; choose another directory for runs with --store",
        ));
    }
    Ok(())
}

/// Checks that [`write`] can create the file at `path`, without touching an existing one.
pub fn check_writable(path: &Path) -> io::Result<()> {
    let checked = match path.metadata() {
        Ok(found) if found.is_dir() => Err(io::ErrorKind::IsADirectory.into()),
        Ok(found) if !found.is_file() => Ok(()),
        Ok(_) | Err(_) => create_beside(path).and_then(|(fresh, _)| fs::remove_file(fresh)),
    };
    checked.map_err(|error| io::Error::new(error.kind(), format!("cannot write {}: {error}", path.display())))
}

fn replace(path: &Path, fill: impl FnOnce(&File) -> io::Result<()>) -> io::Result<()> {
    let (fresh, file) = create_beside(path)?;
    // Without the fsync, a crash of the machine could leave the new name with an empty file.
    let replaced = fill(&file).and_then(|()| file.sync_all()).and_then(|()| fs::rename(&fresh, path));
    if replaced.is_err() {
        // The first error is the one to report.
        drop(fs::remove_file(&fresh));
    }
    replaced
}

/// Creates a hidden file with an unpredictable name in the directory of `path`.
fn create_beside(path: &Path) -> io::Result<(PathBuf, File)> {
    let fresh = path.with_file_name(format!("{TEMPORARY_PREFIX}{:016x}", RandomState::new().hash_one(path)));
    let file = File::create_new(&fresh)?;
    Ok((fresh, file))
}

/// Whether [`create_beside`] makes such names. The file stays behind if its process is killed before it is renamed.
pub(crate) fn is_temporary(name: &str) -> bool {
    let is_random =
        |digits: &str| digits.len() == 16 && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
    name.strip_prefix(TEMPORARY_PREFIX).is_some_and(is_random)
}

/// Makes `link` point to `target`. An existing link is replaced in one step.
pub fn point(link: &Path, target: &Path) -> io::Result<()> {
    if link.symlink_metadata().is_ok_and(|found| !found.is_symlink()) {
        let sentence = format!("{} is in the way of a link of this name; move it", link.display());
        return Err(io::Error::new(io::ErrorKind::AlreadyExists, sentence));
    }
    let fresh = link.with_extension(format!("new-{}", std::process::id()));
    fs_err::os::unix::fs::symlink(target, &fresh)?;
    fs_err::rename(&fresh, link)
}

/// The text of a JSON file.
pub fn json(value: &impl Serialize) -> io::Result<String> {
    Ok(serde_json::to_string_pretty(value)? + "\n")
}

/// Reads a JSON file.
pub fn read_json<T: DeserializeOwned>(path: &Path) -> io::Result<T> {
    serde_json::from_slice(&fs_err::read(path)?).map_err(|error| malformed(path, &error))
}

/// What was `read`, or `None` if there is no such file.
pub fn optional<T>(read: io::Result<T>) -> io::Result<Option<T>> {
    match read {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        read => read.map(Some),
    }
}

/// The error for a file whose contents cannot be read.
pub fn malformed(path: &Path, error: &dyn Display) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("{}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_write_leaves_the_old_file_and_no_other() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("results.json");
        write(&path, "old").unwrap();
        let failed = write_with(&path, |out| out.write_all(b"new").and(Err(io::Error::other("broken"))));
        assert!(failed.is_err());
        assert_eq!(fs::read_to_string(&path).unwrap(), "old");
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
    }
}
