//! The tracer: the parent of a program with a separate clock. It injects the clock into every program that is executed below it.
//!
//! Every `execve` blocks until the tracer has attached to the calling thread. It detaches as soon as the clock is injected. So a running
//! process is not traced, and can be stopped, killed and debugged as usual.

use std::collections::BTreeMap;
use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;

use calls::{Call, Interceptor, Listener};
use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::signalfd::SignalFd;
use rustix::process::{WaitOptions, wait};

use crate::clock::Clock;
use crate::x86_64::code::{ASK, REMAINING};
use crate::x86_64::injection::Injection;
use crate::x86_64::reading;
use crate::x86_64::timeout::sets_timer;
use crate::x86_64::tracee::Tracee;
use crate::x86_64::vdso::Vdso;
use crate::x86_64::wait::{Occasion, Wait, write_remaining};
use crate::x86_64::waits::{CHECK_INTERVAL_MS, Waits};

/// Injects the clock into a program and its descendants until the program exits.
#[derive(Debug)]
pub(crate) struct Tracer<'a> {
    clock: &'a Clock,
    vdso: Vdso,
    image: OwnedFd,
    listener: Listener,
    program: i32,
    /// Whether the forked child has executed the program.
    has_begun: bool,
    /// The threads that are traced now.
    threads: BTreeMap<Tracee, Activity>,
    waits: Waits,
}

/// What a traced thread does.
#[derive(Debug)]
enum Activity {
    /// It is in `execve`. If that fails, the tracer detaches at its next stop.
    Executes,
    Prepares(Box<Injection>),
    /// It is about to begin its last wait with a translated timeout.
    Waits(Occasion),
}

impl<'a> Tracer<'a> {
    /// The tracer of a forked child that is about to execute the program.
    pub(crate) fn of(program: i32, clock: &'a Clock, vdso: Vdso, image: OwnedFd, listener: OwnedFd) -> Self {
        let listener = Listener(listener);
        listener.wake_on_same_cpu();
        let threads = BTreeMap::new();
        let waits = Waits::default();
        Self { clock, vdso, image, listener, program, has_begun: false, threads, waits }
    }

    /// Serves the program and its descendants until it exits, and returns its status. `children` receives SIGCHLD.
    pub(crate) fn watch(
        mut self,
        children: &SignalFd,
        other: Option<&dyn Interceptor>,
    ) -> io::Result<ExitStatus> {
        let mut has_signal = true;
        loop {
            if has_signal {
                while children.read_signal()?.is_some() {}
                while let Some((child, status)) = next_change() {
                    match self.follow(Tracee(child), status) {
                        Some(status) if child == self.program => return Ok(status),
                        _ => {}
                    }
                }
            }
            let mut sources = [
                PollFd::new(children.as_fd(), PollFlags::POLLIN),
                PollFd::new(self.listener.as_fd(), PollFlags::POLLIN),
            ];
            let limit =
                if self.waits.is_empty() { PollTimeout::NONE } else { PollTimeout::from(CHECK_INTERVAL_MS) };
            match poll(&mut sources, limit) {
                Ok(_) | Err(Errno::EINTR) => {}
                Err(error) => return Err(error.into()),
            }
            has_signal = sources[0].any() != Some(false);
            if sources[1].revents().is_some_and(|events| events.contains(PollFlags::POLLIN))
                && let Some(call) = self.listener.next()
            {
                let is_answered = other.is_some_and(|other| other.intercept(&self.listener, call));
                if !is_answered {
                    self.answer(call);
                }
            }
            for thread in self.waits.outdated(&self.clock.snapshot()) {
                // If this fails, the thread was killed.
                let _ = self.interrupt(thread.0, Occasion::Change);
            }
        }
    }

    fn answer(&mut self, call: Call) {
        match i64::from(call.number) {
            _ if call.number == ASK => self.hand_over(call),
            _ if call.number == REMAINING => {
                write_remaining(call, &self.clock.snapshot());
                self.listener.return_value(call, 0);
            }
            libc::SYS_execve | libc::SYS_execveat => self.let_execute(call),
            libc::SYS_clock_gettime
            | libc::SYS_gettimeofday
            | libc::SYS_time
            | libc::SYS_adjtimex
            | libc::SYS_clock_adjtime => self.read(call),
            _ => self.let_wait(call),
        }
    }

    /// Passes the loader the descriptors that it maps.
    fn hand_over(&self, call: Call) {
        let is_preparing = matches!(self.threads.get(&Tracee(call.thread)), Some(Activity::Prepares(_)));
        match (is_preparing, call.args[0]) {
            (true, 0) => self.listener.hand_over(call, self.clock.as_fd()),
            (true, 1) => self.listener.hand_over(call, self.image.as_fd()),
            _ => self.listener.refuse(call, libc::ENOSYS),
        }
    }

