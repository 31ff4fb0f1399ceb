//! One thread under ptrace: its stops, its registers, its memory, and system calls that are made in its name.

use std::fs::File;
use std::io::{self, IoSlice, IoSliceMut};
use std::os::unix::fs::FileExt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use libc::user_regs_struct;
use nix::errno::Errno;
use nix::sys::ptrace;
use nix::sys::signal::{Signal, kill};
use nix::sys::uio::{RemoteIoVec, process_vm_readv, process_vm_writev};
use nix::unistd::Pid;
use syscalls::Sysno;

use crate::error::{Obstacle, StepError};
use crate::procfs::{self, RunState};
use crate::sys::{self, Resume};
use crate::vdso::{PAGE_BYTES, SYSCALL_ADDRESS};

/// How often a wait for a thread is interrupted to see what the thread does. Real time never decides what a program computes.
pub(crate) const WATCHDOG_PERIOD: Duration = Duration::from_millis(20);

/// A thread that is asleep in the kernel at so many looks in a row hangs.
const ASLEEP_LOOKS_MAX: u32 = 150;

pub(crate) const SYSCALL_INSTRUCTION: [u8; 2] = [0x0f, 0x05];

/// ptrace reads and writes memory in units of this size.
const WORD_BYTES: u64 = 8;

/// More code is written faster through `/proc`.
const POKED_BYTES_MAX: usize = 64;

/// The stop signal of a system call, with `PTRACE_O_TRACESYSGOOD`.
const SYSCALL_STOP: i32 = libc::SIGTRAP | 0x80;

/// A system call with its arguments.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Call {
    pub(crate) number: u64,
    pub(crate) args: [u64; 6],
}

/// Why a thread no longer runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stop {
    /// The seccomp filter has trapped a call.
    Call,
    /// It enters or leaves a call.
    SyscallBoundary,
    /// It has created a thread or a process.
    Clone,
    /// The same, and it waits until the child has called `execve` or has ended.
    Vfork,
    Exec,
    /// This signal is about to be delivered.
    Signal(i32),
    /// A stop without meaning, such as the first one of a new thread.
    Other,
    /// With this wait status.
    Ended(i32),
    /// The first thread of a process has ended. It can be reaped only after all others.
    Zombie,
}

/// Where a stopped thread is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Position {
    /// Before the call in its saved registers.
    BeforeCall,
    /// After that call, or after another one that was made in its place. The program has not seen a result.
    AfterCall {
        /// The result in its registers, if nothing but its own call has changed them.
        own_result: Option<i64>,
    },
    Elsewhere,
}

#[derive(Debug)]
pub(crate) struct Tracee {
    /// Its id on the machine.
    tid: Pid,
    position: Position,
    /// The registers at its last trapped call.
    saved: Option<user_regs_struct>,
}

impl Call {
    pub(crate) fn new(call: Sysno, args: &[u64]) -> Self {
        let mut all = [0; 6];
        all[..args.len()].copy_from_slice(args);
        Self { number: call.id() as u64, args: all }
    }

    pub(crate) fn kind(self) -> Option<Sysno> {
        Sysno::new(self.number as usize)
    }

    pub(crate) fn name(self) -> String {
        self.kind().map_or_else(|| format!("number {}", self.number), |kind| kind.name().to_owned())
    }

    /// An argument of the C type `int`.
    pub(crate) const fn int(self, index: usize) -> i32 {
        self.args[index] as i32
    }

    /// The same call with another argument.
    pub(crate) const fn with(mut self, index: usize, value: u64) -> Self {
        self.args[index] = value;
        self
    }

    const fn of(regs: &user_regs_struct) -> Self {
        Self { number: regs.orig_rax, args: [regs.rdi, regs.rsi, regs.rdx, regs.r10, regs.r8, regs.r9] }
    }

    const fn put(self, mut regs: user_regs_struct) -> user_regs_struct {
        [regs.rdi, regs.rsi, regs.rdx, regs.r10, regs.r8, regs.r9] = self.args;
        regs
    }
}

impl Tracee {
    pub(crate) const fn new(tid: Pid) -> Self {
        Self { tid, position: Position::Elsewhere, saved: None }
    }

    pub(crate) const fn tid(&self) -> Pid {
        self.tid
    }

    /// From now on it is this thread, which is stopped at the same place.
    pub(crate) const fn replace_with(&mut self, tid: Pid) {
        self.tid = tid;
        if self.has_made_call() {
            self.position = Position::AfterCall { own_result: None };
        }
    }

    /// Kills its whole process.
    pub(crate) fn kill(&self) {
        // It fails only if the process has ended.
        let _ = kill(self.tid, Signal::SIGKILL);
    }

