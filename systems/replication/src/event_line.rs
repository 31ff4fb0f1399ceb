//! The format of event logs, which real and simulated nodes share.

use serde::{Deserialize, Serialize};

use crate::node_id::NodeId;
use crate::replica::Incarnation;

/// One line of an event log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventLine<E> {
    /// Time of the machine's monotonic clock (`CLOCK_MONOTONIC`) in nanoseconds. All nodes on one machine share this clock.
    pub t: u64,
    /// Time of the node's wall clock, in nanoseconds since the epoch.
    pub wall: u64,
    pub node: NodeId,
    pub incarnation: Incarnation,
    pub event: E,
}
