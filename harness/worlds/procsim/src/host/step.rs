//! One step: the pending system call of a thread is handled, and the thread runs up to its next one.

use std::io;
use std::time::Duration;

use nix::sys::ptrace;
use nix::unistd::Pid;
use rand::Rng;
use syscalls::Sysno;

use super::exit::Exit;
use super::monitor;
use super::process::Progress;
use super::{Host, Process, ProcessId, Shared, Thread, ThreadId, Wait};
use crate::buffered::extended::NewConnection;
use crate::buffered::trampoline;
use crate::clock::Clock;
use crate::code::AfterTrap;
use crate::error::StepError;
use crate::launch::Role;
use crate::procfs::Status;
use crate::readiness::Change;
use crate::spin::{Halt, Spin};
use crate::time::{Time, nanos};
use crate::trace::Entry;
use crate::tracee::{Call, Stop, Tracee};
use crate::vdso::Reads;
use crate::{cpuid, hardware_rng, vdso};

const RDTSC: [u8; 2] = [0x0f, 0x31];
const RDTSCP: [u8; 3] = [0x0f, 0x01, 0xf9];

/// The time stamp counter runs at 2 GHz.
const CYCLES_PER_NS: u64 = 2;

/// A step ends after so many signals and emulated instructions, so that a loop around `rdtsc` lets other threads run.
const STOPS_MAX: usize = 100;

/// A host that has made so many steps without being idle may have a thread that never waits.
const LONG_RUN_STEPS: u64 = 100;

pub(crate) struct Step<'a> {
    pub(crate) host: &'a mut Host,
    pub(crate) thread: &'a mut Thread,
    pub(crate) shared: &'a mut Shared,
    /// The connection that the call of this step has given to the thread.
    pub(crate) new_connection: Option<NewConnection>,
}

/// What a handler has decided about a system call.
#[derive(Debug)]
pub(crate) enum Outcome {
    /// The kernel makes the call. It will not block.
    Pass,
    Return(i64),
    /// The same, but another thread runs before this one sees the result.
    Yield(i64),
    /// The call stays pending.
    Wait(Wait),
    /// The thread has sent SIGKILL to its own process.
    Killed,
}

/// What follows a stop.
enum Next {
    /// With this signal, or 0.
    Resume(i32),
    EndStep,
    Exit(Exit),
}

impl<'a> Step<'a> {
    pub(crate) const fn new(host: &'a mut Host, thread: &'a mut Thread, shared: &'a mut Shared) -> Self {
        Self { host, thread, shared, new_connection: None }
    }

    /// Returns how the thread or its process is ending, if it is.
    pub(super) fn run(&mut self) -> Result<Option<Exit>, StepError> {
        let is_held = self.check_breakpoint()?;
        if is_held {
            return Ok(None);
        }
        if LONG_RUN_STEPS <= self.host.steps_since_idle {
            self.need_monitor_until(Time::NEVER);
        }
        self.set_breakpoints()?;
        self.set_entry_breakpoints()?;
        if let Some(spin) = self.thread.spin.take() {
            return self.continue_spin(spin);
        }
        let Some(call) = self.thread.tracee.pending_call() else { return self.run_on(None) };
        if !self.thread.progress.has_waited && self.rewrite_site_if_frequent(call)? {
            return self.run_on(None);
        }
        let change = self.watched_change_by(call);
        let outcome = match self.handle_with_original_file(call) {
            Err(StepError::Errno(errno)) => Outcome::Return(-(errno as i64)),
            // After another call has been made in its place, the kernel no longer makes the pending one by itself.
            Ok(Outcome::Pass) if self.thread.tracee.has_made_call() => {
                Outcome::Return(self.thread.tracee.execute(call)?)
            }
            outcome => outcome?,
        };
        self.note_polling(call, &outcome);
        self.watch_outcome(call, change, &outcome);
        let must_yield = match outcome {
            Outcome::Yield(_) => true,
            // A call that a signal has ended must be followed by that signal at once.
            Outcome::Return(0..) => self.host.scheduler.must_yield(self.thread.id),
            Outcome::Return(_) | Outcome::Pass | Outcome::Wait(_) | Outcome::Killed => false,
        };
        match outcome {
            Outcome::Wait(wait) => {
                self.thread.progress.has_waited = true;
                self.keep_awaited_descriptor();
                if monitor::is_watched(call) {
                    self.need_monitor_until(wait.deadline);
                }
                self.host.scheduler.park(self.thread.id, wait);
                return Ok(None);
            }
            Outcome::Killed => return Ok(Some(Exit::Process)),
            Outcome::Return(result) | Outcome::Yield(result) => {
                self.shared.trace.add_result(result);
                self.list_result(call, result)?;
                self.thread.tracee.set_result(result)?;
            }
            Outcome::Pass => {}
        }
        self.thread.progress = Progress::default();
        self.host.futexes.remove(self.thread.id);
        if must_yield {
            self.host.scheduler.changes.note(Change::Local);
            return Ok(None);
        }
        if call.kind() == Some(Sysno::exit_group) {
            self.process().descriptors.clear();
            self.thread.tracee.resume(0)?;
            return Ok(Some(Exit::Process));
        }
        self.run_on(Some(call))
    }

