//! The table of `blind-spots.md`, which explains which misbehaviors leave a run valid.

use std::path::Path;

use super::misbehavior::{Mutation, Scope};
use super::wire::Protocol;

const REFERENCE: &str = "blind-spots.md";
const HEADER: &str = "| workload | operation | lie | why the run stays valid |";

/// The entries of the table that concern one protocol.
pub(super) struct Survivors {
    entries: Vec<Entry>,
    explained: usize,
}

/// One misbehavior in one row of the table. An empty list stands for `any`.
#[derive(Debug)]
struct Entry {
    workloads: Vec<String>,
    operations: Vec<String>,
    lie: String,
    is_on_one_node: bool,
    /// Whether it has to explain a run in this protocol. A client program can run every workload.
    must_be_used: bool,
}

impl Survivors {
    pub(super) fn in_reference(protocol: Protocol) -> Self {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(REFERENCE);
        let page = fs_err::read_to_string(path).expect("the reference is part of the checkout");
        let table =
            page.lines().skip_while(|line| *line != HEADER).skip(2).take_while(|line| line.starts_with('|'));
        let mut entries = Vec::new();
        for row in table {
            let cells: Vec<&str> = row.trim_matches('|').split('|').collect();
            let [workloads, operations, lies, reason] = cells[..] else { panic!("not four cells: {row}") };
            assert!(!reason.trim().is_empty(), "no reason: {row}");
            let only_for = if lies.contains("in Maelstrom's protocol") {
                Some(Protocol::Maelstrom)
            } else {
                lies.contains("of a client program").then_some(Protocol::Client)
            };
            if only_for.is_some_and(|only| only != protocol) {
                continue;
            }
            entries.extend(names(lies).into_iter().map(|misbehavior| Entry {
                workloads: names(workloads),
                operations: names(operations),
                lie: misbehavior,
                is_on_one_node: lies.contains("on one node"),
                must_be_used: protocol == Protocol::Client || only_for.is_some(),
            }));
        }
        Self { entries, explained: 0 }
    }

    /// Whether the table says why `mutation` leaves a run of `workload` valid.
    pub(super) fn explain(&mut self, workload: &str, mutation: &Mutation) -> bool {
        let includes = |names: &[String], name: &str| names.is_empty() || names.iter().any(|it| it == name);
        let entry = self.entries.iter_mut().find(|entry| {
            includes(&entry.workloads, workload)
                && includes(&entry.operations, &mutation.operation)
                && entry.lie == mutation.lie.to_string()
                && (mutation.scope == Scope::OneNode || !entry.is_on_one_node)
        });
        let Some(entry) = entry else { return false };
        entry.must_be_used = false;
        self.explained += 1;
        true
    }

    pub(super) const fn explained(&self) -> usize {
        self.explained
    }

    /// The entries that explained nothing.
    pub(super) fn unused(&self) -> Vec<String> {
        self.entries.iter().filter(|entry| entry.must_be_used).map(|entry| format!("{entry:?}")).collect()
    }
}

/// The words in backticks.
fn names(cell: &str) -> Vec<String> {
    cell.split('`').skip(1).step_by(2).map(str::to_owned).collect()
}
