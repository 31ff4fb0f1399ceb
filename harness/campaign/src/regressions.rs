//! The directory of findings and recorded runs that must not fail again.

use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};
use std::io;
use std::path::{Path, PathBuf};

use record::finding::Finding;
use record::store::{RunDirectory, files};
use record::text::quoting::path;
use twox_hash::XxHash64;

/// The digest of each case in `directory`, by its name.
///
/// # Errors
/// When an entry is neither a case nor hidden nor a note for people. It would look like a test that passes.
pub fn list(directory: &Path) -> io::Result<BTreeMap<String, String>> {
    let mut cases = BTreeMap::new();
    for entry in fs_err::read_dir(directory)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        let case = RunDirectory::open(entry.path());
        if case.test().is_file() {
            cases.insert(name, digest(&case)?);
        } else if is_finding(case.path()) {
            cases.insert(name, format!("{:016x}", XxHash64::oneshot(0, &fs_err::read(case.path())?)));
        } else if !is_note(&name, case.path()) {
            let why = if case.path().exists() {
                "it has no test.toml"
            } else {
                "it is a broken link; copy runs with `cp -rL`"
            };
            return Err(io::Error::other(format!("{} is not a recorded case: {why}", path(case.path()))));
        }
    }
    Ok(cases)
}

/// The findings in `directory`, by their files. Whatever cannot be read is left to the retest of that directory.
pub fn findings_in(directory: &Path) -> BTreeMap<PathBuf, Finding> {
    let files = fs_err::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path());
    files
        .filter(|file| is_finding(file))
        .filter_map(|file| Some((file.clone(), trials::finding::read(&file).ok()?)))
        .collect()
}

fn is_finding(path: &Path) -> bool {
    let is_hidden = path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"."));
    path.is_file() && !is_hidden && path.extension().is_some_and(|extension| extension == "toml")
}

fn is_note(name: &str, path: &Path) -> bool {
    let is_text = name.starts_with("README")
        || path.extension().is_some_and(|extension| extension == "md" || extension == "txt");
    name.starts_with('.') || is_text && path.is_file()
}

fn digest(case: &RunDirectory) -> io::Result<String> {
    let mut hasher = XxHash64::with_seed(0);
    for file in [case.test(), case.schedule()] {
        files::optional(fs_err::read(file))?.hash(&mut hasher);
    }
    Ok(format!("{:016x}", hasher.finish()))
}
