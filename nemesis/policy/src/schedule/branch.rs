//! The points at which a simulated run of processes leaves another one. Up to its branch, it is that run exactly.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use strum::{Display, EnumString};

use crate::Link;
use crate::episode::FaultId;

/// Where a run leaves the run of the same schedule without this branch, and how it goes on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Branch {
    /// The run branches the first time that the nemesis looks at it from this time on, before any fault begins or ends then.
    pub at: Duration,
    pub continuation: Continuation,
}

/// What happens after a branch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Continuation {
    /// The node that is about to do something is interrupted, and the reactive nemesis tries to expose the damage. Then the load ends.
    Interrupt(Interruption),
    WithoutNewFaults(Remainder),
    /// The nemesis, the workload and the later branches go on. Only threads, latencies and random bytes follow `seed`, and the load ends
    /// at `until`.
    NewTiming {
        seed: u64,
        until: Duration,
    },
    /// Everything goes on, but the data that is `sent` on this link within the period arrives only after its end.
    Delay {
        link: Link,
        sent: Range<Duration>,
    },
}

/// How a node is interrupted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Display, EnumString)]
#[strum(serialize_all = "kebab-case")]
pub enum Interruption {
    Kill,
    Power,
    /// It is paused, or else cut off, until the others have gone on without it.
    Stall,
    /// Only its thread is stalled. The other threads go on for a moment, and then the node crashes.
    StallThread,
}

impl Interruption {
    /// How long [`Self::StallThread`] holds a thread. The node crashes before that.
    pub const THREAD_STALL: Duration = Duration::from_millis(250);
}

/// The rest of a run in which no further fault begins.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Remainder {
    /// Chooses threads, latencies and random bytes from now on.
    pub seed: u64,
    /// When the active faults end. One that is not listed ends at once.
    pub ends: BTreeMap<FaultId, Duration>,
    /// When the load ends.
    pub until: Duration,
}

impl Branch {
    /// A branch that interrupts a node.
    pub const fn interrupting(at: Duration, interruption: Interruption) -> Self {
        Self { at, continuation: Continuation::Interrupt(interruption) }
    }

    /// A branch that keeps the later faults. See [`Continuation::NewTiming`].
    pub const fn with_new_timing(at: Duration, seed: u64, until: Duration) -> Self {
        Self { at, continuation: Continuation::NewTiming { seed, until } }
    }

    /// A branch at the start of the load that changes nothing until the first message is delayed. See [`Continuation::Delay`].
    pub const fn delaying(link: Link, sent: Range<Duration>) -> Self {
        Self { at: Duration::ZERO, continuation: Continuation::Delay { link, sent } }
    }

    /// Whether a `later` branch of the run is still taken after this one.
    pub fn keeps(&self, later: &Self) -> bool {
        matches!(self.continuation, Continuation::NewTiming { .. } | Continuation::Delay { .. })
            && self.at < later.at
    }

    /// A branch after which no fault begins. See [`Remainder`].
    pub const fn without_new_faults(
        at: Duration,
        seed: u64,
        ends: BTreeMap<FaultId, Duration>,
        until: Duration,
    ) -> Self {
        Self { at, continuation: Continuation::WithoutNewFaults(Remainder { seed, ends, until }) }
    }
}
