//! What a disk has after a power loss, said as simply as possible: the steps that reached it are done again, in their order.
//!
//! This is slow, and has no state beside the list of steps. So it has nothing in common with the crate. It describes `posix`;
//! `file_systems` tests what ext4, XFS and btrfs keep beyond that.

use std::collections::{BTreeMap, BTreeSet};

use disks::Sync;

/// The entries of the test: two files in the topmost directory, one in another.
pub(crate) const ENTRIES: [Entry; 3] =
    [Entry { directory: 0, name: "a" }, Entry { directory: 0, name: "b" }, Entry { directory: 1, name: "a" }];

/// The names that the other directory has in turn.
pub(crate) const DIRECTORIES: [Entry; 2] =
    [Entry { directory: 0, name: "folder" }, Entry { directory: 0, name: "moved" }];

/// The number of the other directory among the files.
const DIRECTORY: usize = 0;

/// A file in one of two directories.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Entry {
    pub(crate) directory: usize,
    pub(crate) name: &'static str,
}

/// What a program does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Step {
    Create(Entry),
    /// Appends a block with the number of the step.
    Append(Entry, Way),
    Cut(Entry),
    /// Overwrites the file with zeros.
    Clear(Entry),
    /// Gives the file an extended attribute.
    Mark(Entry),
    Link(Entry, Entry),
    Rename(Entry, Entry),
    Unlink(Entry),
    Sync(Entry),
    SyncData(Entry),
    SyncDirectory(usize),
    /// Gives the other directory its other name.
    MoveDirectory,
}

/// All ways to write. The first two differ for a disk; only the kernel can tell the others from the first.
pub(crate) const WAYS: [Way; 5] = [Way::Plain, Way::Synced, Way::Direct, Way::Mapped, Way::Pushed];

/// How a program writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Way {
    Plain,
    /// Past the memory of the machine (`O_DIRECT`).
    Direct,
    /// Through a shared mapping.
    Mapped,
    /// With `sync_file_range` afterwards, which promises nothing.
    Pushed,
    /// With `O_DSYNC`.
    Synced,
}

/// What is in an entry.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Content {
    /// The first byte of each block.
    pub(crate) blocks: Vec<u8>,
    pub(crate) is_marked: bool,
}

/// The contents of all entries. A directory is empty.
pub(crate) type Tree = BTreeMap<Entry, Content>;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Cause {
    Made,
    Moved,
    /// The new name of a move that was split.
    Linked,
}

/// A change of entries: what each of them names afterwards.
#[derive(Debug, Clone)]
struct Change {
    cause: Cause,
    /// The file that is made, moved or removed.
    file: usize,
    /// The file whose name it takes.
    replaced: Option<usize>,
    entries: Vec<(Entry, Option<usize>)>,
    reached: bool,
    /// Whether btrfs has it in its tree log.
    is_logged: bool,
}

/// A file, as it is and as the disk has it.
#[derive(Debug, Clone, Default)]
struct File {
    now: Content,
    synced: Content,
    /// It was shorter than what the disk has.
    was_cut: bool,
    /// It was marked after its last sync.
    was_marked: bool,
    /// Whether btrfs has it in its tree log, and so logs the later changes of its names.
    is_logged: bool,
}

/// A disk, as the list of changes and the files.
#[derive(Debug, Clone)]
pub(crate) struct Specification {
    changes: Vec<Change>,
    files: Vec<File>,
    /// The directories that btrfs has in its tree log.
    logged_directories: BTreeSet<usize>,
}

/// Everything that can be done, with writes in these ways.
pub(crate) fn steps(ways: &[Way]) -> Vec<Step> {
    let single = [Step::Create, Step::Cut, Step::Clear, Step::Mark, Step::Unlink, Step::Sync, Step::SyncData];
    let mut steps: Vec<Step> = single.iter().flat_map(|step| ENTRIES.map(step)).collect();
    steps.extend(ways.iter().flat_map(|way| ENTRIES.map(|entry| Step::Append(entry, *way))));
    let pairs = ENTRIES.into_iter().flat_map(|from| ENTRIES.map(|to| (from, to)));
    let pairs = pairs.filter(|(from, to)| from != to);
    steps.extend(pairs.flat_map(|(from, to)| [Step::Link(from, to), Step::Rename(from, to)]));
    steps.extend([Step::SyncDirectory(0), Step::SyncDirectory(1), Step::MoveDirectory]);
    steps
}

