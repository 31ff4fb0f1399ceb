//! Walks the stack of a stopped thread: by `.eh_frame`, by Go's table of functions, and otherwise by frame pointers.

use binaries::go;
use gimli::{CfaRule, Register, RegisterRule, UnwindTableRow};
use libc::user_regs_struct;

use super::Frame;
use super::address_space::{AddressSpace, Located, Modules, vdso_function};
use crate::buffered::trampoline::{self, DONE};
use crate::sys::{PROCSIM_TRAMPOLINE_CODE, TRAMPOLINE_BYTES};
use crate::tracee::Tracee;
use crate::vdso::PAGE_BYTES;

// The numbers that DWARF gives to registers.
const RBP: usize = 6;
const RSP: usize = 7;
const RIP: usize = 16;

/// `mov rax, 15; syscall`, to which a signal handler returns.
const SIGRETURN: [u8; 9] = [0x48, 0xc7, 0xc0, 0x0f, 0, 0, 0, 0x0f, 0x05];

/// The offset of the registers in a `ucontext_t`.
const CONTEXT_REGISTERS: u64 = 40;

/// A function of our vDSO has at most so many words on the stack.
const VDSO_FRAME_WORDS: u64 = 3;

/// Bytes that all trampolines have in common, and their offset.
const TRAMPOLINE_SIGNATURE: std::ops::Range<usize> = 5..32;

pub(super) struct Unwinder<'a> {
    pub(super) tracee: &'a Tracee,
    pub(super) space: &'a AddressSpace,
    pub(super) modules: &'a mut Modules,
    pub(super) detail: Detail,
}

/// What is looked up for each frame.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Detail {
    Function,
    /// Also its line, and the functions that were inlined there.
    Source,
}

/// Where the innermost frame is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Top {
    Interrupted,
    /// That call may be the last instruction of its function.
    AfterCall,
}

/// The registers of a frame, by their numbers in DWARF.
#[derive(Debug, Clone, Copy)]
struct Registers([u64; RIP + 1]);

