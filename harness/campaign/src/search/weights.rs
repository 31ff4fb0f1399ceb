//! The workloads and the sets of faults of a search, with their shares of the CPU time.
//!
//! The matches are exhaustive, and a family that no set names gets a set of its own. So nothing new can be left out by mistake.

use nemesis_policy::FaultFamily::{
    self, Action, Clock, Connection, Disk, Kill, Membership, Packet, Partition, Pause, Power, Resource,
    Stall, Upgrade,
};
use nemesis_policy::Selection;
use trials::workload::Workload;
use trials::workload::custom::WorkloadChoice;

use super::fault_set::{FaultSet, Member};

/// The smallest set that has all scenarios of elections.
pub(super) const ELECTION_FAULTS: [FaultFamily; 5] = [Partition, Pause, Kill, Packet, Power];

/// The weight of a workload or a family for which there is no reason to choose another.
pub(super) const USUAL_WEIGHT: f64 = 1.0;

/// The weight of a workload falls by this factor if an earlier workload uses the same feature of the system.
pub(super) const SAME_FEATURE_FACTOR: f64 = 0.5;

/// The workloads of a mix share the starts, the faults and the recoveries, which are about half the cost of a run. So each of them runs
/// with this part of its usual weight, and at this part of its usual rate.
pub(super) const MIX_FACTOR: f64 = 0.5;

/// The weight of the faults that break leases, in a workload of leases.
pub(super) const FAULTS_OF_LEASES_WEIGHT: f64 = 25.0;

/// The weight of `kill-callers`, in a system of several services.
pub(super) const CALLERS_WEIGHT: f64 = 6.0;

/// The weight of broken connections for a simulated protocol, beside 1 for all other faults.
pub(super) const CONNECTIONS_OF_PROTOCOL_WEIGHT: f64 = 0.05;

/// The shares of the time for long runs. An application often gives up during an outage of another service, and peers rarely do.
pub(super) const OUTAGE_SHARE_OF_APPLICATION: f64 = 0.4;
pub(super) const OUTAGE_SHARE: f64 = 0.1;
pub(super) const BULK_SHARE: f64 = 0.06;

#[derive(Debug, Clone)]
pub(super) struct WeightedSet {
    pub(super) faults: FaultSet,
    pub(super) weight: f64,
}

/// What the faults of a family need in order to show anything.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    /// One node is enough, and then no peer hides what that node has lost.
    Node,
    /// The faults decide which quorums form, so a larger group shows more.
    Network,
    /// The usual number of nodes shows all that the faults can.
    Group,
}

/// `None` for a workload that runs only if the user names it.
pub(super) fn of_workload(workload: &WorkloadChoice) -> Option<f64> {
    match workload.kind() {
        Workload::Append => Some(5.0),
        Workload::Register => Some(3.0),
        Workload::Txn => Some(2.0),
        Workload::Set | Workload::Lock => Some(1.5),
        Workload::Own if has_leases(workload) => Some(1.5),
        Workload::Own | Workload::TxnShort | Workload::Queue => Some(USUAL_WEIGHT),
        Workload::Counter | Workload::Kv | Workload::TxnRegister => Some(0.5),
        // These are `append` with a fixed number of nodes and a fixed rate.
        Workload::Log | Workload::LogLow | Workload::LogHigh => None,
    }
}

pub(super) fn has_leases(workload: &WorkloadChoice) -> bool {
    workload.own().is_some_and(|own| own.file().has_leases())
}

/// The sets for a system of processes that can get these `families`. The first set with each nemesis is tried at once.
///
/// A run with few families has many faults of each, and gets to the scenarios that combine them. So most sets are small.
pub(super) fn fault_sets(families: &[FaultFamily]) -> Vec<WeightedSet> {
    let set =
        |families: &[FaultFamily], weight| WeightedSet { faults: families.iter().copied().collect(), weight };
    let of_all = Vec::from_iter(
        FaultFamily::ALL.iter().copied().filter(|it| it.is_in_all() && families.contains(it)).chain([Power]),
    );
    let mut sets = vec![
        set(&[Partition], 3.0),
        set(&[Power], 3.0),
        set(&[Kill], 2.0),
        set(&ELECTION_FAULTS, 8.0),
        set(&[Upgrade, Kill], 3.0),
        set(&[Action, Kill, Power], 3.0),
        set(&[Stall], 1.5),
        set(&[Membership, Kill, Power], 1.5),
        set(&[Clock], 1.0),
        set(&[Kill, Pause, Power], 2.5),
        set(&[Pause, Partition, Packet], 1.5),
        set(&[Membership, Partition, Packet], 1.5),
        set(&[Upgrade, Partition], 1.5),
        set(&[Stall, Kill], 1.5),
        WeightedSet { faults: FaultSet::from_iter([lag(), Kill.into(), Power.into()]), weight: 1.0 },
        set(&of_all, 1.0),
        set(&[Disk], 0.5),
        set(&[Connection], 1.0),
        WeightedSet { faults: FaultSet::from_iter([stalled_sync()]), weight: 0.5 },
        set(&[Action], 1.0),
    ];
    sets.retain(|set| set.faults.members().all(|member| families.contains(&member.family)));
    for &family in families {
        if !sets.iter().any(|set| set.faults.contains(family)) {
            sets.push(set(&[family], USUAL_WEIGHT));
        }
    }
    sets
}

/// Leases are broken by delays and clocks.
pub(super) fn breaks_leases(faults: &FaultSet) -> bool {
    faults.is_only(stalled_sync())
        || faults.is_only(Clock)
        || *faults == FaultSet::from_iter([Pause, Partition, Packet])
}

pub(super) fn scope(member: Member) -> Scope {
    match member.family {
        _ if member == lag() => Scope::Group,
        Kill | Pause | Power | Action | Stall => Scope::Node,
        Partition | Packet => Scope::Network,
        Membership | Disk | Clock | Resource | Upgrade | Connection => Scope::Group,
    }
}

/// Whether a correct system may give the faults of `family` nothing to affect: it may have no native code, no files, no connections,
/// or only one copy of its data, in memory.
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
    let selection: Selection = name.parse().expect("the catalogue has it");
    FaultSet::from(&selection).members().next().expect("it is one nemesis")
}
