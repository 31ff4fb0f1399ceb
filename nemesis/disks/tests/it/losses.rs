//! The well-known ways to lose data are possible, and are described in words.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::time::SystemTime;

use disks::{
    Attributes, Choice, Difference, DifferenceKind, DirEntry, Fate, FileId, NewFile, Owner, ROOT, RenameMode,
    Sync, SyncScope, Unsynced, Volume,
};
use nemesis_policy::disk::{Ext4, Failure, LinuxFileSystem, PAGE_BYTES};
use nix::errno::Errno;
use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;

const NOW: SystemTime = SystemTime::UNIX_EPOCH;
const PAGE: u64 = PAGE_BYTES as u64;
const ON_EXT4: &str = "This can happen on ext4 with default options.";
const ON_ALL: &str = "This can happen on ext4, XFS and btrfs with default options.";

/// A disk with the durable files `f`, of three pages of `o`, and `log`.
struct Machine {
    volume: Volume,
    f: FileId,
    log: FileId,
}

fn entry(name: &str) -> DirEntry<'_> {
    DirEntry { directory: ROOT, name: OsStr::new(name) }
}

fn attributes() -> Attributes {
    Attributes::new(0o755, Owner { user: 1, group: 1 }, NOW)
}

impl Machine {
    fn new() -> Self {
        let mut machine = Self { volume: Volume::new(attributes(), 1 << 30), f: ROOT, log: ROOT };
        machine.f = machine.create("f", &[b'o'; 3 * PAGE_BYTES]);
        machine.log = machine.create("log", b"L");
        machine.volume.sync_all();
        machine
    }

    fn create(&mut self, name: &str, bytes: &[u8]) -> FileId {
        let file = self.volume.make(entry(name), NewFile::File, attributes()).unwrap();
        self.volume.write(file, 0, bytes, NOW).unwrap();
        file
    }

    fn write_pages(&mut self, first: u64, count: usize) {
        self.volume.write(self.f, first * PAGE, &vec![b'n'; count * PAGE_BYTES], NOW).unwrap();
    }

    fn rename(&mut self, from: &str, to: &str) {
        self.volume.rename(entry(from), entry(to), RenameMode::Replace).unwrap();
    }

    fn append_to_log(&mut self) {
        self.volume.write(self.log, self.volume.length(self.log).unwrap(), b"L", NOW).unwrap();
        self.volume.sync(self.log, Sync::Data).unwrap();
    }

    /// The sentences for the loss in which only the operations with these descriptions arrive.
    fn sentences(&self, arrived: &[(&str, Fate)]) -> Vec<String> {
        let unsynced = self.volume.unsynced();
        let mut choice = unsynced.all_lost();
        for (text, fate) in arrived {
            let index = unsynced.operations().iter().position(|operation| operation.to_string() == *text);
            unsynced.set(
                &mut choice,
                index.unwrap_or_else(|| panic!("{text}: {:?}", unsynced.operations())),
                *fate,
            );
        }
        unsynced.describe(&choice).sentences()
    }

    /// What random power losses leave: all of it, and what is said to be possible on ext4.
    fn outcomes(&self) -> Outcomes {
        let unsynced = self.volume.unsynced();
        let mut rng = ChaCha8Rng::seed_from_u64(1);
        let mut outcomes = Outcomes::default();
        for _ in 0..500 {
            let choice = unsynced.draw(&mut rng);
            let seen = look(&unsynced, &choice);
            if unsynced.ext4(&choice) == Ext4::Possible {
                outcomes.on_ext4.insert(seen.clone());
            }
            outcomes.all.insert(seen);
        }
        outcomes
    }
}

#[derive(Debug, Default)]
struct Outcomes {
    all: BTreeSet<String>,
    on_ext4: BTreeSet<String>,
}

