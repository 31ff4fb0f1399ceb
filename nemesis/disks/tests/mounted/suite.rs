//! Programs on a mounted disk keep and lose exactly what is promised.
//!
//! Each test makes a directory, mounts a disk over it, and lets its power fail. As root, the full suite runs a second time as another user.
#![expect(clippy::unwrap_used, reason = "a test that cannot continue has failed")]
#![expect(clippy::disallowed_methods, reason = "slow disks are measured, and programs run beside the test")]

use std::io::{self, Read, Write};
use std::os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt, PermissionsExt, symlink};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{env, fs};

use disks::{Disk, Evidence, Filter};
use libtest_mimic::Arguments;
use nemesis_policy::disk::{Failure, FileOp, Loss};
use nix::mount::mount;
use nix::sys::stat::{Mode, SFlag, mknod};

use mapping::After;

mod databases;
mod files;
mod mapping;
mod names;
mod namespace;
#[path = "../it/specification.rs"]
mod specification;
mod steps;
mod syncs;

/// The user of the second round.
const NOBODY: u32 = 65534;

const TESTS: &[(&str, fn())] = &[
    ("only_synced_bytes_and_names_survive", only_synced_bytes_and_names_survive),
    ("a_new_file_keeps_its_name_if_it_is_synced", a_new_file_keeps_its_name_if_it_is_synced),
    ("a_rename_survives_when_its_folder_is_synced", a_rename_survives_when_its_directory_is_synced),
    ("writes_with_o_dsync_and_direct_writes_with_a_sync_survive", synchronous_writes_survive),
    ("a_shared_mapping_survives_as_far_as_it_was_synced", a_shared_mapping_survives_as_far_as_it_was_synced),
    ("sync_file_range_promises_nothing", sync_file_range_promises_nothing),
    ("o_dsync_syncs_its_range_only", syncs::o_dsync_syncs_its_range_only),
    ("msync_syncs_its_range_only", syncs::msync_syncs_its_range_only),
    ("sync_and_syncfs_sync_the_whole_disk", syncs::sync_and_syncfs_sync_the_whole_disk),
    ("a_range_can_be_collapsed", syncs::a_range_can_be_collapsed),
    (
        "a_full_disk_accepts_what_is_allocated_and_has_room_again",
        a_full_disk_accepts_what_is_allocated_and_has_room_again,
    ),
    ("a_direct_write_must_be_aligned", a_direct_write_must_be_aligned),
    ("files_get_their_times_from_the_clock_of_the_disk", files_get_their_times_from_the_clock_of_the_disk),
    ("the_owner_of_a_disk_drops_its_clock", the_owner_of_a_disk_drops_its_clock),
    ("a_disk_behaves_like_other_file_systems", a_disk_behaves_like_other_file_systems),
    (
        "a_file_has_the_same_bytes_as_on_the_machine_and_loses_what_was_not_synced",
        files::a_file_has_the_same_bytes_as_on_the_machine_and_loses_what_was_not_synced,
    ),
    ("names_behave_as_on_the_machine", names::names_behave_as_on_the_machine),
    (
        "programs_keep_and_lose_what_the_specification_says",
        steps::programs_keep_and_lose_what_the_specification_says,
    ),
    ("a_disk_fails_as_it_is_told", a_disk_fails_as_it_is_told),
    ("the_file_that_was_written_last_is_truncated", the_file_that_was_written_last_is_truncated),
    ("bit_rot_changes_stored_data_and_spares_preallocated_zeros", bit_rot_changes_stored_data),
    ("a_stalled_sync_ends_with_the_failure", a_stalled_sync_ends_with_the_failure),
    ("only_delayed_syncs_of_programs_are_counted", syncs::only_delayed_syncs_of_programs_are_counted),
    ("each_failure_is_seen_when_it_is_there", each_failure_is_seen_when_it_is_there),
    ("a_slow_sync_can_be_given_up", a_slow_sync_can_be_given_up),
    (
        "a_program_is_held_at_the_moment_for_which_its_owner_waits",
        a_program_is_held_at_the_moment_for_which_its_owner_waits,
    ),
    (
        "only_the_threads_that_serve_a_disk_have_its_device",
        only_the_threads_that_serve_a_disk_have_its_device,
    ),
    ("an_earlier_state_comes_back", an_earlier_state_comes_back),
    ("what_the_disk_has_is_in_the_folder_afterwards", what_the_disk_has_is_in_the_directory_afterwards),
    ("sqlite_keeps_what_its_mode_promises", databases::sqlite_keeps_what_its_mode_promises),
];