impl Specification {
    /// A disk with an empty directory.
    pub(crate) fn new() -> Self {
        let entries = vec![(DIRECTORIES[0], Some(DIRECTORY))];
        let change = Change {
            cause: Cause::Made,
            file: DIRECTORY,
            replaced: None,
            entries,
            reached: true,
            is_logged: false,
        };
        Self { changes: vec![change], files: vec![File::default()], logged_directories: BTreeSet::new() }
    }

    /// Does a step; returns false if it is impossible.
    pub(crate) fn step(&mut self, step: Step, number: u8) -> bool {
        let now = self.names(|_| true);
        let file = |entry: Entry| now.get(&entry).copied();
        match step {
            Step::Create(entry) => {
                let new = self.files.len();
                return file(entry).is_none() && {
                    self.files.push(File::default());
                    self.change(Cause::Made, new, vec![(entry, Some(new))])
                };
            }
            Step::Link(from, to) => {
                return file(to).is_none()
                    && file(from)
                        .is_some_and(|file| self.change(Cause::Moved, file, vec![(to, Some(file))]));
            }
            Step::Rename(from, to) => {
                return file(from) != file(to)
                    && file(from).is_some_and(|file| {
                        self.change(Cause::Moved, file, vec![(from, None), (to, Some(file))])
                    });
            }
            Step::Unlink(entry) => {
                return file(entry).is_some_and(|file| self.change(Cause::Moved, file, vec![(entry, None)]));
            }
            Step::SyncDirectory(directory) => {
                self.sync_directory(directory);
                return true;
            }
            Step::MoveDirectory => {
                let [from, to] = if file(DIRECTORIES[0]).is_some() {
                    DIRECTORIES
                } else {
                    [DIRECTORIES[1], DIRECTORIES[0]]
                };
                return self.change(Cause::Moved, DIRECTORY, vec![(from, None), (to, Some(DIRECTORY))]);
            }
            Step::Append(entry, _)
            | Step::Cut(entry)
            | Step::Clear(entry)
            | Step::Mark(entry)
            | Step::Sync(entry)
            | Step::SyncData(entry) => {
                let Some(file) = file(entry) else { return false };
                self.step_on(file, step, number);
            }
        }
        true
    }

    fn step_on(&mut self, number: usize, step: Step, block: u8) {
        let file = &mut self.files[number];
        match step {
            Step::Append(_, way) => {
                file.now.blocks.push(block);
                if way == Way::Synced {
                    file.sync_last_block();
                    self.log(number);
                    self.reach(|change| change.file == number);
                }
            }
            Step::Cut(_) => {
                file.was_cut |= !file.synced.blocks.is_empty();
                file.now.blocks.clear();
            }
            Step::Clear(_) => file.now.blocks.fill(0),
            Step::Mark(_) => {
                file.now.is_marked = true;
                file.was_marked = true;
            }
            Step::Sync(_) | Step::SyncData(_) => {
                let sync = if matches!(step, Step::Sync(_)) { Sync::Everything } else { Sync::Data };
                let commits = file.has_changed_inode(sync);
                let is_dirty = commits || file.now != file.synced;
                *file = File {
                    now: file.now.clone(),
                    synced: file.now.clone(),
                    is_logged: file.is_logged,
                    ..File::default()
                };
                if is_dirty || self.pending().any(|change| change.file == number) {
                    self.log(number);
                }
                if commits || self.is_new(number) || sync == Sync::Everything {
                    self.reach(|change| change.file == number);
                }
            }
            Step::Create(_)
            | Step::Link(..)
            | Step::Rename(..)
            | Step::Unlink(_)
            | Step::SyncDirectory(_)
            | Step::MoveDirectory => unreachable!("this changes names only"),
        }
    }

    /// What is there after a power loss.
    pub(crate) fn after_power_loss(&self) -> Tree {
        let names = self.names(|change| change.reached);
        names.into_iter().map(|(entry, file)| (entry, self.files[file].synced.clone())).collect()
    }

    fn names(&self, counts: impl Fn(&Change) -> bool) -> BTreeMap<Entry, usize> {
        let mut names = BTreeMap::new();
        for (entry, file) in
            self.changes.iter().filter(|change| counts(change)).flat_map(|change| &change.entries)
        {
            match file {
                Some(file) => names.insert(*entry, *file),
                None => names.remove(entry),
            };
        }
        names
    }

