//! The steps of the specification, done by programs on a mounted disk.

use std::fs::{self, File};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::PathBuf;

use super::mapping::{self, After};
use super::specification::{
    Content, DIRECTORIES, ENTRIES, Entry, Specification, Step, Tree, WAYS, Way, steps,
};
use super::{Machine, Page};

/// Number and length of the sequences. Each ends with a power loss.
const SEQUENCES: (u64, u8) = (50, 12);

const BLOCK: usize = 4096;

impl Machine {
    /// The path of an entry, wherever the other directory is now.
    fn entry(&self, entry: Entry) -> PathBuf {
        let directories = DIRECTORIES.map(|directory| self.path(directory.name));
        let other = directories.iter().find(|directory| directory.exists()).expect("it has one of its names");
        if entry.directory == 0 { self.path(entry.name) } else { other.join(entry.name) }
    }

    fn step(&self, step: Step, number: u8) {
        let sync = |path| File::open(path).and_then(|file| file.sync_all());
        let done = match step {
            Step::Create(entry) => File::create_new(self.entry(entry)).map(drop),
            Step::Append(entry, way) => return append(&self.entry(entry), way, number),
            Step::Cut(entry) => File::options().write(true).truncate(true).open(self.entry(entry)).map(drop),
            Step::Clear(entry) => return clear(&self.entry(entry)),
            Step::Mark(entry) => return mark(&self.entry(entry)),
            Step::Link(from, to) => fs::hard_link(self.entry(from), self.entry(to)),
            Step::Rename(from, to) => fs::rename(self.entry(from), self.entry(to)),
            Step::Unlink(entry) => fs::remove_file(self.entry(entry)),
            Step::Sync(entry) => sync(self.entry(entry)),
            Step::SyncData(entry) => File::open(self.entry(entry)).and_then(|file| file.sync_data()),
            Step::SyncDirectory(0) => sync(self.directory.path().to_owned()),
            Step::SyncDirectory(_) => {
                sync(self.entry(ENTRIES[2]).parent().expect("it is in a directory").to_owned())
            }
            Step::MoveDirectory => {
                let [from, to] = DIRECTORIES.map(|directory| self.path(directory.name));
                if from.exists() { fs::rename(from, to) } else { fs::rename(to, from) }
            }
        };
        done.unwrap();
    }

    fn tree(&self) -> Tree {
        let entries = ENTRIES.into_iter().chain(DIRECTORIES);
        entries
            .map(|entry| (entry, self.entry(entry)))
            .filter(|(_, path)| path.exists())
            .map(|(entry, path)| (entry, content(&path)))
            .collect()
    }
}

fn append(path: &PathBuf, way: Way, number: u8) {
    let flags = match way {
        Way::Direct => libc::O_DIRECT,
        Way::Synced => libc::O_DSYNC,
        Way::Plain | Way::Mapped | Way::Pushed => 0,
    };
    let file = File::options().read(true).write(true).custom_flags(flags).open(path).unwrap();
    let end = file.metadata().unwrap().len();
    if way == Way::Mapped {
        file.set_len(end + BLOCK as u64).unwrap();
        return mapping::write(path, usize::try_from(end).unwrap(), BLOCK, number, After::Nothing);
    }
    file.write_all_at(&Box::new(Page([number; BLOCK])).0, end).unwrap();
    if way == Way::Pushed {
        // SAFETY: the file is open.
        assert_eq!(unsafe { libc::sync_file_range(file.as_raw_fd(), 0, 0, libc::SYNC_FILE_RANGE_WRITE) }, 0);
    }
}

fn clear(path: &PathBuf) {
    let file = File::options().write(true).open(path).unwrap();
    let length = file.metadata().unwrap().len() as i64;
    let flags = libc::FALLOC_FL_PUNCH_HOLE | libc::FALLOC_FL_KEEP_SIZE;
    // SAFETY: the file is open.
    assert!(length == 0 || unsafe { libc::fallocate(file.as_raw_fd(), flags, 0, length) } == 0);
}

const MARK: &std::ffi::CStr = c"user.mark";

fn mark(path: &PathBuf) {
    let file = File::open(path).unwrap();
    // SAFETY: the file is open, the name ends with a zero, and the value is empty.
    assert_eq!(unsafe { libc::fsetxattr(file.as_raw_fd(), MARK.as_ptr(), MARK.as_ptr().cast(), 0, 0) }, 0);
}

fn content(path: &PathBuf) -> Content {
    let file = File::open(path).unwrap();
    // SAFETY: the file is open, the name ends with a zero, and only the length of the value is asked for.
    let marked = unsafe { libc::fgetxattr(file.as_raw_fd(), MARK.as_ptr(), std::ptr::null_mut(), 0) };
    let bytes = if path.is_dir() { Vec::new() } else { fs::read(path).unwrap() };
    Content { blocks: bytes.iter().step_by(BLOCK).copied().collect(), is_marked: marked == 0 }
}

pub(crate) fn programs_keep_and_lose_what_the_specification_says() {
    let (count, length) = SEQUENCES;
    let steps = steps(&WAYS);
    for seed in skipped::seeds(0..count) {
        let mut rng = fastrand::Rng::with_seed(seed);
        let mut machine = Machine::new();
        let mut specification = Specification::new();
        let mut played = Vec::new();
        fs::create_dir(machine.path(DIRECTORIES[0].name)).unwrap();
        machine.disk.sync();
        for number in 1..=length {
            let step = steps[rng.usize(..steps.len())];
            if specification.step(step, number) {
                machine.step(step, number);
                played.push(step);
            }
        }
        machine.lose_power();
        assert_eq!(machine.tree(), specification.after_power_loss(), "seed {seed}, after {played:?}");
    }
}
