//! The faults that the operator of an external system performs. They take time, so their records are completed as it reports progress.

use std::collections::BTreeMap;
use std::io;

use nemesis_policy::runbook::UnfinishedTask;
use nemesis_policy::{Action, Fault, FaultId, OperatorNews};
use record::fault::{FaultRecord, NoEffect};
use record::text::duration::nanos;

use super::{FaultContext, Faults};

/// The faults of the operator, each with the index of its record.
#[derive(Debug, Default)]
pub(super) struct Operations {
    without_outcome: BTreeMap<FaultId, usize>,
    /// Those that have ended, and may still be in progress or being undone.
    ending: Vec<usize>,
    unfinished: Option<UnfinishedTask>,
    have_members_changed: bool,
}

impl Operations {
    /// Until its outcome is known, the fault with the `record` at `index` counts as incomplete.
    pub(super) fn begin(&mut self, record: &mut FaultRecord, index: usize) {
        if let Some(Action::Run { name, .. }) = record.action {
            record.fault = Fault::Action(Some(name)).to_string();
        }
        record.no_effect = Some(NoEffect::Incomplete);
        self.without_outcome.insert(FaultId(record.id), index);
    }

    /// An upgrade ends when its nodes start, as a kill does. The others last until the operator is done.
    pub(super) fn end(&mut self, record: &FaultRecord, index: usize) {
        if !record.is_upgrade() {
            self.ending.push(index);
        }
    }
}

impl Faults {
    /// Lets the operator go on, and records what it has achieved.
    pub(crate) fn operate(&mut self, context: &mut FaultContext<'_>) -> io::Result<()> {
        let OperatorNews { outcomes, in_service, unfinished } = context.world.cluster().operate()?;
        let operations = &mut self.operations;
        for (id, outcome) in outcomes {
            let Some(index) = operations.without_outcome.remove(&id) else { continue };
            let record = &mut self.records[index];
            record.verified = outcome.is_ok();
            record.no_effect = outcome.is_err().then_some(NoEffect::Incomplete);
            record.seen_instead = outcome.err();
        }
        if let Some(members) = in_service {
            context.world.set_members(&members);
            operations.have_members_changed = true;
        }
        if unfinished.is_some() {
            let now_ns = nanos(context.world.now());
            operations.ending.iter().for_each(|index| self.records[*index].end_ns = now_ns);
        } else {
            operations.ending.clear();
        }
        operations.unfinished = unfinished;
        Ok(())
    }

    /// What the operator was working on at the last call of [`Self::operate`].
    pub(crate) const fn unfinished_task(&self) -> Option<&UnfinishedTask> {
        self.operations.unfinished.as_ref()
    }

    /// Whether clients have to use other nodes since the last call.
    pub(crate) fn take_change_of_members(&mut self) -> bool {
        std::mem::take(&mut self.operations.have_members_changed)
    }
}
