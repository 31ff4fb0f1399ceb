//! Injects the clock into a program right after `execve`: maps the clock page and the code, and points `AT_SYSINFO_EHDR` to the copy of the
//! vDSO.
//!
//! A small loader, written over the program's entry point, does the mapping. Then the original instructions are restored, and the program
//! starts.

use std::io;

use libc::user_regs_struct;

use crate::x86_64::code::{self, CLOCK, IMAGE, TABLE};
use crate::x86_64::tracee::{Tracee, WORD};
use crate::x86_64::vdso::Vdso;

/// The code segment of 64-bit programs.
const SEGMENT_64: u64 = 0x33;

/// An injection in progress.
#[derive(Debug)]
pub(crate) struct Injection {
    tracee: Tracee,
    /// As the kernel had set them.
    registers: user_regs_struct,
    /// The original words at the entry point.
    replaced: Vec<u64>,
    vdso: Entry,
    /// The program's signal mask. During the injection all signals are blocked.
    blocked: u64,
}

/// The `AT_SYSINFO_EHDR` entry of the auxiliary vector.
#[derive(Debug, Clone, Copy)]
struct Entry {
    pointer: u64,
    address: u64,
}

impl Injection {
    /// Starts the loader in a program that has stopped after `execve`.
    ///
    /// # Errors
    /// When the program cannot have a clock, for example because it is a 32-bit program. It is then left unchanged.
    pub(crate) fn begin(tracee: Tracee) -> io::Result<Self> {
        let registers = tracee.registers()?;
        if registers.cs != SEGMENT_64 {
            return Err(io::ErrorKind::Unsupported.into());
        }
        let vdso = find_vdso(tracee, registers.rsp)?;
        let loader_words = loader_words(registers.rip);
        let replaced = loader_words.map(|(pointer, _)| tracee.read(pointer)).collect::<io::Result<_>>()?;
        for (pointer, word) in self::loader_words(registers.rip) {
            tracee.write(pointer, word)?;
        }
        let blocked = tracee.replace_signal_mask(u64::MAX)?;
        tracee.resume(0)?;
        Ok(Self { tracee, registers, replaced, vdso, blocked })
    }

    /// Restores and starts the program after the loader has run.
    ///
    /// # Errors
    /// When the mapping failed. The program then reads the real time, unless it was killed.
    pub(crate) fn finish(self, vdso: &Vdso) -> io::Result<()> {
        let result = self.install(vdso);
        self.tracee.detach(0);
        result
    }

    fn install(&self, vdso: &Vdso) -> io::Result<()> {
        let mapped = self.tracee.registers()?;
        self.tracee.replace_signal_mask(self.blocked)?;
        for ((pointer, _), word) in loader_words(self.registers.rip).zip(&self.replaced) {
            self.tracee.write(pointer, *word)?;
        }
        self.tracee.set_registers(&user_regs_struct { rax: 0, orig_rax: u64::MAX, ..self.registers })?;
        if (mapped.r12, mapped.r13) != (CLOCK as u64, IMAGE as u64) {
            return Err(io::ErrorKind::AddrInUse.into());
        }
        for (pointer, function) in (TABLE as u64..).step_by(WORD as usize).zip(vdso.table(self.vdso.address))
        {
            self.tracee.write(pointer, function)?;
        }
        self.tracee.write(self.vdso.pointer, IMAGE as u64)
    }
}

/// The words of the loader, and where they are written.
fn loader_words(first: u64) -> impl Iterator<Item = (u64, u64)> {
    let word = |bytes: &[u8]| {
        let mut word = [0xcc; WORD as usize];
        word[..bytes.len()].copy_from_slice(bytes);
        u64::from_le_bytes(word)
    };
    (first..).step_by(WORD as usize).zip(code::loader().chunks(WORD as usize).map(word))
}

/// Finds the vDSO in the auxiliary vector. The initial stack holds `argc`, the null-terminated `argv` and `envp`, and then pairs of a type
/// and a value.
fn find_vdso(tracee: Tracee, stack: u64) -> io::Result<Entry> {
    let mut pointer = stack + WORD * (tracee.read(stack)? + 2);
    while tracee.read(pointer)? != 0 {
        pointer += WORD;
    }
    pointer += WORD;
    loop {
        match tracee.read(pointer)? {
            libc::AT_SYSINFO_EHDR => {
                return Ok(Entry { pointer: pointer + WORD, address: tracee.read(pointer + WORD)? });
            }
            libc::AT_NULL => return Err(io::ErrorKind::NotFound.into()),
            _ => pointer += 2 * WORD,
        }
    }
}
