//! Finds threads that wait for another thread in a loop without a system call. Nothing else would run while they do.
//!
//! Real time decides when a thread is inspected, and that moment should leave no trace. So the thread is always left at the same
//! instruction of its loop. If every round has the same registers and operands, its state is then the same in every run.
//!
//! A loop that counts its rounds cannot be told from a long computation. It is taken for a wait only when the run would have to end
//! otherwise. Its count differs between runs; if that matters, the checksums of the calls show it.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use iced_x86::{Decoder, DecoderOptions, Instruction, Mnemonic, OpKind, Register};
use libc::user_regs_struct;

use crate::buffered::trampoline::BREAKPOINT;
use crate::error::{Obstacle, StepError};
use crate::tracee::{Stop, Tracee};

/// A thread is inspected after this much CPU time, and whenever that has doubled.
const FIRST_INSPECTION: Duration = Duration::from_millis(20);

/// An inspection makes one single step for this much CPU time so far, which slows a long computation down by about a quarter.
const CPU_TIME_PER_STEP: Duration = Duration::from_micros(200);

/// The most single steps of one inspection. They must cover three rounds of a loop.
const STEPS_MAX: usize = 15_000;

/// A thread in a loop is stalled for this long. The time doubles while it stays in the loop.
const STALL_MIN: Duration = Duration::from_millis(1);
const DOUBLINGS_MAX: u32 = 6;

/// A loop that no other thread has ended after so many stalls is not a wait. They take five seconds, which is less than any system has to
/// recover, so that a stalled computation ends the simulation before it counts as a downtime.
const STALLS_MAX: u32 = 80;

const INSTRUCTION_BYTES_MAX: usize = 15;

/// What decides how an instruction behaves.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct State {
    instruction_pointer: u64,
    flags: u64,
    /// In the order of [`GENERAL_REGISTERS`].
    registers: [u64; 16],
    x87_registers: [u32; 32],
    sse_registers: [u32; 64],
    /// The beginning of its operand in memory, if it has one.
    operand: [u8; 8],
}

const GENERAL_REGISTERS: [Register; 16] = {
    use Register::{R8, R9, R10, R11, R12, R13, R14, R15, RAX, RBP, RBX, RCX, RDI, RDX, RSI, RSP};
    [RAX, RCX, RDX, RBX, RSP, RBP, RSI, RDI, R8, R9, R10, R11, R12, R13, R14, R15]
};

/// The carry, parity, zero, sign and overflow flags.
const ARITHMETIC_FLAGS: u64 = 0x8c5;

#[derive(Debug)]
pub(crate) struct Detector {
    /// The most CPU time between two system calls.
    limit: Duration,
    /// The loops that have reached the limit before.
    known: BTreeSet<Vec<u64>>,
    interrupted: Arc<AtomicBool>,
}

/// A loop in which a thread is stalled.
#[derive(Debug)]
pub(crate) struct Spin {
    /// The addresses of the instructions of one round. The thread is at the first.
    path: Vec<u64>,
    stalls: u32,
}

/// Why a thread does not run.
#[derive(Debug)]
pub(crate) enum Halt {
    Stop(Stop),
    Spin(Spin),
}

impl Detector {
    pub(crate) const fn new(limit: Duration, interrupted: Arc<AtomicBool>) -> Self {
        Self { limit, known: BTreeSet::new(), interrupted }
    }

    /// Waits for a thread that was resumed.
    pub(crate) fn wait(&mut self, tracee: &Tracee) -> Result<Halt, StepError> {
        let mut used = Duration::ZERO;
        loop {
            let more = used.max(FIRST_INSPECTION).min(self.limit - used);
            if let Some(stop) = tracee.wait_within(more, &self.interrupted)? {
                return Ok(Halt::Stop(stop));
            }
            used += more;
            if let Some(halt) = self.inspect(tracee, used)? {
                return Ok(halt);
            }
            if used == self.limit {
                return Err(endless(tracee));
            }
            tracee.run_on()?;
        }
    }

