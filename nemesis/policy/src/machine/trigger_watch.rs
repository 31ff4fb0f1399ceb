//! The events for which faults wait.

use replication::NodeId;

use crate::{Event, Occurrence, Trigger};

/// Notices the events for which faults wait.
#[derive(Debug, Default)]
pub struct TriggerWatch {
    triggers: Vec<Trigger>,
    seen: Vec<Occurrence>,
}

impl TriggerWatch {
    /// Waits for the events of `triggers` from now on, and for no others.
    pub fn set(&mut self, triggers: Vec<Trigger>) {
        self.triggers = triggers;
        if self.triggers.is_empty() {
            self.seen.clear();
        }
    }

    /// The triggers that faults wait for.
    pub fn triggers(&self) -> &[Trigger] {
        &self.triggers
    }

    /// Whether any fault waits for an event.
    #[inline]
    pub fn is_active(&self) -> bool {
        !self.triggers.is_empty()
    }

    /// Whether any fault waits for this kind of event.
    pub fn wants(&self, event: Event) -> bool {
        self.triggers.iter().any(|trigger| trigger.event == event)
    }

    /// Records an event at `node` if a fault waits for it. Returns whether one does.
    pub fn report_event(&mut self, event: Event, detail: &str, node: NodeId) -> bool {
        let is_wanted = self.triggers.iter().any(|trigger| trigger.concerns(event, detail));
        if is_wanted {
            self.seen.push(Occurrence { event, detail: detail.to_owned(), node: Some(node) });
        }
        is_wanted
    }

    /// Whether there are events that [`TriggerWatch::take`] would return.
    #[inline]
    pub fn has_seen(&self) -> bool {
        !self.seen.is_empty()
    }

    /// The events since the last call.
    pub fn take(&mut self) -> Vec<Occurrence> {
        std::mem::take(&mut self.seen)
    }
}
