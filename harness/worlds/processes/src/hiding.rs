//! Takes the secrets out of the directory of a run, after its verdict and before anything reads it.
//!
//! Every summary, page, finding and pack is made from such a directory, often by a process that does not know the secrets. Text gets
//! [`secrets::HIDDEN`]. In data and packets, asterisks overwrite the known values, so that every offset stays.

use std::borrow::Cow;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read};
use std::ops::Range;
use std::os::unix::fs::{FileExt, PermissionsExt};
use std::path::{Path, PathBuf};

use contract::ProcessSystem;
use contract::process_system::SecretsAs;
use contract::system::SHARED_VOLUMES;
use engine::Case;
use engine::judge::analyzed_run::rewrite_page;
use nemesis_policy::safe_open;
use record::store::layout::{CLIENTS, NODE_DATA, Role, entries};
use record::store::{RunDirectory, files};
use replication::NodeId;
use rustix::fs::{SeekFrom, seek};
use rustix::io::Errno;
use secrets::{FRAGMENT_BYTES, Scope};

/// A larger file is treated as data. No log grows that far.
const TEXT_BYTES_MAX: u64 = 1 << 30;

const CHUNK_BYTES: usize = 1 << 20;

/// In the journal and in Jepsen's history, the error is the last text on its line.
const ERROR_KEYS: [&[u8]; 2] = [b"\"error\":", b":error "];

/// Notes that programs are about to write to `run`. If it is killed before [`finish`], it keeps this mark.
pub fn mark_unfiltered(run: &RunDirectory) -> io::Result<()> {
    fs_err::write(run.unfiltered_mark(), "")
}

/// Hides the secrets in the `run` of `case`, also on its page. Returns whether any text has changed.
pub fn finish(case: &Case, run: &RunDirectory) -> io::Result<bool> {
    let has_changed = match case.test.system.as_processes().filter(|system| system.is_external()) {
        Some(system) => in_run(run, system, &case.test.roster().all_nodes())?,
        None => false,
    };
    if has_changed && run.results().exists() {
        rewrite_page(run)?;
    }
    files::optional(fs_err::remove_file(run.unfiltered_mark()))?;
    Ok(has_changed)
}

/// Hides the secrets of `system` in `run`, which has these `nodes`. Returns whether any text has changed.
pub fn in_run(run: &RunDirectory, system: &dyn ProcessSystem, nodes: &[NodeId]) -> io::Result<bool> {
    if run.system().is_dir() {
        system.write_secrets(&run.system(), SecretsAs::Names)?;
    }
    let mut texts = files_below(&run.system().join(CLIENTS));
    let mut data =
        [files_below(&run.path().join(SHARED_VOLUMES)), files_below(&run.path().join(CLIENTS))].concat();
    for entry in nodes.iter().flat_map(|node| entries(&run.node(*node))) {
        if !NODE_DATA.iter().any(|name| entry.ends_with(name)) {
            texts.extend(files_below(&entry));
        } else if secrets::has_known_values() {
            data.extend(files_below(&entry));
        }
    }
    for path in entries(run.path()) {
        let is_record = path.file_name().is_some_and(|name| Role::of(name.as_ref()) == Some(Role::File));
        if path == run.packets() {
            data.push(path);
        } else if is_record && path != run.call_checksums() && path != run.report() {
            texts.extend(files_below(&path));
        }
    }
    let mut has_changed = false;
    for path in &texts {
        has_changed |= hide_in_text(path, run)?;
    }
    if secrets::has_known_values() {
        data.iter().try_for_each(|path| overwrite_in_data(path))?;
    }
    Ok(has_changed)
}

/// A message that quotes a program, without secrets.
pub fn in_text(text: &str) -> Cow<'_, str> {
    secrets::hide(text, Scope::Text)
}

