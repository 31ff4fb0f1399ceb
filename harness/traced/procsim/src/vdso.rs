//! The vDSO that programs get in place of the kernel's. It reads virtual time from a shared page, without a system call.
//!
//! Each read advances the clock a little, and after a hundred reads the next one is a system call. So a loop that waits for the clock ends,
//! and other threads run meanwhile.

use std::fs::File;
use std::io::{self, Write};
use std::os::fd::OwnedFd;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use rustix::fs::{MemfdFlags, SealFlags, fcntl_add_seals, memfd_create};

use crate::sys::snapshot::PROCSIM_SCRIPT_CODE;
use crate::sys::{PROCSIM_VDSO_CODE, SharedPage};
use crate::time::nanos;
use crate::tracee::SYSCALL_INSTRUCTION;

pub(crate) const PAGE_BYTES: usize = 4096;

/// Where programs map the image. The shared page follows it, in memory and in the file.
pub(crate) const IMAGE_ADDRESS: u64 = 0x6f00_0000_0000;
pub(crate) const PAGE_ADDRESS: u64 = IMAGE_ADDRESS + PAGE_BYTES as u64;

// The words of the shared page.
pub(crate) const MONOTONIC: usize = 0;
pub(crate) const TIME_OF_DAY_OFFSET: usize = 1;
pub(crate) const READS_LEFT: usize = 2;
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

const SONAME: &str = "linux-vdso.so.1";

/// The version of all symbols, and its ELF hash.
const VERSION: &str = "LINUX_2.6";
const VERSION_HASH: usize = 0x3ae_75f6;

/// The functions in the order of their code, and the room that each has.
const FUNCTIONS: [&str; 4] = ["__vdso_clock_gettime", "__vdso_gettimeofday", "__vdso_time", "__vdso_getcpu"];
pub(crate) const FUNCTION_BYTES: usize = 128;

// The offsets of the parts of the image.
const PROGRAM_HEADERS: usize = 0x40;
const DYNAMIC: usize = 0xb0;
const HASH_TABLE: usize = 0x180;
const SYMBOL_VERSIONS: usize = 0x1a0;
const VERSION_DEFINITIONS: usize = 0x1b0;
const SYMBOLS: usize = 0x200;
const STRINGS: usize = 0x300;
const CODE: usize = 0x400;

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
        file.set_len(2 * PAGE_BYTES as u64)?;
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
    pub(crate) fn publish(&mut self, monotonic: Duration, time_of_day: Duration) {
        self.published_ns = nanos(monotonic);
        let words = self.page.words();
        words[MONOTONIC].store(self.published_ns, Relaxed);
        words[TIME_OF_DAY_OFFSET].store(nanos(time_of_day).wrapping_sub(self.published_ns), Relaxed);
        words[READS_LEFT].store(READS_BETWEEN_CALLS, Relaxed);
    }

    /// How far the thread's reads have advanced the clock since [`Self::publish`].
    pub(crate) fn advance(&self) -> Duration {
        let advance = self.page.words()[MONOTONIC].load(Relaxed).saturating_sub(self.published_ns);
        // A program can write anything to the page.
        Duration::from_nanos(advance.min(READS_BETWEEN_CALLS * READ_NS))
    }

    /// The first word at [`SCRATCH_ADDRESS`].
    pub(crate) fn scratch(&self) -> u64 {
        self.page.words()[SCRATCH].load(Relaxed)
    }
}

