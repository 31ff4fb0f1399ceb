//! Plays one schedule twice: on a cluster with a flaw, and on a correct one.

use crate::cluster::Cluster;
use crate::world::World;

/// With `flaw`, the schedule breaks an invariant. Without it, all invariants hold, and all nodes agree after the faults.
pub(crate) fn check_safety<S: Cluster, F>(
    flaw: F,
    cluster: impl Fn(Option<F>) -> World<S>,
    schedule: impl Fn(&mut World<S>),
) {
    let mut wrong = cluster(Some(flaw));
    let mut right = cluster(None);
    schedule(&mut wrong);
    assert!(!wrong.violations().is_empty(), "it went unnoticed: {:#?}\n{wrong:?}", wrong.calls);
    schedule(&mut right);
    right.end_all_rules();
    assert!(right.read_at_last("a"), "{right:?}");
    right.settle();
}

/// With `flaw`, no client is answered any more after the schedule. Without it, clients are soon answered.
pub(crate) fn check_liveness<S: Cluster, F>(
    flaw: F,
    cluster: impl Fn(Option<F>) -> World<S>,
    schedule: impl Fn(&mut World<S>),
) {
    let mut wrong = cluster(Some(flaw));
    let mut right = cluster(None);
    schedule(&mut wrong);
    assert!(!wrong.read_at_last("a"), "it went unnoticed");
    schedule(&mut right);
    assert!(right.read_at_last("a"), "without the bug no node answers either");
}
