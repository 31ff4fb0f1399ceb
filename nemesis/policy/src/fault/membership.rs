//! Membership changes as faults: the group is asked to change its members, and at the end to change them back.

use std::collections::BTreeSet;

use replication::NodeId;
use strum::{EnumMessage, IntoStaticStr, VariantArray};

use super::spec::Spec;
use crate::action::{Action, Plan};
use crate::change::{Change, MEMBERS_MIN};
use crate::runbook::Runbook;
use crate::target::{Choice, ChoiceContext, Pool, Target, list, one_of, sample};

/// How the members change.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, VariantArray, IntoStaticStr, EnumMessage,
)]
#[strum(serialize_all = "kebab-case")]
pub enum Reconfiguration {
    /// Reserve nodes join the group, and leave it again.
    Grow,
    /// Members leave the group, as long as it can still lose one, and come back.
    Shrink,
    /// Members leave the group, and the same number of reserve nodes replaces them.
    Replace,
    /// A member leaves the group, loses its data, and joins again.
    Wipe,
    /// A member leaves the group, and joins again under its name at the address of a reserve node.
    Move,
}

impl Reconfiguration {
    pub(super) fn spec(self) -> Spec {
        use Target::{All, Backups, Minority, One, Primaries};
        let leaving = Spec {
            targets: &[One, Primaries, Minority],
            drawn: &[&[One, Primaries, Minority]],
            ..Spec::UNBOUND
        };
        let rejoining = Spec {
            targets: &[One, Primaries, Backups],
            named_max: 1,
            drawn: &[&[One, Primaries]],
            replicas_min: 2,
            ..Spec::UNBOUND
        };
        match self {
            Self::Grow => Spec { targets: &[One, All], drawn: &[&[One, All]], reserve_min: 1, ..leaving },
            Self::Shrink => Spec { replicas_min: MEMBERS_MIN + 1, ..leaving },
            Self::Replace => Spec { reserve_min: 1, ..leaving },
            Self::Wipe => rejoining,
            Self::Move => Spec { reserve_min: 1, ..rejoining },
        }
    }

    /// What the system lacks for it. A built-in system has no runbook, and changes its members by itself.
    pub(super) fn check_runbook(self, runbook: &Runbook) -> Result<(), String> {
        let lacks = match (self, runbook.membership) {
            (Self::Grow | Self::Shrink | Self::Replace, None) | (Self::Wipe, Some(_)) => return Ok(()),
            (Self::Wipe | Self::Move, None) => "`membership` in a manifest",
            (_, Some(claims)) if !claims.can_leave => "`membership.leave` in the manifest",
            (Self::Move, Some(claims)) if !claims.can_move => "a system without images",
            (_, Some(_)) => return Ok(()),
        };
        Err(format!("needs {lacks}"))
    }

    pub(super) fn plan(self, target: &Target, now: &mut ChoiceContext<'_>) -> Result<Plan, String> {
        let (change, words) = match self {
            Self::Grow => grow(target, now)?,
            Self::Shrink => shrink(target, now)?,
            Self::Replace => replace(target, now)?,
            Self::Wipe | Self::Move => return self.rejoin(target, now),
        };
        Ok(Plan { nodes: change.nodes(), action: Action::Change(change), words, impact: None })
    }

    fn rejoin(self, target: &Target, now: &mut ChoiceContext<'_>) -> Result<Plan, String> {
        let node = leaving(target, 1, now)?[0];
        let (host, words) = if self == Self::Move {
            let host = one_of(&idle(now)?, now.rng);
            (host, format!("{node} leaves, and joins again at the address of {host}"))
        } else {
            (node, format!("{node} leaves, and joins again with an empty disk"))
        };
        Ok(Plan { nodes: [node, host].into(), action: Action::Rejoin { node, host }, words, impact: None })
    }
}

fn grow(target: &Target, now: &mut ChoiceContext<'_>) -> Result<(Change, String), String> {
    let idle = idle(now)?;
    let joins = match target {
        Target::Named(nodes) | Target::Relative { nodes, .. } => {
            nodes.iter().copied().filter(|node| idle.contains(node)).collect()
        }
        Target::All => idle,
        _ => sample(&idle, 1, now.rng),
    };
    if joins.is_empty() {
        return Err(format!("{target} is in the group already"));
    }
    let words = format!("{} joins {}", list(&joins), list(&now.replicas()));
    Ok((change_of(joins, Vec::new()), words))
}

fn shrink(target: &Target, now: &mut ChoiceContext<'_>) -> Result<(Change, String), String> {
    let members = now.replicas();
    let leaves = leaving(target, members.len().saturating_sub(MEMBERS_MIN), now)?;
    if leaves.is_empty() {
        return Err(format!("no member can leave the group of {}", list(&members)));
    }
    let words = format!("{} leaves {}", list(&leaves), list(&members));
    Ok((change_of(Vec::new(), leaves), words))
}

fn replace(target: &Target, now: &mut ChoiceContext<'_>) -> Result<(Change, String), String> {
    let idle = idle(now)?;
    let leaves = leaving(target, idle.len(), now)?;
    let joins = sample(&idle, leaves.len(), now.rng);
    let words = format!("{} takes the place of {}", list(&joins), list(&leaves));
    Ok((change_of(joins, leaves), words))
}

/// At most `most` of the members that the target means.
fn leaving(target: &Target, most: usize, now: &mut ChoiceContext<'_>) -> Result<Vec<NodeId>, String> {
    let Choice { nodes, .. } = target.choose(Pool::Replicas, now)?;
    let members = now.replicas();
    let here: Vec<NodeId> = nodes.into_iter().filter(|node| members.contains(node)).collect();
    if here.is_empty() {
        return Err(format!("{target} is not a member of the group of {}", list(&members)));
    }
    Ok(sample(&here, most, now.rng))
}

/// The nodes in reserve that are not members now.
fn idle(now: &ChoiceContext<'_>) -> Result<Vec<NodeId>, String> {
    let members = now.replicas();
    let reserve = now.roster.reserve.iter().copied();
    let idle: Vec<NodeId> = reserve.filter(|node| !members.contains(node)).collect();
    if idle.is_empty() {
        return Err("no node is left in reserve".to_owned());
    }
    Ok(idle)
}

fn change_of(joins: Vec<NodeId>, leaves: Vec<NodeId>) -> Change {
    Change { joins: BTreeSet::from_iter(joins), leaves: BTreeSet::from_iter(leaves) }
}
