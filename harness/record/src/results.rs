//! `results.json`: the verdict and measurements of a run, in a format that scripts rely on.

mod counts;
pub mod cycle;
mod decision;
mod detail;
mod exit;
mod gap;
mod involved_nodes;
pub mod latency;
mod migrate;
pub(crate) mod naming;
pub mod net;
mod property;
mod repetition;
pub mod stable_latency;
mod unjudged;

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;
use std::{fmt, io};

use histories::checker::certificate::Certificate;
use histories::journal::Index;
use histories::kafka::Finding;
use histories::{Anomaly, AnomalyKind, Verdict};
use replication::NodeId;
use serde::{Deserialize, Serialize};

use self::migrate::OlderFields;
use crate::Story;
use crate::counted;
use crate::crash_test::CrashTest;
use crate::fault::FaultRecord;
use crate::results::cycle::Cycle;
use crate::results::latency::Latency;
use crate::results::net::Net;
use crate::results::stable_latency::StableLatencies;
use crate::store::files;

pub use counts::{DeliveryCounts, OkCount, OpCounts, OutcomeCounts, Refused};
pub use decision::{Cause, Undecided, VerdictKind};
pub use detail::AnomalyDetail;
pub use exit::{ExcusedExit, NodeExit};
pub use gap::Gap;
pub use involved_nodes::InvolvedNodes;
pub use property::{Property, PropertyKind, PropertyStatus, Unobserved};
pub use repetition::Repetition;

/// Version of the format.
pub const FORMAT: u32 = 1;

/// The name of the oracles among the checkers.
pub const ORACLES: &str = "oracles";

/// The name of the checker that judges the rules of a custom workload.
pub const RULES: &str = "rules";

/// The verdict and measurements of a run. Fields that an earlier version did not write are empty.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Results {
    /// [`FORMAT`].
    pub format: u32,
    pub system: String,
    pub workload: String,
    pub nemesis: Vec<String>,
    pub world: String,
    pub seed: u64,
    /// The flaw that was injected.
    pub flaw: Option<String>,
    /// How the system answered reads, if that was chosen.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reads: Option<String>,
    /// The commit of the program that ran it.
    pub commit: String,
    /// The version of the system, if its manifest says how to find it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// The commit of the system, if it is not part of the program.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub system_commit: Option<String>,
    pub verdict: VerdictKind,
    /// Why the run is not valid.
    pub cause: Option<Cause>,
    /// The cause in one sentence.
    pub reason: Option<String>,
    /// What the workload needs to test its promise, and the run did not reach.
    pub not_exercised: Vec<Gap>,
    /// The invariants of the system's manifest and the assertions of its program.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub properties: Vec<Property>,
    pub ops: OpCounts,
    /// Operations that the system refused, but not because of their condition, and the most frequent reason.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refused: Option<Refused>,
    /// Operations that clients called each second and that were not refused, as long as the load continued.
    pub called_per_s: f64,
    /// What queues delivered twice or out of order, whether they may or not.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deliveries: Option<DeliveryCounts>,
    /// Outcomes by function.
    pub by_f: BTreeMap<String, OutcomeCounts>,
    /// Operations that succeeded while at least one fault was active, by function.
    pub under_fault: BTreeMap<String, OkCount>,
    /// Latency and throughput by function.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub latency: BTreeMap<String, Latency>,
    /// The number of messages of a program written for Maelstrom.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub net: Option<Net>,
    /// How long such a program took to spread the elements of a set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stable_latencies: Option<StableLatencies>,
    /// The faults as they happened.
    pub faults: Vec<FaultRecord>,
    /// The processes of nodes that exited on their own.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub exits: Vec<NodeExit>,
    /// The exits that do not count, because they had a reason.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub excused_exits: Vec<ExcusedExit>,
    /// Time from the end of each fault to the first success of an operation that was sent after it, in the order of `faults`.
    pub recovery_ns: Vec<Option<u64>>,
    /// The longest time without a success while operations were open.
    pub longest_unavailable_ns: u64,
    /// What was not answered for that long, if others were: `writes`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub longest_unavailable_of: Option<String>,
    /// The longest time without an answer for a single client or key, if it is notably longer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub longest_alone: Option<PartialOutage>,
    /// The longest downtime while a quorum was connected. `None` where the system names no quorum.
    pub longest_silence_in_touch_ns: Option<u64>,
    /// Number of log positions that each node had applied at the end, if the workload waits for the nodes to catch up.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub applied: BTreeMap<NodeId, u64>,
    /// What each checker found.
    pub checkers: Vec<CheckerResult>,
    /// Proof that the history is linearizable; stored in a separate file.
    #[serde(skip)]
    pub certificates: Vec<Certificate>,
    /// The evidence. What clients saw comes first.
    pub anomalies: Vec<Anomaly>,
    /// The alarms, assertions, invariants and rules among the anomalies.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub details: Vec<AnomalyDetail>,
    /// Why an invalid run would be unknown without its anomalies.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub otherwise_unknown: Option<Undecided>,
    /// The nodes that took part in the anomalies that event logs show. `None` if the logs show none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub involved_nodes: Option<Vec<InvolvedNodes>>,
    /// The cycles of transactions that prove them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub cycles: Vec<Cycle>,
    /// What went wrong, the cause first. `None` for a valid run, or if no story was requested.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub story: Option<Story>,
    /// What the clock of the nodes' event logs showed when the load began. `None` if it never did.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub began_ns: Option<u64>,
    /// When the run stopped because it had shown an anomaly, since the start of the load.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stopped_early_ns: Option<u64>,
    /// How a simulated run of an external system compares with another run of its case, if one was made.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub repetition: Option<Repetition>,
    /// What `tribunal crash` has found. Such a run has no cluster, so the fields about operations and faults are empty.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub crash_test: Option<CrashTest>,
    /// What else people should know.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// Why the system's own claims allow it to stop answering.
    pub excuse: Option<String>,
    /// Lengths of the parts of the run.
    pub durations_ms: Durations,
}

