//! The claims of the built-in systems.

use std::time::Duration;

use replication::claims::Unavailability::{ForEver, UntilHealed};
use replication::claims::{Claims, DiskNeed, FaultKind, Promise, Spares, Survival};

use crate::{paxos, vr};

/// The disk faults that a system survives when every node needs its disk. Nobody can notice from the inside that a disk lies or forgets.
const ON_ANY_DISK: Survival = Survival {
    fault: FaultKind::Disk,
    extent: "on any nodes; a node stops when its disk fails, and does not start with a damaged log. No disk may lie about a sync, or go back to an earlier state",
};

/// Primary/backup under a view service.
pub const PB: Claims = Claims {
    system: "pb",
    summary: "primary/backup key-value store under a view service",
    promises: &[Promise::Linearizable, Promise::ExactlyOnce],
    survives: &[
        Survival { fault: FaultKind::Packets, extent: "on any link" },
        Survival { fault: FaultKind::Partition, extent: "of any shape; it serves again when healed" },
        Survival { fault: FaultKind::Pause, extent: "of any nodes, for any time" },
        Survival {
            fault: FaultKind::Kill,
            extent: "of the view service at any time; of any server while another one holds everything",
        },
        Survival {
            fault: FaultKind::Disk,
            extent: "of the view service, which stops when its disk fails, and does not start with a damaged log. Its disk may not lie about a sync, or go back to an earlier state",
        },
    ],
    unavailable: &[
        UntilHealed("a server of the view is silent and the view service is down"),
        UntilHealed("primary and backup cannot reach each other, but both reach the view service"),
        UntilHealed("primary and backup are both cut off from the view service or paused"),
        ForEver("a primary died that was alone"),
        ForEver("a primary died before its new backup held everything"),
        ForEver("primary and backup died before another server held everything"),
    ],
    reads: &[],
    disk: &[
        DiskNeed { nodes: "view service", keeps: Some("the newest view, and whether it was acknowledged") },
        DiskNeed { nodes: "servers", keeps: None },
    ],
    servers_min: 1,
    spares: Spares::AllButOne,
    servers_default: 3,
    recovers_within: Duration::from_secs(5),
};

/// Viewstamped replication.
pub const VR: Claims = Claims {
    system: "vr",
    summary: "key-value store replicated by a group that agrees on a log (viewstamped replication)",
    promises: &[Promise::Linearizable, Promise::ExactlyOnce],
    survives: &[
        Survival { fault: FaultKind::Packets, extent: "on any link" },
        Survival {
            fault: FaultKind::Partition,
            extent: "of any shape; it serves while more than half are connected, and again when healed",
        },
        Survival {
            fault: FaultKind::Pause,
            extent: "of any nodes, for any time; it serves while more than half go on",
        },
        Survival {
            fault: FaultKind::Kill,
            extent: "of any nodes, all at once too; it serves while more than half run",
        },
        ON_ANY_DISK,
        Survival {
            fault: FaultKind::Membership,
            extent: "to any group of known nodes; it takes place while more than half of the members before and of those after run and reach each other",
        },
    ],
    unavailable: &[
        UntilHealed("no more than half of the members run and reach each other"),
        UntilHealed("clients cannot reach the primary, and the others can"),
    ],
    reads: &[vr::Reads::ThroughLog.path(), vr::Reads::Leased(vr::LEASE).path()],
    disk: &[DiskNeed {
        nodes: "replicas",
        keeps: Some(
            "the epoch and its members, the view, the last view in which it was normal, the log, and a snapshot of what came before",
        ),
    }],
    servers_min: 1,
    spares: Spares::Minority,
    servers_default: 3,
    recovers_within: Duration::from_secs(5),
};

/// A replicated log with rotating leaders.
pub const PAXOS: Claims = Claims {
    system: "paxos",
    summary: "key-value store over a Paxos log with rotating leaders",
    promises: &[Promise::Linearizable, Promise::ExactlyOnce],
    survives: &[
        Survival { fault: FaultKind::Packets, extent: "on any link" },
        Survival {
            fault: FaultKind::Partition,
            extent: "of any shape; it serves where a majority can reach each other, and again when healed",
        },
        Survival {
            fault: FaultKind::Pause,
            extent: "of any nodes, for any time; it serves while a majority is awake",
        },
        Survival {
            fault: FaultKind::Kill,
            extent: "of any nodes, even all, at any time; it serves while a majority runs",
        },
        ON_ANY_DISK,
    ],
    unavailable: &[
        UntilHealed("no majority of the nodes is up, awake and able to reach each other"),
        UntilHealed("clients cannot reach the leader, and the others can"),
    ],
    reads: &[paxos::Reads::ThroughLog.path(), paxos::Reads::Confirmed.path()],
    disk: &[DiskNeed { nodes: "all nodes", keeps: Some("what they promised and accepted") }],
    servers_min: 1,
    spares: Spares::Minority,
    servers_default: 5,
    recovers_within: Duration::from_secs(3),
};

/// A replicated state machine with agreed views.
pub const RSM: Claims = Claims {
    system: "rsm",
    summary: "key-value store on a group that agrees with Paxos on who its members are",
    promises: &[Promise::Linearizable, Promise::ExactlyOnce],
    survives: &[
        Survival { fault: FaultKind::Packets, extent: "on any link" },
        Survival {
            fault: FaultKind::Partition,
            extent: "of any shape; it serves while a majority of the last view is connected, and again when healed",
        },
        Survival {
            fault: FaultKind::Pause,
            extent: "of any nodes, for any time; it serves while a majority of the last view is awake",
        },
        Survival {
            fault: FaultKind::Kill,
            extent: "of any nodes, all at once too; it serves while a majority of the last view runs",
        },
        ON_ANY_DISK,
    ],
    unavailable: &[
        UntilHealed("no majority of the last view's members is up, awake and connected"),
        UntilHealed("clients cannot reach the primary, and the others can"),
    ],
    reads: &[],
    disk: &[DiskNeed { nodes: "all nodes", keeps: Some("their promises, the last view, and the state") }],
    servers_min: 1,
    spares: Spares::MinorityOfTheRest,
    servers_default: 3,
    recovers_within: Duration::from_secs(5),
};
