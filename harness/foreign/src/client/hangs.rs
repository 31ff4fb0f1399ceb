//! Notices a client program that does not answer although other programs are served by its node.
//!
//! A program that exceeds the timeout is replaced, which would hide a library that never recovers. So the first such program of each node
//! is kept alive and watched.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use contract::Object;
use contract::client::{HUNG_CLIENT, recovery_report};
use histories::{Function, Invocation, Process};
use replication::NodeId;
use tokio::time::Instant;

#[derive(Debug, Default)]
pub(super) struct Hangs {
    watched: BTreeMap<NodeId, Watched>,
    /// The next operations report these events as their errors.
    unreported: VecDeque<Event>,
    /// The node whose watched program was found to hang. A run reports only one.
    hung_at: Option<NodeId>,
}

#[derive(Debug)]
struct Watched {
    invocation: Invocation,
    /// Since when other programs have been served without a failure.
    others_served_since: Option<Instant>,
}

/// What has become of a watched program.
#[derive(Debug)]
enum Event {
    Hung(Process),
    Answered(Instant),
}

impl Hangs {
    /// Notes that `invocation` has timed out. Returns whether its program is watched.
    pub(super) fn watch(&mut self, node: NodeId, invocation: &Invocation) -> bool {
        let may_block = matches!(invocation.f, Function::Acquire | Function::Dequeue);
        if may_block || self.hung_at.is_some() || self.watched.contains_key(&node) {
            return false;
        }
        self.watched.insert(node, Watched { invocation: invocation.clone(), others_served_since: None });
        true
    }

    /// The watched program of `node` has answered.
    pub(super) fn note_late_answer(&mut self, node: NodeId) {
        if self.hung_at == Some(node) {
            self.unreported.push_back(Event::Answered(Instant::now()));
        }
    }

    /// The watched program of `node` has answered or ended.
    pub(super) fn forget(&mut self, node: NodeId) {
        self.watched.remove(&node);
    }

    pub(super) fn note_failure(&mut self, node: NodeId) {
        self.watched.entry(node).and_modify(|watched| watched.others_served_since = None);
    }

    /// A program is hung once operations like its own have been `served` for the time `recovery`.
    pub(super) fn note_success(
        &mut self,
        node: NodeId,
        served: &Invocation,
        object: Object,
        recovery: Duration,
    ) {
        let Some(Watched { invocation, others_served_since }) = self.watched.get_mut(&node) else { return };
        // The key of a custom operation is its name.
        if served.f != invocation.f || (object == Object::Own && served.key != invocation.key) {
            return;
        }
        let served_for = others_served_since.get_or_insert_with(Instant::now).elapsed();
        if recovery <= served_for && self.hung_at.is_none() {
            self.hung_at = Some(node);
            self.unreported.push_back(Event::Hung(invocation.process));
        }
    }

    pub(super) fn take_unreported(&mut self) -> Option<String> {
        self.unreported.pop_front().map(|event| match event {
            Event::Hung(process) => format!("{HUNG_CLIENT}{process}"),
            Event::Answered(time) => recovery_report(time.elapsed()),
        })
    }
}