    /// The call for whose result the program waits.
    pub(crate) fn pending_call(&self) -> Option<Call> {
        match self.position {
            Position::BeforeCall | Position::AfterCall { .. } => self.last_call(),
            Position::Elsewhere => None,
        }
    }

    /// Whether a call has been made in place of the pending one.
    pub(crate) const fn has_made_call(&self) -> bool {
        matches!(self.position, Position::AfterCall { .. })
    }

    pub(crate) fn last_call(&self) -> Option<Call> {
        self.saved.as_ref().map(Call::of)
    }

    /// Reads the call after [`Stop::Call`], and returns the registers.
    pub(crate) fn load_call(&mut self) -> io::Result<&user_regs_struct> {
        self.position = Position::BeforeCall;
        Ok(self.saved.insert(ptrace::getregs(self.tid)?))
    }

    pub(crate) fn registers(&self) -> io::Result<user_regs_struct> {
        Ok(ptrace::getregs(self.tid)?)
    }

    pub(crate) fn floating_point_registers(&self) -> io::Result<libc::user_fpregs_struct> {
        Ok(ptrace::getregset::<ptrace::regset::NT_PRFPREG>(self.tid)?)
    }

    pub(crate) fn set_registers(&self, regs: user_regs_struct) -> io::Result<()> {
        Ok(ptrace::setregs(self.tid, regs)?)
    }

    /// Ends the pending call with `result`. The program gets its other registers back unchanged.
    pub(crate) fn set_result(&mut self, result: i64) -> io::Result<()> {
        let position = std::mem::replace(&mut self.position, Position::Elsewhere);
        if position == (Position::AfterCall { own_result: Some(result) }) {
            return Ok(());
        }
        let mut regs = self.saved.expect("a call is pending");
        regs.rax = result as u64;
        if position == Position::BeforeCall {
            // The kernel skips the call.
            regs.orig_rax = u64::MAX;
        }
        self.set_registers(regs)
    }

    /// The address after the `syscall` instruction of the pending call.
    pub(crate) fn return_address(&self) -> u64 {
        self.saved.as_ref().expect("a call is pending").rip
    }

    /// Moves the thread back to the instruction of the pending call, after another one was made in its place.
    pub(crate) fn restart_call(&mut self) -> io::Result<()> {
        assert!(self.has_made_call());
        let regs = self.saved.expect("a call is pending");
        self.position = Position::Elsewhere;
        self.set_registers(before_instruction(regs, Call::of(&regs), call_address(&regs)))
    }

    /// Lets the thread run. The kernel makes the pending call, if there is one.
    pub(crate) fn resume(&mut self, signal: i32) -> io::Result<()> {
        assert!(!self.has_made_call(), "a call that was made has its result");
        self.position = Position::Elsewhere;
        sys::resume(self.tid, Resume::Continue, signal)
    }

    /// Makes `call` in place of the pending one, which stays pending, and returns its result. `call` must not block.
    pub(crate) fn execute(&mut self, call: Call) -> Result<i64, StepError> {
        let regs = self.saved.expect("a call is pending");
        if self.has_made_call() {
            return self.execute_at(SYSCALL_ADDRESS, regs, call);
        }
        self.position = Position::AfterCall { own_result: None };
        let is_own = call == Call::of(&regs);
        if !is_own {
            self.set_registers(user_regs_struct { orig_rax: call.number, ..call.put(regs) })?;
        }
        self.run_to_syscall_boundary()?;
        let result = self.result()?;
        self.position = Position::AfterCall { own_result: is_own.then_some(result) };
        Ok(result)
    }

    /// Makes `call` with the `syscall` instruction at `address`. The caller restores the registers.
    pub(crate) fn execute_at(
        &mut self,
        address: u64,
        regs: user_regs_struct,
        call: Call,
    ) -> Result<i64, StepError> {
        if self.has_made_call() {
            self.position = Position::AfterCall { own_result: None };
        }
        // No signal handler may run in between.
        let mask = sys::swap_signal_mask(self.tid, u64::MAX)?;
        self.set_registers(before_instruction(regs, call, address))?;
        self.run_to_syscall_boundary()?;
        self.run_to_syscall_boundary()?;
        sys::swap_signal_mask(self.tid, mask)?;
        self.result()
    }

