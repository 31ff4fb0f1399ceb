//! Flaws of primary/backup services, from published courses, lecture notes and their solutions. Each changes one rule of the protocol,
//! and is off by default.

use crate::flaw::flaws;

flaws! {
    /// A flaw of the primary/backup service.
    pub enum Flaw {
        GetLocalRead = "pb-get-local-read" {
            summary: "a get is answered from the primary's own store without asking the backup",
            source: "MIT 6.824 lab 2 solutions; test Partition1",
            anomaly: "stale read"
        }

        IgnoreBackupError = "pb-ignore-backup-error" {
            summary: "the primary checks whether the backup answered, but not what it answered",
            source: "MIT 6.824 lab 2 solutions",
            anomaly: "lost acknowledged write"
        }

        DedupNotSynced = "pb-dedup-not-synced" {
            summary: "the primary does not send the client table to a new backup",
            source: "MIT 6.824 lab 2 solutions",
            anomaly: "duplicate append"
        }

        SyncOutsideLock = "pb-sync-outside-lock" {
            summary: "the primary executes operations while it sends its state to a new backup",
            source: "MIT 6.824 lab 2 solutions",
            anomaly: "lost acknowledged write"
        }

        AckBeforeSync = "pb-ack-before-sync" {
            summary: "a view is acknowledged when the synchronisation starts, not when it is confirmed",
            source: "lecture notes on primary/backup as viewstamped replication, rule 7",
            anomaly: "lost acknowledged writes"
        }

        RestartedBackupNotResynced = "pb-restarted-backup-not-resynced" {
            summary: "a backup is synchronised only if its name differs from that of the last backup",
            source: "MIT 6.824 lab 2 solutions",
            anomaly: "lost acknowledged writes"
        }

        SolePrimaryRestartServes = "pb-sole-primary-restart-serves" {
            summary: "a restarted primary without a live backup gets its view back and serves an empty store",
            source: "MIT 6.824 lab 2 solutions",
            anomaly: "lost acknowledged writes"
        }

        PromoteWithoutAck = "vs-promote-without-ack" {
            summary: "the view service promotes the backup of a view that was never acknowledged",
            source: "MIT 6.824 lab 2 solutions; dslabs lab 2 part 1, tests 08 and 10",
            anomaly: "lost acknowledged writes"
        }

        FailedPingZeroesView = "pb-failed-ping-zeroes-view" {
            summary: "a server whose ping got no answer forgets its view and then pings as if it had been restarted",
            source: "MIT 6.824 lab 2 solutions",
            anomaly: "lost acknowledged writes"
        }

        PutNotDeduped = "pb-put-not-deduped" {
            summary: "only appends are recognised as duplicates",
            source: "lecture notes on primary/backup as viewstamped replication, claim 16",
            anomaly: "lost write, stale read"
        }

        AppendDedupNotAtomic = "pb-append-dedup-not-atomic" {
            summary: "an append is recorded as done before it is executed, and stays recorded when it fails",
            source: "lecture notes on primary/backup as viewstamped replication, rule 15",
            anomaly: "lost acknowledged append"
        }

        ExecuteBeforeBackup = "pb-execute-before-backup" {
            summary: "the primary executes operations, and lets reads see them, before the backup has confirmed",
            source: "lecture notes on primary/backup as viewstamped replication, rules 2 and 6",
            anomaly: "a value that was read disappears"
        }

        ForwardUnordered = "pb-forward-unordered" {
            summary: "the backup executes operations in the order in which they arrive",
            source: "dslabs lab 2 part 2, test 18",
            anomaly: "the value differs after a failover"
        }

        Volatile = "vs-volatile" {
            summary: "the view service forgets its view when it restarts, and servers accept lower views",
            source: "MIT 6.824 lab 2 solutions",
            anomaly: "two primaries, lost writes"
        }

        ExitOnSyncFailure = "pb-exit-on-sync-failure" {
            summary: "the primary gives up for good when a synchronisation does not succeed at once",
            source: "MIT 6.824 lab 2 solutions",
            anomaly: "unavailable after the last fault was healed"
        }

        HandlerLockDeadlock = "pb-handler-lock-deadlock" {
            summary: "a primary that waits for its peer answers no requests until the peer has answered",
            source: "MIT 6.824 lab 2 solutions",
            anomaly: "unavailable after the last fault was healed"
        }
    }
}
