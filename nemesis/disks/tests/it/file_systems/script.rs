//! File operations as text, which both a volume and a real directory can perform.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::Write;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::SystemTime;

use disks::{Attributes, DirEntry, FileId, NewFile, Owner, ROOT, RenameMode, Sync, Volume};
use nemesis_policy::disk::PAGE_BYTES;
use nix::errno::Errno;

const NOW: SystemTime = SystemTime::UNIX_EPOCH;

/// The steps `line` and `put` write so many bytes.
const LINE_BYTES: usize = 128;

/// What is durable before each script.
pub(super) const SETUP: &str = "mkdir d; mkdir d/s; mkdir e; append a 1; append log 1; append d/f 1";

/// The volume after [`SETUP`] and `script`. `None` if a step is impossible.
pub(super) fn on_volume(script: &str, file_system: nemesis_policy::disk::FileSystem) -> Option<Volume> {
    let mut volume = Volume::new(attributes(), 1 << 30);
    volume.file_system = file_system;
    steps(SETUP).try_for_each(|step| perform(&mut volume, &step)).unwrap();
    volume.sync_all();
    steps(script).try_for_each(|step| perform(&mut volume, &step)).ok()?;
    Some(volume)
}

pub(super) fn in_directory(root: &Path, script: &str) {
    for step in steps(script) {
        let path = root.join(step[1]);
        let write = |options: &mut fs::OpenOptions| options.open(&path)?.write_all_at(&page(step[2]), 0);
        let result = match step[0] {
            "append" => write(File::options().create(true).append(true)),
            "overwrite" => write(File::options().write(true)),
            "line" => {
                File::options().append(true).open(path).and_then(|mut file| file.write_all(&line(step[2])))
            }
            "put" => fs::write(path, line(step[2])),
            "fsync" => File::open(path).and_then(|file| file.sync_all()),
            "fdatasync" => File::open(path).and_then(|file| file.sync_data()),
            "mkdir" => fs::create_dir(path),
            "mv" => fs::rename(path, root.join(step[2])),
            "rm" => fs::remove_file(path),
            other => panic!("{other} is no step"),
        };
        result.unwrap();
    }
}

/// Each file with a character for each of its pages: `a=1 log=12`. A page of zeros is `_`. The lines of a last, short page follow a `+`.
pub(super) fn files_of(volume: &Volume) -> String {
    let mut files = Vec::new();
    let mut open = vec![(String::new(), ROOT)];
    while let Some((path, file)) = open.pop() {
        match volume.entries(file) {
            Ok(entries) => open
                .extend(entries.into_iter().map(|(name, file)| (format!("{path}/{}", name.display()), file))),
            Err(_) => files.push(describe(&path[1..], &volume.read(file, 0, 1 << 20).unwrap())),
        }
    }
    files.sort();
    files.join(" ")
}

/// The same for a real directory.
pub(super) fn files_in(root: &Path) -> String {
    let mut files = Vec::new();
    let mut open = vec![root.to_owned()];
    while let Some(path) = open.pop() {
        match fs::read_dir(&path) {
            Ok(entries) => open.extend(entries.map(|entry| entry.unwrap().path())),
            Err(_) => files.push(describe(
                path.strip_prefix(root).unwrap().to_str().unwrap(),
                &fs::read(&path).unwrap(),
            )),
        }
    }
    files.sort();
    files.join(" ")
}

fn describe(path: &str, bytes: &[u8]) -> String {
    let (pages, lines) = bytes.split_at(bytes.len() / PAGE_BYTES * PAGE_BYTES);
    let mut text = String::from_iter(pages.iter().step_by(PAGE_BYTES).map(|byte| char::from(*byte)));
    if !lines.is_empty() {
        text.push('+');
        text.extend(lines.iter().step_by(LINE_BYTES).map(|byte| char::from(*byte)));
    }
    format!("{path}={}", text.replace('\0', "_"))
}

fn steps(script: &str) -> impl Iterator<Item = Vec<&str>> {
    script.split("; ").map(|step| step.split(' ').collect())
}

fn perform(volume: &mut Volume, step: &[&str]) -> Result<(), Errno> {
    let target = entry(volume, step[1])?;
    match step[0] {
        "append" => {
            let file = volume.find(target).or_else(|_| volume.make(target, NewFile::File, attributes()))?;
            volume.write(file, volume.length(file)?, &page(step[2]), NOW)
        }
        "overwrite" => volume.write(volume.find(target)?, 0, &page(step[2]), NOW),
        "line" => {
            let file = volume.find(target)?;
            volume.write(file, volume.length(file)?, &line(step[2]), NOW)
        }
        "put" => {
            let file = volume.find(target)?;
            volume.set_length(file, 0, NOW)?;
            volume.write(file, 0, &line(step[2]), NOW)
        }
        "fsync" => volume.sync(find(volume, step[1])?, Sync::Everything),
        "fdatasync" => volume.sync(find(volume, step[1])?, Sync::Data),
        "mkdir" => volume.make(target, NewFile::Directory, attributes()).map(drop),
        "mv" => volume.rename(target, entry(volume, step[2])?, RenameMode::Replace),
        "rm" => volume.unlink(target),
        other => panic!("{other} is no step"),
    }
}

fn find(volume: &Volume, path: &str) -> Result<FileId, Errno> {
    if path == "." { Ok(ROOT) } else { volume.find(entry(volume, path)?) }
}

fn entry<'a>(volume: &Volume, path: &'a str) -> Result<DirEntry<'a>, Errno> {
    let (directory, name) = path.rsplit_once('/').unwrap_or((".", path));
    Ok(DirEntry { directory: find(volume, directory)?, name: OsStr::new(name) })
}

fn page(character: &str) -> Vec<u8> {
    character.repeat(PAGE_BYTES).into_bytes()
}

fn line(character: &str) -> Vec<u8> {
    character.repeat(LINE_BYTES).into_bytes()
}

fn attributes() -> Attributes {
    Attributes::new(0o755, Owner { user: 1, group: 1 }, NOW)
}