pub(crate) fn main() -> ExitCode {
    if let Some(written) = mapping::run().or_else(syncs::run) {
        return written;
    }
    let can_mount = namespace::enter().and_then(|()| disks::can_mount());
    let can_mount = can_mount
        .map_err(|error| format!("no disk can be mounted as user {}: {error}", nix::unistd::geteuid()));
    let trial = |&(name, test): &(&str, fn())| {
        let can_mount = can_mount.clone();
        skipped::trial(name, move || {
            skipped::require("fuse", can_mount);
            test();
        })
    };
    let mut arguments = Arguments::from_args();
    arguments.test_threads.get_or_insert(1);
    let conclusion = libtest_mimic::run(&arguments, TESTS.iter().map(trial).collect());
    let runs_again = skipped::is_full_suite() && can_mount.is_ok() && !arguments.list;
    let others = if runs_again { as_nobody() } else { Ok(true) };
    if conclusion.has_failed() || !others.expect("this program can start itself") {
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

/// Runs the tests again as a user without privileges, if this one is root.
fn as_nobody() -> io::Result<bool> {
    if !nix::unistd::geteuid().is_root() {
        if nix::unistd::geteuid().as_raw() != NOBODY {
            skipped::because("root", "the tests of mounted disks run only as this user");
        }
        return Ok(true);
    }
    let directory = tempfile::tempdir()?;
    fs::set_permissions(&directory, fs::Permissions::from_mode(0o777))?;
    open_device(&directory.path().join("fuse"))?;
    let program = directory.path().join("mounted");
    fs::copy(env::current_exe()?, &program)?;
    println!("again as user {NOBODY}:");
    let mut again = Command::new(program);
    again
        .args(env::args_os().skip(1))
        .env("TMPDIR", directory.path())
        .current_dir(&directory)
        .uid(NOBODY)
        .gid(NOBODY);
    Ok(again.status()?.success())
}

/// Lets every user open `/dev/fuse`, as most distributions do, but only in the mount namespace of this test.
fn open_device(path: &Path) -> io::Result<()> {
    let device = Path::new("/dev/fuse");
    let number = fs::metadata(device)?.rdev();
    mknod(path, SFlag::S_IFCHR, Mode::from_bits_truncate(0o666), number)?;
    fs::set_permissions(path, fs::Permissions::from_mode(0o666))?;
    Ok(mount(Some(path), device, None::<&str>, nix::mount::MsFlags::MS_BIND, None::<&str>)?)
}

/// A disk over a new directory.
struct Machine {
    disk: Disk,
    directory: tempfile::TempDir,
}

impl Machine {
    fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let disk = Disk::mount(&[directory.path().to_owned()], 1 << 30).unwrap();
        Self { disk, directory }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    fn lose_power(&mut self) {
        assert_eq!(self.disk.lose_power(Loss::Whole).unwrap(), Evidence::Seen);
    }

    fn names(&self) -> Vec<String> {
        let name = |entry: io::Result<fs::DirEntry>| entry.unwrap().file_name().into_string().unwrap();
        let mut names: Vec<String> = fs::read_dir(&self.directory).unwrap().map(name).collect();
        names.sort_unstable();
        names
    }
}

fn sync(path: &Path) {
    fs::File::open(path).unwrap().sync_all().unwrap();
}

fn only_synced_bytes_and_names_survive() {
    let mut machine = Machine::new();
    let mut log = fs::File::create(machine.path("log")).unwrap();
    log.write_all(&[1; 10_000]).unwrap();
    log.sync_data().unwrap();
    log.write_all(&[2; 10_000]).unwrap();
    fs::write(machine.path("unsynced"), "x").unwrap();
    fs::create_dir(machine.path("folder")).unwrap();
    drop(log);
    machine.lose_power();
    assert_eq!(machine.names(), ["log"]);
    assert_eq!(fs::read(machine.path("log")).unwrap(), [1; 10_000]);
    fs::remove_file(machine.path("log")).unwrap();
    machine.lose_power();
    assert_eq!(machine.names(), ["log"], "its removal was not synced");
}

fn a_new_file_keeps_its_name_if_it_is_synced() {
    let mut machine = Machine::new();
    fs::create_dir(machine.path("new")).unwrap();
    fs::write(machine.path("new/file"), "synced").unwrap();
    fs::write(machine.path("new/other"), "not synced").unwrap();
    sync(&machine.path("new/file"));
    machine.lose_power();
    assert_eq!(fs::read(machine.path("new/file")).unwrap(), b"synced");
    assert!(!machine.path("new/other").exists());
}

fn a_rename_survives_when_its_directory_is_synced() {
    let mut machine = Machine::new();
    for name in ["old", "new"] {
        fs::write(machine.path(name), name).unwrap();
        sync(&machine.path(name));
    }
    fs::rename(machine.path("new"), machine.path("old")).unwrap();
    machine.lose_power();
    assert_eq!(fs::read(machine.path("old")).unwrap(), b"old");
    assert_eq!(machine.names(), ["new", "old"]);
    fs::rename(machine.path("new"), machine.path("old")).unwrap();
    sync(machine.directory.path());
    machine.lose_power();
    assert_eq!(fs::read(machine.path("old")).unwrap(), b"new");
    assert_eq!(machine.names(), ["old"]);
}

fn synchronous_writes_survive() {
    let mut machine = Machine::new();
    let open = |name: &str, flags: i32| {
        let mut options = fs::OpenOptions::new();
        options.create(true).truncate(false).write(true).custom_flags(flags).open(machine.path(name)).unwrap()
    };
    open("dsync", libc::O_DSYNC).write_all(b"kept").unwrap();
    open("sync", libc::O_SYNC).write_all(b"kept").unwrap();
    let page = Box::new(Page([5; 4096]));
    let direct = open("direct", libc::O_DIRECT);
    direct.write_all_at(&page.0, 0).unwrap();
    direct.sync_data().unwrap();
    direct.write_all_at(&page.0, 4096).unwrap();
    drop(direct);
    machine.lose_power();
    assert_eq!(fs::read(machine.path("dsync")).unwrap(), b"kept");
    assert_eq!(fs::read(machine.path("sync")).unwrap(), b"kept");
    assert_eq!(fs::read(machine.path("direct")).unwrap(), page.0);
}

/// Direct writes need an aligned buffer.
#[repr(align(4096))]
struct Page([u8; 4096]);

fn a_shared_mapping_survives_as_far_as_it_was_synced() {
    let mut machine = Machine::new();
    let file = fs::File::options().create_new(true).read(true).write(true).open(machine.path("map")).unwrap();
    file.set_len(8192).unwrap();
    file.sync_all().unwrap();
    drop(file);
    mapping::write(&machine.path("map"), 0, 1, b'a', After::Sync);
    mapping::write(&machine.path("map"), 4096, 1, b'b', After::Nothing);
    machine.lose_power();
    let found = fs::read(machine.path("map")).unwrap();
    assert_eq!((found.len(), found[0], found[4096]), (8192, b'a', 0));
}

fn sync_file_range_promises_nothing() {
    use std::os::fd::AsRawFd;
    let mut machine = Machine::new();
    fs::write(machine.path("file"), "old").unwrap();
    sync(&machine.path("file"));
    let file = fs::File::options().write(true).open(machine.path("file")).unwrap();
    file.write_all_at(b"new", 0).unwrap();
    let all =
        libc::SYNC_FILE_RANGE_WAIT_BEFORE | libc::SYNC_FILE_RANGE_WRITE | libc::SYNC_FILE_RANGE_WAIT_AFTER;
    // SAFETY: the file is open.
    assert_eq!(unsafe { libc::sync_file_range(file.as_raw_fd(), 0, 3, all) }, 0);
    drop(file);
    machine.lose_power();
    assert_eq!(fs::read(machine.path("file")).unwrap(), b"old");
}

fn a_full_disk_accepts_what_is_allocated_and_has_room_again() {
    let machine = Machine::new();
    let file = fs::File::create(machine.path("file")).unwrap();
    let write = |offset: u64| file.write_at(&[1; 1000], offset).map_err(|error| error.raw_os_error());
    write(0).unwrap();
    nix::fcntl::posix_fallocate(&file, 8192, 4096).unwrap();
    machine.disk.set_failures(vec![Failure::Full]);
    assert_eq!(write(0), Ok(1000), "an overwrite");
    assert_eq!(write(4000), Ok(96), "the rest of a page");
    assert_eq!(write(4096), Err(Some(libc::ENOSPC)), "a hole");
    assert_eq!(write(8192), Ok(1000), "a preallocated page");
    assert_eq!(write(12_288), Err(Some(libc::ENOSPC)), "a new page");
    machine.disk.set_failures(Vec::new());
    assert_eq!(write(12_288), Ok(1000));
}

fn a_direct_write_must_be_aligned() {
    let machine = Machine::new();
    let mut options = fs::File::options();
    let file =
        options.create_new(true).write(true).custom_flags(libc::O_DIRECT).open(machine.path("file")).unwrap();
    assert_eq!(file.write_at(b"odd", 5).unwrap_err().raw_os_error(), Some(libc::EINVAL));
}

fn files_get_their_times_from_the_clock_of_the_disk() {
    let machine = Machine::new();
    let time = std::time::UNIX_EPOCH + Duration::from_secs(1_000_000);
    machine.disk.set_clock(Box::new(move || time));
    fs::write(machine.path("file"), "text").unwrap();
    assert_eq!(fs::metadata(machine.path("file")).unwrap().modified().unwrap(), time);
}

/// A clock has a descriptor, which the thread that serves the disk could not close.
fn the_owner_of_a_disk_drops_its_clock() {
    let machine = Machine::new();
    let time = Arc::new(std::time::UNIX_EPOCH);
    let of_clock = Arc::clone(&time);
    machine.disk.set_clock(Box::new(move || *of_clock));
    let _keeps_it_served = fs::File::create(machine.path("file")).unwrap();
    drop(machine);
    assert_eq!(Arc::strong_count(&time), 1);
}

fn a_disk_behaves_like_other_file_systems() {
    let machine = Machine::new();
    let path = |name: &str| machine.path(name);
    fs::write(path("a"), "text").unwrap();
    fs::hard_link(path("a"), path("b")).unwrap();
    symlink("a", path("link")).unwrap();
    assert_eq!(fs::read(path("link")).unwrap(), b"text");
    let mut open = fs::File::open(path("a")).unwrap();
    fs::remove_file(path("a")).unwrap();
    fs::remove_file(path("b")).unwrap();
    let mut text = String::new();
    open.read_to_string(&mut text).unwrap();
    assert_eq!(text, "text", "an open file outlives its names");
    let file = fs::File::create(path("locked")).unwrap();
    file.lock().unwrap();
    assert!(fs::File::open(path("locked")).unwrap().try_lock().is_err());
    fs::create_dir(path("folder")).unwrap();
    (0..1000).for_each(|number| fs::write(path("folder").join(number.to_string()), "").unwrap());
    assert_eq!(fs::read_dir(path("folder")).unwrap().count(), 1000);
    assert_eq!(fs::remove_dir(path("folder")).unwrap_err().kind(), io::ErrorKind::DirectoryNotEmpty);
    fs::remove_dir_all(path("folder")).unwrap();
    assert_eq!(machine.names(), ["link", "locked"]);
}

fn a_disk_fails_as_it_is_told() {
    let mut machine = Machine::new();
    let file = fs::File::create(machine.path("file")).unwrap();
    file.sync_all().unwrap();
    let number = |error: io::Error| error.raw_os_error();
    let write = |text: &str| file.write_all_at(text.as_bytes(), 0);
    machine.disk.set_failures(vec![Failure::Full]);
    assert_eq!(write("x").map_err(number), Err(Some(libc::ENOSPC)));
    machine.disk.set_failures(vec![Failure::ReadOnly]);
    assert_eq!(write("x").map_err(number), Err(Some(libc::EROFS)));
    assert_eq!(fs::File::create(machine.path("other")).map(drop).map_err(number), Err(Some(libc::EROFS)));
    machine.disk.set_failures(vec![Failure::FailedSync]);
    write("lost").unwrap();
    assert_eq!(file.sync_all().map_err(number), Err(Some(libc::EIO)));
    machine.disk.set_failures(Vec::new());
    file.sync_all().expect("the pages count as written");
    drop(file);
    machine.lose_power();
    assert_ne!(fs::read(machine.path("file")).unwrap(), b"lost");
    machine.disk.set_failures(vec![Failure::LyingSync]);
    fs::write(machine.path("lie"), "x").unwrap();
    sync(&machine.path("lie"));
    machine.lose_power();
    assert_eq!(machine.names(), ["file"]);
}

fn the_file_that_was_written_last_is_truncated() {
    let mut machine = Machine::new();
    for (name, text) in [("first", "whole"), ("log", "records"), ("empty", "")] {
        fs::write(machine.path(name), text).unwrap();
    }
    machine.disk.sync();
    assert_eq!(machine.disk.truncate_last(4).unwrap(), Evidence::Seen);
    assert_eq!(Machine::new().disk.truncate_last(4).unwrap(), Evidence::Missing, "there is no file");
    machine.lose_power();
    assert_eq!(
        ["first", "log"].map(|name| fs::read_to_string(machine.path(name)).unwrap()),
        ["whole", "rec"]
    );
}

fn bit_rot_changes_stored_data() {
    let mut machine = Machine::new();
    let mut bytes = vec![0; 16 * nemesis_policy::disk::PAGE_BYTES];
    bytes[5000..5006].copy_from_slice(b"record");
    fs::write(machine.path("log"), &bytes).unwrap();
    machine.disk.sync();
    assert_eq!(machine.disk.flip_stored_bits(1).unwrap(), Evidence::Seen);
    assert_eq!(Machine::new().disk.flip_stored_bits(1).unwrap(), Evidence::Missing, "there is no file");
    machine.lose_power();
    let read = fs::read(machine.path("log")).unwrap();
    let flips =
        |from: usize, to: usize| (from..to).map(|at| (bytes[at] ^ read[at]).count_ones()).sum::<u32>();
    assert_eq!([flips(5000, 5006), flips(0, bytes.len())], [1, 1]);
}

fn a_stalled_sync_ends_with_the_failure() {
    let machine = Machine::new();
    let mut file = fs::File::create(machine.path("file")).unwrap();
    file.write_all(b"kept").unwrap();
    machine.disk.set_failures(vec![Failure::StalledSync]);
    std::thread::scope(|scope| {
        let sync = scope.spawn(|| file.sync_all());
        for _ in 0..100 {
            assert_eq!(machine.disk.test(Failure::StalledSync), Evidence::Seen);
        }
        let has_ended_early = sync.is_finished();
        machine.disk.set_failures(Vec::new());
        sync.join().unwrap().unwrap();
        assert!(!has_ended_early);
    });
}

fn each_failure_is_seen_when_it_is_there() {
    let machine = Machine::new();
    let failures = [
        Failure::SlowSync { ms: 50 },
        Failure::StalledSync,
        Failure::FailedSync,
        Failure::LyingSync,
        Failure::Full,
        Failure::ReadOnly,
        Failure::FlippedBits { seed: 1 },
        Failure::OldState,
        Failure::Truncation { bytes: 1 },
        Failure::BitRot { seed: 1 },
    ];
    for failure in failures {
        machine.disk.set_failures(vec![failure]);
        assert_eq!(machine.disk.test(failure), Evidence::Seen, "{failure}");
        machine.disk.set_failures(Vec::new());
        let is_slow = matches!(failure, Failure::SlowSync { .. });
        assert!(is_slow || machine.disk.test(failure) == Evidence::Missing, "{failure}");
    }
}

/// Otherwise a thread that waits for the disk would keep the device open after a kill, and so wait forever.
fn only_the_threads_that_serve_a_disk_have_its_device() {
    let mut machine = Machine::new();
    machine.lose_power();
    fs::write(machine.path("file"), "it is served").unwrap();
    let open = fs::read_dir("/proc/thread-self/fd").unwrap().flatten();
    let open: Vec<_> = open.filter_map(|entry| fs::read_link(entry.path()).ok()).collect();
    assert!(!open.iter().any(|path| path.ends_with("fuse")), "{open:?}");
}

fn a_slow_sync_can_be_given_up() {
    let machine = Machine::new();
    let file = fs::File::create(machine.path("file")).unwrap();
    let begin = Instant::now();
    let overlapping = [Failure::SlowSync { ms: 50 }, Failure::FailedSync, Failure::Full, Failure::ReadOnly];
    machine.disk.set_failures(overlapping.to_vec());
    assert_eq!(overlapping.map(|failure| machine.disk.test(failure)), [Evidence::Seen; 4]);
    assert_eq!(machine.disk.test(Failure::LyingSync), Evidence::Missing);
    machine.disk.set_failures(vec![Failure::SlowSync { ms: 50 }]);
    file.sync_all().unwrap();
    assert!(Duration::from_millis(50) <= begin.elapsed());
    machine.disk.set_failures(vec![Failure::SlowSync { ms: 600_000 }]);
    std::thread::scope(|scope| {
        let sync = scope.spawn(|| file.sync_all());
        // Whether the sync waits already cannot be seen from here.
        while !sync.is_finished() {
            machine.disk.release();
            std::thread::yield_now();
        }
        assert_eq!(sync.join().unwrap().unwrap_err().raw_os_error(), Some(libc::EIO));
    });
}

#[derive(Debug)]
struct SyncsOfLogs;

impl Filter for SyncsOfLogs {
    fn selects(&self, op: FileOp, name: &str) -> bool {
        op == FileOp::Sync && name.ends_with(".wal")
    }
}

fn a_program_is_held_at_the_moment_for_which_its_owner_waits() {
    let mut machine = Machine::new();
    let path = machine.path("b.wal");
    fs::write(&path, "old").unwrap();
    sync(&path);
    machine.disk.watch(Some(Box::new(SyncsOfLogs)));
    let program = std::thread::spawn(move || {
        fs::write(&path, "new").unwrap();
        fs::File::open(&path).and_then(|file| file.sync_all())
    });
    let event = std::iter::repeat_with(|| machine.disk.file_events().pop()).flatten().next().unwrap();
    assert_eq!((event.number, event.op, event.name.as_str()), (1, FileOp::Sync, "b.wal"));
    let sentences = machine.disk.cut_power(Loss::Whole).unwrap().loss.sentences();
    assert_eq!(sentences[0], "The power failed during an fsync of `b.wal`.");
    assert!(program.join().unwrap().is_err(), "the power failed before the sync");
    assert_eq!(fs::read(machine.path("b.wal")).unwrap(), b"old");
}

fn an_earlier_state_comes_back() {
    let mut machine = Machine::new();
    fs::write(machine.path("file"), "earlier").unwrap();
    sync(&machine.path("file"));
    let earlier = machine.disk.durable_state();
    fs::write(machine.path("file"), "later").unwrap();
    sync(&machine.path("file"));
    assert_eq!(machine.disk.roll_back(earlier).unwrap(), Evidence::Seen);
    assert_eq!(fs::read(machine.path("file")).unwrap(), b"earlier");
}

fn what_the_disk_has_is_in_the_directory_afterwards() {
    let directory = tempfile::tempdir().unwrap();
    fs::create_dir(directory.path().join("sub")).unwrap();
    fs::write(directory.path().join("sub/before"), "from before").unwrap();
    let other = tempfile::tempdir().unwrap();
    let disk = Disk::mount(&[directory.path().to_owned(), other.path().to_owned()], 1 << 30).unwrap();
    assert_eq!(fs::read(directory.path().join("sub/before")).unwrap(), b"from before");
    fs::write(directory.path().join("sub/before"), "changed").unwrap();
    fs::write(other.path().join("second"), "part").unwrap();
    drop(disk);
    assert_eq!(fs::read(directory.path().join("sub/before")).unwrap(), b"changed");
    assert_eq!(fs::read(other.path().join("second")).unwrap(), b"part");
}
