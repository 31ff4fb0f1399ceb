//! Which nodes of a tried system serve its clients, and how the others refuse them.

use std::collections::BTreeMap;

use contract::client::{NOT_OFFERED, is_node_failure};
use foreign::client::reason;
use histories::history::PRECONDITION_FAILED;
use histories::{Function, Outcome, Process, plain};
use replication::NodeId;

use super::row;

/// The last answer of each node to one operation.
#[derive(Debug, Default)]
pub(super) struct Servers(BTreeMap<NodeId, Answer>);

#[derive(Debug)]
pub(super) enum Answer {
    /// With the process that was served.
    Served(Process),
    NotOffered,
    /// The operation has certainly failed, as it does at a follower.
    Refused(String),
    /// The node does not serve yet, or the outcome is unknown.
    Missing(String),
}

impl Answer {
    pub(super) fn of(f: Function, process: Process, outcome: Outcome) -> Self {
        let is_read = matches!(f, Function::Read | Function::Get | Function::Dequeue);
        match outcome {
            Outcome::Ok(_) => Self::Served(process),
            Outcome::Fail { error, .. } if error == PRECONDITION_FAILED => Self::Served(process),
            Outcome::Fail { error, .. } if error == NOT_OFFERED => Self::NotOffered,
            Outcome::Fail { error, .. } if !is_read && !is_node_failure(&error) => Self::Refused(error),
            Outcome::Fail { error, .. } | Outcome::Info { error } => Self::Missing(error),
        }
    }

    fn error(&self) -> Option<&str> {
        match self {
            Self::Served(_) | Self::NotOffered => None,
            Self::Refused(error) | Self::Missing(error) => Some(reason(error)),
        }
    }
}

impl Servers {
    pub(super) fn note(&mut self, node: NodeId, answer: Answer) {
        self.0.insert(node, answer);
    }

    pub(super) fn has_served(&self, node: NodeId) -> bool {
        matches!(self.0.get(&node), Some(Answer::Served(_) | Answer::NotOffered))
    }

    /// A process that talks to a node which serves it.
    pub(super) fn served_process(&self) -> Option<Process> {
        self.0.values().find_map(|answer| match answer {
            Answer::Served(process) => Some(*process),
            Answer::NotOffered | Answer::Refused(_) | Answer::Missing(_) => None,
        })
    }

    pub(super) fn has_no_answer(&self) -> bool {
        self.0.values().all(|answer| matches!(answer, Answer::Missing(_)))
    }

    pub(super) fn first_error(&self) -> Option<&str> {
        self.0.values().find_map(Answer::error)
    }

    /// Empty if every node serves.
    pub(super) fn rows(&self) -> String {
        if self.first_error().is_none() {
            return String::new();
        }
        let mut rows = String::new();
        for (node, answer) in &self.0 {
            let message = match answer.error() {
                Some(error) => format!("{node} does not serve: {}", plain(error)),
                None => format!("{node} serves"),
            };
            rows += &row("clients", &message);
        }
        rows
    }
}
