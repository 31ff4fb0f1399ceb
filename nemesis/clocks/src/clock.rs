//! The clocks of a node: a page of shared memory that its owner writes and the node's programs read.
//!
//! The page is a seqlock. Both sides read the machine's clock inside it, so no program sees its monotonic clock go back when the rate changes.

use std::fs::File;
use std::io;
use std::mem::offset_of;
use std::num::NonZeroUsize;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, FromRawFd, OwnedFd, RawFd};
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::ptr::NonNull;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::time::{Duration, SystemTime};

use nemesis_policy::clock::Shift;
use nix::sys::memfd::{MFdFlags, memfd_create};
use nix::sys::mman::{MapFlags, ProtFlags, mmap, munmap};

use crate::machine::{monotonic_nanos, origins};
use crate::setting::{NodeClockId, Setting, WALL_CLOCKS};

/// The size of the shared memory.
pub(crate) const PAGE_BYTES: usize = 4096;

const SETTING_WORDS: usize = size_of::<Setting>() / size_of::<i64>();

/// The shared memory. The code in [`code`](crate::x86_64::code) reads it too.
#[repr(C)]
struct Page {
    /// Incremented before and after the setting is written, so it is odd meanwhile.
    sequence: AtomicU64,
    /// How many programs were started with this clock.
    started: AtomicU64,
    /// How many programs were started but read the real time.
    missed: AtomicU64,
    /// A [`Setting`].
    setting: [AtomicI64; SETTING_WORDS],
}

/// Offsets within the page, for the injected code.
pub(crate) mod layout {
    use super::{Page, Setting, offset_of};

    const SETTING: usize = offset_of!(Page, setting);
    pub(crate) const SINCE: usize = SETTING + offset_of!(Setting, since);
    pub(crate) const GAINED: usize = SETTING + offset_of!(Setting, gained);
    pub(crate) const MONOTONIC_AHEAD: usize = SETTING + offset_of!(Setting, monotonic_ahead);
    pub(crate) const WALL_AHEAD: usize = SETTING + offset_of!(Setting, wall_ahead);
    pub(crate) const SWING: usize = SETTING + offset_of!(Setting, swing);
    pub(crate) const HALF_PERIOD: usize = SETTING + offset_of!(Setting, half_period);
    pub(crate) const ORIGINS: usize = SETTING + offset_of!(Setting, origins);
    const _: () = assert!(size_of::<Page>() <= super::PAGE_BYTES);
}

/// The clocks of a node at one moment.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Snapshot {
    pub(crate) setting: Setting,
    /// The machine's monotonic clock, in nanoseconds.
    pub(crate) now: i64,
}

/// The clocks of a node. They show the real time until they are [set](Clock::set).
#[derive(Debug)]
pub struct Clock {
    file: File,
    page: NonNull<Page>,
}

// SAFETY: all fields of the page are atomic.
unsafe impl Send for Clock {}
// SAFETY: the same.
unsafe impl Sync for Clock {}

impl Clock {
    /// A new clock that shows the real time.
    pub fn new() -> io::Result<Self> {
        let file = File::from(memfd_create(c"clock", MFdFlags::MFD_CLOEXEC)?);
        file.set_len(PAGE_BYTES as u64)?;
        let clock = Self::open(file)?;
        clock.page().store(Setting { origins: origins(), ..Setting::default() });
        Ok(clock)
    }

    /// The clock that the parent of this process has passed with [`Clock::pass_to`]. Call it only once.
    pub fn inherited(number: RawFd) -> io::Result<Self> {
        // SAFETY: changes the flags of a descriptor, if there is one, so that no child inherits it again.
        if unsafe { libc::fcntl(number, libc::F_SETFD, libc::FD_CLOEXEC) } < 0 {
            return Err(io::Error::last_os_error());
        }
        // SAFETY: it is open, and was opened for this call.
        Self::open(File::from(unsafe { OwnedFd::from_raw_fd(number) }))
    }

    /// Lets a program inherit the clock. Returns the number that it passes to [`Clock::inherited`].
    pub fn pass_to(&self, program: &mut Command) -> io::Result<RawFd> {
        let copy = self.file.try_clone()?;
        let number = copy.as_raw_fd();
        let inherit = move || {
            // SAFETY: changes the flags of a descriptor that this closure owns, and only in the child.
            match unsafe { libc::fcntl(copy.as_raw_fd(), libc::F_SETFD, 0) } {
                0 => Ok(()),
                _ => Err(io::Error::last_os_error()),
            }
        };
        // SAFETY: the closure makes one system call and allocates nothing.
        unsafe { program.pre_exec(inherit) };
        Ok(number)
    }

