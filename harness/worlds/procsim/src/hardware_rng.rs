//! The instructions `rdrand` and `rdseed`. The CPU cannot trap them, so they are replaced with an invalid instruction when code is mapped.
//!
//! Their bytes also occur inside other instructions and in tables. A match counts only if decoding from several earlier offsets finds an
//! instruction there, and one of the next instructions uses the carry flag, by which both report success.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;

use iced_x86::{Instruction, Mnemonic};
use libc::user_regs_struct;

use crate::descriptor::Inode;
use crate::instructions::decodings_from;
use crate::tracee::Tracee;

/// The opcode of both. The next byte selects the instruction and its register.
const OPCODE: [u8; 2] = [0x0f, 0xc7];
const SELECTOR_MIN: u8 = 0xf0;

/// `ud0`, which compilers do not emit. It takes the place of [`OPCODE`].
const TRAP: [u8; 2] = [0x0f, 0xff];

/// The carry flag must be used by one of so many instructions.
const FOLLOWING_INSTRUCTIONS: usize = 6;

const CARRY_FLAG: u64 = 1;

/// Carry, parity, adjust, zero, sign and overflow.
const ARITHMETIC_FLAGS: u64 = 0x8d5;

/// Code that is mapped from a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Code {
    pub(crate) inode: Inode,
    pub(crate) offset: u64,
    pub(crate) length: u64,
}

/// The offsets of the opcodes in all code that has been searched.
#[derive(Debug, Default)]
pub(crate) struct Sites(BTreeMap<Code, Vec<usize>>);

impl Sites {
    /// The number of a device that is gone is used again.
    pub(crate) fn forget_devices(&mut self, is_gone: impl Fn(u64) -> bool) {
        self.0.retain(|code, _| !is_gone(code.inode.device));
    }

    /// Replaces the instructions in `code`, which a process has mapped at `address`.
    pub(crate) fn patch(&mut self, tracee: &Tracee, address: u64, code: Code) -> io::Result<()> {
        let sites = self.0.entry(code).or_insert_with(|| search(tracee, address..address + code.length));
        for site in sites {
            let site = address + *site as u64;
            // The file may have been replaced since it was searched.
            if tracee.read(site, OPCODE.len()).is_ok_and(|bytes| bytes == OPCODE) {
                tracee.write_code(site, &TRAP)?;
            }
        }
        Ok(())
    }
}

/// If `code` begins with a replaced instruction, carries it out with the value `random`.
pub(crate) fn emulate(code: &[u8], regs: &mut user_regs_struct, random: impl FnOnce() -> u64) -> bool {
    let (is_16_bits, rest) = match code {
        [0x66, rest @ ..] => (true, rest),
        rest => (false, rest),
    };
    let (rex, rest) = match rest {
        [rex @ 0x40..=0x4f, rest @ ..] => (*rex, rest),
        rest => (0, rest),
    };
    let Some([selector @ SELECTOR_MIN..=u8::MAX, after @ ..]) = rest.strip_prefix(&TRAP) else {
        return false;
    };
    regs.rip += (code.len() - after.len()) as u64;
    regs.eflags = regs.eflags & !ARITHMETIC_FLAGS | CARRY_FLAG;
    let user_regs_struct {
        rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15, ..
    } = regs;
    let registers = [rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15];
    let register = &mut *registers[usize::from((rex & 1) << 3 | selector & 7)];
    let is_64_bits = rex & 8 != 0;
    *register = match (is_64_bits, is_16_bits) {
        (true, _) => random(),
        (false, true) => *register & !0xffff | random() & 0xffff,
        (false, false) => random() & 0xffff_ffff,
    };
    true
}

fn search(tracee: &Tracee, addresses: Range<u64>) -> Vec<usize> {
    const CHUNK_BYTES: usize = 256 << 10;
    const OVERLAP: usize = 256;
    let length = (addresses.end - addresses.start) as usize;
    let mut buffer = vec![0; CHUNK_BYTES + 2 * OVERLAP];
    let mut sites = Vec::new();
    for chunk in (0..length).step_by(CHUNK_BYTES) {
        let start = chunk.saturating_sub(OVERLAP);
        let end = length.min(chunk + CHUNK_BYTES + OVERLAP);
        let read = tracee.read_some(addresses.start + start as u64, &mut buffer[..end - start]);
        let code = &buffer[..read];
        for site in memchr::memmem::find_iter(code, &OPCODE) {
            let has_selector =
                code.get(site + OPCODE.len()).is_some_and(|selector| SELECTOR_MIN <= *selector);
            if has_selector
                && (chunk..chunk + CHUNK_BYTES).contains(&(start + site))
                && is_instruction(code, site)
            {
                sites.push(start + site);
            }
        }
    }
    sites
}

fn is_instruction(code: &[u8], site: usize) -> bool {
    decodings_from(code, site).all(|mut instructions| {
        let is_random = |found: Instruction| matches!(found.mnemonic(), Mnemonic::Rdrand | Mnemonic::Rdseed);
        instructions.next().is_some_and(is_random)
            && instructions.take(FOLLOWING_INSTRUCTIONS).any(uses_carry)
    })
}

fn uses_carry(instruction: Instruction) -> bool {
    use Mnemonic::{Adc, Cmovae, Cmovb, Jae, Jb, Sbb, Setae, Setb};
    matches!(instruction.mnemonic(), Adc | Cmovae | Cmovb | Jae | Jb | Sbb | Setae | Setb)
}