    fn note_polling(&mut self, call: Call, outcome: &Outcome) {
        let has_slept = self.thread.progress.has_waited && call.kind() != Some(Sysno::sched_yield);
        let polling = &mut self.thread.polling;
        match *outcome {
            Outcome::Wait(_) | Outcome::Killed => {}
            Outcome::Return(_) | Outcome::Yield(_) | Outcome::Pass if has_slept => polling.note_wait(),
            Outcome::Return(result) | Outcome::Yield(result) => polling.note_call(call, Some(result)),
            Outcome::Pass => polling.note_call(call, None),
        }
    }

    pub(crate) fn process(&mut self) -> &mut Process {
        self.host.processes.get_mut(&self.thread.process).expect("a thread belongs to a process")
    }

    /// The thread's call stays pending until something wakes it.
    pub(crate) fn hold(&mut self) {
        self.host.scheduler.park(self.thread.id, Wait::FOREVER);
    }

    /// The clock that the thread reads.
    pub(crate) fn own_clock(&self) -> Clock {
        if self.is_observer() { Clock::CORRECT } else { self.host.clock }
    }

    pub(crate) fn is_observer(&self) -> bool {
        self.thread.process == ProcessId::FIRST && self.host.first_role == Role::Observer
    }

    /// Resumes the thread until it makes a system call, must wait, or ends.
    fn run_on(&mut self, call: Option<Call>) -> Result<Option<Exit>, StepError> {
        self.run_from(Next::Resume(0), call)
    }

    fn run_from(&mut self, mut next: Next, call: Option<Call>) -> Result<Option<Exit>, StepError> {
        for stops in 0.. {
            let signal = match next {
                Next::Resume(0) if STOPS_MAX <= stops => break,
                Next::Resume(signal) => signal,
                Next::EndStep => break,
                Next::Exit(exit) => return Ok(Some(exit)),
            };
            self.publish(self.host.scheduler.calls_without_choice());
            let halt = self.resume_past_breakpoints(signal)?;
            self.account(call)?;
            next = halt.map_or(Ok(Next::EndStep), |halt| self.react_to_halt(halt, call))?;
        }
        Ok(None)
    }

    /// `None` if the thread is stalled at a breakpoint.
    fn resume_past_breakpoints(&mut self, mut signal: i32) -> Result<Option<Halt>, StepError> {
        self.shared.trace.describer.forget_buffered();
        loop {
            let halt = if self.shared.trace.is_listing(self.host.now) || self.watches_sends() {
                self.resume_and_observe(signal)?
            } else {
                self.thread.tracee.resume(signal)?;
                self.shared.spins.wait(&self.thread.tracee)?
            };
            let is_trap = matches!(halt, Halt::Stop(Stop::Signal(libc::SIGTRAP)));
            match if is_trap { self.pass_breakpoint()? } else { AfterTrap::NotOurs } {
                AfterTrap::NotOurs => return Ok(Some(halt)),
                AfterTrap::GoesOn => signal = 0,
                AfterTrap::IsStalled => return Ok(None),
            }
        }
    }

    fn continue_spin(&mut self, spin: Spin) -> Result<Option<Exit>, StepError> {
        self.publish(0);
        let halt = spin.next_round(&self.thread.tracee)?;
        self.account(None)?;
        let next = halt.map_or(Ok(Next::Resume(0)), |halt| self.react_to_halt(halt, None))?;
        self.run_from(next, None)
    }

