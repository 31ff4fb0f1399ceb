//! What differs between the operating systems and CPUs on which this program runs.

use std::io;

/// Checks whether unmodified programs can be simulated here. The error says why not, and what to do.
pub fn check_tracing() -> io::Result<()> {
    #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
    return traced::world::check();
    #[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
    return Err(processes::host::Unsupported::TRACING.into());
}
