//! The vDSO that programs get in place of the kernel's. It reads virtual time from a shared page, without a system call.
//!
//! Each read advances the clock a little, and after some hundred reads the next one is a system call. So a loop that waits for the clock ends,
//! and other threads run meanwhile.

use std::fs::File;
use std::io::{self, Write};
use std::os::fd::OwnedFd;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use binaries::write::constants::{
    DT_HASH, DT_SONAME, DT_STRSZ, DT_STRTAB, DT_SYMENT, DT_SYMTAB, DT_VERDEF, DT_VERDEFNUM, DT_VERSYM,
    ET_DYN, PF_R, PF_X, PT_DYNAMIC, PT_LOAD,
};
use binaries::write::{self, SYMBOL_BYTES, Segment, SymbolTable};
use rustix::fs::{MemfdFlags, SealFlags, fcntl_add_seals, memfd_create};

use crate::sys::snapshot::PROCSIM_SCRIPT_CODE;
use crate::sys::{PROCSIM_VDSO_CODE, SharedPage};
use crate::time::nanos;
use crate::tracee::SYSCALL_INSTRUCTION;

pub(crate) const PAGE_BYTES: usize = 4096;

/// The memory that programs share with the simulation. Only its first page is used by every step.
pub(crate) const SHARED_BYTES: usize = 3 * PAGE_BYTES;

/// Where programs map the image. The shared pages follow it, in memory and in the file.
pub(crate) const IMAGE_ADDRESS: u64 = 0x6f00_0000_0000;
pub(crate) const PAGE_ADDRESS: u64 = IMAGE_ADDRESS + PAGE_BYTES as u64;

// The words of the shared page.
pub(crate) const MONOTONIC: usize = 0;
pub(crate) const TIME_OF_DAY_OFFSET: usize = 1;
pub(crate) const READS_LEFT: usize = 2;
pub(crate) const LATE_READ_DELAY: usize = 3;
const SCRATCH: usize = 8;
const SCRATCH_WORDS: usize = 64;
pub(crate) const FIRST_FREE_WORD: usize = SCRATCH + SCRATCH_WORDS;

/// Memory for the arguments and results of system calls that the simulation makes in a program.
pub(crate) const SCRATCH_ADDRESS: u64 = PAGE_ADDRESS + 8 * SCRATCH as u64;

/// A `syscall` instruction for those calls. It follows the functions.
pub(crate) const SYSCALL_ADDRESS: u64 = IMAGE_ADDRESS + (CODE + FUNCTIONS.len() * FUNCTION_BYTES) as u64;

/// The loop that makes several calls for a snapshot. It follows that instruction.
pub(crate) const SCRIPT_ADDRESS: u64 = SYSCALL_ADDRESS + SYSCALL_INSTRUCTION.len() as u64;

/// How long a read of the clock takes.
pub(crate) const READ_NS: u64 = 50;
const READS_BETWEEN_CALLS: u64 = 100;
const READS_BETWEEN_CALLS_AT_WORK: u64 = 500;

/// Once only so many reads are left before a system call, a thread is probably timing a computation, which takes no virtual time.
pub(crate) const LATE_READS: u64 = 76;
/// Those reads are this much slower, so that a program that doubles a loop until it takes a microsecond comes to an end, as .NET does.
const LATE_READ_DELAY_NS: u64 = 2_000;

const SONAME: &str = "linux-vdso.so.1";

/// The version of all symbols. Go's runtime crashes without one.
const VERSION: &str = "LINUX_2.6";

/// The functions in the order of their code, and the room that each has.
const FUNCTIONS: [&str; 4] = ["__vdso_clock_gettime", "__vdso_gettimeofday", "__vdso_time", "__vdso_getcpu"];
pub(crate) const FUNCTION_BYTES: usize = 128;

// The offsets of the parts of the image.
const DYNAMIC: usize = 0xb0;
const HASH_TABLE: usize = 0x180;
const SYMBOL_VERSIONS: usize = 0x1a0;
const VERSION_DEFINITIONS: usize = 0x1b0;
const SYMBOLS: usize = 0x200;
const STRINGS: usize = 0x300;
const CODE: usize = 0x400;

/// How fast a thread can read the clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reads {
    /// With [`LATE_READS`].
    SlowingDown,
    /// As on a real machine, for a thread that reads it while it works.
    Steady,
}

/// The vDSO of one host.
#[derive(Debug)]
pub(crate) struct Vdso {
    file: OwnedFd,
    page: SharedPage,
    /// The monotonic clock as it was last published.
    published_ns: u64,
}

