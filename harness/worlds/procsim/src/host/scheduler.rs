//! Decides which thread of a host runs next, and keeps track of what the others wait for.
//!
//! Only one thread runs at a time, and it runs from one system call to its next. So a schedule is a sequence of threads, and drawing it
//! from the host's random stream makes it repeatable. The aim is variety, not fairness: different seeds should give different
//! interleavings.
//!
//! # States
//!
//! A thread is *runnable* or *parked*. The handler of a call that would block parks its thread with a [`Wait`]: a deadline in virtual time,
//! and the descriptors that it waits for. The thread becomes runnable at the deadline, when one of these descriptors is ready, or when
//! another handler calls [`Scheduler::wake`], as for a futex or a signal. Its handler then runs again, and may park it again, so a spurious
//! wakeup is harmless. If no thread is runnable, the host's time jumps to the next deadline or packet.
//!
//! Readiness is the kernel's own: the descriptors of parked threads are polled together without a timeout. That is the most expensive part
//! of a choice, so `readiness` leaves out those that cannot have changed.
//!
//! # The choice
//!
//! 1. A thread that was named in [`Scheduler::run_next`] goes first, once.
//! 2. A JIT compiler that has work goes next. Otherwise a thread that computes would never get its code compiled.
//! 3. The current thread keeps the CPU for a number of calls that is drawn from a geometric distribution. After that, or when it is
//!    parked, one of the runnable threads is chosen uniformly.
//!
//! The number is drawn in advance, so that the thread can make those calls without stopping; see [`Scheduler::calls_without_choice`] and
//! `buffered`.
//!
//! # Disturbances
//!
//! Switches at calls alone would miss the races that need a thread to fall far behind. So a chosen thread may be *stalled*, which parks it
//! for some microseconds or milliseconds. Each seed draws its own [`Odds`] for switches and stalls, and some have no stalls at all, as in
//! swarm testing. Stalls between two calls are in `code::stalls`.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::num::NonZeroU32;
use std::rc::Rc;
use std::time::Duration;

use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use rustix::event::PollFlags;

use super::{Preemption, ThreadId};
use crate::buffered::CALLS_MAX;
use crate::code::stalls::Site;
use crate::descriptor::Descriptor;
use crate::readiness::{Change, Changes};
use crate::time::Time;

/// The seed chooses one of each for a host.
const SWITCH_ONE_IN: [u32; 3] = [3, 5, 10];
const STALL_ONE_IN: [Option<NonZeroU32>; 3] = [None, NonZeroU32::new(1_000), NonZeroU32::new(100)];

/// A stall lasts up to this long, as if the thread had lost its CPU.
const STALL_US_MAX: u64 = 500;

/// One stall in so many is longer by this factor.
const LONG_STALL_ONE_IN: u32 = 50;
const LONG_STALL_FACTOR: u64 = 40;

/// A host starts its first program up to this much later.
const START_DELAY_NS_MAX: u64 = 900_000;

/// What a thread waits for. It may also be woken earlier; the handler of its call then decides again.
#[derive(Debug)]
pub(crate) struct Wait {
    pub(crate) deadline: Time,
    pub(crate) descriptors: Vec<(Rc<Descriptor>, PollFlags)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Parked {
    Until(Time),
    /// In `vfork`. If it were resumed, it would sleep in the kernel.
    ForChild,
}

/// A thread has lost its CPU for a while.
#[derive(Debug, Clone)]
pub(super) struct Stall {
    pub(super) thread: ThreadId,
    pub(super) length: Duration,
    /// Where it was preempted. `None` if it is at a call.
    pub(super) site: Option<Site>,
}

/// At one in so many calls, a thread of a host is switched or stalled.
#[derive(Debug, Clone, Copy)]
struct Odds {
    switch: u32,
    stall: Option<NonZeroU32>,
}

#[derive(Debug)]
pub(crate) struct Scheduler {
    rng: ChaCha8Rng,
    preemption: Preemption,
    odds: Odds,
    runnable: Vec<ThreadId>,
    /// The thread of the last step, while it is runnable.
    current: Option<ThreadId>,
    /// How many more calls that thread makes before another one may be chosen.
    calls_left: usize,
    /// The calls that have had no chance to be stalled.
    buffered_calls: u32,
    /// These run before all others, once.
    urgent: Vec<ThreadId>,
    /// These run before all others whenever they can.
    compilers: BTreeSet<ThreadId>,
    parked: BTreeMap<ThreadId, Parked>,
    deadlines: BTreeSet<(Time, ThreadId)>,
    polled: Vec<(ThreadId, Rc<Descriptor>, PollFlags)>,
    /// Whether a descriptor may have become ready since the last poll.
    needs_poll: bool,
    pub(crate) changes: Changes,
    /// That of the current step, for the log of calls.
    pub(super) stall: Option<Stall>,
}

impl Wait {
    pub(crate) const FOREVER: Self = Self::until(Time::NEVER);

