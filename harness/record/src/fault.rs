//! A fault as it was applied.

pub mod evidence;
pub mod promise;
mod text;

use std::sync::LazyLock;

use nemesis_policy::fault::{ACTION_PREFIX, DataLoss, Effects, FunctionName};
use nemesis_policy::{Action, Fault, FaultFamily, Impact, NodeLoss};
use replication::NodeId;
use serde::{Deserialize, Serialize};

use crate::Moment;

/// The name of the clients in faults.
pub const CLIENTS: &str = "clients";

/// The name of the last fault of every run: the kill of the primary after everything was healed and read.
pub const FINAL_KILL: &str = "final-kill";

/// The name of the fault with which a branch stalls one thread.
pub const THREAD_STALL: &str = "stall-thread";

/// A fault as it was applied.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct FaultRecord {
    /// Its number in the schedule.
    pub id: u64,
    /// The name of its family, as files have it. Use [`FaultRecord::family()`] to tell families apart.
    pub family: String,
    /// `one-way-in`, `pause`, ...
    pub fault: String,
    /// The target in the schedule, such as `primaries`.
    pub target: String,
    /// The nodes that it affected.
    pub nodes: Vec<NodeId>,
    /// Nanoseconds since the start of the load.
    pub begin_ns: u64,
    /// Nanoseconds since the start of the load.
    pub end_ns: u64,
    /// When the disks of a disk fault worked again, if their nodes ran on until its end.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub repaired_ns: Option<u64>,
    /// Whether a check showed that the fault was active.
    pub verified: bool,
    /// How the target was resolved, in words.
    pub resolved: String,
    /// The same as data, for partitions and clocks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub impact: Option<Impact>,
    /// The function in which a stall has held its thread, if the program has symbols.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub function: Option<String>,
    /// What its power loss did to the files of each node.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub losses: Vec<NodeLoss>,
    /// Why it was not injected.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub skipped: Option<String>,
    /// What the check showed instead of the fault.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seen_instead: Option<String>,
    /// Why it did not touch the system, although nothing went wrong.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub no_effect: Option<NoEffect>,
    /// Whether its nodes have crashed and never returned.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub permanent: bool,
    /// What was done. The journal has it too, so it is not written here.
    #[serde(skip)]
    pub action: Option<Action>,
}

/// Why a fault did not touch the system.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NoEffect {
    /// Nothing was sent over the links that it cut or disturbed.
    NoTraffic,
    /// There was unsynced data, and all of it survived the power loss.
    NothingDropped,
    /// It was skipped, because the event of its trigger did not happen.
    NoEvent,
    /// The operator did not complete it. It may have had a part of its effect.
    Incomplete,
    /// It slowed down or stalled syncs, and no program synced.
    NoSync,
}

impl FaultRecord {
    /// Whether a power loss of this fault has dropped unsynced data.
    pub fn has_dropped_data(&self) -> bool {
        self.losses.iter().any(|node| !node.loss.is_empty())
    }

    /// What the fault does to its nodes. An unknown name counts as the first fault of its family, and an unknown family has no effect.
    pub fn effects(&self) -> Effects {
        static FAULTS: LazyLock<Vec<Fault>> = LazyLock::new(Fault::all);
        if self.is_thread_stall() {
            return Fault::Stall(None).effects();
        }
        if let Some(action) = &self.action {
            return action.effects();
        }
        let mut of_family = FAULTS.iter().filter(|fault| fault.family().name() == self.family);
        let named = of_family.clone().find(|fault| fault.name() == self.fault);
        named.or_else(|| of_family.next()).map_or(Effects::NONE, |fault| fault.effects())
    }

    /// Whether it was injected as a fault of `family`.
    pub fn belongs_to(&self, family: FaultFamily) -> bool {
        self.family == family.name()
    }

    /// `None` for a family that only a later version knows.
    pub fn family(&self) -> Option<FaultFamily> {
        self.family.parse().ok()
    }