impl Vdso {
    pub(crate) fn new() -> io::Result<Self> {
        let mut file = File::from(memfd_create("vdso", MemfdFlags::CLOEXEC | MemfdFlags::ALLOW_SEALING)?);
        file.write_all(&image())?;
        file.set_len((PAGE_BYTES + SHARED_BYTES) as u64)?;
        fcntl_add_seals(&file, SealFlags::SHRINK | SealFlags::GROW | SealFlags::SEAL)?;
        let file = OwnedFd::from(file);
        Ok(Self { page: SharedPage::map(&file, PAGE_BYTES)?, file, published_ns: 0 })
    }

    pub(crate) const fn file(&self) -> &OwnedFd {
        &self.file
    }

    pub(crate) fn page(&self) -> &[AtomicU64] {
        self.page.words()
    }

    /// The words of the shared page.
    pub(crate) fn save(&self) -> Vec<u64> {
        self.page().iter().map(|word| word.load(Relaxed)).collect()
    }

    pub(crate) fn load(&self, saved: &[u64]) {
        self.page().iter().zip(saved).for_each(|(word, saved)| word.store(*saved, Relaxed));
    }

    pub(crate) fn replace_with(&mut self, copy: Self) {
        *self = Self { published_ns: self.published_ns, ..copy };
    }

    /// Sets the clocks before a thread runs.
    pub(crate) fn publish(&mut self, monotonic: Duration, time_of_day: Duration, reads: Reads) {
        let (count, late_delay_ns) = match reads {
            Reads::SlowingDown => (READS_BETWEEN_CALLS, LATE_READ_DELAY_NS),
            Reads::Steady => (READS_BETWEEN_CALLS_AT_WORK, 0),
        };
        self.published_ns = nanos(monotonic);
        let words = self.page.words();
        words[MONOTONIC].store(self.published_ns, Relaxed);
        words[TIME_OF_DAY_OFFSET].store(nanos(time_of_day).wrapping_sub(self.published_ns), Relaxed);
        words[LATE_READ_DELAY].store(late_delay_ns, Relaxed);
        words[READS_LEFT].store(count, Relaxed);
    }

    /// How far the thread's reads have advanced the clock since [`Self::publish`].
    pub(crate) fn advance(&self) -> Duration {
        let advance = self.page.words()[MONOTONIC].load(Relaxed).saturating_sub(self.published_ns);
        // A program can write anything to the page.
        Duration::from_nanos(advance.min(READS_BETWEEN_CALLS * READ_NS + LATE_READS * LATE_READ_DELAY_NS))
    }

    /// Whether the thread has read the clock so often that its next read is a system call.
    pub(crate) fn has_no_reads_left(&self) -> bool {
        self.page.words()[READS_LEFT].load(Relaxed).cast_signed() <= 0
    }

    /// The first word at [`SCRATCH_ADDRESS`].
    pub(crate) fn scratch(&self) -> u64 {
        self.page.words()[SCRATCH].load(Relaxed)
    }
}

/// A minimal ELF shared object: one segment, whose offsets are its addresses.
fn image() -> Vec<u8> {
    let mut table = SymbolTable::new(SONAME);
    let versions = table.define_version(VERSION);
    for (index, name) in FUNCTIONS.into_iter().enumerate() {
        table.export(name, CODE + index * FUNCTION_BYTES, FUNCTION_BYTES);
    }
    let dynamic = write::dynamic_section(&[
        (DT_HASH, HASH_TABLE),
        (DT_STRTAB, STRINGS),
        (DT_SYMTAB, SYMBOLS),
        (DT_STRSZ, table.strings().len()),
        (DT_SYMENT, SYMBOL_BYTES),
        (DT_SONAME, SymbolTable::NAME),
        (DT_VERSYM, SYMBOL_VERSIONS),
        (DT_VERDEF, VERSION_DEFINITIONS),
        (DT_VERDEFNUM, 2),
    ]);
    let segments = [
        Segment::of_shared_object(PT_LOAD, PF_R | PF_X, 0, PAGE_BYTES, 8),
        Segment::of_shared_object(PT_DYNAMIC, PF_R, DYNAMIC, dynamic.len(), 8),
    ];
    write::file(&[
        (0, &write::headers(ET_DYN, 0, &segments).expect("it has few segments")),
        (DYNAMIC, &dynamic),
        (HASH_TABLE, &table.hash_table()),
        (SYMBOL_VERSIONS, [0, 2, 2, 2, 2].map(u16::to_le_bytes).as_flattened()),
        (VERSION_DEFINITIONS, &versions),
        (SYMBOLS, table.symbols()),
        (STRINGS, table.strings()),
        (CODE, &[&PROCSIM_VDSO_CODE[..], &SYSCALL_INSTRUCTION, &PROCSIM_SCRIPT_CODE].concat()),
        (PAGE_BYTES, &[]),
    ])
}