    pub(crate) const fn until(deadline: Time) -> Self {
        Self { deadline, descriptors: Vec::new() }
    }
}

impl Odds {
    fn draw(rng: &mut ChaCha8Rng, preemption: Preemption) -> Self {
        let switch = SWITCH_ONE_IN[rng.random_range(0..SWITCH_ONE_IN.len())];
        let stall = STALL_ONE_IN[rng.random_range(0..STALL_ONE_IN.len())];
        Self { switch, stall: if preemption == Preemption::Never { None } else { stall } }
    }
}

impl Scheduler {
    pub(super) fn new(mut rng: ChaCha8Rng, preemption: Preemption) -> Self {
        Self {
            odds: Odds::draw(&mut rng, preemption),
            rng,
            preemption,
            runnable: Vec::new(),
            current: None,
            calls_left: 0,
            buffered_calls: 0,
            urgent: Vec::new(),
            compilers: BTreeSet::new(),
            parked: BTreeMap::new(),
            deadlines: BTreeSet::new(),
            polled: Vec::new(),
            needs_poll: false,
            changes: Changes::default(),
            stall: None,
        }
    }

    pub(super) fn reseed(&mut self, mut rng: ChaCha8Rng) {
        self.odds = Odds::draw(&mut rng, self.preemption);
        self.rng = rng;
    }

    pub(super) const fn has_runnable(&self) -> bool {
        !self.runnable.is_empty()
    }

    /// Whether a thread is runnable, or may be.
    pub(super) const fn has_work(&self) -> bool {
        self.has_runnable() || self.needs_poll
    }

    pub(super) fn deadlines(&self) -> impl Iterator<Item = Time> {
        self.deadlines.iter().map(|(deadline, _)| *deadline)
    }

    pub(super) fn next_deadline(&self) -> Time {
        self.deadlines.first().map_or(Time::NEVER, |(deadline, _)| *deadline)
    }

    /// The thread that makes the next step. `None` if there is none, or if the chosen one was stalled.
    pub(super) fn choose(&mut self, now: Time) -> io::Result<Option<ThreadId>> {
        if let Some(thread) = self.take_preferred() {
            self.current = Some(thread);
            return Ok(self.current);
        }
        if self.current.is_none() || self.calls_left == 0 {
            self.poll_descriptors()?;
            self.current = match self.runnable[..] {
                [] => None,
                [only] => Some(only),
                _ => Some(self.runnable[self.rng.random_range(0..self.runnable.len())]),
            };
            self.calls_left = (0..).take_while(|_| !self.rng.random_ratio(1, self.odds.switch)).count();
        } else {
            self.calls_left -= 1;
        }
        let calls = 1 + std::mem::take(&mut self.buffered_calls);
        if let (Some(thread), Some(one_in)) = (self.current, self.odds.stall)
            && self.rng.random_ratio(calls.min(one_in.get()), one_in.get())
        {
            let factor = if self.rng.random_ratio(1, LONG_STALL_ONE_IN) { LONG_STALL_FACTOR } else { 1 };
            let length = Duration::from_micros(self.rng.random_range(1..=STALL_US_MAX * factor));
            self.stall_for(thread, now, length, None);
        }
        Ok(self.current)
    }

    /// How many calls the current thread can make without a stop, because no other thread would be chosen at them.
    pub(super) fn calls_without_choice(&self) -> usize {
        if self.runnable.len() <= 1 { CALLS_MAX } else { self.calls_left.min(CALLS_MAX - 1) }
    }

    pub(super) const fn note_buffered_call(&mut self) {
        self.calls_left = self.calls_left.saturating_sub(1);
        self.buffered_calls += 1;
    }

    /// The thread makes the next step, if it can.
    pub(crate) fn run_next(&mut self, thread: ThreadId) {
        self.urgent.push(thread);
    }

    /// A thread that computes makes no call, and so never lets another one run. If that other one is a JIT compiler, the computation
    /// stays interpreted, and takes a hundred times as long. So a compiler runs as soon as it has work.
    pub(crate) fn add_compiler(&mut self, thread: ThreadId) {
        self.compilers.insert(thread);
    }

    pub(super) fn is_compiler(&self, thread: ThreadId) -> bool {
        self.compilers.contains(&thread)
    }

    /// Whether `thread` has to let a compiler run.
    pub(super) fn must_yield(&self, thread: ThreadId) -> bool {
        !self.compilers.contains(&thread) && self.runnable_compiler().is_some()
    }

    fn take_preferred(&mut self) -> Option<ThreadId> {
        while let Some(thread) = self.urgent.pop() {
            if self.runnable.contains(&thread) {
                return Some(thread);
            }
        }
        self.runnable_compiler()
    }

    fn runnable_compiler(&self) -> Option<ThreadId> {
        self.compilers.iter().copied().find(|thread| self.runnable.contains(thread))
    }

