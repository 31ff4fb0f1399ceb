//! Keeps secrets out of the copies of a workload in runs, campaigns and packs.
//!
//! They are uploaded, so they have [`HIDDEN`] in the place of each secret. The workload may need the values. So such a copy names its
//! original in the file [`ORIGINAL`], and is loaded from there as long as the two differ only in their secrets.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::{fs, io};

use record::store::files;
use secrets::{HIDDEN, Scope};

use super::{CustomWorkload, Origin, Source};

/// It is empty in a pack, and if the original is lost.
const ORIGINAL: &str = "tribunal-original.txt";

/// A larger file is neither code nor configuration.
const TEXT_BYTES_MAX: u64 = 1 << 20;

impl CustomWorkload {
    /// Hides the known secrets in its copy in `directory`.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub fn hide_secrets_in(&self, directory: &Path) -> io::Result<()> {
        let mut lacks_secrets = self.lacks_secrets();
        if secrets::has_known_values() {
            for name in self.0.file_names() {
                lacks_secrets |= hide_in(&directory.join(name))?;
            }
        }
        if lacks_secrets {
            let original = if self.lacks_secrets() { Path::new("") } else { self.0.original() };
            files::write(&directory.join(ORIGINAL), original.as_os_str().as_bytes())?;
        }
        Ok(())
    }

    /// Takes the path of the original out of the copy in `directory`, which is for another machine.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub fn forget_original(directory: &Path) -> io::Result<()> {
        let path = directory.join(ORIGINAL);
        if path.is_file() { files::write(&path, "") } else { Ok(()) }
    }

    /// Whether it runs with [`HIDDEN`] in the place of secrets.
    pub fn lacks_secrets(&self) -> bool {
        self.0.origin == Origin::Lost
    }
}

impl Source {
    pub(super) fn with_secrets_of_original(self) -> Self {
        let Ok(path) = fs::read(self.directory().join(ORIGINAL)) else { return self };
        let path = Path::new(OsStr::from_bytes(&path));
        match path.is_file().then(|| CustomWorkload::read(path)) {
            Some(Ok(original)) if self.is_copy_of(&original) => {
                let origin = Origin::Original(original.path.clone());
                Self { path: self.path, origin, ..original }
            }
            Some(_) | None => Self { origin: Origin::Lost, ..self },
        }
    }

    /// Tells the filter about the secrets in its text and in its files of variables. Those of the manifest are known already.
    pub(super) fn register_secrets(&self) {
        if self.origin == Origin::Lost {
            return;
        }
        secrets::register(secrets::secrets_in(&self.text));
        for name in self.needed.iter().filter(|name| secrets::is_env_file(name)) {
            let text = text_of(&self.directory().join(name)).unwrap_or_default();
            for (name, value) in text.lines().filter_map(|line| line.split_once('=')) {
                secrets::register_variable(name.trim(), value.trim().trim_matches(['"', '\'']));
            }
        }
    }

    fn file_names(&self) -> impl Iterator<Item = &Path> {
        self.needed.iter().map(PathBuf::as_path).chain([self.file_name()])
    }

    fn is_copy_of(&self, original: &Self) -> bool {
        let mut names = self.file_names().filter(|name| *name != Path::new(ORIGINAL));
        names.all(|name| has_same_text(&self.directory().join(name), &original.directory().join(name)))
    }
}

/// `None` for a file that is large or binary.
fn text_of(path: &Path) -> Option<String> {
    path.metadata().ok().filter(|found| found.is_file() && found.len() <= TEXT_BYTES_MAX)?;
    fs::read_to_string(path).ok()
}

/// Returns whether the file at `path` had a secret.
fn hide_in(path: &Path) -> io::Result<bool> {
    let Some(text) = text_of(path) else { return Ok(false) };
    let hidden = secrets::hide(&text, Scope::KnownValues);
    if hidden == text {
        return Ok(false);
    }
    let permissions = fs_err::metadata(path)?.permissions();
    files::write(path, hidden.as_bytes())?;
    fs_err::set_permissions(path, permissions)?;
    Ok(true)
}

fn has_same_text(copy: &Path, original: &Path) -> bool {
    match text_of(copy).zip(text_of(original)) {
        Some((copy, original)) => differs_only_in_secrets(&copy, &original),
        None => fs::read(copy).ok() == fs::read(original).ok(),
    }
}

/// Each [`HIDDEN`] of `copy` stands for any text, because this process may not know the secrets yet.
fn differs_only_in_secrets(copy: &str, original: &str) -> bool {
    let parts = Vec::from_iter(copy.split(HIDDEN));
    let [first, middle @ .., last] = &parts[..] else { return copy == original };
    let rest = original.strip_prefix(first).and_then(|rest| rest.strip_suffix(last));
    rest.and_then(|rest| middle.iter().try_fold(rest, |rest, part| Some(rest.split_once(part)?.1))).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_takes_its_secrets_from_the_original_until_that_changes() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path().canonicalize().unwrap();
        let write = |name: &str, text: &str| fs::write(root.join(name), text).unwrap();
        write("w.toml", "program = 'sh draw.sh'\ninclude = ['.env']");
        write(".env", "LEVEL=debug\nAPI_KEY='w0rk1oad-k3y'\n");
        write("draw.sh", "echo w0rk1oad-k3y and w0rk1oad-k3y");
        let copy = CustomWorkload::load(&root.join("w.toml")).unwrap().save(&root.join("copy")).unwrap();
        let read = |name: &str| fs::read_to_string(root.join("copy").join(name)).unwrap();
        assert_eq!(read(".env"), "LEVEL=debug\nAPI_KEY='<hidden>'\n");
        assert_eq!(read("draw.sh"), "echo <hidden> and <hidden>");
        assert_eq!((copy.directory(), copy.lacks_secrets()), (&*root, false));
        assert_eq!(copy.save(&root.join("second")).unwrap().directory(), root);

        write("draw.sh", "echo w0rk1oad-k3y or w0rk1oad-k3y");
        let stale = CustomWorkload::load(&root.join("copy/w.toml")).unwrap();
        assert_eq!((stale.directory(), stale.lacks_secrets()), (&*root.join("copy"), true));
    }
}
