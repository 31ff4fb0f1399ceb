//! Keeps the order of events that have the same virtual time.
//!
//! No virtual time passes between a completion and an invocation that follows it at once. Checkers take such operations for concurrent,
//! and would accept that a client misses its own last write. So the invocation is recorded a nanosecond later.

use std::io;

use histories::journal::FaultEdge;
use histories::{Completion, Invocation, Recorder};
use serde_json::Value;

/// Passes events on to a recorder, with times that show which completions came before an invocation.
pub(super) struct Ordered<'a> {
    recorder: &'a mut dyn Recorder,
    latest_ns: u64,
    next_invocation_ns_min: u64,
}

impl<'a> Ordered<'a> {
    pub(super) const fn new(recorder: &'a mut dyn Recorder) -> Self {
        Self { recorder, latest_ns: 0, next_invocation_ns_min: 0 }
    }

    fn advance_to(&mut self, t_ns: u64) -> u64 {
        self.latest_ns = self.latest_ns.max(t_ns);
        self.latest_ns
    }
}

impl Recorder for Ordered<'_> {
    fn invoke(&mut self, t_ns: u64, invocation: &Invocation) -> io::Result<()> {
        let t_ns = self.advance_to(t_ns.max(self.next_invocation_ns_min));
        self.recorder.invoke(t_ns, invocation)
    }

    fn complete(&mut self, t_ns: u64, invocation: &Invocation, completion: &Completion) -> io::Result<()> {
        let t_ns = self.advance_to(t_ns);
        self.next_invocation_ns_min = t_ns + 1;
        self.recorder.complete(t_ns, invocation, completion)
    }

    fn fault(&mut self, t_ns: u64, edge: &FaultEdge) -> io::Result<()> {
        self.recorder.fault(t_ns.max(self.latest_ns), edge)
    }

    fn note(&mut self, t_ns: u64, name: &str, value: &Value) -> io::Result<()> {
        self.recorder.note(t_ns.max(self.latest_ns), name, value)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.recorder.flush()
    }
}
