//! Notices during a run that the system has stopped answering, so that the simulation can slow down a storm of messages.
//!
//! This decides no verdict. The judge measures downtimes in the history.

use std::collections::BTreeMap;
use std::time::Duration;

use histories::{Completion, Invocation, Outcome, Process};
use procsim::Availability;

/// The system is down if no read, or no write, has succeeded for 2 s.
const DOWN_AFTER: Duration = Duration::from_secs(2);

#[derive(Debug, Default)]
pub(super) struct Downtime {
    open: BTreeMap<Process, Kind>,
    /// The first call of each kind since its last success.
    waiting_since: BTreeMap<Kind, Duration>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Read,
    Write,
}

impl Downtime {
    pub(super) fn note_invocation(&mut self, invocation: &Invocation, now: Duration) {
        let kind = if invocation.f.has_answer() { Kind::Read } else { Kind::Write };
        self.open.insert(invocation.process, kind);
        self.waiting_since.entry(kind).or_insert(now);
    }

    pub(super) fn note_completion(&mut self, completion: &Completion) {
        let kind = self.open.remove(&completion.process);
        if let (Some(kind), Outcome::Ok(_)) = (kind, &completion.outcome) {
            self.waiting_since.remove(&kind);
        }
    }

    pub(super) fn availability(&self, now: Duration) -> Availability {
        let is_down = self.waiting_since.values().any(|since| *since + DOWN_AFTER <= now);
        if is_down { Availability::Down } else { Availability::Up }
    }
}
