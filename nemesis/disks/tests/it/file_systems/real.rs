//! Compares the model with the kernel's file systems. A copy of a mounted image stands for the disk at a power loss. That shows what a sync
//! has not written, but no torn or reordered write.
#![expect(clippy::disallowed_methods, reason = "the times of files have the resolution of the kernel's tick")]

use std::collections::BTreeSet;
use std::process::Command;
use std::thread::sleep;
use std::time::Duration;

use disks::Fate;
use nemesis_policy::disk::{FileSystem, LinuxFileSystem};
use tempfile::TempDir;

use super::script::{SETUP, files_in, files_of, in_directory, on_volume};
use super::{CASES, PARTIAL_RESIZES, worst};

const RANDOM_SCRIPTS: usize = 100;
const STEPS: usize = 6;

/// An image, its copy, and the directory `m` at which either is mounted.
struct Image(TempDir);

#[test]
#[ignore = "it mounts file systems, and runs at night"]
fn real_file_systems_lose_what_the_model_does() {
    let has_programs =
        ["mkfs.xfs", "mkfs.btrfs"].iter().all(|program| Command::new(program).arg("-V").output().is_ok());
    if !(has_programs && nix::unistd::geteuid().is_root()) {
        return skipped::because("file-systems", "it needs root, xfsprogs and btrfs-progs");
    }
    let mut rng = fastrand::Rng::with_seed(std::env::var("SEED").map_or(1, |seed| seed.parse().unwrap()));
    let scripts = Vec::from_iter((0..RANDOM_SCRIPTS).map(|_| random_script(&mut rng)));
    let mut wrong = Vec::new();
    for (index, file_system) in LinuxFileSystem::ALL.into_iter().enumerate() {
        let image = Image::of(file_system);
        for (script, expected) in CASES {
            let measured = image.after_power_loss(script);
            wrong.extend(
                (measured != expected[index]).then(|| format!("{file_system}: {script} leaves {measured}")),
            );
        }
        for (_, script, expected) in PARTIAL_RESIZES.iter().filter(|(only, ..)| *only == file_system) {
            let measured = image.after_power_loss(script);
            wrong.extend(
                (measured != *expected).then(|| format!("{file_system}: {script} leaves {measured}")),
            );
        }
        let mut same = 0;
        for script in &scripts {
            let measured = image.after_power_loss(script);
            let modelled = worst(script, file_system.into());
            let difference =
                format!("{file_system}: {script} leaves {measured}, and in the model at worst {modelled}");
            if measured == modelled {
                same += 1;
            } else if possible(script, file_system).contains(&measured) {
                println!("{difference}");
            } else {
                wrong.push(difference);
            }
        }
        println!(
            "{file_system} has lost all that the model can in {same} of {RANDOM_SCRIPTS} random scripts"
        );
    }
    assert!(wrong.is_empty(), "the model lacks these states: {wrong:#?}");
}

fn random_script(rng: &mut fastrand::Rng) -> String {
    let mut steps: Vec<String> = Vec::new();
    while steps.len() < STEPS {
        let [file, other] = [(); 2].map(|()| rng.choice(["a", "b", "log", "d/f", "e/f", "n/f"]).unwrap());
        let page = steps.len() + 2;
        // The last step is a sync, because nothing after one would show.
        steps.push(match rng.u32(..if steps.len() + 1 == STEPS { 3 } else { 10 }) {
            0 => format!("fsync {file}"),
            1 => format!("fdatasync {file}"),
            2 => format!("fsync {}", rng.choice([".", "d", "e", "n"]).unwrap()),
            3 | 4 => format!("append {file} {page}"),
            5 => format!("overwrite {file} {page}"),
            6 | 7 => format!("mv {file} {other}"),
            8 => format!("rm {file}"),
            _ => rng.choice(["mv d n", "mkdir n"]).unwrap().to_owned(),
        });
        if on_volume(&steps.join("; "), FileSystem::Posix).is_none() {
            steps.pop();
        }
    }
    steps.join("; ")
}

/// All states without a torn page that the model allows.
fn possible(script: &str, file_system: LinuxFileSystem) -> BTreeSet<String> {
    let unsynced = on_volume(script, file_system.into()).unwrap().unsynced();
    let mut choices = BTreeSet::from([unsynced.all_lost()]);
    for index in 0..unsynced.operations().len() {
        for mut choice in choices.clone() {
            unsynced.set(&mut choice, index, Fate::Kept);
            choices.insert(choice);
        }
    }
    choices.retain(|choice| unsynced.is_possible_on(file_system, choice));
    choices.iter().map(|choice| files_of(&unsynced.state(choice))).collect()
}

impl Image {
    fn of(file_system: LinuxFileSystem) -> Self {
        let make = match file_system {
            LinuxFileSystem::Ext4 => "mkfs.ext4 -b 4096 -E lazy_itable_init=0",
            LinuxFileSystem::Xfs => "mkfs.xfs",
            LinuxFileSystem::Btrfs => "mkfs.btrfs",
        };
        let image = Self(tempfile::tempdir().unwrap());
        image
            .shell(&format!("mkdir m; truncate -s 320M disk; {make} -q disk; cp --sparse=always disk empty"));
        image
    }

    fn after_power_loss(&self, script: &str) -> String {
        let root = self.0.path().join("m/data");
        self.shell("rm -f disk copy; cp empty disk; mount -o loop disk m; mkdir m/data");
        in_directory(&root, SETUP);
        self.shell("sync -f m");
        sleep(Duration::from_millis(30));
        in_directory(&root, script);
        self.shell("cp disk copy; umount m; mount -o loop copy m");
        let files = files_in(&root);
        self.shell("umount m");
        files
    }

    fn shell(&self, script: &str) {
        assert!(
            Command::new("sh").args(["-ec", script]).current_dir(&self.0).status().unwrap().success(),
            "{script}"
        );
    }
}
