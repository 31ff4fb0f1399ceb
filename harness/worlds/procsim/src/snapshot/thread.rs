//! What the kernel keeps for each thread.

use std::fs;
use std::io;

use libc::user_regs_struct;
use nix::sys::ptrace;
use nix::unistd::Pid;
use rustix::thread::CapabilitySet;
use syscalls::Sysno;

use super::script::{Finished, Script};
use super::{Failure, refuse};
use crate::host::Thread;
use crate::procfs::{SignalSet, Status};
use crate::sys::snapshot::{self as sys, Queue};
use crate::sys::{Resume, SignalInfo, resume, swap_signal_mask};
use crate::tracee::{Stop, Tracee};

/// The code of the stop in which a thread waits after `vfork`.
const VFORK_STOP: i32 = libc::SIGTRAP | libc::PTRACE_EVENT_VFORK << 8;

/// So many signals are queued by one script in the shared page.
const SIGNALS_PER_SCRIPT: usize = 16;

const CAPABILITY_VERSION: u64 = 0x2008_0522;

#[derive(Debug)]
pub(super) struct ThreadImage {
    pub(super) id: i32,
    place: Place,
    extended_state: Vec<u8>,
    name: Vec<u8>,
    signal_stack: [u8; size_of::<libc::stack_t>()],
    robust_list: [u64; 2],
    exit_futex: u64,
    pending: Vec<SignalInfo>,
    /// Calls of `prctl`, each with one argument.
    settings: Vec<[u64; 2]>,
}

/// Where a thread is stopped. Scripts take it away from there.
#[derive(Debug, Clone, Copy)]
pub(super) struct Place {
    regs: user_regs_struct,
    mask: u64,
    /// Whether the kernel makes the call in the registers when the thread is resumed.
    is_before_call: bool,
}

impl ThreadImage {
    /// `settings` are the options of `prctl` that programs of the host have used.
    pub(super) fn of(thread: &Thread, settings: &[i32]) -> Result<Self, Failure> {
        let tid = thread.tracee.tid();
        let mut script = Script::in_page();
        let signal_stack = script.reserve(size_of::<libc::stack_t>());
        let death_signal = script.reserve(8);
        script.call(Sysno::sigaltstack, &[0, signal_stack]);
        let mut ask = |setter, getter: i32, argument| {
            settings
                .contains(&setter)
                .then(|| (setter, script.call(Sysno::prctl, &[getter as u64, argument])))
        };
        let asked = [
            ask(libc::PR_SET_PDEATHSIG, libc::PR_GET_PDEATHSIG, death_signal),
            ask(libc::PR_SET_KEEPCAPS, libc::PR_GET_KEEPCAPS, 0),
            ask(libc::PR_SET_TIMERSLACK, libc::PR_GET_TIMERSLACK, 0),
        ];
        let (place, [answers]) = visit(&thread.tracee, [script])?;
        let setting = |(setter, index)| match setter {
            libc::PR_SET_PDEATHSIG => [setter as u64, u64::from_ne_bytes(answers.bytes(death_signal))],
            _ => [setter as u64, answers.result(index)],
        };
        Ok(Self {
            id: thread.id.0,
            place,
            extended_state: sys::extended_state(tid)?,
            name: name_of(tid)?,
            signal_stack: answers.bytes(signal_stack),
            robust_list: sys::robust_list(tid)?,
            exit_futex: thread.exit_futex,
            pending: pending_signals(tid, Queue::OfThread)?,
            settings: asked.into_iter().flatten().map(setting).collect(),
        })
    }

    /// Adds the calls that the copy makes before it has the seccomp filter.
    pub(super) fn set_up(&self, script: &mut Script, capabilities: CapabilitySet) {
        let name = script.put(&self.name);
        script.call(Sysno::prctl, &[libc::PR_SET_NAME as u64, name]);
        let mut signal_stack = self.signal_stack;
        // The kernel derives this flag from the stack pointer.
        signal_stack[std::mem::offset_of!(libc::stack_t, ss_flags)] &= !(libc::SS_ONSTACK as u8);
        let signal_stack = script.put(&signal_stack);
        script.call(Sysno::sigaltstack, &[signal_stack, 0]);
        script.call(Sysno::set_robust_list, &self.robust_list);
        script.call(Sysno::set_tid_address, &[self.exit_futex]);
        let header = script.put_words(&[CAPABILITY_VERSION]);
        // The lower halves of the effective, the permitted and the inheritable set, and then their upper halves.
        let lower = (capabilities.bits() as u32).to_ne_bytes();
        let sets = script.put([lower, lower, lower, [0; 4], [0; 4], [0; 4]].as_flattened());
        script.call(Sysno::capset, &[header, sets]);
        for setting in &self.settings {
            script.call(Sysno::prctl, setting);
        }
    }

