//! The configuration layer: notices that a member is gone. The primary watches all backups and each backup watches the primary, because
//! every request needs these links and no others.
//!
//! A member counts as gone if it is silent, and also if it answers heartbeats but makes no progress, because every request would wait for
//! it.

use std::collections::BTreeMap;
use std::time::Duration;

use replication::node_id::NodeId;
use replication::time::Time;

use crate::rsm::Config;

/// The members on which a node depends.
#[derive(Debug, Clone, Default)]
pub(super) struct FailureDetector {
    peers: BTreeMap<NodeId, LastSeen>,
}

/// When a member was last heard from.
#[derive(Debug, Clone, Copy)]
struct LastSeen {
    /// When any message of it arrived.
    heard: Time,
    /// When it last made progress, or had nothing left to do.
    progressed: Time,
}

impl FailureDetector {
    pub(super) fn new(now: Time, peers: impl Iterator<Item = NodeId>) -> Self {
        let last_seen = LastSeen { heard: now, progressed: now };
        Self { peers: peers.map(|peer| (peer, last_seen)).collect() }
    }

    pub(super) fn hear(&mut self, now: Time, peer: NodeId) {
        if let Some(last_seen) = self.peers.get_mut(&peer) {
            last_seen.heard = now;
        }
    }

    pub(super) fn progress(&mut self, now: Time, peer: NodeId) {
        if let Some(last_seen) = self.peers.get_mut(&peer) {
            *last_seen = LastSeen { heard: now, progressed: now };
        }
    }

    /// This node was paused, so it does not know which members were silent in the meantime.
    pub(super) fn reset_after_pause(&mut self, now: Time) {
        for last_seen in self.peers.values_mut() {
            *last_seen = LastSeen { heard: now, progressed: now };
        }
    }

    /// A member that is gone: it was silent for longer than `timeout`, or made no progress.
    pub(super) fn suspect(&self, now: Time, timeout: Duration, config: &Config) -> Option<NodeId> {
        let is_gone = |last_seen: &LastSeen| {
            timeout <= now.since(last_seen.heard) || config.stall_after <= now.since(last_seen.progressed)
        };
        self.peers.iter().find(|(_, last_seen)| is_gone(last_seen)).map(|(peer, _)| *peer)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use replication::node_id::NodeId;
    use replication::time::Time;

    use super::FailureDetector;
    use crate::rsm::Config;

    #[test]
    fn a_member_is_gone_when_it_is_silent_and_when_it_does_nothing() {
        let config = Config::new((1..=3).map(NodeId::replica).collect());
        let timeout = config.failure_timeout;
        let at = |ms| Time::ZERO + Duration::from_millis(ms);
        let mut failure_detector = FailureDetector::new(Time::ZERO, (2..=3).map(NodeId::replica));
        assert_eq!(failure_detector.suspect(at(100), timeout, &config), None);
        failure_detector.hear(at(200), NodeId::replica(2));
        assert_eq!(failure_detector.suspect(at(300), timeout, &config), Some(NodeId::replica(3)));
        for ms in (300..=2_000).step_by(100) {
            failure_detector.hear(at(ms), NodeId::replica(2));
            failure_detector.progress(at(ms), NodeId::replica(3));
        }
        assert_eq!(failure_detector.suspect(at(2_000), timeout, &config), Some(NodeId::replica(2)));
        failure_detector.reset_after_pause(at(9_000));
        assert_eq!(failure_detector.suspect(at(9_000), timeout, &config), None);
    }
}
