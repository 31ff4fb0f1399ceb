//! Process faults: nodes are stopped, or killed and started again.

use std::collections::BTreeSet;

use rand::RngExt;
use replication::NodeId;

use super::spec::Spec;
use crate::action::{Action, Plan};
use crate::disk::Loss;
use crate::link::Link;
use crate::roster::Roster;
use crate::target::Target::{
    All, Backups, Clients, Majority, Minority, MinorityThird, One, Primaries, Services,
};
use crate::target::{Choice, ChoiceContext, Pool, Target, list, sample};

const ANY: &[Target] = &[One, Minority, Majority, MinorityThird, Primaries, Backups, All, Services];
const ANY_OR_CLIENTS: &[Target] =
    &[One, Minority, Majority, MinorityThird, Primaries, Backups, All, Services, Clients];

pub(super) const PAUSE: Spec = Spec {
    targets: ANY_OR_CLIENTS,
    drawn: &[&[One], &[Primaries], &[Primaries], &[Minority, Majority, All], &[Services, One]],
    ..Spec::UNBOUND
};

/// It is used only when named, because it was added later.
pub(super) const FREEZE: Spec = Spec { targets: ANY, drawn: &[], ..Spec::UNBOUND };

pub(super) const KILL: Spec = Spec {
    targets: ANY,
    drawn: &[&[One], &[Primaries], &[Minority], &[Majority, All], &[Services, One]],
    ..Spec::UNBOUND
};

/// No random schedule of the families draws these two; a single node is a target of their other faults.
pub(super) const PAUSE_ONE: Spec = Spec { drawn: &[], ..PAUSE };

pub(super) const KILL_ONE: Spec = Spec { drawn: &[], ..KILL };

/// Only schedule files name it.
pub(super) const KILL_EXPENDABLE: Spec = Spec { targets: ANY, drawn: &[], ..Spec::UNBOUND };

pub(super) const KILL_LAST_COPY: Spec = Spec { targets: ANY, drawn: &[&[Primaries]], ..Spec::UNBOUND };

pub(super) const KILL_ALL: Spec = Spec { targets: &[All], named_max: 0, drawn: &[&[All]], ..Spec::UNBOUND };

/// All nodes lose power together more often than they crash together, and only then can no other node make up for what one has lost.
pub(super) const POWER: Spec = Spec {
    targets: ANY,
    drawn: &[&[One], &[Primaries], &[Minority], &[Majority, All], &[All]],
    ..Spec::UNBOUND
};

/// No random schedule of the family draws it, because most systems handle it like a kill.
pub(super) const STOP: Spec = Spec { targets: ANY, drawn: &[], ..Spec::UNBOUND };

/// No random schedule of the family draws it, because many systems do not promise to survive it.
pub(super) const NEW_ADDRESS: Spec = Spec { targets: ANY, drawn: &[], ..Spec::UNBOUND };

pub(super) fn pause(target: &Target, now: &mut ChoiceContext<'_>) -> Result<Plan, String> {
    let Choice { nodes, words } = target.choose(Pool::Replicas, now)?;
    Ok(plan(Action::Pause, nodes, words))
}

pub(super) fn pause_one(target: &Target, now: &mut ChoiceContext<'_>) -> Result<Plan, String> {
    let Choice { nodes, words } = target.choose(Pool::Replicas, now)?.one(now.rng);
    Ok(plan(Action::Pause, nodes, words))
}

/// A frozen host receives nothing and answers nothing, while the kernel of a paused node still does.
pub(super) fn freeze(target: &Target, now: &mut ChoiceContext<'_>) -> Result<Plan, String> {
    let Choice { nodes, words } = target.choose(Pool::Replicas, now)?;
    let hosts: Vec<NodeId> = now.roster.all_nodes().into_iter().chain([now.roster.clients]).collect();
    let touches =
        |link: &Link| link.from != link.to && (nodes.contains(&link.from) || nodes.contains(&link.to));
    let all = hosts.iter().flat_map(|&from| hosts.iter().map(move |&to| Link { from, to }));
    let links = all.filter(touches).collect();
    Ok(plan(|nodes| Action::Freeze { nodes, links }, nodes, words))
}

/// A kill may take more nodes than the system survives: it may then be silent, but its answers must still be right.
pub(super) fn kill(target: &Target, now: &mut ChoiceContext<'_>) -> Result<Plan, String> {
    let Choice { nodes, words } = target.choose(Pool::Replicas, now)?;
    Ok(plan(Action::Kill, nodes, words))
}

pub(super) fn kill_one(target: &Target, now: &mut ChoiceContext<'_>) -> Result<Plan, String> {
    let Choice { nodes, words } = target.choose(Pool::Replicas, now)?.one(now.rng);
    Ok(plan(Action::Kill, nodes, words))
}

pub(super) fn lose_power(target: &Target, now: &mut ChoiceContext<'_>) -> Result<Plan, String> {
    let Choice { nodes, words } = target.choose(Pool::Replicas, now)?;
    // Half of the time, some of what was not synced has reached the disk. Recorded histories contain the result of these draws.
    let loss = [Loss::Whole, Loss::Torn { seed: now.rng.random() }][now.rng.random_range(0..2)];
    Ok(plan(|nodes| Action::LosePower { nodes, loss }, nodes, words))
}

pub(super) fn stop(target: &Target, now: &mut ChoiceContext<'_>) -> Result<Plan, String> {
    let Choice { nodes, words } = target.choose(Pool::Replicas, now)?;
    Ok(plan(Action::Stop, nodes, words))
}

pub(super) fn check_movable(roster: &Roster) -> Result<(), String> {
    if roster.layout.movable.is_empty() {
        Err("needs a manifest whose nodes find each other by their own names, not by addresses".to_owned())
    } else if roster.reserve.is_empty() {
        Ok(())
    } else {
        Err("cannot be combined with changes of the members".to_owned())
    }
}

pub(super) fn new_address(target: &Target, now: &mut ChoiceContext<'_>) -> Result<Plan, String> {
    let Choice { nodes, words } = target.choose(Pool::Replicas, now)?.one(now.rng);
    match nodes.iter().find(|node| !now.roster.layout.movable.contains(node)) {
        Some(fixed) => Err(format!("{fixed} has a fixed address")),
        None => Ok(plan(Action::NewAddress, nodes, words)),
    }
}

pub(super) fn kill_expendable(target: &Target, now: &mut ChoiceContext<'_>) -> Result<Plan, String> {
    let all = match target {
        Target::Named(_) | Target::Relative { .. } => return kill(target, now),
        One | Minority | Majority | MinorityThird | All => now.replicas(),
        Primaries | Backups | Services | Clients | Target::ThatNode => {
            target.choose(Pool::Replicas, now)?.nodes
        }
    };
    let spare: Vec<NodeId> =
        all.iter().copied().filter(|node| now.cluster_state.expendable.contains(node)).collect();
    let nodes = sample(&spare, 1, now.rng);
    let Some(node) = nodes.first() else {
        return Err(format!("the system does not claim to survive the loss of any of {} now", list(&all)));
    };
    let words = format!("{node} was drawn from {}, without which the system goes on", list(&spare));
    Ok(plan(Action::Kill, nodes, words))
}

fn plan(action: impl FnOnce(BTreeSet<NodeId>) -> Action, nodes: Vec<NodeId>, words: String) -> Plan {
    let nodes: BTreeSet<NodeId> = nodes.into_iter().collect();
    Plan { action: action(nodes.clone()), nodes, words, impact: None }
}
