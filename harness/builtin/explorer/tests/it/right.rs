//! No order of events leads a correct protocol to a wrong state.

use explorer::{Bounds, End, Explored, Plan, SearchGoal, StartingPoint};
use replication::service::kv::KeyValue;
use systems::{paxos, pb, rsm, vr};

/// A search of three nodes that have just started, in which nothing goes wrong.
const CALM: Plan<'static> = Plan {
    nodes: 3,
    operations: 1,
    flaw: None,
    past: StartingPoint::Started,
    late: None,
    question: SearchGoal::Safety,
    bounds: Bounds { timeouts: 0, crashes: 0, resends: 0, copies: 0, states: 1_000_000 },
};

/// Searches all states of `plan`, in at least one of which all clients have their answers.
fn check<S: Explored>(plan: Plan<'_>) {
    let found = plan.search::<S>().expect("no bug is asked for");
    assert_eq!(found.end, End::Exhausted, "{plan:?}");
    assert_eq!(found.answered as u64, plan.operations, "{plan:?}");
}

/// The plans that are small enough for every system.
fn check_all<S: Explored>() {
    let bounds = CALM.bounds;
    check::<S>(Plan { operations: 2, ..CALM });
    check::<S>(Plan { bounds: Bounds { timeouts: 1, ..bounds }, ..CALM });
    check::<S>(Plan { bounds: Bounds { crashes: 1, ..bounds }, ..CALM });
    check::<S>(Plan { bounds: Bounds { copies: 1, ..bounds }, ..CALM });
    check::<S>(Plan { bounds: Bounds { resends: 1, ..bounds }, ..CALM });
    check::<S>(Plan { nodes: 2, bounds: Bounds { timeouts: 1, crashes: 1, ..bounds }, ..CALM });
}

#[test]
#[ignore = "long"]
fn pb_is_right_in_every_order() {
    check_all::<pb::Node>();
    check::<pb::Node>(Plan { operations: 3, bounds: Bounds { timeouts: 2, ..CALM.bounds }, ..CALM });
}

#[test]
#[ignore = "long"]
fn vr_is_right_in_every_order() {
    check_all::<vr::Node<KeyValue>>();
}

#[test]
#[ignore = "long"]
fn paxos_is_right_in_every_order() {
    check_all::<paxos::Node>();
}

#[test]
fn rsm_is_right_in_every_order() {
    check_all::<rsm::Node<KeyValue>>();
}

/// A replica that fetches entries of its view must not take a late copy of the message that started the view for news. If it does, the
/// shortest path to a lost entry has 18 steps: `systems/testdata/vr/late_start_view.txt`.
#[test]
#[ignore = "it examines three million states, so it runs at night"]
fn a_late_start_of_a_view_shortens_no_log() {
    let bounds = Bounds { timeouts: 1, states: 10_000_000, ..CALM.bounds };
    let past = StartingPoint::Succeeded;
    let late = Some("start-view");
    check::<vr::Node<KeyValue>>(Plan { operations: 2, past, late, bounds, ..CALM });
}

#[test]
fn a_node_that_hears_nothing_ends_no_healthy_primary() {
    let plan = Plan { question: SearchGoal::DeafNode, bounds: Bounds { timeouts: 4, ..CALM.bounds }, ..CALM };
    check::<paxos::Node>(plan);
    check::<vr::Node<KeyValue>>(plan);
    check::<pb::Node>(plan);
}