/// Each file but `log`, with one letter for each page: `0` for zeros, and `~` for a mixture.
fn look(unsynced: &Unsynced, choice: &Choice) -> String {
    let state = unsynced.state(choice);
    let letter = |page: &[u8]| match page[0] {
        first if page.iter().any(|byte| *byte != first) => '~',
        0 => '0',
        first => char::from(first),
    };
    let show = |(name, file): (std::ffi::OsString, FileId)| {
        let pages: String = state.read(file, 0, 1 << 20).unwrap().chunks(PAGE_BYTES).map(letter).collect();
        format!("{}={pages}", name.display())
    };
    let files = state.entries(ROOT).unwrap().into_iter().filter(|(name, _)| name != "log");
    files.map(show).collect::<Vec<_>>().join(" ")
}

fn set(texts: &[&str]) -> BTreeSet<String> {
    texts.iter().map(|text| (*text).to_owned()).collect()
}

#[test]
fn a_rename_can_overtake_the_data_and_ext4_allocates_it_first_when_a_file_is_replaced() {
    let mut machine = Machine::new();
    machine.create("t", &[b'n'; PAGE_BYTES]);
    machine.rename("t", "f");
    machine.append_to_log();
    let outcomes = machine.outcomes();
    assert!(outcomes.all.is_superset(&set(&["f=", "f=0", "f=n", "f=ooo"])), "{outcomes:?}");
    assert_eq!(outcomes.on_ext4, set(&["f=0", "f=n"]));
}

#[test]
fn an_unlink_can_overtake_the_snapshot_that_replaces_the_file() {
    let mut machine = Machine::new();
    machine.create("t", &[b'n'; PAGE_BYTES]);
    machine.rename("t", "g");
    machine.volume.unlink(entry("f")).unwrap();
    machine.append_to_log();
    assert_eq!(machine.outcomes().on_ext4, set(&["g=", "g=0", "g=n"]));
}

#[test]
fn a_truncation_can_arrive_without_the_new_data_but_not_the_data_without_it() {
    let mut machine = Machine::new();
    machine.volume.set_length(machine.f, 0, NOW).unwrap();
    machine.write_pages(0, 1);
    assert_eq!(machine.outcomes().all, set(&["f=", "f=0", "f=n", "f=ooo"]));
    assert_eq!(
        machine.sentences(&[("the truncation of `f` to length 0", Fate::Kept)]),
        [
            "`f` was truncated to 0 bytes, which reached the disk without a sync; it lost bytes 0-4095; it is now empty.",
            ON_ALL
        ]
    );
}

#[test]
fn a_truncation_that_arrives_counts_as_a_loss_until_new_data_arrives_too() {
    let is_harmless = |volume: &Volume| {
        let unsynced = volume.unsynced();
        unsynced.describe(&unsynced.all_kept()).is_empty()
    };
    let mut machine = Machine::new();
    machine.volume.set_length(machine.f, 0, NOW).unwrap();
    assert!(!is_harmless(&machine.volume));
    machine.write_pages(0, 1);
    assert!(is_harmless(&machine.volume));
}

#[test]
#[ignore = "long"]
fn the_last_page_of_a_long_append_can_arrive_alone() {
    let mut machine = Machine::new();
    machine.write_pages(3, 20);
    assert!(machine.outcomes().on_ext4.contains(&format!("f=ooo{}n", "0".repeat(19))));
}

#[test]
fn a_short_append_can_leave_zeros_on_ext4() {
    let mut machine = Machine::new();
    machine.rename("log", "short");
    machine.volume.sync_all();
    machine.volume.write(machine.log, 1, b"LL", NOW).unwrap();
    assert_eq!(machine.outcomes().on_ext4, set(&["f=ooo short=L", "f=ooo short=~"]));
    assert_eq!(
        machine.sentences(&[("the growth of `short` to length 3", Fate::Kept)]),
        ["`short` lost bytes 1-2; it now has zeros in bytes 1-2.", ON_EXT4]
    );
}

#[test]
fn overwritten_pages_arrive_whole_or_torn_or_not_at_all() {
    let mut machine = Machine::new();
    machine.write_pages(0, 2);
    assert!(machine.outcomes().on_ext4.is_superset(&set(&["f=noo", "f=ono", "f=nno", "f=ooo", "f=~~o"])));
    assert_eq!(
        machine.sentences(&[("the write of bytes 0-4095 of `f`", Fate::Torn { sectors: 0b1111_1001 })]),
        [
            "`f` lost bytes 512-1535 and 4096-8191; it has a torn write in bytes 0-4095.",
            "This can happen on ext4 and XFS with default options."
        ]
    );
}

