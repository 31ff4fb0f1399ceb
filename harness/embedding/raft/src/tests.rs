//! The store keeps its promises, and each mistake is found.

use std::panic::catch_unwind;

use tribunal_test::BuiltinWorkload::{self, Append, Register};
use tribunal_test::{TestPlan, Workload};

use super::voters::{CHANGING_VOTERS, CONFIGURATION_TOO_EARLY};
use super::*;

fn plan(workload: BuiltinWorkload, runs: u64) -> TestPlan {
    TestPlan { runs, ..TestPlan::new(Workload::builtin(workload)) }
}

#[test]
fn it_keeps_its_promises() {
    plan(Append, 10_000).check::<Node<NONE>>();
}

#[test]
fn it_keeps_them_while_its_voters_change() {
    plan(Append, 1_000).check::<Node<CHANGING_VOTERS>>();
}

fn is_found<const MISTAKE: u8>(workload: BuiltinWorkload) {
    let run = || plan(workload, 1_000).check::<Node<MISTAKE>>();
    let story = catch_unwind(run).expect_err("a run fails").downcast::<String>().expect("it has a text");
    assert!(story.contains("raft broke a promise"), "{story}");
}

#[test]
fn each_mistake_is_found_within_1000_runs() {
    is_found::<SENT_BEFORE_DURABLE>(Append);
    is_found::<SNAPSHOT_WITHOUT_CLIENTS>(Append);
    is_found::<READ_FROM_DEPOSED_LEADER>(Register);
    is_found::<VOTE_FORGOTTEN>(Append);
    is_found::<CONFIGURATION_TOO_EARLY>(Append);
    is_found::<ANSWERED_BEFORE_COMMITTED>(Append);
    is_found::<LOST_SNAPSHOT_FORGOTTEN>(Append);
}
