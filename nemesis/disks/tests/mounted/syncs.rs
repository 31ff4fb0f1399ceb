//! Each kind of sync makes durable what it promises, and no more.

use std::fs::{self, File};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::Path;
use std::process::{Command, ExitCode};

use disks::{CallForwarder, Evidence};
use nemesis_policy::disk::{Failure, PAGE_BYTES};
use nix::fcntl::{FallocateFlags, fallocate};

use super::mapping::{self, After};
use super::{Machine, sync};

/// Lets this program make one call instead of testing.
const WORD: &str = "make-a-forwarded-call";

const PAGE: u64 = PAGE_BYTES as u64;

/// A disk with the durable file `f`, of three pages of `o`, whose last page is then overwritten with `n`.
fn with_dirty_page() -> Machine {
    let machine = Machine::new();
    let file = File::create(machine.path("f")).unwrap();
    file.write_all_at(&[b'o'; 3 * PAGE_BYTES], 0).unwrap();
    sync(&machine.path("f"));
    file.write_all_at(&[b'n'; PAGE_BYTES], 2 * PAGE).unwrap();
    machine
}

/// The first byte of each page of `f`.
fn pages(machine: &Machine) -> String {
    fs::read(machine.path("f")).unwrap().into_iter().step_by(PAGE_BYTES).map(char::from).collect()
}

pub(crate) fn o_dsync_syncs_its_range_only() {
    let mut machine = with_dirty_page();
    let file = File::options().write(true).custom_flags(libc::O_DSYNC).open(machine.path("f")).unwrap();
    file.write_all_at(b"n", 0).unwrap();
    let mut durable = machine.disk.volume();
    let lost = durable.lose_power(None).sentences();
    assert_eq!(lost[0], "`f` lost bytes 8192-12287.");
    file.sync_data().unwrap();
    drop(file);
    machine.lose_power();
    assert_eq!(pages(&machine), "non", "an fdatasync by the same thread syncs the whole file");
}

pub(crate) fn msync_syncs_its_range_only() {
    let mut machine = with_dirty_page();
    mapping::write(&machine.path("f"), 0, PAGE_BYTES, b'n', After::Sync);
    machine.lose_power();
    assert_eq!(pages(&machine), "noo");
}

pub(crate) fn sync_and_syncfs_sync_the_whole_disk() {
    for call in ["sync", "syncfs"] {
        let mut machine = with_dirty_page();
        fs::write(machine.path("new"), "kept").unwrap();
        forward(&machine, call, &machine.path("f"));
        machine.lose_power();
        assert_eq!(pages(&machine), "oon", "{call}");
        assert_eq!(fs::read(machine.path("new")).unwrap(), b"kept", "{call}");
    }
    let mut machine = with_dirty_page();
    forward(&machine, "syncfs", Path::new("/dev/null"));
    machine.lose_power();
    assert_eq!(pages(&machine), "ooo", "that was another file system");
}

pub(crate) fn a_range_can_be_collapsed() {
    let mut machine = with_dirty_page();
    assert_eq!(pages(&machine), "oon");
    forward(&machine, "collapse", &machine.path("f"));
    assert_eq!(pages(&machine), "on");
    machine.lose_power();
    assert_eq!(pages(&machine), "on");
}

fn forward(machine: &Machine, call: &str, path: &Path) {
    let mut program = Command::new(std::env::current_exe().unwrap());
    program.args([WORD, call]).arg(path);
    let forwarder = CallForwarder::open(machine.directory.path()).unwrap();
    assert!(forwarder.spawn(&mut program).unwrap().wait().unwrap().success());
}

/// Makes the call that [`forward`] asks for, if this process is there for it.
pub(crate) fn run() -> Option<ExitCode> {
    let words: Vec<String> = std::env::args().skip(1).collect();
    let [word, call, path] = words.as_slice() else { return None };
    if word != WORD {
        return None;
    }
    let file = File::options().write(true).open(path).unwrap();
    match call.as_str() {
        "sync" => nix::unistd::sync(),
        "syncfs" => nix::unistd::syncfs(&file).unwrap(),
        _ => fallocate(&file, FallocateFlags::FALLOC_FL_COLLAPSE_RANGE, 0, PAGE as i64).unwrap(),
    }
    Some(ExitCode::SUCCESS)
}

pub(super) fn only_delayed_syncs_of_programs_are_counted() {
    let machine = Machine::new();
    let file = File::create(machine.path("file")).expect("the disk works");
    file.sync_all().expect("the disk works");
    machine.disk.set_failures(vec![Failure::StalledSync]);
    assert_eq!(machine.disk.test(Failure::StalledSync), Evidence::Seen);
    assert_eq!(machine.disk.delayed_syncs(), 0);

    machine.disk.set_failures(vec![Failure::SlowSync { ms: 1 }]);
    file.sync_all().expect("a slow sync succeeds");
    assert_eq!(machine.disk.delayed_syncs(), 1);
}
