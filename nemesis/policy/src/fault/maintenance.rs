//! Actions as faults: a node runs a command of its manifest, and at the end the command that undoes it.

use rand::seq::IndexedRandom;
use replication::NodeId;

use super::spec::Spec;
use crate::action::{Action, Plan};
use crate::runbook::{ActionName, DescribedAction, Place, Runbook};
use crate::target::{Choice, ChoiceContext, Pool, Target, list};
use crate::unknown_name::UnknownName;

/// `one` is a node on which the action is meant to run.
pub(super) const SPEC: Spec = Spec {
    targets: &[Target::One, Target::Primaries, Target::Backups],
    named_max: 1,
    drawn: &[&[Target::One]],
    ..Spec::UNBOUND
};

/// What the system lacks for the action with this `name`, or for any.
pub(super) fn check_runbook(name: Option<ActionName>, runbook: &Runbook) -> Result<(), String> {
    match name {
        _ if runbook.actions.is_empty() => Err("needs `actions` in the manifest".to_owned()),
        Some(name) if runbook.action(name).is_none() => {
            let known = runbook.actions.iter().map(|action| action.name.as_str());
            Err(format!("is not in the manifest: {}", UnknownName::new("action", name.as_str(), known)))
        }
        Some(_) | None => Ok(()),
    }
}

pub(super) fn plan(
    name: Option<ActionName>,
    target: &Target,
    now: &mut ChoiceContext<'_>,
) -> Result<Plan, String> {
    let runbook = &now.roster.runbook;
    let action = name.map_or_else(|| runbook.actions.choose(now.rng), |name| runbook.action(name));
    let DescribedAction { name, place, .. } = action.expect("the fault fits the runbook");
    let Choice { mut nodes, words } = match (target, place) {
        (Target::One, Place::AnyMember) => Target::All.choose(Pool::Replicas, now)?,
        (Target::One, Place::Primary) => Target::Primaries.choose(Pool::Replicas, now)?,
        (Target::One, Place::Backup) => Target::Backups.choose(Pool::Replicas, now)?,
        (Target::One, Place::Among(nodes)) => {
            Choice { nodes: nodes.clone(), words: format!("it runs on {}", list(nodes)) }
        }
        _ => target.choose(Pool::Replicas, now)?,
    };
    nodes.retain(|node| now.is_in_service(*node));
    if nodes.is_empty() {
        return Err(format!("{words}, but only a member that is neither joining nor leaving runs an action"));
    }
    let Choice { nodes, words } = Choice { nodes, words }.one(now.rng);
    let node: NodeId = nodes[0];
    Ok(Plan { action: Action::Run { node, name: *name }, nodes: [node].into(), words, impact: None })
}
