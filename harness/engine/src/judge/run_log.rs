//! `run-log.json`: what the verdict of a run depends on besides its settings and its history. With it, a run is judged again without its
//! system.

mod migrate;

use std::time::Duration;
use std::{fmt, io};

use contract::ReplicaStates;
use contract::log_checker::LogReport;
use contract::observations::Observations;
use histories::History;
use histories::journal::Header;
use nemesis_policy::Roster;
use record::results::Property;
use record::text::duration::{nanoseconds, optional_nanoseconds};
use serde::{Deserialize, Serialize};

use crate::SystemName;
use crate::config::test::WorldKind;
use crate::config::test::{NODES_MAX, Test};
use crate::judge::{Budget, quiet};
use crate::runner::artifacts::NodeArtifacts;
use crate::workload::custom::CustomWorkload;

/// Version of the format.
const FORMAT: u32 = 1;

/// No fault begins or ends later, in nanoseconds: 70 years. So sums of a few times do not overflow.
const TIME_NS_MAX: u64 = u64::MAX / 8;

/// What the harness has observed of a run, apart from the operations.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct RunLog {
    format: u32,
    seed: u64,
    /// Number of operations in the history of the run.
    operations: usize,
    pub system: SystemFacts,
    #[serde(rename = "observed")]
    pub observations: Observations,
    /// What the oracles found in the event logs of the nodes. `None` if the system has none.
    pub oracles: Option<LogReport>,
    /// How long that took; 0 in a simulation.
    pub oracles_ms: f64,
    /// What the oracles could not read, although it may show a violation.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) unread_evidence: Vec<String>,
    /// What the oracles found out about each invariant and assertion.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) properties: Vec<Property>,
}

/// What the judge needs to know of the system.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SystemFacts {
    pub name: String,
    pub roster: Roster,
    /// It claims to answer while this many replicas are connected. `None` if it names no such number.
    pub quorum: Option<usize>,
    /// How long it may then leave all clients without an answer.
    #[serde(with = "nanoseconds")]
    pub answers_within: Duration,
    /// The share of all operations that it claims to serve under any fault.
    pub availability: Option<f64>,
    /// Whether a user's manifest describes it. Its client is then a program of that user, too.
    pub has_manifest: bool,
    /// See [`System::may_never_communicate`](contract::System::may_never_communicate).
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) may_never_communicate: bool,
    /// See [`System::detector`](contract::System::detector). Earlier versions did not write it.
    #[serde(default, with = "nanoseconds")]
    pub(crate) detector: Duration,
    /// See [`System::client_timeout`](contract::System::client_timeout).
    #[serde(default, with = "optional_nanoseconds", skip_serializing_if = "Option::is_none")]
    pub(crate) client_timeout: Option<Duration>,
}

impl Test<SystemFacts> {
    /// Whether its nodes were processes, real or simulated.
    pub(crate) fn had_processes(&self) -> bool {
        self.world == WorldKind::Real || self.system.has_manifest
    }
}

impl RunLog {
    /// The log of a run of `test` that has just ended. This runs the oracles.
    pub fn of(
        test: &Test,
        history: &History,
        mut observations: Observations,
        artifacts: &impl NodeArtifacts,
    ) -> Self {
        let never_interrupted = false.into();
        let stopwatch = Budget::of(test.world, &never_interrupted);
        let oracles = artifacts.check_logs(history, quiet(&observations));
        observations.final_phase.copies =
            observations.final_phase.copies.as_ref().map(ReplicaStates::only_differing);
        Self {
            format: FORMAT,
            seed: test.seed,
            operations: history.operations().len(),
            system: SystemFacts::of(test),
            observations,
            oracles,
            oracles_ms: stopwatch.ms(),
            unread_evidence: artifacts.unread_evidence(),
            properties: artifacts.properties(),
        }
    }

    /// Reads the `text` of the file, and the test in the `header` of its journal, which names the workload `custom`.
    pub fn read(
        text: &str,
        header: &Header,
        custom: Option<CustomWorkload>,
    ) -> io::Result<(Self, Test<SystemName>)> {
        migrate::run(Self::parse(text)?, text, Test::of_header(header, custom)?)
    }

    fn parse(text: &str) -> io::Result<Self> {
        let log: Self = serde_json::from_slice(text.as_bytes())?;
        if log.format != FORMAT {
            return Err(io::Error::other(format!(
                "it has format {}, and this version reads format {FORMAT}",
                log.format
            )));
        }
        if NODES_MAX < log.system.roster.replicas.len() as u64 {
            return Err(io::Error::other(format!("it has more than {NODES_MAX} replicas")));
        }
        match log.observations.faults.iter().find(|fault| TIME_NS_MAX < fault.begin_ns.max(fault.end_ns)) {
            Some(fault) => Err(io::Error::other(format!("fault {} has an impossible time", fault.id))),
            None => Ok(log),
        }
    }

    /// Whether it is the log of the run with `seed` that recorded `history`.
    pub fn belongs_to(&self, seed: u64, history: &History) -> bool {
        self.seed == seed && self.operations == history.operations().len()
    }
}

impl SystemFacts {
    pub(crate) fn of(test: &Test) -> Self {
        Self {
            name: test.system.name().to_owned(),
            roster: test.roster(),
            quorum: test.system.claims().enough(test.nodes.size()),
            answers_within: test.answers_within(),
            availability: test.system.availability(),
            has_manifest: test.system.manifest().is_some(),
            may_never_communicate: test.system.may_never_communicate(),
            detector: test.system.detector(),
            client_timeout: test.system.client_timeout(),
        }
    }
}

impl fmt::Display for SystemFacts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}
