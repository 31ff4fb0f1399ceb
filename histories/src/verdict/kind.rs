//! The kinds of anomalies, one row each: name, who shows it, depth, headline, the rule that it breaks, and where to look.
//!
//! The depth is the distance from the cause: what nodes do wrong comes before what clients see of it. The headline of a run and its signature
//! in a campaign both name the anomaly with the least depth. The depths were chosen on 40 seeds for each of 55 flaws: there were 316 sets
//! of anomalies and 69 signatures, and the main signature of a bug had 96 % of its runs.

use std::fmt;

use serde::{Deserialize, Serialize};

/// What a kind of anomaly means to a reader who has never seen it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Meaning {
    name: &'static str,
    shown_by: ShownBy,
    pub(super) depth: u8,
    /// What happened.
    pub headline: &'static str,
    /// What should have held.
    pub rule: &'static str,
    /// Where to look in the system's code.
    pub advice: &'static str,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ShownBy {
    Clients,
    Logs,
}

macro_rules! kinds {
    ($($(#[$serde:meta])? $kind:ident, $name:literal, $by:ident, $depth:literal, $headline:literal, $rule:literal, $advice:literal;)*) => {
        /// The kinds of anomalies.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        pub enum AnomalyKind {
            $(#[doc = $headline] #[serde(rename = $name)] $(#[$serde])? $kind,)*
        }

        impl AnomalyKind {
            /// All kinds, in the order of the table.
            pub const ALL: &[Self] = &[$(Self::$kind,)*];
        }

        const MEANINGS: &[Meaning] = &[
            $(Meaning { name: $name, shown_by: ShownBy::$by, depth: $depth, headline: $headline, rule: $rule, advice: $advice },)*
        ];
    };
}

kinds! {
    StaleRead, "stale-read", Clients, 31, "A read returned an old value",
        "A read returns the latest value that was acknowledged before the read was called.",
        "Find the node that answered the read, and why it considered its data up to date.";
    LostAppend, "lost-append", Clients, 27, "An acknowledged append was lost",
        "An acknowledged append is in every later read.",
        "Look at the restarts and changes of primary between the append and the read: what data did the new primary begin with?";
    DuplicateAppend, "duplicate-append", Clients, 25, "An append took effect twice",
        "Each append takes effect once, however often the client has to send it.",
        "Check how a repeated request is recognised, also after a restart and a change of primary.";
    Phantom, "phantom", Clients, 24, "A read returned a value that was never written",
        "Reads return only what a client wrote.",
        "Check how values are stored and sent, and whether refused operations leave anything behind.";
    Reordered, "reordered", Clients, 30, "Appends appear in an order that contradicts real time",
        "An operation that ends before another begins comes before it.",
        "Check how operations get their position, and whether two nodes hand out positions.";
    Resurrected, "resurrected", Clients, 29, "A value disappeared and came back",
        "What later reads show never goes back to an earlier state.",
        "Reads were answered by nodes with different data: find out which of them acted as primary.";
    PartlyApplied, "partly-applied", Clients, 23, "An operation took effect in part",
        "An operation takes effect as a whole or not at all.",
        "Check what happens to an operation that is interrupted by a crash.";
    DuplicateDelivery, "duplicate-delivery", Clients, 26, "An element was delivered twice",
        "Each element of a queue is given to one client; a set holds each value once.",
        "Check how a repeated request is recognised.";
    LostElement, "lost-element", Clients, 28, "An acknowledged element was lost",
        "An element stays until it is removed.",
        "Look at the restarts and changes of primary between adding and reading.";
    #[serde(alias = "two-holders")]
    MutualExclusion, "mutual-exclusion", Clients, 18, "Two clients held one lock",
        "A lock has one holder at a time.",
        "Check who may release or expire a lock, and what a new primary knows of it.";
    Fencing, "fencing", Clients, 19, "A fencing token did not increase",
        "Each new holder gets a greater fencing token, so that a resource can reject earlier holders.",
        "Check where the last token is stored, and whether a new primary knows it.";
    LostLock, "lost-lock", Clients, 20, "A client lost its lock",
        "A client has its lock until it releases it.",
        "Look at the changes of primary while the client had the lock: what did the new primary know of it?";
    LostUpdate, "lost-update", Clients, 21, "An update made under a lock was lost",
        "Only the client that has the lock changes what the lock protects.",
        "Two clients worked at the same time with the same fencing token, or without one: check where the last token is stored.";
    Starved, "starved", Clients, 22, "A client was refused a free lock",
        "A client that asks for a free lock gets it.",
        "Find out for which client the lock is kept, and whether that client was notified.";
    NotLinearizable, "not-linearizable", Clients, 32, "The answers contradict each other",
        "There is one order of all operations that explains every answer.",
        "Follow the operations below; each was answered as if another had not happened.";
    NotSequential, "not-sequential", Clients, 33, "A client saw an earlier state than before",
        "There is one order of all operations that explains every answer and agrees with the order of each client's own operations.",
        "Find the nodes that answered this client, and what the later one had not received yet.";
    AbortedRead, "aborted-read", Clients, 34, "A transaction read what another one had rolled back",
        "An aborted transaction has no visible effect.",
        "Check when changes become visible to others: before the commit, or after it.";
    IntermediateRead, "intermediate-read", Clients, 35, "A transaction read what another one was still changing",
        "Only a transaction's final writes are visible to others.",
        "Check when changes become visible to others: before the commit, or after it.";
    WriteCycle, "write-cycle", Clients, 36, "The writes of several transactions are interleaved",
        "The writes of two transactions have the same order on all keys.",
        "Check whether writes to several keys are applied together, on every node in the same order.";
    InformationCycle, "information-cycle", Clients, 37, "Transactions read from each other in a cycle",
        "What a transaction reads was committed before.",
        "Check when changes become visible to others: before the commit, or after it.";
    SplitRead, "split-read", Clients, 38, "A transaction saw two states, or not its own writes",
        "A transaction sees one state of the data, with its own changes.",
        "Find out which snapshot each statement of the transaction used.";
    FracturedRead, "fractured-read", Clients, 39, "A transaction saw only some writes of another one",
        "All writes of a transaction become visible together.",
        "Check whether the keys are on different nodes or shards, and who makes the writes visible there.";
    CausalViolation, "causal-violation", Clients, 40, "A transaction saw a write but not its causal predecessors",
        "A transaction that sees a write also sees everything that the write depends on.",
        "Find the node that answered the later read, and how far it had caught up.";
    OverwrittenUpdate, "overwritten-update", Clients, 41, "An update was lost: two transactions read the same version, and both replaced it",
        "Of two transactions that change the same key at the same time, one fails.",
        "Check the isolation level of the transactions, and how write conflicts are found.";
    ReadSkew, "read-skew", Clients, 42, "A transaction saw one write and missed an earlier one",
        "A transaction sees one state of the data.",
        "Check the isolation level of the transactions, and which snapshot each statement used.";
    LongFork, "long-fork", Clients, 43, "Transactions saw writes in different orders",
        "All transactions agree on the order of the writes.",
        "Check how snapshots are chosen on different nodes.";
    WriteSkew, "write-skew", Clients, 44, "Write skew: transactions missed each other's writes, and no order explains that",
        "Transactions have the same effect as if they had run one after the other.",
        "Check the isolation level: snapshots allow this, serializable transactions do not. If they are serializable, find out how conflicts between reads and writes are remembered.";
    BrokenRule, "broken-rule", Clients, 49, "A rule of the workload is broken",
        "The rules in the file of the workload hold for all answers.",
        "Read the operations named above in the order of their times, and find out which nodes answered them.";
    Unavailable, "unavailable", Clients, 45, "The system stopped answering",
        "While enough nodes are up and connected, every client gets an answer within the stated time.",
        "Find the node that should serve now, and what it is waiting for.";
    Departed, "departed", Clients, 17, "A node stopped unexpectedly",
        "A node keeps running until the nemesis kills it.",
        "Find where the node gives up, shortly after the last thing it logged, and why it does not try again instead.";
    TwoPrimaries, "two-primaries", Logs, 7, "Two nodes acted as primary",
        "A view, term or ballot has one primary, and a node that has been replaced stops serving.",
        "Find out why each of the two considered itself primary.";
    StaleAnswer, "stale-answer", Logs, 8, "A node served a stale read",
        "A node that serves reads locally has applied every committed write.",
        "Find out why the node considered its state up to date: who confirmed that it was still primary, and when?";
    ViewRegressed, "view-regressed", Logs, 3, "A node went back to an older view or ballot",
        "View and ballot numbers never go backwards, not even across a restart.",
        "Check that the number is fsynced before it is sent, and that it is read back at the start.";
    BrokenSuccession, "broken-succession", Logs, 9, "A view began without everything that had been acknowledged",
        "The primary of a new view has all data that was acknowledged before.",
        "Check whose data the new view begins with, and how it is copied to the others.";
    NotReplicated, "not-replicated", Logs, 2, "An operation was answered before enough nodes had it",
        "A client is answered only when the promised number of nodes holds the operation.",
        "Check how acknowledgements of replicas are counted, and from which view they are.";
    DivergentState, "divergent-state", Logs, 11, "Copies that should be equal differ",
        "All replicas execute the same operations in the same order.",
        "Find the first position at which they differ, and from where each node got its entry.";
    TwoValues, "two-values", Logs, 6, "Two values were chosen for one position of the log",
        "The value that was chosen for a position of the log never changes.",
        "Check what a new leader adopts from the promises it collects, and what acceptors remember after a restart.";
    Invented, "invented", Logs, 5, "A node accepted a value that was never proposed",
        "Only proposed values are accepted.",
        "Check what the acceptor stores, and how messages are decoded.";
    Hole, "hole", Logs, 0, "A position of the log was skipped",
        "A node confirms and applies an entry of the log only once it has all earlier ones.",
        "Check what a node does with an entry when an earlier one is missing, and who sends it the missing one.";
    Forgotten, "forgotten", Logs, 1, "A node lost what it had stored",
        "What a node has fsynced or applied is still there after a restart.",
        "Check the order of the write, the fsync and the reply, and what recovery reads.";
    OutOfTurn, "out-of-turn", Logs, 4, "A node voted or served when it was not allowed to",
        "A node that recovers, or has left a view, does not vote or serve in it.",
        "Check the status that each message handler requires.";
    AppliedTwice, "applied-twice", Logs, 10, "An operation was executed twice",
        "Each operation is executed once, however often it is sent.",
        "Check whether the table of answered requests survives restarts and changes of primary.";
    AnswersDiffer, "answers-differ", Logs, 12, "One operation got two different answers",
        "A repeated request gets the recorded answer.",
        "Check that the answer is stored with the request's number.";
    ViewChurn, "view-churn", Logs, 47, "The view kept changing without any fault",
        "Without a fault the primary stays.",
        "Compare the timeouts with the interval between heartbeats.";
    Chatter, "chatter", Logs, 48, "Far more messages were sent than needed",
        "The number of messages an operation takes is bounded.",
        "Look for messages that are sent again before an answer can arrive.";
    Alarm, "alarm", Logs, 46, "A node logged an alarm",
        "No line of a node's log reports a crash, or matches the alarms of its manifest.",
        "Read the node's log around this time.";
    MalformedReply, "malformed-reply", Clients, 50, "A reply does not match its request",
        "A reply has the type, the fields and the accesses that its request asks for.",
        "Check the code that builds this reply: in the node, or in the client program if there is one.";
    ValueChanged, "value-changed", Logs, 13, "A value that must never change has changed",
        "A node keeps the values that its manifest declares constant, such as its identity.",
        "Find where the node stores the value, whether the file and its directory are synced, and what a start does without it.";
    ValueDecreased, "value-decreased", Logs, 14, "A value that must never decrease has decreased",
        "The values that a manifest declares monotonic, such as a term or a commit index, never go back.",
        "Find the code that sets the value. If the node restarted in between, check that it syncs the value before it reports it.";
    ValuesDiffer, "values-differ", Logs, 15, "Values that must be equal differ",
        "All nodes report the same for the values that their manifest declares equal.",
        "Find out where each of the two values came from.";
    FailedAssertion, "failed-assertion", Logs, 16, "An assertion of the program failed",
        "An `always` assertion is true whenever it is evaluated, and an `unreachable` one is never reached.",
        "Read the code around the assertion, and the node's log around this time.";
}

impl AnomalyKind {
    /// Its row of the table.
    #[must_use]
    pub const fn meaning(self) -> Meaning {
        MEANINGS[self as usize]
    }

    /// Whether only the event logs of the nodes show the anomaly, and not the answers to clients.
    #[must_use]
    pub const fn is_inside(self) -> bool {
        matches!(self.meaning().shown_by, ShownBy::Logs)
    }

    /// The name in files and on screens.
    #[must_use]
    pub const fn name(self) -> &'static str {
        self.meaning().name
    }
}

impl fmt::Display for AnomalyKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::MEANINGS;

    /// Otherwise the order in which anomalies were found would decide which is the cause.
    #[test]
    fn no_two_kinds_are_equally_near_to_the_cause() {
        let depths: BTreeSet<u8> = MEANINGS.iter().map(|meaning| meaning.depth).collect();
        assert_eq!(depths.len(), MEANINGS.len());
    }
}
