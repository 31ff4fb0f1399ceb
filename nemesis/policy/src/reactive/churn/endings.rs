//! When a turn ends: at one of the first writes, at a step of the election as the syncs show it, or at a candidacy or a new primary if the
//! manifest reports those.

use std::collections::BTreeSet;
use std::time::Duration;

use replication::NodeId;

use super::Churn;
use crate::trigger::{Event, Trigger};

/// Syncs that are so far apart do not belong to one election.
const ELECTION_PAUSE: Duration = Duration::from_millis(250);

/// A turn goes on for up to this long after its event, which is a few rounds of messages.
pub(super) const LINGERING_MAX: Duration = Duration::from_millis(128);

/// Each turn that ends at a write has one of these numbers of writes.
const WRITES: [u32; 5] = [1, 1, 1, 2, 3];

#[derive(Debug, Clone, Copy)]
pub(super) enum Ending {
    Writes(u32),
    Candidacy,
    NewPrimary,
    /// At the first sync of this step of the [`Election`].
    Step(u32),
}

/// The steps of an election, as the syncs of the connected nodes show them. In Raft, the candidate syncs first, then each voter, the winner
/// and each follower. A step can have many syncs: a server may store its term and its vote separately, and sync twice for each.
#[derive(Debug)]
struct Election {
    candidate: NodeId,
    /// The other nodes that have synced since the candidate's latest step.
    responders: BTreeSet<NodeId>,
    steps: u32,
}

impl Election {
    const fn new(candidate: NodeId) -> Self {
        Self { candidate, responders: BTreeSet::new(), steps: 1 }
    }

    fn note_sync(&mut self, node: NodeId) {
        if node != self.candidate {
            self.steps += u32::from(self.responders.insert(node));
        } else if !self.responders.is_empty() {
            self.responders.clear();
            self.steps += 1;
        }
    }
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
            Ending::Step(self.connected.len() as u32 + 1)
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
            endings.push(Ending::Step(voters));
            endings.push(Ending::Step(script.number(voters + 1..=2 * voters + 1)));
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
            Ending::Step(step) => self.await_step(step).await,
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

    /// Waits until a connected node is about to make the first sync of this `step`. If the syncs stop before that step, the candidacy has
    /// failed, and the next one is counted from its start. Returns false after the timeout.
    async fn await_step(&mut self, step: u32) -> bool {
        let deadline = self.script.now() + self.timeout;
        let writes = self.script.observed().counts.writes;
        while self.script.now() < deadline {
            if let Some(candidate) = self.await_connected(Event::FileSync, ELECTION_PAUSE).await {
                self.candidate = Some(candidate);
                if self.follow(Election::new(candidate), step, deadline).await {
                    return true;
                }
            }
            // The election is over, and had fewer steps.
            if writes < self.script.observed().counts.writes {
                return self.await_writes(1).await;
            }
        }
        false
    }

    /// Returns false if the syncs of the `election` stop before this `step`.
    async fn follow(&self, mut election: Election, step: u32, deadline: Duration) -> bool {
        while election.steps < step && self.script.now() < deadline {
            let Some(node) = self.await_connected(Event::FileSync, ELECTION_PAUSE).await else { break };
            election.note_sync(node);
        }
        election.steps == step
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

#[cfg(test)]
mod tests {
    use super::*;

    /// The step of each sync, which is given as the number of its node.
    fn steps(syncs: &[usize]) -> Vec<u32> {
        let mut election = Election::new(NodeId::replica(syncs[0]));
        let mut steps = Vec::new();
        for node in syncs {
            election.note_sync(NodeId::replica(*node));
            steps.push(election.steps);
        }
        steps
    }

    #[test]
    fn a_step_of_an_election_has_any_number_of_syncs() {
        assert_eq!(steps(&[2, 3, 2, 3]), [1, 2, 3, 4]);
        assert_eq!(steps(&[2, 2, 2, 3, 3, 3, 2, 2, 3]), [1, 1, 1, 2, 2, 2, 3, 3, 4]);
    }

    #[test]
    fn voters_that_sync_at_the_same_time_make_one_step_each() {
        assert_eq!(steps(&[1, 1, 4, 5, 4, 5, 1, 1, 5, 4, 5]), [1, 1, 2, 3, 3, 3, 4, 4, 5, 6, 6]);
    }
}
