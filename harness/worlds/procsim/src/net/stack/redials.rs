//! Slows down a program that dials a closed port again and again without a pause.
//!
//! Its SYN is held back, which the program cannot tell from a slow link. Its thread is not parked, because that
//! thread may be an event loop with other work.
//!
//! Any data that reaches the host ends the delays. A proposer that tries a dead peer before each live one makes
//! progress, and must not be slowed down.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use crate::IdleLoops;
use crate::net::packet::Endpoint;
use crate::time::Time;

/// A dial within this time after a refusal is hasty.
const HASTY_WITHIN: Duration = Duration::from_millis(2);

/// After so many hasty dials in a row, the delay begins at a millisecond and doubles.
const HASTY_DIALS_MAX: u32 = 8;
const DELAY_MIN: Duration = Duration::from_millis(1);
const DELAY_MAX: Duration = Duration::from_millis(20);

#[derive(Debug)]
pub(super) struct Redials {
    pub(super) idle_loops: IdleLoops,
    refusing: BTreeMap<SocketAddr, Refusing>,
    held: BTreeSet<(Time, Endpoint)>,
    pub(super) last_hold: Option<Time>,
}

#[derive(Debug, Default)]
struct Refusing {
    last_refusal: Time,
    hasty_dials: u32,
}

impl Redials {
    pub(super) const fn new() -> Self {
        Self {
            idle_loops: IdleLoops::Simulated,
            refusing: BTreeMap::new(),
            held: BTreeSet::new(),
            last_hold: None,
        }
    }

    pub(super) fn note_refusal(&mut self, destination: SocketAddr, now: Time) {
        if self.idle_loops != IdleLoops::Simulated {
            self.refusing.entry(destination).or_default().last_refusal = now;
        }
    }

    pub(super) fn note_progress(&mut self) {
        self.refusing.clear();
    }

    /// Counts a dial of `client`. Returns whether its SYN is held back.
    pub(super) fn holds_syn(&mut self, client: Endpoint, destination: SocketAddr, now: Time) -> bool {
        let Some(refusing) = self.refusing.get_mut(&destination) else { return false };
        if self.idle_loops == IdleLoops::Simulated || now.since(refusing.last_refusal) > HASTY_WITHIN {
            self.refusing.remove(&destination);
            return false;
        }
        refusing.hasty_dials = refusing.hasty_dials.saturating_add(1);
        let Some(doublings) = refusing.hasty_dials.checked_sub(HASTY_DIALS_MAX) else { return false };
        let delay = DELAY_MIN.saturating_mul(2_u32.saturating_pow(doublings)).min(DELAY_MAX);
        self.held.insert((now + delay, client));
        self.last_hold = Some(now);
        true
    }

    pub(super) fn next_due(&self) -> Time {
        self.held.first().map_or(Time::NEVER, |(due, _)| *due)
    }

    /// A client whose SYN leaves `now`.
    pub(super) fn take_due(&mut self, now: Time) -> Option<Endpoint> {
        if self.next_due() > now {
            return None;
        }
        self.held.pop_first().map(|(_, client)| client)
    }
}
