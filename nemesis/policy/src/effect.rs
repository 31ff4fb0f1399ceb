//! What a partition or a clock does to the nodes that were chosen. Reports make their own sentences of it.

use std::fmt;

use replication::NodeId;
use serde::{Deserialize, Serialize};

use crate::clock::Shift;
use crate::target::list;

/// Why a fault hit its nodes, and what it did to them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Impact {
    /// For people: `n1 was primary of view 3`.
    pub why: String,
    pub effect: Effect,
}

/// What happens to the chosen nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Effect {
    /// They and these nodes do not hear each other.
    CutOff(Vec<NodeId>),
    /// Each of several nodes is cut off from all others.
    Isolated,
    /// The group has two sides.
    Split {
        chosen: Vec<NodeId>,
        others: Vec<NodeId>,
    },
    /// They do not hear these nodes.
    Deaf(Vec<NodeId>),
    /// These nodes do not hear them.
    Unheard(Vec<NodeId>),
    /// Each node hears the majority around it in this ring.
    Ring(Vec<NodeId>),
    /// Only `node` hears both sides.
    Bridge {
        node: NodeId,
        left: Vec<NodeId>,
        right: Vec<NodeId>,
    },
    /// One direction of one link is cut.
    Link {
        from: NodeId,
        to: NodeId,
    },
    Clock(Shift),
}

impl fmt::Display for Impact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.why, self.effect)
    }
}

impl fmt::Display for Effect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::CutOff(others) => write!(f, "cut off from {}", list(others)),
            Self::Isolated => f.write_str("cut off from every other node, each alone"),
            Self::Split { chosen, others } => write!(f, "{} | {}", list(chosen), list(others)),
            Self::Deaf(others) => write!(f, "receives nothing from {}", list(others)),
            Self::Unheard(others) => write!(f, "cannot send to {}", list(others)),
            Self::Ring(circle) => {
                write!(f, "each node reaches only the majority around it in the ring {}", list(circle))
            }
            Self::Bridge { node, left, right } => {
                write!(f, "{} cut off from {}; only {node} reaches both sides", list(left), list(right))
            }
            Self::Link { from, to } => write!(f, "messages from {from} to {to} are lost"),
            Self::Clock(shift) => shift.fmt(f),
        }
    }
}
