//! Flaws of replicated state machines whose members agree on each view. Each changes one rule of the protocol, and is off by default.

use crate::flaw::flaws;

flaws! {
    /// A flaw of the replicated state machine.
    pub enum Flaw {
        PrimaryExecutesFirst = "rsm-primary-executes-first" {
            summary: "the primary executes and answers before the backups have executed",
            source: "yfs lab 7, rsm_tester breakpoint 1",
            anomaly: "lost acknowledged writes"
        }

        ViewstampBeforeExecution = "rsm-viewstamp-advanced-before-exec" {
            summary: "state transfer is skipped when the viewstamps agree, though one node has not executed the request",
            source: "yfs lab 7 solutions of 2012",
            anomaly: "divergent states, lost acknowledged writes"
        }

        SeqnoGapStuck = "rsm-seqno-gap-stuck" {
            summary: "a lost request is not forwarded again, and the backup refuses all later ones",
            source: "yfs lab 7 solutions of 2012",
            anomaly: "unavailable after the last fault was healed"
        }

        ServeBeforeSync = "rsm-serve-before-sync" {
            summary: "the primary serves clients before all members have its state",
            source: "yfs lab 7, step three: inviewchange",
            anomaly: "lost acknowledged writes"
        }

        PrimaryNotFromPreviousView = "rsm-primary-not-from-previous-view" {
            summary: "the node with the lowest name becomes primary, though it has just joined",
            source: "yfs lab 7, set_primary",
            anomaly: "lost acknowledged writes"
        }

        MinorityView = "rsm-minority-view" {
            summary: "a node that hears no other forms a view of its own",
            source: "yfs lab 7, rsm_tester test 4",
            anomaly: "two primaries, lost acknowledged writes"
        }

        DedupNotInSnapshot = "rsm-lock-dedup-not-in-snapshot" {
            summary: "a snapshot does not hold which requests were answered",
            source: "yfs lab 7 solutions of 2012, marshal_state",
            anomaly: "a retried request takes effect twice"
        }

        AcceptIgnoresInstance = "rsm-accept-ignores-instance" {
            summary: "an acceptor takes a late proposal for one view for a proposal for the next",
            source: "yfs lab 7 solutions of 2012, paxos.cc",
            anomaly: "a view is decided again"
        }

        AcceptedBeforeWritten = "rsm-accepted-before-written" {
            summary: "a member accepts the next view, and writes that to its disk only after it has answered",
            source: "planted here: the order of writing and answering",
            anomaly: "two views with the same number"
        }

        RpcInHandler = "rsm-rpc-in-handler" {
            summary: "the primary tells a client that others want its lock, and serves no other client until that one has answered",
            source: "yfs lab 7, step one: no calls inside a handler",
            anomaly: "unavailable forever"
        }

        RetryLostOnFailover = "rsm-retry-lost-on-failover" {
            summary: "a released lock is kept for a client that waits for it, and the client is told only once",
            source: "yfs lab 7, rsm_tester test 12",
            anomaly: "a free lock that no client gets"
        }

        NondeterministicWaiter = "rsm-nondeterministic-waiter" {
            summary: "each node chooses for itself which of the clients that ask at the same time gets a lock",
            source: "yfs lab 7, order of a hash table",
            anomaly: "divergent states, a lock with two holders"
        }

        RevokerNullClient = "rsm-revoker-null-client" {
            summary: "a primary crashes when it has a notice for a client that has never spoken to it",
            source: "yfs lab 7, revoker thread",
            anomaly: "unavailable while enough nodes are up"
        }

        MembersExhausted = "rsm-members-exhausted" {
            summary: "a client never asks a node again that it once could not reach, until none is left",
            source: "yfs lab 7, rsm_client::primary_failure",
            anomaly: "clients that are never answered again"
        }

        AcquireAfterBusyNewNumber = "rsm-acquire-after-busy-new-xid" {
            summary: "a client that was told that the primary is busy repeats its request under a new number",
            source: "yfs lab 7 solutions of 2012, lock_client_cache_rsm",
            anomaly: "an operation takes effect twice, a lock that its holder cannot release"
        }

        LockForgottenInUse = "rsm-lock-forgotten-in-use" {
            summary: "a client that keeps its locks gives one back when another client wants it, though it still uses it",
            source: "planted here: a lock that is released while it is in use",
            anomaly: "a lock with two holders"
        }

        HeartbeatMismatchKills = "rsm-heartbeat-view-mismatch-kills" {
            summary: "a node that answers a heartbeat from another view is taken for dead",
            source: "yfs lab 7 solutions of 2012, config.cc",
            anomaly: "unavailable after the last fault was healed"
        }

        CommandsNotDurable = "rsm-commands-not-durable" {
            summary: "a member writes its views and snapshots to its disk, but not the commands after them",
            source: "yfs lab 7, whose state is in memory only",
            anomaly: "lost acknowledged writes after all members have lost power"
        }
    }
}
