//! A disk does what its specification says: all short sequences of steps, and many long ones, each with a power loss at its end.

use std::ffi::OsStr;
use std::time::SystemTime;

use disks::{Attributes, DirEntry, FileId, NewFile, Owner, ROOT, RenameMode, Sync, Volume};
use nemesis_policy::disk::PAGE_BYTES;

use crate::specification::{
    Content, DIRECTORIES, ENTRIES, Entry, Specification, Step, Tree, WAYS, Way, steps,
};

/// All sequences of this many steps are played.
const STEPS_ALL: u8 = 4;

/// Number and length of the random sequences.
const RANDOM: (u64, u8) = (3_000, 30);

const BLOCK: u64 = PAGE_BYTES as u64;

/// A disk with two directories.
#[derive(Clone)]
struct Machine {
    volume: Volume,
    directories: [FileId; 2],
}

impl Machine {
    fn new() -> Self {
        let attributes = Attributes::new(0o755, Owner { user: 1, group: 1 }, SystemTime::UNIX_EPOCH);
        let mut volume = Volume::new(attributes.clone(), 1 << 30);
        let directory = DirEntry { directory: ROOT, name: OsStr::new(DIRECTORIES[0].name) };
        let directory = volume.make(directory, NewFile::Directory, attributes).unwrap();
        volume.sync_all();
        Self { volume, directories: [ROOT, directory] }
    }

    fn entry(&self, entry: Entry) -> DirEntry<'static> {
        DirEntry { directory: self.directories[entry.directory], name: OsStr::new(entry.name) }
    }

    fn file(&self, entry: Entry) -> FileId {
        self.volume.find(self.entry(entry)).expect("the specification has it")
    }

    fn step(&mut self, step: Step, number: u8) {
        let now = SystemTime::UNIX_EPOCH;
        let owner = Owner { user: 1, group: 1 };
        let done = match step {
            Step::Create(entry) => self
                .volume
                .make(self.entry(entry), NewFile::File, Attributes::new(0o644, owner, now))
                .map(drop),
            Step::Append(entry, way) => {
                let file = self.file(entry);
                let end = self.volume.length(file).unwrap();
                self.volume.write(file, end, &[number; PAGE_BYTES], now).unwrap();
                if way == Way::Synced { self.volume.sync_part(file, end, BLOCK) } else { Ok(()) }
            }
            Step::Cut(entry) => self.volume.set_length(self.file(entry), 0, now),
            Step::Clear(entry) => self.volume.clear(self.file(entry), 0, u64::MAX, now),
            Step::Mark(entry) => self.volume.attributes_to_change(self.file(entry)).map(|attributes| {
                attributes.extended.insert("user.mark".into(), Vec::new());
            }),
            Step::Link(from, to) => self.volume.link(self.file(from), self.entry(to)),
            Step::Rename(from, to) => {
                self.volume.rename(self.entry(from), self.entry(to), RenameMode::Replace)
            }
            Step::Unlink(entry) => self.volume.unlink(self.entry(entry)),
            Step::Sync(entry) => self.volume.sync(self.file(entry), Sync::Everything),
            Step::SyncData(entry) => self.volume.sync(self.file(entry), Sync::Data),
            Step::SyncDirectory(directory) => self.volume.sync(self.directories[directory], Sync::Everything),
            Step::MoveDirectory => {
                let [from, to] = DIRECTORIES.map(|entry| self.entry(entry));
                let is_moved = self.volume.find(from).is_err();
                let (from, to) = if is_moved { (to, from) } else { (from, to) };
                self.volume.rename(from, to, RenameMode::Replace)
            }
        };
        assert_eq!(done, Ok(()), "{step:?}");
    }

    fn tree(&self) -> Tree {
        let read = |entry: Entry| {
            let file = self.volume.find(self.entry(entry)).ok()?;
            Some((entry, content(&self.volume, file)))
        };
        ENTRIES.into_iter().chain(DIRECTORIES).filter_map(read).collect()
    }

    fn after_power_loss(&self) -> Tree {
        let mut machine = self.clone();
        machine.volume.lose_power(None);
        let tree = machine.tree();
        machine.volume.lose_power(None);
        assert_eq!(machine.tree(), tree, "a second power loss takes nothing");
        tree
    }
}

/// What a file has. A directory has nothing.
fn content(volume: &Volume, file: FileId) -> Content {
    let length = volume.length(file).unwrap_or(0);
    let first_byte = |offset: u64| volume.read(file, offset, 1).unwrap()[0];
    Content {
        blocks: (0..length).step_by(PAGE_BYTES).map(first_byte).collect(),
        is_marked: !volume.attributes(file).unwrap().extended.is_empty(),
    }
}

/// Plays every continuation of `played`. Returns their number.
fn play_all(machine: &Machine, specification: &Specification, played: &mut Vec<Step>, steps: &[Step]) -> u64 {
    let number = u8::try_from(played.len()).unwrap();
    if number == STEPS_ALL {
        return 0;
    }
    let mut count = 0;
    for step in steps {
        let mut specification = specification.clone();
        if !specification.step(*step, number + 1) {
            continue;
        }
        let mut machine = machine.clone();
        machine.step(*step, number + 1);
        played.push(*step);
        assert_eq!(machine.after_power_loss(), specification.after_power_loss(), "after {played:?}");
        count += 1 + play_all(&machine, &specification, played, steps);
        played.pop();
    }
    count
}

#[test]
#[ignore = "long"]
fn every_short_sequence_keeps_and_loses_what_the_specification_says() {
    let count = play_all(&Machine::new(), &Specification::new(), &mut Vec::new(), &steps(&WAYS[..2]));
    assert!(10_000 < count, "{count} sequences");
}

#[test]
#[ignore = "long"]
fn random_long_sequences_keep_and_lose_what_the_specification_says() {
    let (count, length) = RANDOM;
    let steps = steps(&WAYS);
    for seed in 0..count {
        let mut rng = fastrand::Rng::with_seed(seed);
        let mut machine = Machine::new();
        let mut specification = Specification::new();
        let mut played = Vec::new();
        for number in 1..=length {
            let step = steps[rng.usize(..steps.len())];
            if specification.step(step, number) {
                machine.step(step, number);
                played.push(step);
                let found = machine.after_power_loss();
                let expected = specification.after_power_loss();
                assert_eq!(found, expected, "seed {seed}, after {played:?}");
            }
        }
    }
}
