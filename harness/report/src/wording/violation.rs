//! The violations that the judge of a run finds itself: unavailability, replicas that did not converge, and malformed replies.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use histories::checker::availability::Outage;
use histories::checker::progress::Window;
use histories::history::Time;
use histories::{Anomaly, AnomalyKind, Key, Operation, plain};
use nemesis_policy::runbook::{Task, UnfinishedTask};
use record::text::duration::nanos;
use replication::NodeId;

use super::divergence::{self, ReplicaValue};
use super::{names, seconds};

/// A violation that neither a checker nor an oracle reports.
#[derive(Debug, Clone)]
pub enum Violation<'a> {
    /// No operation of one kind succeeded for longer than `bound`, although a quorum was connected.
    Outage {
        /// `read`, `write` or `operation`, perhaps with the workload.
        kind: String,
        outage: Outage,
        quorum: Vec<NodeId>,
        connected: Window,
        /// The first node of the quorum that had exited before the end of that window, and when.
        exit: Option<(NodeId, Time)>,
        bound: Duration,
    },
    /// After healing, no node became ready to replace the primary.
    NoSuccessor,
    /// A node did not complete a task of the operator.
    StuckTask { task: &'a UnfinishedTask, waited: Duration },
    /// The final write did not succeed.
    FinalWrite { waited: Duration },
    /// The final reads of `count` keys did not succeed.
    FinalReads { first: &'a Key, count: usize, waited: Duration, after: Phase },
    /// The replicas had applied different numbers of log entries.
    Lagging { applied: &'a BTreeMap<NodeId, u64>, waited: Duration },
    /// Two replicas hold different values at the end.
    Divergent { key: &'a Key, replicas: [ReplicaValue<'a>; 2] },
    /// One client got no reply while the others did. No fault was active from `quiet_since` on.
    StarvedClient { operation: Operation<'a>, quiet_since: Time, gave_up: Time },
    /// The program that was asked for `operation` had not answered when that was `noticed`.
    HungClient { operation: Operation<'a>, noticed: Time },
    /// The system served less than the `share` of all operations that it claims.
    TooFewServed { first: Operation<'a>, error: &'a str, unserved: usize, all: usize, share: f64 },
    /// The reply to `operation` does not fit the request.
    MalformedReply { operation: Operation<'a>, difference: &'a str },
}

/// What preceded a round of final reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Phase {
    Healing,
    PrimaryKill,
}

impl Violation<'_> {
    /// The anomaly in `results.json`. `at` is the time at which a reply was due, if no operation shows it.
    pub fn anomaly(&self, at: Option<Duration>) -> Anomaly {
        Anomaly {
            kind: self.kind(),
            key: self.key().map(ToString::to_string),
            ops: self.operation().map(|operation| operation.index).into_iter().collect(),
            sentence: self.to_string(),
            at_ns: at.map(nanos),
        }
    }

    const fn kind(&self) -> AnomalyKind {
        match self {
            Self::Outage { .. }
            | Self::NoSuccessor
            | Self::StuckTask { .. }
            | Self::FinalWrite { .. }
            | Self::FinalReads { .. }
            | Self::StarvedClient { .. }
            | Self::HungClient { .. }
            | Self::TooFewServed { .. } => AnomalyKind::Unavailable,
            Self::Lagging { .. } | Self::Divergent { .. } => AnomalyKind::DivergentState,
            Self::MalformedReply { .. } => AnomalyKind::MalformedReply,
        }
    }

    const fn key(&self) -> Option<&Key> {
        match self {
            Self::FinalReads { first: key, .. } | Self::Divergent { key, .. } => Some(key),
            Self::HungClient { operation, .. } | Self::StarvedClient { operation, .. } => operation.key,
            Self::Outage { .. }
            | Self::NoSuccessor
            | Self::StuckTask { .. }
            | Self::FinalWrite { .. }
            | Self::Lagging { .. }
            | Self::TooFewServed { .. }
            | Self::MalformedReply { .. } => None,
        }
    }

    const fn operation(&self) -> Option<&Operation<'_>> {
        match self {
            Self::StarvedClient { operation, .. }
            | Self::HungClient { operation, .. }
            | Self::TooFewServed { first: operation, .. }
            | Self::MalformedReply { operation, .. } => Some(operation),
            Self::Outage { .. }
            | Self::NoSuccessor
            | Self::StuckTask { .. }
            | Self::FinalWrite { .. }
            | Self::FinalReads { .. }
            | Self::Lagging { .. }
            | Self::Divergent { .. } => None,
        }
    }
}