impl Unwinder<'_> {
    /// The innermost frame comes first.
    pub(super) fn frames(&mut self, regs: &user_regs_struct, count_max: usize) -> Vec<Frame> {
        self.walk(Registers::of(regs), Top::Interrupted, count_max)
    }

    /// Those of a stack that no thread uses, and that goes on at `return_address`.
    pub(super) fn frames_of_parked(
        &mut self,
        stack_pointer: u64,
        return_address: u64,
        count_max: usize,
    ) -> Vec<Frame> {
        let mut registers = Registers([0; _]);
        registers.0[RSP] = stack_pointer;
        registers.0[RIP] = return_address;
        self.walk(registers, Top::AfterCall, count_max)
    }

    fn walk(&mut self, registers: Registers, top: Top, count_max: usize) -> Vec<Frame> {
        let mut frames = Vec::new();
        let mut next = Some(registers);
        let mut is_interrupted = top == Top::Interrupted;
        while let Some(mut registers) = next
            && frames.len() < count_max
        {
            if is_interrupted {
                registers.0[RIP] = outside_trampoline(self.tracee, registers.0[RIP]);
            }
            let address = registers.0[RIP];
            if self.tracee.read(address, SIGRETURN.len()).is_ok_and(|code| code == SIGRETURN) {
                frames.push(Frame::of_signal(address));
                next = self.before_signal(registers);
                is_interrupted = true;
                continue;
            }
            let within = if is_interrupted { address } else { address.saturating_sub(1) };
            match self.detail {
                Detail::Function => frames.push(self.space.frame(address, within, self.modules)),
                Detail::Source => frames.extend(self.space.frames_with_lines(address, within, self.modules)),
            }
            next = self.caller(registers, within).filter(|caller| {
                self.space.mapping(caller.0[RIP]).is_some() && caller.0[RSP] != registers.0[RSP]
            });
            is_interrupted = false;
        }
        frames
    }

    fn caller(&mut self, registers: Registers, within: u64) -> Option<Registers> {
        if self.space.mapping(within).is_none() {
            // It has called an invalid pointer.
            return self.return_from(registers, 0);
        }
        if vdso_function(within).is_some() {
            let mut callers =
                (0..=VDSO_FRAME_WORDS).filter_map(|words| self.return_from(registers, 8 * words));
            return callers.find(|caller| self.space.mapping(caller.0[RIP]).is_some());
        }
        let Some(Located { module, address }) = self.space.locate(within, self.modules) else {
            return self.by_frame_pointer(registers);
        };
        match module.go().and_then(|table| table.find(address)).map(go::Place::caller) {
            Some(go::Caller::None) => None,
            Some(go::Caller::ByFramePointer) => self.by_frame_pointer(registers),
            Some(go::Caller::Above(0)) => self.return_from(registers, 0),
            Some(go::Caller::Above(bytes)) => {
                let mut caller = self.return_from(registers, bytes)?;
                caller.0[RBP] = self.word(caller.0[RSP].wrapping_sub(16))?;
                Some(caller)
            }
            None => match module.frame_layout(address) {
                Some(layout) => self.by_layout(registers, &layout),
                None => self.by_frame_pointer(registers),
            },
        }
    }

    fn by_layout(&self, registers: Registers, layout: &UnwindTableRow<usize>) -> Option<Registers> {
        let &CfaRule::RegisterAndOffset { register, offset } = layout.cfa() else {
            return self.by_frame_pointer(registers);
        };
        let frame = registers.0.get(usize::from(register.0))?.wrapping_add_signed(offset);
        let mut caller = registers;
        caller.0[RSP] = frame;
        for (number, value) in (0..).zip(&mut caller.0) {
            match layout.register(Register(number)) {
                RegisterRule::Offset(offset) => *value = self.word(frame.wrapping_add_signed(offset))?,
                RegisterRule::ValOffset(offset) => *value = frame.wrapping_add_signed(offset),
                RegisterRule::Register(other) => *value = *registers.0.get(usize::from(other.0))?,
                _ if usize::from(number) == RIP => return None,
                _ => {}
            }
        }
        Some(caller)
    }

    fn by_frame_pointer(&self, mut registers: Registers) -> Option<Registers> {
        registers.0[RSP] = registers.0[RBP];
        registers.0[RBP] = self.word(registers.0[RBP])?;
        self.return_from(registers, 8)
    }

    /// The registers after a return to the address that is so many `bytes` above the stack pointer.
    fn return_from(&self, mut registers: Registers, bytes: u64) -> Option<Registers> {
        let slot = registers.0[RSP].checked_add(bytes)?;
        registers.0[RIP] = self.word(slot)?;
        registers.0[RSP] = slot.checked_add(8)?;
        Some(registers)
    }

    fn before_signal(&self, registers: Registers) -> Option<Registers> {
        let [r8, r9, r10, r11, r12, r13, r14, r15, rdi, rsi, rbp, rbx, rdx, rax, rcx, rsp, rip] =
            self.tracee.read_words(registers.0[RSP].checked_add(CONTEXT_REGISTERS)?).ok()?;
        Some(Registers([rax, rdx, rcx, rbx, rsi, rdi, rbp, rsp, r8, r9, r10, r11, r12, r13, r14, r15, rip]))
    }

    fn word(&self, address: u64) -> Option<u64> {
        self.tracee.read_words(address).ok().map(|[word]| word)
    }
}

impl Registers {
    const fn of(regs: &user_regs_struct) -> Self {
        let &user_regs_struct {
            rax,
            rdx,
            rcx,
            rbx,
            rsi,
            rdi,
            rbp,
            rsp,
            r8,
            r9,
            r10,
            r11,
            r12,
            r13,
            r14,
            r15,
            rip,
            ..
        } = regs;
        Self([rax, rdx, rcx, rbx, rsi, rdi, rbp, rsp, r8, r9, r10, r11, r12, r13, r14, r15, rip])
    }
}

/// The call site that a trampoline stands for, if `address` is in one. A trampoline leaves the stack as it is there.
pub(super) fn outside_trampoline(tracee: &Tracee, address: u64) -> u64 {
    let page = address - address % PAGE_BYTES as u64;
    let site_from = |start: u64| {
        let mut code = [0; 2 * TRAMPOLINE_BYTES];
        let length = tracee.read_some(start, &mut code);
        let found = memchr::memmem::find(&code[..length], &PROCSIM_TRAMPOLINE_CODE[TRAMPOLINE_SIGNATURE])?;
        let entry = (start + found as u64).checked_sub(TRAMPOLINE_SIGNATURE.start as u64)?;
        let site = trampoline::original_address(tracee, entry + DONE as u64)?;
        (entry..entry + TRAMPOLINE_BYTES as u64).contains(&address).then_some(site)
    };
    // The page before may not be mapped.
    let earliest = address.saturating_sub(TRAMPOLINE_BYTES as u64);
    site_from(earliest).or_else(|| site_from(page.max(earliest))).unwrap_or(address)
}
