//! Scenarios that lead to rare elections. Each returns `None` if the system does not take a step that the rest depends on.
//!
//! The comments speak of terms, votes and logs as in Raft. Views and ballots behave alike.
//!
//! | scenario | what happens | needs |
//! |---|---|---|
//! | succession | Three or four primaries are removed in a row, each before or just after its first commit. The nodes removed earlier return at that moment. | `partition`, `pause`, `kill` or `power` |
//! | same term | The primary crashes, and its successor is cut off as it wins. The voters restart, and the old primary asks for their votes in the same term. | `kill` or `power` |
//! | unheard winner | The primary crashes. When it restarts it hears the voters but not its successor, and asks for votes in the term that has just been won. | `partition`, and `kill` or `power` |
//! | second term | A primary is deposed, elected again, and then cut off and replaced. Only then does it get replies from its first term. | `partition` and `packet` |
//! | simultaneous candidates | All election timers expire at once. | `partition` or `pause` |
//! | late votes | A candidate receives its votes after another primary has committed writes. | `partition` or `packet` |
//! | outdated messages | The primary stops while its messages are reordered and duplicated. | `packet`, and `pause`, `kill` or `power` |
//! | held link | One link's messages are held across a leader change, and released when the first leader is back in charge. | `partition` or `packet` |

use replication_core::NodeId;

use super::script::{Injected, Script};
use crate::fault::{Fault, FaultFamily, PacketFault, Shape};
use crate::trigger::{Event, Trigger};

/// Deposes several primaries in a row, each before or just after its first commit. The nodes that were removed before return at the same
/// moment. So every election is between logs that end in different terms, and every majority shares few nodes with the last one.
pub(super) async fn succession(script: &Script) -> Option<()> {
    if !script.one_in(4) {
        script.add_latency().await;
    }
    script.add_disorder().await;
    // As in figure 8 of the Raft paper, one primary replicates nothing, and the next one commits once.
    let alternates = script.one_in(3);
    let mut removed: Vec<NodeId> = Vec::new();
    let mut removal: Vec<Injected> = Vec::new();
    for round in 0..script.number(3..=4) {
        let commits = if alternates { round % 2 == 0 } else { round == 0 || !script.one_in(3) };
        if commits {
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

/// The old primary is down during an election. When it restarts it hears the voters, but not the winner. So it asks for votes in the term
/// that has just been won, from nodes that follow the winner, and whose logs are no longer than its own.
pub(super) async fn unheard_winner(script: &Script) -> Option<()> {
    let old = [script.primary()?];
    let no_writes = script.stop_writes().await?;
    let crash = script.crash(&old).await?;
    let winner = [script.failover(&old).await?];
    script.inject_on_links(Fault::Partition(Shape::SingleLink), &winner, &old).await;
    script.inject_on_links(Fault::Partition(Shape::SingleLink), &old, &winner).await;
    script.end([crash]).await;
    script.new_primary(&winner, script.failovers(2.0..=2.0)).await;
    script.end([no_writes]).await;
    script.let_clients_work().await;
    Some(())
}

/// Lets the election timers of all backups expire at the same moment.
pub(super) async fn simultaneous_candidates(script: &Script) -> Option<()> {
    script.add_latency().await;
    script.add_disorder().await;
    let primary = script.primary()?;
    let all = script.replicas();
    let stall = if script.allows(FaultFamily::Pause) && script.one_in(2) {
        script.inject(Fault::Pause, &all).await
    } else {
        script.inject(Fault::Partition(Shape::One), &all).await
    };
    let stall = match stall {
        Some(stall) => stall,
        None => script.inject(Fault::Pause, &all).await?,
    };
    script.sleep(script.failovers(1.3..=1.7)).await;
    if script.one_in(2) {
        script.remove(&[primary]).await;
    }
    script.end([stall]).await;
    let timeout = script.failover_time().timeout();
    script.new_primary(&[], timeout).await?;
    script.let_clients_work().await;
    Some(())
}

/// A candidate gets its votes only after the others have elected another primary, and that one has committed writes.
pub(super) async fn late_votes(script: &Script) -> Option<()> {
    let primary = script.primary()?;
    let candidate = [script.pick(&script.replicas_except(&[primary]))?];
    // The candidate's log must not fall behind before it asks for votes.
    let no_writes = match script.stop_writes().await {
        Some(cut) => vec![cut],
        None => script.remove(&[primary]).await,
    };
    if script.inject(Fault::Packet(PacketFault::HoldIn), &candidate).await.is_none() {
        // TCP delivers after a partition what was sent during it.
        script.inject(Fault::Partition(Shape::OneWayIn), &candidate).await?;
    }
    script.event(Trigger::next(Event::ViewChange), script.failovers(1.5..=1.5)).await;
    script.sleep(script.failovers(0.1..=0.1)).await;
    script.inject(Fault::Partition(Shape::OneWayOut), &candidate).await;
    script.end(no_writes).await;
    script.new_primary(&candidate, script.failovers(2.0..=2.0)).await;
    script.writes(script.number(2..=8)).await;
    // The candidate stands again meanwhile, so its term is the highest when the votes arrive.
    script.sleep(script.failovers(0.3..=1.2)).await;
    Some(())
}

/// The primary stops while its messages are duplicated and reordered. So the last ones that the backups get from it are outdated.
pub(super) async fn outdated_messages(script: &Script) -> Option<()> {
    if script.observed().snapshot.uses_datagrams {
        script.disturb_all_links(Fault::Packet(PacketFault::Duplicate)).await;
    }
    // Messages on different TCP connections can overtake each other, too.
    script.disturb_all_links(Fault::Packet(PacketFault::Reorder)).await;
    script.writes(script.number(5..=20)).await;
    let primary = [script.primary()?];
    // A partition would drop the messages that are in progress.
    if script.crash(&primary).await.is_none() {
        script.inject(Fault::Pause, &primary).await?;
    }
    script.failover(&primary).await?;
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

/// Holds the messages between the primary and a backup, in one direction, while the role changes hands. They arrive when that node is
/// primary again, or after the last change.
pub(super) async fn held_link(script: &Script) -> Option<()> {
    let first = script.primary()?;
    let backup = script.pick(&script.replicas_except(&[first]))?;
    let link = script.pick(&[[backup, first], [backup, first], [first, backup]])?;
    let hold = match script.inject(Fault::Packet(PacketFault::HoldLink), &link).await {
        Some(hold) => hold,
        None => script.inject(Fault::Partition(Shape::SingleLink), &link).await?,
    };
    script.writes(script.number(1..=5)).await;
    for _ in 0..3 {
        let deposed = [script.primary()?];
        let removal = script.remove(&deposed).await;
        removal.first()?;
        // Without the held link there may be no majority, so this says nothing about the time of a failover.
        let primary = script.new_primary(&deposed, script.failovers(2.0..=2.0)).await;
        if primary.is_none_or(|primary| primary == first) {
            break;
        }
        script.end(removal).await;
        script.writes(script.number(1..=5)).await;
    }
    script.end([hold]).await;
    script.let_clients_work().await;
    Some(())
}
