//! What TCP does on Linux while its segments are not acknowledged: it soon stops sending, and it gives up on a closed socket.

use std::collections::BTreeMap;
use std::time::Duration;

use super::RETRANSMISSION_TIMEOUT;
use crate::net::packet::{Body, Endpoint};
use crate::net::status::{SEGMENT_BYTES, WINDOW_SEGMENTS};
use crate::time::Time;

/// Eight retransmissions from a timeout of 200 ms, which is the default of `tcp_orphan_retries`.
const ORPHAN_TIMEOUT: Duration = Duration::from_secs(102);

/// For each sender, what it has sent over a link whose opposite direction is blocked.
#[derive(Debug, Default)]
pub(super) struct Flights(BTreeMap<Endpoint, Flight>);

#[derive(Debug)]
struct Flight {
    began: Time,
    segments: usize,
}

/// When programs have closed the sockets whose peers could not be reached.
#[derive(Debug, Default)]
pub(super) struct Orphans(BTreeMap<Endpoint, Time>);

impl Flights {
    /// Returns whether the congestion window has room for `body`. At the first timeout, it shrinks to one segment (RFC 5681).
    pub(super) fn try_add(&mut self, body: &Body, now: Time) -> bool {
        let Body::Segment { to, .. } = body else { return true };
        let flight = self.0.entry(to.other()).or_insert(Flight { began: now, segments: 0 });
        let has_room =
            flight.segments < WINDOW_SEGMENTS as usize && now.since(flight.began) < RETRANSMISSION_TIMEOUT;
        flight.segments += body.payload().len().div_ceil(SEGMENT_BYTES.into());
        has_room
    }
}

impl Orphans {
    pub(super) fn add(&mut self, sender: Endpoint, now: Time) {
        self.0.insert(sender, now);
    }

    pub(super) fn has_given_up(&self, body: &Body, now: Time) -> bool {
        let Body::Segment { to, .. } = body else { return false };
        self.0.get(&to.other()).is_some_and(|closed| now.since(*closed) >= ORPHAN_TIMEOUT)
    }
}
