//! Lets the tracer exit in the same way as its program.

use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;

use nix::sys::resource::{Resource, setrlimit};
use nix::sys::signal::{SigHandler, SigSet, Signal, raise, signal};

/// Returns the program's exit code or, if a signal killed the program, kills the calling process with the same signal.
pub fn exit_like(program: ExitStatus) -> u8 {
    if let Some(number) = program.signal() {
        // The program has written its core dump already.
        let _ = setrlimit(Resource::RLIMIT_CORE, 0, 0);
        if let Ok(killer) = Signal::try_from(number) {
            // SAFETY: the default action installs no handler. That of SIGKILL cannot be changed.
            let _ = unsafe { signal(killer, SigHandler::SigDfl) };
            let _ = SigSet::from(killer).thread_unblock();
            let _ = raise(killer);
        }
        return u8::try_from(128 + number).unwrap_or(u8::MAX);
    }
    program.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(u8::MAX)
}
