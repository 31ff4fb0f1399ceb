//! What each service of a system got in a run.

use contract::observations::Observations;
use record::results::Gap;
use record::services::{ServiceNodes, ServiceSummary};

use super::Facts;
use crate::Test;

impl Test {
    /// Empty unless its system has several.
    pub fn services(&self) -> Vec<ServiceNodes> {
        self.system.as_processes().map(|system| system.services(&self.roster())).unwrap_or_default()
    }

    /// Empty unless its system has several services.
    pub fn service_summaries(&self, observations: &Observations) -> Vec<ServiceSummary> {
        let Some(traffic) = &observations.traffic else { return Vec::new() };
        ServiceSummary::of_all(&self.services(), traffic, Some(&observations.faults))
    }
}

/// The servers to which nothing was sent. If no test command could have noticed a fault, the gap is essential.
pub(super) fn gap(Facts { test, observations, .. }: Facts<'_>) -> Option<Gap> {
    let traffic = observations.traffic.as_ref()?;
    let roster = &test.system.roster;
    let servers = Vec::from_iter(roster.replicas.iter().chain(&roster.services));
    let idle = servers.iter().filter(|node| traffic.0.get(node).is_some_and(|senders| senders.is_empty()));
    let idle = Vec::from_iter(idle.map(ToString::to_string));
    if idle.is_empty() {
        return None;
    }
    let situation = format!("a request to {}", idle.join(" or "));
    // A command on a server reaches it without a packet.
    let runs = observations.commands.as_ref().map_or(&[][..], |log| &log.runs);
    let ran_only_elsewhere = !runs.is_empty() && runs.iter().all(|run| !servers.contains(&&run.node));
    let has_faults = observations.faults.iter().any(|fault| fault.skipped.is_none());
    Some(if idle.len() == servers.len() && ran_only_elsewhere && has_faults && !test.has_clients() {
        Gap::essential(situation).because("the test commands contacted no server that gets faults")
    } else {
        Gap::minor(situation)
    })
}
