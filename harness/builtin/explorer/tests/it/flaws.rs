//! Searches find flaws. The command in `systems/docs/protocol-testing.md` searches for all of them.

use explorer::{Explored, detect};
use replication::service::kv::KeyValue;
use systems::{paxos, pb, rsm, vr};

/// Searches for each of `flaws`, which are found after few states.
fn check<S: Explored>(flaws: &[&str]) {
    for flaw in flaws {
        let found = detect::<S>(flaw, 100_000).expect("the system has this bug");
        assert!(found.is_some(), "{flaw} was not found");
    }
}

#[test]
fn bugs_of_pb_are_found() {
    check::<pb::Node>(&[
        "pb-get-local-read",
        "pb-execute-before-backup",
        "pb-forward-unordered",
        "vs-volatile",
    ]);
}

#[test]
fn bugs_of_vr_are_found() {
    check::<vr::Node<KeyValue>>(&["vr-quorum-counts-self-twice", "vr-prepare-gap-accepted"]);
}

#[test]
fn bugs_of_paxos_are_found() {
    check::<paxos::Node>(&["px-duplicate-command", "px-quorum-two-of-five"]);
}

#[test]
fn bugs_of_rsm_are_found() {
    check::<rsm::Node<KeyValue>>(&["rsm-primary-executes-first", "rsm-minority-view"]);
}
