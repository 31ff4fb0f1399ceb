//! Names the key of the manifest if a failure has followed crashes that many protocols do not promise to survive.

use std::collections::BTreeSet;
use std::time::Duration;

use nemesis_policy::{Crashes, Roster};
use replication::NodeId;

use super::FaultRecord;
use crate::text::duration::nanos;

/// A node that has lost its memory is taken to be recovering for at least this long after its restart.
pub const RECOVERY_TIME_MIN: Duration = Duration::from_secs(1);

/// How the manifest of `roster` could rule out these `faults`. `None` if every replicated system should survive them.
pub fn advice_on_crashes(faults: &[FaultRecord], roster: &Roster) -> Option<String> {
    let is_crash = |fault: &&FaultRecord| {
        fault.skipped.is_none() && !fault.is_final() && !fault.is_upgrade() && fault.effects().restarts_node()
    };
    let crashes = Vec::from_iter(faults.iter().filter(is_crash));
    if roster.replicas.len() < 2 {
        return None;
    }
    advice_on_other_role(&crashes, roster).or_else(|| advice_on_replicas(&crashes, roster))
}

fn advice_on_other_role(crashes: &[&FaultRecord], roster: &Roster) -> Option<String> {
    let role = roster.layout.roles.iter().find(|role| {
        let is_own = !role.nodes.iter().any(|node| roster.layout.stock.contains(node));
        is_own && most_at_once(crashes, &role.nodes) > role.spares
    })?;
    Some(format!(
        "the role {} has crashed; if the protocol assumes that it never does, set `crashes = \"none\"` in its service",
        role.name
    ))
}

fn advice_on_replicas(crashes: &[&FaultRecord], roster: &Roster) -> Option<String> {
    let replica = roster.replicas[0];
    let at_once = most_at_once(crashes, &roster.replicas);
    if at_once == 0 || roster.is_durable(replica) {
        return None;
    }
    match roster.crashes_of(replica) {
        Crashes::Any if at_once > roster.spares => Some(format!(
            "{at_once} of {} nodes have lost their memory at once; if the protocol does not survive that, set `crashes = \"minority\"`",
            roster.replicas.len()
        )),
        Crashes::Any | Crashes::Minority => Some(
            "a node has restarted without its memory; if the protocol has no recovery, set `crashes = \"permanent\"`"
                .to_owned(),
        ),
        Crashes::Permanent | Crashes::None => None,
    }
}

/// The greatest number of these `nodes` that were down or recovering at the same time.
fn most_at_once(crashes: &[&FaultRecord], nodes: &[NodeId]) -> usize {
    let mut most = 0;
    for crash in crashes {
        let overlapping = crashes.iter().filter(|other| {
            (other.begin_ns..=other.end_ns.saturating_add(nanos(RECOVERY_TIME_MIN))).contains(&crash.begin_ns)
        });
        let failed = BTreeSet::from_iter(overlapping.flat_map(|other| &other.nodes));
        most = most.max(nodes.iter().filter(|node| failed.contains(node)).count());
    }
    most
}
