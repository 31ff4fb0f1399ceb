//! The watch of one client, as far as the generator has to know it.
//!
//! Results only steer the generator. Whatever it cannot read here is skipped, and the checker reports it.

use histories::history::PRECONDITION_FAILED;
use histories::{Invocation, Outcome, Process};
use serde_json::{Value, json};

use crate::generator::Op;
use crate::workload::custom::amount::integer;

/// All keys begin with this.
pub(super) const PREFIX: &str = "watch/";

#[derive(Debug, Clone, Copy)]
pub(super) struct Watcher {
    /// The process whose watch is open.
    process: Option<Process>,
    /// The lowest revision that it has yet to get.
    next: i64,
}

impl Default for Watcher {
    fn default() -> Self {
        Self { process: None, next: 1 }
    }
}

impl Watcher {
    pub(super) fn is_open_for(&self, process: Process) -> bool {
        self.process == Some(process)
    }

    pub(super) const fn is_closed(&self) -> bool {
        self.process.is_none()
    }

    pub(super) const fn has_passed(&self, revision: i64) -> bool {
        revision < self.next
    }

    pub(super) fn watch(&self) -> Op {
        Op::custom("watch", json!({"prefix": PREFIX, "from": self.next}))
    }

    pub(super) const fn close(&mut self) {
        self.process = None;
    }

    /// It never skips a revision this way.
    pub(super) fn rewind(&mut self, revision: i64) {
        self.next = self.next.min(revision).max(1);
        self.close();
    }

    /// Returns whether the watch has advanced.
    pub(super) fn learn(&mut self, request: &Invocation, outcome: &Outcome) -> bool {
        let before = self.next;
        match (&*request.key.0, outcome) {
            ("watch", Outcome::Ok(_)) => self.process = Some(request.process),
            ("poll", Outcome::Ok(result)) => self.advance(result),
            (_, Outcome::Ok(_)) => {}
            ("delete", Outcome::Fail { error, .. }) if error == PRECONDITION_FAILED => {}
            // The client may have lost its connection, or have turned to another node.
            (_, Outcome::Fail { .. } | Outcome::Info { .. }) => self.close(),
        }
        before < self.next
    }

    fn advance(&mut self, result: &Value) {
        let events = result["events"].as_array().into_iter().flatten().map(|event| &event[0]);
        let passed = events.chain([&result["progress"]]).filter_map(integer);
        let starts = passed.map(|revision| revision.saturating_add(1)).chain(integer(&result["compacted"]));
        self.next = starts.fold(self.next, i64::max);
        if !result["compacted"].is_null() || !result["cancelled"].is_null() {
            self.close();
        }
    }
}
