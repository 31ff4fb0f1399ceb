//! A directory is the same after it was copied to a volume and back.

use std::fs::{self, File, Permissions};
use std::os::unix::fs::{FileExt, MetadataExt, PermissionsExt, symlink};
use std::path::Path;
use std::time::{Duration, SystemTime};

use disks::{ROOT, Volume};

/// Far more than the capacity of the volume.
const SPARSE_BYTES: u64 = 1 << 36;

#[test]
fn links_holes_modes_and_times_survive() {
    let scratch = tempfile::tempdir().unwrap();
    let [original, copy] = ["original", "copy"].map(|name| scratch.path().join(name));
    fs::create_dir_all(original.join("sub")).unwrap();
    let sparse = File::create(original.join("sparse")).unwrap();
    sparse.write_all_at(b"middle", SPARSE_BYTES / 2).unwrap();
    sparse.set_len(SPARSE_BYTES).unwrap();
    fs::hard_link(original.join("sparse"), original.join("sub/linked")).unwrap();
    symlink("../nowhere", original.join("sub/symbolic")).unwrap();
    for (name, mode) in [("sparse", 0o440), ("sub", 0o750), ("", 0o700)] {
        let file = File::open(original.join(name)).unwrap();
        file.set_modified(SystemTime::UNIX_EPOCH + Duration::new(1_000_000_000, mode)).unwrap();
        file.set_permissions(Permissions::from_mode(mode)).unwrap();
    }

    Volume::import(Some(&original), 4 << 20).unwrap().export(ROOT, &copy).unwrap();
    for name in ["sparse", "sub/linked", "sub", ""] {
        let [ours, theirs] = [&original, &copy].map(|directory| {
            let metadata = directory.join(name).metadata().unwrap();
            (metadata.mode(), metadata.nlink(), metadata.modified().unwrap())
        });
        assert_eq!(ours, theirs, "{name}");
    }
    assert_eq!(copy.join("sub/symbolic").read_link().unwrap(), Path::new("../nowhere"));
    let linked = File::open(copy.join("sub/linked")).unwrap();
    let mut middle = [0; 8];
    linked.read_exact_at(&mut middle, SPARSE_BYTES / 2 - 1).unwrap();
    assert_eq!((&middle, linked.metadata().unwrap().len()), (b"\0middle\0", SPARSE_BYTES));
}
