//! A read that takes no slot is not stale: the answer contains everything that any leader had applied when the read arrived (I1).
//!
//! A leader logs the arrival of a read before it asks a quorum to confirm its leadership. So every answer that a client received before
//! the read came from a state that a leader had applied by then.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};

use contract::oracle::Findings;
use histories::AnomalyKind;
use replication::NodeId;
use replication::group::CommandId;
use systems::Slot;

/// Maximum number of waiting reads to remember.
const READS_MAX: usize = 1 << 16;

#[derive(Debug, Clone, Default)]
pub(super) struct Reads {
    /// Number of reads that were answered.
    pub(super) answered: u64,
    /// The last slot that any leader has applied.
    applied: Slot,
    /// What the answers to each waiting read must contain at least. A client may repeat a read, and a node answers all copies in the order
    /// in which they arrived.
    waiting: BTreeMap<(NodeId, CommandId), VecDeque<Slot>>,
}

impl Reads {
    /// A leader applied `slot`.
    pub(super) fn apply(&mut self, slot: Slot) {
        self.applied = slot.max(self.applied);
    }

    /// A read, or a copy of it, arrived at `node`.
    pub(super) fn arrive(&mut self, node: NodeId, request: CommandId) {
        self.waiting.entry((node, request)).or_default().push_back(self.applied);
        if READS_MAX < self.waiting.len() {
            self.waiting.pop_first();
        }
    }

    /// `node` answered a read from its state after slot `state`.
    pub(super) fn answer(&mut self, node: NodeId, request: CommandId, state: Slot, findings: &mut Findings) {
        self.answered += 1;
        let Entry::Occupied(mut copies) = self.waiting.entry((node, request)) else { return };
        let expected = copies.get_mut().pop_front().expect("a read waits while it has a copy");
        if copies.get().is_empty() {
            copies.remove();
        }
        if state < expected {
            let sentence = format!(
                "{node} answered a read ({request}) from its state after slot {state} although a leader had applied slot {expected} before the read arrived"
            );
            findings.add_about(request, AnomalyKind::StaleAnswer, [node], sentence);
        }
    }
}
