//! The wall clock of a node: a page of shared memory that its owner writes and the node's programs read.
//!
//! A change is published by one 8-byte store to a counter, which also selects the current setting. So readers never wait for the writer,
//! even if it is killed.

use std::fs::File;
use std::io;
use std::mem::offset_of;
use std::num::NonZeroUsize;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, FromRawFd, OwnedFd, RawFd};
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::ptr::NonNull;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};

use nix::sys::memfd::{MFdFlags, memfd_create};
use nix::sys::mman::{MapFlags, ProtFlags, mmap, munmap};
use nix::time::{ClockId, clock_gettime};

use crate::shift::Shift;

/// The size of the shared memory.
pub(crate) const PAGE_BYTES: usize = 4096;

/// How many settings are kept. A reader notices when its setting was replaced while it read.
const SETTINGS: usize = 32;

/// The shared memory. The code in [`code`](crate::code) reads it too.
#[repr(C)]
pub(crate) struct Page {
    /// How often the clock was set. The setting in effect is this number modulo [`SETTINGS`].
    changes: AtomicU64,
    /// How many programs were started with this clock.
    started: AtomicU64,
    /// How many programs were started but read the real time.
    missed: AtomicU64,
    unused: [u64; 5],
    settings: [Setting; SETTINGS],
}

/// One setting: the offset of the clock, as a function of the time elapsed after `since`.
#[repr(C)]
struct Setting {
    /// Nanoseconds.
    ahead: AtomicI64,
    /// The drift, in nanoseconds per 2^32 nanoseconds.
    gained: AtomicI64,
    /// Nanoseconds to add in every second half period.
    swing: AtomicI64,
    /// Nanoseconds; 0 for none.
    half_period: AtomicI64,
    /// The monotonic time of the change, in nanoseconds.
    since: AtomicI64,
    unused: [u64; 3],
}

/// Offsets within the page, for the injected code.
pub(crate) mod layout {
    use super::{Page, SETTINGS, Setting, offset_of};

    pub(crate) const LAST_SETTING: usize = SETTINGS - 1;
    /// The base-2 logarithm of a setting's size in bytes.
    pub(crate) const SETTING_BITS: usize = size_of::<Setting>().ilog2() as usize;
    pub(crate) const SETTINGS_AT: usize = offset_of!(Page, settings);
    pub(crate) const AHEAD: usize = offset_of!(Setting, ahead);
    pub(crate) const GAINED: usize = offset_of!(Setting, gained);
    pub(crate) const SWING: usize = offset_of!(Setting, swing);
    pub(crate) const HALF_PERIOD: usize = offset_of!(Setting, half_period);
    pub(crate) const SINCE: usize = offset_of!(Setting, since);
    const _: () = assert!(size_of::<Setting>().is_power_of_two() && SETTINGS.is_power_of_two());
    const _: () = assert!(size_of::<Page>() <= super::PAGE_BYTES);
}

/// The wall clock of a node. It shows the real time until it is [set](Clock::set).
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
    ///
    /// # Errors
    /// When the machine has no memory for it.
    pub fn new() -> io::Result<Self> {
        let file = File::from(memfd_create(c"clock", MFdFlags::MFD_CLOEXEC)?);
        file.set_len(PAGE_BYTES as u64)?;
        Self::open(file)
    }

    /// The clock that the parent of this process has passed with [`Clock::pass_to`]. Call it only once.
    ///
    /// # Errors
    /// When this descriptor is not a clock.
    pub fn inherited(number: RawFd) -> io::Result<Self> {
        // SAFETY: changes the flags of a descriptor, if there is one, so that no child inherits it again.
        if unsafe { libc::fcntl(number, libc::F_SETFD, libc::FD_CLOEXEC) } < 0 {
            return Err(io::Error::last_os_error());
        }
        // SAFETY: it is open, and was opened for this call.
        Self::open(File::from(unsafe { OwnedFd::from_raw_fd(number) }))
    }

    /// Lets a program inherit the clock. Returns the number that it passes to [`Clock::inherited`].
    ///
    /// # Errors
    /// When this process has too many open files.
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
        let change = page.changes.load(Ordering::Relaxed) + 1;
        let (ahead, gained, swing, half_period) = match shift {
            Shift::None => (0, 0, 0, 0),
            Shift::Ahead(ahead) => (ahead.as_nanos(), 0, 0, 0),
            Shift::Drift(drift) => (0, drift.gained(), 0, 0),
            Shift::Strobe { swing, half_period } => {
                (0, 0, swing.as_nanos(), i64::try_from(half_period.as_nanos()).unwrap_or(i64::MAX))
            }
        };
        let setting = &page.settings[change as usize % SETTINGS];
        setting.ahead.store(ahead, Ordering::Relaxed);
        setting.gained.store(gained, Ordering::Relaxed);
        setting.swing.store(swing, Ordering::Relaxed);
        setting.half_period.store(half_period, Ordering::Relaxed);
        setting.since.store(monotonic_nanos(), Ordering::Relaxed);
        page.changes.store(change, Ordering::Release);
    }

    /// Its current offset in nanoseconds.
    #[must_use]
    pub fn nanos_ahead(&self) -> i64 {
        self.nanos_ahead_at(monotonic_nanos())
    }

    /// Its offset in nanoseconds at this monotonic time. [`code`](crate::code) computes the same function.
    #[must_use]
    pub fn nanos_ahead_at(&self, monotonic_nanos: i64) -> i64 {
        let page = self.page();
        loop {
            let change = page.changes.load(Ordering::Acquire);
            let ahead = page.settings[change as usize % SETTINGS].nanos_ahead(monotonic_nanos);
            if page.changes.load(Ordering::Acquire) == change {
                return ahead;
            }
        }
    }

    /// How many programs were started with this clock.
    #[must_use]
    pub fn started(&self) -> u64 {
        self.page().started.load(Ordering::Relaxed)
    }

    /// How many programs were started but read the real time, because they are 32-bit programs or another program traces them.
    #[must_use]
    pub fn missed(&self) -> u64 {
        self.page().missed.load(Ordering::Relaxed)
    }

    /// How often it was set.
    pub(crate) fn changes(&self) -> u64 {
        self.page().changes.load(Ordering::Acquire)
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

impl Setting {
    fn nanos_ahead(&self, now: i64) -> i64 {
        let elapsed = (now - self.since.load(Ordering::Relaxed)).max(0);
        let gained = (i128::from(elapsed) * i128::from(self.gained.load(Ordering::Relaxed))) >> 32;
        let ahead = self.ahead.load(Ordering::Relaxed) + gained as i64;
        match self.half_period.load(Ordering::Relaxed) {
            0 => ahead,
            half_period if elapsed / half_period % 2 == 0 => ahead,
            _ => ahead + self.swing.load(Ordering::Relaxed),
        }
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

fn monotonic_nanos() -> i64 {
    let now = clock_gettime(ClockId::CLOCK_MONOTONIC).expect("every Linux has this clock");
    now.tv_sec() * 1_000_000_000 + now.tv_nsec()
}
