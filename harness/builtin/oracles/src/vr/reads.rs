//! A primary with a lease answers reads from its own state. That state must have everything that the primary of any view has applied (I1).
//!
//! A node that is paused between computing an answer and logging it logs the read late. It has computed the answer after its event before
//! that one, so the read is compared with what had been applied by then.

use std::collections::BTreeMap;

use histories::AnomalyKind;
use replication::NodeId;
use replication::group::CommandId;
use systems::Slot;
use systems::vr::View;

use super::VrOracle;

#[derive(Debug, Clone, Default)]
pub(super) struct Reads {
    /// The last slot that any primary has applied.
    newest: Option<Applied>,
    /// The same at the last event of each node.
    at_last_event: BTreeMap<NodeId, Applied>,
}

/// `primary` applied `slot` as primary of `view`.
#[derive(Debug, Clone, Copy)]
struct Applied {
    primary: NodeId,
    view: View,
    slot: Slot,
}

impl Reads {
    /// `primary` applied `slot` as primary of `view`.
    pub(super) fn apply(&mut self, primary: NodeId, view: View, slot: Slot) {
        if self.newest.is_none_or(|newest| newest.slot < slot) {
            self.newest = Some(Applied { primary, view, slot });
        }
    }

    /// An event of `node` was examined.
    pub(super) fn finish_event(&mut self, node: NodeId) {
        if let Some(newest) = self.newest {
            self.at_last_event.insert(node, newest);
        }
    }
}

impl VrOracle {
    /// `node` answered a read as primary of `view`, from its state after slot `state`.
    pub(super) fn answer_read(&mut self, node: NodeId, view: View, request: CommandId, state: Slot) {
        self.act_as_primary(node, view);
        if let Some(&Applied { primary, view: later, slot }) = self.reads.at_last_event.get(&node)
            && state < slot
        {
            let sentence = format!(
                "{node} answered a read ({request}) as primary of view {view} from its state after slot {state} although {primary} had applied slot {slot} as primary of view {later}"
            );
            self.findings.add_about(request, AnomalyKind::StaleAnswer, [node, primary], sentence);
        }
    }
}
