//! The table `[maelstrom]` of a manifest.

use std::time::Duration;

use rand::{Rng, RngExt};
use replication::NodeId;
use serde::Deserialize;

use super::topology::Topology;
use crate::manifest::Time;

/// The network that programs find, without any fault.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, rename_all = "kebab-case", deny_unknown_fields)]
pub struct Settings {
    pub topology: Topology,
    /// Mean time that a message between two nodes takes, or between a node and a service.
    pub latency: Option<Time>,
    pub latency_dist: Distribution,
    /// The names of the nodes. By default `n0`, `n1` and so on.
    pub names: Vec<NodeId>,
    /// Whether a run prints what the nodes write to standard error.
    pub log_stderr: bool,
    /// Whether a run prints each message that a node sends.
    pub log_net_send: bool,
    /// Whether a run prints each message that a node receives.
    pub log_net_recv: bool,
}

/// The distribution of message latencies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Distribution {
    /// Always the mean.
    #[default]
    Constant,
    /// From zero to twice the mean.
    Uniform,
    Exponential,
}

impl Settings {
    /// The names in a cluster of this many `nodes`, in ascending order. Maelstrom counts from `n0`, and programs rely on that.
    pub(crate) fn names_of(&self, nodes: usize) -> Vec<NodeId> {
        let mut names = match self.names.get(..nodes) {
            Some(names) => names.to_vec(),
            None => (0..nodes).map(NodeId::replica).collect(),
        };
        names.sort();
        names
    }

    /// Draws the latency of one message.
    pub(super) fn draw_latency(&self, rng: &mut impl Rng) -> Duration {
        let factor = match self.latency_dist {
            Distribution::Constant => 1.0,
            Distribution::Uniform => rng.random_range(0.0..2.0),
            Distribution::Exponential => -rng.random_range(f64::EPSILON..1.0).ln(),
        };
        self.latency.map_or(Duration::ZERO, |Time(mean)| mean.mul_f64(factor))
    }
}
