//! What holds after every power loss, whichever unsynced operations reach the disk. Random programs work in two levels of directories.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};
use std::ops::Range;
use std::time::SystemTime;

use disks::{
    Attributes, Choice, DirEntry, Fate, FileId, NewFile, Owner, ROOT, RenameMode, Sync, Unsynced, Volume,
};
use nemesis_policy::disk::{Ext4, LinuxFileSystem, PAGE_BYTES, SECTOR_BYTES};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

const PROGRAMS: u64 = 400;
const STEPS: u8 = 40;

/// Number of random choices that are checked after every tenth step.
const CHOICES: u32 = 4;

const NAMES: [&str; 3] = ["a", "b", "c"];
const DEPTH_MAX: usize = 2;

/// Files are written in cells of this size: more than a sector, and less than a page.
const CELL: u64 = 2 * SECTOR_BYTES as u64;
const CELLS_MAX: u64 = 12;

const NOW: SystemTime = SystemTime::UNIX_EPOCH;

/// A volume, and what its program has been promised.
struct Machine {
    volume: Volume,
    files: BTreeMap<FileId, History>,
    /// The files that were synced, and have had a name ever since.
    synced: BTreeSet<FileId>,
    /// The entries that have not changed since their directory was synced. `None` stands for a free name.
    entries: BTreeMap<(FileId, &'static str), Option<FileId>>,
}

/// What a file has held since it was synced.
#[derive(Default)]
struct History {
    /// For each cell, its values. Zero stands for a hole, and for a place beyond the end.
    cells: BTreeMap<u64, BTreeSet<u8>>,
    lengths: BTreeSet<u64>,
}

/// An entry, with its depth.
struct Found {
    directory: FileId,
    name: OsString,
    file: FileId,
    depth: usize,
}

fn attributes() -> Attributes {
    Attributes::new(0o755, Owner { user: 1, group: 1 }, NOW)
}

fn walk(volume: &Volume) -> Vec<Found> {
    let mut found = Vec::new();
    let mut open = vec![(ROOT, 1)];
    let mut directories = BTreeSet::new();
    while let Some((directory, depth)) = open.pop() {
        assert!(directories.insert(directory), "a directory has two names");
        for (name, file) in volume.entries(directory).unwrap() {
            if volume.entries(file).is_ok() {
                open.push((file, depth + 1));
            }
            found.push(Found { directory, name, file, depth });
        }
    }
    found
}

fn regular_files(volume: &Volume) -> BTreeSet<FileId> {
    walk(volume).into_iter().map(|found| found.file).filter(|file| volume.length(*file).is_ok()).collect()
}

fn byte_at(volume: &Volume, file: FileId, offset: u64) -> u8 {
    volume.read(file, offset, 1).unwrap().first().copied().unwrap_or(0)
}

fn pick<T: Copy>(items: &[T], rng: &mut ChaCha8Rng) -> T {
    items[rng.random_range(0..items.len())]
}

impl Machine {
    fn new() -> Self {
        let volume = Volume::new(attributes(), 1 << 30);
        Self { volume, files: BTreeMap::new(), synced: BTreeSet::new(), entries: BTreeMap::new() }
    }

    /// Makes a random call, which may be refused.
    fn step(&mut self, rng: &mut ChaCha8Rng, byte: u8) {
        let found = walk(&self.volume);
        let is_directory =
            |found: &&Found| found.depth <= DEPTH_MAX && self.volume.entries(found.file).is_ok();
        let directories: Vec<FileId> =
            found.iter().filter(is_directory).map(|found| found.file).chain([ROOT]).collect();
        let free = DirEntry { directory: pick(&directories, rng), name: OsStr::new(pick(&NAMES, rng)) };
        let kind = rng.random_range(0..20);
        if kind < 5 || found.is_empty() {
            let new = if kind < 2 { NewFile::Directory } else { NewFile::File };
            let _ = self.volume.make(free, new, attributes());
            return self.observe();
        }
        let Found { directory, name, file, .. } = &found[rng.random_range(0..found.len())];
        let taken = DirEntry { directory: *directory, name };
        let start = rng.random_range(0..CELLS_MAX / 2) * CELL;
        let length = rng.random_range(1..=CELLS_MAX / 2) * CELL;
        let _ = match kind {
            5..8 => self.volume.rename(taken, free, RenameMode::Replace),
            8 => self.volume.rename(taken, free, RenameMode::Exchange),
            9 => self.volume.link(*file, free),
            10 | 11 => self.volume.unlink(taken).or_else(|_| self.volume.remove_directory(taken)),
            12..15 => self.volume.write(*file, start, &vec![byte; length as usize], NOW),
            15 => self.volume.set_length(*file, start, NOW),
            16 => self.volume.clear(*file, start, length, NOW),
            17 => return self.sync_range(*file, start..start + length),
            18 => return self.sync(*file, pick(&[Sync::Data, Sync::Everything], rng)),
            _ => return self.sync(free.directory, Sync::Everything),
        };
        self.observe();
    }

    /// Notes the current contents, and withdraws the promises about what has changed.
    fn observe(&mut self) {
        let volume = &self.volume;
        let named: BTreeSet<FileId> = walk(volume).into_iter().map(|found| found.file).collect();
        self.synced.retain(|file| named.contains(file));
        self.entries.retain(|(directory, name), file| {
            volume.find(DirEntry { directory: *directory, name: OsStr::new(name) }).ok() == *file
        });
        for file in named {
            let Ok(length) = volume.length(file) else { continue };
            let history = self.files.entry(file).or_default();
            history.lengths.insert(length);
            for cell in 0..CELLS_MAX {
                history.cells.entry(cell).or_default().insert(byte_at(volume, file, cell * CELL));
            }
        }
    }

