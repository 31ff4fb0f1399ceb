//! Decides whether a host is at work, and so runs at its true speed, or only waits and may be slowed down.
//!
//! A loop that checks a million leases against the clock makes the same calls as one that reads the clock until a timeout. But work ends,
//! and its program then sleeps. So reads of the clock count as work until they have kept the host busy for longer than an allowance.
//!
//! That can be wrong for very long work. To find out, the owner of a simulation repeats it at [`FullSpeed`].

use std::time::Duration;

use crate::time::Time;

/// About two million reads.
const CLOCK_READS_ALLOWANCE: Duration = Duration::from_millis(100);

/// A load rises this far above its allowance, so that a short sleep does not renew it.
const EXCESS_MAX: Duration = Duration::from_millis(25);

/// What a round of an idle loop costs the simulation, beyond its virtual time.
const IDLE_ROUND_COST: Duration = Duration::from_micros(20);

/// A part of a simulation in which no shortcut is taken: no idle loop is parked, and no busy host or storm of messages is slowed down.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FullSpeed {
    /// The virtual time at which it begins. Until then, the simulation is the same as one without it.
    pub from: Duration,
    /// How long a host or a link may stay busy before the shortcuts return for it.
    pub allowance: Duration,
}

/// The state of one host.
#[derive(Debug, Default)]
pub(super) struct Shortcuts {
    clock_reads: Load,
    /// Of all its work since [`FullSpeed::from`].
    cpu: Load,
    /// That of [`FullSpeed`], once it has begun.
    allowance: Option<Duration>,
}

/// A leaky bucket. It rises while the host is busy, and falls as fast while it is not.
#[derive(Debug, Default)]
struct Load {
    level: Duration,
    updated: Time,
}

/// Whether the users of the programs get answers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Availability {
    Up,
    Down,
}

impl FullSpeed {
    /// `None` before it begins.
    pub(crate) fn allowance_at(self, now: Time) -> Option<Duration> {
        (self.from <= now.since_start()).then_some(self.allowance)
    }
}

impl Shortcuts {
    /// Before each step.
    pub(super) fn advance(&mut self, now: Time, full_speed: Option<FullSpeed>) {
        self.allowance = full_speed.and_then(|full_speed| full_speed.allowance_at(now));
        self.clock_reads.advance(now, CLOCK_READS_ALLOWANCE);
        self.cpu.advance(now, self.allowance.unwrap_or_default());
    }

    pub(super) fn are_allowed(&self) -> bool {
        self.allowance.is_none_or(|allowance| allowance < self.cpu.level)
    }

    /// Whether a thread that keeps reading the clock is taken to work.
    pub(super) fn are_clock_reads_work(&self) -> bool {
        self.clock_reads.level <= CLOCK_READS_ALLOWANCE || !self.are_allowed()
    }

    pub(super) fn note_clock_reads(&mut self, time: Duration) {
        self.clock_reads.add(time);
    }

    pub(super) fn note_cpu_time(&mut self, time: Duration) {
        if self.allowance.is_some() {
            self.cpu.add(time);
        }
    }

    /// A thread that would have been parked makes another round.
    pub(super) fn note_idle_round(&mut self) {
        self.note_cpu_time(IDLE_ROUND_COST);
    }
}

impl Load {
    /// Counts `busy` twice, because [`Self::advance`] subtracts all time that passes.
    fn add(&mut self, busy: Duration) {
        self.level += 2 * busy;
    }

    fn advance(&mut self, now: Time, allowance: Duration) {
        self.level =
            self.level.saturating_sub(now.since(self.updated)).min(allowance.saturating_add(EXCESS_MAX));
        self.updated = now;
    }
}
