//! What differs between the operating systems and CPUs on which this program runs.

use std::io;

pub use processes::host::{Unsupported, end_with_parent, machine_time, this_program};

/// Checks whether unmodified programs can be simulated here. The error says why not, and what to do.
pub fn check_tracing() -> io::Result<()> {
    #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
    return crate::traced::check();
    #[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
    return Err(Unsupported::TRACING.into());
}