    pub(crate) fn stall_for(&mut self, thread: ThreadId, now: Time, length: Duration, site: Option<Site>) {
        self.park(thread, Wait::until(now + length));
        self.stall = Some(Stall { thread, length, site });
    }

    /// Without this, hosts that start together would read the same times. Programs that seed their election timeouts with the time would
    /// then split every vote.
    pub(super) fn delay_start(&mut self, thread: ThreadId, now: Time) {
        let delay = Duration::from_nanos(self.rng.random_range(1..=START_DELAY_NS_MAX));
        self.park(thread, Wait::until(now + delay));
    }

    pub(super) fn add(&mut self, thread: ThreadId) {
        self.runnable.push(thread);
    }

    pub(super) fn remove(&mut self, thread: ThreadId) {
        self.unpark(thread);
        self.take_off_cpu(thread);
        self.compilers.remove(&thread);
    }

    pub(crate) fn park(&mut self, thread: ThreadId, wait: Wait) {
        self.take_off_cpu(thread);
        self.parked.insert(thread, Parked::Until(wait.deadline));
        if wait.deadline != Time::NEVER {
            self.deadlines.insert((wait.deadline, thread));
        }
        self.polled
            .extend(wait.descriptors.into_iter().map(|(descriptor, events)| (thread, descriptor, events)));
    }

    pub(super) fn park_in_vfork(&mut self, thread: ThreadId) {
        self.take_off_cpu(thread);
        self.parked.insert(thread, Parked::ForChild);
    }

    pub(super) fn end_vfork(&mut self, thread: ThreadId) {
        if self.unpark(thread) {
            self.runnable.push(thread);
        }
    }

    /// Does nothing unless the thread waits.
    pub(crate) fn wake(&mut self, thread: ThreadId) {
        if matches!(self.parked.get(&thread), Some(Parked::Until(_))) {
            self.unpark(thread);
            self.runnable.push(thread);
        }
    }

    /// `None` unless the thread waits.
    pub(super) fn deadline_of(&self, thread: ThreadId) -> Option<Time> {
        match self.parked.get(&thread)? {
            Parked::Until(deadline) => Some(*deadline),
            Parked::ForChild => Some(Time::NEVER),
        }
    }

    /// Ends the wait of a thread at `time`, unless it ends earlier.
    pub(super) fn wake_by(&mut self, thread: ThreadId, time: Time) {
        if let Some(Parked::Until(deadline)) = self.parked.get_mut(&thread)
            && time < *deadline
        {
            self.deadlines.remove(&(*deadline, thread));
            self.deadlines.insert((time, thread));
            *deadline = time;
        }
    }

    pub(super) fn wake_due(&mut self, now: Time) {
        while let Some(&(deadline, thread)) = self.deadlines.first()
            && deadline <= now
        {
            self.wake(thread);
        }
    }

    pub(crate) fn poll_after(&mut self, change: Change) {
        self.needs_poll = true;
        self.changes.note(change);
    }

    /// Wakes the threads whose descriptors are ready.
    pub(crate) fn poll_descriptors(&mut self) -> io::Result<()> {
        if !std::mem::take(&mut self.needs_poll) || self.polled.is_empty() {
            return Ok(());
        }
        let polled = self.polled.iter().map(|(_, descriptor, asked)| (&**descriptor, *asked));
        let events = self.changes.ready_events(polled)?;
        let ready = events.iter().zip(&self.polled).filter(|(events, _)| !events.is_empty());
        let threads: Vec<ThreadId> = ready.map(|(_, (thread, ..))| *thread).collect();
        for thread in threads {
            self.wake(thread);
        }
        Ok(())
    }

    pub(super) fn polled_descriptors(&self) -> impl Iterator<Item = &Rc<Descriptor>> {
        self.polled.iter().map(|(_, descriptor, _)| descriptor)
    }

    pub(super) fn polled_descriptors_mut(&mut self) -> impl Iterator<Item = &mut Rc<Descriptor>> {
        self.polled.iter_mut().map(|(_, descriptor, _)| descriptor)
    }

    fn take_off_cpu(&mut self, thread: ThreadId) {
        self.runnable.retain(|other| *other != thread);
        if self.current == Some(thread) {
            self.current = None;
        }
    }

    /// Returns whether the thread was parked.
    fn unpark(&mut self, thread: ThreadId) -> bool {
        let Some(parked) = self.parked.remove(&thread) else { return false };
        if let Parked::Until(deadline) = parked {
            self.deadlines.remove(&(deadline, thread));
            for (_, descriptor, _) in self.polled.extract_if(.., |(other, ..)| *other == thread) {
                // The program has closed it meanwhile, so its other end learns of that only now.
                if Rc::strong_count(&descriptor) == 1 {
                    self.changes.note(Change::Local);
                }
            }
        }
        true
    }
}