#[test]
fn a_synced_range_is_durable_and_the_rest_of_the_file_is_not() {
    let mut machine = Machine::new();
    machine.write_pages(2, 1);
    machine.write_pages(0, 1);
    machine.volume.sync_part(machine.f, 0, PAGE).unwrap();
    assert_eq!(machine.outcomes().all, set(&["f=non", "f=noo", "f=no~"]));
}

#[test]
fn an_fdatasync_that_changes_the_length_takes_a_rename_along() {
    let mut machine = Machine::new();
    machine.rename("f", "g");
    machine.write_pages(0, 1);
    machine.volume.sync(machine.f, Sync::Data).unwrap();
    assert_eq!(machine.outcomes().on_ext4, set(&["f=noo", "g=noo"]));
    machine.write_pages(3, 1);
    machine.volume.sync(machine.f, Sync::Data).unwrap();
    assert_eq!(machine.outcomes().all, set(&["g=noon"]));
}

/// Makes these directories and a file `g` in the last, each inside the one before, and syncs them. Returns all of them.
fn nested(volume: &mut Volume, names: &[&str]) -> Vec<FileId> {
    let mut made = vec![ROOT];
    for name in names.iter().chain(&["g"]) {
        let new = if *name == "g" { NewFile::File } else { NewFile::Directory };
        let directory = made[made.len() - 1];
        made.push(volume.make(DirEntry { directory, ..entry(name) }, new, attributes()).unwrap());
    }
    volume.sync_all();
    made.split_off(1)
}

#[test]
fn a_file_that_leaves_a_directory_survives_the_removal_of_that_directory() {
    let mut volume = Machine::new().volume;
    let [staging, job, file] = nested(&mut volume, &["staging", "job"])[..] else {
        panic!("three were made")
    };
    let [store, _] = nested(&mut volume, &["store"])[..] else { panic!("two were made") };
    let to = DirEntry { directory: store, ..entry("moved") };
    volume.rename(DirEntry { directory: job, ..entry("g") }, to, RenameMode::Replace).unwrap();
    volume.remove_directory(DirEntry { directory: staging, ..entry("job") }).unwrap();
    volume.sync(staging, Sync::Everything).unwrap();
    volume.lose_power(None);
    assert_eq!(volume.find(to), Ok(file));
}

#[test]
fn a_directory_never_becomes_its_own_ancestor() {
    let mut volume = Machine::new().volume;
    let [a, x, y, _] = nested(&mut volume, &["a", "x", "y"])[..] else { panic!("four were made") };
    volume.rename(DirEntry { directory: a, ..entry("x") }, entry("x"), RenameMode::Replace).unwrap();
    volume.rename(entry("a"), DirEntry { directory: y, ..entry("a") }, RenameMode::Replace).unwrap();
    let unsynced = volume.unsynced();
    let mut choice = unsynced.all_lost();
    unsynced.set(&mut choice, 1, Fate::Kept);
    assert_eq!(unsynced.state(&choice).find(entry("x")), Ok(x));
}

#[test]
fn a_file_that_was_renamed_without_a_sync_is_described_with_its_old_name() {
    let mut machine = Machine::new();
    machine.create("nodes.tmp", &[1; 412]);
    machine.rename("nodes.tmp", "nodes.conf");
    let lost = machine.sentences(&[]);
    assert_eq!(
        lost,
        [
            "The creation of `nodes.tmp` was lost.",
            "The rename of `nodes.tmp` to `nodes.conf` was lost.",
            ON_ALL
        ]
    );
    machine.volume.sync(ROOT, Sync::Everything).unwrap();
    assert_eq!(
        machine.sentences(&[]),
        [
            "`nodes.conf` was renamed from `nodes.tmp`, whose 412 bytes were never synced; it is now empty.",
            ON_ALL
        ]
    );
}