/// A minimal ELF shared object: one segment, whose offsets are its addresses.
fn image() -> Vec<u8> {
    const SYMBOL_BYTES: usize = 24;
    let mut strings = format!("\0{SONAME}\0{VERSION}\0");
    let mut symbols = vec![0; SYMBOL_BYTES];
    for (index, name) in FUNCTIONS.into_iter().enumerate() {
        const GLOBAL_FUNCTION: usize = 0x12;
        const SOME_SECTION: usize = 1;
        let address = CODE + index * FUNCTION_BYTES;
        symbols.extend(fields(&[(4, strings.len()), (2, GLOBAL_FUNCTION), (2, SOME_SECTION), (8, address)]));
        symbols.extend(fields(&[(8, FUNCTION_BYTES)]));
        strings.extend([name, "\0"]);
    }
    // One bucket, whose chain leads through symbols 1 to 4.
    let hash_table = [1, FUNCTIONS.len() + 1, 1, 0, 2, 3, 4, 0].map(|word| (4, word));
    let dynamic = [
        [4, HASH_TABLE],                    // DT_HASH
        [5, STRINGS],                       // DT_STRTAB
        [6, SYMBOLS],                       // DT_SYMTAB
        [10, strings.len()],                // DT_STRSZ
        [11, SYMBOL_BYTES],                 // DT_SYMENT
        [14, 1],                            // DT_SONAME
        [0x6fff_fff0, SYMBOL_VERSIONS],     // DT_VERSYM
        [0x6fff_fffc, VERSION_DEFINITIONS], // DT_VERDEF
        [0x6fff_fffd, 2],                   // DT_VERDEFNUM
        [0, 0],                             // DT_NULL
    ];
    let dynamic: Vec<(usize, usize)> = dynamic.into_iter().flatten().map(|word| (8, word)).collect();
    let segments = [
        program_header(libc::PT_LOAD, libc::PF_R | libc::PF_X, 0, PAGE_BYTES),
        program_header(libc::PT_DYNAMIC, libc::PF_R, DYNAMIC, 8 * dynamic.len()),
    ];
    let mut image = vec![0; PAGE_BYTES];
    let mut put = |offset: usize, bytes: &[u8]| image[offset..][..bytes.len()].copy_from_slice(bytes);
    put(0, &elf_header(segments.len()));
    put(PROGRAM_HEADERS, &segments.concat());
    put(DYNAMIC, &fields(&dynamic));
    put(SYMBOL_VERSIONS, &fields(&[0, 2, 2, 2, 2].map(|version| (2, version))));
    put(VERSION_DEFINITIONS, &version_definitions());
    put(HASH_TABLE, &fields(&hash_table));
    put(SYMBOLS, &symbols);
    put(STRINGS, strings.as_bytes());
    put(CODE, &[&PROCSIM_VDSO_CODE[..], &SYSCALL_INSTRUCTION, &PROCSIM_SCRIPT_CODE].concat());
    image
}

/// Version 1 stands for the file itself, and version 2 is [`VERSION`]. Go's runtime crashes without them.
fn version_definitions() -> Vec<u8> {
    const HEADER_BYTES: usize = 20;
    const BASE_FLAG: usize = 1;
    let definition = |flags, index, hash, next, name| {
        fields(&[
            (2, 1),
            (2, flags),
            (2, index),
            (2, 1),
            (4, hash),
            (4, HEADER_BYTES),
            (4, next),
            (4, name),
            (4, 0),
        ])
    };
    [definition(BASE_FLAG, 1, 0, HEADER_BYTES + 8, 1), definition(0, 2, VERSION_HASH, 0, SONAME.len() + 2)]
        .concat()
}

fn elf_header(segments: usize) -> Vec<u8> {
    // 64 bits, little-endian, version 1.
    let identification = b"\x7fELF\x02\x01\x01\0\0\0\0\0\0\0\0\0".to_vec();
    let kind = fields(&[(2, libc::ET_DYN.into()), (2, libc::EM_X86_64.into()), (4, 1)]);
    let offsets = fields(&[(8, 0), (8, PROGRAM_HEADERS), (8, 0), (4, 0)]);
    let sizes = [
        size_of::<libc::Elf64_Ehdr>(),
        size_of::<libc::Elf64_Phdr>(),
        segments,
        size_of::<libc::Elf64_Shdr>(),
    ];
    [identification, kind, offsets, fields(&sizes.map(|size| (2, size)))].concat()
}

fn program_header(kind: u32, flags: u32, offset: usize, length: usize) -> Vec<u8> {
    let extent = [offset, offset, offset, length, length, 8].map(|word| (8, word));
    [fields(&[(4, kind as usize), (4, flags as usize)]), fields(&extent)].concat()
}

/// Little-endian numbers, each given by its width in bytes and its value.
fn fields(fields: &[(usize, usize)]) -> Vec<u8> {
    fields.iter().flat_map(|&(width, value)| value.to_le_bytes().into_iter().take(width)).collect()
}