    fn sync(&mut self, file: FileId, sync: Sync) {
        self.volume.sync(file, sync).unwrap();
        self.files.remove(&file);
        self.synced.insert(file);
        if self.volume.entries(file).is_ok() {
            for name in NAMES {
                let named = self.volume.find(DirEntry { directory: file, name: OsStr::new(name) }).ok();
                self.entries.insert((file, name), named);
            }
        }
        self.observe();
    }

    fn sync_range(&mut self, file: FileId, range: Range<u64>) {
        let Ok(length) = self.volume.length(file) else { return };
        self.volume.sync_part(file, range.start, range.end - range.start).unwrap();
        let history = self.files.get_mut(&file).unwrap();
        history.cells.retain(|cell, _| !range.contains(&(cell * CELL)) || length <= cell * CELL);
        self.synced.insert(file);
        self.observe();
    }

    fn check(&self, unsynced: &Unsynced, choice: &Choice) {
        let state = unsynced.state(choice);
        self.check_names(&state);
        let mut pages = 0;
        for file in regular_files(&state) {
            self.check_contents(&state, file);
            pages += state.pages(file).unwrap().count();
        }
        assert_eq!(state.used_bytes(), (pages * PAGE_BYTES) as u64, "files without a name take no room");
        assert_eq!(state.unsynced().operations(), [], "a second power loss takes nothing");
        self.check_description(unsynced, choice, &state);
    }

    fn check_names(&self, state: &Volume) {
        let found = walk(state);
        let named: BTreeSet<FileId> = found.iter().map(|found| found.file).chain([ROOT]).collect();
        assert!(self.synced.is_subset(&named), "a synced file that nobody unlinked has a name");
        for ((directory, name), file) in
            self.entries.iter().filter(|((directory, _), _)| named.contains(directory))
        {
            let entry = DirEntry { directory: *directory, name: OsStr::new(name) };
            assert_eq!(state.find(entry).ok(), *file, "a synced entry stays");
        }
    }

    fn check_contents(&self, state: &Volume, file: FileId) {
        let history = &self.files[&file];
        let length = state.length(file).unwrap();
        let lengths = history.lengths.first().unwrap()..=history.lengths.last().unwrap();
        assert!(lengths.contains(&&length), "the length {length} is outside of {lengths:?}");
        assert!(state.pages(file).unwrap().all(|(offset, _)| offset < length), "no page lies beyond the end");
        for offset in (0..CELLS_MAX * CELL).step_by(SECTOR_BYTES) {
            let byte = byte_at(state, file, offset);
            assert!(
                history.cells[&(offset / CELL)].contains(&byte),
                "byte {offset} was not {byte} since its sync"
            );
        }
    }

    fn check_description(&self, unsynced: &Unsynced, choice: &Choice, state: &Volume) {
        let loss = unsynced.describe(choice);
        let is_same = self.volume.differences(state).is_empty();
        assert!(is_same || !loss.is_empty(), "a loss is described");
        assert!(is_same || state.content_hash() != self.volume.content_hash(), "the hash tells states apart");
        for file in regular_files(state).intersection(&regular_files(&self.volume)) {
            let path = state.path(*file).unwrap();
            let described = loss.files.iter().find(|described| described.path == path);
            if described
                .is_some_and(|described| described.truncation.is_some_and(|truncation| !truncation.is_kept))
            {
                continue;
            }
            for offset in (0..self.volume.length(*file).unwrap()).step_by(SECTOR_BYTES) {
                let is_lost = byte_at(state, *file, offset) != byte_at(&self.volume, *file, offset);
                let is_described = described
                    .is_some_and(|described| described.lost.iter().any(|range| range.contains(&offset)));
                assert!(
                    is_described || !is_lost,
                    "the loss of byte {offset} of {path} is described: {loss:?}"
                );
            }
        }
    }

    fn check_choices(&self, rng: &mut ChaCha8Rng) {
        let hash = self.volume.content_hash();
        let unsynced = self.volume.unsynced();
        let all_kept = unsynced.all_kept();
        assert_eq!(self.volume.differences(&unsynced.state(&all_kept)), []);
        assert_eq!(unsynced.state(&all_kept).content_hash(), hash);
        let described = unsynced.describe(&all_kept);
        assert!(described.names.iter().all(|name| name.is_kept), "{described:?}");
        assert!(
            described.files.iter().all(|file| file.lost.is_empty() && file.truncation.is_some()),
            "{described:?}"
        );
        assert_eq!(unsynced.ext4(&all_kept), Ext4::Possible);
        self.check(&unsynced, &unsynced.all_lost());
        for _ in 0..CHOICES {
            let mut choice = unsynced.draw(rng);
            for index in 0..unsynced.operations().len() {
                if rng.random_range(0..4) == 0 {
                    let fate = pick(&[Fate::Lost, Fate::Kept, Fate::Torn { sectors: rng.random() }], rng);
                    unsynced.set(&mut choice, index, fate);
                }
            }
            self.check(&unsynced, &choice);
            for file_system in LinuxFileSystem::ALL {
                assert!(
                    !unsynced.nearest_on(file_system, &choice).is_empty(),
                    "{file_system}: {choice:?} of {:#?}",
                    unsynced.operations()
                );
            }
        }
        assert_eq!(self.volume.content_hash(), hash, "the live volume is untouched");
    }
}

#[test]
#[ignore = "long"]
fn no_power_loss_takes_more_than_what_was_not_synced() {
    for seed in 0..PROGRAMS {
        println!("seed {seed}");
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut machine = Machine::new();
        for number in 1..=STEPS {
            machine.step(&mut rng, number);
            if number % 10 == 0 {
                machine.check_choices(&mut rng);
            }
        }
    }
}