    /// Makes the pending `execve` of a process with several threads. `leader` is the first of them, and `siblings` are the others.
    ///
    /// Returns the result if the call has failed. Otherwise this is the only thread, has the leader's id, and is at [`Stop::Exec`].
    pub(crate) fn exec_beside(&mut self, leader: Pid, siblings: &[Pid]) -> Result<Option<i64>, StepError> {
        sys::resume(self.tid, Resume::ToSyscall, 0)?;
        // The kernel kills the siblings only once the call cannot fail, and then waits until they are reaped. So no wait may block.
        let stop = loop {
            siblings.iter().for_each(|sibling| drop(sys::try_wait(*sibling)));
            let status = match sys::try_wait(self.tid) {
                Err(error) if error.raw_os_error() == Some(libc::ECHILD) => sys::try_wait(leader)?,
                status => status?,
            };
            match status {
                Some(status) => break stop_of(status),
                None => std::thread::yield_now(),
            }
        };
        match stop {
            Stop::SyscallBoundary => {
                self.position = Position::AfterCall { own_result: None };
                self.result().map(Some)
            }
            Stop::Exec => {
                self.tid = leader;
                self.position = Position::Elsewhere;
                Ok(None)
            }
            stop => Err(io::Error::other(format!("{stop:?} within {}", self.last_name())).into()),
        }
    }

    pub(crate) fn run_to_syscall_boundary(&mut self) -> Result<(), StepError> {
        loop {
            sys::resume(self.tid, Resume::ToSyscall, 0)?;
            match self.wait_without_spinning()? {
                Stop::SyscallBoundary => return Ok(()),
                Stop::Call | Stop::Other => {}
                stop => return Err(io::Error::other(format!("{stop:?} within {}", self.last_name())).into()),
            }
        }
    }

    /// Runs one instruction of a thread that has no pending call.
    pub(crate) fn step_instruction(&self) -> Result<Stop, StepError> {
        sys::resume(self.tid, Resume::OneInstruction, 0)?;
        self.wait_without_spinning()
    }

    fn result(&self) -> Result<i64, StepError> {
        let rax = std::mem::offset_of!(user_regs_struct, rax);
        Ok(ptrace::read_user(self.tid, rax as ptrace::AddressType).map_err(io::Error::from)?)
    }

    pub(crate) fn wait_without_limit(&self) -> io::Result<Stop> {
        loop {
            match sys::wait(self.tid) {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                status => return status.map(stop_of),
            }
        }
    }

    /// Waits for a thread that runs none of the program's code.
    fn wait_without_spinning(&self) -> Result<Stop, StepError> {
        Ok(self.wait_within(Duration::MAX, &AtomicBool::new(false))?.expect("no thread has that much time"))
    }

    /// Waits for the next stop, unless the thread hangs. `None` if it has used more than `cpu_time_max`, and still runs.
    pub(crate) fn wait_within(
        &self,
        cpu_time_max: Duration,
        interrupted: &AtomicBool,
    ) -> Result<Option<Stop>, StepError> {
        let mut cpu_time_at_first_look = None;
        let mut asleep_looks = 0;
        loop {
            match sys::wait(self.tid) {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                status => return Ok(Some(stop_of(status?))),
            }
            if interrupted.load(Ordering::Relaxed) {
                return Err(StepError::Interrupted);
            }
            let (state, cpu_time) = procfs::run_state(self.tid)?;
            match state {
                RunState::Zombie if procfs::Status::of(self.tid)?.is_leader_of_others() => {
                    return Ok(Some(Stop::Zombie));
                }
                RunState::Asleep => asleep_looks += 1,
                RunState::Zombie | RunState::Other => asleep_looks = 0,
            }
            if ASLEEP_LOOKS_MAX <= asleep_looks {
                return Err(StepError::Obstacle(Obstacle::Hang(self.last_name())));
            }
            let used = cpu_time.saturating_sub(*cpu_time_at_first_look.get_or_insert(cpu_time));
            if cpu_time_max < used {
                return Ok(None);
            }
        }
    }

    /// Stops a thread that runs. The result is [`Stop::Other`], unless it has stopped for another reason first.
    pub(crate) fn interrupt(&self) -> Result<Stop, StepError> {
        ptrace::interrupt(self.tid).map_err(io::Error::from)?;
        self.wait_without_spinning()
    }

    /// Resumes a thread that was interrupted.
    pub(crate) fn run_on(&self) -> io::Result<()> {
        sys::resume(self.tid, Resume::Continue, 0)
    }

    /// The name of its last call.
    pub(crate) fn last_name(&self) -> String {
        self.last_call().map_or_else(|| "its start".to_owned(), Call::name)
    }

    /// Fills the beginning of `bytes`, as far as memory is mapped, and returns its length.
    pub(crate) fn read_some(&self, address: u64, bytes: &mut [u8]) -> usize {
        let remote = RemoteIoVec { base: address as usize, len: bytes.len() };
        process_vm_readv(self.tid, &mut [IoSliceMut::new(bytes)], &[remote]).unwrap_or(0)
    }

    pub(crate) fn read(&self, address: u64, length: usize) -> Result<Vec<u8>, Errno> {
        let mut bytes = vec![0; length];
        if self.read_some(address, &mut bytes) == length { Ok(bytes) } else { Err(Errno::EFAULT) }
    }