impl fmt::Display for Violation<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Outage { kind, outage, quorum, connected, exit, bound } => write!(
                f,
                "no {kind} was answered from {:.3} s to {:.3} s, though {}; the system claims to answer within {:.1} s",
                seconds(outage.from),
                seconds(outage.to),
                undisturbed(quorum, *connected, *exit),
                bound.as_secs_f64()
            ),
            Self::NoSuccessor => f.write_str(
                "after everything had been healed, no node was ready to take over from another within the recovery time",
            ),
            Self::StuckTask { task: UnfinishedTask { node, task, failure, .. }, waited } => {
                let what = match task {
                    Task::Run(name) => format!("run the action `{name}`"),
                    Task::Undo(name) => format!("undone the action `{name}`"),
                    Task::Join => "joined the group".to_owned(),
                    Task::Leave => "left the group".to_owned(),
                    Task::Restart => "become ready with the other version".to_owned(),
                };
                let why = failure.as_deref().unwrap_or("it was not ready");
                write!(f, "{:.1} s after everything had been healed, {node} had not {what}: {why}", waited.as_secs_f64())
            }
            Self::FinalWrite { waited } => write!(
                f,
                "no write was accepted within {:.1} s after everything had been healed",
                waited.as_secs_f64()
            ),
            Self::FinalReads { first, count, waited, after } => write!(
                f,
                "{count} of the final reads were not answered within {:.1} s after {after}, among them the read of {first}",
                waited.as_secs_f64()
            ),
            Self::Lagging { applied, waited } => {
                let counts: Vec<String> = applied.iter().map(|(node, count)| format!("{node} {count}")).collect();
                write!(
                    f,
                    "{:.1} s after everything had been healed and read, the nodes had not applied the same number of log positions: {}",
                    waited.as_secs_f64(),
                    counts.join(", ")
                )
            }
            Self::Divergent { replicas: [first, second], .. } => {
                write!(f, "after everything had been healed, {}", divergence::describe(*first, *second))
            }
            Self::StarvedClient { operation, quiet_since, gave_up } => {
                f.write_str(&starved_client(operation, *quiet_since, *gave_up))
            }
            Self::HungClient { operation, noticed } => f.write_str(&hung_client(operation, *noticed)),
            Self::TooFewServed { first, error, unserved, all, share } => write!(
                f,
                "{unserved} of {all} operations were not served, first that of process {} at {:.3} s ({}); the system claims to serve {} % under any fault",
                first.process,
                seconds(first.call),
                plain(error),
                (share * 1e6).round() / 1e4
            ),
            Self::MalformedReply { operation, difference } => {
                let node = operation.node.map_or_else(String::new, |node| format!(" from {}", plain(node)));
                let called = seconds(operation.call);
                write!(f, "the reply{node} to process {} at {called:.3} s {}", operation.process, plain(difference))
            }
        }
    }
}

impl fmt::Display for Phase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Healing => "everything had been healed",
            Self::PrimaryKill => "the final kill",
        })
    }
}

/// Why the `quorum` had to answer. The faults say that it was connected, but a node may have exited by itself.
fn undisturbed(quorum: &[NodeId], Window { from, to }: Window, exit: Option<(NodeId, Time)>) -> String {
    let nodes = names(quorum);
    let when = format!("from {:.3} s to {:.3} s", seconds(from), seconds(to));
    match (exit, quorum) {
        (Some((node, at)), _) => {
            format!("no fault kept {nodes} from answering {when} ({node} exited at {:.3} s)", seconds(at))
        }
        (None, [_]) => format!("{nodes} was up and connected to the clients {when}"),
        (None, _) => format!("{nodes} were up and connected to each other and to the clients {when}"),
    }
}

fn hung_client(operation: &Operation<'_>, noticed: Time) -> String {
    format!(
        "the program of client {} was still waiting at {:.3} s for the operation that it began at {:.3} s, though a new program had long been served; its library does not recover, or needs a timeout",
        operation.process,
        seconds(noticed),
        seconds(operation.call)
    )
}

fn starved_client(operation: &Operation<'_>, quiet_since: Time, gave_up: Time) -> String {
    let of = operation.key.map_or_else(String::new, |key| format!(" of {}", plain(&key.to_string())));
    let faults = if quiet_since == operation.call {
        "no fault was active".to_owned()
    } else {
        format!("the last fault was over by {:.3} s", seconds(quiet_since))
    };
    format!(
        "the {}{of} that client {} called at {:.3} s was not answered until it gave up at {:.3} s, though {faults} and other clients were answered all the time",
        operation.f,
        operation.process,
        seconds(operation.call),
        seconds(gave_up)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_has_exited_is_not_said_to_be_up() {
        let node = NodeId::replica(1);
        let window = Window { from: Time(0), to: Time(6_000_000_000) };
        assert!(undisturbed(&[node], window, None).contains(" was up and connected "));
        assert_eq!(
            undisturbed(&[node], window, Some((node, Time(1_000_000_000)))),
            format!("no fault kept {node} from answering from 0.000 s to 6.000 s ({node} exited at 1.000 s)")
        );
    }
}
