//! Scenarios that lead to rare elections. Each returns `None` if the system does not take a step that the rest depends on.
//!
//! The comments speak of terms, votes and logs as in Raft. Views and ballots behave alike.
//!
//! | scenario | what happens | needs |
//! |---|---|---|
//! | succession | Three or four primaries are removed in a row, each before or just after its first commit. The nodes removed earlier return at that moment. | `partition`, `pause`, `kill` or `power` |
//! | same term | The primary crashes, and its successor is cut off as it wins. The voters restart, and the old primary asks for their votes in the same term. | `kill` or `power` |
//! | second term | A primary gets the replies of its first term after it has been elected again and cut off. | `partition` and `packet` |
//!
//! Other bugs that need late or repeated messages in an election are left to [`churn`](super::churn), which finds them sooner than a scenario
//! for each of them does.

use replication_core::NodeId;

use super::script::{Injected, Script};
use crate::fault::{Fault, PacketFault, Shape};
use crate::trigger::{Event, Trigger};

/// Deposes several primaries in a row, each before or just after its first commit. The nodes that were removed before return at the same
/// moment. So every election is between logs that end in different terms, and every majority shares few nodes with the last one.
pub(super) async fn succession(script: &Script) -> Option<()> {
    if !script.one_in(4) {
        script.add_latency().await;
    }
    script.add_disorder().await;
    script.writes(if script.one_in(4) { script.number(2..=4) } else { 1 }).await;
    remove_primaries(script).await
}

/// The removals of [`succession`]. The first comes at once.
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
        script.failover(&removed).await?;
    }
    script.let_clients_work().await;
    Some(())
}

/// Makes two nodes stand for election in the same term, one after the other. The old primary is down during the first election, so when it
/// restarts it asks for votes in the term that has just been won. The voters have restarted in between.
pub(super) async fn same_term(script: &Script) -> Option<()> {
    // Otherwise the voters hear the winner's first heartbeat.
    script.add_latency().await;
    let old = script.minority_with(script.primary()?, &[]);
    let no_writes = script.stop_writes().await;
    let crash = script.crash(&old).await?;
    script.end(no_writes).await;
    let before = script.observed().candidacies.clone();
    let winners = script.minority_with(script.failover(&old).await?, &old);
    let since = |(node, count): (&NodeId, &u32)| count - before.get(node).unwrap_or(&0);
    let terms = script.observed().candidacies.iter().map(since).max().unwrap_or(0);
    if script.cut_off(&winners).await.is_none() {
        script.inject(Fault::Pause, &winners).await;
    }
    let voters = script.replicas_except(&[&old[..], &winners].concat());
    let restart = script.crash(&voters).await;
    script.end([crash]).await;
    // The old primary passes the terms without a winner while nobody can tell it of a later one.
    if restart.is_some() && 1 < terms {
        let count = terms - 1;
        script
            .event(Trigger { count, ..Trigger::next(Event::ViewChange) }, count * script.failovers(2.0..=2.0))
            .await;
    }
    // Its timer starts before those of the voters, so it is the first to stand.
    script.sleep(script.failovers(0.0..=0.25)).await;
    script.end(restart).await;
    script.failover(&winners).await?;
    script.let_clients_work().await;
    Some(())
}

/// A primary is deposed, elected again, and then cut off and replaced. Only now does it get the replies that a minority sent in its first
/// term. If it counts them, it believes that it still has a majority.
pub(super) async fn second_term(script: &Script) -> Option<()> {
    let primary = [script.primary()?];
    let late = script.minority_with(script.pick(&script.replicas_except(&primary))?, &primary);
    let holds = script.inject_on_links(Fault::Packet(PacketFault::HoldLink), &late, &primary).await;
    // The counters of the first term should get ahead of those of the second.
    script.sleep(script.failovers(2.0..=4.0)).await;
    // Any later message of these nodes would give the newer terms away.
    let cuts = script.inject_on_links(Fault::Partition(Shape::SingleLink), &late, &primary).await;
    let no_writes = script.stop_writes().await?;
    script.promote(script.pick(&script.replicas_except(&[&primary[..], &late].concat()))?).await?;
    script.promote(primary[0]).await?;
    let isolation = script.cut_off(&primary).await?;
    script.end([no_writes]).await;
    script.failover(&primary).await?;
    script.let_clients_work().await;
    script.sleep(script.failovers(0.0..=2.0)).await;
    script.end([isolation].into_iter().chain(cuts).chain(holds)).await;
    script.let_clients_work().await;
    Some(())
}
