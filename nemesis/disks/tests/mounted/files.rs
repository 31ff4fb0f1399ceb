//! Random steps on a file of the disk and on one of the machine, which always have the same bytes. The idea is that of `fsx`.

use std::fs::{self, File};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::Path;

use nix::errno::Errno;
use nix::fcntl::{FallocateFlags, PosixFadviseAdvice, fallocate, posix_fadvise};

use super::mapping::{self, After};
use super::{Machine, Page};

/// Number of files, and of steps on each.
const FILES: u64 = 8;
const STEPS: u32 = 100;

/// The longest file.
const BYTES_MAX: usize = 64 << 10;

const PAGE: usize = 4096;

/// Does the same to both files. Returns what they have.
fn step(files: &[File; 2], paths: &[impl AsRef<Path>; 2], rng: &mut fastrand::Rng) -> Vec<u8> {
    let from = rng.usize(..BYTES_MAX);
    let length = rng.usize(1..BYTES_MAX / 4);
    let kind = rng.u8(..11);
    let other = rng.usize(..BYTES_MAX);
    let byte = rng.u8(1..);
    let act = |file: &File, path: &Path| -> Result<(), Errno> {
        let begin = from as i64;
        let count = length as i64;
        match kind {
            0 => posix_fadvise(file, 0, 0, PosixFadviseAdvice::POSIX_FADV_DONTNEED),
            1 => file.set_len(from as u64).map_err(errno),
            2 => {
                mapping::write(path, from, length, byte, After::Nothing);
                Ok(())
            }
            3 => {
                let flags = FallocateFlags::FALLOC_FL_PUNCH_HOLE | FallocateFlags::FALLOC_FL_KEEP_SIZE;
                fallocate(file, flags, begin, count)
            }
            4 => fallocate(file, FallocateFlags::FALLOC_FL_ZERO_RANGE, begin, count),
            5 => fallocate(file, FallocateFlags::FALLOC_FL_KEEP_SIZE, begin, count),
            6 => fallocate(file, FallocateFlags::empty(), begin, count),
            7 => write_directly(path, from / PAGE, byte).map_err(errno),
            8 => copy(file, begin, other as i64, length),
            _ => file.write_all_at(&vec![byte; length], from as u64).map_err(errno),
        }
    };
    let [ours, theirs] = [0, 1].map(|at| act(&files[at], paths[at].as_ref()));
    assert_eq!(ours, theirs, "step {kind} at {from}, {length} bytes, to {other}");
    let [ours, theirs] = [0, 1].map(|at| fs::read(&paths[at]).unwrap());
    assert!(ours == theirs, "step {kind} at {from}, {length} bytes, to {other}: the bytes differ");
    ours
}

fn errno(error: io::Error) -> Errno {
    Errno::from_raw(error.raw_os_error().unwrap_or(0))
}

fn copy(file: &File, mut from: i64, mut to: i64, length: usize) -> Result<(), Errno> {
    let number = file.as_raw_fd();
    // SAFETY: the file is open, and both offsets are there.
    Errno::result(unsafe { libc::copy_file_range(number, &raw mut from, number, &raw mut to, length, 0) })
        .map(drop)
}

fn write_directly(path: &Path, page: usize, byte: u8) -> io::Result<()> {
    let file = File::options().write(true).custom_flags(libc::O_DIRECT).open(path)?;
    file.write_all_at(&Box::new(Page([byte; PAGE])).0, (page * PAGE) as u64)
}

pub(crate) fn a_file_has_the_same_bytes_as_on_the_machine_and_loses_what_was_not_synced() {
    let directory = tempfile::tempdir().unwrap();
    let mut machine = Machine::new();
    for seed in skipped::seeds(0..FILES) {
        println!("seed {seed}");
        let mut rng = fastrand::Rng::with_seed(seed);
        let paths = [machine.path(&seed.to_string()), directory.path().join(seed.to_string())];
        let open = |path| File::options().create_new(true).read(true).write(true).open(path).unwrap();
        let files = [open(&paths[0]), open(&paths[1])];
        let mut synced = Vec::new();
        for number in 0..STEPS {
            let bytes = step(&files, &paths, &mut rng);
            if number == 0 || rng.u8(..16) == 0 {
                files[0].sync_data().unwrap();
                synced = bytes;
            }
        }
        drop(files);
        machine.lose_power();
        assert!(fs::read(&paths[0]).unwrap() == synced, "seed {seed}: the disk has not what was synced");
    }
}
