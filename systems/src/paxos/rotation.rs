//! Counts the rounds, and computes how long to wait for the leader of each.
//!
//! The nodes need not agree on the count: different counts only cost time. To limit that time, a node adds a random part of up to half of
//! its waiting time, and doubles the time whenever all nodes have had a turn without a leader.

use std::time::Duration;

use fastrand::Rng;

use crate::paxos::ballot::Round;
use crate::paxos::{Config, rules};

/// The round number of one node.
#[derive(Debug, Clone)]
pub(super) struct Rotation {
    round: Round,
    /// Number of rounds since the last message of a leader, or since a peer came back.
    fruitless: u32,
    rng: Rng,
}

/// The event that a node waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Wait {
    /// The first message of a new leader. The leader probably knows already that it is its turn.
    FirstSign,
    /// The next message of the leader.
    NextSign,
}

impl Rotation {
    pub(super) fn new(round: Round, seed: u64) -> Self {
        Self { round, fruitless: 0, rng: Rng::with_seed(seed) }
    }

    pub(super) const fn round(&self) -> Round {
        self.round
    }

    pub(super) fn move_to(&mut self, round: Round) {
        assert!(self.round < round, "the count of rounds only grows");
        self.round = round;
        self.fruitless = self.fruitless.saturating_add(1);
    }

    /// A leader was heard, or a peer came back: resets the waiting times.
    pub(super) const fn reset(&mut self) {
        self.fruitless = 0;
    }

    /// Whether its waiting time has grown because no node became leader in a whole cycle.
    pub(super) fn has_longer_timeouts(&self, config: &Config) -> bool {
        0 < self.turns(config)
    }

    /// Whether no node became leader in two whole cycles.
    pub(super) fn is_leaderless_for_long(&self, config: &Config) -> bool {
        2 <= self.turns(config)
    }

    fn turns(&self, config: &Config) -> u32 {
        self.fruitless / config.members.len() as u32
    }

    /// How long to wait.
    pub(super) fn timeout(&mut self, wait: Wait, config: &Config) -> Duration {
        let base = match wait {
            Wait::FirstSign => config.election_timeout / 2,
            Wait::NextSign => config.election_timeout,
        };
        let turns = if rules::extends_timeouts(config) { self.turns(config) } else { 0 };
        let grown = base.saturating_mul(1 << turns.min(TURNS_COUNTED_MAX));
        grown.min(config.election_timeout_max).mul_f64(1.0 + self.rng.f64() / 2.0)
    }
}

/// The waiting time stops growing after this many cycles.
const TURNS_COUNTED_MAX: u32 = 10;

#[cfg(test)]
mod tests {
    use replication::node_id::NodeId;

    use super::{Rotation, Wait};
    use crate::paxos::{Config, Round};

    #[test]
    fn the_waiting_time_doubles_after_each_cycle_without_a_leader_up_to_a_limit() {
        let config = Config::new((1..=3).map(NodeId::replica).collect());
        let mut rotation = Rotation::new(Round(7), 1);
        for round in 8..=100 {
            let before = rotation.timeout(Wait::NextSign, &config);
            assert!(config.election_timeout <= before && before <= config.election_timeout_max * 3 / 2);
            rotation.move_to(Round(round));
        }
        assert!(config.election_timeout_max <= rotation.timeout(Wait::NextSign, &config));
        rotation.reset();
        assert!(rotation.timeout(Wait::NextSign, &config) <= config.election_timeout * 3 / 2);
    }
}
