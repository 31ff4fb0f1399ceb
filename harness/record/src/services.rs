//! `services.json`: what each service of a system was in a run, and what reached it.

use std::collections::BTreeMap;
use std::{fmt, io};

use replication::NodeId;
use serde::{Deserialize, Serialize};

use crate::counted;
use crate::fault::FaultRecord;
use crate::store::{RunDirectory, files};

/// The most senders that a sentence names.
const SENDERS_MAX: usize = 3;

/// A service of a manifest, and its nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceNodes {
    pub name: String,
    pub role: String,
    pub part: Part,
    pub nodes: Vec<NodeId>,
}

/// What a service is to a test.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Part {
    /// It has the main role.
    UnderTest,
    /// It has another role, and gets faults too.
    Server,
    WithoutFaults,
    Job,
    /// Its command is a test command.
    Workload,
}

/// The number of packets with data that were sent to each node, by their sender.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Traffic(pub BTreeMap<NodeId, BTreeMap<NodeId, u64>>);

/// A service in one run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceSummary {
    #[serde(flatten)]
    pub service: ServiceNodes,
    /// The number of faults that were aimed at its nodes. `None` if there was no nemesis.
    pub faults: Option<u64>,
    /// The number of packets with data, by the name of the service that sent them.
    pub received: BTreeMap<String, u64>,
}

impl Traffic {
    /// Asks `count` for the packets from each of `hosts` to each other one.
    pub fn among(hosts: &[NodeId], count: impl Fn(NodeId, NodeId) -> u64) -> Self {
        let senders = |to: NodeId| {
            hosts.iter().filter(|from| **from != to).map(|from| (*from, count(*from, to))).collect()
        };
        Self(hosts.iter().map(|to| (*to, senders(*to))).collect())
    }

    /// Whether any of these `nodes` has sent data to another one.
    pub fn connects_any(&self, nodes: &[NodeId]) -> bool {
        let mut senders = nodes.iter().filter_map(|to| self.0.get(to)).flatten();
        senders.any(|(from, count)| *count > 0 && nodes.contains(from))
    }

    /// What was sent after `earlier`.
    pub fn since(mut self, earlier: &Self) -> Self {
        for (to, senders) in &mut self.0 {
            for (from, count) in senders.iter_mut() {
                *count = count.saturating_sub(
                    earlier.0.get(to).and_then(|senders| senders.get(from)).map_or(0, |it| *it),
                );
            }
            senders.retain(|_, count| 0 < *count);
        }
        self
    }
}

impl ServiceSummary {
    /// Those of a run. There are none unless its system has several services.
    pub fn read_all(run: &RunDirectory) -> Vec<Self> {
        files::read_json(&run.services()).unwrap_or_default()
    }

    pub fn write_all(services: &[Self], run: &RunDirectory) -> io::Result<()> {
        files::write(&run.services(), files::json(&services)?)
    }

    /// One for each of `services`. `faults` is `None` if there was no nemesis.
    pub fn of_all(services: &[ServiceNodes], traffic: &Traffic, faults: Option<&[FaultRecord]>) -> Vec<Self> {
        let name_of = |node: &NodeId| {
            let service = services.iter().find(|service| service.nodes.contains(node));
            service.map_or_else(|| node.to_string(), |service| service.name.clone())
        };
        let summary = |service: &ServiceNodes| {
            let mut received: BTreeMap<String, u64> = BTreeMap::new();
            let senders = service.nodes.iter().filter_map(|node| traffic.0.get(node)).flatten();
            for (from, count) in senders.filter(|(_, count)| 0 < **count) {
                *received.entry(name_of(from)).or_default() += count;
            }
            let hits = |fault: &&FaultRecord| {
                fault.skipped.is_none() && service.nodes.iter().any(|node| fault.nodes.contains(node))
            };
            let faults = faults.map(|faults| faults.iter().filter(hits).count() as u64);
            Self { service: service.clone(), faults, received }
        };
        services.iter().map(summary).collect()
    }
}

impl fmt::Display for ServiceSummary {
    /// `web: under test, 7 faults; received 310 packets from tests, 620 from db`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ServiceNodes { name, role, part, .. } = &self.service;
        f.write_str(name)?;
        if role != name {
            write!(f, " (role {role})")?;
        }
        let faults =
            self.faults.map_or_else(|| "gets faults".to_owned(), |count| counted(count, "fault").to_string());
        match part {
            Part::UnderTest => write!(f, ": under test, {faults}")?,
            Part::Server => write!(f, ": server, {faults}")?,
            Part::WithoutFaults => f.write_str(": gets no faults")?,
            Part::Job => return f.write_str(": job, gets no faults"),
            Part::Workload => return f.write_str(": the workload, gets no faults"),
        }
        let mut senders = Vec::from_iter(&self.received);
        senders.sort_by_key(|(_, count)| std::cmp::Reverse(**count));
        let Some(((first, count), others)) = senders.split_first() else {
            return f.write_str("; received nothing");
        };
        write!(f, "; received {} from {first}", counted(**count, "packet"))?;
        others
            .iter()
            .take(SENDERS_MAX - 1)
            .try_for_each(|(name, count)| write!(f, ", {count} from {name}"))?;
        if SENDERS_MAX < senders.len() { f.write_str(", and more") } else { Ok(()) }
    }
}