#[test]
fn a_repeated_change_is_told_once_with_its_count() {
    let mut machine = Machine::new();
    for (from, to) in [("f", "g"), ("g", "f"), ("f", "g")] {
        machine.rename(from, to);
    }
    assert_eq!(
        machine.sentences(&[]),
        ["The rename of `f` to `g` was lost (2 times).", "The rename of `g` to `f` was lost.", ON_ALL]
    );
}

#[test]
fn changes_out_of_order_are_said_to_be_impossible_on_ext4() {
    let mut machine = Machine::new();
    machine.rename("f", "g");
    machine.volume.unlink(entry("log")).unwrap();
    assert_eq!(
        machine.sentences(&[("the removal of `log`", Fate::Kept)]),
        [
            "The rename of `f` to `g` was lost.",
            "The removal of `log` reached the disk without a sync.",
            "POSIX allows this, but ext4, XFS and btrfs do not do it. On ext4, its journal has the rename of `f` to `g` \
             before the removal of `log`."
        ]
    );
}

#[test]
fn a_repeated_fsync_succeeds_and_writes_only_what_has_changed_since_the_failed_one() {
    let mut machine = Machine::new();
    let scope = SyncScope::File(machine.f, Sync::Everything);
    machine.write_pages(0, 2);
    assert_eq!(machine.volume.try_sync(&scope, &[Failure::FailedSync]), Err(Errno::EIO));
    assert_eq!(machine.volume.try_sync(&scope, &[Failure::FailedSync]), Ok(()));
    machine.volume.write(machine.f, 0, b"n", NOW).unwrap();
    assert_eq!(machine.volume.try_sync(&scope, &[]), Ok(()));
    assert_eq!(machine.volume.read(machine.f, PAGE, 1).unwrap(), b"n", "programs still read what they wrote");
    assert_eq!(machine.outcomes().all, set(&["f=noo"]));
    assert_eq!(
        machine.sentences(&[])[0],
        "`f` lost bytes 4096-8191; it had bytes 4096-8191 marked clean by a failed fsync."
    );
}

#[test]
fn states_are_compared_by_path_and_page() {
    let mut machine = Machine::new();
    let before = machine.volume.clone();
    machine.write_pages(1, 1);
    machine.rename("log", "old");
    let at = |path: &str, kind| Difference { path: path.into(), kind };
    let changed = DifferenceKind::Changed { ranges: std::iter::once(PAGE..2 * PAGE).collect() };
    assert_eq!(
        before.differences(&machine.volume),
        [at("f", changed), at("log", DifferenceKind::Removed), at("old", DifferenceKind::Added)]
    );
    assert_ne!(machine.volume.content_hash(), before.content_hash());
    machine.volume.lose_power(None);
    assert_eq!(machine.volume.content_hash(), before.content_hash());
}

#[test]
fn a_loss_that_only_posix_allows_has_neighbours_on_ext4() {
    let nearest = |machine: &Machine, lost: &[&str]| -> Vec<String> {
        let unsynced = machine.volume.unsynced();
        let mut choice = unsynced.all_kept();
        for (index, operation) in unsynced.operations().iter().enumerate() {
            if lost.iter().any(|text| operation.to_string().starts_with(text)) {
                unsynced.set(&mut choice, index, Fate::Lost);
            }
        }
        assert_ne!(unsynced.ext4(&choice), Ext4::Possible);
        unsynced
            .nearest_on(LinuxFileSystem::Ext4, &choice)
            .iter()
            .map(|choice| unsynced.describe(choice).sentences().join(" "))
            .collect()
    };
    let mut replaced = Machine::new();
    replaced.create("new", b"n");
    replaced.rename("new", "f");
    let [zeros] = nearest(&replaced, &["the append", "the growth"]).try_into().unwrap();
    assert!(zeros.contains("now has zeros in bytes 0-0") && zeros.ends_with(ON_EXT4), "{zeros}");

    let mut reordered = Machine::new();
    reordered.create("a", b"");
    reordered.create("b", b"");
    let both_lost = format!("The creation of `a` was lost. The creation of `b` was lost. {ON_ALL}");
    assert_eq!(nearest(&reordered, &["the creation of `a`"]), ["Nothing was lost.", &both_lost]);
}
