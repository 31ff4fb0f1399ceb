//! The instructions at which a thread can be stalled: those by which it may act on what it has checked before.

use iced_x86::{Decoder, DecoderOptions, Instruction, Mnemonic, OpKind, Register};

/// An instruction other than the first one of its function.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Site {
    pub address: u64,
    pub kind: SiteKind,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SiteKind {
    /// Compilers inline locks, so these are often all that is left of one.
    Atomic,
    Call,
    /// To memory that is not addressed through the stack pointer.
    Store,
}

/// The sites of a function with this `code`, which begins at `start`. It has none if any of it does not decode, because it may then have
/// data between its instructions.
pub(crate) fn find(code: &[u8], start: u64) -> Vec<Site> {
    let mut sites = Vec::new();
    for instruction in Decoder::with_ip(64, code, start, DecoderOptions::NONE) {
        if instruction.is_invalid() {
            return Vec::new();
        }
        if instruction.ip() != start {
            sites.extend(kind(&instruction).map(|kind| Site { address: instruction.ip(), kind }));
        }
    }
    sites
}

/// The addresses of the variables that `code`, which begins at `start`, refers to.
pub(crate) fn variables(code: &[u8], start: u64) -> impl Iterator<Item = u64> {
    let instructions = Decoder::with_ip(64, code, start, DecoderOptions::NONE).into_iter();
    instructions.filter(Instruction::is_ip_rel_memory_operand).map(|it| it.ip_rel_memory_address())
}

fn kind(instruction: &Instruction) -> Option<SiteKind> {
    use Mnemonic::{
        Add, And, Call, Dec, Inc, Mov, Movaps, Movdqa, Movdqu, Movq, Movups, Or, Sub, Vmovdqu, Vmovups, Xchg,
    };
    let is_in_memory = instruction.op0_kind() == OpKind::Memory && instruction.memory_base() != Register::RSP;
    match instruction.mnemonic() {
        _ if instruction.has_lock_prefix() => Some(SiteKind::Atomic),
        Xchg if is_in_memory => Some(SiteKind::Atomic),
        Call => Some(SiteKind::Call),
        Add | And | Dec | Inc | Mov | Movaps | Movdqa | Movdqu | Movq | Movups | Or | Sub | Vmovdqu
        | Vmovups
            if is_in_memory =>
        {
            Some(SiteKind::Store)
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CALL: &[u8] = &[0xe8, 0, 0, 0, 0];
    const LOCK_INC: &[u8] = &[0xf0, 0xff, 0x07];
    const STORE: &[u8] = &[0x89, 0x07];
    const LOAD: &[u8] = &[0x8b, 0x07];
    const STORE_TO_STACK: &[u8] = &[0x89, 0x04, 0x24];
    const INVALID: &[u8] = &[0x06];

    #[track_caller]
    fn check(instructions: &[&[u8]], expected: &[(u64, SiteKind)]) {
        let found = find(&instructions.concat(), 0).into_iter().map(|site| (site.address, site.kind));
        assert_eq!(Vec::from_iter(found), expected);
    }

    #[test]
    fn calls_atomics_and_stores_after_the_first_instruction_are_sites() {
        check(
            &[CALL, LOAD, CALL, LOCK_INC, STORE_TO_STACK, STORE],
            &[(7, SiteKind::Call), (12, SiteKind::Atomic), (18, SiteKind::Store)],
        );
    }

    #[test]
    fn a_function_with_data_in_it_has_no_site() {
        check(&[LOAD, CALL, INVALID, CALL], &[]);
        check(&[LOAD, CALL, &CALL[..3]], &[]);
    }
}
