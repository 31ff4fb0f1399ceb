//! What the servers executed, in which order, and which state they had afterwards.

use std::fmt;

use histories::AnomalyKind;
use replication::group::CommandId;
use replication::service::Digest;
use systems::Slot;
use systems::pb::ViewNumber;

use super::PbOracle;
use crate::instance::Instance;

/// The number of an operation within a view.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Position {
    pub(super) view: ViewNumber,
    pub(super) sequence: Slot,
}

/// The first execution of an operation.
#[derive(Debug, Clone, Copy)]
pub(super) struct Operation {
    request: CommandId,
    /// Digest of the state after it.
    state: Digest,
    by: Instance,
    /// The last instance that executed it as backup.
    pub(super) backup: Option<Instance>,
}

impl PbOracle {
    /// `primary` starts to execute operations of `view`.
    pub(super) fn take_over(&mut self, view: ViewNumber, primary: Instance, state: Digest) {
        let node = primary.node;
        let empty = (view == ViewNumber::FIRST).then(Digest::default);
        let former = self.states.get(&primary).copied().or(empty);
        if former != Some(state) {
            let problem = match former {
                None => "although it had never received the state of an earlier primary",
                Some(_) => "with a different state than it had before",
            };
            let sentence = format!("{node} took over as primary of view {view} {problem}");
            self.findings.add(AnomalyKind::BrokenSuccession, [node], sentence);
        }
        if let Some((backup, _)) = self.backups.get(&view).filter(|(_, received)| *received != state) {
            let sentence = format!(
                "{}, the backup of view {view}, started with a different state than its primary {node}",
                backup.node
            );
            self.findings.add(AnomalyKind::DivergentState, [node, backup.node], sentence);
        }
        self.states.insert(primary, state);
        self.primaries.act(view, primary, &mut self.findings);
    }

    /// `primary` has executed an operation. The backup of the view, if it has one, must have done so before.
    pub(super) fn execute_as_primary(&mut self, primary: Instance, position: Position, request: CommandId) {
        self.primaries.act(position.view, primary, &mut self.findings);
        let replicated_by = self.operations[&position].backup;
        if let Some(backup) = self.succession.backup(position.view).filter(|it| replicated_by != Some(*it)) {
            let sentence = format!(
                "{} executed {request}, operation {position}, as primary before its backup {} had",
                primary.node, backup.node
            );
            self.findings.add(AnomalyKind::NotReplicated, [primary.node, backup.node], sentence);
        }
    }

    /// Compares an operation with its first execution, and returns that.
    pub(super) fn execute(
        &mut self,
        instance: Instance,
        position: Position,
        request: CommandId,
        state: Digest,
    ) -> &mut Operation {
        self.states.insert(instance, state);
        let first = Operation { request, state, by: instance, backup: None };
        let first = self.operations.entry(position).or_insert(first);
        if first.request != request || first.state != state {
            let node = instance.node;
            let other = instance.refer_to(first.by);
            let theirs = first.request;
            let sentence = if theirs == request {
                format!("{node} had a different state after operation {position} than {other}")
            } else {
                format!(
                    "{node} executed {request} as operation {position}, but {other} had executed {theirs} there"
                )
            };
            self.findings.add(AnomalyKind::DivergentState, [node, first.by.node], sentence);
        }
        first
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of view {}", self.sequence, self.view)
    }
}
