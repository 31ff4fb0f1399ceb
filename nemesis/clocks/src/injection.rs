//! The preparation of a program that was just executed: it maps the clock and the code, and finds them where it looks for the vDSO.
//!
//! A few instructions at the program's first address do the mapping. Then the old ones are written back, and the program begins.

use std::io;

use libc::user_regs_struct;

use crate::code::{self, CLOCK, IMAGE, TABLE};
use crate::tracee::{Tracee, WORD};
use crate::vdso::Vdso;

/// The code segment of 64-bit programs.
const SEGMENT_64: u64 = 0x33;

/// A program that maps its clock.
#[derive(Debug)]
pub(crate) struct Injection {
    tracee: Tracee,
    /// As the kernel had set them.
    registers: user_regs_struct,
    /// What was at the program's first address.
    replaced: Vec<u64>,
    vdso: Entry,
    /// The signals that the program blocks. Meanwhile it blocks all.
    blocked: u64,
}

/// The entry that tells the program where its vDSO is.
#[derive(Debug, Clone, Copy)]
struct Entry {
    place: u64,
    address: u64,
}

impl Injection {
    /// Lets a program that stopped after its execution map the clock.
    ///
    /// # Errors
    /// When it cannot have one, for example because it is a 32-bit program. Nothing was changed then.
    pub(crate) fn begin(tracee: Tracee) -> io::Result<Self> {
        let registers = tracee.registers()?;
        if registers.cs != SEGMENT_64 {
            return Err(io::ErrorKind::Unsupported.into());
        }
        let vdso = find_vdso(tracee, registers.rsp)?;
        let places = places(registers.rip);
        let replaced = places.map(|(place, _)| tracee.read(place)).collect::<io::Result<_>>()?;
        for (place, word) in self::places(registers.rip) {
            tracee.write(place, word)?;
        }
        let blocked = tracee.replace_signal_mask(u64::MAX)?;
        tracee.resume(0)?;
        Ok(Self { tracee, registers, replaced, vdso, blocked })
    }

    /// Lets the program begin after it has mapped the clock.
    ///
    /// # Errors
    /// When it could not. It begins with the true time then, or was killed.
    pub(crate) fn finish(self, vdso: &Vdso) -> io::Result<()> {
        let result = self.install(vdso);
        self.tracee.detach(0);
        result
    }

    fn install(&self, vdso: &Vdso) -> io::Result<()> {
        let mapped = self.tracee.registers()?;
        self.tracee.replace_signal_mask(self.blocked)?;
        for ((place, _), word) in places(self.registers.rip).zip(&self.replaced) {
            self.tracee.write(place, *word)?;
        }
        self.tracee.set_registers(&user_regs_struct { rax: 0, orig_rax: u64::MAX, ..self.registers })?;
        if (mapped.r12, mapped.r13) != (CLOCK as u64, IMAGE as u64) {
            return Err(io::ErrorKind::AddrInUse.into());
        }
        for (place, function) in (TABLE as u64..).step_by(WORD as usize).zip(vdso.table(self.vdso.address)) {
            self.tracee.write(place, function)?;
        }
        self.tracee.write(self.vdso.place, IMAGE as u64)
    }
}

/// The words of the loader, and where they are written.
fn places(first: u64) -> impl Iterator<Item = (u64, u64)> {
    let word = |bytes: &[u8]| {
        let mut word = [0xcc; WORD as usize];
        word[..bytes.len()].copy_from_slice(bytes);
        u64::from_le_bytes(word)
    };
    (first..).step_by(WORD as usize).zip(code::loader().chunks(WORD as usize).map(word))
}

/// Finds the entry on the stack of a new program. There are the number of arguments, the arguments, the environment, each with a zero behind
/// it, and then pairs of a kind and a value.
fn find_vdso(tracee: Tracee, stack: u64) -> io::Result<Entry> {
    let mut place = stack + WORD * (tracee.read(stack)? + 2);
    while tracee.read(place)? != 0 {
        place += WORD;
    }
    place += WORD;
    loop {
        match tracee.read(place)? {
            libc::AT_SYSINFO_EHDR => {
                return Ok(Entry { place: place + WORD, address: tracee.read(place + WORD)? });
            }
            libc::AT_NULL => return Err(io::ErrorKind::NotFound.into()),
            _ => place += 2 * WORD,
        }
    }
}
