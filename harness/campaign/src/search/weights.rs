//! The workloads and the sets of faults of a search, with the weights that the policy gives them.
//!
//! The matches are exhaustive, and a family that no set names gets a set of its own. So nothing new can be
//! left out by mistake.

use engine::workload::Workload;
use engine::workload::custom::WorkloadChoice;
use nemesis_policy::FaultFamily::{
    self, Action, Clock, Connection, Disk, Kill, Membership, Packet, Partition, Pause, Power, Resource,
    Stall, Upgrade,
};
use nemesis_policy::{ConnectionFault, Fault};

use super::fault_set::{FaultSet, Member};
use super::policy::{FaultSetWeights, WorkloadWeights};

/// The smallest set that has all scenarios of elections.
pub(super) const ELECTION_FAULTS: [FaultFamily; 5] = [Partition, Pause, Kill, Packet, Power];

#[derive(Debug, Clone)]
pub(super) struct WeightedSet {
    pub(super) faults: FaultSet,
    pub(super) weight: f64,
}

/// What the faults of a family need in order to show anything.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    /// One node is enough, and then no peer hides what that node has lost. Stalls before crashes have shown nothing more there.
    Node,
    /// The faults decide which quorums form, so a larger group shows more.
    Network,
    /// The usual number of nodes shows all that the faults can.
    Group,
}

impl WeightedSet {
    pub(super) fn new(faults: impl IntoIterator<Item: Into<Member>>, weight: f64) -> Self {
        Self { faults: faults.into_iter().collect(), weight }
    }
}

/// `None` for a workload that runs only if the user names it.
pub(super) fn of_workload(workload: &WorkloadChoice, weights: &WorkloadWeights) -> Option<f64> {
    Some(match workload.kind() {
        Workload::Append => weights.append,
        Workload::Register => weights.register,
        Workload::Txn => weights.txn,
        Workload::Set => weights.set,
        Workload::Lock => weights.lock,
        Workload::Own if has_leases(workload) => weights.lease,
        Workload::Own => weights.other,
        Workload::TxnShort => weights.txn_short,
        Workload::Queue => weights.queue,
        Workload::Counter => weights.counter,
        Workload::Kv => weights.kv,
        Workload::TxnRegister => weights.txn_register,
        // These are `append` with a fixed number of nodes and a fixed rate.
        Workload::Log | Workload::LogLow | Workload::LogHigh => return None,
    })
}

pub(super) fn has_leases(workload: &WorkloadChoice) -> bool {
    workload.own().is_some_and(|own| own.file().has_leases())
}

/// The sets for a system of processes that can get these `families`. The first set with each nemesis is
/// tried at once.
///
/// The sets are small: a run with few families has many faults of each, and gets to the scenarios that
/// combine them. Each fault of the operator also runs alone, because many systems fail in kills or partitions by design.
pub(super) fn fault_sets(families: &[FaultFamily], weights: &FaultSetWeights) -> Vec<WeightedSet> {
    let mut sets = vec![
        WeightedSet::new([Partition], weights.partition),
        WeightedSet::new([Power], weights.power),
        WeightedSet::new([Kill], weights.kill),
        WeightedSet::new(ELECTION_FAULTS, weights.elections),
        WeightedSet::new([Upgrade, Kill], weights.upgrade_kill),
        WeightedSet::new([Action, Kill, Power], weights.action_kill_power),
        WeightedSet::new([Stall], weights.stall),
        WeightedSet::new([Membership, Kill, Power], weights.membership_kill_power),
        WeightedSet::new([Clock], weights.clock),
        WeightedSet::new([Kill, Pause, Power], weights.kill_pause_power),
        WeightedSet::new([Pause, Partition, Packet], weights.pause_partition_packet),
        WeightedSet::new([Membership, Partition, Packet], weights.membership_partition_packet),
        WeightedSet::new([Upgrade, Partition], weights.upgrade_partition),
        WeightedSet::new([Stall, Kill], weights.stall_kill),
        WeightedSet::new([lag(), Kill.into(), Power.into()], weights.lag_kill_power),
        WeightedSet::new([Disk], weights.disk),
        WeightedSet::new([Connection], weights.connection),
        WeightedSet::new([stalled_sync()], weights.stalled_sync),
        WeightedSet::new([Action], weights.action),
        WeightedSet::new([Membership], weights.membership),
        WeightedSet::new([Upgrade], weights.upgrade),
    ];
    sets.retain(|set| set.faults.members().all(|member| families.contains(&member.family)));
    for &family in families {
        if !sets.iter().any(|set| set.faults.contains(family)) {
            sets.push(WeightedSet::new([family], weights.other));
        }
    }
    sets
}

/// The faults of connections without `silence`. Many drivers wait for a silent connection for ever, which hides
/// what they do with a broken reply.
pub(super) fn broken_replies() -> [Member; 2] {
    [ConnectionFault::Reset, ConnectionFault::PartialReply]
        .map(|fault| named(Fault::Connection(fault).name()))
}

/// Leases are broken by delays and clocks.
pub(super) fn breaks_leases(faults: &FaultSet) -> bool {
    faults.is_only(stalled_sync())
        || faults.is_only(Clock)
        || *faults == FaultSet::from_iter([Pause, Partition, Packet])
}

pub(super) fn stalls_before_crashes(faults: &FaultSet) -> bool {
    is_with_crashes(Stall, faults)
}

/// Whether the members change, and only the network can interrupt that.
pub(super) fn elects_during_changes(faults: &FaultSet) -> bool {
    *faults == FaultSet::from_iter([Membership, Partition, Packet])
}

pub(super) fn interrupts_actions(faults: &FaultSet) -> bool {
    is_with_crashes(Action, faults)
}

/// Whether `faults` has `family`, a kill or a power loss, and nothing else.
fn is_with_crashes(family: FaultFamily, faults: &FaultSet) -> bool {
    faults.contains(family)
        && !faults.is_only(family)
        && faults.is_subset(&FaultSet::from_iter([family, Kill, Power]))
}

pub(super) fn scope(member: Member) -> Scope {
    match member.family {
        _ if member == lag() => Scope::Group,
        Kill | Pause | Power | Action => Scope::Node,
        Partition | Packet => Scope::Network,
        Membership | Disk | Clock | Resource | Upgrade | Connection | Stall => Scope::Group,
    }
}

/// Whether a correct system may give the faults of `family` nothing to affect: it may have no native code,
/// no files, no connections, or only one copy of its data, in memory.
pub(super) const fn may_find_no_target(family: FaultFamily) -> bool {
    match family {
        Connection | Stall | Disk | Kill | Power => true,
        Partition | Pause | Packet | Membership | Clock | Resource | Action | Upgrade => false,
    }
}

pub(super) const fn restarts_nodes(member: Member) -> bool {
    match member.family {
        Kill | Power | Disk | Membership | Upgrade | Resource => true,
        Partition | Pause | Packet | Clock | Action | Stall | Connection => false,
    }
}

/// The nemesis that needs `snapshot-after`.
pub(super) fn lag() -> Member {
    named("lag")
}

fn stalled_sync() -> Member {
    named("stalled-sync")
}

pub(super) fn named(name: &str) -> Member {
    Member::named(name).expect("the catalogue has it")
}
