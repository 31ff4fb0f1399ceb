//! The rules in which ext4, XFS and btrfs differ.

mod real;
mod script;

use nemesis_policy::disk::{FileSystem, LinuxFileSystem, Loss};

use self::script::{files_of, on_volume};

const UNCHANGED: &str = "a=1 d/f=1 log=1";

/// Two files are replaced one after the other, and their directory is never synced.
const TWO_REPLACEMENTS: &str = "append t 2; fsync t; mv t a; append u 2; fsync u; mv u log";

const BELOW_RENAMED_DIRECTORY: &str = "mv d n; fsync n/s";
const MOVE: &str = "mv d/f e/f; fsync e";

/// Each script with what it leaves on ext4, XFS and btrfs if only the syncs write anything. [`real`] measures that.
const CASES: [(&str, [&str; 3]); 15] = [
    ("overwrite log 2; mv a b; fsync .; rm d/f; fsync log", ["b=1 d/f=1 log=2"; 3]),
    ("rm log; mv d n; fsync n", ["a=1 n/f=1", "a=1 n/f=1", "a=1 log=1 n/f=1"]),
    (TWO_REPLACEMENTS, ["a=2 d/f=1 log=1 u=2"; 3]),
    ("append t 2; fsync t; mv t a; append log 2; fdatasync log", ["a=2 d/f=1 log=12"; 3]),
    (
        "append t 2; fsync t; mv t a; overwrite log 2; fdatasync log",
        ["a=1 d/f=1 log=2 t=2", "a=1 d/f=1 log=2 t=2", "a=2 d/f=1 log=2"],
    ),
    (
        "append t 2; fsync t; mv t a; overwrite a 3; fdatasync a",
        ["a=1 d/f=1 log=1 t=3", "a=3 d/f=1 log=1", "a=3 d/f=1 log=1"],
    ),
    ("rm a; append log 2; fsync log", ["d/f=1 log=12", "d/f=1 log=12", "a=1 d/f=1 log=12"]),
    ("rm a; fsync log", [UNCHANGED; 3]),
    ("rm a; fsync e", ["d/f=1 log=1", UNCHANGED, UNCHANGED]),
    ("rm a; mv log b; fsync b", ["b=1 d/f=1"; 3]),
    (BELOW_RENAMED_DIRECTORY, ["a=1 log=1 n/f=1", UNCHANGED, UNCHANGED]),
    ("mv d n; append n/f 2; fsync n/f", ["a=1 log=1 n/f=12", "a=1 log=1 n/f=12", "a=1 d/f=12 log=1"]),
    (
        "mv d n; append n/g 2; fsync n/g",
        ["a=1 log=1 n/f=1 n/g=2", "a=1 log=1 n/f=1 n/g=2", "a=1 d/f=1 d/g=2 log=1"],
    ),
    (MOVE, ["a=1 e/f=1 log=1", "a=1 e/f=1 log=1", "a=1 d/f=1 e/f=1 log=1"]),
    ("mv a b; mv b e/f; fsync e", ["d/f=1 e/f=1 log=1", "d/f=1 e/f=1 log=1", "a=1 d/f=1 e/f=1 log=1"]),
];

/// States in which a file has a new length without its new bytes. [`real`] measures them too.
const PARTIAL_RESIZES: [(LinuxFileSystem, &str, &str); 3] = [
    (LinuxFileSystem::Ext4, "line log 2; fsync log; line log 3; append a 2; fsync a", "a=12 d/f=1 log=1+2_"),
    (LinuxFileSystem::Btrfs, "put a 2; mv a b; fsync .", "b=+1 d/f=1 log=1"),
    (LinuxFileSystem::Btrfs, "put a 2; mv a d/b; fsync d", "a=+1 d/b=+1 d/f=1 log=1"),
];

fn after(script: &str, file_system: FileSystem, loss: Loss) -> String {
    let mut volume = on_volume(script, file_system).unwrap();
    volume.apply_loss(loss);
    files_of(&volume)
}

fn worst(script: &str, file_system: FileSystem) -> String {
    after(script, file_system, Loss::Whole)
}

#[test]
fn each_file_system_keeps_what_its_syncs_persist() {
    for (script, expected) in CASES {
        assert_eq!(
            LinuxFileSystem::ALL.map(|file_system| worst(script, file_system.into())),
            expected,
            "{script}"
        );
    }
}

#[test]
fn only_posix_lets_the_second_of_two_synced_replacements_overtake_the_first() {
    let overtakes = |file_system| {
        (0..300)
            .any(|seed| after(TWO_REPLACEMENTS, file_system, Loss::Torn { seed }) == "a=1 d/f=1 log=2 t=2")
    };
    assert_eq!([FileSystem::Posix, FileSystem::Linux].map(overtakes), [true, false]);
}

#[test]
fn only_the_file_system_that_can_leave_a_new_length_without_its_bytes_does() {
    for (file_system, script, state) in PARTIAL_RESIZES {
        let is_drawn =
            |file_system| (0..200).any(|seed| after(script, file_system, Loss::Torn { seed }) == state);
        for other in LinuxFileSystem::ALL {
            assert_eq!(is_drawn(other.into()), other == file_system, "{other}: {script}");
        }
    }
}
