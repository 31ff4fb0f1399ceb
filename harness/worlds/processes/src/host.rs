//! What differs between the operating systems and CPUs on which this program runs.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use rustix::time::{ClockId, clock_gettime};

/// Something that this program cannot do on this operating system or CPU.
#[derive(Debug, thiserror::Error)]
pub enum Unsupported {
    #[error(
        "{0} needs Linux: use a virtual machine (for example Lima, OrbStack or Docker Desktop), or a CI runner"
    )]
    NotLinux(&'static str),
    #[error("{0} needs Linux on x86-64: use such a machine or CI runner, or test with --world real on Linux")]
    NotX86(&'static str),
}

/// The monotonic clock, which all processes of this machine share.
pub fn machine_time() -> Duration {
    let now = clock_gettime(ClockId::Monotonic);
    let nanos = u32::try_from(now.tv_nsec).unwrap_or(0);
    Duration::new(u64::try_from(now.tv_sec).unwrap_or(0), nanos)
}

/// The path with which this program starts itself again. On Linux that works even if its file was replaced meanwhile.
pub fn this_program() -> io::Result<PathBuf> {
    if cfg!(target_os = "linux") { Ok("/proc/self/exe".into()) } else { std::env::current_exe() }
}

/// Lets the kernel kill this process when its parent ends. Only Linux can.
pub fn end_with_parent() -> io::Result<()> {
    #[cfg(target_os = "linux")]
    rustix::process::set_parent_process_death_signal(Some(rustix::process::Signal::KILL))?;
    Ok(())
}

impl Unsupported {
    /// There is no simulation of processes.
    pub const TRACING: Self = Self::NotX86("--world sim with a manifest");
}

impl From<Unsupported> for io::Error {
    fn from(unsupported: Unsupported) -> Self {
        Self::new(io::ErrorKind::Unsupported, unsupported)
    }
}
