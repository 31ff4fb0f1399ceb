//! System calls that a stopped thread makes one after the other, with a single stop at their end. Their loop is in the vDSO.

use std::io;

use libc::user_regs_struct;
use nix::sys::ptrace;
use nix::unistd::Pid;
use syscalls::Sysno;

use crate::sys::{self, Resume};
use crate::tracee::{Call, Stop, Tracee};
use crate::vdso::{IMAGE_ADDRESS, PAGE_ADDRESS, PAGE_BYTES, SCRIPT_ADDRESS};

/// Memory that a copy has until it is complete.
pub(super) const WORKSPACE_ADDRESS: u64 = IMAGE_ADDRESS + (1 << 20);
pub(super) const WORKSPACE_BYTES: u64 = 32 << 20;

const ROW_BYTES: usize = 64;

/// Results from here on are error numbers.
const FIRST_ERROR: u64 = -4095_i64 as u64;

#[derive(Debug)]
pub(super) struct Script {
    /// Of its data, which the table of its calls follows.
    address: u64,
    bytes_max: usize,
    data: Vec<u8>,
    calls: Vec<Call>,
}

/// What a script has left.
#[derive(Debug)]
pub(super) struct Finished {
    address: u64,
    memory: Vec<u8>,
    table: usize,
    /// The threads and processes that it has created. They are stopped.
    pub(super) children: Vec<Pid>,
}

impl Script {
    /// In the host's shared page, whose contents the caller restores.
    pub(super) const fn in_page() -> Self {
        Self { address: PAGE_ADDRESS, bytes_max: PAGE_BYTES, data: Vec::new(), calls: Vec::new() }
    }

    pub(super) const fn in_workspace() -> Self {
        let bytes_max = WORKSPACE_BYTES as usize;
        Self { address: WORKSPACE_ADDRESS, bytes_max, data: Vec::new(), calls: Vec::new() }
    }

    /// Returns the address that the bytes will have.
    pub(super) fn put(&mut self, bytes: &[u8]) -> u64 {
        let address = self.address + self.data.len() as u64;
        self.data.extend_from_slice(bytes);
        self.data.resize(self.data.len().next_multiple_of(8), 0);
        address
    }

    pub(super) fn put_words(&mut self, words: &[u64]) -> u64 {
        let address = self.put(&[]);
        for word in words {
            self.data.extend_from_slice(&word.to_ne_bytes());
        }
        address
    }

    pub(super) fn reserve(&mut self, bytes: usize) -> u64 {
        self.put(&vec![0; bytes])
    }

    /// Returns its index for [`Finished::result`].
    pub(super) fn call(&mut self, call: Sysno, args: &[u64]) -> usize {
        self.calls.push(Call::new(call, args));
        self.calls.len() - 1
    }

    /// Runs it in a thread that has the seccomp filter, and leaves that thread stopped before a call.
    pub(super) fn run_filtered(mut self, tid: Pid, regs: &user_regs_struct) -> io::Result<Finished> {
        self.call(Sysno::sched_yield, &[]);
        self.run(tid, regs)
    }

    /// Runs it in a thread without the filter, which programs know by `id`.
    pub(super) fn run_unfiltered(
        mut self,
        tid: Pid,
        id: i32,
        regs: &user_regs_struct,
    ) -> io::Result<Finished> {
        self.call(Sysno::tkill, &[id as u64, libc::SIGSTOP as u64]);
        self.run(tid, regs)
    }

    /// Runs one that ends its process, and returns the wait status.
    pub(super) fn run_to_exit(self, tid: Pid, regs: &user_regs_struct) -> io::Result<i32> {
        self.begin(tid, regs)?;
        let mut signal = 0;
        loop {
            sys::resume(tid, Resume::Continue, signal)?;
            signal = match Tracee::new(tid).wait_without_limit()? {
                Stop::Ended(status) => return Ok(status),
                Stop::Signal(signal) => signal,
                _ => 0,
            };
        }
    }

    /// It is an error if a call fails. All signals of the thread must be blocked.
    fn run(self, tid: Pid, regs: &user_regs_struct) -> io::Result<Finished> {
        let tracee = Tracee::new(tid);
        let length = self.begin(tid, regs)?;
        let mut children = Vec::new();
        loop {
            sys::resume(tid, Resume::Continue, 0)?;
            match tracee.wait_without_limit()? {
                Stop::Signal(libc::SIGSTOP) => break,
                Stop::Call if tracee.registers()?.orig_rax == Sysno::sched_yield.id() as u64 => break,
                Stop::Clone => {
                    let child = Pid::from_raw(ptrace::getevent(tid)? as i32);
                    Tracee::new(child).wait_without_limit()?;
                    children.push(child);
                }
                Stop::Call | Stop::Other => {}
                stop => return Err(io::Error::other(format!("{stop:?} within a script"))),
            }
        }
        let memory = tracee.read(self.address, length)?;
        let finished = Finished { address: self.address, memory, table: self.data.len(), children };
        match (0..self.calls.len()).find(|index| FIRST_ERROR <= finished.result(*index)) {
            Some(index) => {
                let error = io::Error::from_raw_os_error(finished.result(index).wrapping_neg() as i32);
                Err(io::Error::other(format!("{}: {error}", self.calls[index].name())))
            }
            None => Ok(finished),
        }
    }

    /// Writes it to the thread's memory, and returns its length.
    fn begin(&self, tid: Pid, regs: &user_regs_struct) -> io::Result<usize> {
        let mut memory = self.data.clone();
        for &Call { number, args: [a, b, c, d, e, f] } in &self.calls {
            memory.extend_from_slice([number, a, b, c, d, e, f, 0].map(u64::to_ne_bytes).as_flattened());
        }
        if self.bytes_max < memory.len() {
            return Err(io::Error::other("a script is too long"));
        }
        let tracee = Tracee::new(tid);
        tracee.write(self.address, &memory)?;
        let rbx = self.address + self.data.len() as u64;
        // A pending call is skipped, and the program's flags cannot trap.
        let regs = user_regs_struct { rip: SCRIPT_ADDRESS, rbx, orig_rax: u64::MAX, eflags: 0, ..*regs };
        tracee.set_registers(regs)?;
        Ok(memory.len())
    }
}

impl Finished {
    pub(super) fn result(&self, index: usize) -> u64 {
        let end = self.table + (index + 1) * ROW_BYTES;
        u64::from_ne_bytes(*self.memory[..end].last_chunk().expect("a row ends with its result"))
    }

    pub(super) fn bytes<const N: usize>(&self, address: u64) -> [u8; N] {
        *self.memory[(address - self.address) as usize..].first_chunk().expect("they were reserved")
    }
}
