//! How many tests run at a time. Clusters mostly wait, and the tests that compute get the CPU time that they leave.

use std::num::NonZero;
use std::panic::resume_unwind;
use std::sync::{Condvar, Mutex, PoisonError};
use std::thread;

use rustix::process::nice;

/// Number of waiting tests at a time for each CPU.
const WAITING_PER_CPU: usize = 4;

/// The same in the full suite, which has heavier tests.
const WAITING_PER_CPU_IN_FULL_SUITE: usize = 2;

/// No more CPUs are counted, because memory and the kernel's locks do not grow with them.
const CPUS_MAX: usize = 4;

/// By how much the priority of computing tests is lowered.
const NICENESS: i32 = 5;

/// How a test uses the machine.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Kind {
    /// It needs little CPU time, but needs it promptly.
    Waiting,
    Computing,
}

/// Admits tests in the order in which they arrive.
struct Queue {
    counts: Mutex<Counts>,
    changed: Condvar,
}

struct Counts {
    arrived: usize,
    ended: usize,
}

static WAITING: Queue = Queue::new();
static COMPUTING: Queue = Queue::new();

impl Kind {
    /// Runs `test` as soon as there is room for another one of this kind.
    pub(crate) fn in_turn(self, test: impl FnOnce() + Send) {
        let cpus = thread::available_parallelism().map_or(1, NonZero::get).min(CPUS_MAX);
        match self {
            Self::Waiting => {
                WAITING.run(skipped::by_size(WAITING_PER_CPU, WAITING_PER_CPU_IN_FULL_SUITE) * cpus, test)
            }
            Self::Computing => COMPUTING.run(cpus, || {
                // On Linux this applies to the calling thread, and to the processes that it starts.
                nice(NICENESS).expect("every thread may lower its priority");
                test();
            }),
        }
    }
}

impl Queue {
    const fn new() -> Self {
        Self { counts: Mutex::new(Counts { arrived: 0, ended: 0 }), changed: Condvar::new() }
    }

    /// Runs `test` in a new thread, once fewer than `at_a_time` earlier tests are left.
    fn run(&self, at_a_time: usize, test: impl FnOnce() + Send) {
        let mut counts = self.counts.lock().unwrap_or_else(PoisonError::into_inner);
        let earlier = counts.arrived;
        counts.arrived += 1;
        drop(self.changed.wait_while(counts, |counts| counts.ended + at_a_time <= earlier));
        let ended = thread::scope(|scope| scope.spawn(test).join());
        self.counts.lock().unwrap_or_else(PoisonError::into_inner).ended += 1;
        self.changed.notify_all();
        ended.unwrap_or_else(|panic| resume_unwind(panic));
    }
}