/// A journal or a history without secrets. Patterns apply only to errors, so that `tribunal check` judges the same operations.
pub fn in_history(history: &[u8]) -> Cow<'_, [u8]> {
    if secrets::find(history, Scope::JsonStrings).is_empty() {
        return Cow::Borrowed(history);
    }
    let mut hidden = Vec::with_capacity(history.len());
    for line in history.split_inclusive(|byte| *byte == b'\n') {
        let error = ERROR_KEYS.iter().find_map(|key| memchr::memmem::find(line, key));
        let (operation, error) = line.split_at(error.unwrap_or(line.len()));
        hidden.extend_from_slice(&secrets::hide_in_bytes(operation, Scope::KnownValues));
        hidden.extend_from_slice(&secrets::hide_in_bytes(error, Scope::JsonStrings));
    }
    Cow::Owned(hidden)
}

/// Returns whether the file at `path` had a secret.
fn hide_in_text(path: &Path, run: &RunDirectory) -> io::Result<bool> {
    let Some(mut file) = open(path)? else { return Ok(false) };
    if TEXT_BYTES_MAX < file.metadata()?.len() {
        return overwrite_in_data(path).map(|()| false);
    }
    let mut text = Vec::new();
    file.read_to_end(&mut text)?;
    let is_certificate =
        path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"certificate"));
    let hidden = match path.extension().and_then(|extension| extension.to_str()) {
        _ if path == run.journal() || path == run.edn() => in_history(&text),
        _ if is_certificate || path == run.simulation() => secrets::hide_in_bytes(&text, Scope::KnownValues),
        Some("json" | "jsonl") => secrets::hide_in_bytes(&text, Scope::JsonStrings),
        Some("so") => return Ok(false),
        _ => secrets::hide_in_bytes(&text, Scope::Text),
    };
    let has_changed = *hidden != *text;
    if has_changed {
        files::write(path, hidden)?;
    }
    Ok(has_changed)
}

/// `None` if a program has taken all permissions from the file, which then cannot be uploaded either.
fn open(path: &Path) -> io::Result<Option<File>> {
    match safe_open::open_with(path, OpenOptions::new().read(true)) {
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => Ok(None),
        opened => opened.map(Some),
    }
}

fn overwrite_in_data(path: &Path) -> io::Result<()> {
    let Some(file) = open(path)? else { return Ok(()) };
    let places = places_in(&file)?;
    if places.is_empty() {
        return Ok(());
    }
    let permissions = file.metadata()?.permissions();
    file.set_permissions(fs::Permissions::from_mode(0o600))?;
    let writable = safe_open::open_with(path, OpenOptions::new().write(true))?;
    for place in places {
        writable.write_all_at(&vec![b'*'; (place.end - place.start) as usize], place.start)?;
    }
    file.set_permissions(permissions)
}

/// Skips holes, which may have terabytes.
fn places_in(file: &File) -> io::Result<Vec<Range<u64>>> {
    let mut places = Vec::new();
    let mut chunk = vec![0; (CHUNK_BYTES + FRAGMENT_BYTES).min(file.metadata()?.len() as usize)];
    let mut offset = 0;
    loop {
        offset = match seek(file, SeekFrom::Data(offset)) {
            Err(Errno::NXIO) => return Ok(places),
            data => data?,
        };
        let length = file.read_at(&mut chunk, offset)?;
        let found = secrets::find(&chunk[..length], Scope::KnownValues);
        places.extend(found.iter().map(|place| offset + place.start as u64..offset + place.end as u64));
        offset += CHUNK_BYTES as u64;
    }
}

/// The regular files at or below `path`. No link is followed.
fn files_below(path: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    let mut pending = vec![path.to_owned()];
    while let Some(path) = pending.pop() {
        match path.symlink_metadata() {
            Ok(found) if found.is_dir() => pending.extend(entries(&path)),
            Ok(found) if found.is_file() && 0 < found.len() => files.push(path),
            Ok(_) | Err(_) => {}
        }
    }
    files
}