    /// Runs `last` in the copy, which has the filter, and leaves it as the original is. `of_process` are further pending signals.
    pub(super) fn finish(
        &self,
        tid: Pid,
        process: i32,
        of_process: &[SignalInfo],
        last: Script,
    ) -> io::Result<()> {
        // Only a thread itself may queue a signal that seems to come from the kernel.
        let own = self.pending.iter().map(|info| (Queue::OfThread, info));
        let signals: Vec<_> = own.chain(of_process.iter().map(|info| (Queue::OfProcess, info))).collect();
        for signals in signals.chunks(SIGNALS_PER_SCRIPT) {
            let mut script = Script::in_page();
            for (queue, info) in signals {
                let signal = signal_of(info) as u64;
                let info = script.put(*info);
                match queue {
                    Queue::OfThread => {
                        script.call(Sysno::rt_tgsigqueueinfo, &[process as u64, self.id as u64, signal, info])
                    }
                    Queue::OfProcess => script.call(Sysno::rt_sigqueueinfo, &[process as u64, signal, info]),
                };
            }
            script.run_filtered(tid, &self.place.regs)?;
        }
        last.run_filtered(tid, &self.place.regs)?;
        self.place.put_back(tid)?;
        sys::set_extended_state(tid, &self.extended_state)
    }
}

impl Place {
    /// Blocks the signals of the thread.
    fn leave(tracee: &Tracee) -> io::Result<Self> {
        let tid = tracee.tid();
        let mask = swap_signal_mask(tid, u64::MAX)?;
        if tracee.pending_call().is_none() && ptrace::getsiginfo(tid)?.si_code == VFORK_STOP {
            // Its child has gone on, and the call only has to return.
            run_to_end_of_call(tid)?;
        }
        let is_before_call = tracee.pending_call().is_some() && !tracee.has_made_call();
        Ok(Self { regs: tracee.registers()?, mask, is_before_call })
    }

    /// The thread is stopped before the last call of a script. The kernel reads the registers again after that stop.
    fn put_back(&self, tid: Pid) -> io::Result<()> {
        if !self.is_before_call {
            run_to_end_of_call(tid)?;
        }
        Tracee::new(tid).set_registers(self.regs)?;
        swap_signal_mask(tid, self.mask).map(drop)
    }
}

/// Runs scripts in a thread of a program, which does not notice.
pub(super) fn visit<const N: usize>(
    tracee: &Tracee,
    scripts: [Script; N],
) -> Result<(Place, [Finished; N]), Failure> {
    let visit = || {
        let place = Place::leave(tracee)?;
        let run = |script: Script| script.run_filtered(tracee.tid(), &place.regs);
        let finished: Vec<Finished> = scripts.into_iter().map(run).collect::<io::Result<_>>()?;
        place.put_back(tracee.tid())?;
        Ok((place, finished.try_into().expect("each script has finished")))
    };
    visit().map_err(Failure::Broken)
}

/// With a terminating zero.
pub(super) fn name_of(tid: Pid) -> io::Result<Vec<u8>> {
    let mut name = fs::read(format!("/proc/{tid}/comm"))?;
    name.pop();
    name.push(0);
    Ok(name)
}

pub(super) fn pending_signals(tid: Pid, queue: Queue) -> Result<Vec<SignalInfo>, Failure> {
    let signals = sys::pending_signals(tid, queue)?;
    if let Queue::OfProcess = queue {
        let own = sys::pending_signals(tid, Queue::OfThread)?;
        let queued = SignalSet::of(&signals.iter().chain(&own).map(signal_of).collect::<Vec<_>>());
        if Status::of(tid)?.pending() != queued {
            return refuse("a pending signal for which the kernel had no room");
        }
    }
    Ok(signals)
}

fn signal_of(info: &SignalInfo) -> i32 {
    i32::from_ne_bytes(*info.first_chunk().expect("it begins with the signal"))
}

fn run_to_end_of_call(tid: Pid) -> io::Result<()> {
    resume(tid, Resume::ToSyscall, 0)?;
    match Tracee::new(tid).wait_without_limit()? {
        Stop::SyscallBoundary => Ok(()),
        stop => Err(io::Error::other(format!("{stop:?} at the end of a call"))),
    }
}
