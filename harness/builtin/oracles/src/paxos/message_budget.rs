//! Agreement does not take far more messages than necessary (I18).

use contract::log_checker::RunFacts;
use histories::{Anomaly, AnomalyKind};

use super::PaxosOracle;
use crate::anomaly;

/// The kinds of messages that are counted. State transfer is not: its messages depend on how far a node is behind.
const COUNTED: [&str; 10] = [
    "Accept",
    "Accepted",
    "Agree",
    "Confirm",
    "Confirmed",
    "Heartbeat",
    "HeartbeatAck",
    "Nack",
    "NewRound",
    "Suspect",
];

/// Messages per node for each slot, and for each read without a slot.
const PER_AGREEMENT_MAX: u64 = 15;

/// Messages per pair of nodes in each heartbeat interval.
const PER_HEARTBEAT_MAX: u64 = 2;

/// Messages per pair of nodes for each change of the leader.
const PER_ROUND_MAX: u64 = 8;

/// Further messages, for the start of the cluster.
const AT_START_MAX: u64 = 100;

impl PaxosOracle {
    /// Whether the nodes sent too many messages for what they did.
    pub(super) fn chatter(&self, run_facts: &RunFacts<'_>) -> Option<Anomaly> {
        let traffic = run_facts.traffic.as_ref()?;
        let sent: u64 = COUNTED.iter().filter_map(|kind| traffic.sent.get(kind)).sum();
        let nodes = self.voters.count() as u64;
        let applied = self.log.highest;
        let reads = self.reads.answered;
        let heartbeats = (traffic.within.as_nanos() / self.beat_interval.as_nanos().max(1)) as u64 + 1;
        let pairs = nodes * (nodes - 1);
        let max = nodes * (applied.0 + reads) * PER_AGREEMENT_MAX
            + pairs * heartbeats * PER_HEARTBEAT_MAX
            + pairs * self.leader_changes.count() * PER_ROUND_MAX
            + AT_START_MAX;
        (max < sent).then(|| {
            let sentence = format!(
                "the nodes sent {sent} messages to fill the log through slot {applied} and answer {reads} reads without a slot; at most {max} are normal"
            );
            anomaly(AnomalyKind::Chatter, sentence)
        })
    }
}
