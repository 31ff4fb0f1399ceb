//! The names that `--nemesis` takes, and which faults each of them draws.

use std::collections::BTreeMap;
use std::sync::{LazyLock, Mutex, PoisonError};

use strum::EnumMessage;

use crate::fault::{ConnectionFault, DiskFault, Fault, FaultFamily, PacketFault, Reconfiguration, Shape};
use crate::roster::Roster;
use crate::runbook::ActionName;
use crate::target::Target;
use crate::trigger::Visibility;

/// A fault, and the targets from which one is drawn.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Attack {
    pub fault: Fault,
    pub targets: &'static [Target],
}

/// One name of `--nemesis`, and its faults.
#[derive(Debug, PartialEq, Eq)]
pub struct Nemesis {
    pub name: &'static str,
    /// The family its faults belong to.
    pub family: FaultFamily,
    /// What it does, in one sentence.
    pub about: &'static str,
    /// The faults and targets to draw from; each once before any comes again.
    pub attacks: Vec<Attack>,
    pub cadence: Cadence,
}

/// How the faults of a nemesis follow each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cadence {
    /// With pauses in between, in which the system may recover.
    Apart,
    /// Each fault begins a moment before the last one ends.
    Unbroken,
    /// The primary role rotates through the nodes, while the messages of one node are held.
    Round,
    /// The same, but the messages arrive when that node tries again to become primary.
    LateVotes,
    /// Two majorities have one node in common, which is killed between two steps.
    CommonNode,
    /// All of its faults are in effect at once, and each is drawn anew without a break.
    Layered,
    /// Several times an interval, a node is killed between two effects and restarted at once.
    QuickRestarts,
}

/// The nemesis whose partitions follow each other without a break.
pub const TURNS: &str = "turns";

/// The nemesis with Jepsen's partitions.
pub const SPLITS: &str = "splits";

/// The nemesis that leaves the nodes alone.
pub const PAUSE_CLIENTS: &str = "pause-clients";

/// The nemesis that shuts nodes down gracefully.
pub const STOP: &str = "stop";

/// The nemesis that holds a node's messages until it is primary again.
pub const ROUND: &str = "round";

/// The nemesis that holds a node's messages until it is a candidate again.
pub const LATE_VOTES: &str = "late-votes";

/// The nemesis that kills the node that two majorities have in common.
pub const COMMON_NODE: &str = "common-node";

/// The nemesis that loses, duplicates and reorders messages throughout a run.
pub const UNRELIABLE_NETWORK: &str = "unreliable-network";

/// The nemesis that restarts nodes so quickly that messages in flight reach the new process.
pub const QUICK_RESTARTS: &str = "quick-restarts";

/// The nemesis that pauses a single node each time.
pub const PAUSE_ONE: &str = "pause.one";

/// The nemesis that kills a single node each time.
pub const KILL_ONE: &str = "kill.one";

/// The nemesis that cuts a backup off until it needs a snapshot.
pub const LAG: &str = "lag";

/// The nemesis whose runs have one long fault and a sparse load.
pub const OUTAGE: &str = "outage";

/// The nemesis that removes one primary after another, and never lets the system recover.
pub const CHURN: &str = "churn";

/// The nemesis that kills a node at the reply to its request.
pub const KILL_CALLERS: &str = "kill-callers";

/// The nemesis that restarts nodes at new addresses.
pub const NEW_ADDRESS: &str = "new-address";

/// How often [`QUICK_RESTARTS`] kills a node.
pub(crate) const RESTARTS_PER_INTERVAL: u64 = 5;

const ANY_ONE: &[Target] = &[Target::One, Target::Primaries, Target::Backups];

