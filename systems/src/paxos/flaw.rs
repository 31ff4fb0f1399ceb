//! Flaws of Paxos implementations. Each changes one rule of the protocol, and is off by default.

use crate::flaw::flaws;

flaws! {
    /// A flaw of the Paxos log.
    pub enum Flaw {
        GatherCommittedOnly = "px-gather-committed-only" {
            summary: "a promise reports committed values, not accepted ones",
            source: "YASP, LoadHistory: why its third log rule fails",
            anomaly: "lost acknowledged writes, divergent logs"
        }

        PreferRemote = "px-prefer-remote" {
            summary: "if promises report several values for a slot, a new leader proposes the one that arrives last",
            source: "YASP, Sync",
            anomaly: "lost acknowledged writes, divergent logs"
        }

        OwnValueFirst = "px-own-value-first" {
            summary: "a new leader proposes its own commands in slots for which a value was reported",
            source: "Paxos Made Simple, condition P2c; MIT 6.824 paxos, minority proposal ignored",
            anomaly: "lost acknowledged writes"
        }

        PromiseNotDurable = "px-promise-not-durable" {
            summary: "promises are kept in memory only",
            source: "Paxos Made Simple, section 2.5",
            anomaly: "two values chosen in one slot"
        }

        AcceptNotDurable = "px-accept-not-durable" {
            summary: "a node loses the values it has accepted when it restarts",
            source: "YASP opens its log with O_TRUNC",
            anomaly: "lost acknowledged writes"
        }

        AcceptBelowPromise = "px-accept-below-promise" {
            summary: "an acceptor does not compare the ballot of a proposal with its promise",
            source: "Paxos Made Simple, condition P1a",
            anomaly: "two values chosen in one slot"
        }

        StalePromiseCounted = "px-stale-promise-counted" {
            summary: "promises for an earlier ballot of the same leader are counted",
            source: "luohaha/MyPaxos, issue 18",
            anomaly: "two values chosen in one slot"
        }

        AckNotIdentified = "px-ack-not-identified" {
            summary: "a leader counts acknowledgements, not distinct nodes",
            source: "YASP, leader.go",
            anomaly: "lost acknowledged writes"
        }

        CommitWithoutValue = "px-commit-without-value" {
            summary: "a follower commits the value that it accepted in a slot, at any ballot",
            source: "YASP, Commit",
            anomaly: "divergent logs"
        }

        HoleSkipped = "px-hole-skipped" {
            summary: "a follower that misses a slot applies the next one",
            source: "MIT 6.824 kvpaxos, tolerates holes in paxos sequence",
            anomaly: "lost acknowledged writes, divergent states"
        }

        NoopWithoutRead = "px-noop-without-read" {
            summary: "a new leader fills slots that it does not know with no-ops, and ignores what the promises report",
            source: "Paxos Made Simple, section 3",
            anomaly: "lost acknowledged writes"
        }

        DuplicateCommand = "px-duplicate-command" {
            summary: "a command that gets two slots is executed twice",
            source: "Paxos Made Live; lab notes",
            anomaly: "duplicate append"
        }

        LeaderLocalRead = "px-leader-local-read" {
            summary: "a leader answers reads from its own state",
            source: "Paxos Made Live, section 5.2",
            anomaly: "stale read"
        }

        QuorumTwoOfFive = "px-quorum-two-of-five" {
            summary: "half of the nodes, rounded down, count as a quorum",
            source: "lab notes",
            anomaly: "two values chosen in one slot"
        }

        BroadcastSubset = "px-broadcast-subset" {
            summary: "a leader sends only to as many nodes as a quorum needs",
            source: "YASP, genconfig.py: bcpeers",
            anomaly: "unavailable with a majority up, nodes that lag forever"
        }

        RoundWithoutQuorum = "px-round-without-quorum" {
            summary: "a single node that misses its leader begins the next round, and so deposes the leader later",
            source: "Ongaro, Consensus: Bridging Theory and Practice, 9.6; Cloudflare 2020",
            anomaly: "leader after leader while a majority is well"
        }

        BlockingSend = "px-blocking-send" {
            summary: "a leader waits for every peer's answer before it sends anything else",
            source: "YASP, synchronous Call",
            anomaly: "unavailable with a majority up"
        }

        SyncLongerThanTimeout = "px-sync-longer-than-timeout" {
            summary: "a new leader has to read the whole history within one fixed timeout",
            source: "YASP, Sync",
            anomaly: "unavailable forever once the log is long"
        }

        StartNeedsAllPeers = "px-start-needs-all-peers" {
            summary: "a node that does not reach every peer at its start gives up for good",
            source: "YASP, start-up",
            anomaly: "unavailable with a majority up"
        }
    }
}
