//! Calls that a thread makes without stopping, as in rr's system call buffer.
//!
//! A stop costs two context switches, and most reads, writes and polls need no decision: they cannot block, and the kernel has their
//! result. So frequent call sites jump to a [`trampoline`], which makes such a call and records it in the host's shared page. The
//! simulation reads the records at the thread's next stop.
//!
//! The handlers in `calls` stay the only place that knows what a call means. A descriptor is buffered only after a handler has passed a
//! call on it to the kernel unchanged, and only while nothing happens that could change that decision. The wakeup of a
//! futex is only recorded, and its handler runs at the next stop.

pub(crate) mod extended;
pub(crate) mod trampoline;

use std::ops::RangeInclusive;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use crate::descriptor::DescriptorsVersion;
use crate::error::{Obstacle, StepError};
use crate::host::ProcessId;
use crate::tracee::Call;
use crate::vdso::{FIRST_FREE_WORD, PAGE_BYTES};

/// A thread stops after so many calls, so that virtual time advances and packets leave. It is a power of two.
pub(crate) const CALLS_MAX: usize = 32;

/// Descriptors with higher numbers are never buffered.
pub(crate) const DESCRIPTORS_MAX: usize = 1024;

/// The seccomp filter allows a call that has this in the upper half of an `int` argument, which the kernel ignores.
pub(crate) const MARK: u32 = 0x5b1f_7e3d;

// The words of the shared page.
pub(crate) const CALLS_MADE: usize = FIRST_FREE_WORD;
pub(crate) const CALLS_ALLOWED: usize = CALLS_MADE + 1;
pub(crate) const SAVED_NUMBER: usize = CALLS_ALLOWED + 1;
pub(crate) const SAVED_TIMEOUT: usize = SAVED_NUMBER + 1;
/// Not 0 if the process has ever had a child.
pub(crate) const HAS_HAD_CHILDREN: usize = SAVED_TIMEOUT + 1;
/// One byte for each descriptor, with a bit for each [`Operation`].
pub(crate) const DESCRIPTORS: usize = HAS_HAD_CHILDREN + 1;
pub(crate) const RECORDS: usize = DESCRIPTORS + DESCRIPTORS_MAX / 8;

/// A record has the number of the call, its first three arguments, its result and its site.
pub(crate) const RECORD_WORDS: usize = 6;

/// Not 0 once the thread has woken another one. Its next call stops, so that the other one gets its chance to run.
pub(crate) const HAS_WOKEN: usize = RECORDS + CALLS_MAX * RECORD_WORDS;
/// How many threads of the process wait for a private futex. Beyond [`WAITERS_MAX`], no wakeup is buffered.
pub(crate) const WAITER_COUNT: usize = HAS_WOKEN + 1;
/// The address of the futex of each, plus 1 if it is [`Waiter::Urgent`].
pub(crate) const WAITERS: usize = WAITER_COUNT + 1;
pub(crate) const WAITERS_MAX: usize = PAGE_BYTES / 8 - WAITERS;

pub(crate) const FUTEX_WAKE_PRIVATE: i32 = libc::FUTEX_WAKE | libc::FUTEX_PRIVATE_FLAG;

/// A blocking write to a TCP socket is buffered up to this size. All writes between two stops then fit in the socket's buffer.
pub(crate) const SHORT_WRITE_BYTES_MAX: u64 = 1024;

/// A thread that waits for the private futex at an address.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Waiter {
    Ordinary(u64),
    /// It runs as soon as it is woken, so that needs a stop.
    Urgent(u64),
}

/// What a thread may do with a descriptor without a stop.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Operation {
    Read = 1,
    Write = 2,
    /// Only for a file whose end nobody can wait for.
    Close = 4,
    /// Only for a TCP socket whose peer has room for much more.
    ShortWrite = 8,
    /// `SO_ERROR`, and the options that programs set on each new connection. Only for a TCP socket that is connected.
    Options = 16,
}

/// The descriptors of one process whose reads or writes are buffered.
#[derive(Debug)]
pub(crate) struct Descriptors {
    operations: Box<[u8; DESCRIPTORS_MAX]>,
    /// They hold only for this version.
    version: DescriptorsVersion,
    is_published: bool,
}

/// A call that a thread has made without stopping.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Record {
    pub(crate) call: Call,
    pub(crate) result: i64,
    pub(crate) instruction_pointer: u64,
    /// Its position among the records of a stop.
    pub(crate) index: usize,
}