/// Every nemesis: first the families, then single faults.
pub fn catalogue() -> &'static [Nemesis] {
    static CATALOGUE: LazyLock<Vec<Nemesis>> = LazyLock::new(|| {
        let of = |family: FaultFamily| Fault::all().into_iter().filter(move |fault| fault.family() == family);
        let families = FaultFamily::ALL.iter().copied().map(Nemesis::of_family);
        let partitions = of(FaultFamily::Partition).map(Nemesis::of_fault);
        let others = [
            FaultFamily::Packet,
            FaultFamily::Membership,
            FaultFamily::Disk,
            FaultFamily::Clock,
            FaultFamily::Resource,
            FaultFamily::Connection,
        ];
        let others = others.into_iter().flat_map(of);
        // A fault without targets to draw from exists only in schedule files, and in nemeses below.
        let others = others.filter(|fault| !fault.spec().drawn.is_empty()).map(Nemesis::of_fault);
        families
            .chain(partitions)
            .chain([splits()])
            .chain(ordered())
            .chain(continuous())
            .chain(special())
            .chain(others)
            .chain(broken_disks())
            .chain(of(FaultFamily::Upgrade).map(Nemesis::of_fault))
            .chain([lag(), outage(), kill_callers(), churn()])
            .collect()
    });
    &CATALOGUE
}

impl Nemesis {
    fn of_family(family: FaultFamily) -> Self {
        let faults =
            Fault::all().into_iter().filter(|fault| fault.family() == family && fault.is_survivable());
        Self {
            name: family.name(),
            family,
            about: family.get_documentation().expect("every family has a sentence"),
            attacks: faults.flat_map(attacks).collect(),
            cadence: Cadence::Apart,
        }
    }

    fn of_fault(fault: Fault) -> Self {
        let attacks = attacks(fault).collect();
        Self {
            name: fault.name(),
            family: fault.family(),
            about: fault.about(),
            attacks,
            cadence: Cadence::Apart,
        }
    }

    /// The nemesis that runs only the action with this `name`.
    pub(crate) fn of_action(name: ActionName) -> &'static Self {
        static KNOWN: Mutex<BTreeMap<ActionName, &'static Nemesis>> = Mutex::new(BTreeMap::new());
        let fault = Fault::Action(Some(name));
        let create =
            || &*Box::leak(Box::new(Self { name: fault.to_string().leak(), ..Self::of_fault(fault) }));
        KNOWN.lock().unwrap_or_else(PoisonError::into_inner).entry(name).or_insert_with(create)
    }

    /// Whether the name stands for a whole family.
    pub fn is_family(&self) -> bool {
        self.name == self.family.name()
    }

    /// The most faults that it begins in one interval.
    pub(crate) fn faults_per_interval_max(&self) -> usize {
        match self.cadence {
            Cadence::Apart
            | Cadence::Unbroken
            | Cadence::Round
            | Cadence::LateVotes
            | Cadence::CommonNode => 3,
            Cadence::Layered => self.attacks.len(),
            Cadence::QuickRestarts => RESTARTS_PER_INTERVAL as usize,
        }
    }

    /// Whether any of its faults may have this target.
    pub fn aims_at(&self, target: &Target) -> bool {
        self.attacks.iter().any(|attack| attack.targets.contains(target))
    }

    /// Whether it leaves at least one copy of the data. Other nemeses are used only when the user names them.
    pub fn is_survivable(&self) -> bool {
        self.attacks.iter().all(|attack| attack.fault.is_survivable())
    }

    /// Whether a simulated run may have its faults although the user named only their family.
    pub fn is_usual(&self) -> bool {
        self.is_survivable()
            && self.attacks.iter().all(|attack| attack.fault.is_usual_at(Visibility::WhiteBox))
    }

    /// Whether any of its faults can be done to a simulated system of these nodes.
    pub fn can_strike(&self, roster: &Roster) -> bool {
        self.attacks_on(roster, Visibility::WhiteBox).is_ok()
    }

    /// Its faults that a world with this visibility can do to a system of these nodes, each with the targets that exist there.
    pub(crate) fn attacks_on(
        &self,
        roster: &Roster,
        visibility: Visibility,
    ) -> Result<Vec<(Fault, Vec<Target>)>, String> {
        if self.name == LAG && visibility == Visibility::WhiteBox {
            return Err("it waits for the writes of clients, which needs a run of processes".to_owned());
        }
        if [OUTAGE, KILL_CALLERS, CHURN].contains(&self.name) && visibility == Visibility::WhiteBox {
            return Err("it needs a run of processes".to_owned());
        }
        let mut reason = String::new();
        let mut attacks = Vec::new();
        for Attack { fault, targets } in &self.attacks {
            if let Err(other_world) = fault.exists_at(visibility) {
                reason = other_world.to_string();
                continue;
            }
            let needs_manifest =
                matches!(fault, Fault::Membership(Reconfiguration::Wipe | Reconfiguration::Move));
            if self.is_family()
                && (!fault.is_usual_at(visibility) || (needs_manifest && roster.runbook.is_empty()))
            {
                continue;
            }
            let fits = |target: &&Target| {
                fault.fits(target, roster).map_err(|unfit| reason = unfit.to_string()).is_ok()
            };
            let targets: Vec<Target> = targets.iter().filter(fits).cloned().collect();
            match fault {
                _ if targets.is_empty() => {}
                Fault::Action(None) => {
                    let faults = roster.runbook.actions.iter().map(|action| Fault::Action(Some(action.name)));
                    attacks.extend(faults.map(|fault| (fault, targets.clone())));
                }
                _ => attacks.push((*fault, targets)),
            }
        }
        if attacks.is_empty() { Err(reason) } else { Ok(attacks) }
    }
}

