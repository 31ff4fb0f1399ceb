//! A group of pages has the same effect as its pages.

use std::ffi::OsStr;
use std::ops::Range;
use std::time::SystemTime;

use disks::{Attributes, DirEntry, Fate, NewFile, Operation, OperationKind, Owner, ROOT, Volume};
use nemesis_policy::disk::PAGE_BYTES;

const NOW: SystemTime = SystemTime::UNIX_EPOCH;
const PAGE: u64 = PAGE_BYTES as u64;

/// A file that is overwritten in places, truncated, extended and appended to, all in the middle of pages.
fn large_write() -> Volume {
    let attributes = Attributes::new(0o755, Owner { user: 1, group: 1 }, NOW);
    let mut volume = Volume::new(attributes.clone(), 1 << 30);
    let file =
        volume.make(DirEntry { directory: ROOT, name: OsStr::new("f") }, NewFile::File, attributes).unwrap();
    volume.write(file, 0, &vec![b'o'; 900 * PAGE_BYTES], NOW).unwrap();
    volume.sync_all();
    for page in (0..600).step_by(3) {
        volume.write(file, page * PAGE + 100, b"new", NOW).unwrap();
    }
    volume.set_length(file, 700 * PAGE + 5, NOW).unwrap();
    volume.set_length(file, 1_000 * PAGE + 7, NOW).unwrap();
    volume.write(file, 650 * PAGE + 9, &vec![b'n'; 900 * PAGE_BYTES], NOW).unwrap();
    volume
}

fn range(operation: &Operation) -> Option<&Range<u64>> {
    match &operation.kind {
        OperationKind::Write { range } | OperationKind::Append { range } => Some(range),
        _ => None,
    }
}

#[test]
fn a_large_write_has_few_operations_whose_states_are_those_of_its_pages() {
    let volume = large_write();
    let grouped = volume.unsynced_in_groups();
    let single = volume.unsynced();
    assert!(grouped.operations().len() < 120 && 1_100 < single.operations().len());
    assert_eq!(grouped.state(&grouped.all_kept()).content_hash(), volume.content_hash());
    let mut rng = fastrand::Rng::with_seed(1);
    for _ in 0..10 {
        let mut choice = grouped.all_kept();
        for _ in 0..20 {
            grouped.set(&mut choice, rng.usize(..grouped.operations().len()), Fate::Lost);
        }
        let mut same = single.all_kept();
        for (group, _) in
            grouped.operations().iter().zip(choice.fates()).filter(|(_, fate)| **fate == Fate::Lost)
        {
            let is_member = |operation: &Operation| match (range(group), range(operation)) {
                (Some(all), Some(one)) => all.contains(&one.start),
                _ => group.kind == operation.kind,
            };
            for (index, _) in
                single.operations().iter().enumerate().filter(|(_, operation)| is_member(operation))
            {
                single.set(&mut same, index, Fate::Lost);
            }
        }
        let [ours, theirs] = [grouped.state(&choice), single.state(&same)];
        assert_eq!((ours.differences(&theirs), ours.used_bytes()), (Vec::new(), theirs.used_bytes()));
    }
}