/// The downtime of a single client or key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartialOutage {
    /// `client 3`, `key k7` or `operation transfer`.
    pub of: String,
    pub ns: u64,
}

/// What a checker found.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct CheckerResult {
    pub name: String,
    /// The workload that it has judged, if the run is of a mix.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub workload: Option<String>,
    pub verdict: VerdictKind,
    /// How long it took, in milliseconds.
    pub ms: f64,
    /// Number of keys it checked; for the oracles, number of events.
    pub checked_keys: u64,
    /// Whether it left a certificate that was verified.
    pub certificate: bool,
    /// The anomalies that it knows by a more specific name than their [`AnomalyKind`].
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub named_anomalies: Vec<NamedAnomaly>,
}

/// The cases of one anomaly of Kafka-style logs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NamedAnomaly {
    /// Jepsen's name, such as `poll-skip`.
    pub name: String,
    /// The kind under which its cases are listed in [`Results::anomalies`].
    pub kind: AnomalyKind,
    /// The number of cases.
    pub count: u64,
    /// The operations that prove the first case.
    pub ops: Vec<Index>,
}

impl NamedAnomaly {
    /// `2 duplicate, 7 lost-write`. `None` if there are none.
    pub fn list(anomalies: &[Self]) -> Option<String> {
        let counts: Vec<String> = anomalies.iter().map(|it| format!("{} {}", it.count, it.name)).collect();
        (!counts.is_empty()).then(|| counts.join(", "))
    }
}

impl From<Finding> for NamedAnomaly {
    fn from(Finding { phenomenon, count, cases, .. }: Finding) -> Self {
        let ops = cases.into_iter().next().map(|first| first.ops).unwrap_or_default();
        Self { name: phenomenon.name().to_owned(), kind: phenomenon.kind(), count, ops }
    }
}

/// Lengths of the parts of a run, in milliseconds.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Durations {
    /// From the start of the program until the cluster serves.
    pub setup: f64,
    /// Operations and faults.
    pub load: f64,
    /// From the end of the load to the last read.
    pub recover: f64,
    /// Judging.
    pub check: f64,
    /// From the last read until no process of the cluster is left.
    pub teardown: f64,
}

