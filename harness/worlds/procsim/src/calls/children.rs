//! The calls that create threads and processes, and wait for their end.

use nix::errno::Errno;
use syscalls::Sysno;

use super::{Handled, SUCCESS};
use crate::error::StepError;
use crate::host::{Outcome, Process, Step, Wait};
use crate::tracee::Call;

/// These would take a child out of the simulation's sight.
const FORBIDDEN_CLONE_FLAGS: i32 = libc::CLONE_UNTRACED
    | libc::CLONE_PARENT
    | libc::CLONE_NEWCGROUP
    | libc::CLONE_NEWIPC
    | libc::CLONE_NEWNET
    | libc::CLONE_NEWNS
    | libc::CLONE_NEWPID
    | libc::CLONE_NEWUSER
    | libc::CLONE_NEWUTS;

/// How the names of the JIT compilers' threads begin, in the JVMs `HotSpot` and `OpenJ9`.
const COMPILER_THREADS: [&[u8]; 4] = [b"C1 Compiler", b"C2 Compiler", b"JVMCI", b"JIT Compilation"];
const THREAD_NAME_BYTES: usize = 16;

const PR_GET_AUXV: i32 = 0x4155_5856;
const PR_SET_SYSCALL_USER_DISPATCH: i32 = 59;

/// A snapshot asks each thread for these only if a program has set them.
const COPIED_SETTINGS: [i32; 3] = [libc::PR_SET_PDEATHSIG, libc::PR_SET_KEEPCAPS, libc::PR_SET_TIMERSLACK];

/// The offset of the child's id in a `siginfo_t`.
const SIGINFO_PID: u64 = 16;

impl Step<'_> {
    pub(super) fn clone(call: Call) -> Handled {
        let flags = call.int(0);
        if flags & FORBIDDEN_CLONE_FLAGS != 0 {
            return Err(Errno::EPERM.into());
        }
        // The simulation keeps one table of descriptors for each process.
        if (flags & libc::CLONE_FILES == 0) != (flags & libc::CLONE_THREAD == 0) {
            return Err(StepError::unsupported("clone with only one of CLONE_FILES and CLONE_THREAD"));
        }
        Ok(Outcome::Pass)
    }

    pub(super) fn exec(&mut self, call: Call) -> Handled {
        let path =
            self.thread.tracee.read_path(call.args[usize::from(call.kind() == Some(Sysno::execveat))])?;
        self.note_path(&path)?;
        // Our copies must not keep the files open that the kernel closes now, or the program itself open for writing.
        self.process().descriptors.retain(|_, descriptor| descriptor.is_simulated());
        let has_siblings = self.host.threads.values().any(|other| other.process == self.thread.process);
        if has_siblings || !self.thread.is_leader() { self.exec_beside_siblings() } else { Ok(Outcome::Pass) }
    }

    /// Whether `call` asks for an ended child of a process that has never had one.
    pub(crate) fn is_poll_without_children(&mut self, call: Call) -> bool {
        call.kind() == Some(Sysno::wait4) && call.int(2) == libc::WNOHANG && !self.process().has_had_children
    }

    pub(super) fn wait_for_child(&mut self, call: Call) -> Handled {
        if self.is_poll_without_children(call) {
            return Err(Errno::ECHILD.into());
        }
        let is_waitid = call.kind() == Some(Sysno::waitid);
        let (options, usage) = if is_waitid { (3, 4) } else { (2, 3) };
        let mut polling = call.with(options, call.args[options] | libc::WNOHANG as u64);
        if is_waitid && call.args[2] == 0 {
            polling = polling.with(2, crate::vdso::SCRATCH_ADDRESS);
        }
        let result = self.execute(polling)?;
        let has_child = if is_waitid {
            self.thread.tracee.read_u32(polling.args[2] + SIGINFO_PID)? != 0
        } else {
            result != 0
        };
        let is_stopped_child =
            |process: &Process| process.is_stopped && process.parent == self.thread.process;
        if !has_child
            && call.int(options) & libc::WUNTRACED != 0
            && self.host.processes.values().any(is_stopped_child)
        {
            return Err(StepError::unsupported(format!("{} for a child that is stopped", call.name())));
        }
        if !has_child && call.int(options) & libc::WNOHANG == 0 {
            return self.wait_for_restart(Wait::FOREVER);
        }
        // The times in it are real.
        if has_child && call.args[usage] != 0 {
            self.thread.tracee.write(call.args[usage], &[0; size_of::<libc::rusage>()])?;
        }
        Ok(Outcome::Return(result))
    }

    pub(super) fn change_group(&mut self) -> Handled {
        self.host.processes.values_mut().for_each(|process| process.groups = None);
        Ok(Outcome::Pass)
    }

    pub(super) fn set_exit_futex(&mut self, call: Call) -> Handled {
        self.thread.exit_futex = call.args[0];
        Ok(Outcome::Pass)
    }

    pub(super) fn prctl(&mut self, call: Call) -> Handled {
        match call.int(0) {
            libc::PR_SET_PDEATHSIG if call.int(1) == libc::SIGKILL => {
                self.process().dies_with_parent = true;
                SUCCESS
            }
            libc::PR_SET_NAME => {
                let mut name = [0; THREAD_NAME_BYTES];
                self.thread.tracee.read_some(call.args[1], &mut name);
                if COMPILER_THREADS.iter().any(|compiler| name.starts_with(compiler)) {
                    self.host.scheduler.add_compiler(self.thread.id);
                }
                Ok(Outcome::Pass)
            }
            // The kernel's copy of the auxiliary vector names the kernel's vDSO.
            PR_GET_AUXV | libc::PR_SET_TSC | libc::PR_SET_SECCOMP => Err(Errno::EINVAL.into()),
            libc::PR_SET_CHILD_SUBREAPER => Err(StepError::unsupported("prctl with PR_SET_CHILD_SUBREAPER")),
            option => {
                if matches!(option, libc::PR_SET_MM | libc::PR_SET_MDWE | PR_SET_SYSCALL_USER_DISPATCH) {
                    self.host.uncopied = Some("what prctl has changed about memory or system calls");
                }
                if COPIED_SETTINGS.contains(&option) && !self.host.settings.contains(&option) {
                    self.host.settings.push(option);
                }
                Ok(Outcome::Pass)
            }
        }
    }
}
