//! Upgrades as faults: nodes are shut down, and at the end they start with the other version. They keep it.

use std::collections::BTreeSet;

use replication::NodeId;
use strum::{EnumMessage, IntoStaticStr, VariantArray};

use super::spec::Spec;
use crate::action::{Action, Plan};
use crate::runbook::{Runbook, UpgradeOrder, Version};
use crate::target::{ChoiceContext, Pool, Target, list, one_of};

/// Which nodes change their version.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, VariantArray, IntoStaticStr, EnumMessage,
)]
#[strum(serialize_all = "kebab-case")]
pub enum Rollout {
    /// The next node is upgraded, in the order that the manifest states.
    Rolling,
    /// All nodes are shut down, and start with the new version.
    AllAtOnce,
    /// A node returns to the old version, if the manifest allows that.
    Downgrade,
}

impl Rollout {
    /// `one` is the node whose turn it is. Most runs should have a mixed cluster.
    pub(super) const fn spec(self) -> Spec {
        use Target::{All, Backups, One, Primaries};
        let single = Spec { targets: &[One, Primaries, Backups], drawn: &[&[One]], ..Spec::UNBOUND };
        match self {
            Self::Rolling => Spec { drawn: &[&[One], &[One], &[One]], ..single },
            Self::AllAtOnce => Spec { targets: &[All], named_max: 0, drawn: &[&[All]], ..Spec::UNBOUND },
            Self::Downgrade => single,
        }
    }

    /// What the system lacks for it.
    pub(super) fn check_runbook(self, runbook: &Runbook) -> Result<(), String> {
        match runbook.upgrade {
            None => Err("needs `upgrade` in the manifest, or --upgrade-from".to_owned()),
            Some(claims) if self == Self::Downgrade && !claims.can_downgrade => {
                Err("needs `upgrade.downgrade = true` in the manifest".to_owned())
            }
            Some(_) => Ok(()),
        }
    }

    pub(super) fn plan(self, target: &Target, now: &mut ChoiceContext<'_>) -> Result<Plan, String> {
        let version = if self == Self::Downgrade { Version::Old } else { Version::New };
        let pool = if *target == Target::One { &Target::All } else { target };
        let mut due = pool.choose(Pool::Replicas, now)?.nodes;
        let members = now.replicas();
        let upgraded = &now.cluster_state.operator.upgraded;
        due.retain(|node| members.contains(node) && upgraded.contains(node) == (version == Version::Old));
        if self != Self::AllAtOnce {
            due.retain(|node| now.is_in_service(*node));
        }
        // A schedule is checked before any node has the new version.
        if due.is_empty() && now.cluster_state.members.is_empty() {
            due.extend(target.nodes().into_iter().flatten());
        }
        if due.is_empty() {
            return Err("no node of the target has the other version".to_owned());
        }
        let nodes = match target {
            Target::One => vec![one_of(&next_in_order(due, version, now), now.rng)],
            Target::Primaries | Target::Backups => vec![one_of(&due, now.rng)],
            _ => due,
        };
        let copies = &now.cluster_state.copies;
        if !copies.is_empty() && copies.iter().all(|copy| nodes.contains(copy)) {
            return Err(format!("no other node than {} holds the data", list(&nodes)));
        }
        let others = Vec::from_iter(members.into_iter().filter(|node| upgraded.contains(node)));
        let before = if others.is_empty() { "no node".to_owned() } else { list(&others) };
        let words = format!("{before} had the new version before");
        let nodes = BTreeSet::from_iter(nodes);
        Ok(Plan { action: Action::Install { nodes: nodes.clone(), version }, nodes, words, impact: None })
    }
}

/// Those of the `due` nodes that may be next. A downgrade has the reverse order, so that the same mixed clusters occur.
fn next_in_order(due: Vec<NodeId>, version: Version, now: &ChoiceContext<'_>) -> Vec<NodeId> {
    let order = now.roster.runbook.upgrade.expect("the fault fits the runbook").order;
    let prefers_primary = match (order, version) {
        (UpgradeOrder::Any, _) => return due,
        (UpgradeOrder::BackupsFirst, Version::New) | (UpgradeOrder::PrimaryFirst, Version::Old) => false,
        (UpgradeOrder::BackupsFirst, Version::Old) | (UpgradeOrder::PrimaryFirst, Version::New) => true,
    };
    let is_preferred = |node: &NodeId| now.cluster_state.primaries.contains_key(node) == prefers_primary;
    let preferred = Vec::from_iter(due.iter().copied().filter(is_preferred));
    if preferred.is_empty() { due } else { preferred }
}
