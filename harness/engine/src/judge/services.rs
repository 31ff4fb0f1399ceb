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

/// The servers to which nothing was sent. Their faults have tested little.
pub(super) fn gap(Facts { test, observations, .. }: Facts<'_>) -> Option<Gap> {
    let traffic = observations.traffic.as_ref()?;
    let roster = &test.system.roster;
    let servers = roster.replicas.iter().chain(&roster.services);
    let idle = servers.filter(|node| traffic.0.get(node).is_some_and(|senders| senders.is_empty()));
    let idle = Vec::from_iter(idle.map(ToString::to_string));
    (!idle.is_empty()).then(|| Gap::minor(format!("a request to {}", idle.join(" or "))))
}
