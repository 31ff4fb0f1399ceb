//! The oracle of primary/backup.
//!
//! | | rule | anomaly |
//! |---|---|---|
//! | I1 | Only one incarnation of one server acts as primary of a view. | `two-primaries` |
//! | I2 | View numbers only rise, at the view service and at each server, also after restarts. | `view-regressed` |
//! | I7 | The backup executes an operation before the primary does. An answered request had been executed. | `not-replicated` |
//! | I8 | A write takes effect once. | `applied-twice` |
//! | I9 | Only the primary or the backup of a view can become primary of the next one. | `broken-succession` |
//! | I9 | The backup can take over only after the primary has acknowledged the view. | `broken-succession` |
//! | I9 | The primary acknowledges a view after its backup has received the whole state. | `broken-succession` |
//! | I9, I17 | A new primary has the state of the view before. Only the first one starts empty. | `broken-succession` |
//! | I10 | Primary and backup have equal states after each operation. | `divergent-state` |
//! | I16 | Without a fault, views do not change again and again. | `view-churn` |
//! | I18 | The number of pings to the view service is limited. | `chatter` |
//! | I19 | All answers to a write are equal. | `answers-differ` |

mod execution;
mod succession;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use contract::log_checker::RunFacts;
use contract::oracle::{Findings, Oracle};
use histories::{Anomaly, AnomalyKind};
use record::results::InvolvedNodes;
use replication::group::CommandId;
use replication::service::Digest;
use replication::{ClientId, EventLine, NodeId};
use systems::pb::{Config, Event, Node, Response, Role, ViewNumber};

use self::execution::{Operation, Position};
use self::succession::Succession;
use super::anomaly;
use super::instance::Instance;
use super::leaders::Leaders;
use super::requests::Requests;

/// Pings per server in each ping interval: the regular one, and one that cannot wait.
const PINGS_PER_INTERVAL_MAX: u64 = 2;

/// Further pings for each view: primary and backup report that they have entered it.
const PINGS_PER_VIEW_MAX: u64 = 4;

/// Further pings of a server after its restart or that of the view service, until each knows the other's incarnation.
const PINGS_PER_RESTART_MAX: u64 = 8;

/// Further pings, for the start of the cluster.
const PINGS_AT_START_MAX: u64 = 100;

/// Judges one cluster.
#[derive(Debug, Clone)]
pub struct PbOracle {
    service: NodeId,
    servers: u64,
    ping_interval: Duration,
    findings: Findings,
    succession: Succession,
    primaries: Leaders<ViewNumber>,
    /// The backup of each view, and the state with which it started.
    backups: BTreeMap<ViewNumber, (Instance, Digest)>,
    /// The first execution of each operation.
    operations: BTreeMap<Position, Operation>,
    states: BTreeMap<Instance, Digest>,
    requests: Requests<Position>,
    /// The incarnations of the servers and of the view service.
    instances: BTreeSet<Instance>,
}

impl PbOracle {
    /// An oracle for the cluster of `config`.
    pub fn new(config: &Config) -> Self {
        Self {
            service: config.service,
            servers: config.servers.len() as u64,
            ping_interval: config.ping_interval,
            findings: Findings::default(),
            succession: Succession::new(),
            primaries: Leaders::new("primary of view"),
            backups: BTreeMap::new(),
            operations: BTreeMap::new(),
            states: BTreeMap::new(),
            requests: Requests::new("operation"),
            instances: BTreeSet::new(),
        }
    }

    /// Whether the view service received too many pings.
    fn chatter(&self, run_facts: &RunFacts<'_>) -> Option<Anomaly> {
        let traffic = run_facts.traffic.as_ref()?;
        let pings = traffic.sent.get("Ping").copied().unwrap_or(0);
        let intervals = (traffic.within.as_nanos() / self.ping_interval.as_nanos().max(1)) as u64 + 1;
        let starts = self.instances.len() as u64;
        let service_starts =
            self.instances.iter().filter(|instance| instance.node == self.service).count() as u64;
        // Every server reacts to a restart of the view service.
        let restarts = (starts - service_starts).saturating_sub(self.servers) + service_starts * self.servers;
        let max = self.servers * intervals * PINGS_PER_INTERVAL_MAX
            + self.succession.view_changes.count() * PINGS_PER_VIEW_MAX
            + restarts * PINGS_PER_RESTART_MAX
            + PINGS_AT_START_MAX;
        (max < pings).then(|| {
            let sentence =
                format!("the servers sent {pings} pings to the view service; at most {max} are normal");
            anomaly(AnomalyKind::Chatter, sentence)
        })
    }
}

impl Oracle<Node> for PbOracle {
    fn note(&mut self, line: &EventLine<Event>) {
        self.findings.advance_to(line.t);
        self.instances.insert(Instance::of(line));
        let findings = &mut self.findings;
        let instance = Instance::of(line);
        match &line.event {
            Event::ViewAnnounced { view } => self.succession.announce(view, findings),
            Event::ViewRecovered { view, acknowledgement } => {
                self.succession.recover(view, *acknowledgement, findings);
            }
            Event::ViewAcknowledged { view } => self.succession.acknowledge(*view, findings),
            Event::ViewInstalled { view, .. } => self.succession.enter(instance, view, findings),
            Event::Synchronised { view, digest, .. } => {
                self.succession.synchronised.insert((*view, instance));
                self.backups.insert(*view, (instance, *digest));
                self.states.insert(instance, *digest);
            }
            Event::Ready { view, digest } => self.take_over(*view, instance, *digest),
            Event::Executed { view, sequence, role, client, request, outcome, digest } => {
                let position = Position { view: *view, sequence: *sequence };
                let request = CommandId { client: *client, number: *request };
                let operation = self.execute(instance, position, request, *digest);
                match role {
                    Role::Backup => operation.backup = Some(instance),
                    Role::Primary | Role::Idle => {
                        self.execute_as_primary(instance, position, request);
                        self.requests.execute(line, position, request, *outcome);
                    }
                }
            }
            Event::Started { .. }
            | Event::StoodStill { .. }
            | Event::Unfit { .. }
            | Event::Ignored { .. }
            | Event::Halted { .. } => {}
        }
    }

    fn answer(&mut self, t: u64, from: NodeId, client: ClientId, response: &Response) {
        self.findings.advance_to(t);
        if from != self.service
            && let Response::Done { request, answer } = response
        {
            let request = CommandId { client, number: *request };
            self.requests.answer(from, request, answer, &mut self.findings);
        }
    }

    fn involved_nodes(&self, run_facts: &RunFacts<'_>) -> Vec<InvolvedNodes> {
        self.findings.involved_nodes(run_facts)
    }

    fn conclude(&self, run_facts: &RunFacts<'_>) -> Vec<Anomaly> {
        let mut anomalies = self.findings.anomalies(run_facts);
        anomalies.extend(self.requests.conclude(run_facts));
        anomalies.extend(self.succession.view_changes.conclude(run_facts));
        anomalies.extend(self.chatter(run_facts));
        anomalies
    }
}
