//! Keeps a simulation on one CPU. Only one of its threads runs at a time, and waking a thread on another CPU takes several times as long.

use std::io;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};

use rustix::thread::{CpuSet, sched_getaffinity, sched_getcpu, sched_setaffinity};

/// Pins the calling thread, and the processes that it starts, until it is dropped.
#[derive(Debug)]
pub(crate) struct Pin {
    before: CpuSet,
    /// Tells other simulations of this machine that the CPU is taken. It never carries data.
    _claim: Option<UnixDatagram>,
}

impl Pin {
    /// Chooses a CPU that no other simulation uses, if there is one.
    pub(crate) fn new() -> io::Result<Self> {
        let before = sched_getaffinity(None)?;
        let current = sched_getcpu();
        let allowed = (0..CpuSet::MAX_CPU).filter(|cpu| before.is_set(*cpu));
        let free = [current].into_iter().chain(allowed).find_map(|cpu| Some((cpu, claim(cpu).ok()?)));
        let (cpu, claim) = free.unzip();
        let mut only = CpuSet::new();
        only.set(cpu.unwrap_or(current));
        sched_setaffinity(None, &only)?;
        Ok(Self { before, _claim: claim })
    }
}

impl Drop for Pin {
    fn drop(&mut self) {
        // If the CPUs of before are gone, the thread stays where it is.
        let _ = sched_setaffinity(None, &self.before);
    }
}

/// Moves another thread to the CPU of the calling one.
pub(crate) fn follow(tid: nix::unistd::Pid) -> io::Result<()> {
    Ok(sched_setaffinity(rustix::process::Pid::from_raw(tid.as_raw()), &sched_getaffinity(None)?)?)
}

fn claim(cpu: usize) -> io::Result<UnixDatagram> {
    UnixDatagram::bind_addr(&SocketAddr::from_abstract_name(format!("procsim-cpu-{cpu}"))?)
}
