//! Undoes what a breakpoint does to SIGTRAP. If that is blocked or ignored, the kernel unblocks it and resets its handler.

use libc::user_regs_struct;
use syscalls::Sysno;

use crate::calls::Handled;
use crate::error::StepError;
use crate::host::{Outcome, Step};
use crate::procfs::{SignalSet, Status};
use crate::sys::swap_signal_mask;
use crate::tracee::Call;
use crate::vdso::{SCRATCH_ADDRESS, SYSCALL_ADDRESS};

const TRAP: SignalSet = SignalSet::of(&[libc::SIGTRAP]);

/// Without a handler, nothing shows whether SIGTRAP was blocked. A thread that blocks these has blocked all signals.
const SYNCHRONOUS: SignalSet = SignalSet::of(&[libc::SIGILL, libc::SIGABRT, libc::SIGBUS, libc::SIGFPE]);

/// The kernel's `sigaction`: the handler, the flags, the restorer and the mask. It is not the default one.
#[derive(Debug, Clone, Copy)]
pub(super) struct TrapAction([u64; 4]);

impl TrapAction {
    pub(super) const fn is_ignore(self) -> bool {
        self.0[0] == libc::SIG_IGN as u64
    }
}

impl Step<'_> {
    /// The filter traps `rt_sigaction` only if it changes the action of SIGTRAP.
    pub(crate) fn set_trap_action(&mut self, call: Call) -> Handled {
        let action: [u64; 4] = self.thread.tracee.read_words(call.args[1])?;
        self.process().code.trap_action = (action[0] != libc::SIG_DFL as u64).then_some(TrapAction(action));
        Ok(Outcome::Pass)
    }

    /// The caller sets the registers afterwards.
    pub(super) fn restore_trap_signal(&mut self, regs: user_regs_struct) -> Result<(), StepError> {
        let tid = self.thread.tracee.tid();
        let mask = SignalSet(swap_signal_mask(tid, u64::MAX)?);
        let mut was_blocked = SYNCHRONOUS.without(mask).is_empty();
        if let Some(action) = self.process().code.trap_action {
            let was_reset = Status::of(tid)?.is_fatal(libc::SIGTRAP);
            if !action.is_ignore() {
                was_blocked = was_reset;
            }
            if was_reset {
                self.thread.tracee.write_words(SCRATCH_ADDRESS, &action.0)?;
                let args = [libc::SIGTRAP as u64, SCRATCH_ADDRESS, 0, size_of::<SignalSet>() as u64];
                self.thread.tracee.execute_at(
                    SYSCALL_ADDRESS,
                    regs,
                    Call::new(Sysno::rt_sigaction, &args),
                )?;
            }
        }
        swap_signal_mask(tid, if was_blocked { mask.0 | TRAP.0 } else { mask.0 })?;
        Ok(())
    }
}
