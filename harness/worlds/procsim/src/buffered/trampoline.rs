//! Rewrites a call site so that it jumps to its own copy of the code in `sys::trampoline`.
//!
//! Only two shapes are rewritten. They cover glibc and Go; all other sites keep stopping.
//!
//! * `mov eax, N; syscall`: the jump replaces the `mov`, and a call that is not buffered goes back to the `syscall`.
//! * `syscall; cmp rax, N`: the jump replaces both. Other threads may be stopped between the two, and signal frames may return there. So
//!   the trampoline is placed such that the jump has an `int3` at that address, and [`after_breakpoint`] tells where to go on.

use crate::code::ProcessCode;
use crate::instructions::{DISTANCE_MAX, decodings_from};
use crate::procfs::Mapping;
use crate::sys::{PROCSIM_TRAMPOLINE_CODE, TRAMPOLINE_BYTES};
use crate::tracee::{Call, SYSCALL_INSTRUCTION, Tracee};
use crate::vdso::PAGE_BYTES;

pub(crate) const BREAKPOINT: u8 = 0xcc;
const MOV_EAX: u8 = 0xb8;
const CMP_RAX: [u8; 2] = [0x48, 0x3d];
const JMP: u8 = 0xe9;
const NOP: u8 = 0x90;
const JUMP_BYTES: usize = 5;
const CMP_BYTES: usize = 6;

// The parts of a trampoline that differ between sites, by their offsets. `sys::trampoline` leaves room for them.
/// The `mov`, or nothing.
const PROLOGUE: usize = 0;
/// Makes the call with a stop.
pub(crate) const UNBUFFERED: usize = DONE - JUMP_BYTES;
/// Goes on after the call.
pub(crate) const DONE: usize = SITE - CMP_BYTES - JUMP_BYTES;
/// The address after the site's `syscall`.
pub(crate) const SITE: usize = TRAMPOLINE_BYTES - size_of::<u64>();

/// The size of a trampoline's mapping. It may cross the end of a page.
pub(crate) const MAPPING_BYTES: u64 = 2 * PAGE_BYTES as u64;

/// The second byte of a jump's distance stays the same if the target moves by this much.
const STRIDE: u64 = 1 << 16;
const STRIDES_MAX: u64 = 30_000;

/// A call site that can be rewritten.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Site {
    /// The address after the `syscall`.
    after_call: u64,
    shape: Shape,
}

/// With the instruction that moves to the trampoline.
#[derive(Debug, Clone, Copy)]
enum Shape {
    MovBefore([u8; JUMP_BYTES]),
    CmpAfter([u8; CMP_BYTES]),
}

impl Site {
    /// The site of `call`, which returns to `after_call`.
    pub(crate) fn find(tracee: &Tracee, code: &ProcessCode, call: Call, after_call: u64) -> Option<Self> {
        let before_bytes = DISTANCE_MAX + JUMP_BYTES + SYSCALL_INSTRUCTION.len();
        let start = after_call.wrapping_sub(before_bytes as u64);
        let mut before = tracee.read(start, before_bytes).ok()?;
        code.hide_breakpoints(start, &mut before);
        let mov: [u8; JUMP_BYTES] = *before[DISTANCE_MAX..].first_chunk()?;
        let is_mov = mov[0] == MOV_EAX
            && mov[1..] == (call.number as u32).to_le_bytes()
            && decodings_from(&before, DISTANCE_MAX).all(|mut instructions| {
                instructions.next().is_some_and(|first| first.ip() == DISTANCE_MAX as u64)
            });
        let cmp: [u8; CMP_BYTES] = *tracee.read(after_call, CMP_BYTES).ok()?.first_chunk()?;
        if matches!(mov, [JMP, ..]) || site_of(tracee, after_call.wrapping_sub(DONE as u64)).is_some() {
            None
        } else if is_mov {
            Some(Self { after_call, shape: Shape::MovBefore(mov) })
        } else if cmp.starts_with(&CMP_RAX) {
            Some(Self { after_call, shape: Shape::CmpAfter(cmp) })
        } else {
            None
        }
    }

