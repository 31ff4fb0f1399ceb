//! The votes for a value.

use replication::node_id::NodeId;

use crate::paxos::{Config, rules};

/// The nodes that have accepted one value in one slot at one ballot.
#[derive(Debug, Clone, Default)]
pub(super) struct Votes {
    voters: Vec<NodeId>,
}

impl Votes {
    pub(super) fn add(&mut self, voter: NodeId, config: &Config) {
        if !(self.has(voter) && rules::identifies_voters(config)) {
            self.voters.push(voter);
        }
    }

    pub(super) fn has(&self, voter: NodeId) -> bool {
        self.voters.contains(&voter)
    }

    pub(super) fn are_quorum(&self, config: &Config) -> bool {
        config.quorum() <= self.voters.len()
    }
}

#[cfg(test)]
mod tests {
    use replication::node_id::NodeId;

    use super::Votes;
    use crate::paxos::Config;

    #[test]
    fn a_repeated_vote_counts_once() {
        let config = Config::new((1..=5).map(NodeId::replica).collect());
        let mut votes = Votes::default();
        for voter in [1, 2, 2, 2] {
            votes.add(NodeId::replica(voter), &config);
        }
        assert!(!votes.are_quorum(&config));
        votes.add(NodeId::replica(3), &config);
        assert!(votes.are_quorum(&config));
    }
}
