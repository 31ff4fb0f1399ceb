//! The trace of a simulation: a running hash of its system calls and packets, by which two runs are compared.
//!
//! Two bytes of the hash are written for each call. A second run reads them, and notes the first call at which its own differ.

use std::fmt;
use std::io::{self, Read, Write};
use std::ops::Range;
use std::time::Duration;

use nix::unistd::Pid;

use crate::debug::breakpoint::Watch;
use crate::debug::call_details::{Describer, Details};
use crate::debug::threads;
use crate::time::Time;
use crate::tracee::Call;

/// The result of a call that has taken longer is listed with its own time.
const LISTED_TOGETHER_MAX: Duration = Duration::from_micros(10);

/// Where the system calls of a period are listed, one on each line.
pub struct CallLog {
    /// In virtual time since the start of the simulation.
    pub period: Range<Duration>,
    /// The time that the log calls zero.
    pub origin: Duration,
    pub out: Box<dyn Write>,
}

/// What a simulation did, in a few numbers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Summary {
    /// The number of system calls, without those that the seccomp filter always allows.
    pub calls: u64,
    /// Of the thread, address, time and result of each call, and of all bytes that were sent over the network.
    pub hash: u64,
    /// Where it left the run that it was compared with.
    pub divergence: Option<Divergence>,
}

/// The first system call that differs from an earlier run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Divergence {
    /// Counted from 1.
    pub number: u64,
    /// Since the start of the simulation.
    pub time: Duration,
    /// Such as `close by thread 36 (python3) of n1`.
    pub call: String,
}

pub(crate) struct Trace {
    summary: Summary,
    last_time: Time,
    pub(crate) checksums: Option<Box<dyn Write>>,
    pub(crate) expected_checksums: Option<Box<dyn Read>>,
    pub(crate) log: Option<CallLog>,
    /// The host, thread and program of the last line of the log.
    last_listed: String,
    pub(crate) describer: Describer,
    pub(crate) watch: Option<Watch>,
}

/// A trapped or buffered call.
pub(crate) struct Entry<'a> {
    pub(crate) time: Time,
    pub(crate) host: &'a str,
    pub(crate) thread: i32,
    pub(crate) call: Call,
    pub(crate) instruction_pointer: u64,
    pub(crate) stack_pointer: u64,
    /// That of a trapped call is not known yet.
    pub(crate) result: Option<i64>,
}

impl Trace {
    pub(crate) const fn new() -> Self {
        let summary = Summary { calls: 0, hash: 0, divergence: None };
        Self {
            summary,
            last_time: Time(0),
            checksums: None,
            expected_checksums: None,
            log: None,
            last_listed: String::new(),
            describer: Describer::new(),
            watch: None,
        }
    }

    /// Other registers are left out: unused ones may hold the number of the CPU, or of an inode.
    pub(crate) fn add_call(
        &mut self,
        entry: &Entry<'_>,
        tid: Pid,
        describe: impl FnOnce(&mut Describer) -> Details,
    ) -> io::Result<()> {
        let program = || threads::name(tid);
        let &Entry { time, host, thread, call, instruction_pointer, stack_pointer, result } = entry;
        self.summary.calls += 1;
        self.last_time = time;
        for word in [
            time.0,
            thread as u64,
            call.number,
            instruction_pointer,
            stack_pointer,
            result.unwrap_or(0) as u64,
        ] {
            self.add_word(word);
        }
        let checksum = (self.summary.hash as u16).to_le_bytes();
        if let Some(out) = &mut self.checksums {
            out.write_all(&checksum)?;
        }
        if let Some(expected) = &mut self.expected_checksums {
            let mut earlier = [0; 2];
            if expected.read_exact(&mut earlier).is_err() || earlier != checksum {
                self.diverge(format!("{} by thread {thread} ({}) of {host}", call.name(), program()));
            }
        }
        if self.is_listing(time) {
            let Details { data, callers } = describe(&mut self.describer);
            let args = call.args.map(|arg| format!("{arg:#x}")).join(", ");
            let result = result.map(|result| format!(" = {result}")).unwrap_or_default();
            let text = format!("{}({args}){result}{data} at {instruction_pointer:#x}{callers}", call.name());
            self.list(time, format!("{host} {thread} {}", program()), &text)?;
        }
        Ok(())
    }