    /// When it began.
    pub fn begin(&self) -> Moment {
        Moment::after_begin(self.begin_ns)
    }

    /// When it was healed.
    pub fn end(&self) -> Moment {
        Moment::after_begin(self.end_ns)
    }

    /// Whether it was active at `moment`.
    pub fn is_on(&self, moment: Moment) -> bool {
        self.begin() <= moment && moment < self.end()
    }

    /// Whether it affected the node called `name`.
    pub fn hits(&self, name: &str) -> bool {
        self.nodes.iter().any(|node| node.as_str() == name)
    }

    /// Whether its nodes are down.
    pub fn is_kill(&self) -> bool {
        self.effects().is_down()
    }

    /// Whether its nodes were shut down, and started with another version.
    pub fn is_upgrade(&self) -> bool {
        self.family == FaultFamily::Upgrade.name()
    }

    /// The name of its action, if it is one.
    pub fn action_name(&self) -> Option<&str> {
        self.fault.strip_prefix(ACTION_PREFIX)
    }

    /// Whether it is a disk fault at whose end the nodes lose power.
    pub fn ends_with_power_loss(&self) -> bool {
        self.effects().ends_with_power_loss()
    }

    /// Whether it has corrupted the stored data of its nodes, which may therefore never serve again.
    pub fn corrupts_data(&self) -> bool {
        self.effects().loss == DataLoss::Permanent && self.skipped.is_none()
    }

    /// Whether a branch has paused only one thread of its node.
    pub fn is_thread_stall(&self) -> bool {
        self.fault == THREAD_STALL
    }

    /// Whether it has held one thread at a place in its code. [`Self::resolved`] names that.
    pub fn is_stall(&self) -> bool {
        self.family == FaultFamily::Stall.name()
    }

    /// The function in which a stall has held its thread. `None` if the program has no symbols.
    pub fn stalled_function(&self) -> Option<FunctionName> {
        FunctionName::of(self.function.as_deref()?)
    }

    /// Whether it is the kill at the end of every run.
    pub fn is_final(&self) -> bool {
        self.fault == FINAL_KILL
    }
}

/// Faults with their actions, in files.
pub mod with_actions {
    use nemesis_policy::Action;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    use super::FaultRecord;

    #[derive(Serialize, Deserialize)]
    struct Stored {
        #[serde(flatten)]
        fault: FaultRecord,
        action: Option<Action>,
    }

    /// Writes each fault with a further field `action`.
    pub fn serialize<S: Serializer>(faults: &[FaultRecord], serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(
            faults.iter().map(|fault| Stored { fault: fault.clone(), action: fault.action.clone() }),
        )
    }

    /// Reads faults with their field `action`.
    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<FaultRecord>, D::Error> {
        let stored = Vec::<Stored>::deserialize(deserializer)?;
        let mut faults = Vec::from_iter(
            stored.into_iter().map(|Stored { fault, action }| FaultRecord { action, ..fault }),
        );
        faults.iter_mut().for_each(FaultRecord::complete_stall);
        Ok(faults)
    }
}

#[cfg(test)]
mod tests {
    use nemesis_policy::fault::ProcessEffect;

    use super::*;

    fn effects(family: FaultFamily, name: &str) -> Effects {
        FaultRecord { family: family.to_string(), fault: name.to_owned(), ..FaultRecord::default() }.effects()
    }

    #[test]
    fn a_stored_fault_has_the_effects_of_the_fault_with_its_name() {
        for fault in Fault::all() {
            assert_eq!(effects(fault.family(), fault.name()), fault.effects(), "{fault}");
        }
        assert_eq!(effects(FaultFamily::Kill, FINAL_KILL).process, ProcessEffect::Down);
        assert_eq!(effects(FaultFamily::Pause, THREAD_STALL).process, ProcessEffect::ThreadStalled);
    }
}
