//! The reasons why the judge of a run cannot decide.

use std::fmt;
use std::time::Duration;

use histories::Anomaly;
use histories::verify::VerifyError;
use record::fault::FaultRecord;
use record::results::Cause;
use replication::NodeId;

/// Why the verdict of a run is unknown.
#[derive(Debug, Clone)]
pub enum Inconclusive<'a> {
    Interrupted,
    /// `--fail-fast` stopped the run, but the whole history does not show the anomaly.
    UnconfirmedAnomaly,
    NoLoad,
    /// Every fault was skipped.
    NoFault {
        first_reason: &'a str,
    },
    /// These faults were injected, but did not take effect.
    IneffectiveFaults(Vec<&'a FaultRecord>),
    /// The kernel's OOM killer ended a node.
    OutOfMemory {
        node: NodeId,
        at: Duration,
    },
    /// The machine may have caused the anomaly.
    Excused {
        anomaly: &'a Anomaly,
        excuse: Excuse,
    },
    /// A replica did not answer a read of its local state.
    UnreadableReplica {
        error: &'a str,
    },
    /// The verifier rejected the certificate of a checker.
    RejectedCertificate(&'a VerifyError),
}

/// How the machine may have caused a downtime.
#[derive(Debug, Clone, Copy)]
pub enum Excuse {
    CpuContention(CpuContention),
    OutOfMemory(NodeId),
}

/// The time that is left of a downtime without the waits for a CPU, and the longest of these waits.
#[derive(Debug, Clone, Copy)]
pub struct CpuContention {
    pub remaining: Duration,
    pub node: NodeId,
    pub waited: Duration,
    pub from: Duration,
    pub to: Duration,
}

impl Inconclusive<'_> {
    /// Its cause in `results.json`.
    pub const fn cause(&self) -> Cause {
        match self {
            Self::Interrupted => Cause::Interrupted,
            Self::UnconfirmedAnomaly | Self::RejectedCertificate(_) => Cause::Harness,
            Self::NoLoad | Self::NoFault { .. } => Cause::Vacuous,
            Self::IneffectiveFaults(_) => Cause::UnverifiedFault,
            Self::OutOfMemory { .. } | Self::Excused { .. } => Cause::BusyMachine,
            Self::UnreadableReplica { .. } => Cause::Unavailable,
        }
    }
}

impl fmt::Display for Inconclusive<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Interrupted => f.write_str("the run was interrupted before everything was read back"),
            Self::UnconfirmedAnomaly => f.write_str(
                "the run was stopped at an anomaly that its whole record does not confirm; run it without --fail-fast",
            ),
            Self::NoLoad => f.write_str("the nodes ran without load, so the workload was not tested"),
            Self::NoFault { first_reason } => write!(f, "no fault took place: {first_reason}"),
            Self::IneffectiveFaults(faults) => {
                let sentences: Vec<String> = faults.iter().copied().map(ineffective).collect();
                f.write_str(&sentences.join("; "))
            }
            Self::OutOfMemory { node, at } => write!(
                f,
                "{} at {:.3} s: the machine is too small for this run",
                Excuse::OutOfMemory(*node),
                at.as_secs_f64()
            ),
            Self::Excused { anomaly, excuse } => write!(f, "{}; but {excuse}", anomaly.sentence),
            Self::UnreadableReplica { error } => write!(f, "the local state of a replica could not be read at the end ({error})"),
            Self::RejectedCertificate(doubt) => write!(
                f,
                "the checker found an order that does not explain the history: {doubt}; this is a bug in the checker, please report it"
            ),
        }
    }
}

impl fmt::Display for Excuse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::OutOfMemory(node) => write!(f, "{node} was killed by the kernel for lack of memory"),
            Self::CpuContention(CpuContention { remaining, node, waited, from, to }) => write!(
                f,
                "the machine was too busy: without the time in which processes waited for a CPU, {:.2} s remain; for example, {node} waited {:.2} s between {:.2} s and {:.2} s",
                remaining.as_secs_f64(),
                waited.as_secs_f64(),
                from.as_secs_f64(),
                to.as_secs_f64()
            ),
        }
    }
}

fn ineffective(FaultRecord { id, fault, seen_instead, .. }: &FaultRecord) -> String {
    let seen = seen_instead.as_deref().unwrap_or("it had no visible effect");
    format!("fault {id} ({fault}) did not take effect: {seen}")
}
