//! Random steps on names, in a directory of the disk and in one of the machine: the same succeeds, the same fails, and the same is there
//! afterwards. The idea is that of `pjdfstest`.

use std::collections::BTreeMap;
use std::fs::{self, File, FileTimes, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use nix::fcntl::{AT_FDCWD, RenameFlags, renameat2};
use nix::sys::stat::Mode;
use nix::unistd::mkfifo;

use super::Machine;

/// Number of directories, and of steps in each.
const DIRECTORIES: u64 = 20;
const STEPS: u32 = 100;

/// The names that are used.
const PATHS: [&str; 12] = ["a", "b", "c", "c/a", "c/b", "c/c", "c/c/a", "d", "d/a", "a/a", "c/.", "d/.."];

/// What is at a path: kind, permissions, names, size, the target of a link, and whether it was written since the last look.
#[derive(Debug, PartialEq, Eq)]
struct Sight {
    mode: u32,
    names: u64,
    size: u64,
    target: Option<PathBuf>,
    is_written: bool,
}

/// When everything was written that was not written since.
fn long_ago() -> SystemTime {
    SystemTime::UNIX_EPOCH + Duration::from_secs(1_000_000_000)
}

/// Does a step in `directory`. Returns the error.
fn step(directory: &Path, rng: &mut fastrand::Rng) -> (String, Option<i32>) {
    let [one, other] = [PATHS[rng.usize(..PATHS.len())], PATHS[rng.usize(..PATHS.len())]];
    let from = directory.join(one);
    let to = directory.join(other);
    let kind = rng.u8(..14);
    let mode = [0o700, 0o755, 0o1777, 0o2770, 0o6711][rng.usize(..5)];
    let exchange = |flags| renameat2(AT_FDCWD, &from, AT_FDCWD, &to, flags).map_err(io::Error::from);
    let done = match kind {
        0 | 1 => fs::DirBuilder::new().mode(mode).create(&from),
        2 | 3 => File::options().write(true).create_new(true).mode(mode).open(&from).map(drop),
        4 => symlink(other, &from),
        5 => fs::hard_link(&from, &to),
        6 => fs::remove_file(&from),
        7 => fs::remove_dir(&from),
        8 => exchange(RenameFlags::RENAME_EXCHANGE),
        9 => exchange(RenameFlags::RENAME_NOREPLACE),
        10 => fs::set_permissions(&from, Permissions::from_mode(mode)),
        11 => mkfifo(&from, Mode::from_bits_truncate(mode)).map_err(io::Error::from),
        12 => File::options()
            .write(true)
            .custom_flags(libc::O_NONBLOCK)
            .open(&from)
            .and_then(|file| file.set_len(5)),
        _ => fs::rename(&from, &to),
    };
    (
        format!("step {kind} with {one}, {other}, mode {mode:o}"),
        done.err().and_then(|error| error.raw_os_error()),
    )
}

/// Everything in `directory`, and `directory` itself.
fn look(directory: &Path) -> BTreeMap<PathBuf, Sight> {
    let mut seen = BTreeMap::new();
    let mut open = vec![directory.to_owned()];
    while let Some(path) = open.pop() {
        let metadata = path.symlink_metadata().unwrap();
        if metadata.is_dir() {
            open.extend(fs::read_dir(&path).unwrap().map(|entry| entry.unwrap().path()));
        }
        let visibility = Sight {
            mode: metadata.mode(),
            names: metadata.nlink(),
            // Every file system has its own size of directories.
            size: if metadata.is_dir() { 0 } else { metadata.len() },
            target: fs::read_link(&path).ok(),
            is_written: (metadata.is_dir() || metadata.is_file())
                && metadata.modified().unwrap() != long_ago(),
        };
        if visibility.is_written {
            File::open(&path)
                .and_then(|file| file.set_times(FileTimes::new().set_modified(long_ago())))
                .unwrap();
        }
        seen.insert(path.strip_prefix(directory).unwrap().to_owned(), visibility);
    }
    seen
}

pub(crate) fn names_behave_as_on_the_machine() {
    let directory = tempfile::tempdir().unwrap();
    let machine = Machine::new();
    for seed in skipped::seeds(0..DIRECTORIES) {
        let directories = [machine.path(&seed.to_string()), directory.path().join(seed.to_string())];
        directories.iter().for_each(|directory| fs::create_dir(directory).unwrap());
        let mut rng = fastrand::Rng::with_seed(seed);
        for number in 0..STEPS {
            let drawn = rng.u64(..);
            let [ours, theirs] =
                directories.each_ref().map(|directory| step(directory, &mut fastrand::Rng::with_seed(drawn)));
            assert_eq!(ours, theirs, "seed {seed}, step {number}");
            let [found, expected] = directories.each_ref().map(|directory| look(directory));
            assert_eq!(found, expected, "seed {seed}, step {number}: {}", ours.0);
        }
    }
}