/// The simulation's side of the buffer of one host.
#[derive(Debug, Default)]
pub(crate) struct Buffer {
    /// Whose descriptors the page has.
    process: Option<ProcessId>,
    allowed: usize,
}

impl Descriptors {
    pub(crate) fn new() -> Self {
        Self { operations: Box::new([0; _]), version: DescriptorsVersion::default(), is_published: false }
    }

    pub(crate) fn add(&mut self, number: i32, operation: Operation, version: DescriptorsVersion) {
        self.keep_only(version);
        if let Some(operations) = self.operations.get_mut(number as usize)
            && *operations & operation as u8 == 0
        {
            *operations |= operation as u8;
            self.is_published = false;
        }
    }

    pub(crate) fn has(&self, number: i32, operation: Operation) -> bool {
        self.operations.get(number as usize).is_some_and(|operations| operations & operation as u8 != 0)
    }

    pub(crate) fn remove(&mut self, numbers: RangeInclusive<i32>) {
        for number in *numbers.start().max(&0)..=*numbers.end().min(&(DESCRIPTORS_MAX as i32 - 1)) {
            self.is_published &= std::mem::take(&mut self.operations[number as usize]) == 0;
        }
    }

    pub(crate) fn revoke(&mut self, number: i32, operation: Operation) {
        if self.has(number, operation) {
            self.operations[number as usize] &= !(operation as u8);
            self.is_published = false;
        }
    }

    fn keep_only(&mut self, version: DescriptorsVersion) {
        if self.version != version {
            self.operations.fill(0);
            self.version = version;
            self.is_published = false;
        }
    }
}

impl Buffer {
    /// Prepares the `page` for a thread of `process` that is about to run, and may make `allowed` calls.
    pub(crate) fn publish(
        &mut self,
        page: &[AtomicU64],
        (process, descriptors): (ProcessId, &mut Descriptors),
        version: DescriptorsVersion,
        allowed: usize,
    ) {
        descriptors.keep_only(version);
        if self.process != Some(process) || !descriptors.is_published {
            for (word, bytes) in page[DESCRIPTORS..].iter().zip(descriptors.operations.as_chunks().0) {
                word.store(u64::from_ne_bytes(*bytes), Relaxed);
            }
            self.process = Some(process);
            descriptors.is_published = true;
        }
        self.allowed = allowed.min(CALLS_MAX);
        page[CALLS_MADE].store(0, Relaxed);
        page[CALLS_ALLOWED].store(self.allowed as u64, Relaxed);
    }

    /// The calls since [`Self::publish`].
    pub(crate) fn records(&self, page: &[AtomicU64]) -> Result<Vec<Record>, StepError> {
        let made = page[CALLS_MADE].load(Relaxed);
        // A call that raises SIGPIPE is recorded after the stop for that signal, when no call may be allowed any more.
        if self.allowed + 1 < made as usize || page[CALLS_ALLOWED].load(Relaxed) != self.allowed as u64 {
            return Err(StepError::Obstacle(Obstacle::Overwrite));
        }
        let records = page[RECORDS..].as_chunks::<RECORD_WORDS>().0.iter().take(CALLS_MAX.min(made as usize));
        let words = records.map(|words| words.each_ref().map(|word| word.load(Relaxed)));
        Ok(words.enumerate().map(|(index, words)| Record::of(index, words)).collect())
    }
}

impl Record {
    const fn of(
        index: usize,
        [number, first, second, third, result, instruction_pointer]: [u64; RECORD_WORDS],
    ) -> Self {
        let call = Call { number, args: [first, second, third, 0, 0, 0] };
        Self { call, result: result as i64, instruction_pointer, index }
    }
}

/// Tells a thread that is about to run what its wakeups will return. The `waiters` are in the order in which they are woken.
pub(crate) fn publish_waiters(page: &[AtomicU64], waiters: impl DoubleEndedIterator<Item = Waiter>) {
    let mut count = 0;
    // A trampoline searches from the end.
    for waiter in waiters.rev() {
        let entry = match waiter {
            Waiter::Ordinary(address) => address,
            Waiter::Urgent(address) => address | 1,
        };
        if count < WAITERS_MAX {
            page[WAITERS + count].store(entry, Relaxed);
        }
        count += 1;
    }
    page[WAITER_COUNT].store(count as u64, Relaxed);
    page[HAS_WOKEN].store(0, Relaxed);
}
