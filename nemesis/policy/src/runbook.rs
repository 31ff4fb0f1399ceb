//! What an operator can do to an external system: its actions, changes of its members, and upgrades.
//!
//! The commands stay in the manifest. The nemesis knows only that they exist, and orders nodes to perform [tasks](Task).

mod action_name;
mod orders;

use std::collections::BTreeSet;

use replication::NodeId;
use serde::{Deserialize, Serialize};

pub use self::action_name::{ActionName, InvalidActionName};
pub use self::orders::{Assignment, Member, ORDERS, Order, Task, TaskEvent, TaskId, TaskReport};

/// The procedures that a manifest describes. Empty for all other systems.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Runbook {
    pub actions: Vec<DescribedAction>,
    pub membership: Option<MembershipClaims>,
    pub upgrade: Option<UpgradeClaims>,
    /// A replica that has missed so many writes needs a snapshot.
    pub snapshot_after: Option<u32>,
}

/// A command such as a compaction.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DescribedAction {
    pub name: ActionName,
    pub has_undo: bool,
    pub place: Place,
}

/// The nodes on which an action can run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Place {
    AnyMember,
    Primary,
    Backup,
    /// Those of another service.
    Among(Vec<NodeId>),
}

/// How the members of a system can change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct MembershipClaims {
    /// Whether a member can be removed. Otherwise it can only lose its data, and the others are not told.
    pub can_leave: bool,
    /// Whether the name of a member can resolve to another host.
    pub can_move: bool,
}

/// Which mixed clusters a system supports.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct UpgradeClaims {
    pub order: UpgradeOrder,
    pub can_downgrade: bool,
}

/// The order of a rolling upgrade.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum UpgradeOrder {
    #[default]
    BackupsFirst,
    PrimaryFirst,
    Any,
}

/// One of the two versions of a system. In a run with an upgrade, all nodes begin with the old one.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Version {
    #[default]
    Old,
    New,
}

/// How far the operator has come.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct OperatorState {
    /// Whether a task is in progress, or the members are not yet those that the faults ask for.
    pub is_busy: bool,
    /// The nodes that do not run, because they are no members.
    pub absent: BTreeSet<NodeId>,
    /// The node that is joining or leaving.
    pub changing: Option<NodeId>,
    /// The nodes with the new version.
    pub upgraded: BTreeSet<NodeId>,
}

/// A task that was not done in time, although all faults had ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnfinishedTask {
    pub node: NodeId,
    pub task: Task,
    /// Why its last attempt failed. `None` if the node is just not ready.
    pub failure: Option<String>,
    /// Whether a wrong command in the manifest is an unlikely cause: the task has worked before, its first attempt was
    /// killed, or a fault has interfered with it and no command has failed.
    pub blames_system: bool,
}

impl Runbook {
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Whether nodes may get orders.
    pub const fn has_tasks(&self) -> bool {
        !self.actions.is_empty() || self.membership.is_some() || self.upgrade.is_some()
    }

    pub fn action(&self, name: ActionName) -> Option<&DescribedAction> {
        self.actions.iter().find(|action| action.name == name)
    }
}