fn attacks(fault: Fault) -> impl Iterator<Item = Attack> {
    fault.spec().drawn.iter().map(move |targets| Attack { fault, targets })
}

fn single(name: &'static str, about: &'static str, fault: Fault, targets: &'static [Target]) -> Nemesis {
    let attacks = vec![Attack { fault, targets }];
    Nemesis { name, family: fault.family(), about, attacks, cadence: Cadence::Apart }
}

fn splits() -> Nemesis {
    let shapes = [Shape::One, Shape::Majority, Shape::MinorityThird, Shape::MajoritiesRing];
    Nemesis {
        name: SPLITS,
        family: FaultFamily::Partition,
        about: "The members are split as in Jepsen and Maelstrom: one, majority, minority-third or majorities-ring.",
        attacks: shapes.into_iter().map(Fault::Partition).flat_map(attacks).collect(),
        cadence: Cadence::Apart,
    }
}

fn lag() -> Nemesis {
    let about = "A backup is cut off until it has missed so many writes that it needs a snapshot.";
    single(LAG, about, Fault::Partition(Shape::One), &[Target::Backups])
}

fn outage() -> Nemesis {
    let faults = [
        Fault::Kill,
        Fault::Pause,
        Fault::Partition(Shape::One),
        Fault::Connection(ConnectionFault::Silence),
    ];
    Nemesis {
        name: OUTAGE,
        family: FaultFamily::Kill,
        about: "Nodes are down, paused or cut off once, for up to most of the run, while the load thins out.",
        attacks: faults.map(|fault| Attack { fault, targets: &[Target::One] }).to_vec(),
        cadence: Cadence::Apart,
    }
}

fn churn() -> Nemesis {
    let about = "Each primary is cut off as it wins or after its first writes, and the one before it returns at that moment.";
    let attack = |fault| Attack { fault, targets: &[Target::One] };
    let attacks = vec![
        attack(Fault::Partition(Shape::One)),
        Attack { fault: Fault::Partition(Shape::Majority), targets: &[Target::Majority] },
        attack(Fault::Partition(Shape::OneWayOut)),
        attack(Fault::Packet(PacketFault::HoldLink)),
    ];
    Nemesis { name: CHURN, family: FaultFamily::Partition, about, attacks, cadence: Cadence::Apart }
}

fn kill_callers() -> Nemesis {
    let about = "A node is killed just as another node answers its request, most often after a commit.";
    single(KILL_CALLERS, about, Fault::Kill, &[Target::One])
}

