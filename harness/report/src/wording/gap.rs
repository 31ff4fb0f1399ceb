//! What the judge of a run finds untested, whatever the workload.

use record::counted;
use record::fault::{FaultRecord, NoEffect};
use record::results::Gap;
use replication::NodeId;

use super::names;

/// Something that a run did not exercise.
#[derive(Debug, Clone, Copy)]
pub enum CoverageGap<'a> {
    TooFewOperations {
        answered: usize,
        planned: f64,
    },
    /// These nodes answered no operation.
    SilentNodes(&'a [NodeId]),
    /// These nodes refused every `operation`, which other nodes executed.
    RefusingNodes {
        operation: &'a str,
        nodes: &'a [NodeId],
    },
    /// These nodes answered no final read. `too_few_clients` is the number of clients, if there are more nodes.
    MissingFinalReads {
        nodes: &'a [NodeId],
        too_few_clients: Option<u64>,
    },
    /// The final reads of so many `keys` got no answer, and nothing had read them after so many acknowledged `writes`.
    UnreadWrites {
        writes: u64,
        keys: u64,
    },
    /// The final reads of a lock, transaction or custom workload got no answer.
    UnansweredFinalReads,
    /// No fault of this nemesis was injected.
    UnusedNemesis(&'a str),
    /// No fault of this nemesis touched the system.
    IneffectiveNemesis(&'a str, NoEffect),
    /// No fault at all touched the system.
    NoEffectiveFault(NoEffect),
    /// The event of this fault of a schedule did not happen.
    UntriggeredFault(&'a FaultRecord),
    /// The action with this `name` never succeeded. `failure` is that of its last run.
    FailedAction {
        name: &'a str,
        failure: Option<&'a str>,
    },
    /// These members never ran the new version.
    PartialUpgrade(&'a [NodeId]),
    /// Under `churn`, the system has executed operations during only so many partitions.
    TooFewTurns(u64),
    /// Under `churn`, only this node has acknowledged writes.
    OnlyPrimary(&'a str),
}

impl CoverageGap<'_> {
    /// As a gap that is only reported.
    pub fn minor(self) -> Gap {
        let none_from = |nodes| format!("none from {}", names(nodes));
        match self {
            Self::TooFewOperations { answered, planned } => Gap::minor("enough operations".to_owned())
                .because(format!("{answered} of about {planned:.0} planned ones were answered")),
            Self::SilentNodes(nodes) => {
                Gap::minor("an answer from every node".to_owned()).because(none_from(nodes))
            }
            Self::RefusingNodes { operation, nodes } => {
                Gap::minor(format!("an answer to `{operation}` from every node")).because(none_from(nodes))
            }
            Self::MissingFinalReads { nodes, too_few_clients } => {
                let reason = too_few_clients.map_or_else(String::new, |clients| {
                    format!(", because {} cannot reach all nodes", counted(clients, "client"))
                });
                Gap::minor("final reads from every node".to_owned()).because(none_from(nodes) + &reason)
            }
            Self::UnreadWrites { writes, keys } => {
                Gap::minor("a read after every acknowledged write".to_owned()).because(format!(
                    "the system stopped before anything had read {} to {}",
                    counted(writes, "write"),
                    counted(keys, "key")
                ))
            }
            Self::UnansweredFinalReads => {
                Gap::minor("the final reads".to_owned()).because("the system had stopped")
            }
            Self::UnusedNemesis(name) => Gap::minor(format!("the nemesis `{name}`")),
            Self::IneffectiveNemesis(name, why) => Self::UnusedNemesis(name).minor().because(in_words(why)),
            Self::NoEffectiveFault(why) => {
                Gap::minor("a fault that touches the system".to_owned()).because(in_words(why))
            }
            Self::FailedAction { name, failure } => {
                let why = failure
                    .map_or_else(|| "it never ran".to_owned(), |why| format!("it never succeeded: {why}"));
                Gap::minor(format!("the action `{name}`")).because(why)
            }
            Self::PartialUpgrade(nodes) => {
                Gap::minor("an upgrade of every node".to_owned()).because(format!("none of {}", names(nodes)))
            }
            Self::TooFewTurns(served) => Gap::minor("several turns of `churn`".to_owned())
                .because(format!("the system served clients during {}", counted(served, "partition"))),
            Self::OnlyPrimary(node) => Gap::minor("a change of the primary".to_owned())
                .because(format!("only {node} acknowledged writes")),
            Self::UntriggeredFault(FaultRecord { id, fault, skipped, .. }) => {
                Gap { detail: skipped.clone(), ..Gap::minor(format!("fault {id} ({fault}) of the schedule")) }
            }
        }
    }

    /// As a gap that makes the verdict unknown.
    pub fn essential(self) -> Gap {
        Gap { essential: true, ..self.minor() }
    }
}

const fn in_words(why: NoEffect) -> &'static str {
    match why {
        NoEffect::NoTraffic => "nothing was sent over the affected links",
        NoEffect::NoSync => "nothing was synced while syncs were slow or stalled",
        NoEffect::NothingDropped => "all unsynced data survived every power loss",
        NoEffect::NoEvent => "the event of its trigger did not happen",
        NoEffect::Incomplete => "the operator's commands did not succeed",
    }
}
