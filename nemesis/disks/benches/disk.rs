//! How fast the disk is, compared with the directory underneath: `cargo bench -p disks`.

use std::fs::{File, OpenOptions};
use std::io::Write;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::OnceLock;

use disks::Disk;
use divan::Bencher;
use divan::counter::BytesCount;
use mimalloc::MiMalloc;

#[path = "../tests/mounted/namespace.rs"]
mod namespace;

/// The disk keeps everything in memory, so its speed is also that of the program's allocator.
#[global_allocator]
static MEMORY: MiMalloc = MiMalloc;

/// Where a file is written.
#[derive(Debug, Clone, Copy)]
enum Where {
    /// In a directory of the machine.
    Native,
    /// On a disk that knows what was synced.
    Disk,
}

const LOCATIONS: [Where; 2] = [Where::Native, Where::Disk];

/// Size of the file that is written in one go.
const LONG_BYTES: usize = 256 << 20;

static DIRECTORIES: OnceLock<[tempfile::TempDir; 2]> = OnceLock::new();

fn main() {
    if let Err(error) = namespace::enter().and_then(|()| disks::can_mount()) {
        return skipped::because("fuse", format!("no disk can be mounted here: {error}"));
    }
    let directory = || tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("there is room for files");
    let [native, disk] = DIRECTORIES.get_or_init(|| [directory(), directory()]);
    assert_ne!(native.path(), disk.path());
    let _disk = Disk::mount(&[disk.path().to_owned()], 4 << 30).expect("it was possible a moment ago");
    divan::main();
}

fn file(location: Where) -> File {
    let [native, disk] = DIRECTORIES.get().expect("main has made them");
    let directory: &Path = match location {
        Where::Native => native.path(),
        Where::Disk => disk.path(),
    };
    let mut options = OpenOptions::new();
    options
        .create(true)
        .truncate(true)
        .read(true)
        .write(true)
        .open(directory.join("file"))
        .expect("it can be made")
}

#[divan::bench(args = LOCATIONS, sample_count = 1000)]
fn write_4_kib_and_fdatasync(bencher: Bencher, location: Where) {
    let file = file(location);
    let bytes = [7; 4096];
    let mut offset = 0;
    bencher.bench_local(|| {
        file.write_all_at(&bytes, offset).expect("there is room");
        file.sync_data().expect("the disk works");
        offset += 4096;
    });
}

#[divan::bench(args = LOCATIONS, sample_count = 8, sample_size = 1)]
fn write_256_mib(bencher: Bencher, location: Where) {
    let part = vec![7; 1 << 20];
    bencher.counter(BytesCount::new(LONG_BYTES)).with_inputs(|| file(location)).bench_local_values(
        |mut file| {
            (0..LONG_BYTES / part.len()).for_each(|_| file.write_all(&part).expect("there is room"));
        },
    );
}

#[divan::bench(args = LOCATIONS, sample_count = 8, sample_size = 1)]
fn read_256_mib(bencher: Bencher, location: Where) {
    let file = file(location);
    let mut part = vec![7; 1 << 20];
    (0..LONG_BYTES / part.len())
        .for_each(|number| file.write_all_at(&part, (number << 20) as u64).expect("there is room"));
    bencher.counter(BytesCount::new(LONG_BYTES)).bench_local(|| {
        (0..LONG_BYTES / part.len())
            .for_each(|number| file.read_exact_at(&mut part, (number << 20) as u64).expect("it is there"));
    });
}
