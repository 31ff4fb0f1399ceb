//! The scenario *succession*: three or four primaries are removed in a row, each before or just after its first commit. It needs
//! `partition`, `pause`, `kill` or `power`, and returns `None` if the system does not take a step that the rest depends on.
//!
//! In a [re-election](reelect), the same primary wins again instead.
//!
//! The comments speak of terms, votes and logs as in Raft. Views and ballots behave alike.
//!
//! Bugs that need late messages or two candidates in one term are left to [`churn`](super::churn), which finds them sooner.

use replication::NodeId;

use super::script::{Injected, Script};
use crate::target::minority;

/// Deposes several primaries in a row, each before or just after its first commit. The nodes that were removed before return at the same
/// moment. So every election is between logs that end in different terms, and every majority shares few nodes with the last one.
pub(super) async fn run(script: &Script) -> Option<()> {
    if !script.one_in(4) {
        script.add_latency().await;
    }
    script.add_disorder().await;
    script.writes(if script.one_in(4) { script.number(2..=4) } else { 1 }).await;
    remove_primaries(script).await
}

/// The removals of [`run`]. The first comes at once.
pub(super) async fn remove_primaries(script: &Script) -> Option<()> {
    // As in figure 8 of the Raft paper, one primary replicates nothing, and the next one commits once.
    let alternates = script.one_in(3);
    let mut removed: Vec<NodeId> = Vec::new();
    let mut removal: Vec<Injected> = Vec::new();
    for round in 0..script.number(3..=4) {
        let commits = if alternates { round % 2 == 0 } else { !script.one_in(3) };
        if commits && 0 < round {
            script.writes(if script.one_in(4) { script.number(2..=4) } else { 1 }).await;
        }
        let deposed = script.minority_with(script.primary()?, &removed);
        let next_removal = script.remove(&deposed).await;
        next_removal.first()?;
        if !alternates && script.one_in(4) {
            let restart = script.crash(&script.replicas_except(&[&deposed[..], &removed].concat())).await;
            script.end(restart).await;
        }
        script.end(removal).await;
        (removed, removal) = (deposed, next_removal);
        if script.failover(&removed).await.is_none() {
            if !script.failover_time().is_measured() {
                return None;
            }
            // While the members change, the rest may have no majority. The removed primary can then win again.
            script.end(std::mem::take(&mut removal)).await;
            removed.clear();
            script.new_primary(&[], script.failovers(2.0..=2.0)).await;
        }
    }
    script.let_clients_work().await;
    Some(())
}

/// The primary loses its role and wins it again, with whatever it has kept from its earlier term.
///
/// No majority is left while it is cut off. It then returns to a bare majority, in which its log is the longest.
pub(super) async fn reelect(script: &Script) -> Option<()> {
    let primary = script.primary()?;
    let cut = script.cut_off(&[primary]).await?;
    if 0 < minority(script.replicas().len()) {
        let backup = script.pick(&script.replicas_except(&[primary]))?;
        script.cut_off(&script.minority_with(backup, &[primary])).await;
    }
    script.sleep(script.failovers(1.0..=2.0)).await;
    script.end([cut]).await;
    script.new_primary(&[], script.failovers(3.0..=3.0)).await.map(drop)
}