    /// Interrupts a thread that has `used` so much CPU time, and single-steps it. `None` if it seems to make progress.
    fn inspect(&mut self, tracee: &Tracee, used: Duration) -> Result<Option<Halt>, StepError> {
        match tracee.interrupt()? {
            Stop::Other => {}
            stop => return Ok(Some(Halt::Stop(stop))),
        }
        let mut states = Vec::new();
        for _ in 0..STEPS_MAX.min(used.div_duration_f64(CPU_TIME_PER_STEP) as usize) {
            let Some(state) = state(tracee)? else { return Ok(None) };
            states.push(state);
            if let Some(stop) = step(tracee)? {
                return Ok(Some(Halt::Stop(stop)));
            }
        }
        let addresses: Vec<u64> = states.iter().map(|state| state.instruction_pointer).collect();
        let exact = period(&states);
        let Some(length) = exact.or_else(|| period(&addresses)) else { return Ok(None) };
        // The last round is also the next one. It is rotated to begin at the same place in every run.
        let last = states.len() - length;
        let offset = if exact.is_some() {
            least_rotation(&states[last..])
        } else {
            least_rotation(&addresses[last..])
        };
        let (before, after) = addresses[last..].split_at(offset);
        let path = [after, before].concat();
        if exact.is_none() && used == self.limit {
            self.known.insert(path.clone());
        }
        if exact.is_none() && !self.known.contains(&path) {
            return Ok(None);
        }
        follow(tracee, before, Spin { path, stalls: 0 })
    }
}

impl Spin {
    /// How long the thread is stalled now.
    pub(crate) fn stall(&self) -> Duration {
        STALL_MIN * 2_u32.pow(self.stalls.min(DOUBLINGS_MAX))
    }

    /// Lets the thread make one more round. `None` if it has left the loop, and can be resumed.
    pub(crate) fn next_round(self, tracee: &Tracee) -> Result<Option<Halt>, StepError> {
        if STALLS_MAX <= self.stalls {
            return Err(endless(tracee));
        }
        follow(tracee, &self.path.clone(), Self { stalls: self.stalls + 1, ..self })
    }
}

/// Single-steps a thread to the beginning of `spin`. `None` if it does not take the `path`.
fn follow(tracee: &Tracee, path: &[u64], spin: Spin) -> Result<Option<Halt>, StepError> {
    for address in path {
        // A breakpoint would look like the end of the single step.
        if tracee.registers()?.rip != *address || tracee.read(*address, 1) == Ok(vec![BREAKPOINT]) {
            return Ok(None);
        }
        if let Some(stop) = step(tracee)? {
            return Ok(Some(Halt::Stop(stop)));
        }
    }
    Ok((tracee.registers()?.rip == spin.path[0]).then_some(Halt::Spin(spin)))
}

/// Runs one instruction. Returns the stop if it has caused one.
fn step(tracee: &Tracee) -> Result<Option<Stop>, StepError> {
    Ok(Some(tracee.step_instruction()?).filter(|stop| *stop != Stop::Signal(libc::SIGTRAP)))
}

fn endless(tracee: &Tracee) -> StepError {
    StepError::Obstacle(Obstacle::Spin(tracee.last_name()))
}

/// The shortest period of `items`, if they have at least three.
fn period<T: PartialEq>(items: &[T]) -> Option<usize> {
    (1..=items.len() / 3).find(|length| items.starts_with(&items[*length..]))
}

/// Where the rotation of `items` begins that is least in lexicographic order.
fn least_rotation<T: Ord>(items: &[T]) -> usize {
    let rotation = |start: usize| items[start..].iter().chain(&items[..start]);
    (0..items.len()).min_by(|one, other| rotation(*one).cmp(rotation(*other))).unwrap_or(0)
}

/// `None` if the next instruction cannot be single-stepped unnoticed.
fn state(tracee: &Tracee) -> Result<Option<State>, StepError> {
    let regs = tracee.registers()?;
    let mut code = [0; INSTRUCTION_BYTES_MAX];
    tracee.read_some(regs.rip, &mut code);
    let instruction = Decoder::with_ip(64, &code, regs.rip, DecoderOptions::NONE).decode();
    if matches!(
        instruction.mnemonic(),
        Mnemonic::Syscall | Mnemonic::Int3 | Mnemonic::Pushf | Mnemonic::Pushfq
    ) {
        return Ok(None);
    }
    let mut operand = [0; 8];
    if let Some(address) = operand_address(&instruction, &regs) {
        tracee.read_some(address, &mut operand);
    }
    let flags = regs.eflags & ARITHMETIC_FLAGS;
    let floating_point = tracee.floating_point_registers()?;
    Ok(Some(State {
        instruction_pointer: regs.rip,
        flags,
        registers: general_registers(&regs),
        x87_registers: floating_point.st_space,
        sse_registers: floating_point.xmm_space,
        operand,
    }))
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
