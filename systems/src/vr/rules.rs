//! The rules that a flaw replaces. Each comment states the rule of the protocol. The other bugs are in `node/flawed.rs`.

use std::time::Duration;

use replication::group::{CommandId, Members};
use replication::service::client_table::Known;
use replication::service::{Applied, Machine, Service};

use crate::slot::Slot;
use crate::vr::fetch::Fetched;
use crate::vr::message::{Report, Role};
use crate::vr::store::Store;
use crate::vr::{Config, Flaw, LEASE, LEASE_TRUSTED_PERCENT, Reads, View};

/// With the bug, a primary trusts a lease for this many times its length.
const LEASES_TOO_LONG: u32 = 5;

/// An entry is committed when more than half of the members, including the primary, have it.
pub(super) fn commit_quorum(members: &Members, config: &Config) -> usize {
    if config.has(Flaw::QuorumCountsSelfTwice) { (members.majority() - 1).max(1) } else { members.majority() }
}

/// A backup confirms the end `op` of its log, even if it has received entries through a later slot.
pub(super) fn confirmed(op: Slot, received: Slot, config: &Config) -> Slot {
    if config.has(Flaw::PrepareGapAccepted) { op.max(received) } else { op }
}

/// Every replica records the answer to a command, in any role.
pub(super) fn apply<S: Service>(
    machine: &mut Machine<S>,
    CommandId { client, number }: CommandId,
    op: &S::Op,
    role: Option<Role>,
    config: &Config,
) -> Applied<S::Answer> {
    if !config.has(Flaw::ClientTablePrimaryOnly) || role == Some(Role::Primary) {
        return machine.apply(client, number, op);
    }
    match machine.look_up(client, number) {
        Known::Answered(answer) => Applied::Before(answer.clone()),
        Known::New | Known::Stale | Known::Expired => Applied::Now(machine.perform(client, number, op)),
    }
}

/// A replica stays in its view until more than half of the members vote for a later one.
pub(super) fn waits_for_votes(config: &Config) -> bool {
    !config.has(Flaw::NoSvcQuorum)
}

/// A replica reports the last view in which it was normal, not the view of its last entry.
pub(super) fn reported_view<S: Service>(store: &Store<S>, config: &Config) -> View {
    if config.has(Flaw::DvcLastEntryViewstamp) { store.log().last_stamp() } else { store.log_view() }
}

/// A new primary takes the log of the last normal view; of several such logs the longest.
pub(super) fn rank(report: Report, config: &Config) -> impl Ord + use<> {
    if config.has(Flaw::DvcLongestLog) { (View::FIRST, report.op) } else { (report.log_view, report.op) }
}

/// The start of `view` is no news to a replica that has left it, or has been normal in it: its log may be longer by now.
pub(super) fn has_passed_start<S: Service>(view: View, store: &Store<S>, config: &Config) -> bool {
    if view < store.view() { !config.has(Flaw::StartViewOlderView) } else { view == store.log_view() }
}

/// A new log has everything that the replica has executed or, in the same view, confirmed. With a bug the replica undoes what it lacks.
pub(super) fn before_installing<S: Service>(
    store: &mut Store<S>,
    view: View,
    new: &Fetched<S>,
    config: &Config,
) {
    if config.is_correct() {
        assert!(store.view() <= view, "views only rise");
        assert!(store.commit() <= new.after, "what is committed is never replaced");
        let is_longer = store.log().op() <= new.reached();
        assert!(store.log_view() < view || is_longer, "the log of a view never gets shorter");
    } else if (store.checkpoint().base.op..store.commit()).contains(&new.reached()) {
        store.return_to_snapshot();
    }
}

/// A restarted replica has its records. The bugs of recovery show only without them, as in the paper.
pub(super) fn has_disk(config: &Config) -> bool {
    !config.flaw.is_some_and(Flaw::is_diskless)
}

/// More than half of the members must answer a recovering replica.
pub(super) fn recovery_quorum(members: &Members, config: &Config) -> usize {
    if config.has(Flaw::RecoverySingleResponse) { 1 } else { members.majority() }
}

/// A recovering replica takes no part.
pub(super) fn waits_for_recovery(config: &Config) -> bool {
    !config.has(Flaw::RecoveringParticipates)
}

/// There is no lease if reads go through the log.
pub(super) fn lease(config: &Config) -> Option<Duration> {
    match config.reads {
        Reads::Leased(lease) => Some(lease),
        Reads::ThroughLog => config.has(Flaw::LeaseIgnoresNewView).then_some(LEASE),
    }
}

/// A primary relies on a part of a `lease`.
pub(super) fn trusted(lease: Duration, config: &Config) -> Duration {
    if config.has(Flaw::LeaseIgnoresNewView) {
        lease * LEASES_TOO_LONG
    } else {
        lease * LEASE_TRUSTED_PERCENT / 100
    }
}
