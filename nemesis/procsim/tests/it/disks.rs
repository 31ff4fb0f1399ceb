//! Disks that lose power and fail.

use std::fs;

use disks::{Failure, Loss};
use procsim::Preemption;

use crate::cluster::{A, Cluster, config};

fn with_disk() -> Option<Cluster> {
    let mut cluster = Cluster::new(&config(1, Preemption::Seeded))?;
    let data = cluster.simulation.storage(A).join("data");
    fs::create_dir(&data).expect("the storage is writable");
    cluster.simulation.add_disk(A, vec![data]).expect("the directory exists");
    Some(cluster)
}

/// The names and contents of the files on the disk.
fn files(cluster: &Cluster) -> Vec<String> {
    let entries = fs::read_dir(cluster.simulation.storage(A).join("data")).expect("it exists").flatten();
    let show = |entry: fs::DirEntry| {
        format!("{}: {}", entry.file_name().display(), fs::read_to_string(entry.path()).expect("it is text"))
    };
    let mut files: Vec<String> = entries.map(show).collect();
    files.sort();
    files
}

#[test]
fn a_power_loss_takes_what_was_not_synced_and_a_kill_does_not() {
    let Some(mut cluster) = with_disk() else { return };
    cluster.probe(A, "files");
    cluster.run_until(1.0);
    cluster.simulation.kill(A).expect("it runs");
    assert_eq!(files(&cluster), ["dsync: kept", "mapped: lost", "renamed: lost", "unsynced: lost"]);
    cluster.simulation.lose_power(A, Loss::Whole).expect("it has a disk");
    assert_eq!(files(&cluster), ["dsync: kept", "mapped: kept", "renamed: ", "synced: kept"]);
}

#[test]
fn a_program_sees_the_failures_of_its_disk() {
    let Some(mut cluster) = with_disk() else { return };
    cluster.probe(A, "failing_disk");
    let failures = [Failure::Full, Failure::ReadOnly, Failure::LyingSync, Failure::FailedSync];
    for (second, failure) in (0..).zip(failures) {
        cluster.run_until(f64::from(second) + 0.5);
        cluster.simulation.set_disk_failures(A, vec![failure]).expect("it has a disk");
    }
    cluster.run_until(4.5);
    assert_eq!(
        cluster.output(A),
        "ok\nNo space left on device\nRead-only file system\nok\nInput/output error\n"
    );
    cluster.simulation.lose_power(A, Loss::Whole).expect("it has a disk");
    assert_eq!(files(&cluster), ["log: x"]);
}