/// Nemeses whose faults follow each other in a certain order.
fn ordered() -> [Nemesis; 4] {
    [
        Nemesis {
            cadence: Cadence::Unbroken,
            ..single(
                TURNS,
                "One node after another is cut off from all others, the next before the last one has caught up.",
                Fault::Partition(Shape::One),
                &[Target::One],
            )
        },
        Nemesis {
            cadence: Cadence::Round,
            ..single(
                ROUND,
                "One kind of a node's messages is held while the primary role rotates, until that node is primary again.",
                Fault::Packet(PacketFault::HoldKind),
                &[Target::One],
            )
        },
        Nemesis {
            cadence: Cadence::LateVotes,
            ..single(
                LATE_VOTES,
                "One kind of a node's messages is held while the primary role rotates, until that node begins its second view change.",
                Fault::Packet(PacketFault::HoldKind),
                &[Target::One],
            )
        },
        Nemesis {
            cadence: Cadence::CommonNode,
            ..single(
                COMMON_NODE,
                "Two majorities have one node in common, which is killed between two steps.",
                Fault::Partition(Shape::Bridge),
                &[Target::One],
            )
        },
    ]
}

/// Nemeses that give the system no time without faults.
fn continuous() -> [Nemesis; 2] {
    let faults = [PacketFault::RareLoss, PacketFault::ShortDuplicate, PacketFault::ShortReorder];
    let on_all_links = |fault| Attack { fault: Fault::Packet(fault), targets: &[Target::All] };
    [
        Nemesis {
            name: UNRELIABLE_NETWORK,
            family: FaultFamily::Packet,
            about: "All the time, messages between members are lost, duplicated and reordered, but too little to stop the system.",
            attacks: faults.map(on_all_links).to_vec(),
            cadence: Cadence::Layered,
        },
        Nemesis {
            cadence: Cadence::QuickRestarts,
            ..single(
                QUICK_RESTARTS,
                "One node after another is killed between two effects, and restarted within milliseconds.",
                Fault::Kill,
                &[Target::One],
            )
        },
    ]
}

/// Disks that break promises on which every system relies. They are used only when named.
fn broken_disks() -> impl Iterator<Item = Nemesis> {
    let faults = [
        DiskFault::LyingSync,
        DiskFault::FlippedBits,
        DiskFault::OldState,
        DiskFault::Truncation,
        DiskFault::BitRot,
    ];
    faults.into_iter().map(|fault| {
        let fault = Fault::Disk(fault);
        single(fault.name(), fault.about(), fault, &[Target::One])
    })
}

/// Nemeses that are neither a family nor a single fault with its usual targets.
fn special() -> [Nemesis; 12] {
    [
        single(
            STOP,
            "Nodes get SIGTERM and are restarted. Whatever is still running by then is killed.",
            Fault::Stop,
            &[Target::One, Target::Primaries],
        ),
        single(
            NEW_ADDRESS,
            "One node is killed, and starts again with its data at a new address, as in Kubernetes.",
            Fault::NewAddress,
            &[Target::One],
        ),
        single(
            PAUSE_ONE,
            "Exactly one node is paused: any, a primary or a backup.",
            Fault::PauseOne,
            ANY_ONE,
        ),
        single(
            KILL_ONE,
            "Exactly one node is killed and started again: any, a primary or a backup.",
            Fault::KillOne,
            ANY_ONE,
        ),
        single(
            "freeze",
            "The hosts of nodes freeze: like a pause, but their network also drops all packets.",
            Fault::Freeze,
            &[Target::One, Target::Primaries, Target::Minority, Target::Majority],
        ),
        single("pause-primaries", "Every primary is paused.", Fault::Pause, &[Target::Primaries]),
        single(
            "pause-service",
            "Every service, such as a view service, is paused.",
            Fault::Pause,
            &[Target::Services],
        ),
        single(PAUSE_CLIENTS, "Every second client is paused.", Fault::Pause, &[Target::Clients]),
        single(
            "kill-primaries",
            "Every primary is killed and started again.",
            Fault::Kill,
            &[Target::Primaries],
        ),
        single(
            "kill-service",
            "Every service is killed and started again.",
            Fault::Kill,
            &[Target::Services],
        ),
        single(
            "kill-last-copy",
            "Every primary is killed and started again, even if it holds the last copy of the data.",
            Fault::KillLastCopy,
            &[Target::Primaries],
        ),
        single(
            "kill-all",
            "All replicas are killed at once and started again, even if the data is lost permanently.",
            Fault::KillAll,
            &[Target::All],
        ),
    ]
}
