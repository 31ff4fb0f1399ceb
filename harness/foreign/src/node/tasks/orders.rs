//! Reads the orders of the operator.

use std::fs::OpenOptions;
use std::io;
use std::path::Path;

use contract::NodeConfig;
use contract::event_log::EventLog as Tail;
use nemesis_policy::runbook::{Assignment, Member, ORDERS, Order, Task, TaskId, Version};
use nemesis_policy::safe_open;

use crate::Manifest;

/// All orders that a node has ever got.
pub(in crate::node) struct Orders {
    tail: Tail,
    pub(in crate::node) tasks: Vec<(TaskId, Task)>,
    assignment: Option<Assignment>,
}

impl Orders {
    /// Those in the node's `home`. `records` is the same directory, writable.
    pub(in crate::node) fn read(home: &Path, records: &Path) -> io::Result<Self> {
        safe_open::open_with(&records.join(ORDERS), OpenOptions::new().create(true).append(true))?;
        let mut orders = Self { tail: Tail::new(home.join(ORDERS)), tasks: Vec::new(), assignment: None };
        orders.read_new()?;
        Ok(orders)
    }

    pub(super) fn read_new(&mut self) -> io::Result<()> {
        for line in self.tail.fresh_lines()? {
            match serde_json::from_str(&line)? {
                Order::Assign(assignment) => self.assignment = Some(assignment),
                Order::Perform { id, task } => self.tasks.push((id, task)),
            }
        }
        Ok(())
    }

    pub(in crate::node) fn version(&self) -> Version {
        self.assignment.as_ref().map_or(Version::Old, |assignment| assignment.version)
    }

    /// The members of the main role, which are the first ones until the operator has named others.
    pub(in crate::node) fn members(&self, manifest: &Manifest, config: &NodeConfig) -> Vec<Member> {
        if let Some(assignment) = &self.assignment {
            return assignment.members.clone();
        }
        let nodes = config.addresses.0.keys().filter(|node| !config.reserve.contains(node));
        let replicas = nodes.filter(|node| manifest.service_of(**node).role() == manifest.main_role());
        replicas.map(|&node| Member { host: node, name: node }).collect()
    }

    /// The position of the last order to join among the tasks.
    pub(super) fn last_join(&self) -> Option<usize> {
        self.tasks.iter().rposition(|(_, task)| *task == Task::Join)
    }

    pub(super) fn is_leaving(&self) -> bool {
        let mut changes =
            self.tasks.iter().map(|(_, task)| *task).filter(|task| matches!(task, Task::Join | Task::Leave));
        changes.next_back() == Some(Task::Leave)
    }
}