    fn let_execute(&mut self, call: Call) {
        self.has_begun = true;
        match self.trace(call.thread) {
            Ok(thread) => drop(self.threads.insert(thread, Activity::Executes)),
            Err(_) => self.clock.count_missed(),
        }
        self.listener.pass(call);
    }

    /// Answers a program that reads the clock by a system call.
    fn read(&mut self, call: Call) {
        if !self.has_begun {
            // The forked child probes this before it executes the program.
            self.vdso.reads_by_system_call();
            return self.listener.pass(call);
        }
        match reading::read(call, &self.clock.snapshot()) {
            Some(Ok(value)) => self.listener.return_value(call, value),
            Some(Err(errno)) => self.listener.refuse(call, errno as i32),
            None => self.listener.pass(call),
        }
    }

    /// Translates the timeout of a call from this clock to the kernel's.
    fn let_wait(&mut self, call: Call) {
        let thread = Tracee(call.thread);
        let clocks = self.clock.snapshot();
        self.waits.end(thread);
        if sets_timer(call) && clocks.setting.is_correct() {
            return self.listener.pass(call);
        }
        let Some(wait) = Wait::of(call, &clocks) else { return self.listener.pass(call) };
        self.waits.begin(thread, wait, &clocks);
        if !wait.needs_translation(&clocks) {
            return self.listener.pass(call);
        }
        match self.interrupt(call.thread, Occasion::Call) {
            Ok(()) => self.listener.refuse(call, libc::EINTR),
            // A debugger traces it, or it was killed.
            Err(_) => self.listener.pass(call),
        }
    }

    /// Stops a thread, which then begins its last wait.
    fn interrupt(&mut self, thread: i32, occasion: Occasion) -> io::Result<()> {
        let thread = self.trace(thread)?;
        self.threads.insert(thread, Activity::Waits(occasion));
        thread.interrupt()
    }

    /// Traces a thread, unless it is traced already.
    fn trace(&self, thread: i32) -> io::Result<Tracee> {
        if self.threads.contains_key(&Tracee(thread)) { Ok(Tracee(thread)) } else { Tracee::seize(thread) }
    }

    /// Handles a status from `waitpid`. Returns it if the process has exited.
    fn follow(&mut self, thread: Tracee, status: i32) -> Option<ExitStatus> {
        if !libc::WIFSTOPPED(status) {
            self.threads.remove(&thread);
            return Some(ExitStatus::from_raw(status));
        }
        let signal = libc::WSTOPSIG(status);
        let event = status >> 16;
        if event == libc::PTRACE_EVENT_EXEC {
            // Any thread may call `execve`. It then takes over the id of the thread group leader.
            thread.former_id().map(|former| self.threads.remove(&Tracee(former))).ok();
            self.prepare(thread);
            return None;
        }
        match self.threads.remove(&thread) {
            Some(Activity::Prepares(injection)) if (event, signal) == (0, libc::SIGTRAP) => {
                match injection.finish(&self.vdso) {
                    Ok(()) => self.clock.count_started(),
                    Err(_) => self.clock.count_missed(),
                }
            }
            Some(preparing @ Activity::Prepares(_)) => {
                // Other signals wait. If this fails, the thread was killed.
                let _ = match (event, signal) {
                    (0, signal) => thread.resume(signal),
                    (_, libc::SIGTRAP) => thread.resume(0),
                    _ => thread.listen(),
                };
                self.threads.insert(thread, preparing);
            }
            Some(Activity::Waits(occasion)) => {
                if let Some(wait) = self.waits.get(thread) {
                    // If this fails, the thread was killed.
                    let _ = wait.begin(thread, occasion, &self.clock.snapshot());
                }
                thread.detach(if event == 0 { signal } else { 0 });
            }
            // Its `execve` has failed.
            Some(Activity::Executes) | None => thread.detach(if event == 0 { signal } else { 0 }),
        }
        None
    }

    fn prepare(&mut self, thread: Tracee) {
        match Injection::begin(thread) {
            Ok(injection) => drop(self.threads.insert(thread, Activity::Prepares(Box::new(injection)))),
            Err(_) => {
                self.clock.count_missed();
                thread.detach(0);
            }
        }
    }
}

/// The next child or traced thread that has stopped or ended.
fn next_change() -> Option<(i32, i32)> {
    let all_threads = WaitOptions::from_bits_retain(libc::__WALL.cast_unsigned());
    let (child, status) = wait(WaitOptions::NOHANG | all_threads).ok()??;
    Some((child.as_raw_pid(), status.as_raw()))
}
