//! Lets virtual time jump over a loop that makes no progress, such as one that reads the clock until a timeout.
//!
//! Each thread has a score. Calls that find nothing to do raise it, and all other calls lower it. Above a
//! threshold the thread is parked between its rounds, for longer and longer, as if it had lost its CPU. So a
//! program cannot do anything here that it could not do on a busy machine.
//!
//! Reads of the clock raise the score only if [`super::shortcuts`] no longer takes them for work.
//!
//! A thread that logs the end of a stream and reads it again makes other calls too. Such rounds are counted apart.
//!
//! Some races need a loop to run at full speed. So in one run in 16, a host leaves out its first pauses.

use std::time::Duration;

use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use syscalls::Sysno;

use crate::tracee::Call;

/// A thread is parked for a microsecond for each point above this score.
const THRESHOLD: u32 = 1_024;
const PAUSE_US_MAX: u32 = 4_000;

/// The points for an empty poll, for a hundred reads of the clock without any call, and against any other call.
const EMPTY_POLL_POINTS: u32 = 1;
const CLOCK_READS_POINTS: u32 = 32;
const PROGRESS_POINTS: u32 = 32;

/// After so many reads in a row that find the end of a stream, a thread is parked after each further one.
const ENDS_OF_STREAM_MAX: u32 = 256;
const END_OF_STREAM_PAUSE: Duration = Duration::from_millis(20);

/// A thread whose reads of the clock have taken 1 ms since it last waited is in a loop, and is not timing a short computation.
const CLOCK_LOOP_TIME_MIN: Duration = Duration::from_millis(1);

const FULL_SPEED_ONE_IN: u32 = 16;

/// A loop that reads the clock makes so many rounds in about three seconds.
const FULL_SPEED_ROUNDS: u32 = 20_000;

/// Whether virtual time jumps over loops that make no progress.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum IdleLoops {
    /// Every round is simulated.
    Simulated,
    /// A thread that only polls or keeps reading at the end of a stream is parked, and a host that keeps dialling a closed port is slowed
    /// down, as is a storm of messages.
    Skipped,
}

/// How much of its recent time a thread has only polled.
#[derive(Debug, Default)]
pub(crate) struct Polling {
    score: u32,
    /// Whether its last call has found nothing to do, and it has not been parked since.
    is_idle: bool,
    /// How many reads in a row have found the end of a stream, without a wait or a `close` between them.
    ends_of_stream: u32,
    /// Whether one of them has come after its last pause.
    has_read_end: bool,
    /// The virtual time that its reads of the clock have taken since it last waited.
    clock_time: Duration,
}

/// The pauses that a host still leaves out.
#[derive(Debug, Default)]
pub(super) struct UnpausedRounds {
    rounds_left: u32,
}

impl Polling {
    /// Notes a `call` that has returned without waiting. The `result` is `None` if only the kernel knows it.
    pub(super) fn note_call(&mut self, call: Call, result: Option<i64>) {
        let Some(kind) = call.kind() else { return };
        if is_read(kind) && result == Some(0) {
            self.ends_of_stream = self.ends_of_stream.saturating_add(1);
            self.has_read_end = true;
        } else if is_read(kind) || kind == Sysno::close {
            self.ends_of_stream = 0;
        }
        let is_empty =
            if is_poll(kind) { result == Some(0) } else { result == Some(-i64::from(libc::EAGAIN)) };
        if is_empty || kind == Sysno::sched_yield {
            self.raise(EMPTY_POLL_POINTS);
        } else if !is_clock_read(kind) && (result.is_some() || !may_find_nothing(kind)) {
            self.note_progress();
        }
    }

    pub(super) fn note_many_clock_reads(&mut self) {
        self.raise(CLOCK_READS_POINTS);
    }

    pub(super) fn note_clock_time(&mut self, time: Duration) {
        self.clock_time += time;
    }

    pub(super) fn keeps_reading_clock(&self) -> bool {
        CLOCK_LOOP_TIME_MIN <= self.clock_time
    }

    pub(super) const fn note_wait(&mut self) {
        self.clock_time = Duration::ZERO;
        self.ends_of_stream = 0;
        self.note_progress();
    }

    const fn note_progress(&mut self) {
        self.score = self.score.saturating_sub(PROGRESS_POINTS);
        self.is_idle = false;
    }

    /// How long the thread is parked before its `next` call.
    pub(super) fn take_pause(&mut self, next: Option<Call>) -> Option<Duration> {
        let was_idle = std::mem::take(&mut self.is_idle);
        let goes_on = next.and_then(Call::kind).is_some_and(may_find_nothing);
        let pause_us = self.score.saturating_sub(THRESHOLD);
        (was_idle && goes_on && pause_us > 0).then(|| Duration::from_micros(pause_us.into()))
    }

    /// How long the thread is parked because it keeps reading at the end of a stream.
    pub(super) fn take_pause_at_end_of_stream(&mut self) -> Option<Duration> {
        let has_read_end = std::mem::take(&mut self.has_read_end);
        (has_read_end && self.ends_of_stream > ENDS_OF_STREAM_MAX).then_some(END_OF_STREAM_PAUSE)
    }

    fn raise(&mut self, points: u32) {
        self.score = (self.score + points).min(THRESHOLD + PAUSE_US_MAX);
        self.is_idle = true;
    }
}

impl UnpausedRounds {
    pub(super) fn draw(mut rng: ChaCha8Rng) -> Self {
        Self { rounds_left: if rng.random_ratio(1, FULL_SPEED_ONE_IN) { FULL_SPEED_ROUNDS } else { 0 } }
    }

    /// Counts a pause that is due. Returns whether it is left out.
    pub(super) const fn leaves_out_pause(&mut self) -> bool {
        let is_left_out = self.rounds_left > 0;
        self.rounds_left = self.rounds_left.saturating_sub(1);
        is_left_out
    }
}

const fn is_poll(kind: Sysno) -> bool {
    use Sysno::{epoll_pwait, epoll_pwait2, epoll_wait, poll, ppoll, pselect6, select};
    matches!(kind, epoll_wait | epoll_pwait | epoll_pwait2 | poll | ppoll | select | pselect6)
}

const fn is_read(kind: Sysno) -> bool {
    matches!(kind, Sysno::read | Sysno::readv | Sysno::recvfrom | Sysno::recvmsg)
}

const fn is_clock_read(kind: Sysno) -> bool {
    matches!(kind, Sysno::clock_gettime | Sysno::gettimeofday | Sysno::time)
}

const fn may_find_nothing(kind: Sysno) -> bool {
    use Sysno::{accept, accept4, read, readv, recvfrom, recvmmsg, recvmsg, sched_yield};
    is_poll(kind)
        || is_clock_read(kind)
        || matches!(kind, accept | accept4 | read | readv | recvfrom | recvmsg | recvmmsg | sched_yield)
}
