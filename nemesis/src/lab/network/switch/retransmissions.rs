//! Lets TCP connections resume as soon as their partition ends.
//!
//! A sender has doubled its timeout throughout the partition, so the switch delivers the last segment that it has
//! dropped, as if that had just been retransmitted. But the sender may have given up meanwhile. So it first gets a
//! keep-alive probe, and the segment is delivered only if the answer is not a reset.

use std::collections::BTreeMap;

use super::segment::{Direction, Segment};

/// The segments whose senders have not answered their probes yet.
#[derive(Debug, Default)]
pub(super) struct Retransmissions(BTreeMap<Direction, Vec<u8>>);

/// What becomes of the last segment of a connection when its link opens.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Resumption {
    Deliver(Vec<u8>),
    /// This frame goes to the sender.
    Probe(Vec<u8>),
    /// Nothing retransmits a reset.
    Drop,
}

/// What a sender has answered to its probe.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Answer {
    /// With the segment that has waited.
    Alive(Vec<u8>),
    Gone,
}

impl Retransmissions {
    pub(super) fn resume(&mut self, frame: Vec<u8>) -> Resumption {
        let Some(segment) = Segment::of(&frame) else { return Resumption::Drop };
        if segment.tcp.rst() {
            return Resumption::Drop;
        }
        // No program sees a late handshake or a late acknowledgement.
        if segment.tcp.syn() || (segment.tcp.payload().is_empty() && !segment.tcp.fin()) {
            return Resumption::Deliver(frame);
        }
        let probe = segment.probe_of_sender();
        self.0.insert(segment.direction, frame);
        Resumption::Probe(probe)
    }

    /// `None` unless `frame` is the answer to a probe.
    pub(super) fn take_answer(&mut self, frame: &[u8]) -> Option<Answer> {
        if self.0.is_empty() {
            return None;
        }
        let answer = Segment::of(frame)?;
        let waiting = self.0.remove(&answer.direction)?;
        if answer.tcp.syn() {
            // A new connection has the same ports.
            return None;
        }
        Some(if answer.tcp.rst() { Answer::Gone } else { Answer::Alive(waiting) })
    }
}
