//! Handles signals that end a command early; it keeps the results so far. A second Ctrl-C ends it at once.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
use signal_hook::flag::{register, register_conditional_shutdown};

/// A flag that is set by SIGINT, SIGTERM and SIGHUP.
pub fn flag() -> io::Result<Arc<AtomicBool>> {
    let interrupted = Arc::new(AtomicBool::new(false));
    // Registered before the flag, so that the first Ctrl-C finds the flag unset. The other signals may arrive twice.
    register_conditional_shutdown(SIGINT, 128 + SIGINT, Arc::clone(&interrupted))?;
    for signal in [SIGINT, SIGTERM, SIGHUP] {
        register(signal, Arc::clone(&interrupted))?;
    }
    Ok(interrupted)
}

/// One such flag for all runs of this process, which may be thousands.
pub fn shared_flag() -> io::Result<Arc<AtomicBool>> {
    static FLAG: OnceLock<Arc<AtomicBool>> = OnceLock::new();
    if let Some(flag) = FLAG.get() {
        return Ok(Arc::clone(flag));
    }
    let flag = flag()?;
    Ok(Arc::clone(FLAG.get_or_init(|| flag)))
}

/// Fails with [`io::ErrorKind::Interrupted`] if the flag is set.
pub fn continue_unless(interrupted: &AtomicBool) -> io::Result<()> {
    if interrupted.load(Ordering::Relaxed) { Err(io::ErrorKind::Interrupted.into()) } else { Ok(()) }
}

/// Whether one of these signals arrived during a real run of this process. The lab takes them, so no flag is set then.
pub fn came_during_a_real_run() -> bool {
    #[cfg(target_os = "linux")]
    return nemesis::lab::termination_requested();
    #[cfg(not(target_os = "linux"))]
    return false;
}