    fn react_to_halt(&mut self, halt: Halt, call: Option<Call>) -> Result<Next, StepError> {
        match halt {
            Halt::Stop(stop) => self.react(stop, call),
            Halt::Spin(spin) => {
                self.host.scheduler.park(self.thread.id, Wait::until(self.host.now + spin.stall()));
                self.thread.spin = Some(spin);
                self.need_monitor_until(Time::NEVER);
                Ok(Next::EndStep)
            }
        }
    }

    /// `call` is the one with which the step began.
    fn react(&mut self, stop: Stop, call: Option<Call>) -> Result<Next, StepError> {
        let is_thread_exit = call.is_some_and(|call| call.kind() == Some(Sysno::exit));
        Ok(match stop {
            Stop::Call => {
                self.record_call()?;
                Next::EndStep
            }
            Stop::Clone => {
                self.adopt_child()?;
                Next::Resume(0)
            }
            Stop::Vfork => {
                let child = self.adopt_child()?;
                let child = self.host.processes.get_mut(&child).expect("it was just added");
                child.vfork_parent = Some(self.thread.id);
                self.host.scheduler.park_in_vfork(self.thread.id);
                Next::EndStep
            }
            Stop::Exec => {
                self.prepare_program()?;
                Next::Resume(0)
            }
            Stop::Signal(signal) => self.deliver(signal)?,
            Stop::SyscallBoundary | Stop::Other => Next::Resume(0),
            Stop::Ended(status) if self.thread.is_leader() => Next::Exit(Exit::ReapedProcess(status)),
            Stop::Ended(_) | Stop::Zombie if is_thread_exit => Next::Exit(Exit::Thread),
            Stop::Ended(_) | Stop::Zombie => Next::Exit(Exit::Process),
        })
    }

    fn record_call(&mut self) -> io::Result<()> {
        let tid = self.thread.tracee.tid();
        let regs = *self.thread.tracee.load_call()?;
        let entry = Entry {
            time: self.host.now,
            host: &self.host.name,
            thread: self.thread.id.0,
            call: self.thread.tracee.pending_call().expect("it was just loaded"),
            instruction_pointer: regs.rip,
            stack_pointer: regs.rsp,
            result: None,
        };
        self.shared.profiler.note_call(self.thread.program, entry.call);
        let tracee = &self.thread.tracee;
        self.shared.trace.add_call(&entry, tid, |describer| describer.pending(tracee, entry.call, &regs))
    }

    /// Adds the thread that the last call has created, and returns its process.
    fn adopt_child(&mut self) -> Result<ProcessId, StepError> {
        let tid = ptrace::getevent(self.thread.tracee.tid()).map_err(io::Error::from)?;
        let tracee = Tracee::new(Pid::from_raw(tid as i32));
        tracee.wait_without_limit()?;
        let status = Status::of(tracee.tid())?;
        let process = ProcessId(status.id("NStgid"));
        let mut child = Thread::new(ThreadId(status.id("NSpid")), process, tracee);
        if let Some(call) = self.thread.tracee.last_call()
            && call.kind() == Some(Sysno::clone)
            && call.int(0) & libc::CLONE_CHILD_CLEARTID != 0
        {
            child.exit_futex = call.args[3];
        }
        child.priority = self.thread.priority;
        child.program = self.thread.program;
        let pid = child.tracee.tid();
        self.host.add_thread(child);
        if process != self.thread.process {
            let parent = self.thread.process;
            self.process().has_had_children = true;
            let forked = self.process().child(parent, pid)?;
            self.host.processes.insert(process, forked);
        }
        Ok(process)
    }

