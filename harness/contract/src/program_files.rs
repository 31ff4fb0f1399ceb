//! Finds and copies the files that a user's commands name, so that a run can be repeated elsewhere.

use std::fs;
use std::io::{self, Read};
use std::os::unix::fs::PermissionsExt;
use std::path::{Component, Path, PathBuf};

use record::store::layout::is_own_output;

/// What separates the words of a shell command.
pub const SEPARATORS: &[char] = &[' ', '\t', '\n', '"', '\'', '=', ';', '&', '|', '(', ')', '<', '>', '`'];

/// The path of the file `name` in `directory`. Creates its parent directories.
pub fn create_parent(directory: &Path, name: impl AsRef<Path>) -> io::Result<PathBuf> {
    let path = directory.join(name);
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    Ok(path)
}

/// Lets everybody execute the copy of a program. Archives and stores for artifacts lose the mode of files.
pub fn copy_file(source: &Path, path: &Path) -> io::Result<()> {
    fs::copy(source, path)?;
    let mut begin = Vec::new();
    fs::File::open(path)?.take(4).read_to_end(&mut begin)?;
    if begin.starts_with(b"#!") || begin == b"\x7fELF" {
        let mode = fs::metadata(path)?.permissions().mode();
        fs::set_permissions(path, fs::Permissions::from_mode(mode | 0o111))?;
    }
    Ok(())
}

/// Copies `files` from the directory `from` to the directory `to`.
pub fn copy(files: &[PathBuf], from: &Path, to: &Path) -> io::Result<()> {
    files.iter().try_for_each(|name| copy_file(&from.join(name), &create_parent(to, name)?))
}

/// An included file or directory that cannot be read.
#[derive(Debug, thiserror::Error)]
#[error("include {path:?} cannot be read: {source}")]
pub struct IncludeError {
    path: PathBuf,
    source: io::Error,
}

/// The files in `directory` that `commands` name, and the `included` ones.
pub fn needed_files<'a>(
    commands: impl Iterator<Item = &'a str>,
    included: &[PathBuf],
    directory: &Path,
) -> Result<Vec<PathBuf>, IncludeError> {
    let words = commands.flat_map(|text| text.split(SEPARATORS));
    let relative = words.filter_map(|word| inside(Path::new(word)));
    let mut found: Vec<PathBuf> = relative.filter(|path| directory.join(path).is_file()).collect();
    for include in included {
        add(directory, include, &mut found)
            .map_err(|source| IncludeError { path: include.clone(), source })?;
    }
    Ok(found)
}

/// `path` without `./`, if it stays inside its directory.
pub fn inside(path: &Path) -> Option<PathBuf> {
    let parts = path.components().filter(|part| *part != Component::CurDir);
    let parts: Option<PathBuf> =
        parts.map(|part| matches!(part, Component::Normal(_)).then_some(part)).collect();
    parts.filter(|path| !path.as_os_str().is_empty())
}

/// Adds the file at `path` in `directory`, or all files of the directory there, without the output of runs and the history of Git.
fn add(directory: &Path, path: &Path, found: &mut Vec<PathBuf>) -> io::Result<()> {
    let is_whole = path.components().eq([Component::CurDir]);
    let relative = if is_whole { Some(PathBuf::new()) } else { inside(path) };
    let relative = relative
        .ok_or_else(|| io::Error::other("name a file or directory below the manifest's directory"))?;
    if fs::metadata(directory.join(&relative))?.is_file() {
        found.push(relative);
        return Ok(());
    }
    for entry in fs::read_dir(directory.join(&relative))? {
        let entry = entry?;
        let path = entry.path();
        // Sockets and broken links cannot be copied.
        if (path.is_file() || path.is_dir()) && entry.file_name() != ".git" && !is_own_output(&path) {
            add(directory, &relative.join(entry.file_name()), found)?;
        }
    }
    Ok(())
}