    fn change(&mut self, cause: Cause, file: usize, entries: Vec<(Entry, Option<usize>)>) -> bool {
        let (last, _) = entries[entries.len() - 1];
        let replaced = self.names(|_| true).get(&last).copied();
        let leaves_logged_directory = entries
            .iter()
            .any(|(entry, file)| file.is_none() && self.logged_directories.contains(&entry.directory));
        let is_logged = self.files[file].is_logged || leaves_logged_directory;
        self.changes.push(Change { cause, file, replaced, entries, reached: false, is_logged });
        true
    }

    fn is_new(&self, file: usize) -> bool {
        self.changes
            .iter()
            .any(|change| change.cause == Cause::Made && change.file == file && !change.reached)
    }

    fn pending(&self) -> impl Iterator<Item = &Change> {
        self.changes.iter().filter(|change| !change.reached)
    }

    /// Puts a file that still has a name into the tree log, with the changes of its names.
    fn log(&mut self, file: usize) {
        self.files[file].is_logged = true;
        self.changes
            .iter_mut()
            .filter(|change| change.file == file)
            .for_each(|change| change.is_logged = true);
    }

    /// The entries of a directory reach the disk, and so does its own name.
    fn sync_directory(&mut self, directory: usize) {
        let is_own = |change: &Change| directory == 1 && change.file == DIRECTORY;
        let is_in = |change: &Change| change.entries.iter().any(|(it, _)| it.directory == directory);
        if self.pending().any(|change| is_own(change) || is_in(change)) {
            self.logged_directories.insert(directory);
        }
        self.split_moves_into(directory);
        self.reach(|change| is_own(change) || is_in(change));
    }

    /// A file that was moved here from the other directory gets its new name before it loses the old one, unless btrfs has logged the move.
    fn split_moves_into(&mut self, directory: usize) {
        for at in (0..self.changes.len()).rev() {
            let change = self.changes[at].clone();
            let [old, new] = change.entries[..] else { continue };
            let is_move = old.0.directory != directory && new.0.directory == directory;
            if is_move && !change.reached && !change.is_logged && !self.is_new(change.file) {
                self.changes[at] = Change { entries: vec![old], replaced: None, ..change.clone() };
                self.changes.insert(at, Change { entries: vec![new], cause: Cause::Linked, ..change });
            }
        }
    }

    /// Some changes reach the disk, and every earlier one that has an entry or a file in common with one that does.
    fn reach(&mut self, which: impl Fn(&Change) -> bool) {
        let mut due: BTreeSet<usize> =
            (0..self.changes.len()).filter(|at| which(&self.changes[*at])).collect();
        loop {
            let needs = |later: &Change, earlier: &Change| {
                let touches = |entry: &Entry| later.entries.iter().any(|(it, _)| it == entry);
                let names = |file: usize| {
                    (later.file == file && later.cause != Cause::Linked) || later.replaced == Some(file)
                };
                earlier.entries.iter().any(|(entry, _)| touches(entry))
                    || names(earlier.file)
                    || earlier.replaced.is_some_and(names)
            };
            let is_needed =
                |at: &usize| due.range(at + 1..).any(|it| needs(&self.changes[*it], &self.changes[*at]));
            let more: BTreeSet<usize> = (0..self.changes.len()).filter(is_needed).collect();
            if more.is_subset(&due) {
                break;
            }
            due.extend(more);
        }
        due.into_iter().for_each(|at| self.changes[at].reached = true);
    }
}

impl File {
    /// Whether a sync has to write the inode, and so commits the journal.
    fn has_changed_inode(&self, sync: Sync) -> bool {
        let holes = |content: &Content| content.blocks.iter().map(|block| *block == 0).collect::<Vec<_>>();
        let has_new_times = self.now != self.synced || self.was_marked;
        self.was_cut || holes(&self.now) != holes(&self.synced) || (sync == Sync::Everything && has_new_times)
    }

    /// The last block reaches the disk, and so does a truncation before it.
    fn sync_last_block(&mut self) {
        if self.was_cut {
            self.synced.blocks.clear();
            self.was_cut = false;
        }
        let length = self.now.blocks.len();
        self.synced.blocks.resize(length, 0);
        self.synced.blocks[length - 1] = self.now.blocks[length - 1];
    }
}
