//! Disks that lose power and fail.

use std::fs;

use disks::Evidence;
use nemesis_policy::disk::{Failure, Loss};
use procsim::{Error, Obstacle, Preemption};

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
    let failures = [Failure::ReadOnly, Failure::LyingSync, Failure::FailedSync];
    for (second, failure) in (0..).zip(failures) {
        cluster.run_until(f64::from(second) + 0.5);
        assert_eq!(cluster.simulation.test_disk(A, failure), Evidence::Missing, "{failure}");
        cluster.simulation.set_disk_failures(A, vec![failure]).expect("it has a disk");
        assert_eq!(cluster.simulation.test_disk(A, failure), Evidence::Seen, "{failure}");
    }
    cluster.run_until(3.5);
    assert_eq!(cluster.output(A), "ok\nRead-only file system\nok\nInput/output error\n");
    cluster.simulation.lose_power(A, Loss::Whole).expect("it has a disk");
    assert_eq!(files(&cluster), ["log: x"]);
}

#[test]
fn a_full_disk_accepts_overwrites_and_shortens_a_write_until_it_has_room_again() {
    let Some(mut cluster) = with_disk() else { return };
    cluster.probe(A, "full_disk");
    for (time, failures) in [(0.5, vec![Failure::Full]), (1.5, Vec::new())] {
        cluster.run_until(time);
        cluster.simulation.set_disk_failures(A, failures).expect("it has a disk");
    }
    cluster.run_until(2.5);
    assert_eq!(cluster.output(A), "overwrite 100\nshort 96\nNo space left on device\nlater 4096\n");
}

#[test]
fn o_dsync_and_msync_sync_their_range_only_and_the_loss_names_the_call_in_flight() {
    let Some(mut cluster) = with_disk() else { return };
    cluster.probe(A, "range_syncs");
    cluster.run_until(0.5);
    cluster.simulation.set_disk_failures(A, vec![Failure::SlowSync { ms: 5000 }]).expect("it has a disk");
    cluster.run_until(2.0);
    let cut = cluster.simulation.lose_power(A, Loss::Whole).expect("it has a disk");
    assert_eq!(cut.evidence, Evidence::Seen);
    assert_eq!(
        cut.loss.sentences()[..2],
        ["The power failed during an fsync of `db`.", "`db` lost bytes 8192-8195."]
    );
}

#[test]
fn an_fsync_persists_only_what_was_written_before_it_began() {
    let Some(mut cluster) = with_disk() else { return };
    cluster.probe(A, "write_during_sync");
    cluster.run_until(0.5);
    cluster.simulation.set_disk_failures(A, vec![Failure::SlowSync { ms: 1000 }]).expect("it has a disk");
    cluster.run_until(3.0);
    assert_eq!(files(&cluster), ["log: Early late"]);
    cluster.simulation.lose_power(A, Loss::Whole).expect("it has a disk");
    assert_eq!(files(&cluster), ["log: early"]);
}

#[test]
fn a_stalled_fsync_persists_nothing_until_the_stall_ends() {
    for (failures_later, expected) in [(vec![Failure::StalledSync], "log: "), (Vec::new(), "log: early")] {
        let Some(mut cluster) = with_disk() else { return };
        cluster.probe(A, "write_during_sync");
        for (time, failures) in [(0.5, vec![Failure::StalledSync]), (5.0, failures_later)] {
            cluster.run_until(time);
            cluster.simulation.set_disk_failures(A, failures).expect("it has a disk");
        }
        cluster.run_until(5.1);
        cluster.simulation.lose_power(A, Loss::Whole).expect("it has a disk");
        assert_eq!(files(&cluster), [expected]);
    }
}

#[test]
fn synced_data_survives_o_tmpfile_a_removed_first_name_and_mprotect() {
    let Some(mut cluster) = with_disk() else { return };
    cluster.probe(A, "unusual_syncs");
    cluster.run_until(1.0);
    cluster.simulation.lose_power(A, Loss::Whole).expect("it has a disk");
    assert_eq!(files(&cluster), ["linked: kept", "protected: kept", "second: kept"]);
}

#[test]
fn an_fsync_persists_a_store_to_a_mapping_that_was_made_writable() {
    let Some(mut cluster) = with_disk() else { return };
    cluster.probe(A, "protected_store");
    cluster.run_until(1.0);
    cluster.simulation.lose_power(A, Loss::Whole).expect("it has a disk");
    assert_eq!(files(&cluster), ["protected: kept"]);
}

#[test]
fn a_file_keeps_its_inode_number_its_times_and_its_synced_attributes() {
    let Some(mut cluster) = with_disk() else { return };
    cluster.probe(A, "metadata");
    cluster.run_until(2.0);
    let before = cluster.output(A);
    cluster.simulation.lose_power(A, Loss::Whole).expect("it has a disk");
    cluster.probe(A, "metadata");
    cluster.run_until(3.0);
    assert_eq!(cluster.output(A), before.repeat(2));
    // A tmpfs has such attributes since Linux 6.6.
    if !skipped::unless(before.ends_with("version 7\n"), "tmpfs-xattr", "the attributes are not tested") {
        let lost =
            rustix::fs::getxattr(cluster.simulation.storage(A).join("data/object"), "user.lost", &mut [0; 1]);
        assert_eq!(lost, Err(rustix::io::Errno::NODATA));
    }
}

#[test]
fn a_change_that_the_disk_has_missed_ends_the_simulation_instead_of_being_lost() {
    let Some(mut cluster) = with_disk() else { return };
    cluster.probe(A, "metadata");
    cluster.run_until(2.0);
    fs::write(cluster.simulation.storage(A).join("data/object"), "else").expect("it exists");
    let error = cluster.simulation.lose_power(A, Loss::Whole).expect_err("the write was missed");
    match error.downcast() {
        Ok(Error::Program { obstacle: Obstacle::Unsupported(what), .. }) => {
            assert!(what.contains("`object`"), "{what}")
        }
        other => panic!("{other:?}"),
    }
}