    pub(crate) fn read_words<const N: usize>(&self, address: u64) -> Result<[u64; N], Errno> {
        let mut words = [[0; 8]; N];
        if self.read_some(address, words.as_flattened_mut()) < 8 * N {
            return Err(Errno::EFAULT);
        }
        Ok(words.map(u64::from_ne_bytes))
    }

    pub(crate) fn read_u32(&self, address: u64) -> Result<u32, Errno> {
        let mut bytes = [0; 4];
        if self.read_some(address, &mut bytes) == 4 {
            Ok(u32::from_ne_bytes(bytes))
        } else {
            Err(Errno::EFAULT)
        }
    }

    /// Reads a C string of at most one page.
    pub(crate) fn read_path(&self, address: u64) -> Result<Vec<u8>, Errno> {
        // Most paths are short, and reading the next page would cost as much again.
        for length in [256, PAGE_BYTES] {
            let mut bytes = vec![0; length];
            let read = self.read_some(address, &mut bytes);
            if let Some(end) = memchr::memchr(0, &bytes[..read]) {
                bytes.truncate(end);
                return Ok(bytes);
            }
            if read < length {
                return Err(Errno::EFAULT);
            }
        }
        Err(Errno::ENAMETOOLONG)
    }

    pub(crate) fn write(&self, address: u64, bytes: &[u8]) -> Result<(), Errno> {
        let remote = RemoteIoVec { base: address as usize, len: bytes.len() };
        let written = process_vm_writev(self.tid, &[IoSlice::new(bytes)], &[remote]);
        if written == Ok(bytes.len()) { Ok(()) } else { Err(Errno::EFAULT) }
    }

    pub(crate) fn write_words(&self, address: u64, words: &[u64]) -> Result<(), Errno> {
        let words: Vec<[u8; 8]> = words.iter().map(|word| word.to_ne_bytes()).collect();
        self.write(address, words.as_flattened())
    }

    /// Replaces the byte of code at `address`, if that is `old`. Returns whether it was.
    pub(crate) fn replace_code_byte(&self, address: u64, old: u8, new: u8) -> bool {
        let offset = address % WORD_BYTES;
        let start = (address - offset) as ptrace::AddressType;
        let Ok(mut word) = ptrace::read(self.tid, start).map(i64::to_ne_bytes) else { return false };
        if word[offset as usize] != old {
            return false;
        }
        word[offset as usize] = new;
        ptrace::write(self.tid, start, i64::from_ne_bytes(word)).is_ok()
    }

    /// Replaces code, which is read-only.
    pub(crate) fn write_code(&self, address: u64, code: &[u8]) -> io::Result<()> {
        let end = address + code.len() as u64;
        // A kernel may refuse to write to code through `/proc`.
        let write_at_once = || {
            File::options().write(true).open(format!("/proc/{}/mem", self.tid))?.write_all_at(code, address)
        };
        if POKED_BYTES_MAX < code.len() && write_at_once().is_ok() {
            return Ok(());
        }
        for start in (address - address % WORD_BYTES..end).step_by(WORD_BYTES as usize) {
            let is_replaced = address <= start && start + WORD_BYTES <= end;
            let before = if is_replaced { 0 } else { ptrace::read(self.tid, start as ptrace::AddressType)? };
            let mut word = before.to_ne_bytes();
            for byte in start.max(address)..end.min(start + WORD_BYTES) {
                word[(byte - start) as usize] = code[(byte - address) as usize];
            }
            ptrace::write(self.tid, start as ptrace::AddressType, i64::from_ne_bytes(word))?;
        }
        Ok(())
    }
}

/// The address of the `syscall` instruction at which the thread was trapped.
const fn call_address(regs: &user_regs_struct) -> u64 {
    regs.rip - SYSCALL_INSTRUCTION.len() as u64
}

/// Registers with which the instruction at `address` makes `call`.
const fn before_instruction(regs: user_regs_struct, call: Call, address: u64) -> user_regs_struct {
    user_regs_struct { rip: address, rax: call.number, orig_rax: u64::MAX, ..call.put(regs) }
}

const fn stop_of(status: i32) -> Stop {
    if !libc::WIFSTOPPED(status) {
        return Stop::Ended(status);
    }
    match (status >> 16, libc::WSTOPSIG(status)) {
        (libc::PTRACE_EVENT_SECCOMP, _) => Stop::Call,
        (libc::PTRACE_EVENT_CLONE | libc::PTRACE_EVENT_FORK, _) => Stop::Clone,
        (libc::PTRACE_EVENT_VFORK, _) => Stop::Vfork,
        (libc::PTRACE_EVENT_EXEC, _) => Stop::Exec,
        (0, SYSCALL_STOP) => Stop::SyscallBoundary,
        (0, signal) => Stop::Signal(signal),
        _ => Stop::Other,
    }
}
