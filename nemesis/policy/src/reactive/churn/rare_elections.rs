//! Elections that random turns would rarely produce, because each needs several choices to fit.
//!
//! The comments speak of terms, votes and logs as in Raft. Views and ballots behave alike.

use replication::NodeId;

use super::endings::LINGERING_MAX;
use super::{Churn, Minority};
use crate::fault::{Fault, PacketFault, Shape};
use crate::reactive::script::{Injected, Script};
use crate::trigger::{Event, Trigger};

impl Churn {
    /// Backups miss one or two writes, and return as the primary is removed. The election then compares logs that hardly differ.
    pub(super) async fn elect_among_close_logs(&mut self) {
        for minority in [Minority::Backups, Minority::NewWithPrimary] {
            let removed = self.choose(minority);
            let removal = Vec::from_iter(self.script.cut_off(&removed).await);
            self.exchange(removed, removal).await;
            let has_ended = self.await_end_of_turn(self.draw_writes()).await;
            if !has_ended {
                return;
            }
        }
    }

    /// The primary is down while its successor is elected, and restarts as the winner is removed. It then asks for votes in the term that
    /// has just been won.
    pub(super) async fn elect_twice_in_one_term(&mut self) {
        let script = self.script.clone();
        let old = self.choose(Minority::WithPrimary);
        let mut removal = Vec::from_iter(script.cut_off(&old).await);
        removal.extend(script.crash(&old).await);
        self.exchange(old, removal).await;
        let began = script.now();
        if !self.await_end_of_turn(self.victory()).await {
            return;
        }
        let failover = script.now() - began;
        // A voter can forget its vote in a restart, or when it hears from the winner.
        let restarts_voters = script.one_in(2);
        if !restarts_voters {
            script.sleep_whole_ms(script.scaled(LINGERING_MAX, 0.25..=1.0)).await;
        }
        let winners = self.choose(Minority::NewWithPrimary);
        let removal = Vec::from_iter(script.cut_off(&winners).await);
        let restart = if restarts_voters { script.crash(&self.staying_beside(&winners)).await } else { None };
        self.exchange(winners, removal).await;
        // The old primary's timer starts before those of the voters, so it is the first to stand.
        script.sleep_whole_ms(script.scaled(failover, 0.1..=0.5)).await;
        script.end(restart).await;
        self.await_end_of_turn(self.draw_writes()).await;
    }
}

/// A primary is deposed, elected again, and then cut off and replaced. Only now does it get the replies that a minority sent in its first
/// term. If it counts them, it believes that it still has a majority. This needs a healthy cluster and a known primary.
pub(super) async fn second_term(script: &Script) -> Option<()> {
    let primary = [script.primary()?];
    let late = script.minority_with(script.pick(&script.replicas_except(&primary))?, &primary);
    let holds = script.inject_on_links(Fault::Packet(PacketFault::HoldLink), &late, &primary).await;
    // The counters of the first term should get ahead of those of the second.
    script.sleep(script.failovers(2.0..=4.0)).await;
    // Any later message of these nodes would give the newer terms away.
    let cuts = script.inject_on_links(Fault::Partition(Shape::SingleLink), &late, &primary).await;
    let no_writes = stop_writes(script).await?;
    promote(script, script.pick(&script.replicas_except(&[&primary[..], &late].concat()))?).await?;
    promote(script, primary[0]).await?;
    let isolation = script.cut_off(&primary).await?;
    script.end([no_writes]).await;
    script.failover(&primary).await?;
    script.let_clients_work().await;
    script.sleep(script.failovers(0.0..=2.0)).await;
    script.end([isolation].into_iter().chain(cuts).chain(holds)).await;
    script.let_clients_work().await;
    Some(())
}

/// Makes `node` the next primary: it hears nothing from the current one until it stands for election. No write may be in progress.
async fn promote(script: &Script, node: NodeId) -> Option<()> {
    let hold = script.inject(Fault::Packet(PacketFault::HoldLink), &[script.primary()?, node]).await?;
    script.event(Trigger::next(Event::ViewChange), script.failovers(2.0..=2.0)).await;
    script.end([hold]).await;
    if script.primary() != Some(node) {
        script.new_primary(&[], script.failovers(1.0..=1.0)).await;
    }
    // The others must get the first entry of its term.
    script.sleep(script.failovers(0.15..=0.15)).await;
    (script.primary() == Some(node)).then_some(())
}

/// Cuts the clients off, and lets the writes that are in progress finish. All logs are then equal, so any node can win an election.
async fn stop_writes(script: &Script) -> Option<Injected> {
    let cut = script.inject(Fault::Partition(Shape::ClientToNode), &script.replicas()).await?;
    script.sleep(script.failovers(0.1..=0.1)).await;
    Some(cut)
}