    fn open(file: File) -> io::Result<Self> {
        if file.metadata()?.len() != PAGE_BYTES as u64 {
            return Err(io::Error::new(io::ErrorKind::InvalidData, "this file is not a clock"));
        }
        let size = NonZeroUsize::new(PAGE_BYTES).expect("a page has a size");
        let access = ProtFlags::PROT_READ | ProtFlags::PROT_WRITE;
        // SAFETY: the kernel chooses an address that is free.
        let page = unsafe { mmap(None, size, access, MapFlags::MAP_SHARED, &file, 0) }?;
        Ok(Self { file, page: page.cast() })
    }

    /// Sets the clock. Every program that uses it reads the new time from now on.
    pub fn set(&self, shift: Shift) {
        let page = self.page();
        let origins = origins();
        while page.sequence.fetch_or(1, Ordering::SeqCst) % 2 == 1 {
            std::hint::spin_loop();
        }
        let mut setting = page.load().followed_by(shift, monotonic_nanos());
        // The machine's own wall clock may have been set meanwhile.
        for id in WALL_CLOCKS {
            setting.origins[id as usize] = origins[id as usize];
        }
        page.store(setting);
        page.sequence.fetch_add(1, Ordering::SeqCst);
    }

    /// The time of day that it shows.
    pub fn time_of_day(&self) -> SystemTime {
        let nanos = self.snapshot().read(NodeClockId::REALTIME);
        SystemTime::UNIX_EPOCH + Duration::from_nanos(u64::try_from(nanos).unwrap_or(0))
    }

    /// The offset of its wall clock in nanoseconds, when the machine's monotonic clock shows this time.
    pub fn nanos_ahead_at(&self, monotonic_nanos: i64) -> i64 {
        self.snapshot().setting.ahead(NodeClockId::REALTIME, monotonic_nanos)
    }

    /// The same for its monotonic clock: what all drifts so far have added up to.
    pub fn monotonic_nanos_ahead_at(&self, monotonic_nanos: i64) -> i64 {
        self.snapshot().setting.ahead(NodeClockId::MONOTONIC, monotonic_nanos)
    }

    /// How many programs were started with this clock.
    pub fn started(&self) -> u64 {
        self.page().started.load(Ordering::Relaxed)
    }

    /// How many programs were started but read the real time, because they are 32-bit programs or another program traces them.
    pub fn missed(&self) -> u64 {
        self.page().missed.load(Ordering::Relaxed)
    }

    pub(crate) fn snapshot(&self) -> Snapshot {
        let page = self.page();
        loop {
            let sequence = page.sequence.load(Ordering::SeqCst);
            let snapshot = Snapshot { setting: page.load(), now: monotonic_nanos() };
            if sequence.is_multiple_of(2) && page.sequence.load(Ordering::SeqCst) == sequence {
                return snapshot;
            }
            std::hint::spin_loop();
        }
    }

    pub(crate) fn count_started(&self) {
        self.page().started.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn count_missed(&self) {
        self.page().missed.fetch_add(1, Ordering::Relaxed);
    }

    fn page(&self) -> &Page {
        // SAFETY: the page is mapped until this is dropped, and any content is valid.
        unsafe { self.page.as_ref() }
    }
}

impl Page {
    fn load(&self) -> Setting {
        let [since, gained, monotonic_ahead, wall_ahead, swing, half_period, origins @ ..] =
            self.setting.each_ref().map(|word| word.load(Ordering::Acquire));
        Setting { since, gained, monotonic_ahead, wall_ahead, swing, half_period, origins }
    }

    fn store(&self, setting: Setting) {
        let Setting { since, gained, monotonic_ahead, wall_ahead, swing, half_period, origins } = setting;
        let values =
            [since, gained, monotonic_ahead, wall_ahead, swing, half_period].into_iter().chain(origins);
        for (word, value) in self.setting.iter().zip(values) {
            word.store(value, Ordering::Release);
        }
    }
}

impl Snapshot {
    /// What `clock` shows, in nanoseconds.
    pub(crate) fn read(&self, clock: NodeClockId) -> i64 {
        self.setting.read(clock, self.now)
    }
}

impl AsFd for Clock {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.file.as_fd()
    }
}

impl Drop for Clock {
    fn drop(&mut self) {
        // SAFETY: nothing refers to the page any more.
        let _ = unsafe { munmap(self.page.cast(), PAGE_BYTES) };
    }
}