    /// The nearest free address below the site for its trampoline. Above it, the heap may grow. `None` also for generated code, which its
    /// program may move or change.
    pub(crate) fn place(self, mappings: &[Mapping]) -> Option<u64> {
        let code = mappings.iter().find(|mapping| mapping.addresses.contains(&self.after_call))?;
        if code.inode.is_none() || code.permissions != "r-xp" {
            return None;
        }
        let is_free = |entry: &u64| {
            let start = mapping_of(*entry);
            let next = mappings.partition_point(|mapping| mapping.addresses.end <= start);
            STRIDE <= start && start + MAPPING_BYTES <= mappings[next].addresses.start
        };
        let origin = self.jump_address() + JUMP_BYTES as u64 + (u64::from(BREAKPOINT) << 8);
        (1..STRIDES_MAX).map_while(|strides| origin.checked_sub(strides * STRIDE)).find(is_free)
    }

    /// Writes the trampoline to `entry`, which is mapped, and the jump to it.
    pub(crate) fn rewrite(self, tracee: &Tracee, entry: u64) -> std::io::Result<()> {
        let mut code = PROCSIM_TRAMPOLINE_CODE;
        let mut put = |offset: usize, bytes: &[u8]| code[offset..][..bytes.len()].copy_from_slice(bytes);
        let jump_at = |offset: usize, to| jump(entry + offset as u64, to);
        match self.shape {
            Shape::MovBefore(mov) => {
                put(PROLOGUE, &mov);
                put(UNBUFFERED, &jump_at(UNBUFFERED, self.after_call - SYSCALL_INSTRUCTION.len() as u64));
                put(DONE, &jump_at(DONE, self.after_call));
            }
            Shape::CmpAfter(cmp) => {
                put(UNBUFFERED, &[&[NOP; 3][..], &SYSCALL_INSTRUCTION].concat());
                put(DONE, &cmp);
                put(DONE + CMP_BYTES, &jump_at(DONE + CMP_BYTES, self.after_call + CMP_BYTES as u64));
            }
        }
        put(SITE, &self.after_call.to_le_bytes());
        tracee.write_code(entry, &code)?;
        tracee.write_code(self.jump_address(), &jump(self.jump_address(), entry))
    }

    const fn jump_address(self) -> u64 {
        let call = self.after_call - SYSCALL_INSTRUCTION.len() as u64;
        match self.shape {
            Shape::MovBefore(_) => call - JUMP_BYTES as u64,
            Shape::CmpAfter(_) => call,
        }
    }
}

/// Where the mapping of a trampoline begins.
pub(crate) const fn mapping_of(entry: u64) -> u64 {
    entry - entry % PAGE_BYTES as u64
}

/// Where a thread goes on that has executed the `int3` before `address`, if that is part of a jump to a trampoline.
pub(crate) fn after_breakpoint(tracee: &Tracee, address: u64) -> Option<u64> {
    let after_call = address.checked_sub(1)?;
    let jump_address = after_call.checked_sub(SYSCALL_INSTRUCTION.len() as u64)?;
    let [JMP, distance @ ..] = *tracee.read(jump_address, JUMP_BYTES).ok()?.first_chunk::<JUMP_BYTES>()?
    else {
        return None;
    };
    let entry = (jump_address + JUMP_BYTES as u64).wrapping_add_signed(i32::from_le_bytes(distance).into());
    (site_of(tracee, entry)? == after_call).then_some(entry + DONE as u64)
}

/// The address at the site that stands for `address`, if a trampoline's call returns there. A signal handler must see that one: it may
/// unwind the stack, as `pthread_cancel` does.
pub(crate) fn original_address(tracee: &Tracee, address: u64) -> Option<u64> {
    site_of(tracee, address.checked_sub(DONE as u64)?)
}

/// `None` if there is no trampoline at `entry`.
fn site_of(tracee: &Tracee, entry: u64) -> Option<u64> {
    let code = tracee.read(entry, TRAMPOLINE_BYTES).ok()?;
    let common = PROLOGUE + JUMP_BYTES..UNBUFFERED;
    (code[common.clone()] == PROCSIM_TRAMPOLINE_CODE[common])
        .then(|| u64::from_le_bytes(*code.last_chunk().expect("a trampoline ends with its site")))
}

fn jump(from: u64, to: u64) -> [u8; JUMP_BYTES] {
    let distance = i32::try_from(to.wrapping_sub(from + JUMP_BYTES as u64) as i64);
    let [a, b, c, d] = distance.expect("a trampoline is near its site").to_le_bytes();
    [JMP, a, b, c, d]
}