    fn deliver(&mut self, signal: i32) -> Result<Next, StepError> {
        let tid = self.thread.tracee.tid();
        match signal {
            libc::SIGSEGV | libc::SIGILL if self.emulate_instruction()? => return Ok(Next::Resume(0)),
            libc::SIGTRAP if self.move_thread(trampoline::after_breakpoint)? => return Ok(Next::Resume(0)),
            // A thread that the kernel had stopped would not come back.
            libc::SIGSTOP | libc::SIGTSTP | libc::SIGTTIN | libc::SIGTTOU
                if Status::of(tid)?.ignored().contains(signal) =>
            {
                return Ok(Next::Resume(0));
            }
            _ => {}
        }
        crate::sys::edit_signal_info(tid, |info| self.correct_signal_info(info))?;
        self.shared.trace.annotate(|| format!("signal {signal} to thread {}", self.thread.id.0))?;
        self.move_thread(trampoline::original_address)?;
        self.check_breakpoint_at_signal(signal)?;
        self.watch_signal(signal);
        self.refresh_own_signalfds()?;
        // The first thread of a process can be reaped only after the others.
        let has_siblings = self.host.threads.values().any(|other| other.process == self.thread.process);
        if self.thread.is_leader() && has_siblings && Status::of(tid)?.is_fatal(signal) {
            self.thread.tracee.resume(signal)?;
            return Ok(Next::Exit(Exit::Process));
        }
        Ok(Next::Resume(signal))
    }

    /// Moves the thread to the address that `translate` gives for its own, if there is one.
    fn move_thread(&self, translate: fn(&Tracee, u64) -> Option<u64>) -> io::Result<bool> {
        let regs = self.thread.tracee.registers()?;
        let Some(rip) = translate(&self.thread.tracee, regs.rip) else { return Ok(false) };
        self.thread.tracee.set_registers(libc::user_regs_struct { rip, ..regs })?;
        Ok(true)
    }

    /// Carries out the instruction that has faulted, if it reads the time stamp counter, the features of the CPU or random bits.
    fn emulate_instruction(&mut self) -> io::Result<bool> {
        let mut regs = self.thread.tracee.registers()?;
        let code = self.code_at(regs.rip);
        if let Some(instruction) =
            [&RDTSC[..], &RDTSCP].into_iter().find(|instruction| code.starts_with(instruction))
        {
            self.host.spend(Duration::from_nanos(vdso::READ_NS));
            let cycles = CYCLES_PER_NS * nanos(self.own_clock().monotonic(self.host.now));
            regs.rax = cycles & 0xffff_ffff;
            regs.rdx = cycles >> 32;
            if instruction == RDTSCP {
                // The number of the CPU.
                regs.rcx = 0;
            }
            regs.rip += instruction.len() as u64;
        } else if let Some(cpu) = self.host.software.masked_cpu()
            && code.starts_with(&cpuid::INSTRUCTION)
        {
            cpu.emulate(&mut regs);
        } else if !hardware_rng::emulate(&code, &mut regs, || self.host.entropy.next_u64()) {
            return Ok(false);
        }
        self.thread.tracee.set_registers(regs)?;
        Ok(true)
    }

    /// Zeros where no memory is mapped.
    fn code_at(&self, address: u64) -> [u8; 5] {
        let mut code = [0; _];
        self.thread.tracee.read_some(address, &mut code);
        code
    }

    /// Prepares the shared page before the thread runs.
    fn publish(&mut self, buffered_calls: usize) {
        let clock = self.own_clock();
        let monotonic = clock.monotonic(self.host.now);
        self.host.vdso.publish(monotonic, clock.time_of_day(self.host.now), self.clock_reads());
        self.allow_buffered_calls(buffered_calls, monotonic);
    }

    fn clock_reads(&self) -> Reads {
        let is_at_work =
            self.thread.polling.keeps_reading_clock() && self.host.shortcuts.are_clock_reads_work();
        if is_at_work { Reads::Steady } else { Reads::SlowingDown }
    }

    /// Accounts for the reads of the clock since [`Self::publish`].
    fn account_clock_reads(&mut self) {
        let advance = self.host.vdso.advance();
        if advance.is_zero() {
            return;
        }
        let time = self.own_clock().actual(advance);
        if self.clock_reads() == Reads::SlowingDown {
            if self.thread.polling.keeps_reading_clock() {
                self.shared.last_shortcut = Some(self.host.now);
            }
            if self.host.vdso.has_no_reads_left() {
                self.thread.polling.note_many_clock_reads();
            }
        }
        self.host.spend(time);
        self.host.shortcuts.note_clock_reads(time);
        self.thread.polling.note_clock_time(time);
    }

    /// Accounts for what it has done without a stop. `call` is the one with which the step began.
    fn account(&mut self, call: Option<Call>) -> Result<(), StepError> {
        let change = call.map_or(Change::Local, |call| self.change_by(call));
        self.host.scheduler.poll_after(change);
        self.account_buffered_calls()?;
        self.account_clock_reads();
        Ok(())
    }
}
