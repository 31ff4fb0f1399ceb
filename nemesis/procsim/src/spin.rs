//! Finds threads that wait for another thread in a loop without a system call. Nothing else would run while they do.
//!
//! Real time decides when a thread is examined, so the examination must leave no trace of that moment. A loop counts only if each round
//! has the same registers and operands as the one before, and the thread is then always left at the same instruction of the round.

use iced_x86::{Decoder, DecoderOptions, Instruction, Mnemonic, OpKind, Register};
use libc::user_regs_struct;

use crate::error::StepError;
use crate::tracee::{Stop, Tracee};

/// The most single steps of one examination. A round may have a third as many instructions.
pub(crate) const STEPS_MAX: usize = 15_000;

const INSTRUCTION_BYTES_MAX: usize = 15;

/// What decides how an instruction behaves.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct State {
    instruction_pointer: u64,
    flags: u64,
    /// In the order of [`GENERAL_REGISTERS`].
    registers: [u64; 16],
    /// The beginning of its operand in memory, if it has one.
    operand: [u8; 8],
}

const GENERAL_REGISTERS: [Register; 16] = {
    use Register::{R8, R9, R10, R11, R12, R13, R14, R15, RAX, RBP, RBX, RCX, RDI, RDX, RSI, RSP};
    [RAX, RCX, RDX, RBX, RSP, RBP, RSI, RDI, R8, R9, R10, R11, R12, R13, R14, R15]
};

/// The carry, parity, zero, sign and overflow flags.
const ARITHMETIC_FLAGS: u64 = 0x8c5;

/// Makes up to so many single `steps`. Returns [`Stop::Spinning`] if the thread is in such a loop, or any other stop that came first. `None` if the
/// thread makes progress.
pub(crate) fn examine(tracee: &Tracee, steps: usize) -> Result<Option<Stop>, StepError> {
    let mut states: Vec<State> = Vec::new();
    let mut destination = None;
    for _ in 0..steps.min(STEPS_MAX) {
        let Some(state) = state(tracee)? else { break };
        states.push(state);
        destination = destination.or_else(|| repeated_round(&states)?.iter().min().copied());
        if destination == Some(state) {
            return Ok(Some(Stop::Spinning));
        }
        match tracee.step_instruction()? {
            Stop::Signal(libc::SIGTRAP) => {}
            stop => return Ok(Some(stop)),
        }
    }
    Ok(None)
}

/// The last round, if `states` end with the same round twice.
fn repeated_round(states: &[State]) -> Option<&[State]> {
    (1..=states.len() / 2).find_map(|length| {
        let (before, round) = states.split_at(states.len() - length);
        before.ends_with(round).then_some(round)
    })
}

/// `None` if the next instruction cannot be single-stepped unnoticed.
fn state(tracee: &Tracee) -> Result<Option<State>, StepError> {
    let regs = tracee.registers()?;
    let mut code = [0; INSTRUCTION_BYTES_MAX];
    tracee.read_some(regs.rip, &mut code);
    let instruction = Decoder::with_ip(64, &code, regs.rip, DecoderOptions::NONE).decode();
    if matches!(instruction.mnemonic(), Mnemonic::Syscall | Mnemonic::Pushf | Mnemonic::Pushfq) {
        return Ok(None);
    }
    let mut operand = [0; 8];
    if let Some(address) = operand_address(&instruction, &regs) {
        tracee.read_some(address, &mut operand);
    }
    let flags = regs.eflags & ARITHMETIC_FLAGS;
    Ok(Some(State { instruction_pointer: regs.rip, flags, registers: general_registers(&regs), operand }))
}

fn operand_address(instruction: &Instruction, regs: &user_regs_struct) -> Option<u64> {
    let operand =
        (0..instruction.op_count()).find(|operand| instruction.op_kind(*operand) == OpKind::Memory)?;
    instruction.virtual_address(operand, 0, |register, _, _| match register {
        Register::FS => Some(regs.fs_base),
        Register::GS => Some(regs.gs_base),
        Register::CS | Register::DS | Register::ES | Register::SS => Some(0),
        _ => Some(general_registers(regs)[GENERAL_REGISTERS.iter().position(|known| *known == register)?]),
    })
}

const fn general_registers(regs: &user_regs_struct) -> [u64; 16] {
    let &user_regs_struct {
        rax,
        rcx,
        rdx,
        rbx,
        rsp,
        rbp,
        rsi,
        rdi,
        r8,
        r9,
        r10,
        r11,
        r12,
        r13,
        r14,
        r15,
        ..
    } = regs;
    [rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15]
}
