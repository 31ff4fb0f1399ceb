//! Flaws of viewstamped replication, from the published protocol itself, from notes on it and from systems based on it. Each changes
//! one rule of the protocol, and is off by default.
//!
//! With the bugs of recovery, a replica restarts with an empty disk, as in the paper, because only then the bug shows.

use crate::flaw::flaws;

flaws! {
    /// A flaw of viewstamped replication.
    pub enum Flaw {
        DvcLongestLog = "vr-dvc-longest-log" {
            summary: "a new primary takes the longest log, whichever view it comes from",
            source: "notes on viewstamped replication whose entries carry no view",
            anomaly: "lost acknowledged append"
        }

        DvcLastEntryViewstamp = "vr-dvc-last-entry-viewstamp" {
            summary: "a new primary takes the log whose last entry has the latest viewstamp",
            source: "notes on viewstamped replication; Raft, figure 8",
            anomaly: "lost acknowledged append"
        }

        RecoverySingleResponse = "vr-recovery-single-response" {
            summary: "a replica that restarts without its data trusts the first primary that answers",
            source: "notes on viewstamped replication",
            anomaly: "divergent logs, lost acknowledged writes"
        }

        RecoveryNoNonce = "vr-recovery-no-nonce" {
            summary: "a replica that restarts without its data accepts answers to an earlier recovery attempt",
            source: "notes on viewstamped replication",
            anomaly: "lost acknowledged writes"
        }

        RecoveryForgetsView = "vr-recovery-forgets-view" {
            summary: "a replica restarts without its data, and forgets which views it has left",
            source: "Viewstamped Replication Revisited, 4.3; Michael et al., DISC 2017",
            anomaly: "lost acknowledged writes"
        }

        RecoveringParticipates = "vr-recovering-participates" {
            summary: "a replica that restarts without its data takes part before it has recovered",
            source: "omission in notes on viewstamped replication",
            anomaly: "lost acknowledged writes"
        }

        StateTransferTruncates = "vr-state-transfer-truncates" {
            summary: "a replica truncates its log and is normal in a later view before it has that view's log",
            source: "Viewstamped Replication Revisited, 5.2; Vanlightly 2022; Kafka KIP-101",
            anomaly: "lost acknowledged writes"
        }

        PrepareGapAccepted = "vr-prepare-gap-accepted" {
            summary: "a backup confirms an entry although it lacks earlier ones",
            source: "notes on viewstamped replication, step 3",
            anomaly: "lost acknowledged writes, divergent logs"
        }

        OldViewPrepare = "vr-old-view-prepare" {
            summary: "a replica that has left a view still confirms entries of that view",
            source: "notes on viewstamped replication, step 7",
            anomaly: "lost acknowledged writes"
        }

        QuorumCountsSelfTwice = "vr-quorum-counts-self-twice" {
            summary: "a primary counts itself among the f other replicas",
            source: "notes on viewstamped replication, the quorum's wording",
            anomaly: "lost acknowledged writes"
        }

        ClientTablePrimaryOnly = "vr-client-table-primary-only" {
            summary: "only the primary keeps the client table",
            source: "omission in notes on viewstamped replication; dslabs, dropped reply and failed leader",
            anomaly: "duplicate append"
        }

        ReadWithoutLease = "vr-read-without-lease" {
            summary: "a primary answers reads from its own state, even if another one has taken over",
            source: "Viewstamped Replication Revisited, 6.3; Consul and etcd 2014",
            anomaly: "stale read"
        }

        LeaseIgnoresNewView = "vr-lease-ignores-new-view" {
            summary: "a primary relies on its lease for longer than the backups keep it",
            source: "Viewstamped Replication Revisited, 6.3; tikv #964, sofa-jraft #34",
            anomaly: "stale read"
        }

        NoSvcQuorum = "vr-no-svc-quorum" {
            summary: "a single replica that misses its primary makes all replicas leave the view",
            source: "notes on viewstamped replication; Cloudflare 2020",
            anomaly: "view after view while a majority is well"
        }

        RecoveryStrictlyGreater = "vr-recovery-strictly-greater" {
            summary: "a replica that restarts without its data gets answers only from later views",
            source: "notes on viewstamped replication, recovery",
            anomaly: "unavailable after the last fault was healed"
        }

        StartViewOlderView = "vr-startview-older-view" {
            summary: "a replica returns to an older view when that view's STARTVIEW message arrives late",
            source: "omission in notes on viewstamped replication and in a published model",
            anomaly: "lost acknowledged writes"
        }

        PrepareKnownBySender = "vr-prepare-known-by-sender" {
            summary: "a backup follows every entry of its primary, also one that was sent in an earlier view",
            source: "planted here: entries are checked by sender instead of view",
            anomaly: "confirmed entries are replaced by old ones"
        }

        EpochWithoutTransfer = "vr-epoch-without-transfer" {
            summary: "a new member takes part in its epoch before it has the log of earlier epochs",
            source: "what Viewstamped Replication Revisited, 7.1, forbids a new replica",
            anomaly: "lost acknowledged writes"
        }
    }
}

impl Flaw {
    /// Whether a replica with this bug restarts with an empty disk.
    pub const fn is_diskless(self) -> bool {
        matches!(
            self,
            Self::RecoverySingleResponse
                | Self::RecoveryNoNonce
                | Self::RecoveryForgetsView
                | Self::RecoveringParticipates
                | Self::RecoveryStrictlyGreater
        )
    }
}