impl Results {
    /// The faults of the schedule that were injected; the others were skipped. The kill at the end of every run is not among them.
    pub fn injected(&self) -> impl Iterator<Item = &FaultRecord> {
        self.applied_faults().filter(|fault| !fault.is_final())
    }

    /// The injected faults, and the kill at the end.
    pub fn applied_faults(&self) -> impl Iterator<Item = &FaultRecord> {
        self.faults.iter().filter(|fault| fault.skipped.is_none())
    }

    /// The gaps that are worth showing. What an invalid run did not reach is beside the point.
    pub fn gaps(&self) -> &[Gap] {
        if self.verdict == VerdictKind::Invalid { &[] } else { &self.not_exercised }
    }

    /// Length of the run, without setup and judging.
    pub fn duration(&self) -> Duration {
        Duration::from_secs_f64((self.durations_ms.load + self.durations_ms.recover) / 1_000.0)
    }

    /// The verdict with its evidence or its reason.
    pub fn to_verdict(&self) -> Verdict {
        match self.verdict {
            VerdictKind::Valid => Verdict::Valid,
            VerdictKind::Unknown => Verdict::Unknown(self.reason.clone().unwrap_or_default()),
            VerdictKind::Invalid => Verdict::Invalid(self.anomalies.clone()),
        }
    }

    /// The exit code of the run.
    pub fn exit_code(&self) -> u8 {
        self.verdict.exit_code_with(self.cause)
    }

    /// The same results without anomalies, for a run whose failure does not count.
    pub fn without_anomalies(self) -> Self {
        Self { anomalies: Vec::new(), details: Vec::new(), otherwise_unknown: None, story: None, ..self }
    }

    /// Reads the results in the file at `path`.
    pub fn read(path: &Path) -> io::Result<Self> {
        Self::parse(&fs_err::read(path)?).map_err(|error| files::malformed(path, &error))
    }

    /// Reads the text of `results.json`.
    pub fn parse(text: &[u8]) -> io::Result<Self> {
        let older: OlderFields = serde_json::from_slice(text)?;
        if let Some(format) = older.format.filter(|format| FORMAT < *format) {
            return Err(io::Error::other(format!(
                "a newer tribunal wrote it, in format {format}; this one reads format {FORMAT}"
            )));
        }
        let mut results: Self = serde_json::from_slice(text)?;
        older.move_to(&mut results);
        results.complete_from_sentences();
        Ok(results)
    }

    pub fn write(&self, path: &Path) -> io::Result<()> {
        files::write(path, self.json()?)
    }

    /// The text of `results.json`.
    pub fn json(&self) -> io::Result<String> {
        files::json(self)
    }
}

impl CheckerResult {
    /// The name under which a run lists `checker`. In a mix, it begins with the name of the `workload`: `lock/linearizable`.
    pub fn name_of(checker: &str, workload: Option<&str>) -> String {
        workload.map_or_else(|| checker.to_owned(), |workload| format!("{workload}/{checker}"))
    }
}

impl fmt::Display for CheckerResult {
    /// `linearizable: valid, 79 keys in 2.6 ms, certificate verified`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let unit = if self.name == ORACLES {
            "event"
        } else if self.name == Self::name_of(RULES, self.workload.as_deref()) {
            "rule"
        } else {
            "key"
        };
        write!(f, "{}: {}, {}", self.name, self.verdict, counted(self.checked_keys, unit))?;
        // Simulated runs are judged without a clock.
        if 0.0 < self.ms {
            write!(f, " in {:.1} ms", self.ms)?;
        }
        if let Some(list) = NamedAnomaly::list(&self.named_anomalies) {
            write!(f, "; found {list}")?;
        }
        f.write_str(if self.certificate { ", certificate verified" } else { "" })
    }
}

#[cfg(test)]
impl Results {
    /// An invalid run of `vr` with anomalies of these kinds.
    pub(crate) fn showing(kinds: &[AnomalyKind]) -> Self {
        let anomaly =
            |&kind| Anomaly { kind, key: None, ops: Vec::new(), sentence: String::new(), at_ns: None };
        let anomalies = kinds.iter().map(anomaly).collect();
        Self { system: "vr".to_owned(), cause: Some(Cause::Violation), anomalies, ..Self::default() }
    }
}
