//! Prepares a program between its `execve` and its first instruction.

use std::io;
use std::rc::Rc;

use libc::user_regs_struct;
use rand::Rng;
use syscalls::Sysno;

use super::{Outcome, Step, ThreadId};
use crate::cpuid::MaskedCpu;
use crate::error::StepError;
use crate::hardware_rng::Code;
use crate::launch::VDSO_PATH;
use crate::procfs;
use crate::tracee::{Call, SYSCALL_INSTRUCTION};
use crate::vdso::{IMAGE_ADDRESS, PAGE_ADDRESS, PAGE_BYTES, SHARED_BYTES};

/// The number of random bytes that the kernel gives a program.
const RANDOM_BYTES: usize = 16;

/// The red zone below the stack pointer, and room for a path.
const BELOW_STACK: u64 = 256;

impl Step<'_> {
    /// The first program of a host also gets `rdtsc` trapped, which its descendants inherit.
    pub(super) fn prepare_first_program(&mut self) -> Result<(), StepError> {
        self.prepare_program()?;
        let trap_counter = Call::new(Sysno::prctl, &[libc::PR_SET_TSC as u64, libc::PR_TSC_SIGSEGV as u64]);
        self.at_entry_point(|step, regs| step.inject(regs, trap_counter).map(drop))
    }

    /// Makes the pending `execve` of a process with several threads. If it succeeds, the caller takes the place of the first one.
    pub(crate) fn exec_beside_siblings(&mut self) -> Result<Outcome, StepError> {
        let process = self.thread.process;
        let leader = self.process().pid;
        let others = self.host.threads.values().filter(|other| other.process == process);
        let (ids, mut tids): (Vec<_>, Vec<_>) = others.map(|other| (other.id, other.tracee.tid())).unzip();
        tids.retain(|tid| *tid != leader);
        if let Some(error) = self.thread.tracee.exec_beside(leader, &tids)? {
            return Ok(Outcome::Return(error));
        }
        ids.into_iter().chain([self.thread.id]).for_each(|id| self.host.forget_thread(id));
        self.thread.id = ThreadId(process.0);
        self.thread.may_have_signal = true;
        self.host.scheduler.add(self.thread.id);
        self.host.wake_robust_futexes();
        self.prepare_program()?;
        Ok(Outcome::Pass)
    }

    pub(super) fn prepare_program(&mut self) -> Result<(), StepError> {
        self.thread.tracee.run_to_syscall_boundary()?;
        self.thread.exit_futex = 0;
        self.thread.program = self.shared.profiler.note_start(&procfs::name(self.thread.tracee.tid()));
        let process = self.process();
        process.forget_program();
        let timers = std::mem::take(&mut process.posix_timers);
        if let Some(parent) = process.vfork_parent.take() {
            self.host.scheduler.end_vfork(parent);
        }
        for timer in timers.into_values() {
            self.host.timers.remove(timer);
        }
        self.host.network.note_activity();
        self.at_entry_point(|step, regs| {
            step.process().auxv = step.rewrite_auxiliary_vector(regs.rsp)?;
            if step.host.software.masked_cpu().is_some() {
                step.inject(regs, MaskedCpu::trap())?;
                crate::sys::cpuid::trap_in_tracer();
            }
            step.map_vdso(regs)
        })?;
        self.patch_code()?;
        Ok(self.prepare_code()?)
    }

    /// Lets `work` make system calls with an instruction that is put at the entry point for the time being.
    fn at_entry_point(
        &mut self,
        work: impl FnOnce(&mut Self, user_regs_struct) -> Result<(), StepError>,
    ) -> Result<(), StepError> {
        let regs = self.thread.tracee.registers()?;
        let code = self.thread.tracee.read(regs.rip, SYSCALL_INSTRUCTION.len()).map_err(io::Error::from)?;
        self.thread.tracee.write_code(regs.rip, &SYSCALL_INSTRUCTION)?;
        work(self, regs)?;
        self.thread.tracee.write_code(regs.rip, &code)?;
        Ok(self.thread.tracee.set_registers(regs)?)
    }

    fn inject(&mut self, regs: user_regs_struct, call: Call) -> Result<u64, StepError> {
        let result = self.thread.tracee.execute_at(regs.rip, regs, call)?;
        u64::try_from(result).map_err(|_| {
            let error = io::Error::from_raw_os_error(-result as i32);
            io::Error::other(format!("cannot prepare a program: {}: {error}", call.name())).into()
        })
    }

    /// Names our vDSO in the vector, replaces its random bytes and what it says about the CPU, and returns it.
    fn rewrite_auxiliary_vector(&mut self, stack_pointer: u64) -> Result<Rc<[u8]>, StepError> {
        let tracee = &self.thread.tracee;
        // The stack has the number of arguments, two lists that each end with 0, and the vector.
        let mut stack = vec![0; PAGE_BYTES];
        while tracee.read_some(stack_pointer, &mut stack) == stack.len() {
            stack.resize(4 * stack.len(), 0);
        }
        let words: Vec<u64> = stack.as_chunks().0.iter().map(|word| u64::from_ne_bytes(*word)).collect();
        let mut list_ends = (1..words.len()).filter(|index| words[*index] == 0);
        let start =
            list_ends.nth(1).ok_or_else(|| io::Error::other("a program has no auxiliary vector"))? + 1;
        let mut vector = Vec::new();
        for &[kind, value] in words[start..].as_chunks().0 {
            if kind == libc::AT_RANDOM {
                let mut random = [0; RANDOM_BYTES];
                self.host.entropy.fill_bytes(&mut random);
                tracee.write(value, &random)?;
            }
            let value = match (kind, self.host.software.masked_cpu()) {
                (libc::AT_SYSINFO_EHDR, _) => IMAGE_ADDRESS,
                (_, Some(_)) => MaskedCpu::auxiliary_value(kind, value),
                (_, None) => value,
            };
            vector.extend([kind, value]);
            if kind == libc::AT_NULL {
                break;
            }
        }
        tracee.write_words(stack_pointer + 8 * start as u64, &vector)?;
        Ok(vector.into_iter().flat_map(u64::to_ne_bytes).collect())
    }

    fn map_vdso(&mut self, regs: user_regs_struct) -> Result<(), StepError> {
        let path = regs.rsp - BELOW_STACK;
        self.thread.tracee.write(path, VDSO_PATH)?;
        let file = self.inject(regs, Call::new(Sysno::open, &[path, libc::O_RDWR as u64]))?;
        let flags = (libc::MAP_SHARED | libc::MAP_FIXED) as u64;
        let parts =
            [(IMAGE_ADDRESS, PAGE_BYTES, libc::PROT_EXEC), (PAGE_ADDRESS, SHARED_BYTES, libc::PROT_WRITE)];
        for (address, bytes, access) in parts {
            let protection = (libc::PROT_READ | access) as u64;
            let args = [address, bytes as u64, protection, flags, file, address - IMAGE_ADDRESS];
            self.inject(regs, Call::new(Sysno::mmap, &args))?;
        }
        self.inject(regs, Call::new(Sysno::close, &[file])).map(drop)
    }

    /// Patches the code that the kernel has mapped: the program and its interpreter.
    fn patch_code(&mut self) -> Result<(), StepError> {
        for mapping in procfs::mappings(self.thread.tracee.tid())? {
            if let Some(inode) = mapping.inode
                && mapping.permissions == "r-xp"
            {
                let code = Code {
                    inode,
                    offset: mapping.offset,
                    length: mapping.addresses.end - mapping.addresses.start,
                };
                self.shared.hardware_rng.patch(&self.thread.tracee, mapping.addresses.start, code)?;
            }
        }
        Ok(())
    }
}
