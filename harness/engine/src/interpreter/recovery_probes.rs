//! Keeps a thin load dense enough to time a recovery.
//!
//! With one operation a minute, nobody can tell whether a system was back after 20 seconds. So when a fault
//! begins or ends, and after a failed operation, each workload gets at least 4 operations a second. That lasts
//! until its reads and its writes have succeeded, or until the system is late for certain.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use histories::Invocation;
use nemesis_policy::Pacing;

use crate::Case;
use crate::generator::{Load, is_read};

const PROBES_PER_SECOND: u32 = 4;

/// The probes go on for this long after the deadline, which a fault of links can postpone.
const MARGIN: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(super) struct RecoveryProbes {
    gap: Duration,
    /// The time that the system has to answer, with the margin.
    patience: Duration,
    clients: u64,
    /// The client indexes of each workload.
    workloads: Vec<Range<u64>>,
    services: BTreeMap<Service, State>,
    active_faults: usize,
    /// No deadline is counted from an earlier time than this.
    backoff_end: Duration,
    last_invoked: Duration,
}

/// The reads or the writes of one workload.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Service {
    workload: usize,
    is_read: bool,
}

#[derive(Debug, Clone, Copy)]
enum State {
    Up,
    InDoubt { since: Duration },
}

impl RecoveryProbes {
    /// `None` if the load is dense anyway. Simulated clients of Rust protocols retry by themselves.
    pub(super) fn if_needed(case: &Case) -> Option<Self> {
        let test = &case.test;
        let workloads = Vec::from_iter(test.workloads().into_iter().map(|(_, clients)| clients));
        let rate = PROBES_PER_SECOND * workloads.len() as u32;
        let is_thin = case.test.choices.load == Pacing::Sparse || test.rate.get() < f64::from(rate);
        let has_load = test.has_clients() && test.load != Load::Idle;
        let is_needed = is_thin && has_load && test.execution().has_processes();
        let writes = (0..workloads.len()).map(|workload| (Service { workload, is_read: false }, State::Up));
        is_needed.then(|| Self {
            gap: Duration::from_secs(1) / rate,
            patience: test.answers_within() + MARGIN,
            clients: test.concurrency.get(),
            services: writes.collect(),
            workloads,
            active_faults: 0,
            backoff_end: Duration::ZERO,
            last_invoked: Duration::ZERO,
        })
    }

    pub(super) fn has_missed_change(&self, active_faults: usize) -> bool {
        self.active_faults != active_faults
    }

    /// A fault has begun or ended `now`.
    pub(super) fn note_change(&mut self, now: Duration, active_faults: usize, backoff_end: Duration) {
        self.active_faults = active_faults;
        self.backoff_end = backoff_end;
        self.services.values_mut().for_each(|state| *state = State::InDoubt { since: now });
    }

    /// When the next operation must begin at the latest.
    pub(super) fn due(&self, now: Duration) -> Option<Duration> {
        let needs_probe = self.services.values().any(|state| match *state {
            State::Up => false,
            State::InDoubt { since } => now < since.max(self.backoff_end) + self.patience,
        });
        needs_probe.then(|| self.last_invoked + self.gap)
    }

    pub(super) const fn note_invocation(&mut self, now: Duration) {
        self.last_invoked = now;
    }

    pub(super) fn note_success(&mut self, operation: &Invocation) {
        *self.state_of(operation) = State::Up;
    }

    pub(super) fn note_failure(&mut self, operation: &Invocation, now: Duration) {
        let state = self.state_of(operation);
        if matches!(state, State::Up) {
            *state = State::InDoubt { since: now };
        }
    }

    fn state_of(&mut self, operation: &Invocation) -> &mut State {
        let client_index = operation.process.0 % self.clients;
        let workload = self.workloads.iter().position(|clients| clients.contains(&client_index));
        let workload = workload.expect("each client belongs to a workload");
        self.services.entry(Service { workload, is_read: is_read(operation.f) }).or_insert(State::Up)
    }
}