    pub(crate) fn is_listing(&self, time: Time) -> bool {
        self.log.as_ref().is_some_and(|log| log.period.contains(&time.since_start()))
    }

    /// Lists the `result` of a call of `thread`: below the call if that was the last one, and otherwise on a line of its own.
    pub(crate) fn list_result(
        &mut self,
        time: Time,
        thread: &str,
        call: Call,
        result: &str,
    ) -> io::Result<()> {
        if self.last_listed == thread && time <= self.last_time + LISTED_TOGETHER_MAX {
            self.annotate(|| result.to_owned())
        } else {
            self.list(time, thread.to_owned(), &format!("{} resumed {result}", call.name()))
        }
    }

    pub(crate) const fn divergence(&self) -> Option<&Divergence> {
        self.summary.divergence.as_ref()
    }

    /// Compares no more calls, and forgets a difference after the time `at`.
    pub(crate) fn end_comparison(&mut self, at: Duration) {
        self.expected_checksums = None;
        self.summary.divergence.take_if(|divergence| at < divergence.time);
    }

    /// Adds the result of a call. That of a call which is passed to the kernel is not known, and shows only in what the program does next.
    pub(crate) const fn add_result(&mut self, result: i64) {
        self.add_word(result as u64);
    }

    /// Adds a line about the last call to the log.
    pub(crate) fn annotate(&mut self, text: impl FnOnce() -> String) -> io::Result<()> {
        match &mut self.log {
            Some(CallLog { period, out, .. }) if period.contains(&self.last_time.since_start()) => {
                writeln!(out, "    {}", text())
            }
            _ => Ok(()),
        }
    }

    pub(crate) fn add_bytes(&mut self, bytes: &[u8]) {
        let (words, rest) = bytes.as_chunks();
        for word in words {
            self.add_word(u64::from_le_bytes(*word));
        }
        for byte in rest {
            self.add_word(u64::from(*byte));
        }
    }

    pub(crate) fn finish(&mut self) -> io::Result<Summary> {
        if let Some(mut expected) = self.expected_checksums.take()
            && expected.read(&mut [0])? != 0
        {
            self.summary.calls += 1;
            self.diverge("a call that only the earlier run made".to_owned());
            self.summary.calls -= 1;
        }
        if let Some(out) = &mut self.checksums {
            out.flush()?;
        }
        if let Some(log) = &mut self.log {
            log.out.flush()?;
        }
        Ok(self.summary.clone())
    }

    pub(crate) fn list(&mut self, time: Time, thread: String, text: &str) -> io::Result<()> {
        let Some(CallLog { origin, out, .. }) = &mut self.log else { return Ok(()) };
        let seconds = time.since_start().as_secs_f64() - origin.as_secs_f64();
        writeln!(out, "{seconds:.6} {thread} {text}")?;
        self.last_listed = thread;
        Ok(())
    }

    fn diverge(&mut self, call: String) {
        self.expected_checksums = None;
        let time = self.last_time.since_start();
        self.summary.divergence = Some(Divergence { number: self.summary.calls, time, call });
    }

    /// A multiplication and a fold, as in wyhash.
    const fn add_word(&mut self, word: u64) {
        let product = (self.summary.hash ^ word ^ 0xa076_1d64_78bd_642f) as u128 * 0xe703_7ed1_a0b4_28db;
        self.summary.hash = product as u64 ^ (product >> 64) as u64;
    }
}

impl fmt::Display for Divergence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "system call {}, {:.6} s after the nodes were started: {}",
            self.number,
            self.time.as_secs_f64(),
            self.call
        )
    }
}
