//! Gives numbers to clients that have a name instead, or nothing at all.

use std::collections::{BTreeMap, VecDeque};

use crate::history::UNNUMBERED;
use crate::op::Process;

#[derive(Debug, Default)]
pub(super) struct Clients {
    named: BTreeMap<String, Process>,
    /// The open invocations without a process, by what their completions have in common with them.
    open: BTreeMap<String, VecDeque<Process>>,
    /// The name of each client so far; empty if it has none.
    pub(super) names: Vec<String>,
}

impl Clients {
    pub(super) fn find(&self, name: &str) -> Option<Process> {
        self.named.get(name).copied()
    }

    pub(super) fn named(&mut self, name: &str) -> Process {
        self.find(name).unwrap_or_else(|| {
            let process = self.add(name);
            self.named.insert(name.to_owned(), process);
            process
        })
    }

    /// A new client for an invocation with this `shape`.
    pub(super) fn invoke(&mut self, shape: String) -> Process {
        let process = self.add("");
        self.open.entry(shape).or_default().push_back(process);
        process
    }

    /// The client of the first open invocation with this `shape`, or of the only open one. Otherwise a new client.
    pub(super) fn complete(&mut self, shape: &str) -> Process {
        let only = self.open.first_key_value().filter(|(_, open)| self.open.len() == 1 && open.len() == 1);
        let shape = only.map_or(shape, |(only, _)| only).to_owned();
        let Some(open) = self.open.get_mut(&shape) else { return self.add("") };
        let process = open.pop_front().expect("no queue is left empty");
        if open.is_empty() {
            self.open.remove(&shape);
        }
        process
    }

    fn add(&mut self, name: &str) -> Process {
        self.names.push(name.to_owned());
        Process(UNNUMBERED + self.names.len() as u64 - 1)
    }
}
