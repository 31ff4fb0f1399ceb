//! When a turn ends: at one of the first writes, at one of the first syncs, which are the steps of an election, or at a candidacy or a new
//! primary if the manifest reports those.

use std::time::Duration;

use replication_core::NodeId;

use super::Churn;
use crate::trigger::{Event, Trigger};

/// A turn that waits for a sync goes on with the next write if its nodes sync no more for this long.
const NEXT_SYNC_TIMEOUT: Duration = Duration::from_millis(250);

/// A turn goes on for up to this long after its event, which is a few rounds of messages.
pub(super) const LINGERING_MAX: Duration = Duration::from_millis(128);

/// Each turn that ends at a write has one of these numbers of writes.
const WRITES: [u32; 5] = [1, 1, 1, 2, 3];

#[derive(Debug, Clone, Copy)]
pub(super) enum Ending {
    Writes(u32),
    Candidacy,
    NewPrimary,
    /// At this sync of the connected nodes. In Raft, the candidate syncs first, then a voter, the winner and a follower.
    Syncs(u32),
}

impl Churn {
    pub(super) fn draw_writes(&self) -> Ending {
        Ending::Writes(self.script.pick(&WRITES).expect("there are several"))
    }

    /// The moment at which a candidate has won, as well as this system shows it.
    pub(super) fn victory(&self) -> Ending {
        if self.script.primary().is_some() {
            Ending::NewPrimary
        } else if 0 < self.script.observed().counts.syncs {
            Ending::Syncs(self.connected.len() as u32 + 1)
        } else {
            Ending::Writes(1)
        }
    }

    pub(super) fn draw_ending(&self) -> Ending {
        let script = &self.script;
        let writes = self.draw_writes();
        // What an interrupted election has left behind does harm only after another primary has written.
        let ends_early = if self.has_written { self.style.ends_early } else { self.style.ends_early / 3 };
        if !self.is_failing_over || !script.percent(ends_early) {
            return writes;
        }
        let mut endings = Vec::new();
        if script.primary().is_some() {
            endings.push(Ending::NewPrimary);
        }
        if 0 < script.observed().counts.view_changes {
            endings.push(Ending::Candidacy);
        }
        if 0 < script.observed().counts.syncs {
            let voters = self.connected.len() as u32;
            // The last vote is then sent after the removal, and arrives in a later turn.
            endings.push(Ending::Syncs(voters));
            endings.push(Ending::Syncs(script.number(voters + 1..=2 * voters + 1)));
        }
        script.pick(&endings).unwrap_or(writes)
    }

    /// Returns false after the timeout.
    pub(super) async fn await_ending(&mut self, ending: Ending) -> bool {
        let script = self.script.clone();
        match ending {
            Ending::Writes(count) => self.await_writes(count).await,
            Ending::Candidacy => {
                self.candidate = self.await_connected(Event::ViewChange, self.timeout).await;
                script.sleep_whole_ms(script.scaled(LINGERING_MAX, 0.0..=1.0)).await;
                self.candidate.is_some()
            }
            Ending::NewPrimary => {
                let winner = self.await_connected(Event::NewPrimary, self.timeout).await;
                if script.one_in(2) {
                    script.sleep_whole_ms(script.up_to(LINGERING_MAX)).await;
                }
                winner.is_some()
            }
            Ending::Syncs(count) => {
                self.candidate = self.await_connected(Event::FileSync, self.timeout).await;
                self.candidate.is_some() && (self.await_syncs(count - 1).await || self.await_writes(1).await)
            }
        }
    }

    async fn await_writes(&self, count: u32) -> bool {
        let Some(write) = self.script.write_trigger() else {
            // Without any load, only time can end a turn.
            self.script.sleep_whole_ms(self.timeout).await;
            return true;
        };
        self.script.event(Trigger { count, ..write }, self.timeout).await.is_some()
    }

    /// Waits until the connected nodes are about to make so many further syncs. Returns false if they pause before.
    async fn await_syncs(&self, count: u32) -> bool {
        for _ in 0..count {
            let node = self.await_connected(Event::FileSync, NEXT_SYNC_TIMEOUT).await;
            if node.is_none() {
                return false;
            }
        }
        true
    }

    /// Waits for `event` at a connected node, and returns that node.
    async fn await_connected(&self, event: Event, timeout: Duration) -> Option<NodeId> {
        let deadline = self.script.now() + timeout;
        loop {
            let left = deadline.saturating_sub(self.script.now());
            let node = self.script.event(Trigger::next(event), left).await?.node?;
            if self.connected.contains(&node) {
                return Some(node);
            }
        }
    }
}
