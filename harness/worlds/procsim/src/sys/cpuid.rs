//! Makes the instruction `cpuid` fault.

use std::ptr;
use std::sync::OnceLock;

/// The request of `arch_prctl` that returns 1 if `cpuid` is allowed in the calling thread.
const ARCH_GET_CPUID: u64 = 0x1011;

/// The request that allows it with the argument 1, and traps it with 0.
pub(crate) const ARCH_SET_CPUID: u64 = 0x1012;

/// The handler of `SIGSEGV` that [`on_fault`] has replaced.
static EARLIER_HANDLER: OnceLock<libc::sigaction> = OnceLock::new();

/// Whether the CPU and the kernel can do it.
pub(crate) fn can_trap() -> bool {
    arch_prctl(ARCH_SET_CPUID, 1) == 0
}

/// Traps it in the calling thread too, until that thread next executes it.
///
/// A switch between two threads with different settings writes a register of the CPU, which leaves a virtual machine. A tracer that had
/// another setting than its tracees would be a quarter slower.
pub(crate) fn trap_in_tracer() {
    EARLIER_HANDLER.get_or_init(|| {
        // SAFETY: zeros are valid for both structures, and the handler makes only system calls.
        unsafe {
            let mut earlier: libc::sigaction = std::mem::zeroed();
            let mut action: libc::sigaction = std::mem::zeroed();
            action.sa_sigaction = on_fault as extern "C" fn(i32) as usize;
            action.sa_flags = libc::SA_ONSTACK;
            libc::sigaction(libc::SIGSEGV, &raw const action, &raw mut earlier);
            earlier
        }
    });
    arch_prctl(ARCH_SET_CPUID, 0);
}

/// The instruction is executed again afterwards. If it is not `cpuid`, it faults twice more, and the earlier handler gets the last fault.
extern "C" fn on_fault(_: i32) {
    if arch_prctl(ARCH_GET_CPUID, 0) == 0 {
        arch_prctl(ARCH_SET_CPUID, 1);
    } else if let Some(earlier) = EARLIER_HANDLER.get() {
        // SAFETY: the kernel has filled in the structure.
        unsafe { libc::sigaction(libc::SIGSEGV, earlier, ptr::null_mut()) };
    }
}

fn arch_prctl(request: u64, argument: u64) -> i64 {
    // SAFETY: neither request takes a pointer.
    unsafe { libc::syscall(libc::SYS_arch_prctl, request, argument) }
}

#[cfg(test)]
mod tests {
    use std::arch::x86_64::__cpuid;
    use std::hint::black_box;

    use super::*;

    #[test]
    fn the_tracer_can_still_ask_the_cpu() {
        if !can_trap() {
            return skipped::because("cpuid-faulting", "this CPU cannot trap cpuid");
        }
        let vendor = __cpuid(black_box(0)).ebx;
        trap_in_tracer();
        assert_eq!(arch_prctl(ARCH_GET_CPUID, 0), 0);
        assert_eq!(__cpuid(black_box(0)).ebx, vendor);
        assert_eq!(arch_prctl(ARCH_GET_CPUID, 0), 1);
    }
}
